//! A simulated closed-loop client, with or without a session.
//!
//! It retries an operation with the same sequence number until a node responds or the client gives
//! up, and it follows leader hints. The history records the operations and their results.

use std::collections::BTreeMap;

use bytes::Bytes;
use lin_check::{History, Input, OpId, Output, Process};
use raft_core::{Membership, NodeId};
use raft_kv::{Answer, Command, Query, Reply};
use raft_replica::{Outcome, Refused, RequestKind, SessionHeader};

use crate::rng::Rng;
use crate::scenario::{Fault, Scenario};
use crate::sometimes::{Mark, Sometimes};

/// The timeout for a single attempt.
const ATTEMPT_TIMEOUT_US: u64 = 400_000;
/// The timeout for an operation, including retries.
const CALL_TIMEOUT_US: u64 = 3_000_000;
/// The maximum interval between client restarts. Each restart abandons a session.
const RESTART_INTERVAL_MAX_US: u64 = 2_000_000;
/// The maximum backoff after a rejection.
const BACKOFF_US: u64 = 20_000;
/// The backoff after a timeout once faults have stopped. Without it, clients and applications could
/// overload a slow cluster indefinitely.
pub(crate) const OVERLOAD_BACKOFF_US: u64 = 3_000_000;

/// A request to a node.
#[derive(Clone, Debug)]
pub enum Ask {
    /// A request that goes through the Raft log.
    Write(RequestKind),
    /// A linearizable read.
    Read(Bytes),
    /// An operator's request for a membership change: the target, the expected membership, and
    /// whether to force the change.
    Change(Membership, Option<Membership>, bool),
    /// An operator's request for a leadership transfer.
    Transfer(Option<NodeId>),
    /// An operator's request to upgrade to the latest format and state machine versions.
    Upgrade,
}

/// A client.
pub struct Client {
    process: Process,
    rng: Rng,
    nodes: Vec<NodeId>,
    keys: u64,
    padding: usize,
    think_us: u64,
    /// The number of operations that the client may still start during the fault phase.
    ops_remaining: u64,
    /// Whether the client uses a session.
    uses_session: bool,
    session: Option<u64>,
    /// The sequence number of the last write in the session.
    sequence: u64,
    /// Decides when the client restarts and needs a new session. Clients restart only in runs with
    /// quorum loss, so that some open sessions in the new cluster while others still use sessions
    /// from the lost one.
    restarts: Option<Rng>,
    restart_us: u64,
    target: NodeId,
    task: Task,
    /// A generation counter, incremented on every timer and response. Timers and responses tagged
    /// with an earlier value are ignored.
    pub step: u64,
    writes: u64,
    /// The last observed value of each key.
    seen: BTreeMap<String, Option<String>>,
}

enum Task {
    Idle,
    OpenSession,
    Operation(Operation),
}

struct Operation {
    op: OpId,
    key: String,
    input: Input,
    deadline_us: u64,
    /// Whether an attempt may have taken effect.
    maybe_applied: bool,
    /// The number of requests sent for this operation. A rejection resets it to 0, or to 1 if an
    /// attempt may have taken effect.
    attempts: u64,
}

/// The simulation state that a client uses.
pub struct Surroundings<'a> {
    /// The current time.
    pub now_us: u64,
    /// The history in which the client records its operations.
    pub history: &'a mut History,
    /// The coverage marks that the client has hit.
    pub sometimes: &'a mut Sometimes,
    /// The commands that may take effect, and their operations.
    pub commands: &'a mut BTreeMap<Bytes, OpId>,
    /// Whether new operations may start.
    pub open: bool,
    /// Whether faults are still being injected.
    pub faulty: bool,
}

/// A client's next action.
pub struct Move {
    /// The request to send, and its recipient.
    pub ask: Option<(NodeId, Ask)>,
    /// The delay before the client acts again.
    pub timer_us: Option<u64>,
}

impl Client {
    /// The client with this number in the scenario.
    pub fn new(scenario: &Scenario, number: u64) -> Self {
        let mut rng = Rng::stream(scenario.seed, &format!("client {number}"));
        let nodes = scenario.ids();
        Self {
            process: Process(number),
            uses_session: rng.chance(700),
            target: rng.pick(&nodes),
            rng,
            nodes,
            keys: scenario.keys,
            padding: scenario.padding,
            think_us: scenario.think_us,
            ops_remaining: scenario.client_ops,
            session: None,
            sequence: 0,
            restarts: scenario
                .has(Fault::MajorityLost)
                .then(|| Rng::stream(scenario.seed, &format!("restarts of client {number}"))),
            restart_us: 0,
            task: Task::Idle,
            step: 0,
            writes: 0,
            seen: BTreeMap::new(),
        }
    }

    /// Whether the client has nothing pending.
    pub fn is_idle(&self) -> bool {
        matches!(self.task, Task::Idle)
    }

