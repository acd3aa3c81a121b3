//! Log replication and commitment with pipelined AppendEntries (§5.3, §5.4).
//!
//! The leader appends each command to its log, and sends it to the followers. Each append carries
//! the index and term of the preceding entry, `prev`. A follower accepts the append only if it has
//! that entry (the consistency check). By induction, two logs that share an entry are identical up
//! to it (Log Matching). After a rejection, the leader backtracks until the logs match, and the
//! follower overwrites the rest.
//!
//! A follower acknowledges entries once they are durable. When a quorum has an entry from the
//! leader's term, that entry and all earlier ones are committed, and the nodes deliver them to the
//! state machine. The leader may also [delegate](crate::delegation) this decision to a follower.
//!
//! # Invariants
//!
//! * A leader never overwrites or truncates its log (Leader Append-Only).
//! * A follower truncates only on a conflict, and never a committed entry. A stale or duplicate
//!   append removes nothing.
//! * The leader counts replicas only for entries from its own term. A later leader could still
//!   overwrite an older entry, even if a quorum has it (Figure 8).
//! * The leader counts its own copy only once it is durable, so it can replicate in parallel with
//!   its own write.
//! * The commit index never decreases. The state machine receives each committed entry exactly
//!   once, in order.

mod follower;
mod outcomes;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::effects::{DropReason, Event, Refusal};
use crate::entries::Entries;
use crate::input::Proposal;
use crate::membership::Membership;
use crate::message::{Append, AppendReply, Body, Heartbeat, HeartbeatReply, Message, NO_ROUND};
use crate::node::Node;
use crate::progress::{Inflight, Peer, Progress};
use crate::role::Role;
use crate::types::{Entry, Index, LogId, NodeId, Payload};

/// The leader side.
impl Node {
    pub(crate) fn on_propose(&mut self, mut proposals: Vec<Proposal>) {
        let leader_hint = self.leader();
        let admitted = self.admissible_count(&proposals);
        let Role::Leader(leader) = &mut self.role else {
            self.reject_proposals(proposals, Refusal::NotLeader { leader: leader_hint });
            return;
        };
        if let Some(transfer) = &leader.transfer {
            let to = transfer.to;
            self.reject_proposals(proposals, Refusal::Transferring { to });
            return;
        }

        let rest = (admitted < proposals.len()).then(|| proposals.split_off(admitted));
        leader.tokens.reserve(admitted);
        let mut id = LogId { term: self.hard_state.term, index: self.log.last().index };
        // A batch stays together in the log, in the disk write, and in peer messages.
        let entries: Entries = proposals
            .into_iter()
            .map(|Proposal { token, data }| {
                id.index = id.index.next();
                leader.tokens.push_back((id.index, token));
                Entry { id, payload: Payload::Data(data) }
            })
            .collect();
        self.append_batch(entries);
        if let Some(rest) = rest {
            self.reject_proposals(rest, Refusal::Overloaded);
        }
    }

    /// Admission control: returns how many of these proposals the leader may append. None are
    /// admitted while the apply backlog is at its limit. Otherwise, proposals are admitted until
    /// the uncommitted entries reach their limit; the last one may exceed it.
    fn admissible_count(&self, proposals: &[Proposal]) -> usize {
        let bound = u64::try_from(self.config.uncommitted_bytes_max).unwrap_or(u64::MAX);
        let apply_lag = self.log.bytes_between(self.applied, self.commit);
        let apply_lag_max = u64::try_from(self.config.apply_lag_bytes_max).unwrap_or(u64::MAX);
        if apply_lag_max <= apply_lag {
            return 0;
        }
        let mut uncommitted_bytes = self.log.bytes_between(self.commit, self.log.last().index);
        let fits = |proposal: &&Proposal| {
            let fits = uncommitted_bytes < bound;
            let size = Entry::size_of_data(proposal.data.len());
            uncommitted_bytes =
                uncommitted_bytes.saturating_add(u64::try_from(size).unwrap_or(u64::MAX));
            fits
        };
        proposals.iter().take_while(fits).count()
    }

    fn reject_proposals(&mut self, proposals: Vec<Proposal>, refusal: Refusal) {
        for proposal in proposals {
            self.reject(proposal.token, refusal);
        }
    }

    /// Appends an entry in the leader's term.
    pub(crate) fn append_as_leader(&mut self, payload: Payload) {
        let id = LogId { term: self.hard_state.term, index: self.log.last().index.next() };
        self.append_batch(core::iter::once(Entry { id, payload }).collect());
    }

    /// Sends each peer as many entries as its in-flight window allows.
    pub(crate) fn replicate(&mut self) {
        let mut position = 0;
        while let Role::Leader(leader) = &self.role
            && let Some((id, _)) = leader.peers.nth(position)
        {
            while self.send_append(id) {}
            position = position.saturating_add(1);
        }
    }

