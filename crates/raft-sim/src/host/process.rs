//! A simulated server process: the driver, the WAL and its writer, and their queues.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use raft_core::{
    Extension, Index, Instant, LogId, Membership, NodeId, Persist, RoleName, Term, Token,
};
use raft_replica::disk::DirLock;
use raft_replica::driver::{ClientRequest, Driver, Environment, Limits, Operation, Space, Survey};
use raft_replica::{
    Opened, PrepareJob, RepairReport, Replica, ScrubJob, SnapshotJob, SnapshotStore, Wal,
};

use super::log_length::LogLength;
use super::memory::Memory;
use super::requests::{client_request, client_token, operation};
use crate::agenda::{Arrival, Life};
use crate::client::Ask;
use crate::contact;
use crate::machine::SimStore;
use crate::rng::Rng;
use crate::scenario::{Scenario, Workload};

pub(super) struct Process {
    pub(super) driver: Driver<SimStore>,
    pub(super) wal: Wal,
    pub(super) snapshots: SnapshotStore,
    /// Held for the lifetime of the process.
    _lock: Box<dyn DirLock>,
    pub(super) inbox: VecDeque<Input>,
    /// The requests whose senders have stopped waiting.
    pub(super) cancelled: BTreeSet<Token>,
    /// The nodes that the first election does not wait for, and the consulted nodes.
    excused: BTreeSet<NodeId>,
    consulted: BTreeSet<NodeId>,
    /// The queued writes, and whether the writer is busy.
    pub(super) writes: Vec<Persist>,
    pub(super) writing: bool,
    /// The number of times that the writer has gone idle.
    pub(super) idle_periods: u64,
    /// The actual free space, and the driver's view of it.
    pub(super) space: Space,
    known_space: Space,
    pub(super) snapshot_jobs: VecDeque<SnapshotJob<SimStore>>,
    pub(super) finished_snapshot_jobs: u64,
    /// Snapshot jobs back off until this time, because the disk was full.
    pub(super) snapshot_backoff_until: u64,
    pub(super) preparation: Option<PrepareJob>,
    pub(super) scrub: Option<ScrubJob>,
    /// When the WAL's failed work was last retried.
    pub(super) retried_at_us: u64,
    /// The reads that arrived while this node was leader, and its term.
    pub(super) reads: BTreeMap<Token, Term>,
    /// Whether the node is transferring leadership because its disk is full.
    pub(super) transfers_for_space: bool,
    pub(super) log_length: LogLength,
    pub(super) memory: Memory,
}

/// An input to the driver.
pub(super) enum Input {
    Arrival(Arrival),
    Request { token: Token, operation: Operation, stream: Option<u64> },
    Partial(NodeId),
    Extension(Extension),
    Repair(RepairReport),
    Excuse(BTreeSet<NodeId>),
    Survey(Survey),
    Stop,
}

/// The state of a node before a turn.
pub(super) struct LogBeforeTurn {
    pub(super) last: LogId,
    /// The replica's capacity for new entries.
    pub(super) capacity: u64,
    /// The last index at which a quorum had the same state.
    pub(super) checked: Index,
    /// The possibly uncommitted entries, if a snapshot may be about to replace them.
    pub(super) tail: Vec<LogId>,
}

/// What the driver learns about the rest of the process.
pub(super) struct Facts {
    wall_ms: u64,
    process_memory: u64,
    cancelled: BTreeSet<Token>,
    workload: Workload,
    has_local_watchers: bool,
    snapshot_progress: (u64, Option<u64>),
    snapshot_bytes_written: Option<u64>,
}

impl Environment<SimStore> for Facts {
    fn wall_ms(&self) -> u64 {
        self.wall_ms
    }

    fn process_memory(&self) -> u64 {
        self.process_memory
    }

    fn is_cancelled(&self, token: Token) -> bool {
        self.cancelled.contains(&client_token(token))
    }

    fn has_watchers(&self, peer: NodeId) -> bool {
        self.workload.reports_watchers(peer)
    }

    fn has_local_watchers(&self) -> bool {
        self.has_local_watchers
    }

    fn snapshot_progress(&self) -> (u64, Option<u64>) {
        self.snapshot_progress
    }

    fn snapshot_bytes_written(&self) -> Option<u64> {
        self.snapshot_bytes_written
    }

    fn wants_vote(&self, contact: &Bytes) -> bool {
        contact::wants_vote(contact)
    }

    fn with_wants_vote(&self, contact: &Bytes, wants: bool) -> Bytes {
        contact::with_wants_vote(contact, wants)
    }
}

