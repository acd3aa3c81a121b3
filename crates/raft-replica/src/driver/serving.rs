//! Decides the node's serving state, and what it does with its clients. Probes, connections,
//! streams and the status all follow this one decision.
//!
//! A node that does not serve sends its clients to the other members. That only helps if one of
//! those serves. Raft's messages do not show this, so the event loop passes in a [`Survey`].

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use raft_core::{Instant, Node, NodeId};

use super::health::{DiskTrouble, lag_threshold};
use super::{Driver, Environment, RECOVERY_TIME};
use crate::StateMachine;

/// How long a survey that found a serving member is valid, plus two election timeouts. This
/// outlasts an election.
const SURVEY_VALIDITY: Duration = Duration::from_secs(3);

/// A node disturbs no client for this long after it has stopped serving, or after an outage has
/// ended. By then, it has usually recovered, or found that no other member serves.
const GRACE: Duration = Duration::from_secs(1);

/// Whether a node serves, or the most important reason why it does not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServingState {
    /// The node is up to date, and counts in the role that it is meant to have.
    Serving,
    /// The node has not caught up since it started.
    Starting,
    /// The node does not count in its intended role yet. See [`MemberStatus`].
    Joining,
    /// The node has a leader, but is far behind it.
    Lagging,
    /// The node has had no leader for longer than a short election.
    CutOff,
    /// A voter has another state, and no quorum has decided which is right.
    Disputed,
    /// The WAL writer is waiting for free space.
    DiskFull,
    /// A disk write has been pending for [`STALL_THRESHOLD`](super::STALL_THRESHOLD).
    DiskStalled,
    /// The node is no longer a member.
    Removed,
    /// The node is shutting down.
    Stopping,
}

/// A node's place in the membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberStatus {
    /// The node knows of no cluster.
    Waiting,
    /// The node was added, but its log does not reach that entry yet.
    Added,
    /// The node is listed, but may not have that member's data.
    InDoubt,
    /// The node is meant to vote, and its promotion is not committed yet.
    AwaitsPromotion,
    /// The node is a voter or a permanent learner.
    Full,
    /// The node was a member and no longer is.
    Removed,
}

/// What a node does with applications. It always serves operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ClientPolicy {
    /// The node serves what it can.
    Accept,
    /// The node serves what it can, but clients that try several members should prefer another. The
    /// node cannot tell whether one serves.
    Discourage,
    /// Clients that balance between members must not choose this one. It serves what it can to the
    /// others, because it does not know of a better member.
    Deflect,
    /// The node fails their connections.
    TurnAway,
}

/// The decision, as of the last turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Serving {
    /// Whether the node serves.
    pub state: ServingState,
    /// What it does with applications.
    pub clients: ClientPolicy,
    /// Its place in the membership, which a more important state can hide.
    pub member: MemberStatus,
    /// Whether it is lagging or cut off, likewise. Calls that require a leader then fail.
    pub is_behind: bool,
    /// Whether a disk is full or stalled, likewise.
    pub has_disk_trouble: bool,
}

/// What the other members have told a node that does not serve.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Survey {
    /// The members that serve.
    pub serving: BTreeSet<NodeId>,
    /// Whether every other member is known to be stopped or leaderless. An unreachable one may be
    /// serving on the other side of a partition.
    pub is_outage: bool,
    /// Whether a member with a current configuration has confirmed that this node was removed.
    pub is_removed: bool,
}

/// What the surveys have shown since the node last served.
#[derive(Debug, Default)]
pub(super) struct Others {
    /// When the node stopped serving.
    since: Option<Instant>,
    is_grace_over: bool,
    /// The first and the last time that they served better than this node.
    better: Option<(Instant, Instant)>,
    /// When the last outage stops counting, if there was one.
    outage_until: Option<Instant>,
    has_confirmed_removal: bool,
}

/// The inputs of [`ClientPolicy::decide`].
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
struct Situation {
    state: ServingState,
    previous: ClientPolicy,
    is_leader: bool,
    is_read_replica: bool,
    /// Whether this process has ever been in [`ServingState::Serving`].
    has_served: bool,
    is_outage: bool,
    is_grace_over: bool,
    /// For how long other members have served better, if they do.
    outdone_for: Option<Duration>,
    lag_threshold: Duration,
}

