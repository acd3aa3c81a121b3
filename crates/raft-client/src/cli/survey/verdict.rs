//! Assesses cluster health and describes any problems.

use std::collections::BTreeSet;

use raft_api::pb::StatusResponse;
use raft_api::status_warnings;
use raft_console::exit::ProgramExit;
use raft_sdk::internal::NodeStatus;
use raft_sdk::internal::health::{self, Problem, StateHashes};
use raft_sdk::internal::survey::Leadership;

use super::Survey;
use super::clusters::split_brain_problems;
use super::diagnostics::MemberReports;
use super::{disks, leaderless, replacement, tolerance, versions};

/// The health of a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) enum Health {
    /// The cluster has no problems.
    Ready,
    /// The cluster has a problem. It may still serve its clients.
    Degraded,
    /// No node responded.
    Unreachable,
    /// Nodes have different states at the same index.
    Unsafe,
}

impl Health {
    pub(in super::super) fn name(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Degraded => "degraded",
            Self::Unreachable => "unreachable",
            Self::Unsafe => "unsafe",
        }
    }

    pub(in super::super) fn code(self) -> ProgramExit {
        match self {
            Self::Ready => ProgramExit::Done,
            Self::Degraded => ProgramExit::Degraded,
            Self::Unreachable => ProgramExit::NotReady,
            Self::Unsafe => ProgramExit::Unsafe,
        }
    }
}

/// A problem, and the node that has it. `None` if the problem concerns the whole cluster.
#[derive(Clone, Debug)]
pub(in super::super) struct ProblemText {
    pub(in super::super) node: Option<u64>,
    pub(in super::super) text: String,
}

impl From<Problem> for ProblemText {
    fn from(problem: Problem) -> Self {
        Self { node: problem.node(), text: problem.to_string() }
    }
}

/// The health of a cluster, with its problems.
pub(in super::super) struct ClusterVerdict {
    pub(in super::super) leadership: Leadership,
    /// The cluster name, or `None` if no node responded.
    pub(in super::super) cluster: Option<String>,
    /// How many nodes responded.
    pub(in super::super) nodes_up: String,
    /// Which nodes have the same state, and whether they are debug builds. May be empty.
    pub(in super::super) states: String,
    /// How many more voters can fail. `None` if that is unknown, or the nodes have diverged.
    pub(in super::super) failure_tolerance: Option<usize>,
    pub(in super::super) problems: Vec<ProblemText>,
    /// Problems already visible in the table and the summary, such as unresponsive nodes.
    shown_above: Vec<ProblemText>,
    pub(in super::super) health: Health,
    /// The leader and its term, according to the node with the latest term.
    pub(in super::super) leader: Option<(u64, u64)>,
}

impl ClusterVerdict {
    pub(super) fn from_survey<'a>(survey: &'a Survey) -> Self {
        let nodes = &survey.nodes;
        let clusters = survey.identities.clusters(nodes);
        let foreign_addrs = survey.foreign_addrs();
        // Only states of the same cluster can be compared.
        let reports_of = |nodes: &'a [NodeStatus]| {
            let own_nodes = nodes.iter().filter(|node| !foreign_addrs.contains(&node.addr));
            own_nodes.filter_map(|node| node.status.as_ref().ok()).collect::<Vec<_>>()
        };
        let reports = reports_of(nodes);
        let digests = reports_of(&survey.digests);
        let voters = survey.voters();
        let leadership = Leadership::of(&reports, nodes.len() - reports.len(), &voters);
        let (states, health, diverged) =
            assess_states(&reports, &digests, &leadership, nodes.len());
        let latest = reports.iter().max_by_key(|report| (report.term, report.leader_id));
        let cluster = latest.map(|report| report.cluster.clone());
        let nodes_up = format!("{}/{} up", reports.len(), nodes.len());

        let mut problems = split_brain_problems(nodes, &survey.identities, &clusters);
        let replication = health::replication_problems(&reports, &reports_of(&survey.earlier));
        let failure_tolerance =
            tolerance::of(survey, &reports, &replication).filter(|_| health != Health::Unsafe);
        let own_nodes: Vec<_> =
            nodes.iter().filter(|node| !foreign_addrs.contains(&node.addr)).collect();
        problems.extend(member_problems(survey, &own_nodes, replication));
        let to_problem = |node: Option<u64>, text: String| ProblemText { node, text };
        let foreign = wrong_cluster_problems(survey, &own_nodes);

        // Report at most one reason why the cluster cannot commit.
        let leader_id = health::leader(&reports).map(|report| report.node_id);
        let is_leaderless = leader_id.is_none() && clusters.len() < 2 && foreign.is_empty();
        let disk_outage = disks::quorum_loss_message(&reports, &voters, leader_id.is_some());
        let missing = if is_leaderless && disk_outage.is_none() {
            leaderless::explanation(survey)
        } else {
            None
        };
        let no_leader = if clusters.len() < 2 && missing.is_none() && disk_outage.is_none() {
            let problem = raft_sdk::internal::survey::why_no_leader(nodes, &survey.identities.0);
            // `NoLeader` implies that all members responded, but a node from another cluster is not
            // a member.
            problem.filter(|problem| foreign.is_empty() || *problem != Problem::NoLeader)
        } else {
            None
        };
        let is_lost = matches!(no_leader, Some(Problem::NewDirectories { .. }));
        problems.extend(disk_outage.or(missing).map(|text| to_problem(None, text)));
        problems.extend(no_leader.map(Into::into));
        problems.extend(foreign);

        problems.extend(security_problems(survey, &own_nodes));
        problems.extend(storage_problems(survey, &reports, leader_id, is_lost));

        let has_problems = health == Health::Ready && !problems.is_empty();
        let health = if has_problems { Health::Degraded } else { health };
        let leader =
            latest.map(|status| (status.leader_id, status.term)).filter(|(leader, _)| *leader != 0);
        let shown_above = shown_above(survey, &reports, leader, &diverged);
        Self {
            leadership,
            cluster,
            nodes_up,
            states,
            failure_tolerance,
            problems,
            shown_above,
            health,
            leader,
        }
    }

    /// A one-line summary: cluster, responding nodes, leader, states, failure tolerance.
    pub(in super::super) fn line(&self) -> String {
        let leadership = match &self.leadership {
            Leadership::Unreachable => String::new(),
            leadership => leadership.text(None),
        };
        let cluster =
            self.cluster.as_ref().map_or_else(String::new, |name| format!("cluster {name}"));
        let tolerance = self.tolerance_text();
        let parts = [&*cluster, &self.nodes_up, &leadership, &self.states, &tolerance];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("   ")
    }

    /// Says how many more failures the cluster survives. Empty if that is unknown.
    pub(in super::super) fn tolerance_text(&self) -> String {
        self.failure_tolerance.map_or_default(tolerance::text)
    }

    /// All problems, including those visible in the table and the summary.
    pub(in super::super) fn all_problems(&self) -> impl Iterator<Item = &ProblemText> {
        self.problems.iter().chain(&self.shown_above)
    }
}

