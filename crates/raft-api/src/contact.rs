//! Member addresses as stored in the Raft log, and member lists in gRPC messages.

use std::sync::LazyLock;

use bytes::Bytes;
use prost::Message as _;
use raft_core::{LogId, Member, Membership, NodeId};

use crate::address;
use crate::pb;
use crate::pb::{MemberRecord, MemberRole};

/// The addresses of a member, each as `host:port`. An unknown address is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeAddresses {
    /// The peer address.
    pub peer: String,
    /// The client address.
    pub client: String,
    /// The health check address.
    pub http: String,
}

impl MemberRecord {
    /// A member's record. Empty if it is missing or corrupt.
    pub fn of(membership: &Membership, id: NodeId) -> Self {
        Self::decode(membership.contact(id)).unwrap_or_default()
    }

    fn has_details(&self) -> bool {
        !self.name.is_empty()
            || !self.peer_urls.is_empty()
            || self.wants_vote
            || self.is_future_voter
    }
}

/// Stands in for a record that a message omits.
static EMPTY_RECORD: LazyLock<MemberRecord> = LazyLock::new(MemberRecord::default);

impl pb::MemberChange {
    /// Creates a change.
    pub fn new(kind: pb::ChangeKind, id: u64, record: MemberRecord) -> Self {
        Self { kind: kind.into(), id, record: Some(record) }
    }

    /// The member's new record.
    pub fn record(&self) -> &MemberRecord {
        self.record.as_ref().unwrap_or(&EMPTY_RECORD)
    }
}

impl pb::ClusterMember {
    /// The member's name and addresses.
    pub fn record(&self) -> &MemberRecord {
        self.record.as_ref().unwrap_or(&EMPTY_RECORD)
    }
}

/// Preserves names, URLs and pending promotions across a membership change.
///
/// They are copied from `current` to each member for which `target` has only addresses. Changing an
/// address clears the corresponding URLs.
pub fn keep_details(target: &mut Membership, current: &Membership) {
    for (&id, member) in target.records.iter_mut().filter(|(_, member)| !member.contact.is_empty())
    {
        let new = MemberRecord::decode(member.contact.clone()).unwrap_or_default();
        let mut record = MemberRecord::of(current, id);
        if new.has_details() || !record.has_details() {
            continue;
        }
        if new.peer != record.peer {
            record.peer = new.peer;
            record.peer_urls.clear();
        }
        // The client address is empty if the cluster file says `client: announced`. In that case,
        // keep the addresses that the member has published.
        if !new.client.is_empty() {
            if new.client != record.client {
                record.client = new.client;
                record.client_urls.clear();
            }
            record.http = new.http;
        }
        member.contact = record.encode_to_vec().into();
    }
    // A demoted voter is meant to stay a learner.
    for &id in current.voters.intersection(&target.learners) {
        let member = target.records.entry(id).or_default();
        let contact =
            if member.contact.is_empty() { &current.contact(id) } else { &member.contact };
        let record = MemberRecord::decode(contact.clone()).unwrap_or_default();
        if record.is_future_voter {
            member.contact =
                MemberRecord { is_future_voter: false, ..record }.encode_to_vec().into();
        }
    }
}

/// Marks the new learners that a client will promote. Members without addresses are not new.
pub fn mark_future_voters(target: &mut Membership, ids: &[u64]) {
    let listed = target.records.iter_mut().filter(|(id, _)| ids.contains(&id.0));
    for (_, member) in listed.filter(|(_, member)| !member.contact.is_empty()) {
        let record = MemberRecord::decode(member.contact.clone()).unwrap_or_default();
        member.contact = MemberRecord { is_future_voter: true, ..record }.encode_to_vec().into();
    }
}

/// The learners that have yet to be promoted, by a client or by the leader.
pub fn future_voters(membership: &Membership) -> Vec<u64> {
    let learners = membership.learners.iter();
    learners.filter(|id| is_future_voter(&membership.contact(**id))).map(|id| id.0).collect()
}

