//! The open-loop work queue. Workers take operations in due-time order.
//!
//! Due times are generated lazily, so the rate may exceed the cluster's capacity by any factor.
//! Operations that no worker can send in time are only counted, and cost neither memory nor CPU
//! time.

use std::io;
use std::sync::OnceLock;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::arrivals::{ArrivalRate, Schedule, Timer};

/// Operations due within this time before the end of a run are still sent in the grace period, even
/// if the cluster never stalled. The OS scheduler alone can delay them by this much.
const BACKLOG_MIN: Duration = Duration::from_millis(100);

/// The settings that determine the operations of an open loop.
#[derive(Clone, Copy, Debug)]
pub(crate) struct QueueSettings {
    pub(crate) pace: ArrivalRate,
    pub(crate) seed: u64,
    /// Number of operations. `None`: no limit.
    pub(crate) requests: Option<u64>,
    /// All operations are due before this time, counted from the start. `None`: no limit.
    pub(crate) duration: Option<Duration>,
    /// How long workers keep draining overdue operations after the end. A cluster pause then has
    /// the same effect at the end of a run as in the middle.
    pub(crate) grace: Duration,
    /// An operation is dropped once it is overdue by this much.
    pub(crate) timeout: Duration,
}

/// The operations of an open loop.
#[derive(Debug)]
pub(crate) struct Queue {
    started: Instant,
    settings: QueueSettings,
    /// Cancelled when no more operations may be sent.
    stop: CancellationToken,
    /// When the queue noticed the stop. Only operations that were then overdue by more than the
    /// grace period count as dropped.
    stopped_at: OnceLock<Instant>,
    /// Held by the worker waiting for the next operation. The other workers queue for the lock in
    /// FIFO order.
    cursor: Mutex<Cursor>,
}

#[derive(Debug)]
struct Cursor {
    schedule: Schedule,
    timer: Timer,
    /// Number of operations that were taken or dropped.
    consumed: u64,
    /// Number of operations that were dropped since a worker last took an operation.
    dropped: u64,
}

/// An operation that a worker has taken.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DueOperation {
    /// Due time of the operation.
    pub(crate) due_at: Instant,
    /// Number of operations that were dropped before it.
    pub(crate) dropped: u64,
}

impl Queue {
    pub(crate) fn new(
        started: Instant,
        settings: QueueSettings,
        stop: CancellationToken,
    ) -> io::Result<Self> {
        let schedule = Schedule::new(settings.pace, settings.seed);
        let cursor = Cursor { schedule, timer: Timer::new()?, consumed: 0, dropped: 0 };
        Ok(Self {
            started,
            settings,
            stop,
            stopped_at: OnceLock::new(),
            cursor: Mutex::new(cursor),
        })
    }

    /// Waits until the next operation is due. Returns `None` if there are no more operations.
    /// `longest_gap` returns the longest time without a success so far.
    pub(crate) async fn take(
        &self,
        longest_gap: impl Fn() -> Duration,
    ) -> io::Result<Option<DueOperation>> {
        let called_at = Instant::now();
        let mut cursor = self.cursor.lock().await;
        if self.stop.is_cancelled() {
            self.record_stop();
            return Ok(None);
        }
        if let Some(duration) = self.settings.duration
            && self.started + duration <= called_at
        {
            if self.started + duration + self.settings.grace <= called_at {
                return Ok(None);
            }
            // During the grace period, drain only the backlog that a cluster pause can explain.
            // Older operations are late because the rate is too high.
            let backlog = BACKLOG_MIN.max(2 * longest_gap());
            self.drop_until(&mut cursor, duration.saturating_sub(backlog));
        }
        let elapsed = Instant::now().saturating_duration_since(self.started);
        self.drop_until(&mut cursor, elapsed.saturating_sub(self.settings.timeout));
        if self.remaining(&cursor) == 0 {
            return Ok(None);
        }

        let at = cursor.schedule.at();
        if let Some(duration) = self.settings.duration
            && duration <= at
        {
            // The run lasts its full duration, even if no more operations are due.
            self.wait(&cursor, self.started + duration).await?;
            return Ok(None);
        }
        let due_at = self.started + at;
        if !self.wait(&cursor, due_at).await? {
            return Ok(None);
        }
        cursor.schedule.advance();
        cursor.consumed += 1;
        Ok(Some(DueOperation { due_at, dropped: std::mem::take(&mut cursor.dropped) }))
    }

    /// Waits until this moment. Returns `false` if the run was stopped first.
    async fn wait(&self, cursor: &Cursor, deadline: Instant) -> io::Result<bool> {
        tokio::select! {
            biased;
            () = self.stop.cancelled() => {
                self.record_stop();
                Ok(false)
            }
            waited = cursor.timer.sleep_until(deadline) => waited.map(|()| true),
        }
    }

    /// Records the time at which the run is stopped, even if all workers are busy then.
    pub(crate) async fn watch_stop(&self) {
        self.stop.cancelled().await;
        self.record_stop();
    }

    /// Closes the queue. Returns the number of dropped operations that [`Queue::take`] has not
    /// reported.
    pub(crate) async fn finish(&self) -> u64 {
        let mut cursor = self.cursor.lock().await;
        let end = match self.stopped_at.get() {
            Some(stopped_at) => (*stopped_at - self.started).saturating_sub(self.settings.grace),
            None => self.started.elapsed(),
        };
        self.drop_until(&mut cursor, end);
        std::mem::take(&mut cursor.dropped)
    }

