//! The cause of a failed attempt, as a value. A [`Fault`] has the cause only in its text.

use std::ops::Deref;

use raft_api::reason::Reason;
#[cfg(feature = "tls")]
use raft_rpc::tls::TlsError;

use crate::{Fault, FaultKind};

/// Why an attempt failed, where its [`FaultKind`] has several meanings. See
/// [`Reasons::cause`](crate::Reasons::cause).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FaultCause {
    /// The write would exceed `storage.quota`.
    OverQuota,
    /// The client lacks the right.
    Denied,
    /// The address is the node's port for peers.
    PeerPort,
    /// The client has no certificate that the node accepts, or only one end uses TLS.
    Certificate,
    /// The client refuses the certificate of the node.
    UntrustedNode,
    /// The node serves a cluster with another name than the user's cluster.
    OtherName,
    /// The node named a leader that did not serve the client.
    FailedLeader,
    /// The request is for the key-value store, and the node runs another state machine.
    OtherStateMachine,
    /// The cluster needs a user and a password, and the client has none or wrong ones.
    Credentials,
}

/// A fault with its cause. Internal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeFault {
    pub(crate) fault: Fault,
    /// The cause, if the kind does not say everything.
    pub cause: Option<FaultCause>,
}

impl NodeFault {
    /// A fault with a known cause.
    pub fn new(kind: FaultKind, cause: FaultCause, detail: impl Into<String>) -> Self {
        Self { fault: Fault::new(kind, detail), cause: Some(cause) }
    }

    /// The node has answered with this reason.
    pub(crate) fn with_reason(fault: Fault, reason: Reason) -> Self {
        let cause = match reason {
            Reason::OverQuota => Some(FaultCause::OverQuota),
            Reason::Denied => Some(FaultCause::Denied),
            Reason::PeerPort => Some(FaultCause::PeerPort),
            Reason::Certificate => Some(FaultCause::Certificate),
            Reason::Credentials => Some(FaultCause::Credentials),
            _ => None,
        };
        Self { fault, cause }
    }

    /// The node serves the cluster `found`, and the user named the cluster `expected`.
    pub(crate) fn of_other_name(found: &str, expected: &str) -> Self {
        let detail = format!("it serves '{found}', not '{expected}'");
        Self::new(FaultKind::OtherCluster, FaultCause::OtherName, detail)
    }

    /// The node runs the state machine `found` instead of the key-value store.
    pub(crate) fn of_other_state_machine(found: &str) -> Self {
        let detail =
            format!("the cluster runs the state machine `{found}`, not the key-value store");
        Self::new(FaultKind::Rejected, FaultCause::OtherStateMachine, detail)
    }

    /// The node named a leader that had just failed to serve the client. `message` may be empty.
    pub(crate) fn of_failed_leader(leader: u64, message: &str) -> Self {
        let colon = if message.is_empty() { "" } else { ": " };
        let detail = format!("it names n{leader}, which did not serve us{colon}{message}");
        Self::new(FaultKind::NotLeader, FaultCause::FailedLeader, detail)
    }

    /// One end has refused the TLS handshake.
    #[cfg(feature = "tls")]
    pub(crate) fn of_handshake(error: &TlsError) -> Self {
        let (cause, detail) = match error {
            TlsError::Untrusted(why) => (
                FaultCause::UntrustedNode,
                format!("this client refuses the certificate of the node: {why}"),
            ),
            TlsError::Refused(why) => (
                FaultCause::Certificate,
                format!("the node refuses the certificate of this client: {why}"),
            ),
            other => (FaultCause::Certificate, other.to_string()),
        };
        Self::new(FaultKind::Rejected, cause, detail)
    }
}

impl Deref for NodeFault {
    type Target = Fault;

    fn deref(&self) -> &Fault {
        &self.fault
    }
}

impl From<Fault> for NodeFault {
    fn from(fault: Fault) -> Self {
        Self { fault, cause: None }
    }
}

impl From<NodeFault> for Fault {
    fn from(fault: NodeFault) -> Self {
        fault.fault
    }
}
