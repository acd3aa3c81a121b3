//! Registers the services and spawns their background tasks.

use raft_api::etcd::auth_server::{self, AuthServer};
use raft_api::etcd::cluster_server::ClusterServer;
use raft_api::etcd::election_server::ElectionServer;
use raft_api::etcd::kv_server;
use raft_api::etcd::lease_server::{self, LeaseServer};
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

/// No valid request of the `Auth` and `Lease` services reaches this size. The limit protects a node
/// from unauthenticated clients, and bounds the buffer of each renewal stream.
const SHORT_MESSAGE_BYTES_MAX: usize = 16 << 10;

/// The most memory that one call can need, given the size limit for requests.
pub fn call_bytes_max(request_bytes_max: usize) -> usize {
    CALL_BYTES + request_bytes_max + MESSAGE_SLACK + OPERATIONS_MAX * OPERATION_BYTES
}

impl Backend {
    /// The size limit for the messages of a method, or of a service.
    pub fn message_bytes_max(&self, path: &str) -> usize {
        match path.trim_start_matches('/').split('/').next() {
            Some(auth_server::SERVICE_NAME | lease_server::SERVICE_NAME) => SHORT_MESSAGE_BYTES_MAX,
            _ => self.settings().request_bytes_max + MESSAGE_SLACK,
        }
    }

    /// Counts a call that the request budget did not admit, and returns its error.
    pub fn overloaded(&self, path: &str) -> Status {
        let status = Status::from(NodeError::Overloaded);
        self.counters().count_rejected(path, status.code());
        status
    }
}

/// Adds the services that tonic serves to `routes`, and starts their tasks in `tasks`. The tasks
/// run until the set is dropped. Returns the names of all services.
pub fn add_services(
    backend: &Backend,
    routes: &mut RoutesBuilder,
    tasks: &mut JoinSet<()>,
) -> Vec<&'static str> {
    // tonic does not serve `KV`: see `Backend::kv_handler`.
    let mut names = vec![kv_server::SERVICE_NAME];
    macro_rules! add {
        ($server:expr) => {{
            let server = $server.accept_compressed(tonic::codec::CompressionEncoding::Gzip);
            let name = service_name(&server);
            let server = server.max_decoding_message_size(backend.message_bytes_max(name));
            names.push(name);
            routes.add_service(CountedService { service: server, backend: backend.clone() });
        }};
    }

    add!(ClusterServer::new(MemberService(backend.clone())));
    add!(MaintenanceServer::new(AdminService(backend.clone())));
    add!(AuthServer::new(AuthService(backend.clone())));
    tasks.spawn(backend.clone().publish_keys());
    if let Some(file) = backend.settings().root_password_file.clone() {
        tasks.spawn(root::run(backend.clone(), file));
    }

    let watches = Watches::new(backend);
    names.push(WatchService::NAME);
    let service = WatchService(watches.clone());
    routes.add_service(CountedService { service, backend: backend.clone() });
    tasks.spawn(watches.clone().run());

    add!(LeaseServer::new(LeaseService::new(backend)));
    tasks.spawn(expiry::run(backend.clone()));
    let locks = LockService::new(backend, &watches);
    add!(LockServer::new(locks.clone()));
    add!(ElectionServer::new(locks));
    if let Some(retention) = backend.settings().auto_compaction {
        tasks.spawn(crate::compaction::run(backend.clone(), retention));
    }
    names
}

fn service_name<S: NamedService>(_server: &S) -> &'static str {
    S::NAME
}
