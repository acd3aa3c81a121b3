//! Connection setup and message size limits.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;
use raft_api::pb::management_rpc_client::ManagementRpcClient;
use raft_rpc::KeepAlive;
use raft_rpc::client::Channel;
#[cfg(feature = "tls")]
use raft_rpc::tls::TlsError;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tonic::codegen::http::uri::Authority;

use crate::{ClientCertificate, Fault, FaultCause, FaultKind};

/// Largest command, in bytes. No server can be configured to accept more.
pub(crate) const COMMAND_BYTES_MAX: usize = raft_api::pb::COMMAND_BYTES_MAX;

/// Largest message, in bytes: a command with its metadata, or the response to a read.
pub const MESSAGE_BYTES_MAX: usize = COMMAND_BYTES_MAX + (64 << 10);

/// The HTTP/2 stream and connection flow-control windows. A large message fits without an extra
/// round trip.
const STREAM_WINDOW: u32 = 4 << 20;
const CONNECTION_WINDOW: u32 = 8 << 20;

/// Largest HTTP/2 frame, in bytes. A message that arrives in a single frame needs no reassembly.
const FRAME_BYTES_MAX: u32 = 1 << 20;

/// Detects a dead peer on an idle connection (power failure, cut cable, stopped process) within
/// twice this interval.
pub(crate) const KEEPALIVE: KeepAlive =
    KeepAlive { interval: Duration::from_secs(1), patience: Duration::from_secs(1) };

/// A TLS handshake may take this many times the connect timeout. The node has accepted the TCP
/// connection, but may be busy with other handshakes, and a new attempt would only add to its load.
#[cfg(feature = "tls")]
const HANDSHAKE_FACTOR: u32 = 8;

/// The generated client of the management service.
pub(crate) type Api = ManagementRpcClient<Channel>;

/// An uninhabited placeholder for `ClientCertificate` when the `tls` feature is disabled.
#[cfg(not(feature = "tls"))]
#[derive(Debug)]
pub enum NoCertificate {}

/// Opens a connection that can carry the calls of any service.
pub async fn channel(
    addr: &str,
    connect_timeout: Duration,
    greeting: &Arc<Greeting>,
    certificate: Option<&ClientCertificate>,
    keepalive: KeepAlive,
) -> Result<Channel, Fault> {
    channel_in_steps(addr, connect_timeout, greeting, certificate, keepalive, &|| ()).await
}

/// Like [`channel`]. Calls `on_step` after each round trip.
pub(crate) fn channel_in_steps<'a>(
    addr: &'a str,
    connect_timeout: Duration,
    greeting: &'a Arc<Greeting>,
    certificate: Option<&'a ClientCertificate>,
    keepalive: KeepAlive,
    on_step: &'a (dyn Fn() + Sync),
) -> BoxFuture<'a, Result<Channel, Fault>> {
    Box::pin(async move {
        let unreachable =
            |error: &dyn std::fmt::Display| Fault::new(FaultKind::Unreachable, error.to_string());
        let authority = Authority::try_from(addr)
            .map_err(|error| unreachable(&format_args!("not an address: {error}")))?;
        let options = raft_rpc::client::Options {
            stream_window: STREAM_WINDOW,
            connection_window: CONNECTION_WINDOW,
            frame_bytes_max: FRAME_BYTES_MAX,
            keepalive,
        };

        #[cfg(not(feature = "tls"))]
        if let Some(certificate) = certificate {
            match *certificate {}
        }
        #[cfg(feature = "tls")]
        if let Some(certificate) = certificate {
            let stream = dial(&authority, connect_timeout).await?;
            on_step();
            let credentials = certificate.credentials();
            // Boxed, because a handshake needs much more memory than any request.
            let connecting = Box::pin(credentials.connect(stream, certificate.name_at(addr)));
            let connecting =
                timeout(connect_timeout.saturating_mul(HANDSHAKE_FACTOR), connecting).await;
            match connecting.map_err(|_elapsed| unreachable(&"the TLS handshake timed out"))? {
                Ok(stream) => {
                    on_step();
                    let channel = Box::pin(Channel::open_tls(stream, authority, options)).await;
                    return channel.map_err(|error| unreachable(&error));
                }
                Err(TlsError::Plain | TlsError::Lost(_)) if certificate.is_optional => (),
                Err(TlsError::Lost(error)) => return Err(unreachable(&error)),
                Err(error) => return Err(Fault::from_tls_error(&error)),
            }
        }

        let stream = dial(&authority, connect_timeout).await?;
        on_step();
        let stream = PlainStream { stream, greeting: Some(Arc::clone(greeting)) };
        timeout(connect_timeout, Channel::open(stream, authority, options))
            .await
            .map_err(|_elapsed| unreachable(&"the HTTP/2 handshake timed out"))?
            .map_err(|error| unreachable(&error))
    })
}

