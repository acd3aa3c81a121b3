//! Three replicas on a single thread, with in-memory disks and instant message delivery.

use std::assert_matches;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft_core::{
    Config, Extension, Incarnation, Instant, Membership, Message, NodeId, Persist, RoleName, Token,
};
use raft_replica::{
    Consistency, Disk, DiskError, Image, Invalid, Opened, Options, Outcome, Owner, RepairEvent,
    Replica, Request, RequestKind, SnapshotJob, SnapshotStore, StateMachine, Turn, Wal, open,
};

use crate::machine::{SUPPORTED_VERSION, options};
use crate::mem_disk::MemDisk;
use crate::support::root;

/// Counts its commands. A broken counter counts the command "break" twice.
#[derive(Clone, Debug)]
pub(crate) struct Counter {
    pub(crate) count: u64,
    pub(crate) is_broken: bool,
}

impl StateMachine for Counter {
    type Image = Self;

    fn apply(&mut self, command: &Bytes) -> Bytes {
        self.count += 1 + u64::from(self.is_broken && command == "break");
        Bytes::copy_from_slice(&self.count.to_le_bytes())
    }

    fn version(&self) -> u32 {
        SUPPORTED_VERSION.get()
    }

    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        if command == b"invalid" { Err(Invalid::new("not a command")) } else { Ok(()) }
    }

    fn query(&self, _: &[u8]) -> Result<Bytes, Invalid> {
        Ok(Bytes::copy_from_slice(&self.count.to_le_bytes()))
    }

    fn image(&self) -> Self {
        self.clone()
    }

    fn restore(source: &mut dyn Read) -> io::Result<Self> {
        let mut count = [0; 8];
        source.read_exact(&mut count)?;
        Ok(Self { count: u64::from_le_bytes(count), is_broken: false })
    }

    fn len(&self) -> u64 {
        1
    }
}

impl Image for Counter {
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()> {
        sink.write_all(&self.count.to_le_bytes())
    }
}

/// A running node.
pub(crate) struct Process {
    pub(crate) replica: Replica<Counter>,
    pub(crate) wal: Wal,
    snapshots: SnapshotStore,
    /// How many of the latest WAL writes stay unsynced, and those writes.
    pub(crate) syncs_behind: usize,
    unsynced: VecDeque<Persist>,
    /// Whether snapshot jobs are held back, and those jobs.
    pub(crate) holds_jobs: bool,
    jobs: VecDeque<SnapshotJob<Counter>>,
    pub(crate) repair_events: Vec<RepairEvent>,
}

/// Three nodes and the network between them.
pub(crate) struct Cluster {
    pub(crate) disks: BTreeMap<NodeId, MemDisk>,
    pub(crate) processes: BTreeMap<NodeId, Process>,
    pub(crate) broken: BTreeSet<NodeId>,
    /// The nodes that are told at startup that their directory is a copy.
    pub(crate) copies: BTreeSet<NodeId>,
    pub(crate) snapshot_entries: u64,
    pub(crate) segment_bytes: u64,
    pub(crate) now: Instant,
    tokens: u64,
    pub(crate) answers: BTreeMap<Token, Outcome>,
}

impl Cluster {
    /// Creates a cluster. The nodes in `broken` count wrongly.
    pub(crate) fn new(broken: &[u64]) -> Self {
        let mut cluster = Self {
            disks: (1..=3).map(|id| (NodeId(id), MemDisk::new())).collect(),
            processes: BTreeMap::new(),
            broken: broken.iter().copied().map(NodeId).collect(),
            copies: BTreeSet::new(),
            snapshot_entries: 1_000,
            segment_bytes: options().segment_bytes,
            now: Instant(0),
            tokens: 0,
            answers: BTreeMap::new(),
        };
        for id in 1..=3 {
            cluster.start(id);
        }
        cluster
    }

    pub(crate) fn start(&mut self, id: u64) {
        self.start_as(NodeId(id), Incarnation(id), &[1, 2, 3]);
    }

