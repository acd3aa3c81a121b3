//! Verifies a snapshot file as the disk has it.

use std::io::{self, Read as _};

use raft_core::SnapshotMeta;

use super::{SnapshotStore, header};
use crate::disk::uncached::{CHUNK_BYTES, Pace, UncachedReader};
use crate::error::{IoContext as _, StorageError};

/// A job that only reads makes a step of progress after this many bytes.
pub(super) const STEP_BYTES: usize = 16 << 20;

impl SnapshotStore {
    /// Reads a whole snapshot, bypassing the page cache.
    pub(crate) fn verify_on_disk(
        &self,
        meta: &SnapshotMeta,
        pace: Pace<'_>,
    ) -> Result<(), StorageError> {
        let path = self.path(meta.last);
        let corrupt = |offset, reason| Err(StorageError::corrupt(&path, Some(offset), reason));
        let mut file = UncachedReader::open(&*self.disk, &path, pace)?;
        let expected = header::encode(self.cluster, meta);
        let start = expected.len() as u64;
        let end = start.saturating_add(meta.size);
        if file.len() != end {
            return corrupt(file.len().min(end), "the file length does not match the header");
        }
        let mut head = vec![0; expected.len()];
        file.read_exact(&mut head).during("read", &path)?;
        if head != expected {
            return corrupt(0, "invalid header");
        }
        if file.checksum_of_rest().during("read", &path)? != meta.checksum {
            return corrupt(start, "checksum mismatch in the payload");
        }
        Ok(())
    }

    /// Runs a long read at the pace of the other snapshot jobs.
    pub(crate) fn throttled<T>(&mut self, read: impl FnOnce(&Self, Pace<'_>) -> T) -> T {
        let mut throttle = std::mem::take(&mut self.throttle);
        let mut chunks = 0_usize;
        let mut pace = || -> io::Result<()> {
            chunks += 1;
            if chunks.is_multiple_of(STEP_BYTES / CHUNK_BYTES) {
                throttle.step();
            }
            Ok(())
        };
        let result = read(self, &mut pace);
        self.throttle = throttle;
        result
    }
}
