//! The server. It accepts connections, and starts a task for each. A [`Handler`] decides how the
//! calls of a connection are served.

mod completion_queue;
mod connection;
mod encoding;
mod fallback;
mod frame_filter;
mod http1;
mod http_handler;
mod ping_answer;
mod read_limit;
mod threads;
mod unary;
mod unary_handler;
mod wakeups;

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;

#[doc(hidden)]
pub use crate::message_check::MessageCheck;
use bytes::{Bytes, BytesMut};
use futures_util::future::BoxFuture;
use futures_util::stream::{Stream, StreamExt as _, pending};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::{Id, JoinSet};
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
#[doc(hidden)]
pub use self::threads::{ConnectionThread, ConnectionThreads, with_batched_wakeups};
#[doc(hidden)]
pub use self::unary::is_ours;
#[doc(hidden)]
pub use self::unary_handler::UnaryHandler;
use crate::budget::Budget;
use crate::response_budget::ResponseBudgets;
use crate::stream::StreamHandler;
use crate::{KeepAlive, Limit};

/// Handles calls without waiting. It accepts a call, passes it on, and receives the result later.
pub trait Handler: Send + Unpin + 'static {
    /// Identifies a method of the service.
    type Method: Copy + Send + Unpin + 'static;
    /// The result of a call.
    type Ended: Send + 'static;
    /// A value that the server keeps while a call is in progress, and drops before it sends the
    /// answer.
    type Held: Send + Unpin;

    /// Returns the method of this path, as in `/package.Service/Method`, or `None` if this handler
    /// does not serve it.
    fn method(&self, path: &str) -> Option<Self::Method>;

    /// Whether `routes` serves a unary call with these headers, even if this handler knows its method.
    /// This method is internal to the project.
    #[doc(hidden)]
    fn leaves_to_routes(&self, _headers: &http::HeaderMap) -> bool {
        false
    }

    /// Chooses the handler of a call, if its headers say who the client is. This method is internal to the project.
    #[doc(hidden)]
    fn admit(&self, _path: &str, _headers: &http::HeaderMap) -> Admission<Self>
    where
        Self: Sized,
    {
        Admission::Usual
    }

    /// Decides whether the client may call this method. The error is the answer to the call.
    fn permit(&self, _path: &str) -> Result<(), Status> {
        Ok(())
    }

    /// Returns the check for the messages of a permitted call. No other code gets a message that the
    /// check refuses: a unary call ends with the error, and a stream returns the error in place of the
    /// message, and continues. A checked call that `routes` serves must be unary. This method is internal
    /// to the project.
    #[doc(hidden)]
    fn message_check(&self, _path: &str) -> Option<MessageCheck> {
        None
    }

    /// Returns a future that is ready when the client no longer has the rights with which it connected.
    /// The server then closes the connection within half a second, with all its calls. This method is
    /// internal to the project.
    #[doc(hidden)]
    fn revocation(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Returns a future that is ready when the process needs the memory of this connection. The server then
    /// closes the connection at once. It polls the future before all work for the connection. This method is
    /// internal to the project.
    #[doc(hidden)]
    fn eviction(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Returns a future that is ready when the process needs the memory of a large answer that begins now. The
    /// server then cancels its call. This method is internal to the project.
    #[doc(hidden)]
    fn answer_eviction(&self) -> Option<BoxFuture<'static, ()>> {
        None
    }

    /// Returns the thread for the connection, if it is not that of the server. This method is internal to the project.
    #[doc(hidden)]
    fn thread(&self) -> Option<ConnectionThread> {
        None
    }

    /// Adds information about the connection to a call that `routes` will serve.
    fn describe(&self, _call: &mut http::Extensions) {}

    /// Returns the handler for a bidirectional stream with this path, or `None` if this handler
    /// does not serve it.
    fn talker(&self, path: &str) -> Option<StreamHandler>;

    /// Returns the handler for a unary call that a future serves, or `None` if the call is served in
    /// another way. This method is internal to the project.
    #[doc(hidden)]
    fn unary_handler(&self, _path: &str, _headers: &http::HeaderMap) -> Option<UnaryHandler> {
        None
    }

    /// Returns the handler for the requests of this connection that are not gRPC calls. Without it, the server
    /// refuses them, and serves only HTTP/2. This method is internal to the project.
    #[doc(hidden)]
    fn http_handler(&self) -> Option<HttpHandler> {
        None
    }

    /// Begins a call. The owner of `responder` must report the result.
    fn take_up(
        &self,
        method: Self::Method,
        message: Bytes,
        responder: Responder<Self::Ended>,
    ) -> Result<Self::Held, Status>;

    /// Appends the answer with [`crate::put`], or returns an error status. `None` means that the
    /// result is unknown, because the [`Responder`] was dropped.
    fn answer(
        &self,
        method: Self::Method,
        ended: Option<Self::Ended>,
        out: &mut BytesMut,
    ) -> Result<(), Status>;

    /// Whether the call changes nothing. If a client has more unread responses than the limit
    /// allows, its reads wait and are executed again. For any other call, the client gets the
    /// answer for an unknown result.
    fn is_read(&self, _method: Self::Method) -> bool {
        false
    }
}

