//! A stage of a run: the warm-up or the measurement.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use futures_util::future::join_all;
use raft_console::numbers::as_float;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::RunState;
use crate::load::arrivals::ArrivalRate;
use crate::load::queue::{Queue, QueueSettings};
use crate::target::plan::GRACE;

/// With external client programs or read-only workers, an operation is dropped once it is overdue
/// by this much. Such workloads test correctness, and draining a large backlog after an outage
/// would starve the readers and the final reads.
const BACKLOG_MAX: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Stage {
    pub(super) started: Instant,
    pub(super) duration: Option<Duration>,
    pub(super) requests: Option<u64>,
    /// Counts the operations that the workers of a closed loop have claimed.
    pub(super) claimed: AtomicU64,
    /// The open-loop queues. Read-only workers use the second, so that they keep their share of the
    /// rate whatever happens to the writes.
    pub(super) queues: Vec<Queue>,
    /// Cancelled when the first worker runs out of operations.
    pub(super) draining: CancellationToken,
}

impl Stage {
    /// A warm-up that starts now. It does not drain overdue operations when it ends.
    pub(super) fn warmup(run: &RunState) -> Self {
        Self::new(run, Instant::now(), None, Some(run.plan.warmup), Duration::ZERO)
    }

    pub(super) fn measurement(run: &RunState) -> Self {
        Self::new(run, run.started, run.plan.requests, run.plan.duration, GRACE)
    }

    fn new(
        run: &RunState,
        started: Instant,
        requests: Option<u64>,
        duration: Option<Duration>,
        grace: Duration,
    ) -> Self {
        let plan = &run.plan;
        let all = plan.workers() as u64;
        let readers = all - run.workload.first_reader as u64;
        let reads = requests.map_or(0, |requests| requests / all.max(1) * readers);
        let is_test = !plan.clients.is_empty() || readers > 0;
        let backlog = if is_test { BACKLOG_MAX } else { Duration::MAX };

        let mut queues = Vec::new();
        let groups = [
            (all - readers, requests.map(|total| total - reads)),
            (readers, requests.map(|_| reads)),
        ];
        for (workers, requests) in groups {
            let Some(pace) = plan.pace else { continue };
            if workers == 0 {
                continue;
            }
            let share = as_float(workers) / as_float(all);
            let settings = QueueSettings {
                pace: ArrivalRate { rate: pace.rate * share, ..pace },
                seed: plan.shape.seed.wrapping_add(queues.len() as u64),
                requests,
                duration,
                grace,
                timeout: plan.operation_timeout.min(backlog),
            };
            let queue = Queue::new(started, settings, run.stop.clone());
            queues.push(queue.expect("a timer costs one file descriptor"));
        }
        Self {
            started,
            duration,
            requests,
            claimed: AtomicU64::new(0),
            queues,
            draining: CancellationToken::new(),
        }
    }

    /// The queue for read-only workers, or for the others. `None` in a closed loop.
    pub(super) fn queue(&self, is_reader: bool) -> Option<&Queue> {
        self.queues.get(usize::from(is_reader))
    }

    /// Makes the queues record when the run is stopped.
    pub(super) async fn watch_stop(&self) -> ! {
        join_all(self.queues.iter().map(Queue::watch_stop)).await;
        std::future::pending().await
    }
}
