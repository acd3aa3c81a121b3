//! Member identity: incarnations fence off members that have lost their disks. See
//! `docs/dev/protocol.md` for the rules.
//!
//! A member is identified by its node ID and its *membership entry*, which is the log entry that
//! added it. An *incarnation* is the random ID of a data directory, called a disk below. Every node
//! records each member's incarnation. A disk with a different incarnation has lost the member's
//! promises (its votes and acknowledged entries), so other nodes reject its messages. If an ID is
//! removed and re-added, it has a new membership entry. All nodes, including the new member, treat
//! it as unrelated to the earlier member.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::fmt;

use crate::config::{Config, Restored};
use crate::doubt::Ballot;
use crate::effects::{DropReason, Event};
use crate::membership::{MemberId, Membership};
use crate::message::{Append, AppendReply, Body, Heartbeat, Message, VoteReply};
use crate::node::{Node, TERM_MAX};
use crate::progress::Peer;
use crate::role::Role;
use crate::types::{Incarnation, LogId, NodeId};

/// A cache of verified members and their incarnations, derived from the rest of the node's state.
/// Its `Debug` output is constant, because the order of the list would change when the model
/// checker permutes node IDs.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct VerifiedSenders(Vec<(NodeId, Incarnation)>);

impl VerifiedSenders {
    /// The recorded incarnation of a peer in the active configuration.
    pub(crate) fn incarnation(&self, id: NodeId) -> Option<Incarnation> {
        self.0.iter().find(|(sender, _)| *sender == id).map(|(_, incarnation)| *incarnation)
    }
}

impl fmt::Debug for VerifiedSenders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("VerifiedSenders")
    }
}

/// Sender verification.
impl Node {
    /// Decides whether to accept a message, before its body is processed. It must be addressed to
    /// this node, and must come from the member that it claims to be from (etcd #17081).
    ///
    /// For each ID, this node knows the incarnation of the latest recorded member. A sender with a
    /// different incarnation and a later membership entry has been re-added under the same ID. Any
    /// other sender with a different incarnation has lost its disk, and with it all its promises,
    /// and is notified. (In another project, following such a sender caused a split brain.)
    pub(crate) fn verify_sender(&mut self, message: &Message) -> Result<(), DropReason> {
        if message.cluster != self.config.cluster {
            return Err(DropReason::WrongCluster);
        }
        if message.to != self.config.id {
            return Err(DropReason::WrongRecipient);
        }
        if message.from == self.config.id {
            return Err(DropReason::FromSelf);
        }
        if message.term > TERM_MAX {
            return Err(DropReason::Malformed);
        }
        if self.verified_senders.0.contains(&(message.from, message.incarnation)) {
            return Ok(()); // Fast path. The checks below are more expensive.
        }
        // This node records only the incarnations of members, so that unknown nodes cannot fill the
        // table.
        let Some(member) = self.members.active().member_id(message.from) else {
            return self.verify_non_member(message);
        };
        let latest = self
            .last_member_with_id(member.node)
            .map(|(&recorded, &incarnation)| (recorded, incarnation));
        let latest = latest.filter(|(recorded, _)| member <= *recorded);
        if latest == Some((member, message.incarnation)) {
            return Ok(());
        }
        let newest = latest.map_or(member, |(recorded, _)| recorded);
        let claimed = claimed_member_id(message).filter(|claimed| newest < *claimed);
        match (latest, claimed) {
            (Some((_, incarnation)), _) if incarnation == message.incarnation => {
                self.verify_readded_member(message)
            }
            (_, Some(claimed)) => {
                self.record_incarnation(claimed, message.incarnation);
                self.verify_readded_member(message)
            }
            (Some(_), None) if !self.is_bootstrapping() => {
                self.report_incarnation_mismatch(message, member);
                Err(DropReason::WrongIncarnation)
            }
            // The first election needs every voter, even one whose disk has changed since.
            (_, None) => self.verify_new_member(message, member),
        }
    }

    /// Verifies a sender that is not a member in the active configuration. This node accepts:
    ///
    /// * a member of another configuration in its log;
    /// * a member of a later configuration. Its messages must specify its membership entry, unless
    ///   this node is already following it;
    /// * any sender, while this node has no configuration.
    ///
    /// Any other sender is unknown. Its replies are unsolicited and do not count, and it can
    /// neither lead nor change the term. It may only send PreVote, which changes nothing. A removed
    /// node learns of its removal from the response.
    fn verify_non_member(&self, message: &Message) -> Result<(), DropReason> {
        let has_membership_entry =
            claimed_member_id(message).is_some_and(|member| !member.is_initial());
        let is_current_leader =
            self.leader() == Some(message.from) && message.term == self.hard_state.term;
        let is_pre_vote = matches!(message.body, Body::PreVote(_));
        if is_pre_vote
            || has_membership_entry
            || is_current_leader
            || !self.is_unknown_node(message.from)
        {
            Ok(())
        } else {
            Err(DropReason::NotAMember)
        }
    }

