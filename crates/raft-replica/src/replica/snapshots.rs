//! The log compaction policy: when a replica builds a snapshot, and which snapshots it retains.

use std::time::Duration;

use raft_core::{Apply, Index, Input, Instant, Membership, SnapshotMeta};

use super::{INTERNAL_TOKEN, Replica};
use crate::jobs::{Build, Job, RetainedSnapshots, SnapshotJob};
use crate::snapshot_schedule;
use crate::state::StateImage;
use crate::state_machine::StateMachine;
use crate::wal::WalOptions;

/// The initial backoff after a snapshot fails on a full disk. It doubles with each failure, up to
/// `BACKOFF_EXPONENT_MAX` times.
const INITIAL_BACKOFF: Duration = Duration::from_secs(1);
const BACKOFF_EXPONENT_MAX: u32 = 6;

/// The maximum backoff while a backup, a peer or writes are waiting for the snapshot.
const AWAITED_BACKOFF_MAX: Duration = Duration::from_secs(2);

/// After a restart, replaying the log may take this many times as long as loading the snapshot.
const REPLAY_FACTOR: u64 = 3;

/// Loading and replaying were both measured at about a nanosecond per byte, plus these costs per
/// loaded item and per replayed entry.
const ITEM_LOAD_NS: u64 = 500;
const ENTRY_REPLAY_NS: u64 = 2000;

/// A replay time below this does not justify extra snapshots.
const REPLAY_NS_MIN: u64 = 500_000_000;

/// The saved history lengthens the log between snapshots by up to this size. A small state would
/// otherwise spend most of its snapshot writes on history.
const HISTORY_DELAY_BYTES_MAX: u64 = 64 << 20;

/// The steps before the replica writes a snapshot. Each waits for a fixed index, so it completes
/// even if entries keep arriving.
pub(super) enum NextSnapshot<S: StateMachine> {
    NotDue,
    /// The replica first applies the entries up to this index, which were already committed.
    /// Applying a long backlog to a frozen state would copy most of it.
    Due(Index),
    /// The state is frozen, and is waiting for its last entry to become durable, because the log
    /// must be contiguous with the snapshot. A follower may apply entries that only other nodes
    /// have synced.
    Frozen(Membership, Box<StateImage<S::Image>>),
}

// The image of a state machine need not implement `Debug`.
impl<S: StateMachine> std::fmt::Debug for NextSnapshot<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::NotDue => f.write_str("NotDue"),
            Self::Due(index) => write!(f, "Due({index})"),
            Self::Frozen(..) => f.write_str("Frozen"),
        }
    }
}

/// Exponential backoff for snapshots that fail on a full disk. Without it, every turn would start a
/// futile snapshot. It is measured in time rather than entries, because the log may be unable to
/// grow until a snapshot has freed space.
#[derive(Debug, Default)]
pub(super) struct FailedSnapshots {
    count: u32,
    /// The start and duration of the last backoff.
    backoff: Option<(Instant, Duration)>,
    /// Whether one of these failures has caused a leadership transfer.
    has_transferred: bool,
}

impl FailedSnapshots {
    /// Records a failure and starts a backoff.
    pub(super) fn add(&mut self, now: Instant) {
        self.backoff = Some((now, INITIAL_BACKOFF * (1 << self.count.min(BACKOFF_EXPONENT_MAX))));
        self.count = self.count.saturating_add(1);
    }

    /// Whether the last snapshot failed.
    pub(super) fn any(&self) -> bool {
        self.count != 0
    }

    /// Allows the next attempt now.
    pub(super) fn clear_backoff(&mut self) {
        self.backoff = None;
    }
}

impl<S: StateMachine> Replica<S> {
    /// Whether the replica is backing off after a failed snapshot. It is not always notified when
    /// space is freed, so the backoff is capped while clients are waiting.
    fn is_backing_off(&self) -> bool {
        let Some((since, duration)) = self.failed_snapshots.backoff else { return false };
        let is_awaited =
            self.is_snapshot_requested() || self.needs_compaction() || self.is_repair_due();
        let duration = if is_awaited { duration.min(AWAITED_BACKOFF_MAX) } else { duration };
        self.node.now() < since.after(duration)
    }

