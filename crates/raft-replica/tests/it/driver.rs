//! The driver's decisions on a single node. The simulator's drills check them in whole clusters.

use std::assert_matches;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft_core::{
    AppendReply, Body, Extension, ExtensionBody, Heartbeat, Incarnation, Index, Instant, LogId,
    Member, Membership, MembershipChange, Message, NodeId, Persist, Term, Token, VoteRequest,
};
use raft_kv::auth::{AuthChange, ChangeKind, Identity};
use raft_replica::driver::{
    ClientRequest, Driver, Effects, Environment, Limits, MemoryLimits, Operation, Rejection,
    STALL_THRESHOLD,
};
use raft_replica::{
    Consistency, Disk, DiskBudget, DiskShare, FORMAT_VERSION_MAX, KvStore, Opened, Options,
    Outcome, Owner, Refused, RequestKind, SessionHeader, StateMachine as _, Wal,
};

use crate::machine::options;
use crate::mem_disk::MemDisk;
use crate::support::{root, segment};

/// A process with unlimited memory.
#[derive(Default)]
struct Unlimited {
    /// The request whose client has stopped waiting.
    cancelled: Option<Token>,
    snapshot_bytes_written: Option<u64>,
}

impl Environment<KvStore> for Unlimited {
    fn wall_ms(&self) -> u64 {
        1
    }

    fn process_memory(&self) -> u64 {
        0
    }

    fn is_cancelled(&self, token: Token) -> bool {
        self.cancelled == Some(token)
    }

    fn has_local_watchers(&self) -> bool {
        false
    }

    fn has_watchers(&self, _peer: NodeId) -> bool {
        false
    }

    fn snapshot_progress(&self) -> (u64, Option<u64>) {
        (0, None)
    }

    fn snapshot_bytes_written(&self) -> Option<u64> {
        self.snapshot_bytes_written
    }

    fn wants_vote(&self, _: &Bytes) -> bool {
        false
    }

    fn with_wants_vote(&self, contact: &Bytes, _: bool) -> Bytes {
        contact.clone()
    }
}

/// Node 1, and the effects of its turns so far.
struct Node {
    driver: Driver<KvStore>,
    env: Unlimited,
    wal: Wal,
    now: Instant,
    last_token: u64,
    unsynced: Vec<Persist>,
    sent: Vec<Message>,
    priority_announcements: usize,
    submitted: Vec<Token>,
    results: BTreeMap<Token, Result<Outcome, Rejection>>,
    is_snapshot_urgent: bool,
}

impl Node {
    fn open(disk: &MemDisk, voters: u64) -> Self {
        let disk: Arc<dyn Disk> = Arc::new(disk.clone());
        let bootstrap = Membership::of_voters((1..=voters).map(NodeId));
        let mut options = Options { bootstrap, ..options() };
        options.core.priority = 1;
        let now = Instant(0);
        let Opened { replica, wal, .. } =
            raft_replica::open(&disk, root(), options, KvStore::default, now).unwrap();
        Self {
            driver: Driver::new(replica, Limits::default()),
            env: Unlimited::default(),
            wal,
            now,
            last_token: 0,
            unsynced: Vec::new(),
            sent: Vec::new(),
            priority_announcements: 0,
            submitted: Vec::new(),
            results: BTreeMap::new(),
            is_snapshot_urgent: false,
        }
    }

    /// Starts a single-node cluster. The first entry of the leader's term is not yet durable.
    fn new_leader(disk: &MemDisk) -> Self {
        let mut node = Self::open(disk, 1);
        node.run();
        while node.leader().is_none() {
            node.sync();
        }
        node
    }

    /// Starts one of three nodes, which follows node 3.
    fn follower() -> Self {
        let mut node = Self::open(&MemDisk::new(), 3);
        node.receive_heartbeat();
        node.sync();
        node
    }

    fn receive_heartbeat(&mut self) {
        let heartbeat = Heartbeat {
            round: 1,
            commit: Index(0),
            met: BTreeMap::new(),
            clearance: None,
            commit_term: None,
        };
        self.receive(3, 1, Body::Heartbeat(heartbeat));
    }

    fn run(&mut self) {
        self.driver.wake(self.now, &self.env);
        loop {
            self.driver.step(self.now, &self.env);
            let Effects { submitted, rejected, turn, memory, .. } =
                self.driver.take(self.now, &self.env);
            self.is_snapshot_urgent = memory.is_snapshot_urgent;
            self.submitted.extend(submitted);
            self.results.extend(rejected.into_iter().map(|(token, reason)| (token, Err(reason))));
            self.results
                .extend(turn.answers.into_iter().map(|answer| (answer.token, Ok(answer.outcome))));
            self.sent.extend(turn.send);
            let is_priority = |it: &&Extension| matches!(it.body, ExtensionBody::Priority(_));
            self.priority_announcements += turn.extensions.iter().filter(is_priority).count();
            self.unsynced.extend(turn.persist);
            if !self.driver.resume(self.now, &self.env) {
                return;
            }
        }
    }

