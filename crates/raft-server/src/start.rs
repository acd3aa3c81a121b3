//! Starts a node from its configuration, runs it and stops it.
//!
//! [`run_once`] has the steps of a start in their order. [`Running`] connects the parts below, and
//! ends them when the node stops.
//!
//! # Ports
//!
//! * The port for peers receives Raft messages, and the requests that followers forward to the
//!   leader. The node sends its own messages on the connections that it dials.
//! * The port for clients serves the gRPC services. With the key-value store, it also serves etcd's
//!   API and the pages of the HTTP port.
//! * The HTTP port serves health checks and metrics. It opens first, so that it answers while the
//!   node reads its log.
//!
//! # Threads
//!
//! * The caller's runtime runs the driver, which owns the replica, and the connections to peers. It
//!   also runs the connections of clients, unless they have [`connection_threads`].
//! * `log` writes and syncs the log, and `segments` prepares the next log file.
//! * `snapshots` reads and writes snapshot files.
//! * `http` serves the HTTP port.
//! * `tls peers` and `tls clients` perform the handshakes of a port that uses TLS.
//!
//! # Channels
//!
//! The other parts exchange messages with the driver through bounded channels and queues:
//!
//! | from | to | content |
//! |---|---|---|
//! | services | driver | requests and inquiries, each with a channel for its answer |
//! | streams from peers | driver | batches of Raft messages |
//! | dialers | driver | peers whose processes have exited |
//! | `http` | driver | health queries |
//! | `log`, `snapshots` | driver | finished jobs, and the messages that waited for a sync |
//! | driver | `log`, `snapshots` | jobs |
//! | driver | dialers | Raft messages, in one outbox for each peer |

mod addresses;
mod announced;
mod builder;
mod claims;
mod connection_threads;
mod disk_threads;
mod founder;
mod joining;
mod origin;
mod preflight;
mod running;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, OnceLock};

use raft_api::NodeAddresses;
use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_core::{Incarnation, Membership, NodeId};
use raft_replica::disk::UNFINISHED_RECOVERY;
use raft_replica::{
    Cut, Disk, OpenError, OpenReport, Opened, ReadOnlyDisk, RecordSink, Replica, StateMachine,
    StorageError, inspect,
};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use self::addresses::{BoundAddresses, describe};
pub use self::builder::ServerBuilder;
pub(crate) use self::joining::{ask_members, first_start};
pub(crate) use self::preflight::check_memory;
pub(crate) use self::running::panic_error;
use self::running::{FLUSH_MAX, OpenPorts, OpenedNode, Running};
use crate::driver::STALLED_AFTER;
use crate::error::ServerError;
use crate::identity::{ClusterIdentity, used};
use crate::memory::budget::MemoryBudget;
use crate::monitor::http;
use crate::process::clock::Clock;
use crate::process::limits::Limits;
use crate::process::private_files;
use crate::process::recording::Recording;
use crate::service::Services;
use crate::service::lifecycle::Lifecycle;
use crate::storage::disk::NodeDisk;
use crate::storage::fault_injection;
use crate::transport::accept::LimitedPort;
use crate::transport::ports::Port;
use crate::transport::{LocalNode, inflight_bytes_max};

/// Runs a node until `stop` is cancelled, and cancels `serving` when the node begins to serve.
///
/// A client can ask a node that waits to join a cluster to found one instead. The node then stops,
/// makes itself the only member in its data directory, and starts again.
pub(crate) async fn run<S: StateMachine + Default>(
    options: ServerBuilder,
    stop: CancellationToken,
    serving: CancellationToken,
) -> Result<(), ServerError> {
    preflight::check_settings(&options.config)?;
    preflight::check_auth(&options.config, Services::of::<S>())?;

    let mut disk = None;
    loop {
        let node = find_node(&options)?;
        let lifecycle = Arc::new(Lifecycle::new(&stop));
        preflight::check_former_data_dir(&options.config, &node)?;
        claims::refuse_claimed(&node.data_dir)?;
        Box::pin(run_once::<S>(&options, &node, &mut disk, &lifecycle, &serving)).await?;
        if !lifecycle.founds() || stop.is_cancelled() {
            tracing::info!(node = %node.id, "stopped");
            return Ok(());
        }

        // No thread may write to the directory while it is prepared, however slow the disk is.
        options.threads.close();
        if stop.run_until_cancelled(options.threads.wait()).await.is_none() {
            return Ok(());
        }
        let disk = disk.as_ref().expect("the first run has created the disk");
        founder::prepare_directory(&options.config, &node, disk)?;
    }
}

