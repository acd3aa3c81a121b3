//! The cluster under test. It executes an operation and returns the result.

pub(crate) mod calibration;
pub(crate) mod clean;
pub(crate) mod cpu;
pub(crate) mod etcd;
mod other_processes;
pub(crate) mod plan;
pub(crate) mod scripts;
pub(crate) mod unmeasured;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use chaos_files::load_report::Cluster;
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, try_join_all};
use raft_api::pb;
use raft_kv::{Answer, Command, Query, Reply};
use raft_sdk::internal::NodeStatus;
use raft_sdk::{
    Applied, Client, ClientError, Consistency, Counters, FaultCause, Found, LeaderInfo, ReadFrom,
    Receipt,
};
use tokio_util::sync::CancellationToken;

use self::etcd::Etcd;
use self::scripts::Scripts;
use crate::load::operation::{OpError, OpResult, Operation};
use crate::measure::outages::LeaderTerm;

/// Settings for gets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reads {
    /// The read consistency.
    pub consistency: Consistency,
    /// The nodes that receive the gets.
    pub from: ReadFrom,
}

/// The response to a successful operation.
#[derive(Clone, Debug)]
pub(crate) struct OpResponse {
    pub(crate) outcome: OpResult,
    pub(crate) leader_term: Option<LeaderTerm>,
    pub(crate) attempts: u32,
    /// The log index of the operation.
    pub(crate) index: Option<u64>,
    /// The responding node, if the response identifies it.
    pub(crate) node: Option<u64>,
}

/// The cluster under test.
#[derive(Clone, Debug)]
pub(crate) enum Target {
    /// A `raft-server` cluster.
    Raft(Raft),
    /// An etcd cluster, for comparison.
    Etcd(Etcd),
    /// Any system, driven through external client programs (`--client`).
    Scripts(Arc<Scripts>),
}

/// A `raft-server` cluster.
#[derive(Clone, Debug)]
pub(crate) struct Raft {
    /// One per connection. Each has its own session, and discovers the leader independently.
    clients: Vec<Client>,
    pub(crate) reads: Reads,
}

/// Number of connections opened concurrently before a run.
const CONNECT_CONCURRENCY: usize = 32;

impl Target {
    /// The client programs, unless the run uses a built-in client.
    pub(crate) fn scripts(&self) -> Option<&Scripts> {
        if let Self::Scripts(scripts) = self { Some(scripts) } else { None }
    }

    /// Creates a target for the same cluster with other settings for gets.
    pub(crate) fn with_reads(&self, reads: Reads) -> Self {
        match self {
            Self::Raft(raft) => Self::Raft(Raft { clients: raft.clients.clone(), reads }),
            Self::Etcd(etcd) => Self::Etcd(etcd.with_reads(reads)),
            Self::Scripts(scripts) => Self::Scripts(Arc::clone(scripts)),
        }
    }

    /// Runs an operation until it completes, it times out, or `cancelled` resolves. `client`
    /// selects the connection or the client process.
    pub(crate) async fn execute(
        &self,
        client: usize,
        operation: &Operation,
        timeout: Duration,
        cancelled: impl Future<Output = ()>,
    ) -> Result<OpResponse, OpError> {
        // Boxing keeps each worker's future small, so that the workers fit in the CPU cache.
        let response = match self {
            Self::Raft(raft) => return raft.execute(client, operation, timeout, cancelled).await,
            Self::Etcd(etcd) => {
                let call = etcd.execute(client, operation, timeout);
                Box::pin(run_until_cancelled(cancelled, call)).await
            }
            Self::Scripts(scripts) => {
                let call = scripts.execute(client, operation, timeout);
                Box::pin(run_until_cancelled(cancelled, call)).await
            }
        };
        response.unwrap_or_else(|| {
            let is_read = operation.kind().is_read();
            let to_error = if is_read { OpError::Failed } else { OpError::Unknown };
            Err(to_error("the run ended before a response arrived".to_owned()))
        })
    }

