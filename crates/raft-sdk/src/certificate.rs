//! The certificate with which a client identifies itself to a cluster that uses TLS.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use raft_api::certificate_names::{client_and_cluster, of_any_node};
use raft_rpc::tls::{Credentials, CredentialsError, TlsStream, few_days_until};
use tokio::io::{AsyncRead, AsyncWrite};

/// The certificate of a client, its key, and the authorities that issue the certificates of the
/// nodes. `raft-server certs` writes them into one file, such as `alice.pem`.
#[derive(Clone, Debug)]
pub struct ClientCertificate {
    /// The file, which may be replaced while the client runs.
    path: Option<PathBuf>,
    current: Arc<Mutex<CertificateContent>>,
    /// The name that the certificate of every node of the cluster contains.
    pub(crate) node_name: String,
    /// Whether the client also connects to nodes that do not use TLS.
    pub(crate) is_optional: bool,
}

/// The content in use.
#[derive(Debug)]
struct CertificateContent {
    pem: Vec<u8>,
    credentials: Credentials,
}

/// Why a client cannot use a certificate.
#[derive(Debug, thiserror::Error)]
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
    /// Reads a file that contains the certificate, its key and the authorities in PEM format. The
    /// certificate of the client comes first.
    pub fn read(path: &Path) -> Result<Self, CertificateError> {
        let pem = std::fs::read(path)
            .map_err(|error| CertificateError::Unreadable { path: path.to_owned(), error })?;
        Ok(Self { path: Some(path.to_owned()), ..Self::from_pem(&pem)? })
    }

    /// Uses the content of such a file.
    pub fn from_pem(pem: &[u8]) -> Result<Self, CertificateError> {
        // The file contains no root that a server could not check, so it is also the chain.
        let credentials = Credentials::from_pem(pem, pem, pem)?;
        let names = credentials.names();
        let cluster = names.iter().find_map(|name| client_and_cluster(name));
        let Some((_, cluster)) = cluster else {
            let names = if names.is_empty() { NO_NAME.to_owned() } else { names.join(", ") };
            return Err(CertificateError::NoClient(names));
        };
        let node_name = of_any_node(cluster);
        let current = Arc::new(Mutex::new(CertificateContent { pem: pem.to_vec(), credentials }));
        Ok(Self { path: None, current, node_name, is_optional: false })
    }

    /// The certificate for a new connection. If the file has valid new content for the same cluster, the
    /// client uses it.
    pub(crate) fn credentials(&self) -> Credentials {
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        let pem = self.path.as_ref().and_then(|path| std::fs::read(path).ok());
        if let Some(pem) = pem.filter(|pem| *pem != current.pem)
            && let Ok(new) = Self::from_pem(&pem)
            && new.node_name == self.node_name
        {
            *current = CertificateContent { pem, credentials: new.credentials() };
        }
        current.credentials.clone()
    }

    /// The file and the days until the certificate expires, if they are few. Internal.
    #[doc(hidden)]
    pub fn expires_soon(&self) -> Option<(&Path, i64)> {
        Some((self.path.as_deref()?, few_days_until(self.credentials().expires_at()?)?))
    }

    /// Opens a TLS connection to a node on this stream. Programs need this only for services that
    /// [`Client`](crate::Client) does not offer.
    pub async fn connect<T>(&self, stream: T) -> io::Result<TlsStream<T>>
    where
        T: AsyncRead + AsyncWrite + Unpin,
    {
        Ok(self.credentials().connect(stream, &self.node_name).await?)
    }

    /// Also connects to nodes without TLS. This is necessary only while a running cluster changes to
    /// TLS.
    #[must_use]
    pub fn or_without_tls(self) -> Self {
        Self { is_optional: true, ..self }
    }
}