impl Others {
    /// When the grace period ends.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        self.since.filter(|_| !self.is_grace_over).map(|since| since.after(GRACE))
    }
}

impl MemberStatus {
    /// The status according to the node's own log. `is_future_voter` tells from a learner's contact
    /// whether it is meant to vote.
    pub fn of(node: &Node, is_future_voter: impl Fn(&Bytes) -> bool) -> Self {
        let members = node.membership();
        // Only voters count here. A newly added learner has yet to hear from the leader that the
        // configuration refers to its data directory.
        let is_replacement = !node.is_own_member() && members.is_voter(node.id());
        let awaits_first_election = node.is_bootstrapping() && node.leader().is_none();
        if node.is_removed() {
            Self::Removed
        } else if node.is_joining() {
            Self::Added
        } else if members.is_empty() {
            Self::Waiting
        } else if !members.contains(node.id()) {
            // After a restart, a node no longer knows that its removal was committed.
            Self::Removed
        } else if is_replacement || (node.is_in_doubt() && !awaits_first_election) {
            Self::InDoubt
        } else if node.awaits_promotion(is_future_voter) {
            Self::AwaitsPromotion
        } else {
            Self::Full
        }
    }

    /// Whether the node's configuration lists it.
    pub fn is_listed(self) -> bool {
        matches!(self, Self::InDoubt | Self::AwaitsPromotion | Self::Full)
    }
}

impl ClientPolicy {
    fn decide(situation: Situation) -> Self {
        use ServingState as State;
        let is_outdone_for = |min| situation.outdone_for.is_some_and(|time| min <= time);
        match situation.state {
            // A leader serves the others' clients anyway. It transfers leadership if it can.
            _ if situation.is_leader => Self::Accept,
            State::Removed => Self::TurnAway,
            State::DiskFull | State::DiskStalled if is_outdone_for(Duration::ZERO) => {
                Self::TurnAway
            }
            // Its clients chose it for local reads, and may know no other member.
            State::Lagging | State::CutOff | State::Disputed if situation.is_read_replica => {
                Self::Accept
            }
            // The delay hides that the nodes of a cluster never recover at quite the same time.
            State::Lagging | State::CutOff | State::Disputed if is_outdone_for(RECOVERY_TIME) => {
                Self::TurnAway
            }
            State::CutOff if situation.is_grace_over && !situation.is_outage => Self::Discourage,
            State::Starting | State::Joining if is_outdone_for(situation.lag_threshold) => {
                Self::TurnAway
            }
            // A learner keeps its clients during a promotion. In an outage, operators need their
            // tools to connect.
            State::Starting | State::Joining if situation.has_served || situation.is_outage => {
                Self::Accept
            }
            State::Starting | State::Joining => Self::Deflect,
            // A stopping node soon closes its port.
            State::Stopping => situation.previous,
            _ => Self::Accept,
        }
    }
}

impl Serving {
    /// The state of a node before its first turn.
    pub fn at_start(member: MemberStatus) -> Self {
        Self {
            state: ServingState::Starting,
            clients: ClientPolicy::Deflect,
            member,
            is_behind: false,
            has_disk_trouble: false,
        }
    }

    /// Whether probes may pass. If all disks are full, the nodes must stay ready for reads.
    pub fn is_ready(self) -> bool {
        match self.state {
            ServingState::Serving => true,
            ServingState::DiskFull => self.clients == ClientPolicy::Accept && !self.is_behind,
            _ => false,
        }
    }

    /// Whether the node needs [`Driver::record_survey`], about twice a second.
    pub fn needs_survey(self) -> bool {
        use ServingState::{Removed, Serving, Stopping};
        !matches!(self.state, Serving | Removed | Stopping)
    }

    /// Describes the state for users.
    pub fn reason(self) -> &'static str {
        match self.state {
            ServingState::Serving => "the node is serving",
            ServingState::Starting => "the node has not caught up since it started",
            ServingState::Joining => match self.member {
                MemberStatus::Waiting => "the node is waiting to join the cluster",
                MemberStatus::InDoubt => {
                    "the node may have lost data and does not count towards a quorum"
                }
                MemberStatus::AwaitsPromotion => "the node is waiting to be promoted to a voter",
                _ => "the node is joining the cluster",
            },
            ServingState::Lagging => "the node is lagging behind the leader",
            ServingState::CutOff => "no leader is known",
            ServingState::Disputed => "the node's state differs from another member's",
            ServingState::DiskFull => "the disk is full",
            ServingState::DiskStalled => "the disk has stalled",
            ServingState::Removed => "the node is not a member of the cluster",
            ServingState::Stopping => "the node is shutting down",
        }
    }
}

