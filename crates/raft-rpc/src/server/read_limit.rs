//! Cooperative scheduling: limits how much a connection may read per turn (one iteration of its
//! event loop).
//!
//! All connections may share one thread. h2 reads a socket until it is empty, so a connection that
//! always has unread data would starve the others.

use std::io;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::frame_filter::{FRAME_HEADER_BYTES, FrameFilter};

/// A socket that limits the bytes read per turn.
#[derive(Debug)]
pub(super) struct MeteredSocket<T> {
    socket: FrameFilter<T>,
    read_limit: ReadLimit,
}

/// How much may still be read in this turn.
#[derive(Clone, Debug, Default)]
pub(super) struct ReadLimit(Arc<TurnState>);

#[derive(Debug, Default)]
struct TurnState {
    remaining_bytes: AtomicUsize,
    /// Whether a read has returned `Pending`, and thereby registered the waker. h2 would otherwise
    /// poll the socket again for each call that it accepts.
    is_drained: AtomicBool,
}

/// The approximate number of bytes per turn.
const BYTES_PER_TURN: usize = 128 << 10;

/// Each frame is charged this many extra bytes to reflect its processing cost. This keeps a turn to
/// a few milliseconds even if the client sends only tiny frames.
const FRAME_COST: usize = 40;

/// One read goes at most this far beyond the current frame, however large h2's buffer has grown.
const READ_BYTES_MAX: usize = 64 << 10;

/// An upper bound on the frames with a gRPC message that a turn can read.
pub(super) const FRAMES_PER_TURN_MAX: usize = BYTES_PER_TURN / FRAME_COST
    + READ_BYTES_MAX / (FRAME_HEADER_BYTES + crate::frame::PREFIX_BYTES);

impl<T> MeteredSocket<T> {
    pub(super) fn new(socket: FrameFilter<T>, read_limit: ReadLimit) -> Self {
        Self { socket, read_limit }
    }
}

impl ReadLimit {
    /// Starts a new turn.
    pub(super) fn reset(&self) {
        self.0.remaining_bytes.store(BYTES_PER_TURN, Ordering::Relaxed);
        self.0.is_drained.store(false, Ordering::Relaxed);
    }

    /// Whether the budget is exhausted. If so, there may be more data to read, and the task must
    /// wake itself.
    pub(super) fn is_exhausted(&self) -> bool {
        self.0.remaining_bytes.load(Ordering::Relaxed) == 0
    }
}

/// Reschedules this task to run after the other tasks, and after the runtime has polled for I/O.
pub(super) fn yield_task(context: &mut Context<'_>) {
    let pending = pin!(tokio::task::yield_now()).poll(context);
    debug_assert!(pending.is_pending(), "the first poll yields");
}

impl<T: AsyncRead + Unpin> AsyncRead for MeteredSocket<T> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.read_limit.is_exhausted() || self.read_limit.0.is_drained.load(Ordering::Relaxed) {
            return Poll::Pending;
        }
        let before = buffer.filled().len();
        let bytes_max = self.socket.rest_of_frame() + READ_BYTES_MAX;
        let polled = if buffer.remaining() <= bytes_max {
            Pin::new(&mut self.socket).poll_read(context, buffer)
        } else {
            let mut part = ReadBuf::new(buffer.initialize_unfilled_to(bytes_max));
            let polled = Pin::new(&mut self.socket).poll_read(context, &mut part);
            let count = part.filled().len();
            buffer.advance(count);
            polled
        };
        let read = buffer.filled().len() - before + FRAME_COST * self.socket.take_frame_count();
        let TurnState { remaining_bytes, is_drained } = &*self.read_limit.0;
        let remaining = remaining_bytes.load(Ordering::Relaxed);
        remaining_bytes.store(remaining.saturating_sub(read), Ordering::Relaxed);
        is_drained.store(polled.is_pending(), Ordering::Relaxed);
        polled
    }
}

impl<T: AsyncWrite + Unpin> AsyncWrite for MeteredSocket<T> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(self.socket.socket()).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(self.socket.socket()).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(self.socket.socket()).poll_shutdown(context)
    }

    // `is_write_vectored` keeps its default, false: with vectored writes, h2 sends larger frames
    // one by one.
}
