//! The macro that turns a state machine into a server binary, and its support items.

#[cfg(not(feature = "mimalloc"))]
pub use std::alloc::System as Allocator;
use std::process::ExitCode;

use raft_replica::StateMachine;

#[cfg(feature = "mimalloc")]
pub use crate::allocator::Allocator;
use crate::binary;
use crate::program;

/// Defines `main` for a binary that replicates the given state machine. Invoke it at the top level
/// of `main.rs`:
///
/// ```no_run,standalone_crate
/// # type Bank = raft_server::KvStore;
/// raft_server::main!(Bank);
/// ```
///
/// The binary inherits the command line, allocator and open-file limit of `raft-server`, and takes
/// its name and version from its own `Cargo.toml`. `bank --version` prints
/// `bank 1.4.0 (raft-server 0.3.0)`. Each node reports this version in its status and in the
/// `raft_build_info` metric.
///
/// The macro declares the global allocator. To use a custom allocator or `main`, call the
/// [`main()`](crate::main()) function instead.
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

/// Runs a binary whose global allocator is [`Allocator`].
pub fn run<S: StateMachine + Default>(name: &'static str, version: &str) -> ExitCode {
    #[cfg(feature = "mimalloc")]
    crate::allocator::configure();
    program::set(name, version);
    binary::main::<S>()
}
