//! An in-process test cluster.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Write as _};
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::{fs, io, thread};

use parking_lot::Mutex;
use raft_config::ClusterSpec;
use raft_core::{Index, NodeId, RoleName};
use raft_replica::{KvStore, StateMachine, Status};
use raft_sdk::{Client, Kv, Options, Typed, TypedClient};
use tempfile::TempDir;
use tokio::net::TcpSocket;
use tokio::time::{Instant, sleep};

use super::history::CommandHistory;
use super::node::Node;
use super::state::{comparable_bytes, difference, image_bytes};
use crate::error::ServerError;
use crate::handle::Handle;
use crate::start::ServerBuilder;

/// The timeout for client operations and waits. Many tests may share a small machine.
const TIMEOUT: Duration = Duration::from_secs(30);

/// How often to poll the nodes.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

/// Frequent snapshots let even a short test restore a state, and send it to a node that was down.
const SETTINGS: &str = "\
version: 1
cluster: {name: test}
raft: {snapshot: {entries: 20, trailing: 5}}
storage: {dir: 'n{id}', segment: 1MiB}
nodes:
";

/// An in-process cluster running the state machine `S`, on free ports and in a temporary directory.
/// Dropping it kills the nodes and removes the directory.
///
/// Node IDs start at 1. The nodes use real sockets and files, and take a snapshot every 20 entries.
/// A state machine panic fails the test, at the latest when the cluster is dropped. As in
/// production, a disk error or detected divergence terminates the process.
#[derive(Debug)]
pub struct Cluster<S> {
    nodes: Nodes,
    machine: PhantomData<fn() -> S>,
}

/// Why a [`Cluster`] or one of its nodes did not start, or was not upgraded.
#[derive(thiserror::Error)]
#[error("{0}")]
pub struct ClusterError(String);

impl fmt::Debug for ClusterError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

fn step_error(step: impl Display, error: impl Display) -> ClusterError {
    ClusterError(format!("{step}: {error}"))
}

fn replay_error(error: impl Display) -> ClusterError {
    step_error("the new version cannot replay the old commands", error)
}

/// Only a custom state machine can have two versions in one test.
fn is_custom<S: StateMachine>() -> bool {
    S::NAME != KvStore::NAME
}

impl<S: StateMachine + Default> Cluster<S> {
    /// Starts a new cluster with this many nodes and waits until all of them follow a leader.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future kills the nodes and removes their directory.
    pub async fn start(nodes: u64) -> Result<Self, ClusterError> {
        let cluster = Self { nodes: Nodes::prepare(nodes)?, machine: PhantomData };
        for id in 1..=nodes {
            cluster.nodes.start::<S>(id).await?;
        }
        let ready = cluster.nodes.client.ready(TIMEOUT).await;
        ready.map_err(|error| step_error("the cluster failed to start", error))?;
        cluster.nodes.catch_up().await?;
        Ok(cluster)
    }

    /// An untyped client, which can also manage the cluster. Operations time out after 30 seconds.
    /// Its [options](Client::options) list all node addresses.
    pub fn raw_client(&self) -> Client {
        self.nodes.client.clone()
    }

    /// Waits until a running node is leader, and returns its ID.
    ///
    /// # Panics
    ///
    /// If there is no leader for 30 seconds.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe.
    pub async fn leader(&self) -> u64 {
        let find = async || {
            let views = self.nodes.handles().into_iter().map(|(id, handle)| (id, handle.view()));
            let leaders = views.filter(|(_, view)| view.role == RoleName::Leader);
            leaders.max_by_key(|(_, view)| view.term).map(|(id, _)| id)
        };
        wait_for("there is no leader", find).await.unwrap_or_else(|error| panic!("{error}"))
    }

    /// Kills a node without notifying its peers, as a crash would. Its files are kept.
    ///
    /// # Panics
    ///
    /// If the node is not running.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. If it does not complete, the node keeps running.
    #[expect(clippy::unused_async, reason = "tests await it like the other operations")]
    pub async fn kill(&self, id: u64) {
        let node = self.nodes.running.lock().remove(&id);
        assert_clean_exit(id, node.unwrap_or_else(|| panic!("node {id} is not running")).kill());
    }

