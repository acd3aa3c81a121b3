//! Collects the status of all nodes and assesses cluster health.

mod clocks;
mod clusters;
mod diagnostics;
mod digests;
mod disks;
mod leaderless;
mod replacement;
mod rows;
mod tolerance;
mod verdict;
mod versions;

use std::collections::{BTreeMap, BTreeSet};
use std::time::SystemTime;

use futures_util::future::join_all;
use raft_api::pb::{self, StatusResponse};
use raft_sdk::Client;
use raft_sdk::internal::{NodeStatus, survey};
use tokio::time::{Instant, timeout};

use super::memory::Memory;
use super::{ClusterTarget, Context};

pub(super) use digests::with_digests;
use rows::Identities;
pub(super) use verdict::{ClusterVerdict, Health};

/// The latest and the previous status of all nodes.
pub(super) struct Survey {
    client: Client,
    /// Sorted by node ID. Nodes without a known ID come last.
    pub(super) nodes: Vec<NodeStatus>,
    pub(super) earlier: Vec<NodeStatus>,
    /// See [`with_digests`].
    digests: Vec<NodeStatus>,
    /// The IDs of the nodes at these addresses, according to the cluster file and the
    /// configuration.
    ids: BTreeMap<String, u64>,
    /// The members. Empty if only a removed node reported them.
    members: BTreeMap<u64, pb::Member>,
    /// The cluster that the user specified.
    target: ClusterTarget,
    /// The differences between the members and the cluster file, with a line for each.
    pub(super) differences: Vec<String>,
    /// The identities of the nodes that responded.
    identities: Identities,
    diagnostics: diagnostics::Responses,
    /// The memory of the nodes that report it.
    pub(super) memory: Memory,
    /// Notes that do not affect the health status, one per line.
    pub(super) notices: Vec<String>,
    /// The removed node that reported the members, if no member responded.
    pub(super) outdated_by: Option<u64>,
}

impl Survey {
    pub(super) async fn collect(context: &Context) -> Self {
        let started_at = Instant::now();
        let mut survey = Self::prepare(context).await;
        let client = &context.client;
        let deadline = started_at + client.options().operation_timeout;
        survey.earlier = survey::poll_again(client, &mut survey.nodes, deadline).await;
        survey.digests = with_digests(client, &survey.nodes).await;
        let upgrade = [
            versions::versions(&survey.reports()),
            versions::pending_upgrade(&survey),
            versions::shared_sessions(&survey),
        ];
        survey.notices.extend(upgrade.into_iter().flatten());
        survey.sort();
        survey
    }

    /// Sorts the nodes by ID. Nodes without a known ID come last.
    pub(super) fn sort(&mut self) {
        let ids = &self.ids;
        self.nodes.sort_by_key(|node| node_id(node, ids).unwrap_or(u64::MAX));
    }

