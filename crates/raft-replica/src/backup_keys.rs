//! Reads the keys of a backup without loading the store.

use std::io;
use std::path::{Path, PathBuf};

use raft_kv::ImageKeys;
use raft_kv::messages::KeyValue;

use crate::error::DiskError;
use crate::restore::{BackupError, open};
use crate::snapshot::SnapshotReader;
use crate::state::State;
use crate::{Disk, KvStore, StorageError};

/// The keys of a backup, in ascending order.
pub struct BackupKeys {
    path: PathBuf,
    payload: SnapshotReader,
    keys: ImageKeys,
}

impl BackupKeys {
    /// Verifies the whole file, and reads it up to its first key.
    pub fn open(disk: &dyn Disk, path: &Path) -> Result<Self, BackupError> {
        let mut payload = open(disk, path)?.payload;
        let failed = |error| unreadable(path, error);
        State::restore_with(&mut payload, |_image| Ok(KvStore::default())).map_err(failed)?;
        let keys = ImageKeys::open(&mut payload).map_err(failed)?;
        Ok(Self { path: path.to_owned(), payload, keys })
    }

    /// The revision of the backup.
    pub fn revision(&self) -> i64 {
        self.keys.revision()
    }

    /// Reads the next key. `None` after the last one.
    pub fn next_key(&mut self) -> Result<Option<KeyValue>, BackupError> {
        self.keys.next_key(&mut self.payload).map_err(|error| unreadable(&self.path, error))
    }
}

fn unreadable(path: &Path, error: io::Error) -> BackupError {
    StorageError::from(DiskError::new("read the keys of", path, error)).into()
}

impl std::fmt::Debug for BackupKeys {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("BackupKeys").field("path", &self.path).finish_non_exhaustive()
    }
}
