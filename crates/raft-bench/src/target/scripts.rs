//! Drives any system through user-supplied client programs. There is one command per node, and one
//! process per worker.
//!
//! Requests are not retried. Responses do not include a leader, term or log index.

use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;

use bytes::Bytes;
use chaos_files::load_report::Cluster;
use chaos_protocol::{Answer, Client, ClientError, Reply, Request};
use futures_util::future::join_all;
use futures_util::stream::{self, StreamExt as _};
use lin_check::list::PROBE_PREFIX;
use raft_console::exit::{Failure, ProgramExit};
use raft_console::units::HumanDuration;
use tokio::sync::{Mutex, Notify, watch};
use tokio::time::{self, Instant, sleep};

use super::OpResponse;
use super::plan::Plan;
use crate::load::operation::{Kind, OpError, OpResult, Operation};

/// Backoff after an unsuccessful request. Without it, an outage would fill the history with more
/// unknown writes than a checker can handle.
pub(crate) const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// Number of clients that start concurrently. With more, an interpreter could miss the deadline for
/// its first response.
const START_CONCURRENCY: usize = 6;

/// Startup timeout for a spare client, which starts only when all others are busy.
const STARTUP_TIMEOUT: Duration = Duration::from_mins(1);

/// The client programs of a run.
#[derive(Debug)]
pub(crate) struct Scripts {
    /// Client `i` runs command `i % nodes`.
    clients: Vec<Mutex<Client>>,
    /// Number of clients that have started. The others are spare clients.
    running: watch::Sender<usize>,
    /// Number of clients that start before the workload.
    initial: usize,
    /// Notified when every running client is busy.
    all_busy: Notify,
    /// The readiness probe, which is the first request to each client.
    probe: Request,
    /// Number of nodes, each of which has one client command.
    pub(crate) nodes: usize,
    /// The values that the lists contained before the run, except those that `chaos-ctl` appended
    /// as probes.
    pub(crate) earlier_values: BTreeSet<String>,
    /// The first protocol violation. No request is sent after it.
    pub(crate) violation: OnceLock<ClientError>,
}

impl Scripts {
    /// Each client may take `startup_timeout` for its first response. If the plan needs no reads,
    /// the clients are probed with a write, because they may support nothing else.
    pub(crate) fn new(plan: &Plan, first_put: &Operation, startup_timeout: Duration) -> Self {
        let commands = &plan.clients;
        let log = plan.client_log.as_deref();
        let worker_commands = commands.iter().cycle().take(plan.workers().max(commands.len()));
        let probe = match (plan.shape.mix.has(Kind::Append), plan.needs_reads()) {
            (true, true) => Request::List,
            (true, false) => Request::Append { value: format!("{PROBE_PREFIX}bench") },
            (false, true) => Request::Get { key: "bench-ready".to_owned() },
            (false, false) => to_request(first_put),
        };
        let client = |command: &String| Mutex::new(Client::new(command, log, startup_timeout));
        let initial = plan.initial_workers().max(commands.len());
        Self {
            clients: worker_commands.map(client).collect(),
            running: watch::Sender::new(initial),
            initial,
            all_busy: Notify::new(),
            probe,
            nodes: commands.len(),
            earlier_values: BTreeSet::new(),
            violation: OnceLock::new(),
        }
    }

    /// Starts all but the spare clients. Waits until each has responded, at least one with `ok`.
    /// The timeout starts after the first round of responses.
    pub(crate) async fn ready(&mut self, timeout: Duration) -> Result<Cluster, Failure> {
        let request = &self.probe;
        let mut up = BTreeSet::new();
        let mut last_error = String::new();
        let mut deadline = None;
        loop {
            let is_first_round = deadline.is_none();
            let count = if is_first_round { self.running() } else { self.nodes };
            let mut responses = stream::iter(self.clients.iter_mut().take(count).enumerate())
                .map(async |(index, client)| {
                    (index, first_response(client.get_mut(), request).await)
                })
                .buffer_unordered(START_CONCURRENCY);
            while let Some((index, response)) = responses.next().await {
                match to_result(request, response.map_err(|error| usage(&error))?) {
                    Ok(reply) => {
                        up.insert(index % self.nodes);
                        let values = values(reply).into_iter();
                        self.earlier_values
                            .extend(values.filter(|value| !value.starts_with(PROBE_PREFIX)));
                    }
                    Err(error) => error.text().clone_into(&mut last_error),
                }
            }
            if !up.is_empty() {
                let name = Cluster::OF_CLIENTS.to_owned();
                return Ok(Cluster { name, nodes: self.nodes, up: up.len(), ..Cluster::default() });
            }
            if *deadline.get_or_insert(Instant::now() + timeout) <= Instant::now() {
                let error = format!(
                    "no client returned `ok` within {}: {last_error}",
                    HumanDuration(timeout)
                );
                let hint = "check that the system is running, or allow more time with --wait";
                return Err(Failure::new(ProgramExit::NotReady, error).hint(hint));
            }
            sleep(RETRY_BACKOFF).await;
        }
    }

    /// Whether the probe writes the workload's first key.
    pub(crate) fn probes_with_put(&self) -> bool {
        matches!(self.probe, Request::Put { .. })
    }

    /// Number of clients that have started.
    pub(crate) fn running(&self) -> usize {
        *self.running.borrow()
    }

    /// Whether a spare client has started.
    pub(crate) fn has_added_clients(&self) -> bool {
        self.running() > self.initial
    }

