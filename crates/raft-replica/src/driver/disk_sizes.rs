//! Limits the leader to what the voters' disks can hold.
//!
//! Only the leader enforces the quota, and its snapshots also go to the others. Each follower
//! therefore reports its disk space, and repeats that periodically, in case it was lost.
//!
//! The data must fit on the smallest disk of a live voter, because nothing else could be deleted
//! there. Other files count only if no quorum has more space: a minority that they fill must not
//! block the cluster.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{Extension, ExtensionBody, Instant, NodeId, Term};

use super::Driver;
use crate::{DiskBudget, DiskShare, StateMachine};

#[derive(Debug, Default)]
pub(super) struct DiskSizes {
    /// Empty unless this node is the leader.
    followers: BTreeMap<NodeId, Report>,
    /// The space that limits the quota.
    pub(super) cluster: DiskBudget,
    /// The voter whose disk that is.
    pub(super) limiting_voter: Option<NodeId>,
    /// The learners whose promotion would lower the quota below the data.
    pub(super) too_small: BTreeSet<NodeId>,
    /// When to look for changes of the membership, and for failed followers.
    review_at: Instant,
    /// This node's last report, the term in which a leader could accept it, and its time.
    reported: Option<(Report, Option<Term>, Instant)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Report {
    pub(super) disk: DiskShare,
    /// Whether only deletions can keep the disk from filling up.
    pub(super) is_short: bool,
}

impl<S: StateMachine> Driver<S> {
    pub(super) fn on_disk_space(&mut self, extension: &Extension, report: Report) {
        if self.replica.node().accepts_extension(extension) {
            self.disk_sizes.followers.insert(extension.from, report);
            self.limit_to_disk();
        }
    }

    /// Keeps the core from promoting a learner whose disk is too small for the data.
    fn disqualify_small_disks(&mut self) {
        let learners = self.replica.node().membership().learners.iter().copied();
        let is_too_small = |id: &NodeId| {
            let report = self.disk_sizes.followers.get(id);
            report.is_some_and(|report| report.disk.size.quota() < self.replica.state_bytes())
        };
        let too_small: BTreeSet<_> = learners.filter(is_too_small).collect();
        if too_small != self.disk_sizes.too_small {
            self.disk_sizes.too_small.clone_from(&too_small);
            self.replica.disqualify(too_small);
        }
    }

    /// The voter whose disk leaves only this much space.
    fn voter_with(&self, space: DiskBudget) -> Option<NodeId> {
        let smallest = self.disks().find(|(_, disk)| disk.size == space);
        smallest.or_else(|| self.disks().find(|(_, disk)| disk.available == space)).map(|it| it.0)
    }

    /// This node's disk and, on a leader, those of the other live voters.
    fn disks(&self) -> impl Iterator<Item = (NodeId, DiskShare)> + Clone {
        let node = self.replica.node();
        let followers = self.disk_sizes.followers.iter().map(|(&id, report)| (id, report.disk));
        let voters =
            followers.filter(|&(id, _)| node.membership().is_voter(id) && self.is_live(id));
        voters.chain([(node.id(), self.memory_limits.disk)])
    }

    fn is_live(&self, id: NodeId) -> bool {
        id == self.replica.node().id() || self.replica.node().is_alive(id)
    }

    /// The most space that a quorum of live voters has available, if enough have reported it.
    fn available_to_quorum(&self) -> Option<DiskBudget> {
        let node = self.replica.node();
        let live = self.disks();
        let has = |id, space| live.clone().any(|(of, disk)| of == id && space <= disk.available);
        let spaces = live.clone().map(|(_, disk)| disk.available);
        spaces.filter(|&space| node.is_quorum(|id| has(id, space))).max()
    }

    /// Whether every quorum of live voters needs a follower that is short of space.
    fn is_quorum_short(&self) -> bool {
        let node = self.replica.node();
        let is_short = |id| self.disk_sizes.followers.get(&id).is_some_and(|it| it.is_short);
        node.is_quorum(|id| self.is_live(id))
            && !node.is_quorum(|id| self.is_live(id) && !is_short(id))
    }

    /// Passes the limits that depend on the disks to the replica and the pacer.
    pub(super) fn limit_to_disk(&mut self) {
        let limits = self.memory_limits;
        let sizes = self.disks().map(|(_, disk)| disk.size);
        let cluster = sizes.chain(self.available_to_quorum()).min().unwrap_or_default();
        let own = cluster.min(limits.disk.available);
        self.disk_sizes.cluster = cluster;
        self.disk_sizes.limiting_voter = self.voter_with(cluster);
        self.disqualify_small_disks();
        self.replica.set_quota(limits.quota.min(cluster.quota()));
        self.replica.set_quorum_short_of_space(self.is_quorum_short());
        let log = own.min(limits.disk.wal);
        self.replica.set_disk_budget(own, log);
        self.pacer.set_budget(limits.replica.min(log.log_bytes_max()));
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
        let is_short = self.replica.is_short_of_space();
        let report = Report { disk, is_short };
        // A leader ignores a new disk until it is a member. It must then learn the size at once,
        // before it promotes this node.
        let term = node.is_own_member().then(|| node.term());
        let is_current = |(last, last_term, at): (Report, Option<Term>, Instant)| {
            (last, last_term) == (report, term) && now.since(at) < node.config().election_timeout
        };
        if self.disk_sizes.reported.is_some_and(is_current) {
            return None;
        }
        self.disk_sizes.reported = Some((report, term, now));
        let DiskShare { size: DiskBudget(size), available: DiskBudget(available), .. } = disk;
        Some(node.extension(leader, ExtensionBody::DiskSpace { size, available, is_short }))
    }
}
