//! The election restriction (§5.4.1): a node votes only for a candidate whose log is at least as up
//! to date as its own. The last term must be later, or equal with a log at least as long.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{Body, LogId, Message, NodeId, Term};

use super::{Invariant, Ledger, Life, View};

#[derive(Default)]
pub(super) struct VoteUpToDate {
    /// The most up-to-date last entry that each candidate has claimed in a term.
    requests: BTreeMap<(Term, NodeId), LogId>,
    /// The votes that have been examined, by term and voter.
    examined: BTreeSet<(Term, NodeId)>,
    /// The last entry of each process' log after its last turn.
    last_entries: BTreeMap<NodeId, (Life, LogId)>,
}

impl Invariant for VoteUpToDate {
    fn name(&self) -> &'static str {
        "votes go only to up-to-date logs"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        let end = (view.life, node.last());
        // A node that received the RequestVote late may have received entries from the new leader
        // in the same turn.
        let grew = self.last_entries.insert(view.id, end) != Some(end);
        let Some(candidate) = node.vote().filter(|&vote| vote != view.id) else { return Ok(()) };
        if !self.examined.insert((node.term(), view.id)) {
            return Ok(());
        }
        if node.leader() == Some(candidate) {
            return Ok(()); // A node that leaves doubt records its leader, which has won already.
        }
        let Some(claimed) = self.requests.get(&(node.term(), candidate)) else { return Ok(()) };
        if !grew && *claimed < node.last() {
            return Err(format!(
                "{} has {}, but votes for {candidate}, whose log ends at {claimed}",
                view.id,
                node.last()
            ));
        }
        Ok(())
    }

    fn on_send(&mut self, message: &Message) -> Result<(), String> {
        if let Body::Vote(request) = &message.body {
            let best = self.requests.entry((message.term, message.from)).or_insert(request.last);
            *best = request.last.max(*best);
        }
        Ok(())
    }
}
