//! I/O fault injection for the simulated disk.

use std::io;

use super::SimDisk;

/// Pending and past faults.
#[derive(Default)]
pub(super) struct IoFaults {
    /// The number of changes that may still succeed before the power fails. All later changes fail.
    changes_until_power_loss: Option<u64>,
    /// Set if the next file fsync will fail. The value is whether the unwritten data stays
    /// readable.
    sync: Option<bool>,
    /// The number of changes until a single change fails.
    change: Option<u64>,
    /// The number of reads until a single read fails.
    read: Option<u64>,
    /// The free space in bytes.
    free_bytes: Option<u64>,
    /// The first change or fsync that failed for a reason other than a full disk.
    first_failure: Option<IoFault>,
    /// Whether a read has failed.
    has_failed_read: bool,
    /// Whether an operation has failed because the disk was full.
    ran_full: bool,
    /// Whether fsync reports success without doing anything.
    pub(super) skips_sync: bool,
}

/// The type of a failed operation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IoFault {
    /// A file fsync.
    Sync,
    /// Any other operation.
    Other,
}

impl IoFaults {
    /// Cancels all pending faults, except the space limit.
    pub(super) fn clear(&mut self) {
        *self =
            Self { skips_sync: self.skips_sync, free_bytes: self.free_bytes, ..Self::default() };
    }

    /// Counts a change and fails it if it is due to fail.
    pub(super) fn change(&mut self) -> io::Result<()> {
        match &mut self.changes_until_power_loss {
            Some(0) => {
                self.first_failure.get_or_insert(IoFault::Other);
                return Err(io::Error::other("the power is failing"));
            }
            Some(remaining) => *remaining -= 1,
            None => (),
        }
        Self::count_down(&mut self.change).inspect_err(|_| {
            self.first_failure.get_or_insert(IoFault::Other);
        })
    }

    /// Counts a read and fails it if it is due to fail.
    pub(super) fn read(&mut self) -> io::Result<()> {
        Self::count_down(&mut self.read).inspect_err(|_| self.has_failed_read = true)
    }

    fn count_down(remaining: &mut Option<u64>) -> io::Result<()> {
        match remaining {
            Some(0) => {
                *remaining = None;
                Err(eio())
            }
            Some(remaining) => {
                *remaining -= 1;
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Allocates this many bytes for a growing file.
    pub(super) fn grow(&mut self, bytes: usize) -> io::Result<()> {
        match &mut self.free_bytes {
            Some(free_bytes) if *free_bytes < bytes as u64 => {
                self.ran_full = true;
                Err(io::ErrorKind::StorageFull.into())
            }
            Some(free_bytes) => {
                *free_bytes -= bytes as u64;
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Frees this many bytes.
    pub(super) fn shrink(&mut self, bytes: usize) {
        if let Some(free_bytes) = &mut self.free_bytes {
            *free_bytes += bytes as u64;
        }
    }

    /// Counts a file fsync. If it fails, returns whether the unwritten data stays readable.
    pub(super) fn sync(&mut self) -> Option<bool> {
        let fails = self.sync.take();
        if fails.is_some() {
            self.first_failure.get_or_insert(IoFault::Sync);
        }
        fails
    }
}

/// An `EIO` error.
pub(super) fn eio() -> io::Error {
    io::Error::other("input/output error")
}

impl SimDisk {
    /// Makes all later fsyncs report success without doing anything.
    pub fn lie(&self) {
        self.state().io_faults.skips_sync = true;
    }

    /// Allows this many more changes and fsyncs, and fails all later ones.
    pub fn light_fuse(&self, changes: u64) {
        self.state().io_faults.changes_until_power_loss = Some(changes);
    }

    /// Makes the next file fsync fail.
    ///
    /// The disk then marks the unwritten data clean, as operating systems do, so no later fsync
    /// makes it durable. If `stays_readable` is set, the data is readable until the power fails.
    /// Later fsyncs of other writes succeed.
    pub fn fail_next_sync(&self, stays_readable: bool) {
        self.state().io_faults.sync = Some(stays_readable);
    }

    /// Makes one file or directory change fail after this many successful changes.
    pub fn fail_change(&self, after: u64) {
        self.state().io_faults.change = Some(after);
    }

    /// Makes one read fail after this many successful reads.
    pub fn fail_read(&self, after: u64) {
        self.state().io_faults.read = Some(after);
    }

    /// Limits the free space to this many bytes, or removes the limit.
    pub fn limit(&self, free_bytes: Option<u64>) {
        self.state().io_faults.free_bytes = free_bytes;
    }

    /// Whether the changes allowed by [`Self::light_fuse`] are used up.
    pub fn is_burnt(&self) -> bool {
        self.state().io_faults.changes_until_power_loss == Some(0)
    }

    /// Whether the first failure since the last [`Self::calm`] was a file fsync.
    pub fn sync_has_failed(&self) -> bool {
        self.state().io_faults.first_failure == Some(IoFault::Sync)
    }

    /// Whether an operation has failed since the last [`Self::calm`] for a reason other than a full
    /// disk.
    pub fn has_failed(&self) -> bool {
        self.has_failed_to_write() || self.state().io_faults.has_failed_read
    }

    /// Like [`Self::has_failed`], but ignores reads.
    pub(crate) fn has_failed_to_write(&self) -> bool {
        self.state().io_faults.first_failure.is_some()
    }

    /// Whether an operation has failed since the last [`Self::calm`] because the disk was full.
    pub fn ran_full(&self) -> bool {
        self.state().io_faults.ran_full
    }

    /// Cancels all pending faults, except the space limit.
    pub fn calm(&self) {
        self.state().io_faults.clear();
    }
}
