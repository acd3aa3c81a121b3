//! Cluster configurations, and the joint consensus transitions between them.

use alloc::collections::{BTreeMap, BTreeSet};
use core::fmt;

use bytes::Bytes;

use crate::types::{LogId, NodeId};

/// The maximum cluster size, including learners.
///
/// The leader sends each member several messages a second, keeps an in-flight window for each, and
/// sorts the voters on every commit. With thousands of members, no leader could stay in office. A
/// joint configuration may have twice as many members.
pub const MEMBERS_MAX: usize = 31;

/// The cluster's voters and learners.
///
/// During joint consensus, `outgoing` contains the old voters, and every decision needs a majority
/// of both sets (§6). A voter that is being demoted is in both `outgoing` and `learners`, and still
/// votes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Membership {
    /// The voters. In a joint configuration, these are the new voters.
    pub voters: BTreeSet<NodeId>,
    /// The old voters in a joint configuration; empty otherwise.
    pub outgoing: BTreeSet<NodeId>,
    /// Members that receive the log and do not vote.
    pub learners: BTreeSet<NodeId>,
    /// Per-member metadata. A member without any is an initial member, whose address is not in the
    /// log.
    pub records: BTreeMap<NodeId, Member>,
}

/// A member's metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Member {
    /// The membership entry: the log entry that added the member, or zero for an initial member. An
    /// ID that is removed and re-added is a different member.
    pub since: LogId,
    /// The member's address, in an application-defined format. Opaque to the core.
    pub contact: Bytes,
}

/// A member's identity: its node ID and its membership entry. If an ID is removed and re-added, the
/// new member is not bound by the earlier member's promises.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MemberId {
    /// The node ID.
    pub node: NodeId,
    /// The membership entry: the log entry that added the member. The index alone is not enough:
    /// the entry can be lost in a leader change, and another entry at the same index may re-add the
    /// ID.
    pub since: LogId,
}

impl MemberId {
    /// Whether this is an initial member, which was not added by a log entry.
    pub(crate) fn is_initial(&self) -> bool {
        self.since == LogId::ZERO
    }
}

impl Membership {
    /// Creates a non-joint configuration with these voters.
    pub fn of_voters(voters: impl IntoIterator<Item = NodeId>) -> Self {
        Self { voters: voters.into_iter().collect(), ..Self::default() }
    }

    /// Whether `id` may vote and be elected.
    pub fn is_voter(&self, id: NodeId) -> bool {
        self.voters.contains(&id) || self.outgoing.contains(&id)
    }

    /// Whether `id` belongs to the configuration in any role.
    pub fn contains(&self, id: NodeId) -> bool {
        self.is_voter(id) || self.learners.contains(&id)
    }

    /// The set of all members.
    pub fn members(&self) -> BTreeSet<NodeId> {
        let mut all = self.voters.clone();
        all.extend(&self.outgoing);
        all.extend(&self.learners);
        all
    }

    /// Whether decisions need two majorities.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// The total number of IDs in the three sets.
    pub fn len(&self) -> usize {
        self.voters.len().saturating_add(self.outgoing.len()).saturating_add(self.learners.len())
    }

    /// Whether there are no members.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The identity of the member with this node ID, or `None` if there is no such member.
    pub fn member_id(&self, id: NodeId) -> Option<MemberId> {
        self.contains(id).then(|| MemberId { node: id, since: self.since(id) })
    }

    /// The address of a member, or an empty string if it is not known.
    pub fn contact(&self, id: NodeId) -> Bytes {
        self.records.get(&id).map_or_default(|member| member.contact.clone())
    }

    /// Whether both configurations have the same members in the same roles. Metadata is ignored.
    pub fn has_roles_of(&self, other: &Self) -> bool {
        (&self.voters, &self.outgoing, &self.learners)
            == (&other.voters, &other.outgoing, &other.learners)
    }

