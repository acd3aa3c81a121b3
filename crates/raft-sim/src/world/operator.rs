//! A simulated operator, which requests membership changes and leadership transfers without waiting
//! for their outcomes.
//!
//! It prepares machines before adding them, and powers them off after removing them. It never wipes
//! a disk that may still count towards a quorum, and leaves lost disks to the cluster.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{Member, Membership, MembershipRefusal, Node, NodeId, Token};
use raft_replica::{Outcome, Refused};

use super::{Requester, World};
use crate::agenda::{Arrival, Event, Party};
use crate::client::Ask;
use crate::contact;
use crate::host::{End, Host};
use crate::invariants::{Violation, has_quorum};
use crate::plan::ChangeKind;
use crate::rng::Rng;
use crate::scenario::Fault;
use crate::sometimes::Mark;
use crate::word::{Salt, Span};

/// The quiet period before a machine with a new, empty disk is added. Without it, a delayed message
/// from the old incarnation could be mistaken for the first from the new one.
const QUIET_PERIOD_US: (u64, u64) = (150_000, 300_000);

/// The operator.
pub(super) struct Operator {
    rng: Rng,
    /// The pending membership change requests.
    pending_changes: BTreeMap<Token, ChangeRequest>,
}

struct ChangeRequest {
    target: Membership,
    /// Whether the request is still in flight to its node.
    is_in_flight: bool,
    /// The number of committed memberships at the time of the request.
    committed_count: usize,
}

impl Operator {
    /// The operator for this seed.
    pub(super) fn new(seed: u64) -> Self {
        Self { rng: Rng::stream(seed, "operator"), pending_changes: BTreeMap::new() }
    }

    /// Records that a request has arrived.
    pub(super) fn record_arrival(&mut self, token: Token) {
        if let Some(change) = self.pending_changes.get_mut(&token) {
            change.is_in_flight = false;
        }
    }
}

impl World {
    /// Reseeds the operator with this salt.
    pub(super) fn reseed_operator(&mut self, Salt(salt): Salt) {
        self.operator.rng = Rng::stream(salt, "operator");
    }

    /// Whether the intact nodes form a quorum without these, whatever the outcome of pending
    /// changes.
    pub(super) fn has_quorum_without(&mut self, excluded: &BTreeSet<NodeId>) -> bool {
        self.drop_completed_changes();
        self.future_memberships().iter().all(|membership| {
            has_quorum(membership, |id| !excluded.contains(&id) && !self.is_impaired(id))
        })
    }

    /// The memberships that may become active without another request from the operator.
    pub(super) fn future_memberships(&self) -> Vec<Membership> {
        let known = self.env.witness.ledger.possible().chain(self.requested_memberships());
        known.flat_map(with_promotions).collect()
    }

    /// Whether a request is in flight or awaiting its outcome.
    pub(super) fn has_pending_change(&self) -> bool {
        let pending = &self.env.witness.pending;
        self.operator
            .pending_changes
            .iter()
            .any(|(&token, change)| change.is_in_flight || pending.contains(token))
    }

    /// The requested memberships that may still become active.
    fn requested_memberships(&self) -> impl Iterator<Item = &Membership> {
        self.operator.pending_changes.values().map(|change| &change.target)
    }

    /// Drops all requests, because they do not carry over to a new cluster.
    pub(super) fn clear_pending_changes(&mut self) {
        self.operator.pending_changes.clear();
    }

    /// Whether a node's disk can be wiped safely: it is not a member, and no request would make it
    /// one.
    fn can_wipe(&mut self, id: NodeId) -> bool {
        self.drop_completed_changes();
        let mut possible = self.env.witness.ledger.possible().chain(self.requested_memberships());
        !possible.any(|membership| membership.contains(id))
    }

    /// Drops requests that have completed, or whose process has exited.
    fn drop_completed_changes(&mut self) {
        let pending = &self.env.witness.pending;
        self.operator
            .pending_changes
            .retain(|&token, change| change.is_in_flight || pending.contains(token));
    }

    pub(super) fn request_transfer(&mut self) {
        let ids = self.env.scenario.ids();
        let rng = &mut self.operator.rng;
        let to = rng.chance(600).then(|| rng.pick(&ids));
        let leader = self.leader();
        let leader = leader.unwrap_or_else(|| self.operator.rng.pick(&ids));
        self.send_request(Requester::Operator, leader, Ask::Transfer(to));
    }

    /// Requests a format and state machine version upgrade from the leader. Every simulated binary
    /// supports it.
    pub(super) fn request_upgrade(&mut self) {
        let ids = self.env.scenario.ids();
        let leader = self.leader();
        let leader = leader.unwrap_or_else(|| self.operator.rng.pick(&ids));
        self.send_request(Requester::Upgrader, leader, Ask::Upgrade);
    }

