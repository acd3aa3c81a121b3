//! The node lifecycle: startup, serving and shutdown.
//!
//! [`run_once`] contains the startup sequence. [`Running`] wires up the components below, and shuts
//! them down with the node.
//!
//! # Ports
//!
//! * The peer port receives Raft messages, and requests that followers forward to the leader.
//!   Outgoing messages use connections that the node dials itself.
//! * The client port serves the gRPC services. With the key-value store, it also serves the etcd
//!   API and the HTTP endpoints.
//! * The HTTP port serves health checks and metrics. It opens first, so that it responds while the
//!   node is reading its WAL.
//!
//! # Threads
//!
//! * The caller's runtime runs the event loop, which owns the replica, and the peer connections. It
//!   also runs client connections, unless they have [`connection_threads`].
//! * `log` writes and fsyncs the WAL, and `segments` preallocates the next segment.
//! * `snapshots` reads and writes snapshot files.
//! * `http` serves the HTTP port.
//! * `tls peers` and `tls clients` perform the handshakes of a port that uses TLS.
//!
//! # Channels
//!
//! The other components talk to the event loop through bounded channels and queues:
//!
//! | from | to | content |
//! |---|---|---|
//! | services | event loop | requests and queries, each with a response channel |
//! | streams from peers | event loop | batches of Raft messages |
//! | dialers | event loop | peers whose processes have exited |
//! | `http` | event loop | health queries |
//! | `log`, `snapshots` | event loop | finished jobs, and the messages that waited for a sync |
//! | event loop | `log`, `snapshots` | jobs |
//! | event loop | dialers | Raft messages, in one outbox for each peer |

mod addresses;
mod announced;
mod bootstrap;
mod builder;
mod claims;
mod connection_threads;
mod data_dir;
mod disk_threads;
mod joining;
mod origin;
mod preflight;
mod running;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use raft_api::NodeAddresses;
use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_core::NodeId;
use raft_replica::{Disk, OpenReport, ReadOnlyDisk, StateMachine, inspect};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::addresses::{BoundAddresses, describe};
pub use self::builder::ServerBuilder;
use self::data_dir::{
    check_and_record_origin, identify, log_wal_truncation, open, open_error, warn_if_slow,
};
pub(crate) use self::joining::{first_start, query_members};
pub(crate) use self::preflight::{check_auth, check_memory};
use self::running::{FLUSH_TIMEOUT, OpenPorts, OpenedNode, Running};
pub(crate) use self::running::{panic_error, panic_message};
use crate::error::ServerError;
use crate::memory::budget::MemoryBudget;
use crate::monitor::http;
use crate::node_watch;
use crate::process::clock::Clock;
use crate::process::limits::Limits;
use crate::process::recording::Recording;
use crate::service::Services;
use crate::service::lifecycle::Lifecycle;
use crate::storage::disk::NodeDisk;
use crate::storage::fault_injection;
use crate::transport::LocalNode;
use crate::transport::accept::LimitedPort;
use crate::transport::ports::Port;

/// Runs a node until `stop` is cancelled, and cancels `serving` once the node is serving.
///
/// A client can tell a node that is waiting to join a cluster to bootstrap one instead. The node
/// then stops, records itself as the only member in its data directory, and restarts.
pub(crate) async fn run<S: StateMachine + Default>(
    mut options: ServerBuilder,
    stop: CancellationToken,
    serving: CancellationToken,
) -> Result<(), ServerError> {
    crate::config::clamp_durations(&mut options.config);
    preflight::check_settings(&options.config)?;
    check_auth(&options.config, Services::for_state_machine::<S>())?;

    let mut disk = None;
    loop {
        let node = find_node(&options)?;
        let lifecycle = Arc::new(Lifecycle::new(&stop));
        preflight::check_former_data_dir(&options.config, &node)?;
        claims::check_unclaimed(&node.data_dir)?;
        Box::pin(run_once::<S>(&options, &node, &mut disk, &lifecycle, &serving)).await?;
        if !lifecycle.should_bootstrap() || stop.is_cancelled() {
            tracing::info!(node = %node.id, "stopped");
            return Ok(());
        }

        // No thread may write to the directory while it is being prepared, however slow the disk
        // is.
        options.threads.close();
        if stop.run_until_cancelled(options.threads.wait()).await.is_none() {
            return Ok(());
        }
        let disk = disk.as_ref().expect("the first run has created the disk");
        bootstrap::prepare_directory(&options.config, &node, disk)?;
    }
}

/// Waits for a stopped node's threads to release the data directory, unless the disk hangs.
pub(crate) async fn wait_for_threads(threads: &TaskTracker) {
    threads.close();
    drop(timeout(FLUSH_TIMEOUT, threads.wait()).await);
}

