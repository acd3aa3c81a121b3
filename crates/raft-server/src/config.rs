//! Cluster configuration for [`ServerBuilder`](crate::ServerBuilder) and
//! [`recover`](crate::recover). Start with [`ClusterSpec::load`] or [`ClusterSpec::new`].

use std::time::Duration;

pub use raft_api::NodeAddresses;
pub use raft_api::cluster::{
    AccessRules, ClientRights, ClusterSpec, ConfigError, EtcdConfig, HistoryLimits, MemoryLimits,
    NodeConfig, RaftConfig, Retention, RunnerConfig, StorageConfig, TlsFiles, TlsMode,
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

/// The size of a WAL segment. In a debug build, the test harness caps it, because tests that use
/// etcd's flags or the default cluster have no file in which to set it.
pub(crate) fn segment_bytes(config: &ClusterSpec) -> u64 {
    const SMALL: u64 = 1 << 20;
    let configured = config.storage.segment_bytes;
    if cfg!(debug_assertions) && std::env::var_os("RAFT_TEST_SMALL_SEGMENTS").is_some() {
        return configured.min(SMALL);
    }
    configured
}