    /// Returns once this client is running. The next few spare clients start when all earlier
    /// clients are busy. They are probed before their first operation, so that latencies exclude
    /// startup time.
    pub(crate) async fn start_when_needed(&self, client: usize) {
        self.running.subscribe().wait_for(|running| client <= *running).await.ok();
        if client == self.running() {
            self.all_busy.notified().await;
            let spares = client..self.clients.len().min(client + START_CONCURRENCY);
            join_all(spares.clone().map(|spare| self.send(spare, &self.probe, STARTUP_TIMEOUT)))
                .await;
            self.running.send_replace(spares.end);
        }
    }

    /// Whether a client has violated the protocol.
    pub(crate) fn has_protocol_violation(&self) -> bool {
        self.violation.get().is_some()
    }

    /// The one-based number of the node that this client talks to.
    pub(crate) fn node_of(&self, client: usize) -> u64 {
        (client % self.nodes) as u64 + 1
    }

    /// A client for the node at this zero-based index, preferably an idle one.
    pub(crate) fn client_of(&self, position: usize) -> usize {
        self.idle_client(position).unwrap_or(position)
    }

    /// An idle client for the node at this zero-based index.
    pub(crate) fn idle_client(&self, position: usize) -> Option<usize> {
        let mut all = (position..self.running()).step_by(self.nodes);
        all.find(|client| self.clients[*client].try_lock().is_ok())
    }

    /// How many times a client has exited unexpectedly.
    pub(crate) async fn exits(&self) -> u64 {
        let mut exits = 0;
        for client in &self.clients {
            exits += client.lock().await.exits();
        }
        exits
    }

    /// Replaces the processes that are still handling a workload request.
    pub(crate) async fn abandon_requests(&self) {
        for client in &self.clients {
            client.lock().await.abandon();
        }
    }

    pub(crate) async fn send(
        &self,
        client: usize,
        request: &Request,
        timeout: Duration,
    ) -> Result<Reply, OpError> {
        if let Some(violation) = self.violation.get() {
            return Err(OpError::Failed(violation.to_string()));
        }
        let call = async { self.clients[client].lock().await.ask(request).await };
        let response = match time::timeout(timeout, call).await {
            Ok(Ok(response)) => response,
            Ok(Err(violation)) => {
                Answer::Unknown(self.violation.get_or_init(|| violation).to_string())
            }
            Err(_elapsed) => Answer::Unknown("the client did not respond in time".to_owned()),
        };
        to_result(request, response)
    }

    pub(crate) async fn execute(
        &self,
        client: usize,
        operation: &Operation,
        timeout: Duration,
    ) -> Result<OpResponse, OpError> {
        let idle = self.clients[..self.running()].iter().filter(|slot| slot.try_lock().is_ok());
        // This operation takes the last idle client.
        if idle.count() <= 1 {
            self.all_busy.notify_one();
        }
        let outcome = match self.send(client, &to_request(operation), timeout).await? {
            Reply::Value(value) => OpResult::Value(value.map(Bytes::from)),
            Reply::Swapped(true) => OpResult::Swapped,
            Reply::Swapped(false) => OpResult::Differs,
            Reply::Done | Reply::Values(_) | Reply::Status(_) => OpResult::Written,
        };
        let node = Some(self.node_of(client));
        Ok(OpResponse { outcome, leader_term: None, attempts: 1, index: None, node })
    }
}

/// Retries the request as long as the process exits without responding. [`Client::ask`] returns an
/// error after too many exits.
async fn first_response(client: &mut Client, request: &Request) -> Result<Answer, ClientError> {
    loop {
        let response = client.ask(request).await?;
        if client.has_answered() {
            return Ok(response);
        }
    }
}

fn to_request(operation: &Operation) -> Request {
    let text = |bytes: &Bytes| String::from_utf8_lossy(bytes).into_owned();
    match operation {
        Operation::Put { key, value } => Request::Put { key: text(key), value: text(value) },
        Operation::Get { key } => Request::Get { key: text(key) },
        Operation::Delete { key } => Request::Delete { key: text(key) },
        Operation::Cas { key, expected, value } => {
            let expected = text(expected.as_ref().expect("a worker swaps only a known value"));
            Request::Cas { key: text(key), expected, value: text(value) }
        }
        Operation::Append { data, .. } | Operation::Propose { data } => {
            Request::Append { value: text(data) }
        }
    }
}

/// A read has no effect, so its outcome is never unknown.
fn to_result(request: &Request, response: Answer) -> Result<Reply, OpError> {
    let message = |text: String, result: &str| {
        if text.is_empty() { format!("the client returned `{result}`") } else { text }
    };
    match response {
        Answer::Ok(reply) => Ok(reply),
        Answer::Fail(text) => Err(OpError::Failed(message(text, "fail"))),
        Answer::Unknown(text) if matches!(request, Request::Get { .. } | Request::List) => {
            Err(OpError::Failed(message(text, "unknown")))
        }
        Answer::Unknown(text) => Err(OpError::Unknown(message(text, "unknown"))),
    }
}

/// The values in a `list` response.
pub(crate) fn values(reply: Reply) -> Vec<String> {
    if let Reply::Values(values) = reply { values } else { Vec::new() }
}

pub(crate) fn usage(violation: &ClientError) -> Failure {
    Failure::usage(&violation.error).maybe_hint(violation.hint.clone())
}