    /// Sends a peer its next append, if the limits allow it. Returns whether the leader can send
    /// more.
    fn send_append(&mut self, to: NodeId) -> bool {
        let last = self.log.last().index;
        let Role::Leader(leader) = &self.role else { return false };
        let Some(peer) = leader.peers.get(to) else { return false };
        let clearance = peer.clearance(self.commit);
        let (next, is_probe) = match &peer.progress {
            Progress::Probe { next, waiting: None } if !self.awaits_readmission(to) => {
                (*next, true)
            }
            Progress::Replicate { next, inflight } => {
                if last < *next || self.config.inflight_messages_max <= inflight.len() {
                    return false;
                }
                let bound = u64::try_from(self.config.inflight_bytes_max).unwrap_or(u64::MAX);
                let is_full = |oldest: &Inflight| {
                    bound <= self.log.end_bytes(next.prev()).saturating_sub(oldest.start_bytes)
                };
                if inflight.front().is_some_and(is_full) {
                    return false;
                }
                (*next, false)
            }
            Progress::Probe { .. } | Progress::Snapshot { .. } => return false,
        };

        let Some(prev) = self.log.id_at(next.prev()).filter(|_| self.log.evicted() < next) else {
            // The peer needs entries that have been compacted or evicted.
            if self.snapshot_covers_evicted()
                && let Some(meta) = self.snapshot.clone()
            {
                self.start_snapshot(to, meta);
            }
            return false;
        };
        let entries =
            self.log.slice(next, self.config.append_bytes_max, self.config.append_entries_max);
        // A peer that learns of new members needs their incarnations to verify them. So does a new
        // member that learns of its own addition.
        let sends_incarnations =
            is_probe || entries.iter().any(|entry| matches!(entry.payload, Payload::Config(_)));
        let met = if sends_incarnations { self.known_incarnations() } else { BTreeMap::new() };
        let sent = entries.last().map_or(prev.index, |entry| entry.id.index);
        self.record_sent(to, prev.index, sent);
        self.send(to, Body::Append(Append { prev, entries, commit: self.commit, met, clearance }));
        !is_probe && sent < last
    }

    fn record_sent(&mut self, to: NodeId, prev: Index, last: Index) {
        let Role::Leader(leader) = &mut self.role else { return };
        let append = Inflight { start_bytes: self.log.end_bytes(prev), last, round: leader.round };
        match leader.peers.get_mut(to).map(|peer| &mut peer.progress) {
            Some(Progress::Probe { waiting, .. }) => *waiting = Some(append),
            Some(Progress::Replicate { next, inflight }) => {
                *next = last.next();
                inflight.push_back(append);
            }
            Some(Progress::Snapshot { .. }) | None => (),
        }
    }

    pub(crate) fn on_append_reply(&mut self, from: NodeId, reply: &AppendReply) {
        if !self.record_contact(from) {
            return;
        }
        match *reply {
            AppendReply::Matched { index } => self.on_matched(from, index),
            AppendReply::Conflict { rejected, hint } => self.on_conflict(from, rejected, hint),
        }
    }

    fn on_matched(&mut self, from: NodeId, index: Index) {
        if self.log.last().index < index {
            self.drop_message(from, DropReason::Malformed);
            return;
        }
        let evicted = self.log.evicted();
        let last = self.log.last().index;
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(peer) = leader.peers.get_mut(from) {
            peer.on_matched(index, evicted);
            if peer.catches_up {
                let matched = peer.matched;
                peer.catches_up =
                    matched.next() < self.log.first_retained_index(last, &self.config);
            }
        }
        self.advance_commit();
    }

    /// Handles a rejected append with fast log backtracking (§5.3, last paragraph).
    ///
    /// The peer does not have the entry `rejected`. As with etcd's `findConflictByTerm`, both sides
    /// skip entries that cannot match. The peer's `hint` is its last entry before that index whose
    /// term is at most `rejected.term`. The leader searches its own log backwards from the hint for
    /// an entry whose term is at most `hint.term`, and resumes after it.
    fn on_conflict(&mut self, from: NodeId, rejected: LogId, hint: LogId) {
        let last_match = self.log.find_conflict_by_term(hint.term, hint.index);
        let base = self.log.base().index;
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(peer) = leader.peers.get_mut(from) else { return };
        let is_current = match &peer.progress {
            Progress::Probe { next, .. } => next.prev() == rejected.index,
            // A rejection at or below the match index is stale: it was reordered with the
            // acknowledgement of the same entry.
            Progress::Replicate { next, .. } => {
                peer.matched < rejected.index && rejected.index < *next
            }
            Progress::Snapshot { .. } => false,
        };
        if !is_current {
            return; // The reply is stale.
        }
        if rejected.index <= peer.matched {
            // The peer has acknowledged this entry as durable under the same incarnation.
            peer.verify_match();
            return;
        }
        let acknowledged = core::mem::take(&mut peer.unverified);
        if rejected.index <= acknowledged {
            self.effects.events.push(Event::PeerLostEntries { peer: from, acknowledged });
        }
        // If nothing in the leader's log matches, the next append needs a compacted entry, which
        // triggers a snapshot.
        let next = last_match.map_or(base, |id| id.index.next()).min(rejected.index);
        peer.probe(next);
    }