    /// The current operation.
    pub fn operation(&self) -> Option<OpId> {
        match &self.task {
            Task::Operation(operation) => Some(operation.op),
            Task::Idle | Task::OpenSession => None,
        }
    }

    /// Starts an operation, or retries the current one, when the timer fires.
    pub fn on_timer(&mut self, context: &mut Surroundings<'_>) -> Move {
        self.step += 1;
        match &mut self.task {
            Task::Idle if context.faulty && self.ops_remaining == 0 => self.go_idle(),
            Task::Idle if context.open => self.start_operation(context),
            Task::Idle => Move { ask: None, timer_us: None },
            Task::OpenSession if !context.open => self.go_idle(),
            Task::OpenSession => {
                self.target = self.rng.pick(&self.nodes);
                self.send_request()
            }
            Task::Operation(operation) => {
                // A node that has not responded may have executed the operation.
                if operation.attempts > 0 {
                    operation.maybe_applied = true;
                }
                let is_retryable = operation.input == Input::Get || self.session.is_some();
                if operation.deadline_us <= context.now_us
                    || (operation.maybe_applied && !is_retryable)
                {
                    let next = self.give_up(context);
                    if context.faulty {
                        return next;
                    }
                    // The liveness checks rely on this client, and its node may be down
                    // permanently.
                    self.target = self.rng.pick(&self.nodes);
                    return self.wait(OVERLOAD_BACKOFF_US);
                }
                if operation.attempts > 0 {
                    context.sometimes.hit(Mark::Retried);
                    self.target = self.rng.pick(&self.nodes);
                }
                self.send_request()
            }
        }
    }

    /// Handles the response to the last request.
    pub fn on_answer(&mut self, context: &mut Surroundings<'_>, outcome: Outcome) -> Move {
        self.step += 1;
        match (&mut self.task, outcome) {
            (Task::OpenSession, Outcome::SessionOpened { session, .. }) => {
                self.session = Some(session);
                self.sequence = 0;
                self.go_idle()
            }
            (Task::Operation(_), Outcome::Applied { id, result, duplicate }) => {
                if duplicate {
                    context.sometimes.hit(Mark::DuplicateSuppressed);
                }
                self.on_applied(context, id.index.0, &result)
            }
            (Task::Operation(_), Outcome::Read { applied, result }) => {
                self.on_read(context, applied.0, &result)
            }
            (Task::Operation(operation), Outcome::Refused(rejection)) => {
                match rejection {
                    Refused::OutcomeUnknown => operation.maybe_applied = true,
                    Refused::SessionUnknown | Refused::SessionStale => {
                        context.sometimes.hit(Mark::SessionExpired);
                        self.session = None;
                        return self.give_up(context);
                    }
                    Refused::NotLeader { leader } => self.redirect(leader),
                    Refused::Overloaded | Refused::DiskFull | Refused::Transferring { .. } => (),
                    rejection @ (Refused::Membership(_) | Refused::Transfer(_)) => {
                        panic!("invalid response to a command: {rejection:?}")
                    }
                    Refused::Invalid(text) => panic!("a valid request was rejected: {text}"),
                }
                // This attempt received a response, which `maybe_applied` already reflects.
                if let Task::Operation(operation) = &mut self.task {
                    operation.attempts = u64::from(operation.maybe_applied);
                }
                self.wait(BACKOFF_US)
            }
            (Task::OpenSession, Outcome::Refused(Refused::NotLeader { leader })) => {
                self.redirect(leader);
                self.wait(BACKOFF_US)
            }
            (Task::OpenSession, _) => self.wait(BACKOFF_US),
            (Task::Idle, outcome) => panic!("unexpected response: {outcome:?}"),
            (Task::Operation(_), outcome) => panic!("invalid response to a command: {outcome:?}"),
        }
    }

    fn redirect(&mut self, leader: Option<NodeId>) {
        self.target = leader.unwrap_or_else(|| self.rng.pick(&self.nodes));
    }

    fn start_operation(&mut self, context: &mut Surroundings<'_>) -> Move {
        if let Some(rng) = &mut self.restarts
            && self.restart_us <= context.now_us
        {
            self.session = None;
            self.restart_us = context.now_us + rng.between(0, RESTART_INTERVAL_MAX_US);
        }
        if self.uses_session && self.session.is_none() {
            self.task = Task::OpenSession;
            return self.send_request();
        }
        self.ops_remaining = self.ops_remaining.saturating_sub(1);
        let key = format!("k{}", self.rng.between(1, self.keys));
        let input = self.draw_input(&key);
        if input != Input::Get {
            self.sequence += 1;
        }
        let op = context.history.invoke(self.process, &*key, input.clone(), context.now_us * 1_000);
        if let Some(command) = command(&key, &input) {
            context.commands.insert(command.encode(), op);
        }
        let deadline_us = context.now_us + CALL_TIMEOUT_US;
        let operation =
            Operation { op, key, input, deadline_us, maybe_applied: false, attempts: 0 };
        self.task = Task::Operation(operation);
        self.send_request()
    }

