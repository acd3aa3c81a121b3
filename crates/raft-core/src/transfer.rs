//! Leadership transfer (dissertation §3.10).
//!
//! The leader stops accepting proposals, and waits until the whole log is committed and replicated
//! to the target, so that no request is left with an unknown outcome. It then sends TimeoutNow,
//! which makes the target campaign immediately. If the leader does not see a new term within an
//! election timeout, it aborts the transfer.

use core::cmp::Reverse;

use crate::effects::{ElectionCause, Event, Refusal, TransferRefusal};
use crate::election::SYNCS_PER_ELECTION;
use crate::message::Body;
use crate::node::Node;
use crate::progress::{Peer, Progress};
use crate::quorum;
use crate::role::{Follower, Leader, Role};
use crate::types::{Instant, NodeId, Token};

/// A transfer in progress.
#[derive(Clone, Debug)]
pub(crate) struct Transfer {
    /// The request, if a client asked for the transfer.
    request: Option<TransferRequest>,
    pub(crate) to: NodeId,
    deadline: Instant,
    /// Whether the leader has sent `TimeoutNow` since the last heartbeat.
    sent: bool,
    /// Whether this leader remains in office if the transfer fails.
    is_optional: bool,
}

/// A client's request for a leadership transfer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TransferRequest {
    token: Token,
    /// The requested leader, or `None` for any other node.
    to: Option<NodeId>,
}

/// A transfer request whose leader has stepped down. It succeeds only once the requested node is
/// the leader, because the target may lose the election.
#[derive(Clone, Debug)]
pub(crate) struct AwaitedSuccessor {
    request: TransferRequest,
    /// When to report the outcome as unknown, if no leader has emerged.
    pub(crate) until: Instant,
}

/// Whether the other nodes could continue without this leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TransferReadiness {
    /// Another node could take over, and would have a quorum.
    Ready,
    /// Another node could take over, but could not commit until another voter returns.
    NoQuorum,
    /// No other node could take over, or this node is not the leader.
    Nobody,
}

impl Node {
    pub(crate) fn on_transfer(&mut self, token: Token, to: Option<NodeId>) {
        match self.find_successor(to) {
            Ok(Some(successor)) => {
                self.start_transfer(Some(TransferRequest { token, to }), successor);
            }
            Ok(None) => self.effects.done.push(token),
            Err(refusal) => self.reject(token, refusal),
        }
    }

    /// Transfers leadership to any suitable node, because this node should not lead. Returns false
    /// if there is no such node.
    pub(crate) fn try_transfer(&mut self) -> bool {
        let Ok(Some(to)) = self.find_successor(None) else { return false };
        self.start_transfer(None, to);
        true
    }

    /// Whether the cluster could make progress if this leader transferred leadership and exited. A
    /// successor whose quorum needs a stopped node could not commit. But if every quorum needs this
    /// leader, as with two voters, there is nothing to wait for.
    pub fn transfer_readiness(&self) -> TransferReadiness {
        let Role::Leader(leader) = &self.role else { return TransferReadiness::Nobody };
        let active = self.members.active();
        let eligible =
            |id| leader.peers.get(id).is_some_and(|peer| self.check_target(id, peer).is_ok());
        // An outgoing voter still counts towards the quorum.
        let is_following =
            |id| leader.peers.get(id).is_some_and(|peer| self.check_caught_up(peer).is_ok());
        let is_other = |id| id != self.config.id;
        if !active.voters.iter().copied().any(eligible) {
            TransferReadiness::Nobody
        } else if quorum::reached(active, is_following) || !quorum::reached(active, is_other) {
            TransferReadiness::Ready
        } else {
            TransferReadiness::NoQuorum
        }
    }

    /// The best transfer target for a leader whose disk is full.
    ///
    /// This is the best eligible voter whose heartbeat response in this term reported a disk that
    /// is neither slow nor full. Without such a report, the next leader could have a full disk as
    /// well, and leadership would bounce between nodes.
    pub fn successor_with_space(&self) -> Option<NodeId> {
        let Role::Leader(leader) = &self.role else { return None };
        let has_acked_heartbeat = |peer: &Peer| peer.acked_round != 0;
        self.best_successor(leader, has_acked_heartbeat)
    }

