//! Transactions, and the writes that need revisions or leases. They are sent in the client's
//! session.

use bytes::Bytes;
use raft_kv::messages::compare::{CompareResult, CompareTarget, TargetUnion};
use raft_kv::messages::{
    Compare, PutRequest, RequestOp, TxnRequest, TxnResponse, request_op, response_op,
};
use raft_kv::request::{OPERATIONS_MAX, Request, Response};

use super::commands::explain;
use super::lease::NO_LEASE;
use super::{KeyValue, Keys, LeaseId, StoreError, copy, header_revision, undecodable_result};
use crate::{Applied, Client, ClientError, FailedKind, Found};

/// An atomic if/then/else. The store runs the first list of operations if all conditions hold, and
/// the second otherwise.
///
/// ```no_run
/// use raft_sdk::{Condition, Keys, Kv, Op, StoreError, Txn};
///
/// # async fn example(kv: &Kv) -> Result<(), StoreError> {
/// let txn = Txn::new()
///     .when(Condition::missing("owner"))
///     .then(Op::put("owner", "me"))
///     .then(Op::delete(Keys::prefix("claims/")))
///     .otherwise(Op::get(Keys::one("owner")));
/// let result = kv.txn(txn).await?;
/// if !result.succeeded {
///     println!("another client was first: {:?}", result.results);
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use]
pub struct Txn(TxnRequest);

impl Txn {
    /// An empty transaction.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a condition. All conditions see the store before the transaction.
    pub fn when(mut self, condition: Condition) -> Self {
        self.0.compare.push(condition.0);
        self
    }

    /// Adds an operation that runs if all conditions hold.
    pub fn then(mut self, op: Op) -> Self {
        self.0.success.push(RequestOp { request: Some(op.0) });
        self
    }

    /// Adds an operation that runs if a condition does not hold.
    pub fn otherwise(mut self, op: Op) -> Self {
        self.0.failure.push(RequestOp { request: Some(op.0) });
        self
    }
}

/// How a key's value, version or revision must compare to the operand of a [`Condition`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Relation {
    /// It equals the operand.
    Equal,
    /// It differs from the operand.
    NotEqual,
    /// It is less than the operand.
    Less,
    /// It is greater than the operand.
    Greater,
}

/// A condition of a [`Txn`]. The version and the revisions of a missing key are 0.
#[derive(Clone, Debug, PartialEq)]
pub struct Condition(Compare);

impl Condition {
    /// The key is set.
    pub fn exists(key: impl AsRef<[u8]>) -> Self {
        Self::version(key, Relation::Greater, 0)
    }

    /// The key is not set.
    pub fn missing(key: impl AsRef<[u8]>) -> Self {
        Self::version(key, Relation::Equal, 0)
    }

    /// Compares the value, byte by byte. For a missing key, no relation holds.
    pub fn value(key: impl AsRef<[u8]>, relation: Relation, value: impl AsRef<[u8]>) -> Self {
        Self::new(copy(key), CompareTarget::Value, relation, TargetUnion::Value(copy(value)))
    }

    /// Compares [`KeyValue::version`].
    pub fn version(key: impl AsRef<[u8]>, relation: Relation, version: i64) -> Self {
        Self::new(copy(key), CompareTarget::Version, relation, TargetUnion::Version(version))
    }

    /// Compares [`KeyValue::create_revision`].
    pub fn create_revision(key: impl AsRef<[u8]>, relation: Relation, revision: i64) -> Self {
        Self::new(copy(key), CompareTarget::Create, relation, TargetUnion::CreateRevision(revision))
    }

    /// Compares [`KeyValue::mod_revision`].
    pub fn mod_revision(key: impl AsRef<[u8]>, relation: Relation, revision: i64) -> Self {
        Self::new(copy(key), CompareTarget::Mod, relation, TargetUnion::ModRevision(revision))
    }

    fn new(key: Bytes, target: CompareTarget, relation: Relation, operand: TargetUnion) -> Self {
        let result = match relation {
            Relation::Equal => CompareResult::Equal,
            Relation::NotEqual => CompareResult::NotEqual,
            Relation::Less => CompareResult::Less,
            Relation::Greater => CompareResult::Greater,
        };
        Self(Compare {
            result: result.into(),
            target: target.into(),
            key,
            range_end: Bytes::new(),
            target_union: Some(operand),
        })
    }
}

/// An operation of a [`Txn`]. It sees the changes of the operations before it. A branch must not
/// put a key twice, or put and delete it.
#[derive(Clone, Debug, PartialEq)]
pub struct Op(request_op::Request);

impl Op {
    /// Sets a key, and detaches it from its lease.
    pub fn put(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Self::put_with(copy(key), copy(value), NO_LEASE)
    }

