//! Removes and recycles obsolete snapshots.

use std::path::Path;

use raft_core::{LogId, SnapshotMeta};

use super::{SnapshotStore, staging};
use crate::disk::{self, DiskFile};
use crate::error::{IoContext as _, StorageError};

/// The maximum number of bytes freed in one truncation step.
const TRUNCATE_STEP_BYTES: u64 = 16 << 20;

impl SnapshotStore {
    /// Removes the snapshots older than `newest`, except those in `needed`. Also removes a
    /// partially received snapshot that is not newer. The caller must first durably record `newest`
    /// in the WAL.
    pub fn keep_only(
        &mut self,
        newest: &SnapshotMeta,
        needed: &[LogId],
    ) -> Result<(), StorageError> {
        let kept = |last| is_kept(last, newest, needed);
        self.open_files.retain(|(open, _)| kept(open.last));
        let incoming = staging::find(&*self.disk, &self.dir, self.cluster);
        let mut removed = incoming.is_some_and(|meta| meta.last.index <= newest.last.index);
        if removed {
            self.staging = None;
            staging::remove(&*self.disk, &self.dir)?;
        }
        for last in self.list()? {
            if !kept(last) {
                self.remove(last)?;
                removed = true;
            }
        }
        if removed {
            self.disk.sync_dir(&self.dir).during("sync", &self.dir)?;
        }
        Ok(())
    }

    /// Removes a snapshot, in steps if it is large.
    fn remove(&mut self, last: LogId) -> Result<(), StorageError> {
        let path = self.path(last);
        let temporary = disk::temporary(&path);
        let Some(mut file) = self.retire(last, &temporary, TRUNCATE_STEP_BYTES)? else {
            return Ok(disk::remove_if_exists(&*self.disk, &path)?);
        };
        self.truncate_in_steps(&mut *file, &temporary, TRUNCATE_STEP_BYTES)?;
        Ok(disk::remove_if_exists(&*self.disk, &temporary)?)
    }

    /// Durably renames a snapshot to `temporary`, and returns its file. The caller can then modify
    /// it without a crash leaving a corrupt snapshot under a valid name. Returns `None` and changes
    /// nothing if the snapshot is at most `small_max` bytes, is hard-linked, or cannot be opened.
    pub(super) fn retire(
        &mut self,
        last: LogId,
        temporary: &Path,
        small_max: u64,
    ) -> Result<Option<Box<dyn DiskFile>>, StorageError> {
        let path = self.path(last);
        let Ok(file) = self.disk.open(&path) else { return Ok(None) };
        let is_small = file.len().during("read", &path)? <= small_max;
        if is_small || file.has_other_names().during("read", &path)? {
            return Ok(None);
        }
        self.open_files.retain(|(open, _)| open.last != last);
        self.disk.rename(&path, temporary).during("rename", &path)?;
        self.disk.sync_dir(&self.dir).during("sync", &self.dir)?;
        Ok(Some(file))
    }

    /// Truncates a file to at most `wanted` bytes. It does so in steps, because freeing a gigabyte
    /// at once would block other writers.
    pub(super) fn truncate_in_steps(
        &mut self,
        file: &mut dyn DiskFile,
        path: &Path,
        wanted: u64,
    ) -> Result<(), StorageError> {
        let mut len = file.len().during("read", path)?;
        while wanted < len {
            len = wanted.max(len.saturating_sub(TRUNCATE_STEP_BYTES));
            file.set_len(len).during("truncate", path)?;
            self.throttle.step();
        }
        Ok(())
    }

    /// The newest snapshot that [`SnapshotStore::keep_only`] would remove.
    pub(crate) fn newest_obsolete(
        &self,
        newest: &SnapshotMeta,
        needed: &[LogId],
    ) -> Result<Option<LogId>, StorageError> {
        Ok(self.list()?.into_iter().rfind(|last| !is_kept(*last, newest, needed)))
    }
}

fn is_kept(last: LogId, newest: &SnapshotMeta, needed: &[LogId]) -> bool {
    newest.last.index <= last.index || needed.contains(&last)
}
