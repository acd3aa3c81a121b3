//! The client: one HTTP/2 connection for unary calls, streams and tonic's generated clients.

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::task::{Context, Poll, Waker};

use bytes::{Bytes, BytesMut};
use h2::client::SendRequest;
use http::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue, TE, USER_AGENT};
use http::uri::{Authority, PathAndQuery, Scheme};
use http::{Method, Request, Response, Uri, Version};
use prost::Message;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::task::JoinSet;
use tonic::Status;

use crate::KeepAlive;
use crate::batching::BatchingSocket;
use crate::body::{Incoming, pump};
use crate::dial::dial;
use crate::frame::{self, UnaryDecoder};
use crate::keepalive::Pinger;
use crate::linger::Linger;
pub use crate::linger::LingerGuard;
use crate::read_ahead::ReadAhead;
use crate::stream::BidiStream;
#[cfg(feature = "tls")]
use crate::tls::TlsStream;

/// A gRPC connection. It is cheap to clone, and closes when the last clone is dropped.
#[derive(Clone, Debug)]
pub struct Channel {
    requests: SendRequest<Bytes>,
    scheme: Scheme,
    authority: Authority,
    shared: Arc<ChannelState>,
}

#[derive(Debug)]
struct ChannelState {
    /// Whether a keepalive ping timed out. The connection is then closed or lingering.
    timed_out: Arc<AtomicBool>,
    linger: Linger,
    /// The task of the connection, and the tasks that send bodies and streams.
    tasks: Mutex<JoinSet<()>>,
    token: OnceLock<SharedToken>,
}

/// The value of the `token` header, shared between connections.
pub type SharedToken = Arc<Mutex<Option<HeaderValue>>>;

/// The limits of a connection.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// The flow-control window of a stream, in bytes.
    pub stream_window: u32,
    /// The flow-control window of the connection, in bytes.
    pub connection_window: u32,
    /// The maximum size of an HTTP/2 frame that the server may send.
    pub frame_bytes_max: u32,
    /// The keepalive interval and timeout.
    pub keepalive: KeepAlive,
}

/// Why a call received no response.
#[derive(Debug)]
pub enum Broken {
    /// The request had no effect: the connection was closed before anything was sent, or the server
    /// refused the stream without processing it (RFC 9113 §8.7).
    NotSent(h2::Error),
    /// A keepalive ping timed out, so the client closed the connection.
    Silent,
    /// The connection or the stream broke.
    Lost(h2::Error),
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotSent(_) => f.write_str("the request was not accepted"),
            Self::Silent => f.write_str("keepalive timed out"),
            Self::Lost(_) => f.write_str("connection lost"),
        }
    }
}

impl std::error::Error for Broken {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            Self::NotSent(error) | Self::Lost(error) => Some(error),
            Self::Silent => None,
        }
    }
}

impl From<Broken> for Status {
    fn from(broken: Broken) -> Self {
        let mut status = Self::unavailable(broken.to_string());
        status.set_source(Arc::new(broken));
        status
    }
}

