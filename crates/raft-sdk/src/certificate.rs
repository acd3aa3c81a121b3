//! Client certificates for mTLS, with hot reloading.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use raft_api::certificate_names::{client_and_cluster, is_of_node, of_any_node};
use raft_rpc::tls::former::FormerAuthorities;
use raft_rpc::tls::hosts::{Protocols, host_of};
use raft_rpc::tls::pem::Blocks;
use raft_rpc::tls::{Credentials, CredentialsError, TlsStream, few_days_until};
use tokio::io::{AsyncRead, AsyncWrite};

/// A client's certificate and key, and the CAs that issue node certificates. `raft-server certs`
/// bundles them in one file, such as `alice.pem`.
#[derive(Clone, Debug)]
pub struct ClientCertificate {
    /// The file, which may be replaced at runtime.
    path: Option<PathBuf>,
    current: Arc<Mutex<CertificateContent>>,
    /// The name shared by all node certificates, or `None` for host certificates. It is derived
    /// only from the client's own certificate, never from a server.
    node_name: Option<String>,
    /// Whether the client also connects to nodes that do not use TLS.
    pub(crate) is_optional: bool,
}

/// The currently loaded certificate, key and trusted CAs.
#[derive(Debug)]
struct CertificateContent {
    /// The last valid content of the file.
    pem: Vec<u8>,
    previous_cas: FormerAuthorities,
    /// `pem` plus the previous CAs. `credentials` is built from these bytes.
    trusted_pem: Vec<u8>,
    credentials: Credentials,
}

/// How long a running client keeps trusting the previous CAs after its file changes. The rotation
/// may reach the nodes later.
const CA_OVERLAP_PERIOD: Duration = Duration::from_mins(5);

/// Why a client cannot use a certificate.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum CertificateError {
    /// The file cannot be read.
    #[error("cannot read the certificate {}: {error}", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The reason.
        error: io::Error,
    },
    /// The content is not valid.
    #[error(transparent)]
    Invalid(#[from] CredentialsError),
    /// The certificate does not belong to a client.
    #[error(
        "the certificate is for {0}, and not for a client such as alice.prod.raft-client.internal"
    )]
    NoClient(String),
}

const NO_NAME: &str = "no DNS name (subjectAltName)";

impl ClientCertificate {
    /// Reads a PEM file containing the certificate, its key and the CAs. The client certificate
    /// comes first. `path` can also be a directory containing `tls.crt`, `tls.key` and `ca.crt`.
    pub fn read(path: &Path) -> Result<Self, CertificateError> {
        Ok(Self { path: Some(path.to_owned()), ..Self::from_pem(&read_pem(path)?)? })
    }

    /// Parses PEM data in the format that [`ClientCertificate::read`] expects.
    pub fn from_pem(pem: &[u8]) -> Result<Self, CertificateError> {
        // The same PEM data supplies the chain, the key and the trusted roots. Sending the CA
        // certificates as part of the chain is harmless.
        let credentials = Credentials::from_pem(pem, pem, pem)?;
        let names = credentials.names();
        let cluster = names.iter().find_map(|name| client_and_cluster(name));
        let Some((_, cluster)) = cluster else {
            let names = if names.is_empty() { NO_NAME.to_owned() } else { names.join(", ") };
            return Err(CertificateError::NoClient(names));
        };
        Ok(Self::new(pem, Some(of_any_node(cluster)), credentials))
    }

    fn for_hosts(pem: &[u8]) -> Result<Self, CertificateError> {
        let credentials = if has_no_key(pem) {
            Credentials::anonymous(pem, &Protocols::all())?
        } else {
            Credentials::with_protocols(pem, pem, Some(pem), &Protocols::all())?
        };
        let names = credentials.names();
        if names.iter().any(|name| is_of_node(name)) {
            return Err(CertificateError::NoClient(names.join(", ")));
        }
        Ok(Self::new(pem, None, credentials))
    }

    fn new(pem: &[u8], node_name: Option<String>, credentials: Credentials) -> Self {
        let content = CertificateContent {
            pem: pem.to_vec(),
            previous_cas: FormerAuthorities::default(),
            trusted_pem: pem.to_vec(),
            credentials,
        };
        let current = Arc::new(Mutex::new(content));
        Self { path: None, current, node_name, is_optional: false }
    }

