//! While this node does not serve, asks the other members whether they do. The driver decides from
//! their responses what happens to this node's clients.

use std::time::Duration;

use futures_util::StreamExt as _;
use futures_util::future::join_all;
use futures_util::stream::FuturesUnordered;
use raft_api::pb::ClusterMembers;
use raft_core::NodeId;
use raft_replica::driver::Survey;
use raft_rpc::dial::dial;
use tokio::time::sleep;

use super::{ServiceContext, members};

/// The delay before each survey. A node that recovers sooner asks nobody.
const INTERVAL: Duration = Duration::from_millis(500);

/// Runs until the event loop exits.
pub(super) async fn run(context: ServiceContext) {
    let mut view = context.handle.watch();
    while view.wait_for(|view| view.serving.needs_survey()).await.is_ok() {
        sleep(INTERVAL).await;
        if context.handle.view().serving.needs_survey()
            && context.handle.record_survey(survey(&context).await).await.is_none()
        {
            return;
        }
    }
}

async fn survey(context: &ServiceContext) -> Survey {
    let node = &context.node;
    let mut others = node.address_book.members();
    if others.is_empty() {
        // A joining node knows only its cluster file.
        others.extend(node.config.nodes.iter().map(|node| node.id));
    }
    others.remove(&node.id);
    let mut responses: FuturesUnordered<_> =
        others.into_iter().map(async |id| (id, fetch_list(context, id).await)).collect();

    let mut survey = Survey { is_outage: true, ..Survey::default() };
    let mut silent = Vec::new();
    while let Some((id, list)) = responses.next().await {
        silent.extend(list.is_none().then_some(id));
        let Some(list) = list.filter(|list| list.is_current) else { continue };
        survey.is_outage = false;
        survey.serving.extend((!list.has_trouble).then_some(id));
        survey.is_removed |= members::confirms_removal(context, &list).await;
        // An unreachable member must not delay the result. Only disk trouble needs a quorum.
        if !survey.serving.is_empty() && !context.handle.view().serving.has_disk_trouble {
            break;
        }
    }
    if survey.is_outage {
        let stopped = join_all(silent.into_iter().map(|id| is_stopped(context, id))).await;
        survey.is_outage = !stopped.contains(&false);
    }
    survey
}

async fn fetch_list(context: &ServiceContext, id: NodeId) -> Option<ClusterMembers> {
    let node = &context.node;
    let limit = members::fetch_timeout(&node.config);
    for address in node.address_book.peer_addresses(id) {
        if let Ok(list) = members::fetch_from(&node.security, &address, limit).await {
            return Some(list);
        }
    }
    None
}

/// Whether a member refuses connections. An unreachable one may be serving on the other side of a
/// partition.
async fn is_stopped(context: &ServiceContext, id: NodeId) -> bool {
    let node = &context.node;
    // A firewall or a proxy may refuse peer connections to a node that still serves its clients.
    let addresses = match node.address_book.client_address(id) {
        client if client.is_empty() => node.address_book.peer_addresses(id),
        client => vec![client],
    };
    let limit = members::fetch_timeout(&node.config);
    let attempts = join_all(addresses.iter().map(|address| dial(address, limit))).await;
    attempts.into_iter().all(|attempt| attempt.is_err_and(|error| error.is_refused()))
}
