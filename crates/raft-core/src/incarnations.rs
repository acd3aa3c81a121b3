//! The identity of members. `docs/dev/protocol.md` explains the rules in order.
//!
//! A member is identified by its node id and its membership entry, which is the log entry that
//! added it. Every node records the incarnation of each member's disk. A disk with another
//! incarnation has forgotten the promises of the member, so other nodes do not accept its messages.
//! If an id is removed and added again, the new member has a new membership entry. It has nothing
//! to do with the earlier member, neither for other nodes nor for itself.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::fmt;

use crate::config::{Config, Restored};
use crate::effects::{DropReason, Event};
use crate::membership::{MemberId, Membership};
use crate::message::{Append, AppendReply, Body, Heartbeat, Message, VoteReply};
use crate::node::{Node, TERM_MAX};
use crate::progress::Peer;
use crate::role::Role;
use crate::types::{Incarnation, LogId, NodeId};

/// The members whose messages need no further check, with their recorded incarnations. This value
/// follows from the rest of a node's state. Its `Debug` text is always the same, because the order
/// of the list would change if an exploration renamed the nodes.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct VerifiedSenders(Vec<(NodeId, Incarnation)>);

impl fmt::Debug for VerifiedSenders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("VerifiedSenders")
    }
}

/// Verifying the senders of messages.
impl Node {
    /// Decides whether this node accepts a message, before it looks at the body: the message must
    /// be meant for this node, and must come from the member that it names (etcd #17081).
    ///
    /// For each id, this node knows the incarnation of the latest recorded member. If the sender
    /// has another incarnation and names a later membership entry, it is a later member with the
    /// same id. Any other sender with another incarnation has lost its disk, and with it all its
    /// promises. This node tells it so. (In another project, a node that obeyed such a sender split
    /// the database.)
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
            (Some(_), None) => {
                self.notify_stranger(message, member);
                Err(DropReason::WrongIncarnation)
            }
            (None, None) => self.verify_new_member(message, member),
        }
    }

    /// Verifies a sender that is not a member in the active configuration. This node accepts:
    ///
    /// * a member of another configuration in its log;
    /// * a member of a later configuration. Its messages must name its membership entry, unless
    ///   this node already follows it as the leader;
    /// * every sender, while this node has no configuration.
    ///
    /// Every other sender is unknown. No node asked it for anything, so its replies do not count,
    /// and it can neither lead nor change the term. It may only send pre-vote requests, which
    /// change nothing. A removed node learns of its removal from the answer.
    fn verify_non_member(&self, message: &Message) -> Result<(), DropReason> {
        let names_membership_entry =
            claimed_member_id(message).is_some_and(|member| !member.is_initial());
        let followed = self.leader() == Some(message.from) && message.term == self.hard_state.term;
        let asks = matches!(message.body, Body::PreVote(_));
        if asks || names_membership_entry || followed || !self.is_stranger(message.from) {
            Ok(())
        } else {
            Err(DropReason::NotAMember)
        }
    }

    /// Verifies a member whose incarnation this node does not know yet. This node records the first
    /// incarnation that it accepts. No other disk can replace it later, so a delayed message from a
    /// disk that had the id before must not count. Rejections of appends promise nothing, and may
    /// pass without being recorded. The same is true if an initial member refuses a vote, or tells
    /// this node that it is removed or has the wrong incarnation.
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
        let refuses = matches!(
            message.body,
            Body::PreVoteReply(VoteReply { granted: false, .. })
                | Body::VoteReply(VoteReply { granted: false, .. })
                | Body::Stranger { .. }
                | Body::Removed { .. }
        );
        let promises_nothing = conflict || (refuses && member.is_initial());
        if promises_nothing { Ok(()) } else { Err(DropReason::NotAMember) }
    }

    /// Whether a message proves that its sender is the member with this membership entry. This
    /// node's configuration may be old, and the sender may be the empty disk of a machine that has
    /// been removed since. So a leader records the incarnation of a member while the member is a
    /// learner, from the answer to a heartbeat that the leader sent after adding it. All other
    /// messages must name the membership entry. The leader then tells every node that learns of the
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

    /// Whether this node knows which disk belongs to a member. A leader makes no member a voter
    /// without knowing its disk, because any disk with the member's id could then vote.
    pub(crate) fn is_incarnation_known(&self, id: NodeId) -> bool {
        let is_known =
            |member: MemberId| member.is_initial() || self.hard_state.peers.contains_key(&member);
        id == self.config.id || self.members.active().member_id(id).is_some_and(is_known)
    }

    /// Verifies a sender whose id was removed and added again, by a configuration that this node
    /// has not received. The sender may be elected, and may lead. But it does not count where this
    /// node counts the earlier member with this id. And if this node has voted for the earlier
    /// member, it does not vote for the sender in the same term.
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

    /// The latest recorded member with this id, and its incarnation.
    fn last_member_with_id(&self, id: NodeId) -> Option<(&MemberId, &Incarnation)> {
        self.hard_state.peers.iter().rev().find(|(recorded, _)| recorded.node == id)
    }

    /// Finds the members whose messages need no further check. Their current membership entry is
    /// the latest that this node has recorded for their id.
    pub(crate) fn compute_verified_senders(&self) -> VerifiedSenders {
        let active = self.members.active();
        let present = |id| {
            let (member, incarnation) = self.last_member_with_id(id)?;
            (active.member_id(id) == Some(*member)).then_some((id, *incarnation))
        };
        VerifiedSenders(active.members().into_iter().filter_map(present).collect())
    }

    fn record_incarnation(&mut self, member: MemberId, incarnation: Incarnation) {
        self.hard_state.peers.insert(member, incarnation);
        self.persist_hard_state();
        // The other members must soon know the incarnation: see `Heartbeat::met`.
        if let Role::Leader(leader) = &mut self.role {
            leader.heartbeat_due = self.now;
        }
    }

    /// Tells the sender that another disk has its id. While this node's log is empty, the cluster has
    /// not begun. Then the node says nothing, because the sender may still be needed to begin it.
    fn notify_stranger(&mut self, message: &Message, member: MemberId) {
        let known = self.hard_state.peers.get(&member).copied();
        if let Some(known) = known.filter(|known| *known != message.incarnation)
            && self.log.last() != LogId::ZERO
            && !matches!(message.body, Body::Stranger { .. })
        {
            self.send_after_persist(message.from, Body::Stranger { known });
        }
    }

    /// Handles the message that another disk has this node's id. If this node's log is empty, the
    /// cluster began with that disk, and this disk is a replacement. It then gives up its place as an
    /// initial member: it neither campaigns nor votes until the cluster adds it. Otherwise, a
    /// majority of lost disks could begin a new, empty cluster beside a member that still has the
    /// data. The node records the other disk, so that it also knows this after a restart: see
    /// [`is_bootstrap_member`].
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

    /// Compares the leader's table of incarnations with this node's table, and merges it. Returns
    /// false if both tables name different disks for a member on which the cluster may have
    /// counted. Then either the leader or this node trusts a disk that has forgotten its promises,
    /// and the leader may have been elected without regard to acknowledged entries.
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
            met.iter().filter(differs).find(|(member, _)| self.counts_on(member))
        {
            self.drop_message(from, DropReason::OtherDisk { of: member.node });
            return false;
        }
        self.merge_incarnations(met);
        true
    }

    /// Whether a node may have counted on the recorded disk of this member. This is true for
    /// initial members and for the voters of the committed configuration. It is not true for
    /// learners: two leaders may have recorded different disks of a learner, if the first leader
    /// failed before it told any other node. If that leader also made the learner a voter, this
    /// change was never committed.
    fn counts_on(&self, member: &MemberId) -> bool {
        let settled = self.members.at(self.commit);
        if member.is_initial() {
            return true;
        }
        settled.is_voter(member.node) && settled.member_id(member.node) == Some(*member)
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
        let holds = |it: &Membership, member: &MemberId| it.member_id(member.node) == Some(*member);
        let votes = |member: &MemberId| {
            let votes_in = |it: &Membership| it.is_voter(member.node) && holds(it, member);
            member.is_initial() || members.all().any(votes_in)
        };
        // A report about this node's own id matters even before the configuration that it concerns
        // arrives.
        let concerns = |member: &MemberId, met: Incarnation| {
            if member.node == own {
                !is_own_initial_disk(member, met)
            } else {
                members.all().any(|it| holds(it, member))
            }
        };
        let is_news = |member: &MemberId, met: Incarnation| match peers.get(member) {
            Some(known) => *known != met && member.node != own && !votes(member),
            None => concerns(member, met),
        };
        let news: Vec<(MemberId, Incarnation)> = met
            .iter()
            .filter(|(member, met)| is_news(member, **met))
            .map(|(&member, &met)| (member, met))
            .collect();
        if !news.is_empty() {
            self.hard_state.peers.extend(news);
            self.persist_hard_state();
        }
    }

    /// The recorded incarnations of the current members, and of this node, which may be leaving the
    /// cluster.
    pub(crate) fn known_incarnations(&self) -> BTreeMap<MemberId, Incarnation> {
        let active = self.members.active();
        let own = MemberId { node: self.config.id, since: self.own_since() };
        let present =
            |member: &MemberId| *member == own || active.member_id(member.node) == Some(*member);
        let known = self.hard_state.peers.iter().filter(|(member, _)| present(member));
        known.map(|(&member, &it)| (member, it)).collect()
    }

    /// Deletes the incarnations of members that have left all known configurations, because they
    /// can never return with the same membership entry. Reports about configurations that have not
    /// arrived here yet stay.
    pub(crate) fn forget_removed_members(&mut self) {
        let members = &self.members;
        let last = self.log.last();
        let is_configured =
            |member: &MemberId| members.all().any(|it| it.member_id(member.node) == Some(*member));
        let before = self.hard_state.peers.len();
        self.hard_state.peers.retain(|member, _| last < member.since || is_configured(member));
        if self.hard_state.peers.len() != before {
            self.persist_hard_state();
        }
    }
}

