//! TLS connections, usually with mutual authentication (mTLS).
//!
//! A certificate's DNS names identify a process, not its address. A proxy, a new address or a
//! changed DNS record therefore does not require a new certificate.

mod error;
pub mod former;
pub mod hosts;
mod messages;
pub mod pem;
mod stream;

use std::fmt;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use rustls::client::{Resumption, WebPkiServerVerifier};
use rustls::crypto::{CryptoProvider, ring};
use rustls::pki_types::{
    CertificateDer, CertificateRevocationListDer, PrivateKeyDer, ServerName, UnixTime,
};
use rustls::server::{NoServerSessionStorage, VerifierBuilderError, WebPkiClientVerifier};
use rustls::sign::CertifiedKey;
use rustls::{
    CertificateError, ClientConfig, ClientConnection, Connection, RootCertStore, ServerConfig,
    ServerConnection,
};
use tokio::io::{AsyncBufReadExt as _, AsyncRead, AsyncWrite};
use tokio_rustls::{TlsAcceptor, TlsConnector};

pub use self::error::TlsError;
use self::hosts::Protocols;
pub use self::messages::lacks_name;
use self::pem::Blocks;
pub use self::stream::TlsStream;
use crate::read_ahead::ReadAhead;

/// ALPN protocol IDs.
const HTTP2: &[u8] = b"h2";
const HTTP1: &[u8] = b"http/1.1";

/// The size limit for a handshake message in rustls.
const CHAIN_BYTES_MAX: usize = 0xffff;

/// The per-certificate overhead in that message.
const CERTIFICATE_OVERHEAD: usize = 5;

/// The certificates that a process uses to identify itself and verify its peers.
#[derive(Clone)]
pub struct Credentials {
    /// See [`Credentials::flaw`].
    flaw: Option<Arc<str>>,
    client: Arc<ClientConfig>,
    /// `None` for a client without a certificate.
    server: Option<Arc<ServerConfig>>,
    names: Arc<[String]>,
    expires_at: Option<i64>,
}

impl fmt::Debug for Credentials {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Credentials").field("names", &self.names).finish_non_exhaustive()
    }
}

/// Why certificates cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CredentialsError {
    /// The local certificate is missing or invalid.
    #[error("invalid certificate: {0}")]
    Certificate(String),
    /// The private key is missing or invalid.
    #[error("invalid private key: {0}")]
    Key(String),
    /// The private key belongs to another certificate.
    #[error("the private key does not match the certificate")]
    Mismatch,
    /// The CA certificates are missing or invalid.
    #[error("invalid CA certificates: {0}")]
    Authorities(String),
    /// The certificate revocation lists are invalid.
    #[error("invalid CRL: {0}")]
    Crl(String),
}

impl From<VerifierBuilderError> for CredentialsError {
    fn from(error: VerifierBuilderError) -> Self {
        match error {
            VerifierBuilderError::InvalidCrl(error) => Self::Crl(messages::describe_crl(&error)),
            other => Self::Authorities(other.to_string()),
        }
    }
}

impl Credentials {
    /// Loads PEM credentials: the local certificate with any intermediates, its private key, and
    /// all trusted CA certificates. One file may be used for several of these. An unused block is
    /// an error.
    pub fn from_pem(chain: &[u8], key: &[u8], roots: &[u8]) -> Result<Self, CredentialsError> {
        Self::with_protocols(chain, key, Some(roots), &Protocols::newest())
    }

    /// Like [`Credentials::from_pem`]. Without `roots`, a server does not request client
    /// certificates, and a client rejects every server.
    pub fn with_protocols(
        chain: &[u8],
        key: &[u8],
        roots: Option<&[u8]>,
        protocols: &Protocols,
    ) -> Result<Self, CredentialsError> {
        Self::with_crls(chain, key, roots, &[], protocols)
    }

