//! Replaces corrupt segments, and a corrupt `IDENTITY`.
//!
//! The WAL never modifies a corrupt segment. It rolls over if that segment is the active one, which
//! also rewrites the hard state. The replica then compacts the log beyond the segment's entries.
//! That retires the segment, and the WAL removes it.

use std::path::Path;
use std::sync::Arc;

use raft_core::Index;

use super::reader::NeededSegment;
use super::{SegmentInfo, Wal};
use crate::error::DiskError;
use crate::identity::Identity;
use crate::scrub::{CorruptFile, Corruption, ScrubJob};

/// What `IDENTITY` must contain.
pub(super) struct IdentityFile {
    identity: Identity,
    /// The format version at which the node bootstrapped its cluster.
    level: u32,
    is_corrupt: bool,
}

/// Internal.
#[doc(hidden)]
impl Wal {
    /// Returns a background job that verifies the files that a start would need now.
    pub fn scrub(&self) -> ScrubJob {
        let needed = |info: &SegmentInfo, end| {
            let segment = NeededSegment { number: info.number, owner: self.owner, end };
            (!self.is_corrupt(info)).then_some(segment)
        };
        let sealed = self.sealed.iter().filter_map(|info| needed(info, info.end));
        let identity = self.identity.as_ref().filter(|file| !file.is_corrupt);
        ScrubJob {
            disk: Arc::clone(&self.disk),
            root: self.root().to_owned(),
            cluster: self.owner.cluster,
            identity: identity.map(|file| file.identity.clone()),
            snapshot: self.log_metadata.snapshot.clone(),
            segments: sealed.chain(needed(&self.active.segment_info, self.active.end)).collect(),
        }
    }

    /// Takes a finding of a [`ScrubJob`]. Returns it if the replica must learn of it. A segment
    /// that was retired during the scrub may only have looked corrupt.
    pub fn on_corruption(&mut self, corruption: Corruption) -> Option<Corruption> {
        match corruption.file {
            CorruptFile::Identity => self.identity.as_mut()?.is_corrupt = true,
            CorruptFile::Snapshot(_) => (),
            CorruptFile::Segment(number) => {
                let oldest = self.sealed.front().unwrap_or(&self.active.segment_info);
                if number < oldest.number || Some(number) <= self.last_corrupt {
                    return None;
                }
                self.last_corrupt = Some(number);
            }
        }
        Some(corruption)
    }

    /// Whether `IDENTITY` awaits [`Wal::replace_corrupt_identity`].
    pub fn is_identity_corrupt(&self) -> bool {
        self.identity.as_ref().is_some_and(|file| file.is_corrupt)
    }

    /// Replaces `IDENTITY` if it is corrupt, and returns whether it did. The caller can retry after
    /// an error.
    pub fn replace_corrupt_identity(&mut self) -> Result<bool, DiskError> {
        let Some(file) = self.identity.as_ref().filter(|file| file.is_corrupt) else {
            return Ok(false);
        };
        file.identity.replace(&*self.disk, self.root(), file.level)?;
        self.scrub_identity(file.identity.clone(), file.level);
        Ok(true)
    }

    /// Rolls over if the active segment is corrupt, once there is a spare. Call this before each
    /// [`Wal::prepare`]. An error poisons the WAL.
    pub fn leave_corrupt_segment(&mut self) -> Result<(), DiskError> {
        if !self.is_corrupt(&self.active.segment_info) {
            return Ok(());
        }
        self.discard_corrupt_spare();
        if self.spare.is_none() {
            return Ok(());
        }
        let summary = self.log_metadata.clone();
        let records = self.encode(&[]);
        self.unless_poisoned(|wal| wal.roll(&summary, records))?;
        self.retire();
        Ok(())
    }

    /// The index up to which the log must be compacted, so that no corrupt segment is needed. No
    /// index suffices while the active segment or `IDENTITY` is corrupt.
    pub fn corrupt_entries(&self) -> Option<Index> {
        if self.is_corrupt(&self.active.segment_info) || self.is_identity_corrupt() {
            return Some(Index(u64::MAX));
        }
        let corrupt = self.sealed.iter().take_while(|info| self.is_corrupt(info));
        corrupt.map(|info| info.last).max()
    }
}

impl Wal {
    /// Includes the directory's `IDENTITY` in each scrub. `level` is its format version.
    pub(crate) fn scrub_identity(&mut self, identity: Identity, level: u32) {
        self.identity = Some(IdentityFile { identity, level, is_corrupt: false });
    }

    fn root(&self) -> &Path {
        self.dir.parent().expect("the WAL is in a data directory")
    }

    /// Takes the corruption that recovery found in segments that it could do without.
    pub(crate) fn take_skipped_corruption(&mut self) -> Option<Corruption> {
        self.skipped_corruption.take()
    }

    /// Whether a segment is corrupt, or older than a corrupt one.
    pub(super) fn is_corrupt(&self, info: &SegmentInfo) -> bool {
        Some(info.number) <= self.last_corrupt
    }
}
