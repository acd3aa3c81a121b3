//! The voting rule for a node that may have lost state. `docs/dev/protocol.md` gives the argument.
//!
//! Any two quorums share a node, and Raft relies on that node to remember its vote and its log. A
//! node that starts empty, or on a copy of its disk, may have forgotten both. It is *in doubt*, and
//! says so in every message. It still follows a leader, but never helps to form a mere majority.
//!
//! Catching up with a leader does not remove the doubt. The node may have voted for a candidate in
//! a later term, who can still be elected with that vote. The leader therefore first proves that no
//! such candidate can win, and then sends a [`Clearance`]. There are two proofs:
//!
//! * A quorum without the node has committed an entry that was appended after the node started. A
//!   candidate that it voted for earlier does not have this entry.
//! * The leader was elected unanimously, so no voter was campaigning in a later term.
//!
//! A stale copy has a stale membership too, and a learner may have outlived all voters' state. So
//! before a unanimous election, the candidate also *consults* the non-voters that the application
//! lists. It sends them PreVote, and does not campaign until none of them has a newer log.
//!
//! # Invariants
//!
//! * A vote in doubt counts only in a unanimous election, and a candidate in doubt needs one.
//! * A PreVote round that needs a vote in doubt also needs the consent of every consulted node.
//! * Until the leader has a proof, it counts no response of the node towards a quorum.
//! * The doubt is part of the hard state. It ends in a write that follows all entries up to the
//!   clearance, and that also records the leader as the node's vote.

use alloc::collections::BTreeMap;

use crate::effects::{DropReason, Event};
use crate::message::{Body, Message, VoteReply};
use crate::node::Node;
use crate::progress::Peer;
use crate::quorum::{self, VoteResult};
use crate::role::Role;
use crate::types::{Index, LogId, NodeId, Payload, Term};

/// Marks the messages of a process that is in doubt. The number is the process's nonce, so a
/// clearance does not carry over to a later loss.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Doubt(pub u64);

/// A leader's permission to leave doubt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clearance {
    /// The process that it is for.
    pub doubt: Doubt,
    /// The recipient's log must first match the leader's up to this index.
    pub index: Index,
}

/// A voter's response to a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ballot {
    Rejected,
    Granted,
    GrantedInDoubt(Doubt),
}

/// What a leader knows about a peer that is or was in doubt.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PeerDoubt {
    /// Its index is that of an entry that the leader appended after it had learned of the doubt.
    clearance: Clearance,
    /// Whether the peer's process took part in this leader's unanimous election.
    is_unanimous: bool,
    /// Whether the peer's latest message was in doubt.
    is_reported: bool,
}

impl Ballot {
    pub(crate) fn new(granted: bool, doubt: Option<Doubt>) -> Self {
        if granted { doubt.map_or(Self::Granted, Self::GrantedInDoubt) } else { Self::Rejected }
    }

    pub(crate) fn is_in_doubt(&self) -> bool {
        matches!(self, Self::GrantedInDoubt(_))
    }
}

impl Peer {
    /// Whether the peer's responses count towards a quorum, given the leader's commit index.
    pub(crate) fn counts(&self, commit: Index) -> bool {
        self.doubt.is_none_or(|doubt| doubt.is_unanimous || doubt.clearance.index <= commit)
    }

    /// Whether the peer could not yet help to elect another leader.
    pub(crate) fn is_in_doubt(&self, commit: Index) -> bool {
        self.doubt.is_some_and(|doubt| doubt.is_reported) || !self.counts(commit)
    }

    /// The clearance that the peer is waiting for, once the leader may send it.
    pub(crate) fn clearance(&self, commit: Index) -> Option<Clearance> {
        let doubt = self.doubt.filter(|doubt| doubt.is_reported && self.counts(commit))?;
        Some(doubt.clearance)
    }
}

