//! Membership changes cannot cause split brain (§6).
//!
//! Voters change through joint consensus, one change at a time, and only after the leader has
//! committed an entry in its own term. An existing member keeps its membership entry, and a new
//! member gets a new one. So does a readmitted member, but only while it is a learner.

use raft_core::{Index, LogId, Membership, Payload, RoleName};

use super::{Invariant, Ledger, View};

#[derive(Default)]
pub(super) struct OneStep;

impl Invariant for OneStep {
    fn name(&self) -> &'static str {
        "membership changes are safe"
    }

    fn on_membership(&mut self, _: &Ledger, view: &View<'_>, id: LogId) -> Result<(), String> {
        let node = view.node();
        let before = node.membership_at(id.index.prev());
        let after = node.membership_at(id.index);
        let fail = |description: &str| {
            let describe = format!("{} appends {id}: {before} becomes {after}", view.id);
            Err(format!("{describe}: {description}"))
        };
        // A new member receives earlier memberships in a snapshot, or not at all.
        if before.is_empty() {
            return Ok(());
        }
        if !is_valid_transition(before, after) {
            return fail("without a joint configuration");
        }
        for member in after.members() {
            let Some(member_id) = after.member_id(member) else { continue };
            let is_correct = match before.member_id(member) {
                Some(earlier) if earlier == member_id => true,
                Some(_) => {
                    member_id.since == id && !before.is_voter(member) && !after.is_voter(member)
                }
                None => member_id.since == id,
            };
            if !is_correct {
                return fail("a member has the wrong membership entry");
            }
        }
        if node.role() != RoleName::Leader || node.term() != id.term {
            return Ok(());
        }
        let earlier = last_membership(view, id.index.prev());
        if earlier.is_some_and(|earlier| node.commit_index() < earlier) {
            return fail("the previous change is not committed");
        }
        let has_committed_in_term =
            node.id_at(node.commit_index()).is_some_and(|commit| commit.term == id.term);
        if has_committed_in_term {
            Ok(())
        } else {
            fail("the leader has not committed an entry in its term")
        }
    }
}

/// Whether `after` may follow `before`.
fn is_valid_transition(before: &Membership, after: &Membership) -> bool {
    if before.is_joint() {
        // This step only leaves the joint configuration.
        return !after.is_joint()
            && after.voters == before.voters
            && after.learners == before.learners;
    }
    let same = !after.is_joint() && after.voters == before.voters;
    let joint = after.outgoing == before.voters;
    !after.voters.is_empty() && (same || joint)
}

/// The index of the last configuration entry at or before `index` that the node's log still holds.
fn last_membership(view: &View<'_>, index: Index) -> Option<Index> {
    let node = view.node();
    let is_config = |&index: &u64| {
        let entry = node.entry(Index(index));
        entry.is_some_and(|entry| matches!(entry.payload, Payload::Config(_)))
    };
    (node.first_index().0..=index.0).rev().find(is_config).map(Index)
}
