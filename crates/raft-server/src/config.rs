//! Cluster configuration for [`ServerBuilder`](crate::ServerBuilder) and
//! [`recover`](crate::recover). Start with [`ClusterSpec::load`] or [`ClusterSpec::new`].

use std::time::Duration;

pub use raft_api::NodeAddresses;
pub use raft_config::{
    AccessRules, ClientRights, ClusterSpec, ConfigError, EtcdConfig, ListenLists, NodeConfig,
    RaftConfig, Retention, RunnerConfig, StorageConfig, TlsFiles, TlsMode,
};
pub use raft_console::units::DurationRange;
pub use raft_core::ClusterId;

/// A timer with a shorter period would spin.
const PERIOD_MIN: Duration = Duration::from_millis(1);

/// Effectively infinite, but small enough to multiply and to add to an instant.
const DURATION_MAX: Duration = Duration::from_hours(24 * 3650);

/// Limits the durations to what timers support. An application can set them directly, which
/// bypasses the cluster file's validation.
pub(crate) fn clamp_durations(config: &mut ClusterSpec) {
    let clamp = |duration: Duration| duration.clamp(PERIOD_MIN, DURATION_MAX);
    let ClusterSpec { raft, etcd, tls, .. } = config;
    for period in [
        &mut raft.heartbeat,
        &mut etcd.progress_interval,
        &mut etcd.keepalive_interval,
        &mut etcd.keepalive_timeout,
    ] {
        *period = clamp(*period);
    }
    let range = raft.election_timeout;
    raft.election_timeout = DurationRange::new(clamp(range.min()), clamp(range.max()))
        .expect("clamping preserves the order");
    if let Some(Retention::Age(age)) = &mut etcd.retention {
        *age = clamp(*age);
    }
    if let TlsMode::On(files) = tls {
        files.overlap = files.overlap.min(DURATION_MAX);
    }
}
