//! Receives the single message of a unary call.

use std::future::poll_fn;
use std::task::{Context, Poll, ready};

use bytes::Bytes;
use h2::RecvStream;
use http::HeaderMap;
use tonic::Status;

use super::MessageCheck;
use super::encoding::Encoding;
use crate::body::{Incoming, poll_data};
use crate::budget::Share;
use crate::frame::{self, UnaryDecoder};

/// The body of a unary call.
pub(super) struct Unary {
    body: RecvStream,
    decoder: UnaryDecoder,
    bytes_max: usize,
    is_ours: bool,
    check: Option<MessageCheck>,
}

impl Unary {
    pub(super) fn new(
        headers: &HeaderMap,
        body: RecvStream,
        bytes_max: usize,
        share: Share,
        check: Option<MessageCheck>,
    ) -> Self {
        let decoder = UnaryDecoder::new(share, Encoding::from_headers(headers).decompress());
        Self { body, decoder, bytes_max, is_ours: is_ours(headers), check }
    }

    pub(super) fn may_be_compressed(&self) -> bool {
        self.decoder.may_be_compressed()
    }

    /// Returns the message when it is complete and has passed the check.
    pub(super) fn poll_message(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Bytes, Status>> {
        Poll::Ready(match ready!(self.poll_unchecked(context)) {
            Ok(message) => MessageCheck::apply(self.check.as_ref(), message),
            Err(status) if self.is_ours => Err(status),
            Err(status) => Err(frame::with_standard_code(status)),
        })
    }

    /// Returns a body for tonic that contains only the checked message.
    pub(super) async fn into_body(mut self) -> Result<Incoming, Status> {
        let message = poll_fn(|context| self.poll_message(context)).await?;
        Ok(Incoming::of_message(self.body, &message))
    }

    fn poll_unchecked(&mut self, context: &mut Context<'_>) -> Poll<Result<Bytes, Status>> {
        while let Some(chunk) = ready!(poll_data(&mut self.body, context)) {
            let chunk = chunk.map_err(|error| Status::from_error(Box::new(error)))?;
            self.decoder.add(chunk, self.bytes_max)?;
            if self.body.is_end_stream() {
                break;
            }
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
