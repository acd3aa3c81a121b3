//! Replaces corrupt files with the state in memory.
//!
//! A new snapshot replaces a corrupt one, even at the same index. Until then, transfers and backups
//! wait. A snapshot also makes corrupt WAL segments obsolete, if the log keeps none of their
//! entries.

use std::time::Duration;

use raft_core::{Index, Input, Instant, LogId, SnapshotCommand, SnapshotMeta};

use super::Replica;
use crate::error::StorageError;
use crate::jobs::{Job, SnapshotJob};
use crate::scrub::{CorruptFile, Corruption};
use crate::state_machine::StateMachine;
use crate::wal::{RepairReport, RepairState};

/// A repair starts immediately, unless it follows another within this time.
const QUIET_PERIOD: Duration = Duration::from_mins(10);

/// The bounds of the interval between repairs, which doubles with each.
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(16);

/// An event for logs and metrics.
#[derive(Debug)]
pub enum RepairEvent {
    /// A file is corrupt, and will be replaced.
    Started(StorageError),
    /// The next start no longer needs any of the corrupt files.
    Completed,
}

/// The pending repairs.
#[derive(Debug, Default)]
pub(super) struct Repairs {
    corrupt_snapshot: Option<SnapshotMeta>,
    /// The last entry of the latest corrupt snapshot, even after its repair.
    last_corrupt: Option<LogId>,
    /// The state in the WAL's latest report.
    wal: RepairState,
    /// Whether the compaction that the WAL awaits has been done, although it may not know yet.
    has_compacted: bool,
    /// Whether a [`Job::Verify`] is pending.
    is_verifying: bool,
    /// The snapshot that has passed verification since the last turn.
    verified: Option<SnapshotMeta>,
    /// The earliest time of the latest repair, and the least interval until the next.
    backoff: Option<(Instant, Duration)>,
    /// Whether a repair has started since the last [`RepairEvent::Completed`].
    has_started: bool,
}

impl Repairs {
    /// Schedules a repair. Returns whether another was recent.
    fn schedule(&mut self, now: Instant) -> bool {
        self.has_started = true;
        let recent = self.backoff.filter(|(start, _)| now < start.after(QUIET_PERIOD));
        self.backoff = Some(match recent {
            None => (now, BACKOFF_MIN),
            // The repair that is already waiting covers this file too.
            Some((start, interval)) if now < start => (start, interval),
            Some((start, interval)) => {
                (now.max(start.after(interval)), BACKOFF_MAX.min(2 * interval))
            }
        });
        recent.is_some()
    }

    /// The index up to which the WAL needs the log to be compacted.
    fn corrupt_entries(&self) -> Option<Index> {
        match self.wal {
            RepairState::AwaitsCompaction(last) => Some(last),
            RepairState::Intact | RepairState::AwaitsWal => None,
        }
    }

    /// Whether a command would read the corrupt snapshot.
    pub(super) fn blocks(&self, command: &SnapshotCommand) -> bool {
        let corrupt = self.corrupt_snapshot.as_ref();
        matches!(command, SnapshotCommand::Read { meta, .. } if Some(meta) == corrupt)
    }

    /// Whether this snapshot was the latest to be found corrupt.
    pub(super) fn was_corrupt(&self, last: LogId) -> bool {
        self.last_corrupt == Some(last)
    }

    /// Takes the snapshot that has just passed verification.
    pub(super) fn take_verified(&mut self) -> Option<SnapshotMeta> {
        self.verified.take()
    }
}

impl<S: StateMachine> Replica<S> {
    /// Handles a report of [`crate::Wal::repair`].
    pub fn on_repair_report(&mut self, now: Instant, report: RepairReport) {
        if self.repairs.wal != report.state {
            self.repairs.wal = report.state;
            self.repairs.has_compacted = false;
        }
        for Corruption { file, error } in report.findings {
            match file {
                // The file may have been replaced since. A job runs in order with those that do so.
                CorruptFile::Snapshot(meta) if self.node.snapshot() == Some(&meta) => {
                    self.verify_snapshot();
                }
                CorruptFile::Snapshot(_) => (),
                CorruptFile::Identity | CorruptFile::Segment(_) => {
                    self.start_repair(now, error);
                }
            }
        }
    }

    /// Whether the next start would still need a file that is known to be corrupt.
    pub fn is_repairing(&self) -> bool {
        self.repairs.has_started
    }

