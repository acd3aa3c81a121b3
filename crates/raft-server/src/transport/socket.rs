//! The connections below the gRPC layer.

use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use hyper::Version;
use raft_rpc::server::ConnectionThread;
use raft_rpc::tls::TlsStream;
use rustix::io::Errno;
use rustix::net::sockopt;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::Notify;
use tokio::time::{Timeout, timeout};
use tokio_util::either::Either;
use tokio_util::sync::WaitForCancellationFutureOwned;

use super::connection_limit::ConnectionSlot;
use super::security::Remote;

/// A connection with vectored writes disabled.
///
/// With vectored writes, h2 would make a separate system call for every frame of 256 bytes or more.
/// Without them, it coalesces frames in a buffer, which makes small requests up to 1.6 times
/// cheaper.
#[derive(Debug)]
pub(crate) struct Socket {
    stream: Stream,
    remote: Remote,
    /// Set until the other end has sent HTTP/2's connection preface, or as many bytes of HTTP/1.
    preface: Option<Preface>,
    /// Counts the connection towards the connection limit.
    slot: Option<ConnectionSlot>,
    traffic: Option<Arc<Traffic>>,
    thread: Option<ConnectionThread>,
}

/// Byte counters for a group of connections, excluding TLS overhead.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) received: AtomicU64,
    pub(crate) sent: AtomicU64,
}

/// Signals that a connection is receiving bulk data. It works below TLS and HTTP/2, which hold back
/// data until a record or a frame is complete.
#[derive(Clone, Debug, Default)]
pub(crate) struct BulkReads(Arc<Notify>);

/// The minimum size of a bulk read. A full TCP segment is larger, and a keepalive ping is smaller.
const BULK_READ_BYTES_MIN: usize = 512;

impl BulkReads {
    fn record(&self, bytes: usize) {
        if BULK_READ_BYTES_MIN <= bytes {
            self.0.notify_waiters();
        }
    }

    /// Waits for the next bulk read.
    pub(crate) async fn next(&self) {
        self.0.notified().await;
    }
}

/// A plaintext or TLS stream.
type Stream = Either<TcpStream, Box<TlsStream<MovableStream>>>;

/// The outstanding bytes of the HTTP/2 connection preface.
#[derive(Debug)]
struct Preface {
    missing: usize,
    /// Completes on timeout or eviction.
    expiry: Pin<Box<Timeout<WaitForCancellationFutureOwned>>>,
}

/// The length of HTTP/2's connection preface.
const PREFACE: usize = 24;

/// The timeout for the preface.
const PREFACE_TIMEOUT: Duration = Duration::from_secs(10);

/// The TCP keepalive interval and probe count.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);
const PROBES_MAX: u32 = 3;

/// Enables TCP keepalive to detect dead clients, because HTTP/1 has no pings.
pub(super) fn enable_keepalive(stream: &TcpStream) -> io::Result<()> {
    ignore_unsupported(sockopt::set_tcp_keepidle(stream, PROBE_INTERVAL))?;
    ignore_unsupported(sockopt::set_tcp_keepintvl(stream, PROBE_INTERVAL))?;
    ignore_unsupported(sockopt::set_tcp_keepcnt(stream, PROBES_MAX))?;
    Ok(sockopt::set_socket_keepalive(stream, true)?)
}

/// Ignores the error from setting a TCP option on a Unix socket.
fn ignore_unsupported(set: Result<(), Errno>) -> io::Result<()> {
    if set == Err(Errno::OPNOTSUPP) { Ok(()) } else { Ok(set?) }
}

impl Socket {
    /// Creates a socket without TLS.
    pub(crate) fn new(stream: TcpStream) -> io::Result<Self> {
        // Disable Nagle's algorithm, because the caller is waiting for a response.
        ignore_unsupported(sockopt::set_tcp_nodelay(&stream, true))?;
        Ok(Self::from_stream(Either::Left(stream)))
    }

    /// Prepares a stream for a TLS connection.
    pub(crate) fn prepared(stream: TcpStream) -> io::Result<MovableStream> {
        ignore_unsupported(sockopt::set_tcp_nodelay(&stream, true))?;
        Ok(MovableStream { stream: Some(stream), bulk_reads: BulkReads::default() })
    }

    /// Creates a socket from a TLS connection.
    pub(crate) fn secured(stream: TlsStream<MovableStream>) -> Self {
        Self::from_stream(Either::Right(Box::new(stream)))
    }

    fn from_stream(stream: Stream) -> Self {
        Self {
            stream,
            remote: Remote::default(),
            preface: None,
            slot: None,
            traffic: None,
            thread: None,
        }
    }

