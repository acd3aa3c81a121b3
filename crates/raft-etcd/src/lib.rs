//! etcd's v3 API on a node with the key-value store. All items of this crate are internal to the project.
//!
//! The crate contains what exists only because etcd does it so. It knows no driver and no files of a
//! node: the server implements [`Node`], and the tests use a node in memory. The store in `raft-kv`
//! decides all answers.

#![doc(hidden)]

mod admin;
mod backend;
mod caller;
mod compaction;
mod election;
mod errors;
pub mod flags;
mod kv;
mod lease;
mod lock;
mod node;
mod reads;
mod responses;
mod rights;
mod services;
#[cfg(test)]
mod testing;
mod watch;

pub use self::admin::unsupported;
pub use self::backend::Backend;
pub use self::caller::{Client, until_of};
pub use self::node::{Freshness, Inspection, Node, NodeError, NodeStatus, Settings, View};
pub use self::rights::{Rights, denials};
pub use self::services::add_services;
