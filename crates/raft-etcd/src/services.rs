//! Registers the services and spawns their background tasks.

use raft_api::etcd::auth_server::AuthServer;
use raft_api::etcd::cluster_server::ClusterServer;
use raft_api::etcd::election_server::ElectionServer;
use raft_api::etcd::kv_server;
use raft_api::etcd::lease_server::LeaseServer;
use raft_api::etcd::lock_server::LockServer;
use raft_api::etcd::maintenance_server::MaintenanceServer;
use tokio::task::JoinSet;
use tonic::server::NamedService;
use tonic::service::RoutesBuilder;

use crate::Backend;
use crate::admin::AdminService;
use crate::auth::{AuthService, root};
use crate::lease::{LeaseService, expiry};
use crate::lock::LockService;
use crate::members::MemberService;
use crate::metrics::CountedService;
use crate::watch::{WatchService, Watches};

/// How far a gRPC message may exceed the request size limit, as in etcd.
pub(crate) const MESSAGE_SLACK: usize = 512 << 10;

/// Adds the services that tonic serves to `routes`, and starts their tasks in `tasks`. The tasks
/// run until the set is dropped. Returns the names of all services.
pub fn add_services(
    backend: &Backend,
    routes: &mut RoutesBuilder,
    tasks: &mut JoinSet<()>,
) -> Vec<&'static str> {
    // tonic does not serve `KV`: see `Backend::kv_handler`.
    let mut names = vec![kv_server::SERVICE_NAME];
    let message_max = backend.settings().request_bytes_max + MESSAGE_SLACK;
    macro_rules! add {
        ($server:expr) => {
            add!($server, message_max)
        };
        ($server:expr, $message_max:expr) => {{
            let server = $server
                .max_decoding_message_size($message_max)
                .accept_compressed(tonic::codec::CompressionEncoding::Gzip);
            names.push(service_name(&server));
            routes.add_service(CountedService { service: server, backend: backend.clone() });
        }};
    }

    add!(ClusterServer::new(MemberService(backend.clone())));
    add!(MaintenanceServer::new(AdminService(backend.clone())));
    add!(AuthServer::new(AuthService(backend.clone())), AuthService::REQUEST_BYTES_MAX);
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