    /// Kills the [leader](Cluster::leader), and returns its ID.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. If it does not complete, no node is killed.
    pub async fn kill_leader(&self) -> u64 {
        let leader = self.leader().await;
        self.kill(leader).await;
        leader
    }

    /// Restarts a node from its files, killing it first if it is running.
    ///
    /// # Cancel safety
    ///
    /// This method is not cancel safe. The node keeps starting, but its clock may lack the time
    /// from [`Cluster::advance_time`].
    pub async fn restart(&self, id: u64) -> Result<(), ClusterError> {
        if self.nodes.running.lock().contains_key(&id) {
            self.kill(id).await;
        }
        self.nodes.start::<S>(id).await
    }

    /// Performs a rolling upgrade to the state machine `New`.
    ///
    /// Existing clients keep working. The state machine version is unchanged until
    /// [`Cluster::upgrade`]. A quorum must be running.
    ///
    /// `New` also replays every command since the cluster started. The upgrade fails if it cannot
    /// decode one, panics, or gives a different reply. It also fails if a [`Typed`] state loses or
    /// changes data, either in that replay or when it is restored from an old snapshot.
    ///
    /// # Cancel safety
    ///
    /// This method is not cancel safe. The future owns the cluster, so dropping it drops the
    /// cluster.
    pub async fn rolling_update<New: StateMachine + Default>(
        self,
    ) -> Result<Cluster<New>, ClusterError> {
        let Self { nodes, .. } = self;
        nodes.catch_up().await?;
        // With another name, the first node fails to start.
        if is_custom::<S>() && S::NAME == New::NAME {
            nodes.check_compatibility::<S, New>().await?;
        }
        for id in nodes.spec.nodes.iter().map(|node| node.id.0) {
            nodes.stop(id).await;
            nodes.start::<New>(id).await?;
            nodes.catch_up().await?;
        }
        // Clients may have sent more commands in the meantime.
        nodes.history.replay::<New>(..).map_err(replay_error)?;
        Ok(Cluster { nodes, machine: PhantomData })
    }

    /// Advances the log's clock. The next command sees the new time: see [`Typed::set_time`].
    ///
    /// # Cancel safety
    ///
    /// This method is not cancel safe. Some nodes may not see the new time until the next call.
    pub async fn advance_time(&self, by: Duration) {
        let by_ms = u64::try_from(by.as_millis()).unwrap_or(u64::MAX);
        let add = |offset_ms: u64| Some(offset_ms.saturating_add(by_ms));
        _ = self.nodes.time_offset_ms.try_update(Ordering::Relaxed, Ordering::Relaxed, add);
        self.nodes.broadcast_time_offset().await;
    }

    /// Switches to the newest state machine version, as `raft-client upgrade` does. All nodes must
    /// be running.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the upgrade may still take effect. It is safe to retry.
    pub async fn upgrade(&self) -> Result<(), ClusterError> {
        let upgraded = self.nodes.client.upgrade(TIMEOUT).await;
        upgraded.map(drop).map_err(|error| step_error("the cluster was not upgraded", error))
    }

    /// Waits until the running nodes have applied the same entries, and compares their states. Let
    /// pending writes complete first.
    ///
    /// # Panics
    ///
    /// If the states differ, if no node is running, or if the nodes do not reach the same entry
    /// within 30 seconds.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe.
    pub async fn assert_equal_states(&self) {
        let read = async || {
            let mut states = Vec::new();
            for (id, handle) in self.nodes.handles() {
                let (applied, state) = handle.read_machine(comparable_bytes::<S>).await?;
                states.push((format!("node {id}"), applied, state));
            }
            assert!(!states.is_empty(), "no node is running");
            let (_, first_applied, _) = states[0];
            states.iter().all(|(_, applied, _)| *applied == first_applied).then_some(states)
        };
        let states = async {
            self.nodes.catch_up().await?;
            wait_for("the nodes have not applied the same entries", read).await
        };
        let states = states.await.unwrap_or_else(|error| panic!("{error}"));
        let (first, applied, expected) = &states[0];
        for (other, _, state) in &states[1..] {
            if let Some(lines) = difference(first, expected, other, state) {
                panic!(
                    "the states differ after entry {applied}. `assert_deterministic` can find the cause{lines}"
                );
            }
        }
    }
}