    /// Starts a node with a new disk and these initial members.
    pub(crate) fn start_empty(&mut self, id: u64, members: &[u64]) {
        self.disks.insert(NodeId(id), MemDisk::new());
        self.start_as(NodeId(id), Incarnation(self.now.0 + 10 + id), members);
    }

    fn start_as(&mut self, id: NodeId, incarnation: Incarnation, members: &[u64]) {
        let base = options();
        let options = Options {
            id,
            bootstrap: Membership::of_voters(members.iter().copied().map(NodeId)),
            fresh_incarnation: incarnation,
            core: Config {
                trailing_entries: 2,
                seed: id.0,
                ..Config::new(base.cluster, id, incarnation)
            },
            is_copy: self.copies.contains(&id),
            memory_budget: u64::MAX,
            snapshot_entries: self.snapshot_entries,
            segment_bytes: self.segment_bytes,
            ..base
        };
        let disk: Arc<dyn Disk> = Arc::new(self.disks[&id].clone());
        let is_broken = self.broken.contains(&id);
        let empty = || Counter { count: 0, is_broken };
        let Opened { replica, wal, snapshots, .. } =
            open(&disk, root(), options, empty, self.now).unwrap();
        let process = Process {
            replica,
            wal,
            snapshots,
            syncs_behind: 0,
            unsynced: VecDeque::new(),
            holds_jobs: false,
            jobs: VecDeque::new(),
            repair_events: Vec::new(),
        };
        self.processes.insert(id, process);
    }

    /// Stops the process. Its disk does not change.
    pub(crate) fn stop(&mut self, id: u64) {
        self.processes.remove(&NodeId(id));
    }

    pub(crate) fn replica(&self, id: u64) -> &Replica<Counter> {
        &self.processes[&NodeId(id)].replica
    }

    /// Runs all processes until they have no more work. The time does not advance.
    pub(crate) fn settle(&mut self) {
        let mut messages = VecDeque::new();
        let mut extensions = Vec::new();
        loop {
            let mut idle = true;
            for process in self.processes.values_mut() {
                idle &= process.turn(self.now, &mut messages, &mut extensions, &mut self.answers);
            }
            while let Some(message) = messages.pop_front() {
                let Message { to, .. } = message;
                if let Some(process) = self.processes.get_mut(&to) {
                    process.replica.receive(self.now, message);
                }
                idle = false;
            }
            for extension in extensions.drain(..) {
                if let Some(process) = self.processes.get_mut(&extension.to) {
                    process.replica.receive_extension(extension);
                }
                idle = false;
            }
            if idle {
                return;
            }
        }
    }

    /// Advances the time until a node leads and all other running nodes follow it. Returns the
    /// leader.
    pub(crate) fn leader(&mut self) -> u64 {
        for _ in 0..1_000 {
            self.settle();
            let alive = || self.processes.values().filter(|one| one.replica.halt().is_none());
            let mut leaders: Vec<_> = alive().map(|one| one.replica.node().leader()).collect();
            leaders.dedup();
            if let [Some(leader)] = leaders[..]
                && self.replica(leader.0).node().role() == RoleName::Leader
            {
                return leader.0;
            }
            self.now = self.now.after(Duration::from_millis(10));
        }
        panic!("no leader was elected");
    }

    /// Makes this node the leader.
    pub(crate) fn elect(&mut self, id: u64) {
        let leader = self.leader();
        if leader != id {
            let now = self.now;
            let process = self.processes.get_mut(&NodeId(leader)).unwrap();
            process.replica.transfer(now, Token(0), Some(NodeId(id)));
        }
        assert_eq!(self.leader(), id);
    }

    /// Advances the time.
    pub(crate) fn pass(&mut self, duration: Duration) {
        let end = self.now.after(duration);
        while self.now < end {
            self.now = self.now.after(Duration::from_millis(10));
            self.settle();
        }
    }

