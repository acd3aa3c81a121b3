//! The errors of the key-value store.

use raft_kv::request::StoreError as Refusal;

use crate::{ClientError, Failed, Unknown};

/// Why an operation of the key-value store failed. Only after
/// [`StoreError::Unknown`] may a write have been done.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StoreError {
    /// The cluster did not serve the operation, and no attempt can still take effect.
    #[error(transparent)]
    Failed(Failed),
    /// The write may have been done, or may still take effect.
    #[error(transparent)]
    Unknown(Unknown),
    /// The cluster runs an older program, or still follows the rules of an older program.
    #[error(
        "the cluster has no revisions, transactions, watches and leases yet: update all its nodes, \
         and then run `raft-client upgrade`"
    )]
    NotUpgraded,
    /// The node no longer has the history of the revision. Read the current keys again.
    #[error("the revision is compacted{}", oldest_in_words(*oldest))]
    #[non_exhaustive]
    Compacted {
        /// The oldest revision that the node has, if it named this revision.
        oldest: Option<i64>,
    },
    /// The store has not reached the revision.
    #[error("the revision lies in the future")]
    FutureRevision,
    /// The lease has expired, was revoked, or was never granted.
    #[error("the lease does not exist")]
    LeaseNotFound,
    /// The client lost its lease while it waited for a lock. See [`KeepAlive`](crate::KeepAlive).
    #[error("the lease was revoked, or the cluster did not renew it in time")]
    LeaseLost,
    /// The wait for a lock has reached its time limit. The client leaves the queue of the lock.
    #[error("the client did not get the lock in time")]
    LockTimeout,
    /// The store does not accept the operation. The text says why.
    #[error("{0}")]
    Invalid(String),
}

fn oldest_in_words(oldest: Option<i64>) -> String {
    oldest.map(|oldest| format!(": the history begins at revision {oldest}")).unwrap_or_default()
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
    /// Whether the same operation may succeed later, because only the cluster or the lock was unavailable.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Failed(failed) => !failed.kind.is_refusal(),
            other => matches!(other, Self::Unknown(_) | Self::LockTimeout),
        }
    }

    pub(super) fn of_refusal(refusal: Refusal) -> Self {
        match refusal {
            Refusal::NotUpgraded => Self::NotUpgraded,
            Refusal::Compacted => Self::Compacted { oldest: None },
            Refusal::FutureRevision => Self::FutureRevision,
            Refusal::LeaseNotFound => Self::LeaseNotFound,
            other => Self::Invalid(other.to_string()),
        }
    }
}
