//! Detects HTTP/1 connections by protocol sniffing, and serves them.

use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::BytesMut;
use futures_util::FutureExt as _;
use http::{Request, Version};
use http_body::Body as _;
use hyper::server::conn::http1::Builder;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWrite, ReadBuf};
use tokio::time::{Instant, Sleep, sleep, timeout};
use tonic::body::Body;

use super::completion_queue::CompletionQueue;
use super::connection::HEADERS_MAX;
use super::http_handler::HttpService;
use super::unary_handler::read_timeout;
use crate::batching::BatchingSocket;
use crate::read_ahead::ReadAhead;

/// The beginning of HTTP/2's connection preface.
const PREFACE: &[u8] = b"PRI ";

/// After this timeout, the server assumes that a silent client speaks HTTP/2 and is waiting for the
/// server's settings. Pooled or overloaded HTTP/1.1 clients connect long before they send anything,
/// so this is only slightly shorter than the timeout after which a node closes a silent connection.
const DETECT_TIMEOUT: Duration = Duration::from_secs(8);

/// The idle timeout for the next request's headers. It is longer than typical polling intervals.
const IDLE_TIMEOUT: Duration = Duration::from_secs(90);

/// Detects whether the client uses HTTP/1, unless ALPN has already negotiated the `version`. The
/// returned socket replays the bytes that were read.
pub(super) async fn detect<T: AsyncRead + Unpin>(
    mut socket: T,
    version: Option<Version>,
) -> io::Result<(ReadAhead<T>, bool)> {
    if let Some(version) = version {
        return Ok((ReadAhead::new(socket), version < Version::HTTP_2));
    }
    let mut prefix = [0; PREFACE.len()];
    let mut length = 0;
    while length < PREFACE.len() && PREFACE.starts_with(&prefix[..length]) {
        let Ok(read) = timeout(DETECT_TIMEOUT, socket.read(&mut prefix[length..])).await else {
            break;
        };
        match read? {
            0 => break,
            count => length += count,
        }
    }
    // A request starts with its method. Anything else, such as a TLS handshake, is left for HTTP/2
    // to reject.
    let is_http1 = prefix[0].is_ascii_uppercase() && !PREFACE.starts_with(&prefix[..length]);
    Ok((ReadAhead::with_buffered(BytesMut::from(&prefix[..length]), socket), is_http1))
}

/// Serves a connection until it closes. If `queue` requests a graceful shutdown, it closes after
/// the current request.
pub(super) async fn serve<T, E>(socket: T, service: HttpService, queue: &CompletionQueue<E>)
where
    T: AsyncRead + AsyncWrite + Unpin,
{
    let socket = TimedSocket::new(BatchingSocket::new(socket), read_timeout);
    let hides_eof = Arc::clone(&socket.hides_eof);
    let service = service_fn(move |request: Request<hyper::body::Incoming>| {
        hides_eof
            .store(request.method().is_safe() && request.body().is_end_stream(), Ordering::Relaxed);
        let hides_eof = Arc::clone(&hides_eof);
        service.respond(request.map(Body::new)).map(move |response| {
            hides_eof.store(false, Ordering::Relaxed);
            // On an error, hyper closes the connection without a response.
            response.ok_or(io::Error::from(io::ErrorKind::ConnectionAborted))
        })
    });
    let mut builder = Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(IDLE_TIMEOUT);
    // Without vectored writes, hyper would copy a response and free its reservation before it is
    // sent.
    builder.max_buf_size(HEADERS_MAX as usize).writev(true);
    let mut connection = pin!(builder.serve_connection(TokioIo::new(socket), service));
    let mut is_draining = false;
    let serving = poll_fn(|context| {
        queue.register(context.waker());
        // Read first: hyper closes a connection as idle even if a request is waiting in its socket.
        let polled = connection.as_mut().poll(context);
        if polled.is_pending() && !is_draining && queue.is_draining() {
            is_draining = true;
            connection.as_mut().graceful_shutdown();
            return connection.as_mut().poll(context);
        }
        polled
    });
    // Ignore errors: the client sees the connection fail too.
    drop(serving.await);
}

/// A socket that fails if its connection makes no progress. hyper writes or flushes whenever its
/// task runs, so these calls check the deadlines.
struct TimedSocket<T> {
    socket: T,
    /// How long a client may take to read a given number of bytes. 0 bytes yields the minimum.
    timeout_for: fn(usize) -> Duration,
    /// The number of blocked bytes, and the client's deadline for reading them.
    backlog: Option<(usize, Instant)>,
    /// The deadline for hyper's next read. It stops reading if the next request arrives before a
    /// response is complete, and then cannot detect that the client has disconnected.
    read_deadline: Option<Instant>,
    timer: Pin<Box<Sleep>>,
    /// Set while a page is being served, so that a client that half-closes gets its response. For
    /// other requests, EOF must cancel the call: a watch or a lock would outlive its client.
    hides_eof: Arc<AtomicBool>,
}

