//! Rate-limits direct probes of the leader while the client is using a relay.

use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::Instant;

/// The interval between probes.
const INTERVAL: Duration = Duration::from_secs(1);

/// Probes of the leader's own address. They run in a background task, because the address may be
/// unresponsive and must not block any operation.
///
/// Invariant: at most one probe runs. Only a new term starts a probe before [`INTERVAL`] has
/// passed.
#[derive(Debug, Default)]
pub(super) struct LeaderProbe {
    /// When the last probe started or, before the first probe, when a relay first responded.
    interval_start: Option<Instant>,
    task: JoinSet<()>,
}

impl LeaderProbe {
    /// Runs the future that `probe` returns, if a probe is due.
    pub(super) fn start_if_due<F>(&mut self, is_new_term: bool, probe: impl FnOnce() -> F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        drop(self.task.try_join_next());
        let is_due = self.interval_start.get_or_insert_with(Instant::now).elapsed() >= INTERVAL;
        if self.task.is_empty() && (is_due || is_new_term) {
            self.interval_start = Some(Instant::now());
            self.task.spawn(probe());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    #[tokio::test]
    async fn probe_starts_when_due_and_runs_alone() {
        let long_ago = Instant::now() - INTERVAL;
        // A start in the future keeps the interval from passing, however slow the test is.
        let recently = Instant::now() + Duration::from_hours(1);
        for (start, is_new_term, running) in
            [(recently, false, 0), (recently, true, 1), (long_ago, false, 1)]
        {
            let mut probe = LeaderProbe { interval_start: Some(start), task: JoinSet::new() };
            probe.start_if_due(is_new_term, pending);
            assert_eq!(probe.task.len(), running);
            probe.start_if_due(true, pending);
            assert_eq!(probe.task.len(), 1);
        }
    }
}
