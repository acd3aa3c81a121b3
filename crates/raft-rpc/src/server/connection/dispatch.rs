//! Request admission and dispatch.

use std::future::{poll_fn, ready};
use std::task::{Context, Poll};
use std::time::Instant;

use bytes::Bytes;
use futures_util::FutureExt as _;
use h2::RecvStream;
use h2::server::SendResponse;
use http::{HeaderMap, Request};
use tokio::io::{AsyncRead, AsyncWrite};

use super::{Connection, DRAIN_TIMEOUT, ReceivedCall, Step, response_head};
use crate::body::Incoming;
use crate::server::encoding::Encoding;
use crate::server::fallback::{self, reject, rejection_if_not_grpc, unknown_encoding};
use crate::server::unary::{Unary, is_ours};
use crate::server::{Admission, Handler, MessageCheck};
use crate::stream::{BidiStream, Caller, StreamHandler};
use crate::timeout_of;

impl<T, D> Connection<T, D>
where
    T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    D: Handler,
{
    /// Finds the handler of a call, even if its message is still incomplete.
    pub(super) fn accept(
        &mut self,
        context: &mut Context<'_>,
        request: Request<RecvStream>,
        mut respond: SendResponse<Bytes>,
    ) {
        if self.draining_since.is_some_and(|since| since.elapsed() >= DRAIN_TIMEOUT) {
            // This code tells the client that it can safely retry on a new connection.
            respond.send_reset(h2::Reason::REFUSED_STREAM);
            return;
        }
        if let Some(response) = rejection_if_not_grpc(&request) {
            if let Some(service) = &self.http_service {
                let serving = service.serve_stream(request, respond);
                self.deferred.push(Box::pin(serving.map(|()| None)));
                return;
            }
            // Ignore errors: the client has cancelled the request.
            drop(respond.send_response(response, true));
            return;
        }

        let timeout = timeout_of(request.headers());
        let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout));
        match self.handler.admit(request.uri().path(), request.headers()) {
            Admission::Usual => self.dispatch(context, None, request, respond, deadline),
            Admission::With(call_handler) => {
                self.dispatch(context, Some(call_handler), request, respond, deadline);
            }
            Admission::Refused(status) => reject(respond, status),
            Admission::Later(admitting) => self.deferred.push(Box::pin(async move {
                let admitted = tokio::select! {
                    biased;
                    admitted = admitting => admitted,
                    _reset = poll_fn(|context| respond.poll_reset(context)) => return None,
                };
                match admitted {
                    Ok(call_handler) => {
                        return Some(Step::Admitted(
                            call_handler,
                            Box::new(request),
                            respond,
                            deadline,
                        ));
                    }
                    Err(status) => reject(respond, status),
                }
                None
            })),
        }
    }

    /// Starts a call with its own handler, or else the connection's. A call is served in one of
    /// four ways: as a stream, by a unary handler, by a tonic service, or by a handler method. In
    /// every case, its messages must pass the handler's check.
    pub(super) fn dispatch(
        &mut self,
        context: &mut Context<'_>,
        call_handler: Option<D>,
        mut request: Request<RecvStream>,
        respond: SendResponse<Bytes>,
        deadline: Option<Instant>,
    ) {
        let active_handler = call_handler.as_ref().unwrap_or(&self.handler);
        let path = request.uri().path();
        if let Err(status) = active_handler.permit(path) {
            reject(respond, status);
            return;
        }
        let check = active_handler.message_check(path);
        let headers = request.headers();
        let encoding = Encoding::from_headers(headers);
        if encoding == Encoding::Other && check.is_some() {
            reject(respond, unknown_encoding());
            return;
        }

        if encoding != Encoding::Other
            && let Some(handler) = active_handler.talker(path)
        {
            let caller =
                Caller { decompress: encoding.decompress(), is_ours: is_ours(headers), check };
            self.start_stream(handler, request, respond, caller, deadline);
            return;
        }

        if let Some(handler) = active_handler.unary_handler(path, headers) {
            if encoding == Encoding::Other {
                reject(respond, unknown_encoding());
                return;
            }
            let (head, body) = request.into_parts();
            let bytes_max = handler.message_bytes_max;
            let unary =
                Unary::new(&head.headers, body, bytes_max, self.memory.requests.share(), check);
            let budget = self.memory.responses.clone();
            self.in_flight.push(handler.serve(context, unary, respond, budget, deadline));
            return;
        }

        let method = match active_handler.method(path) {
            Some(method)
                if !active_handler.leaves_to_routes(headers) && encoding != Encoding::Other =>
            {
                method
            }
            _ => {
                active_handler.describe(request.extensions_mut());
                self.route(request, respond, check, deadline);
                return;
            }
        };

        let (head, body) = request.into_parts();
        let mut unary = self.unary(&head.headers, body, check);
        let received = move |message| ReceivedCall {
            method,
            handler: call_handler,
            message,
            respond,
            deadline,
            reservation: None,
        };
        match unary.poll_message(context) {
            Poll::Ready(message) => self.pass_to_handler(received(message)),
            Poll::Pending => self.deferred.push(Box::pin(async move {
                Some(Step::Received(received(poll_fn(|context| unary.poll_message(context)).await)))
            })),
        }
    }

    fn unary(&self, headers: &HeaderMap, body: RecvStream, check: Option<MessageCheck>) -> Unary {
        Unary::new(headers, body, self.message_bytes_max, self.memory.requests.share(), check)
    }

    /// Passes a call to tonic's services.
    fn route(
        &mut self,
        request: Request<RecvStream>,
        respond: SendResponse<Bytes>,
        check: Option<MessageCheck>,
        deadline: Option<Instant>,
    ) {
        let (head, body) = request.into_parts();
        let body = match check {
            None => ready(Ok(Incoming::new(body))).left_future(),
            Some(_) => self.unary(&head.headers, body, check).into_body().right_future(),
        };
        let routes = self.routes.clone();
        let budget = self.memory.responses.clone();
        let serving = fallback::serve(routes, head, body, respond, budget, deadline);
        self.deferred.push(Box::pin(serving.map(|()| None)));
    }

    /// Passes a bidirectional stream to its handler.
    fn start_stream(
        &mut self,
        handler: StreamHandler,
        request: Request<RecvStream>,
        mut respond: SendResponse<Bytes>,
        caller: Caller,
        deadline: Option<Instant>,
    ) {
        // If this fails, the client has cancelled the call.
        let Ok(outbound) = respond.send_response(response_head(), false) else { return };
        let stream = BidiStream::serving(
            request.into_body(),
            outbound,
            self.message_bytes_max,
            self.memory.requests.share(),
            self.memory.responses.clone(),
            caller,
        );
        let serving = handler.begin(stream);
        self.deferred.push(Box::pin(async move {
            tokio::select! {
                biased;
                () = serving => (),
                () = fallback::expired(deadline) => (),
            }
            None
        }));
    }
}
