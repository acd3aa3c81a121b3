//! Counts the coverage marks derived from the ledger, mostly types of committed membership changes.

use std::collections::BTreeSet;

use raft_core::{LogId, NodeId, RoleName};

use super::{Ledger, View, has_quorum};
use crate::sometimes::{Mark, Sometimes};

/// Counts the marks for the memberships committed after the first `seen_count`. `view` is the node
/// that committed them.
pub(super) fn count(ledger: &Ledger, seen_count: usize, view: &View<'_>, marks: &mut Sometimes) {
    let node = view.node();
    let next = ledger.commit().next();
    if node.role() == RoleName::Leader
        && node.commit_index() == ledger.commit()
        && let Some(id) = node.id_at(next).filter(|id| id.term < node.term())
        && has_quorum(node.membership(), |voter| ledger.has_persisted(node.membership(), voter, id))
    {
        marks.hit(Mark::HeldNotCommitted);
    }
    let memberships = ledger.memberships();
    for position in seen_count..memberships.len() {
        let (before_id, before) = &memberships[position - 1];
        let (id, after) = &memberships[position];
        for id in after.members().difference(&before.members()) {
            if memberships[..position].iter().any(|(_, earlier)| earlier.contains(*id)) {
                let renewed = ledger.has_new_disk(*id);
                marks.hit(if renewed { Mark::ReAddedWiped } else { Mark::ReAddedKept });
            }
        }
        if after.is_joint() {
            continue;
        }
        let old_voters = if before.is_joint() { &before.outgoing } else { &before.voters };
        marks.hit(Mark::MembershipChanged);
        if before.is_joint() && before_id.term != id.term {
            marks.hit(Mark::JointInherited);
        }
        if old_voters.contains(&view.id)
            && !after.is_voter(view.id)
            && id.term == view.node().term()
        {
            let is_learner = after.learners.contains(&view.id);
            let mark =
                if is_learner { Mark::LeaderDemotedItself } else { Mark::LeaderRemovedItself };
            marks.hit(mark);
        }
        let promoted = |id: &&NodeId| !old_voters.contains(id);
        let demoted = old_voters.intersection(&after.learners).count();
        // A new member is a learner first, unless the operator forces the change.
        marks.add(Mark::LearnerPromoted, after.voters.iter().filter(promoted).count() as u64);
        marks.add(Mark::VoterDemoted, demoted as u64);
        if old_voters.is_disjoint(&after.voters) {
            marks.hit(Mark::AllReplaced);
        }
    }
}

/// Detects joint configurations that have reached a majority of the old voters or of the new
/// voters, but not both.
#[derive(Default)]
pub(super) struct Halves {
    /// The configuration that has a majority in one half, but not in the other.
    waiting: Option<LogId>,
}

impl Halves {
    /// Inspects a node after a turn.
    pub(super) fn count(&mut self, ledger: &Ledger, view: &View<'_>, marks: &mut Sometimes) {
        let node = view.node();
        let members = view.node().membership();
        if let Some(committed) = self.waiting.and_then(|id| ledger.committed(id.index)) {
            marks.add(Mark::BothHalvesNeeded, u64::from(self.waiting == Some(committed.entry.id)));
            self.waiting = None;
        }
        let as_of = node.membership_as_of();
        if node.role() == RoleName::Leader
            && members.is_joint()
            && as_of.term == node.term()
            && ledger.commit() < as_of.index
        {
            let has_majority = |half: &BTreeSet<NodeId>| {
                let held =
                    half.iter().filter(|&&id| ledger.has_persisted(members, id, as_of)).count();
                half.len() < 2 * held
            };
            if has_majority(&members.voters) != has_majority(&members.outgoing) {
                self.waiting = Some(as_of);
            }
        }
    }
}
