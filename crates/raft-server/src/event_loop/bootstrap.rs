//! Decides which voters the first election need not wait for.
//!
//! An absent voter may hold the cluster's data, so a new cluster waits for all its nodes. There are
//! two exceptions: an operator's override, and a cluster on one machine, whose nodes are commonly
//! started by hand and share their disk.

use std::collections::BTreeSet;

use raft_core::NodeId;
use raft_replica::StateMachine;

use super::EventLoop;
use crate::transport::Reachability;

/// The voters that are excused from the first election.
#[derive(Debug, Default)]
pub(super) struct Excused {
    /// Whether voters that refuse connections are excused.
    includes_stopped: bool,
    pub(super) by_operator: BTreeSet<NodeId>,
    /// The set that the replica has.
    current: BTreeSet<NodeId>,
}

impl<S: StateMachine> EventLoop<S> {
    /// Lets a majority bootstrap the cluster while the other nodes are not running.
    pub(crate) fn with_majority_bootstrap(mut self, is_allowed: bool) -> Self {
        self.excused.includes_stopped = is_allowed;
        self
    }

    /// Tells a replica that is waiting for the first election which voters are excused now.
    pub(super) fn update_excused(&mut self) {
        let node = self.driver.replica().node();
        if !node.is_bootstrapping() {
            return;
        }
        let is_excused = |id: &NodeId| {
            let is_stopped = self.outputs.peers.reachability(*id) == Reachability::Refused;
            self.excused.by_operator.contains(id) || (is_stopped && self.excused.includes_stopped)
        };
        let excused: BTreeSet<_> =
            node.membership().voters.iter().copied().filter(is_excused).collect();
        if excused != self.excused.current {
            self.excused.current.clone_from(&excused);
            self.driver.excuse(excused);
        }
    }

    /// Logs the voters that keep this node from winning an election.
    pub(super) fn log_unreachable_voters(&mut self) {
        let node = self.driver.replica().node();
        if node.leader().is_some() || !node.is_own_member() {
            return;
        }
        let voters = &node.membership().voters;
        let is_unreachable = |id: &NodeId| {
            *id != self.me && self.outputs.peers.reachability(*id) != Reachability::Connected
        };
        let unreachable: Vec<_> = voters.iter().copied().filter(is_unreachable).collect();
        let are_excused = unreachable.iter().all(|id| self.excused.current.contains(id));
        let could_bootstrap = node.is_bootstrapping() && are_excused;
        if node.is_in_doubt() && !could_bootstrap {
            self.reporter.log_awaited_voters(unreachable, node.is_bootstrapping());
        } else {
            self.reporter.log_unreachable(voters.len(), unreachable);
        }
    }
}
