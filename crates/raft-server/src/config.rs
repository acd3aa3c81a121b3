//! Cluster configuration for [`ServerBuilder`](crate::ServerBuilder) and
//! [`recover`](crate::recover). Start with [`ClusterSpec::load`] or [`ClusterSpec::new`].

pub use raft_api::NodeAddresses;
pub use raft_api::cluster::{
    AccessRules, ClientRights, ClusterSpec, ConfigError, EtcdConfig, HistoryLimits, MemoryLimits,
    NodeConfig, RaftConfig, Retention, RunnerConfig, StorageConfig, TlsFiles, TlsMode,
};
pub use raft_console::units::DurationRange;
pub use raft_core::ClusterId;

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
