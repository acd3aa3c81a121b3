//! Faults in which a node returns without its latest state, or cannot tell that it has it: its disk
//! is wiped, reverted to a backup, or moved. No operator helps the cluster to recover.
//!
//! A fault is skipped if no protocol could survive it. Every quorum must keep a node that has not
//! lost state. While a disk is replaced, the intact nodes must also form a quorum to readmit it.

use std::collections::BTreeSet;

use raft_core::{LogId, Membership, NodeId};

use super::World;
use crate::agenda::{Event, Party};
use crate::host::{End, Host, Revert};
use crate::rng::Rng;
use crate::sometimes::Mark;
use crate::word::Span;

impl World {
    /// Permanently destroys a member's disk. Its machine continues with an empty one.
    pub(super) fn lose_disk(&mut self, id: NodeId, down: Span) {
        if self.can_be_lost(id) {
            self.env.witness.sometimes.hit(Mark::DiskLost);
            self.wipe_member(id);
            self.env.after(down.0, Event::Start(id));
        }
    }

    /// Gives a member an empty disk. An initial member often starts as it did the first time, and
    /// otherwise as a joiner.
    pub(super) fn wipe_member(&mut self, id: NodeId) {
        let initial = self.env.scenario.bootstrap();
        // If all initial voters are empty, they rightly take the cluster for a new one.
        let prevents_bootstrap = |&other: &NodeId| other != id && !self.awaits_bootstrap(other);
        let may_bootstrap = initial.contains(id) && initial.voters.iter().any(prevents_bootstrap);
        let stream = format!("wipe {id} at {}", self.env.now_us);
        if may_bootstrap && Rng::stream(self.env.scenario.seed, &stream).chance(600) {
            self.on_host(id, Host::wipe_initial_member);
        } else {
            self.on_host(id, Host::wipe);
        }
    }

    /// Reverts a node's disk to its backup, and restarts it.
    pub(super) fn revert(&mut self, id: NodeId, kind: Revert, down: Span) {
        let is_safe = self.can_be_reverted(id) && (kind == Revert::Copy || self.is_redundant(id));
        if is_safe && self.can_be_doubted(&BTreeSet::from([id])) {
            self.on_host(id, |host, env| host.revert(env, kind));
            self.env.after(down.0, Event::Start(id));
        }
    }

    /// Stops these nodes, and restarts them on up-to-date copies of their directories.
    pub(super) fn move_directories(&mut self, ids: &BTreeSet<NodeId>, down: Span) {
        if !self.can_be_doubted(ids) {
            return;
        }
        for &id in ids {
            if self.hosts.get(&id).is_some_and(|host| host.party == Party::Cluster) {
                self.env.witness.sometimes.hit(Mark::Moved);
                self.crash(id, End::Kill, down);
                self.on_host(id, |host, _| host.mark_as_copy());
            }
        }
    }

    /// Whether the cluster cannot count on a node until it has been readmitted or has caught up.
    pub(super) fn is_impaired(&self, id: NodeId) -> bool {
        self.is_lost(id) || self.is_recovering(id)
    }

    /// Like [`World::is_impaired`], but ignores whether the node awaits its readmission.
    pub(super) fn is_recovering(&self, id: NodeId) -> bool {
        let ledger = &self.env.witness.ledger;
        ledger.lacks_reverted_entries(id)
            || ledger.is_in_doubt(id)
            || self.awaits_bootstrap(id)
            || self.hosts.get(&id).is_some_and(Host::is_in_doubt)
    }

    /// Whether a node is an initial member with an empty log.
    fn awaits_bootstrap(&self, id: NodeId) -> bool {
        let disk = self.env.witness.ledger.disks.get(&id);
        disk.is_none_or(|disk| disk.last() == LogId::ZERO)
            && self.hosts.get(&id).is_some_and(Host::is_initial_member)
    }

    pub(super) fn is_lost(&self, id: NodeId) -> bool {
        let ledger = &self.env.witness.ledger;
        ledger.possible().any(|membership| ledger.is_lost(membership, id))
    }

    /// Whether the cluster recovers if a node is wiped. A replacement disk can be wiped again,
    /// except while its new membership entry is uncommitted: the ledger could not tell which disk
    /// that entry will belong to.
    pub(super) fn can_be_lost(&mut self, id: NodeId) -> bool {
        let ledger = &self.env.witness.ledger;
        let is_recognised = if self.is_lost(id) {
            ledger.possible().all(|membership| ledger.is_lost(membership, id))
        } else {
            self.is_disk_known(id)
        };
        is_recognised && self.has_quorum_without(&BTreeSet::from([id]))
    }

    /// Whether all intact voters have recorded a member's incarnation. A leader that never saw the
    /// old disk could not tell that it was replaced.
    pub(super) fn is_disk_known(&self, id: NodeId) -> bool {
        let ledger = &self.env.witness.ledger;
        let Some(incarnation) = self.hosts.get(&id).and_then(Host::disk_incarnation) else {
            return false;
        };
        let Some(member_id) = ledger.membership().member_id(id) else { return false };
        let knows_incarnation = |other: NodeId| {
            ledger.disks.get(&other).and_then(|disk| disk.peers.get(&member_id))
                == Some(&incarnation)
        };
        let mut others = self.possible_voters().into_iter().filter(|&other| other != id);
        others.all(|other| self.is_impaired(other) || knows_incarnation(other))
    }

    /// Whether the cluster recovers if these nodes are in doubt. It needs an intact quorum, or a
    /// unanimous election, in which a replaced disk cannot take part.
    fn can_be_doubted(&mut self, ids: &BTreeSet<NodeId>) -> bool {
        let has_replaced_disk = self.hosts.keys().any(|&id| self.is_lost(id));
        !has_replaced_disk || self.has_quorum_without(ids)
    }

    /// Whether a node has a backup, and every quorum since then keeps an intact node without it.
    fn can_be_reverted(&self, id: NodeId) -> bool {
        let host = self.hosts.get(&id).filter(|host| host.party == Party::Cluster);
        let Some(backup) = host.and_then(Host::last_backup) else { return false };
        let keeps_intact_node = |voters: &BTreeSet<NodeId>| {
            let impaired = voters.iter().filter(|&&voter| voter == id || self.is_impaired(voter));
            2 * impaired.count() <= voters.len()
        };
        let future = self.future_memberships();
        let past = self.env.witness.ledger.memberships_since(backup.commit);
        past.chain([&backup.membership]).chain(&future).all(|membership| {
            keeps_intact_node(&membership.voters) && keeps_intact_node(&membership.outgoing)
        })
    }

    /// Whether no promise depends on what a node has stored since its backup: the membership is the
    /// same, and all voters have the node's log, which is committed and reaches its term.
    fn is_redundant(&self, id: NodeId) -> bool {
        let ledger = &self.env.witness.ledger;
        let Some(backup) = self.hosts.get(&id).and_then(Host::last_backup) else { return false };
        let Some(disk) = ledger.disks.get(&id) else { return false };
        let last = disk.last();
        let has_log = |voter| ledger.disks.get(&voter).is_some_and(|disk| disk.holds(last));
        !self.is_impaired(id)
            && ledger.possible().all(|membership| *membership == backup.membership)
            && last.term == disk.term
            && ledger.committed(last.index).is_some_and(|committed| committed.entry.id == last)
            && self.possible_voters().into_iter().all(has_log)
    }

    fn possible_voters(&self) -> BTreeSet<NodeId> {
        let voters = |membership: &Membership| &membership.voters | &membership.outgoing;
        self.env.witness.ledger.possible().flat_map(voters).collect()
    }
}