    /// The snapshots to retain in addition to `newest`, whose marker is durable: those being sent
    /// or copied, or waiting to be loaded. Otherwise, a transfer that takes longer than the
    /// snapshot interval would never complete.
    pub(super) fn retained(&mut self, newest: SnapshotMeta) -> RetainedSnapshots {
        let to_load = self.backlog.iter().filter_map(|apply| match apply {
            Apply::Install(meta) => Some(meta.last),
            Apply::Entries(_) => None,
        });
        let in_use = self.node.snapshots_being_sent().chain(self.backups.snapshots());
        RetainedSnapshots { newest, needed: in_use.chain(to_load).collect() }
    }

    /// Removes all snapshots that are not needed, because the disk had no space for a new one. The
    /// replica usually keeps the second newest for the next transfer.
    pub(super) fn make_space_for_snapshot(&mut self) {
        if let Some(newest) = self.markers.durable().cloned() {
            let retained = self.retained(newest);
            self.turn.snapshots.push(SnapshotJob(Job::Prune(retained)));
        }
    }

    /// Transfers leadership after a failed snapshot that a peer is waiting for. It does so only
    /// once until a snapshot succeeds, because the other disks may be just as full.
    pub(super) fn transfer_if_peer_needs_snapshot(&mut self, now: Instant) {
        let awaits_repair = self.is_snapshot_corrupt() && self.node.sends_snapshot();
        if !self.failed_snapshots.has_transferred
            && (self.node.peer_needs_new_snapshot() || awaits_repair)
            && self.node.successor().is_none()
            && let Some(to) = self.node.successor_with_space()
        {
            self.failed_snapshots.has_transferred = true;
            self.node.step(now, Input::Transfer { token: INTERNAL_TOKEN, to: Some(to) });
        }
    }

    /// Loads the evicted entries from the WAL, if a peer needs them and there is neither space for
    /// a snapshot nor another leader. The memory budget still accounts for them.
    pub(super) fn read_evicted_entries_for_peer(&mut self) {
        let node = &self.node;
        if node.peer_needs_new_snapshot()
            && node.successor().is_none()
            && let Some(last) = node.id_at(node.evicted_index())
        {
            let wal = WalOptions {
                cluster: node.cluster(),
                node: node.id(),
                incarnation: node.incarnation(),
                segment_bytes: 0, // Only a writer needs it.
            };
            let after = node.first_index().prev();
            self.turn.snapshots.push(SnapshotJob(Job::ReadLog { wal, after, last }));
        }
    }

    /// The distance from the last snapshot to the next snapshot, in entries and in bytes of
    /// entries. `last` and `size` describe the last snapshot.
    fn snapshot_distance(&self, last: Index, size: u64) -> (u64, u64) {
        let voters = &self.node.membership().voters;
        let rank = voters.iter().take_while(|&&voter| voter < self.node.id()).count();
        let bytes = self.log_bytes_between_snapshots(size);
        let sample = self.node.last().index.0.saturating_sub(last.0);
        let entries =
            snapshot_schedule::entries_within(bytes, sample, self.node.log_bytes_after(last));
        let entries = entries.min(self.policy.snapshot_entries);
        (snapshot_schedule::distance(entries, last, rank as u64, voters.len() as u64), bytes)
    }

    /// The log size in bytes that triggers a snapshot. This is twice the size of the last snapshot,
    /// so that snapshots cost half as much as the log itself, unless restart time or the memory
    /// budget requires more frequent ones. Restart time is no reason to save a history twice.
    fn log_bytes_between_snapshots(&self, last_size: u64) -> u64 {
        // Loading takes about a nanosecond per byte.
        let load_ns = last_size + ITEM_LOAD_NS * self.state.machine.items_in_memory();
        let replay_ns = (REPLAY_FACTOR * load_ns).max(REPLAY_NS_MIN);
        let replayable_bytes = self.entry_bytes_within(replay_ns, ENTRY_REPLAY_NS);
        let history = self.state.machine.history().saved;
        let amortised_bytes =
            2 * last_size + history.min(2 * last_size).min(HISTORY_DELAY_BYTES_MAX);
        let target_bytes =
            replayable_bytes.max(2 * history).min(amortised_bytes).max(self.policy.snapshot_bytes);
        target_bytes.min(self.bytes_for_peers_max())
    }

