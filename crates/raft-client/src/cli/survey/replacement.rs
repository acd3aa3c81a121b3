//! Explains how a node can rejoin a healthy cluster after losing its data directory.

use raft_api::pb::{MemberRole, StatusResponse};
use raft_sdk::health::{Cause, Problem};

use super::Survey;

/// The recovery steps if a member's data directory has been replaced. This problem is only reported
/// when there is a leader, so a membership change is possible.
pub(super) fn steps(problem: &Problem, survey: &Survey) -> Option<String> {
    let node = match problem {
        Problem::LostEntries { node, .. }
        | Problem::Unheard { node, cause: Cause::DirectoryReplaced, .. }
        | Problem::Stuck { node, cause: Cause::DirectoryReplaced, .. } => *node,
        _ => return None,
    };
    // An empty log is normal for a learner that is still receiving the data, and for an initial
    // member on its first start.
    let is_voter = survey.members.get(&node)?.role() == MemberRole::Voter;
    let mut identities = survey.nodes.iter().filter_map(|node| survey.identities.get(&node.addr));
    if !is_voter || identities.any(|identity| identity.unmet_members.contains(&node)) {
        return None;
    }
    let reports = survey.reports();
    let report = reports.into_iter().find(|report| report.node_id == node)?;
    Some(format!(
        ". Stop n{node}, and restore its previous data directory. If that is lost, add n{node} \
         again as a new member: {}",
        commands(report, &survey.target.file_name())
    ))
}

/// The commands that add the node again. They match the advice in the node's own logs.
fn commands(report: &StatusResponse, file: &str) -> String {
    let file = shell_words::quote(file);
    let reconcile = format!("`raft-client set-config --file {file} --reconcile`");
    if report.last_index == 0 {
        return format!("leave it running, and run {reconcile}");
    }
    format!("move {} away, start the node with --join, and run {reconcile}", report.data_dir)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cluster_file_is_quoted() {
        let text = commands(&StatusResponse::default(), "My Projects/shop.yaml");
        assert!(text.contains("--file 'My Projects/shop.yaml' --reconcile"), "{text}");
    }
}