    /// Polls all nodes for the first time.
    pub(super) async fn prepare(context: &Context) -> Self {
        let Context { target, client, .. } = context;
        let mut ids: BTreeMap<String, u64> =
            target.nodes.iter().filter_map(|(id, addr)| Some((addr.clone(), (*id)?))).collect();
        let dns_deadline = Instant::now() + client.options().operation_timeout / 4 * 3;
        survey::wait_for_dns(client, &client.options().endpoints, dns_deadline).await;
        let configuration = survey::members(client).await;
        // A removed node reports a stale membership, which is only used if no other node responds.
        let members = configuration.members;
        let is_stale = configuration.removed;
        let is_non_member = |id: u64| {
            !is_stale && !members.is_empty() && members.iter().all(|member| member.id != id)
        };
        let member_ids: Vec<u64> = members.iter().map(|member| member.id).collect();
        let (non_members, configured): (Vec<_>, Vec<_>) =
            target.nodes.iter().partition(|(id, _)| id.is_some_and(is_non_member));
        let listed: BTreeSet<String> =
            members.iter().map(|member| member.client_addr.clone()).collect();
        let current_members = members.iter().filter(|_| !is_stale);
        let known = current_members.map(|member| (member.id, member.clone())).collect();

        let announced = members.iter().filter(|member| !member.client_addr.is_empty());
        let configured = configured.into_iter().map(|(_, addr)| addr);
        let addrs = unique(configured.chain(announced.clone().map(|member| &member.client_addr)));
        for member in announced {
            ids.entry(member.client_addr.clone()).or_insert(member.id);
        }
        survey::wait_for_dns(client, &addrs, dns_deadline).await;
        let differences = if is_stale { Vec::new() } else { target.differences(&roles(&members)) };

        // A non-member from the cluster file is only shown if it belongs to another cluster with
        // the same name.
        let other_addrs =
            non_members.into_iter().map(|(_, addr)| addr).filter(|addr| !addrs.contains(addr));
        let polls =
            other_addrs.map(|addr| timeout(survey::optional_timeout(client), client.status(addr)));
        let (mut nodes, others) = tokio::join!(survey::poll(client, &addrs), join_all(polls));
        let member_count = nodes.len();
        nodes.extend(others.into_iter().flatten().filter(has_leader));
        let (identities, memory, diagnostics) = tokio::join!(
            survey::identities(client, &nodes),
            Memory::fetch(client, &nodes),
            diagnostics::fetch(client, &nodes)
        );
        let identities = Identities(identities);
        let others = nodes.split_off(member_count);
        let is_split_off = |node: &NodeStatus| identities.is_in_same_name_cluster(node, &nodes);
        let others: Vec<NodeStatus> = others.into_iter().filter(is_split_off).collect();
        nodes.extend(others);

        // A node that was removed while it was joining may not know it, but the leader does.
        let is_from_leader = configuration.node_id == configuration.leader_id;
        let was_added =
            |node: &NodeStatus| is_from_leader && diagnostics::is_joining(&diagnostics, node);
        let mut notices = Vec::new();
        if !is_stale {
            notices.extend(rows::drop_removed(&mut nodes, &member_ids, was_added));
        }
        notices.extend(rows::deduplicate(&mut nodes, &identities, &ids, &listed));
        let mut survey = Self {
            client: client.clone(),
            nodes,
            earlier: Vec::new(),
            digests: Vec::new(),
            ids,
            members: known,
            target: target.clone(),
            differences,
            identities,
            diagnostics,
            memory,
            notices,
            outdated_by: is_stale.then_some(configuration.node_id),
        };
        survey.add_notices();
        survey
    }

    /// Adds the notes and warnings about the nodes that were found.
    fn add_notices(&mut self) {
        let Self { notices, nodes, members, identities, .. } = self;
        notices.extend(unstarted_notes(members, nodes, &self.ids, &self.diagnostics));
        notices.extend(
            nodes.iter().flat_map(|node| diagnostics::recovery_notes(&self.diagnostics, node)),
        );
        notices.extend(identities.copied_data_dir_warning(nodes));
        notices.extend(identities.insecure_nodes_warning(nodes));
        notices.extend(identities.cert_expiry_warnings(nodes, self.target.certificate.as_ref()));
        notices.extend(self.memory.note());
        notices.extend(clocks::note(identities.clocks(nodes), SystemTime::now()));
    }

    /// The addresses of nodes outside the largest cluster. Their states cannot be compared.
    pub(super) fn foreign_addrs(&self) -> Vec<String> {
        let clusters = self.identities.clusters(&self.nodes);
        clusters.iter().skip(1).flatten().map(|&index| self.nodes[index].addr.clone()).collect()
    }

    /// The random ID of the node's cluster, which also distinguishes clusters with the same
    /// name. `None` if the node does not know it.
    pub(super) fn cluster_id(&self, node: &NodeStatus) -> Option<u64> {
        let identity = self.identities.get(&node.addr)?;
        Some(identity.cluster_id).filter(|&id| id != 0)
    }