impl<T> TimedSocket<T> {
    fn new(socket: T, timeout_for: fn(usize) -> Duration) -> Self {
        let timer = Box::pin(sleep(timeout_for(0)));
        Self {
            socket,
            timeout_for,
            backlog: None,
            read_deadline: None,
            timer,
            hides_eof: Arc::default(),
        }
    }

    /// Waits until the socket can accept `bytes`.
    fn poll_blocked<R>(&mut self, context: &mut Context<'_>, bytes: usize) -> Poll<io::Result<R>> {
        self.backlog.get_or_insert((bytes, Instant::now() + (self.timeout_for)(bytes)));
        self.check_deadlines(context)?;
        Poll::Pending
    }

    /// Fails if the earliest deadline has passed, and otherwise schedules a wake-up for it.
    fn check_deadlines(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        let deadlines = [self.backlog.map(|(_, deadline)| deadline), self.read_deadline];
        let Some(deadline) = deadlines.into_iter().flatten().min() else { return Ok(()) };
        if self.timer.deadline() != deadline {
            self.timer.as_mut().reset(deadline);
        }
        match self.timer.as_mut().poll(context) {
            Poll::Ready(()) => Err(io::ErrorKind::TimedOut.into()),
            Poll::Pending => Ok(()),
        }
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for TimedSocket<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let mut polled = Pin::new(&mut self.socket).poll_read(context, buffer)?.map(Ok);
        if buffer.filled().len() == before && self.hides_eof.load(Ordering::Relaxed) {
            // The response wakes the task.
            polled = Poll::Pending;
        }
        self.read_deadline = polled.is_ready().then(|| Instant::now() + (self.timeout_for)(0));
        polled
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for TimedSocket<T> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(context, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let Poll::Ready(written) =
            Pin::new(&mut self.socket).poll_write_vectored(context, slices)?
        else {
            return self.poll_blocked(context, slices.iter().map(|slice| slice.len()).sum());
        };
        let backlog = self.backlog.filter(|(bytes, _)| *bytes > written);
        self.backlog = backlog.map(|(bytes, deadline)| (bytes - written, deadline));
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if Pin::new(&mut self.socket).poll_flush(context)?.is_pending() {
            return self.poll_blocked(context, 0);
        }
        self.backlog = None;
        Poll::Ready(self.check_deadlines(context))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match Pin::new(&mut self.socket).poll_shutdown(context) {
            Poll::Pending => self.poll_blocked(context, 0),
            outcome @ Poll::Ready(_) => outcome,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use http::Response;
    use tokio::io::{AsyncWriteExt as _, duplex};

    use super::*;

    #[tokio::test]
    async fn sniffing_detects_the_version_without_losing_bytes() {
        let cases: [(&[u8], _, _); 6] = [
            (b"POST / HTTP/1.1", None, true),
            (b"PRIX / HTTP/1.1", None, true),
            (b"PRI * HTTP/2.0", None, false),
            (b"\x16\x03\x01", None, false),
            (b"", Some(Version::HTTP_2), false),
            (b"", Some(Version::HTTP_11), true),
        ];
        for (sent, version, expected) in cases {
            let (mut client, server) = duplex(1);
            let sending = async move { client.write_all(sent).await.unwrap() };
            let receiving = async {
                let (mut socket, is_http1) = detect(server, version).await.unwrap();
                let mut received = Vec::new();
                socket.read_to_end(&mut received).await.unwrap();
                (received, is_http1)
            };
            assert_eq!(tokio::join!(sending, receiving).1, (sent.to_vec(), expected));
        }
    }

    /// The client sends these requests and reads nothing. Only `/large` ever responds.
    async fn times_out(requests: &str) -> bool {
        let (mut client, server) = duplex(1024);
        client.write_all(requests.as_bytes()).await.unwrap();
        let service = service_fn(async |request: Request<hyper::body::Incoming>| {
            if request.uri().path() != "/large" {
                pending::<()>().await;
            }
            Ok::<_, !>(Response::new("x".repeat(1 << 20)))
        });
        let socket = TimedSocket::new(BatchingSocket::new(server), |_| Duration::from_millis(10));
        let serving = Builder::new().writev(true).serve_connection(TokioIo::new(socket), service);
        timeout(Duration::from_millis(200), serving).await.is_ok_and(|outcome| outcome.is_err())
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_connection_times_out() {
        assert!(times_out("GET /large HTTP/1.1\r\n\r\n").await);
        assert!(times_out("GET /watch HTTP/1.1\r\n\r\nGET").await);
        assert!(!times_out("GET /watch HTTP/1.1\r\n\r\n").await);
    }
}
