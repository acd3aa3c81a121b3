//! Finalizes a rolling upgrade once all nodes are running the new version.

use std::time::Duration;

use super::Client;
use crate::attempt::LeaderRequest;
use crate::retry::{RequestError, RetryState};
use crate::{ClientError, FailedKind, FaultKind};

/// A cluster's format version and state machine version, before and after an upgrade.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Upgraded {
    /// The current format version of the Raft log and snapshots.
    pub format_version: u32,
    /// The format version before the request. Equals `format_version` if the cluster was already
    /// upgraded.
    pub format_version_before: u32,
    /// The current state machine version.
    pub machine_version: u32,
    /// The state machine version before the request.
    pub machine_version_before: u32,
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

/// Determines whether the leader rejected the upgrade, or was unreachable.
fn classify(error: ClientError) -> UpgradeError {
    let rejection = error.reasons().iter().find(|(_, fault)| fault.kind == FaultKind::Invalid);
    match rejection {
        Some((_, fault)) => UpgradeError::Refused { message: fault.detail.clone() },
        None => error.into(),
    }
}
