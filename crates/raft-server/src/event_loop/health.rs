//! Reports the node's state to health checks and monitoring.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_core::{Index, Instant, NodeId};
use raft_replica::driver::{ClientPolicy, MemberStatus, Serving};
use raft_replica::{Consistency, StateMachine, Status};
use tokio::sync::oneshot;

use super::EventLoop;
use super::inspections::StoreGauges;
use super::requests::send_reply;
use crate::handle::{Operation, QueuedRequest, ReplyChannel, ReplyMessage};
use crate::transport::PeerLink;

/// A health check's request to the event loop.
pub(crate) enum HealthQuery {
    /// Requests the node's state.
    State(oneshot::Sender<NodeHealth>),
    /// An empty linearizable read. It bypasses the client request queue.
    Read(oneshot::Sender<ReplyMessage>),
}

/// The state of the node, as reported by the event loop.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeHealth {
    pub(crate) serving: Serving,
    /// The highest index that is known to be committed, on this node or on the leader.
    pub(crate) committed: Index,
    /// How long the WAL writer has been working on its oldest job.
    pub(crate) disk_wait: Duration,
    /// Whether the node is replacing a corrupt file.
    pub(crate) is_repairing: bool,
    /// The number of pending client requests.
    pub(crate) requests_waiting: usize,
    /// See [`raft_replica::driver::Driver::contradicted_members`].
    pub(crate) contradicted: BTreeSet<NodeId>,
    /// The non-voters that this node's election waits for.
    pub(crate) consulted: BTreeSet<NodeId>,
    /// The connections to other nodes.
    pub(crate) links: Vec<PeerLink>,
    pub(crate) status: Status,
    pub(crate) store: StoreGauges,
}

impl NodeHealth {
    /// Whether the node knows a leader that accepts it as a member.
    pub(crate) fn has_leader(&self) -> bool {
        self.status.leader.is_some() && self.serving.member != MemberStatus::InDoubt
    }

    /// Whether the node counts towards a quorum.
    pub(crate) fn is_voter(&self) -> bool {
        matches!(self.serving.member, MemberStatus::AwaitsPromotion | MemberStatus::Full)
            && !self.status.is_learner
    }
}

impl<S: StateMachine> EventLoop<S> {
    /// Logs when the node starts and stops turning clients away.
    pub(super) fn log_client_policy(&self, before: Serving) {
        let serving = self.view.serving;
        let node = self.me;
        match (before.clients, serving.clients) {
            (ClientPolicy::TurnAway, ClientPolicy::TurnAway) => (),
            (_, ClientPolicy::TurnAway) => {
                let reason = serving.reason();
                tracing::warn!(%node, "turning clients away to the other nodes, because {reason}");
            }
            (ClientPolicy::TurnAway, ClientPolicy::Accept) => {
                tracing::info!(%node, "serving clients again");
            }
            _ => (),
        }
    }

    pub(super) fn on_health_query(&mut self, now: Instant, query: HealthQuery) {
        match query {
            HealthQuery::State(reply) => send_reply(reply, self.health(now)),
            HealthQuery::Read(reply) => {
                let read = Operation::Inspect(Consistency::Linearizable);
                let request = QueuedRequest::new(read, ReplyChannel::Task(reply));
                let request = self.outputs.requests.register(request, self.clock);
                self.driver.submit(now, request, &self.outputs);
            }
        }
    }

    fn health(&mut self, now: Instant) -> NodeHealth {
        let status = self.driver.status(now);
        let node = self.driver.replica().node();
        NodeHealth {
            serving: self.view.serving,
            committed: self.driver.known_commit(),
            disk_wait: self.driver.disk_wait(),
            is_repairing: self.driver.replica().is_repairing(),
            requests_waiting: self.outputs.requests.len() + self.inbox.channels.requests.len(),
            contradicted: self.driver.contradicted_members(),
            consulted: node.consulted_non_voters().filter(|_| node.is_in_doubt()).collect(),
            links: self.outputs.peers.links(),
            status,
            store: self.store_gauges(),
        }
    }
}
