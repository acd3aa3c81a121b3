//! Guards against removing a node that holds the only copy of some data.
//!
//! If a quorum of nodes lose their data directories and restart, they bootstrap a new cluster. A
//! node that kept its directory then has the only copy of the old data, although it looks like a
//! lagging follower. If that node is down, its log cannot be inspected. The only clue is then that
//! it has never participated in the new cluster.

use std::time::Duration;

use raft_api::pb::{Role, StatusResponse};
use raft_console::exit::ProgramExit;
use raft_sdk::internal::Difference;
use raft_sdk::{Client, Member};
use tokio::time::sleep;

use super::super::format::Format;
use super::super::{Failure, print_message};

/// A node whose log conflicts with the leader's truncates it within this time.
const TRUNCATION_TIMEOUT: Duration = Duration::from_millis(500);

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
        if has_never_joined(client, member).await {
            let id = member.id;
            let warning = format!(
                "warning: n{id} is not responding, and has never taken part in this cluster. If \
                 the other members have lost their data directories, n{id} has the only copy of \
                 the old data: keep its directory."
            );
            print_message(format, "warning", &warning);
        }
        if let Some(last_index) = only_copy_index(client, member).await {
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
async fn has_never_joined(client: &Client, member: &Member) -> bool {
    let Ok(leader) = client.get_leader().await else { return false };
    let Ok(leader_info) = client.identity(&leader.addr).await else { return false };
    leader_info.unmet_members.contains(&member.id)
        && client.status(&member.client).await.status.is_err()
}

/// Returns the member's last log index if it may hold the only copy of its data: it belongs to a
/// previous cluster, or its log stays longer than the leader's.
async fn only_copy_index(client: &Client, member: &Member) -> Option<u64> {
    let mut waited = Duration::ZERO;
    loop {
        // Query the leader last, because its log keeps growing under load.
        let node_info = client.status(&member.client).await.status.ok()?;
        let leader = client.get_leader().await.ok()?;
        let leader = client.status(&leader.addr).await.status.ok()?;
        if is_from_previous_cluster(client, member, &leader).await {
            return Some(node_info.last_index);
        }
        if !has_longer_log(&node_info, &leader) {
            return None;
        }
        if waited >= TRUNCATION_TIMEOUT {
            return Some(node_info.last_index);
        }
        sleep(POLL_INTERVAL).await;
        waited += POLL_INTERVAL;
    }
}

/// Whether the node belongs to another cluster, and the leader was a member of that cluster too.
async fn is_from_previous_cluster(
    client: &Client,
    member: &Member,
    leader: &StatusResponse,
) -> bool {
    let node_info = client.identity(&member.client).await;
    let leader_info = client.identity(&leader.leader_addr).await;
    let Ok(node_info) = node_info else { return false };
    let Ok(leader_info) = leader_info else { return false };
    !node_info.shares_cluster_with(&leader_info)
        && node_info.node != leader_info.node
        && node_info.members.contains_key(&leader_info.node)
}

fn has_longer_log(node_info: &StatusResponse, leader: &StatusResponse) -> bool {
    let is_following = node_info.leader_id == leader.node_id && node_info.term == leader.term;
    leader.role() == Role::Leader
        && node_info.node_id != leader.node_id
        && !is_following
        && !node_info.removed
        && leader.last_index < node_info.last_index
}
