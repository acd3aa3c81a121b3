//! The libraries of the program `raft-client` under one name: the client library [`raft_sdk`], and with the
//! feature `bench` the load generator. An application that needs only the client can depend on
//! `raft-sdk` itself.

#[cfg(feature = "bench")]
pub use raft_bench as bench;
#[cfg(feature = "bench")]
#[doc(hidden)]
pub use raft_console::numbers;
pub use raft_sdk::*;
