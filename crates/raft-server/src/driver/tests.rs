//! Tests for the driver's sleeping and yielding, write backpressure, and PreVote redelivery.

use std::future::poll_fn;
use std::path::Path;
use std::pin::pin;

use bytes::Bytes;
use raft_api::cluster::ClusterSpec;
use raft_core::{Config, Heartbeat, Incarnation, LogId, Membership, Term, VoteRequest};
use raft_replica::{
    Consistency, Disk, KvStore, MemoryUse, Opened, Options, Outcome, RealDisk, RequestKind, Wal,
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::*;
use crate::handle::{ClientRequest, Handle, Operation, ReplyChannel, Write};

/// Creates node 1's driver with this initial membership. No other node is running.
fn isolated_driver(dir: &Path, bootstrap: Membership) -> Driver<KvStore> {
    with_log(dir, bootstrap).0
}

fn with_log(dir: &Path, bootstrap: Membership) -> (Driver<KvStore>, Wal) {
    let file = dir.join("cluster.yaml");
    std::fs::write(&file, "cluster: {name: test}\nnodes: [{id: 1, addr: '127.0.0.1:7001'}]\n")
        .unwrap();
    let config = ClusterSpec::load(&file).unwrap();
    let cluster = config.cluster_id();
    let me = NodeId(1);
    let clock = Clock::start();
    let options = Options {
        cluster,
        cluster_name: config.name.clone(),
        id: me,
        bootstrap,
        fresh_incarnation: Incarnation(1),
        core: Config::new(cluster, me, Incarnation(1)),
        segment_bytes: 1 << 20,
        snapshot_entries: 1000,
        snapshot_bytes: 1 << 20,
        session_ttl_ms: 1000,
        check_entries: 1000,
        distrust: std::collections::BTreeSet::new(),
        record: None,
    };
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let opened =
        raft_replica::open(&disk, &dir.join("data"), options, KvStore::default, clock.now());
    let Opened { replica, wal, .. } = opened.unwrap();
    let stages = Arc::new(WriteLatency::default());
    let (_, channels) = Handle::new(
        NodeView::from_node(replica.node()),
        1 << 20,
        &usize::MAX.into(),
        Arc::clone(&stages),
    );
    let (_, peers) = mpsc::channel(1);
    let (_, completions) = mpsc::channel(1);
    let (_, peer_exits) = mpsc::channel(1);
    let (_, health_queries) = mpsc::channel(1);
    let outputs = Outputs {
        peers: Peers::default(),
        jobs: Arc::new(Queue::new(1)),
        snapshots: Arc::new(Queue::new(1)),
        snapshot_steps: Arc::default(),
        budget: Arc::new(MemoryBudget::new(u64::MAX, u64::MAX)),
        address_book: Arc::new(SharedAddressBook::new(
            &config,
            &config.nodes[0],
            std::collections::BTreeMap::new(),
        )),
        identity: Arc::new(ClusterIdentity::for_new_process()),
        stages,
    };
    let driver = Driver::new(
        replica,
        Inbox { channels, peers, completions, peer_exits, health_queries },
        outputs,
        clock,
        Arc::default(),
        String::new(),
        CancellationToken::new(),
    );
    (driver, wal)
}

/// Some nodes have no deadline, because they must not start an election: a node waiting to be
/// added, and a learner without a leader. No event wakes their drivers.
#[tokio::test]
async fn a_driver_without_a_deadline_sleeps() {
    let learner = Membership { learners: [NodeId(1)].into(), ..Membership::of_voters([NodeId(2)]) };
    for (who, bootstrap) in [("newcomer", Membership::default()), ("learner", learner)] {
        let dir = tempfile::tempdir().unwrap();
        let mut driver = pin!(isolated_driver(dir.path(), bootstrap).run(CancellationToken::new()));
        let mut wakes = 0;
        let counted = poll_fn(|context| {
            wakes += 1;
            assert!(wakes < 50, "the driver of a {who} does not sleep");
            driver.as_mut().poll(context)
        });
        // Long enough for thousands of turns. A sleeping driver runs none, however long it takes.
        timeout(Duration::from_millis(300), counted).await.unwrap_err();
    }
}

/// A node with a backlog that did not read its sockets would miss heartbeats, however short its
/// turns are.
#[tokio::test]
async fn sockets_are_read_between_the_turns_of_a_backlog() {
    const TURNS: usize = 200;
    let dir = tempfile::tempdir().unwrap();
    let mut driver = isolated_driver(dir.path(), Membership::default());
    driver.replica.limit_results(0);
    let query = raft_kv::Query::Get { key: "key".into() }.encode();
    let mut last_response = None;
    for _ in 0..TURNS {
        let (reply_sender, response) = oneshot::channel();
        let read = Operation::query(query.clone(), Consistency::Stale);
        let (token, _) =
            driver.requests.admit(ClientRequest::new(read, ReplyChannel::Task(reply_sender)));
        driver.replica.query(driver.clock.now(), token, query.clone(), Consistency::Stale);
        last_response = Some(response);
    }
    // The driver's timer then expires as soon as it is set.
    tokio::time::sleep(Duration::from_millis(5)).await;
    let _running = JoinSet::from_iter([driver.run(CancellationToken::new())]);
    let (mut sender, mut receiver) = UnixStream::pair().unwrap();
    let mut messages = 0;
    while last_response.as_ref().is_some_and(oneshot::Receiver::is_empty) {
        sender.write_u8(1).await.unwrap();
        messages += receiver.read(&mut [0; 2]).await.unwrap();
    }
    assert!(messages > TURNS / 2, "{messages}");
}

/// The memory usage for a log of this size.
fn used(log: u64) -> MemoryUse {
    let mut used = MemoryUse::default();
    used.log = log;
    used
}

/// While the log is at capacity, the leader queues writes in order, and still accepts reads.
#[tokio::test]
async fn a_leader_delays_writes_while_the_log_is_at_capacity() {
    let dir = tempfile::tempdir().unwrap();
    let mut driver = isolated_driver(dir.path(), Membership::default());
    driver.view.leader = Some(driver.me);
    let budget = Arc::clone(&driver.outputs.budget);
    let write = |key: &'static [u8]| {
        let command = Bytes::from_static(key);
        Operation::write(RequestKind::Command { session: None, command }, Owner::ANONYMOUS)
    };
    let mut responses = Vec::new();
    let mut send = |driver: &mut Driver<KvStore>, operation| {
        let (reply_sender, response) = oneshot::channel();
        responses.push(response);
        driver.on_request(ClientRequest::new(operation, ReplyChannel::Task(reply_sender)));
    };
    let proposed = |driver: &Driver<KvStore>| -> Vec<Bytes> {
        let command = |(_, request): &(Owner, Request)| match &request.kind {
            RequestKind::Command { command, .. } => command.clone(),
            RequestKind::OpenSession => Bytes::new(),
        };
        driver.proposals.iter().map(command).collect()
    };

    budget.begin_job(true);
    budget.publish(&used(1 << 30), u64::MAX);
    driver.submit_delayed();
    send(&mut driver, write(b"a"));
    send(&mut driver, write(b"b"));
    let read = Operation::query(Bytes::new(), Consistency::Stale);
    send(&mut driver, read);
    assert!(proposed(&driver).is_empty());
    assert!(!driver.requests.is_empty(), "the replica has the read");

    budget.begin_job(false);
    send(&mut driver, write(b"c"));
    driver.submit_delayed();
    assert_eq!(proposed(&driver), ["a", "b", "c"]);
}

