//! Chaos testing: runs a cluster of real processes, injects faults, and reports a verdict.
//!
//! The crate uses only what is available to an operator: binaries, files, signals and the nodes'
//! management service. Every process that it starts is terminated, even if it is itself killed.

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
mod scenario;
mod store_load;
mod supervisor;
mod system;
mod verdict;

#[cfg(test)]
use test_support as _;

pub use raft_api::NodeId;
