//! Reports the node's state to health checks and monitoring.

use std::collections::BTreeSet;
use std::time::Duration;

use raft_core::{Body, DropReason, Event, Index, Instant, Message, NodeId};
use raft_replica::{Consistency, StateMachine, Status};
use tokio::sync::oneshot;

use super::EventLoop;
use super::inspections::StoreGauges;
use super::requests::send_reply;
use crate::handle::{NodeView, Operation, QueuedRequest, ReplyChannel, ReplyMessage};
use crate::transport::{PeerLink, Reachability};

/// A health check's request to the event loop.
pub(crate) enum HealthQuery {
    /// Requests the node's state.
    State(oneshot::Sender<NodeHealth>),
    /// An empty linearizable read. It bypasses the client request queue.
    Read(oneshot::Sender<ReplyMessage>),
}

/// The state of the node, as reported by the event loop.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a reason not to be ready")]
pub(crate) struct NodeHealth {
    /// Whether the node is shutting down.
    pub(crate) stopping: bool,
    /// Whether the node belongs to the cluster.
    pub(crate) is_member: bool,
    /// Whether the node is excluded from quorums: it has lost data, or it disagrees with its leader
    /// about a member's incarnation.
    pub(crate) is_excluded_from_majority: bool,
    /// Whether the node is meant to vote, and its promotion is not committed yet.
    pub(crate) awaits_promotion: bool,
    /// Whether the node is connected to a leader, and has followed it long enough to know the end
    /// of the log.
    pub(crate) has_leader: bool,
    /// The highest index that is known to be committed, on this node or on the leader, or that this
    /// node is about to commit as a new leader.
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

/// Tracks whether the node has followed its leader for long enough to know its commit index.
#[derive(Debug, Default)]
pub(super) struct LeaderCommit {
    /// The number of heartbeats from the current leader since the last incarnation mismatch.
    heartbeats: u32,
    /// Whether this node and the current leader have had an incarnation mismatch, which makes them
    /// ignore each other. While it persists, every heartbeat reports it again.
    was_ignored: bool,
}

/// After this many heartbeats, a new leader has found out which entries this node is missing, and
/// has started sending them.
const HEARTBEATS_MIN: u32 = 4;

impl LeaderCommit {
    pub(super) fn on_message(&mut self, message: &Message) {
        if matches!(message.body, Body::Heartbeat(_)) {
            self.heartbeats = self.heartbeats.saturating_add(1);
        }
    }

    /// Resets the heartbeat count, because a new leader must first probe this node's log.
    pub(super) fn on_new_leader(&mut self) {
        self.heartbeats = 0;
        self.was_ignored = false;
    }

    /// Records whether an event shows that this node and its leader are ignoring each other.
    pub(super) fn on_event(&mut self, event: &Event, leader: Option<NodeId>) {
        if let Event::Stranger { by: peer, .. }
        | Event::Dropped { from: peer, reason: DropReason::OtherDisk { .. } } = event
            && leader == Some(*peer)
        {
            self.heartbeats = 0;
            self.was_ignored = true;
        }
    }

    fn is_ignored(&self) -> bool {
        self.was_ignored && self.heartbeats < HEARTBEATS_MIN
    }
}

impl<S: StateMachine> EventLoop<S> {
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
        let is_leader = status.leader == Some(self.me);
        let is_connected =
            |leader| self.outputs.peers.reachability(leader) == Reachability::Connected;
        let is_following = self.leader_commit.heartbeats >= HEARTBEATS_MIN
            && status.leader.is_some_and(is_connected);
        // A new leader commits its whole log with the first entry of its term.
        let node = self.driver.replica().node();
        let is_new_leader =
            is_leader && node.id_at(status.commit).is_none_or(|id| id.term < node.term());
        let commit = if is_new_leader { node.last().index } else { status.commit };
        let NodeView { is_member, has_lost_data, awaits_promotion, .. } = self.view;
        // Every leader appends an entry, so an empty state is never up to date.
        let committed_min = if status.leader.is_some() { Index(1) } else { Index(0) };
        NodeHealth {
            stopping: self.driver.is_stopping(),
            is_member,
            is_excluded_from_majority: has_lost_data
                || (is_member && self.leader_commit.is_ignored()),
            awaits_promotion,
            has_leader: is_leader || is_following,
            committed: commit.max(self.driver.known_commit()).max(committed_min),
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
