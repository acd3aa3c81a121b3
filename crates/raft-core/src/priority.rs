//! Leader priorities: leadership moves to the healthy voter with the highest one.
//!
//! A priority is a node's own setting, and not part of the membership. A voter announces it to the
//! other members with an [extension](crate::Extension), so it never affects who may vote or win. It
//! decides the order of campaigns after a failure, the target of a transfer, and whether a healthy
//! leader makes way.
//!
//! Only the last of these could make leadership flap. The target must therefore have been healthy
//! for a while. That time grows if its processes or its terms as leader keep ending early. Every
//! voter tracks this, because any of them may lead next.
//!
//! The target must also reach every member that the leader reaches, or the transfer would cut that
//! member off. Members therefore acknowledge an announcement, and the next one lists them.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use crate::extension::{Announcement, ExtensionBody};
use crate::node::Node;
use crate::role::Role;
use crate::types::{Instant, NodeId};

/// How long a node must have been healthy before a leader makes way for it.
const SETTLE_TIME: Duration = Duration::from_secs(3);

/// A process, or a time as leader, that lasts less than this has ended early.
const SHORT: Duration = Duration::from_mins(1);

const PENALTY_MAX: Duration = Duration::from_mins(10);

/// The number of election timeouts for which an announcement is valid. One is sent in each.
const VALID_TIMEOUTS: u32 = 4;

/// The same for an acknowledgement.
const ACK_VALID_TIMEOUTS: u32 = 2;

/// A voter that outranks the leader, and why it has not taken over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingHandover {
    /// The voter.
    pub to: NodeId,
    /// The members that the leader reaches, and this voter does not.
    pub unreached: Vec<NodeId>,
    /// How much longer it must stay healthy. `None` while it is not.
    pub wait: Option<Duration>,
}

/// The priorities of the other voters.
#[derive(Clone, Debug, Default)]
pub(crate) struct Priorities {
    started_at: Instant,
    announce_at: Instant,
    /// Only voters with a priority above 0 announce it.
    voters: BTreeMap<NodeId, Voter>,
    /// When each member last acknowledged this node's priority.
    acked_at: BTreeMap<NodeId, Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Voter {
    announcement: Announcement,
    heard_at: Instant,
    /// Since when it leads, or has been asked to.
    leads_since: Option<Instant>,
    /// Whether the end of its current process is already accounted for by the end of its term.
    has_lost_leadership: bool,
    /// Whether its last process or term ended early. A single such end has no penalty.
    is_suspect: bool,
    /// How long it must have been healthy, if that is more than [`SETTLE_TIME`].
    penalty: Duration,
}

impl Priorities {
    pub(crate) fn new(now: Instant) -> Self {
        Self { started_at: now, ..Self::default() }
    }
}

impl Voter {
    /// How long it must have been healthy before a leader makes way for it.
    fn settle_time(&self) -> Duration {
        self.penalty.max(SETTLE_TIME)
    }

    fn is_early(&self, lasted: Duration) -> bool {
        lasted < SHORT.max(self.penalty.saturating_mul(2))
    }

    /// Records the end of a process or a term. If it was too early again, the penalty becomes at
    /// least twice `unreliable_for`.
    fn record_end(&mut self, lasted: Duration, unreliable_for: Duration) {
        let is_early = self.is_early(lasted);
        if !is_early {
            self.penalty = Duration::ZERO;
        } else if self.is_suspect {
            self.penalty = self.penalty.max(unreliable_for.saturating_mul(2)).min(PENALTY_MAX);
        }
        self.is_suspect = is_early;
    }
}

impl Node {
    /// A voter's priority, or 0 if this node has not heard of one recently.
    pub fn priority_of(&self, id: NodeId) -> u32 {
        if id == self.config.id {
            return self.config.priority;
        }
        let valid_for = self.config.election_timeout.saturating_mul(VALID_TIMEOUTS);
        let voter = self.priorities.voters.get(&id);
        let voter = voter.filter(|voter| self.now < voter.heard_at.after(valid_for));
        voter.map_or(0, |voter| voter.announcement.priority)
    }

