//! Client requests to bootstrap a cluster or to announce a shutdown.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use raft_api::pb;
use raft_core::{Index, Membership, NodeId, Term};
use raft_sdk::internal::health::names;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{NodeInfo, ServiceContext};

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

/// Bootstraps a cluster at a client's request, or returns why this node cannot.
///
/// The request applies only to the data directory that the client saw before it verified that the
/// other nodes are empty.
pub(super) async fn request_bootstrap(
    context: &ServiceContext,
    status: &raft_replica::Status,
    request: &pb::FoundRequest,
) -> Result<(), String> {
    let node = &context.node;
    let id = node.id;
    if request.incarnation != node.incarnation.0 {
        return Err(format!("{id} now has a different data directory"));
    }
    let is_joiner = status.membership.is_empty();
    // An initial member's term also grows in failed elections.
    if status.last != Index(0) || (is_joiner && status.term != Term(0)) {
        return Err(format!("{id} already belongs to a cluster"));
    }

    let empty_nodes = request.empty_nodes.iter().copied().map(NodeId).collect();
    if is_joiner {
        return restart_as_only_member(node, &empty_nodes);
    }
    let absent = absent_nodes(id, &status.membership, &empty_nodes)?;
    let without = names(absent.iter().map(|id| id.0));
    tracing::warn!(node = %id, "bootstrapping the cluster without {without} at a client's request");
    context.handle.excuse(absent).await.ok_or_else(|| format!("{id} is shutting down"))
}

/// Stops a node that is waiting to join, so that it restarts as the only member of a new cluster.
/// Only one node per cluster file may do so. Concurrent clients therefore cannot cause a split
/// brain.
fn restart_as_only_member(node: &NodeInfo, empty_nodes: &BTreeSet<NodeId>) -> Result<(), String> {
    let id = node.id;
    let listed = node.config.voters();
    if listed != *empty_nodes {
        return Err(format!("the cluster file of {id} lists different nodes"));
    }
    if listed.first() != Some(&id) {
        return Err(format!("{id} is not the voter with the lowest ID in its cluster file"));
    }
    tracing::info!(node = %id, "restarting to bootstrap a cluster at a client's request");
    node.lifecycle.should_bootstrap.store(true, Ordering::Relaxed);
    node.lifecycle.stop.cancel();
    Ok(())
}

/// The initial members that the first election need not wait for: all learners, and a minority of
/// the voters. Any two majorities overlap, so concurrent clients cannot cause a split brain.
fn absent_nodes(
    id: NodeId,
    membership: &Membership,
    empty_nodes: &BTreeSet<NodeId>,
) -> Result<BTreeSet<NodeId>, String> {
    let voters = &membership.voters;
    if !empty_nodes.contains(&id) || !empty_nodes.is_subset(voters) {
        return Err(format!("the cluster file of {id} lists different nodes"));
    }
    if 2 * empty_nodes.len() <= voters.len() {
        return Err(format!("{id} needs a majority of its {} voters to bootstrap", voters.len()));
    }
    Ok(&membership.members() - empty_nodes)
}
