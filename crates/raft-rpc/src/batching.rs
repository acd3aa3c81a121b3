//! Write coalescing: everything that a connection writes in one turn (one iteration of its event
//! loop) is sent with a single system call.
//!
//! h2 writes the header and the data of each frame of 1 KiB or more separately, and flushes after
//! it. Each write costs a system call, a TCP segment, and often a wake-up of the receiver.

use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::keepalive::Progress;

/// A socket that coalesces small writes. h2 owns one clone, and the task that polls h2 owns
/// another.
#[derive(Debug)]
pub(crate) struct BatchingSocket<T>(Arc<Mutex<WriteBatch<T>>>);

#[derive(Debug)]
struct WriteBatch<T> {
    socket: T,
    /// At most [`BATCH_BYTES_MAX`] bytes. When the buffer is full, writes wait for the socket.
    unsent: BytesMut,
    /// Whether flushes are deferred until the end of the turn.
    is_in_turn: bool,
    /// Whether the unsent bytes are held until the next turn.
    is_held: bool,
    /// An error from the flush at the end of the last turn. The next flush returns it.
    error: Option<io::Error>,
    progress: Progress,
    /// Whether the last write would have blocked.
    is_full: bool,
}

const BATCH_BYTES_MAX: usize = 64 << 10;

/// Longer writes go directly to the socket, because a copy would cost more than it saves.
const COPY_BYTES_MAX: usize = 32 << 10;

impl<T> Clone for BatchingSocket<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

impl<T> BatchingSocket<T> {
    pub(crate) fn new(socket: T) -> Self {
        let batch = WriteBatch {
            socket,
            unsent: BytesMut::new(),
            is_in_turn: false,
            is_held: false,
            error: None,
            progress: Progress::default(),
            is_full: false,
        };
        Self(Arc::new(Mutex::new(batch)))
    }

    /// Returns the flag that this socket sets whenever the other end sends or reads data.
    pub(crate) fn progress(&self) -> Progress {
        self.batch().progress.clone()
    }

    /// Holds this turn's writes until the next turn if `should_hold` returns `true`.
    pub(crate) fn hold_unsent_if(&self, should_hold: impl FnOnce(&[u8]) -> bool) {
        let mut batch = self.batch();
        batch.is_held = should_hold(&batch.unsent);
    }

    fn batch(&self) -> MutexGuard<'_, WriteBatch<T>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<T: AsyncWrite + Unpin> BatchingSocket<T> {
    /// Runs `work`, and then sends its writes. If the socket is full, it wakes the task later, and
    /// the next turn sends the rest.
    pub(crate) fn turn<R>(
        &self,
        context: &mut Context<'_>,
        work: impl FnOnce(&mut Context<'_>) -> R,
    ) -> R {
        self.batch().is_in_turn = true;
        let result = work(context);
        let mut batch = self.batch();
        batch.is_in_turn = false;
        if batch.error.is_none()
            && let Poll::Ready(Err(error)) = batch.poll_flush(context)
        {
            batch.error = Some(error);
            context.waker().wake_by_ref();
        }
        result
    }
}

impl<T: AsyncWrite + Unpin> WriteBatch<T> {
    fn poll_send(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        while !self.unsent.is_empty() {
            let written = Pin::new(&mut self.socket).poll_write(context, &self.unsent);
            self.record_write(written.is_pending());
            match ready!(written)? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => self.unsent.advance(written),
            }
        }
        Poll::Ready(Ok(()))
    }

    /// Records keepalive progress if a write succeeds after the socket was full. Other writes prove
    /// nothing: the send buffer accepts data even on a dead connection, but only the peer can drain
    /// it.
    fn record_write(&mut self, is_full: bool) {
        let was_full = std::mem::replace(&mut self.is_full, is_full);
        if was_full && !is_full {
            self.progress.record();
        }
    }

    fn poll_flush(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !std::mem::take(&mut self.is_held) {
            ready!(self.poll_send(context))?;
        }
        Pin::new(&mut self.socket).poll_flush(context)
    }
}