    /// Whether all members have the same membership entries and contacts in `other`.
    pub(crate) fn has_members_of(&self, other: &Self) -> bool {
        let member = |membership: &Self, id| (membership.since(id), membership.contact(id));
        self.members().into_iter().all(|id| member(self, id) == member(other, id))
    }

    fn since(&self, id: NodeId) -> LogId {
        self.records.get(&id).map_or_default(|member| member.since)
    }

    /// An estimate of the configuration's size in memory, on the wire and on disk, in bytes.
    pub(crate) fn size(&self) -> usize {
        const MEMBER_OVERHEAD: usize = 32;
        let contacts = self
            .records
            .values()
            .map(|member| MEMBER_OVERHEAD + member.contact.len())
            .sum::<usize>();
        contacts.saturating_add(self.len().saturating_mul(size_of::<NodeId>()))
    }

    /// Whether this is a valid target for a change: it is not joint, has a voter, and no member has
    /// two roles.
    pub(crate) fn is_valid_target(&self) -> bool {
        !self.voters.is_empty() && !self.is_joint() && self.voters.is_disjoint(&self.learners)
    }

    /// This configuration with the new members of `target` as learners, so that they can catch up
    /// before they vote. `entry` is the log entry that will contain the result.
    pub(crate) fn with_new_learners(&self, target: &Self, entry: LogId) -> Self {
        let mut staged = self.clone();
        staged.learners.extend(target.members().difference(&self.members()));
        staged.with_members_of(target, self, entry)
    }

    /// The joint configuration between this configuration and `target` (§6).
    pub(crate) fn joint_with(&self, target: &Self, entry: LogId) -> Self {
        let mut joint = target.clone();
        joint.outgoing.clone_from(&self.voters);
        joint.with_members_of(target, self, entry)
    }

    /// Returns `target` as the successor of this configuration.
    pub(crate) fn replaced_by(&self, target: &Self, entry: LogId) -> Self {
        target.clone().with_members_of(target, self, entry)
    }

    /// This configuration with `entry` as a learner's membership entry, as if the learner had been
    /// removed and re-added.
    pub(crate) fn with_readded(&self, id: NodeId, entry: LogId) -> Self {
        let mut next = self.clone();
        next.records.entry(id).or_default().since = entry;
        next
    }

    /// The successor of this joint configuration. Outgoing voters are dropped, unless they remain
    /// as learners.
    pub(crate) fn leave_joint(&self) -> Self {
        let mut new_config = self.clone();
        new_config.outgoing.clear();
        let members = new_config.members();
        new_config.records.retain(|id, _| members.contains(id));
        new_config
    }

    /// Fills in the member metadata. Addresses come from `target`, falling back to `before` if
    /// empty. Members of `before` keep their membership entries, and new members are assigned
    /// `entry`.
    fn with_members_of(mut self, target: &Self, before: &Self, entry: LogId) -> Self {
        let members = self.members();
        let member = |&id: &NodeId| {
            let since = if before.contains(id) { before.since(id) } else { entry };
            let contact = target.contact(id);
            let contact = if contact.is_empty() { before.contact(id) } else { contact };
            (id, Member { since, contact })
        };
        self.records = members.iter().map(member).collect();
        self
    }
}

impl fmt::Display for MemberId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_initial() {
            return self.node.fmt(f);
        }
        write!(f, "{}(since {})", self.node, self.since)
    }
}

impl fmt::Display for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_ids(f, "", &self.voters)?;
        if !self.outgoing.is_empty() {
            write_ids(f, " leaving ", &self.outgoing)?;
        }
        if !self.learners.is_empty() {
            write_ids(f, " learners ", &self.learners)?;
        }
        Ok(())
    }
}

fn write_ids(f: &mut fmt::Formatter<'_>, title: &str, ids: &BTreeSet<NodeId>) -> fmt::Result {
    f.write_str(title)?;
    for (position, id) in ids.iter().enumerate() {
        write!(f, "{}{id}", if position == 0 { "" } else { "," })?;
    }
    Ok(())
}
