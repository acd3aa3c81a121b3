//! TLS errors, and conversions to and from I/O errors.

use std::error::Error;
use std::io;

use super::messages;

/// Why a TLS connection failed.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The connection broke.
    #[error("{0}")]
    Lost(io::Error),
    /// The other end does not use TLS.
    #[error("the other end does not use TLS")]
    Plain,
    /// The peer rejected the local certificate.
    #[error("the other end rejected the local certificate: {0}")]
    Refused(String),
    /// The peer's certificate failed verification.
    #[error("the remote certificate was rejected: {0}")]
    Untrusted(String),
    /// The handshake failed for a reason unrelated to certificates, such as the TLS version.
    #[error("{0}")]
    Handshake(String),
}

impl From<io::Error> for TlsError {
    fn from(error: io::Error) -> Self {
        let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>());
        cause.map(messages::handshake_error).unwrap_or(Self::Lost(error))
    }
}

impl From<TlsError> for io::Error {
    fn from(error: TlsError) -> Self {
        match error {
            TlsError::Lost(error) => error,
            other => Self::new(io::ErrorKind::PermissionDenied, other),
        }
    }
}

impl TlsError {
    /// The reason alone, without stating which side rejected the certificate.
    pub(super) fn cause(self) -> String {
        match self {
            Self::Refused(reason) | Self::Untrusted(reason) => reason,
            other => other.to_string(),
        }
    }

    /// Finds a TLS error in an error's source chain.
    pub fn find<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a Self> {
        let mut next = Some(error);
        while let Some(error) = next {
            let found = error
                .downcast_ref::<Self>()
                .or_else(|| error.downcast_ref::<io::Error>()?.get_ref()?.downcast_ref::<Self>());
            if found.is_some() {
                return found;
            }
            next = error.source();
        }
        None
    }
}
