//! Queries all known nodes for the leader or the members, and decides which responses to trust.
//!
//! A client that knows its cluster's random ID trusts every node of that cluster. A new client must
//! first choose a cluster. It trusts a node if more than half of the client's addresses belong to
//! that node's cluster, or if no other node responds.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use raft_api::pb;
use tokio::time::{Instant, timeout_at};

use super::route::Suspect;
use super::{Directory, Leader, STRAGGLER_TIMEOUT};
use crate::attempt::{query_untraced, query_with_identity, traced};
use crate::connect::Api;
use crate::identity::{ClusterChoice, NodeIdentity, Responders, foreign_cluster_fault};
use crate::link::Link;
use crate::{Fault, FaultKind, Reasons};

/// A node's response and identity.
type NodeResponse<T> = (Arc<Link>, Result<(T, Arc<NodeIdentity>), Fault>);

/// A leader, and the identity of the node that reported it.
type LeaderCandidate = (Leader, Arc<NodeIdentity>);

/// The state of a leader search.
struct Search<'a> {
    directory: &'a Directory,
    /// The latest term that is known to have had a leader.
    known_term: u64,
    responders: Responders,
    /// The leaders reported so far, not yet confirmed to belong to the client's cluster.
    candidates: Vec<LeaderCandidate>,
    /// The nodes that still point to the failed leader.
    relays: Vec<LeaderCandidate>,
    /// A leader that has been removed. It leads until the other members have elected a new leader.
    removed_leader: Option<Leader>,
    reasons: Reasons,
}

