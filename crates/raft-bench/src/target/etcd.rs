//! Runs the same load against etcd, for comparison: with the same workers, connections and gRPC
//! implementation.
//!
//! etcd has no sessions. So a write without an answer must not be repeated, and its outcome is
//! unknown. The client repeats three kinds of requests at the next endpoint: all reads, writes that
//! it could not send, and writes that etcd refused before it processed them. Requests go to the
//! leader if it is known, because followers would only forward them. Reads can be sent to other
//! nodes on request.
//!
//! The log index of an operation in the history is a revision of etcd's store: the revision that a
//! write has created, or that a read has seen.

mod errors;
mod requests;

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use parking_lot::{Mutex, MutexGuard};
use raft_api::etcd as wire;
use raft_rpc::KeepAlive;
use raft_rpc::client::Channel;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::codegen::http::uri::PathAndQuery;

use self::errors::{EtcdError, error, is_about_the_request};
use self::requests::ask;
use crate::load::operation::{OpError, OpResult, Operation};
use crate::measure::outages::LeaderTerm;
use crate::target::{Answered, Reads};
use chaos_files::load_report::Cluster;
use raft_sdk::Counters;
use raft_sdk::internal::Tally;
use raft_sdk::internal::fault_of;
use raft_sdk::internal::{Greeting, MESSAGE_BYTES_MAX, channel};
use raft_sdk::{
    ClientError, Consistency, Failed, FailedKind, Fault, FaultKind, Options, ReadFrom, Reasons,
};
use wire::maintenance_client::MaintenanceClient;

/// Pause between a failed attempt and the next attempt.
const PAUSE: Duration = Duration::from_millis(10);

/// Interval between two searches for a cluster that is not available yet.
const LOOK: Duration = Duration::from_millis(100);

/// The client sends no pings. etcd follows gRPC's keepalive rules: it closes a connection after a
/// few pings that come more often than every five seconds, or that come while no request is in
/// flight. So the client notices a lost node only when the node does not answer a request.
const NO_PINGS: KeepAlive = KeepAlive { interval: Duration::MAX, patience: Duration::MAX };

/// An etcd cluster.
#[derive(Debug)]
pub(crate) struct Etcd {
    nodes: Vec<Node>,
    /// Position of the node that receives the requests.
    current: AtomicUsize,
    /// A counter that distributes the reads over the nodes, if they are not sent to the leader.
    reader: AtomicUsize,
    /// The latest known term, and the position of its leader in `nodes`, if it is there.
    leader_term: Mutex<(u64, Option<usize>)>,
    options: Options,
    reads: Reads,
    tally: Tally,
}

#[derive(Debug)]
struct Node {
    addr: String,
    /// The protocol of the last server at this address.
    greeting: Arc<Greeting>,
    slots: Vec<Mutex<Option<EtcdConnection>>>,
}

#[derive(Clone, Debug)]
struct EtcdConnection {
    channel: Channel,
    /// Time of the last answer over this connection.
    heard: Instant,
}

impl Etcd {
    pub(crate) fn new(options: Options, reads: Reads) -> Self {
        let node = |addr: &String| Node {
            addr: addr.clone(),
            greeting: Arc::default(),
            slots: (0..options.connections.max(1)).map(|_| Mutex::new(None)).collect(),
        };
        Self {
            nodes: options.endpoints.iter().map(node).collect(),
            current: AtomicUsize::new(0),
            reader: AtomicUsize::new(0),
            leader_term: Mutex::new((0, None)),
            options,
            reads,
            tally: Tally::default(),
        }
    }

    /// Creates a client for the same cluster with other settings for reads.
    pub(crate) fn reading(&self, reads: Reads) -> Self {
        let other = Self::new(self.options.clone(), reads);
        other.current.store(self.current.load(Ordering::Relaxed), Ordering::Relaxed);
        *other.leader_term.lock() = *self.leader_term.lock();
        other
    }

    pub(crate) fn counters(&self) -> Counters {
        self.tally.read()
    }

