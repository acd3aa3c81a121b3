//! What the errors of etcd say about the outcome of a request.

use raft_sdk::internal::fault_of;
use raft_sdk::{Fault, FaultKind};
use tonic::{Code, Status};

/// A failed attempt.
pub(super) struct EtcdError {
    pub(super) fault: Fault,
    /// Whether the request may have taken effect.
    pub(super) doubt: bool,
}

/// Interprets the status of a failed attempt.
pub(super) fn error(status: &Status) -> EtcdError {
    let said = status.message();
    let certain = |kind| EtcdError { fault: Fault::new(kind, said), doubt: false };
    // etcd returns these errors before it proposes the write. So another node may accept it, or the
    // same node later.
    match said {
        "etcdserver: no leader" | "etcdserver: too many requests" => {
            return certain(FaultKind::Overloaded);
        }
        "etcdserver: rpc not supported for learner" => return certain(FaultKind::NotLeader),
        _ => (),
    }
    if let Some(kind) = refusal(status) {
        return certain(kind);
    }
    if said.starts_with("etcdserver: ") {
        return EtcdError { fault: Fault::new(FaultKind::OutcomeUnknown, said), doubt: true };
    }
    let fault = fault_of(status);
    let doubt = fault.kind != FaultKind::ConnectionClosed;
    EtcdError { fault, doubt }
}

/// The kind of the refusal, if the status guarantees that the request had no effect. The codes
/// cancelled, unknown, deadline exceeded, internal, unavailable and data loss do not guarantee
/// this.
fn refusal(status: &Status) -> Option<FaultKind> {
    match status.code() {
        // The server executed the request, but its answer is too large to be sent.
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

/// Whether every other node would refuse the request, too.
pub(super) fn is_about_the_request(kind: FaultKind) -> bool {
    matches!(kind, FaultKind::Rejected | FaultKind::TooLarge | FaultKind::OtherService)
}
