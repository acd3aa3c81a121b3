//! The libraries of the program `raft-client` under one name: the client library [`raft_sdk`], and with the
//! feature `bench` the load generator.
//!
//! ```no_run
//! # async fn example() -> Result<(), raft_client::StoreError> {
//! let kv = raft_client::connect(["127.0.0.1:7101"]).await?.kv();
//! kv.put("greeting", "hello").await?;
//! println!("{:?}", kv.get("greeting").await?);
//! # Ok(())
//! # }
//! ```
//!
//! An application that needs only the client compiles less if it depends on `raft-sdk` itself.

#[cfg(feature = "bench")]
pub use raft_bench as bench;
#[cfg(feature = "bench")]
#[doc(hidden)]
pub use raft_console::numbers;
pub use raft_sdk::*;
