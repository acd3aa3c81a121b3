//! Deterministic simulation of whole clusters. It runs the real consensus core, log, snapshots and
//! sessions on a simulated clock, network and disks, in a single thread. The same seed gives the
//! same run, byte for byte.
//!
//! A [`Plan`] is drawn from the seed. It contains a [`Scenario`] and the times of all faults.
//! [`run()`] executes the plan in a [`world`] of nodes and clients: first with faults, then without
//! them. The invariants are checked after every turn of every node, and the clients' history is
//! checked at the end. In some runs, applications also use transactions, watches, leases and locks.
//! The simulation has no sockets, no threads and no gRPC. Tests with real processes cover them.

pub mod agenda;
mod applications;
pub mod client;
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
