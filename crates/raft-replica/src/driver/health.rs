//! Detects the symptoms that decide the [serving state](super::serving): a failing disk, a lag
//! behind the leader, and the absence of a leader.
//!
//! A node measures its lag with a linearizable read every second. The leader's messages cannot show
//! the lag, because they wait in the same queue as the entries. The read also fails if the leader
//! does not hear this node.
//!
//! A node recovers only after it has stayed well below the thresholds for a while (hysteresis), so
//! that clients do not move back and forth.

use std::time::Duration;

use raft_core::{Body, Config, DropReason, Event, Index, Instant, Message, NodeId, Token};

use super::{Driver, STALL_THRESHOLD, Space};
use crate::{Outcome, StateMachine, Turn};

/// How long a node must keep up before it counts as healthy again.
pub const RECOVERY_TIME: Duration = Duration::from_secs(2);

/// A node is cut off once it has had no leader for this many election timeouts. The delay lets its
/// clients survive a short election.
const LEADERLESS_TIMEOUTS: u32 = 3;

/// The interval between the reads that measure the lag.
const READ_INTERVAL: Duration = Duration::from_secs(1);

/// The token of those reads. No event loop's tokens get this high.
const LAG_TOKEN: Token = Token(u64::MAX - 1);

/// Why a disk cannot keep up with the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DiskTrouble {
    /// The WAL writer is waiting for free space.
    Full,
    /// A write has been pending for [`STALL_THRESHOLD`].
    Stalled,
}

/// A symptom that lasts for [`RECOVERY_TIME`] after its last sign.
#[derive(Debug)]
struct Lingering<T>(Option<(T, Instant)>);

#[derive(Debug, Default)]
pub(super) struct Health {
    pub(super) space: Space,
    /// The highest index that a leader has reported as committed. This node may not have it yet.
    committed: Index,
    disk: Lingering<DiskTrouble>,
    lag: Lag,
    lagging: Lingering<()>,
    /// The time of the last update.
    updated_at: Option<Instant>,
    leaderless_since: Option<Instant>,
    pub(super) is_cut_off: bool,
    /// When this node and its leader last disagreed about the incarnation of one of them. They
    /// then ignore each other, and every heartbeat reports that again.
    ignored_at: Option<Instant>,
}

/// The reads that measure the lag.
#[derive(Debug, Default)]
struct Lag {
    /// When the pending read started.
    pending_since: Option<Instant>,
    next_at: Instant,
    /// How long the node has waited for a read to succeed, while it had a leader. `None` between a
    /// success and the next read.
    waited: Option<Duration>,
    /// How long the last successful read took.
    last: Duration,
    /// Whether a read has succeeded since the node started. Until then it is starting, not lagging.
    has_caught_up: bool,
}

impl<T> Default for Lingering<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T: Copy> Lingering<T> {
    fn get(&self) -> Option<T> {
        self.0.map(|(symptom, _)| symptom)
    }

    /// A symptom that is present stays until its measure falls below half the threshold.
    fn threshold(&self, full: Duration) -> Duration {
        if self.0.is_some() { full / 2 } else { full }
    }

    fn update(&mut self, now: Instant, sign: Option<T>) {
        match sign {
            Some(symptom) => self.0 = Some((symptom, now)),
            None => drop(self.0.take_if(|(_, at)| at.after(RECOVERY_TIME) <= now)),
        }
    }
}

impl Lag {
    /// Whether to start a read now.
    fn start_if_due(&mut self, now: Instant) -> bool {
        let is_due = self.pending_since.is_none() && self.next_at <= now;
        if is_due {
            self.pending_since = Some(now);
            self.waited.get_or_insert_default();
        }
        is_due
    }

    fn finish(&mut self, now: Instant, has_succeeded: bool, retry_delay: Duration) {
        let started_at = self.pending_since.take().expect("only a pending read has a response");
        if has_succeeded {
            self.last = if self.has_caught_up { now.since(started_at) } else { Duration::ZERO };
            self.waited = None;
            self.has_caught_up = true;
            self.next_at = started_at.after(READ_INTERVAL);
        } else {
            self.next_at = now.after(retry_delay);
        }
    }

    fn get(&self) -> Duration {
        let waited = self.waited.filter(|_| self.has_caught_up);
        self.last.max(waited.unwrap_or_default())
    }
}

/// The lag at which a node stops serving. A read may have to wait for a whole failover.
pub(super) fn lag_threshold(config: &Config) -> Duration {
    STALL_THRESHOLD.max(2 * (config.election_timeout + config.election_jitter))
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

    pub(super) fn disk_trouble(&self) -> Option<DiskTrouble> {
        self.disk.get()
    }

    pub(super) fn is_lagging(&self) -> bool {
        self.lagging.get().is_some()
    }

    pub(super) fn is_ignored(&self) -> bool {
        self.ignored_at.is_some()
    }

    /// When the node is cut off, unless it finds a leader.
    pub(super) fn next_deadline(&self, config: &Config) -> Option<Instant> {
        let since = self.leaderless_since.filter(|_| !self.is_cut_off)?;
        Some(since.after(LEADERLESS_TIMEOUTS * config.election_timeout))
    }

    fn update_disk(&mut self, now: Instant, disk_wait: Duration) {
        let threshold = self.disk.threshold(STALL_THRESHOLD);
        let sign = if self.space == Space::Out {
            Some(DiskTrouble::Full)
        } else {
            (threshold <= disk_wait).then_some(DiskTrouble::Stalled)
        };
        self.disk.update(now, sign);
    }

    fn update_lag(&mut self, now: Instant, has_leader: bool, config: &Config) {
        let elapsed = now.since(self.updated_at.replace(now).unwrap_or(now));
        if let Some(waited) = &mut self.lag.waited
            && self.leaderless_since.is_none()
        {
            *waited += elapsed;
        }

        if has_leader {
            self.leaderless_since = None;
            self.is_cut_off = false;
        } else {
            self.leaderless_since.get_or_insert(now);
            self.is_cut_off |= self.next_deadline(config).is_some_and(|at| at <= now);
            self.lag.next_at = now;
        }

        if self.is_cut_off {
            // When the cluster recovers, its nodes must serve at once.
            self.lag.waited = self.lag.pending_since.map(|_| Duration::ZERO);
            self.lag.last = Duration::ZERO;
            self.lagging = Lingering::default();
        }
        let threshold = self.lagging.threshold(lag_threshold(config));
        self.lagging.update(now, (threshold <= self.lag.get()).then_some(()));
    }

    fn update_ignored(&mut self, now: Instant, leader: NodeId, events: &[Event], config: &Config) {
        self.ignored_at.take_if(|at| at.after(config.election_timeout) <= now);
        for event in events {
            if let Event::Stranger { by: peer, .. }
            | Event::Dropped { from: peer, reason: DropReason::OtherDisk { .. } } = event
                && *peer == leader
            {
                self.ignored_at = Some(now);
            }
        }
    }
}

