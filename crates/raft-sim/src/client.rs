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
const RESTART_US: u64 = 2_000_000;
/// The maximum backoff after a rejection.
const BACKOFF_US: u64 = 20_000;
/// The backoff after a timeout once faults have stopped. Without it, clients and applications could
/// overload a slow cluster indefinitely.
pub(crate) const OVERLOAD_US: u64 = 3_000_000;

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
    ops_left: u64,
    /// Whether the client uses a session.
    wants_session: bool,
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
    /// The current step. Timers and responses from earlier steps are ignored.
    pub step: u64,
    writes: u64,
    /// The last observed value of each key.
    seen: BTreeMap<String, Option<String>>,
}

enum Task {
    Nothing,
    Open,
    Operation(Operation),
}

struct Operation {
    op: OpId,
    key: String,
    input: Input,
    deadline_us: u64,
    /// Whether an attempt may have taken effect.
    may_have_effect: bool,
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
            wants_session: rng.chance(700),
            target: rng.pick(&nodes),
            rng,
            nodes,
            keys: scenario.keys,
            padding: scenario.padding,
            think_us: scenario.think_us,
            ops_left: scenario.client_ops,
            session: None,
            sequence: 0,
            restarts: scenario
                .has(Fault::MajorityLost)
                .then(|| Rng::stream(scenario.seed, &format!("restarts of client {number}"))),
            restart_us: 0,
            task: Task::Nothing,
            step: 0,
            writes: 0,
            seen: BTreeMap::new(),
        }
    }

    /// Whether the client has nothing pending.
    pub fn is_idle(&self) -> bool {
        matches!(self.task, Task::Nothing)
    }

    /// The current operation.
    pub fn operation(&self) -> Option<OpId> {
        match &self.task {
            Task::Operation(operation) => Some(operation.op),
            Task::Nothing | Task::Open => None,
        }
    }

    /// Starts an operation, or retries the current one, when the timer fires.
    pub fn on_timer(&mut self, around: &mut Surroundings<'_>) -> Move {
        self.step += 1;
        match &mut self.task {
            Task::Nothing if around.faulty && self.ops_left == 0 => self.rest(),
            Task::Nothing if around.open => self.begin(around),
            Task::Nothing => Move { ask: None, timer_us: None },
            Task::Open if !around.open => self.rest(),
            Task::Open => {
                self.target = self.rng.pick(&self.nodes);
                self.ask()
            }
            Task::Operation(operation) => {
                // A node that has not responded may have executed the operation.
                if operation.attempts > 0 {
                    operation.may_have_effect = true;
                }
                let repeatable = operation.input == Input::Get || self.session.is_some();
                if operation.deadline_us <= around.now_us
                    || (operation.may_have_effect && !repeatable)
                {
                    let rest = self.give_up(around);
                    return if around.faulty { rest } else { self.wait(OVERLOAD_US) };
                }
                if operation.attempts > 0 {
                    around.sometimes.hit(Mark::Retried);
                    self.target = self.rng.pick(&self.nodes);
                }
                self.ask()
            }
        }
    }

    /// Handles the response to the last request.
    pub fn on_answer(&mut self, around: &mut Surroundings<'_>, outcome: Outcome) -> Move {
        self.step += 1;
        match (&mut self.task, outcome) {
            (Task::Open, Outcome::SessionOpened { session, .. }) => {
                self.session = Some(session);
                self.sequence = 0;
                self.rest()
            }
            (Task::Operation(_), Outcome::Applied { id, result, duplicate }) => {
                if duplicate {
                    around.sometimes.hit(Mark::DuplicateSuppressed);
                }
                self.applied(around, id.index.0, &result)
            }
            (Task::Operation(_), Outcome::Read { applied, result }) => {
                self.read(around, applied.0, &result)
            }
            (Task::Operation(operation), Outcome::Refused(refused)) => {
                match refused {
                    Refused::OutcomeUnknown => operation.may_have_effect = true,
                    Refused::SessionUnknown | Refused::SessionStale => {
                        around.sometimes.hit(Mark::SessionExpired);
                        self.session = None;
                        return self.give_up(around);
                    }
                    Refused::NotLeader { leader } => self.redirect(leader),
                    Refused::Overloaded | Refused::DiskFull | Refused::Transferring { .. } => (),
                    refused @ (Refused::Membership(_) | Refused::Transfer(_)) => {
                        panic!("invalid response to a command: {refused:?}")
                    }
                    Refused::Invalid(text) => panic!("a valid request was rejected: {text}"),
                }
                // This attempt received a response, which `may_have_effect` already reflects.
                if let Task::Operation(operation) = &mut self.task {
                    operation.attempts = u64::from(operation.may_have_effect);
                }
                self.wait(BACKOFF_US)
            }
            (Task::Open, Outcome::Refused(Refused::NotLeader { leader })) => {
                self.redirect(leader);
                self.wait(BACKOFF_US)
            }
            (Task::Open, _) => self.wait(BACKOFF_US),
            (Task::Nothing, outcome) => panic!("unexpected response: {outcome:?}"),
            (Task::Operation(_), outcome) => panic!("invalid response to a command: {outcome:?}"),
        }
    }

    fn redirect(&mut self, leader: Option<NodeId>) {
        self.target = leader.unwrap_or_else(|| self.rng.pick(&self.nodes));
    }

    fn begin(&mut self, around: &mut Surroundings<'_>) -> Move {
        if let Some(rng) = &mut self.restarts
            && self.restart_us <= around.now_us
        {
            self.session = None;
            self.restart_us = around.now_us + rng.between(0, RESTART_US);
        }
        if self.wants_session && self.session.is_none() {
            self.task = Task::Open;
            return self.ask();
        }
        self.ops_left = self.ops_left.saturating_sub(1);
        let key = format!("k{}", self.rng.between(1, self.keys));
        let input = self.draw_input(&key);
        if input != Input::Get {
            self.sequence += 1;
        }
        let op = around.history.invoke(self.process, &*key, input.clone(), around.now_us * 1_000);
        if let Some(command) = command(&key, &input) {
            around.commands.insert(command.encode(), op);
        }
        let deadline_us = around.now_us + CALL_TIMEOUT_US;
        let operation =
            Operation { op, key, input, deadline_us, may_have_effect: false, attempts: 0 };
        self.task = Task::Operation(operation);
        self.ask()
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
    fn ask(&mut self) -> Move {
        let ask = match &mut self.task {
            Task::Nothing => return self.rest(),
            Task::Open => Ask::Write(RequestKind::OpenSession),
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

    fn applied(&mut self, around: &mut Surroundings<'_>, index: u64, result: &Bytes) -> Move {
        let Task::Operation(operation) = std::mem::replace(&mut self.task, Task::Nothing) else {
            panic!("unexpected response to a write");
        };
        let output = match Reply::decode(result).expect("the store's replies are well-formed") {
            Reply::Put { replaced } => Output::Put { replaced },
            Reply::Cas { swapped: true, .. } => Output::Swapped,
            Reply::Cas { swapped: false, actual } => {
                around.sometimes.hit(Mark::SwapRefused);
                let actual = actual.map(|value| text(&value));
                self.seen.insert(operation.key, actual.clone());
                Output::DiffersFrom(actual)
            }
            reply => panic!("invalid response to {}: {reply:?}", operation.input),
        };
        around.sometimes.hit(Mark::WriteDone);
        around.history.ok(operation.op, output, around.now_us * 1_000);
        around.history.place(operation.op, index);
        self.rest()
    }

    fn read(&mut self, around: &mut Surroundings<'_>, applied: u64, result: &Bytes) -> Move {
        let Task::Operation(operation) = std::mem::replace(&mut self.task, Task::Nothing) else {
            panic!("unexpected response to a read");
        };
        let Ok(Answer::Value(value)) = Answer::decode(result) else {
            panic!("invalid response to a read: {result:?}");
        };
        let value = value.map(|value| text(&value));
        around.sometimes.hit(Mark::ReadDone);
        around.history.ok(operation.op, Output::Value(value.clone()), around.now_us * 1_000);
        around.history.place(operation.op, applied);
        self.seen.insert(operation.key, value);
        self.rest()
    }

    /// Abandons the operation without a response.
    fn give_up(&mut self, around: &mut Surroundings<'_>) -> Move {
        if let Task::Operation(operation) = std::mem::replace(&mut self.task, Task::Nothing) {
            if operation.may_have_effect {
                around.history.unknown(operation.op);
                if operation.input != Input::Get {
                    around.sometimes.hit(Mark::OutcomeUnknown);
                }
            } else {
                around.history.fail(operation.op);
            }
        }
        self.rest()
    }

    fn rest(&mut self) -> Move {
        self.task = Task::Nothing;
        self.wait(self.think_us)
    }

    fn wait(&mut self, most_us: u64) -> Move {
        Move { ask: None, timer_us: Some(self.rng.between(1, most_us)) }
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
