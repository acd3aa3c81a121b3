//! Serves the port for clients and the port for peers.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::{Stream, StreamExt as _};
use parking_lot::Mutex;
use raft_api::pb;
use raft_api::pb::cluster_rpc_server::{self, ClusterRpcServer};
use raft_api::pb::kv_server::{self, KvServer};
use raft_api::pb::management_rpc_server::{self, ManagementRpcServer};
use raft_etcd::{Backend, SigningKey};
use raft_rpc::KeepAlive;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tonic::codec::CompressionEncoding;
use tonic::service::Routes;
use tonic_health::pb::health_server::{self, HealthServer};
use tonic_reflection::pb::v1::server_reflection_server::SERVICE_NAME as REFLECTION;
use tonic_reflection::pb::v1alpha::server_reflection_server::SERVICE_NAME as REFLECTION_ALPHA;

use crate::service::calls::{Calls, ClientConnection};
use crate::service::forwarding::Forwarder;
use crate::service::health::GrpcHealthService;
use crate::service::kv::KvService;
use crate::service::management::Management;
use crate::service::pages::PageQueries;
use crate::service::peer::PeerService;
use crate::service::{ServiceContext, Services, etcd};
use crate::transport::accept::{LimitedPort, accepted};
use crate::transport::inbound::Inbound;
use crate::transport::security::{PortRole, Security};
use crate::transport::socket::Socket;
use crate::transport::{KEEPALIVE, PIECE_BYTES_MAX, STREAM_WINDOW, inflight_bytes_max};

/// The minimum of the size limit for clients' messages. The limit exceeds the largest command, so a
/// command that is slightly too large gets a specific error.
const CLIENT_MESSAGE_MIN: usize = 16 << 20;

/// The usual memory for incomplete messages of all clients, and of all peers. If a chunk
/// would exceed the limit, its call is refused.
const UNFINISHED_BYTES_MAX: usize = 256 << 20;

/// The flow-control window of a client's connection on a node with little memory.
const WINDOW_MIN: u32 = 1 << 20;

/// The maximum number of simultaneous requests on a connection of a client, or of a peer that
/// forwards writes. At this limit, the caller's gRPC library waits.
const CLIENT_STREAMS_MAX: u32 = 4096;

/// The number of cancelled requests after which h2 closes a connection. A client with short
/// deadlines would soon reach h2's default of 1024 for the whole connection. Without any limit, a
/// client could keep the server permanently busy with cancelled requests.
const CLIENT_RESETS_MAX: usize = 1 << 20;
const CLIENT_PENDING_RESETS_MAX: usize = 1 << 14;

/// The interval and the time limit of the pings that detect disconnected clients.
const CLIENT_KEEPALIVE_INTERVAL: Duration = Duration::from_secs(20);
const CLIENT_KEEPALIVE_TIMEOUT: Duration = Duration::from_secs(10);

/// The state that the services for clients share.
#[derive(Debug)]
pub(crate) struct ClientServices {
    forwarder: Arc<Forwarder>,
    /// Exists only with the key-value store.
    pub(crate) etcd: Option<Backend>,
    stop: CancellationToken,
}

impl ClientServices {
    /// Prepares services that end at `stop`. Fails if a thread cannot start.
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

/// Serves clients until the services stop, with a limited number of connections. Then it answers the
/// open requests and returns.
pub(crate) async fn serve_clients(services: ClientServices, port: LimitedPort, pages: PageQueries) {
    let mut tasks = JoinSet::new();
    let routes = client_routes(&services, &mut tasks);
    let ClientServices { forwarder, etcd, stop } = services;
    let context = forwarder.context.clone();
    let message_max = message_max(&context);
    let command_max = context.handle.command_bytes_max();
    let memory = context.node.budget.buffer_limit();
    let options = move || client_options(memory.get(), message_max, command_max);
    let incoming = accepted(port, PortRole::Clients, &context.node.security);
    let generation = Generation::new(stop.clone());
    let renewals = generation.renewals(&context.node.security);
    let calls = move |socket: &Socket| {
        Calls::new(ClientConnection {
            access: context.access_of(socket.remote()),
            client: context.owner_of(socket.remote()),
            remote: socket.remote().clone(),
            context: context.clone(),
            stop: generation.token(),
            forwarder: Arc::clone(&forwarder),
            etcd: etcd.clone(),
            pages: pages.clone(),
            http_version: socket.http_version(),
            thread: socket.thread(),
        })
    };
    raft_rpc::server::serve_with_changing_options(
        incoming,
        calls,
        routes,
        options,
        stop.cancelled(),
        renewals,
    )
    .await;
    tasks.shutdown().await;
}

/// Returns the limits of the port for clients, if each kind of buffer may have `memory` bytes.
fn client_options(
    memory: usize,
    message_max: usize,
    command_max: usize,
) -> raft_rpc::server::Options {
    let unfinished_bytes_max = memory.min(UNFINISHED_BYTES_MAX);
    // A connection can fill its window with requests that the node has not read yet.
    let window = u32::try_from(unfinished_bytes_max / 8).unwrap_or(u32::MAX).max(WINDOW_MIN);
    raft_rpc::server::Options {
        stream_window: window / 2,
        connection_window: window,
        streams_max: CLIENT_STREAMS_MAX,
        resets_max: CLIENT_RESETS_MAX,
        pending_resets_max: CLIENT_PENDING_RESETS_MAX,
        frame_bytes_max: PIECE_BYTES_MAX,
        message_bytes_max: message_max,
        unfinished_bytes_max: unfinished_bytes_max.max(2 * command_max),
        keepalive: KeepAlive {
            interval: CLIENT_KEEPALIVE_INTERVAL,
            patience: CLIENT_KEEPALIVE_TIMEOUT,
        },
    }
}

/// Returns the routes to the services that tonic serves, and starts the tasks of these services.
fn client_routes(services: &ClientServices, tasks: &mut JoinSet<()>) -> Routes {
    const COMPILED: &str = "the descriptors were compiled together with this program";
    let ClientServices { forwarder, etcd, stop } = services;
    let context = &forwarder.context;
    let message_max = message_max(context);
    /// Configures a service for compressed messages and for messages up to this size.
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
        tasks.spawn(etcd::catch_up(context.handle.clone()));
        tasks.spawn(etcd::warn_of_open_peers(context.clone()));
        descriptors.push(raft_api::etcd::FILE_DESCRIPTOR_SET);
    }