impl Process {
    pub(super) fn new(opened: Opened<SimStore>, scenario: &Scenario, life: Life) -> Self {
        let Opened { replica, wal, snapshots, lock, report: _ } = opened;
        // Every other process returns one result per turn.
        let result_bytes = if life.is_multiple_of(2) { 0 } else { usize::MAX };
        let peaks = format!("memory of {}, life {life}", replica.node().id());
        Self {
            driver: Driver::new(replica, Limits { result_bytes, ..scenario.driver_limits }),
            memory: Memory::new(Rng::stream(scenario.seed, &peaks)),
            wal,
            snapshots,
            _lock: lock,
            inbox: VecDeque::new(),
            cancelled: BTreeSet::new(),
            excused: BTreeSet::new(),
            consulted: BTreeSet::new(),
            writes: Vec::new(),
            writing: false,
            idle_periods: 0,
            space: Space::default(),
            known_space: Space::default(),
            snapshot_jobs: VecDeque::new(),
            finished_snapshot_jobs: 0,
            snapshot_backoff_until: 0,
            preparation: None,
            scrub: None,
            retried_at_us: 0,
            reads: BTreeMap::new(),
            transfers_for_space: false,
            log_length: LogLength::default(),
        }
    }

    pub(super) fn replica(&self) -> &Replica<SimStore> {
        self.driver.replica()
    }

    /// The node's state before it processes its pending inputs.
    pub(super) fn before(&self) -> LogBeforeTurn {
        let node = self.replica().node();
        let staged =
            self.inbox.iter().any(|input| matches!(input, Input::Arrival(Arrival::Snapshot(_))));
        let end = if staged { node.last().index } else { node.commit_index() };
        let tail = node.commit_index().next().0..=end.0;
        let tail = tail.filter_map(|index| node.id_at(Index(index))).collect();
        LogBeforeTurn {
            last: node.last(),
            capacity: self.replica().capacity(),
            checked: self.replica().checked(),
            tail,
        }
    }

    /// Whether the pending inputs include reads.
    pub(super) fn has_reads(&self) -> bool {
        self.inbox
            .iter()
            .any(|input| matches!(input, Input::Arrival(Arrival::Ask(_, Ask::Read(_)))))
    }

    /// The current facts.
    pub(super) fn facts(&mut self, now: Instant, wall_ms: u64, scenario: &Scenario) -> Facts {
        let finished = self.finished_snapshot_jobs;
        let is_building = self.snapshot_jobs.front().and_then(SnapshotJob::builds).is_some();
        Facts {
            wall_ms,
            process_memory: self.memory.used(now),
            snapshot_bytes_written: is_building.then_some(self.memory.snapshot_bytes),
            cancelled: self.cancelled.clone(),
            workload: scenario.workload,
            has_local_watchers: scenario.subscribers.contains(&self.replica().node().id().0),
            snapshot_progress: (finished, self.snapshot_jobs.front().map(|_| finished + 1)),
        }
    }

    /// Makes a node without a leader consult the nodes in its cluster file, as the server does. By
    /// default, the operator keeps that file in line with the `committed` membership.
    pub(super) fn update_consulted(
        &mut self,
        listed: Option<&BTreeSet<NodeId>>,
        committed: &Membership,
    ) {
        let node = self.replica().node();
        if node.leader().is_some() {
            return;
        }
        let consulted = if node.is_bootstrapping() {
            &node.membership().learners - &self.excused
        } else {
            listed.cloned().unwrap_or_else(|| committed.members())
        };
        if consulted != self.consulted {
            self.consulted.clone_from(&consulted);
            self.driver.consult(consulted);
        }
    }

    /// Passes all pending inputs to the driver.
    pub(super) fn drain_inbox(&mut self, now: Instant, facts: &Facts, scenario: &Scenario) {
        self.driver.wake(now, facts);
        for input in std::mem::take(&mut self.inbox) {
            match input {
                Input::Arrival(arrival) => self.on_arrival(now, arrival, facts, scenario),
                Input::Request { token, operation, stream } => {
                    let request = ClientRequest { stream, ..client_request(now, token, operation) };
                    self.driver.request(now, request, facts);
                }
                Input::Partial(from) => self.driver.receive_partial(now, from),
                Input::Extension(extension) => self.driver.receive_extension(now, extension),
                Input::Repair(report) => self.driver.on_repair_report(now, report),
                Input::Survey(survey) => self.driver.record_survey(now, &survey),
                Input::Excuse(nodes) => {
                    self.excused.clone_from(&nodes);
                    self.driver.excuse(nodes);
                }
                Input::Stop => self.driver.stop(now),
            }
        }
    }

    fn on_arrival(&mut self, now: Instant, arrival: Arrival, facts: &Facts, scenario: &Scenario) {
        match arrival {
            Arrival::Message(message) => self.driver.receive(now, message),
            Arrival::Persisted(seq) => self.driver.persisted(now, seq),
            Arrival::Space => {
                self.known_space = self.space;
                self.driver.set_space(now, self.space);
            }
            Arrival::Snapshot(done) => {
                self.log_length.on_done(&done);
                self.driver.snapshot_done(now, done);
            }
            Arrival::PeerDown(peer) => self.driver.peer_exited(now, peer),
            Arrival::Ask(token, ask) => {
                let node = self.driver.replica().node();
                if matches!(ask, Ask::Read(_)) && node.role() == RoleName::Leader {
                    self.reads.insert(token, node.term());
                }
                let operation =
                    operation(token, ask, self.replica().format_version(), scenario.has_names);
                self.driver.request(now, client_request(now, token, operation), facts);
            }
        }
    }

    /// Whether the replica knows that there is not enough space.
    pub(super) fn is_short_of_space(&self) -> bool {
        self.known_space != Space::Enough
    }
}
