//! A simulated file: its visible contents, durable contents and unsynced writes.

use std::io;
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use raft_replica::DiskFile;

use super::corruption::{Corruption, Overlay};
use super::{Keep, Loss, SimDisk, io_faults};
use crate::rng::Rng;

/// Sector writes are atomic.
pub(super) const SECTOR: usize = 512;

pub(super) type Inode = Arc<Mutex<File>>;

#[derive(Default)]
pub(super) struct File {
    live: Vec<u8>,
    durable: Vec<u8>,
    unsynced: Vec<Change>,
    /// The range of the last durable write. Zeros do not count: startup writes them after the last
    /// WAL frame, which remains the last frame.
    last: Range<usize>,
    /// The offsets of the last append, and of the last append that was synced.
    appended_at: Option<usize>,
    synced_append_at: Option<usize>,
    pub(super) overlay: Option<Overlay>,
}

enum Change {
    Write(usize, Vec<u8>),
    SetLen(usize),
}

pub(super) struct OpenFile {
    pub(super) disk: SimDisk,
    pub(super) inode: Inode,
}

pub(super) fn lock_inode(inode: &Inode) -> MutexGuard<'_, File> {
    inode.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns a fully durable copy of a file. Its last append looks as torn as the original's if it is
/// corrupted.
pub(super) fn copy(inode: &Inode) -> Inode {
    let file = lock_inode(inode);
    Arc::new(Mutex::new(File {
        live: file.live.clone(),
        durable: file.live.clone(),
        appended_at: file.appended_at,
        synced_append_at: file.synced_append_at,
        ..File::default()
    }))
}

impl File {
    fn change(&mut self, change: Change) {
        if let Some(overlay) = &mut self.overlay
            && let Change::Write(offset, data) = &change
        {
            overlay.on_write(*offset..offset + data.len());
        }
        match &change {
            Change::Write(offset, data) => write(&mut self.live, *offset, data),
            Change::SetLen(len) => self.live.resize(*len, 0),
        }
        self.unsynced.push(change);
    }

    fn sync(&mut self) {
        for change in self.unsynced.drain(..) {
            match change {
                Change::Write(offset, data) => {
                    if self.appended_at == Some(offset) && data.iter().any(|&byte| byte != 0) {
                        self.synced_append_at = Some(offset);
                    }
                    write(&mut self.durable, offset, &data);
                    if data.iter().any(|&byte| byte != 0) {
                        self.last = offset..offset + data.len();
                    }
                }
                Change::SetLen(len) => self.durable.resize(len, 0),
            }
        }
    }

