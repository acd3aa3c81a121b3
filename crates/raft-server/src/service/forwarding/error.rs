//! Forwarding errors and their gRPC status.

use raft_api::pb::{self, Reason};
use tokio::time::Instant;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Code, Status};

/// The trailer that carries the [`pb::Header`] of a failed request.
const HEADER_KEY: &str = "raft-header-bin";

/// Why a request was not served.
#[derive(Clone, Debug)]
pub(in crate::service) struct ForwardError {
    pub(super) header: pb::Header,
    pub(super) reason: Reason,
    /// Whether the request is a write that may still take effect.
    pub(super) maybe_applied: bool,
}

impl ForwardError {
    /// Returns the error header and reason. If any attempt may have taken effect, the outcome is
    /// unknown.
    pub(in crate::service) fn into_header(mut self) -> (pb::Header, Reason) {
        if self.maybe_applied {
            self.header.set_refusal(pb::Refusal::OutcomeUnknown);
            self.reason = Reason::Other;
        }
        (self.header, self.reason)
    }

    /// Converts to a gRPC status, with the header in the trailers. UNAVAILABLE always means that
    /// the request had no effect, because gRPC clients retry it automatically.
    pub(in crate::service) fn into_status(self, deadline: Instant) -> Status {
        let maybe_applied = self.maybe_applied;
        let (mut header, reason) = self.into_header();
        let code = if maybe_applied {
            header.message =
                format!("the write may or may not have been applied: {}", header.message);
            if deadline <= Instant::now() { Code::DeadlineExceeded } else { Code::Unknown }
        } else {
            status_code(header.refusal())
        };
        let mut metadata = MetadataMap::new();
        let value = MetadataValue::from_bytes(&prost::Message::encode_to_vec(&header));
        metadata.insert_bin(HEADER_KEY, value);
        reason.attach(Status::with_metadata(code, header.message, metadata))
    }
}

/// The status code for a rejected request that had no effect.
fn status_code(refusal: pb::Refusal) -> Code {
    match refusal {
        pb::Refusal::Overloaded | pb::Refusal::DiskFull => Code::ResourceExhausted,
        pb::Refusal::Invalid | pb::Refusal::TooLarge => Code::InvalidArgument,
        pb::Refusal::SessionUnknown | pb::Refusal::SessionStale => Code::FailedPrecondition,
        _ => Code::Unavailable,
    }
}
