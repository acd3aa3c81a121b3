//! Election safety (§5.2): each term has at most one leader. The check uses the roles of the nodes
//! and the messages that only a leader sends.

use std::collections::BTreeMap;

use raft_core::{Body, Incarnation, Message, NodeId, RoleName, Term};

use super::{Invariant, Ledger, View};

#[derive(Default)]
pub(super) struct ElectionSafety {
    leaders: BTreeMap<Term, (NodeId, Incarnation)>,
}

impl ElectionSafety {
    fn record_leader(
        &mut self,
        id: NodeId,
        incarnation: Incarnation,
        term: Term,
    ) -> Result<(), String> {
        let (first, first_incarnation) = *self.leaders.entry(term).or_insert((id, incarnation));
        if first == id && first_incarnation == incarnation {
            return Ok(());
        }
        Err(format!("{first} ({first_incarnation}) and {id} ({incarnation}) both lead term {term}"))
    }
}

impl Invariant for ElectionSafety {
    fn name(&self) -> &'static str {
        "election safety"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        match view.node().role() {
            RoleName::Leader => {
                self.record_leader(view.id, view.node().incarnation(), view.node().term())
            }
            RoleName::Follower | RoleName::PreCandidate | RoleName::Candidate => Ok(()),
        }
    }

    fn on_send(&mut self, message: &Message) -> Result<(), String> {
        match message.body {
            Body::Append(_) | Body::Heartbeat(_) | Body::SnapshotChunk(_) => {
                self.record_leader(message.from, message.incarnation, message.term)
            }
            _ => Ok(()),
        }
    }
}