    /// Like [`Self::execute`], for the requests outside the workload.
    pub(crate) fn request<'a>(
        &'a self,
        client: usize,
        operation: &'a Operation,
        timeout: Duration,
        stop: &'a CancellationToken,
    ) -> BoxFuture<'a, Result<OpResponse, OpError>> {
        // The workers pass the same type, so `execute` is compiled only once.
        Box::pin(
            async move { self.execute(client, operation, timeout, pin!(stop.cancelled())).await },
        )
    }

    /// Measures the round-trip time with a request that the leader serves locally.
    pub(crate) async fn round_trip(&self) -> Result<(), String> {
        match self {
            Self::Raft(raft) => raft.round_trip().await,
            Self::Etcd(etcd) => etcd.round_trip().await,
            Self::Scripts(_) => Err("client programs do not support empty requests".to_owned()),
        }
    }

    /// Numbers of retries and failed attempts so far.
    pub(crate) fn counters(&self) -> Counters {
        match self {
            Self::Raft(raft) => raft.counters(),
            Self::Etcd(etcd) => etcd.counters(),
            Self::Scripts(_) => Counters::default(),
        }
    }

    /// Whether the requests go to the leader itself, as far as the client knows.
    pub(crate) fn reaches_leader(&self) -> bool {
        match self {
            Self::Etcd(etcd) => etcd.reaches_leader(),
            Self::Raft(_) | Self::Scripts(_) => true,
        }
    }

    /// Number of connections to each node. 0 with client programs, which open their own.
    pub(crate) fn connections(&self) -> usize {
        match self {
            Self::Raft(raft) => raft.clients.len(),
            Self::Etcd(etcd) => etcd.connections(),
            Self::Scripts(_) => 0,
        }
    }
}

impl Raft {
    /// `first` must have a single connection to each node.
    pub(crate) fn new(first: Client, connections: usize, reads: Reads) -> Self {
        first.set_needs_store(true);
        let others: Vec<Client> = (1..connections).map(|_| first.separate()).collect();
        Self { clients: [vec![first], others].concat(), reads }
    }

    /// The client for all requests outside the workload.
    pub(crate) fn client(&self) -> &Client {
        &self.clients[0]
    }

    /// Discovers the cluster and its leader, and opens the connections. `timeout` is a per-client
    /// timeout.
    pub(crate) async fn ready(&self, timeout: Duration) -> Result<Cluster, ClientError> {
        let leader = connect(self.client(), timeout).await?;
        for batch in self.clients[1..].chunks(CONNECT_CONCURRENCY) {
            try_join_all(batch.iter().map(|client| connect(client, timeout))).await?;
        }
        Ok(describe_cluster(&self.status_all().await, &leader))
    }