/// The WAL writer receives no more jobs, but the node still accepts requests.
#[tokio::test]
async fn a_leader_whose_disk_is_far_behind_delays_writes_and_serves_reads() {
    let dir = tempfile::tempdir().unwrap();
    let (mut driver, mut wal) = new_leader(dir.path());
    write_log(&mut driver, &mut wal);
    driver.turn();
    for _ in 0..BACKLOG_MAX {
        driver.watchdog.record_started(driver.clock.now(), u64::MAX);
    }
    let (sender, requests) = mpsc::channel(3);
    driver.inbox.channels.requests = requests;
    let query = raft_kv::Query::Get { key: "key".into() }.encode();
    let write = Write::new(RequestKind::OpenSession, Owner::ANONYMOUS);
    let send = |operation| {
        let (reply_sender, response) = oneshot::channel();
        sender.try_send(ClientRequest::new(operation, ReplyChannel::Task(reply_sender))).unwrap();
        response
    };
    let write = send(Write { delay_max: Duration::from_hours(1), ..write }.into());
    let mut read = send(Operation::query(query, Consistency::Stale));
    let mut upgrade = send(Operation::Upgrade);
    driver.drain_events();
    driver.turn();
    read.try_recv().unwrap().result.unwrap();
    let overloaded = RequestError::Replica(raft_replica::Refused::Overloaded);
    assert_eq!(upgrade.try_recv().unwrap().result, Err(overloaded));
    assert!(!driver.submit_delayed() && write.is_empty());
    driver.watchdog.record_finished(driver.clock.now(), u64::MAX);
    assert!(driver.submit_delayed());
}