impl Channel {
    /// Opens an HTTP/2 connection to `authority` (`host:port`) over this socket.
    pub async fn open<T>(
        socket: T,
        authority: Authority,
        options: Options,
    ) -> Result<Self, h2::Error>
    where
        T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        Self::handshake(socket, Scheme::HTTP, authority, options).await
    }

    /// Like [`Channel::open`], on a TLS connection.
    #[cfg(feature = "tls")]
    pub async fn open_tls<T>(
        socket: TlsStream<T>,
        authority: Authority,
        options: Options,
    ) -> Result<Self, h2::Error>
    where
        T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        Self::handshake(socket, Scheme::HTTPS, authority, options).await
    }

    async fn handshake<T>(
        socket: T,
        scheme: Scheme,
        authority: Authority,
        options: Options,
    ) -> Result<Self, h2::Error>
    where
        T: AsyncRead + AsyncWrite + Send + Unpin + 'static,
    {
        let socket = BatchingSocket::new(ReadAhead::new(socket));
        let (requests, mut connection) = h2::client::Builder::new()
            .initial_window_size(options.stream_window)
            .initial_connection_window_size(options.connection_window)
            .max_frame_size(options.frame_bytes_max)
            // Cancelled calls reset their streams. By default, h2 would close the connection at the
            // 1024th reset.
            .max_local_error_reset_streams(None)
            // An application may stop reading a stream of small responses. Only flow control may
            // limit them: by default, h2 would close the connection long before the window is full.
            .data_frame_budget(usize::MAX)
            .enable_push(false)
            .handshake(socket.clone())
            .await?;
        let timed_out = Arc::new(AtomicBool::new(false));
        let pinger = connection
            .ping_pong()
            .map(|pings| Pinger::new(pings, options.keepalive, socket.progress()));
        let linger = Linger::default();
        let on_timeout = {
            let timed_out = Arc::clone(&timed_out);
            let linger = linger.clone();
            let authority = authority.clone();
            async move {
                timed_out.store(true, Ordering::Release);
                let timeout = options.keepalive.patience;
                let is_host_up = || async { dial(authority.as_str(), timeout).await.is_ok() };
                Box::pin(linger.wait(is_host_up)).await;
            }
        };
        let mut tasks = JoinSet::new();
        tasks.spawn(drive(connection, socket, pinger, on_timeout));
        let shared = Arc::new(ChannelState {
            timed_out,
            linger,
            tasks: Mutex::new(tasks),
            token: OnceLock::new(),
        });
        Ok(Self { requests, scheme, authority, shared })
    }

    /// The server's limit on concurrent streams. Further calls wait.
    pub fn streams_max(&self) -> usize {
        self.requests.current_max_send_streams()
    }

    /// Whether the connection can take no more calls.
    pub fn is_closed(&self) -> bool {
        let mut context = Context::from_waker(Waker::noop());
        matches!(self.requests.clone().poll_ready(&mut context), Poll::Ready(Err(_)))
    }

    /// Returns a guard to hold during a call that may block the server.
    pub fn linger(&self) -> LingerGuard {
        self.shared.linger.guard()
    }

    /// Whether only a [`LingerGuard`] keeps the connection open. New calls must use another
    /// connection.
    pub fn is_lingering(&self) -> bool {
        self.has_timed_out() && self.shared.linger.has_guards()
    }

    /// Makes a unary call. The limit applies to the request and to the response.
    pub async fn unary<Q, A>(
        &self,
        path: PathAndQuery,
        message: &Q,
        bytes_max: usize,
    ) -> Result<A, Status>
    where
        Q: Message,
        A: Message + Default,
    {
        let length = message.encoded_len();
        if bytes_max < length {
            return Err(Status::out_of_range(format!(
                "Error, encoded message length too large: found {length} bytes, the limit is: \
                 {bytes_max} bytes"
            )));
        }

        let mut body = BytesMut::new();
        frame::put(message, &mut body);
        let mut requests = self.ready().await?;
        let request = self.request(path);
        let (response, mut stream) =
            requests.send_request(request, false).map_err(|error| self.classify_error(error))?;
        stream.send_data(body.freeze(), true).map_err(|error| self.classify_error(error))?;

        let response = response.await.map_err(|error| self.classify_error(error))?;
        let (head, body) = response.into_parts();
        let mut body = Incoming::new(body);
        check_head(&head)?;
        let mut decoder = UnaryDecoder::default();
        while let Some(chunk) = poll_fn(|context| body.poll_data(context)).await {
            decoder.add(chunk.map_err(|error| self.classify_error(error))?, bytes_max)?;
        }
        let trailers = poll_fn(|context| body.poll_trailers(context)).await;
        let trailers = trailers.map_err(|error| self.classify_error(error))?;
        check_trailers(trailers.as_ref())?;
        let message =
            decoder.finish(bytes_max)?.ok_or_else(|| Status::internal("empty response"))?;
        A::decode(message).map_err(|error| Status::internal(error.to_string()))
    }

    /// Opens a bidirectional stream. The limit applies to each message.
    pub async fn open_stream(
        &self,
        path: PathAndQuery,
        bytes_max: usize,
    ) -> Result<BidiStream, Status> {
        let mut requests = self.ready().await?;
        let sent = requests.send_request(self.request(path), false);
        let (response, outbound) = sent.map_err(|error| self.classify_error(error))?;
        Ok(BidiStream::new_client(self.clone(), response, outbound, bytes_max))
    }

    /// Attaches this token to all subsequent calls, whenever it is set.
    pub fn use_token(&self, token: &SharedToken) {
        self.shared.token.get_or_init(|| Arc::clone(token));
    }

    fn add_token(&self, headers: &mut HeaderMap) {
        if let Some(token) = self.shared.token.get()
            && let Some(token) = &*token.lock().unwrap_or_else(PoisonError::into_inner)
        {
            headers.insert(HeaderName::from_static("token"), token.clone());
        }
    }

    /// Returns the headers of a call.
    fn request(&self, path: PathAndQuery) -> Request<()> {
        let mut headers = HeaderMap::with_capacity(3);
        headers.insert(TE, HeaderValue::from_static("trailers"));
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
        headers.insert(USER_AGENT, HeaderValue::from_static("raft-rpc"));
        self.add_token(&mut headers);
        let mut request = Request::new(());
        *request.method_mut() = Method::POST;
        *request.version_mut() = Version::HTTP_2;
        *request.headers_mut() = headers;
        *request.uri_mut() = self.uri(path);
        request
    }

    /// Waits until the server accepts another call.
    async fn ready(&self) -> Result<SendRequest<Bytes>, Broken> {
        let mut requests = self.requests.clone();
        match poll_fn(|context| requests.poll_ready(context)).await {
            Ok(()) => Ok(requests),
            Err(_) if self.has_timed_out() => Err(Broken::Silent),
            Err(error) => Err(Broken::NotSent(error)),
        }
    }

    pub(crate) fn classify_error(&self, error: h2::Error) -> Broken {
        if error.reason() == Some(h2::Reason::REFUSED_STREAM) {
            return Broken::NotSent(error);
        }
        // If the server reset only the stream, the connection may still work.
        if self.has_timed_out() && !error.is_reset() { Broken::Silent } else { Broken::Lost(error) }
    }

    fn has_timed_out(&self) -> bool {
        self.shared.timed_out.load(Ordering::Acquire)
    }

    fn uri(&self, path: PathAndQuery) -> Uri {
        let mut parts = http::uri::Parts::default();
        parts.scheme = Some(self.scheme.clone());
        parts.authority = Some(self.authority.clone());
        parts.path_and_query = Some(path);
        Uri::from_parts(parts).expect("scheme, authority and path are set")
    }

    /// Spawns a task that cannot outlive the connection.
    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        let mut tasks = self.shared.tasks.lock().unwrap_or_else(PoisonError::into_inner);
        while tasks.try_join_next().is_some() {}
        tasks.spawn(task);
    }

    async fn fallback(
        self,
        request: Request<tonic::body::Body>,
    ) -> Result<Response<Incoming>, Broken> {
        let (mut head, body) = request.into_parts();
        let path = head.uri.path_and_query().cloned();
        head.uri = self.uri(path.unwrap_or_else(|| PathAndQuery::from_static("/")));
        head.version = Version::HTTP_2;
        self.add_token(&mut head.headers);
        let mut requests = self.ready().await?;
        let is_finished = http_body::Body::is_end_stream(&body);
        let sent = requests.send_request(Request::from_parts(head, ()), is_finished);
        let (response, mut stream) = sent.map_err(|error| self.classify_error(error))?;
        if !is_finished {
            self.spawn(async move { pump(body, &mut stream, None).await });
        }
        let response = response.await.map_err(|error| self.classify_error(error))?;
        Ok(response.map(Incoming::new))
    }
}

