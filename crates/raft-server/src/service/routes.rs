//! Serves the client and peer ports.

use std::io;
use std::sync::Arc;

use futures_util::{Stream, StreamExt as _, stream};
use parking_lot::Mutex;
use raft_admin::services::{REFLECTION, add_etcd, add_reflection};
use raft_api::pb;
use raft_api::pb::cluster_rpc_server::{self, ClusterRpcServer};
use raft_api::pb::kv_server::{self, KvServer};
use raft_api::pb::management_rpc_server::{self, ManagementRpcServer};
use raft_etcd::{Backend, ConnectionInfo, SigningKey};
use raft_rpc::server::{Callbacks, Options, Server, serve};
use raft_rpc::{CALL_BYTES, KeepAlive, RequestBudget};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tonic::codec::CompressionEncoding;
use tonic::service::Routes;
use tonic_health::pb::health_server::{self, HealthServer};

use crate::service::calls::{Calls, ClientConnection};
use crate::service::clients::ClientCertificate;
use crate::service::dismissal::Dismissal;
use crate::service::forwarding::Forwarder;
use crate::service::health::GrpcHealthService;
use crate::service::kv::KvService;
use crate::service::leader_channel::monitor_forwarding;
use crate::service::management::Management;
use crate::service::pages::PageQueries;
use crate::service::peer::PeerService;
use crate::service::{ServiceContext, Services, etcd, owners, survey};
use crate::transport::accept::{LimitedPort, accepted};
use crate::transport::inbound::Inbound;
use crate::transport::security::PortRole;
use crate::transport::socket::Socket;
use crate::transport::{H2_FRAME_BYTES_MAX, KEEPALIVE, STREAM_WINDOW, inflight_bytes_max};

/// The lower bound for the client message size limit. The limit exceeds the largest command, so a
/// slightly oversized command produces a specific error.
const CLIENT_MESSAGE_MIN: usize = 16 << 20;

/// The maximum memory budget per port for unread responses, and for peers' partial messages.
const UNFINISHED_BYTES_MAX: usize = 256 << 20;

/// The flow-control window for client connections on a low-memory node.
const WINDOW_MIN: u32 = 1 << 20;

/// The maximum number of concurrent requests per connection from a client or forwarding peer. At
/// this limit, the caller's gRPC library waits.
const CLIENT_STREAMS_MAX: u32 = 4096;

/// The number of cancelled requests after which h2 closes a connection. A client with short
/// deadlines would soon reach h2's default of 1024 for the whole connection. Without any limit, a
/// client could keep the server permanently busy with cancelled requests.
const CLIENT_RESETS_MAX: usize = 1 << 20;
const CLIENT_PENDING_RESETS_MAX: usize = 1 << 14;

/// State shared by the client services.
#[derive(Debug)]
pub(crate) struct ClientServices {
    forwarder: Arc<Forwarder>,
    /// Exists only with the key-value store.
    pub(crate) etcd: Option<Backend>,
    /// Cancelled when the node starts draining its client connections.
    pub(crate) stop: CancellationToken,
}

impl ClientServices {
    /// Sets up services that run until `stop` is cancelled. Fails if a thread cannot be spawned.
    pub(crate) fn start(
        context: &ServiceContext,
        token_key: SigningKey,
        stop: CancellationToken,
    ) -> io::Result<Self> {
        let forwarder = Forwarder::new(context.clone(), message_max(context), stop.clone());
        let forwarder = Arc::new(forwarder);
        let has_keys = context.node.services == Services::WithKv;
        let etcd = has_keys.then(|| etcd::start(&forwarder, token_key)).transpose()?;
        Ok(Self { forwarder, etcd, stop })
    }
}

fn message_max(context: &ServiceContext) -> usize {
    CLIENT_MESSAGE_MIN.max(context.handle.command_bytes_max().saturating_mul(2))
}