/// A follower rejects a PreVote while it has a leader. If it then learns that the leader has
/// exited, it reconsiders a recent request.
#[tokio::test]
async fn a_follower_grants_a_pre_vote_when_its_leader_exits() {
    for (is_recent, expected) in [(true, &[false, true][..]), (false, &[false])] {
        let dir = tempfile::tempdir().unwrap();
        let mut driver = isolated_driver(dir.path(), Membership::of_voters([1, 2, 3].map(NodeId)));
        let cluster = ClusterSpec::load(&dir.path().join("cluster.yaml")).unwrap().cluster_id();
        let message = |from, term, body| Message {
            cluster,
            from: NodeId(from),
            incarnation: Incarnation(from),
            to: NodeId(1),
            term: Term(term),
            body,
        };
        let met = std::collections::BTreeMap::new();
        let heartbeat = Body::Heartbeat(Heartbeat { round: 1, commit: Index(0), met });
        let request = VoteRequest {
            last: LogId::ZERO,
            since: LogId::ZERO,
            yours: LogId::ZERO,
            handed_over: false,
        };
        driver.on_messages(vec![message(3, 1, heartbeat), message(2, 2, Body::PreVote(request))]);
        if is_recent {
            // The request stays recent, however slowly this test runs.
            driver.pre_vote.as_mut().unwrap().0 = Instant(u64::MAX);
        } else {
            tokio::time::sleep(PRE_VOTE_REPLAY_WINDOW).await;
        }
        driver.on_peer_exit(NodeId(3));
        let turn = driver.replica.take();
        let later = turn.persist.into_iter().flat_map(|persist| persist.then_send);
        let responses = turn.send.into_iter().chain(later).filter_map(|sent| match sent.body {
            Body::PreVoteReply(reply) => Some(reply.granted),
            _ => None,
        });
        assert_eq!(responses.collect::<Vec<_>>(), expected);
    }
}

/// After a restart, the commit index is that of the snapshot until the leader's first entry is
/// durable.
#[tokio::test]
async fn new_leader_is_not_ready_before_it_has_applied_its_log() {
    let dir = tempfile::tempdir().unwrap();
    for start in 1..=2 {
        let (mut driver, mut wal) = new_leader(dir.path());
        let (query, health) = oneshot::channel();
        driver.on_health_query(HealthQuery::State(query));
        let health = health.await.unwrap();
        assert!(health.status.applied < Index(start), "the leader's entry is not durable");
        assert!(Index(start) <= health.committed, "start {start}: {health:?}");
        write_log(&mut driver, &mut wal);
    }
}

/// After a restart, the leader's state is empty, and the key is only in its log. It delays a write
/// that may exceed the quota, and appends any other write immediately.
#[tokio::test]
async fn new_leader_applies_its_log_before_rejecting_a_write() {
    let dir = tempfile::tempdir().unwrap();
    for (quota, is_delayed) in [(u64::MAX, false), (1, true), (1 << 20, false)] {
        let (mut driver, mut wal) = new_leader(dir.path());
        driver.replica.set_quota(quota);
        let command = raft_kv::Command::Put { key: "key".into(), value: "x".into() }.encode();
        let write = RequestKind::Command { session: None, command };
        let write = Operation::write(write, Owner::ANONYMOUS);
        let (reply_sender, response) = oneshot::channel();
        driver.on_request(ClientRequest::new(write, ReplyChannel::Task(reply_sender)));
        let was_delayed = !driver.delayed.is_empty();
        while response.is_empty() {
            driver.submit_delayed();
            driver.turn();
            write_log(&mut driver, &mut wal);
        }
        let response = response.await.unwrap().result;
        assert!(matches!(response, Ok(Outcome::Applied { .. })), "quota {quota}: {response:?}");
        assert_eq!(was_delayed, is_delayed, "quota {quota}");
    }
}

/// Starts a single-node cluster. The node is leader, but the first entry of its term is not yet
/// durable.
fn new_leader(dir: &Path) -> (Driver<KvStore>, Wal) {
    let (mut driver, mut wal) = with_log(dir, Membership::of_voters([NodeId(1)]));
    while driver.view.leader.is_none() {
        write_log(&mut driver, &mut wal);
        driver.turn();
    }
    (driver, wal)
}

fn write_log(driver: &mut Driver<KvStore>, wal: &mut Wal) {
    let persists: Vec<_> = driver.pending_wal_jobs.drain(..).map(|(persist, _)| persist).collect();
    if !persists.is_empty() {
        driver.replica.persisted(driver.clock.now(), wal.run(persists).unwrap().seq);
    }
}
