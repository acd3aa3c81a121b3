//! Operation errors and their causes.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use raft_api::pb::{Reason, Refusal};

use crate::FaultCause;

/// Implements `Debug` as `Display`, because Rust uses `Debug` for errors that are returned from
/// `main` or unwrapped.
macro_rules! debug_as_display {
    ($($error:ty),+) => {$(
        impl std::fmt::Debug for $error {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                std::fmt::Display::fmt(self, f)
            }
        }
    )+};
}

debug_as_display!(
    ClientError,
    Failed,
    Unknown,
    crate::StoreError,
    crate::UpgradeError,
    crate::TransferError
);
debug_as_display!(crate::ChangeError, crate::PlanError, crate::Lagging, crate::LoginError);
#[cfg(feature = "tls")]
debug_as_display!(crate::CertificateError);

/// An operation that failed, or whose outcome is unknown.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The operation did not take effect, and never will.
    #[error(transparent)]
    Failed(#[from] Failed),
    /// The operation may have been applied, or may still take effect.
    #[error(transparent)]
    Unknown(#[from] Unknown),
}

impl ClientError {
    /// The last response or error from each node.
    pub fn reasons(&self) -> &Reasons {
        match self {
            Self::Failed(failed) => &failed.reasons,
            Self::Unknown(unknown) => &unknown.reasons,
        }
    }

    /// The state machine rejected a request.
    pub(crate) fn rejection(kind: FailedKind, fault: Fault) -> Self {
        let mut reasons = Reasons::default();
        reasons.add(&"the state machine".into(), fault);
        Self::Failed(Failed { kind, after: Duration::ZERO, reasons })
    }

    /// The client rejected the operation without sending it, because it could not succeed.
    pub(crate) fn out_of_bounds(detail: String) -> Self {
        let mut reasons = Reasons::default();
        reasons.add(&"this client".into(), Fault::new(FaultKind::Invalid, detail));
        Self::Failed(Failed { kind: FailedKind::OutOfBounds, after: Duration::ZERO, reasons })
    }
}

/// An operation that did not take effect.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Failed {
    /// Why the operation failed.
    pub kind: FailedKind,
    /// How long the client tried.
    pub after: Duration,
    /// Each node's last response or error, where relevant.
    pub reasons: Reasons,
}

impl Failed {
    /// An operation that failed after this long.
    pub fn new(kind: FailedKind, after: Duration, reasons: Reasons) -> Self {
        Self { kind, after, reasons }
    }
}

impl std::error::Error for Failed {}

impl fmt::Display for Failed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, after, reasons } = self;
        if let Some(conflict) = reasons.conflict() {
            return f.write_str(conflict);
        }
        match kind {
            _ if reasons.are_other_cluster() => {
                write!(f, "the addresses lead to a different or restored cluster")?;
            }
            FailedKind::NoCluster if reasons.contains_kind(FaultKind::TimedOut) => {
                write!(f, "no node responded in {}", Seconds(*after))?;
            }
            FailedKind::NoCluster => write!(f, "no node could be reached in {}", Seconds(*after))?,
            FailedKind::NoLeader => write!(f, "no leader was found in {}", Seconds(*after))?,
            FailedKind::Unserved => {
                write!(f, "the leader did not serve the request within {}", Seconds(*after))?;
            }
            FailedKind::TooLarge => write!(f, "the command is too large")?,
            FailedKind::Invalid => write!(f, "the state machine rejected the request")?,
            FailedKind::Rejected if reasons.are_untrusted_nodes() => {
                write!(f, "the client does not trust any node")?;
            }
            FailedKind::Rejected => write!(f, "the server rejected the request")?,
            // No node was contacted, so there is no address to show.
            FailedKind::OutOfBounds => return write!(f, "{}", reasons.details()),
        }
        write!(f, "{reasons}")
    }
}

/// Why an operation failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FailedKind {
    /// No node responded.
    NoCluster,
    /// A node responded, but the cluster had no leader.
    NoLeader,
    /// The cluster had a leader, but the leader did not accept the request in time.
    Unserved,
    /// The command is larger than the server accepts.
    TooLarge,
    /// The state machine cannot understand the command or query.
    Invalid,
    /// The server does not accept requests of this kind.
    Rejected,
    /// The operation exceeds the store's limits, so the client did not send it.
    OutOfBounds,
}

