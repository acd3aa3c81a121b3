//! Tells how a node gets back into a healthy cluster after it lost its data directory.

use raft_api::pb::{MemberRole, StatusResponse};
use raft_sdk::health::{Cause, Problem};

use super::super::address::Newcomer;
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
        commands(report, survey)?
    ))
}

/// The same commands as in the log of the node.
fn commands(report: &StatusResponse, survey: &Survey) -> Option<String> {
    let (id, dir) = (report.node_id, &report.data_dir);
    let target = &survey.target;
    let (file, options) = (target.file_name(), target.as_options());
    let member = survey.members.get(&id)?;
    let (peer, client, http) = (&member.peer_addr, &member.client_addr, &member.http_addr);
    let short = format!("{id}={peer}");
    let derived = Newcomer::parse(&short).ok().and_then(|newcomer| newcomer.contact);
    let is_usual = derived.is_some_and(|it| (&it.client, &it.http) == (client, http));
    let newcomer = if is_usual { short } else { format!("{short}/{client}/{http}") };
    let mut ids = target.nodes.iter().map(|(id, _)| *id);
    // Without a file, the client assumes that the file of the node lists the node.
    let is_listed = target.source.is_none() || ids.any(|listed| listed == Some(id));
    let addr = if is_listed { String::new() } else { format!(" --addr {peer}") };
    Some(format!(
        "`raft-client set-config{options} --remove {id}`, `mv {dir} {dir}.lost`, `raft-server --id {id} --config \
         {file} --join{addr}`, `raft-client set-config{options} --add {newcomer} --wait`"
    ))
}