/// Whether a learner with this contact has yet to be promoted.
pub fn is_future_voter(contact: &Bytes) -> bool {
    MemberRecord::decode(contact.clone())
        .is_ok_and(|record| record.is_future_voter || record.wants_vote)
}

/// Why a list of members is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MembersError {
    /// A member has ID 0, but IDs start at 1.
    #[error("0 is not a valid node ID")]
    NoId,
    /// A member occurs twice.
    #[error("node {0} is listed twice")]
    Twice(u64),
    /// The role is unknown, or it is a role that only the cluster itself assigns.
    #[error("node {0} must be a voter or a learner")]
    Role(u64),
    /// A member has an invalid address.
    #[error("node {id}: {why}")]
    Address {
        /// The member.
        id: u64,
        /// The invalid address, and the reason.
        why: String,
    },
}

impl NodeAddresses {
    /// Encodes the addresses for the log. If all addresses are unknown, the result is empty.
    pub fn encode(&self) -> Bytes {
        pb::Contact::from(self.clone()).encode_to_vec().into()
    }

    /// Checks that every known address is valid.
    pub fn check(&self) -> Result<(), String> {
        let addresses =
            [&self.peer, &self.client, &self.http].into_iter().filter(|addr| !addr.is_empty());
        addresses.into_iter().try_for_each(|addr| address::check(addr))
    }

    /// Decodes the addresses. Corrupt input leaves all of them unknown.
    pub fn decode(bytes: &Bytes) -> Self {
        pb::Contact::decode(bytes.clone()).unwrap_or_default().into()
    }
}

impl From<pb::Contact> for NodeAddresses {
    fn from(pb::Contact { peer, client, http }: pb::Contact) -> Self {
        Self { peer, client, http }
    }
}

impl From<NodeAddresses> for pb::Contact {
    fn from(NodeAddresses { peer, client, http }: NodeAddresses) -> Self {
        Self { peer, client, http }
    }
}

/// Converts the members for a gRPC message.
pub fn members_to_wire(membership: &Membership) -> Vec<pb::Member> {
    let member = |id: NodeId| {
        let role = if membership.voters.contains(&id) {
            MemberRole::Voter
        } else if membership.outgoing.contains(&id) {
            MemberRole::Outgoing
        } else {
            MemberRole::Learner
        };
        let NodeAddresses { peer, client, http } = NodeAddresses::decode(&membership.contact(id));
        pb::Member {
            id: id.0,
            peer_addr: peer,
            client_addr: client,
            role: role.into(),
            http_addr: http,
        }
    };
    membership.members().into_iter().map(member).collect()
}

/// Reads a membership that the client expects the cluster to have. Uses the members and their
/// roles, and ignores the addresses.
pub fn roles_from_wire(members: Vec<pb::Member>) -> Result<Membership, MembersError> {
    let without_addresses =
        |pb::Member { id, role, .. }| pb::Member { id, role, ..pb::Member::default() };
    members_from_wire(members.into_iter().map(without_addresses).collect())
}

/// Reads the membership that the client requests.
pub fn members_from_wire(members: Vec<pb::Member>) -> Result<Membership, MembersError> {
    let mut membership = Membership::default();
    for pb::Member { id, peer_addr: peer, client_addr: client, role, http_addr: http } in members {
        let node = NodeId(id);
        if id == 0 {
            return Err(MembersError::NoId);
        }
        if membership.contains(node) {
            return Err(MembersError::Twice(id));
        }
        match MemberRole::try_from(role) {
            Ok(MemberRole::Voter) => membership.voters.insert(node),
            Ok(MemberRole::Learner) => membership.learners.insert(node),
            Ok(MemberRole::Outgoing) | Err(_) => return Err(MembersError::Role(id)),
        };
        let contact = NodeAddresses { peer, client, http };
        contact.check().map_err(|why| MembersError::Address { id, why })?;
        let contact = contact.encode();
        membership.records.insert(node, Member { since: LogId::ZERO, contact });
    }
    Ok(membership)
}
