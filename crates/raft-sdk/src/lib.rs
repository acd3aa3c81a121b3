//! The client library of the replicated store.
//!
//! ```no_run
//! use std::time::Duration;
//!
//! use raft_sdk::{Op, StoreError, Txn};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), StoreError> {
//!     let kv = raft_sdk::connect(["127.0.0.1:7101"]).await?.kv();
//!     kv.put("greeting", "hello").await?;
//!     println!("{:?}", kv.get("greeting").await?);
//!
//!     let lock = kv.lock("report", Duration::from_secs(10)).await?;
//!     kv.txn(Txn::new().when(lock.held()).then(Op::put("latest-report", "fine"))).await?;
//!     lock.unlock().await
//! }
//! ```
//!
//! [`connect()`] takes some of the cluster's addresses and returns a [`Client`], which discovers
//! the rest, finds the leader and retries operations. [`Kv`] provides reads, writes, transactions,
//! watches, leases and locks. With the `typed` feature, `Client::typed` returns a client for your
//! own state machine. The default `tls` feature provides `ClientCertificate`, and requires a C
//! compiler. Password authentication requires a [`Login`].
//!
//! Every request has a timeout, and each operation has one of three outcomes:
//!
//! * The operation succeeded: `Ok`.
//! * The operation may have been applied, or may still take effect: [`StoreError::Unknown`] or
//!   [`ClientError::Unknown`]. Only writes have this outcome.
//! * The operation did **not** take effect, and never will: any other error.
//!
//! Writes are retried only within a replicated client session, which lets the cluster deduplicate
//! them for exactly-once semantics (Raft dissertation §6.3).

#![warn(missing_docs)]

// An `async fn` is compiled again in every crate that awaits it. The large ones that are off the
// request path therefore return a `BoxFuture`.

mod attempt;
mod backoff;
mod call;
mod cause;
#[cfg(feature = "tls")]
mod certificate;
mod choice;
mod client;
mod connect;
mod counters;
mod discover;
mod error;
mod identity;
#[doc(hidden)]
pub mod internal;
mod kv;
mod late;
mod link;
mod login;
mod membership;
mod observer;
mod options;
mod random;
mod retry;
mod session;
mod single_flight;
mod status;
mod trace;
mod transfer;
#[cfg(feature = "typed")]
mod typed;

#[cfg(test)]
use test_support as _;

pub use bytes::Bytes;
pub use call::{Call, ReadCall};
pub use cause::FaultCause;
#[cfg(feature = "tls")]
pub use certificate::{CertificateError, ClientCertificate};
pub use client::{
    Applied, BackupStream, Client, Consistency, Found, LeaderInfo, ReadFrom, Receipt, UpgradeError,
    Upgraded, connect,
};
#[cfg(not(feature = "tls"))]
use connect::NoCertificate as ClientCertificate;
pub use counters::Counters;
pub use error::{ClientError, Failed, FailedKind, Fault, FaultKind, Reasons, Unknown};
pub use kv::{
    Condition, Event, KeepAlive, KeyValue, Keys, Kv, Lease, LeaseId, LeaseStatus, Listing, Lock,
    Mirror, Op, OpResult, Pages, Read, Relation, Scan, StoreError, Txn, TxnResult, Watch,
};
pub use login::{Login, LoginError};
pub use membership::{
    ChangeError, Changed, Configuration, Edit, Lagging, Member, MemberRole, MembershipChange,
    PlanError, Refused, Safeguards, edited,
};
pub use observer::{Attempt, Observer};
pub use options::Options;
#[cfg(feature = "typed")]
pub use raft_typed::Typed;
pub use session::SessionState;
pub use transfer::{TransferError, Transferred};
#[cfg(feature = "typed")]
pub use typed::TypedClient;
