//! The server, which spawns one task per connection. A [`Handler`] decides how a connection's calls
//! are served.

mod completion_queue;
mod connection;
mod encoding;
mod fallback;
mod frame_filter;
mod http1;
mod http_handler;
mod memory;
mod ping_ack;
mod preface;
mod read_limit;
mod shared_body;
mod threads;
mod unary;
mod unary_handler;
mod wakeups;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::pin::pin;
use std::sync::Arc;

#[doc(hidden)]
pub use crate::message_check::MessageCheck;
use bytes::{Bytes, BytesMut};
use futures_util::future::BoxFuture;
use futures_util::stream::{Stream, StreamExt as _, pending};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::{Id, JoinSet};
use tokio::time::interval;
use tonic::Status;
use tonic::service::Routes;

#[doc(hidden)]
#[deprecated(note = "renamed to `Handler`")]
pub use self::Handler as Desk;
use self::completion_queue::CompletionQueue;
pub use self::completion_queue::Responder;
#[doc(hidden)]
#[deprecated(note = "renamed to `Responder`")]
pub use self::completion_queue::Responder as Teller;
use self::connection::{Connection, until_evicted, until_revoked};
#[doc(hidden)]
pub use self::http_handler::{HttpBody, HttpHandler, HttpRequest};
use self::memory::ConnectionMemory;
#[doc(hidden)]
pub use self::threads::{ConnectionThread, ConnectionThreads, with_batched_wakeups};
#[doc(hidden)]
pub use self::unary::is_ours;
#[doc(hidden)]
pub use self::unary_handler::{ResponseBody, UnaryHandler};
use crate::response_budget::GlobalResponseBudget;
use crate::stream::StreamHandler;
use crate::{KeepAlive, Limit, RequestBudget};

