//! Limits the leader to what the voters' disks can hold.
//!
//! Only the leader enforces the quota, and its snapshots also go to the others. Each follower
//! therefore reports its disk space, and repeats that while the log grows, in case it was lost.
//!
//! The data must fit on the smallest disk, because nothing else could be deleted there. Other files
//! count only if no quorum has more space: a minority that they fill must not block the cluster.

use std::collections::BTreeMap;

use raft_core::{Extension, ExtensionBody, Index, Instant, NodeId, Term};

use super::Driver;
use crate::{DiskBudget, DiskShare, StateMachine};

#[derive(Debug, Default)]
pub(super) struct DiskSizes {
    /// Empty unless this node is the leader.
    followers: BTreeMap<NodeId, DiskShare>,
    /// The space that limits the quota.
    pub(super) cluster: DiskBudget,
    /// When to look for changes of the membership, and for failed followers.
    review_at: Instant,
    /// This node's last report.
    reported: Option<Report>,
}

#[derive(Clone, Copy, Debug)]
struct Report {
    at: Instant,
    term: Term,
    last: Index,
    disk: DiskShare,
}

impl<S: StateMachine> Driver<S> {
    pub(super) fn on_disk_space(&mut self, extension: &Extension, disk: DiskShare) {
        if self.replica.node().accepts_extension(extension) {
            self.disk_sizes.followers.insert(extension.from, disk);
            self.limit_to_disk();
        }
    }

    /// This node's disk and, on a leader, those of the other voters.
    fn disks(&self) -> impl Iterator<Item = (NodeId, DiskShare)> + Clone {
        let node = self.replica.node();
        let followers = self.disk_sizes.followers.iter().map(|(&id, &disk)| (id, disk));
        let voters = followers.filter(|&(id, _)| node.membership().is_voter(id));
        voters.chain([(node.id(), self.memory_limits.disk)])
    }

    /// The most space that a quorum of live voters has available, if enough have reported it.
    fn available_to_quorum(&self) -> Option<DiskBudget> {
        let node = self.replica.node();
        let live = self.disks().filter(|&(id, _)| id == node.id() || node.is_alive(id));
        let has = |id, space| live.clone().any(|(of, disk)| of == id && space <= disk.available);
        let spaces = live.clone().map(|(_, disk)| disk.available);
        spaces.filter(|&space| node.is_quorum(|id| has(id, space))).max()
    }

    /// Passes the limits that depend on the disks to the replica and the pacer.
    pub(super) fn limit_to_disk(&mut self) {
        let limits = self.memory_limits;
        let sizes = self.disks().map(|(_, disk)| disk.size);
        let cluster = sizes.chain(self.available_to_quorum()).min().unwrap_or_default();
        let own = cluster.min(limits.disk.available);
        self.disk_sizes.cluster = cluster;
        self.replica.set_quota(limits.quota.min(cluster.quota()));
        self.replica.set_disk_budget(own);
        self.pacer.set_budget(limits.replica.min(own.log_bytes_max()));
    }

    /// Follows changes of leadership and membership. On a follower, returns its report if that is
    /// due.
    pub(super) fn exchange_disk_sizes(&mut self, now: Instant) -> Option<Extension> {
        if self.disk_sizes.review_at <= now {
            self.disk_sizes.review_at = now.after(self.replica.node().config().heartbeat);
            if !self.replica.is_leader() {
                self.disk_sizes.followers.clear();
            }
            self.limit_to_disk();
        }
        let node = self.replica.node();
        let disk = self.memory_limits.disk;
        let leader = node.leader().filter(|&id| id != node.id() && disk != DiskShare::UNLIMITED)?;
        let report = Report { at: now, term: node.term(), last: node.last().index, disk };
        let is_due = self.disk_sizes.reported.is_none_or(|before| {
            let has_news = (before.last, before.disk) != (report.last, disk);
            before.term != report.term
                || (has_news && node.config().election_timeout <= now.since(before.at))
        });
        is_due.then(|| {
            self.disk_sizes.reported = Some(report);
            let body = ExtensionBody::DiskSpace { size: disk.size.0, available: disk.available.0 };
            node.extension(leader, body)
        })
    }
}
