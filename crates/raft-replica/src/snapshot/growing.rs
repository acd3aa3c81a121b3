//! Lets a reader follow a snapshot file that is still being written.
//!
//! This makes a transfer a pipeline: the sender reads the file while it builds it, and the receiver
//! loads the file while it arrives.

use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

/// The writer's side. Once it is dropped, the payload grows no more.
#[derive(Debug, Default)]
pub(super) struct Growth(Arc<Shared>);

/// A reader's side.
#[derive(Debug)]
pub(crate) struct Tail(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    extent: Mutex<Extent>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Extent {
    /// The number of readable payload bytes.
    len: u64,
    is_final: bool,
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, Extent> {
        self.extent.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Growth {
    /// Makes the first `len` payload bytes readable.
    pub(super) fn advance(&self, len: u64) {
        self.0.lock().len = len;
        self.0.changed.notify_all();
    }

    pub(super) fn tail(&self) -> Tail {
        Tail(Arc::clone(&self.0))
    }
}

impl Drop for Growth {
    fn drop(&mut self) {
        self.0.lock().is_final = true;
        self.0.changed.notify_all();
    }
}

impl Tail {
    /// Blocks until the first `len` payload bytes are readable. Fails if they never will be.
    pub(crate) fn wait_for(&self, len: u64) -> io::Result<()> {
        let is_pending = |extent: &mut Extent| extent.len < len && !extent.is_final;
        let extent = self.0.changed.wait_while(self.0.lock(), is_pending);
        if extent.unwrap_or_else(PoisonError::into_inner).len < len {
            return Err(io::Error::other("the snapshot was not completed"));
        }
        Ok(())
    }
}
