//! What a service gives the server for each connection: a [`Handler`] for its calls, and
//! [`Callbacks`] for the connection itself.

use std::fmt::Display;

use bytes::{Bytes, BytesMut};
use futures_util::future::BoxFuture;
use http::HeaderMap;
use http::request::Parts;
use tonic::Status;

use super::{ConnectionThread, HttpHandler, Responder, UnaryHandler};
use crate::MessageCheck;
use crate::{Permit, StreamHandler};

/// Routes and serves the calls of a connection, without blocking.
pub trait Handler: Sized + Send + Unpin + 'static {
    /// What the handler knows about a path.
    type Route: Copy + Send + Unpin + 'static;
    /// A method that [`Handler::start`] serves.
    type Method: Copy + Send + Unpin + 'static;
    /// The result of such a method.
    type Outcome: Send + 'static;

    /// Looks up a path such as `/package.Service/Method`, and authorizes the call. An error is
    /// returned to the client.
    fn admit(
        &self,
        path: &str,
        headers: &HeaderMap,
    ) -> Result<(Self::Route, Admission<Self>), Status>;

    /// Decides how an admitted call is served. For a tonic service, it may add request extensions.
    fn dispatch(&self, route: Self::Route, head: &mut Parts) -> Dispatch<Self::Method>;

    /// Returns the small response or the error for a call that the request budget cannot admit.
    fn overloaded(&self, route: Self::Route) -> Result<Bytes, Status>;

    /// Starts a call to a [`Target::Method`]. The owner of `responder` must report the result.
    /// The server keeps `permit` until it responds.
    fn start(
        &self,
        method: Self::Method,
        message: Bytes,
        permit: &mut Permit,
        responder: Responder<Self::Outcome>,
    ) -> Result<(), Status>;

    /// Appends the response with [`crate::put`], or returns an error status. `None` means that the
    /// result is unknown, because the [`Responder`] was dropped.
    fn respond(
        &self,
        method: Self::Method,
        outcome: Option<Self::Outcome>,
        out: &mut BytesMut,
    ) -> Result<(), Status>;
}

/// Selects the handler that serves a call. It differs from the connection's if the call's headers
/// identify the client.
pub enum Admission<D> {
    /// Use the connection's handler.
    Usual,
    /// Use the given handler.
    With(D),
    /// Use the handler that this future resolves to. An error is returned to the client.
    Later(BoxFuture<'static, Result<D, Status>>),
}

/// How the server receives a call's messages, and where it passes them.
pub struct Dispatch<M> {
    pub target: Target<M>,
    /// The size limit for a message, if it differs from [`super::Options::message_bytes_max`].
    pub bytes_max: Option<usize>,
    /// Whether a small unary call is served even if the request budget is exhausted.
    pub is_exempt: bool,
    /// A rejected message never reaches the target: a unary call fails with the error, and a stream
    /// yields the error instead of the message and continues.
    pub check: Option<MessageCheck>,
}

/// The code that serves a call.
pub enum Target<M> {
    /// [`Handler::start`], which is the cheapest way to serve a unary call.
    Method {
        method: M,
        /// If a client's unread responses exceed its budget, a read waits and is executed again.
        /// Any other call is reported as having an unknown result.
        is_read: bool,
    },
    /// A future that serves a unary call.
    Unary(UnaryHandler),
    /// A future that serves a bidirectional stream.
    Stream(StreamHandler),
    /// A tonic service, once the call's only request message has arrived.
    Tonic,
    /// A tonic service that reads a stream of requests, and must limit their size and memory
    /// itself. With a [`Dispatch::check`], the stream may have only one request.
    TonicStream,
}

/// The hooks of one connection. By default, it has none.
#[derive(Default)]
pub struct Callbacks {
    /// Resolves to whether the service is ready. Until then, the server completes the HTTP/2
    /// handshake only if the client sends a request. If it is not ready, the connection closes.
    pub readiness: Option<BoxFuture<'static, bool>>,
    /// Resolves when the client should make new calls on a new connection. Open calls continue.
    pub renewal: Option<BoxFuture<'static, ()>>,
    /// Resolves when the client must leave, for example because it has lost permissions. The server
    /// then closes the connection and all its calls within half a second.
    pub revocation: Option<BoxFuture<'static, ()>>,
    /// Resolves when the process needs to reclaim this connection's memory. The server then closes
    /// the connection immediately. It is polled before any other work on the connection.
    pub eviction: Option<BoxFuture<'static, ()>>,
    pub response_eviction: Option<ResponseEviction>,
    pub on_close: Option<OnClose>,
    /// Serves non-gRPC requests. Without it, the server rejects them, and serves only HTTP/2.
    pub http: Option<HttpHandler>,
    /// The thread that serves the connection instead of the server's.
    pub thread: Option<ConnectionThread>,
}

/// Returns a future that resolves when the process needs to reclaim the memory of the large
/// response about to be sent. The server then cancels the call.
pub type ResponseEviction = Box<dyn Fn() -> BoxFuture<'static, ()> + Send>;

/// Reports why the server is closing the connection against the client's will.
pub type OnClose = Box<dyn Fn(&dyn Display) + Send>;

impl<D> Admission<D> {
    /// Waits for the call's handler. `None` means the connection's handler.
    pub async fn handler(self) -> Result<Option<D>, Status> {
        match self {
            Self::Usual => Ok(None),
            Self::With(handler) => Ok(Some(handler)),
            Self::Later(admitting) => admitting.await.map(Some),
        }
    }
}

impl<M> From<Target<M>> for Dispatch<M> {
    fn from(target: Target<M>) -> Self {
        Self { target, bytes_max: None, is_exempt: false, check: None }
    }
}