    /// Like [`Credentials::with_protocols`], but rejects the certificates that these lists revoke.
    /// A CA needs no list, and a list stays in force after its `nextUpdate`.
    pub fn with_crls(
        chain: &[u8],
        key: &[u8],
        roots: Option<&[u8]>,
        crls: &[CertificateRevocationListDer<'static>],
        protocols: &Protocols,
    ) -> Result<Self, CredentialsError> {
        let ParsedCredentials { chain, key, roots } = ParsedCredentials::read(chain, key, roots)?;
        let (leaf, intermediates) = chain.split_first().expect("a chain is not empty");
        let names = dns_names(leaf).map_err(CredentialsError::Certificate)?;
        let expires_at = certificate_expiry(leaf);
        let trusted = root_store(&roots)?;
        let provider = Arc::clone(&protocols.provider);
        let mut client = client_config(&trusted, Some((&chain, &key)), protocols)?;
        if !crls.is_empty() {
            let trusted = Arc::clone(&trusted);
            let builder =
                WebPkiServerVerifier::builder_with_provider(trusted, Arc::clone(&provider));
            let verifier = builder.with_crls(crls.to_vec()).allow_unknown_revocation_status();
            Arc::make_mut(&mut client).dangerous().set_certificate_verifier(verifier.build()?);
        }

        let verifier = if roots.is_empty() {
            WebPkiClientVerifier::no_client_auth()
        } else {
            let builder =
                WebPkiClientVerifier::builder_with_provider(trusted, Arc::clone(&provider));
            builder.with_crls(crls.to_vec()).allow_unknown_revocation_status().build()?
        };
        let checked = verifier
            .offer_client_auth()
            .then(|| verifier.verify_client_cert(leaf, intermediates, UnixTime::now()));
        let flaw = match checked {
            None | Some(Ok(_)) => None,
            Some(Err(rustls::Error::InvalidCertificate(CertificateError::UnknownIssuer)))
                if roots.iter().all(|root| root == leaf) =>
            {
                let reason = "the file contains no CA certificate, so no node would be trusted";
                return Err(CredentialsError::Authorities(reason.to_owned()));
            }
            Some(Err(error)) => Some(messages::handshake_error(&error).cause().into()),
        };

        let key_error = |error: rustls::Error| CredentialsError::Key(error.to_string());
        let mut server = ServerConfig::builder_with_provider(provider)
            .with_protocol_versions(&protocols.versions)
            .map_err(key_error)?
            .with_client_cert_verifier(verifier)
            .with_single_cert(chain, key)
            .map_err(key_error)?;
        server.alpn_protocols = vec![HTTP2.to_vec()];
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok(Self { flaw, client, server: Some(Arc::new(server)), names: names.into(), expires_at })
    }

    /// Creates credentials for a client that trusts these CAs and has no certificate.
    pub fn anonymous(roots: &[u8], protocols: &Protocols) -> Result<Self, CredentialsError> {
        let roots = parse_certificates(roots).map_err(CredentialsError::Authorities)?;
        if dns_names(&roots.certificates[0]).is_ok_and(|names| !names.is_empty()) {
            // DNS names suggest a client certificate with a missing key, not a CA.
            roots.key().map_err(CredentialsError::Key)?;
        }
        let client = client_config(&root_store(&roots.certificates)?, None, protocols)?;
        Ok(Self { flaw: None, client, server: None, names: Arc::default(), expires_at: None })
    }

    /// Makes a server also accept clients that offer only HTTP/1.1.
    #[must_use]
    pub fn with_http1(mut self) -> Self {
        if let Some(server) = &mut self.server {
            Arc::make_mut(server).alpn_protocols.push(HTTP1.to_vec());
        }
        self
    }

    /// Makes a client accept any server certificate.
    #[must_use]
    pub fn trusting_any_server(mut self) -> Self {
        let verifier =
            hosts::AnyServer(self.client.crypto_provider().signature_verification_algorithms);
        Arc::make_mut(&mut self.client).dangerous().set_certificate_verifier(Arc::new(verifier));
        self
    }

    fn server(&self) -> io::Result<Arc<ServerConfig>> {
        self.server.clone().ok_or_else(|| io::Error::other("a server needs a certificate"))
    }

    /// Performs a handshake in memory, with these credentials at both ends. If it succeeds, the
    /// certificate passes all checks for a client and for a server called `name`.
    pub fn try_handshake(&self, name: &str) -> Result<(), String> {
        self.try_handshake_with(self, name)
    }

    /// Like [`Credentials::try_handshake`], with other credentials for the server.
    pub fn try_handshake_with(&self, server: &Self, name: &str) -> Result<(), String> {
        let handshake = || -> io::Result<()> {
            let name = ServerName::try_from(name.to_owned()).map_err(io::Error::other)?;
            let client = ClientConnection::new(Arc::clone(&self.client), name);
            let server = ServerConnection::new(server.server()?);
            let mut from = Connection::from(client.map_err(io::Error::other)?);
            let mut to = Connection::from(server.map_err(io::Error::other)?);
            while from.is_handshaking() || to.is_handshaking() {
                let mut flight = Vec::new();
                while from.wants_write() {
                    from.write_tls(&mut flight)?;
                }
                let mut rest = &*flight;
                if rest.is_empty() {
                    return Err(io::ErrorKind::UnexpectedEof.into());
                }
                while !rest.is_empty() {
                    to.read_tls(&mut rest)?;
                    to.process_new_packets().map_err(io::Error::other)?;
                }
                std::mem::swap(&mut from, &mut to);
            }
            Ok(())
        };
        handshake().map_err(|error| TlsError::from(error).cause())
    }

    /// The Unix time at which the local certificate expires.
    pub fn expires_at(&self) -> Option<i64> {
        self.expires_at
    }

    /// Why the local certificate failed verification against the trusted CAs when it was loaded, or
    /// `None` if it did not fail. A peer with the same CAs would have rejected it too.
    pub fn flaw(&self) -> Option<&str> {
        self.flaw.as_deref()
    }

    /// The DNS names in the local certificate.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Opens a TLS connection over this stream. The server certificate must contain `name`. Returns
    /// once the server has accepted the client certificate and sent its first data, which an HTTP/2
    /// server does unprompted.
    pub async fn connect<T>(&self, stream: T, name: &str) -> Result<TlsStream<T>, TlsError>
    where
        T: AsyncRead + AsyncWrite + Unpin,
    {
        let name = ServerName::try_from(name.to_owned())
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
        let stream = ReadAhead::new(stream);
        let connecting = TlsConnector::from(Arc::clone(&self.client)).connect(name, stream);
        let mut stream = connecting.await?;
        // The client's handshake completes before the server has verified the client certificate.
        if stream.fill_buf().await?.is_empty() {
            return Err(TlsError::Lost(io::ErrorKind::UnexpectedEof.into()));
        }
        Ok(TlsStream(stream.into()))
    }

    /// Accepts a TLS connection over this stream. The client must present a certificate.
    pub async fn accept<T>(&self, stream: T) -> Result<TlsStream<T>, TlsError>
    where
        T: AsyncRead + AsyncWrite + Unpin,
    {
        let stream = ReadAhead::new(stream);
        let accepting = TlsAcceptor::from(self.server()?).accept(stream);
        Ok(TlsStream(accepting.await?.into()))
    }
}

/// Verifies a PEM certificate and its intermediates as a server with these CAs would verify a
/// client. Returns the certificate and its DNS names.
pub fn verify_client(chain: &[u8], roots: &[u8]) -> Result<(Vec<u8>, Vec<String>), String> {
    let chain = parse_certificates(chain)?.certificates;
    let (leaf, intermediates) = chain.split_first().expect("a chain is not empty");
    let trusted = root_store(&parse_certificates(roots)?.certificates);
    let trusted = trusted.map_err(|error| error.to_string())?;
    let verifier = WebPkiClientVerifier::builder_with_provider(trusted, Arc::new(provider()));
    let verifier = verifier.build().map_err(|error| error.to_string())?;
    let result = verifier.verify_client_cert(leaf, intermediates, UnixTime::now());
    result.map_err(|error| messages::handshake_error(&error).cause())?;
    Ok((leaf.to_vec(), dns_names(leaf)?))
}

fn root_store(roots: &[CertificateDer<'static>]) -> Result<Arc<RootCertStore>, CredentialsError> {
    let mut trusted = RootCertStore::empty();
    for root in roots {
        let added = trusted.add(root.clone());
        added.map_err(|error| CredentialsError::Authorities(error.to_string()))?;
    }
    Ok(Arc::new(trusted))
}

fn client_config(
    trusted: &Arc<RootCertStore>,
    leaf: Option<(&[CertificateDer<'static>], &PrivateKeyDer<'static>)>,
    protocols: &Protocols,
) -> Result<Arc<ClientConfig>, CredentialsError> {
    let key_error = |error: rustls::Error| CredentialsError::Key(error.to_string());
    let builder = ClientConfig::builder_with_provider(Arc::clone(&protocols.provider))
        .with_protocol_versions(&protocols.versions)
        .map_err(key_error)?
        .with_root_certificates(Arc::clone(trusted));
    let mut client = match leaf {
        Some((chain, key)) => {
            builder.with_client_auth_cert(chain.to_vec(), key.clone_key()).map_err(key_error)?
        }
        None => builder.with_no_client_auth(),
    };
    client.alpn_protocols = vec![HTTP2.to_vec()];
    // Session resumption would skip certificate verification.
    client.resumption = Resumption::disabled();
    Ok(Arc::new(client))
}

/// Reads a file that must contain a certificate.
fn parse_certificates(pem: &[u8]) -> Result<Blocks, String> {
    let blocks = Blocks::read(pem)?;
    if blocks.certificates.is_empty() {
        return Err("the file contains no certificate in PEM format".to_owned());
    }
    Ok(blocks)
}

/// The crypto provider. X25519 and P-256 are the fastest key exchanges, and AES-128 is faster than
/// AES-256.
#[expect(
    deprecated,
    reason = "the other library takes minutes to compile, for a key exchange rarely needed here"
)]
fn provider() -> CryptoProvider {
    use ring::cipher_suite::{
        TLS13_AES_128_GCM_SHA256, TLS13_AES_256_GCM_SHA384, TLS13_CHACHA20_POLY1305_SHA256,
    };
    CryptoProvider {
        cipher_suites: vec![
            TLS13_AES_128_GCM_SHA256,
            TLS13_AES_256_GCM_SHA384,
            TLS13_CHACHA20_POLY1305_SHA256,
        ],
        kx_groups: vec![ring::kx_group::X25519, ring::kx_group::SECP256R1],
        ..ring::default_provider()
    }
}

/// The parsed credential files.
struct ParsedCredentials {
    /// Starts with the leaf certificate, which matches the key.
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    roots: Vec<CertificateDer<'static>>,
}

impl ParsedCredentials {
    /// Parses the files, and checks that they are consistent and that every block is used.
    fn read(chain: &[u8], key: &[u8], roots: Option<&[u8]>) -> Result<Self, CredentialsError> {
        use CredentialsError::{Authorities, Certificate, Key, Mismatch};
        let chain = parse_certificates(chain).map_err(Certificate)?;
        let key_file = Blocks::read(key).map_err(Key)?;
        let key = key_file.key().map_err(Key)?.clone_key();
        let signing_key = pem::signing_key(&key).map_err(Key)?;
        let roots = roots.map(parse_certificates).transpose().map_err(Authorities)?;
        let roots = roots.unwrap_or_default();

        let matches_key = |certificate: &CertificateDer<'static>| {
            let pair = CertifiedKey::new(vec![certificate.clone()], Arc::clone(&signing_key));
            pair.keys_match().is_ok()
        };
        match chain.certificates.iter().position(matches_key) {
            Some(0) => (),
            Some(index) => {
                return Err(Certificate(format!(
                    "wrong order: certificate {} matches the private key and must come first",
                    index + 1
                )));
            }
            None => {
                // No key matches an unreadable certificate, so report that error first.
                let leaf = &chain.certificates[0];
                dns_names(leaf).map_err(Certificate)?;
                return Err(Mismatch);
            }
        }
        // Check the size here. In a handshake, the other end would close the connection before this
        // process could read the reason.
        let sizes = chain.certificates.iter().map(|cert| cert.len() + CERTIFICATE_OVERHEAD);
        if sizes.sum::<usize>() > CHAIN_BYTES_MAX {
            let reason = "a handshake cannot carry more than 64 KiB of certificates: keep only the needed \
                 ones";
            return Err(Certificate(reason.to_owned()));
        }

