//! A closed-loop application whose [`Role`] chooses the calls. It has no session, so it retries a
//! write only after a rejection.

use bytes::Bytes;
use lin_check::store::{Action, Reply, Step, Txn};
use raft_core::NodeId;
use raft_kv::auth::AuthChange;
use raft_kv::messages::{
    CompactionRequest, LeaseGrantRequest, LeaseKeepAliveRequest, PutResponse, TxnRequest,
};
use raft_kv::request::{Request, Response, Revoke, StoreError};
use raft_replica::{Outcome, Refused, RequestKind};

use super::{Hosts, NO_NODE, SharedState, is_reachable, messages};
use crate::agenda::Env;
use crate::client::{Ask, Move, OVERLOAD_BACKOFF_US};
use crate::rng::Rng;

/// The timeout for a single attempt.
const ATTEMPT_TIMEOUT_US: u64 = 400_000;
/// How long a caller keeps retrying a rejected call.
const CALL_TIMEOUT_US: u64 = 1_000_000;
/// The maximum backoff after a rejection.
const BACKOFF_US: u64 = 40_000;
/// The minimum delay after a failed call.
const FAILURE_BACKOFF_US: u64 = 100_000;

/// The operation that a call requests. The checker audits only recorded calls.
pub(super) enum Intent {
    /// A recorded transaction.
    Txn(Txn),
    /// A recorded lease grant, with the lease ID and the TTL in seconds.
    Grant(i64, u64),
    /// A recorded lease renewal.
    Renew(i64),
    /// A recorded lease revocation.
    Revoke(i64),
    /// A recorded compaction.
    Compact(i64),
    /// An unrecorded command.
    Write(Request),
    /// An unrecorded, encoded command. For an auth change, the role sees success as
    /// [`Response::Put`], and any error as [`StoreError::Malformed`].
    Command(Bytes),
    /// An unrecorded linearizable read.
    Read(TxnRequest),
}

/// The outcome of a call.
pub(super) type CallOutcome = Reply<Result<Response, StoreError>>;

/// The behaviour of an application.
pub(super) trait Role {
    /// Chooses the next call.
    fn next(&mut self, env: &Env, shared: &mut SharedState) -> Intent;

    /// Handles the outcome of that call, and returns the pause before the next call.
    fn on_complete(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        call: &Intent,
        call_outcome: &CallOutcome,
    ) -> u64;

    /// Records unfinished work that spans several calls.
    fn stop(&mut self, _env: &mut Env, _common: &mut SharedState) {}
}

pub(super) struct Caller {
    number: u64,
    rng: Rng,
    role: Box<dyn Role>,
    /// The presumed leader.
    leader: Option<NodeId>,
    call: Option<Call>,
    /// Incremented on every timer and response. Timers and responses from earlier steps are
    /// ignored.
    step: u64,
}

struct Call {
    intent: Intent,
    ask: Ask,
    since_us: u64,
    node: NodeId,
    /// Whether the request is in flight.
    is_sent: bool,
}

impl Caller {
    pub(super) fn new(rng: Rng, number: u64, role: Box<dyn Role>) -> Self {
        Self { number, rng, role, leader: None, call: None, step: 0 }
    }

    pub(super) fn step(&self) -> u64 {
        self.step
    }

    pub(super) fn is_idle(&self) -> bool {
        self.call.is_none()
    }

    /// Starts, retries or abandons a call.
    pub(super) fn on_timer(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        hosts: &Hosts,
    ) -> Move {
        self.step += 1;
        let call = match &mut self.call {
            None if !shared.is_open => return Move { ask: None, timer_us: None },
            None => {
                let intent = self.role.next(env, shared);
                self.call.insert(Call {
                    ask: intent.to_request(),
                    intent,
                    since_us: env.now_us,
                    node: NO_NODE,
                    is_sent: false,
                })
            }
            Some(call) if call.is_sent || call.since_us + CALL_TIMEOUT_US < env.now_us => {
                let call_outcome = if call.is_sent { Reply::Unknown } else { Reply::Failed };
                self.leader = None;
                return Move {
                    ask: None,
                    timer_us: Some(self.finish_call(env, shared, &call_outcome)),
                };
            }
            Some(call) => call,
        };
        let uses_any_node = matches!(call.ask, Ask::Read(_)) && self.rng.chance(300);
        call.node = match self.leader {
            Some(leader) if !uses_any_node => leader,
            _ => self.rng.pick(&env.scenario.ids()),
        };
        call.is_sent = hosts.get(&call.node).is_some_and(is_reachable);
        if !call.is_sent {
            self.leader = None;
            return Move { ask: None, timer_us: Some(self.rng.between(1, BACKOFF_US)) };
        }
        Move { ask: Some((call.node, call.ask.clone())), timer_us: Some(ATTEMPT_TIMEOUT_US) }
    }

