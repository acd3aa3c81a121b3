//! `set-config --bootstrap`: creates a cluster from empty nodes.
//!
//! Nodes that are waiting to join must all respond. One of them becomes the only member, and
//! reconciliation adds the others. Initial members elect a leader by themselves once all of them
//! are running, so they only need to be told which ones not to wait for.

use std::time::Duration;

use raft_api::pb::FoundRequest;
use raft_console::exit::ProgramExit;
use raft_sdk::internal::health::names;
use raft_sdk::{Client, FaultKind, Member, MemberRole};
use tokio::time::Instant;

use super::super::Failure;
use super::super::cluster_view::{ClusterView, NodeResponse};
use super::next_step::is_unused;

/// How long a majority of the initial members waits for the others, which may still be starting.
const STARTUP_GRACE: Duration = Duration::from_secs(5);

const ELECTING: &str = "the nodes have not elected their first leader yet";

pub(super) enum BootstrapStep {
    Wait(String),
    /// The first election no longer waits for some nodes, as described.
    Excused(String),
    /// The cluster exists, as described.
    Done(String),
}

/// The state of a bootstrap, between polls.
#[derive(Debug, Default)]
pub(super) struct Bootstrap {
    /// Whether the node rejected the last request.
    was_rejected: bool,
    /// Since when a majority of the initial members has been responding.
    majority_since: Option<Instant>,
    /// The process that last accepted a request, and the nodes in that request.
    accepted: Option<(u64, Vec<u64>)>,
}

/// Whether any node shows a sign of an existing cluster.
pub(super) fn has_cluster(view: &ClusterView) -> bool {
    !view.responses().all(|node| is_unused(node) || is_initial_member(node))
}

/// Whether the node has the membership of its cluster file, and has never had a leader's entries.
fn is_initial_member(node: &NodeResponse) -> bool {
    !node.has_data() && node.status.leader_id == 0 && !node.identity.members.is_empty()
}

impl Bootstrap {
    /// Takes at most one step. `view` must show no cluster.
    pub(super) async fn step(
        &mut self,
        client: &Client,
        view: &ClusterView,
        cluster: &str,
        listed: &[Member],
    ) -> Result<BootstrapStep, Failure> {
        for node in listed.iter().filter_map(|node| view.response_from(node).ok()) {
            check_name(node, cluster)?;
        }
        let mut nodes: Vec<&Member> = listed.iter().collect();
        nodes.sort_by_key(|node| node.id);
        if view.responses().any(is_initial_member) {
            self.excuse_absent(client, view, &nodes).await
        } else {
            nodes.retain(|node| node.role == MemberRole::Voter);
            self.found_on_first(client, cluster, &nodes).await
        }
    }

    /// Tells the first responding initial member not to wait for the absent ones.
    async fn excuse_absent(
        &mut self,
        client: &Client,
        view: &ClusterView,
        nodes: &[&Member],
    ) -> Result<BootstrapStep, Failure> {
        let (present, absent) = match attendance(view, nodes) {
            Ok(attendance) => attendance,
            Err(reason) => {
                self.majority_since = None;
                return Ok(BootstrapStep::Wait(reason));
            }
        };
        let waited = self.majority_since.get_or_insert_with(Instant::now).elapsed();
        if absent.is_empty() {
            return Ok(BootstrapStep::Wait(ELECTING.to_owned()));
        }
        let absent = names(absent);
        if waited < STARTUP_GRACE {
            return Ok(BootstrapStep::Wait(format!("{absent} may still be starting")));
        }

        let first = present[0];
        let response = view.response_from(first).expect("a present node has responded");
        let empty_nodes: Vec<u64> = present.iter().map(|node| node.id).collect();
        let accepted = Some((response.identity.process, empty_nodes.clone()));
        if self.accepted == accepted {
            return Ok(BootstrapStep::Wait(ELECTING.to_owned()));
        }
        let request = FoundRequest { incarnation: response.status.incarnation, empty_nodes };
        if let Some(wait) = self.send(client, first, request).await? {
            return Ok(wait);
        }
        self.accepted = accepted;
        Ok(BootstrapStep::Excused(format!("bootstrapping the cluster without {absent}")))
    }

    /// Bootstraps the cluster on the node with the lowest ID, if all nodes are unused.
    ///
    /// That node's status is read first, and it rejects the request if it has since changed its
    /// data directory or joined a cluster. Any existing cluster must therefore have been
    /// bootstrapped before that read, on a data directory that the node has lost. The other nodes
    /// are queried afterwards, so their responses would reveal such a cluster.
    async fn found_on_first(
        &mut self,
        client: &Client,
        cluster: &str,
        nodes: &[&Member],
    ) -> Result<BootstrapStep, Failure> {
        let mut view = ClusterView::default();
        let mut initial_member = None;
        for node in nodes {
            view.nodes.insert(node.client.clone(), NodeResponse::fetch(client, &node.client).await);
            let response = match view.response_from(node) {
                Ok(response) => response,
                Err(reason) => {
                    let reason = format!("bootstrapping requires all nodes, but {reason}");
                    return Ok(BootstrapStep::Wait(reason));
                }
            };
            if !is_unused(response) {
                return Ok(BootstrapStep::Wait(format!("n{} belongs to a cluster", node.id)));
            }
            check_name(response, cluster)?;
            initial_member.get_or_insert((node, response.status.incarnation));
        }

        let Some((first, incarnation)) = initial_member else {
            return Err(Failure::usage("the file lists no nodes".to_owned(), None));
        };
        let request =
            FoundRequest { incarnation, empty_nodes: nodes.iter().map(|node| node.id).collect() };
        let done = BootstrapStep::Done(format!("bootstrapped the cluster on n{}", first.id));
        Ok(self.send(client, first, request).await?.unwrap_or(done))
    }

