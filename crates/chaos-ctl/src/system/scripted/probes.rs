//! Health probes through a system file's client script. Each node has two client processes: one
//! polls the status and the other sends a write, about ten times a second. A write that is waiting
//! for a leader therefore cannot hide the election.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chaos_files::progress::is_rest;
use chaos_protocol::{Answer, Client, ClientError, Request};
use futures_util::future::BoxFuture;
use parking_lot::{Mutex, MutexGuard};
use raft_config::ClusterSpec;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::probe_state::ProbeState;
use crate::NodeId;
use crate::events::monotonic_us;
use crate::exit::Failure;
use crate::system::{Operation, System, client_log};

/// The interval between probes of a node.
const INTERVAL: Duration = Duration::from_millis(100);

/// The status polling interval while a fault is waiting for an election.
const FAST_INTERVAL: Duration = Duration::from_millis(5);

/// Creates clients that speak the client protocol. Tests substitute clients without a process.
pub(crate) trait Connector: Debug + Send + Sync {
    /// A new client for each node.
    fn clients(&self) -> BTreeMap<NodeId, Box<dyn NodeClient>>;
}

/// The client of one node.
pub(crate) trait NodeClient: Send {
    /// See [`Client::ask`].
    fn ask<'a>(&'a mut self, request: &'a Request) -> BoxFuture<'a, Result<Answer, ClientError>>;
}

impl NodeClient for Client {
    fn ask<'a>(&'a mut self, request: &'a Request) -> BoxFuture<'a, Result<Answer, ClientError>> {
        Box::pin(self.ask(request))
    }
}

/// Runs the client script of a system file.
#[derive(Debug)]
pub(super) struct ClientScripts {
    commands: BTreeMap<u64, String>,
    log: PathBuf,
    startup_timeout: Duration,
}

impl ClientScripts {
    pub(super) fn new(system: &System, config: &ClusterSpec) -> Result<Self, Failure> {
        // A client that never responds must be reported before the cluster's startup times out.
        let startup_timeout = system.file.timeout.saturating_sub(Duration::from_secs(1));
        Ok(Self { commands: system.client_commands()?, log: client_log(config), startup_timeout })
    }
}

impl Connector for ClientScripts {
    fn clients(&self) -> BTreeMap<NodeId, Box<dyn NodeClient>> {
        let client =
            |command| Box::new(Client::new(command, Some(&self.log), self.startup_timeout)) as _;
        self.commands.iter().map(|(id, command)| (NodeId(*id), client(command))).collect()
    }
}

/// The probes of all nodes. Dropping them terminates the client processes.
#[derive(Debug)]
pub(crate) struct Probes {
    pub(super) connector: Box<dyn Connector>,
    shared: Arc<SharedProbes>,
    _tasks: JoinSet<()>,
}

#[derive(Debug)]
struct SharedProbes {
    state: Mutex<ProbeState>,
    phase: watch::Sender<ProbePhase>,
    polls_fast: AtomicBool,
    /// The first client error, until the supervisor takes it.
    error: Mutex<Option<ClientError>>,
}

/// What the probes send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProbePhase {
    /// Nothing, because the nodes have not been started.
    Waiting,
    StatusAndWrites,
    /// Status requests and writes, except that writes pause during the workload's idle periods.
    WithIdlePeriods,
    /// No writes, so that the nodes quiesce.
    StatusOnly,
    /// Nothing. The client processes exit.
    Ended,
}

impl ProbePhase {
    fn writes_now(self) -> bool {
        match self {
            Self::StatusAndWrites => true,
            Self::WithIdlePeriods => !is_rest(monotonic_us()),
            Self::Waiting | Self::StatusOnly | Self::Ended => false,
        }
    }
}

impl Probes {
    /// Prepares the probes.
    pub(crate) fn new(system: &System, connector: impl Connector + 'static) -> Self {
        let writers = connector.clients();
        let has_status = system.supports(Operation::Status);
        let state = ProbeState::new(writers.keys().copied(), has_status, Instant::now());
        let shared = Arc::new(SharedProbes {
            state: Mutex::new(state.with_timeout(system.file.timeout)),
            phase: watch::Sender::new(ProbePhase::Waiting),
            polls_fast: AtomicBool::new(false),
            error: Mutex::default(),
        });
        let write =
            if system.supports(Operation::Append) { Operation::Append } else { Operation::Put };
        let pollers = connector.clients().into_iter().filter(|_| has_status);
        let pollers = pollers.map(|client| (client, Operation::Status));
        let mut tasks = JoinSet::new();
        for ((id, client), operation) in
            writers.into_iter().map(|client| (client, write)).chain(pollers)
        {
            tasks.spawn(NodeProbe { id, client, operation, shared: Arc::clone(&shared) }.run());
        }
        Self { connector: Box::new(connector), shared, _tasks: tasks }
    }

    pub(super) fn enter(&self, phase: ProbePhase) {
        self.shared.phase.send_replace(phase);
    }

    /// Enables or disables fast status polling.
    pub(super) fn set_fast_polling(&self, polls_fast: bool) {
        self.shared.polls_fast.store(polls_fast, Ordering::Relaxed);
    }

    pub(super) fn state(&self) -> MutexGuard<'_, ProbeState> {
        self.shared.state.lock()
    }

    /// Reports a client's protocol violation, if any, and clears it.
    pub(super) fn take_error(&self) -> Option<Failure> {
        self.shared.error.lock().take().map(client_failure)
    }
}

pub(super) fn client_failure(error: ClientError) -> Failure {
    Failure::usage(error.error).maybe_hint(error.hint)
}

/// The task that probes one node.
struct NodeProbe {
    id: NodeId,
    client: Box<dyn NodeClient>,
    /// `status`, `put` or `append`.
    operation: Operation,
    shared: Arc<SharedProbes>,
}

impl NodeProbe {
    async fn run(mut self) {
        let mut phase = self.shared.phase.subscribe();
        let error = tokio::select! {
            _ = phase.wait_for(|phase| *phase == ProbePhase::Ended) => return,
            Err(error) = self.probe_forever() => error,
        };
        self.shared.error.lock().get_or_insert(error);
        // One error is enough, and the other clients would repeat it.
        self.shared.phase.send_replace(ProbePhase::Ended);
    }

    async fn probe_forever(&mut self) -> Result<(), ClientError> {
        for number in 1_u64.. {
            let started = Instant::now();
            let phase = *self.shared.phase.borrow();
            let value = format!("probe-{}-{number}", self.id);
            let mut interval = INTERVAL;
            if self.operation == Operation::Status && phase != ProbePhase::Waiting {
                let response = self.client.ask(&Request::Status).await?;
                self.shared.state.lock().record_status(self.id, started, response);
                if self.shared.polls_fast.load(Ordering::Relaxed) {
                    interval = FAST_INTERVAL;
                }
            } else if phase.writes_now() {
                let write = match self.operation {
                    Operation::Append => Request::Append { value },
                    _ => Request::Put { key: "probe".to_owned(), value },
                };
                let response = self.client.ask(&write).await?;
                self.shared.state.lock().record_write(self.id, started, response);
            }
            sleep_until(started + interval).await;
        }
        Ok(())
    }
}
