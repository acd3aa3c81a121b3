//! Detects a lost quorum in a cluster that has no supervisor to report it.

use std::convert::Infallible;
use std::time::Duration;

use raft_sdk::survey::Leadership;
use tokio::time::{Instant, sleep};

use super::RunState;
use crate::target::Target;

/// The nodes are queried at this interval, once requests have waited for this long.
const INTERVAL: Duration = Duration::from_millis(100);

/// Queries the nodes during each long wait, for as long as this future is polled.
pub(super) async fn watch(run: &RunState) -> Infallible {
    let Target::Raft(raft) = &run.target else { return std::future::pending().await };
    // The number of successes identifies a wait.
    let long_wait = || {
        let recorder = run.recorder();
        let is_long = INTERVAL <= recorder.primary().current_wait(Instant::now());
        (is_long && !recorder.phases.is_supervised()).then(|| recorder.primary().ok)
    };
    loop {
        sleep(INTERVAL).await;
        let Some(wait) = long_wait() else { continue };
        let leadership = Leadership::query(raft.client().clone()).await;
        if leadership.lacks_quorum() && long_wait() == Some(wait) {
            run.recorder().phases.record_quorum_loss();
        }
    }
}
