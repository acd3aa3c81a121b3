//! Derives the desired members from a cluster file.
//!
//! A node without a `role` becomes a voter, unless it is already a permanent learner. A file that
//! predates a read replica's `role` therefore does not destroy it.

use std::collections::BTreeSet;

use raft_config::{ClusterSpec, NodeConfig, NodeRole};
use raft_sdk::internal::health::names;
use raft_sdk::{Configuration, Member, MemberRole};

/// The learners that are not about to be promoted.
pub(super) fn permanent_learners(members: &Configuration, future_voters: &[u64]) -> BTreeSet<u64> {
    let learners = members.members.iter().filter(|member| member.role == MemberRole::Learner);
    learners.map(|member| member.id).filter(|id| !future_voters.contains(id)).collect()
}

/// The nodes of the file, with their desired roles.
pub(super) fn desired_members(file: &ClusterSpec, learners: &BTreeSet<u64>) -> Vec<Member> {
    let member = |node: &NodeConfig| {
        let NodeConfig { id, peer, client, http, role, .. } = node.clone();
        let is_learner = role.map_or(learners.contains(&id.0), |role| role == NodeRole::Learner);
        let role = if is_learner { MemberRole::Learner } else { MemberRole::Voter };
        Member::new(id.0, role, peer, client, http)
    };
    file.nodes.iter().map(member).collect()
}

/// A note about the learners that the file gives no role.
pub(super) fn implicit_learners_note(
    file: &ClusterSpec,
    learners: &BTreeSet<u64>,
) -> Option<String> {
    let without_role = file.nodes.iter().filter(|node| node.role.is_none()).map(|node| node.id.0);
    let kept: Vec<u64> = without_role.filter(|id| learners.contains(id)).collect();
    (!kept.is_empty()).then(|| {
        format!(
            "note: keeping {} as learner. To promote a learner, give it `role: voter` in the file",
            names(kept)
        )
    })
}
