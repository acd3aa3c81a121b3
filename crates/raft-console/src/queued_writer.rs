//! Non-blocking output through a bounded, lossy queue.
//!
//! A write can block on a terminal paused with Ctrl-S, a full pipe, or a hung disk. A blocked
//! process cannot serve clients, take measurements or handle signals. A [`QueuedWriter`] hands
//! messages to a dedicated thread, so that only this thread blocks.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

/// A message queue and its writer thread. When the queue is full, the oldest messages are dropped.
#[derive(Debug)]
pub struct QueuedWriter {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<QueueState>,
    /// Notified when the thread has work to do, and when it has written a message.
    changed: Condvar,
}

#[derive(Debug, Default)]
struct QueueState {
    messages: VecDeque<Box<[u8]>>,
    /// The memory used by `messages`.
    bytes: usize,
    /// Number of dropped messages not yet reported.
    dropped: u64,
    /// Whether the thread is writing a message that it has already dequeued.
    writing: bool,
    /// Whether the queue is closed.
    closed: bool,
}

/// The queue's memory budget, enough for about ten thousand lines. A single message may exceed it.
const BYTES_MAX: usize = 4 << 20;

/// Per-message memory overhead.
const OVERHEAD: usize = 32;

impl QueuedWriter {
    /// Starts the thread. Each message reaches the sink whole. If messages were dropped, the thread
    /// calls `report` with the count before writing the next one.
    pub fn start(
        sink: impl Write + Send + 'static,
        report: impl FnMut(u64) + Send + 'static,
    ) -> io::Result<Self> {
        let shared = Arc::new(Shared::default());
        let writing = Arc::clone(&shared);
        let thread = thread::Builder::new().name("output".to_owned());
        thread.spawn(move || writing.write_to(sink, report))?;
        Ok(Self { shared })
    }

    /// Queues a message without blocking.
    pub fn push(&self, text: &[u8]) {
        let mut state = self.shared.lock();
        state.bytes += text.len() + OVERHEAD;
        state.messages.push_back(text.into());
        // The latest messages are the most useful.
        while state.bytes > BYTES_MAX && state.messages.len() > 1 {
            state.take_oldest();
            state.dropped += 1;
        }
        drop(state);
        self.shared.changed.notify_all();
    }

    /// Whether everything has been written.
    pub fn is_idle(&self) -> bool {
        !self.shared.lock().is_busy()
    }

    /// Waits up to `timeout` for the queue to drain. Returns whether everything has been written.
    pub fn flush(&self, timeout: Duration) -> bool {
        let busy = |state: &mut QueueState| state.is_busy();
        let waited = self.shared.changed.wait_timeout_while(self.shared.lock(), timeout, busy);
        let (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
        !state.is_busy()
    }
}

/// The thread drains the queue and exits.
impl Drop for QueuedWriter {
    fn drop(&mut self) {
        self.shared.lock().closed = true;
        self.shared.changed.notify_all();
    }
}

impl QueueState {
    fn is_busy(&self) -> bool {
        self.writing || !self.messages.is_empty()
    }

    fn take_oldest(&mut self) -> Option<Box<[u8]>> {
        let text = self.messages.pop_front()?;
        self.bytes -= text.len() + OVERHEAD;
        Some(text)
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write_to(&self, mut sink: impl Write, mut report: impl FnMut(u64)) {
        loop {
            let idle = |state: &mut QueueState| state.messages.is_empty() && !state.closed;
            let state = self.changed.wait_while(self.lock(), idle);
            let mut state = state.unwrap_or_else(PoisonError::into_inner);
            let Some(text) = state.take_oldest() else { return };
            let dropped = std::mem::take(&mut state.dropped);
            state.writing = true;
            drop(state);
            if dropped > 0 {
                report(dropped);
            }
            // On error, the message is lost. A sink that can report errors does so itself.
            drop(sink.write_all(&text).and_then(|()| sink.flush()));
            self.lock().writing = false;
            self.changed.notify_all();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::{Receiver, SyncSender, channel, sync_channel};

    use super::*;

    /// A reader that only accepts a message on demand.
    struct Reader(SyncSender<Vec<u8>>);

    impl Write for Reader {
        fn write(&mut self, text: &[u8]) -> io::Result<usize> {
            self.0.send(text.to_vec()).map_err(io::Error::other)?;
            Ok(text.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn writer() -> (QueuedWriter, Receiver<Vec<u8>>, Receiver<u64>) {
        let (end, messages) = sync_channel(0);
        let (report, reports) = channel();
        let writer = QueuedWriter::start(Reader(end), move |dropped| report.send(dropped).unwrap());
        (writer.unwrap(), messages, reports)
    }

    /// While the reader is stalled, memory stays bounded and no caller blocks. When it resumes, it
    /// receives the latest messages, and the drop count is reported.
    #[test]
    fn stalled_reader_does_not_block_the_writer() {
        let (writer, messages, reports) = writer();
        let line = |number: usize| format!("{number:01000}\n").into_bytes();
        let count = 3 * BYTES_MAX / 1000;
        writer.push(&line(0));
        while !writer.shared.lock().writing {
            thread::yield_now();
        }
        (1..count).for_each(|number| writer.push(&line(number)));
        assert!(!writer.is_idle() && !writer.flush(Duration::from_millis(1)));
        let state = writer.shared.lock();
        assert!(state.bytes <= BYTES_MAX, "{}", state.bytes);
        let waiting = state.messages.len();
        let dropped = usize::try_from(state.dropped).unwrap();
        drop(state);
        // The thread holds one more message, which it has already dequeued.
        assert_eq!(1 + waiting + dropped, count);
        let read: Vec<_> = messages.iter().take(1 + waiting).collect();
        assert_eq!((&read[0], read.last()), (&line(0), Some(&line(count - 1))));
        assert_eq!(reports.try_iter().collect::<Vec<_>>(), [u64::try_from(dropped).unwrap()]);
        assert!(writer.flush(Duration::from_hours(1)) && writer.is_idle());
        assert_eq!(writer.shared.lock().bytes, 0);
    }

    /// A slow reader receives everything, even a message larger than the queue.
    #[test]
    fn active_reader_gets_all_lines() {
        let (writer, messages, reports) = writer();
        let long = vec![b'x'; 2 * BYTES_MAX];
        writer.push(&long);
        assert_eq!(messages.recv().unwrap(), long);
        for number in 0..100_u8 {
            writer.push(&[number]);
        }
        let reader = thread::spawn(move || messages.iter().flatten().collect::<Vec<u8>>());
        assert!(writer.flush(Duration::from_mins(1)));
        writer.push(b"last");
        drop(writer);
        assert!(reader.join().unwrap().ends_with(&[98, 99, b'l', b'a', b's', b't']));
        assert_eq!(reports.iter().count(), 0);
    }
}
