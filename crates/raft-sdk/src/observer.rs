//! A hook that reports every attempt to the application as it completes.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use crate::Fault;

/// A completed attempt at an operation.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Attempt<'a> {
    /// The node's client address.
    pub addr: &'a str,
    /// Whether the operation is a write.
    pub write: bool,
    /// How long the attempt took.
    pub took: Duration,
    /// Why it failed, if it did.
    pub fault: Option<&'a Fault>,
    /// The term of the responding node. 0 if no node did.
    pub term: u64,
    /// The leader according to the responding node, or 0 if unknown.
    pub leader: u64,
}

/// A callback invoked after every attempt on the leader. It runs inline, so it must be fast.
#[derive(Clone)]
pub struct Observer(Arc<dyn Fn(&Attempt<'_>) + Send + Sync>);

impl Observer {
    /// Wraps a callback.
    pub fn new(observe: impl Fn(&Attempt<'_>) + Send + Sync + 'static) -> Self {
        Self(Arc::new(observe))
    }

    pub(crate) fn notify(&self, attempt: &Attempt<'_>) {
        (self.0)(attempt);
    }
}

impl fmt::Debug for Observer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Observer")
    }
}