/// The handler of a call. It is internal to the project.
#[doc(hidden)]
pub enum Admission<D> {
    /// The handler of the connection.
    Usual,
    /// This handler.
    With(D),
    /// The handler that this future returns. Its error is the answer to the call.
    Later(BoxFuture<'static, Result<D, Status>>),
    /// No handler. This is the answer to the call.
    Refused(Status),
}

impl<D> Admission<D> {
    /// Waits for the handler of the call. `None` stands for the handler of the connection.
    pub async fn handler(self) -> Result<Option<D>, Status> {
        match self {
            Self::Usual => Ok(None),
            Self::With(own) => Ok(Some(own)),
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
    /// The maximum number of simultaneous calls. If there are more, the client must wait.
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
    /// The memory for incomplete messages of all connections. If a chunk would exceed it, its call
    /// is refused. Unsent responses may use the same amount in addition, and an eighth of it on one
    /// connection.
    pub unfinished_bytes_max: usize,
    /// When the server sends pings, and how long it waits for their answers.
    pub keepalive: KeepAlive,
}

/// Serves connections. Each has a handler of its own, and `routes` serves all other calls. After
/// `stop`, the server accepts no new connections, and returns when the open calls are answered.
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

/// Like [`serve`]. At each item of `renewals`, the server asks the clients of all open connections to
/// open new ones, because the certificates or the rights of the clients have changed. Open calls are
/// answered first.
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
    serve_with_changing_options(incoming, handlers, routes, move || options, stop, renewals).await;
}

/// Like [`serve_with_renewals`]. The memory for all connections follows the present result of `options`, and each
/// connection keeps the other options with which it began. This function is internal to the project.
#[doc(hidden)]
pub async fn serve_with_changing_options<I, T, D>(
    incoming: I,
    handlers: impl Fn(&T) -> D,
    routes: Routes,
    options: impl Fn() -> Options + Clone + Send + Sync + 'static,
    stop: impl Future<Output = ()>,
    renewals: impl Stream<Item = ()>,
) where
    I: Stream<Item = std::io::Result<T>>,
    T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    D: Handler,
{
    let mut renewals = pin!(renewals.fuse());
    let mut incoming = pin!(incoming);
    let mut stop = pin!(stop);
    let mut connections = JoinSet::new();
    let mut queues: BTreeMap<Id, Arc<CompletionQueue<D::Ended>>> = BTreeMap::new();
    let mut stopping = false;
    let present = options.clone();
    let memory = Limit::new(move || present().unfinished_bytes_max);
    let budget = Budget::new(memory.clone());
    let response_budgets = ResponseBudgets::new(memory);

    while !stopping || !connections.is_empty() {
        tokio::select! {
            () = &mut stop, if !stopping => {
                stopping = true;
                for queue in queues.values() {
                    queue.leave();
                }
            }
            Some(()) = renewals.next(), if !stopping => {
                for queue in queues.values() {
                    queue.leave();
                }
            }
            Some(ended) = connections.join_next_with_id() => {
                let id = ended.map_or_else(|error| error.id(), |(id, ())| id);
                queues.remove(&id);
            }
            next = poll_fn(|context| incoming.as_mut().poll_next(context)), if !stopping => {
                match next {
                    Some(Ok(socket)) => {
                        let queue = Arc::new(CompletionQueue::default());
                        let handler = handlers(&socket);
                        let revocation = handler.revocation();
                        let eviction = handler.eviction();
                        let thread = handler.thread();
                        let connection = Connection::serve(
                            socket,
                            handler,
                            routes.clone(),
                            options(),
                            budget.clone(),
                            response_budgets.connection(),
                            Arc::clone(&queue),
                        );
                        let connection = until_revoked(connection, revocation, Arc::clone(&queue));
                        let connection = until_evicted(connection, eviction);
                        let task = match thread {
                            Some(thread) => {
                                let connection = with_batched_wakeups(Box::pin(connection));
                                connections.spawn_on(connection, thread.runtime())
                            }
                            None => connections.spawn(connection),
                        };
                        queues.insert(task.id(), queue);
                    }
                    // The error concerns a single connection, which was not established.
                    Some(Err(_)) => (),
                    None => stopping = true,
                }
            }
        }
    }
}