/// Serves a bounded number of client connections. On shutdown, drains the in-flight requests and
/// returns.
pub(crate) async fn serve_clients(services: ClientServices, port: LimitedPort, pages: PageQueries) {
    let mut tasks = JoinSet::new();
    tasks.spawn(monitor_forwarding(Arc::clone(&services.forwarder)));
    let routes = client_routes(&services, &mut tasks);
    let ClientServices { forwarder, etcd, stop } = services;
    let context = forwarder.context.clone();
    let message_max = message_max(&context);
    let command_max = context.handle.command_bytes_max();
    let memory = context.node.budget.buffer_limit();
    let requests = context.node.requests.clone();
    let settings = &context.node.config.etcd;
    let keepalive =
        KeepAlive { interval: settings.keepalive_interval, patience: settings.keepalive_timeout };
    let options = move || client_options(memory.get(), message_max, command_max, keepalive);
    let incoming = accepted(port, PortRole::Clients, &context.node.security);
    // A reload concerns only some clients, so each connection decides whether it must close.
    let renewals = stream::pending().boxed();
    let server =
        Server { routes, requests, options: Arc::new(options), stop: stop.clone(), renewals };
    let connect = move |socket: &Socket| {
        let client = context.owner_of(socket.remote());
        let info = Arc::new(ConnectionInfo::new(socket.remote().address, owners::name(&client)));
        let traffic = Arc::clone(&socket.remote().traffic);
        // A node reports on its own certificate.
        let certificate =
            socket.remote().certificate.as_deref().filter(|_| client != owners::INTERNAL_OWNER);
        let certificate = certificate.and_then(ClientCertificate::of);
        let calls = Calls::new(ClientConnection {
            access: context.access_of(socket.remote()),
            client,
            _registration: context.node.clients.register(Arc::clone(&info), traffic, certificate),
            info,
            remote: socket.remote().clone(),
            context: context.clone(),
            stop: stop.child_token(),
            forwarder: Arc::clone(&forwarder),
            etcd: etcd.clone(),
            pages: pages.clone(),
            dismissal: Dismissal::new(&context),
        });
        let callbacks = calls.callbacks(socket);
        (calls, callbacks)
    };
    serve(server, incoming, connect).await;
    tasks.shutdown().await;
}

/// Returns the client port's limits, given `memory` bytes per buffer type.
fn client_options(
    memory: usize,
    message_max: usize,
    command_max: usize,
    keepalive: KeepAlive,
) -> Options {
    let unfinished_bytes_max = memory.min(UNFINISHED_BYTES_MAX);
    // A connection can fill its window with requests that the node has not read yet.
    let window = u32::try_from(unfinished_bytes_max / 8).unwrap_or(u32::MAX).max(WINDOW_MIN);
    let unfinished_bytes_max = unfinished_bytes_max.max(2 * command_max);
    Options {
        stream_window: window / 2,
        connection_window: window,
        streams_max: CLIENT_STREAMS_MAX,
        resets_max: CLIENT_RESETS_MAX,
        pending_resets_max: CLIENT_PENDING_RESETS_MAX,
        frame_bytes_max: H2_FRAME_BYTES_MAX,
        // An upload that can never fit is too large, not a sign of overload.
        message_bytes_max: message_max.min(unfinished_bytes_max.saturating_sub(2 * CALL_BYTES)),
        unsent_bytes_max: unfinished_bytes_max,
        keepalive,
    }
}

