//! Publishes cluster health, which benchmarks use to divide a run into phases.

use std::collections::BTreeSet;

use chaos_files::cost::Leadership;
use chaos_files::progress::{Health, HealthUpdate, SeenLeader};
use tokio::sync::watch;
use tokio::time::Instant;

use super::{Phase, Supervisor};
use crate::NodeId;
use crate::events::monotonic_us;
use crate::observe::{CatchUp, View};

/// How long ago an election may have ended that no poll has seen in progress.
const POLL_LAG_US: u64 = 500_000;

/// The published health, and the inputs that the supervisor does not otherwise track.
#[derive(Debug, Default)]
pub(super) struct HealthTracker {
    published: watch::Sender<HealthUpdate>,
    has_other_fault: bool,
    /// The nodes that were stopped by an external SIGSTOP.
    pub(super) frozen: BTreeSet<NodeId>,
    /// The links that drop messages, as sender and recipient.
    pub(super) cuts: BTreeSet<(NodeId, NodeId)>,
    /// The progress of the nodes since the last fault ended.
    catch_up: CatchUp,
    /// The members according to the last leader, if the system reports them. A user can remove a
    /// member without the supervisor.
    reported_members: Option<BTreeSet<NodeId>>,
}

impl HealthTracker {
    pub(super) fn current(&self) -> Health {
        self.published.borrow().health
    }

    pub(super) fn record(&mut self, view: &View) {
        self.catch_up.record(view);
        if let Some((leader, report)) = view.leader()
            && let Some(status) = &report.details
        {
            let peers = status.peers.iter().map(|peer| NodeId(peer.id));
            self.reported_members = Some(peers.chain([leader]).collect());
        }
    }

    pub(super) fn publish(&mut self, health: Health) {
        if health != self.current() {
            self.catch_up.restart();
            self.published.send_modify(|update| {
                update.health = health;
                update.since_us = monotonic_us();
            });
        }
    }

    /// Publishes a new leader. `vacancy_us` is the time since its predecessor was lost, if known.
    pub(super) fn publish_leader(&mut self, node: NodeId, term: u64, vacancy_us: Option<u64>) {
        let vacant_since_us = monotonic_us().saturating_sub(vacancy_us.unwrap_or(POLL_LAG_US));
        let leader = SeenLeader { node: node.0, term, vacant_since_us };
        self.published.send_modify(|update| update.leader = Some(leader));
    }
}

impl Supervisor {
    pub(crate) fn watch_health(&self) -> watch::Receiver<HealthUpdate> {
        self.health.published.subscribe()
    }

    /// Whether the faults leave a quorum. It may not have elected a leader yet.
    pub(crate) fn has_quorum(&self) -> bool {
        self.health.current() != Health::NoQuorum
    }

    /// Records whether any active fault leaves its nodes running.
    pub(crate) fn set_other_fault(&mut self, is_active: bool) {
        self.health.has_other_fault = is_active;
        self.update_health();
    }

    pub(super) fn update_health(&mut self) {
        let health = self.next_health();
        self.health.publish(health);
        let has_faults = !matches!(health, Health::Healthy | Health::CatchingUp);
        self.journal.costs.set_cluster_state(self.leadership(), has_faults);
    }

    /// Which node leads, or why none does. A single node has no quorum to lose.
    pub(crate) fn leadership(&self) -> Leadership {
        if !self.has_quorum() && self.members().len() > 1 {
            return Leadership::NoQuorum;
        }
        if !self.cluster.system().file.reports_leader() {
            return Leadership::Unknown;
        }
        // A leader that is cut off claims leadership for a while.
        let is_cut_off = |id| self.nodes.get(&id).is_some_and(|node| node.cut_off_since.is_some());
        match self.leader {
            Some((id, _)) if !self.is_leaderless() && !is_cut_off(id) => Leadership::Leader(id.0),
            _ => Leadership::Electing,
        }
    }

    /// After a fault, the cluster is healthy only once a later poll confirms it.
    fn next_health(&self) -> Health {
        let mut members = self.members();
        if let Some(reported) = &self.health.reported_members {
            members.retain(|id| reported.contains(id));
        }
        let is_down = |id: &NodeId| {
            self.is_down(*id) || self.is_paused(*id) || self.health.frozen.contains(id)
        };
        let up: Vec<NodeId> = members.iter().copied().filter(|id| !is_down(id)).collect();
        // A member that the user has added runs without the supervisor, and is assumed to be up.
        let reported = self.health.reported_members.iter().flatten().copied();
        let added: Vec<NodeId> = reported.filter(|id| !self.nodes.contains_key(id)).collect();
        if !has_quorum(&[&up[..], &added].concat(), members.len() + added.len(), &self.health.cuts)
        {
            return Health::NoQuorum;
        }
        if up.len() < members.len() {
            return Health::NodeDown;
        }
        if self.health.has_other_fault {
            return Health::OtherFault;
        }

        let now = Instant::now();
        let has_caught_up = |id: &NodeId| {
            self.poller.observer.is_serving(*id, now, self.health.catch_up.is_keeping_up(*id, now))
        };
        let are_up = members.iter().all(|id| matches!(self.nodes[id].phase, Phase::Up));
        let is_healthy = match self.health.current() {
            Health::Healthy => are_up,
            Health::CatchingUp => {
                are_up && self.election.is_none() && members.iter().all(has_caught_up)
            }
            Health::NodeDown | Health::NoQuorum | Health::OtherFault | Health::Other(_) => false,
        };
        if is_healthy { Health::Healthy } else { Health::CatchingUp }
    }
}

/// Whether one of the nodes that are `up` can exchange messages with a majority of `members` nodes.
fn has_quorum(up: &[NodeId], members: usize, cuts: &BTreeSet<(NodeId, NodeId)>) -> bool {
    let is_linked = |from, to| !cuts.contains(&(from, to)) && !cuts.contains(&(to, from));
    let reached = |from: NodeId| up.iter().filter(|to| is_linked(from, **to)).count();
    up.iter().any(|id| members < 2 * reached(*id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_quorum_must_be_up_and_connected() {
        let has = |up: &[u64], members, cuts: &[(u64, u64)]| {
            let up: Vec<NodeId> = up.iter().copied().map(NodeId).collect();
            let cuts = cuts.iter().map(|(from, to)| (NodeId(*from), NodeId(*to))).collect();
            has_quorum(&up, members, &cuts)
        };
        assert!(has(&[1, 2], 3, &[]));
        assert!(!has(&[1], 3, &[]));
        assert!(!has(&[], 1, &[]));
        assert!(has(&[1, 2, 3], 3, &[(1, 2), (1, 3)]), "n1 is cut off");
        assert!(has(&[1, 2, 3], 3, &[(1, 3)]), "n2 bridges the others");
        assert!(!has(&[1, 2], 3, &[(2, 1)]), "a one-way cut, with n3 down");
        assert!(!has(&[1, 2, 3, 4], 4, &[(1, 3), (1, 4), (2, 3), (2, 4)]), "equal halves");
    }
}
