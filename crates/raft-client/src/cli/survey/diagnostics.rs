//! The problems that nodes report about themselves: broken links, failing disks and pending joins.
//! Past recoveries are only notes.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::join_all;
use raft_api::pb::{Diagnostics, LinkError, LinkState};
use raft_console::numbers::counted;
use raft_sdk::internal::NodeStatus;
use raft_sdk::internal::health::{Cause, Problem, names};
use raft_sdk::{Client, Fault};

use super::verdict::ProblemText;

/// The number of repairs from which a disk is considered to be failing. A single corrupt file can
/// occur on any disk.
const FAILING_DISK_REPAIRS: u64 = 2;

/// The report of each responding node, by address.
pub(super) type Responses = BTreeMap<String, Result<Diagnostics, Fault>>;

pub(super) async fn fetch(client: &Client, nodes: &[NodeStatus]) -> Responses {
    let responding = nodes.iter().filter(|node| node.status.is_ok());
    let calls =
        responding.map(async |node| (node.addr.clone(), client.diagnostics(&node.addr).await));
    join_all(calls).await.into_iter().collect()
}

/// Whether a node has reported that it is joining.
pub(super) fn is_joining(responses: &Responses, node: &NodeStatus) -> bool {
    matches!(responses.get(&node.addr), Some(Ok(report)) if report.is_joining)
}

/// Notes on what a node has recovered from, each with a newline.
pub(super) fn recovery_notes(responses: &Responses, node: &NodeStatus) -> Vec<String> {
    let Ok(status) = &node.status else { return Vec::new() };
    let Some(Ok(report)) = responses.get(&node.addr) else { return Vec::new() };
    let id = status.node_id;
    let mut notes = Vec::new();
    if report.readmissions > 0 {
        let count = counted(report.readmissions, "readmission");
        notes.push(format!("n{id} has led {count} after data loss since it started\n"));
    }
    if (1..FAILING_DISK_REPAIRS).contains(&report.storage_repairs) && !report.is_repairing {
        notes.push(format!("n{id} has repaired a corrupt file since it started\n"));
    }
    if report.set_aside > 0 {
        let generations = counted(report.set_aside, "generation");
        notes.push(format!(
            "n{id} keeps {generations} of set-aside files in {}. Once the cluster is healthy, you \
             can delete the files named *.set-aside-*\n",
            status.data_dir
        ));
    }
    notes
}

/// The reports of one cluster's responding members, by node ID.
pub(super) struct MemberReports<'a>(BTreeMap<u64, &'a Result<Diagnostics, Fault>>);

impl<'a> MemberReports<'a> {
    pub(super) fn new(responses: &'a Responses, nodes: &[&NodeStatus]) -> Self {
        let reports = nodes.iter().filter_map(|node| {
            let status = node.status.as_ref().ok().filter(|status| !status.removed)?;
            Some((status.node_id, responses.get(&node.addr)?))
        });
        Self(reports.collect())
    }

    /// Whether [`MemberReports::problems`] names the cause of this symptom.
    pub(super) fn explains(&self, symptom: &Problem) -> bool {
        let report = symptom.node().and_then(|node| self.report(node));
        let is_joining = report.is_some_and(|report| report.is_joining);
        match *symptom {
            Problem::DiskStalled { .. } => report.is_some_and(|report| report.is_disk_stalled),
            Problem::Stuck { .. } | Problem::Unheard { cause: Cause::DirectoryReplaced, .. } => {
                is_joining
            }
            Problem::Unheard { node, leader, .. } => {
                self.is_down(leader, node) || self.is_down(node, leader)
            }
            _ => false,
        }
    }

    /// The reported problems.
    pub(super) fn problems(&self) -> Vec<ProblemText> {
        let mut problems = self.link_problems();
        problems.extend(self.0.keys().filter_map(|&node| self.corruption_problem(node)));
        problems.extend(self.contradiction_problems());
        for (&node, response) in &self.0 {
            let text = match response {
                Ok(report) if report.is_disk_stalled => Problem::DiskStalled { node }.to_string(),
                Ok(report) if report.is_repairing => {
                    format!("n{node} is replacing a corrupt file; do not restart it meanwhile")
                }
                Ok(report) if report.is_joining => {
                    format!("n{node} is joining, and has not caught up yet")
                }
                Ok(_) => continue,
                Err(fault) => format!("n{node} did not report on its links and its disk: {fault}"),
            };
            problems.push(ProblemText { node: Some(node), text });
        }
        problems
    }

    /// The members that have exited because they are ahead of a leader, and have not returned.
    fn contradiction_problems(&self) -> impl Iterator<Item = ProblemText> {
        let reports = self.0.keys().filter_map(|&node| self.report(node));
        let nodes: BTreeSet<u64> = reports.flat_map(|it| it.contradicted.iter().copied()).collect();
        nodes.into_iter().filter(|node| self.report(*node).is_none()).map(|node| {
            let text = format!(
                "n{node} has exited, because it is ahead of the leader, as after a restore of the \
                 voters. It may have the only copy of acknowledged writes: `raft-server recover` \
                 on it keeps them, but drops the writes since the restore. To rejoin without them, \
                 move its data directory away"
            );
            ProblemText { node: Some(node), text }
        })
    }

