//! Replaces corrupt segments, and a corrupt `IDENTITY`.
//!
//! The WAL never modifies a corrupt segment. It rolls over if that segment is the active one, which
//! also rewrites the hard state. The replica then compacts the log beyond the segment's entries.
//! That retires the segment, and the WAL removes it.
//!
//! [`Wal::repair`] performs all of the WAL's steps, and its caller only forwards the report.
//!
//! # Invariant
//!
//! A report carries its findings together with the state that they have caused. The replica
//! therefore never learns of a corrupt file while it believes that the WAL is intact.

use std::mem;
use std::path::Path;
use std::sync::Arc;

use raft_core::{Compact, Index, Persist, SnapshotMeta};

use super::reader::NeededSegment;
use super::{SegmentInfo, Wal};
use crate::error::DiskError;
use crate::identity::Identity;
use crate::scrub::{CorruptFile, Corruption, ScrubJob};

/// The result of [`Wal::repair`], for [`crate::driver::Driver::on_repair_report`].
#[derive(Debug)]
pub struct RepairReport {
    /// The outcome of replacing `IDENTITY`. A failed retry is not reported.
    pub identity: Option<Result<(), DiskError>>,
    /// The new findings, except for those about segments that are retired or known to be corrupt.
    pub(crate) findings: Vec<Corruption>,
    pub(crate) state: RepairState,
}

/// What the repair of the WAL's files is waiting for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum RepairState {
    /// A start would need no file that is known to be corrupt.
    #[default]
    Intact,
    /// The WAL must roll over or replace `IDENTITY`. Compacting the log would not help.
    AwaitsWal,
    /// The replica must compact the log up to this index, the last one in the corrupt segments.
    AwaitsCompaction(Index),
}

/// What `IDENTITY` must contain.
pub(super) struct IdentityFile {
    identity: Identity,
    /// The format version at which the node bootstrapped its cluster.
    format_version: u32,
    state: IdentityState,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum IdentityState {
    Intact,
    /// The file is corrupt, and the WAL has not tried to replace it.
    Corrupt,
    /// The replacement has failed, and waits for [`Wal::try_again`].
    Failed,
    RetryDue,
}

impl Wal {
    /// Returns a background job that verifies the files that a start would need now.
    pub fn scrub(&self) -> ScrubJob {
        let needed = |info: &SegmentInfo, end| {
            let segment = NeededSegment { number: info.number, owner: self.owner, end };
            (!self.is_corrupt(info)).then_some(segment)
        };
        let sealed = self.sealed.iter().filter_map(|info| needed(info, info.end));
        let identity = self.identity.as_ref().filter(|file| file.state == IdentityState::Intact);
        ScrubJob {
            disk: Arc::clone(&self.disk),
            root: self.root().to_owned(),
            cluster: self.owner.cluster,
            identity: identity.map(|file| file.identity.clone()),
            snapshot: self.log_metadata.snapshot.clone(),
            segments: sealed.chain(needed(&self.active.segment_info, self.active.end)).collect(),
        }
    }

    /// Takes the new findings of a [`ScrubJob`], if any, and advances all repairs as far as
    /// possible. Returns a report if there is news for the replica, which must receive the reports
    /// in order.
    ///
    /// Call this before each [`Wal::prepare`]. An error poisons the WAL.
    pub fn repair(&mut self, findings: Vec<Corruption>) -> Result<Option<RepairReport>, DiskError> {
        if findings.is_empty() && self.unreported.is_empty() && self.reported == RepairState::Intact
        {
            return Ok(None);
        }
        self.record_findings(findings);
        let identity = self.replace_corrupt_identity();
        self.leave_corrupt_segment()?;
        let state = self.repair_state();

        let findings = mem::take(&mut self.unreported);
        let has_changed = mem::replace(&mut self.reported, state) != state;
        let has_news = has_changed || !findings.is_empty() || identity.is_some();
        Ok(has_news.then_some(RepairReport { identity, findings, state }))
    }

