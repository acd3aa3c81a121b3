//! Host name verification, and TLS settings for interoperability.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{self, CryptoProvider, WebPkiSupportedAlgorithms, ring};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::version::{TLS12, TLS13};
use rustls::{
    DigitallySignedStruct, Error, SignatureScheme, SupportedCipherSuite, SupportedProtocolVersion,
};

/// The versions and the algorithms that a connection may use.
#[derive(Clone, Debug)]
pub struct Protocols {
    pub(super) provider: Arc<CryptoProvider>,
    pub(super) versions: Vec<&'static SupportedProtocolVersion>,
}

/// Accepts any certificate, as long as the server holds its private key.
#[derive(Debug)]
pub(super) struct AnyServer(pub(super) WebPkiSupportedAlgorithms);

impl ServerCertVerifier for AnyServer {
    fn verify_server_cert(
        &self,
        _end_entity: &CertificateDer<'_>,
        _intermediates: &[CertificateDer<'_>],
        _name: &ServerName<'_>,
        _ocsp: &[u8],
        _now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, certificate, signature, &self.0)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls13_signature(message, certificate, signature, &self.0)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_schemes()
    }
}

impl Protocols {
    /// TLS 1.3 with all cipher suites.
    pub fn newest() -> Self {
        Self { provider: Arc::new(super::provider()), versions: vec![&TLS13] }
    }

    /// TLS 1.2 and 1.3 with all cipher suites.
    pub fn all() -> Self {
        Self::new(true, true, &[]).expect("both versions have cipher suites")
    }

    /// Allows these versions and, unless `names` is empty, only these cipher suites. As in etcd, a
    /// list without TLS 1.3 suites restricts only TLS 1.2.
    pub fn new(has_1_2: bool, has_1_3: bool, names: &[String]) -> Result<Self, String> {
        let listed = names.iter().map(|name| {
            let found = suites().into_iter().find(|&suite| has_name(suite, name));
            found
                .ok_or_else(|| format!("`{}` is not a supported cipher suite", name.escape_debug()))
        });
        let listed: Vec<_> = listed.collect::<Result<_, _>>()?;
        let is_tls13 = |suite: &SupportedCipherSuite| suite.tls13().is_some();
        let has_version =
            |suite: &SupportedCipherSuite| if is_tls13(suite) { has_1_3 } else { has_1_2 };
        if !listed.is_empty() && !listed.iter().any(has_version) {
            return Err("none of the cipher suites match an allowed TLS version".to_owned());
        }
        let is_listed = |suite: &SupportedCipherSuite| {
            listed.is_empty()
                || listed.contains(suite)
                || (is_tls13(suite) && !listed.iter().any(is_tls13))
        };
        let cipher_suites: Vec<_> =
            suites().into_iter().filter(has_version).filter(is_listed).collect();
        let mut versions = vec![&TLS13, &TLS12];
        versions.retain(|version| cipher_suites.iter().any(|suite| suite.version() == *version));
        Ok(Self {
            provider: Arc::new(CryptoProvider { cipher_suites, ..super::provider() }),
            versions,
        })
    }
}

fn suites() -> Vec<SupportedCipherSuite> {
    let tls12_suites = ring::ALL_CIPHER_SUITES.iter().filter(|suite| suite.tls13().is_none());
    super::provider().cipher_suites.into_iter().chain(tls12_suites.copied()).collect()
}

/// Whether this is the suite's IANA name, or its legacy name in Go.
fn has_name(suite: SupportedCipherSuite, name: &str) -> bool {
    let iana_name = suite.suite().as_str().unwrap_or_default().replacen("TLS13_", "TLS_", 1);
    iana_name == name
        || (name.ends_with("_POLY1305") && iana_name.strip_suffix("_SHA256") == Some(name))
}

/// The host in `host:port`, as it appears in a certificate.
pub fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']'])
}

/// Whether the `subjectAltName` of a certificate covers this host name or IP address.
pub fn is_valid_for(certificate: &[u8], host: &str) -> bool {
    let certificate = CertificateDer::from(certificate);
    let Ok(parsed) = webpki::EndEntityCert::try_from(&certificate) else { return false };
    let Ok(host) = ServerName::try_from(host) else { return false };
    parsed.verify_is_valid_for_subject_name(&host).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cipher_suite_list_restricts_or_is_rejected() {
        const OLD: &str = "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305";
        const NEW: &str = "TLS_AES_256_GCM_SHA384";
        let counts = |has_1_2, has_1_3, names: &[&str]| {
            let names: Vec<_> = names.iter().map(|&name| name.to_owned()).collect();
            let Protocols { provider, versions } = Protocols::new(has_1_2, has_1_3, &names).ok()?;
            Some((versions.len(), provider.cipher_suites.len()))
        };
        assert_eq!(counts(true, true, &[]), Some((2, 9)));
        assert_eq!(counts(true, false, &[]), Some((1, 6)));
        assert_eq!(counts(true, true, &[OLD]), Some((2, 4)));
        assert_eq!(counts(true, true, &[OLD, NEW]), Some((2, 2)));
        assert_eq!(counts(true, true, &[NEW]), Some((1, 1)));
        assert_eq!(counts(false, true, &[OLD]), None);
        assert_eq!(counts(true, false, &[NEW]), None);
        assert_eq!(counts(true, true, &[OLD, "TLS_AES_256_GCM"]), None);
    }
}
