//! Chooses the next reconciliation step towards the desired membership. Each step depends only on
//! the current cluster state, so any client can resume another's work.

use std::time::Duration;

use raft_sdk::internal::health::SILENCE_MAX;
use raft_sdk::internal::health::names;
use raft_sdk::{Member, MemberRole};

use super::super::cluster_view::{ClusterView, LeaderView, NodeResponse};

/// How long the leader has to readmit an empty member, or to connect to a new one. After that, the
/// member is removed and added again. A leader of version 0.1.5 readmits nobody.
const READMISSION_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Debug, PartialEq, Eq)]
pub(super) enum NextStep {
    /// The membership matches the goal.
    Done,
    /// No step is safe now, for this reason.
    Wait(String),
    /// Remove empty members that the leader does not readmit. Later steps add them again.
    RemoveEmpty(Vec<u64>),
    AddLearners(Vec<u64>),
    /// Update these members' addresses to match the goal.
    Move(Vec<u64>),
    Promote(Vec<u64>),
    Demote(Vec<u64>),
    Remove(Vec<u64>),
}

impl NextStep {
    /// The members after this step.
    pub(super) fn applied_to(&self, members: &[Member], goal: &[Member]) -> Vec<Member> {
        let mut members = members.to_vec();
        match self {
            Self::Done | Self::Wait(_) => (),
            Self::RemoveEmpty(ids) | Self::Remove(ids) => {
                members.retain(|member| !ids.contains(&member.id));
            }
            Self::AddLearners(ids) | Self::Move(ids) | Self::Promote(ids) | Self::Demote(ids) => {
                for node in goal.iter().filter(|node| ids.contains(&node.id)) {
                    let before = members.iter().find(|member| member.id == node.id);
                    let role = match self {
                        Self::Promote(_) | Self::Demote(_) => node.role,
                        _ => before.map_or(MemberRole::Learner, |member| member.role),
                    };
                    members.retain(|member| member.id != node.id);
                    members.push(node.clone().with_role(role));
                }
            }
        }
        members
    }

    /// The learners that this step adds, and a later one promotes.
    pub(super) fn future_voters(&self, goal: &[Member]) -> Vec<u64> {
        let Self::AddLearners(ids) = self else { return Vec::new() };
        let voters = goal.iter().filter(|node| node.role == MemberRole::Voter);
        voters.map(|node| node.id).filter(|id| ids.contains(id)).collect()
    }

    /// Describes the completed step.
    pub(super) fn text(&self) -> String {
        let names = |ids: &[u64]| names(ids.iter().copied());
        match self {
            Self::Done | Self::Wait(_) => String::new(),
            Self::RemoveEmpty(ids) => {
                format!("removed {}, to replace a lost data directory", names(ids))
            }
            Self::AddLearners(ids) => format!("added {} as learner", names(ids)),
            Self::Move(ids) => format!("changed the addresses of {}", names(ids)),
            Self::Promote(ids) => format!("promoted {} to voter", names(ids)),
            Self::Demote(ids) => format!("demoted {} to learner", names(ids)),
            Self::Remove(ids) => format!("removed {}", names(ids)),
        }
    }
}

/// Whether the node is waiting to join a cluster, and has never heard from one.
pub(super) fn is_unused(node: &NodeResponse) -> bool {
    !node.has_data() && node.status.term == 0 && node.identity.members.is_empty()
}

fn needs_role_change(node: &Member, member: Option<&Member>) -> bool {
    member.is_none_or(|member| member.role != node.role)
}

