//! A node that starts in doubt stays in doubt, even across restarts, until it has every entry that
//! was committed before its start. It then has a vote in its term, because it may have forgotten
//! one.

use std::collections::BTreeMap;

use raft_core::{Index, NodeId, Term};
use raft_replica::OpenReport;

use super::{Invariant, Ledger, View};

#[derive(Default)]
pub(super) struct Doubts {
    /// The nodes that have been in doubt since their last start.
    nodes: BTreeMap<NodeId, InDoubt>,
}

struct InDoubt {
    /// The last committed index when the node started.
    floor: Index,
    /// The node's term after its last turn.
    term: Term,
}

impl Invariant for Doubts {
    fn name(&self) -> &'static str {
        "only a leader ends a doubt"
    }

    fn on_state_loss(&mut self, id: NodeId) {
        self.nodes.remove(&id);
    }

    fn on_start(
        &mut self,
        ledger: &mut Ledger,
        view: &View<'_>,
        _: &OpenReport,
    ) -> Result<(), String> {
        let node = view.node();
        if node.is_in_doubt() {
            self.nodes.insert(view.id, InDoubt { floor: ledger.commit(), term: node.term() });
        } else if self.nodes.contains_key(&view.id) {
            return Err(format!("{} has lost its doubt in a restart", view.id));
        }
        Ok(())
    }

    fn on_turn(&mut self, ledger: &Ledger, view: &View<'_>) -> Result<(), String> {
        let id = view.id;
        let node = view.node();
        let Some(InDoubt { floor, term }) = self.nodes.remove(&id) else { return Ok(()) };
        if node.is_in_doubt() {
            self.nodes.insert(id, InDoubt { floor, term: node.term() });
            return Ok(());
        }
        let is_conflicting = node.id_at(floor).is_some_and(|entry| ledger.contradicts(entry));
        if node.last().index < floor || is_conflicting {
            return Err(format!("{id} leaves doubt without the committed entry {floor}"));
        }
        if node.term() == term && node.vote().is_none() {
            return Err(format!("{id} leaves doubt, and could still vote in term {term}"));
        }
        Ok(())
    }
}