    /// Lets time pass, and wakes the driver whenever it asks to.
    fn sleep(&mut self, duration: Duration) {
        let end = self.now.after(duration);
        while self.now < end && !self.driver.is_stopped(self.now) {
            self.now = self.driver.next_deadline(self.now).clamp(self.now, end);
            self.run();
        }
    }

    /// Lets time pass without waking the driver.
    fn pause(&mut self, duration: Duration) {
        self.driver.next_deadline(self.now);
        self.now = self.now.after(duration);
        self.run();
    }

    fn leader(&self) -> Option<NodeId> {
        self.driver.replica().node().leader()
    }

    fn sync(&mut self) {
        let durable = self.wal.run(std::mem::take(&mut self.unsynced)).unwrap();
        self.sent.extend(durable.then_send);
        self.driver.persisted(self.now, durable.seq);
        self.run();
    }

    fn request(&mut self, operation: Operation) -> Token {
        self.last_token += 1;
        let token = Token(self.last_token);
        let request = ClientRequest { token, operation, arrived_at: self.now, stream: None };
        self.driver.request(self.now, request, &self.env);
        self.run();
        token
    }

    /// Sends a request to a single voter, and completes its writes.
    fn commit(&mut self, operation: Operation) -> Result<Outcome, Rejection> {
        let token = self.request(operation);
        while !self.unsynced.is_empty() {
            self.sync();
        }
        self.results[&token].clone()
    }

    fn receive(&mut self, from: u64, term: u64, body: Body) {
        let message = Message {
            cluster: options().cluster,
            from: NodeId(from),
            incarnation: Incarnation(from),
            to: NodeId(1),
            term: Term(term),
            doubt: None,
            body,
        };
        self.driver.wake(self.now, &self.env);
        self.driver.receive(self.now, message);
        self.run();
    }
}

fn put() -> Operation {
    put_value("x")
}

fn put_value(value: impl Into<Bytes>) -> Operation {
    let command = raft_kv::Command::Put { key: "key".into(), value: value.into() }.encode();
    Operation::write(RequestKind::Command { session: None, command }, Owner::ANONYMOUS)
}

#[test]
fn a_leader_whose_disk_is_far_behind_delays_writes_and_serves_reads() {
    let mut node = Node::new_leader(&MemDisk::new());
    node.sync();
    while node.unsynced.len() < Limits::default().wal_backlog {
        node.request(put());
    }
    let write = node.request(put());
    let query = raft_kv::Query::Get { key: "key".into() }.encode();
    let read = node.request(Operation::query(query, Consistency::Stale));
    let upgrade = node.request(Operation::Upgrade { format_version: FORMAT_VERSION_MAX });
    assert_matches!(node.results[&read], Ok(Outcome::Read { .. }));
    assert_eq!(node.results[&upgrade], Err(Rejection::Refused(Refused::Overloaded)));
    assert!(!node.submitted.contains(&write) && !node.results.contains_key(&write));
    node.sync();
    assert!(node.submitted.contains(&write));
}

/// After a restart, the leader's state is empty, and the key is only in its log. It delays a write
/// that may exceed the quota, and appends any other write immediately.
#[test]
fn new_leader_applies_its_log_before_rejecting_a_write() {
    let disk = MemDisk::new();
    for (quota, is_delayed) in [(u64::MAX, false), (1, true), (1 << 20, false)] {
        let mut node = Node::new_leader(&disk);
        node.driver.set_memory_limits(MemoryLimits { quota, ..MemoryLimits::UNLIMITED });
        let write = node.request(put());
        assert_eq!(node.submitted.is_empty(), is_delayed, "quota {quota}");
        while !node.unsynced.is_empty() {
            node.sync();
        }
        let result = &node.results[&write];
        assert_matches!(result, Ok(Outcome::Applied { .. }), "quota {quota}: {result:?}");
    }
}

/// The state and the saved history together get a sixth of the available space.
#[test]
fn the_saved_history_fits_on_the_disk() {
    const MIB: u64 = 1 << 20;
    let mut node = Node::new_leader(&MemDisk::new());
    for _ in 0..10 {
        assert_matches!(node.commit(put_value(vec![0; 1 << 20])), Ok(Outcome::Applied { .. }));
    }
    let mut saved_with = |available| {
        let disk = DiskShare::crowded(DiskBudget::UNLIMITED, DiskBudget(available));
        node.driver.set_memory_limits(MemoryLimits { disk, ..MemoryLimits::UNLIMITED });
        node.run();
        node.driver.replica().machine().history().saved
    };
    assert!(saved_with(600 * MIB) >= 9 * MIB);
    assert!((3 * MIB..4 * MIB).contains(&saved_with(30 * MIB)));
}