impl<T: Typed> Cluster<T> {
    /// A typed client for the state machine. Operations time out after 30 seconds.
    pub fn client(&self) -> TypedClient<T> {
        self.nodes.client.typed()
    }
}

impl Cluster<KvStore> {
    /// A key-value client. Operations time out after 30 seconds.
    pub fn kv(&self) -> Kv {
        self.nodes.client.kv()
    }
}

/// The part of a cluster that does not depend on its state machine.
#[derive(Debug)]
struct Nodes {
    spec: ClusterSpec,
    client: Client,
    running: Mutex<BTreeMap<u64, Node>>,
    history: Arc<CommandHistory>,
    time_offset_ms: AtomicU64,
    /// Bound sockets that do not listen. They keep the system from assigning their ports to other
    /// sockets, even while a node is down.
    _reserved_ports: Vec<TcpSocket>,
    _dir: TempDir,
}

impl Nodes {
    fn prepare(count: u64) -> Result<Self, ClusterError> {
        if !(1..=9).contains(&count) {
            return Err(ClusterError(format!("a cluster must have 1 to 9 nodes, not {count}")));
        }
        let setup_error = |error| step_error("cannot prepare the cluster", error);
        let mut yaml = SETTINGS.to_owned();
        let mut ports = Vec::new();
        for id in 1..=count {
            let peer = reserve_port(&mut ports).map_err(setup_error)?;
            let client = reserve_port(&mut ports).map_err(setup_error)?;
            let http = reserve_port(&mut ports).map_err(setup_error)?;
            writeln!(yaml, "- {{id: {id}, peer: '{peer}', client: '{client}', http: '{http}'}}")
                .expect("writing to a String cannot fail");
        }
        let dir = TempDir::with_prefix("raft-cluster-").map_err(setup_error)?;
        let file = dir.path().join("cluster.yaml");
        fs::write(&file, yaml).map_err(setup_error)?;
        let spec =
            ClusterSpec::load(&file).map_err(|error| step_error("invalid cluster file", error))?;
        let options = Options::new(spec.nodes.iter().map(|node| &node.client));
        let client = Client::new(Options { operation_timeout: TIMEOUT, ..options });
        Ok(Self {
            spec,
            client,
            running: Mutex::default(),
            history: Arc::default(),
            time_offset_ms: AtomicU64::new(0),
            _reserved_ports: ports,
            _dir: dir,
        })
    }

    /// Stops a node gracefully, if it is running.
    async fn stop(&self, id: u64) {
        // The cluster owns the node until it has exited, even if the caller drops this future.
        let Some(exited) = self.running.lock().get(&id).map(Node::stop) else { return };
        exited.await;
        if let Some(node) = self.running.lock().remove(&id) {
            assert_clean_exit(id, node.kill());
        }
    }

    /// Starts a node and waits until it is serving.
    async fn start<S: StateMachine + Default>(&self, id: u64) -> Result<(), ClusterError> {
        if self.spec.node(NodeId(id)).is_none() {
            return Err(ClusterError(format!("the cluster has no node {id}")));
        }
        let start_error = |error| step_error(format_args!("node {id} failed to start"), error);
        let mut builder = ServerBuilder::new(self.spec.clone(), NodeId(id));
        if is_custom::<S>() {
            builder.command_sink = Some(Arc::<CommandHistory>::clone(&self.history));
        }
        let node = Node::start::<S>(builder).map_err(start_error)?;
        let started = node.started();
        // The cluster owns the node even if the caller drops this future.
        self.running.lock().insert(id, node);
        if started.await {
            self.broadcast_time_offset().await;
            return Ok(());
        }
        let node = self.running.lock().remove(&id);
        // The node has exited on its own, and `kill` returns its error.
        match node {
            Some(node) => node.kill().map_err(start_error),
            None => Ok(()),
        }
    }