/// The node in doubt.
impl Node {
    /// The mark for this node's messages.
    pub(crate) fn doubt(&self) -> Option<Doubt> {
        self.hard_state.in_doubt.then_some(Doubt(self.start))
    }

    /// Whether this node is waiting for the first election, as far as it knows.
    pub fn is_bootstrapping(&self) -> bool {
        self.hard_state.in_doubt && self.log.last() == LogId::ZERO
    }

    /// Reports a voter that blocks the first election because it is waiting to join a cluster. Any
    /// other node is in doubt, or has seen a term.
    pub(crate) fn report_joining_voter(&mut self, message: &Message) {
        if matches!(message.body, Body::PreVoteReply(VoteReply { granted: false, .. }))
            && message.term == Term(0)
            && message.doubt.is_none()
            && self.is_bootstrapping()
            && self.members.active().is_voter(message.from)
        {
            self.effects.events.push(Event::VoterIsJoining { voter: message.from });
        }
    }

    pub(crate) fn enter_doubt(&mut self) {
        if !self.hard_state.in_doubt {
            self.hard_state.in_doubt = true;
            self.persist_hard_state();
        }
    }

    /// Leaves doubt if the log matches the leader's far enough: up to `received`.
    pub(crate) fn on_clearance(&mut self, leader: NodeId, clearance: Clearance, received: Index) {
        if self.doubt() == Some(clearance.doubt) && clearance.index <= received {
            self.leave_doubt(leader);
        }
    }

    /// The node may have voted for `leader` and forgotten it, so it must not vote for anyone else
    /// in this term.
    fn leave_doubt(&mut self, leader: NodeId) {
        self.hard_state.in_doubt = false;
        self.hard_state.vote = Some(leader);
        self.persist_hard_state();
        self.effects.events.push(Event::Cleared { by: leader });
    }
}

/// Elections.
impl Node {
    /// Counts votes. A candidate wins with a quorum that is not in doubt, or unanimously.
    pub(crate) fn tally(&self, votes: &BTreeMap<NodeId, Ballot>) -> VoteResult {
        self.tally_majority(votes).max(self.tally_unanimous(votes))
    }

    /// Like [`Node::tally`], but a unanimous result also needs the consulted non-voters.
    pub(crate) fn tally_pre_votes(&self, votes: &BTreeMap<NodeId, Ballot>) -> VoteResult {
        let consent = self.consulted_non_voters().map(|id| match votes.get(&id) {
            Some(Ballot::Rejected) => VoteResult::Lost,
            Some(Ballot::Granted | Ballot::GrantedInDoubt(_)) => VoteResult::Won,
            None => VoteResult::Pending,
        });
        self.tally_majority(votes).max(consent.fold(self.tally_unanimous(votes), VoteResult::min))
    }

    fn tally_majority(&self, votes: &BTreeMap<NodeId, Ballot>) -> VoteResult {
        if self.hard_state.in_doubt {
            return VoteResult::Lost;
        }
        let vote = |id| votes.get(&id).map(|ballot| *ballot == Ballot::Granted);
        quorum::tally(self.members.active(), vote)
    }

    /// The consulted nodes that have no vote in this node's configuration.
    pub fn consulted_non_voters(&self) -> impl Iterator<Item = NodeId> {
        let is_non_voter =
            |id: &NodeId| *id != self.config.id && !self.members.active().is_voter(*id);
        self.consulted.iter().copied().filter(is_non_voter)
    }

    /// What a response to PreVote counts as. An empty node may reject a request that is not meant
    /// for its disk. If it is only consulted, it is enough that it has never seen a term.
    pub(crate) fn pre_vote_ballot(&self, message: &Message, reply: &VoteReply) -> Ballot {
        let is_unused = message.term == Term(0) && !self.members.active().is_voter(message.from);
        Ballot::new(reply.granted || is_unused, message.doubt)
    }

