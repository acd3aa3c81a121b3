//! The parts of `raft-server` that are not on the request path: its command line and etcd's flags,
//! the offline commands, certificates, startup checks, errors and logging.
//!
//! A release build does not optimise this crate, which makes it quick to compile. The commands
//! reach the node and the state machine through [`Server`]. Generic and `async` functions would be
//! compiled in the calling crate, so the exported functions take trait objects and box their
//! futures.

pub mod certificates;
mod cli;
pub mod error;
pub mod flags;
pub mod logging;
pub mod memory;
pub mod metrics;
mod probe;
pub mod process;
pub mod program;
mod recover;
mod server;
pub mod services;
pub mod start;

pub use self::cli::inspect::json::membership_json;
pub use self::cli::main;
pub use self::recover::{Recovered, recover};
pub use self::server::{NodeOptions, Server};
