//! Log eviction: frees the entries that every member has, without waiting for a snapshot.
//!
//! A large state needs a long log between snapshots, or they would dominate the disk writes. But
//! once an entry is applied here and durable everywhere, only a new member can need it. The log
//! then keeps just its term and size. The WAL is unaffected.
//!
//! A peer that needs an evicted entry waits for a snapshot that covers it, or until the application
//! restores the entry from the WAL. Evicting too much therefore costs time, but is never unsafe.
//!
//! The leader tells its followers how far to evict, so that any successor still has the entries for
//! an absent member.

use alloc::vec::Vec;

use crate::extension::ExtensionBody;
use crate::node::Node;
use crate::role::Role;
use crate::types::Index;

/// The trailing entries stay in memory up to this size, so that a young cluster can add members
/// without a snapshot.
const TRAILING_BYTES_MAX: u64 = 2 << 20;

impl Node {
    /// The last entry that is evicted or compacted.
    pub fn evicted_index(&self) -> Index {
        self.log.evicted()
    }

    /// On a leader, the last entry that the members may evict, if any.
    pub fn evictable_index(&self) -> Option<Index> {
        let Role::Leader(leader) = &self.role else { return None };
        let matched = leader.peers.iter().map(|(_, peer)| peer.matched);
        let replicated = matched.fold(self.applied.min(self.disk.durable()), Index::min);
        let trailing = self.log.first_retained_index(replicated, &self.config);
        let trailing = self.log.first_within(trailing, replicated, TRAILING_BYTES_MAX);
        let last = trailing.prev().max(self.log.base().index).min(replicated);
        (last != Index(0)).then_some(last)
    }

    /// Whether a peer cannot catch up until this node builds a snapshot.
    pub fn peer_needs_new_snapshot(&self) -> bool {
        let Role::Leader(leader) = &self.role else { return false };
        !self.snapshot_covers_evicted()
            && leader.peers.iter().any(|(_, peer)| peer.next() <= self.log.evicted())
    }
}

impl Node {
    /// Evicts the entries up to `index`, as far as a snapshot could replace them. A leader
    /// notifies its peers.
    pub(crate) fn evict(&mut self, index: Index) {
        self.log.evict(index.min(self.applied).min(self.disk.durable()));
        let Role::Leader(leader) = &self.role else { return };
        for to in leader.peers.iter().map(|(id, _)| id).collect::<Vec<_>>() {
            self.send_extension(to, ExtensionBody::Evict(index));
        }
    }

    /// Whether the entries after the newest snapshot are in memory.
    pub(crate) fn snapshot_covers_evicted(&self) -> bool {
        self.log.evicted() <= self.snapshot.as_ref().map_or(Index(0), |meta| meta.last.index)
    }
}
