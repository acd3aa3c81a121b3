//! Monotonicity: a process's term, commit index and applied index never decrease. Nor does the term
//! of a node's replies, even across restarts, unless the node loses state.

use std::collections::BTreeMap;

use raft_core::{Body, Incarnation, Index, Instant, Message, NodeId, Term};
use raft_replica::OpenReport;

use super::{Invariant, Ledger, Life, View};

#[derive(Default)]
pub(super) struct Monotonicity {
    /// The term, commit index and applied index of each process after its last turn.
    last: BTreeMap<NodeId, (Life, [u64; 3])>,
    /// The latest term in which each node has made a promise, per incarnation.
    promised: BTreeMap<(NodeId, Incarnation), Term>,
}

impl Invariant for Monotonicity {
    fn name(&self) -> &'static str {
        "terms and indexes never decrease"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        let Index(applied) = view.replica.status(Instant(0)).applied;
        let now = [node.term().0, node.commit_index().0, applied];
        let (life, last) = self.last.insert(view.id, (view.life, now)).unwrap_or_default();
        if life == view.life && last.iter().zip(&now).any(|(last, now)| now < last) {
            return Err(format!("{} went from {last:?} to {now:?}", view.id));
        }
        Ok(())
    }

    fn on_state_loss(&mut self, id: NodeId) {
        self.promised.retain(|(node, _), _| *node != id);
    }

    fn on_send(&mut self, message: &Message) -> Result<(), String> {
        if let Body::VoteReply(_) | Body::AppendReply(_) = message.body {
            let promised = self.promised.entry((message.from, message.incarnation)).or_default();
            if message.term < *promised {
                let from = message.from;
                let term = message.term;
                return Err(format!(
                    "{from} replies in term {term} after a reply in term {promised}"
                ));
            }
            *promised = message.term;
        }
        Ok(())
    }

    fn on_start(&mut self, _: &mut Ledger, view: &View<'_>, _: &OpenReport) -> Result<(), String> {
        let disk = (view.id, view.node().incarnation());
        let promised = self.promised.get(&disk).copied().unwrap_or_default();
        if view.node().term() < promised {
            let term = view.node().term();
            return Err(format!(
                "{} starts in term {term}, but has replied in term {promised}",
                view.id
            ));
        }
        Ok(())
    }
}
