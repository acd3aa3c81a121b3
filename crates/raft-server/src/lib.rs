//! Replicate your own state machine, using the WAL, snapshots, command line and TLS support of
//! `raft-server`.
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
//! | a state machine | [`Typed`] (serde), [`StateMachine`] (bytes), or the built-in [`KvStore`] |
//! | a server | [`main!`], or [`ServerBuilder`] to embed a node with your own CLI and runtime |
//! | an embedded node's leadership and progress | [`NodeWatch`] |
//! | its clients | [`client::connect`] and [`client::TypedClient`] |
//! | its tests | [`testing::Cluster`] and [`testing::assert_deterministic`] |
//!
//! `docs/guides/state-machine.md` has complete examples.
//!
//! # Inside a node
//!
//! One thread runs the network and the replica, and disk I/O has dedicated threads. All state has a
//! single owner, and the owners communicate through bounded queues:
//!
//! ```text
//! clients ──▶ service ──▶ handle ──▶ ┌────────────┐ ──▶ writer (thread: WAL)
//!                  responses ◀────── │ event loop │ ──▶ snapshots (thread)
//! peers ───▶ inbound ──────────────▶ │ and driver │ ──▶ outboxes ──▶ outbound ──▶ peers
//!                                    └────────────┘ ◀── completions from both threads
//! ```
//!
//! The replica decides which messages must wait for which write, and the event loop enforces that
//! order.

#![warn(missing_docs)]

#[cfg(feature = "mimalloc")]
mod allocator;
mod binary;
pub mod config;
mod entries;
// Only the `main!` macro uses this module.
#[doc(hidden)]
pub mod entry;
mod event_loop;
mod handle;
mod identity;
mod latency;
pub mod logging;
mod memory;
mod monitor;
mod node_watch;
mod process;
mod security;
mod service;
mod start;
mod storage;
pub mod testing;
mod transport;

use raft_admin::{error, program};

pub use binary::{main, recover};
pub use bytes::Bytes;
pub use node_watch::{NodeState, NodeWatch};
pub use raft_admin::Recovered;
pub use raft_admin::error::{RecoveryError, ServerError};
pub use raft_core::NodeId;
pub use raft_replica::{Image, Invalid, KvImage, KvStore, StateMachine};
pub use raft_sdk as client;
pub use raft_sdk::Typed;
pub use start::ServerBuilder;
pub use tokio_util::sync::CancellationToken;
