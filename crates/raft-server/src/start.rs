//! Starts a node from its configuration, runs it and stops it.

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
use std::net::SocketAddr;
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

use self::addresses::describe;
pub use self::builder::ServerBuilder;
pub(crate) use self::joining::{ask_members, first_start};
pub(crate) use self::preflight::check_memory;
pub(crate) use self::running::panic_error;
use self::running::{BoundPorts, FLUSH_MAX, Running};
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
pub(crate) async fn run<S: StateMachine + Default>(
    options: ServerBuilder,
    stop: CancellationToken,
    serving: CancellationToken,
) -> Result<(), ServerError> {
    preflight::check_settings(&options.config)?;
    preflight::check_auth(&options.config, Services::of::<S>())?;
    let mut disk = None;
    loop {
        let (node, lifecycle) = (find_node(&options)?, Arc::new(Lifecycle::new(&stop)));
        preflight::check_former_data_dir(&options.config, &node)?;
        claims::refuse_claimed(&node.data_dir)?;
        Box::pin(run_once::<S>(&options, &node, &mut disk, &lifecycle, &serving)).await?;
        let Some(disk) = disk.as_ref().filter(|_| lifecycle.founds() && !stop.is_cancelled())
        else {
            tracing::info!(node = %node.id, "stopped");
            return Ok(());
        };
        // No thread may write to the directory while it is prepared, however slow the disk is.
        options.threads.close();
        if stop.run_until_cancelled(options.threads.wait()).await.is_none() {
            return Ok(());
        }
        founder::prepare_directory(&options.config, &node, disk)?;
    }
}

/// Waits until the threads of a stopped node no longer use its data directory, unless the disk hangs.
pub(crate) async fn wait_for_threads(threads: &TaskTracker) {
    threads.close();
    drop(timeout(FLUSH_MAX, threads.wait()).await);
}

/// Runs a node until it is stopped, or shall found a cluster. `disk` is created in the first run.
async fn run_once<S: StateMachine + Default>(
    options: &ServerBuilder,
    node: &NodeConfig,
    disk: &mut Option<Arc<dyn Disk>>,
    lifecycle: &Arc<Lifecycle>,
    serving: &CancellationToken,
) -> Result<(), ServerError> {
    let (config, id) = (&options.config, options.id);
    let security = preflight::security(config, id)?;
    let clock = Clock::start();
    let owns_process = options.owns_process && Services::of::<S>() == Services::WithKv;
    let budget = Arc::new(MemoryBudget::of(config, node).enforced_if(owns_process));
    let limits = Limits::raise(connection_threads::count(options, node, &budget))?;
    if options.joins && options.join_address.is_none() {
        preflight::check_address(config, node).await?;
    }
    preflight::wait_for_data_dir(node).await?;
    // The ports are bound now, so that a node without a port creates no data directory. They are
    // opened only after the log is read: a peer can handle a refused connection, but would treat a
    // silent connection as a fault.
    let listen = config.listen_lists(node);
    let peers = Port::bind("peers", &listen.peer, &[], id).await?;
    let plain = config.tls.plain_client_addresses();
    let clients = Port::bind("clients", &listen.client, plain, id).await?;
    let instruments = Arc::new(OnceLock::new());
    let election_timeout = config.raft.election_timeout.min();
    let (_http, health_queries, pages) =
        http::start(id, listen.http, election_timeout, Arc::clone(&instruments))
            .map_err(ServerError::Thread)?;
    let recording = options.record.clone().map(|dir| record_into(dir, id)).transpose()?;
    let sink = recording.as_ref().map(Recording::sink);
    let faults = options.debug_faults.as_deref();
    let new_disk = || fault_injection::disk(Arc::<NodeDisk>::default(), node, faults);
    let disk = &*disk.insert(disk.clone().map_or_else(new_disk, Ok)?);
    let opened = reporting_delay(id, || open::<S>(options, node, disk, sink, clock, &budget))
        .map_err(|error| open_error(error, config, node))?;
    let identity = Arc::new(identify(&opened.replica));
    let me = LocalNode::new(config, id, opened.report.incarnation, identity, security);
    preflight::check_alone(&me, node, opened.replica.node().membership()).await?;
    // The disk with injected faults has its own view of the directory.
    if options.debug_faults.is_none() {
        note_origin(node, &me.identity);
    }
    let bound = [peers.bound(), clients.bound()];
    preflight::warn_of_ports(config, node, &bound, &me.identity).await;
    let threads = connection_threads::start(options, limits.threads, &budget)?;
    let clients = LimitedPort::new(clients.listen()?, budget.connection_limit(limits.clients));
    let ports = BoundPorts {
        peers: LimitedPort::new(peers.listen()?, limits.peers),
        clients: LimitedPort { threads, ..clients },
    };
    preflight::warn_of_settings(config, id);
    report_cut(id, &opened.report);
    let (report, waits) = (opened.report.clone(), opened.replica.node().membership().is_empty());
    let running = Running::start(
        options,
        node.clone(),
        me,
        opened,
        (budget, Arc::clone(lifecycle)),
        health_queries,
        clock,
    )?;
    instruments.get_or_init(|| running.instruments(&ports));
    // All threads run and the ports are open, so the start can no longer fail.
    log_ready(config, node, &bound, &report, limits.threads);
    if waits && options.etcd_flags.is_none() {
        log_waiting(node);
    }
    options.handle.get_or_init(|| running.context.handle.clone());
    serving.cancel();
    let _tasks = announced::spawn(options, node, &running.context, &lifecycle.stop);
    let ended = running.until_stopped(ports, pages, lifecycle.stop.clone()).await;
    if let Some(recording) = recording {
        recording.finish();
    }
    ended
}

