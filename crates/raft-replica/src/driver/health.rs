//! Decides whether the node keeps up with the log. If it does not, its clients should use another
//! node. All health checks report this one decision.
//!
//! A node recovers only after it has stayed well below the thresholds for a while (hysteresis), so
//! that clients do not move back and forth.

use std::fmt;
use std::time::Duration;

use raft_core::{Body, Index, Instant, Message};

use super::{Driver, STALL_THRESHOLD, Space};
use crate::StateMachine;

/// How long a node must keep up before it counts as healthy again.
pub const RECOVERY_TIME: Duration = Duration::from_secs(2);

/// Why a node cannot keep up with the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// The WAL writer is waiting for free space.
    DiskFull,
    /// A disk write has been pending for [`STALL_THRESHOLD`].
    DiskStalled,
    /// A committed entry has not been applied for that long.
    Lagging,
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::DiskFull => "the disk is full",
            Self::DiskStalled => "the disk has stalled",
            Self::Lagging => "the node is lagging behind the leader",
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct Health {
    pub(super) space: Space,
    /// The highest index that a leader has reported as committed. This node may not have it yet.
    committed: Index,
    /// An unapplied index, and when it was known to be committed.
    awaited: Option<(Index, Instant)>,
    /// How long the previous such index took.
    last_lag: Duration,
    /// Whether the node has applied all that was committed, at any time since it started. Until
    /// then it is starting, not lagging.
    has_caught_up: bool,
    /// The latest trouble, and when the node last showed a sign of any.
    trouble: Option<(Trouble, Instant)>,
}

impl Health {
    /// Records the commit index of a leader's message. That of a heartbeat never exceeds the
    /// entries that this node has.
    pub(super) fn observe(&mut self, message: &Message) {
        let committed = match &message.body {
            Body::Append(append) => append.commit,
            Body::SnapshotChunk(chunk) => chunk.meta.last.index,
            _ => return,
        };
        self.committed = self.committed.max(committed);
    }

    /// How long the node takes to apply an entry after it learns that it is committed.
    fn lag(&mut self, now: Instant, applied: Index) -> Duration {
        if !self.has_caught_up || self.committed <= applied {
            self.awaited = None;
            self.last_lag = Duration::ZERO;
            return Duration::ZERO;
        }
        if let Some((_, since)) = self.awaited.take_if(|(index, _)| *index <= applied) {
            self.last_lag = now.since(since);
        }
        let (_, since) = self.awaited.get_or_insert((self.committed, now));
        self.last_lag.max(now.since(*since))
    }

    fn update(&mut self, now: Instant, disk_wait: Duration, lag: Duration) {
        let threshold = if self.trouble.is_some() { STALL_THRESHOLD / 2 } else { STALL_THRESHOLD };
        if self.space == Space::Out {
            self.trouble = Some((Trouble::DiskFull, now));
        } else if threshold <= disk_wait {
            self.trouble = Some((Trouble::DiskStalled, now));
        } else if threshold <= lag {
            self.trouble = Some((Trouble::Lagging, now));
        } else {
            self.trouble.take_if(|(_, at)| at.after(RECOVERY_TIME) <= now);
        }
    }
}

impl<S: StateMachine> Driver<S> {
    /// Why this node cannot keep up with the log, as of the last turn.
    pub fn trouble(&self) -> Option<Trouble> {
        self.health.trouble.map(|(trouble, _)| trouble)
    }

    /// The highest index that is known to be committed, on this node or on a leader.
    pub fn known_commit(&self) -> Index {
        self.health.committed
    }

    /// Whether the state has been up to date at any time since the node started.
    pub fn has_caught_up(&self) -> bool {
        self.health.has_caught_up
    }

    pub(super) fn update_health(&mut self, now: Instant) {
        let now = self.replica_time(now);
        let disk_wait = self.disk_wait();
        let applied = self.replica.applied();
        let health = &mut self.health;
        health.committed = health.committed.max(self.replica.node().commit_index());
        // An entry of the current term covers all that earlier leaders have committed.
        health.has_caught_up |= health.committed <= applied && self.replica.has_applied_this_term();
        let lag = health.lag(now, applied);
        health.update(now, disk_wait, lag);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(ms: u64) -> Instant {
        Instant::default().after(Duration::from_millis(ms))
    }

    /// Commits an entry every 100 ms, which is applied `lag_ms` later. Returns when the health
    /// changed.
    fn changes(has_caught_up: bool, lag_ms: impl Fn(u64) -> u64) -> Vec<u64> {
        let mut health = Health { has_caught_up, ..Health::default() };
        let mut changes = Vec::new();
        for ms in (0..60_000).step_by(100) {
            health.committed = Index(ms / 100);
            let lag = health.lag(at(ms), Index(ms.saturating_sub(lag_ms(ms)) / 100));
            health.update(at(ms), Duration::ZERO, lag);
            if health.trouble.is_some() == changes.len().is_multiple_of(2) {
                changes.push(ms);
            }
        }
        changes
    }

    #[test]
    fn only_a_long_lag_of_a_running_node_is_trouble() {
        assert!(changes(true, |_| 4_900).is_empty());
        assert!(changes(false, |_| 20_000).is_empty());
        assert_eq!(changes(true, |ms| if ms < 30_000 { 20_000 } else { 0 }), [5_100, 31_900]);
    }

    #[test]
    fn a_lag_near_the_threshold_does_not_flap() {
        assert_eq!(changes(true, |ms| if ms < 20_000 { 5_500 } else { 4_500 }), [5_100]);
    }
}
