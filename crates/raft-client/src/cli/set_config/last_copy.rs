//! Guards against removing a node that holds the only copy of some data.
//!
//! If a quorum of nodes lose their data directories and restart, they bootstrap a new cluster. A
//! node that kept its directory then has the only copy of the old data, although it looks like a
//! lagging follower. If it is down, its data cannot be compared, but the new cluster does know that
//! it has never participated.

use std::time::Duration;

use raft_api::pb::{Role, StatusResponse};
use raft_console::exit::ProgramExit;
use raft_sdk::{Client, Difference, Member};
use tokio::time::sleep;

use super::super::format::Format;
use super::super::{Failure, say};

/// A node whose log conflicts with the leader's truncates it within this time.
const TIME_LIMIT: Duration = Duration::from_millis(500);

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Rejects the removal of a member that has a longer log than the leader and is not following it.
/// Warns if an unresponsive member may have such a log.
pub(super) async fn check(
    client: &Client,
    differences: &[Difference],
    format: Format,
) -> Result<(), Failure> {
    for difference in differences {
        let Difference::Removed(member) = difference else { continue };
        if has_never_taken_part(client, member).await {
            let id = member.id;
            let warning = format!(
                "warning: n{id} is not responding, and has never taken part in this cluster. If \
                 the other members have lost their data directories, n{id} has the only copy of \
                 the old data: keep its directory."
            );
            say(format, "warning", &warning);
        }
        if let Some(last_index) = only_copy(client, member).await {
            let id = member.id;
            let message = format!(
                "n{id} has log entries up to index {last_index} that the other members do not have. They may \
                 have lost their data directories"
            );
            let hint = format!(
                "`raft-server recover` creates a new cluster from the data on n{id}. --force \
                 removes n{id} anyway"
            );
            return Err(Failure::new(ProgramExit::Refused, message, Some(&hint)));
        }
    }
    Ok(())
}

/// Whether this is an unresponsive initial member that the cluster has never heard from.
async fn has_never_taken_part(client: &Client, member: &Member) -> bool {
    let Ok(leader) = client.get_leader().await else { return false };
    let Ok(of_leader) = client.identity(&leader.addr).await else { return false };
    of_leader.unmet_members.contains(&member.id)
        && client.status(&member.client).await.status.is_err()
}

/// The last index of the member's log, if the log stays longer than the leader's.
async fn only_copy(client: &Client, member: &Member) -> Option<u64> {
    let mut waited = Duration::ZERO;
    loop {
        // Query the leader last, because its log keeps growing under load.
        let of_node = client.status(&member.client).await.status.ok()?;
        let leader = client.get_leader().await.ok()?;
        let leader = client.status(&leader.addr).await.status.ok()?;
        if is_of_former_cluster(client, member, &leader).await {
            return Some(of_node.last_index);
        }
        if !is_longer(&of_node, &leader) {
            return None;
        }
        if waited >= TIME_LIMIT {
            return Some(of_node.last_index);
        }
        sleep(POLL_INTERVAL).await;
        waited += POLL_INTERVAL;
    }
}

/// Whether the node belongs to another cluster, and the leader was a member of that cluster too.
async fn is_of_former_cluster(client: &Client, member: &Member, leader: &StatusResponse) -> bool {
    let of_node = client.identity(&member.client).await;
    let of_leader = client.identity(&leader.leader_addr).await;
    let Ok(of_node) = of_node else { return false };
    let Ok(of_leader) = of_leader else { return false };
    !of_node.shares_cluster_with(&of_leader)
        && of_node.node != of_leader.node
        && of_node.members.contains_key(&of_leader.node)
}

fn is_longer(of_node: &StatusResponse, leader: &StatusResponse) -> bool {
    let follows = of_node.leader_id == leader.node_id && of_node.term == leader.term;
    leader.role() == Role::Leader
        && of_node.node_id != leader.node_id
        && !follows
        && !of_node.removed
        && leader.last_index < of_node.last_index
}
