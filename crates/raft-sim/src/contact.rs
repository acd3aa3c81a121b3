//! The simulated members' contacts. A server's contact also holds addresses; here, only the intent
//! to promote a readmitted member matters.

use bytes::Bytes;
use raft_core::{Membership, NodeId};

const WANTS_VOTE: &[u8] = b", wants a vote";

/// The contact of a member that is not being readmitted.
pub(crate) fn of(id: NodeId) -> Bytes {
    Bytes::from(format!("machine {id}"))
}

pub(crate) fn wants_vote(contact: &Bytes) -> bool {
    contact.ends_with(WANTS_VOTE)
}

/// The result is never empty, because an empty contact in a request leaves the old one in place.
pub(crate) fn with_wants_vote(contact: &Bytes, wants: bool) -> Bytes {
    let plain = contact.strip_suffix(WANTS_VOTE).unwrap_or(contact);
    let plain = if plain.is_empty() { b"initial member" } else { plain };
    if wants { [plain, WANTS_VOTE].concat().into() } else { Bytes::copy_from_slice(plain) }
}

/// The learners that a leader will promote by itself.
pub(crate) fn awaiting_promotion(membership: &Membership) -> impl Iterator<Item = NodeId> {
    let is_waiting =
        |id: &NodeId| membership.records.get(id).is_some_and(|member| wants_vote(&member.contact));
    membership.learners.iter().copied().filter(is_waiting)
}
