//! Receives the single message of a unary call.

use std::task::{Context, Poll, ready};

use bytes::Bytes;
use http_body::Body as _;
use tonic::Status;

use crate::MessageCheck;
use crate::body::Incoming;
use crate::budget::{Overloaded, Permit, SMALL_MESSAGE_BYTES_MAX};
use crate::frame::{self, UnaryDecoder};

/// The body of a unary call.
pub(super) struct Unary {
    pub(super) body: Incoming,
    pub(super) decoder: UnaryDecoder,
    pub(super) permit: Permit,
    /// See [`super::Dispatch::is_exempt`].
    pub(super) is_exempt: bool,
    pub(super) bytes_max: usize,
    pub(super) check: Option<MessageCheck>,
}

/// Why a unary call does not start.
pub(super) enum Rejection {
    Overloaded,
    Failed(Status),
}

impl Unary {
    /// Returns the message when it is complete, has passed the check, and is covered by the permit.
    pub(super) fn poll_message(
        &mut self,
        context: &mut Context<'_>,
    ) -> Poll<Result<Bytes, Rejection>> {
        let Poll::Ready(message) = self.poll_unchecked(context) else {
            let bytes = self.decoder.received_bytes();
            if !self.is_exempt || SMALL_MESSAGE_BYTES_MAX < bytes {
                self.permit.hold_call(bytes).map_err(|Overloaded| Rejection::Overloaded)?;
            }
            return Poll::Pending;
        };
        let message = match message {
            Ok(message) => MessageCheck::apply(self.check.as_ref(), message),
            Err(status) => Err(frame::with_standard_code(status)),
        };
        let message = message.map_err(Rejection::Failed)?;
        let admit = if self.is_exempt { Permit::admit_exempt } else { Permit::admit };
        admit(&mut self.permit, message.len()).map_err(|Overloaded| Rejection::Overloaded)?;
        Poll::Ready(Ok(message))
    }

    fn poll_unchecked(&mut self, context: &mut Context<'_>) -> Poll<Result<Bytes, Status>> {
        while !self.body.is_end_stream()
            && let Some(chunk) = ready!(self.body.poll_data(context))
        {
            let chunk = chunk.map_err(|error| Status::from_error(Box::new(error)))?;
            self.decoder.add(chunk, self.bytes_max)?;
        }
        let message = std::mem::take(&mut self.decoder).finish(self.bytes_max)?;
        Poll::Ready(message.ok_or_else(|| Status::internal("Missing request message.")))
    }
}
