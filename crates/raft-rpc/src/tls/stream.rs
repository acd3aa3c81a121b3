//! An established TLS connection, and the peer's identity.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::dns_names;
use crate::read_ahead::ReadAhead;

/// A TLS connection. It does not support vectored writes, because h2 only coalesces small frames
/// without them.
#[derive(Debug)]
pub struct TlsStream<T>(pub(super) tokio_rustls::TlsStream<ReadAhead<T>>);

impl<T> TlsStream<T> {
    fn tls_state(&self) -> &rustls::CommonState {
        let (_socket, state) = self.0.get_ref();
        state
    }

    /// The DNS names in the peer's certificate.
    pub fn remote_names(&self) -> Vec<String> {
        let certificates = self.tls_state().peer_certificates().unwrap_or_default();
        certificates.first().and_then(|leaf| dns_names(leaf).ok()).unwrap_or_default()
    }

    /// The peer's DER-encoded certificate, if it sent one.
    pub fn remote_certificate(&self) -> Option<&[u8]> {
        self.tls_state().peer_certificates()?.first().map(AsRef::as_ref)
    }

    /// The peer's DER-encoded certificate, and then the others that it sent.
    pub fn remote_chain(&self) -> impl Iterator<Item = &[u8]> {
        self.tls_state().peer_certificates().unwrap_or_default().iter().map(AsRef::as_ref)
    }

    /// The protocol negotiated by ALPN, such as `h2`. `None` if the client offered none.
    pub fn alpn(&self) -> Option<&[u8]> {
        self.tls_state().alpn_protocol()
    }

    /// The underlying stream.
    pub fn get_ref(&self) -> &T {
        let (socket, _state) = self.0.get_ref();
        &socket.stream
    }

    /// The underlying stream.
    pub fn get_mut(&mut self) -> &mut T {
        match &mut self.0 {
            tokio_rustls::TlsStream::Client(stream) => &mut stream.get_mut().0.stream,
            tokio_rustls::TlsStream::Server(stream) => &mut stream.get_mut().0.stream,
        }
    }
}

impl<T: AsyncRead + AsyncWrite + Unpin> AsyncRead for TlsStream<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl<T: AsyncRead + AsyncWrite + Unpin> AsyncWrite for TlsStream<T> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }

    // `is_write_vectored` keeps its default, false.
}
