//! Definitions shared by clients, servers and tools: the generated gRPC code and the cluster file,
//! `cluster.yaml`.

pub mod address;
pub mod certificate_names;
#[cfg(feature = "config")]
pub mod cluster;
#[cfg(feature = "config")]
mod compat;
pub mod contact;
pub mod convert;
#[doc(hidden)]
pub mod diagnostics;
#[cfg(feature = "config")]
#[doc(hidden)]
pub mod discovery;
#[doc(hidden)]
pub mod etcd;
#[doc(hidden)]
pub mod leaderless;
#[doc(hidden)]
pub mod password;
pub mod pb;
#[doc(hidden)]
pub mod reason;
pub mod status_warnings;

#[cfg(feature = "config")]
pub use cluster::{ClusterSpec, ConfigError};
pub use contact::NodeAddresses;
pub use raft_core::{MEMBERS_MAX, NodeId};

// Former paths of public items, kept for backward compatibility.
#[cfg(feature = "config")]
#[expect(deprecated, reason = "the former paths")]
pub use compat::{ClusterConfig, local};
#[doc(hidden)]
#[deprecated(note = "renamed to `NodeAddresses`")]
pub use contact::NodeAddresses as Contact;
#[cfg(feature = "fold")]
#[doc(hidden)]
pub use raft_console::fold;
#[cfg(feature = "schema")]
#[doc(hidden)]
pub use raft_console::schema;
#[doc(hidden)]
pub use raft_console::{
    exit::ProgramExit as Verdict, queued_writer as outlet, signals, static_nss as host_names,
};
#[cfg(feature = "config")]
#[doc(hidden)]
pub use raft_console::{units, yaml};
#[doc(hidden)]
pub use status_warnings as trouble;
#[doc(hidden)]
pub mod verdict {
    pub use raft_console::exit::{ProgramExit as Verdict, *};
}
