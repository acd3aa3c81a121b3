//! A committed entry is durable on a quorum: a majority of the voters, or of each half of a joint
//! configuration (§5.3, §6).
//!
//! The check runs when a node first considers an entry committed. It inspects the disks rather than
//! trusting the nodes.

use std::collections::BTreeMap;

use raft_core::{Index, Membership, NodeId, RoleName};

use super::ledger::has_quorum;
use super::{Invariant, Ledger, Life, View};

#[derive(Default)]
pub(super) struct CommitOnQuorum {
    counted: Index,
    /// The membership that was active in each process after its last turn.
    active: BTreeMap<NodeId, (Life, Membership)>,
}

impl Invariant for CommitOnQuorum {
    fn name(&self) -> &'static str {
        "committed entries are durable on a majority"
    }

    fn on_turn(&mut self, ledger: &Ledger, view: &View<'_>) -> Result<(), String> {
        let active = view.node().membership();
        let before = self.active.get(&view.id).filter(|(life, _)| *life == view.life);
        self.counted = self.counted.max(ledger.inherited());
        while self.counted < ledger.commit() {
            self.counted = self.counted.next();
            let Some(committed) = ledger.committed(self.counted) else { break };
            let entry = committed.entry.id;
            // Within one turn, a leader may commit under its old membership and then append the
            // next, so either may justify the commit.
            let is_on_quorum = |membership: &Membership| {
                has_quorum(membership, |id| ledger.has_persisted(membership, id, entry))
            };
            // A follower may have received a later membership since the leader's delegation.
            let is_delegated = view.node().role() != RoleName::Leader
                && is_on_quorum(view.node().membership_at(entry.index));
            let is_durable = is_delegated
                || before.is_some_and(|(_, before)| is_on_quorum(before))
                || is_on_quorum(active);
            if !is_durable {
                let disks = ledger.disks.iter();
                let holders: Vec<_> =
                    disks.filter(|(_, disk)| disk.holds(entry)).map(|(id, _)| id).collect();
                return Err(format!(
                    "{} commits {entry}, but only {holders:?} of {active} have it on disk",
                    view.id
                ));
            }
        }
        if before.is_none_or(|(_, before)| before != active) {
            self.active.insert(view.id, (view.life, active.clone()));
        }
        Ok(())
    }
}