    /// Verifies a member whose incarnation is not known yet (trust on first use).
    ///
    /// The first accepted incarnation is recorded permanently, so it must not come from a delayed
    /// message sent by an earlier disk with the same ID. Some messages make no promise, and are
    /// accepted without recording the sender's incarnation: append rejections, and an initial
    /// member's vote rejections, removal notices and incarnation mismatch reports.
    fn verify_new_member(&mut self, message: &Message, member: MemberId) -> Result<(), DropReason> {
        let is_member = match member.since {
            LogId::ZERO => is_from_bootstrap_member(member, message),
            _ => self.is_from_member(member, message),
        };
        if is_member {
            self.record_incarnation(member, message.incarnation);
            return Ok(());
        }
        let conflict = matches!(message.body, Body::AppendReply(AppendReply::Conflict { .. }));
        let is_rejection = matches!(
            message.body,
            Body::PreVoteReply(VoteReply { granted: false, .. })
                | Body::VoteReply(VoteReply { granted: false, .. })
                | Body::Stranger { .. }
                | Body::Removed { .. }
        );
        let is_non_binding = conflict || (is_rejection && member.is_initial());
        if is_non_binding { Ok(()) } else { Err(DropReason::NotAMember) }
    }

    /// Whether a message proves that its sender is the member with this membership entry. This
    /// node's configuration may be stale, and the sender may be a since-removed machine with an
    /// empty disk. A leader therefore records a member's incarnation while it is a learner, from
    /// the response to a heartbeat sent after it was added. All other messages must specify the
    /// membership entry. The leader then passes the incarnation to every node that learns of the
    /// new voter: see [`Node::is_incarnation_known`].
    fn is_from_member(&self, member: MemberId, message: &Message) -> bool {
        match (&message.body, &self.role) {
            (Body::HeartbeatReply(reply), Role::Leader(leader)) => {
                let was_added_before = |peer: &Peer| peer.before < reply.round;
                let is_current_term = self.hard_state.term == message.term;
                let is_learner = !self.members.active().is_voter(member.node);
                is_learner
                    && is_current_term
                    && leader.peers.get(member.node).is_some_and(was_added_before)
            }
            _ => claimed_member_id(message) == Some(member),
        }
    }

    /// Whether this node would record the incarnation of any disk that grants this member's vote.
    pub(crate) fn would_trust_any_disk(&self, member: MemberId) -> bool {
        member.is_initial()
            && (self.is_bootstrapping() || !self.hard_state.peers.contains_key(&member))
    }

    /// Whether this node knows a member's incarnation. A leader never promotes a member without it,
    /// because any disk with the member's ID could then vote.
    pub(crate) fn is_incarnation_known(&self, id: NodeId) -> bool {
        let is_known =
            |member: MemberId| member.is_initial() || self.hard_state.peers.contains_key(&member);
        id == self.config.id || self.members.active().member_id(id).is_some_and(is_known)
    }

    /// Verifies a sender whose ID was removed and re-added by a configuration that this node has
    /// not received. The sender may be elected, and may lead. But it does not count towards quorums
    /// in place of the earlier member. If this node has voted for the earlier member, it does not
    /// vote for the sender in the same term.
    fn verify_readded_member(&self, message: &Message) -> Result<(), DropReason> {
        let voted =
            self.hard_state.term == message.term && self.hard_state.vote == Some(message.from);
        match &message.body {
            Body::Vote(_) if voted => Err(DropReason::NotAMember),
            Body::PreVoteReply(_)
            | Body::VoteReply(_)
            | Body::AppendReply(_)
            | Body::HeartbeatReply(_)
            | Body::SnapshotReply(_)
            | Body::ReadIndex(_) => Err(DropReason::NotAMember),
            Body::PreVote(_)
            | Body::Vote(_)
            | Body::Append(_)
            | Body::Heartbeat(_)
            | Body::SnapshotChunk(_)
            | Body::Stranger { .. }
            | Body::TimeoutNow
            | Body::ReadIndexReply { .. }
            | Body::Removed { .. } => Ok(()),
        }
    }

    /// The latest recorded member with this ID, and its incarnation.
    fn last_member_with_id(&self, id: NodeId) -> Option<(&MemberId, &Incarnation)> {
        self.hard_state.peers.iter().rev().find(|(recorded, _)| recorded.node == id)
    }