/// The identity of this node.
impl Node {
    /// Whether this node may campaign now: [`Node::is_eligible`] allows it, and the node was not told
    /// lately that it is removed.
    pub(crate) fn is_promotable(&self) -> bool {
        self.is_eligible() && self.quiet_until() <= self.now
    }

    /// Whether this node may be elected, as far as it knows. The node must be a voter, or other
    /// nodes must have asked for its vote in vain (see `Node::allow_campaign`).
    ///
    /// A voter of an earlier configuration may be elected as long as the node does not know that a
    /// later configuration is committed. It may be the only node with the entry of the later
    /// configuration, and the nodes without this entry would never get its vote (dissertation
    /// §4.2.2). In that case, it does not count its own vote.
    ///
    /// A node that has lost entries which a leader counted on must not be elected until it has them
    /// again.
    pub(crate) fn is_eligible(&self) -> bool {
        let mut unsettled = self.members.unsettled(self.commit);
        let may_campaign = unsettled.any(|it| it.is_voter(self.config.id) && self.is_member_in(it))
            || self.now < self.promotable_until;
        may_campaign && !self.has_lost_entries()
    }

    /// Whether this disk is the member that a configuration has under this node's id. A log that
    /// arrives from its beginning also contains earlier members with the same id, and this disk
    /// must not vote in their place.
    pub(crate) fn is_member_in(&self, membership: &Membership) -> bool {
        let Some(member) = membership.member_id(self.config.id) else { return false };
        match self.hard_state.peers.get(&member) {
            Some(incarnation) => *incarnation == self.config.incarnation,
            None => self.is_bootstrap_member && member.is_initial(),
        }
    }

