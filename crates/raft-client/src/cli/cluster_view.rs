//! A point-in-time view of the cluster, for commands that poll before each step.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use raft_api::pb::{DiskSpace, LinkError, Role, StatusResponse};
use raft_sdk::internal::NodeIdentity;
use raft_sdk::internal::health::{SILENCE_MAX, exclusion};
use raft_sdk::{Client, Configuration, Fault, Member, MemberRole};
use tokio::time::{Instant, sleep};

use super::format::Format;
use super::print_message;

/// Timeout for finding the leader in one poll.
pub(super) const POLL_TIMEOUT: Duration = Duration::from_secs(2);

/// A follower is not healthy if the leader has not heard from it for longer than this. A command
/// that stops or removes a node needs a stricter limit than `status`.
const CONTACT_TIMEOUT: Duration = SILENCE_MAX.checked_div(2).unwrap();

const CATCH_UP_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A reason for waiting is printed once it has persisted this long.
const REPORT_DELAY: Duration = Duration::from_secs(1);

/// A node's self-reported status, identity and broken links.
#[derive(Clone, Debug, Default)]
pub(super) struct NodeResponse {
    pub(super) status: StatusResponse,
    pub(super) identity: NodeIdentity,
    pub(super) broken_links: Vec<LinkError>,
}

/// The membership and the leader's response.
#[derive(Debug)]
pub(super) struct LeaderView {
    pub(super) configuration: Configuration,
    pub(super) response: NodeResponse,
}

/// The responses from all nodes.
#[derive(Debug, Default)]
pub(super) struct ClusterView {
    /// Keyed by client address. These are more recent than the leader's response.
    pub(super) nodes: BTreeMap<String, Result<NodeResponse, Fault>>,
    pub(super) leader: Option<LeaderView>,
}

impl NodeResponse {
    pub(super) async fn fetch(client: &Client, addr: &str) -> Result<Self, Fault> {
        let identity = client.identity(addr).await?;
        let broken_links = client.diagnostics(addr).await?.links;
        Ok(Self { identity, broken_links, status: client.status(addr).await.status? })
    }

    pub(super) fn has_data(&self) -> bool {
        self.status.last_index > 0
    }
}

impl LeaderView {
    async fn fetch(client: &Client) -> Option<Self> {
        let configuration = client.configuration().await.ok()?;
        let addr = &configuration.member(configuration.leader)?.client;
        let response = NodeResponse::fetch(client, addr).await.ok()?;
        let status = &response.status;
        let is_leader = status.role() == Role::Leader && status.term == configuration.term;
        (is_leader && status.commit_index > 0).then_some(Self { configuration, response })
    }

    pub(super) fn voters(&self) -> Vec<&Member> {
        self.configuration
            .members
            .iter()
            .filter(|member| member.role == MemberRole::Voter)
            .collect()
    }

    /// The time since the leader last heard from this member.
    pub(super) fn silence(&self, id: u64) -> Duration {
        let peer = self.response.status.peers.iter().find(|peer| peer.id == id);
        Duration::from_millis(peer.map_or(0, |peer| peer.heard_ms))
    }

    /// Whether the leader is readmitting this member.
    pub(super) fn is_readmitting(&self, id: u64) -> bool {
        self.response.status.readmitting.contains(&id)
    }

    /// Whether the leader excludes this member from quorums.
    fn doubts(&self, id: u64) -> bool {
        self.response.status.peers.iter().any(|peer| peer.id == id && peer.is_in_doubt)
    }

    /// Whether the node has data and is replicating from this leader, or is the leader itself.
    pub(super) fn is_followed_by(&self, node: &NodeResponse) -> bool {
        let leader_status = &self.response.status;
        let status = &node.status;
        node.has_data()
            && (status.leader_id, status.term) == (leader_status.node_id, leader_status.term)
            && self.silence(status.node_id) <= CONTACT_TIMEOUT
    }
}

impl ClusterView {
    /// Queries the client's endpoints, and the members that they report.
    pub(super) async fn fetch(client: &Client) -> Self {
        let mut view = Self::default();
        view.query(client, client.options().endpoints.iter().cloned().collect()).await;
        let known = view.responses().flat_map(|node| node.identity.members.values());
        let discovered = known.filter(|addr| !view.nodes.contains_key(*addr)).cloned().collect();
        view.query(client, discovered).await;
        if view.has_followers() {
            view.leader = LeaderView::fetch(client).await;
        }

        // Query the nodes again, so that their responses are newer than the leader's.
        if let Some(leader) = &view.leader {
            let members = leader.configuration.members.iter().map(|member| &member.client);
            let addrs = view.nodes.keys().chain(members);
            let addrs_to_query =
                addrs.filter(|addr| view.nodes.get(*addr).is_none_or(Result::is_ok));
            let addrs_to_query = addrs_to_query.cloned().collect();
            view.query(client, addrs_to_query).await;
            view.await_followers(client).await;
        }
        view
    }

    /// Gives the followers a moment to persist what the leader had committed. Under load, a distant
    /// one is always behind at first.
    async fn await_followers(&mut self, client: &Client) {
        let deadline = Instant::now() + CONTACT_TIMEOUT;
        while let Some(leader) = &self.leader {
            let is_behind = |node: &NodeResponse| {
                leader.is_followed_by(node)
                    && node.status.durable_index < leader.response.status.commit_index
            };
            let behind = self.nodes.iter().filter(|(_, node)| node.as_ref().is_ok_and(is_behind));
            let addrs: BTreeSet<String> = behind.map(|(addr, _)| addr.clone()).collect();
            if addrs.is_empty() || deadline <= Instant::now() {
                return;
            }
            sleep(CATCH_UP_POLL_INTERVAL).await;
            self.query(client, addrs).await;
        }
    }

