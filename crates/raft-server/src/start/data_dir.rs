//! Opens the data directory at startup and logs what was found.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};

use raft_api::cluster::{ClusterSpec, NodeConfig};
use raft_core::{Incarnation, Membership, NodeId};
use raft_replica::disk::UNFINISHED_RECOVERY;
use raft_replica::{
    Cut, Disk, OpenError, OpenReport, Opened, ReadOnlyDisk, RecordSink, Replica, StateMachine,
    StorageError, inspect,
};

use super::{ServerBuilder, origin, rejoin_commands};
use crate::error::ServerError;
use crate::event_loop::STALL_THRESHOLD;
use crate::identity::{ClusterIdentity, active_versions};
use crate::memory::budget::MemoryBudget;
use crate::process::clock::{Clock, coarse_time};
use crate::process::private_files;
use crate::service::Services;
use crate::transport::inflight_bytes_max;

/// The stagger between elections after the leader's exit is detected, in heartbeat intervals.
const FAILOVER_STAGGER: f64 = 0.4;

/// The TTL of an idle session, measured by the leaders' clocks.
const SESSION_TTL_MS: u64 = 60 * 60 * 1000;

/// The number of entries between state hash checks. Each check costs a 33-byte entry. Under load,
/// this amounts to at least one check a second.
const CHECK_ENTRIES: u64 = 4096;

/// Opens the data directory, or creates it, and restores the replica from it.
pub(super) fn open<S: StateMachine + Default>(
    options: &ServerBuilder,
    node: &NodeConfig,
    disk: &Arc<dyn Disk>,
    record: Option<RecordSink>,
    clock: Clock,
    budget: &MemoryBudget,
) -> Result<Opened<S>, OpenError> {
    let ServerBuilder { config, joins, distrust, command_sink, .. } = options;
    let cluster = config.cluster_id();
    let fresh_incarnation = Incarnation(rand::random());
    let raft = &config.raft;
    let defaults = raft_core::Config::new(cluster, node.id, fresh_incarnation);
    let core = raft_core::Config {
        // Use different random timeouts after each restart.
        seed: rand::random(),
        heartbeat: raft.heartbeat,
        election_timeout: raft.election_timeout.min(),
        election_jitter: raft.election_timeout.width(),
        fast_failover: raft.fast_failover,
        failover_stagger: raft.heartbeat.mul_f64(FAILOVER_STAGGER),
        trailing_entries: raft.trailing_entries,
        inflight_bytes_max: inflight_bytes_max(budget),
        uncommitted_bytes_max: defaults.uncommitted_bytes_max.min(2 * budget.buffer_bytes_max()),
        ..defaults
    };
    let options = raft_replica::Options {
        cluster,
        cluster_name: config.name.clone(),
        id: node.id,
        bootstrap: if *joins { Membership::default() } else { config.membership() },
        fresh_incarnation,
        core,
        segment_bytes: crate::config::segment_bytes(config),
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
    if let Some(sink) = command_sink {
        opened.replica.set_command_sink(Arc::clone(sink));
    }
    // The key-value store splits long operations across turns, and needs no timing.
    if Services::for_state_machine::<S>() == Services::General {
        opened.replica.time_calls(coarse_time);
    }
    Ok(opened)
}

/// Calls `open`, and logs a warning if it is taking a long time.
pub(super) fn warn_if_slow<T>(id: NodeId, open: impl FnOnce() -> T) -> T {
    let (is_open, opening) = mpsc::channel::<()>();
    let report = move || {
        if opening.recv_timeout(STALL_THRESHOLD) == Err(RecvTimeoutError::Timeout) {
            let seconds = STALL_THRESHOLD.as_secs();
            tracing::warn!(node = %id, "still opening the data directory after {seconds} s: it is large, or its disk has \
                 stalled");
        }
    };
    // An error is ignored, because the node can start without the warning.
    drop(std::thread::Builder::new().spawn(report));
    let opened = open();
    drop(is_open);
    opened
}

/// Converts a data directory error. If the directory may be permanently unusable, adds instructions
/// for rejoining without it.
pub(super) fn open_error(error: OpenError, config: &ClusterSpec, node: &NodeConfig) -> ServerError {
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
            let is_sole_member = is_only_member(config, node);
            let rejoin_commands =
                if is_sole_member { String::new() } else { rejoin_commands(config, node) };
            ServerError::Lost { error, rejoin_commands }
        }
        error => error.into(),
    }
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

/// The identity of a process that has just read its data directory.
pub(super) fn identify<S: StateMachine>(replica: &Replica<S>) -> ClusterIdentity {
    let mut identity = ClusterIdentity::for_new_process();
    identity.machine = S::NAME;
    identity.set_rules_max(replica.machine().version());
    identity.update(replica.cluster_id(), active_versions(replica));
    if !identity.has_cluster_id() {
        identity.set_logged_id(replica.cluster_id_in_log());
    }
    identity
}

/// Logs a warning if the data directory is a copy: the original node is not running, but may have
/// run since the copy was made, or may start later. Then makes the files private and writes
/// `ORIGIN`.
pub(super) fn check_and_record_origin(node: &NodeConfig, identity: &ClusterIdentity) {
    let id = node.id;
    let data_dir = node.data_dir.display();
    if let Some(original) = origin::copied_from(&node.data_dir) {
        identity.mark_as_copy();
        tracing::warn!(
            node = %id, %data_dir, %original,
            "the data directory is a copy. If the original has been used since, or will be used \
             again, stop this node and create a new cluster from the copy with `{} recover`",
            crate::program::name()
        );
    }
    // Copy detection may rely on ctime, which chmod updates. Modes must therefore change after
    // `ORIGIN` is read and before it is written.
    if let Err((path, error)) = private_files::restrict(&node.data_dir) {
        tracing::warn!(node = %id, path = %path.display(), %error, "could not restrict file permissions");
    }
    if let Err(error) = origin::record(&node.data_dir) {
        tracing::debug!(node = %id, %data_dir, %error, "could not write the ORIGIN file");
    }
}

/// Logs any data truncated from the WAL tail.
pub(super) fn log_wal_truncation(node: NodeId, report: &OpenReport) {
    let Some(Cut { path, offset, torn }) = &report.log.cut else { return };
    let file = path.display();
    let last_index = report.last;
    if *torn {
        tracing::warn!(
            %node, %file, offset, %last_index,
            "truncated a torn write at the end of the WAL. This is normal after a crash during a \
             write"
        );
    } else {
        tracing::info!(
            %node, %file, offset, %last_index,
            "cleared data past the end of the WAL. This is usually stale data in a recycled \
             segment, but corrupt writes can look the same"
        );
    }
}