/// A follower rejects a PreVote while it has a leader. If it then learns that the leader has
/// exited, it reconsiders a recent request.
#[test]
fn a_follower_grants_a_pre_vote_when_its_leader_exits() {
    for (age_ms, expected) in [(49, &[false, true][..]), (50, &[false])] {
        let mut node = Node::follower();
        let request = VoteRequest {
            last: LogId::ZERO,
            since: LogId::ZERO,
            yours: LogId::ZERO,
            handed_over: false,
        };
        node.receive(2, 2, Body::PreVote(request));
        node.sleep(Duration::from_millis(age_ms));
        node.driver.peer_exited(node.now, NodeId(3));
        node.run();
        let responses = node.sent.iter().filter_map(|sent| match &sent.body {
            Body::PreVoteReply(reply) => Some(reply.granted),
            _ => None,
        });
        assert_eq!(responses.collect::<Vec<_>>(), expected);
    }
}

#[test]
fn a_pause_does_not_count_towards_the_election_timeout() {
    let mut node = Node::follower();
    node.pause(Duration::from_hours(1));
    assert_eq!(node.leader(), Some(NodeId(3)));
    node.sleep(options().core.election_timeout);
    assert_eq!(node.leader(), None);
}

#[test]
fn a_pause_is_not_a_disk_stall() {
    let mut node = Node::new_leader(&MemDisk::new());
    node.pause(Duration::from_hours(1));
    assert!(node.driver.disk_wait() < STALL_THRESHOLD);
    node.sleep(STALL_THRESHOLD);
    assert!(STALL_THRESHOLD <= node.driver.disk_wait());
}

/// State machines use log time as a wall clock, so it must not fall behind.
#[test]
fn log_time_includes_pauses() {
    let mut node = Node::new_leader(&MemDisk::new());
    node.sync();
    let open = node.request(Operation::write(RequestKind::OpenSession, Owner::ANONYMOUS));
    node.sync();
    assert_matches!(node.results[&open], Ok(Outcome::SessionOpened { .. }));
    node.pause(Duration::from_millis(2 * options().session_ttl_ms));
    node.request(put());
    node.sync();
    assert_eq!(node.driver.status(node.now).sessions, 0);
}

/// A response with a later round would confirm reads that the follower knows nothing about.
#[test]
fn only_the_leaders_bytes_repeat_its_last_heartbeat() {
    for (from, is_kept) in [(3, true), (2, false)] {
        let mut node = Node::follower();
        node.sent.clear();
        for _ in 0..10 {
            node.sleep(Duration::from_millis(100));
            node.driver.receive_partial(node.now, NodeId(from));
            node.run();
        }
        let rounds = node.sent.iter().filter_map(|sent| match &sent.body {
            Body::HeartbeatReply(reply) => Some(reply.round),
            _ => None,
        });
        assert_eq!(rounds.collect::<Vec<_>>(), vec![1; if is_kept { 10 } else { 0 }]);
        assert_eq!(node.leader().is_some(), is_kept);
    }
}

/// The new member needs evicted entries, so its transfer cannot start until the snapshot is built.
#[test]
fn a_snapshot_is_urgent_while_a_new_member_waits_for_it() {
    let mut node = Node::new_leader(&MemDisk::new());
    for _ in 0..5 {
        node.commit(put()).unwrap();
    }
    node.sleep(Duration::from_secs(1));
    let leader = node.driver.replica().node();
    assert_ne!(leader.evicted_index(), Index(0));

    let mut target = leader.membership().clone();
    target.learners.insert(NodeId(2));
    target.records.insert(NodeId(2), Member::default());
    let change =
        MembershipChange { token: Token(0), target, from: None, force: false, replaced: None };
    node.commit(Operation::ChangeMembership(Box::new(change))).unwrap();
    node.env.snapshot_bytes_written = Some(1 << 20);
    node.run();
    assert!(!node.is_snapshot_urgent, "the new member has not responded yet");

    let probe = node.sent.iter().find_map(|message| match &message.body {
        Body::Append(append) => Some((message.term, append.prev)),
        _ => None,
    });
    let (term, rejected) = probe.unwrap();
    let conflict = AppendReply::Conflict { rejected, hint: LogId::default() };
    node.receive(2, term.0, Body::AppendReply(conflict));
    assert!(node.is_snapshot_urgent);

    node.env.snapshot_bytes_written = None;
    node.run();
    assert!(!node.is_snapshot_urgent, "the removal of an old snapshot is still throttled");
}

