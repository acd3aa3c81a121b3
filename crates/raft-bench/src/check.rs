//! Checks that the system's responses are correct.

pub(crate) mod final_reads;
pub(crate) mod history;
pub(crate) mod lists;
pub(crate) mod registers;
pub(crate) mod verify;
pub(crate) mod worker;
pub(crate) mod write_once;

use std::fs::{File, TryLockError};
use std::io;
use std::time::Duration;

use raft_console::numbers::micros;

/// Maximum number of lost writes whose times the report contains.
const LOST_WRITES_MAX: usize = 1000;

/// The times at which lost writes were acknowledged, in microseconds since the start of the run. If
/// there are many, they are sampled evenly.
#[derive(Debug, Default)]
pub(crate) struct LostWriteTimes(pub(crate) Vec<u64>);

impl FromIterator<Duration> for LostWriteTimes {
    fn from_iter<T: IntoIterator<Item = Duration>>(times: T) -> Self {
        let mut times: Vec<u64> = times.into_iter().map(micros).collect();
        times.sort_unstable();
        let step = times.len().div_ceil(LOST_WRITES_MAX).max(1);
        Self(times.into_iter().step_by(step).collect())
    }
}

/// Locks a file or directory against other runs until `file` is closed.
pub fn lock(file: &File) -> io::Result<()> {
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => {
            Err(io::Error::new(io::ErrorKind::ResourceBusy, "another run is writing there"))
        }
        // Some network file systems have no locks, or no locks for directories. The run then
        // continues without the lock.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(()),
    }
}