/// Returns the configuration of this node, which need not be in the cluster file.
fn find_node(options: &ServerBuilder) -> Result<NodeConfig, ServerError> {
    let (config, id) = (&options.config, options.id);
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

/// Opens the data directory, and says so in the log if that takes long.
fn reporting_delay<T>(id: NodeId, open: impl FnOnce() -> T) -> T {
    let (is_open, opening) = mpsc::channel::<()>();
    let report = move || {
        if opening.recv_timeout(STALLED_AFTER) == Err(RecvTimeoutError::Timeout) {
            let seconds = STALLED_AFTER.as_secs();
            tracing::warn!(node = %id, "still opening the data directory after {seconds} s: it has much data, or its disk stalls");
        }
    };
    // The node also starts without this thread.
    drop(std::thread::Builder::new().spawn(report));
    let opened = open();
    drop(is_open);
    opened
}

fn record_into(dir: PathBuf, id: NodeId) -> Result<Recording, ServerError> {
    Recording::start(&dir, id).map_err(|error| ServerError::Record { dir, error })
}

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
    let usual = raft_core::Config::new(cluster, node.id, fresh_incarnation);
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
        uncommitted_bytes_max: usual.uncommitted_bytes_max.min(2 * budget.for_buffers()),
        ..usual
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
    [peers, clients]: &[Vec<SocketAddr>; 2],
    report: &OpenReport,
    connection_threads: usize,
) {
    let build = if cfg!(debug_assertions) { "debug build" } else { "release build" };
    tracing::info!(
        node = %node.id,
        cluster = %config.name,
        peers = %describe(&node.peer, peers),
        clients = %describe(&node.client, clients),
        data_dir = %node.data_dir.display(),
        incarnation = %report.incarnation,
        last_index = %report.last,
        connection_threads,
        pid = std::process::id(),
        build,
        "ready"
    );
}

/// Logs how a node becomes a member that has never been one.
fn log_waiting(node: &NodeConfig) {
    let (id, address) = (node.id, preflight::address_to_add(node));
    tracing::info!(
        node = %id,
        "waiting to join a cluster: `raft-client set-config --add {}={address}` adds a new node. With \
         --file, --reconcile also replaces a lost data directory, and --found founds a cluster",
        id.0
    );
}

/// Logs a warning if the data directory is a copy. The original node does not run now, but it may have
/// run after the copy was made, or start again later.
fn note_origin(node: &NodeConfig, identity: &ClusterIdentity) {
    let (id, data_dir) = (node.id, node.data_dir.display());
    if let Some(original) = origin::of_copy(&node.data_dir) {
        identity.note_copy();
        tracing::warn!(
            node = %id, %data_dir, %original,
            "the data directory is a copy. If a node has used the original since then, or will use it again, \
             stop this node, and make a new cluster from the copy with `{} recover`",
            crate::program::name()
        );
    }
    // A change of mode changes the time by which `ORIGIN` can recognise a copy, so it belongs here.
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
    let (file, last_index) = (path.display(), report.last);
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
    let (id, file, dir) = (node.id, config.path.display(), node.data_dir.display());
    let list =
        if config.node(id).is_some() { String::new() } else { format!("write {id} into {file}, ") };
    format!(
        "{list}if the node has data, move {dir} away and start the node with --join. Then run `raft-client \
         set-config --file {file} --reconcile`"
    )
}