    /// Sets a key and attaches it to a lease. It is deleted when the lease expires or is revoked.
    pub fn put_with_lease(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>, lease: LeaseId) -> Self {
        Self::put_with(copy(key), copy(value), lease.0.get())
    }

    /// Changes the value of an existing key, and keeps its lease (etcd's `ignore_lease`). If the
    /// key is missing, the whole transaction fails with [`StoreError::Invalid`].
    pub fn put_keeping_lease(key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) -> Self {
        Self(request_op::Request::RequestPut(PutRequest {
            key: copy(key),
            value: copy(value),
            ignore_lease: true,
            ..Default::default()
        }))
    }

    fn put_with(key: Bytes, value: Bytes, lease: i64) -> Self {
        Self(request_op::Request::RequestPut(PutRequest {
            key,
            value,
            lease,
            ..Default::default()
        }))
    }

    /// Deletes keys.
    pub fn delete(keys: Keys) -> Self {
        Self(request_op::Request::RequestDeleteRange(keys.into_deletion()))
    }

    /// Reads keys. A transaction's reads may return up to 15 MiB in total.
    pub fn get(keys: Keys) -> Self {
        Self(request_op::Request::RequestRange(keys.into_range()))
    }
}

/// The result of a [`Txn`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TxnResult {
    /// Whether all conditions held.
    pub succeeded: bool,
    /// The revision of the store after the transaction. All its changes have this revision.
    pub revision: i64,
    /// The results of the executed operations, in order.
    pub results: Vec<OpResult>,
}

/// The result of an [`Op`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OpResult {
    /// The key was set.
    Put,
    /// This many keys were deleted.
    Deleted(u64),
    /// These keys were found, in ascending order.
    Read(Vec<KeyValue>),
}

impl TxnResult {
    fn from_response(response: TxnResponse) -> Option<Self> {
        let results = response.responses.into_iter().map(|op| match op.response? {
            response_op::Response::ResponsePut(_) => Some(OpResult::Put),
            response_op::Response::ResponseDeleteRange(done) => {
                Some(OpResult::Deleted(done.deleted.unsigned_abs()))
            }
            response_op::Response::ResponseRange(found) => {
                Some(OpResult::Read(found.kvs.into_iter().map(KeyValue::from_wire).collect()))
            }
            response_op::Response::ResponseTxn(_) => None,
        });
        Some(Self {
            succeeded: response.succeeded,
            revision: header_revision(response.header),
            results: results.collect::<Option<_>>()?,
        })
    }
}

/// Runs a transaction. Retries are deduplicated, so it is never applied twice.
///
/// # Cancel safety
///
/// If the future is dropped, the write may still take effect.
pub async fn transact(client: &Client, txn: Txn) -> Result<Found<TxnResult>, StoreError> {
    let Found { value, receipt } = client.run_txn(txn.0).await?;
    let value = TxnResult::from_response(value);
    let value = value.ok_or_else(|| undecodable_result(&"unexpected response type"))?;
    Ok(Found { value, receipt })
}

/// Deletes keys atomically. Returns how many were deleted.
///
/// # Cancel safety
///
/// If the future is dropped, the write may still take effect.
pub async fn delete_keys(client: &Client, keys: Keys) -> Result<Found<u64>, StoreError> {
    let Found { value, receipt } = transact(client, Txn::new().then(Op::delete(keys))).await?;
    match value.results[..] {
        [OpResult::Deleted(value)] => Ok(Found { value, receipt }),
        _ => Err(undecodable_result(&"unexpected response type").into()),
    }
}

impl Client {
    pub(super) async fn run_txn(&self, txn: TxnRequest) -> Result<Found<TxnResponse>, StoreError> {
        let request = Request::Txn(txn);
        request.check(OPERATIONS_MAX).map_err(StoreError::from_refusal)?;
        let command = request.encode();
        // The decoder limits the total number of operations.
        Request::decode(&command).map_err(StoreError::from_refusal)?;
        let Applied { result, receipt } =
            self.propose(command).await.map_err(|error| match explain(self, error) {
                // The request is valid, so the state machine version must lack transactions.
                ClientError::Failed(failed) if failed.kind == FailedKind::Invalid => {
                    StoreError::NotUpgraded
                }
                other => other.into(),
            })?;
        match Response::decode(&result) {
            Some(Ok(Response::Txn(value))) => Ok(Found { value, receipt }),
            Some(Err(refusal)) => Err(StoreError::from_refusal(refusal)),
            Some(Ok(_)) | None => Err(undecodable_result(&"unexpected response type").into()),
        }
    }
}
