//! Limits the leader to what the smallest voter's disk can hold.
//!
//! Only the leader enforces the quota, and its snapshots also go to the others. Each follower
//! therefore reports its disk's size, and repeats that while the log grows, in case it was lost.

use std::collections::BTreeMap;

use raft_core::{Extension, ExtensionBody, Index, Instant, NodeId, Term};

use super::Driver;
use crate::{DiskBudget, StateMachine};

#[derive(Debug, Default)]
pub(super) struct DiskSizes {
    /// Empty unless this node is the leader.
    followers: BTreeMap<NodeId, DiskBudget>,
    /// This node's last report.
    reported: Option<Report>,
}

#[derive(Clone, Copy, Debug)]
struct Report {
    at: Instant,
    term: Term,
    last: Index,
    disk: DiskBudget,
}

impl<S: StateMachine> Driver<S> {
    pub(super) fn on_disk_size(&mut self, extension: &Extension, bytes: u64) {
        if self.replica.node().accepts_extension(extension) {
            self.disk_sizes.followers.insert(extension.from, DiskBudget(bytes));
            self.limit_to_disk();
        }
    }

    /// The smallest disk among this node's and, on a leader, those of the voters.
    pub(super) fn smallest_disk(&self) -> DiskBudget {
        let membership = self.replica.node().membership();
        let voters = self.disk_sizes.followers.iter().filter(|(id, _)| membership.is_voter(**id));
        voters.fold(self.memory_limits.disk, |smallest, (_, disk)| smallest.min(*disk))
    }

    /// Passes the limits that depend on the disks to the replica and the pacer.
    pub(super) fn limit_to_disk(&mut self) {
        let limits = self.memory_limits;
        let disk = self.smallest_disk();
        self.replica.set_disk_budget(disk);
        self.replica.set_quota(limits.quota.min(disk.quota()));
        self.pacer.set_budget(limits.replica.min(disk.log_bytes_max()));
    }

    /// Follows changes of leadership and membership. On a follower, returns its report if that is
    /// due.
    pub(super) fn exchange_disk_sizes(&mut self, now: Instant) -> Option<Extension> {
        if !self.disk_sizes.followers.is_empty() {
            if !self.replica.is_leader() {
                self.disk_sizes.followers.clear();
            }
            self.limit_to_disk();
        }
        let node = self.replica.node();
        let disk = self.memory_limits.disk;
        let leader =
            node.leader().filter(|&id| id != node.id() && disk != DiskBudget::UNLIMITED)?;
        let report = Report { at: now, term: node.term(), last: node.last().index, disk };
        let is_due = self.disk_sizes.reported.is_none_or(|before| {
            let has_news = (before.last, before.disk) != (report.last, disk);
            before.term != report.term
                || (has_news && node.config().election_timeout <= now.since(before.at))
        });
        is_due.then(|| {
            self.disk_sizes.reported = Some(report);
            node.extension(leader, ExtensionBody::DiskSize(disk.0))
        })
    }
}
