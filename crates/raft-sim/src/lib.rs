//! Deterministic simulation testing of whole clusters.
//!
//! Runs the real driver, consensus core, WAL, snapshots and sessions on a simulated clock, network
//! and disks, in a single thread. The same seed produces the same run, byte for byte.
//!
//! A [`Plan`] is generated from the seed. It contains a [`Scenario`] and the fault schedule.
//! [`run()`] executes the plan in a [`world`] of nodes and clients: first with faults, then
//! without. The invariants are checked after every turn of every node, and the client history is
//! checked at the end. In some runs, applications also use transactions, watches, leases and locks.
//! The simulation does not use sockets, threads or gRPC; tests with real processes cover those.

pub mod agenda;
mod applications;
pub mod client;
mod contact;
pub mod disk;
pub mod explore;
pub mod host;
pub mod invariants;
pub mod machine;
pub mod message_line;
pub mod network;
pub mod plan;
pub mod rng;
pub mod run;
pub mod scenario;
pub mod shrink;
pub mod sometimes;
pub mod trace;
pub mod word;
pub mod world;

pub use invariants::Violation;
pub use plan::Plan;
pub use run::{Report, run};
pub use scenario::{Fault, Sabotage, Scenario};
pub use sometimes::{Mark, Sometimes};