/// Builds the routes for the tonic services and spawns their background tasks.
fn client_routes(services: &ClientServices, tasks: &mut JoinSet<()>) -> Routes {
    let ClientServices { forwarder, etcd, stop } = services;
    let context = &forwarder.context;
    let message_max = message_max(context);
    /// Enables compression and sets the message size limit for a service.
    macro_rules! limited {
        ($service:expr) => {
            $service
                .max_decoding_message_size(message_max)
                .max_encoding_message_size(message_max)
                .accept_compressed(CompressionEncoding::Gzip)
                .send_compressed(CompressionEncoding::Gzip)
        };
    }

    let mut names = vec![
        management_rpc_server::SERVICE_NAME,
        cluster_rpc_server::SERVICE_NAME,
        health_server::SERVICE_NAME,
    ];
    let mut routes = Routes::builder();
    routes
        .add_service(limited!(ManagementRpcServer::new(Management { context: context.clone() })))
        .add_service(limited!(ClusterRpcServer::new(Management { context: context.clone() })));
    let mut descriptors = vec![pb::FILE_DESCRIPTOR_SET, tonic_health::pb::FILE_DESCRIPTOR_SET];
    if let Some(etcd) = etcd {
        names.push(kv_server::SERVICE_NAME);
        routes.add_service(limited!(KvServer::new(KvService(Arc::clone(forwarder)))));
        names.extend(raft_etcd::add_services(etcd, &mut routes, tasks));
        names.extend(add_etcd(etcd, &mut routes));
        tasks.spawn(etcd::warn_of_open_peers(context.clone()));
        descriptors.push(raft_api::etcd::FILE_DESCRIPTOR_SET);
    }
    tasks.spawn(survey::run(context.clone()));

    names.extend(REFLECTION);
    let health = GrpcHealthService {
        services: names.clone(),
        view: context.handle.watch(),
        stop: stop.clone(),
    };
    routes.add_service(limited!(HealthServer::new(health)));
    add_reflection(&mut routes, &names, &descriptors);
    routes.routes().prepare()
}

/// Serves peers until the node stops, with a limited number of connections.
pub(crate) async fn serve_peers(
    context: ServiceContext,
    etcd: Option<Backend>,
    inbound: Inbound,
    port: LimitedPort,
    frame_bytes_max: usize,
) {
    let inflight = u32::try_from(inflight_bytes_max(&context.node.budget)).unwrap_or(u32::MAX);
    let stream_window = inflight.max(STREAM_WINDOW);
    let unfinished_bytes_max = UNFINISHED_BYTES_MAX.max(8 * frame_bytes_max);
    let options = Options {
        stream_window,
        connection_window: stream_window + STREAM_WINDOW,
        streams_max: CLIENT_STREAMS_MAX,
        // Peer connections are long-lived, so accumulated stream resets must not close them.
        resets_max: usize::MAX,
        pending_resets_max: CLIENT_PENDING_RESETS_MAX,
        frame_bytes_max: H2_FRAME_BYTES_MAX,
        message_bytes_max: frame_bytes_max,
        unsent_bytes_max: unfinished_bytes_max,
        keepalive: KEEPALIVE,
    };
    let incoming = accepted(port, PortRole::Peers, inbound.security());
    let generation = Generation::default();
    let renewals = generation.renewals(inbound.security().certificate_changes());
    let requests = RequestBudget::for_uploads(unfinished_bytes_max);
    let server = Server { renewals: renewals.boxed(), ..Server::new(options, requests) };
    let connect = |socket: &Socket| {
        let service = PeerService {
            context: context.clone(),
            inbound: inbound.clone(),
            etcd: etcd.clone(),
            remote: socket.remote().clone(),
            stop: generation.token(),
        };
        let on_close = Some(context.node.close_logger(socket.remote()));
        (service, Callbacks { on_close, ..Callbacks::default() })
    };
    serve(server, incoming, connect).await;
}

/// Closes the streams of all peers when the certificates change. Unary calls complete on their own,
/// but a stream can last forever.
#[derive(Clone, Debug, Default)]
struct Generation {
    current: Arc<Mutex<CancellationToken>>,
}

impl Generation {
    /// Returns the token for a new connection. The next change cancels it, which closes the
    /// streams.
    fn token(&self) -> CancellationToken {
        self.current.lock().clone()
    }

    /// Closes the streams on each change, and then yields an item.
    fn renewals<C: Stream<Item = ()>>(&self, changes: C) -> impl Stream<Item = ()> + use<C> {
        let generation = self.clone();
        changes.map(move |()| std::mem::take(&mut *generation.current.lock()).cancel())
    }
}
