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

mod announced;
mod builder;
mod checks;
mod claims;
mod connection_threads;
mod damage;
mod data_dir;
mod disk_threads;
mod joining;
mod running;
mod unlisted_learner;

use std::path::PathBuf;
use std::sync::atomic::Ordering;
use std::sync::{Arc, OnceLock};

use raft_admin::process::limits::Limits;
use raft_admin::start::addresses::BoundAddresses;
use raft_admin::start::data_dir::{log_copy, log_recovery, record_origin, warn_if_slow};
use raft_admin::start::set_aside::Damage;
use raft_admin::start::{
    bootstrap, find_node, log_ready, log_waiting, origin, preflight, quarantine,
};
use raft_config::{ClusterSpec, NodeConfig};
use raft_core::{Membership, NodeId};
use raft_replica::{Disk, StateMachine};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

pub use self::builder::ServerBuilder;
use self::data_dir::{Origin, identify, open};
pub(crate) use self::joining::{first_start, query_members};
use self::running::{FLUSH_TIMEOUT, OpenPorts, OpenedNode, Running};
pub(crate) use self::running::{panic_error, panic_message};
use crate::error::ServerError;
use crate::event_loop::STALL_THRESHOLD;
use crate::memory::budget::MemoryBudget;
use crate::monitor::http;
use crate::node_watch;
use crate::process::clock::Clock;
use crate::process::fatal;
use crate::process::recording::{self, Recording};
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
/// then stops, records itself as the only member in its data directory, and restarts. A node also
/// restarts after it has set a damaged data directory aside.
pub(crate) async fn run<S: StateMachine + Default>(
    mut options: ServerBuilder,
    stop: CancellationToken,
    serving: CancellationToken,
) -> Result<(), ServerError> {
    crate::config::clamp_durations(&mut options.config);
    preflight::check_settings(&options.config)?;
    let has_kv_store = Services::for_state_machine::<S>() == Services::WithKv;
    preflight::check_auth(&options.config, has_kv_store)?;

    let address = options.join_address.as_deref();
    let node = find_node(&options.config, options.id, options.joins, address)?;
    preflight::check_former_data_dir(&options.config, &node)?;
    claims::check_unclaimed(&node.data_dir)?;
    quarantine::check_not_ahead(&node.data_dir)?;

    let mut disk = None;
    loop {
        let lifecycle = Arc::new(Lifecycle::new(&stop));
        let damage = if let Some(reason) = quarantine::reason(&node.data_dir) {
            preflight::wait_for_data_dir(&node).await?;
            Some(Damage::Quarantine(reason))
        } else {
            let run = Box::pin(run_once::<S>(&options, &node, &mut disk, &lifecycle, &serving));
            run.await.err().map(Damage::from_error).transpose()?
        };
        if let Some(damage) = damage {
            let disk = reuse_or_create_disk(&mut disk, &options, &node)?;
            let recovery = Box::pin(damage::recover(&options, &node, &disk, damage));
            let Some(recovered) = stop.run_until_cancelled(recovery).await else { return Ok(()) };
            recovered?;
            continue;
        }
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
    let security = checks::security(config, id)?;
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

    let (peers, clients, bound) = bind_ports(config, node).await?;

    // Serve health checks from now on. Metrics need the `instruments` of the running node.
    let instruments = Arc::new(OnceLock::new());
    let election_timeout = config.raft.election_timeout.min();
    let (_http, health_queries, pages) =
        http::start(id, config.listen_lists(node).http, election_timeout, Arc::clone(&instruments))
            .map_err(ServerError::Thread)?;

    // Read the snapshot and the WAL.
    let recording = options.record.clone().map(|dir| start_recording(dir, id)).transpose()?;
    let sink = recording.as_ref().map(Recording::sink);
    let disk = reuse_or_create_disk(cached_disk, options, node)?;
    let joins = options.joins || unlisted_learner::must_join(config, node, &*disk, &security).await;
    let bootstrap = if joins { Membership::default() } else { config.membership() };
    let warning = warn_if_slow(id, STALL_THRESHOLD);
    let is_copy = options.debug_faults.is_none() && origin::is_copy(&node.data_dir);
    let opened =
        open::<S>(options, node, &disk, Origin { bootstrap, is_copy }, sink, clock, &budget)?;
    drop(warning);

    // Determine the node's identity.
    let identity = Arc::new(identify(&opened.replica));
    let me = LocalNode::new(config, id, opened.report.incarnation, identity, security);
    checks::check_no_duplicate(&me, node, opened.replica.node().membership()).await?;
    // The fault-injecting disk has its own view of the directory.
    if options.debug_faults.is_none() {
        record_origin(node, opened.replica.durable_commit());
    }
    if is_copy {
        log_copy(node);
        me.identity.mark_as_copy();
    }

    // Open the ports.
    if preflight::warn_about_ports(config, node, &bound).await {
        me.identity.mark_as_open();
    }
    let ports = open_ports(options, peers, clients, &limits, &budget)?;
    preflight::warn_about_settings(config, id);
    budget.warn_about_quota(id);
    log_recovery(id, &opened.report);

    // Start the disk threads, and connect the event loop to them and to the network.
    let report = opened.report.clone();
    let is_waiting_to_join = opened.replica.node().membership().is_empty();
    let opened = OpenedNode { node: node.clone(), me, opened, budget, clock };
    let running = Running::start(options, opened, Arc::clone(lifecycle), health_queries)?;
    if report.rebuilt_snapshot.is_some() {
        running.context.node.counters.storage_repairs.fetch_add(1, Ordering::Relaxed);
    }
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

/// Binds the peer and the client port. This comes first, so that a failure leaves no data directory
/// behind. They start listening only after the WAL is read: a peer can handle a refused connection,
/// but would treat a silent one as a fault.
async fn bind_ports(
    config: &ClusterSpec,
    node: &NodeConfig,
) -> Result<(Port, Port, BoundAddresses), ServerError> {
    let listen = config.listen_lists(node);
    let peers = Port::bind("peers", &listen.peer, &[], node.id).await?;
    let plain = config.tls.plain_client_addresses();
    let clients = Port::bind("clients", &listen.client, plain, node.id).await?;
    let bound = BoundAddresses { peers: peers.bound(), clients: clients.bound() };
    preflight::check_exposure(config, &bound)?;
    Ok((peers, clients, bound))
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

fn start_recording(dir: PathBuf, id: NodeId) -> Result<Recording, ServerError> {
    fatal::set_recording_flush(recording::flush);
    Recording::start(&dir, id).map_err(|error| ServerError::Record { dir, error })
}