    /// Finds the members that qualify for the fast path: their current membership entry is the
    /// latest one recorded for their ID.
    pub(crate) fn compute_verified_senders(&self) -> VerifiedSenders {
        let active = self.members.active();
        let current = |id| {
            let (member, incarnation) = self.last_member_with_id(id)?;
            (active.member_id(id) == Some(*member)).then_some((id, *incarnation))
        };
        VerifiedSenders(active.members().into_iter().filter_map(current).collect())
    }

    fn record_incarnation(&mut self, member: MemberId, incarnation: Incarnation) {
        self.hard_state.peers.insert(member, incarnation);
        self.persist_hard_state();
        // Propagate the incarnation promptly: see `Heartbeat::met`.
        if let Role::Leader(leader) = &mut self.role {
            leader.heartbeat_due = self.now;
        }
    }

    /// Reports an incarnation mismatch to the sender. While this node's log is empty, the cluster
    /// has not been bootstrapped. Nothing is sent then, because the bootstrap may still need the
    /// sender.
    fn report_incarnation_mismatch(&mut self, message: &Message, member: MemberId) {
        let known = self.hard_state.peers.get(&member).copied();
        if let Some(known) = known.filter(|known| *known != message.incarnation)
            && self.log.last() != LogId::ZERO
            && !matches!(message.body, Body::Stranger { .. })
        {
            self.send_after_persist(message.from, Body::Stranger { known });
        }
    }

    /// Handles a report that this node's ID belongs to another incarnation.
    ///
    /// If this node's log is empty, the cluster was bootstrapped with the other incarnation, and
    /// this node is running on a replacement disk. It then stops acting as an initial member: it
    /// neither campaigns nor votes until the cluster adds it. Otherwise, a majority of wiped nodes
    /// could bootstrap an empty cluster while another member still has the data (split brain). The
    /// other incarnation is persisted, so this survives restarts: see [`is_bootstrap_member`].
    pub(crate) fn on_stranger(&mut self, from: NodeId, known: Incarnation) {
        if known == self.config.incarnation {
            return;
        }
        self.effects.events.push(Event::Stranger { by: from, known });
        if self.is_bootstrap_member && self.log.last() == LogId::ZERO {
            self.is_bootstrap_member = false;
            let initial = MemberId { node: self.config.id, since: LogId::ZERO };
            self.hard_state.peers.insert(initial, known);
            self.persist_hard_state();
            if matches!(self.role, Role::PreCandidate(_) | Role::Candidate(..)) {
                self.become_follower(self.hard_state.term, None);
            }
        }
    }

    /// Checks the leader's incarnation table against the local one, and merges it. Returns false if
    /// they disagree on a member that the cluster may have relied on. In that case, either the
    /// leader or this node trusts a disk that has lost its state, and the leader may have been
    /// elected without some acknowledged entries.
    pub(crate) fn check_incarnations(
        &mut self,
        from: NodeId,
        met: &BTreeMap<MemberId, Incarnation>,
    ) -> bool {
        let own = self.config.id;
        let known = |member: &MemberId| self.hard_state.peers.get(member);
        let differs = |(member, met): &(&MemberId, &Incarnation)| {
            member.node != own && known(member).is_some_and(|known| known != *met)
        };
        if met.is_empty() {
            return true;
        }
        if let Some((member, _)) =
            met.iter().filter(differs).find(|(member, _)| self.relies_on_incarnation(member))
        {
            self.drop_message(from, DropReason::OtherDisk { of: member.node });
            return false;
        }
        self.merge_incarnations(met);
        true
    }

    /// Whether a node may have relied on this member's recorded incarnation. This holds for initial
    /// members after the first election, and for voters in the committed configuration. It does not
    /// hold for learners: two
    /// leaders may record different incarnations for the same learner, if the first leader fails
    /// before propagating its record. If that leader also promoted the learner, the change was
    /// never committed.
    fn relies_on_incarnation(&self, member: &MemberId) -> bool {
        let committed = self.members.at(self.commit);
        if member.is_initial() {
            return !self.is_bootstrapping();
        }
        committed.is_voter(member.node) && committed.member_id(member.node) == Some(*member)
    }