    /// Handles a failed fsync by marking the unsynced data clean. The data either stays readable
    /// until the power fails (`stays_readable`), or is lost immediately.
    fn fail(&mut self, stays_readable: bool) {
        self.unsynced.clear();
        if !stays_readable {
            self.live.clone_from(&self.durable);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.live.len().min(self.overlay.as_ref().map_or(usize::MAX, |overlay| overlay.len_max))
    }

    /// Makes a truncation permanent, because the node reuses the file at the length that it sees.
    pub(super) fn keep_truncation(&mut self) {
        if let Some(overlay) = &self.overlay {
            self.live.truncate(overlay.len_max);
            self.durable.truncate(overlay.len_max);
        }
    }

    /// Whether another process has deleted the file.
    pub(super) fn is_deleted(&self) -> bool {
        self.overlay.as_ref().is_some_and(|overlay| overlay.kind == Corruption::Deleted)
    }

    /// The offset from which the appends may be the last that survive a crash.
    pub(super) fn last_append(&self) -> Option<usize> {
        self.synced_append_at.or(self.appended_at)
    }

    /// A random offset before the trailing zeros.
    pub(super) fn draw_offset(&self, rng: &mut Rng) -> usize {
        rng.below(self.live.iter().rposition(|&byte| byte != 0).unwrap_or(0) + 1)
    }

    /// The offset of a random non-zero byte outside the last write.
    pub(super) fn draw_old_offset(&self, rng: &mut Rng) -> Option<usize> {
        let from = rng.below(self.len().max(1));
        let is_nonzero = |&at: &usize| self.durable.get(at).is_some_and(|&byte| byte != 0);
        (from..self.durable.len()).filter(|at| !self.last.contains(at)).find(is_nonzero)
    }

    pub(super) fn lose_power(&mut self, rng: &mut Rng, loss: &mut Loss) {
        let changes = std::mem::take(&mut self.unsynced);
        if changes.is_empty() {
            // Data from a failed fsync never reached the disk.
            self.live.clone_from(&self.durable);
            return;
        }
        let keep = Keep::draw(rng).choose(rng, changes.len());
        // The first lost write may be torn.
        let mut tearable = rng.chance(800);
        for (change, keep) in changes.iter().zip(keep) {
            match change {
                Change::Write(offset, data) if keep => write(&mut self.durable, *offset, data),
                Change::SetLen(len) if keep => self.durable.resize(*len, 0),
                Change::Write(offset, data) if std::mem::take(&mut tearable) => {
                    loss.torn += 1;
                    loss.lost += 1;
                    self.tear(rng, *offset, data);
                }
                Change::Write(..) | Change::SetLen(_) => loss.lost += 1,
            }
        }
        self.live.clone_from(&self.durable);
    }

    /// Keeps either a prefix or an arbitrary subset of a write's sectors.
    fn tear(&mut self, rng: &mut Rng, offset: usize, data: &[u8]) {
        let sectors = (offset % SECTOR + data.len()).div_ceil(SECTOR);
        let keep = rng.pick(&[Keep::Prefix, Keep::Subset]).choose(rng, sectors);
        let mut at = 0;
        for keep in keep {
            let end = (at + SECTOR - (offset + at) % SECTOR).min(data.len());
            if keep {
                write(&mut self.durable, offset + at, &data[at..end]);
            }
            at = end;
        }
    }
}

fn write(bytes: &mut Vec<u8>, offset: usize, data: &[u8]) {
    let end = offset + data.len();
    if bytes.len() < end {
        bytes.resize(end, 0);
    }
    bytes[offset..end].copy_from_slice(data);
}

fn position(offset: u64) -> io::Result<usize> {
    usize::try_from(offset).map_err(io::Error::other)
}

impl DiskFile for OpenFile {
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        self.disk.state().io_faults.read()?;
        let file = lock_inode(&self.inode);
        let offset = position(offset)?;
        let found = file.live.get(offset..file.len()).unwrap_or_default();
        let count = found.len().min(buffer.len());
        buffer[..count].copy_from_slice(&found[..count]);
        if let Some(overlay) = &file.overlay {
            overlay.on_read(offset, &mut buffer[..count])?;
        }
        Ok(count)
    }

    fn write_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        let offset = position(offset)?;
        let mut disk = self.disk.state();
        disk.io_faults.change()?;
        let mut file = lock_inode(&self.inode);
        disk.io_faults.grow((offset + data.len()).saturating_sub(file.live.len()))?;
        file.change(Change::Write(offset, data.to_vec()));
        Ok(())
    }

    fn append_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.write_at(offset, data)?;
        lock_inode(&self.inode).appended_at = Some(position(offset)?);
        Ok(())
    }

    fn sync_data(&mut self) -> io::Result<()> {
        let mut disk = self.disk.state();
        disk.io_faults.change()?;
        if let Some(stays_readable) = disk.io_faults.sync() {
            lock_inode(&self.inode).fail(stays_readable);
            return Err(io_faults::eio());
        }
        if !disk.io_faults.skips_sync {
            lock_inode(&self.inode).sync();
        }
        if lock_inode(&self.inode).is_deleted() {
            return Err(io::ErrorKind::NotFound.into());
        }
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(lock_inode(&self.inode).len() as u64)
    }

    fn is_deleted(&self) -> io::Result<bool> {
        Ok(lock_inode(&self.inode).is_deleted())
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        let len = position(len)?;
        let mut disk = self.disk.state();
        disk.io_faults.change()?;
        let mut file = lock_inode(&self.inode);
        disk.io_faults.grow(len.saturating_sub(file.live.len()))?;
        disk.io_faults.shrink(file.live.len().saturating_sub(len));
        file.change(Change::SetLen(len));
        Ok(())
    }
}