async fn dial(authority: &Authority, connect_timeout: Duration) -> Result<TcpStream, Fault> {
    let Some(port) = authority.port_u16() else {
        return Err(Fault::new(FaultKind::Unreachable, "the address has no port"));
    };
    match raft_rpc::dial::dial(&format!("{}:{port}", authority.host()), connect_timeout).await {
        Ok(stream) => Ok(stream),
        Err(error) if error.is_refused() => Err(Fault::new(FaultKind::ConnectRefused, "")),
        Err(error) => Err(Fault::new(FaultKind::Unreachable, error.to_string())),
    }
}

/// The protocol spoken at an address, sniffed from the first frame.
#[derive(Debug, Default)]
pub struct Greeting(AtomicU8);

/// The values of a [`Greeting`]. Until the first frame arrives, the client assumes HTTP/2.
const HTTP2: u8 = 0;
const NO_HTTP2: u8 = 1;
const TLS: u8 = 2;

impl Greeting {
    /// The fault if the service does not speak HTTP/2.
    pub fn fault(&self) -> Option<Fault> {
        match self.0.load(Ordering::Relaxed) {
            HTTP2 => None,
            TLS => {
                let detail = if cfg!(feature = "tls") {
                    "it requires TLS: specify your certificate with --cert or RAFT_CERT"
                } else {
                    "it requires TLS, but this binary was built without raft-sdk's `tls` feature"
                };
                Some(Fault::new(FaultKind::Rejected, detail).with_cause(FaultCause::Certificate))
            }
            _ => Some(Fault::new(FaultKind::OtherService, "it does not support HTTP/2")),
        }
    }

    fn record_first_frame(&self, frame: [u8; 4]) {
        let protocol = match frame {
            [_, _, _, SETTINGS] => HTTP2,
            [TLS_ALERT, TLS_VERSION, ..] => TLS,
            _ => NO_HTTP2,
        };
        self.0.store(protocol, Ordering::Relaxed);
    }
}

/// A TCP stream that does not offer vectored writes. With vectored writes, h2 flushes every data
/// frame of 256 bytes or more separately. Without them, h2 collects small frames first, and the
/// connection carries up to 1.6 times as many requests.
struct PlainStream {
    stream: TcpStream,
    /// Records the peer's protocol. `None` once its first frame has arrived.
    greeting: Option<Arc<Greeting>>,
}

/// A server's first frame is `SETTINGS` (RFC 9113 §3.4). The fourth byte contains the frame's type.
const SETTINGS: u8 = 4;

/// The first bytes that a TLS server sends to a plaintext client.
const TLS_ALERT: u8 = 0x15;
const TLS_VERSION: u8 = 3;

impl AsyncRead for PlainStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let read = Pin::new(&mut self.stream).poll_read(context, buffer);
        if let Some(frame) = buffer.filled()[before..].first_chunk()
            && let Some(greeting) = self.greeting.take()
        {
            greeting.record_first_frame(*frame);
        }
        read
    }
}

impl AsyncWrite for PlainStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, buffer);
        if matches!(written, Poll::Ready(Err(_))) && self.greeting.is_some() {
            // Hide the write error, so that protocol sniffing still works: the peer may have sent a
            // frame before closing. The next read returns that frame or the end of the stream.
            return Poll::Ready(Ok(buffer.len()));
        }
        written
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }

    // `is_write_vectored` keeps its default, false.
}
