//! Membership changes by joint consensus (§6; learners and catching up: dissertation §4.2.1).
//!
//! A leader derives the next step of a change from the active configuration, and appends
//! intermediate configurations until it reaches the target. Any leader therefore completes a joint
//! configuration, regardless of who started it, and a leader change can lose only the request
//! itself.
//!
//! 1. New voters are added as learners first.
//! 2. They catch up in rounds. Each round replicates the entries appended during the previous one.
//!    If a round takes less than an election timeout, the new voter will not delay the other
//!    members.
//! 3. The leader appends the joint configuration: decisions need a majority of the old voters and a
//!    majority of the new voters.
//! 4. Once the joint configuration is committed, the leader appends the new configuration alone.
//! 5. Once that is committed, a leader that is no longer a voter transfers leadership and steps
//!    down.

use alloc::collections::BTreeMap;

use crate::effects::{Event, MembershipRefusal, Refusal};
use crate::input::MembershipChange;
use crate::membership::{MEMBERS_MAX, Membership};
use crate::message::Body;
use crate::node::Node;
use crate::progress::Peer;
use crate::quorum;
use crate::role::Role;
use crate::types::{Index, Instant, LogId, NodeId, Payload, Token};

/// A membership change in progress.
#[derive(Clone, Debug)]
pub(crate) struct Change {
    pub(crate) token: Token,
    target: Membership,
    force: bool,
    /// The learner that has yet to get a new membership entry.
    replaced: Option<NodeId>,
    /// The catch-up rounds of the learners awaiting promotion.
    rounds: BTreeMap<NodeId, Round>,
}

/// A catch-up round. The member must reach the last log index as of the start of the round.
#[derive(Clone, Copy, Debug)]
struct Round {
    number: u32,
    since: Instant,
    goal: Index,
    /// Whether the member has completed a round within an election timeout.
    caught_up: bool,
}

/// The number of rounds after which a new member is considered too slow (dissertation §4.2.1).
const ROUNDS_MAX: u32 = 10;

/// The number of election timeouts after which an unresponsive new member is considered dead. The
/// limit is generous, because the other nodes must discover the member first, and it may still be
/// starting.
const SILENT_TIMEOUTS_MAX: u32 = 10;

/// The number of election timeouts for which a node trusts a removal notice before it checks again.
const REMOVAL_TRUSTED_TIMEOUTS: u32 = 10;

/// Accepting a change request.
impl Node {
    pub(crate) fn on_change_membership(&mut self, change: MembershipChange) {
        let MembershipChange { token, target, from, force, replaced } = change;
        if let Err(refusal) = self.check_change(&target, from.as_ref()) {
            self.reject(token, refusal);
            return;
        }
        let rounds = BTreeMap::new();
        let replaced = replaced.filter(|id| target.learners.contains(id));
        let Role::Leader(leader) = &mut self.role else { return };
        leader.change = Some(Change { token, target, force, replaced, rounds });
    }

    fn check_change(&self, target: &Membership, from: Option<&Membership>) -> Result<(), Refusal> {
        let Role::Leader(leader) = &self.role else {
            return Err(Refusal::NotLeader { leader: self.leader() });
        };
        let rejected = |refusal| Err(Refusal::Membership(refusal));
        if let Some(transfer) = &leader.transfer {
            return Err(Refusal::Transferring { to: transfer.to });
        }
        if !target.is_valid_target() {
            return rejected(MembershipRefusal::Senseless);
        }
        if target.len() > MEMBERS_MAX {
            return rejected(MembershipRefusal::TooMany);
        }
        // If two leaders each change the membership before committing an entry in their own term,
        // their quorums may not overlap (raft-dev, Ongaro 2015).
        if self.commit < leader.term_start_index {
            return rejected(MembershipRefusal::TooEarly);
        }
        let is_committed =
            self.members.since().index <= self.commit && !self.members.active().is_joint();
        if leader.change.is_some() || !is_committed {
            return rejected(MembershipRefusal::InProgress);
        }
        if from.is_some_and(|from| !from.has_roles_of(self.members.active())) {
            return rejected(MembershipRefusal::Changed);
        }
        Ok(())
    }
}

