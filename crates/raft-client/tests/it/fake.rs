//! Fake servers without Raft. They share a store, and can be scripted to lead, reject requests,
//! hang, or return wrong responses.

mod addresses;
mod rpc;
mod world;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use raft_api::pb;
use raft_api::pb::cluster_rpc_server::ClusterRpcServer;
use raft_api::pb::management_rpc_server::ManagementRpcServer;
use raft_kv::{MACHINE_VERSION_MAX, Store};
use test_support::{admit, until};
use tokio::net::TcpSocket;
use tokio::runtime::Runtime;
use tokio_stream::wrappers::TcpListenerStream;

use addresses::own_port;
pub(crate) use addresses::{mute, nobody, other_service};
use rpc::Node;
pub(crate) use world::{Act, World};

/// The running nodes. Dropping this stops them and closes their connections.
pub(crate) struct Fakes {
    world: Arc<Mutex<World>>,
    runtimes: BTreeMap<u64, Runtime>,
    /// Keeps the ports of killed nodes reserved.
    ports: Vec<TcpSocket>,
}

/// The next cluster ID in this process.
static CLUSTERS: AtomicU64 = AtomicU64::new(1);

/// An empty store with the current state machine version.
fn new_store() -> Store {
    let mut store = Store::new();
    store.use_version(MACHINE_VERSION_MAX);
    store
}

impl Fakes {
    /// Starts nodes 1 to `count`. Node 1 is the leader in term 1.
    pub(crate) fn start(count: u64) -> Self {
        Self::start_with_ids(1..=count)
    }

    /// Starts the nodes with these IDs. The first is the leader in term 1. Each call creates a new
    /// cluster with the same name.
    pub(crate) fn start_with_ids(ids: std::ops::RangeInclusive<u64>) -> Self {
        admit();
        let cluster = "fake".to_owned();
        let leader = *ids.start();
        let cluster_id = CLUSTERS.fetch_add(1, Ordering::Relaxed);
        let store = new_store();
        let world = World { cluster, cluster_id, leader, term: 1, store, ..World::default() };
        let world = Arc::new(Mutex::new(world));
        let mut fakes = Self { world, runtimes: BTreeMap::new(), ports: Vec::new() };
        for id in ids {
            fakes.start_node(id);
            let mut world = fakes.world();
            let member = world.member(id, pb::MemberRole::Voter);
            world.members.insert(id, member);
        }
        fakes
    }

    /// Starts a node without adding it as a member.
    pub(crate) fn start_node(&mut self, id: u64) {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(1)
            .enable_all()
            .build()
            .unwrap();
        let (port, listener) = own_port();
        listener.set_nonblocking(true).unwrap();
        self.ports.push(port);
        self.world().addrs.insert(id, listener.local_addr().unwrap().to_string());
        let node = Node { id, world: Arc::clone(&self.world) };
        runtime.spawn(async move {
            let listener = tokio::net::TcpListener::from_std(listener).unwrap();
            tonic::transport::Server::builder()
                .add_service(ClusterRpcServer::new(node.clone()))
                .add_service(ManagementRpcServer::new(node))
                .serve_with_incoming(TcpListenerStream::new(listener))
                .await
        });
        self.runtimes.insert(id, runtime);
    }

    /// Stops a node like SIGKILL: its connections break, and its port refuses new connections.
    pub(crate) fn kill(&mut self, id: u64) {
        let runtime = self.runtimes.remove(&id).unwrap();
        // Wait until no task can respond. This thread may be inside another runtime, so the
        // shutdown needs a separate thread.
        let shutdown = move || runtime.shutdown_timeout(Duration::from_mins(1));
        std::thread::spawn(shutdown).join().unwrap();
    }

    pub(crate) fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().unwrap()
    }

    pub(crate) fn addr(&self, id: u64) -> String {
        self.world().addrs[&id].clone()
    }

    pub(crate) fn addrs(&self) -> Vec<String> {
        self.world().addrs.values().cloned().collect()
    }

    /// Scripts how a node handles its next writes.
    pub(crate) fn script(&self, id: u64, acts: impl IntoIterator<Item = Act>) {
        self.world().script.entry(id).or_default().extend(acts);
    }

    /// Sets the reaction to the next membership change.
    pub(crate) fn on_next_change(
        &self,
        reaction: impl FnOnce(
            &mut World,
            &pb::SetConfigurationRequest,
        ) -> Option<(pb::Refusal, &'static str)>
        + Send
        + 'static,
    ) {
        self.world().change_reactions.push_back(Box::new(reaction));
    }

    /// Sets the reaction to the next leadership transfer.
    pub(crate) fn on_next_transfer(
        &self,
        reaction: impl FnOnce(&mut World, &u64) -> Option<(pb::Refusal, &'static str)> + Send + 'static,
    ) {
        self.world().transfer_reactions.push_back(Box::new(reaction));
    }

    /// Waits until the nodes have received `count` writes.
    pub(crate) async fn wait_for_writes(&self, count: usize) {
        until("the writes", async || self.world().writes.len() >= count).await;
    }

    pub(crate) fn elect(&self, leader: u64) {
        self.world().elect(leader);
    }

    /// Expires all sessions.
    pub(crate) fn expire_sessions(&self) {
        let mut world = self.world();
        world.forgotten = world.sessions;
    }
}

impl Drop for Fakes {
    fn drop(&mut self) {
        for (_, runtime) in std::mem::take(&mut self.runtimes) {
            runtime.shutdown_background();
        }
    }
}
