//! The server, which spawns one task per connection. A [`Handler`] decides how a connection's calls
//! are served.

mod completion_queue;
mod connection;
mod encoding;
mod fallback;
mod frame_filter;
mod handler;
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
use std::sync::Arc;

use futures_util::stream::{BoxStream, Stream, StreamExt as _, pending};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::{Id, JoinSet};
use tokio::time::interval;
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;

use self::completion_queue::CompletionQueue;
pub use self::completion_queue::Responder;
use self::connection::{Connection, until_evicted, until_revoked};
pub use self::handler::{
    Admission, Callbacks, Dispatch, Handler, OnClose, ResponseEviction, Target,
};
pub use self::http_handler::{HttpBody, HttpHandler, HttpRequest};
use self::memory::ConnectionMemory;
pub use self::threads::{ConnectionThread, ConnectionThreads, with_batched_wakeups};
pub use self::unary_handler::{ResponseBody, UnaryHandler};
use crate::response_budget::GlobalResponseBudget;
use crate::{KeepAlive, Limit, RequestBudget};

/// What all connections of a port share.
pub struct Server {
    /// The services behind [`Target::Tonic`] and [`Target::TonicStream`].
    pub routes: Routes,
    pub requests: RequestBudget,
    /// The response budget tracks the current result. Each connection keeps the other options that
    /// it started with.
    pub options: Arc<dyn Fn() -> Options + Send + Sync>,
    /// Triggers a graceful shutdown: the server stops accepting connections, and returns once the
    /// in-flight calls have completed.
    pub stop: CancellationToken,
    /// Each item drains all open connections, so that clients reconnect after certificates
    /// have changed. In-flight calls complete first.
    pub renewals: BoxStream<'static, ()>,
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
    /// The memory budget for unsent responses across all connections. One connection may use an
    /// eighth of it.
    pub unsent_bytes_max: usize,
    /// The keepalive interval and timeout.
    pub keepalive: KeepAlive,
}

impl Server {
    /// A server with fixed options and no tonic services, which never stops or renews connections.
    pub fn new(options: Options, requests: RequestBudget) -> Self {
        Self {
            routes: Routes::default(),
            requests,
            options: Arc::new(move || options),
            stop: CancellationToken::new(),
            renewals: pending().boxed(),
        }
    }
}

/// Serves connections, each with the handler and the callbacks that `connect` returns for it.
pub async fn serve<I, T, D>(server: Server, incoming: I, connect: impl Fn(&T) -> (D, Callbacks))
where
    I: Stream<Item = std::io::Result<T>>,
    T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    D: Handler,
{
    let Server { routes, requests, options, stop, renewals } = server;
    let mut renewals = renewals.fuse();
    let mut incoming = Box::pin(incoming);
    let mut tasks = JoinSet::new();
    let mut connections: BTreeMap<Id, ConnectionHandle<D::Outcome>> = BTreeMap::new();
    let current = Arc::clone(&options);
    let responses = GlobalResponseBudget::new(Limit::new(move || current().unsent_bytes_max));
    let mut memory_checks = interval(memory::CHECK_INTERVAL);

    loop {
        tokio::select! {
            () = stop.cancelled() => {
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
                let (handler, mut callbacks) = connect(&socket);
                let renewal = callbacks.renewal.take();
                let revocation = callbacks.revocation.take();
                let eviction = callbacks.eviction.take();
                let thread = callbacks.thread.take();
                let connection = Connection::serve(
                    socket,
                    handler,
                    callbacks,
                    routes.clone(),
                    options(),
                    memory.clone(),
                    Arc::clone(&queue),
                );
                let connection = until_revoked(connection, renewal, revocation, Arc::clone(&queue));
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

/// Whether the client uses this crate.
pub fn is_ours(headers: &http::HeaderMap) -> bool {
    crate::header(headers, "user-agent").is_some_and(|agent| agent == "raft-rpc")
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
