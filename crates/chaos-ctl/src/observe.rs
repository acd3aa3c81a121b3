//! Polls node status to determine the leader, and which nodes are keeping up.

mod requests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use chaos_files::states::Role;
use futures_util::future::join_all;
use raft_api::pb::{GetMessageTraceResponse, StatusResponse};
use raft_api::status_warnings;
use raft_config::{ClusterSpec, NodeConfig};
use raft_sdk::internal::health;
use tokio::time::{Instant, timeout};

use self::requests::Requests;
pub(crate) use self::requests::{REQUEST_TIMEOUT, SILENT_NODE_TIMEOUT};
use crate::NodeId;
use crate::exit::Failure;
use crate::system::System;
use crate::system::adapter::{Change, Observer};
use crate::system::status::NodeReport;

/// Polls nodes for their status.
#[derive(Clone, Debug)]
pub(crate) struct StatusPoller {
    nodes: BTreeSet<NodeId>,
    pub(crate) observer: Arc<dyn Observer>,
    requests: Arc<Requests>,
}

impl StatusPoller {
    /// Creates a poller for a cluster. It connects and reconnects lazily.
    pub(crate) fn new(config: &ClusterSpec, system: &System) -> Result<Self, Failure> {
        Ok(Self::with_observer(config, system.file.adapter().observer(system, config)?))
    }

    /// Creates a poller that queries the nodes through `observer`.
    pub(crate) fn with_observer(config: &ClusterSpec, observer: Arc<dyn Observer>) -> Self {
        let nodes = config.nodes.iter().map(|node| node.id).collect();
        Self { nodes, observer, requests: Arc::default() }
    }

    /// Adds a node.
    pub(crate) fn add(&mut self, node: &NodeConfig) -> Result<(), Failure> {
        self.observer.add(node)?;
        self.nodes.insert(node.id);
        Ok(())
    }

    /// Removes a node.
    pub(crate) fn remove(&mut self, id: NodeId) {
        self.nodes.remove(&id);
    }

    /// Records that a node has exited, has started or has been paused. Its earlier responses no
    /// longer count, and polls wait only briefly for it until it responds again.
    pub(crate) fn expect_silence(&self, id: NodeId) {
        self.observer.notify(Change::ResponsesStale(id, Instant::now()));
        self.requests.expect_silence(id);
    }

