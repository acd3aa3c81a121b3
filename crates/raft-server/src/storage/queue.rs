//! A bounded, batching MPSC queue with a blocking consumer.

use std::collections::VecDeque;
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// A bounded queue that a thread drains in batches. Everything that arrives during one disk write
/// costs only one wake-up and one more write.
#[derive(Debug)]
pub(crate) struct Queue<T> {
    state: Mutex<QueueState<T>>,
    changed: Condvar,
    capacity: usize,
}

#[derive(Debug)]
struct QueueState<T> {
    /// At most `capacity` items.
    items: VecDeque<T>,
    closed: bool,
}

impl<T> Queue<T> {
    /// Creates an empty queue for at most `capacity` items.
    pub(crate) fn new(capacity: usize) -> Self {
        let state = QueueState { items: VecDeque::new(), closed: false };
        Self { state: Mutex::new(state), changed: Condvar::new(), capacity }
    }

    /// Appends an item, or returns it as the error if the queue is full or closed.
    pub(crate) fn push(&self, item: T) -> Result<(), T> {
        let mut state = self.state.lock();
        if state.closed || self.capacity <= state.items.len() {
            return Err(item);
        }
        state.items.push_back(item);
        drop(state);
        self.changed.notify_one();
        Ok(())
    }

    /// Waits for items and takes all of them. Returns `None` once the queue is closed and empty.
    pub(crate) fn take_all(&self) -> Option<VecDeque<T>> {
        let mut state = self.state.lock();
        self.changed.wait_while(&mut state, |state| state.items.is_empty() && !state.closed);
        if state.items.is_empty() {
            return None;
        }
        Some(std::mem::take(&mut state.items))
    }

    /// Waits up to `timeout` for items, and takes all of them. The result is empty on timeout, and
    /// `None` once the queue is closed and empty.
    pub(crate) fn take_all_timeout(&self, timeout: Duration) -> Option<VecDeque<T>> {
        let mut state = self.state.lock();
        self.changed.wait_while_for(
            &mut state,
            |state| state.items.is_empty() && !state.closed,
            timeout,
        );
        if state.items.is_empty() && state.closed {
            return None;
        }
        Some(std::mem::take(&mut state.items))
    }

    /// Removes the first item that matches, without waiting.
    pub(crate) fn take_first(&self, matches: impl Fn(&T) -> bool) -> Option<T> {
        let items = &mut self.state.lock().items;
        items.remove(items.iter().position(matches)?)
    }

    /// Waits for this time, or until the queue is closed.
    pub(crate) fn pause(&self, duration: Duration) {
        self.pause_unless(duration, |_| false);
    }

    /// Waits for this time, or until the queue is closed or contains an item that matches
    /// `should_wake`.
    pub(crate) fn pause_unless(&self, duration: Duration, should_wake: impl Fn(&T) -> bool) {
        let keep_waiting =
            |state: &mut QueueState<T>| !state.closed && !state.items.iter().any(&should_wake);
        self.changed.wait_while_for(&mut self.state.lock(), keep_waiting, duration);
    }

    /// Closes the queue. It accepts no more items, but the consumer still receives the queued
    /// items.
    pub(crate) fn close(&self) {
        self.state.lock().closed = true;
        self.changed.notify_all();
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.state.lock().closed
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A closed queue rejects new items, and still returns the queued ones in order.
    #[test]
    fn closed_queue_drains_and_ends() {
        let queue = Queue::new(2);
        queue.push(1).unwrap();
        queue.push(2).unwrap();
        assert_eq!(queue.push(3), Err(3), "full");
        queue.close();
        assert_eq!(queue.push(4), Err(4), "closed");
        assert_eq!(queue.take_all(), Some(VecDeque::from([1, 2])));
        assert_eq!(queue.take_all(), None);
        assert_eq!(queue.take_all_timeout(Duration::from_hours(1)), None);
        queue.pause(Duration::from_hours(1));
    }

    /// Every timed wait returns when its timeout expires.
    #[test]
    fn queue_wait_times_out() {
        let queue = Queue::new(2);
        assert_eq!(queue.take_all_timeout(Duration::from_millis(1)), Some(VecDeque::new()));
        queue.push(1).unwrap();
        queue.pause(Duration::from_millis(1));
        queue.pause_unless(Duration::from_millis(1), |item| *item == 2);
        queue.pause_unless(Duration::from_hours(1), |item| *item == 1);
        assert_eq!(queue.take_all_timeout(Duration::from_hours(1)), Some(VecDeque::from([1])));
    }
}
