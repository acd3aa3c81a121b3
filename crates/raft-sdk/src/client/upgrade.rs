//! Finalizes a rolling upgrade once all nodes are running the new version.

use std::time::Duration;

use super::Client;
use crate::attempt::LeaderRequest;
use crate::retry::{RequestError, RetryState};
use crate::{ClientError, Failed, FailedKind, FaultKind, Reasons, Unknown};

/// A cluster's format version and state machine version, before and after an upgrade.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Upgraded {
    /// The current format version of the Raft log and snapshots.
    pub level: u32,
    /// The format version before the request. Equals `level` if the cluster was already upgraded.
    pub level_before: u32,
    /// The current state machine version. 0 if the leader does not report it.
    pub rules: u32,
    /// The state machine version before the request.
    pub rules_before: u32,
}

/// Why a cluster was not upgraded.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UpgradeError {
    /// Some members might not be running the new version.
    #[error("{message}")]
    Refused {
        /// The leader's message, which lists those members.
        message: String,
    },
    /// The leader is too old to support this request.
    #[error("the leader at {addr} is running an older version")]
    OldLeader {
        /// The leader's client address.
        addr: String,
    },
    /// No leader was found, or the request timed out.
    #[error(transparent)]
    Client(#[from] ClientError),
}

impl Client {
    /// Raises the format version and state machine version to the newest that the leader supports.
    /// Older binaries cannot be members afterwards, so the leader first checks every member. The
    /// call is idempotent.
    ///
    /// # Cancel safety
    ///
    /// If the future is dropped, the upgrade may still complete. It is safe to call this again.
    pub async fn upgrade(&self, timeout: Duration) -> Result<Upgraded, UpgradeError> {
        let mut retry = RetryState::new(self.options(), timeout);
        match self.send_to_leader(LeaderRequest::Upgrade, &mut retry).await {
            Ok(reply) => Ok(reply.upgraded),
            Err(RequestError::Final(error)) => Err(classify(error)),
            Err(RequestError::SessionExpired) => Err(retry.fail(FailedKind::Rejected).into()),
        }
    }
}

/// Determines whether the leader rejected the upgrade, does not support it, or was unreachable.
fn classify(error: ClientError) -> UpgradeError {
    let (ClientError::Failed(Failed { reasons, .. })
    | ClientError::Unknown(Unknown { reasons, .. })) = &error;
    let find = |reasons: &Reasons, kind| {
        let found = reasons.iter().find(|(_, fault)| fault.kind == kind);
        found.map(|(addr, fault)| (addr.to_owned(), fault.detail.clone()))
    };
    if let Some((_, message)) = find(reasons, FaultKind::Invalid) {
        return UpgradeError::Refused { message };
    }
    let is_rejected =
        matches!(&error, ClientError::Failed(Failed { kind: FailedKind::Rejected, .. }));
    if is_rejected && let Some((addr, _)) = find(reasons, FaultKind::OtherService) {
        return UpgradeError::OldLeader { addr };
    }
    error.into()
}