    /// Polls the selected nodes in a burst. Each view contains a single response. Under load, nodes
    /// rarely have the same applied index at the same moment, but they often pass the same index
    /// during the burst, so their state hashes can be compared.
    pub(crate) async fn poll_repeatedly(
        &self,
        filter: impl Fn(NodeId) -> bool,
        duration: Duration,
    ) -> Vec<View> {
        let deadline = Instant::now() + duration;
        let selected = self.nodes.iter().filter(|id| filter(**id));
        let series = selected.map(async |id| {
            let mut seen = Vec::new();
            while Instant::now() < deadline {
                let nodes = BTreeMap::from([(*id, self.query(*id, REQUEST_TIMEOUT).await)]);
                seen.push(View { at: Instant::now(), nodes });
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            seen
        });
        join_all(series).await.into_iter().flatten().collect()
    }

    /// Polls every node's commit index until the future is dropped.
    pub(crate) async fn follow_commits(&self, on_commit: impl Fn(u64)) {
        const INTERVAL_MIN: Duration = Duration::from_millis(2);
        const INTERVAL_MAX: Duration = Duration::from_millis(100);
        join_all(self.nodes.iter().map(async |id| {
            let mut index = 0;
            let mut grew_at = Instant::now();
            loop {
                let response = self.query(*id, REQUEST_TIMEOUT).await;
                let latest = response.map_or(index, |status| status.commit_index);
                on_commit(latest);
                if index < latest {
                    index = latest;
                    grew_at = Instant::now();
                }
                // Back off: a long outage is measured to within 1 % of its length.
                tokio::time::sleep((grew_at.elapsed() / 100).clamp(INTERVAL_MIN, INTERVAL_MAX))
                    .await;
            }
        }))
        .await;
    }

    /// Polls all nodes concurrently.
    pub(crate) async fn poll(&self) -> View {
        self.poll_nodes(|_all| true, REQUEST_TIMEOUT).await
    }

    /// Fetches traces from the nodes that responded to a poll. With `all`, they record every
    /// message.
    pub(crate) async fn traces(
        &self,
        view: &View,
        all: bool,
        wait_max: Duration,
    ) -> BTreeMap<NodeId, GetMessageTraceResponse> {
        let responses = view.responses().map(async |(id, _)| {
            Some((id, timeout(wait_max, self.observer.trace(id, all)).await.ok()??))
        });
        join_all(responses).await.into_iter().flatten().collect()
    }

    /// Polls the selected nodes concurrently, and waits at most `wait_max` for them.
    pub(crate) async fn poll_nodes(
        &self,
        filter: impl Fn(NodeId) -> bool,
        wait_max: Duration,
    ) -> View {
        let selected = self.nodes.iter().filter(|id| filter(**id));
        let responses = selected.map(async |id| (*id, self.query(*id, wait_max).await));
        let nodes = join_all(responses).await.into_iter().collect();
        View { at: Instant::now(), nodes }
    }

    async fn query(&self, id: NodeId, wait_max: Duration) -> Result<NodeReport, String> {
        let observer = Arc::clone(&self.observer);
        self.requests.send(id, async move { observer.status(id).await }, wait_max).await
    }
}

/// Status responses from several nodes at about the same time.
#[derive(Clone, Debug)]
pub(crate) struct View {
    /// When the last response arrived.
    pub(crate) at: Instant,
    /// The status of each node, or the reason why there is none.
    pub(crate) nodes: BTreeMap<NodeId, Result<NodeReport, String>>,
}

impl View {
    /// The status of a node. `None` if the node did not respond.
    pub(crate) fn status(&self, id: NodeId) -> Option<&NodeReport> {
        self.nodes.get(&id)?.as_ref().ok()
    }

    /// The role of a node, for events.
    pub(crate) fn role_of(&self, id: NodeId) -> Role {
        match self.status(id).map(|status| status.role) {
            Some(Role::Leader) if self.leader().is_some_and(|(leader, _)| leader == id) => {
                Role::Leader
            }
            Some(Role::Leader) => Role::FormerLeader,
            Some(role) => role,
            None => Role::Silent,
        }
    }

    /// The nodes that responded, with their status.
    pub(crate) fn responses(&self) -> impl Iterator<Item = (NodeId, &NodeReport)> {
        self.nodes.iter().filter_map(|(id, response)| Some((*id, response.as_ref().ok()?)))
    }

    /// The full status responses of `raft-server` nodes.
    pub(crate) fn details(&self) -> impl Iterator<Item = (NodeId, &StatusResponse)> {
        self.responses().filter_map(|(id, status)| Some((id, status.details.as_ref()?)))
    }

    /// The leader. If several nodes claim leadership, the highest term wins; the others are stale
    /// leaders.
    pub(crate) fn leader(&self) -> Option<(NodeId, &NodeReport)> {
        let claims = self.responses().filter(|(_, status)| status.role == Role::Leader);
        claims.max_by_key(|(_, status)| status.term)
    }

    /// Whether a node reports that it was removed from the cluster. Such a node need not follow the
    /// leader.
    pub(crate) fn is_removed(&self, id: NodeId) -> bool {
        self.status(id).is_some_and(NodeReport::is_removed)
    }

    /// Whether a quorum follows a leader that has committed an entry.
    pub(crate) fn is_serving(&self) -> bool {
        let Some((leader, claim)) = self.leader() else { return false };
        let follows =
            |status: &NodeReport| status.leader_id == leader.0 && status.term == claim.term;
        let following =
            self.responses().filter(|(_, status)| follows(status) && !status.is_excluded()).count();
        let nodes = self.nodes.keys().filter(|id| !self.is_removed(**id)).count();
        claim.commit_index > 0 && nodes < 2 * following
    }

