//! Fast failover: crash detection and staggered elections.
//!
//! When a process exits, the operating system immediately closes its sockets and refuses new
//! connections. A follower that observes both forgets the leader without changing its term. To
//! avoid a split vote, each voter has a time *slot*, assigned by priority and ID, in which it then
//! sends PreVote.
//!
//! The other nodes grant it only if they have lost the leader as well, or if their election timeout
//! has expired, so a broken link is harmless. Safety never depends on when an election starts, so a
//! false crash hint costs at most an election.
//!
//! A paused or partitioned leader gives no such hint. Its followers wait for an election timeout,
//! and then also stagger their campaigns.

use core::cmp::Reverse;
use core::time::Duration;

use crate::effects::Event;
use crate::node::Node;
use crate::role::{Follower, Role};
use crate::types::{Instant, NodeId};

impl Node {
    /// Handles a report that a peer's process has exited.
    pub(crate) fn on_peer_down(&mut self, peer: NodeId) {
        match &mut self.role {
            Role::Leader(leader) => {
                // In-flight messages are lost. Pause replication until the peer responds again.
                if let Some(peer) = leader.peers.get_mut(peer) {
                    peer.on_unreachable();
                }
            }
            Role::Follower(Follower { leader: Some(leader), .. })
                if *leader == peer && self.config.fast_failover =>
            {
                self.start_fast_failover(peer);
            }
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => (),
        }
    }

    fn start_fast_failover(&mut self, leader: NodeId) {
        self.fail_pending_requests();
        self.follow(None);
        self.failed_leader = Some((leader, self.now));
        let mut deadline = self.staggered_deadline(self.now, leader);
        // The jitter gives the other followers time to notice the exit. Until they do, they reject
        // PreVote, which could defeat the campaign. With three voters, only one other follower is
        // left, and one rejection is not a majority, so the node in the first slot need not wait.
        if self.members.active().voters.len() <= 3 && self.slot(leader) == 0 {
            let delay = deadline.since(self.now).checked_div(NO_WAIT_DIVISOR).unwrap_or_default();
            deadline = self.now.after(delay);
        }
        self.role.set_deadline(deadline);
        let term = self.hard_state.term;
        self.effects.events.push(Event::LeaderLost { leader, term });
        self.effects.events.push(Event::LeaderChanged { leader: None, term });
    }

    /// Whether the leader's exit was detected recently, and no leader has been heard from since.
    pub(crate) fn is_leader_lost(&self) -> bool {
        self.failed_leader.is_some_and(|(_, at)| self.now < at.after(self.config.election_timeout))
    }

    /// Picks the time at which this node campaigns if it hears nothing more from `leader`. The
    /// other voters divide the jitter range into equal slots, in order. The first thus starts
    /// earlier than with a random timeout, and wins before the second starts.
    pub(crate) fn random_follower_deadline(&mut self, leader: NodeId) -> Instant {
        let voters = &self.members.active().voters;
        if !self.config.fast_failover || !voters.contains(&self.config.id) {
            return self.random_election_deadline();
        }
        let slots = voters.iter().filter(|id| **id != leader).count();
        let range = self.config.election_jitter;
        let slot_duration =
            range.checked_div(u32::try_from(slots).unwrap_or(u32::MAX)).unwrap_or_default();
        let start = self.now.after(self.config.election_timeout);
        let slot = start.after(slot_duration.saturating_mul(self.slot(leader)));
        // The other followers may have heard from the leader slightly later, and reject candidates
        // until their own timeouts expire.
        let margin = micros((range / MARGIN_DIVISOR).min(slot_duration / 2));
        Instant(slot.0.saturating_add(margin).saturating_add(self.rng.up_to(margin)))
    }

    /// Picks the time at which this node abandons a campaign or starts the next. This is usually an
    /// election timeout away, but much sooner while the other nodes are still detecting the
    /// leader's exit.
    pub(crate) fn random_campaign_deadline(&mut self) -> Instant {
        match self.failed_leader {
            Some((leader, _)) if self.is_leader_lost() => {
                let timeout = self.stagger().saturating_mul(STAGGERS_MAX);
                self.staggered_deadline(self.now.after(timeout), leader)
            }
            Some(_) | None => self.random_election_deadline(),
        }
    }

    /// The time that a candidate allows for the RequestVote round trip during a failover. The
    /// estimate is based on the time since the leader's exit was detected, which includes a PreVote
    /// round trip. Giving up earlier would discard votes still in flight over WAN links.
    pub(crate) fn vote_round_trip_allowance(&self) -> Duration {
        match self.failed_leader {
            Some((_, at)) if self.is_leader_lost() => self.now.since(at).saturating_mul(2),
            Some(_) | None => Duration::ZERO,
        }
    }

    /// The interval between slots. A split vote delays the next election by several writes, so the
    /// slots are further apart on a slow disk.
    fn stagger(&self) -> Duration {
        let latency_share = self.disk.latency().checked_div(LATENCY_DIVISOR).unwrap_or_default();
        self.config.failover_stagger.max(latency_share)
    }

    /// Picks the start time of this node's campaign. The remaining voters campaign in order,
    /// with a little jitter. Usually the first wins before the second starts.
    pub(crate) fn staggered_deadline(&mut self, from: Instant, excluded: NodeId) -> Instant {
        let slot = self.slot(excluded);
        let stagger = self.stagger();
        let jitter = micros(stagger.checked_div(JITTER_DIVISOR).unwrap_or_default());
        let delay = self.rng.up_to(jitter);
        Instant(from.after(stagger.saturating_mul(slot)).0.saturating_add(delay))
    }

    /// The number of voters that campaign before this node. It ignores `excluded` and any leader
    /// that is unresponsive or has just exited.
    fn slot(&self, excluded: NodeId) -> u32 {
        let leader = match self.failed_leader {
            Some((exited, _)) if self.is_leader_lost() => Some(exited),
            Some(_) | None => self.leader(),
        };
        let rank = |id: NodeId| (Reverse(self.priority_of(id)), id);
        let precedes = |id: &&NodeId| {
            rank(**id) < rank(self.config.id) && **id != excluded && Some(**id) != leader
        };
        let slot = self.members.active().voters.iter().filter(precedes).count();
        u32::try_from(slot).unwrap_or(u32::MAX)
    }
}

/// The number of slots after which a campaign is abandoned.
const STAGGERS_MAX: u32 = 2;

/// A slot lasts at least 1/4 of the disk write latency.
const LATENCY_DIVISOR: u32 = 4;

/// The maximum jitter is 1/4 of a slot.
const JITTER_DIVISOR: u32 = 4;

/// Sets the margin that lets the other followers' election timeouts expire first: 1/32 of
/// `election_jitter`, but at most half a slot. A voter campaigns between one and two margins after
/// the start of its slot.
const MARGIN_DIVISOR: u32 = 32;

/// Scales down the delay of a node that can campaign immediately. With typical settings, the result
/// is zero. The model checker uses very long slots, which leaves a short delay in which other
/// events can interleave.
const NO_WAIT_DIVISOR: u32 = 10_000;

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
