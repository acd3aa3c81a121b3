//! The command-line client and load generator for the replicated store.

mod cli;

#[cfg(test)]
use test_support as _;

use std::process::ExitCode;

/// A fast allocator, so that the load generator takes little CPU time from the nodes under test.
#[cfg(feature = "mimalloc")]
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    cli::main()
}