    /// Writes a command and waits for all nodes to apply it. Returns `None` if the leader does not
    /// respond.
    pub(crate) fn write(&mut self, leader: u64, command: &'static str) -> Option<Outcome> {
        self.tokens += 1;
        let token = Token(self.tokens);
        let command = Bytes::from_static(command.as_bytes());
        let kind = RequestKind::Command { session: None, command };
        let now = self.now;
        let process = self.processes.get_mut(&NodeId(leader)).unwrap();
        process.replica.propose(now, 1_000, vec![(Owner::ANONYMOUS, Request { token, kind })]);
        self.settle();
        // The leader's next message carries the new commit index.
        self.now = self.now.after(Duration::from_millis(50));
        self.settle();
        self.answers.remove(&token)
    }

    /// Starts a linearizable read. Its outcome appears in `answers`.
    pub(crate) fn read(&mut self, id: u64) -> Token {
        self.tokens += 1;
        let token = Token(self.tokens);
        let process = self.processes.get_mut(&NodeId(id)).unwrap();
        process.replica.query(self.now, token, Bytes::new(), Consistency::Linearizable);
        token
    }

    pub(crate) fn write_all(&mut self, leader: u64, count: u64) {
        for _ in 0..count {
            let outcome = self.write(leader, "count");
            assert_matches!(outcome, Some(Outcome::Applied { .. }));
        }
    }

    /// The nodes that have stopped because of a divergence.
    pub(crate) fn diverged(&self) -> Vec<u64> {
        let diverged = self.processes.iter().filter(|(_, one)| one.replica.halt().is_some());
        diverged.map(|(id, _)| id.0).collect()
    }
}

impl Process {
    /// Runs the next job on snapshot files. Returns whether there was one.
    pub(crate) fn run_job(&mut self, now: Instant) -> bool {
        let Some(job) = self.jobs.pop_front() else { return false };
        let done = self.snapshots.run(job).unwrap();
        self.replica.snapshot_done(now, done);
        true
    }

    /// Scrubs the files, and does the WAL writer's part of any repair. Returns the reported outcome
    /// of replacing `IDENTITY`.
    pub(crate) fn scrub(&mut self, now: Instant) -> Option<Result<(), DiskError>> {
        let mut findings = Vec::new();
        self.wal.scrub().run(|| true, |corruption| findings.push(corruption));
        let mut identity = None;
        if let Some(mut report) = self.wal.repair(findings).unwrap() {
            identity = report.identity.take();
            self.replica.on_repair_report(now, report);
        }
        if let Some(job) = self.wal.prepare() {
            self.wal.prepared(job.run().unwrap());
        }
        identity
    }

    /// Runs a turn. Returns whether there was nothing to do.
    fn turn(
        &mut self,
        now: Instant,
        messages: &mut VecDeque<Message>,
        extensions: &mut Vec<Extension>,
        answers: &mut BTreeMap<Token, Outcome>,
    ) -> bool {
        if self.replica.next_deadline() <= now {
            self.replica.tick(now);
        }
        let turn = self.replica.take();
        extensions.extend(turn.extensions);
        let Turn { send, persist, answers: new_answers, snapshots, repair_events, .. } = turn;
        self.repair_events.extend(repair_events);
        let mut idle = send.is_empty() && persist.is_none() && snapshots.is_empty();
        messages.extend(send);
        self.unsynced.extend(persist);
        while self.syncs_behind < self.unsynced.len() {
            let persist = self.unsynced.pop_front().unwrap();
            let durable = self.wal.run(vec![persist]).unwrap();
            messages.extend(durable.then_send);
            self.replica.persisted(now, durable.seq);
        }
        self.jobs.extend(snapshots);
        while !self.holds_jobs && self.run_job(now) {
            idle = false;
        }
        for response in new_answers {
            assert!(response.token.0 < 1_000, "internal proposals get no response");
            answers.insert(response.token, response.outcome);
        }
        idle
    }
}