    /// Whether a vote request is meant for this disk. `since` is the recipient's membership entry,
    /// as far as the candidate knows. A new member must not answer for an earlier member with the
    /// same id, which may have made other promises. But this node may have been added with a later
    /// membership entry without having heard of it.
    pub(crate) fn is_meant_for_this_disk(&self, since: LogId) -> bool {
        match self.hard_state.peers.get(&MemberId { node: self.config.id, since }) {
            Some(incarnation) => *incarnation == self.config.incarnation,
            None if since == LogId::ZERO => self.is_bootstrap_member,
            None => self.own_since() < since,
        }
    }

    /// This node's own vote, if it counts in the active configuration.
    pub(crate) fn own_vote(&self) -> BTreeMap<NodeId, bool> {
        let mut votes = BTreeMap::new();
        if self.is_member_in(self.members.active()) {
            votes.insert(self.config.id, true);
        }
        votes
    }

    /// This node's latest membership entry, or zero if it has none.
    pub(crate) fn own_since(&self) -> LogId {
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

/// Whether the disk of a node belongs to an initial member. If its log is empty, a peer may have
/// told the node before its restart that another disk was the member.
pub(crate) fn is_bootstrap_member(disk: &Restored, own: &Config) -> bool {
    let initial = MemberId { node: own.id, since: LogId::ZERO };
    let known = disk.hard_state.peers.get(&initial);
    let is_empty = disk.base == LogId::ZERO && disk.entries.is_empty();
    disk.bootstrap.contains(own.id)
        && (!is_empty || known.is_none_or(|known| *known == own.incarnation))
}

/// Whether a message comes from the disk of an initial member. No other disk had this membership
/// before. But after the initial member has left, an empty disk may wait under the same id to be
/// added again, and may answer a node that does not know yet that the initial member has left. Such
/// a disk grants no vote (see [`Node::is_meant_for_this_disk`]) and does not lead, and its answers to heartbeats
/// say that it is not an initial member.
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

/// The membership that the sender claims to have, if the message names it.
fn claimed_member_id(message: &Message) -> Option<MemberId> {
    let node = message.from;
    let own_in = |met: &BTreeMap<MemberId, Incarnation>| {
        let own = |(member, incarnation): &(&MemberId, &Incarnation)| {
            member.node == node && **incarnation == message.incarnation
        };
        met.iter().filter(own).map(|(member, _)| *member).next_back()
    };
    match &message.body {
        Body::PreVote(vote_request) | Body::Vote(vote_request) => {
            Some(MemberId { node, since: vote_request.since })
        }
        Body::Append(Append { met, .. }) | Body::Heartbeat(Heartbeat { met, .. }) => own_in(met),
        Body::SnapshotChunk(chunk) => own_in(&chunk.met),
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
