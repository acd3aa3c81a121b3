//! Read-ahead buffering, because rustls reads only 4 KiB at a time, and h2 about one frame.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_util::io::poll_read_buf;

/// A stream that reads ahead under load, and holds no buffer otherwise.
#[derive(Debug)]
pub(crate) struct ReadAhead<T> {
    pub(crate) stream: T,
    /// Buffered data that has not been consumed.
    ahead: BytesMut,
    /// Whether the last read filled its buffer, so that there is probably more data.
    more: bool,
}

/// The size of a chunk.
const CHUNK: usize = 64 << 10;

impl<T> ReadAhead<T> {
    pub(crate) fn new(stream: T) -> Self {
        Self::after(BytesMut::new(), stream)
    }

    /// Continues a stream from which `ahead` has been read.
    pub(crate) fn after(ahead: BytesMut, stream: T) -> Self {
        Self { stream, ahead, more: false }
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for ReadAhead<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { stream, ahead, more } = &mut *self;
        if ahead.is_empty() {
            if !*more || buffer.remaining() >= CHUNK {
                let read = Pin::new(stream).poll_read(context, buffer);
                *more = read.is_ready() && buffer.remaining() == 0;
                if !*more {
                    *ahead = BytesMut::new();
                }
                return read;
            }
            ahead.reserve(CHUNK);
            let read = poll_read_buf(Pin::new(stream), context, ahead);
            *more = matches!(read, Poll::Ready(Ok(CHUNK..)));
            if !matches!(read, Poll::Ready(Ok(1..))) {
                *ahead = BytesMut::new();
            }
            ready!(read)?;
        }
        let length = ahead.len().min(buffer.remaining());
        buffer.put_slice(&ahead[..length]);
        ahead.advance(length);
        if ahead.is_empty() && !*more {
            *ahead = BytesMut::new();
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
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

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
