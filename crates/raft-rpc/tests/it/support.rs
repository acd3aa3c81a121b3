//! An echo server on in-memory sockets.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use prost::Message as _;
use raft_rpc::client::{self, Channel};
use raft_rpc::server::{
    self, Admission, Callbacks, Dispatch, Handler, Responder, Server, Target, UnaryHandler,
};
use raft_rpc::{
    BidiStream, Disconnected, KeepAlive, Overloaded, Permit, RequestBudget, StreamHandler,
};
use test_support::{TIME_LIMIT, until, within};
use tokio::io::DuplexStream;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_stream::StreamExt as _;
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::Status;
use tonic::codegen::http::HeaderMap;
use tonic::codegen::http::request::Parts;
use tonic::codegen::http::uri::{Authority, PathAndQuery};
use tonic::service::Routes;
use tonic_health::ServingStatus;
use tonic_health::server::HealthReporter;

pub(crate) const ECHO: PathAndQuery = PathAndQuery::from_static("/test.Echo/Echo");
pub(crate) const HOLD: PathAndQuery = PathAndQuery::from_static("/test.Echo/Hold");
pub(crate) const WAIT: PathAndQuery = PathAndQuery::from_static("/test.Echo/Wait");
pub(crate) const TALK: PathAndQuery = PathAndQuery::from_static("/test.Echo/Talk");
pub(crate) const MISSING: PathAndQuery = PathAndQuery::from_static("/test.Echo/Missing");

/// The only message type of the test service.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct Text {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) bytes: Bytes,
}

pub(crate) fn text(bytes: impl Into<Bytes>) -> Text {
    Text { bytes: bytes.into() }
}

/// A pending call, and the bytes to return.
type Held = (Responder<Bytes>, Bytes);

/// A handler that responds immediately or on demand.
#[derive(Clone, Default)]
struct Echo {
    held: Arc<Mutex<Vec<Held>>>,
    /// The number of open bidirectional streams.
    open_streams: Arc<AtomicUsize>,
    /// Revokes all connections. A call to [`WAIT`] cancels it.
    revoked: CancellationToken,
}

#[derive(Clone, Copy)]
enum Method {
    Echo,
    Hold,
}

#[derive(Clone, Copy)]
enum Route {
    Method(Method),
    Wait,
    Talk,
    Tonic,
}

impl Handler for Echo {
    type Route = Route;
    type Method = Method;
    type Outcome = Bytes;

    fn admit(&self, path: &str, _: &HeaderMap) -> Result<(Route, Admission<Self>), Status> {
        let route = match path {
            "/test.Echo/Echo" => Route::Method(Method::Echo),
            "/test.Echo/Hold" => Route::Method(Method::Hold),
            "/test.Echo/Wait" => Route::Wait,
            "/test.Echo/Talk" => Route::Talk,
            "/grpc.health.v1.Health/Check" | "/grpc.health.v1.Health/Watch" => Route::Tonic,
            _ => return Err(Status::unimplemented("unknown method")),
        };
        Ok((route, Admission::Usual))
    }

    fn dispatch(&self, route: Route, _: &mut Parts) -> Dispatch<Method> {
        Dispatch::from(match route {
            Route::Method(method) => {
                Target::Method { method, is_read: matches!(method, Method::Echo) }
            }
            Route::Wait => {
                let revoked = self.revoked.clone();
                Target::Unary(UnaryHandler::new(move |_, _, _| {
                    revoked.cancel();
                    std::future::pending()
                }))
            }
            Route::Talk => {
                let guard = InFlight::new(Arc::clone(&self.open_streams));
                Target::Stream(StreamHandler::new(|stream| echo(stream, guard)))
            }
            Route::Tonic => Target::Tonic,
        })
    }

    fn overloaded(&self, _: Route) -> Result<Bytes, Status> {
        Err(Overloaded.into())
    }

    fn start(
        &self,
        method: Method,
        message: Bytes,
        _: &mut Permit,
        responder: Responder<Bytes>,
    ) -> Result<(), Status> {
        let Text { bytes } = Text::decode(message).expect("a valid message");
        match (method, &bytes[..]) {
            (Method::Echo, b"refuse") => return Err(Status::permission_denied("no")),
            (Method::Echo, b"forget") => drop(responder),
            (Method::Echo, _) => responder.tell(bytes),
            (Method::Hold, _) => {
                self.held.lock().expect("the lock is never poisoned").push((responder, bytes));
            }
        }
        Ok(())
    }

    fn respond(&self, _: Method, outcome: Option<Bytes>, out: &mut BytesMut) -> Result<(), Status> {
        let bytes = outcome.ok_or_else(|| Status::aborted("the responder was dropped"))?;
        raft_rpc::put(&Text { bytes }, out);
        Ok(())
    }
}

/// A guard that counts its live instances.
struct InFlight(Arc<AtomicUsize>);