    /// Records the incarnations that a leader reports. If the same message adds members, the caller
    /// must call this function again after adding them. Otherwise, a new member would not know
    /// whose votes count. The table also includes members of earlier configurations in the log,
    /// because such a configuration may become active again. For a member that is not a voter in
    /// any known configuration, the latest report replaces the recorded incarnation.
    pub(crate) fn merge_incarnations(&mut self, met: &BTreeMap<MemberId, Incarnation>) {
        let own = self.config.id;
        let members = &self.members;
        let peers = &self.hard_state.peers;
        let is_own_initial_disk = |member: &MemberId, met: Incarnation| {
            self.is_bootstrap_member && member.is_initial() && met == self.config.incarnation
        };
        let includes =
            |config: &Membership, member: &MemberId| config.member_id(member.node) == Some(*member);
        let votes = |member: &MemberId| {
            let votes_in =
                |config: &Membership| config.is_voter(member.node) && includes(config, member);
            !self.is_bootstrapping() && (member.is_initial() || members.all().any(votes_in))
        };
        // A report about this node's ID matters even before the corresponding configuration
        // arrives.
        let is_relevant = |member: &MemberId, met: Incarnation| {
            if member.node == own {
                !is_own_initial_disk(member, met)
            } else {
                members.all().any(|config| includes(config, member))
            }
        };
        let is_update = |member: &MemberId, met: Incarnation| match peers.get(member) {
            Some(known) => *known != met && member.node != own && !votes(member),
            None => is_relevant(member, met),
        };
        let updates: Vec<(MemberId, Incarnation)> = met
            .iter()
            .filter(|(member, met)| is_update(member, **met))
            .map(|(&member, &met)| (member, met))
            .collect();
        if !updates.is_empty() {
            self.hard_state.peers.extend(updates);
            self.persist_hard_state();
        }
    }

    /// The recorded incarnations of the current members, and of this node, which may be leaving the
    /// cluster.
    pub(crate) fn known_incarnations(&self) -> BTreeMap<MemberId, Incarnation> {
        let active = self.members.active();
        let own = MemberId { node: self.config.id, since: self.own_membership_entry() };
        let current =
            |member: &MemberId| *member == own || active.member_id(member.node) == Some(*member);
        let known = self.hard_state.peers.iter().filter(|(member, _)| current(member));
        known.map(|(&member, &incarnation)| (member, incarnation)).collect()
    }

    /// Prunes the incarnations of members that have left all known configurations, because they can
    /// never return with the same membership entry. Keeps those from configurations that have not
    /// arrived yet.
    pub(crate) fn prune_removed_members(&mut self) {
        let members = &self.members;
        let last = self.log.last();
        let is_configured = |member: &MemberId| {
            members.all().any(|config| config.member_id(member.node) == Some(*member))
        };
        let before = self.hard_state.peers.len();
        self.hard_state.peers.retain(|member, _| last < member.since || is_configured(member));
        if self.hard_state.peers.len() != before {
            self.persist_hard_state();
        }
    }
}

/// The identity of this node.
impl Node {
    /// Whether this node may campaign now: [`Node::is_eligible`] allows it, and there was no recent
    /// removal notice.
    pub(crate) fn is_promotable(&self) -> bool {
        self.is_eligible() && self.removal_notice_expiry() <= self.now
    }

    /// Whether this node may be elected, as far as it knows. It must be a voter, or must have
    /// rejected a candidate that needed its vote (see `Node::allow_campaign`).
    ///
    /// A voter in an earlier configuration may be elected until it learns that a later
    /// configuration is committed. It may be the only node with that configuration entry, and would
    /// never vote for nodes without it (dissertation §4.2.2). In that case, it does not count its
    /// own vote.
    pub(crate) fn is_eligible(&self) -> bool {
        let mut configs = self.members.possibly_active(self.commit);
        configs.any(|config| config.is_voter(self.config.id) && self.is_member_in(config))
            || self.now < self.promotable_until
    }

    /// Whether this incarnation is the member that a configuration lists under this node's ID. A
    /// log replicated from the start also contains earlier members with the same ID, and this node
    /// must not vote on their behalf.
    pub(crate) fn is_member_in(&self, membership: &Membership) -> bool {
        let Some(member) = membership.member_id(self.config.id) else { return false };
        match self.hard_state.peers.get(&member) {
            Some(incarnation) => *incarnation == self.config.incarnation,
            None => self.is_bootstrap_member && member.is_initial(),
        }
    }

    /// Whether a vote request is meant for this incarnation. `since` is the recipient's membership
    /// entry, as far as the candidate knows. A new member must not respond on behalf of an earlier
    /// member with the same ID, which may have made other promises. However, this node may have
    /// been added by a later membership entry that it has not seen yet.
    pub(crate) fn matches_incarnation(&self, since: LogId) -> bool {
        match self.hard_state.peers.get(&MemberId { node: self.config.id, since }) {
            Some(incarnation) => *incarnation == self.config.incarnation,
            None if since == LogId::ZERO => self.is_bootstrap_member,
            None => self.own_membership_entry() < since,
        }
    }

