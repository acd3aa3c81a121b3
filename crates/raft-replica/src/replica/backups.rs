//! Snapshots for backups.
//!
//! A backup is an ordinary snapshot. If the newest snapshot predates the request, the replica takes
//! a new one immediately. The file stays pinned until it has been copied.

use raft_core::{Index, Input, Instant, LogId, Token};

use super::Replica;
use crate::backup::{Backup, BackupRequest};
use crate::jobs::{Job, SnapshotJob};
use crate::request::{Outcome, Refused};
use crate::snapshot::StateCopy;
use crate::state_machine::StateMachine;

/// The backups that need a snapshot, and those that are being copied.
#[derive(Debug, Default)]
pub(super) struct Backups {
    waiting: Vec<WaitingBackup>,
    being_copied: Vec<(LogId, BackupRequest)>,
}

#[derive(Debug)]
struct WaitingBackup {
    token: Token,
    /// The snapshot must contain this entry.
    index: Index,
    /// Whether its snapshot is written after the request.
    has_waited: bool,
    request: BackupRequest,
}

impl Backups {
    /// The snapshots that are being copied.
    pub(super) fn snapshots(&mut self) -> impl Iterator<Item = LogId> + '_ {
        self.being_copied.retain(|(_, request)| !request.is_finished());
        self.being_copied.iter().map(|(last, _)| *last)
    }

    /// Whether a backup needs a new snapshot.
    pub(super) fn need_snapshot(&self) -> bool {
        !self.waiting.is_empty()
    }
}

impl<S: StateMachine> Replica<S> {
    /// Provides a file with a snapshot of the state. The snapshot contains every write that was
    /// acknowledged before this call. After [`Outcome::Done`], [`Backup::into_file`] returns the
    /// file. If the disk has no space for the snapshot, the outcome is [`Refused::DiskFull`].
    pub fn back_up(&mut self, now: Instant, token: Token, backup: &Backup) {
        self.reads.add_linearizable(token, super::ReadKind::Backup(backup.request()));
        self.node.step(now, Input::Read(token));
    }

    /// A copy of the state, for a backup that cannot use the disk or a quorum. `None` unless the
    /// state is intact.
    pub fn copy_state(&self) -> Option<StateCopy> {
        if self.is_loading() || self.is_disputed() {
            return None;
        }
        let last = self.state.applied;
        let image = self.state.image();
        Some(StateCopy {
            cluster: self.node.cluster(),
            last,
            membership: self.node.membership_at(last.index).clone(),
            payload: Box::new(move |sink| image.write_to(sink)),
        })
    }

    /// Records that the state contains every write that was acknowledged before a request.
    pub(super) fn await_snapshot(&mut self, token: Token, request: BackupRequest) {
        request.mark_up_to_date();
        let index = self.state.applied.index;
        self.backups.waiting.push(WaitingBackup { token, index, has_waited: false, request });
    }

    /// Opens the newest snapshot for the backups that it satisfies.
    pub(super) fn open_backups(&mut self) {
        if self.backups.waiting.is_empty() {
            return;
        }
        let newest = self.node.snapshot().filter(|_| !self.is_snapshot_corrupt()).cloned();
        // If the job runs after the snapshot has failed, its verification notices that.
        let is_planned = self.pipeline.planned.is_some();
        let newest = self.pipeline.planned.clone().or(newest);
        for waiting in std::mem::take(&mut self.backups.waiting) {
            let WaitingBackup { token, index, has_waited, ref request } = waiting;
            if request.is_finished() {
                // Nobody reads this response, but every request must get one.
                self.respond(token, Outcome::Done);
            } else if let Some(meta) = newest.as_ref().filter(|meta| index <= meta.last.index) {
                self.backups.being_copied.push((meta.last, request.clone()));
                let job = Job::Open {
                    meta: meta.clone(),
                    is_new: has_waited && !is_planned,
                    token,
                    request: request.clone(),
                };
                self.turn.snapshots.push(SnapshotJob(job));
            } else {
                self.backups.waiting.push(WaitingBackup { has_waited: true, ..waiting });
            }
        }
    }

    /// Rejects the backups that need a new snapshot, because the disk is full.
    pub(super) fn reject_backups(&mut self) {
        for WaitingBackup { token, .. } in std::mem::take(&mut self.backups.waiting) {
            self.respond(token, Outcome::Refused(Refused::DiskFull));
        }
    }
}
