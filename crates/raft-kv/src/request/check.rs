//! Stateless request validation. The checks run in the same order as etcd's, so a request that
//! fails several of them returns the same error.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use bytes::Bytes;
use prost::encoding::{DecodeContext, WireType, decode_key, decode_varint, skip_field};

use super::{NO_LEASE, OPERATIONS_MAX, Request, StoreError, TTL_MAX};
use crate::messages::range_request::{SortOrder, SortTarget};
use crate::messages::request_op::Request as Op;
use crate::messages::{PutRequest, RangeRequest, RequestOp, TxnRequest};
use crate::{KEY_BYTES_MAX, KeyRange, VALUE_BYTES_MAX};

/// Maximum depth of nested transactions.
pub(super) const DEPTH_MAX: usize = 32;

impl Request {
    /// Validates the request. Each list in a transaction may have up to `list_max` items.
    pub fn check(&self, list_max: usize) -> Result<(), StoreError> {
        match self {
            Self::Put(put) => check_put(put),
            Self::DeleteRange(delete) => check_key(&delete.key),
            Self::Txn(txn) => check_txn(txn, list_max),
            Self::Grant(grant) if grant.ttl > TTL_MAX => Err(StoreError::TtlTooLong),
            Self::Grant(grant) if grant.id == NO_LEASE || grant.ttl < 1 => {
                Err(StoreError::Malformed)
            }
            Self::Compact(_) | Self::Grant(_) | Self::Renew(_) | Self::Revoke(_) => Ok(()),
        }
    }
}

/// Whether a range filters its keys by revision.
pub fn has_filter(range: &RangeRequest) -> bool {
    let bounds = [
        range.min_mod_revision,
        range.max_mod_revision,
        range.min_create_revision,
        range.max_create_revision,
    ];
    bounds != [0; 4]
}

/// Validates a range request.
pub fn check_range(range: &RangeRequest) -> Result<(), StoreError> {
    check_key(&range.key)?;
    let is_known = SortOrder::try_from(range.sort_order).is_ok()
        && SortTarget::try_from(range.sort_target).is_ok();
    if is_known { Ok(()) } else { Err(StoreError::InvalidSortOption) }
}

/// Validates a transaction. Each list may have up to `list_max` items. For a nested transaction,
/// the limit is reduced by the length of its parent's longest list.
pub fn check_txn(txn: &TxnRequest, list_max: usize) -> Result<(), StoreError> {
    check_operations(txn, list_max)?;
    for branch in [&txn.success, &txn.failure] {
        // Fast path: an empty branch or a single put cannot write a key twice.
        let is_single_put = matches!(&branch[..], [RequestOp { request: Some(Op::RequestPut(_)) }]);
        if !branch.is_empty() && !is_single_put {
            written_keys(branch)?;
        }
    }
    Ok(())
}

/// Whether all branches are read-only, so that the transaction can bypass the log.
pub fn is_read_only(txn: &TxnRequest) -> bool {
    let mut ops = txn.success.iter().chain(&txn.failure);
    ops.all(|op| match &op.request {
        Some(Op::RequestRange(_)) => true,
        Some(Op::RequestTxn(nested)) => is_read_only(nested),
        Some(Op::RequestPut(_) | Op::RequestDeleteRange(_)) | None => false,
    })
}

/// Decodes a transaction. Operations are counted first, because a two-byte operation takes over a
/// hundred bytes once decoded.
pub fn decode_txn(message: Bytes) -> Result<TxnRequest, StoreError> {
    count_operations(&message, 0, &mut 0)?;
    super::decode(message)
}

fn count_operations(txn: &[u8], depth: usize, count: &mut usize) -> Result<(), StoreError> {
    const SUCCESS: u32 = 2;
    const FAILURE: u32 = 3;
    const REQUEST_TXN: u32 = 4;
    visit_fields(txn, |number, item| {
        *count += 1;
        if *count > OPERATIONS_MAX || depth > DEPTH_MAX {
            return Err(StoreError::TooManyOperations);
        }
        if number != SUCCESS && number != FAILURE {
            return Ok(());
        }
        visit_fields(item, |number, nested| match number {
            REQUEST_TXN => count_operations(nested, depth + 1, count),
            _ => Ok(()),
        })
    })
}

/// Calls `visit` with the number and content of each length-delimited field.
pub(super) fn visit_fields(
    message: &[u8],
    mut visit: impl FnMut(u32, &[u8]) -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    visit_all_fields(message, |number, content| match content {
        Some(content) => visit(number, content),
        None => Ok(()),
    })
}

