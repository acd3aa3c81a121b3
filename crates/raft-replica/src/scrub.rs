//! Scrubbing: verifies in the background the files that the next start would need.
//!
//! A running node has its whole state in memory, so it can replace any of its files. The scrub only
//! finds corruption, and races with the node, which may remove a file at any time. The WAL and the
//! replica therefore check that a file is still needed before they repair it.

use std::cell::Cell;
use std::io::{self, Read as _};
use std::path::PathBuf;
use std::sync::Arc;

use raft_core::{ClusterId, SnapshotMeta};

use crate::disk::Disk;
use crate::disk::uncached::{Pace, UncachedReader};
use crate::error::{IoContext as _, StorageError};
use crate::identity::{self, Identity};
use crate::snapshot::SnapshotStore;
use crate::wal::NeededSegment;

/// One pass over a node's files.
pub struct ScrubJob {
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) root: PathBuf,
    pub(crate) cluster: ClusterId,
    pub(crate) identity: Option<Identity>,
    pub(crate) snapshot: Option<SnapshotMeta>,
    pub(crate) segments: Vec<NeededSegment>,
}

/// A file that is corrupt, missing or unreadable.
#[derive(Debug)]
pub struct Corruption {
    pub(crate) file: CorruptFile,
    pub(crate) error: StorageError,
}

#[derive(Debug)]
pub(crate) enum CorruptFile {
    Identity,
    Snapshot(SnapshotMeta),
    Segment(u64),
}

impl ScrubJob {
    /// Verifies the files, and passes each finding to `report`, for [`crate::Wal::repair`].
    /// Calls `pause` before every read of 256 KiB at most, and stops if it returns false.
    pub fn run(self, mut pause: impl FnMut() -> bool, mut report: impl FnMut(Corruption)) {
        let is_cancelled = Cell::new(false);
        let mut pace = || {
            is_cancelled.set(is_cancelled.get() || !pause());
            if is_cancelled.get() { Err(io::Error::other("cancelled")) } else { Ok(()) }
        };
        let corruption = |file, result: Result<(), StorageError>| {
            let error = result.err().filter(|error| error.blames_file() && !is_cancelled.get())?;
            Some(Corruption { file, error })
        };

        if let Some(identity) = &self.identity {
            let result = self.verify_identity(identity, &mut pace);
            corruption(CorruptFile::Identity, result).map(&mut report);
        }
        if let Some(meta) = &self.snapshot {
            let store = SnapshotStore::read_only(Arc::clone(&self.disk), &self.root, self.cluster);
            let result = store.verify_on_disk(meta, &mut pace);
            corruption(CorruptFile::Snapshot(meta.clone()), result).map(&mut report);
        }
        for segment in &self.segments {
            let result = segment.verify(&*self.disk, &self.root, &mut pace);
            corruption(CorruptFile::Segment(segment.number), result).map(&mut report);
        }
    }

    fn verify_identity(&self, expected: &Identity, pace: Pace<'_>) -> Result<(), StorageError> {
        let path = self.root.join(identity::FILE);
        let mut bytes = Vec::new();
        let mut file = UncachedReader::open(&*self.disk, &path, pace)?;
        file.read_to_end(&mut bytes).during("read", &path)?;
        match Identity::decode(&bytes.into()) {
            Ok((found, _format_version)) if found == *expected => Ok(()),
            Ok(_) => Err(StorageError::corrupt(&path, None, "it belongs to another directory")),
            Err(reason) => Err(reason.in_file(&path, 0)),
        }
    }
}
