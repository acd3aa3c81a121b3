//! Starts and stops a node's threads and tasks, once its data directory is open.

use std::any::Any;
use std::collections::BTreeSet;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use raft_config::NodeConfig;
use raft_core::NodeId;
use raft_etcd::Backend;
use raft_replica::disk::DirLock;
use raft_replica::{Opened, StateMachine, take_unfinished_entry};
use raft_rpc::server::with_batched_wakeups;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::ServerBuilder;
use super::disk_threads::{DiskThreads, Queues};
use super::preflight::{is_on_loopback, token_key};
use crate::error::ServerError;
use crate::event_loop::{Counters, EventLoop, HistoryLoss, Inbox, Outputs, Requests};
use crate::handle::{Handle, NodeView};
use crate::latency::WriteLatency;
use crate::logging::throttle::LogThrottle;
use crate::memory::budget::MemoryBudget;
use crate::monitor::http::HealthQueue;
use crate::monitor::metrics::Instruments;
use crate::process::clock::Clock;
use crate::service::backup::BackupSender;
use crate::service::lifecycle::Lifecycle;
use crate::service::overload::request_budget;
use crate::service::pages::PageQueries;
use crate::service::routes::{self, ClientServices};
use crate::service::set_aside::SetAsideCounter;
use crate::service::{ForwardingLink, NodeInfo, ServiceContext, Services};
use crate::storage::origin::OriginKeeper;
use crate::transport::accept::LimitedPort;
use crate::transport::address_book::SharedAddressBook;
use crate::transport::inbound::PeerInput;
use crate::transport::{LocalNode, Network, Peers, frame_bytes_max};

/// The capacity of the peer message channel, in batches. If it is full, the streams wait.
const PEER_BATCHES_MAX: usize = 1024;

/// The capacity of the peer exit channel. If it is full, the report is dropped.
const PEER_EXITS_MAX: usize = 64;

/// How long the event loop keeps serving reads after the clients were told to disconnect.
const DRAIN_TIMEOUT: Duration = Duration::from_millis(500);

/// The timeouts for closing connections and flushing the WAL after the event loop exits. Even with
/// a stalled disk, the node stops within 5 s.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(200);
pub(super) const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

/// How long shutdown may spend deleting the keys of clients waiting for an etcd lock, in election
/// timeouts. This is long enough to replace a hung leader.
const WITHDRAWAL_TIMEOUTS: u32 = 4;

/// The ports and their connection limits.
pub(super) struct OpenPorts {
    pub(super) peers: LimitedPort,
    pub(super) clients: LimitedPort,
}

/// A node that has read its data directory, but is not running yet.
pub(super) struct OpenedNode<S: StateMachine> {
    pub(super) node: NodeConfig,
    pub(super) me: LocalNode,
    pub(super) opened: Opened<S>,
    pub(super) budget: Arc<MemoryBudget>,
    pub(super) clock: Clock,
}

/// Publishes the event loop's initial state, and returns its task. The arguments are those of
/// [`EventLoop::run`].
type StartEventLoop =
    Box<dyn FnOnce(CancellationToken, CancellationToken) -> BoxFuture<'static, ()> + Send>;

/// A started node. The state machine type is erased, so that the services and the network are
/// compiled once in this crate, not monomorphised in every binary.
pub(super) struct Running {
    pub(super) context: ServiceContext,
    network: Network,
    peers: Peers,
    start_event_loop: StartEventLoop,
    /// The event loop stops these services when the node no longer serves clients.
    services: ClientServices,
    /// Dropping this value closes the queues of the disk threads.
    queues: Box<dyn Send>,
    /// See [`DiskThreads::returned_lock`].
    returned_lock: oneshot::Receiver<Box<dyn DirLock>>,
}