pub(super) fn next_step(view: &ClusterView, goal: &[Member]) -> NextStep {
    let Some(leader) = &view.leader else { return NextStep::Wait(no_leader_reason(view, goal)) };
    let members = &leader.configuration;
    if members.is_joint {
        return NextStep::Wait("a membership change is in progress".to_owned());
    }

    // The IDs of the responding goal nodes that match a predicate, if any. The predicate receives
    // the goal node, the current member with that ID, and the node's response.
    let nodes_where = |predicate: &dyn Fn(&Member, Option<&Member>, &NodeResponse) -> bool| {
        let passes = |node: &&Member| {
            view.response_from(node)
                .is_ok_and(|response| predicate(node, members.member(node.id), response))
        };
        let ids: Vec<u64> = goal.iter().filter(passes).map(|node| node.id).collect();
        if ids.is_empty() { None } else { Some(ids) }
    };

    if let Some(ids) = nodes_where(&|_, _, response| is_foreign(response, leader)) {
        return NextStep::Wait(format!(
            "the data on {} belongs to a different cluster than the leader's, and may be the only \
             copy. After a restore or a recovery, copy the cluster file there, and run \
             `raft-server reset`",
            names(ids)
        ));
    }
    // A promotion by this client would race with the leader's own.
    if let Some(ids) = nodes_where(&|node, _, response| {
        leader.is_readmitting(node.id) && leader.is_followed_by(response)
    }) {
        return NextStep::Wait(format!("the leader is readmitting {}", names(ids)));
    }
    if let Some(ids) = nodes_where(&|node, member, response| {
        member.is_some_and(|member| needs_replacement(member, node, response, leader))
    }) {
        return wait_for_quorum(view, leader, &ids).unwrap_or(NextStep::RemoveEmpty(ids));
    }
    if let Some(ids) = nodes_where(&|node, member, response| {
        response.has_data() && member.is_some_and(|member| has_moved(member, node))
    }) {
        // Change one member's addresses at a time, because a wrong address cuts it off.
        let first = &ids[..1];
        if leader.voters().len() > 2
            && let Some(wait) = wait_for_quorum(view, leader, first)
        {
            return wait;
        }
        return NextStep::Move(first.to_vec());
    }
    // A learner can be added before it runs, because nothing waits for it.
    let can_join = |node: &&Member| {
        members.member(node.id).is_none()
            && (node.role == MemberRole::Learner || view.response_from(node).is_ok())
    };
    let ids: Vec<u64> = goal.iter().filter(can_join).map(|node| node.id).collect();
    if !ids.is_empty() {
        return NextStep::AddLearners(ids);
    }
    if let Some(ids) = nodes_where(&|node, member, response| {
        node.role == MemberRole::Voter
            && needs_role_change(node, member)
            && leader.is_followed_by(response)
    }) {
        return NextStep::Promote(ids);
    }

    shrink_step(view, leader, goal)
}

/// Demotes and removes members, but only after every voter in the goal has its role and its data.
fn shrink_step(view: &ClusterView, leader: &LeaderView, goal: &[Member]) -> NextStep {
    let members = &leader.configuration;
    let (voters, learners): (Vec<_>, Vec<_>) =
        goal.iter().partition(|node| node.role == MemberRole::Voter);
    let pending = |node: &&Member| {
        let is_pending = members.member(node.id).is_none_or(|member| {
            has_moved(member, node) || (node.role == MemberRole::Voter && member.role != node.role)
        });
        match view.response_from(node) {
            Err(reason) => is_pending.then_some(NextStep::Wait(reason)),
            Ok(response) => (is_pending || !response.has_data())
                .then(|| NextStep::Wait(format!("n{} has not received the data yet", node.id))),
        }
    };
    if let Some(wait) = voters.iter().find_map(pending) {
        return wait;
    }

    let ids = leader.voters().into_iter().map(|voter| voter.id);
    let ids: Vec<u64> = ids.filter(|id| learners.iter().any(|node| node.id == *id)).collect();
    if !ids.is_empty() {
        return wait_for_quorum(view, leader, &ids).unwrap_or(NextStep::Demote(ids));
    }
    let ids = members.members.iter().map(|member| member.id);
    let ids: Vec<u64> = ids.filter(|id| goal.iter().all(|node| node.id != *id)).collect();
    if !ids.is_empty() {
        return wait_for_quorum(view, leader, &ids).unwrap_or(NextStep::Remove(ids));
    }
    learners.iter().find_map(pending).unwrap_or(NextStep::Done)
}

fn has_moved(member: &Member, node: &Member) -> bool {
    member
        .addresses()
        .into_iter()
        .zip(node.addresses())
        .any(|(old, new)| old != new && !new.is_empty())
}

