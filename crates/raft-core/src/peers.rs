//! A leader's peer table. It is small, and accessed several times per entry, so a sorted vector is
//! faster than a tree.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::fmt;

use crate::node::Node;
use crate::progress::Peer;
use crate::role::Role;
use crate::types::{Index, Instant, NodeId};

/// A leader's peers, sorted by ID. The `Debug` output looks like a map.
#[derive(Clone)]
pub(crate) struct Peers(Vec<(NodeId, Peer)>);

impl Peers {
    pub(crate) fn get(&self, id: NodeId) -> Option<&Peer> {
        self.0.iter().find(|(peer_id, _)| *peer_id == id).map(|(_, peer)| peer)
    }

    pub(crate) fn get_mut(&mut self, id: NodeId) -> Option<&mut Peer> {
        self.0.iter_mut().find(|(peer_id, _)| *peer_id == id).map(|(_, peer)| peer)
    }

    /// The peer at `position`. This allows iterating over the peers while mutating the node.
    pub(crate) fn nth(&self, position: usize) -> Option<(NodeId, &Peer)> {
        self.0.get(position).map(|(id, peer)| (*id, peer))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (NodeId, &Peer)> {
        self.0.iter().map(|(id, peer)| (*id, peer))
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (NodeId, &mut Peer)> {
        self.0.iter_mut().map(|(id, peer)| (*id, peer))
    }

    /// Adds and removes peers to match `ids`. Returns the removed IDs.
    pub(crate) fn set_members(
        &mut self,
        ids: &BTreeSet<NodeId>,
        new_peer: impl Fn() -> Peer,
    ) -> Vec<NodeId> {
        let removed =
            self.0.extract_if(.., |(id, _)| !ids.contains(id)).map(|(id, _)| id).collect();
        for &id in ids {
            if let Err(position) = self.0.binary_search_by_key(&id, |(peer_id, _)| *peer_id) {
                self.0.insert(position, (id, new_peer()));
            }
        }
        removed
    }
}

impl fmt::Debug for Peers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl FromIterator<(NodeId, Peer)> for Peers {
    /// # Panics
    ///
    /// If the IDs are not in ascending order.
    fn from_iter<T: IntoIterator<Item = (NodeId, Peer)>>(peers: T) -> Self {
        let peers: Vec<(NodeId, Peer)> = peers.into_iter().collect();
        assert!(peers.is_sorted_by(|(one, _), (next, _)| one < next), "peers out of order");
        Self(peers)
    }
}

impl Node {
    /// The state of all peers, as the leader sees them. The list is empty on other nodes.
    pub fn peers(&self) -> Vec<PeerView> {
        let Role::Leader(leader) = &self.role else { return Vec::new() };
        let view = |(id, peer): (NodeId, &Peer)| PeerView {
            id,
            matched: peer.matched,
            next: peer.next(),
            state: peer.state(),
            heard: peer.heard,
            is_in_doubt: peer.is_in_doubt(self.commit),
            is_caught_up: self.check_caught_up(peer).is_ok(),
        };
        leader.peers.iter().map(view).collect()
    }
}

/// The state of a peer, as the leader sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PeerView {
    /// The peer.
    pub id: NodeId,
    /// The last index up to which the peer's durable log is known to match the leader's log.
    pub matched: Index,
    /// The next index that the leader will send.
    pub next: Index,
    /// `probe`, `replicate` or `snapshot`.
    pub state: &'static str,
    /// When the peer last responded.
    pub heard: Instant,
    /// Whether the peer may have lost state, and has not been cleared yet.
    pub is_in_doubt: bool,
    /// Whether the peer is responding, is not in doubt, and has nearly the whole log.
    pub is_caught_up: bool,
}