/// The interface that generated clients use.
impl tower::Service<Request<tonic::body::Body>> for Channel {
    type Response = Response<Incoming>;
    type Error = Broken;
    type Future = Pin<Box<dyn Future<Output = Result<Response<Incoming>, Broken>> + Send>>;

    fn poll_ready(&mut self, _context: &mut Context<'_>) -> Poll<Result<(), Broken>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<tonic::body::Body>) -> Self::Future {
        Box::pin(self.clone().fallback(request))
    }
}

/// Drives the connection until it closes, or a keepalive ping times out and `on_timeout` completes.
async fn drive<T>(
    mut connection: h2::client::Connection<BatchingSocket<T>, Bytes>,
    socket: BatchingSocket<T>,
    mut pinger: Option<Pinger>,
    on_timeout: impl Future<Output = ()>,
) where
    T: AsyncRead + AsyncWrite + Unpin,
{
    let timeout = poll_fn(|context| match &mut pinger {
        Some(pinger) => pinger.poll_timeout(context),
        None => Poll::Pending,
    });
    let timeout = async {
        timeout.await;
        on_timeout.await;
    };
    let connection = poll_fn(move |context| {
        socket.turn(context, |context| Pin::new(&mut connection).poll(context))
    });
    tokio::select! {
        biased;
        // The result is ignored, because every aborted call gets the error itself.
        _outcome = connection => (),
        () = timeout => (),
    }
}

/// Checks that a response body follows. A trailers-only response carries the status in its headers.
pub(crate) fn check_head(head: &http::response::Parts) -> Result<(), Status> {
    if head.status != http::StatusCode::OK {
        return Err(Status::unknown(format!("unexpected HTTP status {}", head.status)));
    }
    match crate::header(&head.headers, "grpc-status") {
        Some(_) => check_trailers(Some(&head.headers)),
        None => Ok(()),
    }
}

/// Checks the status at the end of a response.
pub(crate) fn check_trailers(trailers: Option<&HeaderMap>) -> Result<(), Status> {
    // Fast path for success, because decoding a `Status` copies all headers.
    if trailers
        .and_then(|trailers| crate::header(trailers, "grpc-status"))
        .is_some_and(|code| code == "0")
    {
        return Ok(());
    }
    match trailers.and_then(Status::from_header_map) {
        Some(status) if status.code() == tonic::Code::Ok => Ok(()),
        Some(status) => Err(status),
        None => Err(Status::internal("the response ended without a status")),
    }
}
