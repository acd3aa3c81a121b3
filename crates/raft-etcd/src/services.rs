//! Registers the services and spawns their background tasks.

use raft_api::etcd::auth_server::AuthServer;
use raft_api::etcd::cluster_server::ClusterServer;
use raft_api::etcd::election_server::ElectionServer;
use raft_api::etcd::kv_server;
use raft_api::etcd::lease_server::LeaseServer;
use raft_api::etcd::lock_server::LockServer;
use raft_api::etcd::maintenance_server::MaintenanceServer;
use raft_kv::request::OPERATIONS_MAX;
use raft_rpc::CALL_BYTES;
use tokio::task::JoinSet;
use tonic::Status;
use tonic::server::NamedService;
use tonic::service::RoutesBuilder;

use crate::admin::AdminService;
use crate::auth::{AuthService, root};
use crate::kv::OPERATION_BYTES;
use crate::lease::{LeaseService, expiry};
use crate::lock::LockService;
use crate::members::MemberService;
use crate::metrics::CountedService;
use crate::watch::{WatchService, Watches};
use crate::{Backend, NodeError};

/// How far a gRPC message may exceed the request size limit, as in etcd.
pub(crate) const MESSAGE_SLACK: usize = 512 << 10;

/// The most memory that one call can need, given the size limit for requests.
pub fn call_bytes_max(request_bytes_max: usize) -> usize {
    CALL_BYTES + request_bytes_max + MESSAGE_SLACK + OPERATIONS_MAX * OPERATION_BYTES
}

impl Backend {
    /// The size limit for requests that hold only a few names or keys. It protects a node from
    /// unauthenticated clients, and bounds the buffer of each stream.
    pub const SHORT_MESSAGE_BYTES_MAX: usize = 16 << 10;

    /// The size limit for all other messages.
    pub fn message_bytes_max(&self) -> usize {
        self.settings().request_bytes_max + MESSAGE_SLACK
    }

    /// Counts a call that the request budget did not admit, and returns its error.
    pub fn overloaded(&self, path: &str) -> Status {
        let status = Status::from(NodeError::Overloaded);
        self.counters().count_rejected(path, status.code());
        status
    }
}

/// Adds a tonic server with compression, a size limit and metrics. Evaluates to its name.
macro_rules! add {
    ($routes:ident, $backend:ident, $server:expr) => {
        add!($routes, $backend, $server, $backend.message_bytes_max())
    };
    ($routes:ident, $backend:ident, $server:expr, $bytes_max:expr) => {{
        let server = $server.accept_compressed(tonic::codec::CompressionEncoding::Gzip);
        let server = server.max_decoding_message_size($bytes_max);
        let name = service_name(&server);
        $routes.add_service(CountedService { service: server, backend: $backend.clone() });
        name
    }};
}

/// Adds the services for keys, watches, leases and locks to `routes`, and starts all background
/// tasks in `tasks`. They run until the set is dropped. Returns the names of the services.
pub fn add_services(
    backend: &Backend,
    routes: &mut RoutesBuilder,
    tasks: &mut JoinSet<()>,
) -> Vec<&'static str> {
    tasks.spawn(backend.clone().publish_keys());
    if let Some(file) = backend.settings().root_password_file.clone() {
        tasks.spawn(root::run(backend.clone(), file));
    }
    tasks.spawn(expiry::run(backend.clone()));
    if let Some(retention) = backend.settings().auto_compaction {
        tasks.spawn(crate::compaction::run(backend.clone(), retention));
    }

    let watches = Watches::new(backend);
    let service = WatchService(watches.clone());
    routes.add_service(CountedService { service, backend: backend.clone() });
    tasks.spawn(watches.clone().run());

    let leases = LeaseService::new(backend);
    let locks = LockService::new(backend, &watches);
    vec![
        // tonic does not serve `KV`: see `Backend::kv_handler`.
        kv_server::SERVICE_NAME,
        WatchService::NAME,
        // tonic reads the renewal streams itself.
        add!(routes, backend, LeaseServer::new(leases), Backend::SHORT_MESSAGE_BYTES_MAX),
        add!(routes, backend, LockServer::new(locks.clone())),
        add!(routes, backend, ElectionServer::new(locks)),
    ]
}

/// Adds the services for members, maintenance and users to `routes`, and returns their names.
///
/// This function is inline, so that the caller's unoptimised crate compiles these services.
#[inline]
pub fn add_admin_services(backend: &Backend, routes: &mut RoutesBuilder) -> Vec<&'static str> {
    vec![
        add!(routes, backend, ClusterServer::new(MemberService(backend.clone()))),
        add!(routes, backend, MaintenanceServer::new(AdminService(backend.clone()))),
        add!(routes, backend, AuthServer::new(AuthService(backend.clone()))),
    ]
}

fn service_name<S: NamedService>(_server: &S) -> &'static str {
    S::NAME
}