    /// Drops a message that is not from a known member, unless it is a consulted node's response.
    /// That node may have joined after this node's backup. It offers its newer log only to a
    /// candidate in a later term than its own.
    pub(crate) fn on_unverified_message(&mut self, message: &Message, reason: DropReason) {
        if let Body::PreVoteReply(reply) = &message.body
            && matches!(reason, DropReason::NotAMember | DropReason::WrongIncarnation)
            && self.consulted.contains(&message.from)
        {
            let is_pre_candidate = matches!(self.role, Role::PreCandidate(_));
            if is_pre_candidate && message.term <= self.credible_term_max() {
                self.retry_in_higher_term(message.term, reply);
            }
            if !self.members.active().is_voter(message.from) {
                return self.on_pre_vote_reply(message, reply);
            }
        }
        self.drop_message(message.from, reason);
    }

    /// Counts votes for an election that needs every voter. The first election does not wait for
    /// excused voters, provided that the others are a quorum.
    fn tally_unanimous(&self, votes: &BTreeMap<NodeId, Ballot>) -> VoteResult {
        let membership = self.members.active();
        let vote = |id| votes.get(&id).map(|ballot| *ballot != Ballot::Rejected);
        let result = |id: &NodeId| match vote(*id) {
            Some(true) => VoteResult::Won,
            Some(false) => VoteResult::Lost,
            None if self.is_bootstrapping() && self.excused.contains(id) => VoteResult::Won,
            None => VoteResult::Pending,
        };
        let everyone = membership.voters.iter().chain(&membership.outgoing);
        everyone.map(result).fold(quorum::tally(membership, vote), VoteResult::min)
    }

    /// Whether a candidate with these votes has won unanimously.
    pub(crate) fn is_unanimous(&self, votes: &BTreeMap<NodeId, Ballot>) -> bool {
        self.tally_unanimous(votes) == VoteResult::Won
    }
}

/// The leader.
impl Node {
    /// Takes over the doubts of a new leader's voters. The term's first entry serves as the entry
    /// that they must receive.
    pub(crate) fn inherit_doubts(&mut self, votes: &BTreeMap<NodeId, Ballot>, is_unanimous: bool) {
        if self.hard_state.in_doubt {
            self.leave_doubt(self.config.id);
        }
        let Role::Leader(leader) = &mut self.role else { return };
        let index = leader.term_start_index;
        for (id, peer) in leader.peers.iter_mut() {
            if let Some(&Ballot::GrantedInDoubt(doubt)) = votes.get(&id) {
                let clearance = Clearance { doubt, index };
                peer.doubt = Some(PeerDoubt { clearance, is_unanimous, is_reported: true });
            }
        }
    }

    /// Records whether a peer's message is in doubt. This must precede counting the message.
    pub(crate) fn note_doubt(&mut self, from: NodeId, doubt: Option<Doubt>) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(peer) = leader.peers.get_mut(from) else { return };
        if let Some(known) = &mut peer.doubt
            && doubt.is_none_or(|doubt| doubt == known.clearance.doubt)
        {
            known.is_reported = doubt.is_some();
        } else if let Some(doubt) = doubt {
            let clearance = Clearance { doubt, index: self.log.last().index.next() };
            peer.doubt = Some(PeerDoubt { clearance, is_unanimous: false, is_reported: true });
            self.append_as_leader(Payload::Noop);
        }
    }

    /// The highest value that a quorum has reached, without the peers that do not count. `own` is
    /// the leader's value.
    pub(crate) fn reached_by_quorum<T: Ord + Copy + Default>(
        &self,
        own: T,
        value: impl Fn(&Peer) -> T,
    ) -> T {
        let Role::Leader(leader) = &self.role else { return T::default() };
        quorum::reached(self.members.active(), |id| {
            if id == self.config.id {
                return own;
            }
            let peer = leader.peers.get(id).filter(|peer| peer.counts(self.commit));
            peer.map_or_default(&value)
        })
    }
}
