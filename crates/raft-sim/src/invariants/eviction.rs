//! A leader evicts only entries that all members have, so an absent member catches up from the log.

use std::collections::BTreeMap;

use raft_core::{Index, NodeId, RoleName};

use super::{Invariant, Ledger, View};

#[derive(Default)]
pub(super) struct Eviction {
    /// Each node's last evicted entry after its previous turn.
    evicted: BTreeMap<NodeId, Index>,
}

impl Invariant for Eviction {
    fn name(&self) -> &'static str {
        "evicted entries are durable on all members"
    }

    fn on_turn(&mut self, ledger: &Ledger, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        let evicted = node.evicted_index();
        let before = self.evicted.insert(view.id, evicted).unwrap_or_default();
        if node.role() != RoleName::Leader || evicted <= before || evicted < node.first_index() {
            return Ok(());
        }
        let entry = node.id_at(evicted).ok_or("an evicted entry has lost its term")?;
        let membership = node.membership();
        for id in membership.members() {
            // The leader may have added this member in the same turn.
            let is_new = membership.member_id(id).is_some_and(|member| entry < member.since);
            // The leader may not know yet that a member has lost its state.
            if !is_new && !ledger.has_lost_state(id) && !ledger.has_persisted(membership, id, entry)
            {
                return Err(format!("{} evicts {entry}, which {id} does not have", view.id));
            }
        }
        Ok(())
    }
}