impl Running {
    /// Starts the disk threads and wires up the components. The event loop and the network start
    /// running in [`Running::until_stopped`].
    pub(super) fn start<S: StateMachine>(
        options: &ServerBuilder,
        OpenedNode { node, me, opened, budget, clock }: OpenedNode<S>,
        lifecycle: Arc<Lifecycle>,
        health_queries: HealthQueue,
    ) -> Result<Self, ServerError> {
        let config = &options.config;
        let stop_serving = CancellationToken::new();
        let Opened { mut replica, wal, snapshots, report: _, lock } = opened;

        // The network.
        let address_book = Arc::new(SharedAddressBook::new(config, &node, options.dial.clone()));
        let peers = Peers::default();
        let command_bytes_max =
            usize::try_from(config.raft.command_bytes_max).unwrap_or(usize::MAX);
        let identity = Arc::clone(&me.identity);
        let incarnation = me.incarnation;
        let security = me.security.clone();
        let (network, batches, peer_exits) =
            create_network(me, &node, &address_book, &peers, command_bytes_max);

        // The disk threads and the event loop's channels.
        replica.set_random(rand::random);
        let stages = Arc::new(WriteLatency::default());
        let disk =
            DiskThreads::start(wal, lock, snapshots, &stages, Arc::clone(&budget), options, &node)?;
        let view = NodeView::from_node(replica.node());
        let (handle, channels) = Handle::new(view, command_bytes_max, Arc::clone(&stages));
        let inbox = Inbox {
            channels,
            peers: batches,
            completions: disk.completions,
            peer_exits,
            health_queries: health_queries.receiver,
        };
        let counters = Arc::new(Counters::default());
        let data_dir = node.data_dir.clone();

        // The services.
        let info = NodeInfo {
            counters: Arc::clone(&counters),
            address_book,
            id: node.id,
            incarnation,
            priority: node.priority,
            identity,
            last_backup: crate::service::last_backup::LastBackup::load(&node.data_dir),
            clients: crate::service::clients::Clients::default(),
            data_dir: node.data_dir,
            config: config.clone(),
            started: Instant::now(),
            stats: disk.stats,
            snapshot_worker: disk.snapshot_worker,
            stages,
            requests: request_budget(&budget, config),
            closed_connections: LogThrottle::default(),
            budget,
            services: Services::for_state_machine::<S>(),
            security,
            backups: BackupSender::new(stop_serving.clone()),
            lifecycle,
            forwarding: ForwardingLink::default(),
            set_aside: SetAsideCounter::default(),
            health_queries: health_queries.sender,
        };
        let outputs = outputs(&info, &peers, &disk.queues, disk.origin);
        let context = ServiceContext { handle, node: Arc::new(info) };
        let services = ClientServices::start(&context, token_key(config)?, stop_serving.clone())
            .map_err(ServerError::Thread)?;
        let event_loop =
            EventLoop::new(replica, inbox, outputs, clock, counters, data_dir, stop_serving)
                .with_electorate(listed_nodes(options), is_on_loopback(config))
                .with_history_warning(history_loss(options));
        Ok(Self {
            services,
            context,
            network,
            peers,
            start_event_loop: box_event_loop(event_loop),
            queues: Box::new(disk.queues),
            returned_lock: disk.returned_lock,
        })
    }

    /// Returns the parts of the node that monitoring reads.
    pub(super) fn instruments(&self, ports: &OpenPorts) -> Instruments {
        Instruments {
            context: self.context.clone(),
            etcd: self.services.etcd.clone(),
            inbound: self.network.inbound.counters(),
            ports: [
                ("client", Arc::clone(&ports.clients.limit)),
                ("peer", Arc::clone(&ports.peers.limit)),
            ],
        }
    }

    /// Serves until `stop` is cancelled or the event loop panics. The shutdown order is: lock
    /// waiters, the event loop, the WAL, client connections, peer connections. Peers come last,
    /// because pending writes still need their acknowledgements.
    pub(super) fn until_stopped(
        self,
        ports: OpenPorts,
        pages: PageQueries,
        stop: CancellationToken,
    ) -> BoxFuture<'static, Result<(), ServerError>> {
        // Box the future so that it is compiled once here, not in every crate that polls it.
        Box::pin(self.serve(ports, pages, stop))
    }

    async fn serve(
        self,
        ports: OpenPorts,
        pages: PageQueries,
        stop: CancellationToken,
    ) -> Result<(), ServerError> {
        let event_loop_stop = CancellationToken::new();
        let drained = CancellationToken::new();
        let event_loop_task = (self.start_event_loop)(event_loop_stop.clone(), drained.clone());
        let node = self.context.node.id;
        let command_bytes_max = self.context.handle.command_bytes_max();
        let Network { inbound, dialing, copies } = self.network;
        let counters = inbound.counters();
        let mut clients = JoinSet::new();
        let security = self.context.node.security.clone();
        let budget = Arc::clone(&self.context.node.budget);
        let threads = Arc::clone(&ports.clients.threads);
        let withdrawal_timeout = WITHDRAWAL_TIMEOUTS * self.context.election_timeout();
        let withdrawn = withdraw_after(stop, self.services.etcd.clone(), withdrawal_timeout);
        let etcd = self.services.etcd.clone();
        clients.spawn(serve_clients(self.services, ports.clients, pages, drained));

        let mut network = JoinSet::new();
        network.spawn(security.watch_files());
        let frame_bytes_max = frame_bytes_max(command_bytes_max);
        network.spawn(routes::serve_peers(
            self.context,
            etcd,
            inbound,
            ports.peers,
            frame_bytes_max,
        ));
        network.spawn(dialing.run());
        network.spawn(copies.run());
        network.spawn(Arc::clone(&budget).watch_limit(node));
        network.spawn(async move {
            tokio::join!(budget.gauge.watch_releases(), budget.run_scavenger());
        });

        network.spawn(withdrawn.map(move |()| event_loop_stop.cancel()));
        let mut event_loop = JoinSet::new();
        event_loop.spawn(catch_panic(with_batched_wakeups(event_loop_task)));

        // The task is cancelled only if the runtime is shutting down.
        let result = event_loop.join_next().await.and_then(Result::ok).unwrap_or(Ok(()));

        // The WAL writer drains its jobs and exits when its queue is closed.
        drop(self.queues);
        let lock = timeout(FLUSH_TIMEOUT, self.returned_lock).await;
        if lock.is_err() {
            tracing::warn!(%node, "exiting before the disk has finished the last writes. They were not acknowledged");
        }

        // Let the connections flush their last responses.
        drop(timeout(CLOSE_TIMEOUT, clients.join_next()).await);
        clients.shutdown().await;
        drop(threads);
        network.shutdown().await;
        drop(lock);
        tracing::debug!(
            %node,
            dropped = self.peers.dropped(),
            refused = counters.refused(),
            unreadable = counters.unreadable(),
            "undelivered messages"
        );
        result
    }
}

