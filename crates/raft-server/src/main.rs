//! `raft-server`: one node of a cluster, with the included key-value store.

use std::process::ExitCode;

#[cfg(feature = "mimalloc")]
mod allocator;

fn main() -> ExitCode {
    #[cfg(feature = "mimalloc")]
    {
        allocator::keep();
        allocator::begin_small();
    }
    raft_server::main::<raft_server::KvStore>()
}
