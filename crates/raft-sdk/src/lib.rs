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
mod deprecated;
mod discover;
mod error;
pub mod health;
mod identity;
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
#[doc(hidden)]
pub mod survey;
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
    Applied, BackupStream, Client, Consistency, Found, LeaderInfo, NodeMemory, NodeStatus,
    ReadFrom, Receipt, UpgradeError, Upgraded, connect,
};
#[cfg(not(feature = "tls"))]
use connect::NoCertificate as ClientCertificate;
pub use counters::Counters;
pub use error::{ClientError, Failed, FailedKind, Fault, FaultKind, Reasons, Unknown};
pub use identity::{NodeIdentity, by_cluster};
pub use kv::{
    CasOutcome, Condition, Event, KeepAlive, KeyValue, Keys, Kv, Lease, LeaseId, LeaseStatus,
    Listing, Lock, Mirror, Op, OpResult, Page, Pages, Read, Relation, Scan, StoreError, Txn,
    TxnResult, Watch,
};
pub use login::{Login, LoginError};
pub use membership::{
    ChangeError, Changed, Configuration, Difference, Edit, Lagging, Member, MemberRole,
    MembershipChange, PlanError, Refused, Safeguards, differences, edited,
};
pub use observer::{Attempt, Observer};
pub use options::Options;
/// The API messages that appear in some results.
pub use raft_api::pb;
#[cfg(feature = "typed")]
pub use raft_typed::Typed;
pub use session::SessionState;
pub use trace::{Outcome, Step, Tracer};
pub use transfer::{TransferError, Transferred};
#[cfg(feature = "typed")]
pub use typed::TypedClient;

/// The parts of the client that the other crates of this workspace use. Internal.
#[doc(hidden)]
pub mod internal {
    #[cfg(feature = "typed")]
    pub use raft_typed::message::encode as encode_message;

    pub use crate::attempt::fault_of;
    pub use crate::cause::NodeFault;
    pub use crate::connect::{Greeting, MESSAGE_BYTES_MAX, channel};
    pub use crate::counters::Tally;
    pub use crate::login::Authenticator;
    pub use crate::options::capped;
    pub use crate::session::{Session, Ticket};
}
