//! Linearizable reads without a log entry (ReadIndex, dissertation §6.4).
//!
//! A leader cannot answer a read from its own state alone: another leader may have replaced it, and committed newer
//! writes. So it first sends a round of heartbeats. If a majority answers in its term, no other leader had been elected
//! when the read began. The leader then takes its present commit index, and the read waits until the state machine has
//! applied this index. A follower asks the leader for this index, and answers from its own state.
//!
//! # Invariants
//!
//! * Only a round of heartbeats that began after a read arrived can confirm this read. All waiting reads share the next
//!   round.
//! * A new leader releases no read before it has committed an entry of its own term. Until then, its commit index may
//!   be too low.
//! * A follower's read never shares a `ReadIndex` request that left before the read arrived.
//! * Safety depends on no clock.

use crate::effects::{DropReason, ReadReady, Refusal};
use crate::message::{Body, ReadId};
use crate::node::Node;
use crate::quorum;
use crate::role::{Asked, Follower, Reader, Role};
use crate::types::{Index, NodeId, Token};

/// The leader's part of a read.
impl Node {
    pub(crate) fn on_read(&mut self, token: Token) {
        match &mut self.role {
            Role::Leader(_) => self.queue_read(Reader::Here(token)),
            Role::Follower(follower) if follower.leader.is_some() => follower.reads.push(token),
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => {
                self.refuse(token, Refusal::NotLeader { leader: None });
            }
        }
    }

    /// Handles a follower's request for the read index.
    pub(crate) fn on_read_index(&mut self, from: NodeId, id: ReadId) {
        // The request does not count as a sign of life. The follower also answers heartbeats, and
        // only these answers keep the leader in office.
        let Role::Leader(leader) = &self.role else { return };
        if leader.peers.get(from).is_none() {
            return self.drop_message(from, DropReason::NotAMember);
        }
        self.queue_read(Reader::Peer(from, id));
    }

    /// Adds a read to the *next* heartbeat round. The followers may have answered the current round
    /// before the read began, so these answers could confirm a leadership that has ended (etcd
    /// #20418).
    fn queue_read(&mut self, reader: Reader) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.reads.push_back((leader.round.saturating_add(1), reader));
    }

    /// Starts a round for waiting reads, unless an earlier round still waits for answers. Reads
    /// that arrive in the meantime share the next round. If answers are lost, the next regular
    /// heartbeat follows soon.
    pub(crate) fn start_read_round(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let waiting = leader.reads.back().is_some_and(|(round, _)| leader.round < *round);
        if waiting && leader.round <= self.confirmed_round() {
            self.broadcast_heartbeat();
        }
    }

    /// Releases the confirmed reads. They see all entries that are committed now, which include all
    /// entries that were acknowledged before the reads began. But a new leader knows the commit
    /// index only after an entry of its own term is committed (§8).
    pub(crate) fn release_reads(&mut self) {
        if !matches!(&self.role, Role::Leader(leader) if !leader.reads.is_empty()) {
            return;
        }
        let confirmed = self.confirmed_round();
        let index = self.commit;
        let Role::Leader(leader) = &mut self.role else { return };
        if index < leader.term_start_index {
            return;
        }
        let confirmed = |(round, _): &mut (u64, Reader)| *round <= confirmed;
        let mut answers = alloc::vec::Vec::new();
        while let Some((_, reader)) = leader.reads.pop_front_if(confirmed) {
            match reader {
                Reader::Here(token) => self.effects.reads.push(ReadReady { token, index }),
                Reader::Peer(to, id) => answers.push((to, id)),
            }
        }
        for (to, id) in answers {
            self.send(to, Body::ReadIndexReply { id, index });
        }
    }

    /// The latest round that a quorum has answered.
    fn confirmed_round(&self) -> u64 {
        let Role::Leader(leader) = &self.role else { return 0 };
        quorum::reached(self.members.active(), |id| {
            if id == self.config.id {
                leader.round
            } else {
                leader.peers.get(id).map_or(0, |peer| peer.acked_round)
            }
        })
    }
}

/// The follower's part of a read.
impl Node {
    /// Asks the leader for the read index, once for all reads of this turn. Each request has a
    /// number of its own, so that a read never joins a request that left before the read began.
    pub(crate) fn ask_for_reads(&mut self) {
        let (now, start) = (self.now, self.start);
        let Role::Follower(follower) = &mut self.role else { return };
        let Some(leader) = follower.leader else { return };
        if follower.reads.is_empty() {
            return;
        }
        self.questions = self.questions.saturating_add(1);
        let (number, tokens) = (self.questions, core::mem::take(&mut follower.reads));
        follower.asked.push_back(Asked { number, at: now, tokens });
        self.send(leader, Body::ReadIndex(ReadId { start, number }));
    }

    /// Repeats requests that the leader has not answered within a heartbeat interval, although it
    /// has sent a message since: the request or its reply was lost. The new request has a new
    /// number, so that a late reply to the old request does not count for it.
    pub(crate) fn ask_again(&mut self) {
        let (now, timeout) = (self.now, self.config.heartbeat);
        let Role::Follower(Follower { reads, asked, .. }) = &mut self.role else { return };
        while let Some(lost) = asked.pop_front_if(|asked| asked.at.after(timeout) <= now) {
            reads.extend(lost.tokens);
        }
    }

    pub(crate) fn on_read_index_reply(&mut self, from: NodeId, id: ReadId, index: Index) {
        let start = self.start;
        let Role::Follower(follower) = &mut self.role else { return };
        if follower.leader != Some(from) || id.start != start {
            return;
        }
        let answered = follower.asked.iter().position(|asked| asked.number == id.number);
        if let Some(asked) = answered.and_then(|position| follower.asked.remove(position)) {
            let ready = |token| ReadReady { token, index };
            self.effects.reads.extend(asked.tokens.into_iter().map(ready));
        }
    }
}
