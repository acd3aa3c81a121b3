//! Interprets the gRPC status of a failed call.

use std::error::Error as _;

use raft_api::pb::Reason;
use raft_rpc::TOO_LARGE;
use raft_rpc::client::Broken;
use tonic::{Code, Status};

use crate::{Fault, FaultKind};

/// Converts a gRPC status.
pub fn fault_of(status: &Status) -> Fault {
    let kind = match status.code() {
        // The server has checked and rejected the request.
        Code::InvalidArgument
        | Code::NotFound
        | Code::AlreadyExists
        | Code::PermissionDenied
        | Code::FailedPrecondition
        | Code::Unauthenticated => FaultKind::Rejected,
        Code::Unimplemented => FaultKind::OtherService,
        // The code that tonic and raft-rpc use for a message beyond their limit.
        Code::OutOfRange => FaultKind::TooLarge,
        // On its own, this code may also mean overload, even after the write was applied.
        Code::ResourceExhausted if status.metadata().contains_key(TOO_LARGE) => FaultKind::TooLarge,
        _ if was_not_sent(status) => return Fault::new(FaultKind::ConnectionClosed, ""),
        _ if is_keepalive_timeout(status) => return Fault::new(FaultKind::TimedOut, ""),
        // In all other cases the outcome is unknown: a broken connection and a failed server have
        // the same status.
        _ => FaultKind::ConnectionLost,
    };
    Fault::new(kind, status.message()).with_reason(Reason::of_status(status))
}

/// Whether the client closed the connection after a keepalive timeout.
fn is_keepalive_timeout(status: &Status) -> bool {
    matches!(transport_error(status), Some(Broken::Silent))
}

/// Whether the connection had been closed before the client could send the request.
fn was_not_sent(status: &Status) -> bool {
    matches!(transport_error(status), Some(Broken::NotSent(_)))
}

fn transport_error(status: &Status) -> Option<&Broken> {
    let mut source = status.source();
    while let Some(error) = source {
        if let Some(broken) = error.downcast_ref() {
            return Some(broken);
        }
        source = error.source();
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::FaultCause;

    #[test]
    fn an_oversized_message_is_recognised_by_its_code_and_metadata() {
        let mut rejected = Status::resource_exhausted("");
        rejected.metadata_mut().insert(TOO_LARGE, 1.into());
        for status in [rejected, Status::out_of_range("")] {
            assert_eq!(fault_of(&status).kind, FaultKind::TooLarge, "{status:?}");
        }
    }

    /// An overloaded node sends the same code. It may even have applied the write, and lack the
    /// memory for the response.
    #[test]
    fn other_exhausted_resources_leave_the_outcome_unknown() {
        let overloaded = Status::resource_exhausted("message length too large");
        let over_quota = Reason::OverQuota.attach(overloaded.clone());
        for (status, cause) in [(overloaded, None), (over_quota, Some(FaultCause::OverQuota))] {
            let fault = fault_of(&status);
            assert!(fault.kind.may_have_happened(), "{fault}");
            assert_eq!(fault.cause, cause);
        }
    }
}
