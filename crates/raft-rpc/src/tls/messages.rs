//! Human-readable messages for TLS library errors.

use rustls::pki_types::ServerName;
use rustls::{
    AlertDescription, CertRevocationListError, CertificateError, Error, ExtendedKeyPurpose,
    InvalidMessage, PeerIncompatible,
};

use super::TlsError;

pub(super) const KEY_TYPES: &str = "P-256, P-384, Ed25519, or RSA with 2048 to 4096 bits";

const EXPIRED: &str = "it or an intermediate certificate has expired, or the clocks are skewed";
const REVOKED: &str = "it has been revoked";
const CORRUPT: &str = "it is corrupt or not valid X.509";
const GROUPS: &str = "X25519 or P-256 key exchange";

/// Why a handshake failed, and which side rejected it.
pub(super) fn handshake_error(error: &Error) -> TlsError {
    let not_offered = |feature: &str| format!("the other end does not offer {feature}");
    let reason = match error {
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => return TlsError::Plain,
        Error::AlertReceived(alert) => return alert_error(*alert),
        Error::InvalidCertificate(reason) => {
            return TlsError::Untrusted(describe_certificate_error(reason));
        }
        Error::InvalidCertRevocationList(error) => {
            let reason = describe_crl(error);
            return TlsError::Untrusted(format!("the CRL of its CA cannot be used: {reason}"));
        }
        Error::NoCertificatesPresented => {
            return TlsError::Untrusted("none was presented".to_owned());
        }
        Error::NoApplicationProtocol => not_offered("HTTP/2 (h2)"),
        Error::PeerIncompatible(feature) => match feature {
            PeerIncompatible::NoKxGroupsInCommon => not_offered(GROUPS),
            PeerIncompatible::NoCipherSuitesInCommon => not_offered("an allowed cipher suite"),
            PeerIncompatible::Tls12NotOffered
            | PeerIncompatible::SignatureAlgorithmsExtensionRequired => {
                not_offered("an allowed TLS version")
            }
            PeerIncompatible::NoSignatureSchemesInCommon
            | PeerIncompatible::NoCertificateRequestSignatureSchemesInCommon => {
                not_offered("a signature algorithm that matches the keys")
            }
            // The other reasons are missing extensions, which TLS 1.3 requires.
            _ => not_offered("TLS 1.3"),
        },
        Error::InvalidMessage(
            InvalidMessage::HandshakePayloadTooLarge | InvalidMessage::CertificatePayloadTooLarge,
        ) => "the remote certificate chain is larger than 64 KiB".to_owned(),
        _ => "the other end sent an invalid TLS message".to_owned(),
    };
    TlsError::Handshake(format!("this process rejected the TLS handshake: {reason}"))
}

/// Describes a TLS alert from the peer. An alert carries only a code, so the peer's logs have more
/// detail.
fn alert_error(alert: AlertDescription) -> TlsError {
    let handshake = |reason: &str| {
        TlsError::Handshake(format!("the other end rejected the TLS handshake: {reason}"))
    };
    let reason = match alert {
        AlertDescription::UnknownCA => {
            "its CA is not trusted there, or an intermediate certificate is missing"
        }
        AlertDescription::CertificateExpired => {
            "it has expired or is not valid yet, or the clocks are skewed"
        }
        AlertDescription::CertificateRequired => "none was presented",
        AlertDescription::CertificateRevoked => REVOKED,
        AlertDescription::UnsupportedCertificate => "its extendedKeyUsage does not allow this use",
        AlertDescription::DecryptError => {
            "its signature does not match its CA, or the algorithm is not supported"
        }
        AlertDescription::BadCertificate
        | AlertDescription::CertificateUnknown
        | AlertDescription::AccessDenied => "no reason was given",
        AlertDescription::ProtocolVersion => {
            return handshake("it requires a different TLS version");
        }
        AlertDescription::NoApplicationProtocol => return handshake("it does not support HTTP/2"),
        AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity => {
            return handshake(&format!(
                "it may require a different TLS version or cipher suite, or not support {GROUPS}"
            ));
        }
        other => {
            return handshake(&format!("no reason was given (alert {})", u8::from(other)));
        }
    };
    TlsError::Refused(reason.to_owned())
}