/// A repair writes a snapshot of the whole state, which takes seconds. Here it never finishes.
#[test]
fn a_shutdown_waits_for_a_slow_repair() {
    let disk = MemDisk::new();
    let mut node = Node::new_leader(&disk);
    node.sync();
    let mut bytes = disk.bytes(&segment(1));
    bytes[20] ^= 1;
    disk.set_bytes(&segment(1), bytes);
    let mut findings = Vec::new();
    node.wal.scrub().run(|| true, |corruption| findings.push(corruption));
    node.driver.on_repair_report(node.now, node.wal.repair(findings).unwrap().unwrap());

    node.driver.stop(node.now);
    node.driver.clients_drained();
    node.sleep(Duration::from_secs(19));
    assert!(!node.driver.is_stopped(node.now));
    node.sleep(Duration::from_secs(1));
    assert!(node.driver.is_stopped(node.now));
}

fn await_write(session: u64, client: &Owner) -> Operation {
    let session = SessionHeader { id: session, sequence: 1, first_outstanding: 1 };
    Operation::AwaitWrite { session, client: client.clone() }
}

/// A single node at the latest format version, and a session of `owner`.
fn leader_with_session(owner: &Owner) -> (Node, u64) {
    let mut node = Node::new_leader(&MemDisk::new());
    node.commit(put()).unwrap();
    node.commit(Operation::Upgrade { format_version: FORMAT_VERSION_MAX }).unwrap();
    let opened = node.commit(Operation::write(RequestKind::OpenSession, owner.clone()));
    let Ok(Outcome::SessionOpened { session, .. }) = opened else { panic!("{opened:?}") };
    (node, session)
}

fn first_write(session: u64, client: &Owner, command: Bytes) -> Operation {
    let session = Some(SessionHeader { id: session, sequence: 1, first_outstanding: 1 });
    Operation::write(RequestKind::Command { session, command }, client.clone())
}

#[test]
fn only_the_owner_of_a_session_gets_a_forwarded_result() {
    let [owner, intruder] = ["owner", "intruder"].map(|name| Owner::named(name.into()));
    let (mut node, session) = leader_with_session(&owner);
    let owners_request = node.request(await_write(session, &owner));
    let intruders_request = node.request(await_write(session, &intruder));
    let delete = raft_kv::Command::Delete { key: "key".into() }.encode();

    let rejected = node.commit(first_write(session, &intruder, delete.clone()));
    assert_eq!(rejected, Ok(Outcome::Refused(Refused::SessionUnknown)));
    assert!(!node.results.contains_key(&owners_request));
    let applied = node.commit(first_write(session, &owner, delete));
    assert_matches!(applied, Ok(Outcome::Applied { duplicate: false, .. }));
    assert_eq!(node.results[&owners_request], applied);
    assert!(!node.results.contains_key(&intruders_request));
}

#[test]
fn only_the_leader_acknowledges_a_permission_change() {
    let client = Owner::ANONYMOUS;
    let (mut node, session) = leader_with_session(&client);
    let forwarded = node.request(await_write(session, &client));
    let change = Identity::Node.change(&AuthChange::new(ChangeKind::AddRole, "role", ""));
    let applied = node.commit(first_write(session, &client, change));
    assert_matches!(applied, Ok(Outcome::Applied { .. }));
    assert!(!node.results.contains_key(&forwarded));
}

/// The leader may have rejected the write, so that it never arrives.
#[test]
fn a_forwarded_write_is_awaited_until_it_is_cancelled() {
    let mut node = Node::new_leader(&MemDisk::new());
    node.sync();
    let [cancelled, other] = [1, 2].map(|id| node.request(await_write(id, &Owner::ANONYMOUS)));
    node.env.cancelled = Some(cancelled);
    node.sleep(Duration::from_millis(200));
    assert_eq!(node.results[&cancelled], Ok(Outcome::Refused(Refused::OutcomeUnknown)));
    assert!(!node.results.contains_key(&other));
}

/// Otherwise it could regain leadership while it drains.
#[test]
fn a_stopping_node_withdraws_its_priority() {
    for is_stopping in [false, true] {
        let mut node = Node::follower();
        if is_stopping {
            node.driver.stop(node.now);
        }
        node.priority_announcements = 0;
        for _ in 0..10 {
            node.sleep(Duration::from_millis(50));
            node.receive_heartbeat();
        }
        assert_eq!(node.priority_announcements == 0, is_stopping);
    }
}
