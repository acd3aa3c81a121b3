//! The file of a snapshot, as a backup.
//!
//! A [`Backup`] asks a replica for a snapshot of its state. As long as it or its [`BackupFile`]
//! exists, the node keeps the file of that snapshot.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use bytes::Bytes;
use raft_core::{Index, SnapshotMeta};

use crate::disk::DiskFile;
use crate::error::{During as _, StorageError};
use crate::snapshot::SnapshotStore;

/// A request for a backup, which [`crate::Replica::back_up`] fulfils. Clones are the same request.
#[derive(Clone, Debug, Default)]
pub struct Backup(Arc<Mutex<BackupState>>);

/// The replica's reference to a request. The requester can give up at any time.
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
}

/// Reads the whole file of a snapshot from its beginning to its end.
#[derive(Debug)]
pub struct BackupFile {
    opened: OpenedSnapshot,
    /// The number of bytes read so far.
    position: u64,
    /// The checksum of the payload read so far.
    payload_checksum: u32,
    /// The checksum of all bytes read so far.
    checksum: u32,
    /// Makes the node keep the file.
    _backup: Backup,
}

impl Backup {
    /// Whether the replica has applied every write that was acknowledged before the request. From
    /// then on, only the disk determines when the backup is ready.
    pub fn is_up_to_date(&self) -> bool {
        lock(&self.0).is_up_to_date
    }

    /// The file. `None` if the replica has not answered the request with [`crate::Outcome::Done`].
    pub fn into_file(self) -> Option<Result<BackupFile, StorageError>> {
        let opened = lock(&self.0).opened.take()?;
        let read = |opened| BackupFile {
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
    /// Whether the requester has given up or has finished its copy.
    pub(crate) fn is_over(&self) -> bool {
        self.0.strong_count() == 0
    }

    pub(crate) fn note_up_to_date(&self) {
        if let Some(state) = self.0.upgrade() {
            lock(&state).is_up_to_date = true;
        }
    }

    /// Opens a snapshot for the requester. An error concerns only the requester.
    pub(crate) fn open(&self, store: &SnapshotStore, meta: &SnapshotMeta) {
        if let Some(state) = self.0.upgrade() {
            lock(&state).opened = Some(store.open_whole(meta));
        }
    }
}

fn lock(state: &Mutex<BackupState>) -> MutexGuard<'_, BackupState> {
    state.lock().unwrap_or_else(PoisonError::into_inner)
}

impl BackupFile {
    /// The length of the file in bytes.
    pub fn bytes(&self) -> u64 {
        self.opened.head.len() as u64 + self.opened.meta.size
    }

    /// The last entry whose effect the backup contains.
    pub fn last(&self) -> Index {
        self.opened.meta.last.index
    }

    /// The checksum (CRC32C) of all bytes that were read so far.
    pub fn checksum(&self) -> u32 {
        self.checksum
    }

    /// Reads up to `len` further bytes. The result is empty at the end of the file. The end is an
    /// error if the payload does not have the checksum with which it was written.
    pub fn read(&mut self, len: usize) -> Result<Bytes, StorageError> {
        let OpenedSnapshot { path, file, head, meta } = &self.opened;
        let rest = usize::try_from(self.bytes() - self.position).unwrap_or(usize::MAX);
        if rest == 0 && self.payload_checksum != meta.checksum {
            let start = head.len() as u64;
            let what = "the checksum of what begins here is wrong";
            return Err(StorageError::damaged(path, Some(start), what));
        }
        let is_head = self.position == 0;
        let data = if is_head {
            Bytes::copy_from_slice(head)
        } else {
            let mut data = vec![0; len.min(rest)];
            let count = file.read_at(self.position, &mut data).during("read", path)?;
            if count < data.len() {
                let end = self.position + count as u64;
                return Err(StorageError::damaged(path, Some(end), "it is cut short"));
            }
            data.into()
        };
        if !is_head {
            self.payload_checksum = crc32c::crc32c_append(self.payload_checksum, &data);
        }
        self.checksum = crc32c::crc32c_append(self.checksum, &data);
        self.position += data.len() as u64;
        Ok(data)
    }
}

impl std::fmt::Debug for OpenedSnapshot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("OpenedSnapshot").field("path", &self.path).finish_non_exhaustive()
    }
}