/// Waits until the threads of a stopped node no longer use its data directory, unless the disk hangs.
pub(crate) async fn wait_for_threads(threads: &TaskTracker) {
    threads.close();
    drop(timeout(FLUSH_MAX, threads.wait()).await);
}

/// Starts a node, and runs it until it is stopped or asked to found a cluster. The first run stores
/// its disk in `kept_disk`, and later runs use the same disk.
async fn run_once<S: StateMachine + Default>(
    options: &ServerBuilder,
    node: &NodeConfig,
    kept_disk: &mut Option<Arc<dyn Disk>>,
    lifecycle: &Arc<Lifecycle>,
    serving: &CancellationToken,
) -> Result<(), ServerError> {
    let config = &options.config;
    let id = options.id;

    // Read the certificates, determine the limits, and check that the node may start.
    let security = preflight::security(config, id)?;
    let clock = Clock::start();
    let enforces_budget = options.owns_process && Services::of::<S>() == Services::WithKv;
    let budget = Arc::new(MemoryBudget::of(config, node).enforced_if(enforces_budget));
    let limits = Limits::raise(connection_threads::count(options, node, &budget))?;
    if options.joins && options.join_address.is_none() {
        preflight::check_address(config, node).await?;
    }
    preflight::wait_for_data_dir(node).await?;

    // Bind the ports now, so that a node that cannot get them creates no data directory. They
    // accept connections only after the log is read: a peer can handle a refused connection, but
    // would treat a silent connection as a fault.
    let listen = config.listen_lists(node);
    let peers = Port::bind("peers", &listen.peer, &[], id).await?;
    let plain = config.tls.plain_client_addresses();
    let clients = Port::bind("clients", &listen.client, plain, id).await?;

    // Answer health checks from now on. Metrics need the `instruments` of the running node.
    let instruments = Arc::new(OnceLock::new());
    let election_timeout = config.raft.election_timeout.min();
    let (_http, health_queries, pages) =
        http::start(id, listen.http, election_timeout, Arc::clone(&instruments))
            .map_err(ServerError::Thread)?;

    // Read the snapshot and the log.
    let recording = options.record.clone().map(|dir| record_into(dir, id)).transpose()?;
    let sink = recording.as_ref().map(Recording::sink);
    let disk = reuse_or_create_disk(kept_disk, options, node)?;
    let opened = warn_if_slow(id, || open::<S>(options, node, &disk, sink, clock, &budget))
        .map_err(|error| open_error(error, config, node))?;

    // Find out who this node is, and whether its data directory is a copy.
    let identity = Arc::new(identify(&opened.replica));
    let me = LocalNode::new(config, id, opened.report.incarnation, identity, security);
    preflight::check_alone(&me, node, opened.replica.node().membership()).await?;
    // The disk with injected faults has its own view of the directory.
    if options.debug_faults.is_none() {
        note_origin(node, &me.identity);
    }

    // Open the ports.
    let bound = BoundAddresses { peers: peers.bound(), clients: clients.bound() };
    preflight::warn_of_ports(config, node, &bound, &me.identity).await;
    let ports = open_ports(options, peers, clients, &limits, &budget)?;
    preflight::warn_of_settings(config, id);
    report_cut(id, &opened.report);

    // Start the threads for the disk, and connect the driver with them and with the network.
    let report = opened.report.clone();
    let waits_to_join = opened.replica.node().membership().is_empty();
    let opened = OpenedNode { node: node.clone(), me, opened, budget, clock };
    let running = Running::start(options, opened, Arc::clone(lifecycle), health_queries)?;
    instruments.get_or_init(|| running.instruments(&ports));

    // All threads run and the ports are open, so the start can no longer fail.
    log_ready(config, node, &bound, &report, limits.threads);
    if waits_to_join && options.etcd_flags.is_none() {
        log_waiting(node);
    }
    options.handle.get_or_init(|| running.context.handle.clone());
    serving.cancel();

    // Serve until the node stops.
    let _tasks = announced::spawn(options, node, &running.context, &lifecycle.stop);
    let ended = running.until_stopped(ports, pages, lifecycle.stop.clone()).await;
    if let Some(recording) = recording {
        recording.finish();
    }
    ended
}

