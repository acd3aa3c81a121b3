//! etcd's v3 API on a node with the key-value store. All items of this crate are internal to the project.
//!
//! The crate contains what exists only because etcd does it so. It knows no driver and no files of a
//! node: the server implements [`Node`], and the tests use a node in memory. The store in `raft-kv`
//! decides all answers.

#![doc(hidden)]

mod admin;
mod auth;
mod backend;
mod caller;
mod compaction;
mod election;
mod errors;
pub mod flags;
mod json;
mod kv;
mod leader;
mod lease;
mod lock;
mod members;
mod metrics;
mod node;
mod responses;
mod schema;
mod services;
pub mod snapshot;
#[cfg(test)]
mod testing;
mod watch;
mod worker;

pub use self::admin::{VERSION, unsupported};
pub use self::auth::root::{RootState, read_root_password};
pub use self::auth::{SigningKey, TokenHash, TokenState, Tokens, check_admin, token_of};
pub use self::backend::Backend;
pub use self::caller::{Client, time_limit, until_of};
pub use self::errors::{count_denial, denials, status_of};
pub use self::json::json_error;
pub use self::leader::{LeaderAnswer, LeaderQuery};
pub use self::members::{
    ChangeKind, ChangedMembers, ClusterMember, ClusterMembers, MemberChange, MemberError, split_url,
};
pub use self::metrics::{CallCounters, MethodCounts};
pub use self::node::{
    Freshness, Inspection, Node, NodeError, NodeStatus, QuotaUse, Settings, View,
};
pub use self::services::add_services;