/// Driving an accepted change.
impl Node {
    /// Takes the next step of a change, if the previous step is committed.
    pub(crate) fn drive_change(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let has_committed_in_term = leader.term_start_index <= self.commit;
        let is_committed = self.members.since().index <= self.commit;
        if !has_committed_in_term || !is_committed {
            return;
        }
        let active = self.members.active();
        if active.is_joint() {
            let new_config = active.leave_joint();
            self.append_as_leader(Payload::Config(new_config.into()));
            return;
        }
        self.notify_removed();
        let next_entry = LogId { term: self.hard_state.term, index: self.log.last().index.next() };
        self.advance_change(next_entry);
        self.step_down_if_not_voter();
    }

    fn advance_change(&mut self, entry: LogId) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Some(mut change) = leader.change.take() else { return };
        let active = self.members.active();
        let next = active.replaced_by(&change.target, entry);
        let is_reached = next.has_roles_of(active) && next.has_members_of(active);
        if is_reached && change.replaced.is_none() {
            self.effects.done.push(change.token);
            return;
        }
        let staged = active.with_new_learners(&change.target, entry);
        // New members, and members with a new address, must be reachable before they vote.
        let reachable =
            next.voters.iter().all(|&id| active.contains(id)) && staged.has_members_of(active);
        let step = if let Some(id) = change.replaced.take_if(|_| is_reached) {
            Ok(Some(active.with_readded(id, entry)))
        } else if next.voters == active.voters {
            Ok(Some(next))
        } else if !reachable {
            Ok(Some(staged))
        } else {
            self.joint_if_ready(&mut change, entry)
        };
        match step {
            Ok(next) => {
                if let Role::Leader(leader) = &mut self.role {
                    leader.change = Some(change);
                }
                if let Some(next) = next {
                    self.append_as_leader(Payload::Config(next.into()));
                }
            }
            Err(refusal) => self.reject(change.token, Refusal::Membership(refusal)),
        }
    }

    /// Returns the joint configuration as soon as all new voters have caught up and the leader has
    /// heard from a quorum of the new voters.
    fn joint_if_ready(
        &self,
        change: &mut Change,
        entry: LogId,
    ) -> Result<Option<Membership>, MembershipRefusal> {
        let active = self.members.active();
        let must_wait = !change.force;
        let mut ready = true;
        for &id in change.target.voters.difference(&active.voters) {
            if must_wait && self.disqualified.contains(&id) {
                return Err(MembershipRefusal::Disqualified { id });
            }
            ready &= self.has_caught_up(id, must_wait, &mut change.rounds)?;
        }
        if !ready {
            return Ok(None);
        }
        if must_wait && !self.has_live_quorum(&change.target) {
            return Err(MembershipRefusal::Unreachable);
        }
        Ok(Some(active.joint_with(&change.target, entry)))
    }

    /// Whether a new member can be promoted. The leader must know its incarnation (see
    /// [`Node::is_incarnation_known`]). If `must_wait` is set, the member must also have completed
    /// a catch-up round within an election timeout.
    fn has_caught_up(
        &self,
        id: NodeId,
        must_wait: bool,
        rounds: &mut BTreeMap<NodeId, Round>,
    ) -> Result<bool, MembershipRefusal> {
        let now = self.now;
        let last = self.log.last().index;
        let Role::Leader(leader) = &self.role else { return Ok(false) };
        let Some(peer) = leader.peers.get(id) else { return Ok(id == self.config.id) };
        let timeout = self.config.election_timeout;
        let first = Round { number: 1, since: now, goal: last, caught_up: false };
        let round = rounds.entry(id).or_insert(first);
        if round.caught_up {
            return Ok(true);
        }
        // Ignore any time for which the member was unresponsive before the change was requested.
        if peer.heard.max(round.since).after(timeout.saturating_mul(SILENT_TIMEOUTS_MAX)) <= now {
            return Err(MembershipRefusal::Behind { id });
        }
        if !must_wait || !self.is_incarnation_known(id) {
            return Ok(self.is_incarnation_known(id));
        }
        // An old match index does not prove that the member is still alive.
        if peer.matched < round.goal
            || !peer.is_alive(now, timeout)
            || peer.is_in_doubt(self.commit)
        {
            return Ok(false);
        }
        round.caught_up = now < round.since.after(timeout);
        if !round.caught_up {
            if round.number == ROUNDS_MAX {
                return Err(MembershipRefusal::Behind { id });
            }
            *round = Round { number: round.number.saturating_add(1), ..first };
        }
        Ok(round.caught_up)
    }

    fn has_live_quorum(&self, target: &Membership) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        let alive = |id| {
            // A peer is not considered alive until it responds to this leader, even early in the
            // term.
            let timeout = self.config.election_timeout;
            let peer = leader.peers.get(id).filter(|peer| peer.counts(self.commit));
            id == self.config.id || peer.is_some_and(|peer| peer.is_alive(self.now, timeout))
        };
        quorum::reached(target, alive)
    }

    /// Switches the leader to a newly appended configuration, for both replication and quorums.
    pub(crate) fn on_membership_changed(&mut self) {
        let members = self.members.active().members();
        let next = self.log.last().index;
        let now = self.now;
        let Role::Leader(leader) = &mut self.role else { return };
        let mut others = members.clone();
        others.remove(&self.config.id);
        let round = leader.round;
        let removed = leader.peers.set_members(&others, || Peer::new(next, now, round));
        leader.removed_peers.extend(removed);
        // The progress of a re-added member belongs to its former disk.
        for (id, peer) in leader.peers.iter_mut() {
            let member = self.members.active().member_id(id);
            if member.is_some_and(|member| member.since == self.members.since()) {
                *peer = Peer::new(next, now, round);
            }
        }
        leader.removed_peers.retain(|id| !members.contains(id));
        // New members need to know the leader and the incarnations of the other members.
        leader.heartbeat_due = now;
        leader.quorum_until = now;
        // The new quorum may be smaller, and may already have the pending entries (raft-rs #363).
        self.advance_commit();
        self.release_reads();
    }

    /// Notifies removed nodes that their removal is committed. If the message is lost, the node
    /// finds out when it requests a vote.
    fn notify_removed(&mut self) {
        let as_of = self.members.since();
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.removed_peers.is_empty() {
            return; // Fast path.
        }
        for to in core::mem::take(&mut leader.removed_peers) {
            self.send(to, Body::Removed { as_of });
        }
    }

    /// Transfers leadership if this leader is no longer a voter. It has replicated the change
    /// without counting itself, and now another node takes over (dissertation §4.2.2).
    fn step_down_if_not_voter(&mut self) {
        let Role::Leader(leader) = &self.role else { return };
        let committed = self.members.since().index <= self.commit;
        let is_voter = self.members.active().is_voter(self.config.id);
        if is_voter || !committed || leader.transfer.is_some() {
            return;
        }
        if !self.members.active().contains(self.config.id) {
            let as_of = self.members.since();
            self.effects.events.push(Event::Removed { by: self.config.id, as_of });
        }
        if !self.try_transfer() {
            self.become_follower(self.hard_state.term, None);
        }
    }
}