    /// Queries every node. The workload reuses the connections that this opens.
    fn status_all(&self) -> BoxFuture<'_, Vec<NodeStatus>> {
        Box::pin(self.client().status_all())
    }

    /// The sum of the counters of all clients.
    fn counters(&self) -> Counters {
        let mut sum = Counters::default();
        let mut faults = BTreeMap::new();
        for counters in self.clients.iter().map(Client::counters) {
            sum.retries += counters.retries;
            sum.duplicates += counters.duplicates;
            for (kind, count) in counters.faults {
                *faults.entry(kind).or_default() += count;
            }
        }
        sum.faults = faults.into_iter().collect();
        sum
    }

    async fn round_trip(&self) -> Result<(), String> {
        let response = self.client().ping_leader().await.ok_or("no leader is known")?;
        response.map_err(|fault| fault.to_string())
    }

    async fn execute(
        &self,
        client: usize,
        operation: &Operation,
        timeout: Duration,
        cancelled: impl Future<Output = ()>,
    ) -> Result<OpResponse, OpError> {
        let client = &self.clients[client % self.clients.len()];
        let command = match operation.clone() {
            Operation::Get { key } => {
                return Box::pin(self.get(client, Query::Get { key }, timeout, cancelled)).await;
            }
            Operation::Put { key, value } => Command::Put { key, value },
            Operation::Delete { key } => Command::Delete { key },
            Operation::Cas { key, expected, value } => {
                Command::Cas { key, expected, value: Some(value) }
            }
            Operation::Append { key, data } => Command::Append { key, data },
            Operation::Propose { data } => Command::Propose { data },
        };
        let response = client.propose_until(command.encode(), timeout, cancelled).await;
        let Applied { result, receipt, .. } = response.map_err(|error| op_error(&error))?;
        let outcome = match Reply::decode(&result) {
            Ok(Reply::Invalid(reason)) => {
                return Err(OpError::Rejected(format!("the store rejected the write: {reason}")));
            }
            Ok(Reply::Cas { swapped: true, .. }) => OpResult::Swapped,
            Ok(Reply::Cas { swapped: false, actual }) => OpResult::Mismatch(actual),
            Ok(_) => OpResult::Written,
            Err(reason) => return Err(OpError::Unknown(invalid_response(&reason))),
        };
        Ok(to_response(outcome, &receipt))
    }

    async fn get(
        &self,
        client: &Client,
        query: Query,
        timeout: Duration,
        cancelled: impl Future<Output = ()>,
    ) -> Result<OpResponse, OpError> {
        let Reads { consistency, from } = self.reads;
        let call = client.query_from(query.encode(), consistency, from, timeout);
        let Some(found) = run_until_cancelled(cancelled, call).await else {
            return Err(OpError::Failed("the run ended before a response arrived".to_owned()));
        };
        let Found { value, receipt, .. } = found.map_err(|error| op_error(&error))?;
        match Answer::decode(&value) {
            Ok(Answer::Value(value)) => Ok(to_response(OpResult::Value(value), &receipt)),
            Ok(Answer::Pairs { .. }) => Err(OpError::Failed(invalid_response(&"pairs"))),
            Err(reason) => Err(OpError::Failed(invalid_response(&reason))),
        }
    }
}

/// Returns the result of `work`, or `None` if `cancelled` completes first. If `cancelled` is
/// already complete, `work` is never polled.
async fn run_until_cancelled<T>(
    cancelled: impl Future<Output = ()>,
    work: impl Future<Output = T>,
) -> Option<T> {
    let mut cancelled = pin!(cancelled);
    if cancelled.as_mut().now_or_never().is_some() {
        return None;
    }
    tokio::select! {
        biased;
        response = work => Some(response),
        () = cancelled => None,
    }
}

fn to_response(outcome: OpResult, receipt: &Receipt) -> OpResponse {
    let Receipt { leader, term, attempts, index, .. } = *receipt;
    // A node that serves a local read may not know the leader.
    let leader_term = (leader != 0).then_some(LeaderTerm { leader, term });
    OpResponse { outcome, leader_term, attempts, index: Some(index), node: Some(receipt.node) }
}

fn op_error(error: &ClientError) -> OpError {
    match error {
        ClientError::Failed(failed)
            if failed.kind.is_refusal() && failed.reasons.have_cause(FaultCause::Denied) =>
        {
            OpError::Denied(error.to_string())
        }
        ClientError::Failed(failed) if failed.kind.is_refusal() => {
            OpError::Rejected(error.to_string())
        }
        ClientError::Failed(_) => OpError::Failed(error.to_string()),
        _ => OpError::Unknown(error.to_string()),
    }
}

fn invalid_response(reason: &dyn Display) -> String {
    format!("invalid response from the store: {reason}")
}

/// Opens a client's session, and its connection to the leader.
fn connect(client: &Client, timeout: Duration) -> BoxFuture<'_, Result<LeaderInfo, ClientError>> {
    Box::pin(client.ready(timeout))
}

fn describe_cluster(nodes: &[NodeStatus], leader: &LeaderInfo) -> Cluster {
    let reports: Vec<&pb::StatusResponse> =
        nodes.iter().filter_map(|node| node.status.as_ref().ok()).collect();
    Cluster {
        name: reports.first().map_or_default(|report| report.cluster.clone()),
        nodes: nodes.len(),
        up: reports.len(),
        leader: leader.node,
        term: leader.term,
        debug_build: reports.iter().any(|report| report.debug_build),
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use super::*;

    /// Otherwise a client program would receive a request whose response nobody awaits.
    #[tokio::test]
    async fn abandoned_work_does_not_begin() {
        assert_eq!(run_until_cancelled(ready(()), ready("begun")).await, None);
    }
}
