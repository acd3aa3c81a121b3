//! Request admission and dispatch.

use std::convert::Infallible;
use std::future::poll_fn;
use std::task::{Context, Poll};
use std::time::Instant;

use bytes::{Bytes, BytesMut};
use futures_util::{FutureExt as _, stream};
use h2::RecvStream;
use h2::server::SendResponse;
use http::Request;
use http::request::Parts;
use http_body::Frame;
use http_body_util::StreamBody;
use tokio::io::{AsyncRead, AsyncWrite};
use tonic::body::Body;

use super::{Connection, DRAIN_TIMEOUT, ReceivedCall, Step, respond_with, response_head};
use crate::body::Incoming;
use crate::frame::{self, UnaryDecoder};
use crate::server::encoding::Encoding;
use crate::server::fallback::{
    self, deadline_exceeded, reject, rejection_if_not_grpc, unknown_encoding,
};
use crate::server::unary::{Rejection, Unary, is_ours};
use crate::server::{Admission, Handler, UnaryHandler, UnaryRoute, shared_body};
use crate::stream::{BidiStream, Caller, StreamHandler};
use crate::{Permit, Received, timeout_of};

/// A unary call whose message is arriving.
pub(super) struct Upload<D: Handler> {
    head: Parts,
    unary: Unary,
    target: Target<D::Method>,
    /// See [`ReceivedCall::handler`].
    handler: Option<D>,
    respond: SendResponse<Bytes>,
    deadline: Option<Instant>,
}

