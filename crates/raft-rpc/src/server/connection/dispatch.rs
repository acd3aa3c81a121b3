//! Request admission and dispatch.

use std::future::poll_fn;
use std::task::{Context, Poll};
use std::time::Instant;

use bytes::{Bytes, BytesMut};
use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, stream};
use h2::RecvStream;
use h2::server::SendResponse;
use http::Request;
use http::request::Parts;
use http_body::Frame;
use http_body_util::StreamBody;
use tokio::io::{AsyncRead, AsyncWrite};
use tonic::Status;
use tonic::body::Body;

use super::{Connection, DRAIN_TIMEOUT, ReceivedCall, Step, respond_with, response_head};
use crate::body::Incoming;
use crate::frame::{self, UnaryDecoder};
use crate::server::encoding::Encoding;
use crate::server::fallback::{
    self, deadline_exceeded, reject, rejection_if_not_grpc, unknown_encoding,
};
use crate::server::unary::{Rejection, Unary};
use crate::server::{Admission, Dispatch, Handler, Target, UnaryHandler, shared_body};
use crate::stream::{BidiStream, Caller, StreamHandler};
use crate::{Permit, Received, timeout_of};

/// A call that its handler has authorized.
pub(super) struct AdmittedCall<D: Handler> {
    route: D::Route,
    /// See [`ReceivedCall::handler`].
    handler: Option<D>,
    request: Request<Incoming>,
    respond: SendResponse<Bytes>,
    deadline: Option<Instant>,
}

/// A unary call whose message is arriving.
pub(super) struct Upload<D: Handler> {
    head: Parts,
    unary: Unary,
    route: D::Route,
    target: UnaryTarget<D::Method>,
    /// See [`ReceivedCall::handler`].
    handler: Option<D>,
    respond: SendResponse<Bytes>,
    deadline: Option<Instant>,
}

/// A [`Target`] that takes a single message.
enum UnaryTarget<M> {
    Method { method: M, is_read: bool },
    Handler(UnaryHandler),
    Tonic,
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

        let timeout = timeout_of(request.headers());
        let deadline = timeout.and_then(|timeout| Instant::now().checked_add(timeout));
        let (route, admission) = match self.handler.admit(request.uri().path(), request.headers()) {
            Ok(admitted) => admitted,
            Err(status) => return reject(respond, status),
        };
        let request = request.map(Incoming::new);
        let call = |handler| AdmittedCall { route, handler, request, respond, deadline };
        match admission {
            Admission::Usual => self.dispatch(context, call(None)),
            Admission::With(handler) => self.dispatch(context, call(Some(handler))),
            Admission::Later(admitting) => {
                self.deferred.push(Box::pin(Box::new(call(None)).await_handler(admitting)));
            }
        }
    }

    /// Starts a call with its own handler, or else the connection's. Whatever its target, its
    /// messages must pass the handler's check.
    pub(super) fn dispatch(&mut self, context: &mut Context<'_>, call: AdmittedCall<D>) {
        let AdmittedCall { route, handler, request, respond, deadline } = call;
        let (mut head, body) = request.into_parts();
        let Dispatch { target, bytes_max, is_exempt, check } =
            handler.as_ref().unwrap_or(&self.handler).dispatch(route, &mut head);
        let bytes_max = bytes_max.unwrap_or(self.message_bytes_max);
        let encoding = Encoding::from_headers(&head.headers);
        if encoding == Encoding::Other {
            return reject(respond, unknown_encoding());
        }

        let target = match target {
            Target::Method { method, is_read } => UnaryTarget::Method { method, is_read },
            Target::Unary(handler) => UnaryTarget::Handler(handler),
            Target::Stream(handler) => {
                let caller = Caller { decompress: encoding.decompress(), bytes_max, check };
                return self.start_stream(handler, body, respond, caller, deadline);
            }
            Target::TonicStream if check.is_none() => {
                head.extensions.insert(Received(Instant::now()));
                return self.route_stream(head, body, respond, deadline);
            }
            Target::Tonic | Target::TonicStream => {
                head.extensions.insert(Received(Instant::now()));
                UnaryTarget::Tonic
            }
        };
        let decoder = UnaryDecoder::new(encoding.decompress());
        let permit = self.memory.requests.permit();
        let unary = Unary { body, decoder, permit, is_exempt, bytes_max, check };
        let mut upload = Upload { head, unary, route, target, handler, respond, deadline };
        match upload.unary.poll_message(context) {
            Poll::Ready(message) => self.start_call(upload, message),
            Poll::Pending => self.deferred.push(Box::pin(Box::new(upload).receive().map(Some))),
        }
    }

    /// Passes a unary call whose message has arrived to its target, with its permit.
    pub(super) fn start_call(&mut self, upload: Upload<D>, message: Result<Bytes, Rejection>) {
        let Upload { head, unary: Unary { permit, .. }, route, target, handler, respond, deadline } =
            upload;
        let message = match message {
            Ok(_) if deadline.is_some_and(|deadline| deadline <= Instant::now()) => {
                return reject(respond, deadline_exceeded());
            }
            Ok(message) => message,
            Err(Rejection::Failed(status)) => return reject(respond, status),
            Err(Rejection::Overloaded) => {
                return match self.handler.overloaded(route) {
                    Ok(response) => drop(respond_with(respond, response)),
                    Err(status) => reject(respond, status),
                };
            }
        };

        match target {
            UnaryTarget::Handler(handler) => {
                let budget = self.memory.responses.clone();
                self.in_flight.push(handler.serve(message, permit, respond, budget, deadline));
            }
            UnaryTarget::Method { method, is_read } => self.pass_to_handler(ReceivedCall {
                method,
                is_read,
                handler,
                message,
                permit,
                respond,
                deadline,
                reservation: None,
            }),
            UnaryTarget::Tonic => {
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

impl<D: Handler> AdmittedCall<D> {
    /// Waits for [`Admission::Later`], unless the client cancels the call.
    async fn await_handler(
        mut self: Box<Self>,
        admitting: BoxFuture<'static, Result<D, Status>>,
    ) -> Option<Step<D>> {
        let reset = poll_fn(|context| {
            _ = self.request.body_mut().poll_buffer(context);
            self.respond.poll_reset(context)
        });
        let admitted = tokio::select! {
            biased;
            admitted = admitting => admitted,
            _reset = reset => return None,
        };
        match admitted {
            Ok(handler) => {
                self.handler = Some(handler);
                Some(Step::Admitted(self))
            }
            Err(status) => {
                reject(self.respond, status);
                None
            }
        }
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
    let frames = [prefix.freeze(), message].map(|data| Ok::<_, !>(Frame::data(data)));
    Body::new(StreamBody::new(stream::iter(frames)))
}
