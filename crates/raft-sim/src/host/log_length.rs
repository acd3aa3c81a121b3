//! Checks that a node takes snapshots even under sustained load, so that its log stays bounded.
//!
//! Once a snapshot is overdue, the node may still apply the entries committed so far, and wait for
//! those that it has applied to become durable. It must then write a snapshot. The log therefore
//! grows only during that wait and while the snapshot is being written.

use raft_core::Index;
use raft_replica::{Replica, SnapshotDone, SnapshotJob};

use crate::invariants::Violation;
use crate::machine::SimStore;

/// What a process may still wait for before it must write a snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Step {
    #[default]
    NotDue,
    /// A snapshot is overdue, but the node may first apply its log up to this index.
    Applying(Index),
    /// The node may still wait until its log is durable up to this index.
    Syncing(Index),
    /// The node is writing the snapshot.
    Writing,
    /// The disk was full, and the node is backing off.
    BackingOff,
}

/// Tracks a process's snapshots.
#[derive(Debug, Default)]
pub(super) struct LogLength(Step);

impl LogLength {
    pub(super) fn on_done(&mut self, done: &SnapshotDone<SimStore>) {
        if done.built().is_some() {
            self.0 = Step::NotDue;
        } else if done.full().is_some() {
            self.0 = Step::BackingOff;
        }
    }

    /// Checks a replica after a turn with these jobs. It should take a snapshot after `interval`
    /// entries.
    pub(super) fn on_turn(
        &mut self,
        replica: &Replica<SimStore>,
        jobs: &[SnapshotJob<SimStore>],
        interval: u64,
    ) -> Result<(), Violation> {
        let node = replica.node();
        let applied = replica.applied();
        let last = node.snapshot().map_or(Index(0), |meta| meta.last.index);
        let is_overdue = interval <= applied.0.saturating_sub(last.0)
            && !node.sends_snapshot()
            && !node.membership_at(applied).is_empty();
        self.0 = match self.0 {
            _ if jobs.iter().any(|job| job.builds().is_some()) => Step::Writing,
            Step::Writing | Step::BackingOff => self.0,
            _ if !is_overdue => Step::NotDue,
            Step::NotDue => Step::Applying(node.commit_index()),
            Step::Applying(index) if index <= applied => Step::Syncing(applied),
            Step::Syncing(index) if index <= node.durable_index() => {
                let description = format!(
                    "{} has applied {applied} and synced {index}, but has not started a snapshot \
                     since {last}",
                    node.id()
                );
                return Err(Violation::named("the log stays bounded")(description));
            }
            Step::Applying(_) | Step::Syncing(_) => self.0,
        };
        Ok(())
    }
}
