//! A leader was elected: a majority of the voters in its configuration voted for it in its term,
//! and in a joint configuration a majority of each half (§5.2, §6). Its own vote counts only if it
//! is a voter.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{Body, Message, NodeId, RoleName, Term};

use super::ledger::has_quorum;
use super::{Invariant, Ledger, View};

#[derive(Default)]
pub(super) struct ElectedByMajority {
    /// The nodes that voted for each candidate in each term.
    votes: BTreeMap<(Term, NodeId), BTreeSet<NodeId>>,
    examined: BTreeSet<(Term, NodeId)>,
}

impl Invariant for ElectedByMajority {
    fn name(&self) -> &'static str {
        "leaders have the votes of a majority"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        let node = view.node();
        let leadership = (node.term(), view.id);
        if node.role() != RoleName::Leader || !self.examined.insert(leadership) {
            return Ok(());
        }
        let term = node.term();
        let members = node.membership();
        // A non-voter may lead if it has entries that the voters are missing. Its own vote then
        // does not count.
        let no_votes = BTreeSet::new();
        let votes = self.votes.get(&leadership).unwrap_or(&no_votes);
        if has_quorum(members, |id| id == view.id || votes.contains(&id)) {
            Ok(())
        } else {
            let id = view.id;
            Err(format!(
                "{id} leads term {term} with its own vote and those of {votes:?}, in {members}"
            ))
        }
    }

    fn on_send(&mut self, message: &Message) -> Result<(), String> {
        match &message.body {
            Body::VoteReply(reply) if reply.granted => {
                self.votes.entry((reply.asked, message.to)).or_default().insert(message.from);
            }
            _ => (),
        }
        Ok(())
    }
}