    /// The problem if a node has repeatedly found corrupt files.
    fn corruption_problem(&self, node: u64) -> Option<ProblemText> {
        let repairs = self.report(node)?.storage_repairs;
        (FAILING_DISK_REPAIRS <= repairs).then(|| {
            let text = format!(
                "n{node} has found {repairs} corrupt files since it started. It rewrites them from \
                 memory, but its disk may be failing; replace the disk"
            );
            ProblemText { node: Some(node), text }
        })
    }

    /// Merges the Raft streams to each peer into one problem. A failure to forward is a problem of
    /// each follower.
    fn link_problems(&self) -> Vec<ProblemText> {
        let mut streams: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let mut forwarding = Vec::new();
        for &node in self.0.keys() {
            // A peer that is down is already one problem, however many links lead to it.
            for link in self.links(node).filter(|link| self.0.contains_key(&link.peer)) {
                match link.state() {
                    LinkState::NotForwarding if self.is_down(node, link.peer) => (),
                    LinkState::NotForwarding => forwarding.push(vec![(node, link)]),
                    state => streams.entry((link.peer, state)).or_default().push((node, link)),
                }
            }
        }
        streams.into_values().chain(forwarding).map(|links| describe(&links)).collect()
    }

    fn report(&self, node: u64) -> Option<&Diagnostics> {
        self.0.get(&node)?.as_ref().ok()
    }

    fn links(&self, node: u64) -> impl Iterator<Item = &LinkError> {
        self.report(node).into_iter().flat_map(|report| &report.links)
    }

    fn is_down(&self, from: u64, to: u64) -> bool {
        self.links(from).any(|link| link.peer == to && link.state() != LinkState::NotForwarding)
    }
}

/// Describes links that have the same peer and state, each with the node that reported it.
fn describe(links: &[(u64, &LinkError)]) -> ProblemText {
    let (first_node, first) = links[0];
    let peer = first.peer;
    let verb = match first.state() {
        LinkState::Down => "cannot connect",
        LinkState::Interrupted => "repeatedly lost the connection",
        LinkState::NotForwarding => "cannot forward writes",
    };
    let mut by_error: BTreeMap<_, BTreeSet<u64>> = BTreeMap::new();
    for (node, link) in links {
        by_error.entry((&link.address, &link.error)).or_default().insert(*node);
    }
    let clauses = by_error.iter().map(|((address, error), nodes)| {
        format!("{} {verb} to n{peer} at {address}: {error}", names(nodes))
    });
    // A flapping stream typically fails to deliver the leader's entries, which affects the
    // follower.
    let is_own = links.len() == 1 && first.state() != LinkState::Interrupted;
    let node = if is_own { first_node } else { peer };
    ProblemText { node: Some(node), text: clauses.collect::<Vec<_>>().join("; ") }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const UNHEARD: Problem =
        Problem::Unheard { node: 3, leader: 1, silence: Duration::MAX, cause: Cause::NoConnection };

    /// The nodes that have a problem if n1 and n2 report these links, and n4 is down.
    fn affected(links: &[(u64, LinkState)], symptoms: &[Problem]) -> Vec<u64> {
        let links = links.iter().map(|&(peer, state)| LinkError::new(peer, state, "host:1", "why"));
        let broken = Ok(Diagnostics { links: links.collect(), ..Diagnostics::default() });
        let intact = Ok(Diagnostics::default());
        let reports = MemberReports([(1, &broken), (2, &broken), (3, &intact)].into());
        let problems = reports.problems();
        assert!(problems.iter().all(|problem| problem.text.ends_with("host:1: why")));
        let unexplained = symptoms.iter().filter(|symptom| !reports.explains(symptom));
        let reported = problems.iter().filter_map(|problem| problem.node);
        reported.chain(unexplained.filter_map(Problem::node)).collect()
    }

    #[test]
    fn one_unreachable_node_is_one_problem() {
        assert_eq!(affected(&[(3, LinkState::Down)], &[UNHEARD]), [3]);
        assert_eq!(affected(&[(3, LinkState::Down), (3, LinkState::NotForwarding)], &[]), [3]);
        assert!(affected(&[(4, LinkState::Down)], &[]).is_empty(), "the table shows it");
    }

    #[test]
    fn each_follower_that_cannot_forward_has_a_problem() {
        assert_eq!(affected(&[(3, LinkState::NotForwarding)], &[]), [1, 2]);
    }

    #[test]
    fn a_flapping_link_is_reported_with_or_without_a_symptom() {
        assert_eq!(affected(&[(3, LinkState::Interrupted)], &[]), [3]);
        assert_eq!(affected(&[(3, LinkState::Interrupted)], &[UNHEARD]), [3]);
    }

    #[test]
    fn a_report_replaces_its_symptom() {
        let empty =
            Problem::Stuck { node: 1, applied: 0, committed: 9, cause: Cause::DirectoryReplaced };
        for (report, symptom) in [
            (Diagnostics { is_joining: true, ..Diagnostics::default() }, empty),
            (
                Diagnostics { is_disk_stalled: true, ..Diagnostics::default() },
                Problem::DiskStalled { node: 1 },
            ),
        ] {
            let report = Ok(report);
            let reports = MemberReports([(1, &report)].into());
            assert!(reports.explains(&symptom));
            assert_eq!(reports.problems().len(), 1);
        }
    }
}
