//! Diagnoses a leaderless cluster in which some nodes are not responding.

use std::collections::{BTreeMap, BTreeSet};

use raft_api::pb::MemberRole;
use raft_sdk::FaultKind;
use raft_sdk::internal::health::{names, took_part};

use super::Survey;

/// The voters, grouped by their responses.
#[derive(Debug, Default)]
struct Voters {
    /// Nodes that have log entries, and are not in doubt.
    with_data: Vec<u64>,
    /// Nodes that have log entries, but may have lost some. They count only in a unanimous
    /// election.
    in_doubt: Vec<u64>,
    /// Nodes without log entries that may be initial members of a new cluster. They are in doubt
    /// too.
    new: Vec<u64>,
    /// Nodes without log entries, although they took part in the cluster before.
    replaced: Vec<u64>,
    /// Unresponsive nodes.
    unresponsive: Vec<u64>,
    /// The learners that have log entries.
    learners: Vec<u64>,
}

/// What is missing, and what to do. `None` if all nodes respond, or any node reports a leader.
pub(super) fn explanation(survey: &Survey) -> Option<String> {
    if survey.reports().iter().any(|report| report.leader_id != 0) {
        return None;
    }
    // A node that rejects this client, or that this client distrusts, is still running. Disaster
    // recovery advice would be dangerous in that case.
    let mut rejections: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for node in &survey.nodes {
        let reason = match &node.status {
            Err(_) if survey.is_untrusted(node) => "this client rejects its certificate",
            Err(fault) if fault.kind == FaultKind::Rejected => "rejects this client",
            _ => continue,
        };
        rejections.entry(reason).or_default().push(&node.addr);
    }
    if !rejections.is_empty() {
        let reported = |(reason, addrs): (_, Vec<_>)| {
            format!("{}: the node is running, but {reason}", addrs.join(", "))
        };
        let rejections = rejections.into_iter().map(reported).collect::<Vec<_>>().join("; ");
        let mut text = format!("{rejections}, so the client cannot tell whether there is a leader");
        if survey.nodes.iter().any(|node| survey.is_untrusted(node)) {
            text +=
                ". The --cert file must contain the certificate, its key and the CA certificate";
        }
        return Some(text);
    }
    let voters = Voters::from_survey(survey)?;
    let needs_advice = !voters.unresponsive.is_empty() || voters.is_data_only_on_learners();
    let file = survey.target.file_name();
    if needs_advice {
        return Some(voters.describe(&file));
    }
    // A restored node also waits for nodes that its log does not list, and that have no row.
    let reports = survey.nodes.iter().filter_map(|node| survey.diagnostics(node));
    let awaited = reports.flat_map(|report| report.waiting_for.iter().copied());
    voters.describe_awaited(&awaited.collect(), &file)
}

impl Voters {
    fn from_survey(survey: &Survey) -> Option<Self> {
        let known = survey.nodes.iter().filter_map(|node| {
            let report = node.status.as_ref().ok().filter(|report| !report.removed)?;
            Some((report, survey.identities.get(&node.addr)?))
        });
        let known: Vec<_> = known.collect();
        // The node with the longest log has the latest membership.
        let (_, latest) = known.iter().max_by_key(|(report, _)| report.last_index)?;
        let is_learner = |id: &u64| {
            survey.members.get(id).is_some_and(|member| member.role() == MemberRole::Learner)
        };
        let mut voters = Self::default();
        for id in latest.members.keys().copied().filter(|id| !is_learner(id)) {
            let report = known.iter().find(|(report, _)| report.node_id == id);
            let group = match report {
                None => &mut voters.unresponsive,
                Some((report, _)) if report.last_index > 0 && report.is_in_doubt => {
                    &mut voters.in_doubt
                }
                Some((report, _)) if report.last_index > 0 => &mut voters.with_data,
                Some(_) if took_part(id, &known) => &mut voters.replaced,
                Some(_) => &mut voters.new,
            };
            group.push(id);
        }
        let with_data = known.iter().filter(|(report, _)| report.last_index > 0);
        voters.learners = with_data.map(|(report, _)| report.node_id).filter(is_learner).collect();
        Some(voters)
    }

    fn is_data_only_on_learners(&self) -> bool {
        self.with_data.is_empty() && self.in_doubt.is_empty() && !self.learners.is_empty()
    }

    /// Explains a unanimous election that is waiting for the non-voters that are `down`.
    fn describe_awaited(&self, down: &BTreeSet<u64>, file: &str) -> Option<String> {
        let doubted = self.in_doubt.len() + self.new.len();
        if down.is_empty() || !self.replaced.is_empty() || doubted < self.with_data.len() {
            return None;
        }
        let remedy = if self.with_data.is_empty() && self.in_doubt.is_empty() {
            let file = shell_words::quote(file);
            format!(
                "If this cluster has never had data, `raft-client set-config --file {file} \
                 --bootstrap` starts it without them"
            )
        } else {
            "If they are gone, remove them from the cluster file, and restart the voters".to_owned()
        };
        Some(format!(
            "there is no leader: the voters may lack data, so the election is waiting for all \
             nodes. Start the missing ones ({}). {remedy}",
            names(down)
        ))
    }

