//! Faults that a disk with power reports to its user.

use std::io;

use super::{Entry, SimDisk, file};
use crate::rng::Rng;

/// The faults to come, and the faults that have happened.
#[derive(Default)]
pub(super) struct IoFaults {
    /// The number of changes until every further change fails, because the power is about to go.
    fuse: Option<u64>,
    /// Set if the next sync of a file fails. The value says whether the unwritten data stays
    /// readable.
    sync: Option<bool>,
    /// The number of changes until a single change fails.
    change: Option<u64>,
    /// The number of reads until a single read fails.
    read: Option<u64>,
    /// The number of bytes that still fit.
    room: Option<u64>,
    /// The operation that failed first, if any has failed for another reason than a full disk.
    first_failure: Option<IoFault>,
    /// Whether an operation has failed because the disk was full.
    ran_full: bool,
    /// Whether syncs report success and do nothing.
    pub(super) lies: bool,
}

/// The kind of a failed operation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum IoFault {
    /// A sync of a file.
    Sync,
    /// Any other operation.
    Other,
}

/// A byte with a flipped bit.
pub struct Flip {
    inode: file::Inode,
    at: usize,
    before: u8,
    bits: u8,
}

impl IoFaults {
    /// Cancels all further faults, except a lack of space.
    pub(super) fn calm(&mut self) {
        *self = Self { lies: self.lies, room: self.room, ..Self::default() };
    }

    /// Counts a change, and fails it if it is due to fail.
    pub(super) fn change(&mut self) -> io::Result<()> {
        match &mut self.fuse {
            Some(0) => {
                self.first_failure.get_or_insert(IoFault::Other);
                return Err(io::Error::other("the power is failing"));
            }
            Some(left) => *left -= 1,
            None => (),
        }
        Self::count(&mut self.change, &mut self.first_failure)
    }

    /// Counts a read, and fails it if it is due to fail.
    pub(super) fn read(&mut self) -> io::Result<()> {
        Self::count(&mut self.read, &mut self.first_failure)
    }

    fn count(left: &mut Option<u64>, first_failure: &mut Option<IoFault>) -> io::Result<()> {
        match left {
            Some(0) => {
                *left = None;
                first_failure.get_or_insert(IoFault::Other);
                Err(input_output())
            }
            Some(left) => {
                *left -= 1;
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Takes this many bytes of free space for a file that grows.
    pub(super) fn grow(&mut self, bytes: usize) -> io::Result<()> {
        match &mut self.room {
            Some(room) if *room < bytes as u64 => {
                self.ran_full = true;
                Err(io::ErrorKind::StorageFull.into())
            }
            Some(room) => {
                *room -= bytes as u64;
                Ok(())
            }
            None => Ok(()),
        }
    }

    /// Returns this many bytes to the free space.
    pub(super) fn shrink(&mut self, bytes: usize) {
        if let Some(room) = &mut self.room {
            *room += bytes as u64;
        }
    }

    /// Counts a sync of a file. If the sync fails, the result says whether the unwritten data stays
    /// readable.
    pub(super) fn sync(&mut self) -> Option<bool> {
        let fails = self.sync.take();
        if fails.is_some() {
            self.first_failure.get_or_insert(IoFault::Sync);
        }
        fails
    }
}

/// The error EIO.
pub(super) fn input_output() -> io::Error {
    io::Error::other("input/output error")
}

impl SimDisk {
    /// Makes all later syncs report success without doing anything.
    pub fn lie(&self) {
        self.state().io_faults.lies = true;
    }

    /// Lets this many more changes and syncs succeed, and fails all later changes and syncs.
    pub fn light_fuse(&self, changes: u64) {
        self.state().io_faults.fuse = Some(changes);
    }

    /// Makes the next sync of a file fail. The disk then treats the unwritten data as written, as
    /// operating systems do: no later sync makes it durable. If `stays` is set, the data can be
    /// read until the power fails. Later syncs of other writes succeed.
    pub fn fail_next_sync(&self, stays: bool) {
        self.state().io_faults.sync = Some(stays);
    }

    /// Makes one change of a file or a name fail after this many successful changes.
    pub fn fail_change(&self, after: u64) {
        self.state().io_faults.change = Some(after);
    }

    /// Makes one read fail after this many successful reads.
    pub fn fail_read(&self, after: u64) {
        self.state().io_faults.read = Some(after);
    }

    /// Limits the free space to this many bytes, or removes the limit.
    pub fn limit(&self, room: Option<u64>) {
        self.state().io_faults.room = room;
    }

    /// Whether the changes allowed by [`Self::light_fuse`] are used up.
    pub fn is_burnt(&self) -> bool {
        self.state().io_faults.fuse == Some(0)
    }

    /// Whether the first operation that failed since the last [`Self::calm`] was a sync of a file.
    pub fn sync_has_failed(&self) -> bool {
        self.state().io_faults.first_failure == Some(IoFault::Sync)
    }

    /// Whether an operation has failed since the last [`Self::calm`] for another reason than a full
    /// disk.
    pub fn has_failed(&self) -> bool {
        self.state().io_faults.first_failure.is_some()
    }

    /// Whether an operation has failed since the last [`Self::calm`] because the disk was full.
    pub fn ran_full(&self) -> bool {
        self.state().io_faults.ran_full
    }

    /// Cancels all further faults, except a lack of space.
    pub fn calm(&self) {
        self.state().io_faults.calm();
    }

    /// Flips a bit of data that has been durable for a while. No process may have a file open.
    pub fn rot(&self, rng: &mut Rng) -> Option<Flip> {
        let state = self.state();
        let mut inodes = Vec::new();
        for directory in state.dirs.values() {
            let files = directory.live.values().filter_map(|entry| match entry {
                Entry::File(inode) => Some(inode),
                Entry::Directory => None,
            });
            inodes.extend(files.cloned());
        }
        if inodes.is_empty() {
            return None;
        }
        let inode = inodes.swap_remove(rng.below(inodes.len()));
        let mut file = file::guard(&inode);
        let from = rng.below(file.len().max(1));
        let at = file.rots_at(from)?;
        let bits = 1 << rng.below(8);
        let before = file.flip(at, bits)?;
        drop(file);
        Some(Flip { inode, at, before, bits })
    }

    /// Undoes a flip, unless a later write has replaced the byte.
    pub fn mend(&self, flip: &Flip) {
        file::guard(&flip.inode).mend(flip.at, flip.before, flip.bits);
    }
}
