//! A leader commits only entries from its own term by counting replicas. An entry from an earlier
//! term may be lost even if a quorum holds it (§5.4.2, Figure 8).

use std::collections::BTreeMap;

use raft_core::{Index, NodeId, RoleName, Term};

use super::{Invariant, Ledger, Life, View};

#[derive(Default)]
pub(super) struct OwnTerm {
    /// The process, term and commit index of each node that was leader after its last turn.
    leaders: BTreeMap<NodeId, (Life, Term, Index)>,
}

impl Invariant for OwnTerm {
    fn name(&self) -> &'static str {
        "leaders commit only entries of their own term by counting"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        if node.role() != RoleName::Leader {
            self.leaders.remove(&view.id);
            return Ok(());
        }
        let term = node.term();
        let commit = node.commit_index();
        let before = self.leaders.insert(view.id, (view.life, term, commit));
        // In the turn in which it became leader, a node may have learned of commits earlier, as a
        // follower.
        let known = match before {
            Some((life, led_term, known)) if life == view.life && led_term == term => known,
            _ => return Ok(()),
        };
        let entry_term = node.id_at(commit).map(|id| id.term);
        if known < commit && entry_term.is_some_and(|entry_term| entry_term != term) {
            return Err(format!(
                "{} leads term {term} and commits {commit}, an entry of term {entry_term:?}",
                view.id
            ));
        }
        Ok(())
    }
}
