//! Waits for the operations that a verdict needs before the first fault and after the last one.

use std::iter::repeat;
use std::time::Duration;

use raft_console::units::HumanDuration;
use tokio::time::Instant;

use super::{Engine, POLL_INTERVAL};
use crate::events::{counted, micros, monotonic_us};
use crate::exit::{Failure, ProgramExit};
use crate::system::adapter::WarmUp;

/// The warm-up continues until this many entries are committed. It is several times the number that
/// the verdict requires.
const WARM_ENTRIES: u64 = 400;
/// With a client script, the warm-up continues until each benchmark has received this many
/// responses.
const WARM_RESPONSES: u64 = 150;

/// The interval at which an extended warm-up prints its progress.
const NOTICE_INTERVAL: Duration = Duration::from_secs(15);

impl Engine {
    /// Runs the workload without faults for the scenario's warm-up time. A slow workload gets more
    /// time, until it has completed enough operations for a verdict or stops making progress.
    pub(super) async fn warm_up(&mut self) -> Result<(), Failure> {
        let before = self.committed().await;
        let ends_at = Instant::now() + self.scenario.warmup.0;
        let mut remaining = self.remaining_warm_up(before).await;
        let mut last_progress = ends_at;
        let mut notice_at = ends_at + NOTICE_INTERVAL;
        while remaining > 0 && last_progress.elapsed() < self.faults.supervisor.wait_limit() {
            if notice_at <= Instant::now() {
                notice_at = Instant::now() + NOTICE_INTERVAL;
                self.print_warm_up_progress(remaining);
            }
            self.run_for(Duration::from_millis(100)).await?;
            let latest = self.remaining_warm_up(before).await;
            if latest < remaining {
                remaining = latest;
                last_progress = ends_at.max(Instant::now());
            }
        }
        // Start the store workload only now. Its calls do not count towards the load checks, so it
        // must not compete with the benchmarks while a slow cluster warms up.
        self.clients.start_store_load(self.start_us);
        self.run_for(ends_at.saturating_duration_since(Instant::now())).await
    }

    /// The number of entries or responses that the warm-up still needs. `before` is the commit
    /// index at its start.
    async fn remaining_warm_up(&mut self, before: u64) -> u64 {
        match self.faults.capabilities.system.adapter().warm_up() {
            WarmUp::Commits => (before + WARM_ENTRIES).saturating_sub(self.committed().await),
            WarmUp::Responses => {
                // A benchmark that has not reported yet has no responses.
                let reported = self.faults.supervisor.journal().costs.responses();
                let responses = reported.into_iter().chain(repeat(0)).take(self.clients.benches());
                responses.map(|count| WARM_RESPONSES.saturating_sub(count)).sum()
            }
        }
    }

    fn print_warm_up_progress(&mut self, remaining: u64) {
        let unit = match self.faults.capabilities.system.adapter().warm_up() {
            WarmUp::Commits => "more committed entry",
            WarmUp::Responses => "more successful operation",
        };
        let notice = format!("still warming up: waiting for {}", counted(remaining, unit));
        self.faults.supervisor.journal().print_text(&notice);
    }

    /// Waits until a write of each benchmark is acknowledged, because the verdict needs writes
    /// after the last fault. The workload may be slow, backing off, or resting.
    pub(super) async fn wait_for_writes(&mut self) -> Result<(), Failure> {
        let costs = self.faults.supervisor.journal().costs.clone();
        let since_us = monotonic_us();
        let timeout = self.faults.supervisor.wait_limit();
        let deadline = Instant::now() + timeout;
        while costs.writers_since(since_us) < self.clients.benches() {
            if deadline <= Instant::now() {
                return Err(missing_writes(costs.longest_wait_us(since_us), timeout));
            }
            self.run_for(POLL_INTERVAL).await?;
        }
        Ok(())
    }

    /// The highest commit index that a node reports.
    async fn committed(&mut self) -> u64 {
        let view = self.faults.supervisor.observe().await;
        view.responses().map(|(_, status)| status.commit_index).max().unwrap_or(0)
    }
}

/// The error if a benchmark has had no acknowledged write within `timeout`. The cluster is at fault
/// only if writes were pending for most of this time: a benchmark can also stall, or only read.
fn missing_writes(waited_us: u64, timeout: Duration) -> Failure {
    let time = HumanDuration(timeout);
    if waited_us > micros(timeout) / 2 {
        let message = format!("the nodes look healthy, but writes did not resume within {time}");
        Failure::new(ProgramExit::NotRecovered, message)
    } else {
        let message = format!("a workload reported no successful write in the last {time}");
        Failure::new(ProgramExit::Inconclusive, message)
    }
}

#[cfg(test)]
mod tests {
    use chaos_files::progress::BenchProgress;

    use super::*;
    use crate::events::cost::{CostTracker, SourceKind};

    #[test]
    fn missing_writes_are_a_failure_only_if_a_client_was_waiting() {
        let costs = CostTracker::default();
        let verdict =
            || missing_writes(costs.longest_wait_us(500), Duration::from_micros(100)).code;
        assert_eq!(verdict(), ProgramExit::Inconclusive, "it is not connected");
        let bench = costs.add_source(SourceKind::Bench { pid: None });
        for (mono_us, waiting_us, expected, reason) in [
            (599, 199, ProgramExit::NotRecovered, "it is waiting"),
            (599, 1, ProgramExit::Inconclusive, "its writes succeed"),
            (501, 401, ProgramExit::Inconclusive, "it stopped reporting"),
        ] {
            bench.record(&BenchProgress { mono_us, waiting_us, ..BenchProgress::default() });
            assert_eq!(verdict(), expected, "{reason}");
        }
    }
}
