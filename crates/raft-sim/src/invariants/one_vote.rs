//! One vote per term (§5.2): a node that has voted for a candidate never votes for a different
//! candidate in the same term, not even after a restart. This includes leaders, because a leader
//! has voted for itself. A node that loses state forgets its votes, and election safety must hold
//! regardless.

use std::collections::BTreeMap;

use raft_core::{Body, Incarnation, Message, NodeId, RoleName, Term};

use super::{Invariant, Ledger, View};

/// A node with a new disk is a different voter.
type Voter = (NodeId, Incarnation);

#[derive(Default)]
pub(super) struct OneVote {
    votes: BTreeMap<(Voter, Term), NodeId>,
}

impl OneVote {
    fn record_vote(&mut self, voter: Voter, term: Term, candidate: NodeId) -> Result<(), String> {
        let first = *self.votes.entry((voter, term)).or_insert(candidate);
        if first == candidate {
            Ok(())
        } else {
            let (voter, _) = voter;
            Err(format!("{voter} voted for {first} and for {candidate} in term {term}"))
        }
    }
}

impl Invariant for OneVote {
    fn name(&self) -> &'static str {
        "one vote per term"
    }

    fn on_turn(&mut self, _: &Ledger, view: &View<'_>) -> Result<(), String> {
        match view.node().role() {
            RoleName::Leader => {
                let voter = (view.id, view.node().incarnation());
                self.record_vote(voter, view.node().term(), view.id)
            }
            RoleName::Follower | RoleName::PreCandidate | RoleName::Candidate => Ok(()),
        }
    }

    fn on_state_loss(&mut self, id: NodeId) {
        self.votes.retain(|((voter, _), _), _| *voter != id);
    }

    fn on_send(&mut self, message: &Message) -> Result<(), String> {
        match &message.body {
            Body::VoteReply(reply) if reply.granted => {
                self.record_vote((message.from, message.incarnation), reply.asked, message.to)
            }
            _ => Ok(()),
        }
    }
}