    pub(crate) fn connections(&self) -> usize {
        self.options.connections
    }

    /// Finds the leader, and opens all connections that the load needs.
    pub(crate) async fn ready(&self, within: Duration) -> Result<Cluster, ClientError> {
        let ends = Instant::now() + within;
        loop {
            let (cluster, reasons) = self.look(ends).await;
            if let Some(cluster) = cluster {
                self.connect().await;
                return Ok(cluster);
            }
            if ends <= Instant::now() {
                let answered = reasons.iter().any(|(_, fault)| fault.kind.is_answer());
                let kind = if answered { FailedKind::NoLeader } else { FailedKind::NoCluster };
                return Err(ClientError::Failed(Failed { kind, after: within, reasons }));
            }
            sleep(LOOK).await;
        }
    }

    /// Opens the connections that the load needs. If a connection cannot be opened, the first
    /// request that needs it tries again.
    async fn connect(&self) {
        let current = self.current.load(Ordering::Relaxed);
        let all = self.reads.from != ReadFrom::Leader;
        for (position, node) in self.nodes.iter().enumerate() {
            let slots = if all || position == current { node.slots.len() } else { 0 };
            for slot in 0..slots {
                drop(node.connection_at(slot, self.options.connect_timeout).await);
            }
        }
    }

    /// Asks every node for its status. Finds a cluster if any node knows a leader.
    async fn look(&self, ends: Instant) -> (Option<Cluster>, Reasons) {
        let mut reasons = Reasons::default();
        let mut members = Vec::new();
        let mut found: Option<(String, u64, u64)> = None;
        // All nodes are asked in parallel, so that a silent node does not use up the time of the
        // other nodes.
        let within = ends.min(Instant::now() + self.options.attempt_timeout);
        let answers = join_all(self.nodes.iter().map(|node| self.status(node, within))).await;
        for ((position, node), answer) in self.nodes.iter().enumerate().zip(answers) {
            match answer {
                Ok(status) => {
                    let id = status.header.as_ref().map_or(0, |header| header.member_id);
                    members.push((id, position));
                    if status.leader == 0 {
                        let fault = Fault::new(FaultKind::NotLeader, "it knows no leader");
                        reasons.add(&node.addr.as_str().into(), fault);
                    } else {
                        found = Some((status.version, status.leader, status.raft_term));
                    }
                }
                Err(fault) => reasons.add(&node.addr.as_str().into(), fault),
            }
        }
        let Some((version, leader, term)) = found else { return (None, reasons) };
        let led_by = members.iter().find(|(id, _)| *id == leader).map(|(_, position)| *position);
        *self.leader_term.lock() = (term, led_by);
        self.current
            .store(led_by.or(members.first().map(|it| it.1)).unwrap_or(0), Ordering::Relaxed);
        let cluster = Cluster {
            name: format!("etcd {version}"),
            nodes: self.nodes.len(),
            up: members.len(),
            leader: led_by.map_or(0, number),
            term,
            debug_build: false,
        };
        (Some(cluster), reasons)
    }

    async fn status(&self, node: &Node, ends: Instant) -> Result<wire::StatusResponse, Fault> {
        let silent = |_elapsed| Fault::new(FaultKind::TimedOut, "");
        let connected = timeout_at(ends, node.connection(0, self.options.connect_timeout)).await;
        let (slot, channel) = connected.map_err(silent)??;
        let mut api = MaintenanceClient::new(channel);
        let answer = timeout_at(ends, api.status(wire::StatusRequest {})).await;
        let answer = answer.map_err(|elapsed| {
            node.discard(slot);
            silent(elapsed)
        })?;
        answer.map(tonic::Response::into_inner).map_err(|status| {
            node.discard(slot);
            let fault = fault_of(&status);
            let strangeness =
                node.greeting.fault().map(Fault::from).filter(|_| !fault.kind.is_answer());
            strangeness.unwrap_or(fault)
        })
    }