impl<S: StateMachine> Driver<S> {
    /// The highest index that is known to be committed, on this node or on a leader.
    pub fn known_commit(&self) -> Index {
        self.health.committed.max(self.replica.node().commit_index())
    }

    /// Whether a linearizable read has succeeded since the node started.
    pub fn has_caught_up(&self) -> bool {
        self.health.lag.has_caught_up
    }

    /// Starts the next read, if it is due. Heartbeats wake the driver often enough for this.
    pub(super) fn measure_lag(&mut self, now: Instant) {
        if self.replica.node().leader().is_some() && self.health.lag.start_if_due(now) {
            self.replica.catch_up(now, LAG_TOKEN);
        }
    }

    /// Updates the symptoms after a turn, and removes the response to the driver's own read.
    pub(super) fn update_health(&mut self, now: Instant, turn: &mut Turn<S>) {
        let disk_wait = self.disk_wait();
        let node = self.replica.node();
        let config = node.config();
        let health = &mut self.health;
        if health.lag.pending_since.is_some()
            && let Some(position) = turn.answers.iter().position(|it| it.token == LAG_TOKEN)
        {
            let outcome = turn.answers.remove(position).outcome;
            health.lag.finish(now, matches!(outcome, Outcome::Read { .. }), config.heartbeat);
        }
        health.update_disk(now, disk_wait);
        health.update_lag(now, node.leader().is_some(), config);
        match node.leader() {
            Some(leader) => health.update_ignored(now, leader, &turn.events, config),
            None => health.ignored_at = None,
        }
    }
}

#[cfg(test)]
mod tests {
    use raft_core::{ClusterId, Incarnation};

    use super::*;

    fn at(ms: u64) -> Instant {
        Instant::default().after(Duration::from_millis(ms))
    }

    /// Runs a node for a minute. A read succeeds once it has taken `lag_ms` at that time. Returns
    /// when the node started and stopped lagging.
    fn changes(lag_ms: impl Fn(u64) -> u64, has_leader: impl Fn(u64) -> bool) -> Vec<u64> {
        let config = Config::new(ClusterId(1), NodeId(1), Incarnation(1));
        let mut health = Health::default();
        let mut changes = Vec::new();
        for ms in (0..60_000).step_by(100) {
            let lag = &mut health.lag;
            if has_leader(ms) {
                lag.start_if_due(at(ms));
            }
            let is_over = |since: Instant| since.after(Duration::from_millis(lag_ms(ms))) <= at(ms);
            if lag.pending_since.is_some_and(|since| is_over(since) || !has_leader(ms)) {
                lag.finish(at(ms), has_leader(ms), config.heartbeat);
            }
            health.update_lag(at(ms), has_leader(ms), &config);
            if health.is_lagging() == changes.len().is_multiple_of(2) {
                changes.push(ms);
            }
        }
        changes
    }

    /// A lag that starts after the first read.
    fn from_the_second_read(lag_ms: impl Fn(u64) -> u64) -> impl Fn(u64) -> u64 {
        move |ms| if ms == 0 { 0 } else { lag_ms(ms) }
    }

    #[test]
    fn only_a_long_lag_of_a_running_node_counts() {
        assert!(changes(from_the_second_read(|_| 4_800), |_| true).is_empty());
        assert!(changes(|ms| if ms <= 20_000 { 20_000 } else { 0 }, |_| true).is_empty());
        let lag_ms = from_the_second_read(|ms| if ms < 30_000 { 20_000 } else { 0 });
        assert_eq!(changes(lag_ms, |_| true), [5_900, 32_000]);
    }

    #[test]
    fn a_lag_near_the_threshold_does_not_flap() {
        let lag_ms = from_the_second_read(|ms| if ms < 20_000 { 5_500 } else { 4_500 });
        assert_eq!(changes(lag_ms, |_| true), [5_900]);
    }

    #[test]
    fn an_outage_leaves_no_lag_behind() {
        let lag_ms = |ms| if (1_000..8_000).contains(&ms) { 20_000 } else { 0 };
        let changes = changes(lag_ms, |ms| !(7_000..30_000).contains(&ms));
        assert!(changes.len() == 2 && changes[1] < 30_000, "{changes:?}");
    }

    #[test]
    fn a_node_that_keeps_losing_its_leader_is_lagging() {
        let changes = changes(from_the_second_read(|_| 20_000), |ms| ms % 2_000 != 1_900);
        assert_eq!(changes.len(), 1);
    }
}
