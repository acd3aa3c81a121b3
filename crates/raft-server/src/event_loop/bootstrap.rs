//! Decides which nodes the first election, or any other unanimous one, waits for.
//!
//! An absent node may hold the cluster's data, so such an election waits for all nodes in the
//! cluster file. There are two exceptions: an operator's override, and a cluster on one machine,
//! whose nodes are commonly started by hand and share their disk. Neither excuses a voter after the
//! first election.
//!
//! etcd's flags need not list the current members. The learners in the log, and the nodes that dial
//! this one as it starts, then take the file's place.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_core::NodeId;
use raft_replica::StateMachine;
use tokio::time::sleep;

use super::EventLoop;
use crate::transport::Reachability;
use crate::transport::empty_port::REDIAL_WINDOW;

/// The longest that a caller's handshakes may take. The liveness probe allows three times as much.
const HANDSHAKES_MAX: Duration = Duration::from_secs(10);

/// The nodes that a unanimous election waits for.
#[derive(Debug, Default)]
pub(super) struct Electorate {
    /// The nodes in the cluster file. `None` with etcd's flags.
    listed: Option<BTreeSet<NodeId>>,
    /// The nodes that have dialled this one, until it has a leader.
    callers: BTreeSet<NodeId>,
    /// Whether nodes that refuse connections are excused.
    excuses_stopped: bool,
    pub(super) excused_by_operator: BTreeSet<NodeId>,
    /// The sets that the replica has.
    excused: BTreeSet<NodeId>,
    consulted: BTreeSet<NodeId>,
}

impl<S: StateMachine> EventLoop<S> {
    /// Sets the nodes in the cluster file, and whether an election may proceed without those that
    /// are not running.
    pub(crate) fn with_electorate(
        mut self,
        listed: Option<BTreeSet<NodeId>>,
        excuses_stopped: bool,
    ) -> Self {
        self.electorate = Electorate { listed, excuses_stopped, ..Electorate::default() };
        self.update_electorate();
        self
    }

    /// Lets every running member dial a node that may have been restored to before it joined.
    pub(super) async fn listen_for_callers(&mut self) {
        let node = self.driver.replica().node();
        if self.electorate.listed.is_none() && node.is_in_doubt() && !node.is_bootstrapping() {
            // The handshakes take several round trips, and an election timeout is at least three.
            let handshakes = (2 * node.config().election_timeout).min(HANDSHAKES_MAX);
            sleep(REDIAL_WINDOW + handshakes).await;
            self.electorate.callers = self.outputs.address_book.watch().borrow().ids().collect();
            self.update_electorate();
        }
    }

    /// Tells a replica without a leader which nodes are consulted and excused now.
    pub(super) fn update_electorate(&mut self) {
        let node = self.driver.replica().node();
        let electorate = &mut self.electorate;
        if node.leader().is_some() {
            electorate.callers.clear();
            return;
        }
        let is_bootstrapping = node.is_bootstrapping();
        let is_excused = |id: &NodeId| {
            let is_stopped = self.outputs.peers.reachability(*id) == Reachability::Refused;
            (is_bootstrapping && electorate.excused_by_operator.contains(id))
                || (is_stopped && electorate.excuses_stopped)
        };
        let membership = node.membership();
        // The initial members are those in the file, unless an operator has chosen fewer.
        let listed = electorate.listed.as_ref().filter(|_| !is_bootstrapping);
        let listed = listed.unwrap_or(&membership.learners).union(&electorate.callers);
        let consulted: BTreeSet<_> = listed.copied().filter(|id| !is_excused(id)).collect();
        let excused: BTreeSet<_> = membership.voters.iter().copied().filter(is_excused).collect();
        if consulted != electorate.consulted {
            electorate.consulted.clone_from(&consulted);
            self.driver.consult(consulted);
        }
        if is_bootstrapping && excused != electorate.excused {
            electorate.excused.clone_from(&excused);
            self.driver.excuse(excused);
        }
    }

    /// Logs the nodes that keep this node from winning an election.
    pub(super) fn log_unreachable_nodes(&mut self) {
        let node = self.driver.replica().node();
        if node.leader().is_some() || !node.is_own_member() {
            return;
        }
        let voters = &node.membership().voters;
        let is_unreachable = |id: &NodeId| {
            *id != self.me && self.outputs.peers.reachability(*id) != Reachability::Connected
        };
        let unreachable: Vec<_> = voters.iter().copied().filter(is_unreachable).collect();
        let mut awaited = unreachable.clone();
        awaited.extend(node.consulted_non_voters().filter(is_unreachable));
        let are_excused = awaited.iter().all(|id| self.electorate.excused.contains(id));
        let could_bootstrap = node.is_bootstrapping() && are_excused;
        if node.is_in_doubt() && !could_bootstrap {
            self.reporter.log_awaited_nodes(awaited, node.is_bootstrapping());
        } else {
            self.reporter.log_unreachable(voters.len(), unreachable);
        }
    }
}
