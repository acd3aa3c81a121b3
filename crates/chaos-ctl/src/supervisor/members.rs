//! Adds and removes nodes in a running cluster.

use std::collections::BTreeSet;
use std::time::Duration;

use nix::sys::signal::Signal;
use tokio::time::Instant;

use super::{MemberStatus, Node, Phase, Supervisor};
use crate::NodeId;
use crate::events::{Event, micros};
use crate::exit::Failure;
use crate::observe::{REQUEST_TIMEOUT, StatusPoller, View};
use crate::system::node_config;
use crate::system::raft::ManagementClient;
use crate::system::raft::management_client;

impl Supervisor {
    /// All supervised nodes: members, new nodes and removed nodes.
    pub(super) fn node_ids(&self) -> Vec<NodeId> {
        self.nodes.keys().copied().collect()
    }

    /// The members of the cluster.
    pub(crate) fn members(&self) -> Vec<NodeId> {
        let members = self.nodes.iter().filter(|(_, node)| node.membership == MemberStatus::Member);
        members.map(|(id, _)| *id).collect()
    }

    pub(crate) fn members_running(&self) -> usize {
        let members = self.members().into_iter();
        members.filter(|id| self.cluster.process(*id).is_running()).count()
    }

    /// The members that can take part in a quorum: those running and not paused.
    pub(crate) fn members_responsive(&self) -> Vec<NodeId> {
        let responds = |id: &NodeId| self.is_running(*id) && !self.is_paused(*id);
        self.members().into_iter().filter(responds).collect()
    }

    /// Whether the leader is gone and no new leader has been seen.
    pub(crate) fn is_leaderless(&self) -> bool {
        self.election.is_some() || self.leader.is_none()
    }

    /// Starts a new node, which waits to be added to the cluster.
    pub(crate) async fn join(&mut self, id: NodeId) -> Result<(), Failure> {
        let node = self.cluster.add(id)?;
        self.poller.add(&node)?;
        self.nodes.insert(id, Node::new(MemberStatus::Newcomer, Phase::Up));
        let pid = self.cluster.start(id).await?;
        self.journal.record(&Event::Join { node: id.0, pid });
        Ok(())
    }

    /// Records the new members of the cluster. New members have to catch up. Removed nodes are no
    /// longer expected to keep up.
    pub(crate) fn set_members(&mut self, members: &BTreeSet<NodeId>, took: Duration) {
        let before = self.members().into_iter().map(|id| id.0).collect();
        let after = members.iter().map(|id| id.0).collect();
        for (id, node) in &mut self.nodes {
            match (members.contains(id), node.membership) {
                (true, MemberStatus::Newcomer | MemberStatus::Former) => {
                    node.membership = MemberStatus::Member;
                    if matches!(node.phase, Phase::Up) {
                        node.phase = Phase::Joining {
                            since: Instant::now(),
                            target_index: None,
                            missed_from: node.applied,
                            is_reported_late: false,
                        };
                    }
                }
                (false, MemberStatus::Member) => node.membership = MemberStatus::Former,
                _ => (),
            }
        }
        self.journal.record(&Event::Change { before, after, took_us: micros(took) });
    }

    /// Polls the removed nodes.
    pub(crate) async fn poll_removed_nodes(&self) -> View {
        let former = |id| {
            self.nodes[&id].membership == MemberStatus::Former
                && self.cluster.process(id).is_running()
        };
        self.poller.poll_nodes(former, REQUEST_TIMEOUT).await
    }

    /// Permanently stops a removed node.
    pub(crate) async fn retire(&mut self, id: NodeId) -> Result<(), Failure> {
        self.kill_frozen(&[id].into()).await?;
        if self.cluster.process(id).is_running() {
            self.cluster.signal(id, Signal::SIGTERM);
            let grace = self.cluster.config().runner.stop_grace;
            match tokio::time::timeout(grace, self.cluster.wait_for_exit(id)).await {
                Ok(exit) => self.on_shutdown_exit(exit?),
                Err(_elapsed) => {
                    let text = format!("{id} did not exit within {grace:?}, and was killed");
                    self.journal.record(&Event::note(text));
                    self.cluster.signal(id, Signal::SIGKILL);
                    self.cluster.wait_for_exit(id).await?;
                }
            }
        }
        self.poller.remove(id);
        self.nodes.remove(&id);
        self.catch_up.forget(id);
        Ok(())
    }

    /// A poller for all nodes that can be used independently of the supervisor.
    pub(crate) fn poller(&self) -> StatusPoller {
        self.poller.clone()
    }

    /// The management client of a node.
    pub(crate) fn client_for(&self, id: NodeId) -> Result<ManagementClient, Failure> {
        let config = self.cluster.config();
        management_client(config, &node_config(config, id)?)
    }
}