        let check_keys = |file: &Blocks| match file.keys.iter().find(|other| **other != key) {
            Some(_) => Err("the file also contains an unused private key".to_owned()),
            None => Ok(()),
        };
        check_keys(&chain).map_err(Certificate)?;
        check_keys(&roots).map_err(Authorities)?;
        let is_used = |cert| chain.certificates.contains(cert) || roots.certificates.contains(cert);
        if !key_file.certificates.iter().all(is_used) {
            return Err(Key("the file also contains an unused certificate".to_owned()));
        }
        Ok(Self { chain: chain.certificates, key, roots: roots.certificates })
    }
}

fn dns_names(certificate: &CertificateDer<'_>) -> Result<Vec<String>, String> {
    let parsed = webpki::EndEntityCert::try_from(certificate);
    let parsed = parsed.map_err(|error| messages::describe_path_error(&error))?;
    Ok(parsed.valid_dns_names().map(str::to_ascii_lowercase).collect())
}

/// The Unix time at which a certificate expires. webpki reveals this time only in an error, so the
/// function verifies the certificate for a time in the far future. A parser for X.509 would be a
/// large dependency for every client.
fn certificate_expiry(certificate: &CertificateDer<'_>) -> Option<i64> {
    let parsed = webpki::EndEntityCert::try_from(certificate).ok()?;
    let far_future = UnixTime::since_unix_epoch(Duration::MAX);
    let usage = webpki::KeyUsage::client_auth();
    match parsed.verify_for_usage(&[], &[], &[], far_future, usage, None, None) {
        Err(webpki::Error::CertExpired { not_after, .. }) => not_after.as_secs().try_into().ok(),
        _ => None,
    }
}

/// The number of whole days until this Unix time, or `None` if it is 30 days or more away and needs
/// no expiry warning. Negative once the time has passed.
pub fn few_days_until(time: i64) -> Option<i64> {
    let now = i64::try_from(UnixTime::now().as_secs()).ok()?;
    let days = (time - now).div_euclid(24 * 60 * 60);
    (days < 30).then_some(days)
}
