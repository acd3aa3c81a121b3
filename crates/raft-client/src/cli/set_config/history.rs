//! Keeps `set-config --watch` from reverting changes by other clients, which may have a newer file.

use std::collections::{BTreeMap, BTreeSet};

use raft_sdk::{Member, MemberRole};
use tokio::time::Instant;

use super::super::cluster_view::ClusterView;

/// The membership history observed so far.
#[derive(Debug, Default)]
pub(super) struct MemberHistory {
    /// When each node was last seen as a member.
    last_seen_at: BTreeMap<u64, Instant>,
    /// The IDs that were members or were listed in the cluster file at the last poll.
    known: Option<BTreeSet<u64>>,
    /// The members that joined while the file did not list them.
    added_by_others: BTreeSet<u64>,
    /// The members that the file did not list at the last poll.
    unlisted: BTreeSet<u64>,
    /// The members that have been learners since the file first listed them as such.
    seen_as_learner: BTreeSet<u64>,
}

impl MemberHistory {
    /// Returns the desired membership: the nodes `listed` in the cluster file, adjusted so that
    /// additions, removals and promotions by other clients are not undone. Existing members keep
    /// their addresses.
    pub(super) fn goal(
        &mut self,
        view: &ClusterView,
        listed: &[Member],
        now: Instant,
    ) -> Vec<Member> {
        let Some(leader) = &view.leader else { return listed.to_vec() };
        let members = &leader.configuration;
        let ids = |nodes: &[Member]| nodes.iter().map(|node| node.id).collect::<BTreeSet<_>>();
        let unlisted = &ids(&members.members) - &ids(listed);
        if let Some(known) = self.known.replace(&ids(&members.members) | &ids(listed)) {
            self.added_by_others.extend(&unlisted - &known);
        }
        self.added_by_others.retain(|id| unlisted.contains(id));
        // A partially written file may be missing nodes, so a removal takes two polls.
        let unlisted_before = std::mem::replace(&mut self.unlisted, unlisted);
        let removable = &unlisted_before - &self.added_by_others;
        self.last_seen_at.extend(members.members.iter().map(|member| (member.id, now)));
        let learners = |nodes: &[Member]| {
            let learners = nodes.iter().filter(|node| node.role == MemberRole::Learner);
            learners.map(|node| node.id).collect::<BTreeSet<_>>()
        };
        self.seen_as_learner =
            &(&self.seen_as_learner | &learners(&members.members)) & &learners(listed);

        let mut goal = Vec::new();
        for node in listed {
            match members.member(node.id) {
                Some(member) if self.seen_as_learner.contains(&node.id) => {
                    goal.push(member.clone());
                }
                Some(member) => goal.push(member.clone().with_role(node.role)),
                None if self.was_removed(view, node, now) => (),
                None => goal.push(node.clone()),
            }
        }
        let is_retained = |id: u64| self.unlisted.contains(&id) && !removable.contains(&id);
        goal.extend(members.members.iter().filter(|member| is_retained(member.id)).cloned());
        goal
    }

    /// Whether the node has been running ever since it was last seen as a member, which means that
    /// another client removed it. A node that was restarted after its removal should join again.
    fn was_removed(&self, view: &ClusterView, node: &Member, now: Instant) -> bool {
        let Some(&at) = self.last_seen_at.get(&node.id) else { return false };
        let Ok(response) = view.response_from(node) else { return false };
        response.has_data() && (now - at).as_millis() <= response.status.uptime_ms.into()
    }

    /// Forgets members that this command is removing, so that their removal is not attributed to
    /// another client.
    pub(super) fn forget(&mut self, ids: &[u64]) {
        self.last_seen_at.retain(|id, _| !ids.contains(id));
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::super::super::cluster_view::samples::{view, voter};
    use super::*;

    /// The final goal after these polls, a minute apart. Each poll specifies the nodes, and how
    /// many of them the file lists. All processes have the given uptime.
    fn goal_after(polls: &[(&str, u64)], uptime_ms: u64) -> Vec<u64> {
        let mut history = MemberHistory::default();
        let mut now = Instant::now();
        let mut goal = Vec::new();
        for &(nodes, count) in polls {
            let mut view = view(nodes);
            view.nodes.values_mut().flatten().for_each(|node| node.status.uptime_ms = uptime_ms);
            now += Duration::from_mins(1);
            goal = history.goal(&view, &(1..=count).map(voter).collect::<Vec<_>>(), now);
        }
        goal.iter().map(|node| node.id).collect()
    }

    #[test]
    fn stale_file_undoes_no_change() {
        let goal = |polls| goal_after(polls, u64::MAX);
        assert_eq!(goal(&[("HHH", 3), ("Hrr", 3), ("Hrr", 3)]), [1]);
        assert_eq!(goal(&[("H", 1), ("HLH", 1), ("HHH", 1), ("HHH", 1)]), [1, 2, 3]);
    }

    #[test]
    fn voter_is_demoted_unless_another_client_has_promoted_it() {
        let listed = [voter(1), voter(2).with_role(MemberRole::Learner)];
        let mut history = MemberHistory::default();
        let mut role_for = |nodes| history.goal(&view(nodes), &listed, Instant::now())[1].role;
        assert_eq!(role_for("HH"), MemberRole::Learner);
        assert_eq!(role_for("HL"), MemberRole::Learner);
        assert_eq!(role_for("HH"), MemberRole::Voter);
    }

    #[test]
    fn empty_restarted_and_unseen_nodes_are_added() {
        assert_eq!(goal_after(&[("HHH", 3), ("Her", 3)], u64::MAX), [1, 2]);
        assert_eq!(goal_after(&[("HHH", 3), ("Hrr", 3)], 1000), [1, 2, 3]);
        assert_eq!(goal_after(&[("Hrr", 3)], u64::MAX), [1, 2, 3]);
    }

    #[test]
    fn unlisted_member_is_removed_on_the_second_poll() {
        let goal = |polls| goal_after(polls, u64::MAX);
        assert_eq!(goal(&[("HHH", 3), ("HHH", 1)]), [1, 2, 3]);
        assert_eq!(goal(&[("HHH", 3), ("HHH", 1), ("HHH", 1)]), [1]);
        assert_eq!(goal(&[("HHH", 1), ("HHH", 1)]), [1]);
        assert_eq!(goal(&[("H", 1), ("HH", 1), ("HH", 2), ("HH", 1), ("HH", 1)]), [1]);
    }
}