    /// Sends a request that the node answers without asking other nodes. This measures the
    /// round-trip time.
    pub(crate) async fn round_trip(&self) -> Result<(), String> {
        let node = &self.nodes[self.current.load(Ordering::Relaxed)];
        let ends = Instant::now() + self.options.attempt_timeout;
        self.status(node, ends).await.map(drop).map_err(|fault| fault.to_string())
    }

    /// Runs an operation, with several attempts if necessary, until `within` is over.
    pub(crate) async fn execute(
        &self,
        client: usize,
        operation: &Operation,
        within: Duration,
    ) -> Result<Answered, OpError> {
        let ends = Instant::now() + within;
        let is_read = operation.kind().is_read();
        let mut reader = if is_read { self.reader() } else { None };
        let mut attempts = 0;
        loop {
            let position = reader.unwrap_or_else(|| self.current.load(Ordering::Relaxed));
            let node = &self.nodes[position];
            attempts += 1;
            if attempts > 1 {
                self.tally.retry();
            }
            let attempt_ends = ends.min(Instant::now() + self.options.attempt_timeout);
            let EtcdError { fault, doubt } =
                match self.attempt(node, client, operation, attempt_ends).await {
                    Ok((outcome, header)) => {
                        let index = header.as_ref().and_then(|it| it.revision.try_into().ok());
                        let leader_term = self.follow(header).await;
                        let node = Some(number(position));
                        return Ok(Answered { outcome, leader_term, attempts, index, node });
                    }
                    Err(error) => error,
                };
            self.tally.fault(fault.kind);
            let said = format!("{}: {fault}", node.addr);
            if is_about_the_request(fault.kind) {
                return Err(OpError::Refused(said));
            }
            // The first failed request moves all later requests to the next node.
            let next = (position + 1) % self.nodes.len();
            let order = Ordering::Relaxed;
            match &mut reader {
                Some(reader) => *reader = next,
                None => drop(self.current.compare_exchange(position, next, order, order)),
            }
            if doubt && !is_read {
                return Err(OpError::Unknown(format!("the write may or may not be done ({said})")));
            }
            // If a write starts too late, its outcome can only be unknown.
            if ends <= Instant::now() + 2 * PAUSE {
                return Err(OpError::Failed(format!(
                    "no node served the request in time ({said})"
                )));
            }
            sleep(PAUSE).await;
        }
    }

    /// Deletes a key. A repeated deletion does no harm, so the client tries until the time limit.
    pub(crate) async fn delete(&self, key: Bytes) -> Result<(), String> {
        const PATH: PathAndQuery = PathAndQuery::from_static("/etcdserverpb.KV/DeleteRange");
        let request = wire::DeleteRangeRequest { key, ..Default::default() };
        let ends = Instant::now() + self.options.operation_timeout;
        loop {
            let position = self.current.load(Ordering::Relaxed);
            let node = &self.nodes[position];
            let attempt = async {
                let (_, channel) = node.connection(0, self.options.connect_timeout).await?;
                let answer = channel.unary(PATH, &request, MESSAGE_BYTES_MAX).await;
                answer
                    .map(|wire::DeleteRangeResponse { .. }| ())
                    .map_err(|status| error(&status).fault)
            };
            let fault =
                match timeout_at(Instant::now() + self.options.attempt_timeout, attempt).await {
                    Ok(Ok(())) => return Ok(()),
                    Ok(Err(fault)) => fault,
                    Err(_elapsed) => Fault::new(FaultKind::TimedOut, ""),
                };
            if is_about_the_request(fault.kind) || ends <= Instant::now() {
                return Err(format!("{}: {fault}", node.addr));
            }
            node.discard(0);
            self.current.store((position + 1) % self.nodes.len(), Ordering::Relaxed);
            sleep(PAUSE).await;
        }
    }

