//! The error of a TLS connection, and its conversions from and to I/O errors.

use std::error::Error;
use std::io;

use super::messages;

/// Why there is no TLS connection.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TlsError {
    /// The connection broke.
    #[error("{0}")]
    Lost(io::Error),
    /// The other end does not use TLS.
    #[error("the other end does not use TLS")]
    Plain,
    /// The other end refused the certificate of this process.
    #[error("the other end refuses the certificate of this process: {0}")]
    Refused(String),
    /// The certificate of the other end is not valid here.
    #[error("this process refuses the certificate of the other end: {0}")]
    Untrusted(String),
    /// The handshake failed for another reason than a certificate, such as the version of TLS.
    #[error("{0}")]
    Handshake(String),
}

impl From<io::Error> for TlsError {
    fn from(error: io::Error) -> Self {
        let cause = error.get_ref().and_then(|cause| cause.downcast_ref::<rustls::Error>());
        cause.map(messages::of_handshake).unwrap_or(Self::Lost(error))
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
    /// The reason, without the end that refused a certificate.
    pub(super) fn cause(self) -> String {
        match self {
            Self::Refused(why) | Self::Untrusted(why) => why,
            other => other.to_string(),
        }
    }

    /// Finds the reason in the causes of an error.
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