    /// Whether the next start would need a segment or an `IDENTITY` that is known to be corrupt.
    pub fn is_repairing(&self) -> bool {
        self.repair_state() != RepairState::Intact
    }

    /// Durably refers to a snapshot that replaces the current one at the same entry. Changes
    /// neither the log nor the sequence number, so the core need not know. An error poisons the
    /// WAL.
    pub(crate) fn replace_snapshot(&mut self, snapshot: SnapshotMeta) -> Result<(), DiskError> {
        let compact = Compact { snapshot, first_kept: self.log_metadata.base.index.next() };
        let jobs = [Persist { compact: Some(compact), ..Persist::default() }];
        let records = self.encode(&jobs);
        self.unless_poisoned(|wal| wal.write(&jobs, records, &mut || ()))
    }

    /// Includes the directory's `IDENTITY` in each scrub. `format_version` is its format version.
    pub(crate) fn scrub_identity(&mut self, identity: Identity, format_version: u32) {
        self.identity =
            Some(IdentityFile { identity, format_version, state: IdentityState::Intact });
    }

    /// Whether a segment is corrupt, or older than a corrupt one.
    pub(super) fn is_corrupt(&self, info: &SegmentInfo) -> bool {
        Some(info.number) <= self.last_corrupt
    }

    pub(super) fn is_identity_corrupt(&self) -> bool {
        self.identity.as_ref().is_some_and(|file| file.state != IdentityState::Intact)
    }

    /// Allows the next [`Wal::repair`] to retry a failed replacement of `IDENTITY`.
    pub(super) fn allow_identity_retry(&mut self) {
        if let Some(file) = &mut self.identity
            && file.state == IdentityState::Failed
        {
            file.state = IdentityState::RetryDue;
        }
    }

    fn record_findings(&mut self, findings: Vec<Corruption>) {
        for corruption in findings {
            match corruption.file {
                CorruptFile::Identity => {
                    let Some(file) = &mut self.identity else { continue };
                    file.state = IdentityState::Corrupt;
                }
                // The replica knows whether it still needs the file.
                CorruptFile::Snapshot(_) => (),
                CorruptFile::Segment(number) => {
                    // A segment that was retired during the scrub may only have looked corrupt.
                    let oldest = self.sealed.front().unwrap_or(&self.active.segment_info);
                    if number < oldest.number || Some(number) <= self.last_corrupt {
                        continue;
                    }
                    self.last_corrupt = Some(number);
                }
            }
            self.unreported.push(corruption);
        }
    }

    /// Replaces `IDENTITY` if that is due. An error is not fatal, because no acknowledgement
    /// depends on this write, and each attempt writes a new file.
    fn replace_corrupt_identity(&mut self) -> Option<Result<(), DiskError>> {
        let file = self.identity.as_ref()?;
        let is_retry = match file.state {
            IdentityState::Intact | IdentityState::Failed => return None,
            IdentityState::Corrupt => false,
            IdentityState::RetryDue => true,
        };
        let result = file.identity.replace(&*self.disk, self.root(), file.format_version);
        self.identity.as_mut()?.state =
            if result.is_ok() { IdentityState::Intact } else { IdentityState::Failed };
        (result.is_ok() || !is_retry).then_some(result)
    }

    /// Rolls over if the active segment is corrupt, once there is a spare.
    fn leave_corrupt_segment(&mut self) -> Result<(), DiskError> {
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

    /// Sealed segments do not wait for `IDENTITY`: removing them may free the space that it needs.
    fn repair_state(&self) -> RepairState {
        if self.is_corrupt(&self.active.segment_info) {
            return RepairState::AwaitsWal;
        }
        let corrupt = self.sealed.iter().take_while(|info| self.is_corrupt(info));
        match corrupt.map(|info| info.last).max() {
            Some(last) => RepairState::AwaitsCompaction(last),
            None if self.is_identity_corrupt() => RepairState::AwaitsWal,
            None => RepairState::Intact,
        }
    }

    fn root(&self) -> &Path {
        self.dir.parent().expect("the WAL is in a data directory")
    }
}
