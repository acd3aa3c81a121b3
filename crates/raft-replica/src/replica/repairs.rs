//! Replaces corrupt files with the state in memory.
//!
//! A new snapshot replaces a corrupt one, even at the same index. Until then, transfers and backups
//! wait. A snapshot also makes corrupt WAL segments obsolete, if the log keeps none of their
//! entries.

use std::time::Duration;

use raft_core::{Index, Input, Instant, InternalInput, LogId, SnapshotCommand, SnapshotMeta};

use super::Replica;
use crate::error::StorageError;
use crate::jobs::{Job, SnapshotJob};
use crate::scrub::{CorruptFile, Corruption};
use crate::state_machine::StateMachine;

/// A repair starts immediately, unless it follows another within this time.
const QUIET_PERIOD: Duration = Duration::from_mins(10);

/// The bounds of the interval between repairs, which doubles with each.
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(16);

/// The limit of unreported events, for event loops that never take them.
const EVENTS_MAX: usize = 256;

/// An event for logs and metrics. Internal.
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
    /// The last entry in the corrupt WAL segments.
    corrupt_entries: Option<Index>,
    /// Whether the log has been compacted beyond that entry, although the WAL may not know yet.
    has_compacted: bool,
    /// Whether a [`Job::Verify`] is pending.
    is_verifying: bool,
    /// The snapshot that has passed verification since the last turn.
    verified: Option<SnapshotMeta>,
    /// The earliest time of the latest repair, and the least interval until the next.
    backoff: Option<(Instant, Duration)>,
    /// Whether a repair has started since the last [`RepairEvent::Completed`].
    has_started: bool,
    events: Vec<RepairEvent>,
}

impl Repairs {
    /// Reports a corrupt file, and schedules its repair. Returns whether another was recent.
    fn add(&mut self, now: Instant, error: StorageError) -> bool {
        self.has_started = true;
        if self.events.len() < EVENTS_MAX {
            self.events.push(RepairEvent::Started(error));
        }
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

/// Internal.
#[doc(hidden)]
impl<S: StateMachine> Replica<S> {
    /// Handles a finding that [`crate::Wal::on_corruption`] has returned.
    pub fn on_corruption(&mut self, now: Instant, Corruption { file, error }: Corruption) {
        match file {
            // The file may have been replaced since. A job runs in order with those that do so.
            CorruptFile::Snapshot(meta) if self.node.snapshot() == Some(&meta) => {
                self.verify_snapshot();
            }
            CorruptFile::Snapshot(_) => (),
            CorruptFile::Identity | CorruptFile::Segment(_) => {
                self.repairs.add(now, error);
            }
        }
    }

    /// Reports a change of [`crate::Wal::corrupt_entries`], before the finding that caused it.
    pub fn set_corrupt_entries(&mut self, last: Option<Index>) {
        self.repairs.corrupt_entries = last;
        self.repairs.has_compacted = false;
    }

    /// Whether the next start would still need a file that is known to be corrupt.
    pub fn is_repairing(&self) -> bool {
        self.repairs.has_started
    }

    /// Takes the events since the last call. Call this after [`Replica::take`].
    pub fn take_repair_events(&mut self) -> Vec<RepairEvent> {
        if self.repairs.has_started
            && self.repairs.corrupt_entries.is_none()
            && !self.is_snapshot_corrupt()
            && !self.markers.is_pending()
        {
            self.repairs.has_started = false;
            self.repairs.events.push(RepairEvent::Completed);
        }
        std::mem::take(&mut self.repairs.events)
    }
}

impl<S: StateMachine> Replica<S> {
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
            let is_repeated = self.repairs.add(now, error);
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
    fn restart_transfers(&mut self, now: Instant, meta: &SnapshotMeta) {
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
            && self.repairs.corrupt_entries.is_some_and(|last| covered < last && last <= applied);
        start <= self.node.now() && (replaces_snapshot || replaces_segments)
    }

    /// Compacts the entries of the corrupt segments, once a snapshot covers them.
    pub(super) fn compact_corrupt_entries(&mut self) {
        let Some(last) = self.repairs.corrupt_entries else { return };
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
        self.node.step_internal(InternalInput::LimitKeptBytes(kept_bytes));
        self.node.step(self.node.now(), Input::SnapshotBuilt(meta));
    }
}
