//! Returns from a relay to the leader as soon as the client can reach the leader.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::Instant;

use super::Client;
use crate::discover::Leader;

/// The interval at which a client that uses a relay tries the leader's own address.
const INTERVAL: Duration = Duration::from_secs(1);

/// The attempts at the leader's own address. They run in a task, because the address may be silent,
/// and no operation must wait for it.
#[derive(Debug, Default)]
pub(super) struct LeaderProbe {
    last: Option<Instant>,
    task: JoinSet<()>,
}

impl Client {
    /// Called after a relay has answered in this term. Tries the leader's own address if the term is
    /// new, or if the interval has passed.
    pub(super) fn probe_leader(&self, relay: &Leader, term: u64) {
        let mut probe = self.shared.probe.lock().unwrap_or_else(PoisonError::into_inner);
        drop(probe.task.try_join_next());
        let is_due = probe.last.get_or_insert_with(Instant::now).elapsed() >= INTERVAL;
        if probe.task.is_empty() && (is_due || relay.term < term) {
            probe.last = Some(Instant::now());
            let client = self.clone();
            let link = Arc::clone(&relay.link);
            probe.task.spawn(async move { client.shared.directory.try_leader_again(link).await });
        }
    }
}
