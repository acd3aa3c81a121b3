//! A forwarder with a scripted event loop, for tests on a paused clock.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use raft_config::ClusterSpec;
use raft_core::{Incarnation, Membership, NodeId, RoleName};
use raft_etcd::WriteDeadline;
use raft_replica::Refused;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::Forwarder;
use crate::handle::{Handle, NodeView, QueuedRequest, RequestError, RequestResult};
use crate::identity::ClusterIdentity;
use crate::memory::budget::MemoryBudget;
use crate::service::backup::BackupSender;
use crate::service::lifecycle::Lifecycle;
use crate::service::{ForwardingLink, NodeInfo, ServiceContext, Services};
use crate::transport::address_book::SharedAddressBook;
use crate::transport::security::Security;

pub(crate) const SECOND: Duration = Duration::from_secs(1);

/// The node under test.
pub(crate) const LOCAL: Option<NodeId> = Some(NodeId(1));

/// A node that accepts connections, but never responds.
pub(crate) const SILENT: Option<NodeId> = Some(NodeId(2));

/// How long the event loop takes for a request, and its result.
pub(crate) type Reaction = (Duration, RequestResult);

/// A node with an election timeout of 1 s.
pub(crate) struct Fixture {
    pub(crate) forwarder: Arc<Forwarder>,
    /// Both ports of [`SILENT`].
    pub(crate) listener: TcpListener,
    view: watch::Sender<NodeView>,
    /// When the event loop received each request.
    requests: watch::Receiver<Vec<Duration>>,
    _event_loop: JoinSet<()>,
}

impl Fixture {
    /// The event loop repeats the script's last reaction. It never responds if the script is empty.
    /// Without a leader, it reports after three election timeouts that the node is cut off.
    pub(crate) fn new(leader: Option<NodeId>, script: &[Reaction]) -> Self {
        let view = NodeView::of_member(RoleName::Follower, leader);
        let (handle, channels) = Handle::new(view, 1 << 20, Arc::default());
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let context = ServiceContext { handle, node: Arc::new(node_info(&listener)) };
        let forwarder = Arc::new(Forwarder::new(context, 1 << 20, CancellationToken::new()));

        let (times, requests) = watch::channel(Vec::new());
        let mut event_loop = JoinSet::new();
        event_loop.spawn(drive(channels.requests, script.to_vec(), times));
        if leader.is_none() {
            event_loop.spawn(async move {
                sleep(3 * SECOND).await;
                channels.signals.view.send_modify(|view| view.is_behind = true);
            });
        }
        Self { forwarder, listener, view: channels.view, requests, _event_loop: event_loop }
    }

    pub(crate) async fn set_leader_after(&self, delay: Duration, leader: Option<NodeId>) {
        sleep(delay).await;
        self.view.send_modify(|view| view.leader = leader);
    }

    /// When the event loop received each request, in milliseconds since the start.
    pub(crate) fn request_times(&self) -> Vec<u128> {
        self.requests.borrow().iter().map(Duration::as_millis).collect()
    }
}

async fn drive(
    mut requests: mpsc::Receiver<QueuedRequest>,
    script: Vec<Reaction>,
    times: watch::Sender<Vec<Duration>>,
) {
    let started_at = Instant::now();
    let mut reactions = script.iter();
    while let Some(request) = requests.recv().await {
        times.send_modify(|times| times.push(started_at.elapsed()));
        let Some((delay, result)) = reactions.next().or(script.last()) else {
            return std::future::pending().await;
        };
        sleep(*delay).await;
        request.reply_channel.send_reply(result.clone());
    }
}

fn node_info(listener: &TcpListener) -> NodeInfo {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("cluster.yaml");
    let text = "cluster: {name: test}\nraft: {election_timeout: 1-2s}\n\
                nodes: [{id: 1, addr: '127.0.0.1:7001'}, {id: 2, addr: '127.0.0.1:7002'}]\n";
    std::fs::write(&file, text).unwrap();
    let mut config = ClusterSpec::load(&file).unwrap();
    for node in &mut config.nodes {
        node.peer = listener.local_addr().unwrap().to_string();
        node.client.clone_from(&node.peer);
    }
    let address_book = SharedAddressBook::new(&config, &config.nodes[0], BTreeMap::new());
    address_book.update_members(&Membership::of_voters([NodeId(1), NodeId(2)]));
    NodeInfo {
        id: NodeId(1),
        incarnation: Incarnation(1),
        priority: 0,
        identity: Arc::new(ClusterIdentity::for_new_process()),
        data_dir: dir.path().to_owned(),
        config,
        started: Instant::now(),
        stats: Arc::default(),
        counters: Arc::default(),
        stages: Arc::default(),
        requests: raft_rpc::RequestBudget::new(usize::MAX.into(), 0.into()),
        snapshot_worker: Arc::default(),
        closed_connections: crate::logging::throttle::LogThrottle::default(),
        budget: Arc::new(MemoryBudget::new(1 << 40, 1 << 40)),
        address_book: Arc::new(address_book),
        services: Services::WithKv,
        security: Security::default(),
        last_backup: crate::service::last_backup::LastBackup::default(),
        clients: crate::service::clients::Clients::default(),
        backups: BackupSender::new(CancellationToken::new()),
        lifecycle: Arc::new(Lifecycle::new(&CancellationToken::new())),
        forwarding: ForwardingLink::default(),
        set_aside: crate::service::set_aside::SetAsideCounter::default(),
        health_queries: mpsc::channel(1).0,
    }
}

pub(crate) fn rejects_after(seconds: u32, reason: Refused) -> Reaction {
    (seconds * SECOND, Err(RequestError::Replica(reason)))
}

/// The deadlines of a write whose client has set none.
pub(crate) fn default_deadline() -> WriteDeadline {
    WriteDeadline::from_request(&tonic::Request::new(()), SECOND)
}

pub(crate) fn deadline_in(seconds: u32) -> Instant {
    Instant::now() + seconds * SECOND
}

/// Returns a future's output, and how many milliseconds it took.
pub(crate) async fn timed<T>(future: impl Future<Output = T>) -> (T, u128) {
    let started_at = Instant::now();
    (Box::pin(future).await, started_at.elapsed().as_millis())
}
