//! Online backups, served from a snapshot file.
//!
//! A [`Backup`] requests a snapshot from a replica. The snapshot file stays pinned for as long as
//! the request or its [`BackupFile`] exists.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use bytes::Bytes;
use raft_core::{Index, SnapshotMeta};

use crate::disk::DiskFile;
use crate::error::{IoContext as _, StorageError};
use crate::snapshot::{Tail, header, read_exact};

/// A backup request, served by [`crate::Replica::back_up`]. Clones refer to the same request.
#[derive(Clone, Debug, Default)]
pub struct Backup(Arc<Mutex<BackupState>>);

/// The replica's weak reference to a request. The requester may cancel at any time.
#[derive(Clone, Debug)]
pub(crate) struct BackupRequest(Weak<Mutex<BackupState>>);

#[derive(Debug, Default)]
struct BackupState {
    /// Whether the replica has applied every write that was acknowledged before the request.
    is_up_to_date: bool,
    opened: Option<Result<OpenedSnapshot, StorageError>>,
}

/// An open snapshot file.
pub(crate) struct OpenedSnapshot {
    pub(crate) path: PathBuf,
    pub(crate) file: Box<dyn DiskFile>,
    pub(crate) head: Vec<u8>,
    pub(crate) meta: SnapshotMeta,
    /// Set if the file was still being written when it was opened.
    pub(crate) tail: Option<Tail>,
}

/// A sequential reader for a whole snapshot file.
#[derive(Debug)]
pub struct BackupFile {
    opened: OpenedSnapshot,
    /// The header to send. That of the snapshot file has no time.
    head: Vec<u8>,
    /// The number of bytes read so far.
    position: u64,
    /// The checksum of the payload read so far.
    payload_checksum: u32,
    /// The checksum of all bytes read so far.
    checksum: u32,
    /// Pins the file.
    _backup: Backup,
}

impl Backup {
    /// Whether the replica has applied every write that was acknowledged before the request. From
    /// then on, only the disk determines when the backup is ready.
    pub fn is_up_to_date(&self) -> bool {
        lock(&self.0).is_up_to_date
    }

    /// Returns the file, or `None` if the replica has not responded with [`crate::Outcome::Done`].
    pub fn into_file(self) -> Option<Result<BackupFile, StorageError>> {
        let opened = lock(&self.0).opened.take()?;
        let read = |opened: OpenedSnapshot| BackupFile {
            head: opened.head.clone(),
            opened,
            position: 0,
            payload_checksum: 0,
            checksum: 0,
            _backup: self,
        };
        Some(opened.map(read))
    }

    pub(crate) fn request(&self) -> BackupRequest {
        BackupRequest(Arc::downgrade(&self.0))
    }
}

impl BackupRequest {
    /// Whether the requester has cancelled or finished copying.
    pub(crate) fn is_finished(&self) -> bool {
        self.0.strong_count() == 0
    }

    pub(crate) fn mark_up_to_date(&self) {
        if let Some(state) = self.0.upgrade() {
            lock(&state).is_up_to_date = true;
        }
    }

    /// Passes a snapshot to the requester. An error affects only the requester.
    pub(crate) fn provide(&self, opened: Result<OpenedSnapshot, StorageError>) {
        if let Some(state) = self.0.upgrade() {
            lock(&state).opened = Some(opened);
        }
    }
}

fn lock(state: &Mutex<BackupState>) -> MutexGuard<'_, BackupState> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

impl BackupFile {
    /// Records the time of the backup, in seconds since the Unix epoch. Must precede all reads.
    pub fn set_time(&mut self, seconds: u64) {
        self.head = header::with_time(&self.opened.head, seconds);
    }

    /// The length of the file in bytes.
    pub fn bytes(&self) -> u64 {
        self.head.len() as u64 + self.opened.meta.size
    }

    /// The last index included in the backup.
    pub fn last(&self) -> Index {
        self.opened.meta.last.index
    }

    /// The CRC32C of all bytes read so far.
    pub fn checksum(&self) -> u32 {
        self.checksum
    }

    /// Blocks until the node has written the next `len` bytes, or has given up.
    pub fn wait_for(&self, len: usize) {
        // The next read reports an error.
        drop(self.opened.wait_for(self.payload_offset(), len));
    }

    fn payload_offset(&self) -> u64 {
        self.position.saturating_sub(self.head.len() as u64)
    }

    /// Reads up to `len` more bytes. At the end of the file, returns an empty buffer, or an error
    /// if the payload checksum does not match.
    pub fn read(&mut self, len: usize) -> Result<Bytes, StorageError> {
        let OpenedSnapshot { path, file, head, meta, .. } = &self.opened;
        let start = head.len() as u64;
        if self.position == self.bytes() && self.payload_checksum != meta.checksum {
            let reason = "checksum mismatch in the payload";
            return Err(StorageError::corrupt(path, Some(start), reason));
        }
        let is_head = self.position == 0;
        let data = if is_head {
            Bytes::copy_from_slice(&self.head)
        } else {
            let len = self.opened.wait_for(self.payload_offset(), len).during("read", path)?;
            read_exact(&**file, path, start + self.payload_offset(), len)?
        };
        if !is_head {
            self.payload_checksum = crc32c::crc32c_append(self.payload_checksum, &data);
        }
        self.checksum = crc32c::crc32c_append(self.checksum, &data);
        self.position += data.len() as u64;
        Ok(data)
    }
}

impl OpenedSnapshot {
    /// Blocks until up to `len` payload bytes at `offset` are readable, and returns their number.
    pub(crate) fn wait_for(&self, offset: u64, len: usize) -> io::Result<usize> {
        let len = usize::try_from(self.meta.size - offset).map_or(len, |rest| rest.min(len));
        if let Some(tail) = &self.tail {
            tail.wait_for(offset + len as u64)?;
        }
        Ok(len)
    }
}

impl std::fmt::Debug for OpenedSnapshot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OpenedSnapshot").field("path", &self.path).finish_non_exhaustive()
    }
}
