//! A leader was elected: a majority of the voters in its configuration voted for it in its term,
//! and in a joint configuration a majority of each half (§5.2, §6). Its own vote counts only if it
//! is a voter. If the leader or one of these voters was in doubt, all voters voted for it, except
//! for those that the first election may do without.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{Body, Message, NodeId, RoleName, Term};

use super::ledger::has_quorum;
use super::{Invariant, Ledger, View};

#[derive(Default)]
pub(super) struct ElectedByMajority {
    /// The nodes that voted for each candidate in each term.
    votes: BTreeMap<(Term, NodeId), BTreeSet<NodeId>>,
    /// The nodes that were in doubt when they voted or campaigned, by term and candidate.
    in_doubt: BTreeSet<(Term, NodeId, NodeId)>,
    examined: BTreeSet<(Term, NodeId)>,
}

impl Invariant for ElectedByMajority {
    fn name(&self) -> &'static str {
        "leaders have the votes of a majority"
    }

    fn on_turn(&mut self, ledger: &Ledger, view: &View<'_>) -> Result<(), String> {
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
        let has_voted = |id| id == view.id || votes.contains(&id);
        let is_certain = |id| !self.in_doubt.contains(&(term, view.id, id));
        let has_majority =
            is_certain(view.id) && has_quorum(members, |id| has_voted(id) && is_certain(id));
        let mut electorate = members.voters.iter().chain(&members.outgoing);
        let is_unanimous = has_quorum(members, has_voted)
            && electorate.all(|&id| has_voted(id) || ledger.excused.contains(&id));
        if has_majority || is_unanimous {
            return Ok(());
        }
        let in_doubt: Vec<_> =
            members.members().into_iter().filter(|&id| !is_certain(id)).collect();
        Err(format!(
            "{} leads term {term} with its own vote and those of {votes:?}, in {members}; \
             in doubt: {in_doubt:?}",
            view.id
        ))
    }

    fn on_send(&mut self, message: &Message) -> Result<(), String> {
        let election = match &message.body {
            Body::Vote(_) => (message.term, message.from),
            Body::VoteReply(reply) if reply.granted => (reply.asked, message.to),
            _ => return Ok(()),
        };
        let (term, candidate) = election;
        // A node may repeat its vote after it has entered doubt. The first one may still count.
        let is_first = self.votes.entry(election).or_default().insert(message.from);
        if message.doubt.is_none() {
            self.in_doubt.remove(&(term, candidate, message.from));
        } else if is_first {
            self.in_doubt.insert((term, candidate, message.from));
        }
        Ok(())
    }
}
