//! A simulated server process: the replica, the WAL and its writer, and their queues.

use std::collections::{BTreeMap, VecDeque};

use raft_core::{
    Body, Index, Instant, LogId, MembershipChange, Message, Persist, RoleName, Term, Token,
};
use raft_replica::disk::DirLock;
use raft_replica::{
    Consistency, LEVEL_MAX, Opened, PrepareJob, Replica, Request, SnapshotJob, SnapshotStore, Wal,
};

use super::log_length::LogLength;
use super::names::with_names;
use super::work::Space;
use crate::agenda::Arrival;
use crate::client::Ask;
use crate::machine::SimStore;
use crate::scenario::Scenario;

pub(super) struct Process {
    pub(super) replica: Replica<SimStore>,
    pub(super) wal: Wal,
    pub(super) snapshots: SnapshotStore,
    /// Held for the lifetime of the process.
    _lock: Box<dyn DirLock>,
    pub(super) inbox: VecDeque<Arrival>,
    /// The queued writes, and whether the writer is busy.
    pub(super) writes: Vec<Persist>,
    pub(super) writing: bool,
    /// The number of times that the writer has gone idle.
    pub(super) idle_periods: u64,
    /// The actual free space, and the driver's view of it.
    pub(super) space: Space,
    known_space: Space,
    pub(super) snapshot_jobs: VecDeque<SnapshotJob<SimStore>>,
    /// Snapshot jobs back off until this time, because the disk was full.
    pub(super) snapshot_backoff_until: u64,
    pub(super) preparation: Option<PrepareJob>,
    /// The reads that arrived while this node was leader, and its term.
    pub(super) reads: BTreeMap<Token, Term>,
    /// Whether the node is transferring leadership because its disk is full.
    pub(super) transfers_for_space: bool,
    pub(super) log_length: LogLength,
}

/// The state of a node before a turn.
pub(super) struct LogBeforeTurn {
    pub(super) last: LogId,
    /// The possibly uncommitted entries, if a snapshot may be about to replace them.
    pub(super) tail: Vec<LogId>,
}

fn has_entries(message: &Message) -> bool {
    matches!(&message.body, Body::Append(append) if !append.entries.is_empty())
}

impl Process {
    pub(super) fn new(opened: Opened<SimStore>) -> Self {
        let Opened { replica, wal, snapshots, lock, report: _ } = opened;
        Self {
            replica,
            wal,
            snapshots,
            _lock: lock,
            inbox: VecDeque::new(),
            writes: Vec::new(),
            writing: false,
            idle_periods: 0,
            space: Space::default(),
            known_space: Space::default(),
            snapshot_jobs: VecDeque::new(),
            snapshot_backoff_until: 0,
            preparation: None,
            reads: BTreeMap::new(),
            transfers_for_space: false,
            log_length: LogLength::default(),
        }
    }

    /// The node's state before it processes its pending inputs.
    pub(super) fn before(&self) -> LogBeforeTurn {
        let node = self.replica.node();
        let staged = self.inbox.iter().any(|arrival| matches!(arrival, Arrival::Snapshot(_)));
        let end = if staged { node.last().index } else { node.commit_index() };
        let tail = node.commit_index().next().0..=end.0;
        let tail = tail.filter_map(|index| node.id_at(Index(index))).collect();
        LogBeforeTurn { last: node.last(), tail }
    }

    /// Whether the pending inputs include reads.
    pub(super) fn has_reads(&self) -> bool {
        self.inbox.iter().any(|arrival| matches!(arrival, Arrival::Ask(_, Ask::Read(_))))
    }

    /// Passes all pending inputs to the replica.
    pub(super) fn drain_inbox(&mut self, now: Instant, wall_ms: u64, scenario: &Scenario) {
        let mut requests = Vec::new();
        for arrival in std::mem::take(&mut self.inbox) {
            match arrival {
                // Under backpressure, a server queues AppendEntries messages, and drops them if the
                // queue is full. The simulator always drops them.
                Arrival::Message(message) if has_entries(&message) && self.replica.room() == 0 => {}
                Arrival::Message(message) => self.replica.receive(now, message),
                Arrival::Persisted(seq) => self.replica.persisted(now, seq),
                Arrival::Space => self.on_space(),
                Arrival::Snapshot(done) => {
                    self.log_length.on_done(&done);
                    self.replica.snapshot_done(now, done);
                }
                Arrival::PeerDown(peer) => self.replica.peer_down(now, peer),
                Arrival::Ask(token, Ask::Write(kind)) => requests.push(Request { token, kind }),
                Arrival::Ask(token, Ask::Read(query)) => {
                    let node = self.replica.node();
                    if node.role() == RoleName::Leader {
                        self.reads.insert(token, node.term());
                    }
                    self.replica.query(now, token, query, Consistency::Linearizable);
                }
                Arrival::Ask(token, Ask::Change(target, from, force)) => {
                    let change = MembershipChange { token, target, from, force };
                    self.replica.change_membership(now, change);
                }
                Arrival::Ask(token, Ask::Transfer(to)) => self.replica.transfer(now, token, to),
                Arrival::Ask(token, Ask::Upgrade) => {
                    // Half of the upgrades come from a binary that is only one format version
                    // ahead.
                    let next = LEVEL_MAX.min(self.replica.level() + 1);
                    let level = if token.0.is_multiple_of(2) { next } else { LEVEL_MAX };
                    self.replica.upgrade(now, token, level);
                }
            }
        }
        if !requests.is_empty() && scenario.has_names {
            self.replica.propose_for(now, wall_ms, with_names(requests, self.replica.level()));
        } else if !requests.is_empty() {
            self.replica.propose(now, wall_ms, requests);
        }
        if self.replica.next_deadline() <= now {
            self.replica.tick(now);
        }
    }

    /// Reports the free space to the replica. A leader that is short of space rejects client
    /// requests and transfers leadership.
    fn on_space(&mut self) {
        self.known_space = self.space;
        self.replica.set_short_of_space(self.space != Space::Enough);
    }

    /// Whether the replica knows that there is not enough space.
    pub(super) fn is_short_of_space(&self) -> bool {
        self.known_space != Space::Enough
    }
}
