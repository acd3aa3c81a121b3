//! Readmits a member whose disk was replaced, and promotes learners that are meant to vote.
//!
//! The new disk has made none of the member's promises, so it must join as a new member. The leader
//! demotes the member, gives it a new membership entry, and promotes it once it has caught up. The
//! intent to promote is stored in the member's contact, so any later leader can finish.
//!
//! # Invariants
//!
//! * Only ordinary membership changes are used, so nothing happens without a quorum.
//! * The new disk is empty, and has responded to heartbeats, which go to the member's own address.
//! * The former process has been silent for longer than it would take to start a campaign.
//! * A learner whose disk is too small for the data stays a learner, and delays nobody else.
//! * While one learner is catching up in order to vote, no other member is readmitted.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_core::{
    Body, Incarnation, Instant, MemberId, Membership, MembershipChange, Message, Node, NodeId,
};

use super::{Driver, Environment};
use crate::StateMachine;

/// What a leader knows about replaced disks.
#[derive(Debug, Default)]
pub(super) struct Readmission {
    /// The empty disks that have responded since their member was last heard from.
    replacements: BTreeMap<NodeId, Replacement>,
    /// The member whose readmission this node has requested.
    requested: Option<MemberId>,
    /// When to look for the next step.
    next_at: Instant,
}

#[derive(Debug)]
struct Replacement {
    incarnation: Incarnation,
    /// The first and the latest of its responses.
    first_at: Instant,
    last_at: Instant,
}

/// How long a process must be silent to count as gone: twice the maximum election timeout.
fn silence(node: &Node) -> Duration {
    2 * (node.config().election_timeout + node.config().election_jitter)
}

impl Readmission {
    /// Notes which disk a message to this leader comes from.
    pub(super) fn observe(&mut self, now: Instant, node: &Node, message: &Message) {
        let Message { from, incarnation, .. } = *message;
        let Some(recorded) = node.incarnation_of(from) else { return };
        if recorded == incarnation {
            self.replacements.remove(&from);
        } else if matches!(&message.body, Body::HeartbeatReply(reply) if reply.empty)
            && (message.cluster, message.to, message.term)
                == (node.cluster(), node.id(), node.term())
        {
            let known = self.replacements.get(&from).filter(|known| {
                known.incarnation == incarnation && now.since(known.last_at) < silence(node)
            });
            let first_at = known.map_or(now, |known| known.first_at);
            self.replacements.insert(from, Replacement { incarnation, first_at, last_at: now });
        }
    }

    /// Whether the member's disk has been replaced, and the new one is still responding.
    fn is_replaced(&self, now: Instant, node: &Node, id: NodeId) -> bool {
        self.replacements.get(&id).is_some_and(|replacement| {
            node.incarnation_of(id).is_some_and(|recorded| recorded != replacement.incarnation)
                && silence(node) <= replacement.last_at.since(replacement.first_at)
                && now.since(replacement.last_at) < silence(node)
        })
    }

    /// Returns the member that this leader has just given a new membership entry.
    pub(super) fn take_readmitted(&mut self, node: &Node) -> Option<NodeId> {
        let is_gone = |old: &mut MemberId| node.membership().member_id(old.node) != Some(*old);
        let id = self.requested.take_if(is_gone)?.node;
        node.membership().contains(id).then_some(id)
    }
}

impl<S: StateMachine> Driver<S> {
    /// On a leader, requests the next membership change. The core rejects it while another change
    /// is in progress, so this is repeated with every heartbeat.
    pub(super) fn readmit(&mut self, now: Instant, env: &impl Environment<S>) {
        if now < self.readmission.next_at {
            return;
        }
        let next_at = now.after(self.replica.node().config().heartbeat);
        if !self.replica.is_leader() || self.is_stopping() {
            self.readmission = Readmission { next_at, ..Readmission::default() };
            return;
        }
        self.readmission.next_at = next_at;
        if let Some(change) = self.next_change(now, env) {
            if let Some(id) = change.replaced {
                self.readmission.requested = self.replica.node().membership().member_id(id);
            }
            self.replica.change_membership_internally(now, change);
        }
    }

    fn next_change(&self, now: Instant, env: &impl Environment<S>) -> Option<MembershipChange> {
        let node = self.replica.node();
        let current = node.membership();
        if current.is_joint() {
            return None;
        }
        let wants_vote = |id: NodeId| env.wants_vote(&current.contact(id));
        let is_replaced = |id: &NodeId| self.readmission.is_replaced(now, node, *id);
        let mut peers = node.peers();
        peers.retain(|peer| current.learners.contains(&peer.id) && wants_vote(peer.id));
        peers.retain(|peer| !self.disk_sizes.too_small.contains(&peer.id));

        if let Some(peer) = peers.iter().find(|peer| peer.is_caught_up) {
            let mut target = current.clone();
            target.learners.remove(&peer.id);
            target.voters.insert(peer.id);
            return Some(MembershipChange { target, ..MembershipChange::default() });
        }

        // The learners come first, to finish what another leader has started.
        let is_busy = peers.iter().any(|peer| now.since(peer.heard) < silence(node));
        let mut members = current.learners.iter().chain(&current.voters).copied();
        if let Some(id) = members.find(is_replaced).filter(|_| !is_busy) {
            let mut target = current.clone();
            if target.voters.remove(&id) {
                target.learners.insert(id);
                set_wants_vote(&mut target, id, true, env);
            }
            return Some(MembershipChange { target, replaced: Some(id), ..Default::default() });
        }

        let promoted = current.voters.iter().copied().find(|&id| wants_vote(id))?;
        let mut target = current.clone();
        set_wants_vote(&mut target, promoted, false, env);
        Some(MembershipChange { target, ..MembershipChange::default() })
    }
}

fn set_wants_vote<S: StateMachine>(
    target: &mut Membership,
    id: NodeId,
    wants: bool,
    env: &impl Environment<S>,
) {
    let record = target.records.entry(id).or_default();
    record.contact = env.with_wants_vote(&record.contact, wants);
}