/// Starts a node, and runs it until it is stopped or asked to bootstrap a cluster. The first run
/// stores its disk in `cached_disk`, and later runs use the same disk.
async fn run_once<S: StateMachine + Default>(
    options: &ServerBuilder,
    node: &NodeConfig,
    cached_disk: &mut Option<Arc<dyn Disk>>,
    lifecycle: &Arc<Lifecycle>,
    serving: &CancellationToken,
) -> Result<(), ServerError> {
    let config = &options.config;
    let id = options.id;

    // Read the certificates, determine the limits, and check that the node may start.
    let security = preflight::security(config, id)?;
    let clock = Clock::start();
    let enforces_budget =
        options.owns_process && Services::for_state_machine::<S>() == Services::WithKv;
    let budget =
        Arc::new(MemoryBudget::from_config(config, node).with_owns_process(enforces_budget));
    let limits = Limits::raise(connection_threads::count(options, node, &budget))?;
    if options.joins && options.join_address.is_none() {
        preflight::check_address(config, node).await?;
    }
    preflight::wait_for_data_dir(node).await?;

    // Bind the ports first, so that a bind failure leaves no data directory behind. They start
    // listening only after the WAL is read: a peer can handle a refused connection, but would treat
    // a silent one as a fault.
    let listen = config.listen_lists(node);
    let peers = Port::bind("peers", &listen.peer, &[], id).await?;
    let plain = config.tls.plain_client_addresses();
    let clients = Port::bind("clients", &listen.client, plain, id).await?;
    let bound = BoundAddresses { peers: peers.bound(), clients: clients.bound() };
    preflight::check_exposure(config, &bound)?;

    // Serve health checks from now on. Metrics need the `instruments` of the running node.
    let instruments = Arc::new(OnceLock::new());
    let election_timeout = config.raft.election_timeout.min();
    let (_http, health_queries, pages) =
        http::start(id, listen.http, election_timeout, Arc::clone(&instruments))
            .map_err(ServerError::Thread)?;

    // Read the snapshot and the WAL.
    let recording = options.record.clone().map(|dir| start_recording(dir, id)).transpose()?;
    let sink = recording.as_ref().map(Recording::sink);
    let disk = reuse_or_create_disk(cached_disk, options, node)?;
    let opened = warn_if_slow(id, || open::<S>(options, node, &disk, sink, clock, &budget))
        .map_err(|error| open_error(error, config, node))?;

    // Determine the node's identity, and whether its data directory is a copy.
    let identity = Arc::new(identify(&opened.replica));
    let me = LocalNode::new(config, id, opened.report.incarnation, identity, security);
    preflight::check_no_duplicate(&me, node, opened.replica.node().membership()).await?;
    // The fault-injecting disk has its own view of the directory.
    if options.debug_faults.is_none() {
        check_and_record_origin(node, &me.identity);
    }

    // Open the ports.
    preflight::warn_about_ports(config, node, &bound, &me.identity).await;
    let ports = open_ports(options, peers, clients, &limits, &budget)?;
    preflight::warn_about_settings(config, id);
    log_wal_truncation(id, &opened.report);

    // Start the disk threads, and connect the event loop to them and to the network.
    let report = opened.report.clone();
    let is_waiting_to_join = opened.replica.node().membership().is_empty();
    let opened = OpenedNode { node: node.clone(), me, opened, budget, clock };
    let running = Running::start(options, opened, Arc::clone(lifecycle), health_queries)?;
    instruments.get_or_init(|| running.instruments(&ports));

    // All threads are running and the ports are open, so startup can no longer fail.
    log_ready(config, node, &bound, &report, limits.threads);
    if is_waiting_to_join && options.etcd_flags.is_none() {
        log_waiting(node);
    }
    options.handle.get_or_init(|| running.context.handle.clone());
    serving.cancel();

    // Serve until the node stops.
    let _tasks = announced::spawn(options, node, &running.context, &lifecycle.stop);
    let publishing = node_watch::publish(id, running.context.handle.clone(), &options.states);
    let (result, ()) =
        tokio::join!(running.until_stopped(ports, pages, lifecycle.stop.clone()), publishing);
    if let Some(recording) = recording {
        recording.finish();
    }
    result
}

/// Returns the disk of an earlier run. The first run creates the disk and stores it in `cached`.
fn reuse_or_create_disk(
    cached: &mut Option<Arc<dyn Disk>>,
    options: &ServerBuilder,
    node: &NodeConfig,
) -> Result<Arc<dyn Disk>, ServerError> {
    if let Some(disk) = cached {
        return Ok(Arc::clone(disk));
    }
    let faults = options.debug_faults.as_deref();
    let disk = fault_injection::disk(Arc::<NodeDisk>::default(), node, faults)?;
    *cached = Some(Arc::clone(&disk));
    Ok(disk)
}