impl FailedKind {
    /// A short name for scripts.
    pub fn name(self) -> &'static str {
        match self {
            Self::NoCluster => "no_cluster",
            Self::NoLeader => "no_leader",
            Self::Unserved => "unserved",
            Self::TooLarge => "too_large",
            Self::Invalid => "invalid",
            Self::Rejected => "rejected",
            Self::OutOfBounds => "out_of_bounds",
        }
    }

    /// Whether the client or the server rejected the operation, so that a retry would be rejected
    /// too.
    pub fn is_refusal(self) -> bool {
        match self {
            Self::TooLarge | Self::Invalid | Self::Rejected | Self::OutOfBounds => true,
            Self::NoCluster | Self::NoLeader | Self::Unserved => false,
        }
    }
}

/// A write that may have been applied.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unknown {
    /// How long the client tried.
    pub after: Duration,
    /// Whether the client gave up because the session, which would have revealed the outcome, no
    /// longer exists.
    pub session_lost: bool,
    /// The last response or error from each node.
    pub reasons: Reasons,
}

impl std::error::Error for Unknown {}

impl fmt::Display for Unknown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { after, reasons, .. } = self;
        let detail = if self.session_lost {
            "the session was lost"
        } else if reasons
            .by_addr
            .values()
            .any(|fault| fault.kind.is_answer() && !fault.kind.is_retryable())
        {
            "a retry was rejected"
        } else {
            "timed out"
        };
        // Zero means that a response arrived but could not be decoded.
        if after.is_zero() {
            return write!(f, "the write may or may not have been applied: {}", reasons.details());
        }
        write!(
            f,
            "the write may or may not have been applied: {detail} after {}{reasons}",
            Seconds(*after)
        )
    }
}

/// The last response or error from each node, by its address. Displayed as ` (address: reason; …)`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reasons {
    pub(crate) by_addr: BTreeMap<Arc<str>, Fault>,
    /// If the nodes belong to different clusters, a message listing each node's cluster.
    conflict: Option<Arc<str>>,
}

impl Reasons {
    /// The addresses and their errors, sorted by address.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Fault)> {
        self.by_addr.iter().map(|(addr, fault)| (&**addr, fault))
    }

    /// The details of all reasons, without the addresses.
    fn details(&self) -> String {
        let details: Vec<&str> = self.by_addr.values().map(|fault| &*fault.detail).collect();
        details.join("; ")
    }

    /// Whether the client has rejected the certificate of each node.
    fn are_untrusted_nodes(&self) -> bool {
        let is_untrusted = |fault: &Fault| fault.cause == Some(FaultCause::UntrustedNode);
        !self.by_addr.is_empty() && self.by_addr.values().all(is_untrusted)
    }

    /// Records that the client cannot decide between several clusters.
    pub(crate) fn with_conflict(self, conflict: String) -> Self {
        Self { conflict: Some(conflict.into()), ..self }
    }

    /// If the nodes belong to different clusters, a message listing each node's cluster.
    pub fn conflict(&self) -> Option<&str> {
        self.conflict.as_deref()
    }

    /// Whether any node failed with this kind of fault.
    pub(crate) fn contains_kind(&self, kind: FaultKind) -> bool {
        self.by_addr.values().any(|fault| fault.kind == kind)
    }

    /// Whether any node's fault has this cause.
    pub fn have_cause(&self, cause: FaultCause) -> bool {
        self.by_addr.values().any(|fault| fault.cause == Some(cause))
    }

    /// Whether an error is recorded for this node.
    pub(crate) fn contains_addr(&self, addr: &Arc<str>) -> bool {
        self.by_addr.contains_key(addr)
    }
}

#[doc(hidden)]
impl Reasons {
    /// Whether all errors are permanent: every address contacted hosts a different service or
    /// rejects the client, for example because of its certificate.
    pub fn are_final(&self) -> bool {
        let is_final =
            |fault: &Fault| matches!(fault.kind, FaultKind::OtherService | FaultKind::Rejected);
        !self.by_addr.is_empty() && self.by_addr.values().all(is_final)
    }

    /// Whether another cluster has taken over so many addresses that the client's cluster cannot
    /// have a quorum. A single reused address, or nodes with empty data directories, do not prove
    /// that.
    pub fn are_other_cluster(&self) -> bool {
        let is_member = |fault: &Fault| {
            fault.kind.is_answer()
                && !matches!(
                    fault.kind,
                    FaultKind::OtherCluster | FaultKind::OtherService | FaultKind::Removed
                )
        };
        let is_foreign =
            self.have_cause(FaultCause::OtherName) || self.have_cause(FaultCause::OtherId);
        let taken = self.by_addr.values().filter(|fault| fault.kind == FaultKind::OtherCluster);
        is_foreign
            && self.by_addr.len() <= 2 * taken.count()
            && !self.by_addr.values().any(is_member)
    }

