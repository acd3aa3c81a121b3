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

mod address_book;
mod available_memory;
mod background;
mod certificates;
mod cli;
mod clock;
mod cluster_identity;
mod compat;
mod driver;
mod error;
mod fatal;
mod handle;
mod http;
#[cfg(feature = "fault-injection")]
mod laboratory;
#[cfg(not(feature = "fault-injection"))]
#[path = "laboratory/absent.rs"]
mod laboratory;
mod latency;
mod limits;
mod listeners;
mod log_throttle;
pub mod logging;
mod memory_budget;
mod metrics;
mod ports;
mod private_files;
mod probe;
mod queue;
mod recording;
mod release;
mod rescue;
mod service;
mod snapshots;
mod start;
mod transport;
mod writer;

pub use cli::main;
#[expect(deprecated, reason = "the former interface")]
pub use compat::{Options, RescueError, Rescued, StartError, rescue, run};
pub use error::{RecoveryError, ServerError};
pub use fatal::abort_on_panic;
pub use raft_replica::{Image, Invalid, KvImage, KvStore, StateMachine};
pub use rescue::{Recovered, recover};
pub use start::ServerBuilder;
