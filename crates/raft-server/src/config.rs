//! The configuration of a cluster, for a [`ServerBuilder`](crate::ServerBuilder) and for
//! [`recover`](crate::recover). It begins with [`ClusterSpec::load`] or [`ClusterSpec::new`].

pub use raft_api::NodeAddresses;
pub use raft_api::cluster::{
    AccessRules, ClientRights, ClusterSpec, ConfigError, EtcdConfig, HistoryLimits, MemoryLimits,
    NodeConfig, RaftConfig, Retention, RunnerConfig, StorageConfig, TlsFiles, TlsMode,
};
pub use raft_console::units::DurationRange;
pub use raft_core::ClusterId;
