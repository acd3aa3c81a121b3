//! Explains the errors of the TLS library in plain words.

use rustls::pki_types::ServerName;
use rustls::{
    AlertDescription, CertificateError, Error, ExtendedKeyPurpose, InvalidMessage, PeerIncompatible,
};

use super::TlsError;

pub(super) const KEY_TYPES: &str = "P-256, P-384, Ed25519, or RSA with 2048 to 4096 bits";

const EXPIRED: &str = "it or an intermediate certificate has expired, or the clocks differ";
const DAMAGED: &str = "it is damaged, or does not follow the standard X.509";
const GROUPS: &str = "the key exchange X25519 or P-256";

/// Why a handshake has failed, and which end has refused it.
pub(super) fn of_handshake(error: &Error) -> TlsError {
    let lacks = |what: &str| format!("the other end does not offer {what}");
    let why = match error {
        Error::InvalidMessage(InvalidMessage::InvalidContentType) => return TlsError::Plain,
        Error::AlertReceived(alert) => return of_alert(*alert),
        Error::InvalidCertificate(why) => return TlsError::Untrusted(of_certificate(why)),
        Error::NoCertificatesPresented => return TlsError::Untrusted("there is none".to_owned()),
        Error::NoApplicationProtocol => lacks("HTTP/2 (h2)"),
        Error::PeerIncompatible(what) => match what {
            PeerIncompatible::NoKxGroupsInCommon => lacks(GROUPS),
            PeerIncompatible::NoCipherSuitesInCommon => lacks("an allowed cipher suite"),
            PeerIncompatible::Tls12NotOffered
            | PeerIncompatible::SignatureAlgorithmsExtensionRequired => {
                lacks("an allowed version of TLS")
            }
            PeerIncompatible::NoSignatureSchemesInCommon
            | PeerIncompatible::NoCertificateRequestSignatureSchemesInCommon => {
                lacks("a signature algorithm that fits the keys")
            }
            // The other reasons are missing extensions, which TLS 1.3 requires.
            _ => lacks("TLS 1.3"),
        },
        Error::InvalidMessage(
            InvalidMessage::HandshakePayloadTooLarge | InvalidMessage::CertificatePayloadTooLarge,
        ) => "the certificates of the other end are larger than 64 KiB".to_owned(),
        _ => "the other end sent a message that is not valid in TLS".to_owned(),
    };
    TlsError::Handshake(format!("this process refuses the TLS handshake: {why}"))
}

/// An alert is only a number, so it says less than the log of the other end.
fn of_alert(alert: AlertDescription) -> TlsError {
    let handshake =
        |why: &str| TlsError::Handshake(format!("the other end refuses the TLS handshake: {why}"));
    let why = match alert {
        AlertDescription::UnknownCA => {
            "its authority is unknown there, or an intermediate certificate is missing"
        }
        AlertDescription::CertificateExpired => {
            "it has expired or is not valid yet, or the clocks differ"
        }
        AlertDescription::CertificateRequired => "there is none",
        AlertDescription::CertificateRevoked => "it is revoked",
        AlertDescription::UnsupportedCertificate => "its extendedKeyUsage does not allow this use",
        AlertDescription::DecryptError => {
            "its signature does not fit its authority, or the algorithm is not supported"
        }
        AlertDescription::BadCertificate
        | AlertDescription::CertificateUnknown
        | AlertDescription::AccessDenied => "only the other end knows the reason",
        AlertDescription::ProtocolVersion => return handshake("it needs another version of TLS"),
        AlertDescription::NoApplicationProtocol => return handshake("it does not support HTTP/2"),
        AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity => {
            return handshake(&format!(
                "it may need another version of TLS or cipher suite, or lack {GROUPS}"
            ));
        }
        other => {
            return handshake(&format!("only it knows the reason (alert {})", u8::from(other)));
        }
    };
    TlsError::Refused(why.to_owned())
}

/// Why a certificate is refused. "It" is the certificate.
fn of_certificate(why: &CertificateError) -> String {
    match why {
        CertificateError::UnknownIssuer => {
            "it comes from an unknown authority, or an intermediate certificate is missing".into()
        }
        CertificateError::BadSignature => {
            "its signature does not fit its authority: another authority has the same name, or its \
             RSA key has fewer than 2048 bits"
                .into()
        }
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => EXPIRED.into(),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "it is not valid yet, or the clocks differ".into()
        }
        CertificateError::NotValidForNameContext {
            expected: ip @ ServerName::IpAddress(_),
            ..
        } => {
            format!("its subjectAltName lacks the IP address {}", ip.to_str())
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            // The library writes a name as `DnsName("example.com")`.
            let names = presented.iter().filter_map(|name| name.split('"').nth(1));
            of_names(&names.collect::<Vec<_>>(), &expected.to_str())
        }
        CertificateError::InvalidPurposeContext { required, .. } => {
            let is_server = *required == ExtendedKeyPurpose::ServerAuth;
            let usage = if is_server { "serverAuth" } else { "clientAuth" };
            format!("its extendedKeyUsage, or that of an intermediate certificate, lacks {usage}")
        }
        CertificateError::UnsupportedSignatureAlgorithmContext { .. }
        | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => format!(
            "a signature has an unsupported algorithm: the keys of authorities must be {KEY_TYPES}, \
             and sign with SHA-256 or SHA-384"
        ),
        CertificateError::Other(other) => {
            other.0.downcast_ref().map_or(DAMAGED, of_path_error).into()
        }
        _ => DAMAGED.into(),
    }
}

/// The errors for which rustls has no variant of its own.
pub(super) fn of_path_error(error: &webpki::Error) -> &'static str {
    match error {
        webpki::Error::CaUsedAsEndEntity => "it is the certificate of an authority (CA:true)",
        webpki::Error::EndEntityUsedAsCa => "its issuer is not an authority (CA:true is missing)",
        webpki::Error::PathLenConstraintViolated | webpki::Error::MaximumPathDepthExceeded => {
            "its chain has more intermediate certificates than allowed (pathlen)"
        }
        webpki::Error::NameConstraintViolation => {
            "its authority may not issue one of its names (nameConstraints)"
        }
        webpki::Error::UnsupportedCertVersion => {
            "it has X.509 version 1, and so no DNS name in subjectAltName"
        }
        webpki::Error::UnsupportedCriticalExtension => "it has an unsupported critical extension",
        _ => DAMAGED,
    }
}

/// Says that a certificate with these DNS names lacks a name. Internal.
#[doc(hidden)]
pub fn of_names(names: &[impl std::borrow::Borrow<str>], wanted: &str) -> String {
    if names.is_empty() {
        return format!("it has no DNS name in subjectAltName, and needs a name for {wanted}");
    }
    format!("it is for {}, and not for {wanted}", names.join(", "))
}
