//! Lets a handler reject a call's messages, regardless of which code serves the call.

use std::fmt;

use bytes::Bytes;
use tonic::Status;

type Check = dyn Fn(&Bytes) -> Result<(), Status> + Send + Sync;

/// A check that each of a call's messages must pass after decompression.
pub struct MessageCheck(Box<Check>);

impl MessageCheck {
    /// Creates a check. If it fails, its error is returned instead of the message.
    pub fn new(check: impl Fn(&Bytes) -> Result<(), Status> + Send + Sync + 'static) -> Self {
        Self(Box::new(check))
    }

    /// Returns the message if it passes the check, or if there is no check.
    pub(crate) fn apply(check: Option<&Self>, message: Bytes) -> Result<Bytes, Status> {
        if let Some(Self(check)) = check {
            check(&message)?;
        }
        Ok(message)
    }
}

impl fmt::Debug for MessageCheck {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MessageCheck")
    }
}