    /// Transfers leadership to a voter with a higher priority.
    pub(crate) fn make_way_for(&mut self, to: NodeId) {
        self.start_transfer(None, to);
        if let Role::Leader(Leader { transfer: Some(transfer), .. }) = &mut self.role {
            transfer.is_optional = true;
        }
    }

    /// Whether this leader is transferring leadership only because the target outranks it.
    pub fn is_making_way(&self) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        matches!(leader.transfer, Some(Transfer { request: None, is_optional: true, .. }))
    }

    fn start_transfer(&mut self, request: Option<TransferRequest>, to: NodeId) {
        let is_optional = request.is_some();
        // The votes must be persisted, probably on disks similar to this node's.
        let syncs = self.disk.latency().saturating_mul(SYNCS_PER_ELECTION);
        let deadline = self.now.after(self.config.election_timeout).after(syncs);
        let Role::Leader(leader) = &mut self.role else { return };
        leader.transfer = Some(Transfer { request, to, deadline, sent: false, is_optional });
        self.effects.events.push(Event::Transferring { to });
    }

    /// Finds the target of a transfer: the requested node, or else the best suitable node.
    /// Returns `None` if this node is the requested leader.
    fn find_successor(&self, to: Option<NodeId>) -> Result<Option<NodeId>, Refusal> {
        let Role::Leader(leader) = &self.role else {
            return Err(Refusal::NotLeader { leader: self.leader() });
        };
        if leader.transfer.is_some() {
            return Err(Refusal::Transfer(TransferRefusal::InProgress));
        }
        if to == Some(self.config.id) {
            return Ok(None);
        }
        if let Some(to) = to {
            let Some(peer) = leader.peers.get(to) else {
                return Err(Refusal::Transfer(TransferRefusal::NotAVoter));
            };
            self.check_target(to, peer).map_err(Refusal::Transfer)?;
            return Ok(Some(to));
        }
        let best = self.best_successor(leader, |_| true);
        best.map(Some).ok_or(Refusal::Transfer(TransferRefusal::Nobody))
    }

    /// Finds the best suitable node among the peers that meet the condition: one that is not known
    /// to cut off a member, then by priority, then the nearest, and then the longest log.
    fn best_successor(&self, leader: &Leader, condition: impl Fn(&Peer) -> bool) -> Option<NodeId> {
        let peers = leader.peers.iter().filter(|(_, peer)| condition(peer));
        let eligible = peers.filter(|(id, peer)| self.check_target(*id, peer).is_ok());
        let rank = |(id, peer): &(NodeId, &Peer)| {
            let distance = Reverse(peer.round_trip.distance());
            (self.unreached_by(*id).is_empty(), self.priority_of(*id), distance, peer.matched)
        };
        eligible.max_by_key(rank).map(|(id, _)| id)
    }

    pub(crate) fn check_target(&self, id: NodeId, peer: &Peer) -> Result<(), TransferRefusal> {
        // An outgoing voter would soon have to transfer leadership again.
        if !self.members.active().voters.contains(&id) {
            return Err(TransferRefusal::NotAVoter);
        }
        self.check_caught_up(peer)?;
        if peer.slow { Err(TransferRefusal::Slow) } else { Ok(()) }
    }

    pub(crate) fn check_caught_up(&self, peer: &Peer) -> Result<(), TransferRefusal> {
        let lag = self.log.bytes_between(peer.matched, self.log.last().index);
        let lag_max = u64::try_from(self.config.transfer_lag_bytes_max).unwrap_or(u64::MAX);
        if !peer.is_alive(self.now, self.config.election_timeout) {
            Err(TransferRefusal::Silent)
        } else if lag_max < lag
            || !matches!(peer.progress, Progress::Replicate { .. })
            || peer.is_in_doubt(self.commit)
        {
            Err(TransferRefusal::Behind)
        } else {
            Ok(())
        }
    }

    /// Sends `TimeoutNow` once the target has the whole log and all of it is committed. Gives up if
    /// the target can no longer take over.
    pub(crate) fn drive_transfer(&mut self) {
        let last = self.log.last().index;
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(transfer) = &mut leader.transfer else { return };
        let to = transfer.to;
        let Some(peer) = leader.peers.get(to) else {
            self.abort_transfer(TransferRefusal::NotAVoter);
            return;
        };
        if !self.members.active().voters.contains(&to) {
            self.abort_transfer(TransferRefusal::NotAVoter);
            return;
        }
        if transfer.deadline <= self.now {
            self.abort_transfer(TransferRefusal::TimedOut);
            return;
        }
        let ready = peer.matched == last && self.commit == last;
        if ready && !transfer.sent {
            transfer.sent = true;
            self.send(to, Body::TimeoutNow);
        }
    }

    fn abort_transfer(&mut self, reason: TransferRefusal) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(Transfer { request, to, is_optional, .. }) = leader.transfer.take() else {
            return;
        };
        self.effects.events.push(Event::TransferFailed { to, reason });
        if let Some(TransferRequest { token, .. }) = request {
            self.reject(token, Refusal::Transfer(reason));
        }
        if is_optional {
            self.record_leader(self.config.id);
        } else {
            // This node started the transfer itself because it should not lead, so it steps down
            // anyway, even though that leaves the cluster briefly leaderless.
            self.become_follower(self.hard_state.term, None);
        }
    }

    /// Starts or retries a transfer if another node should lead. It runs about once per heartbeat
    /// interval.
    pub(crate) fn review_leadership(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        leader.review_due = self.now.after(self.config.heartbeat);
        self.transfer_if_stalled();
        self.announce_priority();
        self.make_way_if_outranked();
        self.retry_timeout_now();
    }

    /// Arranges for TimeoutNow to be resent, in case it was lost.
    fn retry_timeout_now(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(transfer) = &mut leader.transfer {
            transfer.sent = false;
        }
    }

    /// Keeps the transfer request pending when this leader steps down. The next election determines
    /// its outcome.
    pub(crate) fn await_successor(&mut self) {
        let until = self.now.after(self.config.election_timeout);
        let Role::Leader(leader) = &mut self.role else { return };
        if let Some(Transfer { request: Some(request), .. }) = leader.transfer.take() {
            self.awaited_successor = Some(AwaitedSuccessor { request, until });
        }
    }

    /// Completes the transfer request, now that `leader` has been elected.
    pub(crate) fn complete_transfer(&mut self, leader: NodeId) {
        let Some(AwaitedSuccessor { request, .. }) = self.awaited_successor.take() else { return };
        let is_requested_leader = match request.to {
            Some(to) => leader == to,
            None => leader != self.config.id,
        };
        if is_requested_leader {
            self.effects.done.push(request.token);
        } else {
            self.reject(request.token, Refusal::Unknown);
        }
    }

    /// Reports the transfer's outcome as unknown, because this node has not heard from a new leader
    /// in time, or no longer can.
    pub(crate) fn fail_pending_transfer(&mut self) {
        if let Some(AwaitedSuccessor { request, .. }) = self.awaited_successor.take() {
            self.reject(request.token, Refusal::Unknown);
        }
    }

    /// Campaigns immediately, because the leader is transferring leadership to this node.
    pub(crate) fn on_timeout_now(&mut self, from: NodeId) {
        let is_following = matches!(
            &self.role,
            Role::Follower(Follower { leader: Some(leader), .. }) if *leader == from
        );
        if is_following && self.is_promotable() && !self.hard_state.in_doubt {
            self.fail_pending_requests();
            let term = self.next_term();
            self.effects.events.push(Event::Campaigning { cause: ElectionCause::Transfer, term });
            self.campaign(true);
            self.become_leader_if_elected();
        }
    }

    /// Transfers leadership if this leader's disk is stalled while the other nodes commit entries
    /// without it. Only such a commit proves that their disks are healthier, because an idle disk
    /// never looks slow. A leader that every quorum needs stays in office, and serves reads.
    fn transfer_if_stalled(&mut self) {
        // Two more heartbeat rounds let the followers report whether their disks stall as well.
        let rounds = self.config.heartbeat.saturating_mul(2);
        let timeout = self.config.election_timeout.saturating_add(rounds);
        let is_disk_behind_commit = self.disk.durable() < self.commit;
        let Role::Leader(leader) = &mut self.role else { return };
        // A disk that is only just as slow finishes within the next heartbeat interval.
        if core::mem::replace(&mut leader.was_disk_behind_commit, is_disk_behind_commit)
            && is_disk_behind_commit
            && self.disk.is_stalled(self.now, timeout)
            && let Ok(Some(to)) = self.find_successor(None)
        {
            self.effects.events.push(Event::DiskStalled);
            self.start_transfer(None, to);
        }
    }
}
