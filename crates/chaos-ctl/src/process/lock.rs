//! An advisory lock on a file or a directory.

use std::fs::File;
use std::io;

/// An exclusive lock. The kernel releases it however the process exits.
#[derive(Debug)]
pub(crate) struct Lock(File);

impl Lock {
    /// Takes the lock without waiting. Fails with `WouldBlock` if it is held.
    pub(super) fn take(file: File) -> io::Result<Self> {
        file.try_lock()?;
        Ok(Self(file))
    }

    /// The locked file.
    pub(super) fn file(&self) -> &File {
        &self.0
    }
}

impl Drop for Lock {
    /// Closing the file is not enough: a child that another thread is spawning holds a copy of the
    /// descriptor until it calls `exec`, and the lock would last as long.
    fn drop(&mut self) {
        self.0.unlock().unwrap_or(());
    }
}
