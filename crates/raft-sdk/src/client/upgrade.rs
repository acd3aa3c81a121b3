//! Upgrades a cluster after all its nodes run a newer program.

use std::time::Duration;

use super::Client;
use crate::attempt::LeaderRequest;
use crate::retry::{RequestError, RetryState};
use crate::{ClientError, Failed, FailedKind, FaultKind, Reasons, Unknown};

/// The level of the formats that a cluster uses in its log and snapshots, and the version of its state
/// machine's rules.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Upgraded {
    /// The current level.
    pub level: u32,
    /// The level before the request. It equals `level` if the cluster had been upgraded already.
    pub level_before: u32,
    /// The current version of the state machine's rules. 0 if the leader's program does not report it.
    pub rules: u32,
    /// This version before the request.
    pub rules_before: u32,
}

/// Why a cluster was not upgraded.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum UpgradeError {
    /// A member may not run the new program.
    #[error("{message}")]
    Refused {
        /// The leader's message, which names these members.
        message: String,
    },
    /// The leader runs a program that does not know this request.
    #[error("the leader at {addr} runs an older program")]
    OldLeader {
        /// The leader's client address.
        addr: String,
    },
    /// The client found no leader to ask, or the leader's answer did not arrive in time.
    #[error(transparent)]
    Client(#[from] ClientError),
}

impl Client {
    /// Lets the cluster use the newest formats and the newest rules of the state machine that the
    /// leader's program knows. Older programs cannot be members afterwards, so the leader first checks
    /// the program of every member. Repeating the call changes nothing.
    pub async fn upgrade(&self, within: Duration) -> Result<Upgraded, UpgradeError> {
        let mut tries = RetryState::new(self.options(), within);
        match self.ask_leader(LeaderRequest::Upgrade, &mut tries).await {
            Ok(reply) => Ok(reply.upgraded),
            Err(RequestError::Final(error)) => Err(classify(error)),
            Err(RequestError::SessionGone) => Err(tries.end(FailedKind::Rejected).into()),
        }
    }
}

/// Finds out whether the leader refused the upgrade, does not know it, or could not be asked.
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