    /// The node for the next read. `None` if reads go to the leader.
    fn reader(&self) -> Option<usize> {
        let turn = self.reader.fetch_add(1, Ordering::Relaxed) % self.nodes.len();
        let (_, leader) = *self.leader_term.lock();
        match self.reads.from {
            ReadFrom::Leader => None,
            ReadFrom::Followers if leader == Some(turn) => Some((turn + 1) % self.nodes.len()),
            ReadFrom::Followers | ReadFrom::Any => Some(turn),
        }
    }

    async fn attempt(
        &self,
        node: &Node,
        client: usize,
        operation: &Operation,
        ends: Instant,
    ) -> Result<(OpResult, Option<wire::ResponseHeader>), EtcdError> {
        let silent = |doubt| EtcdError { fault: Fault::new(FaultKind::TimedOut, ""), doubt };
        let connecting = node.connection(client, self.options.connect_timeout);
        let connected = timeout_at(ends, connecting).await;
        let connected = connected.map_err(|_elapsed| silent(false))?;
        let (slot, channel) = connected.map_err(|fault| EtcdError { fault, doubt: false })?;
        let serializable = self.reads.consistency == Consistency::Stale;
        let asked = Instant::now();
        match timeout_at(ends, ask(&channel, operation.clone(), serializable)).await {
            Ok(Ok(answer)) => {
                node.heard(slot);
                Ok(answer)
            }
            Ok(Err(status)) => {
                let error = error(&status);
                if error.fault.kind.is_answer() {
                    node.heard(slot);
                } else {
                    node.discard(slot);
                }
                Err(error)
            }
            Err(_elapsed) => {
                node.discard_silent(slot, asked);
                Err(silent(true))
            }
        }
    }

    /// Updates the known leader if an answer contains a later term.
    async fn follow(&self, header: Option<wire::ResponseHeader>) -> Option<LeaderTerm> {
        let term = header?.raft_term;
        let (known, leader) = *self.leader_term.lock();
        if term <= known {
            // Another worker may still be looking for the leader of this term.
            return Some(LeaderTerm { leader: leader.map_or(0, number), term });
        }
        *self.leader_term.lock() = (term, None);
        let ends = Instant::now() + self.options.attempt_timeout;
        let (cluster, _) = self.look(ends).await;
        let cluster = cluster.filter(|cluster| cluster.leader != 0)?;
        Some(LeaderTerm { leader: cluster.leader, term: cluster.term })
    }
}

/// The number of a node. Nodes are numbered from 1, in the order of the endpoints.
fn number(position: usize) -> u64 {
    position as u64 + 1
}

impl Node {
    /// The connection of this client.
    async fn connection(&self, client: usize, within: Duration) -> Result<(usize, Channel), Fault> {
        let slot = client % self.slots.len();
        Ok((slot, self.connection_at(slot, within).await?))
    }

    async fn connection_at(&self, slot: usize, within: Duration) -> Result<Channel, Fault> {
        if let Some(connection) = &*self.lock(slot) {
            return Ok(connection.channel.clone());
        }
        let channel = channel(&self.addr, within, &self.greeting, None, NO_PINGS).await?;
        let made = EtcdConnection { channel, heard: Instant::now() };
        Ok(self.lock(slot).get_or_insert(made).channel.clone())
    }

    /// Records that an answer came over this connection.
    fn heard(&self, slot: usize) {
        if let Some(connection) = &mut *self.lock(slot) {
            connection.heard = Instant::now();
        }
    }

    fn discard(&self, slot: usize) {
        *self.lock(slot) = None;
    }

    /// Handles a request that was sent at `asked` and got no answer. If no other answer has come
    /// over the connection since then, the node may be gone, and the next request opens a new
    /// connection. Requests in flight keep the old connection.
    fn discard_silent(&self, slot: usize, asked: Instant) {
        let mut connection = self.lock(slot);
        if connection.as_ref().is_some_and(|connection| connection.heard <= asked) {
            *connection = None;
        }
    }

    fn lock(&self, slot: usize) -> MutexGuard<'_, Option<EtcdConnection>> {
        self.slots[slot].lock()
    }
}
