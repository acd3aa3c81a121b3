//! The macro that makes a program from a state machine, and the items that it needs.

#[cfg(not(feature = "mimalloc"))]
pub use std::alloc::System as Allocator;
use std::process::ExitCode;

use raft_replica::StateMachine;

#[cfg(feature = "mimalloc")]
pub use crate::allocator::Allocator;
use crate::cli;
use crate::program;

/// Defines the function `main` of a program that replicates this state machine. The macro stands at the
/// top level of `main.rs`:
///
/// ```no_run,standalone_crate
/// # type Bank = raft_server::KvStore;
/// raft_server::main!(Bank);
/// ```
///
/// The program has the command line, the allocator and the limit of open files of `raft-server`, and the name and
/// the version from its own `Cargo.toml`. `bank --version` prints `bank 0.3.0 (raft-server 0.1.4)`. Each node reports
/// this version in its status and in the metric `raft_build_info`.
///
/// The macro declares the global allocator. A program with its own allocator or its own `main` calls the function
/// [`main()`](crate::main()) instead.
#[macro_export]
macro_rules! main {
    ($machine:ty $(,)?) => {
        fn main() -> ::std::process::ExitCode {
            #[global_allocator]
            static ALLOCATOR: $crate::entry::Allocator = $crate::entry::Allocator;

            let name =
                ::std::option_env!("CARGO_BIN_NAME").unwrap_or(::std::env!("CARGO_PKG_NAME"));
            $crate::entry::run::<$machine>(name, ::std::env!("CARGO_PKG_VERSION"))
        }
    };
}

/// Runs a program whose global allocator is [`Allocator`].
pub fn run<S: StateMachine + Default>(name: &'static str, version: &str) -> ExitCode {
    #[cfg(feature = "mimalloc")]
    crate::allocator::configure();
    program::set(name, version);
    cli::main::<S>()
}
