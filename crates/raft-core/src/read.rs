//! Linearizable reads without a log entry (ReadIndex, dissertation §6.4).
//!
//! A leader cannot serve a read from local state alone: another leader may have replaced it, and
//! committed newer writes. It therefore sends a heartbeat round first. If a quorum responds in its
//! term, no other leader had been elected when the read started. The leader then takes its current
//! commit index, and the read waits until that index is applied. A follower requests this index
//! from the leader, and serves the read locally.
//!
//! The request itself shows that its sender was in the leader's term after its reads started. If
//! the two nodes form a quorum, the leader therefore responds without a round.
//!
//! # Invariants
//!
//! * Only a heartbeat round that started after a read arrived can confirm it. All pending reads
//!   share the next round. A ReadIndex request confirms only the reads that it is for.
//! * A new leader does not release reads until it has committed an entry in its term. Until then,
//!   its commit index may be too low. For the same reason, a read waits for the entries that the
//!   leader has [delegated](crate::delegation), if a follower may have committed them.
//! * A follower read is released only by the response to a ReadIndex request sent after the read
//!   arrived.
//! * Safety does not depend on any clock.

use crate::effects::{DropReason, ReadReady, Refusal};
use crate::message::{Body, ReadId};
use crate::node::Node;
use crate::role::{Asked, PendingRead, Reader, Role};
use crate::types::{Index, NodeId, Token};

/// While a heartbeat round is in flight, new reads are batched for the next round. This caps their
/// wait at 1/50 of the heartbeat interval.
const BATCH_DELAY_DIVISOR: u32 = 50;

/// The leader side.
impl Node {
    pub(crate) fn on_read(&mut self, token: Token) {
        match &mut self.role {
            Role::Leader(_) => self.queue_read(Reader::Here(token)),
            Role::Follower(follower) if follower.leader.is_some() => follower.reads.push(token),
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => {
                self.reject(token, Refusal::NotLeader { leader: None });
            }
        }
    }

    /// Handles a follower's request for the read index.
    pub(crate) fn on_read_index(&mut self, from: NodeId, id: ReadId) {
        // The request does not count towards CheckQuorum. The follower's heartbeat responses are
        // what keeps the leader in office.
        let Role::Leader(leader) = &self.role else { return };
        if leader.peers.get(from).is_none() {
            self.drop_message(from, DropReason::NotAMember);
            return;
        }
        if self.forms_quorum_with(from) && leader.term_start_index <= self.commit {
            if leader.delegated <= self.commit {
                self.send(from, Body::ReadIndexReply { id, index: self.commit });
                return;
            }
            // The follower may skip an extension, so it gets an ordinary response later as well.
            self.delegate_read(from, id);
        }
        self.queue_read(Reader::Peer(from, id));
    }

    /// Adds a read to the *next* heartbeat round. The followers may have responded to the current
    /// round before the read started, which could confirm a deposed leader (etcd #20418).
    fn queue_read(&mut self, reader: Reader) {
        let Role::Leader(leader) = &mut self.role else { return };
        let round = leader.round.saturating_add(1);
        leader.reads.push_back(PendingRead { reader, round, commit_min: leader.read_commit_min() });
    }

    /// Starts a round for pending reads. If an earlier round is still in flight, new reads wait
    /// briefly, so that they are batched. They do not wait for that round to complete, which would
    /// cost a second round trip over a WAN.
    pub(crate) fn start_read_round(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let has_round = |read: &PendingRead| read.round <= leader.round;
        if leader.reads.back().is_none_or(has_round) {
            return;
        }
        if !leader.reads.front().is_some_and(has_round) {
            self.broadcast_heartbeat();
        } else if let Role::Leader(leader) = &mut self.role {
            let batch_delay =
                self.config.heartbeat.checked_div(BATCH_DELAY_DIVISOR).unwrap_or_default();
            leader.heartbeat_due = leader.heartbeat_due.min(self.now.after(batch_delay));
        }
    }