    /// Whether all nodes responded and agree on the leader. Removed nodes must respond, but need
    /// not agree.
    pub(crate) fn is_agreed(&self) -> bool {
        let Some((leader, claim)) = self.leader() else {
            return false;
        };
        let follows =
            |status: &NodeReport| status.leader_id == leader.0 && status.term == claim.term;
        let agrees = |status: &NodeReport| status.is_removed() || follows(status);
        self.nodes.values().all(|response| response.as_ref().is_ok_and(agrees))
    }

    /// Describes the nodes that have not applied this index.
    pub(crate) fn describe_lagging(&self, index: u64) -> Vec<String> {
        let short = self.nodes.iter().filter_map(|(id, response)| match response {
            Ok(NodeReport { details: Some(status), .. }) => {
                let behind = health::behind(status, index)?;
                Some(status_warnings::full_disk(status).unwrap_or_else(|| behind.to_string()))
            }
            Ok(NodeReport { applied_index, .. }) => (*applied_index < index)
                .then(|| format!("{id} is responding, but is at index {applied_index} of {index}")),
            Err(reason) => Some(format!("{id} is not responding: {reason}")),
        });
        short.collect()
    }
}

/// A fixed target for the followers: the leader's log as it was when the leader was first seen.
#[derive(Debug, Default)]
pub(crate) struct LeaderLog {
    /// The latest leader and its term.
    leader: Option<(NodeId, u64)>,
    /// That leader's last log index when it was first seen. This includes the no-op entry at the
    /// start of its term.
    last_index: u64,
}

impl LeaderLog {
    /// Returns the index that the nodes must reach, or 0 if the view has no leader.
    pub(crate) fn update(&mut self, view: &View) -> u64 {
        let Some((leader, claim)) = view.leader() else { return 0 };
        if self.leader != Some((leader, claim.term)) {
            self.leader = Some((leader, claim.term));
            self.last_index = claim.last_index;
        }
        self.last_index
    }
}

/// Tracks which nodes are keeping up, that is, have recently applied all entries that the leader
/// had committed in an earlier view. A busy node therefore qualifies, but a stalled one does not.
#[derive(Clone, Debug, Default)]
pub(crate) struct CatchUp {
    nodes: BTreeMap<NodeId, CatchUpProgress>,
}

#[derive(Clone, Copy, Debug, Default)]
struct CatchUpProgress {
    target_index: Option<u64>,
    reached: Option<Instant>,
}

impl CatchUp {
    /// A node is considered lagging if it has not reached its target index (a commit index that the
    /// leader reported earlier) for this long. Polls are a second apart.
    const PROGRESS_TIMEOUT: Duration = Duration::from_secs(3);

    /// Updates the progress from a view.
    pub(crate) fn record(&mut self, view: &View) {
        let commit = view.leader().map(|(_, claim)| claim.commit_index).filter(|index| *index > 0);
        for (id, status) in view.responses().filter(|(_, status)| !status.is_excluded()) {
            let node = self.nodes.entry(id).or_default();
            let target_index = node.target_index.or(commit);
            if target_index.is_some_and(|target_index| target_index <= status.applied_index) {
                *node = CatchUpProgress { target_index: commit, reached: Some(view.at) };
            } else {
                node.target_index = target_index;
            }
        }
    }

    /// Whether a node is keeping up.
    pub(crate) fn is_keeping_up(&self, id: NodeId, now: Instant) -> bool {
        let reached = self.nodes.get(&id).and_then(|node| node.reached);
        reached.is_some_and(|reached| now.duration_since(reached) <= Self::PROGRESS_TIMEOUT)
    }

    /// Forgets a node.
    pub(crate) fn forget(&mut self, id: NodeId) {
        self.nodes.remove(&id);
    }

    /// Resets the progress of all nodes. Each must catch up with the leader's commit index again
    /// before it is considered to be keeping up.
    pub(crate) fn restart(&mut self) {
        self.nodes.clear();
    }
}

#[cfg(test)]
mod tests {
    use raft_api::pb::Role;

