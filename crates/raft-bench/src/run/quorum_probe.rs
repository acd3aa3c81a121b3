//! Detects a lost quorum in a cluster that has no supervisor to report it.

use std::time::Duration;

use futures_util::future::BoxFuture;
use raft_sdk::Client;
use raft_sdk::internal::survey::Leadership;
use tokio::time::{Instant, sleep};

use super::RunState;
use crate::target::Target;

/// The interval between queries.
const INTERVAL: Duration = Duration::from_millis(100);

/// Asks the nodes for their leader. The workload reuses the connections that this opens.
pub fn query_leadership(client: Client) -> BoxFuture<'static, Leadership> {
    Box::pin(Leadership::query(client))
}

/// Queries the nodes during each outage, for as long as this future is polled. Over a WAN, an
/// ordinary request outlasts the interval, and queries would add to the measured load.
pub(super) async fn watch(run: &RunState) -> ! {
    let Target::Raft(raft) = &run.target else {
        run.recorder().phases.cannot_probe = true;
        std::future::pending::<!>().await
    };
    // The number of successes identifies a wait.
    let current_outage = || {
        let recorder = run.recorder();
        let primary = recorder.primary();
        let is_outage = primary.is_outage(primary.current_wait(Instant::now()));
        (is_outage && !recorder.phases.is_supervised()).then_some(primary.ok)
    };
    loop {
        sleep(INTERVAL).await;
        let Some(wait) = current_outage() else { continue };
        let leadership = query_leadership(raft.client().clone()).await;
        if leadership.lacks_quorum() && current_outage() == Some(wait) {
            run.recorder().phases.record_quorum_loss();
        }
    }
}
