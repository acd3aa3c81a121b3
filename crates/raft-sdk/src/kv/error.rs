//! Key-value store errors.

use raft_kv::request::StoreError as Refusal;

use crate::{ClientError, Failed, Unknown};

/// Why a key-value operation failed. [`StoreError::Unknown`] is the only error after which a write
/// may have been applied.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The cluster did not serve the operation, and it will never take effect.
    #[error(transparent)]
    Failed(Failed),
    /// The write may have been applied, or may still take effect.
    #[error(transparent)]
    Unknown(Unknown),
    /// The cluster still uses state machine version 1.
    #[error(
        "the cluster does not support revisions, transactions, watches or leases yet: upgrade all \
         its nodes, then run `raft-client upgrade`"
    )]
    NotUpgraded,
    /// The revision has been compacted. Read the current keys again.
    #[error("the revision has been compacted{}", describe_oldest(*oldest))]
    #[non_exhaustive]
    Compacted {
        /// The oldest available revision, if the node reported it.
        oldest: Option<i64>,
    },
    /// The store has not reached the revision.
    #[error("the revision is in the future")]
    FutureRevision,
    /// The lease has expired, was revoked, or was never granted.
    #[error("the lease does not exist")]
    LeaseNotFound,
    /// The cluster did not renew a lease in time: see [`KeepAlive`](crate::KeepAlive). Waiting for
    /// a lock fails with this error only if the waiter's lease is revoked, or its key is deleted.
    #[error("the lease was revoked, or the cluster did not renew it in time")]
    LeaseLost,
    /// Timed out waiting for a lock. The client leaves the wait queue.
    #[error("timed out waiting for the lock")]
    LockTimeout,
    /// The store rejected the operation, for the given reason.
    #[error("{0}")]
    Invalid(String),
    /// The client no longer holds the lock, because its key is gone.
    #[error("the lock's key was deleted, or its lease has ended")]
    LockRevoked,
}

fn describe_oldest(oldest: Option<i64>) -> String {
    oldest.map_or_default(|oldest| format!(": the history starts at revision {oldest}"))
}

impl From<ClientError> for StoreError {
    fn from(error: ClientError) -> Self {
        match error {
            ClientError::Failed(failed) => Self::Failed(failed),
            ClientError::Unknown(unknown) => Self::Unknown(unknown),
        }
    }
}

impl StoreError {
    /// Whether the same operation may succeed later, because only the cluster or the lock was
    /// unavailable. A restored cluster is a different cluster, which this client will never use.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Failed(failed) => {
                !failed.kind.is_refusal() && !failed.reasons.are_other_cluster()
            }
            other => matches!(other, Self::Unknown(_) | Self::LockTimeout),
        }
    }

    pub(super) fn from_refusal(refusal: Refusal) -> Self {
        match refusal {
            Refusal::NotUpgraded => Self::NotUpgraded,
            Refusal::Compacted => Self::Compacted { oldest: None },
            Refusal::FutureRevision => Self::FutureRevision,
            Refusal::LeaseNotFound => Self::LeaseNotFound,
            other => Self::Invalid(other.to_string()),
        }
    }
}
