//! A leader makes way only for a voter with a higher priority, and only after it has been in
//! contact with that voter for the settle time. Leadership therefore cannot flap.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_core::{Instant, NodeId, RoleName, Term};

use super::{Invariant, Ledger, View};
use crate::scenario::priorities::{Priorities, SETTLE_US};

/// A leader checks its peers periodically, and notices a timeout within this many heartbeats.
const NOTICE_HEARTBEATS: u32 = 3;

pub(super) struct MakingWay {
    priorities: Priorities,
    /// Since when each term's leader has been in contact with each peer, on its own clock.
    in_contact_since: BTreeMap<(Term, NodeId), Instant>,
    /// The target of each node's voluntary transfer after its previous turn.
    targets: BTreeMap<NodeId, Option<NodeId>>,
}

impl MakingWay {
    pub(super) fn new(priorities: Priorities) -> Self {
        Self { priorities, in_contact_since: BTreeMap::new(), targets: BTreeMap::new() }
    }
}

impl Invariant for MakingWay {
    fn name(&self) -> &'static str {
        "leaders make way only for healthy higher priorities"
    }

    fn on_turn(&mut self, _ledger: &Ledger, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        let target = node.successor().filter(|_| node.is_making_way());
        let former_target = self.targets.insert(view.id, target).flatten();
        if node.role() != RoleName::Leader {
            return Ok(());
        }
        let now = node.now();
        let timeout = node.config().election_timeout + node.config().heartbeat * NOTICE_HEARTBEATS;
        for peer in node.peers() {
            let since = self.in_contact_since.entry((node.term(), peer.id)).or_insert(now);
            if timeout < now.since(peer.heard) {
                *since = now;
            }
        }

        let Some(to) = target.filter(|_| target != former_target) else { return Ok(()) };
        if self.priorities.of(to) <= self.priorities.of(view.id) {
            return Err(format!("{} makes way for {to}, which does not outrank it", view.id));
        }
        let since = self.in_contact_since.get(&(node.term(), to));
        let contact = since.map_or_default(|since| now.since(*since));
        if contact < Duration::from_micros(SETTLE_US) {
            return Err(format!("{} makes way for {to} after only {contact:?}", view.id));
        }
        Ok(())
    }
}
