//! While this node does not serve, asks the other members whether they do. The driver decides from
//! their responses what happens to this node's clients.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb::ClusterMembers;
use raft_core::NodeId;
use raft_replica::driver::Survey;
use raft_rpc::dial::dial;
use tokio::time::sleep;

use super::{ServiceContext, members};

/// The delay before each survey. A node that recovers sooner asks nobody.
const INTERVAL: Duration = Duration::from_millis(500);

/// How another member has responded.
enum Response {
    List(ClusterMembers),
    /// Its process is not running.
    Refused,
    /// It may be serving on the other side of a partition.
    Unreachable,
}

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
    let responses = join_all(others.iter().map(|&id| ask(context, id))).await;

    let mut survey = Survey { serving: BTreeSet::new(), is_outage: true, is_removed: false };
    for (id, response) in others.into_iter().zip(responses) {
        match response {
            Response::List(list) if list.is_current => {
                survey.is_outage = false;
                survey.serving.extend((!list.has_trouble).then_some(id));
                survey.is_removed |= members::confirms_removal(context, &list).await;
            }
            Response::List(_) | Response::Refused => (),
            Response::Unreachable => survey.is_outage = false,
        }
    }
    survey
}

async fn ask(context: &ServiceContext, id: NodeId) -> Response {
    let node = &context.node;
    let limit = members::fetch_timeout(&node.config);
    let mut addresses = node.address_book.peer_addresses(id);
    for address in &addresses {
        if let Ok(list) = members::fetch_from(&node.security, address, limit).await {
            return Response::List(list);
        }
    }
    // A firewall or a proxy may refuse peer connections to a node that still serves its clients.
    let client_address = node.address_book.client_address(id);
    if !client_address.is_empty() {
        addresses = vec![client_address];
    }
    let attempts = join_all(addresses.iter().map(|address| dial(address, limit))).await;
    if attempts.into_iter().all(|attempt| attempt.is_err_and(|error| error.is_refused())) {
        Response::Refused
    } else {
        Response::Unreachable
    }
}