    names.extend([REFLECTION, REFLECTION_ALPHA]);
    let health = GrpcHealthService {
        services: names.clone(),
        view: context.handle.watch(),
        stop: stop.clone(),
    };
    routes.add_service(limited!(HealthServer::new(health)));

    // Many tools only know the older name of the reflection service.
    let reflection = || {
        let reflection = tonic_reflection::server::Builder::configure()
            .register_encoded_file_descriptor_set(tonic_reflection::pb::v1::FILE_DESCRIPTOR_SET)
            .register_encoded_file_descriptor_set(
                tonic_reflection::pb::v1alpha::FILE_DESCRIPTOR_SET,
            )
            .include_reflection_service(false);
        let reflection = descriptors.iter().fold(reflection, |reflection, descriptors| {
            reflection.register_encoded_file_descriptor_set(descriptors)
        });
        names.iter().fold(reflection, |reflection, name| reflection.with_service_name(*name))
    };
    routes.add_service(limited!(reflection().build_v1().expect(COMPILED)));
    routes.add_service(limited!(reflection().build_v1alpha().expect(COMPILED)));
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
    let options = raft_rpc::server::Options {
        stream_window,
        connection_window: stream_window + STREAM_WINDOW,
        streams_max: CLIENT_STREAMS_MAX,
        // A peer uses the same connection for a long time, so the number of broken streams must not
        // close it.
        resets_max: usize::MAX,
        pending_resets_max: CLIENT_PENDING_RESETS_MAX,
        frame_bytes_max: PIECE_BYTES_MAX,
        message_bytes_max: frame_bytes_max,
        unfinished_bytes_max: UNFINISHED_BYTES_MAX.max(8 * frame_bytes_max),
        keepalive: KEEPALIVE,
    };
    let incoming = accepted(port, PortRole::Peers, inbound.security());
    let generation = Generation::new(CancellationToken::new());
    let renewals = generation.renewals(inbound.security());
    let service = |socket: &Socket| PeerService {
        context: context.clone(),
        inbound: inbound.clone(),
        etcd: etcd.clone(),
        remote: socket.remote().clone(),
        stop: generation.token(),
    };
    let ends = (service, Routes::default());
    let never_stop = std::future::pending();
    raft_rpc::server::serve_with_renewals(incoming, ends, options, (never_stop, renewals)).await;
}

/// Ends the streams of all connections when the certificates or the rights of the clients change.
/// Calls end by themselves, but a stream can last for ever.
#[derive(Clone, Debug)]
struct Generation {
    stop: CancellationToken,
    current: Arc<Mutex<CancellationToken>>,
}

impl Generation {
    /// `stop` ends all streams for good.
    fn new(stop: CancellationToken) -> Self {
        let current = Arc::new(Mutex::new(stop.child_token()));
        Self { stop, current }
    }

    /// Returns the token for a new connection. The next change cancels it, which ends the streams.
    fn token(&self) -> CancellationToken {
        self.current.lock().clone()
    }

    /// Returns an item for each change, after it has ended the streams.
    fn renewals(&self, security: &Security) -> impl Stream<Item = ()> + use<> {
        let generation = self.clone();
        security.changes().map(move |()| {
            let next = generation.stop.child_token();
            let mut current = generation.current.lock();
            std::mem::replace(&mut *current, next).cancel();
        })
    }
}