    async fn query(&mut self, client: &Client, addrs: BTreeSet<String>) {
        let addrs = addrs.into_iter().filter(|addr| !addr.is_empty());
        let responses = addrs.map(async |addr| {
            let response = NodeResponse::fetch(client, &addr).await;
            (addr, response)
        });
        self.nodes.extend(join_all(responses).await);
    }

    pub(super) fn responses(&self) -> impl Iterator<Item = &NodeResponse> {
        self.nodes.values().flatten()
    }

    /// Whether any node reports a leader.
    pub(super) fn has_followers(&self) -> bool {
        self.responses().any(|node| node.status.leader_id != 0 && !node.status.removed)
    }

    /// This node's response, or the reason why there is none.
    pub(super) fn response_from(&self, node: &Member) -> Result<&NodeResponse, String> {
        let id = node.id;
        let addr = &node.client;
        match self.nodes.get(addr) {
            Some(Ok(response)) if response.status.node_id == id => Ok(response),
            Some(Ok(response)) => {
                Err(format!("the node at {addr} is n{}, not n{id}", response.status.node_id))
            }
            Some(Err(fault)) => Err(format!("n{id} is not responding at {addr} ({fault})")),
            None => Err(format!("the client address of n{id} is unknown")),
        }
    }

    /// Whether neither node reports a broken link to the other.
    pub(super) fn are_connected(&self, one: &Member, other: &Member) -> bool {
        [(one, other), (other, one)].into_iter().all(|(from, to)| {
            self.response_from(from)
                .is_ok_and(|node| node.broken_links.iter().all(|link| link.peer != to.id))
        })
    }

    /// Whether the member follows the leader, has persisted all committed entries, has disk space
    /// left, and is neither in doubt nor in dispute.
    pub(super) fn is_healthy(&self, member: &Member) -> bool {
        let Some(leader) = &self.leader else { return false };
        let Ok(node) = self.response_from(member) else { return false };
        leader.is_followed_by(node)
            && leader.response.status.commit_index <= node.status.durable_index
            && node.status.disk_space() != DiskSpace::Out
            && exclusion(&node.status).is_none()
            && !leader.doubts(member.id)
    }
}

/// Reports why a command is waiting. Reasons are debounced, and printed only once.
#[derive(Debug, Default)]
pub(super) struct WaitReporter {
    /// The current reason, and when it first appeared.
    current: Option<(String, Instant)>,
    printed: String,
}

impl WaitReporter {
    /// Returns how long the reason has been unchanged.
    pub(super) fn report(&mut self, format: Format, reason: &str) -> Duration {
        self.current.take_if(|(current, _)| current != reason);
        let (_, since) = self.current.get_or_insert_with(|| (reason.to_owned(), Instant::now()));
        let elapsed = since.elapsed();
        if REPORT_DELAY <= elapsed && self.printed != reason {
            print_message(format, "note", &format!("waiting: {reason}"));
            reason.clone_into(&mut self.printed);
        }
        elapsed
    }
}

/// Fixtures for the command tests.
#[cfg(test)]
pub(super) mod samples {
    use raft_api::pb::PeerStatus;
    use raft_sdk::FaultKind;

    use super::*;

    pub(crate) fn voter(id: u64) -> Member {
        let [peer, client, http] = [0, 1, 2].map(|port| format!("n{id}:{port}"));
        Member::new(id, MemberRole::Voter, peer, client, http)
    }

    /// A cluster led by n1. Each letter describes a node, starting with n1: a `H`ealthy voter, a
    /// voter that is `B`ehind, `D`own, `E`mpty or from a `F`oreign cluster, or a `L`earner.
    /// Lower-case letters are non-members: `e`mpty, `d`own, `r`emoved or `f`oreign.
    pub(crate) fn view(nodes: &str) -> ClusterView {
        let mut view = ClusterView::default();
        let mut members = Vec::new();
        let mut peers = Vec::new();
        for (id, letter) in (1..).zip(nodes.chars()) {
            let mut node = NodeResponse::default();
            node.status.node_id = id;
            node.status.uptime_ms = 60_000;
            let follows = "HBL".contains(letter);
            if !"Ee".contains(letter) {
                let index = if letter == 'B' { 5 } else { 9 };
                let status = &mut node.status;
                status.last_index = index;
                status.durable_index = index;
                status.commit_index = index;
                status.term = 2;
                status.leader_id = follows.into();
                node.identity.cluster_id = if "Ff".contains(letter) { 8 } else { 7 };
            }
            if letter.is_uppercase() {
                let role = if letter == 'L' { MemberRole::Learner } else { MemberRole::Voter };
                members.push(voter(id).with_role(role));
                let heard_ms = if follows { 0 } else { 60_000 };
                peers.push(PeerStatus { id, heard_ms, ..PeerStatus::default() });
            }
            let refused = Fault::new(FaultKind::ConnectRefused, "");
            let response = if "Dd".contains(letter) { Err(refused) } else { Ok(node) };
            view.nodes.insert(voter(id).client, response);
        }
        for node in view.nodes.values_mut().flatten().filter(|node| node.has_data()) {
            node.identity.members =
                members.iter().map(|member| (member.id, member.client.clone())).collect();
        }
        if nodes.starts_with('H') {
            let mut response = view.response_from(&voter(1)).unwrap().clone();
            response.status.peers = peers;
            let mut configuration = Configuration::default();
            configuration.members = members;
            configuration.leader = 1;
            configuration.term = 2;
            view.leader = Some(LeaderView { configuration, response });
        } else {
            view.nodes.values_mut().flatten().for_each(|node| node.status.leader_id = 0);
        }
        view
    }
}