    /// The addresses of the nodes.
    pub(super) fn addrs(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.addr.clone()).collect()
    }

    /// Whether this client rejects the node's certificate.
    pub(super) fn is_untrusted(&self, node: &NodeStatus) -> bool {
        self.client.distrusts(&node.addr)
    }

    /// Whether the node was added to the cluster, and its log does not reach that change yet.
    pub(super) fn is_joining(&self, node: &NodeStatus) -> bool {
        diagnostics::is_joining(&self.diagnostics, node)
    }

    /// What the node reports about its own problems. `None` if it did not respond.
    pub(super) fn diagnostics(&self, node: &NodeStatus) -> Option<&pb::Diagnostics> {
        self.diagnostics.get(&node.addr)?.as_ref().ok()
    }

    /// The ID that the node reported or, if it did not respond, the ID expected at its address.
    pub(super) fn id(&self, node: &NodeStatus) -> Option<u64> {
        node_id(node, &self.ids)
    }

    /// Whether a member has reported the membership. Otherwise the survey may be incomplete.
    pub(super) fn has_members(&self) -> bool {
        !self.members.is_empty()
    }

    /// The voters. Empty if only a removed node reported the members.
    fn voters(&self) -> BTreeSet<u64> {
        let voters =
            self.members.iter().filter(|(_, member)| member.role() == pb::MemberRole::Voter);
        voters.map(|(id, _)| *id).collect()
    }

    pub(super) fn reports(&self) -> Vec<&StatusResponse> {
        survey::reports(&self.nodes)
    }

    pub(super) fn verdict(&self) -> ClusterVerdict {
        ClusterVerdict::from_survey(self)
    }
}

/// Each member's ID, and whether it is a learner.
fn roles(members: &[pb::Member]) -> Vec<(u64, bool)> {
    members.iter().map(|member| (member.id, member.role() == pb::MemberRole::Learner)).collect()
}

/// Removes duplicate addresses, and keeps their order.
fn unique<'a>(addrs: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    addrs.filter(|addr| seen.insert(*addr)).cloned().collect()
}

fn node_id(node: &NodeStatus, ids: &BTreeMap<String, u64>) -> Option<u64> {
    match &node.status {
        Ok(report) => Some(report.node_id),
        Err(_) => ids.get(&node.addr).copied(),
    }
}

/// Whether a node responded and belongs to a cluster with a leader.
fn has_leader(node: &NodeStatus) -> bool {
    node.status.as_ref().is_ok_and(|report| report.leader_id != 0 && !report.removed)
}

/// The name of a node in tables.
pub(super) fn name(id: Option<u64>) -> String {
    id.map_or_else(|| "-".to_owned(), |id| format!("n{id}"))
}

/// Returns a note for each member that has no row because it has not announced its client address
/// yet.
fn unstarted_notes(
    members: &BTreeMap<u64, pb::Member>,
    nodes: &[NodeStatus],
    ids: &BTreeMap<String, u64>,
    diagnostics: &diagnostics::Responses,
) -> Vec<String> {
    let has_row = |id: u64| nodes.iter().any(|node| node_id(node, ids) == Some(id));
    let unstarted =
        members.values().filter(|member| member.client_addr.is_empty() && !has_row(member.id));
    let note = |pb::Member { id, peer_addr, .. }: &pb::Member| {
        let mut links = diagnostics.values().flatten().flat_map(|report| &report.links);
        let link = links.find(|link| link.peer == *id);
        let fact = link.map_or("it has no client address", |link| &link.error);
        format!("n{id} at {peer_addr} is a member, but has not joined yet: {fact}\n")
    };
    unstarted.map(note).collect()
}

/// The note for a membership that only a removed node has reported.
pub(super) fn stale_membership_note(node: u64) -> String {
    format!(
        "no member is responding. The list shows the membership at the time n{node} was removed. \
         If it has changed since, specify a current member with --endpoints\n"
    )
}