    /// Called for each heartbeat that this node sends or receives.
    pub(crate) fn announce_priority(&mut self) {
        let me = self.config.id;
        if self.config.priority == 0
            || self.now < self.priorities.announce_at
            || !self.members.active().voters.contains(&me)
        {
            return;
        }
        self.priorities.announce_at = self.now.after(self.config.election_timeout);
        let members = self.members.active().members();
        let bit = |id: &NodeId| u64::from(*id == me || self.has_acked_priority(*id));
        let announcement = Announcement {
            priority: self.config.priority,
            process: self.config.seed,
            uptime_s: self.now.since(self.priorities.started_at).as_secs(),
            reached: members.iter().rev().fold(0, |bits, id| bits << 1 | bit(id)),
            members_hash: self.members_hash(),
        };
        for to in members.into_iter().filter(|id| *id != me) {
            self.send_extension(to, ExtensionBody::Priority(announcement));
        }
    }

    /// An FNV-1a hash of the members' IDs. Nodes with different snapshots disagree about the index
    /// of the same configuration.
    fn members_hash(&self) -> u64 {
        let add = |hash: u64, id: NodeId| (hash ^ id.0).wrapping_mul(0x0100_0000_01b3);
        self.members.active().members().into_iter().fold(0xcbf2_9ce4_8422_2325, add)
    }

    fn has_acked_priority(&self, id: NodeId) -> bool {
        let valid_for = self.config.election_timeout.saturating_mul(ACK_VALID_TIMEOUTS);
        self.priorities.acked_at.get(&id).is_some_and(|at| self.now < at.after(valid_for))
    }

    pub(crate) fn on_priority_ack(&mut self, from: NodeId) {
        if !self.has_acked_priority(from) {
            self.priorities.announce_at = self.now;
        }
        self.priorities.acked_at.insert(from, self.now);
        let members = self.members.active();
        self.priorities.acked_at.retain(|id, _| members.contains(*id));
    }

    /// On a leader, the members that it reaches and this voter does not. Empty for a voter without
    /// a priority, which reports nothing.
    pub(crate) fn unreached_by(&self, id: NodeId) -> Vec<NodeId> {
        let Role::Leader(leader) = &self.role else { return Vec::new() };
        let voter = self.priorities.voters.get(&id).filter(|_| self.priority_of(id) != 0);
        let Some(Voter { announcement, .. }) = voter else { return Vec::new() };
        let is_current = announcement.members_hash == self.members_hash();
        let mut bits = if is_current { announcement.reached } else { 0 };
        let mut unreached = Vec::new();
        for member in self.members.active().members() {
            let peer = leader.peers.get(member).filter(|_| member != id);
            let is_alive =
                peer.is_some_and(|peer| peer.is_alive(self.now, self.config.election_timeout));
            if is_alive && bits & 1 == 0 {
                unreached.push(member);
            }
            bits >>= 1;
        }
        unreached
    }

    /// On a leader, the voter with the highest priority, if that is higher than its own.
    pub fn pending_handover(&self) -> Option<PendingHandover> {
        let Role::Leader(leader) = &self.role else { return None };
        let voters = self.priorities.voters.iter();
        let (&to, voter) = voters.max_by_key(|(id, _)| self.priority_of(**id))?;
        let healthy_since = leader.peers.get(to)?.healthy_since;
        let wait = healthy_since.map(|since| since.after(voter.settle_time()).since(self.now));
        let is_outranked = self.config.priority < self.priority_of(to);
        is_outranked.then(|| PendingHandover { to, unreached: self.unreached_by(to), wait })
    }

