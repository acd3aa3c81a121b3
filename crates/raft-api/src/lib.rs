//! The wire format: the generated gRPC code, and the values that its messages carry.

pub mod address;
pub mod certificate_names;
pub mod contact;
pub mod convert;
pub mod diagnostics;
pub mod etcd;
pub mod leaderless;
pub mod pb;
mod reason;
pub mod status_warnings;

pub use contact::NodeAddresses;
pub use raft_core::{MEMBERS_MAX, NodeId};
