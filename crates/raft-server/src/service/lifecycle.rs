//! The requests of clients that concern the start and the stop of this node.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use raft_api::pb;
use raft_core::Term;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::NodeFacts;

/// An announced stop that has not happened within this time is forgotten.
const NOTICE_MAX: Duration = Duration::from_secs(30);

/// Stores whether the node shall found a cluster, and whether its stop is announced.
#[derive(Debug, Default)]
pub(crate) struct Lifecycle {
    /// Stops the driver.
    pub(crate) stop: CancellationToken,
    founds: AtomicBool,
    announced_at: Mutex<Option<Instant>>,
}

impl Lifecycle {
    /// The driver also stops when `stop` is cancelled.
    pub(crate) fn new(stop: &CancellationToken) -> Self {
        Self { stop: stop.child_token(), ..Self::default() }
    }

    /// Whether the node shall start again, as the only member of a new cluster.
    pub(crate) fn founds(&self) -> bool {
        self.founds.load(Ordering::Relaxed)
    }

    pub(super) fn set_stop_notice(&self, is_announced: bool) {
        *self.announced_at.lock() = is_announced.then(Instant::now);
    }

    pub(super) fn has_stop_notice(&self) -> bool {
        self.stop.is_cancelled()
            || self.announced_at.lock().is_some_and(|at| at.elapsed() < NOTICE_MAX)
    }
}

/// Stops the node, so that it starts again as the only member of a new cluster. The error is the reason
/// for a refusal.
///
/// Only one node of a cluster file may found, and only with the data directory that the client saw
/// before it found all other nodes empty. So several clients never found two clusters.
pub(super) fn found(
    node: &NodeFacts,
    status: &raft_replica::Status,
    request: &pb::FoundRequest,
) -> Result<(), String> {
    let id = node.id;
    let listed: BTreeSet<u64> = node.config.nodes.iter().map(|node| node.id.0).collect();
    if listed != request.empty_nodes.iter().copied().collect() {
        return Err(format!("the cluster file of {id} lists other nodes"));
    }
    if listed.first() != Some(&id.0) {
        return Err(format!("{id} does not have the lowest id of its cluster file"));
    }
    if request.incarnation != node.incarnation.0 {
        return Err(format!("{id} has another data directory by now"));
    }
    if status.term != Term(0) || !status.membership.is_empty() {
        return Err(format!("{id} belongs to a cluster already"));
    }
    tracing::info!(node = %id, "founding a cluster at the request of a client: starting again");
    node.lifecycle.founds.store(true, Ordering::Relaxed);
    node.lifecycle.stop.cancel();
    Ok(())
}
