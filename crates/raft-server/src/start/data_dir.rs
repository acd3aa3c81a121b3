//! Opens the data directory at startup.

use std::sync::Arc;
use std::time::Duration;

use raft_admin::start::{origin, segment_bytes};
use raft_config::NodeConfig;
use raft_core::{Incarnation, Membership};
use raft_replica::{Disk, OpenError, Opened, RecordSink, Replica, StateMachine};

use super::ServerBuilder;
use crate::identity::{ClusterIdentity, active_versions};
use crate::memory::budget::MemoryBudget;
use crate::process::clock::{Clock, coarse_time};
use crate::service::Services;
use crate::transport::inflight_bytes_max;

/// The stagger between elections after the leader's exit is detected, in heartbeat intervals.
const FAILOVER_STAGGER: f64 = 0.4;

/// The TTL of an idle session, measured by the leaders' clocks.
const SESSION_TTL_MS: u64 = 60 * 60 * 1000;

/// The interval between divergence checks in an idle cluster. etcd's flags can only shorten it.
const CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// Where a data directory comes from.
pub(super) struct Origin {
    /// The initial members, if the directory is new. Empty for a node that joins.
    pub(super) bootstrap: Membership,
    pub(super) is_copy: bool,
}

/// Opens the data directory, or creates it, and restores the replica from it.
pub(super) fn open<S: StateMachine + Default>(
    options: &ServerBuilder,
    node: &NodeConfig,
    disk: &Arc<dyn Disk>,
    Origin { bootstrap, is_copy }: Origin,
    record: Option<RecordSink>,
    clock: Clock,
    budget: &MemoryBudget,
) -> Result<Opened<S>, OpenError> {
    let ServerBuilder { config, command_sink, etcd_flags, .. } = options;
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
        priority: node.priority,
        failover_stagger: raft.heartbeat.mul_f64(FAILOVER_STAGGER),
        trailing_entries: raft.trailing_entries,
        inflight_bytes_max: inflight_bytes_max(budget),
        uncommitted_bytes_max: defaults.uncommitted_bytes_max.min(2 * budget.buffer_bytes_max()),
        ..defaults
    };
    let requested_interval = etcd_flags.as_ref().and_then(|flags| flags.corrupt_check_interval());
    let options = raft_replica::Options {
        cluster,
        cluster_name: config.name.clone(),
        id: node.id,
        bootstrap,
        fresh_incarnation,
        core,
        segment_bytes: segment_bytes(config, node),
        snapshot_entries: raft.snapshot_entries,
        snapshot_bytes: raft.snapshot_bytes,
        memory_budget: budget.bytes(),
        session_ttl_ms: SESSION_TTL_MS,
        check_interval: requested_interval.unwrap_or(CHECK_INTERVAL).min(CHECK_INTERVAL),
        is_copy,
        record,
    };
    let mut opened = raft_replica::open(disk, &node.data_dir, options, S::default, clock.now())?;
    opened.replica.free_state_before_loading(S::default);
    if let Some(committed) = origin::committed(&node.data_dir) {
        opened.replica.recall_commit(committed);
    }
    opened
        .replica
        .set_history_limits(config.storage.history_bytes, config.storage.history_saved_bytes);
    if let Some(sink) = command_sink {
        opened.replica.set_command_sink(Arc::clone(sink));
    }
    // The key-value store splits long operations across turns, and needs no timing.
    if Services::for_state_machine::<S>() == Services::General {
        opened.replica.time_calls(coarse_time);
    }
    Ok(opened)
}

/// The identity of a process that has just read its data directory.
pub(super) fn identify<S: StateMachine>(replica: &Replica<S>) -> ClusterIdentity {
    let mut identity = ClusterIdentity::for_new_process();
    identity.machine = S::NAME;
    identity.set_machine_version_max(replica.machine().version());
    identity.update(replica.cluster_id(), active_versions(replica));
    if !identity.has_cluster_id() {
        identity.set_logged_id(replica.cluster_id_in_log());
    }
    identity
}