/// Whether the node holds another cluster's data. If a quorum has lost its data and bootstrapped a
/// new cluster, this is the only copy of the old data.
fn is_foreign(node: &NodeResponse, leader: &LeaderView) -> bool {
    let node_info = &node.identity;
    let leader_info = &leader.response.identity;
    let both_have_random_id = node_info.cluster_id != 0 && leader_info.cluster_id != 0;
    let is_other_cluster = if both_have_random_id {
        node_info.cluster_id != leader_info.cluster_id
    } else {
        let is_shared = |(id, addr): (&u64, &String)| {
            *id != node_info.node && leader_info.members.get(id) == Some(addr)
        };
        node_info.node != leader_info.node
            && !node_info.members.is_empty()
            && !node_info.members.iter().any(is_shared)
    };
    let has_other_name = node_info.cluster != leader_info.cluster;
    let has_foreign_data = node.has_data() && is_other_cluster;
    has_other_name || has_foreign_data
}

/// Whether the member is running with an empty data directory that the leader rejects, and does not
/// readmit. A member receiving its first snapshot is empty too, but the leader hears from it.
fn needs_replacement(
    member: &Member,
    goal: &Member,
    node: &NodeResponse,
    leader: &LeaderView,
) -> bool {
    if node.has_data() {
        return false;
    }
    let silence = leader.silence(member.id);
    // The leader readmits a member only at its recorded address.
    if has_moved(member, goal) {
        return SILENCE_MAX < silence;
    }
    // It readmits one member at a time.
    let is_busy = |id: &u64| leader.silence(*id) <= SILENCE_MAX;
    let is_queued = leader.response.status.readmitting.iter().any(is_busy);
    !is_queued && READMISSION_TIMEOUT < silence.min(Duration::from_millis(node.status.uptime_ms))
}

/// Returns a `Wait` step unless the voters have a healthy quorum both with and without `ids`. Joint
/// consensus needs both. Otherwise the change would start, and then stall the cluster.
fn wait_for_quorum(view: &ClusterView, leader: &LeaderView, ids: &[u64]) -> Option<NextStep> {
    let old = leader.voters();
    let new: Vec<&Member> = old.iter().copied().filter(|voter| !ids.contains(&voter.id)).collect();
    [old, new].into_iter().find_map(|voters| {
        let unhealthy = voters.iter().filter(|voter| !view.is_healthy(voter));
        let unhealthy: Vec<u64> = unhealthy.map(|voter| voter.id).collect();
        (voters.len() <= 2 * unhealthy.len()).then(|| {
            NextStep::Wait(format!(
                "changing {} requires a healthy quorum, but these voters are down or behind: {}",
                names(ids.iter().copied()),
                names(unhealthy)
            ))
        })
    })
}

