//! Per-key FIFO queues for a client's updates. They only avoid conflicts: atomicity comes from the
//! compare-and-swap, so the next update may start while a cancelled one's write is in flight.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::{Instant, timeout_at};

/// Invariant: a key has a queue exactly as long as it has a [`Place`].
#[derive(Debug, Default)]
pub(crate) struct UpdateQueues(Mutex<BTreeMap<Bytes, Queue>>);

#[derive(Debug)]
struct Queue {
    places: usize,
    turn: Arc<Semaphore>,
    progressed_at: Instant,
}

/// An update's place in a queue. Dropping it leaves the queue.
pub(super) struct Place<'a> {
    queues: &'a UpdateQueues,
    key: Bytes,
    turn: Arc<Semaphore>,
}

impl UpdateQueues {
    pub(super) fn join(&self, key: Bytes) -> Place<'_> {
        let mut queues = self.lock();
        let queue = queues.entry(key.clone()).or_insert_with(|| Queue {
            places: 0,
            turn: Arc::new(Semaphore::new(1)),
            progressed_at: Instant::now(),
        });
        queue.places += 1;
        Place { queues: self, key, turn: Arc::clone(&queue.turn) }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Bytes, Queue>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Place<'_> {
    /// Waits for all earlier updates. Returns `None` at the deadline, which may advance meanwhile.
    pub(super) async fn wait_for_turn(
        &self,
        deadline: impl Fn() -> Instant,
    ) -> Option<SemaphorePermit<'_>> {
        let mut turn = pin!(self.turn.acquire());
        loop {
            match timeout_at(deadline(), &mut turn).await {
                Ok(turn) => return Some(turn.expect("the semaphore is never closed")),
                Err(_elapsed) if deadline() <= Instant::now() => return None,
                Err(_elapsed) => (),
            }
        }
    }

    /// When an update in the queue last succeeded, or else when the queue was created.
    pub(super) fn progressed_at(&self) -> Instant {
        self.queues.lock()[&self.key].progressed_at
    }

    pub(super) fn record_progress(&self) {
        let mut queues = self.queues.lock();
        queues.get_mut(&self.key).expect("a place has a queue").progressed_at = Instant::now();
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        let mut queues = self.queues.lock();
        let queue = queues.get_mut(&self.key).expect("a place has a queue");
        queue.places -= 1;
        if queue.places == 0 {
            queues.remove(&self.key);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures_util::future::join_all;
    use tokio::time::sleep;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(5);

    /// Runs updates that take these numbers of seconds. Returns when each one got its turn.
    async fn turns(updates: &[(&'static str, u64)]) -> Vec<Option<u64>> {
        let queues = UpdateQueues::default();
        let started_at = Instant::now();
        let update = async |&(key, seconds): &(&'static str, u64)| {
            let place = queues.join(key.into());
            let _turn = place.wait_for_turn(|| place.progressed_at() + TIMEOUT).await?;
            let waited = started_at.elapsed().as_secs();
            sleep(Duration::from_secs(seconds)).await;
            place.record_progress();
            Some(waited)
        };
        let turns = join_all(updates.iter().map(update)).await;
        assert!(queues.lock().is_empty());
        turns
    }

    #[tokio::test(start_paused = true)]
    async fn updates_keep_their_order_while_the_queue_progresses() {
        assert_eq!(turns(&[("a", 4); 4]).await, [0, 4, 8, 12].map(Some));
    }

    #[tokio::test(start_paused = true)]
    async fn stalled_update_times_out_only_its_own_queue() {
        assert_eq!(turns(&[("a", 6), ("a", 1), ("b", 1)]).await, [Some(0), None, Some(0)]);
    }
}