    /// Checks that `New` reaches the current state both from a snapshot and from the commands.
    async fn check_compatibility<Old: StateMachine, New: StateMachine + Default>(
        &self,
    ) -> Result<(), ClusterError> {
        let Some((_, handle)) = self.handles().pop() else { return Ok(()) };
        let read = async || handle.read_machine(Old::image).await;
        let (applied, image) = wait_for("a node has not loaded its state", read).await?;
        let image = image_bytes(&image);

        New::restore(&mut &image[..])
            .and_then(|restored| restored.check_older_image(&image))
            .map_err(|error| step_error("the new version cannot read an old snapshot", error))?;
        let replayed: New = self.history.replay(..=applied).map_err(replay_error)?;
        replayed.check_older_image(&image).map_err(replay_error)
    }

    async fn broadcast_time_offset(&self) {
        let handles: Vec<Handle> = self.running.lock().values().filter_map(Node::handle).collect();
        for handle in handles {
            handle.set_time_offset(self.time_offset_ms.load(Ordering::Relaxed)).await;
        }
    }

    /// The handles of the running nodes. Panics if a node has exited on its own.
    fn handles(&self) -> Vec<(u64, Handle)> {
        let mut running = self.running.lock();
        for (id, node) in running.extract_if(.., |_, node| node.has_exited()) {
            assert_clean_exit(id, node.kill());
        }
        running.iter().filter_map(|(id, node)| Some((*id, node.handle()?))).collect()
    }

    /// Waits until each running node has applied the entries that any running node has in its log
    /// now. Fails if two nodes have given different replies.
    async fn catch_up(&self) -> Result<(), ClusterError> {
        let mut target = Index(u64::MAX);
        let has_reached = async || {
            let mut hashes = BTreeMap::new();
            let mut longest = Index(0);
            for (id, handle) in self.handles() {
                let Status { applied, last, state_hash, .. } = handle.status().await?;
                let (first, hash) = *hashes.entry(applied).or_insert((id, state_hash));
                if hash != state_hash {
                    let message = format!(
                        "nodes {first} and {id} gave different replies up to entry {applied}"
                    );
                    return Some(Err(ClusterError(message)));
                }
                longest = longest.max(last);
            }
            // A new leader may remove entries.
            target = target.min(longest);
            hashes.keys().all(|applied| target <= *applied).then_some(Ok(()))
        };
        wait_for("there is no quorum, or a node has not caught up", has_reached).await?
    }
}

impl Drop for Nodes {
    fn drop(&mut self) {
        let running = std::mem::take(&mut *self.running.lock());
        let results: Vec<_> = running.into_iter().map(|(id, node)| (id, node.kill())).collect();
        if !thread::panicking() {
            for (id, result) in results {
                assert_clean_exit(id, result);
            }
        }
    }
}

fn assert_clean_exit(id: u64, result: Result<(), ServerError>) {
    if let Err(error) = result {
        panic!("node {id} exited: {error}");
    }
}

fn reserve_port(reserved: &mut Vec<TcpSocket>) -> io::Result<std::net::SocketAddr> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(([127, 0, 0, 1], 0).into())?;
    let address = socket.local_addr();
    reserved.push(socket);
    address
}

/// Calls `poll` until it returns a value. `failure` is the message on timeout.
async fn wait_for<T>(
    failure: &str,
    mut poll: impl AsyncFnMut() -> Option<T>,
) -> Result<T, ClusterError> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        match poll().await {
            Some(found) => return Ok(found),
            None if Instant::now() < deadline => sleep(POLL_INTERVAL).await,
            None => {
                return Err(ClusterError(format!("after {} s, {failure}", TIMEOUT.as_secs())));
            }
        }
    }
}