impl<T: AsyncRead + Unpin> AsyncRead for BatchingSocket<T> {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let mut batch = self.batch();
        let before = buffer.filled().len();
        let read = Pin::new(&mut batch.socket).poll_read(context, buffer);
        if before < buffer.filled().len() {
            batch.progress.record();
        }
        read
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for BatchingSocket<T> {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let mut batch = self.batch();
        let is_large = bytes.len() > COPY_BYTES_MAX;
        if is_large || batch.unsent.len() + bytes.len() > BATCH_BYTES_MAX {
            ready!(batch.poll_send(context))?;
        }
        if is_large {
            let written = Pin::new(&mut batch.socket).poll_write(context, bytes);
            batch.record_write(written.is_pending());
            return written;
        }
        batch.unsent.extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut batch = self.batch();
        match batch.error.take() {
            Some(error) => Poll::Ready(Err(error)),
            None if batch.is_in_turn => Poll::Ready(Ok(())),
            None => batch.poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut batch = self.batch();
        ready!(batch.poll_flush(context))?;
        Pin::new(&mut batch.socket).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::pin::pin;

    use futures_util::FutureExt as _;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream, duplex};

    use super::*;

    async fn in_turns<R>(socket: BatchingSocket<DuplexStream>, work: impl Future<Output = R>) -> R {
        let mut work = pin!(work);
        poll_fn(|context| socket.turn(context, |context| work.as_mut().poll(context))).await
    }

    #[tokio::test]
    async fn writes_are_flushed_at_the_end_of_the_turn() {
        let (near, mut far) = duplex(100);
        let mut socket = BatchingSocket::new(near);
        in_turns(socket.clone(), async {
            for _ in 0..3 {
                socket.write_all(b"ab").await.unwrap();
                socket.flush().await.unwrap();
            }
            assert!(far.read(&mut [0; 100]).now_or_never().is_none());
        })
        .await;
        assert_eq!(far.read(&mut [0; 100]).await.unwrap(), 6);
    }

    #[tokio::test]
    async fn slow_reader_receives_all_bytes_in_order() {
        let lengths =
            [1, COPY_BYTES_MAX, COPY_BYTES_MAX, 9, COPY_BYTES_MAX + 1, 3 * BATCH_BYTES_MAX, 5000];
        let chunks: Vec<Vec<u8>> =
            (0..).zip(lengths).map(|(byte, length)| vec![byte; length]).collect();
        let (near, mut far) = duplex(1000);
        let mut socket = BatchingSocket::new(near);
        let writing = in_turns(socket.clone(), async {
            for chunk in &chunks {
                socket.write_all(chunk).await.unwrap();
                socket.flush().await.unwrap();
                assert!(socket.batch().unsent.len() <= BATCH_BYTES_MAX);
            }
            socket.shutdown().await.unwrap();
        });
        let mut received = Vec::new();
        tokio::join!(writing, far.read_to_end(&mut received)).1.unwrap();
        assert!(received == chunks.concat());
    }

    #[tokio::test]
    async fn only_the_other_end_causes_progress() {
        let (near, mut far) = duplex(2);
        let mut socket = BatchingSocket::new(near);
        let progress = socket.progress();
        socket.write_all(b"abc").await.unwrap();
        for _ in 0..2 {
            assert!(socket.flush().now_or_never().is_none());
            assert!(socket.read_u8().now_or_never().is_none());
        }
        assert!(!progress.take());
        far.read_u8().await.unwrap();
        socket.flush().await.unwrap();
        assert!(progress.take() && !progress.take());
        far.write_u8(1).await.unwrap();
        socket.read_u8().await.unwrap();
        assert!(progress.take());
    }

    #[tokio::test]
    async fn an_error_at_the_end_of_a_turn_is_returned_in_the_next() {
        let mut socket = BatchingSocket::new(duplex(100).0);
        in_turns(socket.clone(), socket.write_all(b"ab")).await.unwrap();
        let error = in_turns(socket.clone(), socket.flush()).await.unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::BrokenPipe);
    }
}