    /// Merges in newer errors. A timeout does not overwrite a node's earlier error.
    pub fn renew(&mut self, newer: Self) {
        self.conflict = newer.conflict;
        for (addr, fault) in newer.by_addr {
            if fault.kind != FaultKind::TimedOut || !self.contains_addr(&addr) {
                self.by_addr.insert(addr, fault);
            }
        }
    }

    /// Records a node's error.
    pub fn add(&mut self, addr: &Arc<str>, fault: Fault) {
        self.by_addr.insert(Arc::clone(addr), fault);
    }
}

impl fmt::Display for Reasons {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (number, (addr, fault)) in self.iter().enumerate() {
            write!(f, "{}{addr}: {fault}", if number == 0 { " (" } else { "; " })?;
        }
        if self.by_addr.is_empty() { Ok(()) } else { write!(f, ")") }
    }
}

/// Why an attempt at a node failed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Fault {
    /// The kind of the failure.
    pub kind: FaultKind,
    /// The cause, if the kind alone is ambiguous.
    pub cause: Option<FaultCause>,
    /// Details. May be empty.
    pub detail: String,
}

impl Fault {
    /// A fault without a cause.
    pub fn new(kind: FaultKind, detail: impl Into<String>) -> Self {
        Self { kind, cause: None, detail: detail.into() }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.detail.is_empty() {
            write!(f, "{}", self.kind)
        } else {
            write!(f, "{}, {}", self.kind, self.detail)
        }
    }
}

macro_rules! fault_kinds {
    ($($(#[doc = $doc:expr])+ $kind:ident = $name:literal, $description:literal;)+) => {
        /// Kinds of failed attempts.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum FaultKind { $($(#[doc = $doc])+ $kind,)+ }

        impl FaultKind {
            /// All kinds.
            pub const ALL: &[Self] = &[$(Self::$kind,)+];

            /// A short name for tables and scripts.
            pub fn name(self) -> &'static str {
                match self { $(Self::$kind => $name,)+ }
            }

            fn description(self) -> &'static str {
                match self { $(Self::$kind => $description,)+ }
            }
        }
    };
}

fault_kinds! {
    /// Connection refused: nothing is listening on the node's address.
    ConnectRefused = "connect_refused", "connection refused";
    /// The connection could not be made for another reason.
    Unreachable = "unreachable", "unreachable";
    /// The connection had been closed before the request could be sent.
    ConnectionClosed = "connection_closed", "connection closed";
    /// The connection broke before a response arrived.
    ConnectionLost = "connection_lost", "connection lost";
    /// The attempt timed out.
    TimedOut = "timed_out", "timed out";
    /// The client found a newer leader while waiting for this node.
    Superseded = "superseded", "no response, and another node is now the leader";
    /// The node is not the leader.
    NotLeader = "not_leader", "not the leader";
    /// The node is no longer a member.
    Removed = "removed", "removed from the cluster";
    /// The node serves another cluster.
    OtherCluster = "other_cluster", "member of another cluster";
    /// The node has too many pending requests.
    Overloaded = "overloaded", "overloaded";
    /// The node is shutting down.
    Stopping = "stopping", "stopping";
    /// The node's disk is full.
    DiskFull = "disk_full", "no space";
    /// The leader is transferring leadership.
    Transferring = "transferring", "transferring leadership";
    /// The leader rejected a membership change or leadership transfer, possibly only temporarily.
    Reconfiguration = "reconfiguration", "change rejected";
    /// The node has not applied the required index yet.
    Behind = "behind", "not up to date";
    /// The node closed the write stream before accepting this write.
    NotTakenUp = "not_taken_up", "closed the stream before it accepted the write";
    /// The node accepted the command and then lost leadership.
    OutcomeUnknown = "outcome_unknown", "lost leadership after it had accepted the write";
    /// The node does not know the session.
    SessionUnknown = "session_unknown", "unknown session";
    /// The node no longer has the response for this sequence number.
    SessionStale = "session_stale", "response no longer available";
    /// The command is larger than the server accepts.
    TooLarge = "too_large", "too large";
    /// The state machine cannot understand the command or query.
    Invalid = "invalid", "invalid";
    /// The node returned a gRPC error that guarantees the request had no effect.
    Rejected = "rejected", "rejected";
    /// The node speaks gRPC, but does not serve clients.
    OtherService = "other_service", "responds, but does not serve clients";
}

impl FaultKind {
    /// Whether the attempt may have taken effect, or still may.
    pub fn may_have_happened(self) -> bool {
        matches!(
            self,
            Self::ConnectionLost | Self::TimedOut | Self::Superseded | Self::OutcomeUnknown
        )
    }

