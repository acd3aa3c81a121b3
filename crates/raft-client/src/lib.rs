//! Re-exports the libraries behind the `raft-client` binary: the client library [`raft_sdk`] and,
//! with the `bench` feature, the load generator.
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
//! Applications that only need the client can depend on `raft-sdk` directly for a smaller build.

#[cfg(feature = "bench")]
pub use raft_bench as bench;
#[cfg(feature = "bench")]
#[doc(hidden)]
pub use raft_console::numbers;
pub use raft_sdk::*;