    /// Records that a peer is alive, because it responded in this term. Returns false if this node
    /// is not the leader, or if the sender is not its peer.
    pub(crate) fn record_contact(&mut self, from: NodeId) -> bool {
        let now = self.now;
        let Role::Leader(leader) = &mut self.role else { return false };
        let Some(peer) = leader.peers.get_mut(from) else {
            self.drop_message(from, DropReason::NotAMember);
            return false;
        };
        peer.heard = now;
        peer.down = false;
        true
    }

    /// Advances the commit index to the last entry that is durable on a quorum, but only if that
    /// entry is from the leader's own term. An entry from an earlier term may still be overwritten
    /// (§5.4.2, Figure 8). The leader uses its durable index as its match index, even in a
    /// single-node cluster (etcd #14370).
    pub(crate) fn advance_commit(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        if self.commit == self.log.last().index {
            return;
        }
        // Fast path. Usually the leader's own disk finishes first, and then no follower holds a new
        // entry yet. With two or more voters, the leader alone cannot commit.
        let is_any_peer_ahead = leader.peers.iter().any(|(_, peer)| self.commit < peer.matched);
        if !is_any_peer_ahead && self.members.active().voters.len() > 1 {
            return;
        }
        let quorum_index = self.reached_by_quorum(self.disk.durable(), |peer| peer.matched);
        if self.commit < quorum_index
            && self.log.term_at(quorum_index) == Some(self.hard_state.term)
        {
            self.commit = quorum_index;
            self.release_reads();
        }
    }

    /// Sends heartbeats to all peers. They assert leadership, and start a round that confirms
    /// reads.
    pub(crate) fn broadcast_heartbeat(&mut self) {
        let due = self.now.after(self.config.heartbeat);
        let Role::Leader(leader) = &mut self.role else { return };
        leader.round = leader.round.saturating_add(1);
        leader.heartbeat_due = due;
        for (_, peer) in leader.peers.iter_mut() {
            peer.round_trip.start(leader.round, self.now);
        }
        let Role::Leader(leader) = &self.role else { return };
        for (to, peer) in leader.peers.iter() {
            self.effects.send.push(self.heartbeat(to, peer, leader.round));
        }
        self.release_reads(); // A leader without peers confirms the round itself.
    }

    /// Builds the heartbeat of `round` for a peer.
    pub(crate) fn heartbeat(&self, to: NodeId, peer: &Peer, round: u64) -> Message {
        let commit = peer.matched.min(self.commit);
        let heartbeat = Heartbeat {
            round,
            commit,
            commit_term: self.log.term_at(commit),
            met: self.known_incarnations(),
            clearance: peer.clearance(self.commit),
        };
        self.message(to, self.hard_state.term, Body::Heartbeat(heartbeat))
    }

    pub(crate) fn on_heartbeat_reply(&mut self, from: NodeId, reply: &HeartbeatReply) {
        if !self.record_contact(from) {
            return;
        }
        let Role::Leader(leader) = &mut self.role else { return };
        if reply.round == NO_ROUND {
            // The peer has lost entries, or is responding to a message from an earlier term.
            if let Some(peer) = leader.peers.get_mut(from) {
                peer.verify_match();
            }
            return;
        }
        if leader.round < reply.round {
            self.drop_message(from, DropReason::Malformed);
            return;
        }
        if let Some(peer) = leader.peers.get_mut(from) {
            peer.acked_round = peer.acked_round.max(reply.round);
            peer.round_trip.stop(reply.round, self.now);
            peer.slow = reply.slow;
            peer.on_received(reply.received, reply.round);
            peer.record_backlog(reply, self.commit);
        }
        if reply.matched != Index(0) {
            self.on_matched(from, reply.matched);
        }
        self.check_lost_chunk(from, reply.round);
        self.release_reads();
    }

    /// Whether an election timeout has passed without hearing from a quorum. Another leader may
    /// have been elected by now, and clients should retry elsewhere (CheckQuorum, dissertation
    /// §6.2).
    pub(crate) fn has_lost_quorum(&mut self) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        if self.now < leader.quorum_until {
            // Last-contact times never decrease, so there is no need to check before the deadline
            // that the previous check computed.
            return false;
        }
        let heard = self.reached_by_quorum(self.now, |peer| peer.heard);
        let Role::Leader(leader) = &mut self.role else { return false };
        leader.quorum_until = heard.after(self.config.election_timeout);
        leader.quorum_until <= self.now
    }
}

/// Shared by leaders and followers.
impl Node {
    fn append_batch(&mut self, entries: Entries) {
        if entries.is_empty() {
            return;
        }
        self.log.append(entries.clone());
        self.next_persist(); // Starts a write. The entries are added when the effects are taken.
        for Entry { id, payload } in &entries {
            if let Payload::Config(membership) = payload {
                let membership = Membership::clone(membership);
                self.members.push(*id, membership.clone());
                self.verified_senders = self.compute_verified_senders();
                self.effects.events.push(Event::MembershipChanged { membership });
                self.on_membership_changed();
            }
        }
        self.entries_to_persist.push(entries);
    }
}