    /// Whether this node is on an empty disk, and a leader with this table expects another one. The
    /// node then takes no entries until the leader has readmitted it.
    pub(crate) fn is_replacement(&self, met: &BTreeMap<MemberId, Incarnation>) -> bool {
        let is_other_disk = |(member, incarnation): (&MemberId, &Incarnation)| {
            member.node == self.config.id && *incarnation != self.config.incarnation
        };
        self.log.last() == LogId::ZERO && met.iter().any(is_other_disk)
    }

    /// Whether a learner has a new membership entry that is not committed yet. Its disk must stay
    /// empty until then: a later leader may discard the entry, and readmits only an empty disk.
    pub(crate) fn awaits_readmission(&self, id: NodeId) -> bool {
        let active = self.members.active();
        let committed = self.members.at(self.commit).member_id(id);
        !active.is_voter(id)
            && committed.zip(active.member_id(id)).is_some_and(|(old, new)| old != new)
    }

    /// This node's own vote, if it counts in the active configuration.
    pub(crate) fn own_vote(&self) -> BTreeMap<NodeId, Ballot> {
        let mut votes = BTreeMap::new();
        if self.is_member_in(self.members.active()) {
            votes.insert(self.config.id, Ballot::new(true, self.doubt()));
        }
        votes
    }

    /// This node's latest membership entry, or zero if it has none.
    pub(crate) fn own_membership_entry(&self) -> LogId {
        let own = |(member, incarnation): &(&MemberId, &Incarnation)| {
            member.node == self.config.id && **incarnation == self.config.incarnation
        };
        self.hard_state
            .peers
            .iter()
            .filter(own)
            .map(|(member, _)| member.since)
            .max()
            .unwrap_or_default()
    }
}

/// Whether a disk belongs to an initial member. If its log is empty, a peer may have reported an
/// incarnation mismatch before the restart.
pub(crate) fn is_bootstrap_member(disk: &Restored, own: &Config) -> bool {
    let initial = MemberId { node: own.id, since: LogId::ZERO };
    let known = disk.hard_state.peers.get(&initial);
    let is_empty = disk.base == LogId::ZERO && disk.entries.is_empty();
    disk.bootstrap.contains(own.id)
        && (!is_empty || known.is_none_or(|known| *known == own.incarnation))
}

/// Whether a message comes from an initial member's disk. No earlier disk can have had this
/// identity. But after the initial member has left, an empty node with the same ID may be waiting
/// to be re-added, and may respond to a node that is unaware of the removal. Such a node never
/// votes (see [`Node::matches_incarnation`]) or leads, and its heartbeat responses state that it
/// is not an initial member.
fn is_from_bootstrap_member(member: MemberId, message: &Message) -> bool {
    match &message.body {
        Body::PreVoteReply(reply) | Body::VoteReply(reply) => reply.granted,
        Body::HeartbeatReply(reply) => reply.founder,
        Body::AppendReply(_)
        | Body::SnapshotReply(_)
        | Body::ReadIndex(_)
        | Body::Stranger { .. }
        | Body::Removed { .. } => false,
        Body::PreVote(_) | Body::Vote(_) => claimed_member_id(message) == Some(member),
        Body::Append(_)
        | Body::Heartbeat(_)
        | Body::SnapshotChunk(_)
        | Body::TimeoutNow
        | Body::ReadIndexReply { .. } => true,
    }
}

/// The member ID that the sender claims, if the message includes one.
fn claimed_member_id(message: &Message) -> Option<MemberId> {
    let node = message.from;
    let find_sender = |met: &BTreeMap<MemberId, Incarnation>| {
        let own = |(member, incarnation): &(&MemberId, &Incarnation)| {
            member.node == node && **incarnation == message.incarnation
        };
        met.iter().filter(own).map(|(member, _)| *member).next_back()
    };
    match &message.body {
        Body::PreVote(vote_request) | Body::Vote(vote_request) => {
            Some(MemberId { node, since: vote_request.since })
        }
        Body::Append(Append { met, .. }) | Body::Heartbeat(Heartbeat { met, .. }) => {
            find_sender(met)
        }
        Body::SnapshotChunk(chunk) => find_sender(&chunk.met),
        Body::PreVoteReply(_)
        | Body::VoteReply(_)
        | Body::AppendReply(_)
        | Body::HeartbeatReply(_)
        | Body::SnapshotReply(_)
        | Body::Stranger { .. }
        | Body::TimeoutNow
        | Body::ReadIndex(_)
        | Body::ReadIndexReply { .. }
        | Body::Removed { .. } => None,
    }
}
