//! Client requests to bootstrap a cluster or to announce a shutdown.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use raft_api::pb;
use raft_core::Term;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::NodeInfo;

/// The TTL of a stop notice, with which a client announces that it is about to stop this node.
const NOTICE_TTL: Duration = Duration::from_secs(30);

/// Tracks whether the node should bootstrap a cluster, and whether it has a stop notice.
#[derive(Debug, Default)]
pub(crate) struct Lifecycle {
    /// Stops the event loop.
    pub(crate) stop: CancellationToken,
    should_bootstrap: AtomicBool,
    announced_at: Mutex<Option<Instant>>,
}

impl Lifecycle {
    /// The event loop also stops when `stop` is cancelled.
    pub(crate) fn new(stop: &CancellationToken) -> Self {
        Self { stop: stop.child_token(), ..Self::default() }
    }

    /// Whether the node should restart as the only member of a new cluster.
    pub(crate) fn should_bootstrap(&self) -> bool {
        self.should_bootstrap.load(Ordering::Relaxed)
    }

    pub(super) fn set_stop_notice(&self, is_announced: bool) {
        *self.announced_at.lock() = is_announced.then(Instant::now);
    }

    pub(super) fn has_stop_notice(&self) -> bool {
        self.stop.is_cancelled()
            || self.announced_at.lock().is_some_and(|at| at.elapsed() < NOTICE_TTL)
    }
}

/// Stops the node so that it restarts as the only member of a new cluster, or returns why it
/// cannot.
///
/// Only one node per cluster file may bootstrap, and only with the data directory that the client
/// saw before it verified that all other nodes are empty. Concurrent clients therefore cannot cause
/// a split brain.
pub(super) fn request_bootstrap(
    node: &NodeInfo,
    status: &raft_replica::Status,
    request: &pb::FoundRequest,
) -> Result<(), String> {
    let id = node.id;
    let listed: BTreeSet<u64> = node.config.nodes.iter().map(|node| node.id.0).collect();
    if listed != request.empty_nodes.iter().copied().collect() {
        return Err(format!("the cluster file of {id} lists different nodes"));
    }
    if listed.first() != Some(&id.0) {
        return Err(format!("{id} does not have the lowest ID in its cluster file"));
    }
    if request.incarnation != node.incarnation.0 {
        return Err(format!("{id} now has a different data directory"));
    }
    if status.term != Term(0) || !status.membership.is_empty() {
        return Err(format!("{id} already belongs to a cluster"));
    }
    tracing::info!(node = %id, "restarting to bootstrap a cluster at a client's request");
    node.lifecycle.should_bootstrap.store(true, Ordering::Relaxed);
    node.lifecycle.stop.cancel();
    Ok(())
}
