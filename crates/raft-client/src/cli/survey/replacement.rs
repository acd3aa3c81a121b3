//! Tells how a node gets back into a healthy cluster after it lost its data directory.

use raft_api::pb::{MemberRole, StatusResponse};
use raft_sdk::health::{Cause, Problem};

use super::Survey;

/// The steps if the problem is that a member has another data directory than before. Only a cluster
/// with a leader has such problems, so it can change its members.
pub(super) fn steps(problem: &Problem, survey: &Survey) -> Option<String> {
    let node = match problem {
        Problem::LostEntries { node, .. }
        | Problem::Unheard { node, cause: Cause::DirectoryReplaced, .. }
        | Problem::Stuck { node, cause: Cause::DirectoryReplaced, .. } => *node,
        _ => return None,
    };
    // A learner is still receiving the data, and so is an initial member that starts for the first time.
    let is_voter = survey.members.get(&node)?.role() == MemberRole::Voter;
    let mut identities = survey.nodes.iter().filter_map(|node| survey.identities.at(&node.addr));
    if !is_voter || identities.any(|identity| identity.unmet_members.contains(&node)) {
        return None;
    }
    let reports = survey.reports();
    let report = reports.into_iter().find(|report| report.node_id == node)?;
    Some(format!(
        ". Stop n{node}, and put its last data directory back. If that is lost, add n{node} again as a new \
         member: {}",
        commands(report, &survey.target.file_name())
    ))
}

/// The same advice as in the log of the node.
fn commands(report: &StatusResponse, file: &str) -> String {
    let reconcile = format!("`raft-client set-config --file {file} --reconcile`");
    if report.last_index == 0 {
        return format!("while it runs, run {reconcile}");
    }
    format!("move {} away, start the node with --join, and run {reconcile}", report.data_dir)
}