/// The code that serves a unary call.
enum Target<M> {
    Handler(UnaryHandler),
    Method(M),
    Routes(UnaryRoute),
}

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

        let mut request = request.map(Incoming::new);
        let timeout = timeout_of(request.headers());
        let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout));
        match self.handler.admit(request.uri().path(), request.headers()) {
            Admission::Usual => self.dispatch(context, None, request, respond, deadline),
            Admission::With(call_handler) => {
                self.dispatch(context, Some(call_handler), request, respond, deadline);
            }
            Admission::Refused(status) => reject(respond, status),
            Admission::Later(admitting) => self.deferred.push(Box::pin(async move {
                let reset = poll_fn(|context| {
                    _ = request.body_mut().poll_buffer(context);
                    respond.poll_reset(context)
                });
                let admitted = tokio::select! {
                    biased;
                    admitted = admitting => admitted,
                    _reset = reset => return None,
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
        request: Request<Incoming>,
        respond: SendResponse<Bytes>,
        deadline: Option<Instant>,
    ) {
        let active_handler = call_handler.as_ref().unwrap_or(&self.handler);
        let (mut head, body) = request.into_parts();
        let (path, headers) = (head.uri.path(), &head.headers);
        if let Err(status) = active_handler.permit(path) {
            reject(respond, status);
            return;
        }
        let check = active_handler.message_check(path);
        let encoding = Encoding::from_headers(headers);
        let can_decode = encoding != Encoding::Other;
        let is_ours = is_ours(headers);
        if can_decode && let Some(handler) = active_handler.talker(path) {
            let caller = Caller { decompress: encoding.decompress(), is_ours, check };
            self.start_stream(handler, body, respond, caller, deadline);
            return;
        }

        let is_method = |_: &D::Method| can_decode && !active_handler.leaves_to_routes(headers);
        let target = if let Some(handler) = active_handler.unary_handler(path, headers) {
            Target::Handler(handler)
        } else if let Some(method) = active_handler.method(path).filter(is_method) {
            Target::Method(method)
        } else {
            let route = active_handler.unary_route(path);
            active_handler.describe(&mut head.extensions);
            head.extensions.insert(Received(Instant::now()));
            if route.is_none() && check.is_none() {
                self.route_stream(head, body, respond, deadline);
                return;
            }
            Target::Routes(route.unwrap_or_default())
        };
        if !can_decode {
            reject(respond, unknown_encoding());
            return;
        }

        let (bytes_max, expects_tonic_code) = match &target {
            Target::Handler(handler) => (handler.message_bytes_max, is_ours),
            Target::Method(_) => (self.message_bytes_max, is_ours),
            Target::Routes(route) => (route.bytes_max.unwrap_or(self.message_bytes_max), false),
        };
        let decoder = UnaryDecoder::new(encoding.decompress());
        let permit = self.memory.requests.permit();
        let is_exempt = matches!(target, Target::Routes(UnaryRoute { is_exempt: true, .. }));
        let unary =
            Unary { body, decoder, permit, is_exempt, bytes_max, expects_tonic_code, check };
        let mut upload = Upload { head, unary, target, handler: call_handler, respond, deadline };
        match upload.unary.poll_message(context) {
            Poll::Ready(message) => self.start_call(upload, message),
            Poll::Pending => self.deferred.push(Box::pin(Box::new(upload).receive().map(Some))),
        }
    }

    /// Passes a unary call whose message has arrived to its target, with its permit.
    pub(super) fn start_call(&mut self, upload: Upload<D>, message: Result<Bytes, Rejection>) {
        let Upload { head, unary: Unary { permit, .. }, target, handler, respond, deadline } =
            upload;
        let message = match message {
            Ok(_) if deadline.is_some_and(|deadline| deadline <= Instant::now()) => {
                return reject(respond, deadline_exceeded());
            }
            Ok(message) => message,
            Err(Rejection::Failed(status)) => return reject(respond, status),
            Err(Rejection::Overloaded) => {
                return match self.handler.overloaded(head.uri.path()) {
                    Ok(response) => drop(respond_with(respond, response)),
                    Err(status) => reject(respond, status),
                };
            }
        };

        match target {
            Target::Handler(handler) => {
                let budget = self.memory.responses.clone();
                self.in_flight.push(handler.serve(message, permit, respond, budget, deadline));
            }
            Target::Method(method) => self.pass_to_handler(ReceivedCall {
                method,
                handler,
                message,
                permit,
                respond,
                deadline,
                reservation: None,
            }),
            Target::Routes(_) => {
                let serving = self.route(head, body_of(message), permit, respond, deadline);
                self.deferred.push(Box::pin(serving.map(|()| None)));
            }
        }
    }

    /// Passes a call to tonic's services, which read its messages themselves.
    fn route_stream(
        &mut self,
        head: Parts,
        body: Incoming,
        respond: SendResponse<Bytes>,
        deadline: Option<Instant>,
    ) {
        let (body, buffering) = shared_body::share(body);
        let serving = self.route(head, Body::new(body), Permit::default(), respond, deadline);
        self.deferred.push(Box::pin(async move {
            tokio::select! {
                biased;
                () = buffering => None,
                () = serving => None,
            }
        }));
    }

    fn route(
        &self,
        head: Parts,
        body: Body,
        permit: Permit,
        respond: SendResponse<Bytes>,
        deadline: Option<Instant>,
    ) -> impl Future<Output = ()> + use<T, D> {
        let budget = self.memory.responses.clone();
        fallback::serve(self.routes.clone(), head, body, permit, respond, budget, deadline)
    }

    /// Passes a bidirectional stream to its handler.
    fn start_stream(
        &mut self,
        handler: StreamHandler,
        body: Incoming,
        mut respond: SendResponse<Bytes>,
        caller: Caller,
        deadline: Option<Instant>,
    ) {
        // If this fails, the client has cancelled the call.
        let Ok(outbound) = respond.send_response(response_head(), false) else { return };
        let stream = BidiStream::serving(
            body,
            outbound,
            self.message_bytes_max,
            self.memory.requests.permit(),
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

impl<D: Handler> Upload<D> {
    /// Waits for the message, until the caller's deadline.
    async fn receive(mut self: Box<Self>) -> Step<D> {
        let message = tokio::select! {
            biased;
            message = poll_fn(|context| self.unary.poll_message(context)) => message,
            () = fallback::expired(self.deadline) => Err(Rejection::Failed(deadline_exceeded())),
        };
        Step::Uploaded(self, message)
    }
}

/// Returns a body with a single message, without copying it.
fn body_of(message: Bytes) -> Body {
    let mut prefix = BytesMut::new();
    frame::put_prefix(message.len(), &mut prefix);
    let frames = [prefix.freeze(), message].map(|data| Ok::<_, Infallible>(Frame::data(data)));
    Body::new(StreamBody::new(stream::iter(frames)))
}
