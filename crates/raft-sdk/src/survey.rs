//! Surveys a cluster: its members, the status of each node, and who leads. The `status` commands of
//! `raft-client` and `chaos-ctl` print the result. Internal.

mod leadership;

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb::{GetConfigurationResponse, StatusResponse};
use tokio::time::{Instant, sleep};

use crate::health::{self, Problem};
use crate::{Client, NodeIdentity, NodeStatus};

pub use leadership::Leadership;

/// A survey asks for the status at most this many times. Two answers distinguish a busy node from a
/// node that makes no progress, if the leader has committed an entry.
const POLLS_MAX: usize = 5;

/// In this time, a busy node makes progress.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The time limit for answers without which a survey can continue.
pub fn optional_timeout(client: &Client) -> Duration {
    Duration::from_millis(500).min(client.options().operation_timeout / 2)
}

/// The members of the cluster. The list is empty if no node names them in time.
pub async fn members(client: &Client) -> GetConfigurationResponse {
    let deadline = Instant::now() + client.options().operation_timeout / 2;
    client.get_configuration_until(optional_timeout(client), deadline).await.unwrap_or_default()
}

/// Asks all these nodes at once.
pub async fn poll(client: &Client, addrs: impl IntoIterator<Item = &String>) -> Vec<NodeStatus> {
    join_all(addrs.into_iter().map(|addr| client.status(addr))).await
}

/// Asks the nodes again while further answers could show more, but not beyond the deadline. Returns
/// the answers before the last ones, or the same answers if it did not ask.
pub async fn poll_again(
    client: &Client,
    nodes: &mut Vec<NodeStatus>,
    deadline: Instant,
) -> Vec<NodeStatus> {
    let mut earlier = nodes.clone();
    for _ in 1..POLLS_MAX {
        let reports = reports(nodes);
        let took = nodes.iter().map(|node| node.round_trip).max().unwrap_or_default();
        if !health::is_uneven(&reports) || deadline < Instant::now() + POLL_INTERVAL + took {
            break;
        }
        let is_last = health::leader(&reports).is_some_and(|leader| leader.commit_index > 0);
        sleep(POLL_INTERVAL).await;
        earlier = std::mem::take(nodes);
        *nodes = poll(client, earlier.iter().map(|node| &node.addr)).await;
        if is_last {
            break;
        }
    }
    earlier
}

/// The reports of the nodes that answered.
pub fn reports(nodes: &[NodeStatus]) -> Vec<&StatusResponse> {
    nodes.iter().filter_map(|node| node.status.as_ref().ok()).collect()
}

/// The identities of the nodes that answered, by address. Their connections already know them.
pub async fn identities(client: &Client, nodes: &[NodeStatus]) -> BTreeMap<String, NodeIdentity> {
    let answered = nodes.iter().filter(|node| node.status.is_ok());
    let identities = answered
        .map(async |node| Some((node.addr.clone(), client.identity(&node.addr).await.ok()?)));
    join_all(identities).await.into_iter().flatten().collect()
}

/// [`health::why_no_leader`] for the answers of all nodes.
pub fn why_no_leader(
    nodes: &[NodeStatus],
    identities: &BTreeMap<String, NodeIdentity>,
) -> Option<Problem> {
    let answers =
        nodes.iter().filter_map(|it| Some((it.status.as_ref().ok()?, identities.get(&it.addr))));
    let answers: Vec<_> = answers.collect();
    health::why_no_leader(&answers, answers.len() == nodes.len())
}