impl Directory {
    /// Asks all known nodes for the leader. Waits until `deadline`, but not for a node that is
    /// silent for `timeout`.
    pub(super) fn discover_leader(
        &self,
        timeout: Duration,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<Leader, Reasons>> {
        Box::pin(self.search_for_leader(timeout, deadline))
    }

    async fn search_for_leader(
        &self,
        timeout: Duration,
        deadline: Instant,
    ) -> Result<Leader, Reasons> {
        let (known_term, suspect) = {
            let known = self.known.borrow();
            (known.route.term(), known.route.suspect().cloned())
        };
        let links = self.links();
        let mut queried_addrs: BTreeSet<Arc<str>> =
            links.iter().map(|link| Arc::clone(link.addr())).collect();
        let mut pending: FuturesUnordered<_> =
            links.into_iter().map(|link| self.query_leader(link, timeout)).collect();
        let mut search = Search {
            directory: self,
            known_term,
            responders: Responders::new(self.cluster_addrs()),
            candidates: Vec::new(),
            relays: Vec::new(),
            removed_leader: None,
            reasons: Reasons::default(),
        };

        let is_cut_short = deadline < Instant::now() + self.options.attempt_timeout;
        let mut first_response: Option<Instant> = None;
        loop {
            let wait_until = match first_response {
                Some(first) if !search.needs_all_responses() => {
                    deadline.min(first + STRAGGLER_TIMEOUT)
                }
                _ => deadline,
            };
            let Ok(Some((link, response))) = timeout_at(wait_until, pending.next()).await else {
                break;
            };
            let (response, identity) = match response {
                Ok(response) => response,
                Err(fault) => {
                    search.reasons.add(link.addr(), fault);
                    continue;
                }
            };
            self.record_removed(&link, response.removed);
            if response.removed {
                // Query its last known members as well, because the leader that a removed node
                // reports may have been removed too.
                let others = response.member_addrs.iter().chain([&response.leader_addr]);
                let others = others.filter(|addr| !addr.is_empty()).map(|addr| self.link(addr));
                for other in others.filter(|other| queried_addrs.insert(Arc::clone(other.addr()))) {
                    pending.push(self.query_leader(other, timeout));
                    first_response = None;
                }
                search.on_removed_response(link, &response);
                continue;
            }
            search.responders.add(link.addr(), &identity);
            search.on_response(&link, &response, identity, suspect.as_ref());
            if let Some(leader) = search.trusted_leader() {
                return Ok(leader);
            }
            first_response.get_or_insert_with(Instant::now);
        }

        // If the operation's deadline cut the search short, the nodes that did not respond may
        // still be up. Accept only leaders that are confirmed to belong to the client's cluster.
        let has_unresponsive =
            !pending.is_empty() || search.reasons.contains_kind(FaultKind::TimedOut);
        if has_unresponsive && is_cut_short && self.binding.chosen.is_known() {
            let mut candidates = std::mem::take(&mut search.candidates);
            candidates.retain(|(_, identity)| search.is_ours(identity));
            search.candidates = candidates;
        }
        search.finish()
    }

    /// The addresses expected to belong to the client's cluster. Until it has chosen one, these are
    /// the configured endpoints: the members listed by a node may have lost their data and
    /// bootstrapped another cluster.
    fn cluster_addrs(&self) -> Vec<String> {
        let members = self.known.borrow().members.addrs().to_vec();
        let has_chosen = self.binding.chosen.is_known();
        if has_chosen && !members.is_empty() { members } else { self.options.endpoints.clone() }
    }

    /// Reads the members from any node and stores their addresses. The client uses the response
    /// with the latest term. After the first response, it waits only briefly for the other nodes.
    /// The timeouts are those of [`Directory::discover_leader`].
    pub(crate) fn configuration(
        &self,
        timeout: Duration,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<pb::GetConfigurationResponse, Reasons>> {
        Box::pin(self.search_for_configuration(timeout, deadline))
    }

    async fn search_for_configuration(
        &self,
        timeout: Duration,
        deadline: Instant,
    ) -> Result<pb::GetConfigurationResponse, Reasons> {
        let mut pending = FuturesUnordered::new();
        let mut queried_addrs = BTreeSet::new();
        let mut unresponsive = BTreeSet::new();
        let mut reasons = Reasons::default();
        let mut responders = Responders::new(self.cluster_addrs());
        let mut responses: Vec<(pb::GetConfigurationResponse, Arc<NodeIdentity>)> = Vec::new();
        let mut wait_until = deadline;
        loop {
            // Ask the members in the responses too, because all nodes known before may have been
            // removed.
            let links = self.links().into_iter();
            for link in links.filter(|link| queried_addrs.insert(Arc::clone(link.addr()))) {
                unresponsive.insert(Arc::clone(link.addr()));
                pending.push(self.query_members(link, timeout));
            }
            let Ok(Some((link, response))) = timeout_at(wait_until, pending.next()).await else {
                break;
            };
            // The request may time out before this loop does.
            if !response.as_ref().is_err_and(|fault| fault.kind == FaultKind::TimedOut) {
                unresponsive.remove(link.addr());
            }
            let (response, identity) = match response {
                Ok(response) => response,
                Err(fault) => {
                    reasons.add(link.addr(), fault);
                    continue;
                }
            };
            self.record_removed(&link, response.removed);
            if !response.removed {
                responders.add(link.addr(), &identity);
                // A leaderless node may be left over from before the cluster was bootstrapped
                // again.
                let knows_leader = response.leader_id != 0;
                let is_certain = knows_leader && responders.is_in_majority(&identity);
                if is_certain {
                    wait_until = wait_until.min(Instant::now() + STRAGGLER_TIMEOUT);
                }
            }
            for member in &response.members {
                if !member.client_addr.is_empty() {
                    self.link(&member.client_addr);
                }
            }
            responses.push((response, identity));
        }

        for addr in &unresponsive {
            reasons.add(addr, Fault::new(FaultKind::TimedOut, ""));
        }
        let choice = responders.choice();
        if choice == ClusterChoice::Ambiguous {
            return Err(responders.conflict(reasons));
        }
        responses
            .retain(|(response, node)| response.removed || is_chosen(&responders, &choice, node));

        // Until the client knows the cluster's random ID, a silent node could still show that a
        // response came from another cluster.
        let is_conclusive = unresponsive.is_empty() || self.binding.chosen.has_cluster_id();
        for (response, _) in
            responses.iter().filter(|(_, node)| is_conclusive || responders.is_in_majority(node))
        {
            self.record_members(response);
        }
        // An empty node knows only its cluster file.
        let rank = |(response, node): &(pb::GetConfigurationResponse, Arc<NodeIdentity>)| {
            let is_leader = response.node_id == response.leader_id;
            (!response.removed, is_leader || !node.is_empty, response.term, is_leader)
        };
        // Ties go to the first response.
        let best = responses.into_iter().rev().max_by_key(rank);
        best.map(|(response, _)| response).ok_or(reasons)
    }

    /// Asks a node for the leader. A search stops waiting for a cross-region node soon after a
    /// nearby one responds. The request stays in flight, and the next search uses its response.
    pub(super) async fn query_leader(
        &self,
        link: Arc<Link>,
        timeout: Duration,
    ) -> NodeResponse<pb::GetLeaderResponse> {
        let request = link.leader_query.send(|| send_get_leader(Arc::clone(&link), timeout));
        let response = traced(&link, request).await;
        let checked = response.and_then(|(response, identity)| {
            self.check_cluster(response, identity, |reply| &reply.cluster)
        });
        (link, checked)
    }

    pub(super) async fn query_members(
        &self,
        link: Arc<Link>,
        timeout: Duration,
    ) -> NodeResponse<pb::GetConfigurationResponse> {
        let call = async |mut api: Api| api.get_configuration(pb::GetConfigurationRequest {}).await;
        let response = query_with_identity(&link, timeout, call).await;
        let checked = response.and_then(|(response, identity)| {
            self.check_cluster(response, identity, |reply| &reply.cluster)
        });
        (link, checked)
    }

    /// Rejects a response from a node known to be outside the client's cluster.
    fn check_cluster<T>(
        &self,
        response: T,
        identity: Arc<NodeIdentity>,
        cluster: impl Fn(&T) -> &str,
    ) -> Result<(T, Arc<NodeIdentity>), Fault> {
        let found = cluster(&response);
        if let Some(expected_name) =
            self.expected_name().filter(|expected_name| !found.is_empty() && expected_name != found)
        {
            return Err(Fault::cluster_name_mismatch(found, &expected_name));
        }
        // The client may have chosen its cluster after it connected to this node.
        if self.binding.chosen.is_known() {
            self.binding.check(&identity)?;
        }
        Ok((response, identity))
    }

    /// The name of the client's cluster: from the options, or that of the first leader found.
    fn expected_name(&self) -> Option<String> {
        let configured = self.options.cluster.clone();
        configured.or_else(|| self.known.borrow().cluster.clone())
    }

    /// Selects this node's cluster, because its leader was found.
    fn choose(&self, identity: &NodeIdentity) {
        self.binding.chosen.choose(identity);
        self.known.send_if_modified(|known| {
            if known.cluster.is_none() && !identity.cluster.is_empty() {
                known.cluster = Some(identity.cluster.clone());
            }
            false
        });
    }
}

impl Search<'_> {
    /// Stores the response from a member.
    fn on_response(
        &mut self,
        link: &Arc<Link>,
        response: &pb::GetLeaderResponse,
        identity: Arc<NodeIdentity>,
        suspect: Option<&Suspect>,
    ) {
        let is_leader_itself = response.leader_id == response.node_id;
        let knows_leader = response.leader_id != 0;
        let has_leader_addr = is_leader_itself || !response.leader_addr.is_empty();
        if !knows_leader || !has_leader_addr {
            self.reasons.add(link.addr(), Fault::new(FaultKind::NotLeader, "no known leader"));
            return;
        }
        let has_failed = suspect.is_some_and(|suspect| {
            *suspect.addr == *response.leader_addr && response.term <= suspect.term
        });
        if !is_leader_itself && has_failed {
            self.reasons.add(link.addr(), Fault::failed_leader(response.leader_id, ""));
            self.relays.push((Leader::via_relay(link, response), identity));
            return;
        }
        let leader_link = if is_leader_itself {
            link.record_leader(response.term);
            Arc::clone(link)
        } else {
            self.directory.link(&response.leader_addr)
        };
        let leader = Leader::new(leader_link, response.leader_id, response.term);
        self.candidates.push((leader, identity));
    }

    fn on_removed_response(&mut self, link: Arc<Link>, response: &pb::GetLeaderResponse) {
        if response.leader_id == response.node_id {
            self.removed_leader.get_or_insert(Leader::new(link, response.node_id, response.term));
            return;
        }
        let detail = format!("last known members: {}", response.member_addrs.join(", "));
        self.reasons.add(link.addr(), Fault::new(FaultKind::Removed, detail));
    }

    /// Whether this node's cluster is the client's cluster.
    fn is_ours(&self, identity: &NodeIdentity) -> bool {
        self.directory.binding.chosen.has_cluster_id() || self.responders.is_in_majority(identity)
    }

    /// Whether an outstanding response could show that the ones so far come from a different
    /// cluster. If so, the client waits for all nodes, because a slow node must not cause writes to
    /// go to the wrong cluster.
    fn needs_all_responses(&self) -> bool {
        let is_suspicious = self.candidates.iter().any(|(_, identity)| !self.is_ours(identity));
        // Before the client has chosen a cluster, a leaderless first responder proves nothing. It
        // may be a leftover from an old cluster, while the other nodes have bootstrapped a new one.
        let is_unsure = self.candidates.is_empty() && !self.directory.binding.chosen.is_known();
        is_suspicious || is_unsure
    }

    /// A leader that the client can use without waiting for other responses.
    fn trusted_leader(&self) -> Option<Leader> {
        let is_certain = |(leader, identity): &&LeaderCandidate| {
            self.known_term <= leader.term && self.is_ours(identity)
        };
        let (leader, identity) = self.candidates.iter().find(is_certain)?;
        self.directory.choose(identity);
        Some(leader.clone())
    }

    /// Whether this leader's membership is inconsistent with the one that the client knows. That is
    /// the case if it lacks known members, yet its term is no newer than that of the last known
    /// leader, so it cannot have removed them.
    fn contradicts(&self, leader: &Leader, identity: &NodeIdentity) -> bool {
        let known = self.directory.known.borrow();
        let was_leader = known.route.suspect().is_some_and(|suspect| {
            suspect.addr == *leader.link.addr() && suspect.term == leader.term
        });
        !known.members.addrs().is_empty()
            && !self.is_ours(identity)
            && leader.term <= self.known_term
            && !was_leader
    }

    /// Decides based on the responses that arrived in time.
    fn finish(mut self) -> Result<Leader, Reasons> {
        let choice = self.responders.choice();
        // Report a split brain only if some node knows a leader. Otherwise the first election may
        // still be in progress.
        if choice == ClusterChoice::Ambiguous && !self.candidates.is_empty() {
            self.reasons = self.responders.conflict(self.reasons);
        }
        for link in self.directory.links() {
            let timed_out = Fault::new(FaultKind::TimedOut, "");
            self.reasons.by_addr.entry(Arc::clone(link.addr())).or_insert(timed_out);
        }
        if choice == ClusterChoice::Ambiguous {
            return Err(self.reasons);
        }
        for (addr, node) in self.responders.nodes() {
            if !is_chosen(&self.responders, &choice, node) {
                self.reasons.add(addr, foreign_cluster_fault(node));
            }
        }

        // Select the cluster even if it has no leader now, so that the client's writes never reach
        // another cluster that responds later.
        let nodes = self.responders.nodes();
        let known = match &choice {
            ClusterChoice::Majority(chosen) => {
                chosen.first().map(|&position| self.responders.identity_at(position))
            }
            _ => (nodes.iter().map(|(_, node)| node))
                .find(|node| !node.is_empty && self.responders.is_in_majority(node)),
        };
        if let Some(node) = known {
            self.directory.choose(node);
        }

        // Accept a leader with a lower term if there is no other, because the cluster may have been
        // recreated.
        let ours = self.candidates.iter().filter(|(leader, node)| {
            is_chosen(&self.responders, &choice, node) && !self.contradicts(leader, node)
        });
        match ours.max_by_key(|(leader, _)| (self.known_term <= leader.term, leader.term)) {
            Some((leader, identity)) => {
                self.directory.choose(identity);
                Ok(leader.clone())
            }
            None => {
                // Ties go to the relay that responded first.
                let relays = self.relays.into_iter().rev();
                let ours = relays.filter(|(_, node)| is_chosen(&self.responders, &choice, node));
                let best = ours.max_by_key(|(relay, _)| (!relay.link.is_avoided(), relay.term));
                if let Some((relay, _)) = best {
                    self.directory.offer_relay(relay);
                }
                self.removed_leader.ok_or(self.reasons)
            }
        }
    }
}

async fn send_get_leader(
    link: Arc<Link>,
    timeout: Duration,
) -> Result<(pb::GetLeaderResponse, Arc<NodeIdentity>), Fault> {
    let call = async |mut api: Api| api.get_leader(pb::GetLeaderRequest {}).await;
    query_untraced(&link, timeout, call).await
}

/// Whether this node belongs to the selected cluster.
fn is_chosen(responders: &Responders, choice: &ClusterChoice, node: &Arc<NodeIdentity>) -> bool {
    match choice {
        ClusterChoice::Only => true,
        ClusterChoice::Majority(nodes) => {
            nodes.iter().any(|&at| Arc::ptr_eq(responders.identity_at(at), node))
        }
        ClusterChoice::Ambiguous => false,
    }
}
