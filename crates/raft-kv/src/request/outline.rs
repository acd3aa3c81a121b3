//! Estimates the cost of a request from its encoding, which is much faster than decoding it.
//!
//! The estimates are exact for encodings produced by Protobuf libraries. For a message with
//! duplicate fields or explicit default values, they can be too high, but never too low.

use super::check::{DEPTH_MAX, visit_all_fields, visit_fields};
use super::{DELETE_RANGE, PUT, REVOKE, StoreError, TXN, plain_put};

/// Field numbers of a transaction, an operation, and their nested messages.
const COMPARE: u32 = 1;
const SUCCESS: u32 = 2;
const FAILURE: u32 = 3;
const OP_RANGE: u32 = 1;
const OP_PUT: u32 = 2;
const OP_DELETE_RANGE: u32 = 3;
const OP_TXN: u32 = 4;
const RANGE_END: u32 = 2;
const RANGE_REVISION: u32 = 4;
const COMPARE_RANGE_END: u32 = 64;
const PUT_LEASE: u32 = 3;

/// The cost of a request, independent of the store's state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Outline {
    /// An upper bound on the keys, leases and lease attachments that the request adds or
    /// overwrites.
    pub items_written_max: u64,
    /// An upper bound on the keys that the request deletes.
    pub keys_deleted_max: u64,
    /// Whether the execution time depends on the store, not just on the request size.
    pub may_take_long: bool,
}

impl Outline {
    /// Estimates the cost of a command whose identity prefix has been stripped.
    pub fn of(command: &[u8]) -> Self {
        let simple = Self { items_written_max: 1, keys_deleted_max: 0, may_take_long: false };
        let outline = match command.split_first() {
            _ if plain_put(command).is_some() => Ok(simple),
            Some((&PUT, put)) => {
                put_items(put).map(|items| Self { items_written_max: items, ..simple })
            }
            Some((&DELETE_RANGE, delete)) => keys_deleted_max(delete).map(|keys| Self {
                keys_deleted_max: keys,
                may_take_long: keys > 1,
                ..simple
            }),
            Some((&TXN, txn)) => Self::for_txn(txn, 0),
            Some((&REVOKE, _)) => {
                Ok(Self { keys_deleted_max: u64::MAX, may_take_long: true, ..simple })
            }
            _ => Ok(simple),
        };
        // On error, the store cannot decode the command either, so it is cheap.
        outline.unwrap_or(simple)
    }

    fn for_txn(txn: &[u8], depth: usize) -> Result<Self, StoreError> {
        if depth > DEPTH_MAX + 1 {
            return Err(StoreError::TooManyOperations);
        }
        let mut success = Self::default();
        let mut failure = Self::default();
        visit_fields(txn, |number, item| match number {
            COMPARE => {
                success.may_take_long |= has_any(item, &[COMPARE_RANGE_END])?;
                Ok(())
            }
            SUCCESS => success.add_operation(item, depth),
            FAILURE => failure.add_operation(item, depth),
            _ => Ok(()),
        })?;
        Ok(Self {
            items_written_max: success.items_written_max.max(failure.items_written_max),
            keys_deleted_max: success.keys_deleted_max.max(failure.keys_deleted_max),
            may_take_long: success.may_take_long || failure.may_take_long,
        })
    }

    fn add_operation(&mut self, operation: &[u8], depth: usize) -> Result<(), StoreError> {
        visit_fields(operation, |number, request| {
            match number {
                OP_RANGE => self.may_take_long |= has_any(request, &[RANGE_END, RANGE_REVISION])?,
                OP_PUT => self.items_written_max += put_items(request)?,
                OP_DELETE_RANGE => {
                    let keys = keys_deleted_max(request)?;
                    self.keys_deleted_max = self.keys_deleted_max.saturating_add(keys);
                    self.may_take_long |= keys > 1;
                }
                OP_TXN => {
                    let nested = Self::for_txn(request, depth + 1)?;
                    self.items_written_max += nested.items_written_max;
                    self.keys_deleted_max =
                        self.keys_deleted_max.saturating_add(nested.keys_deleted_max);
                    self.may_take_long |= nested.may_take_long;
                }
                _ => (),
            }
            Ok(())
        })
    }
}

/// A put writes a key and its lease attachment, if any.
fn put_items(put: &[u8]) -> Result<u64, StoreError> {
    has_any(put, &[PUT_LEASE]).map(|has_lease| 1 + u64::from(has_lease))
}

fn keys_deleted_max(deletion: &[u8]) -> Result<u64, StoreError> {
    has_any(deletion, &[RANGE_END]).map(|is_range| if is_range { u64::MAX } else { 1 })
}

fn has_any(message: &[u8], numbers: &[u32]) -> Result<bool, StoreError> {
    let mut is_found = false;
    visit_all_fields(message, |number, _content| {
        is_found |= numbers.contains(&number);
        Ok(())
    })?;
    Ok(is_found)
}