    /// Records the socket's traffic in these counters.
    pub(crate) fn counted(self, traffic: &Arc<Traffic>) -> Self {
        Self { traffic: Some(Arc::clone(traffic)), ..self }
    }

    /// Finishes setting up an inbound socket.
    pub(crate) fn accepted(
        self,
        mut remote: Remote,
        slot: ConnectionSlot,
        thread: Option<ConnectionThread>,
    ) -> Self {
        if let Either::Right(stream) = &self.stream {
            remote.bulk_reads = stream.get_ref().bulk_reads.clone();
        }
        let expiry = Box::pin(timeout(PREFACE_TIMEOUT, slot.evicted()));
        let preface = Some(Preface { missing: PREFACE, expiry });
        let counted = self.counted(&slot.limit().traffic);
        Self { remote, preface, slot: Some(slot), thread, ..counted }
    }

    /// The thread to which the socket belongs, if that is not the thread that accepted it.
    pub(crate) fn thread(&self) -> Option<ConnectionThread> {
        self.thread.clone()
    }

    /// The remote end of an inbound connection.
    pub(crate) fn remote(&self) -> &Remote {
        &self.remote
    }

    /// The HTTP version, if negotiated through ALPN.
    pub(crate) fn http_version(&self) -> Option<Version> {
        let Either::Right(stream) = &self.stream else { return None };
        stream.alpn().map(|name| if name == b"h2" { Version::HTTP_2 } else { Version::HTTP_11 })
    }

    /// Makes closing the socket reset the connection, which discards all undelivered data.
    pub(crate) fn reset_on_close(&self) -> io::Result<()> {
        match &self.stream {
            Either::Left(stream) => stream.set_zero_linger(),
            Either::Right(stream) => {
                stream.get_ref().stream.as_ref().expect(MOVING).set_zero_linger()
            }
        }
    }

    /// The remote address.
    pub(crate) fn peer_addr(&self) -> io::Result<SocketAddr> {
        match &self.stream {
            Either::Left(stream) => stream.peer_addr(),
            Either::Right(stream) => stream.get_ref().peer_addr(),
        }
    }
}

impl Socket {
    /// The counters of this connection, and of its group.
    fn counters(&self) -> impl Iterator<Item = &Arc<Traffic>> {
        self.traffic.iter().chain([&self.remote.traffic])
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let polled = Pin::new(&mut self.stream).poll_read(context, buffer);
        let count = buffer.filled().len() - before;
        if matches!(self.stream, Either::Left(_)) {
            self.remote.bulk_reads.record(count);
        }
        for traffic in self.counters().filter(|_| count > 0) {
            traffic.received.fetch_add(count as u64, Ordering::Relaxed);
        }
        let Self { preface: Some(preface), slot: Some(slot), .. } = &mut *self else {
            return polled;
        };
        preface.missing = preface.missing.saturating_sub(count);
        if preface.missing == 0 {
            slot.mark_active();
            self.preface = None;
        } else if polled.is_pending() && preface.expiry.as_mut().poll(context).is_ready() {
            slot.limit().count_silent();
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        polled
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.stream).poll_write(context, bytes);
        if let Poll::Ready(Ok(count)) = &polled {
            for traffic in self.counters() {
                traffic.sent.fetch_add(*count as u64, Ordering::Relaxed);
            }
        }
        polled
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }

    // `is_write_vectored` keeps its default, false.
}

/// A TCP stream that can move to another runtime.
#[derive(Debug)]
pub(crate) struct MovableStream {
    stream: Option<TcpStream>,
    bulk_reads: BulkReads,
}

const MOVING: &str = "the stream is not used while detached";

impl MovableStream {
    /// Deregisters the stream from the current runtime.
    pub(crate) fn detach(&mut self) -> io::Result<std::net::TcpStream> {
        self.stream.take().expect(MOVING).into_std()
    }

    /// Registers the stream with the current runtime.
    pub(crate) fn attach(&mut self, stream: std::net::TcpStream) -> io::Result<()> {
        self.stream = Some(TcpStream::from_std(stream)?);
        Ok(())
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.stream.as_ref().expect(MOVING).peer_addr()
    }

    fn stream(&mut self) -> Pin<&mut TcpStream> {
        Pin::new(self.stream.as_mut().expect(MOVING))
    }
}

impl AsyncRead for MovableStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let polled = self.stream().poll_read(context, buffer);
        self.bulk_reads.record(buffer.filled().len() - before);
        polled
    }
}

impl AsyncWrite for MovableStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.stream().poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream().poll_shutdown(context)
    }
}
