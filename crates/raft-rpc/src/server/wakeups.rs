//! Suppresses spurious self-wake-ups of a connection's task.
//!
//! Each one costs an event-loop iteration (a turn) that does no work. A connection with one call at
//! a time would incur two per call.

use std::future::{Pending, pending};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use futures_util::StreamExt as _;
use futures_util::future::Either;
use futures_util::stream::FuturesUnordered;
use futures_util::task::AtomicWaker;

/// A waker for one of the futures that a task polls. While muted, it ignores wake-ups, because the
/// task is about to poll that future anyway.
#[derive(Debug)]
pub(super) struct MutingWaker {
    shared: Arc<WakerState>,
    waker: Waker,
}

#[derive(Debug, Default)]
struct WakerState {
    is_muted: AtomicBool,
    task: AtomicWaker,
}

impl MutingWaker {
    pub(super) fn new() -> Self {
        let shared = Arc::new(WakerState::default());
        Self { waker: Waker::from(Arc::clone(&shared)), shared }
    }

    /// Mutes the waker at the start of a turn. The task must poll the future later in the same
    /// turn.
    pub(super) fn mute(&self, task: &Waker) {
        self.shared.task.register(task);
        self.shared.is_muted.store(true, Ordering::Release);
    }

    /// Unmutes the waker. The task must immediately poll the future with the returned context.
    pub(super) fn unmute(&self) -> Context<'_> {
        self.shared.is_muted.store(false, Ordering::Release);
        Context::from_waker(&self.waker)
    }
}

impl Wake for WakerState {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.is_muted.load(Ordering::Acquire) {
            self.task.wake();
        }
    }
}

/// Futures that run concurrently in one task.
///
/// [`FuturesUnordered`] wakes its task again whenever it has polled all its futures, which is the
/// usual case with a single future. To prevent that, the set contains a dummy future that never
/// wakes.
pub(super) struct FutureSet<F: Future>(FuturesUnordered<Either<F, Pending<F::Output>>>);

impl<F: Future> FutureSet<F> {
    pub(super) fn new() -> Self {
        Self(FuturesUnordered::from_iter([Either::Right(pending())]))
    }

    /// Adds a future, which starts on the next poll.
    pub(super) fn push(&self, future: F) {
        self.0.push(Either::Left(future));
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.len() == 1 // Only the dummy future.
    }

    /// Removes all futures.
    pub(super) fn drain(&mut self) -> impl Iterator<Item = F>
    where
        F: Unpin,
    {
        std::mem::replace(self, Self::new()).0.into_iter().filter_map(|future| match future {
            Either::Left(future) => Some(future),
            Either::Right(_dummy) => None,
        })
    }

    /// Returns the output of a completed future.
    pub(super) fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<F::Output> {
        self.0.poll_next_unpin(context).map(|next| next.expect("the dummy future never completes"))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::AtomicUsize;

    use super::*;

    #[derive(Default)]
    struct Counter(AtomicUsize);

    impl Wake for Counter {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::Relaxed);
        }
    }

    impl Counter {
        fn take(&self) -> usize {
            self.0.swap(0, Ordering::Relaxed)
        }
    }

    #[test]
    fn part_wakes_its_task_only_after_its_poll_has_begun() {
        let counter = Arc::new(Counter::default());
        let task = Waker::from(Arc::clone(&counter));
        let part = MutingWaker::new();
        part.mute(&task);
        let registered = part.unmute().waker().clone();
        registered.wake_by_ref();
        assert_eq!(counter.take(), 1);

        part.mute(&task);
        registered.wake_by_ref();
        assert_eq!(counter.take(), 0);
        part.unmute();
        registered.wake_by_ref();
        assert_eq!(counter.take(), 1);
    }

    #[test]
    fn single_waiting_future_does_not_wake_its_task() {
        let counter = Arc::new(Counter::default());
        let task = Waker::from(Arc::clone(&counter));
        let context = &mut Context::from_waker(&task);
        let mut set = FutureSet::new();
        assert!(set.poll_next(context).is_pending() && set.is_empty());
        counter.take();

        let (sender, receiver) = tokio::sync::oneshot::channel();
        set.push(receiver);
        assert!(set.poll_next(context).is_pending() && !set.is_empty());
        assert_eq!(counter.take(), 0);
        sender.send(7).unwrap();
        assert_eq!(counter.take(), 1);
        assert_eq!(set.poll_next(context), Poll::Ready(Ok(7)));
    }
}
