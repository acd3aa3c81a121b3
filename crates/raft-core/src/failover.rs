//! Failover with as little waiting as possible.
//!
//! When a process ends, the operating system closes its sockets at once and refuses new
//! connections. A follower that notices both forgets the leader without changing its term. Soon
//! afterwards, when its turn comes, it asks the other nodes whether they would vote for it. They
//! would do so only if they have lost the leader as well, or if their own election timeout has
//! expired. So a broken link does no harm. No safety rule depends on the time at which an election
//! begins, so a wrong hint costs at most an election.
//!
//! A leader that is frozen or cut off gives no such hint. Its followers wait for an election timeout,
//! and then also take turns.

use core::time::Duration;

use crate::effects::Event;
use crate::node::Node;
use crate::role::{Follower, Role};
use crate::types::{Instant, NodeId};

impl Node {
    /// Handles the report that a peer's process is gone.
    pub(crate) fn on_peer_down(&mut self, peer: NodeId) {
        match &mut self.role {
            Role::Leader(leader) => {
                // The messages under way are lost. The leader sends no appends to the peer until it
                // answers again.
                if let Some(peer) = leader.peers.get_mut(peer) {
                    peer.on_unreachable();
                }
            }
            Role::Follower(Follower { leader: Some(leader), .. })
                if *leader == peer && self.config.fast_failover =>
            {
                self.forget_leader(peer);
            }
            Role::Follower(_) | Role::PreCandidate(_) | Role::Candidate(..) => (),
        }
    }

    fn forget_leader(&mut self, leader: NodeId) {
        self.refuse_pending();
        self.follow(None);
        self.failed_leader = Some((leader, self.now));
        let mut deadline = self.in_turn(self.now, leader);
        // The random delay gives the other followers time to notice the exit, because their refusals
        // would end the campaign. A single refusal does not end it, so the first of two remaining
        // voters need not wait.
        if self.members.active().voters.len() <= 3 && self.turn(leader) == 0 {
            let delay = deadline.since(self.now).checked_div(NO_WAIT_DIVISOR).unwrap_or_default();
            deadline = self.now.after(delay);
        }
        self.role.set_deadline(deadline);
        let term = self.hard_state.term;
        self.effects.events.push(Event::LeaderLost { leader, term });
        self.effects.events.push(Event::LeaderChanged { leader: None, term });
    }

    /// Whether the leader's process was found gone not long ago, and no leader has sent a message
    /// since.
    pub(crate) fn leader_is_lost(&self) -> bool {
        self.failed_leader.is_some_and(|(_, at)| self.now < at.after(self.config.election_timeout))
    }

    /// Draws the time at which this node campaigns if `leader` stays silent from now on. The other voters
    /// divide the range of the election timeout into equal turns, in the order of their ids. So the first
    /// begins earlier than after a random time, and has won before the second begins.
    pub(crate) fn draw_silence_deadline(&mut self, leader: NodeId) -> Instant {
        let voters = &self.members.active().voters;
        if !self.config.fast_failover || !voters.contains(&self.config.id) {
            return self.draw_deadline();
        }
        let turns = voters.iter().filter(|id| **id != leader).count();
        let range = self.config.election_jitter;
        let length =
            range.checked_div(u32::try_from(turns).unwrap_or(u32::MAX)).unwrap_or_default();
        let start = self.now.after(self.config.election_timeout);
        let turn = start.after(length.saturating_mul(self.turn(leader)));
        // The other followers may have heard the leader a little later, and refuse until their own timeout.
        let margin = micros((range / MARGIN_DIVISOR).min(length / 2));
        Instant(turn.0.saturating_add(margin).saturating_add(self.rng.up_to(margin)))
    }

    /// Draws the time at which this node gives up a campaign or begins the next. Usually that takes
    /// an election timeout. While the other nodes are still finding out that the leader is gone, it
    /// takes only a few moments.
    pub(crate) fn draw_campaign_deadline(&mut self) -> Instant {
        match self.failed_leader {
            Some((leader, _)) if self.leader_is_lost() => {
                let timeout = self.stagger().saturating_mul(STAGGERS_MAX);
                self.in_turn(self.now.after(timeout), leader)
            }
            Some(_) | None => self.draw_deadline(),
        }
    }

    /// The time that a candidate allows for the round trip of its vote requests in a failover. The
    /// pre-votes have made the same round trip since the leader's process was found gone. A
    /// candidate that gave up earlier would discard votes that are on their way from distant nodes.
    pub(crate) fn time_for_distant_votes(&self) -> Duration {
        match self.failed_leader {
            Some((_, at)) if self.leader_is_lost() => self.now.since(at).saturating_mul(2),
            Some(_) | None => Duration::ZERO,
        }
    }

    /// The time between two turns. If two nodes vote for themselves at the same time, the next
    /// election begins several writes later. So the turns are further apart on a slow disk.
    fn stagger(&self) -> Duration {
        let part = self.disk.latency().checked_div(LATENCY_DIVISOR).unwrap_or_default();
        self.config.failover_stagger.max(part)
    }

    /// Draws the start of this node's campaign. The remaining voters campaign in the order of their
    /// ids, each with a small random delay. Usually the first voter has won before the second
    /// begins.
    pub(crate) fn in_turn(&mut self, from: Instant, lost: NodeId) -> Instant {
        let turn = self.turn(lost);
        let stagger = self.stagger();
        let jitter = micros(stagger.checked_div(JITTER_DIVISOR).unwrap_or_default());
        let late = self.rng.up_to(jitter);
        Instant(from.after(stagger.saturating_mul(turn)).0.saturating_add(late))
    }

    /// The number of voters that campaign before this node. `lost` has no turn, and neither has a leader
    /// that is silent or whose process has just exited.
    fn turn(&self, lost: NodeId) -> u32 {
        let leader = match self.failed_leader {
            Some((exited, _)) if self.leader_is_lost() => Some(exited),
            Some(_) | None => self.leader(),
        };
        let before = |id: &&NodeId| **id < self.config.id && **id != lost && Some(**id) != leader;
        let turn = self.members.active().voters.iter().filter(before).count();
        u32::try_from(turn).unwrap_or(u32::MAX)
    }
}

/// The number of turns after which a campaign is given up.
const STAGGERS_MAX: u32 = 2;

/// A turn lasts at least as long as a write divided by this number.
const LATENCY_DIVISOR: u32 = 4;

/// The maximum random delay is a turn divided by this number.
const JITTER_DIVISOR: u32 = 4;

/// After an election timeout, a voter campaigns one to two margins after the start of its turn. A
/// margin is `election_jitter` divided by this number, but at most half a turn.
const MARGIN_DIVISOR: u32 = 32;

/// A node that need not wait divides its delay by this number, which gives zero with usual
/// settings. The simulator's exploration uses very long turns, so that a delay remains in which
/// other events can come first.
const NO_WAIT_DIVISOR: u32 = 10_000;

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