    fn draw_input(&mut self, key: &str) -> Input {
        let length = self.rng.below(self.padding + 1);
        let mut value = || {
            self.writes += 1;
            format!("{}-{}{:.<length$}", self.process.0, self.writes, "")
        };
        match self.rng.between(0, 9) {
            0..=3 => Input::Get,
            4..=6 => Input::put(value()),
            _ => {
                let expected = self.seen.get(key).cloned().flatten();
                Input::Cas { expected, value: Some(value()) }
            }
        }
    }

    /// Sends the request for the current task.
    fn send_request(&mut self) -> Move {
        let ask = match &mut self.task {
            Task::Idle => return self.go_idle(),
            Task::OpenSession => Ask::Write(RequestKind::OpenSession),
            Task::Operation(operation) => {
                operation.attempts += 1;
                match command(&operation.key, &operation.input) {
                    None => Ask::Read(Query::Get { key: bytes(&operation.key) }.encode()),
                    Some(command) => {
                        let session = self.session.map(|id| SessionHeader {
                            id,
                            sequence: self.sequence,
                            first_outstanding: self.sequence,
                        });
                        Ask::Write(RequestKind::Command { session, command: command.encode() })
                    }
                }
            }
        };
        Move { ask: Some((self.target, ask)), timer_us: Some(ATTEMPT_TIMEOUT_US) }
    }

    fn on_applied(&mut self, context: &mut Surroundings<'_>, index: u64, result: &Bytes) -> Move {
        let Task::Operation(operation) = std::mem::replace(&mut self.task, Task::Idle) else {
            panic!("unexpected response to a write");
        };
        let output = match Reply::decode(result).expect("the store's replies are well-formed") {
            Reply::Put { replaced } => Output::Put { replaced },
            Reply::Cas { swapped: true, .. } => Output::Swapped,
            Reply::Cas { swapped: false, actual } => {
                context.sometimes.hit(Mark::SwapRefused);
                let actual = actual.map(|value| text(&value));
                self.seen.insert(operation.key, actual.clone());
                Output::DiffersFrom(actual)
            }
            reply => panic!("invalid response to {}: {reply:?}", operation.input),
        };
        context.sometimes.hit(Mark::WriteDone);
        context.history.ok(operation.op, output, context.now_us * 1_000);
        context.history.place(operation.op, index);
        self.go_idle()
    }

    fn on_read(&mut self, context: &mut Surroundings<'_>, applied: u64, result: &Bytes) -> Move {
        let Task::Operation(operation) = std::mem::replace(&mut self.task, Task::Idle) else {
            panic!("unexpected response to a read");
        };
        let Ok(Answer::Value(value)) = Answer::decode(result) else {
            panic!("invalid response to a read: {result:?}");
        };
        let value = value.map(|value| text(&value));
        context.sometimes.hit(Mark::ReadDone);
        context.history.ok(operation.op, Output::Value(value.clone()), context.now_us * 1_000);
        context.history.place(operation.op, applied);
        self.seen.insert(operation.key, value);
        self.go_idle()
    }

    /// Abandons the operation without a response.
    fn give_up(&mut self, context: &mut Surroundings<'_>) -> Move {
        if let Task::Operation(operation) = std::mem::replace(&mut self.task, Task::Idle) {
            if operation.maybe_applied {
                context.history.unknown(operation.op);
                if operation.input != Input::Get {
                    context.sometimes.hit(Mark::OutcomeUnknown);
                }
            } else {
                context.history.fail(operation.op);
            }
        }
        self.go_idle()
    }

    fn go_idle(&mut self) -> Move {
        self.task = Task::Idle;
        self.wait(self.think_us)
    }

    fn wait(&mut self, delay_max_us: u64) -> Move {
        Move { ask: None, timer_us: Some(self.rng.between(1, delay_max_us)) }
    }
}

/// The command of an operation, or `None` for a read.
fn command(key: &str, input: &Input) -> Option<Command> {
    let key = bytes(key);
    match input {
        Input::Get | Input::Range { .. } => None,
        Input::Put { value } => Some(Command::Put { key, value: bytes(value) }),
        Input::Delete => Some(Command::Delete { key }),
        Input::Cas { expected, value } => Some(Command::Cas {
            key,
            expected: expected.as_deref().map(bytes),
            value: value.as_deref().map(bytes),
        }),
    }
}

fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

/// A value as text.
pub fn text(value: &Bytes) -> String {
    String::from_utf8_lossy(value).into_owned()
}