    pub(crate) fn on_priority(&mut self, from: NodeId, announcement: Announcement) {
        self.send_extension(from, ExtensionBody::PriorityAck);
        let members = self.members.active();
        self.priorities.voters.retain(|id, _| members.voters.contains(id));
        if !members.voters.contains(&from) {
            return;
        }
        // The first announcement may arrive after the election. Only a young process proves that
        // its term is young too.
        let is_new_leader =
            self.leader() == Some(from) && Duration::from_secs(announcement.uptime_s) < SHORT;
        let voter = self.priorities.voters.entry(from).or_insert(Voter {
            announcement,
            heard_at: self.now,
            leads_since: is_new_leader.then_some(self.now),
            has_lost_leadership: false,
            is_suspect: false,
            penalty: Duration::ZERO,
        });
        let former = core::mem::replace(&mut voter.announcement, announcement);
        voter.heard_at = self.now;
        if former.process != announcement.process {
            let lasted = Duration::from_secs(former.uptime_s);
            // A crash of the leader also ends its term, but is a single failure.
            if !core::mem::take(&mut voter.has_lost_leadership) || !voter.penalty.is_zero() {
                voter.record_end(lasted, lasted.saturating_add(SETTLE_TIME));
            }
            // The new process has yet to prove itself.
            if let Role::Leader(leader) = &mut self.role
                && let Some(peer) = leader.peers.get_mut(from)
            {
                peer.healthy_since = None;
            }
        }
    }

    /// Records that a node leads, or is about to.
    pub(crate) fn record_leader(&mut self, leader: NodeId) {
        let priority = self.priority_of(leader);
        for (id, voter) in &mut self.priorities.voters {
            if *id == leader {
                voter.leads_since.get_or_insert(self.now);
                voter.has_lost_leadership = false;
            } else if let Some(since) = voter.leads_since.take() {
                let lasted = self.now.since(since);
                // Making way for a higher priority is no failure.
                if voter.is_early(lasted) && voter.announcement.priority < priority {
                    continue;
                }
                voter.has_lost_leadership = true;
                // The penalty must grow, because it does not make the next term any longer.
                voter.record_end(lasted, voter.penalty.max(SETTLE_TIME));
            }
        }
    }

    /// Starts a transfer if a voter with a higher priority has been healthy for long enough.
    pub(crate) fn make_way_if_outranked(&mut self) {
        let mut best = None;
        // The highest priority that is about to qualify. Waiting for it saves a transfer.
        let mut imminent = 0;
        for (id, voter) in self.outranking_voters() {
            let Role::Leader(leader) = &self.role else { return };
            let reaches_all = self.unreached_by(id).is_empty();
            // After a membership change, the next announcement decides.
            let is_outdated = voter.announcement.members_hash != self.members_hash();
            let is_healthy = leader.transfer.is_none()
                && leader.peers.get(id).is_some_and(|peer| self.check_target(id, peer).is_ok())
                && (reaches_all || is_outdated);
            let Role::Leader(leader) = &mut self.role else { return };
            let Some(peer) = leader.peers.get_mut(id) else { continue };
            peer.healthy_since = is_healthy.then(|| peer.healthy_since.unwrap_or(self.now));
            let Some(since) = peer.healthy_since else { continue };
            let has_settled = voter.settle_time() <= self.now.since(since);
            // An older announcement may be from a former process with another priority.
            if has_settled && since <= voter.heard_at && reaches_all {
                best = best.max(Some((self.priority_of(id), id)));
            } else if voter.penalty.is_zero()
                && SETTLE_TIME
                    <= self.now.since(since).saturating_add(self.config.heartbeat.saturating_mul(2))
            {
                imminent = imminent.max(self.priority_of(id));
            }
        }
        let Role::Leader(leader) = &self.role else { return };
        // A transfer would fail the request for the change.
        let is_changing = leader.change.is_some() || self.members.active().is_joint();
        if let Some((priority, to)) = best
            && self.config.priority < priority
            && imminent <= priority
            && !is_changing
        {
            self.record_leader(to);
            self.make_way_for(to);
        }
    }

    /// The voters that have announced a higher priority than this node's.
    fn outranking_voters(&self) -> Vec<(NodeId, Voter)> {
        let voters = self.priorities.voters.iter();
        let higher = voters.filter(|(_, voter)| self.config.priority < voter.announcement.priority);
        higher.map(|(id, voter)| (*id, *voter)).collect()
    }
}