/// Removed members.
impl Node {
    /// Sends a removal notice to a non-member that requests a vote. Returns whether the request is
    /// fully handled. A candidate with a newer log may have a newer configuration, in which it is a
    /// member again.
    pub(crate) fn notify_if_removed(&mut self, from: NodeId, last: LogId) -> bool {
        let as_of = self.members.since();
        let removed = !self.members.active().is_empty()
            && !self.members.active().contains(from)
            && as_of.index <= self.commit;
        if removed {
            self.send_after_persist(from, Body::Removed { as_of });
        }
        removed && last < as_of
    }

    /// The time until which a removal notice keeps this node from campaigning. The notice expires,
    /// because bogus messages could otherwise silence the remaining nodes when the leader fails.
    pub(crate) fn removal_notice_expiry(&self) -> Instant {
        self.removed.map_or(Instant(0), |(_, until)| until)
    }

    pub(crate) fn on_removed(&mut self, from: NodeId, as_of: LogId) {
        let active = self.members.active();
        // The node's own log may contain the removal, and the node may not know yet that it is
        // committed.
        let is_in_own_log = self.members.since() == as_of && !active.contains(self.config.id);
        let is_newer = self.members.since() < as_of || is_in_own_log;
        if active.contains(from) && is_newer {
            let was_notified = self.removed.is_some();
            let removal_notice_expiry = self
                .now
                .after(self.config.election_timeout.saturating_mul(REMOVAL_TRUSTED_TIMEOUTS));
            self.removed = Some((as_of, removal_notice_expiry));
            if !was_notified {
                self.effects.events.push(Event::Removed { by: from, as_of });
            }
            // Campaigning is pointless now.
            if matches!(self.role, Role::PreCandidate(_) | Role::Candidate(..)) {
                self.follow(None);
                self.emit_role_change();
            }
        }
    }
}
