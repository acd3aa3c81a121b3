//! Incremental request execution: one transaction operation, or one batch of deleted keys, at a
//! time.

use bytes::Bytes;

use super::Store;
use super::range::ReadBudget;
use crate::messages::DeleteRangeResponse;
use crate::messages::request_op::Request as Op;
use crate::messages::response_op::Response as OpResult;
use crate::request::{OPERATIONS_MAX, Request, Response, StoreError};

/// A request in progress.
#[derive(Debug)]
pub(super) struct Execution {
    request: Request,
    /// For a transaction: the outcomes of its comparisons, the operations that run, and their
    /// results so far.
    outcomes: Vec<bool>,
    ops: Vec<Op>,
    results: Vec<OpResult>,
    /// The partial result of the deletion in progress.
    deletion: DeleteRangeResponse,
    pub(super) budget: ReadBudget,
}

impl Execution {
    /// Checks a request against the store, and evaluates its comparisons.
    pub(super) fn start(store: &Store, request: Request) -> Result<Self, StoreError> {
        request.check(OPERATIONS_MAX)?;
        let mut budget = ReadBudget::COMMAND;
        let mut outcomes = Vec::new();
        let mut ops = Vec::new();
        if let Request::Txn(txn) = &request {
            let plan = store.plan(txn, || store.window_start(), &mut budget)?;
            outcomes = plan.outcomes;
            ops = plan.ops.into_iter().cloned().collect();
        }
        Ok(Self {
            request,
            outcomes,
            ops,
            results: Vec::new(),
            deletion: DeleteRangeResponse::default(),
            budget,
        })
    }

    /// Runs the request to completion. On error, the store is unchanged.
    pub(super) fn run(
        mut self,
        store: &mut Store,
        buffer: Option<&Bytes>,
    ) -> Result<Response, StoreError> {
        // An operation fails before it changes anything, but earlier operations need a rollback.
        let before = self.ops.iter().skip(1).any(can_fail).then(|| Box::new(store.clone()));
        loop {
            match self.run_batch(store, buffer, usize::MAX) {
                Ok(None) => (),
                Ok(Some(response)) => return Ok(response),
                Err(error) => {
                    if let Some(before) = before {
                        *store = *before;
                    }
                    return Err(error);
                }
            }
        }
    }

    /// Runs the next batch, which deletes at most `keys_max` keys. Returns the response after the
    /// last batch. On error, earlier batches are not rolled back.
    pub(super) fn run_batch(
        &mut self,
        store: &mut Store,
        buffer: Option<&Bytes>,
        keys_max: usize,
    ) -> Result<Option<Response>, StoreError> {
        let Self { request, outcomes, ops, results, deletion, budget } = self;
        Ok(match request {
            Request::Put(put) => Some(Response::Put(store.put(put, buffer, budget)?)),
            Request::DeleteRange(delete) => {
                store.delete_range(delete, deletion, budget, keys_max)?.map(Response::DeleteRange)
            }
            Request::Compact(compact) => Some(Response::Compact(store.compact(compact.revision)?)),
            Request::Grant(grant) => Some(Response::Grant(store.grant(*grant)?)),
            Request::Renew(renew) => Some(Response::Renew(store.renew(renew.id)?)),
            Request::Revoke(revoke) => store.revoke(revoke, keys_max)?.map(Response::Revoke),
            Request::Txn(txn) => {
                let result = match ops.get(results.len()) {
                    Some(Op::RequestRange(range)) => {
                        Some(OpResult::ResponseRange(store.read_range(range, budget)?))
                    }
                    Some(Op::RequestPut(put)) => {
                        Some(OpResult::ResponsePut(store.put(put, buffer, budget)?))
                    }
                    Some(Op::RequestDeleteRange(delete)) => store
                        .delete_range(delete, deletion, budget, keys_max)?
                        .map(OpResult::ResponseDeleteRange),
                    Some(Op::RequestTxn(_)) => return Err(StoreError::Malformed),
                    None => None,
                };
                results.extend(result);
                if results.len() != ops.len() {
                    return Ok(None);
                }
                let response =
                    store.txn_response(txn, std::mem::take(outcomes), std::mem::take(results));
                Some(Response::Txn(response))
            }
        })
    }
}

/// Whether an operation can still fail after [`Store::plan`] has accepted it.
fn can_fail(op: &Op) -> bool {
    match op {
        Op::RequestPut(put) => put.prev_kv || put.ignore_value || put.ignore_lease,
        Op::RequestDeleteRange(delete) => delete.prev_kv,
        Op::RequestRange(_) | Op::RequestTxn(_) => true,
    }
}