/// The nodes that serve a cluster with another name than the cluster file's.
fn wrong_cluster_problems(survey: &Survey, nodes: &[&NodeStatus]) -> Vec<ProblemText> {
    let problem = |node: &&NodeStatus| {
        let cluster = survey.target.cluster.as_deref()?;
        let text = wrong_cluster_message(node, cluster, &survey.target.file_name())?;
        Some(ProblemText { node: survey.id(node), text })
    };
    nodes.iter().filter_map(problem).collect()
}

/// The problems with each node's log, disk and memory. `is_lost` means that a quorum has lost its
/// data, which explains any unapplied log.
fn storage_problems(
    survey: &Survey,
    reports: &[&StatusResponse],
    leader: Option<u64>,
    is_lost: bool,
) -> Vec<ProblemText> {
    let mut members = reports.to_vec();
    members.sort_by_key(|report| report.node_id);
    let mut problems = Vec::new();
    for report in members {
        let unapplied = if is_lost { None } else { unapplied_log_message(report, leader) };
        let [snapshots, memory] = space_problems(survey, &survey.nodes, report);
        let disk = status_warnings::full_disk(report);
        let found = [unapplied, disk, status_warnings::not_serving(report), snapshots, memory];
        let node = Some(report.node_id);
        problems.extend(found.into_iter().flatten().map(|text| ProblemText { node, text }));
    }
    problems
}

/// The problems if a node is short of snapshot space or memory.
fn space_problems(
    survey: &Survey,
    nodes: &[NodeStatus],
    report: &StatusResponse,
) -> [Option<String>; 2] {
    let id = report.node_id;
    let node =
        nodes.iter().find(|node| node.status.as_ref().is_ok_and(|status| status.node_id == id));
    let Some(NodeStatus { addr, .. }) = node else { return [None, None] };
    let needs_space = survey.memory.snapshot_needs_space(addr);
    let snapshots = if needs_space { disks::snapshot_space_message(report) } else { None };
    [snapshots, survey.memory.over_quota(id, addr)]
}

/// Certificate and permission problems on these nodes.
fn security_problems(survey: &Survey, nodes: &[&NodeStatus]) -> Vec<ProblemText> {
    let mismatch = survey.identities.permission_mismatch(nodes.iter().copied());
    let reloads = nodes.iter().filter_map(|node| {
        Some(ProblemText { node: survey.id(node), text: survey.identities.failed_reload(node)? })
    });
    let general = mismatch.into_iter().chain(versions::guessable_sessions(survey));
    general.map(|text| ProblemText { node: None, text }).chain(reloads).collect()
}