    /// Records whether an upgrade request raised a version.
    pub(super) fn on_upgrade(&mut self, outcome: &Outcome) {
        let is_raised = matches!(outcome, Outcome::Applied { .. });
        self.env.witness.sometimes.add(Mark::Upgraded, u64::from(is_raised));
    }

    pub(super) fn request_random_change(&mut self, kind: ChangeKind) {
        let base = self.current_membership();
        let Some(target) = self.draw_target(&base, kind) else { return };
        self.request_change(&base, target);
        // Sometimes isolate the leader, so that the other nodes may never receive its new entry.
        if self.env.scenario.has(Fault::Cut) && self.operator.rng.chance(100) {
            let side = self.leader().into_iter().collect();
            let duration = Span(self.operator.rng.between(50_000, 2_000_000));
            self.cut_off(&side, duration);
        }
    }

    /// The leader's membership, or the last committed membership if there is no leader.
    fn current_membership(&self) -> Membership {
        let leader = self.leader().and_then(|id| self.hosts.get(&id));
        let leader_membership =
            leader.and_then(|host| host.replica()).map(|replica| replica.node().membership());
        leader_membership.unwrap_or_else(|| self.env.witness.ledger.membership()).clone()
    }

    fn draw_target(&mut self, base: &Membership, kind: ChangeKind) -> Option<Membership> {
        let mut target = Membership { outgoing: BTreeSet::new(), ..base.clone() };
        let leader = self.leader();
        let machines = self.env.scenario.ids();
        let rng = &mut self.operator.rng;
        let voters: Vec<NodeId> = base.voters.iter().copied().collect();
        let learners: Vec<NodeId> = target.learners.iter().copied().collect();
        let others: Vec<NodeId> =
            machines.iter().copied().filter(|&id| !target.contains(id)).collect();
        let mut pick = |ids: &[NodeId]| (!ids.is_empty()).then(|| rng.pick(ids));
        match kind {
            ChangeKind::AddLearner => {
                target.learners.insert(pick(&others)?);
            }
            ChangeKind::AddVoter => {
                target.voters.insert(pick(&others)?);
            }
            ChangeKind::Remove => {
                let all: Vec<NodeId> = voters.iter().chain(&learners).copied().collect();
                remove(&mut target, pick(&all)?);
            }
            ChangeKind::RemoveLeader => remove(&mut target, leader?),
            ChangeKind::Promote => {
                let id = pick(&learners)?;
                target.learners.remove(&id);
                target.voters.insert(id);
            }
            ChangeKind::Demote => {
                let id = pick(&voters)?;
                target.voters.remove(&id);
                target.learners.insert(id);
            }
            ChangeKind::Replace => {
                let old = pick(&voters)?;
                let new = pick(&others)?;
                target.voters.remove(&old);
                target.voters.insert(new);
            }
            ChangeKind::Anything => {
                let count = rng.between(1, 5);
                target.voters = (0..count).map(|_| rng.pick(&machines)).collect();
                target.learners = machines.into_iter().filter(|_| rng.chance(200)).collect();
                target.learners.retain(|id| !target.voters.contains(id));
            }
        }
        Some(target)
    }

    /// Prepares new members, and requests a membership change, provided that the target has a
    /// quorum of intact nodes.
    fn request_change(&mut self, base: &Membership, mut target: Membership) {
        const FORCE_PERMILLE: u64 = 150;
        let has_intact_quorum =
            |membership: &Membership| has_quorum(membership, |id| !self.is_impaired(id));
        if target.voters.is_empty() || !with_promotions(&target).iter().all(has_intact_quorum) {
            return;
        }

        let new_members: Vec<NodeId> =
            target.members().difference(&base.members()).copied().collect();
        let mut delay = self.operator.rng.within(self.env.scenario.delay_us);
        for id in new_members {
            target.records.insert(id, Member { contact: contact::of(id), ..Member::default() });
            if self.provision(id) {
                delay = self.operator.rng.within(QUIET_PERIOD_US);
            }
        }
        target.records.retain(|id, _| target.voters.contains(id) || target.learners.contains(id));

        let rng = &mut self.operator.rng;
        let from = rng.chance(800).then(|| base.clone());
        let force = rng.chance(FORCE_PERMILLE);
        let ids = self.env.scenario.ids();
        let to = if rng.chance(950) { self.leader() } else { None };
        let to = to.unwrap_or_else(|| self.operator.rng.pick(&ids));

        let committed_count = self.env.witness.ledger.memberships().len();
        let token = self.next_token();
        self.operator.pending_changes.insert(
            token,
            ChangeRequest { target: target.clone(), is_in_flight: true, committed_count },
        );
        self.tokens.insert(token, Requester::Operator);
        let ask = Ask::Change(target, from, force);
        self.env
            .witness
            .trace
            .note(self.env.now_us, format_args!("the operator sends to {to}: {ask:?}"));
        self.env.after(delay, Event::Arrive(to, Arrival::Ask(token, ask)));
    }