    /// Sends the request. Returns a `Wait` step if it has failed, but may succeed later.
    async fn send(
        &mut self,
        client: &Client,
        node: &Member,
        request: FoundRequest,
    ) -> Result<Option<BootstrapStep>, Failure> {
        let Err(fault) = client.found(&node.client, request).await else { return Ok(None) };
        let message = format!("n{} did not bootstrap the cluster: {fault}", node.id);
        // A concurrent bootstrap may have caused the first rejection. If so, the next poll finds
        // that cluster.
        let is_rejection = fault.kind == FaultKind::Rejected;
        let is_second_rejection = is_rejection && self.was_rejected;
        self.was_rejected = is_rejection;
        if is_second_rejection {
            let hint = "use the same cluster file and version as the nodes, and a certificate with \
                        full permissions";
            return Err(Failure::new(ProgramExit::Refused, message, Some(hint)));
        }
        Ok(Some(BootstrapStep::Wait(message)))
    }
}

/// The responding initial voters, and the IDs of the nodes that would delay an election. Fails with
/// a reason to wait unless the former are a majority of the voters.
fn attendance<'a>(
    view: &ClusterView,
    nodes: &[&'a Member],
) -> Result<(Vec<&'a Member>, Vec<u64>), String> {
    let mut present = Vec::new();
    let mut absent = Vec::new();
    let mut reasons = Vec::new();
    for &node in nodes {
        let is_silent =
            matches!(view.nodes.get(&node.client), Some(Err(fault)) if !fault.kind.is_answer());
        let reason = match view.response_from(node) {
            Ok(_) if node.role == MemberRole::Learner => continue,
            Ok(response) if is_initial_member(response) => {
                present.push(node);
                continue;
            }
            Ok(_) => format!("n{} is waiting to join", node.id),
            Err(reason) if is_silent => reason,
            // Something runs there, and it may have data.
            Err(reason) => return Err(reason),
        };
        absent.push(node.id);
        reasons.push(reason);
    }
    let voters = nodes.iter().filter(|node| node.role == MemberRole::Voter).count();
    if 2 * present.len() <= voters {
        return Err(format!("bootstrapping requires a majority, but {}", reasons.join("; ")));
    }
    Ok((present, absent))
}

fn check_name(node: &NodeResponse, cluster: &str) -> Result<(), Failure> {
    let status = &node.status;
    if status.cluster == cluster {
        return Ok(());
    }
    let message =
        format!("n{} serves the cluster `{}`, not `{cluster}`", status.node_id, status.cluster);
    Err(Failure::usage(message, Some("use the same cluster file as the nodes")))
}

#[cfg(test)]
mod tests {
    use raft_sdk::Fault;

    use super::super::super::cluster_view::samples::{view, voter};
    use super::*;

    /// Like [`view`], but the `E`mpty nodes are initial members.
    fn new_cluster(nodes: &str) -> ClusterView {
        let mut view = view(nodes);
        let letters = view.nodes.values_mut().zip(nodes.chars());
        for (node, _) in letters.filter(|(_, letter)| *letter == 'E') {
            node.as_mut().unwrap().identity.members.insert(1, voter(1).client);
        }
        view
    }

    fn absent(view: &ClusterView) -> Option<Vec<u64>> {
        let nodes: Vec<Member> = (1..).map(voter).take(view.nodes.len()).collect();
        attendance(view, &nodes.iter().collect::<Vec<_>>()).ok().map(|(_, absent)| absent)
    }

    #[test]
    fn only_a_minority_is_left_out() {
        assert_eq!(absent(&new_cluster("EEE")), Some(vec![]));
        assert_eq!(absent(&new_cluster("DEE")), Some(vec![1]));
        assert_eq!(absent(&new_cluster("EEEDe")), Some(vec![4, 5]));
        assert_eq!(absent(&new_cluster("EDD")), None);
        assert_eq!(absent(&new_cluster("EEDD")), None);
    }

    #[test]
    fn a_learner_is_excused_but_does_not_count() {
        let learner =
            Member::new(3, MemberRole::Learner, voter(3).peer, voter(3).client, String::new());
        let nodes = [&voter(1), &voter(2), &learner];
        for (view, expected) in [("EEE", Some(vec![])), ("EED", Some(vec![3])), ("EDE", None)] {
            let absent = attendance(&new_cluster(view), &nodes).ok().map(|(_, absent)| absent);
            assert_eq!(absent, expected, "{view}");
        }
    }

    #[test]
    fn a_node_that_has_or_may_have_data_prevents_a_bootstrap() {
        assert!(!has_cluster(&new_cluster("EED")));
        assert!(has_cluster(&new_cluster("EEH")));
        let mut view = new_cluster("EED");
        view.nodes.insert(voter(3).client, Err(Fault::new(FaultKind::Rejected, "")));
        assert_eq!(absent(&view), None);
    }
}