    /// Releases the confirmed reads at the current commit index, if it covers every write
    /// acknowledged before they started.
    pub(crate) fn release_reads(&mut self) {
        if !matches!(&self.role, Role::Leader(leader) if !leader.reads.is_empty()) {
            return;
        }
        let confirmed = self.confirmed_round();
        let covered = self.round_before_delegated_commits();
        let index = self.commit;
        let Role::Leader(leader) = &mut self.role else { return };
        let is_ready = |read: &mut PendingRead| {
            read.round <= confirmed && (read.commit_min <= index || read.round <= covered)
        };
        let mut replies = alloc::vec::Vec::new();
        while let Some(PendingRead { reader, .. }) = leader.reads.pop_front_if(is_ready) {
            match reader {
                Reader::Here(token) => self.effects.reads.push(ReadReady { token, index }),
                Reader::Peer(to, id) => replies.push((to, id)),
            }
        }
        for (to, id) in replies {
            self.send(to, Body::ReadIndexReply { id, index });
        }
    }

    /// The latest round that a quorum has acknowledged.
    fn confirmed_round(&self) -> u64 {
        let Role::Leader(leader) = &self.role else { return 0 };
        self.reached_by_quorum(leader.round, |peer| peer.acked_round)
    }
}

/// The follower side.
impl Node {
    /// Sends one ReadIndex request for all reads that arrived since the effects were last taken.
    /// Each request has a unique number, so that a read never joins a request sent before it
    /// started.
    pub(crate) fn request_read_index(&mut self) {
        let number = self.questions.saturating_add(1);
        let Role::Follower(follower) = &mut self.role else { return };
        let Some(leader) = follower.leader else { return };
        if !follower.reads.is_empty() {
            let tokens = core::mem::take(&mut follower.reads);
            let asked = Asked { number, at: self.now, commit: self.commit, tokens, index: None };
            follower.asked.push_back(asked);
            self.send_read_index(leader);
        }
    }

    /// Retries ReadIndex if the leader has not responded within a heartbeat interval, although it
    /// has sent another message since. The request or its reply may be lost. They may also still be
    /// in flight, so the earlier reply remains acceptable.
    pub(crate) fn retry_read_index(&mut self, leader: NodeId) {
        let Role::Follower(follower) = &mut self.role else { return };
        if let Some(last) = follower.asked.back_mut()
            && last.at.after(self.config.heartbeat) <= self.now
        {
            last.at = self.now;
            self.send_read_index(leader);
        }
    }

    fn send_read_index(&mut self, leader: NodeId) {
        self.questions = self.questions.saturating_add(1);
        self.send(leader, Body::ReadIndex(ReadId { start: self.start, number: self.questions }));
    }

    /// Releases the reads of this request and of all earlier ones, since they all started before it
    /// was sent. The index is the leader's commit index, so the reads need not wait for a heartbeat
    /// to report it.
    pub(crate) fn on_read_index_reply(&mut self, from: NodeId, id: ReadId, index: Index) {
        let is_own_request = self.is_own_request(id);
        let Role::Follower(follower) = &mut self.role else { return };
        if follower.leader != Some(from) || !is_own_request {
            return;
        }
        // A restored leader may repeat a term, so that its shorter log seems to match.
        if follower.asked.iter().any(|asked| asked.number <= id.number && index < asked.commit) {
            self.drop_message(from, DropReason::Contradiction);
            return;
        }
        self.commit = self.commit.max(index.min(follower.received));
        while let Some(asked) = follower.asked.pop_front_if(|asked| asked.number <= id.number) {
            let ready = |token| ReadReady { token, index };
            self.effects.reads.extend(asked.tokens.into_iter().map(ready));
        }
    }

    /// Like [`Node::on_read_index_reply`], for an index that may not be committed yet.
    pub(crate) fn on_delegated_read_index(&mut self, id: ReadId, index: Index) {
        if self.is_own_request(id)
            && let Role::Follower(follower) = &mut self.role
        {
            for asked in follower.asked.iter_mut().take_while(|asked| asked.number <= id.number) {
                asked.index.get_or_insert(index);
            }
        }
    }

    /// Releases the reads whose delegated index is now committed. The others stay here, so that a
    /// leader change rejects them: the next leader's log may never reach that index.
    pub(crate) fn release_delegated_reads(&mut self) {
        let Role::Follower(follower) = &mut self.role else { return };
        let index = self.commit;
        let is_ready = |asked: &mut Asked| asked.index.is_some_and(|wanted| wanted <= index);
        while let Some(Asked { tokens, .. }) = follower.asked.pop_front_if(is_ready) {
            self.effects.reads.extend(tokens.into_iter().map(|token| ReadReady { token, index }));
        }
    }

    /// Whether this process has sent the request.
    fn is_own_request(&self, id: ReadId) -> bool {
        id.start == self.start && id.number <= self.questions
    }
}
