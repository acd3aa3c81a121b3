//! Replicates your own state machine, with the log, the snapshots, the command line and the TLS of `raft-server`.
//!
//! ```no_run,standalone_crate
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Clone, Default, Serialize, Deserialize)]
//! struct Counter(u64);
//!
//! impl raft_server::Typed for Counter {
//!     const NAME: &str = "counter";
//!     type Command = u64;
//!     type Reply = u64;
//!     type Query = ();
//!     type Answer = u64;
//!
//!     fn apply(&mut self, amount: u64, _version: u32) -> u64 {
//!         self.0 = self.0.saturating_add(amount);
//!         self.0
//!     }
//!
//!     fn query(&self, (): ()) -> u64 {
//!         self.0
//!     }
//! }
//!
//! raft_server::main!(Counter);
//! ```
//!
//! | for | use |
//! |---|---|
//! | a state machine | [`Typed`] with serde types, or [`StateMachine`] over bytes; [`KvStore`] is the key-value store |
//! | a program | [`main!`], or [`ServerBuilder`] inside a program that has its own command line and runtime |
//! | its clients | [`client::connect`] and [`client::TypedClient`] |
//! | its tests | [`testing::Cluster`] and [`testing::assert_deterministic`] |
//!
//! `docs/guides/state-machine.md` has complete examples.
//!
//! # Inside a node
//!
//! One thread runs the network and the replica, and the disk has threads of its own. Each state has
//! one owner, and the owners exchange messages through bounded queues:
//!
//! ```text
//! clients ──▶ service ──▶ handle ──▶ ┌────────┐ ──▶ writer (thread: log)
//!                    answers ◀────── │ driver │ ──▶ snapshots (thread)
//! peers ───▶ inbound ──────────────▶ │ replica│ ──▶ outboxes ──▶ outbound ──▶ peers
//!                                    └────────┘ ◀── completions of both threads
//! ```
//!
//! The replica decides which message must wait for which write, and the driver executes that.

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
