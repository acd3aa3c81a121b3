//! Auto-compaction: the leader compacts the MVCC history by age or by revision count.

use std::collections::VecDeque;
use std::time::Duration;

use raft_api::etcd::CompactionRequest;
use raft_config::Retention;
use raft_kv::Store;
use raft_kv::request::Request;
use tokio::time::{Instant, sleep};

use crate::{Backend, NodeError};

/// The compaction interval in revision mode, as in etcd.
const REVISIONS_INTERVAL: Duration = Duration::from_mins(5);

/// Compactions per retention period in periodic mode, subject to `INTERVAL_MIN`.
const COMPACTIONS_PER_PERIOD: u32 = 10;
const INTERVAL_MIN: Duration = Duration::from_millis(100);

/// Chooses the revision for each compaction.
#[derive(Debug)]
struct Schedule {
    retention: Retention,
    /// The revisions sampled during the last period, oldest first.
    samples: VecDeque<(Instant, i64)>,
}

impl Schedule {
    fn interval(&self) -> Duration {
        match self.retention {
            Retention::Age(period) => INTERVAL_MIN.max(period / COMPACTIONS_PER_PERIOD),
            _ => REVISIONS_INTERVAL,
        }
    }

    /// Records that the store had reached this revision by `now`. Returns the oldest revision to
    /// keep, or 0 to keep all.
    fn oldest_to_retain(&mut self, now: Instant, revision: i64) -> i64 {
        match self.retention {
            Retention::Revisions(count) => revision.saturating_sub_unsigned(count).max(0),
            Retention::Age(period) => {
                self.samples.push_back((now, revision));
                let expired_count = self.samples.partition_point(|(at, _)| now - *at >= period);
                self.samples.drain(..expired_count).next_back().map_or(0, |(_, revision)| revision)
            }
            _ => 0,
        }
    }
}

/// Runs until shutdown. Followers also sample revisions, so that a new leader can compact
/// immediately.
pub(crate) async fn run(backend: Backend, retention: Retention) {
    let mut schedule = Schedule { retention, samples: VecDeque::new() };
    loop {
        let read = |store: &Store| (store.check_upgraded(), store.revision(), store.compacted());
        match backend.peek(read).await {
            Ok((Ok(()), revision, compacted)) => {
                let oldest = schedule.oldest_to_retain(Instant::now(), revision);
                let is_leader = backend.view().leader == Some(backend.settings().member_id);
                // There is no history before revision 1.
                if is_leader && compacted.max(1) < oldest {
                    compact(&backend, oldest).await;
                }
            }
            Err(NodeError::Stopped) => return,
            Ok((Err(_), ..)) | Err(_) => (),
        }
        sleep(schedule.interval()).await;
    }
}

/// Proposes a compaction once. If it fails, the next compaction covers its revisions.
async fn compact(backend: &Backend, revision: i64) {
    let request = Request::Compact(CompactionRequest { revision, physical: false });
    let outcome = backend.node().propose(backend.encode_as_node(&request)).await;
    tracing::debug!(revision, ?outcome, "proposed an automatic compaction");
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Fixture;

    #[test]
    fn compaction_keeps_the_revisions_of_its_retention() {
        let start = Instant::now();
        let kept = |retention, step: u32| {
            let mut schedule = Schedule { retention, samples: VecDeque::new() };
            let interval = schedule.interval();
            let steps =
                (0..=step).map(|at| schedule.oldest_to_retain(start + interval * at, at.into()));
            (steps.max().unwrap(), schedule.samples.len())
        };
        let hour = Retention::Age(Duration::from_hours(1));
        assert_eq!([9, 11, 500].map(|step| kept(hour, step)), [(0, 10), (1, 10), (490, 10)]);
        assert_eq!([3, 500].map(|step| kept(Retention::Revisions(7), step)), [(0, 0), (493, 0)]);
    }

    #[tokio::test]
    async fn leader_compacts_revisions_when_they_are_old() {
        let period = Duration::from_millis(200);
        let fixture =
            Fixture::with(|settings| settings.auto_compaction = Some(Retention::Age(period)));
        let start = Instant::now();
        let mut applied = fixture.backend.node().applied();
        let revision = fixture.node.put("key", "value");
        let compacted = applied.wait_for(|_| fixture.node.store().compacted() == revision);
        tokio::time::timeout(Duration::from_mins(1), compacted).await.unwrap().unwrap();
        assert!(start.elapsed() >= period);
    }
}
