//! The command line of the replicated store, including its load generator.

mod cli;

#[cfg(test)]
use test_support as _;

use std::process::ExitCode;

/// The allocator must be fast, so that the load generator uses little CPU time beside the measured
/// nodes.
#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    cli::main()
}
