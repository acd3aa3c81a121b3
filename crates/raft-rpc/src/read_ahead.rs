//! Read-ahead buffering, because rustls reads only 4 KiB at a time, and h2 about one frame.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, ReadBuf};
use tokio_util::io::poll_read_buf;

/// A stream that reads ahead under load, and holds no buffer otherwise.
#[derive(Debug)]
pub(crate) struct ReadAhead<T> {
    pub(crate) stream: T,
    /// Buffered data that has not been consumed.
    buffered: BytesMut,
    /// Whether the last read filled its buffer, so that there is probably more data.
    has_more: bool,
    /// The first byte of the next write, if it was sent in advance.
    sent_ahead: Option<u8>,
}

/// How many bytes to read ahead.
const CHUNK_BYTES: usize = 64 << 10;

impl<T> ReadAhead<T> {
    pub(crate) fn new(stream: T) -> Self {
        Self::with_buffered(BytesMut::new(), stream)
    }

    /// Wraps a stream, replaying the `buffered` bytes that were already read from it.
    pub(crate) fn with_buffered(buffered: BytesMut, stream: T) -> Self {
        Self { stream, buffered, has_more: false, sent_ahead: None }
    }

    /// Puts back the bytes that were read last.
    pub(crate) fn unread(&mut self, mut bytes: BytesMut) {
        bytes.extend_from_slice(&self.buffered);
        self.buffered = bytes;
    }
}

impl<T: AsyncWrite + Unpin> ReadAhead<T> {
    /// Sends the first byte of the next write in advance.
    pub(crate) async fn send_ahead(&mut self, byte: u8) -> io::Result<()> {
        self.stream.write_u8(byte).await?;
        self.sent_ahead = Some(byte);
        self.stream.flush().await
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for ReadAhead<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { stream, buffered, has_more, .. } = &mut *self;
        if buffered.is_empty() {
            if !*has_more || buffer.remaining() >= CHUNK_BYTES {
                let read = Pin::new(stream).poll_read(context, buffer);
                *has_more = read.is_ready() && buffer.remaining() == 0;
                if !*has_more {
                    *buffered = BytesMut::new();
                }
                return read;
            }
            buffered.reserve(CHUNK_BYTES);
            let read = poll_read_buf(Pin::new(stream), context, buffered);
            *has_more = matches!(read, Poll::Ready(Ok(CHUNK_BYTES..)));
            if !matches!(read, Poll::Ready(Ok(1..))) {
                *buffered = BytesMut::new();
            }
            ready!(read)?;
        }
        let length = buffered.len().min(buffer.remaining());
        buffer.put_slice(&buffered[..length]);
        buffered.advance(length);
        if buffered.is_empty() && !*has_more {
            *buffered = BytesMut::new();
        }
        Poll::Ready(Ok(()))
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for ReadAhead<T> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if let Some(sent) = self.sent_ahead.take_if(|_| !bytes.is_empty()) {
            assert_eq!(bytes[0], sent, "the write starts with the byte that was sent in advance");
            return Poll::Ready(Ok(1));
        }
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, duplex};

    use super::*;

    /// All bytes arrive in order, regardless of read and write sizes.
    #[tokio::test]
    async fn read_ahead_keeps_all_bytes_in_order() {
        let sent: Vec<u8> = (0..400_000_u32).map(|number| (number % 251) as u8).collect();
        let (mut near, far) = duplex(200_000);
        let writing = async {
            for chunk in sent.chunks(70_001) {
                near.write_all(chunk).await.unwrap();
                tokio::task::yield_now().await;
            }
            drop(near);
        };
        let reading = async {
            let mut stream = ReadAhead::new(far);
            let mut received = Vec::new();
            let mut buffer = [0; 4096];
            loop {
                match stream.read(&mut buffer).await.unwrap() {
                    0 => return received,
                    length => received.extend_from_slice(&buffer[..length]),
                }
            }
        };
        let ((), received) = tokio::join!(writing, reading);
        assert!(received == sent);
    }
}