    use super::*;

    fn status(role: Role, term: u64, leader_id: u64) -> StatusResponse {
        StatusResponse { role: role.into(), term, leader_id, ..Default::default() }
    }

    fn view(nodes: impl IntoIterator<Item = StatusResponse>) -> View {
        let nodes =
            (1..).map(NodeId).zip(nodes.into_iter().map(|status| Ok(status.into()))).collect();
        View { at: Instant::now(), nodes }
    }

    #[test]
    fn leader_has_the_highest_term() {
        let stale = status(Role::Leader, 4, 1);
        let fresh = status(Role::Leader, 5, 2);
        let seen = view([stale, fresh, status(Role::Follower, 5, 2)]);
        assert_eq!(seen.leader().map(|(id, _)| id), Some(NodeId(2)));
        assert!(!seen.is_agreed(), "n1 is a stale leader");
    }

    #[test]
    fn agreement_needs_every_node() {
        let led = || [status(Role::Leader, 5, 1), status(Role::Follower, 5, 1)];
        assert!(view(led()).is_agreed());
        let mut missing = view(led());
        missing.nodes.insert(NodeId(3), Err("not reachable".to_owned()));
        assert!(!missing.is_agreed());
        assert!(!view([status(Role::Follower, 5, 2), status(Role::Follower, 5, 2)]).is_agreed());
    }

    /// A full disk must not trigger advice about the data directory.
    #[test]
    fn a_full_disk_explains_why_a_node_is_behind() {
        let disk_space = raft_api::pb::DiskSpace::Out.into();
        let full = StatusResponse { node_id: 2, disk_space, ..StatusResponse::default() };
        let short = view([status(Role::Leader, 5, 1), full]).describe_lagging(7);
        assert!(short[1].starts_with("n2 cannot store anything: its disk is full"), "{short:?}");
    }

    /// A removed node need not follow the leader, and an unhealthy node does not keep the others
    /// from serving.
    #[test]
    fn cluster_serves_with_missing_nodes() {
        let led = |role, term| StatusResponse { commit_index: 3, ..status(role, term, 1) };
        let removed = StatusResponse { removed: true, ..Default::default() };
        let pair = view([led(Role::Leader, 5), led(Role::Follower, 5), removed]);
        assert!(pair.is_agreed() && pair.is_serving() && pair.describe_lagging(0).is_empty());
        let stranger =
            view([led(Role::Leader, 5), led(Role::Follower, 5), StatusResponse::default()]);
        assert!(!stranger.is_agreed() && stranger.is_serving());
        let alone = view([led(Role::Leader, 5), StatusResponse::default()]);
        assert!(!alone.is_serving());
    }

    /// A view of a leader and a follower with these applied indexes.
    fn pair(led: u64, follows: u64) -> View {
        let leader =
            StatusResponse { commit_index: led, applied_index: led, ..status(Role::Leader, 2, 1) };
        let follower = status(Role::Follower, 2, 1);
        view([
            leader,
            StatusResponse {
                commit_index: follows,
                applied_index: follows,
                last_index: follows,
                ..follower
            },
        ])
    }

    #[test]
    fn catch_up_needs_progress_under_load() {
        let mut pace = CatchUp::default();
        let n2 = NodeId(2);
        pace.record(&pair(10, 8));
        assert!(!pace.is_keeping_up(n2, Instant::now()), "not yet");
        pace.record(&pair(20, 12));
        pace.record(&pair(30, 21));
        let now = Instant::now();
        assert!(pace.is_keeping_up(n2, now), "the previous poll's commit index is applied");
        assert!(
            !pace.is_keeping_up(n2, now + 2 * CatchUp::PROGRESS_TIMEOUT),
            "the progress is stale"
        );
        pace.restart();
        for _poll in 0..3 {
            pace.record(&pair(30, 0));
        }
        assert!(!pace.is_keeping_up(n2, Instant::now()));
        assert!(pace.is_keeping_up(NodeId(1), Instant::now()));
    }
}