impl<S: StateMachine> Driver<S> {
    /// Whether and whom the node serves.
    pub fn serving(&self) -> Serving {
        self.serving
    }

    /// Reports what the other members have responded. It takes effect in the next turn.
    pub fn record_survey(&mut self, now: Instant, survey: &Survey) {
        if !self.serving.needs_survey() {
            return;
        }
        let now = self.replica_time(now);
        let node = self.replica.node();
        // A node that only has disk trouble can still read, so the others must be able to write.
        let can_read = !self.serving.is_behind
            && matches!(self.serving.state, ServingState::DiskFull | ServingState::DiskStalled);
        let must_write = can_read && self.serving.clients != ClientPolicy::TurnAway;
        let is_better = !survey.serving.is_empty()
            && (!must_write || node.is_quorum(|id| survey.serving.contains(&id)));

        let others = &mut self.others;
        if is_better {
            others.better = Some((others.better.map_or(now, |(first, _)| first), now));
        }
        if survey.is_outage {
            others.outage_until = Some(Instant(u64::MAX));
        } else {
            others.outage_until = others.outage_until.map(|at| at.min(now.after(GRACE)));
        }
        // Before it has served, a node may simply not have been added yet.
        others.has_confirmed_removal |= survey.is_removed && self.has_served;
    }

    pub(super) fn update_serving(&mut self, now: Instant, env: &impl Environment<S>) {
        let node = self.replica.node();
        let member = match MemberStatus::of(node, |contact| env.is_future_voter(contact)) {
            _ if self.others.has_confirmed_removal => MemberStatus::Removed,
            member if member.is_listed() && self.health.is_ignored() => MemberStatus::InDoubt,
            member => member,
        };
        let state = self.serving_state(member);
        if state == ServingState::Serving {
            self.has_served = true;
            self.others = Others::default();
        } else {
            self.others.since.get_or_insert(now);
            self.others.is_grace_over |= self.others.next_deadline().is_some_and(|at| at <= now);
        }
        let validity = SURVEY_VALIDITY + 2 * node.config().election_timeout;
        self.others.better.take_if(|(_, last)| last.after(validity) <= now);
        self.others.has_confirmed_removal &= node.leader().is_none();

        let clients = ClientPolicy::decide(Situation {
            state,
            previous: self.serving.clients,
            is_leader: self.replica.is_leader(),
            is_read_replica: !node.membership().is_voter(node.id()),
            has_served: self.has_served,
            is_outage: self.others.outage_until.is_some_and(|until| now < until),
            is_grace_over: self.others.is_grace_over,
            outdone_for: self.others.better.map(|(first, last)| last.since(first)),
            lag_threshold: lag_threshold(node.config()),
        });
        self.serving = Serving {
            state,
            clients,
            member,
            is_behind: self.health.is_cut_off || self.health.is_lagging(),
            has_disk_trouble: self.health.disk_trouble().is_some(),
        };
    }

    fn serving_state(&self, member: MemberStatus) -> ServingState {
        if self.is_stopping() {
            ServingState::Stopping
        } else if member == MemberStatus::Removed {
            ServingState::Removed
        } else if member == MemberStatus::AwaitsPromotion && !self.has_caught_up() {
            // After a restart, a voter no longer knows that its promotion was committed.
            ServingState::Starting
        } else if member != MemberStatus::Full {
            ServingState::Joining
        } else if !self.has_caught_up() {
            ServingState::Starting
        } else if self.replica.is_disputed() {
            ServingState::Disputed
        } else if let Some(trouble) = self.health.disk_trouble() {
            match trouble {
                DiskTrouble::Full => ServingState::DiskFull,
                DiskTrouble::Stalled => ServingState::DiskStalled,
            }
        } else if self.health.is_cut_off {
            ServingState::CutOff
        } else if self.health.is_lagging() {
            ServingState::Lagging
        } else {
            ServingState::Serving
        }
    }
}
