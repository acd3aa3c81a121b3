//! Surveys a cluster's members, node status and leadership for the `status` commands of
//! `raft-client` and `chaos-ctl`.

mod leadership;

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb::{GetConfigurationResponse, StatusResponse};
use raft_rpc::dial::resolve;
use tokio::time::{Instant, sleep, timeout_at};

use crate::Client;
use crate::client::NodeStatus;
use crate::identity::NodeIdentity;
use crate::internal::health::{self, Problem};

pub use leadership::Leadership;

/// The maximum number of status polls. Once the leader has committed an entry, two are enough to
/// distinguish a busy node from a stuck one.
const POLLS_MAX: usize = 5;

/// The maximum number of further polls if a follower may have stalled. They take a little longer
/// than [`health::SILENCE_MAX`].
const STALL_POLLS_MAX: usize = 7;

/// Long enough for a busy node to make progress.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

/// The timeout for a survey's optional requests.
pub fn optional_timeout(client: &Client) -> Duration {
    Duration::from_millis(500).min(client.options().operation_timeout / 2)
}

/// Starts connecting to these nodes, and waits for their DNS lookups. A survey does not retry, so a
/// slow name server would otherwise make the nodes appear down.
pub async fn wait_for_dns(client: &Client, addrs: &[String], deadline: Instant) {
    let lookups = addrs.iter().map(async |addr| {
        let connecting = async { client.directory().link(addr).any_connection().await };
        // Both share one lookup, and the connection attempt continues in the background.
        tokio::select! {
            biased;
            _ = resolve(addr) => (),
            _ = connecting => (),
        }
    });
    drop(timeout_at(deadline, join_all(lookups)).await);
}

/// The cluster's members. Empty if no node reports them in time.
pub async fn members(client: &Client) -> GetConfigurationResponse {
    let deadline = Instant::now() + client.options().operation_timeout / 2;
    client.get_configuration_until(optional_timeout(client), deadline).await.unwrap_or_default()
}

/// Polls these nodes concurrently.
pub async fn poll(client: &Client, addrs: impl IntoIterator<Item = &String>) -> Vec<NodeStatus> {
    join_all(addrs.into_iter().map(|addr| client.status(addr))).await
}

/// Polls again, within the deadline, if a node is lagging or nothing has been applied yet. Updates
/// `nodes` and returns an earlier poll for comparison, or a copy of `nodes` if there was no new
/// poll.
pub async fn poll_again(
    client: &Client,
    nodes: &mut Vec<NodeStatus>,
    deadline: Instant,
) -> Vec<NodeStatus> {
    let has_time = |nodes: &[NodeStatus]| {
        let round_trip = nodes.iter().map(|node| node.round_trip).max().unwrap_or_default();
        Instant::now() + POLL_INTERVAL + round_trip <= deadline
    };
    let mut earlier = nodes.clone();
    for _ in 1..POLLS_MAX {
        let reports = reports(nodes);
        if !health::is_uneven(&reports) || !has_time(nodes) {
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

    for _ in 0..STALL_POLLS_MAX {
        if !health::is_stall_undecided(&reports(nodes), &reports(&earlier)) || !has_time(nodes) {
            break;
        }
        sleep(POLL_INTERVAL).await;
        *nodes = poll(client, earlier.iter().map(|node| &node.addr)).await;
    }
    earlier
}

/// The reports of the nodes that responded.
pub fn reports(nodes: &[NodeStatus]) -> Vec<&StatusResponse> {
    nodes.iter().filter_map(|node| node.status.as_ref().ok()).collect()
}

/// The identities of the responding nodes, by address. Their connections already cache them.
pub async fn identities(client: &Client, nodes: &[NodeStatus]) -> BTreeMap<String, NodeIdentity> {
    let responded = nodes.iter().filter(|node| node.status.is_ok());
    let identities = responded
        .map(async |node| Some((node.addr.clone(), client.identity(&node.addr).await.ok()?)));
    join_all(identities).await.into_iter().flatten().collect()
}

/// [`health::why_no_leader`] for the responses of all nodes.
pub fn why_no_leader(
    nodes: &[NodeStatus],
    identities: &BTreeMap<String, NodeIdentity>,
) -> Option<Problem> {
    let responses = nodes
        .iter()
        .filter_map(|node| Some((node.status.as_ref().ok()?, identities.get(&node.addr))));
    let responses: Vec<_> = responses.collect();
    health::why_no_leader(&responses, responses.len() == nodes.len())
}
