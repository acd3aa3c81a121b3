//! Receives the single message of a unary call.

use std::task::{Context, Poll};

use bytes::Bytes;
use http::HeaderMap;
use http_body::Body as _;
use tonic::Status;

use super::MessageCheck;
use crate::body::Incoming;
use crate::budget::Permit;
use crate::frame::{self, UnaryDecoder};

/// The body of a unary call.
pub(super) struct Unary {
    pub(super) body: Incoming,
    pub(super) decoder: UnaryDecoder,
    pub(super) permit: Permit,
    pub(super) bytes_max: usize,
    /// See [`is_ours`].
    pub(super) expects_tonic_code: bool,
    pub(super) check: Option<MessageCheck>,
}

impl Unary {
    /// Returns the message when it is complete and has passed the check.
    pub(super) fn poll_message(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Bytes, Status>> {
        self.poll_unchecked(context).map(|message| match message {
            Ok(message) => MessageCheck::apply(self.check.as_ref(), message),
            Err(status) if self.expects_tonic_code => Err(status),
            Err(status) => Err(frame::with_standard_code(status)),
        })
    }

    fn poll_unchecked(&mut self, context: &mut Context<'_>) -> Poll<Result<Bytes, Status>> {
        while !self.body.is_end_stream() {
            let Poll::Ready(chunk) = self.body.poll_data(context) else {
                self.permit.hold(self.decoder.pending_bytes())?;
                return Poll::Pending;
            };
            let Some(chunk) = chunk else { break };
            let chunk = chunk.map_err(|error| Status::from_error(Box::new(error)))?;
            self.decoder.add(chunk, self.bytes_max)?;
        }
        let message = std::mem::take(&mut self.decoder).finish(self.bytes_max)?;
        Poll::Ready(message.ok_or_else(|| Status::internal("Missing request message.")))
    }
}

/// Whether the client uses this crate. Its released versions expect tonic's code for an oversized
/// message, not the one that gRPC specifies. Internal.
pub fn is_ours(headers: &HeaderMap) -> bool {
    crate::header(headers, "user-agent").is_some_and(|agent| agent == "raft-rpc")
}
