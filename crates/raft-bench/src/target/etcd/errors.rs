//! Maps etcd errors to request outcomes.

use raft_sdk::internal::fault_of;
use raft_sdk::{Fault, FaultCause, FaultKind};
use tokio::time::error::Elapsed;
use tonic::{Code, Status};

/// A failed attempt.
pub(super) struct EtcdError {
    pub(super) fault: Fault,
    /// Whether the request may have taken effect.
    pub(super) maybe_applied: bool,
}

impl EtcdError {
    /// The request was sent, and timed out.
    pub(super) fn timed_out() -> Self {
        Self { fault: Fault::new(FaultKind::TimedOut, ""), maybe_applied: true }
    }

    /// Converts the result of a step that comes before the request is sent.
    pub(super) fn before_request<T>(result: Result<Result<T, Fault>, Elapsed>) -> Result<T, Self> {
        let result = result.unwrap_or_else(|_elapsed| Err(Self::timed_out().fault));
        result.map_err(|fault| Self { fault, maybe_applied: false })
    }

    /// Interprets the status of a failed attempt.
    pub(super) fn from_status(status: &Status) -> Self {
        let message = status.message();
        if let Some(cause) = auth_error_cause(status) {
            return Self {
                fault: Fault::new(FaultKind::Rejected, message).with_cause(cause),
                maybe_applied: false,
            };
        }
        let not_applied = |kind| Self { fault: Fault::new(kind, message), maybe_applied: false };
        // etcd returns these errors before it proposes the write, so a retry on this or another
        // node may succeed.
        match message {
            "etcdserver: no leader" | "etcdserver: too many requests" => {
                return not_applied(FaultKind::Overloaded);
            }
            "etcdserver: rpc not supported for learner" => {
                return not_applied(FaultKind::NotLeader);
            }
            _ => (),
        }
        if let Some(kind) = rejection(status) {
            return not_applied(kind);
        }
        if message.starts_with("etcdserver: ") {
            return Self {
                fault: Fault::new(FaultKind::OutcomeUnknown, message),
                maybe_applied: true,
            };
        }
        let fault = fault_of(status);
        let maybe_applied = fault.kind != FaultKind::ConnectionClosed;
        Self { fault, maybe_applied }
    }
}

/// The cause, if this is an authentication or authorisation error. After `Credentials`, the request
/// can succeed with a new login.
fn auth_error_cause(status: &Status) -> Option<FaultCause> {
    match (status.code(), status.message()) {
        (Code::PermissionDenied, _) | (_, "etcdserver: permission denied") => {
            Some(FaultCause::Denied)
        }
        (Code::Unauthenticated, _)
        | (
            _,
            "etcdserver: user name is empty"
            | "etcdserver: invalid auth token"
            | "etcdserver: revision of auth store is old",
        ) => Some(FaultCause::Credentials),
        _ => None,
    }
}

/// The rejection type, if the status guarantees that the request had no effect. The codes
/// cancelled, unknown, deadline exceeded, internal, unavailable and data loss do not guarantee
/// this.
fn rejection(status: &Status) -> Option<FaultKind> {
    match status.code() {
        // The server executed the request, but the response is too large to send.
        Code::ResourceExhausted if status.message().contains("trying to send message") => None,
        Code::ResourceExhausted if status.message().contains("larger than max") => {
            Some(FaultKind::TooLarge)
        }
        Code::OutOfRange => Some(FaultKind::TooLarge),
        Code::Unimplemented => Some(FaultKind::OtherService),
        Code::InvalidArgument
        | Code::NotFound
        | Code::AlreadyExists
        | Code::PermissionDenied
        | Code::Unauthenticated
        | Code::FailedPrecondition
        | Code::ResourceExhausted
        | Code::Aborted => Some(FaultKind::Rejected),
        Code::Ok
        | Code::Cancelled
        | Code::Unknown
        | Code::DeadlineExceeded
        | Code::Internal
        | Code::Unavailable
        | Code::DataLoss => None,
    }
}

/// Whether every other node would reject the request too.
pub(super) fn is_request_error(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::Rejected | FaultKind::TooLarge | FaultKind::OtherService)
}
