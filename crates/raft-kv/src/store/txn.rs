//! Puts, range deletions and transactions.

use std::cell::LazyCell;
use std::cmp::Ordering;

use bytes::Bytes;

use super::Store;
use super::range::ReadBudget;
use super::version::KeyInfo;
use crate::KeyRange;
use crate::key::Key;
use crate::messages::compare::{CompareResult, CompareTarget, TargetUnion};
use crate::messages::request_op::Request as Op;
use crate::messages::response_op::Response as OpResult;
use crate::messages::{
    Compare, DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse, ResponseHeader,
    ResponseOp, TxnRequest, TxnResponse,
};
use crate::request::{NO_LEASE, StoreError};

/// What a transaction will do. All comparisons see the state before the transaction.
#[derive(Default)]
pub(super) struct Plan<'t> {
    /// Whether the comparisons hold, for the transaction and each nested one that runs.
    pub(super) outcomes: Vec<bool>,
    /// The operations that run, except for the nested transactions themselves.
    pub(super) ops: Vec<&'t Op>,
}

impl Store {
    /// Runs a transaction that has passed [`crate::request::check_txn`] and
    /// [`crate::request::is_read_only`].
    pub fn read_txn(
        &self,
        txn: &TxnRequest,
        mut budget: ReadBudget,
    ) -> Result<TxnResponse, StoreError> {
        self.check_upgraded()?;
        let plan = self.plan(txn, || self.oldest_revision(), &mut budget)?;
        let results = plan.ops.iter().map(|op| match op {
            Op::RequestRange(range) => {
                self.read_range(range, &mut budget).map(OpResult::ResponseRange)
            }
            _ => Err(StoreError::Malformed),
        });
        let results = results.collect::<Result<_, _>>()?;
        Ok(self.txn_response(txn, plan.outcomes, results))
    }
}

impl Store {
    pub(super) fn put(
        &mut self,
        put: &PutRequest,
        buffer: Option<&Bytes>,
        budget: &mut ReadBudget,
    ) -> Result<PutResponse, StoreError> {
        self.check_lease(put)?;
        let mut kept_value = None;
        let mut lease = put.lease;
        let mut prev_kv = None;
        if put.prev_kv || put.ignore_value || put.ignore_lease {
            self.check_key_exists(put)?;
            if let Some(old) = self.entry(&put.key) {
                if put.prev_kv {
                    budget.take_bytes(&put.key, &old.value)?;
                    prev_kv = Some(old.version().to_message(&put.key));
                }
                if put.ignore_value {
                    kept_value = Some(old.value.clone());
                }
                if put.ignore_lease {
                    lease = old.info.lease;
                }
            }
        }
        match &kept_value {
            Some(value) => self.set(&put.key, value, lease, Some(value)),
            None => self.set(&put.key, &put.value, lease, buffer),
        };
        Ok(PutResponse { header: ResponseHeader::at(self.revision), prev_kv })
    }

    /// Deletes the first keys of a range and adds them to `partial`. Returns the response when no
    /// key is left.
    pub(super) fn delete_range(
        &mut self,
        delete: &DeleteRangeRequest,
        partial: &mut DeleteRangeResponse,
        budget: &mut ReadBudget,
        keys_max: usize,
    ) -> Result<Option<DeleteRangeResponse>, StoreError> {
        let entries = || self.entries(KeyRange::new(&delete.key, &delete.range_end)).take(keys_max);
        if delete.prev_kv {
            for (key, entry) in entries() {
                budget.take_bytes(key.as_slice(), &entry.value)?;
                partial.prev_kvs.push(entry.version().to_message(key.as_slice()));
            }
        }
        let keys: Vec<Key> = entries().map(|(key, _)| key.clone()).collect();
        for key in &keys {
            partial.deleted += i64::from(self.remove(key.as_slice()));
        }
        partial.header = ResponseHeader::at(self.revision);
        Ok((keys.len() < keys_max).then(|| std::mem::take(partial)))
    }

    fn check_lease(&self, put: &PutRequest) -> Result<(), StoreError> {
        let exists = put.lease == NO_LEASE || self.lease(put.lease).is_some();
        if exists { Ok(()) } else { Err(StoreError::LeaseNotFound) }
    }

    fn check_key_exists(&self, put: &PutRequest) -> Result<(), StoreError> {
        let is_missing = (put.ignore_value || put.ignore_lease) && self.get(&put.key).is_none();
        if is_missing { Err(StoreError::KeyNotFound) } else { Ok(()) }
    }