    /// The last entry and the size of the newest snapshot.
    pub(super) fn newest_snapshot(&self) -> (Index, u64) {
        self.node.snapshot().map_or((Index(0), 0), |meta| (meta.last.index, meta.size))
    }

    /// Whether the state differs from the newest snapshot, and can become a snapshot. A new member
    /// must first apply a configuration.
    pub(super) fn has_new_state(&self) -> bool {
        let applied = self.state.applied.index;
        let (snapshot_index, _size) = self.newest_snapshot();
        snapshot_index < applied && !self.node.membership_at(applied).is_empty()
    }

    /// Whether a snapshot can compact the log without any new entries.
    pub(super) fn can_compact_log(&self) -> bool {
        self.has_new_state() || self.state.applied.index < self.node.commit_index()
    }

    /// Whether a backup or a peer is waiting for a new snapshot.
    pub(super) fn is_snapshot_requested(&self) -> bool {
        self.backups.need_snapshot() || self.node.peer_needs_new_snapshot()
    }

    fn is_snapshot_due(&mut self) -> bool {
        // Only a retry shows that the disk has space again.
        if self.is_snapshot_requested() || self.must_reload() || self.failed_snapshots.any() {
            return true;
        }
        let waits_for_transfer = self.catch_up.log_limit().is_some();
        !waits_for_transfer && (self.has_interval_passed() || self.needs_compaction())
    }

    /// Whether the log has grown by the snapshot interval. Most turns apply nothing, and skip the
    /// computation.
    fn has_interval_passed(&mut self) -> bool {
        let applied = self.state.applied.index;
        if self.within_snapshot_interval == applied {
            return false;
        }
        let (last, size) = self.newest_snapshot();
        let (distance, bytes) = self.snapshot_distance(last, size);
        let has_passed = |factor| {
            distance.saturating_mul(factor) <= applied.0.saturating_sub(last.0)
                || bytes.saturating_mul(factor) <= self.node.log_bytes_after(last)
        };
        if !has_passed(1) {
            self.within_snapshot_interval = applied;
            return false;
        }
        // Reading and sending a snapshot competes with writing the next one. The peer also needs
        // the log since its snapshot, so a new snapshot would not make the log shorter yet.
        !self.node.sends_snapshot() || has_passed(2)
    }

    /// Builds a snapshot if enough entries were applied since the last snapshot. Every turn checks
    /// this again, so a snapshot that is not possible now is built later.
    pub(super) fn build_snapshot_if_due(&mut self) {
        let applied = self.state.applied.index;
        if matches!(self.next_snapshot, NextSnapshot::NotDue)
            && !self.is_frozen()
            && !self.is_loading()
            && !self.is_backing_off()
            && (self.is_repair_due() || (self.has_new_state() && self.is_snapshot_due()))
        {
            self.next_snapshot = NextSnapshot::Due(self.node.commit_index());
        }
        if matches!(self.next_snapshot, NextSnapshot::Due(index) if index <= applied) {
            self.freeze();
            let membership = self.node.membership_at(applied).clone();
            let image = Box::new(self.state.image());
            self.next_snapshot = NextSnapshot::Frozen(membership, image);
        }
        match std::mem::replace(&mut self.next_snapshot, NextSnapshot::NotDue) {
            NextSnapshot::Frozen(membership, image)
                if image.applied().index <= self.node.durable_index() =>
            {
                let retained = self.markers.durable().cloned().map(|newest| self.retained(newest));
                let is_planned = self.should_plan_snapshot(image.applied().index);
                let build = Build { membership, image: *image, retained, is_planned };
                self.turn.snapshots.push(SnapshotJob(Job::Build(Box::new(build))));
            }
            waiting => self.next_snapshot = waiting,
        }
    }

    /// Abandons a snapshot that has not been started yet, because the leader has sent a newer one.
    pub(super) fn abandon_next_snapshot(&mut self) {
        let next = std::mem::replace(&mut self.next_snapshot, NextSnapshot::NotDue);
        if matches!(next, NextSnapshot::Frozen(..)) {
            self.unfreeze();
        }
    }
}