    /// Whether the node itself responded.
    pub fn is_answer(self) -> bool {
        !matches!(
            self,
            Self::ConnectRefused
                | Self::Unreachable
                | Self::ConnectionClosed
                | Self::ConnectionLost
                | Self::TimedOut
        )
    }

    /// Whether another attempt at the same request can succeed.
    pub(crate) fn is_retryable(self) -> bool {
        !matches!(
            self,
            Self::TooLarge
                | Self::Invalid
                | Self::Rejected
                | Self::OtherService
                | Self::SessionStale
                | Self::SessionUnknown
        )
    }

    pub(crate) fn position(self) -> usize {
        self as usize
    }

    pub(crate) fn from_refusal(refusal: Refusal, reason: Reason) -> Self {
        match refusal {
            Refusal::NotLeader => Self::NotLeader,
            Refusal::Removed => Self::Removed,
            Refusal::Overloaded => Self::Overloaded,
            // Neither a success nor a known error code, so it comes from a newer server. The
            // outcome is unknown.
            Refusal::OutcomeUnknown | Refusal::None => Self::OutcomeUnknown,
            Refusal::SessionUnknown => Self::SessionUnknown,
            Refusal::SessionStale => Self::SessionStale,
            Refusal::TooLarge => Self::TooLarge,
            Refusal::Invalid if matches!(reason, Reason::Denied | Reason::Credentials) => {
                Self::Rejected
            }
            Refusal::Invalid => Self::Invalid,
            Refusal::Stopping => Self::Stopping,
            // Only deletions free up quota, so the client does not retry.
            Refusal::DiskFull if reason == Reason::OverQuota => Self::Rejected,
            Refusal::DiskFull => Self::DiskFull,
            Refusal::Transferring => Self::Transferring,
            Refusal::MembershipSenseless
            | Refusal::MembershipTooMany
            | Refusal::MembershipTooEarly
            | Refusal::MembershipInProgress
            | Refusal::MembershipChanged
            | Refusal::MembershipUnreachable
            | Refusal::MembershipBehind
            | Refusal::MembershipDiskTooSmall
            | Refusal::Transfer => Self::Reconfiguration,
        }
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.description())
    }
}

/// A duration in seconds, as short as possible: `5s`, `0.3s`, `0.001s`, but never `0s`.
struct Seconds(Duration);

impl fmt::Display for Seconds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0.as_secs_f64();
        if seconds < 0.1 {
            let seconds = (seconds * 1000.0).ceil() / 1000.0;
            return write!(f, "{seconds}s");
        }
        let seconds = (seconds * 10.0).round() / 10.0;
        write!(f, "{seconds}s")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replaced_quorum_means_another_cluster() {
        let foreign = Fault::cluster_name_mismatch("restored", "demo");
        let [empty, silent, member] =
            [FaultKind::OtherCluster, FaultKind::TimedOut, FaultKind::NotLeader]
                .map(|kind| Fault::new(kind, ""));
        for (faults, expected) in [
            ([&foreign, &foreign, &silent], true),
            ([&foreign, &empty, &empty], true),
            ([&foreign, &silent, &silent], false),
            ([&foreign, &foreign, &member], false),
            ([&empty, &empty, &empty], false),
        ] {
            let mut reasons = Reasons::default();
            for (addr, fault) in ["a", "b", "c"].into_iter().zip(faults) {
                reasons.add(&addr.into(), fault.clone());
            }
            assert_eq!(reasons.are_other_cluster(), expected, "{reasons}");
        }
    }

    #[test]
    fn a_failure_names_every_node_and_its_reason() {
        let mut reasons = Reasons::default();
        reasons.add(&"n2:7102".into(), Fault::new(FaultKind::NotLeader, ""));
        reasons.add(&"n1:7101".into(), Fault::new(FaultKind::Unreachable, "no route to host"));
        let after = Duration::from_millis(4_980);
        let failed = Failed { kind: FailedKind::NoLeader, after, reasons };
        assert_eq!(
            failed.to_string(),
            "no leader was found in 5s \
             (n1:7101: unreachable, no route to host; n2:7102: not the leader)"
        );
    }

    #[test]
    fn seconds_are_never_shown_as_zero() {
        let shown = |micros| Seconds(Duration::from_micros(micros)).to_string();
        let expected = ["0.001s", "0.002s", "0.099s", "0.1s", "1.3s", "60s"];
        assert_eq!([700, 1_100, 98_200, 104_000, 1_260_000, 60_000_000].map(shown), expected);
    }

    #[test]
    fn fault_kind_position_matches_the_list() {
        for (position, kind) in FaultKind::ALL.iter().enumerate() {
            assert_eq!(kind.position(), position);
        }
    }
}
