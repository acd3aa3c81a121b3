//! The error of a request that the forwarder has not served, and its gRPC status.

use raft_api::pb;
use raft_api::reason::Reason;
use tokio::time::Instant;
use tonic::metadata::{MetadataMap, MetadataValue};
use tonic::{Code, Status};

/// The trailing metadata of a request that was not served: a [`pb::Header`].
const HEADER_KEY: &str = "raft-header-bin";

/// Why a request was not served.
#[derive(Clone, Debug)]
pub(in crate::service) struct ForwardError {
    pub(super) header: pb::Header,
    pub(super) reason: Reason,
    /// Whether the request is a write that may still take effect.
    pub(super) in_doubt: bool,
}

impl ForwardError {
    /// Returns the refusal. If any attempt may have taken effect, the outcome is unknown.
    pub(in crate::service) fn into_refusal(mut self) -> (pb::Header, Reason) {
        if self.in_doubt {
            self.header.set_refusal(pb::Refusal::OutcomeUnknown);
            self.reason = Reason::Other;
        }
        (self.header, self.reason)
    }

    /// Returns the status of the call, with the header as trailing metadata. UNAVAILABLE always
    /// means that the request had no effect, because gRPC clients automatically retry after this
    /// code.
    pub(in crate::service) fn into_status(self, deadline: Instant) -> Status {
        let in_doubt = self.in_doubt;
        let (mut header, reason) = self.into_refusal();
        let code = if in_doubt {
            header.message = format!("the write may or may not be done: {}", header.message);
            if deadline <= Instant::now() { Code::DeadlineExceeded } else { Code::Unknown }
        } else {
            code_of(header.refusal())
        };
        let mut metadata = MetadataMap::new();
        let value = MetadataValue::from_bytes(&prost::Message::encode_to_vec(&header));
        metadata.insert_bin(HEADER_KEY, value);
        reason.attach(Status::with_metadata(code, header.message, metadata))
    }
}

/// Returns the status code for a request that was refused without any effect.
fn code_of(refusal: pb::Refusal) -> Code {
    match refusal {
        pb::Refusal::Overloaded | pb::Refusal::DiskFull => Code::ResourceExhausted,
        pb::Refusal::Invalid | pb::Refusal::TooLarge => Code::InvalidArgument,
        pb::Refusal::SessionUnknown | pb::Refusal::SessionStale => Code::FailedPrecondition,
        _ => Code::Unavailable,
    }
}
