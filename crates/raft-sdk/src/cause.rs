//! The causes of failed attempts.

use raft_api::pb::Reason;
#[cfg(feature = "tls")]
use raft_rpc::tls::TlsError;

use crate::{Fault, FaultKind};

/// Why an attempt failed, when its [`FaultKind`] is ambiguous.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FaultCause {
    /// The write would exceed `storage.quota`.
    OverQuota,
    /// Permission denied.
    Denied,
    /// The address is the node's peer port.
    PeerPort,
    /// The client has no certificate that the node accepts, or only one end uses TLS.
    Certificate,
    /// The client rejected the node's certificate.
    UntrustedNode,
    /// The node's cluster name is not the expected one.
    OtherName,
    /// The node pointed to a leader that failed to serve the client.
    FailedLeader,
    /// The request is for the key-value store, and the node runs another state machine.
    OtherStateMachine,
    /// The cluster requires a user name and password, which are missing or wrong.
    Credentials,
    /// The node's cluster has the expected name but a different ID, for example after a restore.
    OtherId,
}

impl Fault {
    /// Sets the cause.
    #[must_use]
    pub fn with_cause(self, cause: FaultCause) -> Self {
        Self { cause: Some(cause), ..self }
    }

    /// Sets the cause from the reason that the node returned.
    pub(crate) fn with_reason(self, reason: Reason) -> Self {
        let cause = match reason {
            Reason::OverQuota => Some(FaultCause::OverQuota),
            Reason::Denied => Some(FaultCause::Denied),
            Reason::PeerPort => Some(FaultCause::PeerPort),
            Reason::Certificate => Some(FaultCause::Certificate),
            Reason::Credentials => Some(FaultCause::Credentials),
            Reason::Other => None,
        };
        Self { cause, ..self }
    }

    /// The node serves the cluster `found`, but the user specified `expected`.
    pub(crate) fn cluster_name_mismatch(found: &str, expected: &str) -> Self {
        let detail = format!("it serves '{found}', not '{expected}'");
        Self::new(FaultKind::OtherCluster, detail).with_cause(FaultCause::OtherName)
    }

    /// The node runs the state machine `found` instead of the key-value store.
    pub(crate) fn state_machine_mismatch(found: &str) -> Self {
        let detail =
            format!("the cluster runs the state machine `{found}`, not the key-value store");
        Self::new(FaultKind::Rejected, detail).with_cause(FaultCause::OtherStateMachine)
    }

    /// The node pointed to a leader that had just failed to serve the client. `message` may be
    /// empty.
    pub(crate) fn failed_leader(leader: u64, message: &str) -> Self {
        let colon = if message.is_empty() { "" } else { ": " };
        let detail = format!("redirected to n{leader}, which is unavailable{colon}{message}");
        Self::new(FaultKind::NotLeader, detail).with_cause(FaultCause::FailedLeader)
    }

    /// One end has rejected the TLS handshake.
    #[cfg(feature = "tls")]
    pub(crate) fn from_tls_error(error: &TlsError) -> Self {
        let (cause, detail) = match error {
            TlsError::Untrusted(reason) => (
                FaultCause::UntrustedNode,
                format!("this client rejected the node's certificate: {reason}"),
            ),
            TlsError::Refused(reason) => (
                FaultCause::Certificate,
                format!("the node rejected this client's certificate: {reason}"),
            ),
            other => (FaultCause::Certificate, other.to_string()),
        };
        Self::new(FaultKind::Rejected, detail).with_cause(cause)
    }
}
