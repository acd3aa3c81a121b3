//! Checks that the answers of the system are correct.

pub(crate) mod history;
pub(crate) mod registers;
pub(crate) mod verify;
pub(crate) mod worker;

use std::fs::{File, TryLockError};
use std::io;

/// Locks a file or directory against other runs until `file` is closed.
pub(crate) fn lock(file: &File) -> io::Result<()> {
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => {
            Err(io::Error::new(io::ErrorKind::ResourceBusy, "another run is writing there"))
        }
        // Some network file systems have no locks, or no locks for directories. The run then
        // continues without the lock.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(()),
    }
}