    /// Reports a corrupt file, and schedules its repair. Returns whether another was recent.
    fn start_repair(&mut self, now: Instant, error: StorageError) -> bool {
        self.turn.repair_events.push(RepairEvent::Started(error));
        self.repairs.schedule(now)
    }

    /// Reports the end of the repairs, once the next start needs none of the corrupt files.
    pub(super) fn complete_repairs(&mut self) {
        if self.repairs.has_started
            && self.repairs.wal == RepairState::Intact
            && !self.is_snapshot_corrupt()
            && !self.markers.is_pending()
        {
            self.repairs.has_started = false;
            self.turn.repair_events.push(RepairEvent::Completed);
        }
    }

    /// Whether the newest snapshot's file is known to be corrupt.
    pub(super) fn is_snapshot_corrupt(&self) -> bool {
        self.repairs
            .corrupt_snapshot
            .as_ref()
            .is_some_and(|meta| self.node.snapshot() == Some(meta))
    }

    /// Starts a repair that is backing off.
    pub(crate) fn repair_now(&mut self) {
        if let Some((start, _)) = &mut self.repairs.backoff {
            *start = self.node.now().min(*start);
        }
    }

    /// Starts verifying the newest snapshot.
    pub(super) fn verify_snapshot(&mut self) {
        if !self.repairs.is_verifying
            && !self.is_snapshot_corrupt()
            && let Some(meta) = self.node.snapshot()
        {
            self.repairs.is_verifying = true;
            self.turn.snapshots.push(SnapshotJob(Job::Verify(meta.clone())));
        }
    }

    pub(super) fn on_snapshot_verified(&mut self, meta: SnapshotMeta) {
        self.repairs.is_verifying = false;
        self.repairs.verified = Some(meta);
    }

    pub(super) fn on_corrupt_snapshot(
        &mut self,
        now: Instant,
        meta: SnapshotMeta,
        error: StorageError,
    ) {
        self.repairs.is_verifying = false;
        if self.node.snapshot() != Some(&meta) {
            self.restart_transfers(now, &meta);
        } else if !self.is_snapshot_corrupt() {
            self.repairs.last_corrupt = Some(meta.last);
            self.repairs.corrupt_snapshot = Some(meta);
            let is_repeated = self.start_repair(now, error);
            if is_repeated {
                // This disk may corrupt the next snapshot too.
                self.transfer_if_peer_needs_snapshot(now);
            }
        }
    }

    /// Completes the repair of a snapshot, because a new one has been built.
    pub(super) fn on_snapshot_replaced(&mut self, now: Instant) {
        if let Some(corrupt) = self.repairs.corrupt_snapshot.take() {
            self.restart_transfers(now, &corrupt);
        }
    }

    /// Restarts the transfers of a snapshot with the newest one.
    pub(super) fn restart_transfers(&mut self, now: Instant, meta: &SnapshotMeta) {
        if self.node.snapshots_being_sent().any(|last| last == meta.last) {
            self.node.step(now, Input::SnapshotFailed { last: meta.last });
        }
    }

    /// Whether a snapshot of the current state should be built to replace a corrupt file.
    pub(super) fn is_repair_due(&self) -> bool {
        let Some((start, _)) = self.repairs.backoff else { return false };
        let applied = self.state.applied.index;
        let (covered, _size) = self.newest_snapshot();
        let replaces_snapshot = self.is_snapshot_corrupt() && covered <= applied;
        let replaces_segments = self.has_new_state()
            && self.repairs.corrupt_entries().is_some_and(|last| covered < last && last <= applied);
        start <= self.node.now() && (replaces_snapshot || replaces_segments)
    }

    /// Compacts the entries of the corrupt segments, once a snapshot covers them.
    pub(super) fn compact_corrupt_entries(&mut self) {
        let Some(last) = self.repairs.corrupt_entries() else { return };
        let Some(meta) = self.node.snapshot().cloned() else { return };
        let covered = meta.last.index;
        // A snapshot from the leader must first be loaded and recorded in the WAL.
        let is_installed = covered <= self.state.applied.index.min(self.node.durable_index());
        let is_usable = last <= covered && is_installed && !self.is_snapshot_corrupt();
        if !is_usable || self.repairs.has_compacted {
            return;
        }
        self.repairs.has_compacted = true;
        let intact_bytes = self.node.log_bytes_after(last) - self.node.log_bytes_after(covered);
        let kept_bytes = intact_bytes.min(self.bytes_for_peers_max());
        self.node.step(self.node.now(), Input::LimitKeptBytes(kept_bytes));
        self.node.step(self.node.now(), Input::SnapshotBuilt(meta));
    }
}
