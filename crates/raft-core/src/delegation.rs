//! Commit delegation: a follower commits an entry without waiting for the leader's decision.
//!
//! An entry of the current term is committed once it is durable on a quorum, whichever node notices
//! this first (§5.3). If the leader and one follower are a quorum, the leader may tell that
//! follower how far its own log is durable. The follower then commits those entries after its own
//! fsync, one round trip sooner. `docs/dev/protocol.md` gives the argument.
//!
//! # Invariants
//!
//! * The leader delegates only what it would commit itself on that follower's acknowledgement.
//! * A follower counts only its durable entries, and only those of the leader's term (Figure 8).
//! * The leader's commit index may lag behind a follower's. Every read therefore also waits for
//!   the entries that were delegated before it reached the leader, unless the followers report
//!   that they have not written them.

use crate::extension::{Delegation, ExtensionBody};
use crate::message::{HeartbeatReply, ReadId};
use crate::node::Node;
use crate::progress::{DiskBacklog, Peer};
use crate::role::Role;
use crate::types::{Incarnation, Index, NodeId};

/// The leader side.
impl Node {
    /// Lets a follower commit the leader's durable entries.
    pub(crate) fn delegate(&mut self, to: NodeId) {
        let index = self.disk.durable();
        let Some(recipient) = self.delegate_incarnation(to) else { return };
        let Role::Leader(leader) = &mut self.role else { return };
        if self.commit < index
            && let Some(peer) = leader.peers.get_mut(to)
        {
            peer.delegated = index;
            leader.delegated = index;
            let delegation = Delegation { index, recipient, read: None };
            self.send_extension(to, ExtensionBody::Delegate(delegation));
        }
    }

    /// Responds to a confirmed ReadIndex request with an index that this node has delegated, but
    /// not committed. An ordinary response would claim that the index is committed.
    pub(crate) fn delegate_read(&mut self, to: NodeId, id: ReadId) {
        let Some(recipient) = self.delegate_incarnation(to) else { return };
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(peer) = leader.peers.get_mut(to) else { return };
        peer.delegated = leader.delegated;
        let delegation = Delegation { index: leader.delegated, recipient, read: Some(id) };
        self.send_extension(to, ExtensionBody::Delegate(delegation));
    }

    /// The last index that a follower may have committed on its own. 0 unless this is the leader.
    pub fn delegated_index(&self) -> Index {
        if let Role::Leader(leader) = &self.role { leader.delegated } else { Index(0) }
    }

    /// Whether every other voter is caught up, and has a working disk. If a follower fails with a
    /// delegation, reads wait until another has written the same entries.
    pub fn has_healthy_voters(&self) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let members = self.members.active();
        let mut voters = leader.peers.iter().filter(|(id, _)| members.is_voter(*id));
        voters.all(|(_, peer)| !peer.slow && self.check_caught_up(peer).is_ok())
    }

    /// The latest heartbeat round in which no follower can have committed more than this node has
    /// now, because its disk was behind. The reads of that round need not wait for the disks.
    pub(crate) fn round_before_delegated_commits(&self) -> u64 {
        let Role::Leader(leader) = &self.role else { return 0 };
        // A new configuration may have removed or replaced a follower with a delegation.
        if self.commit < leader.term_start_index.max(self.members.since().index) {
            return 0;
        }
        let delegates = leader.peers.iter().filter(|(_, peer)| self.commit < peer.delegated);
        let round = |DiskBacklog { round, durable }| if durable <= self.commit { round } else { 0 };
        delegates.map(|(_, peer)| round(peer.backlog)).min().unwrap_or(0)
    }

    /// The incarnation of a peer that may commit on its own. It forms a quorum with this node, in
    /// the one configuration that applies to all uncommitted entries.
    fn delegate_incarnation(&self, peer: NodeId) -> Option<Incarnation> {
        let is_config_committed = self.members.since().index <= self.commit;
        let is_quorum = is_config_committed && self.forms_quorum_with(peer);
        self.verified_senders.incarnation(peer).filter(|_| is_quorum)
    }
}

impl Peer {
    /// Records how far the peer's log is durable, if its response shows that. Otherwise the peer
    /// may have restarted, and hold more entries than it has matched with this leader since.
    pub(crate) fn record_backlog(&mut self, reply: &HeartbeatReply, commit: Index) {
        let is_behind = reply.matched < reply.received;
        if is_behind && self.backlog.round < reply.round && !self.is_in_doubt(commit) {
            self.backlog = DiskBacklog { round: reply.round, durable: reply.matched };
        }
    }
}

/// The follower side.
impl Node {
    /// Handles a delegation from the current leader.
    pub(crate) fn on_delegation(&mut self, Delegation { index, recipient, read }: Delegation) {
        let Role::Follower(follower) = &mut self.role else { return };
        // The leader would not count the acknowledgement of another disk, or of a node in doubt.
        if recipient != self.config.incarnation || self.hard_state.in_doubt {
            return;
        }
        follower.delegated = follower.delegated.max(index);
        if let Some(id) = read {
            self.on_delegated_read_index(id, index);
        }
    }

    /// Commits the delegated entries that are durable here too. An entry from the current term
    /// proves that the log matches the leader's up to it (Log Matching).
    pub(crate) fn commit_delegated(&mut self) {
        let Role::Follower(follower) = &self.role else { return };
        let index = follower.delegated.min(self.disk.durable());
        if self.commit < index && self.log.term_at(index) == Some(self.hard_state.term) {
            self.commit = index;
        }
    }
}