/// Calls `visit` with the number of each field, and its content if it is length-delimited.
pub(super) fn visit_all_fields(
    mut message: &[u8],
    mut visit: impl FnMut(u32, Option<&[u8]>) -> Result<(), StoreError>,
) -> Result<(), StoreError> {
    while !message.is_empty() {
        let (number, kind) = decode_key(&mut message).ok().ok_or(StoreError::Malformed)?;
        if kind == WireType::LengthDelimited {
            let len = decode_varint(&mut message).ok().and_then(|len| usize::try_from(len).ok());
            let content = len.and_then(|len| message.split_off(..len));
            visit(number, Some(content.ok_or(StoreError::Malformed)?))?;
        } else {
            let skipped = skip_field(kind, number, &mut message, DecodeContext::default());
            skipped.or(Err(StoreError::Malformed))?;
            visit(number, None)?;
        }
    }
    Ok(())
}

fn check_key(key: &[u8]) -> Result<(), StoreError> {
    if key.is_empty() { Err(StoreError::KeyEmpty) } else { Ok(()) }
}

fn check_put(put: &PutRequest) -> Result<(), StoreError> {
    check_key(&put.key)?;
    if put.ignore_value && !put.value.is_empty() {
        return Err(StoreError::ValueProvided);
    }
    if put.ignore_lease && put.lease != NO_LEASE {
        return Err(StoreError::LeaseProvided);
    }
    if put.key.len() > KEY_BYTES_MAX {
        return Err(StoreError::KeyTooLong);
    }
    if put.value.len() > VALUE_BYTES_MAX {
        return Err(StoreError::ValueTooLong);
    }
    Ok(())
}

fn check_operations(txn: &TxnRequest, list_max: usize) -> Result<(), StoreError> {
    let longest = txn.compare.len().max(txn.success.len()).max(txn.failure.len());
    let remaining = list_max.checked_sub(longest).ok_or(StoreError::TooManyOperations)?;
    txn.compare.iter().try_for_each(|compare| check_key(&compare.key))?;
    txn.success.iter().chain(&txn.failure).try_for_each(|op| match &op.request {
        Some(Op::RequestRange(range)) => check_range(range),
        Some(Op::RequestPut(put)) => check_put(put),
        Some(Op::RequestDeleteRange(delete)) => check_key(&delete.key),
        Some(Op::RequestTxn(nested)) => check_operations(nested, remaining),
        None => Err(StoreError::OperationEmpty),
    })
}

/// The keys that a branch may put, and the ranges that it may delete.
#[derive(Default)]
struct WrittenKeys<'a> {
    puts: BTreeSet<&'a [u8]>,
    /// Disjoint ranges, by their first key.
    deletions: BTreeMap<&'a [u8], KeyRange<'a>>,
}

impl<'a> WrittenKeys<'a> {
    fn put(&mut self, key: &'a [u8]) -> Result<(), StoreError> {
        let is_new = !self.is_deleted(key) && self.puts.insert(key);
        if is_new { Ok(()) } else { Err(StoreError::DuplicateKey) }
    }

    fn is_deleted(&self, key: &'a [u8]) -> bool {
        self.deletions
            .range::<&[u8], _>(..=key)
            .next_back()
            .is_some_and(|(_, range)| range.contains(key))
    }

    fn delete(&mut self, mut range: KeyRange<'a>) {
        // etcd ignores unbounded ranges here, and its clients may rely on that.
        if range.is_empty() || range.end() == Bound::Unbounded {
            return;
        }
        if range.is_single() && self.is_deleted(range.key) {
            return;
        }
        // Merge the range with all ranges that it overlaps, so that the ranges stay disjoint.
        let before = self.deletions.range::<&[u8], _>(..=range.key).next_back();
        if let Some((&key, other)) = before
            && other.contains(range.key)
        {
            range.key = key;
        }
        while let Some((&key, &other)) = self.deletions.range::<&[u8], _>(range.key..).next()
            && range.contains(key)
        {
            // A single key has an empty `range_end`, so it never extends the range.
            range.range_end = range.range_end.max(other.range_end);
            self.deletions.remove(key);
        }
        self.deletions.insert(range.key, range);
    }
}

/// Rejects a branch that puts a key twice, or puts and deletes it. As in etcd, a nested put may
/// precede a deletion in a later nested transaction.
fn written_keys(branch: &[RequestOp]) -> Result<WrittenKeys<'_>, StoreError> {
    let ops = || branch.iter().filter_map(|op| op.request.as_ref());
    let mut keys = WrittenKeys::default();
    for op in ops() {
        if let Op::RequestDeleteRange(delete) = op {
            keys.delete(KeyRange::new(&delete.key, &delete.range_end));
        }
    }
    for op in ops() {
        let Op::RequestTxn(nested) = op else { continue };
        // Only one of the two branches runs.
        let success = written_keys(&nested.success)?;
        let failure = written_keys(&nested.failure)?;
        success.puts.union(&failure.puts).try_for_each(|key| keys.put(key))?;
        for range in success.deletions.into_values().chain(failure.deletions.into_values()) {
            keys.delete(range);
        }
    }
    for op in ops() {
        if let Op::RequestPut(put) = op {
            keys.put(&put.key)?;
        }
    }
    Ok(keys)
}