    /// Selects the operations, and validates them against the state before the transaction: puts
    /// first, then reads, as in etcd. Reads may use the history starting at `oldest`.
    pub(super) fn plan<'t>(
        &self,
        txn: &'t TxnRequest,
        oldest: impl FnOnce() -> i64,
        budget: &mut ReadBudget,
    ) -> Result<Plan<'t>, StoreError> {
        let mut plan = Plan::default();
        let oldest = LazyCell::new(oldest);
        self.select_ops(txn, &mut plan, budget)?;
        for op in &plan.ops {
            if let Op::RequestPut(put) = op {
                self.check_key_exists(put)?;
                self.check_lease(put)?;
            }
        }
        for op in &plan.ops {
            if let Op::RequestRange(range) = op {
                self.check_revision(range.revision, || *oldest)?;
            }
        }
        Ok(plan)
    }

    fn select_ops<'t>(
        &self,
        txn: &'t TxnRequest,
        plan: &mut Plan<'t>,
        budget: &mut ReadBudget,
    ) -> Result<(), StoreError> {
        let mut succeeded = true;
        for compare in &txn.compare {
            succeeded = succeeded && self.evaluate(compare, budget)?;
        }
        plan.outcomes.push(succeeded);
        for op in branch(txn, succeeded) {
            match op {
                Op::RequestTxn(nested) => self.select_ops(nested, plan, budget)?,
                op => plan.ops.push(op),
            }
        }
        Ok(())
    }

    /// Whether a comparison holds for every key in its range. An empty range compares like a key
    /// whose metadata is all 0, except that value comparisons always fail.
    fn evaluate(&self, compare: &Compare, budget: &mut ReadBudget) -> Result<bool, StoreError> {
        let mut is_empty = true;
        for (_, entry) in self.entries(KeyRange::new(&compare.key, &compare.range_end)) {
            is_empty = false;
            // Comparing long values takes longer than finding a key: one more step for each KiB.
            let compared = expected_value(compare).len().min(entry.value.len());
            budget.take_steps(1 + compared as u64 / 1024)?;
            if !evaluate_for_key(compare, entry.info, &entry.value) {
                return Ok(false);
            }
        }
        if !is_empty {
            return Ok(true);
        }
        let compares_value = compare.target == i32::from(CompareTarget::Value);
        Ok(!compares_value && evaluate_for_key(compare, KeyInfo::default(), &[]))
    }

    pub(super) fn txn_response(
        &self,
        txn: &TxnRequest,
        outcomes: Vec<bool>,
        results: Vec<OpResult>,
    ) -> TxnResponse {
        let response = nest_results(txn, &mut outcomes.into_iter(), &mut results.into_iter());
        TxnResponse { header: ResponseHeader::at(self.revision), ..response }
    }
}

fn branch(txn: &TxnRequest, succeeded: bool) -> impl Iterator<Item = &Op> {
    let ops = if succeeded { &txn.success } else { &txn.failure };
    ops.iter().filter_map(|op| op.request.as_ref())
}

/// Nests the flat operation results to match the transaction's structure.
fn nest_results(
    txn: &TxnRequest,
    outcomes: &mut std::vec::IntoIter<bool>,
    results: &mut std::vec::IntoIter<OpResult>,
) -> TxnResponse {
    let succeeded = outcomes.next().expect("the plan has an outcome for each transaction");
    let responses = branch(txn, succeeded).map(|op| ResponseOp {
        response: match op {
            Op::RequestTxn(nested) => {
                Some(OpResult::ResponseTxn(nest_results(nested, outcomes, results)))
            }
            _ => results.next(),
        },
    });
    TxnResponse { header: ResponseHeader::at(0), succeeded, responses: responses.collect() }
}

fn expected_value(compare: &Compare) -> &[u8] {
    match &compare.target_union {
        Some(TargetUnion::Value(value)) => value,
        _ => &[],
    }
}

/// As in etcd, an operand of the wrong type is treated as 0, an unknown target compares equal, and
/// an unknown operator succeeds.
fn evaluate_for_key(compare: &Compare, info: KeyInfo, value: &[u8]) -> bool {
    let operand = match (CompareTarget::try_from(compare.target), &compare.target_union) {
        (Ok(CompareTarget::Version), Some(TargetUnion::Version(number)))
        | (Ok(CompareTarget::Create), Some(TargetUnion::CreateRevision(number)))
        | (Ok(CompareTarget::Mod), Some(TargetUnion::ModRevision(number)))
        | (Ok(CompareTarget::Lease), Some(TargetUnion::Lease(number))) => *number,
        _ => 0,
    };
    let order = match CompareTarget::try_from(compare.target) {
        Ok(CompareTarget::Version) => info.version.cmp(&operand),
        Ok(CompareTarget::Create) => info.create_revision.cmp(&operand),
        Ok(CompareTarget::Mod) => info.mod_revision.cmp(&operand),
        Ok(CompareTarget::Lease) => info.lease.cmp(&operand),
        Ok(CompareTarget::Value) => value.cmp(expected_value(compare)),
        Err(_) => Ordering::Equal,
    };
    match CompareResult::try_from(compare.result) {
        Ok(CompareResult::Equal) => order.is_eq(),
        Ok(CompareResult::NotEqual) => order.is_ne(),
        Ok(CompareResult::Greater) => order.is_gt(),
        Ok(CompareResult::Less) => order.is_lt(),
        Err(_) => true,
    }
}