    fn record_stop(&self) {
        self.stopped_at.get_or_init(Instant::now);
    }

    /// Drops the operations that were due before this time, counted from the start.
    fn drop_until(&self, cursor: &mut Cursor, until: Duration) {
        let until = self.settings.duration.map_or(until, |duration| duration.min(until));
        let dropped = cursor.schedule.skip(until).min(self.remaining(cursor));
        cursor.consumed += dropped;
        cursor.dropped += dropped;
    }

    fn remaining(&self, cursor: &Cursor) -> u64 {
        self.settings.requests.map_or(u64::MAX, |requests| requests.saturating_sub(cursor.consumed))
    }
}

#[cfg(test)]
mod tests {
    use super::super::arrivals::Arrivals;
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// A run that started ten seconds ago, with a million operations per second.
    fn late(settings: impl FnOnce(QueueSettings) -> QueueSettings) -> Queue {
        let pace = ArrivalRate { rate: 1e6, arrivals: Arrivals::Constant };
        let timeout = 30 * SECOND;
        let settings = settings(QueueSettings {
            pace,
            seed: 1,
            requests: None,
            duration: None,
            grace: SECOND,
            timeout,
        });
        Queue::new(Instant::now() - 10 * SECOND, settings, CancellationToken::new()).unwrap()
    }

    async fn take(queue: &Queue) -> Option<(Duration, u64)> {
        let taken = queue.take(|| 5 * SECOND).await.unwrap()?;
        Some((taken.due_at - queue.started, taken.dropped))
    }

    #[tokio::test]
    async fn queue_yields_due_operations_in_order_and_counts_the_rest() {
        let queue = late(|settings| QueueSettings {
            duration: Some(60 * SECOND),
            requests: Some(5),
            ..settings
        });
        assert_eq!(take(&queue).await, Some((Duration::ZERO, 0)));
        assert_eq!(take(&queue).await, Some((Duration::from_micros(1), 0)));
        queue.stop.cancel();
        assert_eq!(take(&queue).await, None);
        assert_eq!(queue.finish().await, 3);
        assert_eq!(queue.finish().await, 0);
    }

    #[tokio::test]
    async fn an_operation_that_was_due_for_too_long_is_dropped() {
        let queue = late(|settings| QueueSettings { timeout: 9 * SECOND, ..settings });
        let (at, dropped) = take(&queue).await.unwrap();
        assert!(at >= SECOND, "{at:?}");
        assert_eq!(u128::from(dropped), at.as_micros());
    }

    /// Nine million operations were due before the end, and no worker has taken any of them.
    #[tokio::test]
    async fn queue_yields_nothing_after_its_end() {
        let queue = late(|settings| QueueSettings { duration: Some(9 * SECOND), ..settings });
        assert_eq!(take(&queue).await, None);
        assert_eq!(queue.finish().await, 9_000_000);
    }

    /// The cluster has paused until after the end of the run.
    #[tokio::test]
    async fn overdue_operations_are_sent_within_the_grace() {
        let pace = ArrivalRate { rate: 0.2, arrivals: Arrivals::Constant };
        let queue = late(|settings| QueueSettings {
            pace,
            duration: Some(9 * SECOND),
            grace: 60 * SECOND,
            ..settings
        });
        assert_eq!(take(&queue).await, Some((Duration::ZERO, 0)));
        assert_eq!(take(&queue).await, Some((5 * SECOND, 0)));
        assert_eq!(take(&queue).await, None);
        assert_eq!(queue.finish().await, 0);
    }

    /// The cluster has never paused for more than 0.5 s, so it is too slow for the rate.
    #[tokio::test]
    async fn a_backlog_without_a_pause_is_dropped_at_the_end() {
        let queue = late(|settings| QueueSettings {
            duration: Some(9 * SECOND),
            grace: 60 * SECOND,
            ..settings
        });
        let taken = queue.take(|| SECOND / 2).await.unwrap().unwrap();
        assert_eq!((taken.due_at - queue.started, taken.dropped), (8 * SECOND, 8_000_000));
    }

    #[tokio::test]
    async fn a_stop_drops_no_operation_that_has_just_become_due() {
        let queue = late(|settings| QueueSettings { grace: 60 * SECOND, ..settings });
        queue.stop.cancel();
        assert_eq!(take(&queue).await, None);
        assert_eq!(queue.finish().await, 0);
    }

    /// A run is stopped while a worker is waiting for the next operation. Operations due later do
    /// not count as dropped.
    #[tokio::test]
    async fn a_stop_ends_the_wait_for_an_operation() {
        let pace = ArrivalRate { rate: 0.001, arrivals: Arrivals::Constant };
        let queue = late(|settings| QueueSettings { pace, ..settings });
        assert_eq!(take(&queue).await, Some((Duration::ZERO, 0)));
        let stop = async {
            tokio::task::yield_now().await;
            queue.stop.cancel();
        };
        let (taken, ()) = tokio::join!(take(&queue), stop);
        assert_eq!(taken, None);
        assert_eq!(queue.finish().await, 0);
    }
}
