//! An application that acquires one lease after another.
//!
//! It attaches a key to the lease, and often contends for a lock. It renews the lease on time or
//! too late, and finally revokes or abandons it.

use bytes::Bytes;
use lin_check::store::{Action, Keys, Reply, Step, Txn, lock_key};
use raft_kv::locks::{self, Claim, LockState};
use raft_kv::messages::TxnResponse;
use raft_kv::request::{Request, Response, StoreError};

use super::caller::{CallOutcome, Intent, Role};
use super::{NO_NODE, SharedState};
use crate::agenda::Env;
use crate::rng::Rng;
use crate::sometimes::StoreMark;

/// The longest TTL, in seconds.
pub(super) const TTL_MAX: u64 = 2;

/// The lock acquisition timeout.
const LOCK_TIMEOUT_US: u64 = 3_000_000;

/// The maximum think time between calls.
const THINK_US: u64 = 150_000;

pub(super) struct Holder {
    number: u64,
    rng: Rng,
    phase: Phase,
    lease: i64,
    ttl: u64,
    /// The time of the next renewal.
    renew_us: u64,
    /// When the pending lock attempt started.
    lock_started_us: Option<u64>,
    has_lock: bool,
}

/// The holder's next call, unless a renewal is due.
enum Phase {
    Grant,
    Attach,
    Enqueue,
    /// The holder checks its claim. The bytes are the key of its predecessor in the lock's queue.
    Wait(Claim, Option<Bytes>),
    /// The holder reads its keys until this time.
    Hold(u64),
    Release,
    Revoke,
}

fn lock_name(shared: &SharedState) -> String {
    format!("{}lock", shared.prefix)
}

impl Holder {
    pub(super) fn new(rng: Rng, number: u64) -> Self {
        Self {
            number,
            rng,
            phase: Phase::Grant,
            lease: 0,
            ttl: 0,
            renew_us: 0,
            lock_started_us: None,
            has_lock: false,
        }
    }

    fn key(&self, shared: &SharedState) -> String {
        format!("{}held/{:x}", shared.prefix, self.lease)
    }

    /// Schedules the next renewal. Some renewals race with lease expiry.
    fn schedule_renewal(&mut self, env: &Env) {
        let permille = if self.rng.chance(350) { self.rng.between(800, 1_300) } else { 330 };
        self.renew_us = env.now_us + self.ttl * 1_000 * permille;
    }

    fn hold(&mut self, env: &Env) -> Phase {
        Phase::Hold(env.now_us + self.rng.pick(&[0, 300_000, 2_000_000]))
    }

    /// Records the outcome of the pending lock attempt, if any.
    fn finish_lock_attempt(&mut self, env: &mut Env, shared: &mut SharedState, reply: Reply<i64>) {
        let Some(since_us) = self.lock_started_us.take() else { return };
        self.has_lock = matches!(reply, Reply::Done(_));
        let action = Action::Lock { name: lock_name(shared), lease: self.lease, reply };
        shared.record(env, self.number, NO_NODE, since_us, action);
    }

    fn acquire(&mut self, env: &mut Env, shared: &mut SharedState, claim: &Claim) -> Phase {
        self.finish_lock_attempt(env, shared, Reply::Done(claim.revision));
        self.hold(env)
    }

    /// Revokes the lease, or abandons it, so that it expires.
    fn give_up_lease(&mut self, env: &mut Env, shared: &mut SharedState) -> Phase {
        self.finish_lock_attempt(env, shared, Reply::Unknown);
        if self.rng.chance(600) {
            return if self.has_lock && self.rng.chance(700) {
                Phase::Release
            } else {
                Phase::Revoke
            };
        }
        if self.has_lock {
            shared.abandoned.insert(lock_key(&lock_name(shared), self.lease).into());
        }
        Phase::Grant
    }

    fn on_enqueued(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        response: &TxnResponse,
    ) -> Phase {
        let found = Claim::from_response(lock_name(shared).as_bytes(), self.lease, response);
        let (claim, is_holder) = found.expect("the response matches the request");
        if is_holder { self.acquire(env, shared, &claim) } else { Phase::Wait(claim, None) }
    }