/// Serves the client port. On shutdown, cancels `drained` once the connections have closed, or
/// after [`DRAIN_TIMEOUT`].
async fn serve_clients(
    services: ClientServices,
    port: LimitedPort,
    pages: PageQueries,
    drained: CancellationToken,
) {
    let timed_out = services.stop.clone().cancelled_owned().then(|()| sleep(DRAIN_TIMEOUT));
    let mut serving = Box::pin(routes::serve_clients(services, port, pages));
    tokio::select! {
        () = &mut serving => drained.cancel(),
        () = timed_out => {
            drained.cancel();
            serving.await;
        }
    }
}

fn outputs<S: StateMachine>(
    node: &NodeInfo,
    peers: &Peers,
    queues: &Queues<S>,
    origin: Arc<OriginKeeper>,
) -> Outputs<S> {
    Outputs {
        requests: Requests::default(),
        peers: peers.clone(),
        jobs: Arc::clone(&queues.log),
        snapshots: Arc::clone(&queues.snapshots),
        snapshot_worker: Arc::clone(&node.snapshot_worker),
        budget: Arc::clone(&node.budget),
        address_book: Arc::clone(&node.address_book),
        identity: Arc::clone(&node.identity),
        stages: Arc::clone(&node.stages),
        origin,
    }
}

fn box_event_loop<S: StateMachine>(event_loop: EventLoop<S>) -> StartEventLoop {
    Box::new(move |stop, drained| {
        event_loop.publish_initial_state();
        Box::pin(event_loop.run(stop, drained))
    })
}

/// Creates the network. Also returns the event loop's receivers for messages from peers, and for
/// peers whose processes have exited.
fn create_network(
    me: LocalNode,
    node: &NodeConfig,
    address_book: &Arc<SharedAddressBook>,
    peers: &Peers,
    command_bytes_max: usize,
) -> (Network, mpsc::Receiver<PeerInput>, mpsc::Receiver<NodeId>) {
    let (exit_sender, peer_exits) = mpsc::channel(PEER_EXITS_MAX);
    let (batch_sender, batches) = mpsc::channel(PEER_BATCHES_MAX);
    let network = Network::new(
        me,
        node.contact(),
        Arc::clone(address_book),
        peers.clone(),
        frame_bytes_max(command_bytes_max),
        batch_sender,
        exit_sender,
    );
    (network, batches, peer_exits)
}

/// Waits for shutdown, then deletes lock waiters' keys, which would otherwise block their locks.
async fn withdraw_after(stop: CancellationToken, etcd: Option<Backend>, duration: Duration) {
    stop.cancelled().await;
    if let Some(etcd) = etcd
        && timeout(duration, etcd.withdraw_from_locks()).await.is_err()
    {
        tracing::warn!(
            "could not delete lock waiters' keys: they will remain until their leases expire"
        );
    }
}

/// Runs the event loop and converts a panic into an error, for applications that do not abort on
/// panic. The event loop is then dropped, so its state is never used again.
async fn catch_panic(event_loop: impl Future<Output = ()>) -> Result<(), ServerError> {
    AssertUnwindSafe(event_loop).catch_unwind().await.map_err(|payload| panic_error(&*payload))
}

pub(crate) fn panic_error(payload: &dyn Any) -> ServerError {
    let message = panic_message(payload).to_owned();
    ServerError::Panic { entry: take_unfinished_entry(), message }
}

pub(crate) fn panic_message(payload: &dyn Any) -> &str {
    let text = payload.downcast_ref::<String>().map(String::as_str);
    text.or(payload.downcast_ref::<&str>().copied()).unwrap_or("no message")
}

/// The nodes in the cluster file. `None` with etcd's flags, which list only the initial members.
fn listed_nodes(options: &ServerBuilder) -> Option<BTreeSet<NodeId>> {
    options.etcd_flags.is_none().then(|| options.config.nodes.iter().map(|node| node.id).collect())
}

/// Without a retention or etcd's flags, the size limit is the normal way to bound the history.
fn history_loss(ServerBuilder { config, etcd_flags, .. }: &ServerBuilder) -> Option<HistoryLoss> {
    (config.etcd.retention.is_some() || etcd_flags.is_some())
        .then(|| HistoryLoss::new(config.storage.history_bytes, config.storage.history_saved_bytes))
}