/// Why a certificate was rejected. "It" refers to the certificate.
pub(super) fn describe_crl(error: &CertRevocationListError) -> String {
    match error {
        CertRevocationListError::BadSignature => "its signature does not match its CA",
        CertRevocationListError::IssuerInvalidForCrl => "the keyUsage of its CA lacks cRLSign",
        CertRevocationListError::UnsupportedDeltaCrl
        | CertRevocationListError::UnsupportedIndirectCrl => {
            "delta CRLs and indirect CRLs are not supported"
        }
        _ => "it is corrupt, or is not a version 2 CRL with a CRL number and a nextUpdate time",
    }
    .to_owned()
}

fn describe_certificate_error(reason: &CertificateError) -> String {
    match reason {
        CertificateError::UnknownIssuer => {
            "it is signed by an unknown CA, or an intermediate certificate is missing".into()
        }
        CertificateError::BadSignature => {
            "its signature does not match its CA: another CA has the same name, or the CA's RSA \
             key has fewer than 2048 bits"
                .into()
        }
        CertificateError::Revoked => REVOKED.into(),
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => EXPIRED.into(),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "it is not valid yet, or the clocks are skewed".into()
        }
        CertificateError::NotValidForNameContext {
            expected: ip @ ServerName::IpAddress(_),
            ..
        } => {
            format!("its subjectAltName does not include the IP address {}", ip.to_str())
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            // The library writes a name as `DnsName("example.com")`.
            let names = presented.iter().filter_map(|name| name.split('"').nth(1));
            lacks_name(&names.collect::<Vec<_>>(), &expected.to_str())
        }
        CertificateError::InvalidPurposeContext { required, .. } => {
            let is_server = *required == ExtendedKeyPurpose::ServerAuth;
            let usage = if is_server { "serverAuth" } else { "clientAuth" };
            format!(
                "its extendedKeyUsage, or that of an intermediate certificate, is missing {usage}"
            )
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => format!(
            "unsupported signature algorithm: CA keys must be {KEY_TYPES}, and sign with SHA-256 \
             or SHA-384"
        ),
        CertificateError::Other(other) => {
            other.0.downcast_ref().map_or(CORRUPT, describe_path_error).into()
        }
        _ => CORRUPT.into(),
    }
}

/// Describes errors that have no dedicated rustls variant.
pub(super) fn describe_path_error(error: &webpki::Error) -> &'static str {
    match error {
        webpki::Error::CaUsedAsEndEntity => "it is a CA certificate (CA:true)",
        webpki::Error::EndEntityUsedAsCa => "its issuer is not a CA (CA:true is missing)",
        webpki::Error::PathLenConstraintViolated | webpki::Error::MaximumPathDepthExceeded => {
            "its chain has more intermediate certificates than allowed (pathlen)"
        }
        webpki::Error::NameConstraintViolation => {
            "its CA may not issue one of its names (nameConstraints)"
        }
        webpki::Error::UnsupportedCertVersion => {
            "it uses X.509 version 1, but version 3 is required"
        }
        webpki::Error::UnsupportedCriticalExtension => "it has an unsupported critical extension",
        _ => CORRUPT,
    }
}

/// Describes a mismatch between a certificate's DNS names and the expected name.
pub fn lacks_name(names: &[impl std::borrow::Borrow<str>], expected: &str) -> String {
    if names.is_empty() {
        return format!("it has no DNS name in subjectAltName, but needs one for {expected}");
    }
    format!("it is valid for {}, not for {expected}", names.join(", "))
}