    fn on_checked(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        claim: Claim,
        predecessor: Option<Bytes>,
        response: Option<&TxnResponse>,
    ) -> Phase {
        let keeps_waiting =
            self.lock_started_us.is_some_and(|since_us| env.now_us < since_us + LOCK_TIMEOUT_US);
        match response.and_then(LockState::from_response) {
            Some(LockState::Holds) => {
                env.hit_store_mark(StoreMark::LockPassed);
                if predecessor.is_some_and(|key| shared.abandoned.contains(&key)) {
                    env.hit_store_mark(StoreMark::LockPassedAfterExpiry);
                }
                self.acquire(env, shared, &claim)
            }
            Some(LockState::Behind { key, .. }) if keeps_waiting => Phase::Wait(claim, Some(key)),
            None if keeps_waiting => Phase::Wait(claim, predecessor),
            _ => self.give_up_lease(env, shared),
        }
    }

    fn on_renewal(&mut self, env: &mut Env, shared: &mut SharedState, call_outcome: &CallOutcome) {
        match call_outcome {
            Reply::Done(Ok(_)) => {
                env.hit_store_mark(StoreMark::LeaseRenewed);
                self.schedule_renewal(env);
            }
            Reply::Done(Err(StoreError::LeaseNotFound)) => {
                self.finish_lock_attempt(env, shared, Reply::Unknown);
                self.phase = Phase::Grant;
            }
            _ => self.renew_us = env.now_us + THINK_US,
        }
    }

    /// Advances the phase once its call has completed.
    fn advance(&mut self, env: &mut Env, shared: &mut SharedState, call_outcome: &CallOutcome) {
        let response = match call_outcome {
            Reply::Done(Ok(Response::Txn(response))) => Some(response),
            _ => None,
        };
        self.phase = match (std::mem::replace(&mut self.phase, Phase::Grant), response) {
            (Phase::Grant, _) if matches!(call_outcome, Reply::Done(Ok(_))) => {
                self.schedule_renewal(env);
                Phase::Attach
            }
            (Phase::Grant | Phase::Revoke, _) => Phase::Grant,
            (Phase::Attach, _) if self.rng.chance(700) => Phase::Enqueue,
            (Phase::Attach, _) => self.hold(env),
            (Phase::Enqueue, Some(response)) => self.on_enqueued(env, shared, response),
            (Phase::Enqueue, None) => {
                if *call_outcome != Reply::Unknown {
                    self.finish_lock_attempt(env, shared, Reply::Failed);
                }
                self.give_up_lease(env, shared)
            }
            (Phase::Wait(claim, predecessor), _) => {
                self.on_checked(env, shared, claim, predecessor, response)
            }
            (Phase::Hold(until_us), _) if env.now_us < until_us => Phase::Hold(until_us),
            (Phase::Hold(_), _) => self.give_up_lease(env, shared),
            (Phase::Release, _) => Phase::Revoke,
        };
    }
}

impl Role for Holder {
    fn next(&mut self, env: &Env, shared: &mut SharedState) -> Intent {
        let name = lock_name(shared);
        let lease = self.lease;
        let step = match &self.phase {
            Phase::Grant => {
                shared.lease += 1;
                self.lease = shared.lease;
                self.has_lock = false;
                self.ttl = self.rng.pick(&[1, 1, 1, TTL_MAX]);
                return Intent::Grant(self.lease, self.ttl);
            }
            _ if self.renew_us <= env.now_us => return Intent::Renew(lease),
            Phase::Enqueue => {
                self.lock_started_us = Some(env.now_us);
                return Intent::Write(Request::Txn(locks::enqueue(name.as_bytes(), lease, None)));
            }
            Phase::Wait(claim, _) => return Intent::Read(claim.check(name.as_bytes())),
            Phase::Revoke => return Intent::Revoke(lease),
            Phase::Attach => {
                Step::Put { key: self.key(shared), value: self.number.to_string(), lease }
            }
            Phase::Hold(_) if self.has_lock => {
                Step::Range { keys: Keys::Prefix(format!("{name}/")), revision: 0 }
            }
            Phase::Hold(_) => Step::Range { keys: Keys::One(self.key(shared)), revision: 0 },
            Phase::Release => Step::Delete(Keys::One(lock_key(&name, lease))),
        };
        Intent::Txn(Txn::of(vec![step]))
    }

    fn on_complete(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        call: &Intent,
        call_outcome: &CallOutcome,
    ) -> u64 {
        match call {
            Intent::Renew(_) => self.on_renewal(env, shared, call_outcome),
            _ => self.advance(env, shared, call_outcome),
        }
        self.rng.between(1, THINK_US)
    }

    fn stop(&mut self, env: &mut Env, shared: &mut SharedState) {
        self.finish_lock_attempt(env, shared, Reply::Unknown);
    }
}