    /// The name that the certificate of the node at `host:port` must contain.
    pub(crate) fn name_at<'a>(&'a self, address: &'a str) -> &'a str {
        self.node_name.as_deref().unwrap_or_else(|| host_of(address))
    }

    /// The credentials for a new connection. Reloads the file if it has changed and is valid for
    /// the same cluster.
    pub(crate) fn credentials(&self) -> Credentials {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        let current = &mut *current;
        let now = Instant::now();
        let Some(path) = &self.path else { return current.credentials.clone() };
        let parse = if self.node_name.is_some() { Self::from_pem } else { Self::for_hosts };
        let parse_valid =
            |pem: &[u8]| parse(pem).ok().filter(|new| new.node_name == self.node_name);

        if let Some(pem) = read_pem(path).ok().filter(|pem| *pem != current.pem)
            && let Some(new) = parse_valid(&pem)
        {
            // Measure the CA overlap period from the file's modification time, because the client
            // may not notice the change until days later.
            let age = path.metadata().ok().and_then(|meta| meta.modified().ok()?.elapsed().ok());
            current.previous_cas.keep(
                &current.pem,
                now,
                CA_OVERLAP_PERIOD.saturating_sub(age.unwrap_or(CA_OVERLAP_PERIOD)),
            );
            current.trusted_pem = pem.clone();
            current.credentials = new.credentials();
            current.pem = pem;
        }

        let trusted_pem = current.previous_cas.added_to(&current.pem, now);
        if trusted_pem != current.trusted_pem
            && let Some(new) = parse_valid(&trusted_pem)
        {
            current.trusted_pem = trusted_pem;
            current.credentials = new.credentials();
        }
        current.credentials.clone()
    }

    /// Opens a TLS connection to a node over this stream. Only needed for services that
    /// [`Client`](crate::Client) does not expose.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future aborts the handshake and drops `stream`.
    pub async fn connect<T>(&self, stream: T) -> io::Result<TlsStream<T>>
    where
        T: AsyncRead + AsyncWrite + Unpin,
    {
        let name =
            self.node_name.as_ref().ok_or_else(|| io::Error::other("the host is unknown"))?;
        Ok(self.credentials().connect(stream, name).await?)
    }

    /// Allows falling back to plaintext. Only needed while enabling TLS on a running cluster.
    #[must_use]
    pub fn or_without_tls(self) -> Self {
        Self { is_optional: true, ..self }
    }
}

#[doc(hidden)]
impl ClientCertificate {
    /// Like [`ClientCertificate::read`], but also accepts a certificate with no client or node
    /// name, or a file with only CAs. The client then verifies each node's host name.
    pub fn read_any(path: &Path) -> Result<Self, CertificateError> {
        let pem = read_pem(path)?;
        let read = match Self::from_pem(&pem) {
            Err(CertificateError::NoClient(_)) => Self::for_hosts(&pem),
            Err(_) if has_no_key(&pem) => Self::for_hosts(&pem),
            other => other,
        };
        Ok(Self { path: Some(path.to_owned()), ..read? })
    }

    /// The file and the days remaining, if the certificate expires soon.
    pub fn expires_soon(&self) -> Option<(&Path, i64)> {
        Some((self.path.as_deref()?, few_days_until(self.credentials().expires_at()?)?))
    }
}

/// Reads a file, or a directory holding a Kubernetes secret.
fn read_pem(path: &Path) -> Result<Vec<u8>, CertificateError> {
    let read = |path: PathBuf| {
        std::fs::read(&path).map_err(|error| CertificateError::Unreadable { path, error })
    };
    if !path.is_dir() {
        return read(path.to_owned());
    }
    let files = ["tls.crt", "tls.key", "ca.crt"].into_iter().map(|name| read(path.join(name)));
    Ok(files.collect::<Result<Vec<_>, _>>()?.join(&b'\n'))
}

fn has_no_key(pem: &[u8]) -> bool {
    Blocks::read(pem).is_ok_and(|blocks| blocks.keys.is_empty())
}