/// A non-blocking call handler. It accepts a call, hands it off, and receives the result later.
pub trait Handler: Send + Unpin + 'static {
    /// Identifies a method of the service.
    type Method: Copy + Send + Unpin + 'static;
    /// The result of a call.
    type Ended: Send + 'static;
    /// A guard that the server holds while a call is in flight, and drops before sending the
    /// response.
    type Held: Send + Unpin;

    /// Returns the method for a path such as `/package.Service/Method`, or `None` if this handler
    /// does not serve it.
    fn method(&self, path: &str) -> Option<Self::Method>;

    /// Whether a unary call with these headers goes to the tonic services (`routes`) even if this
    /// handler implements its method. Internal.
    #[doc(hidden)]
    fn leaves_to_routes(&self, _headers: &http::HeaderMap) -> bool {
        false
    }

    /// Selects a per-call handler if the headers identify the client. Internal.
    #[doc(hidden)]
    fn admit(&self, _path: &str, _headers: &http::HeaderMap) -> Admission<Self>
    where
        Self: Sized,
    {
        Admission::Usual
    }

    /// Checks whether the client may call this method. An error is returned to the client.
    fn permit(&self, _path: &str) -> Result<(), Status> {
        Ok(())
    }

    /// Returns the check for a permitted call's messages. A rejected message never reaches other
    /// code: a unary call fails with the error, and a stream yields the error instead of the
    /// message and continues. A checked call that `routes` serves must be unary. Internal.
    #[doc(hidden)]
    fn message_check(&self, _path: &str) -> Option<MessageCheck> {
        None
    }

    /// Returns a future that resolves when the service is ready, or `None` if it already is. Until
    /// then, the server completes the HTTP/2 handshake only if the client sends a request.
    /// Internal.
    #[doc(hidden)]
    fn readiness(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Returns a future that resolves when the client loses the permissions that it connected with.
    /// The server then closes the connection and all its calls within half a second. Internal.
    #[doc(hidden)]
    fn revocation(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Returns a future that resolves when the process needs to reclaim this connection's memory.
    /// The server then closes the connection immediately. The future is polled before any other
    /// work on the connection. Internal.
    #[doc(hidden)]
    fn eviction(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Returns a future that resolves when the process needs to reclaim the memory of the large
    /// response about to be sent. The server then cancels the call. Internal.
    #[doc(hidden)]
    fn answer_eviction(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Returns the connection's thread, or `None` to use the server's. Internal.
    #[doc(hidden)]
    fn thread(&self) -> Option<ConnectionThread> {
        None
    }

    /// Adds information about the connection to the request extensions of a call that a tonic
    /// service will serve.
    fn describe(&self, _call: &mut http::Extensions) {}

    /// Returns the handler for a bidirectional stream with this path, or `None` if this handler
    /// does not serve it.
    fn talker(&self, path: &str) -> Option<StreamHandler>;

    /// Returns the async handler for a unary call, or `None` if the call is served in another way.
    /// Internal.
    #[doc(hidden)]
    fn unary_handler(&self, _path: &str, _headers: &http::HeaderMap) -> Option<UnaryHandler> {
        None
    }

    /// Describes a method with a single request message that `routes` serves. The server receives
    /// that message under the request budget. Other methods must limit their own memory. Internal.
    #[doc(hidden)]
    fn unary_route(&self, _path: &str) -> Option<UnaryRoute> {
        None
    }

    /// Returns the small response or the error for a call that the request budget cannot admit.
    /// Internal.
    #[doc(hidden)]
    fn overloaded(&self, _path: &str) -> Result<Bytes, Status> {
        Err(crate::Overloaded.into())
    }

    /// Reports why the server is closing the connection against the client's will. Internal.
    #[doc(hidden)]
    fn on_close(&self, _reason: &dyn Display) {}

    /// Returns the handler for this connection's non-gRPC requests. Without one, the server rejects
    /// them, and serves only HTTP/2. Internal.
    #[doc(hidden)]
    fn http_handler(&self) -> Option<HttpHandler> {
        None
    }

    /// Starts a call. The owner of `responder` must report the result.
    fn take_up(
        &self,
        method: Self::Method,
        message: Bytes,
        responder: Responder<Self::Ended>,
    ) -> Result<Self::Held, Status>;

    /// Appends the response with [`crate::put`], or returns an error status. `None` means that the
    /// result is unknown, because the [`Responder`] was dropped.
    fn answer(
        &self,
        method: Self::Method,
        outcome: Option<Self::Ended>,
        out: &mut BytesMut,
    ) -> Result<(), Status>;

    /// Whether the call is read-only. If a client's unread responses exceed its budget, its reads
    /// wait and are re-executed. Any other call is reported as having an unknown result.
    fn is_read(&self, _method: Self::Method) -> bool {
        false
    }
}

/// See [`Handler::unary_route`]. Internal.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default)]
pub struct UnaryRoute {
    /// The size limit for the message, if it differs from [`Options::message_bytes_max`].
    pub bytes_max: Option<usize>,
    /// Whether a small call is served even if the request budget is exhausted.
    pub is_exempt: bool,
}

/// Selects the handler that serves a call. Internal.
#[doc(hidden)]
pub enum Admission<D> {
    /// Use the connection's handler.
    Usual,
    /// Use the given handler.
    With(D),
    /// Use the handler that this future resolves to. An error is returned to the client.
    Later(BoxFuture<'static, Result<D, Status>>),
    /// The call is rejected with this status.
    Refused(Status),
}

impl<D> Admission<D> {
    /// Waits for the call's handler. `None` means the connection's handler.
    pub async fn handler(self) -> Result<Option<D>, Status> {
        match self {
            Self::Usual => Ok(None),
            Self::With(handler) => Ok(Some(handler)),
            Self::Later(admitting) => admitting.await.map(Some),
            Self::Refused(status) => Err(status),
        }
    }
}

/// The limits of a connection.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The flow-control window of a stream, in bytes.
    pub stream_window: u32,
    /// The flow-control window of the connection, in bytes.
    pub connection_window: u32,
    /// The maximum number of concurrent calls. Beyond that, the client must wait.
    pub streams_max: u32,
    /// The number of streams that the server may reset because of client errors, before it closes
    /// the connection.
    pub resets_max: usize,
    /// The number of streams that the client may reset before the server has accepted them.
    pub pending_resets_max: usize,
    /// The maximum size of an HTTP/2 frame that the client may send.
    pub frame_bytes_max: u32,
    /// The maximum size of a message.
    pub message_bytes_max: usize,
    /// The memory budget for partially received messages across all connections. If a chunk would
    /// exceed it, its call is rejected. Unsent responses have a separate budget of the same size,
    /// of which one connection may use an eighth.
    pub unfinished_bytes_max: usize,
    /// The keepalive interval and timeout.
    pub keepalive: KeepAlive,
}

/// Serves connections, each with its own handler. Calls that the handler does not serve go to the
/// tonic services in `routes`.
///
/// `stop` triggers a graceful shutdown: the server stops accepting connections, and returns once
/// the in-flight calls have completed.
pub async fn serve<I, T, D>(
    incoming: I,
    (handlers, routes): (impl Fn(&T) -> D, Routes),
    options: Options,
    stop: impl Future<Output = ()>,
) where
    I: Stream<Item = std::io::Result<T>>,
    T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    D: Handler,
{
    serve_with_renewals(incoming, (handlers, routes), options, (stop, pending())).await;
}

/// Like [`serve`], but drains all open connections whenever `renewals` yields.
///
/// This makes clients reconnect after certificates or permissions have changed. In-flight calls
/// complete first.
pub async fn serve_with_renewals<I, T, D>(
    incoming: I,
    (handlers, routes): (impl Fn(&T) -> D, Routes),
    options: Options,
    (stop, renewals): (impl Future<Output = ()>, impl Stream<Item = ()>),
) where
    I: Stream<Item = std::io::Result<T>>,
    T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    D: Handler,
{
    let requests = RequestBudget::for_partial_messages(options.unfinished_bytes_max.into());
    let options = move || options;
    serve_with_changing_options(incoming, handlers, routes, requests, options, stop, renewals)
        .await;
}

/// Like [`serve_with_renewals`], with dynamic options and a budget for whole requests. Internal.
///
/// The response budget tracks the current result of `options`. Each connection keeps the other
/// options that it started with.
#[doc(hidden)]
pub async fn serve_with_changing_options<I, T, D>(
    incoming: I,
    handlers: impl Fn(&T) -> D,
    routes: Routes,
    requests: RequestBudget,
    options: impl Fn() -> Options + Clone + Send + Sync + 'static,
    stop: impl Future<Output = ()>,
    renewals: impl Stream<Item = ()>,
) where
    I: Stream<Item = std::io::Result<T>>,
    T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    D: Handler,
{
    let mut renewals = pin!(renewals.fuse());
    let mut incoming = Box::pin(incoming);
    let mut stop = pin!(stop);
    let mut tasks = JoinSet::new();
    let mut connections: BTreeMap<Id, ConnectionHandle<D::Ended>> = BTreeMap::new();
    let current = options.clone();
    let responses = GlobalResponseBudget::new(Limit::new(move || current().unfinished_bytes_max));
    let mut memory_checks = interval(memory::CHECK_INTERVAL);

    loop {
        tokio::select! {
            () = &mut stop => {
                connections.values().for_each(ConnectionHandle::drain);
                break;
            }
            Some(()) = renewals.next() => connections.values().for_each(ConnectionHandle::drain),
            _ = memory_checks.tick() => {
                connections.values().for_each(ConnectionHandle::check_memory);
            }
            Some(outcome) = tasks.join_next_with_id() => {
                let id = outcome.map_or_else(|error| error.id(), |(id, ())| id);
                connections.remove(&id);
            }
            next = incoming.next() => {
                let Some(accepted) = next else { break };
                // An error affects only one connection, which was never established.
                let Ok(socket) = accepted else { continue };
                let queue = Arc::new(CompletionQueue::default());
                let memory = ConnectionMemory::new(requests.connection(), responses.connection());
                let handler = handlers(&socket);
                let revocation = handler.revocation();
                let eviction = handler.eviction();
                let thread = handler.thread();
                let connection = Connection::serve(
                    socket,
                    handler,
                    routes.clone(),
                    options(),
                    memory.clone(),
                    Arc::clone(&queue),
                );
                let connection = until_revoked(connection, revocation, Arc::clone(&queue));
                let connection = until_evicted(connection, eviction);
                let task = match thread {
                    Some(thread) => {
                        let connection = with_batched_wakeups(Box::pin(connection));
                        tasks.spawn_on(connection, thread.runtime())
                    }
                    None => tasks.spawn(connection),
                };
                connections.insert(task.id(), ConnectionHandle { queue, memory });
            }
        }
    }

    // Close the listener first. A refused client can safely try another server, but a client in the
    // accept queue would send its request and then be reset.
    drop(incoming);
    while tasks.join_next().await.is_some() {}
}

/// The accept loop's handle to a connection.
struct ConnectionHandle<E> {
    queue: Arc<CompletionQueue<E>>,
    memory: ConnectionMemory,
}

impl<E> ConnectionHandle<E> {
    fn drain(&self) {
        self.queue.start_draining();
    }

    fn check_memory(&self) {
        if self.memory.may_starve_others() {
            self.queue.request_ping();
        }
    }
}
