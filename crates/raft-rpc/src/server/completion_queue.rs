//! A completion queue, which returns call results to the connection that received the calls.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use futures_util::task::AtomicWaker;

/// A connection's results that are waiting to be sent. Results that arrive together wake the
/// connection only once.
#[derive(Debug)]
pub(crate) struct CompletionQueue<E> {
    results: Mutex<Vec<(usize, Option<E>)>>,
    waker: AtomicWaker,
    /// Whether the connection has closed.
    closed: AtomicBool,
    /// Whether the connection must close once its calls complete.
    draining: AtomicBool,
    /// Whether the connection is about to close, even if calls are waiting.
    aborting: AtomicBool,
    /// Whether the connection must check that its client is alive.
    needs_ping: AtomicBool,
    /// The slots of pending calls that the client has cancelled.
    cancelled: Mutex<BTreeSet<usize>>,
    /// Whether `cancelled` contains any slots.
    any_cancelled: AtomicBool,
}

/// Reports the result of one call. Dropping it without a result reports the outcome as unknown.
#[derive(Debug)]
pub struct Responder<E> {
    queue: Option<Arc<CompletionQueue<E>>>,
    slot: usize,
    /// The caller's deadline.
    deadline: Option<Instant>,
}

impl<E> Default for CompletionQueue<E> {
    fn default() -> Self {
        Self {
            results: Mutex::default(),
            waker: AtomicWaker::new(),
            closed: AtomicBool::new(false),
            draining: AtomicBool::new(false),
            aborting: AtomicBool::new(false),
            needs_ping: AtomicBool::new(false),
            cancelled: Mutex::default(),
            any_cancelled: AtomicBool::new(false),
        }
    }
}

impl<E> CompletionQueue<E> {
    /// Creates the responder for a call. `slot` is the call's index in the connection's slab, and
    /// stays in use until the responder has reported.
    pub(super) fn responder(
        self: &Arc<Self>,
        slot: usize,
        deadline: Option<Instant>,
    ) -> Responder<E> {
        Responder { queue: Some(Arc::clone(self)), slot, deadline }
    }

    /// Marks the call in this slot as cancelled by the client.
    pub(super) fn cancel(&self, slot: usize) {
        self.cancelled().insert(slot);
        self.any_cancelled.store(true, Ordering::Release);
    }

    /// Frees a completed call's slot, so that the next call in it does not appear cancelled.
    pub(super) fn free(&self, slot: usize) {
        if self.any_cancelled.load(Ordering::Acquire) {
            let mut cancelled = self.cancelled();
            cancelled.remove(&slot);
            self.any_cancelled.store(!cancelled.is_empty(), Ordering::Release);
        }
    }

    fn is_cancelled(&self, slot: usize) -> bool {
        self.any_cancelled.load(Ordering::Acquire) && self.cancelled().contains(&slot)
    }

    fn cancelled(&self) -> MutexGuard<'_, BTreeSet<usize>> {
        self.cancelled.lock().expect("the lock is never poisoned")
    }

    /// Registers the task to wake when a result arrives.
    pub(super) fn register(&self, waker: &std::task::Waker) {
        self.waker.register(waker);
    }

    /// Moves the collected results to the end of a list.
    pub(super) fn take(&self, into: &mut Vec<(usize, Option<E>)>) {
        into.append(&mut self.lock());
    }

    /// Requests a graceful shutdown of the connection.
    pub(super) fn start_draining(&self) {
        self.draining.store(true, Ordering::Release);
        self.waker.wake();
    }

    pub(super) fn is_draining(&self) -> bool {
        self.draining.load(Ordering::Acquire)
    }

    /// Makes a draining connection fail the calls of its unary handlers.
    pub(super) fn start_aborting(&self) {
        self.aborting.store(true, Ordering::Release);
        self.waker.wake();
    }

    pub(super) fn is_aborting(&self) -> bool {
        self.aborting.load(Ordering::Acquire)
    }

    /// Requests a keepalive ping ahead of its interval.
    pub(super) fn request_ping(&self) {
        self.needs_ping.store(true, Ordering::Release);
        self.waker.wake();
    }

    pub(super) fn take_ping_request(&self) -> bool {
        // Every turn calls this, so it writes only if there is a request.
        self.needs_ping.load(Ordering::Acquire) && self.needs_ping.swap(false, Ordering::AcqRel)
    }

    /// Marks the connection as closed.
    pub(super) fn close(&self) {
        self.closed.store(true, Ordering::Release);
        // Drop the queued results now, rather than with the last responder.
        drop(std::mem::take(&mut *self.lock()));
    }

    fn push(&self, slot: usize, outcome: Option<E>) {
        if self.closed.load(Ordering::Acquire) {
            return;
        }
        let mut results = self.lock();
        results.push((slot, outcome));
        let first = results.len() == 1;
        drop(results);
        if first {
            self.waker.wake();
        }
    }

    fn lock(&self) -> MutexGuard<'_, Vec<(usize, Option<E>)>> {
        self.results.lock().expect("the lock is never poisoned")
    }
}

impl<E> Responder<E> {
    /// Reports the result of the call.
    pub fn tell(mut self, outcome: E) {
        if let Some(queue) = self.queue.take() {
            queue.push(self.slot, Some(outcome));
        }
    }

    /// Whether the result is no longer needed, because the connection has closed, the client has
    /// cancelled the call, or its deadline has passed.
    pub fn is_closed(&self) -> bool {
        let Some(queue) = &self.queue else { return true };
        queue.closed.load(Ordering::Acquire)
            || queue.is_cancelled(self.slot)
            || self.deadline.is_some_and(|deadline| deadline <= Instant::now())
    }
}

impl<E> Drop for Responder<E> {
    fn drop(&mut self) {
        if let Some(queue) = self.queue.take() {
            queue.push(self.slot, None);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each responder reports once, with or without a result, and never after the connection has
    /// closed.
    #[test]
    fn responder_reports_once() {
        let queue = Arc::new(CompletionQueue::default());
        queue.responder(3, None).tell("done");
        drop(queue.responder(5, None));
        let mut results = Vec::new();
        queue.take(&mut results);
        assert_eq!(results, [(3, Some("done")), (5, None)]);
        let late = queue.responder(7, None);
        assert!(!late.is_closed());
        queue.close();
        assert!(late.is_closed());
        late.tell("nobody listens");
        let mut results = Vec::new();
        queue.take(&mut results);
        assert_eq!(results, []);
    }

    /// A cancelled or expired call does not need a result. The next call in the same slot is
    /// unaffected.
    #[test]
    fn a_call_can_end_before_its_connection() {
        let queue: Arc<CompletionQueue<()>> = Arc::new(CompletionQueue::default());
        let cancelled = queue.responder(3, None);
        let other = queue.responder(4, None);
        queue.cancel(3);
        assert!(cancelled.is_closed() && !other.is_closed());
        queue.free(3);
        assert!(!queue.responder(3, None).is_closed());
        let now = Instant::now();
        assert!(queue.responder(5, Some(now)).is_closed());
        assert!(!queue.responder(5, Some(now + std::time::Duration::from_hours(1))).is_closed());
    }
}