impl InFlight {
    fn new(count: Arc<AtomicUsize>) -> Self {
        count.fetch_add(1, Ordering::SeqCst);
        Self(count)
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

/// Echoes every message, until the stream closes or a message asks to be rejected.
async fn echo(mut stream: BidiStream, _guard: InFlight) {
    while let Some(message) = stream.message().await {
        let outcome = match message.map(|message| Text::decode(message).expect("a valid message")) {
            Ok(text) if text.bytes == "refuse" => Err(Status::permission_denied("no, ö\n")),
            Ok(text) => {
                stream.put(&text);
                Ok(())
            }
            Err(status) => Err(status),
        };
        if outcome.is_err() {
            return stream.finish(outcome).await;
        }
        if stream.flush().await == Err(Disconnected) {
            return;
        }
    }
    stream.finish(Ok(())).await;
}

/// A server, and the means to connect to it.
pub(crate) struct Rig {
    sockets: mpsc::Sender<DuplexStream>,
    handler: Echo,
    health: HealthReporter,
    stop: CancellationToken,
    server: tokio::sync::Mutex<JoinSet<()>>,
}

pub(crate) fn socket_pair() -> (DuplexStream, DuplexStream) {
    tokio::io::duplex(64 << 10)
}

const KEEPALIVE: KeepAlive =
    KeepAlive { interval: Duration::from_millis(100), patience: TIME_LIMIT };

pub(crate) async fn open(socket: DuplexStream) -> Channel {
    let options = client::Options {
        stream_window: 1 << 20,
        connection_window: 2 << 20,
        frame_bytes_max: 64 << 10,
        keepalive: KEEPALIVE,
    };
    Channel::open(socket, Authority::from_static("here:1"), options)
        .await
        .expect("the server speaks HTTP/2")
}

impl Rig {
    pub(crate) fn start() -> Self {
        Self::start_with(KEEPALIVE)
    }

    pub(crate) fn start_with(keepalive: KeepAlive) -> Self {
        let (sockets, accepted) = mpsc::channel(4);
        let stop = CancellationToken::new();
        let handler = Echo::default();
        let (health, service) = tonic_health::server::health_reporter();
        let options = server::Options {
            stream_window: 1 << 20,
            connection_window: 2 << 20,
            streams_max: 1000,
            resets_max: 100,
            pending_resets_max: 100,
            frame_bytes_max: 64 << 10,
            message_bytes_max: 4 << 20,
            unsent_bytes_max: 20 << 20,
            keepalive,
        };
        let shared = Server {
            routes: Routes::new(service).prepare(),
            stop: stop.clone(),
            ..Server::new(options, RequestBudget::for_uploads(20 << 20))
        };
        let accepted = ReceiverStream::new(accepted).map(io::Result::Ok);
        let echo = handler.clone();
        let connect = move |_: &DuplexStream| {
            let revocation = Box::pin(echo.revoked.clone().cancelled_owned());
            (echo.clone(), Callbacks { revocation: Some(revocation), ..Callbacks::default() })
        };
        let mut server = JoinSet::new();
        server.spawn(server::serve(shared, accepted, connect));
        Self { sockets, handler, health, stop, server: tokio::sync::Mutex::new(server) }
    }

    /// Opens a socket to the server, with a buffer of this size.
    pub(crate) async fn socket(&self, bytes: usize) -> DuplexStream {
        let (ours, theirs) = tokio::io::duplex(bytes);
        self.sockets.send(theirs).await.expect("the server is running");
        ours
    }

    pub(crate) async fn connect(&self) -> Channel {
        let (ours, theirs) = socket_pair();
        self.sockets.send(theirs).await.expect("the server is running");
        open(ours).await
    }

    pub(crate) async fn connect_with_tonic(&self) -> tonic::transport::Channel {
        let (ours, theirs) = socket_pair();
        self.sockets.send(theirs).await.expect("the server is running");
        let mut socket = Some(hyper_util::rt::TokioIo::new(ours));
        let connector = tower::service_fn(move |_| {
            let socket = socket.take().ok_or(io::ErrorKind::NotConnected);
            std::future::ready(socket.map_err(io::Error::from))
        });
        let endpoint = tonic::transport::Endpoint::from_static("http://here:1");
        endpoint.connect_with_connector(connector).await.expect("the server speaks HTTP/2")
    }

    pub(crate) fn release(&self) {
        for (responder, bytes) in
            self.handler.held.lock().expect("the lock is never poisoned").drain(..)
        {
            responder.tell(bytes);
        }
    }

    pub(crate) async fn not_serving(&self) {
        self.health.set_service_status("", ServingStatus::NotServing).await;
    }

    pub(crate) fn stop(&self) {
        self.stop.cancel();
    }

    /// Stops the server and all connections immediately.
    pub(crate) async fn kill(&self) {
        self.server.lock().await.shutdown().await;
    }

    pub(crate) async fn until_ended(&self) {
        let mut server = self.server.lock().await;
        within(server.join_next())
            .await
            .expect("the task exists")
            .expect("the server exits cleanly");
    }

    pub(crate) async fn until_held(&self, count: usize) {
        self.until(|held| held.len() == count).await;
    }

    pub(crate) async fn until_responders_close(&self) {
        self.until(|held| held.iter().all(|(responder, _)| responder.is_closed())).await;
    }

    /// Waits until no bidirectional stream is open.
    pub(crate) async fn until_streams_end(&self) {
        self.until(|_| self.handler.open_streams.load(Ordering::SeqCst) == 0).await;
    }

    async fn until(&self, condition: impl Fn(&[Held]) -> bool) {
        until("the calls in the server", async || condition(&self.handler.held.lock().unwrap()))
            .await;
    }
}
