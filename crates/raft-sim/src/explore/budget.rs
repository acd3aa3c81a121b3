//! The step budget, and the local events that it enables.

use raft_core::{NodeId, RoleName};

use super::action::{Action, ActionKind};
use super::rules::NodeView;
use super::visited::StepBudget;
use super::{Bounds, Scope};

/// The remaining step budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RemainingSteps {
    pub(super) timeouts: u8,
    hints: u8,
    entries: u8,
    pub(super) crashes: u8,
    heartbeats: u8,
    reads: u8,
    delegations: u8,
    transfers: u8,
    demotions: u8,
    reverts: u8,
}

impl RemainingSteps {
    pub(super) fn new(scope: &Scope) -> Self {
        let Scope { bounds, delegations, transfers, demotions, reverts, .. } = *scope;
        let Bounds { timeouts, hints, entries, crashes, heartbeats, reads, .. } = bounds;
        Self {
            timeouts,
            hints,
            entries,
            crashes,
            heartbeats,
            reads,
            delegations,
            transfers,
            demotions,
            reverts,
        }
    }

    /// The budgets in which a state can dominate another.
    pub(super) fn optional(self) -> StepBudget {
        [self.timeouts, self.hints, self.crashes, self.heartbeats]
    }

    /// The other budgets, which are part of a state's identity.
    pub(super) fn exact(self) -> u64 {
        let Self { entries, reads, delegations, transfers, demotions, reverts, .. } = self;
        u64::from_le_bytes([entries, reads, delegations, transfers, demotions, reverts, 0, 0])
    }

    /// Appends the actions that are enabled on the node at this index, except for deliveries.
    pub(super) fn push_actions(
        self,
        scope: &Scope,
        at: u8,
        view: &NodeView,
        actions: &mut Vec<Action>,
    ) {
        let mut push_if = |allowed: bool, kind, operand| {
            if allowed {
                actions.push(Action::new(kind, at, operand));
            }
        };
        let is_leader = view.role == RoleName::Leader;
        let is_follower = view.role == RoleName::Follower;
        let campaigns = view.term.0 < scope.terms;
        push_if(self.timeouts > 0 && (is_leader || campaigns), ActionKind::Timeout, 0);
        push_if(scope.lapses && is_follower, ActionKind::Lapse, 0);
        push_if(self.hints > 0 && is_follower && campaigns, ActionKind::Hint, 0);
        push_if(is_leader && self.heartbeats > 0, ActionKind::Heartbeat, 0);
        push_if(view.is_writing, ActionKind::Sync, 0);
        push_if(view.is_synced, ActionKind::Persisted, 0);
        push_if(self.crashes > 0 || view.is_doomed, ActionKind::Crash, 0);
        for kept in (0..).take(view.durable.len() + 1) {
            push_if(self.reverts > 0 && !view.is_doomed, ActionKind::Revert, kept);
        }
        push_if(is_leader && self.entries > 0, ActionKind::Propose, self.entries.into());
        // Read numbers and proposal numbers do not overlap.
        let read_number = u32::from(scope.entries) + u32::from(self.reads);
        let accepts_reads = is_leader || (view.leader.is_some() && !scope.lapses);
        push_if(accepts_reads && self.reads > 0, ActionKind::Read, read_number);

        for NodeId(id) in scope.ids().filter(|_| is_leader) {
            let is_peer = NodeId(id) != view.id;
            let id = u32::try_from(id).expect("there are few nodes");
            push_if(self.delegations > 0 && is_peer, ActionKind::Delegate, id);
            push_if(self.transfers > 0 && is_peer && campaigns, ActionKind::Transfer, id);
            push_if(self.demotions > 0, ActionKind::Demote, id);
        }
    }

    /// Deducts an action. A doomed node has paid for its crash already.
    pub(super) fn spend(&mut self, action: Action, is_doomed: bool) {
        match action.kind {
            ActionKind::Timeout => self.timeouts -= 1,
            ActionKind::Hint => self.hints -= 1,
            ActionKind::Heartbeat => self.heartbeats -= 1,
            ActionKind::Crash if is_doomed => (),
            ActionKind::Crash => self.crashes -= 1,
            ActionKind::Propose => self.entries -= 1,
            ActionKind::Read => self.reads -= 1,
            ActionKind::Delegate => self.delegations -= 1,
            ActionKind::Transfer => self.transfers -= 1,
            ActionKind::Demote => self.demotions -= 1,
            ActionKind::Revert => self.reverts -= 1,
            ActionKind::Deliver | ActionKind::Lapse | ActionKind::Sync | ActionKind::Persisted => {}
        }
        if action.loses_writes {
            self.crashes -= 1;
        }
    }
}
