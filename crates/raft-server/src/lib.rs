//! One node of the cluster: the network, the clock and the disk threads around a replica.
//!
//! One thread runs the network and the replica, and the disk has threads of its own. Each state has
//! one owner, and the owners exchange messages through bounded queues:
//!
//! ```text
//! clients ──▶ service ──▶ handle ──▶ ┌────────┐ ──▶ writer (thread: log) ──▶ peers
//!                    answers ◀────── │ driver │ ──▶ snapshots (thread)
//! peers ───▶ inbound ──────────────▶ │ replica│ ──▶ outboxes ──▶ outbound ──▶ peers
//!                                    └────────┘ ◀── completions of both threads
//! ```
//!
//! The replica decides which message must wait for which write, and the driver executes that.
//!
//! # Your own state machine
//!
//! A cluster can replicate any [`StateMachine`]. The included key-value store, [`KvStore`], is one
//! of them. A program with another state machine looks like this:
//!
//! ```text
//! fn main() -> std::process::ExitCode {
//!     raft_server::main::<Counter>()
//! }
//! ```
//!
//! It has the command line, the cluster file, the data files and the services of `raft-server`,
//! except the service `raft.v1.Kv`. Clients use `Propose` and `Query` of `raft.v1.ManagementRpc`,
//! and the node passes their data unchanged to the state machine. `examples/counter.rs` is such a
//! program. A program that already has a command line and a tokio runtime uses a [`ServerBuilder`] instead.

mod admin;
#[cfg(feature = "mimalloc")]
mod allocator;
mod cli;
mod compat;
pub mod config;
pub mod data;
mod driver;
/// Internal: only the macro `main!` uses this module.
#[doc(hidden)]
pub mod entry;
mod error;
mod handle;
mod identity;
mod latency;
pub mod logging;
mod memory;
mod monitor;
mod process;
mod program;
mod security;
mod service;
mod start;
mod storage;
pub mod testing;
mod transport;

pub use admin::recover::{Recovered, recover};
pub use bytes::Bytes;
pub use cli::main;
#[expect(deprecated, reason = "the former interface")]
pub use compat::{Options, RescueError, Rescued, StartError, rescue, run};
pub use error::{RecoveryError, ServerError};
pub use process::fatal::abort_on_panic;
pub use raft_core::NodeId;
pub use raft_replica::{Image, Invalid, KvImage, KvStore, StateMachine};
pub use raft_sdk as client;
pub use raft_sdk::Typed;
pub use start::ServerBuilder;
pub use tokio_util::sync::CancellationToken;