    /// Handles the response to the last request, and returns the delay before the caller acts
    /// again.
    pub(super) fn on_response(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        outcome: Outcome,
    ) -> u64 {
        self.step += 1;
        let call = self.call.as_mut().expect("a step ends with its call");
        call.is_sent = false;
        let call_outcome = match outcome {
            Outcome::Applied { result, .. } | Outcome::Read { result, .. } => {
                let response = match AuthChange::decode_result(&result) {
                    Some(Ok(_)) => Ok(Response::Put(PutResponse::default())),
                    Some(Err(_)) => Err(StoreError::Malformed),
                    None => {
                        Response::decode(&result).expect("the store's responses are well-formed")
                    }
                };
                Reply::Done(response)
            }
            Outcome::Refused(Refused::OutcomeUnknown) => Reply::Unknown,
            // These commands are rejected as invalid until the store is upgraded to state machine
            // version 2.
            Outcome::Refused(Refused::DiskFull | Refused::Invalid(_)) => Reply::Failed,
            Outcome::Refused(Refused::NotLeader { leader }) => {
                self.leader = leader;
                return self.rng.between(1, if leader.is_some() { 2_000 } else { BACKOFF_US });
            }
            Outcome::Refused(Refused::Overloaded | Refused::Transferring { .. }) => {
                return self.rng.between(1, BACKOFF_US);
            }
            outcome => panic!("invalid response to an application: {outcome:?}"),
        };
        if matches!(call.ask, Ask::Write(_)) && call_outcome != Reply::Failed {
            self.leader = Some(call.node);
        }
        self.finish_call(env, shared, &call_outcome)
    }

    /// Abandons the current call.
    pub(super) fn stop(&mut self, env: &mut Env, shared: &mut SharedState) {
        self.finish_call(env, shared, &Reply::Unknown);
        self.role.stop(env, shared);
    }

    fn finish_call(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        call_outcome: &CallOutcome,
    ) -> u64 {
        let Some(Call { intent, since_us, node, .. }) = self.call.take() else { return 0 };
        let header = match call_outcome {
            Reply::Done(Ok(Response::Txn(response))) => response.header,
            Reply::Done(Ok(Response::Compact(response))) => response.header,
            _ => None,
        };
        shared.revision = shared.revision.max(header.unwrap_or_default().revision);
        if let Some(action) = intent.action(call_outcome) {
            shared.record(env, self.number, node, since_us, action);
        }
        let pause_us = self.role.on_complete(env, shared, &intent, call_outcome);
        let has_failed =
            matches!(call_outcome, Reply::Failed | Reply::Done(Err(StoreError::NotUpgraded)));
        match call_outcome {
            Reply::Unknown if !env.faulty => OVERLOAD_BACKOFF_US,
            _ if has_failed => pause_us.max(FAILURE_BACKOFF_US),
            _ => pause_us,
        }
    }
}

impl Intent {
    fn to_request(&self) -> Ask {
        let is_read = |step: &Step| matches!(step, Step::Range { .. });
        let request = match self {
            Self::Read(txn) => return Ask::Read(Request::Txn(txn.clone()).encode()),
            Self::Txn(txn) if txn.success.iter().chain(&txn.failure).all(is_read) => {
                return Self::Read(messages::request(txn)).to_request();
            }
            Self::Txn(txn) => Request::Txn(messages::request(txn)),
            &Self::Grant(id, ttl) => {
                Request::Grant(LeaseGrantRequest { id, ttl: ttl.cast_signed() })
            }
            &Self::Renew(id) => Request::Renew(LeaseKeepAliveRequest { id }),
            &Self::Revoke(id) => Request::Revoke(Revoke::new(id)),
            &Self::Compact(revision) => {
                Request::Compact(CompactionRequest { revision, physical: false })
            }
            Self::Write(request) => request.clone(),
            Self::Command(command) => {
                return Ask::Write(RequestKind::Command {
                    session: None,
                    command: command.clone(),
                });
            }
        };
        Ask::Write(RequestKind::Command { session: None, command: request.encode() })
    }

    /// The record of the call, if it has one.
    fn action(&self, call_outcome: &CallOutcome) -> Option<Action> {
        let ttl_ms = |ttl: i64| ttl.cast_unsigned() * 1_000;
        Some(match *self {
            Self::Txn(ref txn) => {
                let reply = reply(call_outcome, |returned| match returned {
                    Ok(Response::Txn(response)) => Some(messages::result(response)),
                    _ => None,
                });
                Action::Txn { txn: txn.clone(), reply }
            }
            Self::Grant(lease, _) => {
                let reply = reply(call_outcome, |returned| match returned {
                    Ok(Response::Grant(response)) => Some(ttl_ms(response.ttl)),
                    _ => None,
                });
                Action::Grant { lease, reply }
            }
            Self::Renew(lease) => {
                let reply = reply(call_outcome, |returned| match returned {
                    Ok(Response::Renew(response)) => Some(Some(ttl_ms(response.ttl))),
                    Err(StoreError::LeaseNotFound) => Some(None),
                    _ => None,
                });
                Action::Renew { lease, reply }
            }
            Self::Revoke(lease) => {
                let reply = reply(call_outcome, |returned| match returned {
                    Ok(_) | Err(StoreError::LeaseNotFound) => Some(returned.is_ok()),
                    Err(_) => None,
                });
                Action::Revoke { lease, reply }
            }
            Self::Compact(revision) => {
                let reply = reply(call_outcome, |returned| returned.is_ok().then_some(()));
                Action::Compact { revision, reply }
            }
            Self::Write(_) | Self::Command(_) | Self::Read(_) => return None,
        })
    }
}

/// Converts an outcome for a record. `convert` returns `None` for an error that counts as a
/// failure.
fn reply<T>(
    call_outcome: &CallOutcome,
    convert: impl FnOnce(&Result<Response, StoreError>) -> Option<T>,
) -> Reply<T> {
    match call_outcome {
        Reply::Done(returned) => convert(returned).map_or(Reply::Failed, Reply::Done),
        Reply::Failed => Reply::Failed,
        Reply::Unknown => Reply::Unknown,
    }
}