/// The problems visible in the table and the summary. `diverged` holds the indexes at which the
/// nodes diverge.
fn shown_above(
    survey: &Survey,
    reports: &[&StatusResponse],
    leader: Option<(u64, u64)>,
    diverged: &BTreeSet<u64>,
) -> Vec<ProblemText> {
    let unresponsive = survey.nodes.iter().filter_map(|node| {
        let fault = node.status.as_ref().err()?;
        let id = survey.id(node);
        let name = id.map_or_else(|| node.addr.clone(), |id| format!("n{id}"));
        Some(ProblemText { node: id, text: format!("{name} is not responding: {fault}") })
    });
    let not_following = reports.iter().filter_map(|report| {
        let (leader, term) = leader.filter(|known| *known != (report.leader_id, report.term))?;
        let id = report.node_id;
        let text = format!("n{id} is not following n{leader}, the leader of term {term}");
        Some(ProblemText { node: Some(id), text })
    });
    let diverged = diverged.iter().map(|index| {
        let text = format!("the nodes have different states at index {index}");
        ProblemText { node: None, text }
    });
    unresponsive.chain(not_following).chain(diverged).collect()
}

/// The message if a node has log entries, but has applied none since startup. It can only learn the
/// commit index from a leader.
fn unapplied_log_message(node: &StatusResponse, leader: Option<u64>) -> Option<String> {
    let is_waiting = node.applied_index == 0 && node.last_index > 0 && node.leader_id == 0;
    let id = node.node_id;
    let until = match leader {
        Some(leader) => format!(
            "it hears from the leader n{leader}. If n{id} has moved, update its address in every \
             node's cluster file"
        ),
        None => "there is a leader".to_owned(),
    };
    (is_waiting && !node.removed).then(|| {
        format!("n{id} has applied nothing since startup, and cannot serve reads until {until}")
    })
}

/// The message if a node belongs to a different cluster than the one requested.
fn wrong_cluster_message(node: &NodeStatus, cluster: &str, file: &str) -> Option<String> {
    let actual = &node.status.as_ref().ok()?.cluster;
    (actual != cluster).then(|| {
        format!(
            "{} serves the cluster `{actual}`, not `{cluster}`. If `{actual}` is the right cluster, use its cluster \
             file, or correct `cluster.name` in {file}",
            node.addr
        )
    })
}

/// The problems that these nodes report, and the symptoms that their reports do not explain.
fn member_problems(
    survey: &Survey,
    nodes: &[&NodeStatus],
    symptoms: Vec<Problem>,
) -> Vec<ProblemText> {
    let reports = MemberReports::new(&survey.diagnostics, nodes);
    let mut problems = reports.problems();
    let unexplained = symptoms.into_iter().filter(|symptom| !reports.explains(symptom));
    problems.extend(unexplained.map(|symptom| with_advice(symptom, survey)));
    problems
}

/// Describes a problem. Adds advice if the node has lost data.
fn with_advice(problem: Problem, survey: &Survey) -> ProblemText {
    let hint = replacement::advice(&problem, survey);
    let ProblemText { node, text } = problem.into();
    ProblemText { node, text: text + &hint.unwrap_or_default() }
}

/// A summary of the states, the health, and the indexes at which the states of the nodes differ.
fn assess_states(
    reports: &[&StatusResponse],
    digests: &[&StatusResponse],
    leadership: &Leadership,
    nodes: usize,
) -> (String, Health, BTreeSet<u64>) {
    if reports.is_empty() {
        return (String::new(), Health::Unreachable, BTreeSet::new());
    }
    let agreed = matches!(leadership, Leadership::Leader { is_known_to_all: true, .. });
    let mut health =
        if agreed && reports.len() == nodes { Health::Ready } else { Health::Degraded };
    let mut phrases = Vec::new();
    let mut hashes = StateHashes::default();
    let mut digest_hashes = StateHashes::default();
    let diverged = reports.iter().filter_map(|report| hashes.record(report));
    let diverged = diverged.chain(digests.iter().filter_map(|report| digest_hashes.record(report)));
    let diverged: BTreeSet<u64> = diverged.map(|divergence| divergence.index).collect();
    let indexes: BTreeSet<u64> = hashes.indexes().chain(diverged.iter().copied()).collect();
    for index in indexes {
        let count = hashes.at(index).count();
        if diverged.contains(&index) {
            phrases.push(format!("STATES DIFFER at index {index}"));
            health = Health::Unsafe;
        } else if count > 1 {
            phrases.push(format!(
                "the {count} nodes at index {index} applied the same entries with the same results"
            ));
        }
    }
    if reports.iter().any(|report| report.debug_build) {
        phrases.push("(debug build)".to_owned());
    }
    (phrases.join("   "), health, diverged)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_without_state_needs_a_leader_that_reaches_it() {
        let node = StatusResponse { node_id: 3, last_index: 7, ..StatusResponse::default() };
        let message = |leader| unapplied_log_message(&node, leader).unwrap();
        assert!(message(None).ends_with("cannot serve reads until there is a leader"));
        let moved = "until it hears from the leader n1. If n3 has moved, update its address in";
        assert!(message(Some(1)).contains(moved), "{}", message(Some(1)));
    }
}
