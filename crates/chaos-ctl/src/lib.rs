//! Runs a cluster of real processes, injects faults, and ends with a verdict.
//!
//! The crate uses only what an operator can use: programs, files, signals and the management
//! service of the nodes. It ends every process that it started, even if it is killed itself.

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
