//! Tests for the event loop's sleeping and yielding.

use std::future::poll_fn;
use std::path::Path;
use std::pin::pin;

use raft_config::ClusterSpec;
use raft_core::{Config, Incarnation, Membership};
use raft_replica::{Consistency, Disk, KvStore, Opened, Options, RealDisk, Wal};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::UnixStream;
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::*;
use crate::handle::{Handle, Operation, ReplyChannel, ReplyMessage};

/// Creates node 1's event loop with this initial membership. No other node is running.
fn isolated_node(dir: &Path, bootstrap: Membership) -> EventLoop<KvStore> {
    with_log(dir, bootstrap).0
}

fn with_log(dir: &Path, bootstrap: Membership) -> (EventLoop<KvStore>, Wal) {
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
        check_interval: Duration::from_secs(30),
        is_copy: false,
        memory_budget: u64::MAX,
        record: None,
    };
    let disk: Arc<dyn Disk> = Arc::new(RealDisk);
    let opened =
        raft_replica::open(&disk, &dir.join("data"), options, KvStore::default, clock.now());
    let Opened { replica, wal, .. } = opened.unwrap();
    let stages = Arc::new(WriteLatency::default());
    let (_, channels) =
        Handle::new(NodeView::from_node(replica.node()), 1 << 20, Arc::clone(&stages));
    let (_, peers) = mpsc::channel(1);
    let (_, completions) = mpsc::channel(1);
    let (_, peer_exits) = mpsc::channel(1);
    let (_, health_queries) = mpsc::channel(1);
    let outputs = Outputs {
        requests: Requests::default(),
        peers: Peers::default(),
        jobs: Arc::new(Queue::new(1)),
        snapshots: Arc::new(Queue::new(1)),
        snapshot_worker: Arc::default(),
        origin: Arc::new(OriginKeeper::new(None)),
        budget: Arc::new(MemoryBudget::new(u64::MAX, u64::MAX)),
        address_book: Arc::new(SharedAddressBook::new(
            &config,
            &config.nodes[0],
            std::collections::BTreeMap::new(),
        )),
        identity: Arc::new(ClusterIdentity::for_new_process()),
        stages,
    };
    let node = EventLoop::new(
        replica,
        Inbox { channels, peers, completions, peer_exits, health_queries },
        outputs,
        clock,
        Arc::default(),
        PathBuf::new(),
        CancellationToken::new(),
    );
    (node, wal)
}

/// Some nodes have no deadline, because they must not start an election: a node waiting to be
/// added, and a learner without a leader. No event wakes their event loops.
#[tokio::test]
async fn an_event_loop_without_a_deadline_sleeps() {
    let learner = Membership { learners: [NodeId(1)].into(), ..Membership::of_voters([NodeId(2)]) };
    for (who, bootstrap) in [("newcomer", Membership::default()), ("learner", learner)] {
        let dir = tempfile::tempdir().unwrap();
        let mut node = pin!(
            isolated_node(dir.path(), bootstrap)
                .run(CancellationToken::new(), CancellationToken::new())
        );
        let mut wakes = 0;
        let counted = poll_fn(|context| {
            wakes += 1;
            assert!(wakes < 50, "the event loop of a {who} does not sleep");
            node.as_mut().poll(context)
        });
        // Long enough for thousands of turns. A sleeping event loop runs none, however long it
        // takes.
        timeout(Duration::from_millis(300), counted).await.unwrap_err();
    }
}

/// A node with a backlog that did not read its sockets would miss heartbeats, however short its
/// turns are.
#[tokio::test]
async fn sockets_are_read_between_the_turns_of_a_backlog() {
    const TURNS: usize = 200;
    let dir = tempfile::tempdir().unwrap();
    let (mut node, mut wal) = new_leader(dir.path());
    write_log(&mut node, &mut wal);
    node.turn();
    // Without memory, each turn returns a single result.
    node.outputs.budget = Arc::new(MemoryBudget::new(0, u64::MAX));
    let responses: Vec<_> = (0..TURNS).map(|_| send(&mut node, stale_read())).collect();
    // The event loop's timer then expires as soon as it is set.
    tokio::time::sleep(Duration::from_millis(5)).await;
    let _running =
        JoinSet::from_iter([node.run(CancellationToken::new(), CancellationToken::new())]);
    let (mut sender, mut receiver) = UnixStream::pair().unwrap();
    let mut messages = 0;
    while responses.last().is_some_and(oneshot::Receiver::is_empty) {
        sender.write_u8(1).await.unwrap();
        messages += receiver.read(&mut [0; 2]).await.unwrap();
    }
    assert!(messages > TURNS / 2, "{messages}");
}

/// A node checks its leases ten times per second, even if it is idle.
#[tokio::test]
async fn bulk_work_yields_to_clients_but_not_to_internal_requests() {
    let dir = tempfile::tempdir().unwrap();
    let mut node = isolated_node(dir.path(), Membership::default());
    for is_internal in [true, false] {
        let started_at = StdInstant::now();
        let (sender, mut response) = oneshot::channel();
        let request = QueuedRequest::new(stale_read(), ReplyChannel::Task(sender));
        node.on_request(node.clock.now(), QueuedRequest { is_internal, ..request });
        node.turn();
        response.try_recv().unwrap();
        assert_eq!(node.outputs.snapshot_worker.pace.has_clients(started_at), !is_internal);
    }
}

fn send(node: &mut EventLoop<KvStore>, operation: Operation) -> oneshot::Receiver<ReplyMessage> {
    let (sender, response) = oneshot::channel();
    node.on_request(node.clock.now(), QueuedRequest::new(operation, ReplyChannel::Task(sender)));
    response
}

fn stale_read() -> Operation {
    Operation::query(raft_kv::Query::Get { key: "key".into() }.encode(), Consistency::Stale)
}

/// After a restart, the commit index is that of the snapshot until the leader's first entry is
/// durable.
#[tokio::test]
async fn new_leader_is_not_ready_before_it_has_applied_its_log() {
    let dir = tempfile::tempdir().unwrap();
    for start in 1..=2 {
        let (mut node, mut wal) = new_leader(dir.path());
        let (query, health) = oneshot::channel();
        node.on_health_query(node.clock.now(), HealthQuery::State(query));
        let health = health.await.unwrap();
        assert!(health.status.applied < Index(start), "the leader's entry is not durable");
        assert!(!health.serving.is_ready(), "start {start}: {health:?}");
        write_log(&mut node, &mut wal);
    }
}

/// Starts a single-node cluster. The node is leader, but the first entry of its term is not yet
/// durable.
fn new_leader(dir: &Path) -> (EventLoop<KvStore>, Wal) {
    let (mut node, mut wal) = with_log(dir, Membership::of_voters([NodeId(1)]));
    while node.view.leader.is_none() {
        write_log(&mut node, &mut wal);
        node.turn();
    }
    (node, wal)
}

fn write_log(node: &mut EventLoop<KvStore>, wal: &mut Wal) {
    let persists: Vec<_> = node.pending_wal_jobs.drain(..).map(|(persist, _)| persist).collect();
    if !persists.is_empty() {
        node.driver.persisted(node.clock.now(), wal.run(persists).unwrap().seq);
    }
}
