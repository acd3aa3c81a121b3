//! Test utilities for custom state machines, and for applications that use the key-value store.
//!
//! A [`Cluster`] runs real nodes in the test process:
//!
//! ```no_run,standalone_crate
//! use raft_server::KvStore;
//! use raft_server::testing::Cluster;
//!
//! # #[tokio::main]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let cluster = Cluster::<KvStore>::start(3).await?;
//! let kv = cluster.kv();
//! kv.put("greeting", "hello").await?;
//! let killed = cluster.kill_leader().await;
//! assert_eq!(kv.get("greeting").await?.unwrap(), "hello");
//! cluster.restart(killed).await?;
//! cluster.assert_equal_states().await;
//! # Ok(())
//! # }
//! ```
//!
//! [`assert_deterministic`] runs without a cluster. It finds state machine bugs that would make
//! replicas diverge.

mod cluster;
mod determinism;
mod history;
mod node;
mod state;

pub use self::cluster::{Cluster, ClusterError};
pub use self::determinism::{assert_deterministic, assert_deterministic_raw};
