//! Definitions that clients, servers and tools share: the generated gRPC code, the configuration in
//! `cluster.yaml`, exit codes, signals, and output that does not wait for its reader.

pub mod address;
pub mod certificate_names;
#[cfg(feature = "config")]
pub mod cluster;
#[cfg(feature = "command-line")]
#[doc(hidden)]
pub mod command_line;
pub mod contact;
pub mod convert;
#[cfg(feature = "fold")]
#[doc(hidden)]
pub mod fold;
pub mod host_names;
#[doc(hidden)]
pub mod leaderless;
#[cfg(feature = "config")]
pub mod local;
pub mod outlet;
pub mod pb;
#[cfg(any(test, feature = "schema"))]
pub mod schema;
pub mod signals;
pub mod trouble;
#[cfg(feature = "config")]
pub mod units;
pub mod verdict;
#[cfg(feature = "config")]
pub mod yaml;

#[cfg(feature = "config")]
pub use cluster::{ClusterConfig, ConfigError};
pub use contact::NodeAddresses;
#[doc(hidden)]
#[deprecated(note = "renamed to `NodeAddresses`")]
pub use contact::NodeAddresses as Contact;
pub use raft_core::{MEMBERS_MAX, NodeId};
pub use verdict::Verdict;
