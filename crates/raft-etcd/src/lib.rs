//! etcd's v3 API on top of the key-value store.
//!
//! The crate holds etcd's services and its snapshot files. It is independent of the event loop and
//! a node's files: the server implements [`Node`], and the tests use an in-memory node. The store
//! in `raft-kv` determines all responses.

mod admin;
mod auth;
mod backend;
mod caller;
mod compaction;
mod connection;
mod election;
mod errors;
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

pub use self::admin::{DB_SIZE_MIN, VERSION, unsupported};
pub use self::auth::root::{RootState, read_root_password};
pub use self::auth::{
    MemberClocks, SigningKey, TokenHash, TokenState, Tokens, check_admin, token_of,
};
pub use self::backend::Backend;
pub use self::caller::{Client, WriteDeadline, send_timeout, time_limit, until_of};
pub use self::connection::ConnectionInfo;
pub use self::errors::{count_denial, denials, status_of};
pub use self::json::json_error;
pub use self::kv::{KvMethod, SlowRequest, describe_keys};
pub use self::members::split_url;
pub use self::metrics::{CallCounters, MethodCounts};
pub use self::node::{
    Freshness, Inspection, Node, NodeError, NodeStatus, QuotaUse, Settings, View,
};
pub use self::services::{add_admin_services, add_services, call_bytes_max};
