//! Client library of the replicated store. It finds the leader, keeps a session, and retries
//! operations.
//!
//! A [`Client`] needs some of the cluster's addresses and learns the others. Each operation has one
//! of three outcomes, and the types distinguish them:
//!
//! * The operation is done: `Ok`, with a [`Receipt`] that names the term, the index and the node.
//! * The operation is **not** done and cannot take effect later: [`ClientError::Failed`].
//! * The operation may have been done, or may still take effect: [`ClientError::Unknown`]. Only
//!   writes have this outcome.
//!
//! The client repeats a write only within a replicated session. By the session, the cluster
//! recognises a repeated write and applies it only once (Raft dissertation §6.3). Every request has a
//! time limit.
//!
//! Besides single keys, the store has transactions ([`Client::txn`]), reads at a revision
//! ([`Client::read`]), watches ([`Client::watch`]), leases ([`Client::grant_lease`]), locks
//! ([`Client::lock`]) and elections ([`Client::campaign`]). Their error is a [`StoreError`].

mod attempt;
mod backoff;
mod cause;
mod certificate;
mod choice;
mod client;
mod connect;
mod counters;
mod deprecated;
mod dial;
mod discover;
mod error;
pub mod health;
mod identity;
mod link;
mod membership;
mod observer;
mod options;
mod retry;
mod session;
mod store;
#[doc(hidden)]
pub mod survey;
mod trace;
mod transfer;

pub use cause::FaultCause;
pub use certificate::{CertificateError, ClientCertificate};
pub use client::{
    Applied, BackupStream, Client, Consistency, Found, LeaderInfo, NodeMemory, NodeStatus,
    ReadFrom, Receipt, UpgradeError, Upgraded,
};
pub use counters::Counters;
pub use error::{ClientError, Failed, FailedKind, Fault, FaultKind, Reasons, Unknown};
pub use identity::{NodeIdentity, by_cluster};
pub use membership::{
    ChangeError, Changed, Configuration, Difference, Edit, Lagging, Member, MemberRole,
    MembershipChange, PlanError, Refused, Safeguards, differences, edited,
};
pub use observer::{Attempt, Observer};
pub use options::Options;
pub use session::SessionState;
pub use store::{
    CasOutcome, Condition, Event, KeepAlive, KeyValue, Keys, Lease, LeaseId, LeaseStatus, Listing,
    Lock, Op, OpResult, Page, Pages, Read, Relation, StoreError, Txn, TxnResult, Watch,
};
pub use trace::{Outcome, Step, Tracer};
pub use transfer::{TransferError, Transferred};

/// The parts of the client with which the load generator also speaks to other systems. Internal.
#[doc(hidden)]
pub mod internal {
    pub use crate::attempt::fault_of;
    pub use crate::cause::NodeFault;
    pub use crate::choice::ConnectionChoice;
    pub use crate::connect::{Greeting, MESSAGE_BYTES_MAX, channel};
    pub use crate::counters::Tally;
}
