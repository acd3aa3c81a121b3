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
use super::{Common, NO_NODE};
use crate::agenda::Env;
use crate::rng::Rng;
use crate::sometimes::StoreMark;

/// The longest TTL, in seconds.
pub(super) const TTL_MAX: u64 = 2;

/// The lock acquisition timeout.
const WAIT_US: u64 = 3_000_000;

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
    contends_since_us: Option<u64>,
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

fn lock_name(common: &Common) -> String {
    format!("{}lock", common.prefix)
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
            contends_since_us: None,
            has_lock: false,
        }
    }

    fn key(&self, common: &Common) -> String {
        format!("{}held/{:x}", common.prefix, self.lease)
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
    fn end_contention(&mut self, env: &mut Env, common: &mut Common, reply: Reply<i64>) {
        let Some(since_us) = self.contends_since_us.take() else { return };
        self.has_lock = matches!(reply, Reply::Done(_));
        let action = Action::Lock { name: lock_name(common), lease: self.lease, reply };
        common.record(env, self.number, NO_NODE, since_us, action);
    }

    fn acquire(&mut self, env: &mut Env, common: &mut Common, claim: &Claim) -> Phase {
        self.end_contention(env, common, Reply::Done(claim.revision));
        self.hold(env)
    }

    /// Revokes the lease, or abandons it, so that it expires.
    fn leave(&mut self, env: &mut Env, common: &mut Common) -> Phase {
        self.end_contention(env, common, Reply::Unknown);
        if self.rng.chance(600) {
            return if self.has_lock && self.rng.chance(700) {
                Phase::Release
            } else {
                Phase::Revoke
            };
        }
        if self.has_lock {
            common.abandoned.insert(lock_key(&lock_name(common), self.lease).into());
        }
        Phase::Grant
    }

    fn on_enqueued(&mut self, env: &mut Env, common: &mut Common, response: &TxnResponse) -> Phase {
        let found = Claim::from_response(lock_name(common).as_bytes(), self.lease, response);
        let (claim, holds) = found.expect("the response matches the request");
        if holds { self.acquire(env, common, &claim) } else { Phase::Wait(claim, None) }
    }

    fn on_checked(
        &mut self,
        env: &mut Env,
        common: &mut Common,
        claim: Claim,
        predecessor: Option<Bytes>,
        response: Option<&TxnResponse>,
    ) -> Phase {
        let keeps_waiting =
            self.contends_since_us.is_some_and(|since_us| env.now_us < since_us + WAIT_US);
        match response.and_then(LockState::from_response) {
            Some(LockState::Holds) => {
                env.note_store(StoreMark::LockPassed);
                if predecessor.is_some_and(|key| common.abandoned.contains(&key)) {
                    env.note_store(StoreMark::LockPassedAfterExpiry);
                }
                self.acquire(env, common, &claim)
            }
            Some(LockState::Behind { key, .. }) if keeps_waiting => Phase::Wait(claim, Some(key)),
            None if keeps_waiting => Phase::Wait(claim, predecessor),
            _ => self.leave(env, common),
        }
    }

    fn on_renewal(&mut self, env: &mut Env, common: &mut Common, ending: &CallOutcome) {
        match ending {
            Reply::Done(Ok(_)) => {
                env.note_store(StoreMark::LeaseRenewed);
                self.schedule_renewal(env);
            }
            Reply::Done(Err(StoreError::LeaseNotFound)) => {
                self.end_contention(env, common, Reply::Unknown);
                self.phase = Phase::Grant;
            }
            _ => self.renew_us = env.now_us + THINK_US,
        }
    }

    /// Advances the phase once its call has completed.
    fn advance(&mut self, env: &mut Env, common: &mut Common, ending: &CallOutcome) {
        let response = match ending {
            Reply::Done(Ok(Response::Txn(response))) => Some(response),
            _ => None,
        };
        self.phase = match (std::mem::replace(&mut self.phase, Phase::Grant), response) {
            (Phase::Grant, _) if matches!(ending, Reply::Done(Ok(_))) => {
                self.schedule_renewal(env);
                Phase::Attach
            }
            (Phase::Grant | Phase::Revoke, _) => Phase::Grant,
            (Phase::Attach, _) if self.rng.chance(700) => Phase::Enqueue,
            (Phase::Attach, _) => self.hold(env),
            (Phase::Enqueue, Some(response)) => self.on_enqueued(env, common, response),
            (Phase::Enqueue, None) => {
                if *ending != Reply::Unknown {
                    self.end_contention(env, common, Reply::Failed);
                }
                self.leave(env, common)
            }
            (Phase::Wait(claim, predecessor), _) => {
                self.on_checked(env, common, claim, predecessor, response)
            }
            (Phase::Hold(until_us), _) if env.now_us < until_us => Phase::Hold(until_us),
            (Phase::Hold(_), _) => self.leave(env, common),
            (Phase::Release, _) => Phase::Revoke,
        };
    }
}

impl Role for Holder {
    fn next(&mut self, env: &Env, common: &mut Common) -> Intent {
        let name = lock_name(common);
        let lease = self.lease;
        let step = match &self.phase {
            Phase::Grant => {
                common.lease += 1;
                self.lease = common.lease;
                self.has_lock = false;
                self.ttl = self.rng.pick(&[1, 1, 1, TTL_MAX]);
                return Intent::Grant(self.lease, self.ttl);
            }
            _ if self.renew_us <= env.now_us => return Intent::Renew(lease),
            Phase::Enqueue => {
                self.contends_since_us = Some(env.now_us);
                return Intent::Write(Request::Txn(locks::enqueue(name.as_bytes(), lease, None)));
            }
            Phase::Wait(claim, _) => return Intent::Read(claim.check(name.as_bytes())),
            Phase::Revoke => return Intent::Revoke(lease),
            Phase::Attach => {
                Step::Put { key: self.key(common), value: self.number.to_string(), lease }
            }
            Phase::Hold(_) if self.has_lock => {
                Step::Range { keys: Keys::Prefix(format!("{name}/")), revision: 0 }
            }
            Phase::Hold(_) => Step::Range { keys: Keys::One(self.key(common)), revision: 0 },
            Phase::Release => Step::Delete(Keys::One(lock_key(&name, lease))),
        };
        Intent::Txn(Txn::of(vec![step]))
    }

    fn on_complete(
        &mut self,
        env: &mut Env,
        common: &mut Common,
        call: &Intent,
        ending: &CallOutcome,
    ) -> u64 {
        match call {
            Intent::Renew(_) => self.on_renewal(env, common, ending),
            _ => self.advance(env, common, ending),
        }
        self.rng.between(1, THINK_US)
    }

    fn stop(&mut self, env: &mut Env, common: &mut Common) {
        self.end_contention(env, common, Reply::Unknown);
    }
}