    /// `file` is the name of the cluster file.
    fn describe(&self, file: &str) -> String {
        let Self { with_data, in_doubt, new, replaced, unresponsive, learners } = self;
        let count =
            [with_data, in_doubt, new, replaced, unresponsive].map(Vec::len).iter().sum::<usize>();
        let majority = count / 2 + 1;
        let down = names(unresponsive);
        if majority <= with_data.len() {
            let data = names(with_data);
            return format!("there is no leader, although {data} are running and form a quorum");
        }
        if self.is_data_only_on_learners() {
            let learners = names(learners);
            return format!(
                "there is no leader, and no responding voter has data. Start the voters with their \
                 data directories. If these are lost, create a new cluster from the data on \
                 {learners} with `raft-server recover`"
            );
        }
        if with_data.is_empty() && in_doubt.is_empty() {
            let file = shell_words::quote(file);
            return format!(
                "there is no leader, and no responding voter has data. A new cluster waits for all \
                 its nodes: start {down}. If this cluster has never had data, `raft-client \
                 set-config --file {file} --bootstrap` starts it with only {majority} of the \
                 {count} nodes"
            );
        }
        let doubted = [&**in_doubt, new].concat();
        if replaced.is_empty() && !doubted.is_empty() {
            let doubted = names(doubted);
            return format!(
                "there is no leader: {doubted} may have lost state, so the election is waiting for \
                 {down}. Start {down}. If that is impossible, create a new cluster from the \
                 latest data with `raft-server recover`"
            );
        }
        let with_data = [&**with_data, in_doubt].concat();
        let data = names(&with_data);
        let verb = if with_data.len() == 1 { "is" } else { "are" };
        let or_restore = if replaced.is_empty() {
            String::new()
        } else {
            let lost = names(replaced);
            format!(", or restore the previous data directory of {lost}: the current one is new")
        };
        format!(
            "there is no leader: {majority} of the {count} nodes must be running with their data, \
             and only {data} {verb}. Start {down}{or_restore}. If too many data directories are \
             lost, create a new cluster from the data on {data} with `raft-server recover`"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_non_voter_matters_only_without_an_intact_quorum() {
        let describe = |voters: Voters| voters.describe_awaited(&[4].into(), "cluster.yaml");
        let new = describe(Voters { new: vec![1], ..Voters::default() }).unwrap();
        assert!(new.contains("(n4)") && new.contains("--bootstrap"), "{new}");
        let voters = |with_data| Voters { with_data, in_doubt: vec![3], ..Voters::default() };
        assert!(describe(voters(vec![1])).unwrap().contains("remove them from the cluster file"));
        assert_eq!(describe(voters(vec![1, 2])), None);
    }

    #[test]
    fn leaderless_advice_depends_on_the_nodes_with_data() {
        let table = [
            (
                // A new cluster of which only one node was started.
                Voters { new: vec![1], unresponsive: vec![2, 3], ..Voters::default() },
                "waits for all its nodes: start n2, n3. If this cluster has never had data, \
                 `raft-client set-config --file 'My Projects/shop.yaml' --bootstrap`",
            ),
            (
                Voters { learners: vec![4], unresponsive: vec![1, 2, 3], ..Voters::default() },
                "from the data on n4 with `raft-server recover`",
            ),
            (
                Voters { with_data: vec![1, 2], unresponsive: vec![3], ..Voters::default() },
                "n1, n2 are running and form a quorum",
            ),
            (
                // n2 has not taken part in the first election.
                Voters {
                    with_data: vec![1],
                    new: vec![2],
                    unresponsive: vec![3],
                    ..Voters::default()
                },
                "n2 may have lost state, so the election is waiting for n3",
            ),
            (
                Voters { in_doubt: vec![1, 2], unresponsive: vec![3], ..Voters::default() },
                "n1, n2 may have lost state, so the election is waiting for n3",
            ),
            (
                Voters {
                    with_data: vec![1, 2],
                    unresponsive: vec![3, 4],
                    replaced: vec![5],
                    ..Voters::default()
                },
                "3 of the 5 nodes must be running with their data, and only n1, n2 are. Start n3, \
                 n4, or restore the previous data directory of n5",
            ),
        ];
        for (voters, expected) in table {
            let message = voters.describe("My Projects/shop.yaml");
            assert!(message.contains(expected), "{message}");
        }
    }
}
