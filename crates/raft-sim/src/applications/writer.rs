//! An application that runs multi-key transactions.

use std::collections::BTreeMap;

use bytes::Bytes;
use lin_check::store::{Keys, Reply, Step, Txn};
use raft_kv::messages::compare::CompareResult;
use raft_kv::messages::request_op::Request as Op;
use raft_kv::messages::{DeleteRangeRequest, PutRequest, RequestOp, TxnRequest};
use raft_kv::request::{Request, Response, StoreError};

use super::caller::{CallOutcome, Intent, Role};
use super::{SharedState, messages};
use crate::agenda::Env;
use crate::rng::Rng;
use crate::sometimes::StoreMark;

/// The number of keys that all writers share.
pub(super) const KEYS: u64 = 4;

pub(super) struct Writer {
    number: u64,
    rng: Rng,
    think_us: u64,
    writes: u64,
    /// The last observed mod revision of each key.
    seen: BTreeMap<String, i64>,
}

/// One of the writers' keys.
pub(super) fn key(prefix: &str, number: u64) -> String {
    format!("{prefix}k{}", number % KEYS)
}

/// All of the writers' keys.
pub(super) fn all_keys(prefix: &str) -> Keys {
    Keys::Prefix(format!("{prefix}k"))
}

impl Writer {
    pub(super) fn new(mut rng: Rng, number: u64) -> Self {
        let think_us = rng.pick(&[40_000, 150_000]);
        Self { number, rng, think_us, writes: 0, seen: BTreeMap::new() }
    }

    /// Generates writes to distinct keys, interleaved with reads.
    fn draw_writes(&mut self, shared: &SharedState) -> Vec<Step> {
        if self.rng.chance(50) {
            return vec![Step::Delete(all_keys(&shared.prefix)), self.draw_read(shared)];
        }
        let mut steps = Vec::new();
        let first = self.rng.between(1, KEYS);
        for number in first..first + self.rng.between(1, 3) {
            let key = key(&shared.prefix, number);
            self.writes += 1;
            let value = format!("{}-{}", self.number, self.writes);
            // The latest lease belongs to a holder, and may no longer exist.
            let lease = if self.rng.chance(80) { shared.lease } else { 0 };
            steps.push(if self.rng.chance(200) {
                Step::Delete(Keys::One(key))
            } else {
                Step::Put { key, value, lease }
            });
            if self.rng.chance(250) {
                steps.push(self.draw_read(shared));
            }
        }
        steps
    }

    fn draw_read(&mut self, shared: &SharedState) -> Step {
        let keys = if self.rng.chance(500) {
            all_keys(&shared.prefix)
        } else {
            Keys::One(key(&shared.prefix, self.rng.draw()))
        };
        // The largest distance reaches beyond the window of MVCC history that every node must
        // retain.
        let distance = self.rng.pick(&[3, 30, 500]);
        let old = shared.revision - self.rng.between(0, distance).cast_signed();
        Step::Range { keys, revision: if self.rng.chance(500) { old.max(0) } else { 0 } }
    }

    fn draw_compare(&mut self, shared: &SharedState) -> Vec<(String, i64)> {
        let first = self.rng.between(1, KEYS);
        let keys =
            (first..first + self.rng.between(0, 2)).map(|number| key(&shared.prefix, number));
        keys.map(|key| (key.clone(), self.seen.get(&key).copied().unwrap_or_default())).collect()
    }

    /// Remembers the revisions in a transaction response.
    fn record_revisions(&mut self, txn: &Txn, result: &lin_check::store::TxnResult) {
        for (step, found) in txn.branch(result.succeeded).iter().zip(&result.found) {
            match step {
                Step::Put { key, .. } => self.seen.extend([(key.clone(), result.revision)]),
                Step::Delete(keys) => self.seen.retain(|key, _| !keys.contains(key)),
                Step::Range { keys, .. } => {
                    self.seen.retain(|key, _| !keys.contains(key));
                    self.seen.extend(found.iter().map(|kv| (kv.key.clone(), kv.mod_revision)));
                }
            }
        }
    }
}

impl Role for Writer {
    fn next(&mut self, _: &Env, shared: &mut SharedState) -> Intent {
        if self.rng.chance(40) {
            return Intent::Write(failing_txn(&key(&shared.prefix, self.rng.draw())));
        }
        let compare = self.draw_compare(shared);
        let (success, failure) = match self.rng.between(0, 9) {
            0..=2 => (vec![self.draw_read(shared), self.draw_read(shared)], Vec::new()),
            3..=4 => (self.draw_writes(shared), self.draw_writes(shared)),
            _ => (self.draw_writes(shared), vec![self.draw_read(shared)]),
        };
        let failure = if compare.is_empty() { Vec::new() } else { failure };
        Intent::Txn(Txn { compare, success, failure })
    }

    fn on_complete(
        &mut self,
        env: &mut Env,
        shared: &mut SharedState,
        call: &Intent,
        call_outcome: &CallOutcome,
    ) -> u64 {
        match (call, call_outcome) {
            (Intent::Txn(txn), Reply::Done(Ok(Response::Txn(response)))) => {
                if !response.succeeded {
                    env.hit_store_mark(StoreMark::ComparisonFalse);
                }
                if old_revisions(txn.branch(response.succeeded)).next().is_some() {
                    env.hit_store_mark(StoreMark::ReadOld);
                }
                self.record_revisions(txn, &messages::result(response));
            }
            (Intent::Txn(txn), Reply::Done(Err(StoreError::Compacted))) => {
                let writes = txn.success.iter().any(|step| !matches!(step, Step::Range { .. }));
                let mut revisions = old_revisions(&txn.success).chain(old_revisions(&txn.failure));
                // Upgrades and disaster recovery also compact the history, but only before the
                // first client compaction. After that, `shared.compacted` accounts for every
                // compaction.
                if writes
                    && shared.compacted > 0
                    && revisions.all(|revision| shared.compacted <= revision)
                {
                    env.hit_store_mark(StoreMark::BeyondWindow);
                }
            }
            (Intent::Write(_), Reply::Done(Err(StoreError::KeyNotFound))) => {
                env.hit_store_mark(StoreMark::TxnRolledBack);
            }
            _ => (),
        }
        self.rng.between(1, self.think_us)
    }
}

fn old_revisions(steps: &[Step]) -> impl Iterator<Item = i64> {
    steps.iter().filter_map(|step| match *step {
        Step::Range { revision, .. } if revision > 0 => Some(revision),
        _ => None,
    })
}

/// A transaction that never takes effect. If the key exists, it deletes all keys from there on, and
/// then fails on an `ignore_value` put of the deleted key.
fn failing_txn(key: &str) -> Request {
    let compare = vec![messages::compare(key, CompareResult::Greater, 0)];
    let key = Bytes::from(key.to_owned());
    let delete = DeleteRangeRequest {
        key: key.clone(),
        range_end: Bytes::from_static(&[0]),
        prev_kv: false,
    };
    let put = PutRequest { key, ignore_value: true, ..PutRequest::default() };
    let success = [Op::RequestDeleteRange(delete), Op::RequestPut(put)];
    let success = success.map(|op| RequestOp { request: Some(op) }).into();
    Request::Txn(TxnRequest { compare, success, failure: Vec::new() })
}
