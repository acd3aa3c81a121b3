//! Detects a follower that makes no progress while the cluster is idle.
//!
//! Under load, such a follower visibly falls behind the leader between two polls. In an idle
//! cluster, only time distinguishes it from a follower that is about to catch up.

use std::time::Duration;

use raft_api::pb::{PeerStatus, StatusResponse};

use super::{SILENCE_MAX, leader, replication_problems};

/// A follower that lacks committed entries has stalled once nothing has changed for this long.
pub(super) const TIMEOUT: Duration = SILENCE_MAX;

/// Whether the node has not acknowledged all entries that the leader has committed.
pub(super) fn lacks_committed_entries(node: &StatusResponse, leader: &StatusResponse) -> bool {
    progress(node, leader).is_some_and(|peer| peer.match_index < leader.commit_index)
}

/// How long a follower that lacks committed entries has made no progress, given an earlier and a
/// later report of the follower and of its leader. `None` if it lacks none, or is catching up.
pub(super) fn duration(
    [node_before, node]: [&StatusResponse; 2],
    [leader_before, leader]: [&StatusResponse; 2],
) -> Option<Duration> {
    let position = |node: &StatusResponse, peer: &PeerStatus| {
        [
            peer.match_index,
            node.last_index,
            node.durable_index,
            node.applied_index,
            node.snapshot_bytes_received,
        ]
    };
    let peer = progress(node, leader)?;
    let has_moved = position(node_before, progress(node, leader_before)?) != position(node, peer);
    // Building or loading a large snapshot takes a while, and moves no index.
    let awaits_snapshot = peer.state == "snapshot";
    let is_stalled = leader_before.term == leader.term
        && lacks_committed_entries(node, leader_before)
        && !has_moved
        && !awaits_snapshot;
    let elapsed_ms = leader.uptime_ms.saturating_sub(leader_before.uptime_ms);
    is_stalled.then(|| Duration::from_millis(elapsed_ms))
}

/// Whether the cluster looks healthy, but a follower may turn out to have stalled.
pub(crate) fn is_stall_undecided(reports: &[&StatusResponse], earlier: &[&StatusResponse]) -> bool {
    let Some(leader) = leader(reports) else { return false };
    let before = |id: u64| earlier.iter().copied().find(|report| report.node_id == id);
    let stall = |node: &&StatusResponse| {
        duration([before(node.node_id)?, node], [before(leader.node_id)?, leader])
    };
    reports.iter().any(|node| stall(node).is_some())
        && replication_problems(reports, earlier).is_empty()
}

/// The leader's view of the node.
fn progress<'a>(node: &StatusResponse, leader: &'a StatusResponse) -> Option<&'a PeerStatus> {
    leader.peers.iter().find(|peer| peer.id == node.node_id)
}
