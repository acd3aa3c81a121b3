//! The members of the cluster, and the steps from a configuration to the next.

use alloc::collections::{BTreeMap, BTreeSet};
use core::fmt;

use bytes::Bytes;

use crate::types::{LogId, NodeId};

/// The maximum number of members of a cluster, in all roles. The leader sends several messages a
/// second to each member, keeps a window of messages for each, and sorts the voters for every
/// commit. With thousands of members, no leader could stay in office. A joint configuration may
/// have twice as many members.
pub const MEMBERS_MAX: usize = 31;

/// The voters and learners of the cluster. During a joint change, `outgoing` contains the old
/// voters, and every decision needs a majority of both sets (§6). A voter that will become a
/// learner is in `outgoing` and `learners` during that time, and still votes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Membership {
    /// The voters. In a joint configuration, these are the new voters.
    pub voters: BTreeSet<NodeId>,
    /// The old voters in a joint configuration; empty otherwise.
    pub outgoing: BTreeSet<NodeId>,
    /// Members that receive the log and do not vote.
    pub learners: BTreeSet<NodeId>,
    /// The data of the members. A member without data here is an initial member, and the log does
    /// not contain its address.
    pub seats: BTreeMap<NodeId, Member>,
}

/// The data of a member.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Member {
    /// The membership entry: the log entry that added the member, or zero for an initial member. An
    /// id that is removed and added again is a different member.
    pub since: LogId,
    /// The address of the member, in a form that its driver understands. Opaque to the core.
    pub contact: Bytes,
}

/// The identity of a member: its node id and its membership entry. If an id is removed and added
/// again, the promises of the earlier member do not bind the new member.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MemberId {
    /// The node id.
    pub node: NodeId,
    /// The membership entry: the log entry that added the member. Its index alone is not enough.
    /// The entry can be lost when the leader changes, and another entry at the same index may add
    /// the id again.
    pub since: LogId,
}

impl MemberId {
    /// Whether this is an initial member, which was not added by a log entry.
    pub(crate) fn is_initial(&self) -> bool {
        self.since == LogId::ZERO
    }
}

impl Membership {
    /// A configuration with these voters, which is not joint.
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

    /// All members, each of them once.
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

    /// The number of ids in all three lists.
    pub fn len(&self) -> usize {
        self.voters.len().saturating_add(self.outgoing.len()).saturating_add(self.learners.len())
    }

    /// Whether there are no members.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The identity of the member with this node id, or `None` if there is no such member.
    pub fn member_id(&self, id: NodeId) -> Option<MemberId> {
        self.contains(id).then(|| MemberId { node: id, since: self.since(id) })
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `member_id`")]
    pub fn seat_id(&self, id: NodeId) -> Option<MemberId> {
        self.member_id(id)
    }

    /// The address of a member, or an empty string if it is not known.
    pub fn contact(&self, id: NodeId) -> Bytes {
        self.seats.get(&id).map(|member| member.contact.clone()).unwrap_or_default()
    }

    /// Whether both configurations have the same members in the same roles. The other data of the
    /// members is not compared.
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
        self.seats.get(&id).map(|member| member.since).unwrap_or_default()
    }

    /// An estimate of the configuration's size in memory, on the wire and on disk, in bytes.
    pub(crate) fn size(&self) -> usize {
        const MEMBER_OVERHEAD: usize = 32;
        let contacts =
            self.seats.values().map(|member| MEMBER_OVERHEAD + member.contact.len()).sum::<usize>();
        contacts.saturating_add(self.len().saturating_mul(size_of::<NodeId>()))
    }

    /// Whether a change may ask for this configuration: it is not joint, has a voter, and no member
    /// has two roles.
    pub(crate) fn is_plain(&self) -> bool {
        !self.voters.is_empty() && !self.is_joint() && self.voters.is_disjoint(&self.learners)
    }

    /// This configuration with the new members of `target` as learners, so that they can catch up
    /// before they vote. `entry` is the log entry that will contain the result.
    pub(crate) fn with_newcomers(&self, target: &Self, entry: LogId) -> Self {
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

    /// `target` as the configuration that follows this configuration.
    pub(crate) fn replaced_by(&self, target: &Self, entry: LogId) -> Self {
        target.clone().with_members_of(target, self, entry)
    }

    /// The configuration that follows this joint configuration. It has no old voters, except those
    /// that stay as learners.
    pub(crate) fn leave_joint(&self) -> Self {
        let mut plain = self.clone();
        plain.outgoing.clear();
        let members = plain.members();
        plain.seats.retain(|id, _| members.contains(id));
        plain
    }

    /// Adds the data of all members. An address comes from `target`, or from `before` if it is
    /// empty there. Members of `before` keep their membership entries, and `entry` is the
    /// membership entry of new members.
    fn with_members_of(mut self, target: &Self, before: &Self, entry: LogId) -> Self {
        let members = self.members();
        let member = |&id: &NodeId| {
            let since = if before.contains(id) { before.since(id) } else { entry };
            let contact = target.contact(id);
            let contact = if contact.is_empty() { before.contact(id) } else { contact };
            (id, Member { since, contact })
        };
        self.seats = members.iter().map(member).collect();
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
        list(f, "", &self.voters)?;
        if !self.outgoing.is_empty() {
            list(f, " leaving ", &self.outgoing)?;
        }
        if !self.learners.is_empty() {
            list(f, " learners ", &self.learners)?;
        }
        Ok(())
    }
}

fn list(f: &mut fmt::Formatter<'_>, title: &str, ids: &BTreeSet<NodeId>) -> fmt::Result {
    f.write_str(title)?;
    for (position, id) in ids.iter().enumerate() {
        write!(f, "{}{id}", if position == 0 { "" } else { "," })?;
    }
    Ok(())
}
