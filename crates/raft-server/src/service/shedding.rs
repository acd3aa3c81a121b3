//! Load shedding: a node that cannot keep up with the log turns its clients away, so that they use
//! a healthy node. Otherwise, their watches would go silent, and their leases would keep locks that
//! they never learn of.
//!
//! The node closes its client connections, withholds the handshake of new ones, and rejects all
//! calls but those of operators. If no other node is healthier, it keeps serving what it can.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use raft_core::NodeId;
use raft_replica::driver::Trouble;
use tokio::time::{Instant, sleep, timeout};
use tonic::Status;

use super::readiness::{PROBE_INTERVAL, PROBE_TIMEOUT, Readiness};
use super::{ServiceContext, members};

/// How long the node keeps shedding without finding a healthy node. This outlasts an election.
const PATIENCE: Duration = Duration::from_secs(3);

/// Starts and stops shedding until the node exits.
pub(super) async fn run(context: ServiceContext, readiness: Readiness) {
    let patience = PATIENCE + 2 * context.election_timeout();
    let mut view = context.handle.watch();
    while view.wait_for(|view| view.trouble.is_some()).await.is_ok() {
        let track = async {
            let mut found_at = None;
            loop {
                let healthy = healthy_peers(&context).await;
                let is_shedding = context.handle.signals().shedding.borrow().is_some();
                if !healthy.is_empty() && (is_shedding || serve_better(&context, &healthy).await) {
                    found_at = Some(Instant::now());
                }
                let current = context.handle.view();
                // A leader serves the others' clients anyway. It transfers leadership if it can.
                let should_shed = found_at.is_some_and(|at| at.elapsed() < patience)
                    && current.leader != Some(context.node.id);
                set_shedding(&context, &readiness, current.trouble.filter(|_| should_shed));
                sleep(PROBE_INTERVAL).await;
            }
        };
        tokio::select! {
            _ = view.wait_for(|view| view.trouble.is_none()) => (),
            never = track => never,
        }
        set_shedding(&context, &readiness, None);
    }
}

fn set_shedding(context: &ServiceContext, readiness: &Readiness, trouble: Option<Trouble>) {
    let shedding = &context.handle.signals().shedding;
    let before = *shedding.borrow();
    if before == trouble {
        return;
    }
    shedding.send_replace(trouble);
    let node = context.node.id;
    match (before, trouble) {
        (None, Some(trouble)) => {
            tracing::warn!(%node, "turning clients away to the other nodes, because {trouble}");
            readiness.withdraw();
        }
        (_, None) => {
            tracing::info!(%node, "serving clients again");
            readiness.restore();
        }
        (Some(_), Some(_)) => (),
    }
}

/// Resolves when the node next starts shedding.
pub(super) fn started(context: &ServiceContext) -> impl Future<Output = ()> + use<> {
    let mut shedding = context.handle.signals().shedding.subscribe();
    let was_shedding = shedding.borrow().is_some();
    async move {
        // An operator's connection to a shedding node stays open.
        if was_shedding {
            drop(shedding.wait_for(Option::is_none).await);
        }
        if shedding.wait_for(Option::is_some).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

/// Fails if the node is shedding.
pub(super) fn check(context: &ServiceContext) -> Result<(), Status> {
    let Some(trouble) = *context.handle.signals().shedding.borrow() else { return Ok(()) };
    let node = context.node.id;
    Err(Status::unavailable(format!("{node} is not serving, because {trouble}: use another node")))
}

/// Whether these nodes can do more for clients than this one: commit writes, or at least serve
/// linearizable reads.
async fn serve_better(context: &ServiceContext, healthy: &BTreeSet<NodeId>) -> bool {
    let Some(status) = context.handle.status().await else { return false };
    let voters = &status.membership.voters;
    voters.len() < 2 * voters.intersection(healthy).count()
        || timeout(probe_timeout(context), context.handle.catch_up()).await.is_err()
}

/// The other members that keep up with the log, and serve linearizable reads.
async fn healthy_peers(context: &ServiceContext) -> BTreeSet<NodeId> {
    let mut others = context.node.address_book.members();
    others.remove(&context.node.id);
    let probe = async |id| is_healthy(context, id).await.then_some(id);
    join_all(others.into_iter().map(probe)).await.into_iter().flatten().collect()
}

fn probe_timeout(context: &ServiceContext) -> Duration {
    PROBE_TIMEOUT.max(2 * context.election_timeout())
}

async fn is_healthy(context: &ServiceContext, id: NodeId) -> bool {
    let node = &context.node;
    for address in node.address_book.peer_addresses(id) {
        if let Ok(list) =
            members::fetch_from(&node.security, &address, probe_timeout(context)).await
        {
            return list.is_current && !list.has_trouble;
        }
    }
    false
}