    /// Powers on a machine that will be added, with an empty disk or its old one. Returns whether
    /// the disk is new.
    fn provision(&mut self, id: NodeId) -> bool {
        let is_former = self.hosts.get(&id).is_some_and(|host| host.party == Party::Former);
        // A disk from another cluster is unusable.
        let wiped = self.can_wipe(id) && (self.operator.rng.chance(500) || is_former);
        let stays_off = self.operator.rng.chance(250);
        if wiped {
            self.on_host(id, Host::wipe);
        }
        let Some(host) = self.hosts.get_mut(&id) else { return false };
        if !stays_off && (wiped || !host.is_on()) {
            host.switch(true);
            let delay = self.operator.rng.between(100, 100_000);
            self.env.after(delay, Event::Start(id));
        }
        wiped
    }

    /// Powers off a machine that is not a member.
    pub(super) fn power_off_non_member(&mut self) {
        let ids = self.env.scenario.ids();
        let id = self.operator.rng.pick(&ids);
        if !self.can_wipe(id) {
            return;
        }
        let mode = self.operator.rng.pick(&[End::Power, End::Kill]);
        self.on_host(id, |host, env| {
            if host.is_on() {
                host.switch(false);
                if host.replica().is_some() {
                    host.end(env, mode);
                }
            }
        });
    }

    /// Checks the outcome of an operator's request.
    pub(super) fn on_outcome(&mut self, token: Token, outcome: &Outcome) -> Result<(), Violation> {
        let now_us = self.env.now_us;
        self.env
            .witness
            .trace
            .note(now_us, format_args!("the operator receives {token:?} {outcome:?}"));
        let change = self.operator.pending_changes.remove(&token);
        let ledger = &self.env.witness.ledger;
        let marks = &mut self.env.witness.sometimes;
        match (outcome, change) {
            (Outcome::Done, Some(ChangeRequest { target, committed_count, .. })) => {
                let since = ledger.memberships().iter().skip(committed_count.saturating_sub(1));
                if !since.map(|(_, members)| members).any(|members| members.has_roles_of(&target)) {
                    let description = format!(
                        "the change to {target} was reported as done, but no node committed it"
                    );
                    return Err(Violation::named("finished membership changes are committed")(
                        description,
                    ));
                }
            }
            (Outcome::Done, None) => marks.hit(Mark::TransferDone),
            (Outcome::Refused(Refused::Membership(refusal)), _) => marks.hit(match refusal {
                MembershipRefusal::Behind { .. } => Mark::NewcomerBehind,
                MembershipRefusal::Unreachable => Mark::Unreachable,
                MembershipRefusal::Senseless
                | MembershipRefusal::TooMany
                | MembershipRefusal::TooEarly
                | MembershipRefusal::InProgress
                | MembershipRefusal::Disqualified { .. }
                | MembershipRefusal::Changed => Mark::ChangeRefused,
            }),
            (Outcome::Refused(Refused::Transfer(_)), _) => marks.hit(Mark::TransferRefused),
            (Outcome::Refused(_), _) => (),
            (outcome, _) => panic!("invalid response to the operator: {outcome:?}"),
        }
        Ok(())
    }

    /// Whether the leader's membership is committed and not joint, and the leader is a voter in it.
    pub(super) fn is_settled(&self) -> bool {
        let membership = self.env.witness.ledger.membership();
        let leader =
            self.leader().and_then(|id| self.hosts.get(&id)).and_then(|host| host.replica());
        let leads = |node: &Node| node.membership() == membership && membership.is_voter(node.id());
        !membership.is_joint() && leader.is_some_and(|replica| leads(replica.node()))
    }
}

/// A membership, and those that follow if a leader promotes some of its readmitted learners.
fn with_promotions(membership: &Membership) -> Vec<Membership> {
    let mut memberships = vec![membership.clone()];
    for id in contact::awaiting_promotion(membership) {
        for mut promoted in memberships.clone() {
            promoted.learners.remove(&id);
            promoted.voters.insert(id);
            memberships.push(promoted);
        }
    }
    memberships
}

fn remove(target: &mut Membership, id: NodeId) {
    target.voters.remove(&id);
    target.learners.remove(&id);
}
