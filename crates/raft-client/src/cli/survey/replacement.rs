//! Explains how a node rejoins a healthy cluster after losing data.

use raft_api::pb::MemberRole;
use raft_sdk::internal::health::{Cause, Problem};

use super::Survey;

/// The advice if a member's data directory is stale or has been replaced. These problems are only
/// reported when there is a leader, which has all committed entries.
pub(super) fn advice(problem: &Problem, survey: &Survey) -> Option<String> {
    let node = match *problem {
        Problem::LostEntries { node, .. } => {
            return Some(format!(". Leave n{node} running: the leader sends the entries again"));
        }
        Problem::Unheard { node, cause: Cause::DirectoryRefused, .. } => {
            return Some(format!(
                ". It may predate a readmission: stop n{node}, move the directory elsewhere, and \
                 start the node without it"
            ));
        }
        Problem::Unheard { node, cause: Cause::DirectoryReplaced, .. }
        | Problem::Stuck { node, cause: Cause::DirectoryReplaced, .. } => node,
        _ => return None,
    };
    // An empty log is normal for a learner that is still receiving the data, and for an initial
    // member on its first start.
    let is_voter = survey.members.get(&node)?.role() == MemberRole::Voter;
    let mut identities = survey.nodes.iter().filter_map(|node| survey.identities.get(&node.addr));
    if !is_voter || identities.any(|identity| identity.unmet_members.contains(&node)) {
        return None;
    }
    Some(format!(
        ". Leave n{node} running: the leader readmits it, provided that its address is unchanged \
         and its former process has exited"
    ))
}