/// Returns the disk of an earlier run. The first run creates the disk and stores it in `kept`.
fn reuse_or_create_disk(
    kept: &mut Option<Arc<dyn Disk>>,
    options: &ServerBuilder,
    node: &NodeConfig,
) -> Result<Arc<dyn Disk>, ServerError> {
    if let Some(disk) = kept {
        return Ok(Arc::clone(disk));
    }
    let faults = options.debug_faults.as_deref();
    let disk = fault_injection::disk(Arc::<NodeDisk>::default(), node, faults)?;
    *kept = Some(Arc::clone(&disk));
    Ok(disk)
}

/// Starts the threads for the connections of clients, and lets the bound ports listen.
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
            hint: "replace `client: announced` by the address, for this node".to_owned(),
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

/// Converts the error of a data directory. If the directory may be permanently unusable, the result
/// also says how the node can rejoin without it.
fn open_error(error: OpenError, config: &ClusterSpec, node: &NodeConfig) -> ServerError {
    match error {
        OpenError::Storage(StorageError::NotOurs { ref found, .. })
            if found == UNFINISHED_RECOVERY =>
        {
            error.into()
        }
        OpenError::Inconsistent { .. }
        | OpenError::Storage(
            StorageError::Damaged(_) | StorageError::NotOurs { .. } | StorageError::Foreign { .. },
        ) => {
            let is_alone = is_only_member(config, node);
            let rejoin_commands =
                if is_alone { String::new() } else { rejoin_commands(config, node) };
            ServerError::Lost { error, rejoin_commands }
        }
        error => error.into(),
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

/// Calls `open`, and logs a warning while it runs if it takes long.
fn warn_if_slow<T>(id: NodeId, open: impl FnOnce() -> T) -> T {
    let (is_open, opening) = mpsc::channel::<()>();
    let report = move || {
        if opening.recv_timeout(STALLED_AFTER) == Err(RecvTimeoutError::Timeout) {
            let seconds = STALLED_AFTER.as_secs();
            tracing::warn!(node = %id, "still opening the data directory after {seconds} s: it has much data, or its disk stalls");
        }
    };
    // An error is ignored, because the node can start without the warning.
    drop(std::thread::Builder::new().spawn(report));
    let opened = open();
    drop(is_open);
    opened
}

fn record_into(dir: PathBuf, id: NodeId) -> Result<Recording, ServerError> {
    Recording::start(&dir, id).map_err(|error| ServerError::Record { dir, error })
}

/// Opens the data directory, or creates it, and restores the replica from it.
fn open<S: StateMachine + Default>(
    options: &ServerBuilder,
    node: &NodeConfig,
    disk: &Arc<dyn Disk>,
    record: Option<RecordSink>,
    clock: Clock,
    budget: &MemoryBudget,
) -> Result<Opened<S>, OpenError> {
    let ServerBuilder { config, joins, distrust, .. } = options;
    let cluster = config.cluster_id();
    let fresh_incarnation = Incarnation(rand::random());
    let raft = &config.raft;
    let defaults = raft_core::Config::new(cluster, node.id, fresh_incarnation);
    let core = raft_core::Config {
        // After each start, the node uses different random timeouts.
        seed: rand::random(),
        heartbeat: raft.heartbeat,
        election_timeout: raft.election_timeout.min(),
        election_jitter: raft.election_timeout.width(),
        fast_failover: raft.fast_failover,
        failover_stagger: raft.heartbeat.mul_f64(FAILOVER_STAGGER),
        trailing_entries: raft.trailing_entries,
        inflight_bytes_max: inflight_bytes_max(budget),
        uncommitted_bytes_max: defaults.uncommitted_bytes_max.min(2 * budget.for_buffers()),
        ..defaults
    };
    let options = raft_replica::Options {
        cluster,
        cluster_name: config.name.clone(),
        id: node.id,
        bootstrap: if *joins { Membership::default() } else { config.membership() },
        fresh_incarnation,
        core,
        segment_bytes: config.storage.segment_bytes,
        snapshot_entries: raft.snapshot_entries,
        snapshot_bytes: raft.snapshot_bytes,
        session_ttl_ms: SESSION_TTL_MS,
        check_entries: CHECK_ENTRIES,
        distrust: distrust.clone(),
        record,
    };
    let mut opened = raft_replica::open(disk, &node.data_dir, options, S::default, clock.now())?;
    opened.replica.free_state_before_loading(S::default);
    opened.replica.set_history_limits(config.history.bytes_max, config.history.saved_bytes_max);
    budget.limit(&mut opened.replica);
    Ok(opened)
}

/// The identity of a process that has just read its data directory.
fn identify<S: StateMachine>(replica: &Replica<S>) -> ClusterIdentity {
    let mut identity = ClusterIdentity::of_new_process();
    identity.machine = S::NAME;
    identity.note_newest_rules(replica.machine().version());
    identity.learn(replica.cluster_id(), used(replica));
    if replica.cluster_id() == 0 {
        identity.note_logged_id(replica.cluster_id_in_log());
    }
    identity
}

/// The delay between the elections of nodes that have detected the leader's exit, in heartbeats.
const FAILOVER_STAGGER: f64 = 0.4;

/// A session that is unused for this time expires. The leaders' clocks determine the time.
const SESSION_TTL_MS: u64 = 60 * 60 * 1000;

/// The number of entries between two comparisons of the nodes' states. A comparison needs an entry
/// of 33 bytes. Under load, this number of entries takes a second or less.
const CHECK_ENTRIES: u64 = 4096;

/// Logs that the node serves. People and programs wait for this line.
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
    tracing::info!(
        node = %id,
        "waiting to join a cluster: `raft-client set-config --add {}={address}` adds a new node. With \
         --file, --reconcile also replaces a lost data directory, and --found founds a cluster",
        id.0
    );
}

/// Logs a warning if the data directory is a copy: the original node does not run now, but it may
/// have run after the copy was made, or start again later. Then makes the files private and writes
/// `ORIGIN`.
fn note_origin(node: &NodeConfig, identity: &ClusterIdentity) {
    let id = node.id;
    let data_dir = node.data_dir.display();
    if let Some(original) = origin::of_copy(&node.data_dir) {
        identity.note_copy();
        tracing::warn!(
            node = %id, %data_dir, %original,
            "the data directory is a copy. If a node has used the original since then, or will use it again, \
             stop this node, and make a new cluster from the copy with `{} recover`",
            crate::program::name()
        );
    }
    // `ORIGIN` can recognise a copy by the time at which an inode changed, and a new mode changes
    // that time. So the modes must change after `ORIGIN` is read and before it is written.
    if let Err((path, error)) = private_files::narrow(&node.data_dir) {
        tracing::warn!(node = %id, path = %path.display(), %error, "could not take the permissions from other users");
    }
    if let Err(error) = origin::note(&node.data_dir) {
        tracing::debug!(node = %id, %data_dir, %error, "could not write the file ORIGIN");
    }
}

/// Logs which data was removed after the log's last batch.
fn report_cut(node: NodeId, report: &OpenReport) {
    let Some(Cut { path, offset, torn }) = &report.log.cut else { return };
    let file = path.display();
    let last_index = report.last;
    if *torn {
        tracing::warn!(
            %node, %file, offset, %last_index,
            "removed an incomplete write from the end of the log. After a crash, this is normal, and the write \
             was not acknowledged. Without a crash, the disk has damaged the last write"
        );
    } else {
        tracing::info!(
            %node, %file, offset, %last_index,
            "cleared the file after the end of the log. The data there usually comes from an earlier use of the \
             file, but damaged writes can look the same"
        );
    }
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
    let contact = inspection.membership().map(|it| it.contact(id));
    let NodeAddresses { peer, client, http } = NodeAddresses::decode(&contact.unwrap_or_default());
    let or = |known: String, derived: String| if known.is_empty() { derived } else { known };
    Some(NodeConfig {
        peer: or(peer, node.peer),
        client: or(client, node.client),
        http: or(http, node.http),
        ..node
    })
}

/// Whether this node is the only member of its cluster, according to the cluster file and the
/// readable part of the node's data directory.
fn is_only_member(config: &ClusterSpec, node: &NodeConfig) -> bool {
    let disk: Arc<dyn Disk> = Arc::new(ReadOnlyDisk);
    let is_only = |membership: &Membership| membership.members() == BTreeSet::from([node.id]);
    config.nodes.iter().all(|other| other.id == node.id)
        && inspect(&disk, &node.data_dir).is_ok_and(|inspection| {
            inspection.membership().is_none_or(is_only)
                && inspection.snapshots.iter().all(|snapshot| is_only(&snapshot.meta.membership))
        })
}

/// Returns the steps with which a node that lost its data directory becomes a member again.
fn rejoin_commands(config: &ClusterSpec, node: &NodeConfig) -> String {
    let id = node.id;
    let file = config.path.display();
    let dir = node.data_dir.display();
    let list =
        if config.node(id).is_some() { String::new() } else { format!("write {id} into {file}, ") };
    format!(
        "{list}if the node has data, move {dir} away and start the node with --join. Then run `raft-client \
         set-config --file {file} --reconcile`"
    )
}