fn no_leader_reason(view: &ClusterView, goal: &[Member]) -> String {
    let responses: Vec<_> = goal.iter().map(|node| view.response_from(node)).collect();
    if responses.iter().all(|response| response.as_ref().is_ok_and(|node| is_unused(node))) {
        return "all nodes are empty, so there is no cluster. Restore a backup, or bootstrap an empty \
             cluster with --bootstrap"
            .to_owned();
    }
    let reason = |response: Result<&NodeResponse, String>| match response {
        Ok(node) => (!node.has_data()).then(|| format!("n{} is empty", node.status.node_id)),
        Err(error) => Some(error),
    };
    let reasons: Vec<String> = responses.into_iter().filter_map(reason).collect();
    if reasons.is_empty() {
        return "found no leader: `raft-client status` shows why".to_owned();
    }
    format!("found no leader: {}", reasons.join("; "))
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::super::super::cluster_view::samples::{view, voter};
    use super::*;

    /// The step for these nodes, if the goal has the first `count` of them.
    fn step(nodes: &str, count: u64) -> NextStep {
        next_step(&view(nodes), &(1..=count).map(voter).collect::<Vec<_>>())
    }

    #[test]
    fn steps_replace_then_add_then_promote_then_remove() {
        assert_eq!(step("HEHeLH", 5), NextStep::RemoveEmpty(vec![2]));
        assert_eq!(step("HeHrLH", 5), NextStep::AddLearners(vec![2, 4]));
        assert_eq!(step("HLHdH", 4), NextStep::Promote(vec![2]));
        assert_eq!(step("HHHDD", 3), NextStep::Remove(vec![4, 5]));
        assert_eq!(step("HHH", 1), NextStep::Remove(vec![2, 3]));
        assert_eq!(step("HHD", 3), NextStep::Done, "a node that is down may have its data");
    }

    /// Like [`step`], if the last of the goal's nodes is a learner.
    fn step_with_learner(nodes: &str, count: u64) -> NextStep {
        let mut goal: Vec<_> = (1..=count).map(voter).collect();
        goal.last_mut().unwrap().role = MemberRole::Learner;
        next_step(&view(nodes), &goal)
    }

    #[test]
    fn learner_in_the_goal_is_added_or_demoted_but_never_promoted() {
        assert_eq!(step_with_learner("HHHe", 4), NextStep::AddLearners(vec![4]));
        assert_eq!(step_with_learner("HHHL", 4), NextStep::Done);
        assert_eq!(step_with_learner("HHHH", 4), NextStep::Demote(vec![4]));
        assert_eq!(step_with_learner("HHHD", 4), NextStep::Demote(vec![4]));
        assert_eq!(step_with_learner("HHLH", 4), NextStep::Promote(vec![3]));
        assert_matches!(step_with_learner("HDH", 3), NextStep::Wait(why) if why.contains("quorum"));
    }

    #[test]
    fn absent_learner_delays_nothing() {
        assert_eq!(step_with_learner("HHHdH", 4), NextStep::AddLearners(vec![4]));
    }

    #[test]
    fn unsafe_steps_wait() {
        for (nodes, count, reason) in [
            ("HEB", 3, "requires a healthy quorum"),
            ("HDDHH", 3, "requires a healthy quorum"),
            ("HBH", 2, "requires a healthy quorum"),
            ("HdH", 2, "n2 is not responding"),
            ("HHHEF", 5, "the data on n5 belongs to a different cluster"),
            ("HHHf", 4, "the data on n4 belongs to a different cluster"),
            ("EEH", 3, "no leader: n1 is empty; n2 is empty"),
            ("eee", 3, "all nodes are empty"),
        ] {
            let found = step(nodes, count);
            assert_matches!(&found, NextStep::Wait(why) if why.contains(reason),
                "{nodes}: {found:?}");
        }
    }

    #[test]
    fn empty_member_that_the_leader_hears_is_not_replaced() {
        let mut view = view("HEH");
        let peers = &mut view.leader.as_mut().unwrap().response.status.peers;
        peers.iter_mut().find(|peer| peer.id == 2).unwrap().heard_ms = 50;
        let waits = NextStep::Wait("n2 has not received the data yet".to_owned());
        assert_eq!(next_step(&view, &[1, 2, 3].map(voter)), waits);
    }

    #[test]
    fn empty_member_is_left_to_the_leader_unless_it_has_moved() {
        let mut view = view("HEH");
        view.nodes.values_mut().flatten().for_each(|node| node.status.uptime_ms = 3_000);
        let mut goal = [1, 2, 3].map(voter);
        assert_matches!(next_step(&view, &goal), NextStep::Wait(_));
        goal[1].peer = "a:1".to_owned();
        assert_eq!(next_step(&view, &goal), NextStep::RemoveEmpty(vec![2]));
    }

    #[test]
    fn readmission_is_not_disturbed() {
        let mut view = view("HLEHH");
        view.leader.as_mut().unwrap().response.status.readmitting = vec![2];
        let goal = [1, 2, 3, 4, 5].map(voter);
        let waits = NextStep::Wait("the leader is readmitting n2".to_owned());
        assert_eq!(next_step(&view, &goal), waits);
        // n2 is receiving a snapshot, and n3 is next.
        view.nodes.get_mut(&goal[1].client).unwrap().as_mut().unwrap().status.last_index = 0;
        assert_matches!(next_step(&view, &goal), NextStep::Wait(_));
    }

    #[test]
    fn members_move_one_at_a_time_and_keep_their_role() {
        let view = view("HHH");
        let mut goal = [1, 2, 3].map(voter);
        goal[1].peer = "a:1".to_owned();
        goal[2].peer = "b:1".to_owned();
        let step = next_step(&view, &goal);
        assert_eq!(step, NextStep::Move(vec![2]));
        let members = step.applied_to(&[1, 2, 3].map(voter), &goal);
        assert_eq!(members, [voter(1), voter(3), goal[1].clone()]);
    }
}
