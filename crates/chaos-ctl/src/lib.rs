//! Chaos testing: runs a cluster of real processes, injects faults, and reports a verdict.
//!
//! The crate uses only what is available to an operator: binaries, files, signals and the nodes'
//! management service. Every process that it starts is terminated, even if `chaos-ctl` itself is
//! killed.
//!
//! The *supervisor* is the part that runs the nodes. A *scenario* defines a test's workload, faults
//! and expectations. A *system file* is the YAML definition of the system under test. A third-party
//! server runs under a *launcher*, a wrapper process that intercepts its system calls to inject
//! network and disk faults.

pub mod cli;
mod control;
mod dashboard;
mod events;
mod exit;
mod faults;
mod observe;
mod output;
mod plan;
pub mod process;
mod record;
mod scenario;
mod store_load;
mod supervisor;
mod system;
mod verdict;

#[cfg(test)]
use test_support as _;

pub use raft_api::NodeId;