/// Starts the client connection threads, and listens on the bound ports.
fn open_ports(
    options: &ServerBuilder,
    peers: Port,
    clients: Port,
    limits: &Limits,
    budget: &Arc<MemoryBudget>,
) -> Result<OpenPorts, ServerError> {
    let threads = connection_threads::start(options, limits.threads, budget)?;
    let clients = LimitedPort::new(clients.listen()?, budget.connection_limit(limits.clients));
    Ok(OpenPorts {
        peers: LimitedPort::new(peers.listen()?, limits.peers),
        clients: LimitedPort { threads, ..clients },
    })
}

/// Returns the configuration of this node, which need not be in the cluster file.
fn find_node(options: &ServerBuilder) -> Result<NodeConfig, ServerError> {
    let config = &options.config;
    let id = options.id;
    if let Some(addr) = &options.join_address {
        let error =
            |error| ServerError::Newcomer { id, addr: addr.clone(), error: Box::new(error) };
        return config.newcomer(id, Some(addr)).map_err(error);
    }
    match config.node(id).cloned().or_else(|| find_returning_node(config, id)) {
        Some(node) if node.client.is_empty() => Err(ServerError::Settings {
            reason: format!("the cluster file does not contain the client address of {id}"),
            hint: "replace `client: announced` with this node's address".to_owned(),
        }),
        Some(node) => Ok(node),
        None if options.joins => config.newcomer(id, None).map_err(|error| ServerError::Unplaced {
            id,
            file: config.path.clone(),
            error: error.into(),
        }),
        None => Err(unknown_node(config, id)),
    }
}

/// Returns the error for a node that is not in the cluster file.
pub(crate) fn unknown_node(config: &ClusterSpec, id: NodeId) -> ServerError {
    let known: Vec<_> = config.nodes.iter().map(|node| node.id.0.to_string()).collect();
    let file = config.path.display().to_string();
    let known = match known.as_slice() {
        [one] => format!("node {one} only"),
        several => format!("nodes {}", several.join(", ")),
    };
    ServerError::UnknownNode { id: id.0, file, known }
}

fn start_recording(dir: PathBuf, id: NodeId) -> Result<Recording, ServerError> {
    Recording::start(&dir, id).map_err(|error| ServerError::Record { dir, error })
}

/// Logs that the node is serving. Operators and tools wait for this line.
fn log_ready(
    config: &ClusterSpec,
    node: &NodeConfig,
    bound: &BoundAddresses,
    report: &OpenReport,
    connection_threads: usize,
) {
    let build = if cfg!(debug_assertions) { "debug build" } else { "release build" };
    tracing::info!(
        node = %node.id,
        cluster = %config.name,
        peers = %describe(&node.peer, &bound.peers),
        clients = %describe(&node.client, &bound.clients),
        data_dir = %node.data_dir.display(),
        incarnation = %report.incarnation,
        last_index = %report.last,
        connection_threads,
        pid = std::process::id(),
        build,
        "ready"
    );
}

/// Tells the operator how to add a node that has never been a member.
fn log_waiting(node: &NodeConfig) {
    let id = node.id;
    let address = preflight::address_to_add(node);
    let address = shell_words::quote(&address);
    tracing::info!(
        node = %id,
        "waiting to join a cluster: `raft-client set-config --add {}={address}` adds a new node. With \
         --file, --reconcile also replaces a lost data directory, and --bootstrap creates a cluster",
        id.0
    );
}

/// Returns the configuration of a node that has run here before but is not in the cluster file. Its
/// data directory, at the default path, must belong to this cluster and this node. Its log contains
/// its addresses.
fn find_returning_node(config: &ClusterSpec, id: NodeId) -> Option<NodeConfig> {
    let node = config.newcomer(id, None).ok()?;
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    // An error is ignored here. Opening the directory later reports it.
    let inspection = inspect(&disk, &node.data_dir).ok()?;
    let identity = inspection.identity.as_ref()?;
    if (identity.cluster, identity.node) != (config.cluster_id(), id) {
        return None;
    }
    let contact = inspection.membership().map(|membership| membership.contact(id));
    let NodeAddresses { peer, client, http } = NodeAddresses::decode(&contact.unwrap_or_default());
    let or = |known: String, derived: String| if known.is_empty() { derived } else { known };
    Some(NodeConfig {
        peer: or(peer, node.peer),
        client: or(client, node.client),
        http: or(http, node.http),
        ..node
    })
}

/// Returns the steps to rejoin the cluster after losing the data directory.
fn rejoin_commands(config: &ClusterSpec, node: &NodeConfig) -> String {
    let id = node.id;
    let file = config.path.to_string_lossy();
    let file = shell_words::quote(&file);
    let dir = node.data_dir.display();
    let list =
        if config.node(id).is_some() { String::new() } else { format!("add {id} to {file}, ") };
    format!(
        "{list}move {dir} aside unless it is empty, and start the node with --join. Then run \
         `raft-client set-config --file {file} --reconcile`"
    )
}
