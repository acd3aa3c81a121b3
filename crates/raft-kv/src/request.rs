//! The commands added in state machine version 2, and their responses.
//!
//! ```text
//! request   tag · Protobuf message
//! response  tag of the request · Protobuf message
//! error     31 · code u8
//!
//! tags      16 put, 17 delete range, 18 transaction, 19 compact, 20 grant, 21 renew, 22 revoke
//! ```

mod author;
mod check;
mod outline;

use bytes::Bytes;
use prost::Message;
use prost::encoding::{WireType, decode_varint};

pub use self::author::{Author, LARGE_DELETION_KEYS, attribute};
pub use self::check::{check_range, check_txn, decode_txn, has_filter, is_read_only};
pub use self::outline::Outline;
use crate::messages::request_op::Request as Op;
use crate::messages::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse,
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseRevokeResponse, PutRequest, PutResponse, ResponseHeader, TxnRequest, TxnResponse,
};
use crate::{KEY_BYTES_MAX, KeyRange, VALUE_BYTES_MAX};

/// Maximum number of comparisons and operations in a transaction, including nested ones.
pub const OPERATIONS_MAX: usize = 16_384;

/// Maximum lease TTL in seconds.
pub const TTL_MAX: i64 = 9_000_000_000;

/// The lease ID of a key that is not attached to a lease.
pub(crate) const NO_LEASE: i64 = 0;

/// A command that requires state machine version 2.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// Sets a key.
    Put(PutRequest),
    /// Deletes a range of keys.
    DeleteRange(DeleteRangeRequest),
    /// Runs a transaction.
    Txn(TxnRequest),
    /// Discards the history before a revision.
    Compact(CompactionRequest),
    /// Creates a lease. Its ID must not be 0.
    Grant(LeaseGrantRequest),
    /// Renews a lease by assigning it a new serial number.
    Renew(LeaseKeepAliveRequest),
    /// Revokes a lease and deletes its keys.
    Revoke(Revoke),
}

/// A request to revoke a lease.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Revoke {
    /// The lease.
    #[prost(int64, tag = "1")]
    pub id: i64,
    /// For an expiry, the lease's expected serial number. This prevents a late or duplicate expiry
    /// from revoking a lease that has since been renewed.
    #[prost(uint64, optional, tag = "2")]
    pub serial: Option<u64>,
    /// Every attached key must start with one of these prefixes. The empty prefix allows all keys.
    /// Since state machine version 3, the command's identity restricts the keys instead.
    #[prost(bytes = "bytes", repeated, tag = "3")]
    pub prefixes: Vec<Bytes>,
}

/// The result of a [`Request`]. Its headers contain only revisions.
#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    Put(PutResponse),
    DeleteRange(DeleteRangeResponse),
    Txn(TxnResponse),
    Compact(CompactionResponse),
    Grant(LeaseGrantResponse),
    Renew(LeaseKeepAliveResponse),
    Revoke(LeaseRevokeResponse),
}

/// Why a request or a read failed. The store is unchanged. The discriminants are the error codes in
/// responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, prost::Enumeration)]
#[repr(i32)]
pub enum StoreError {
    #[error("the request is malformed")]
    Malformed = 0,
    #[error(
        "revisions, transactions and leases are unavailable until `raft-client upgrade` has run"
    )]
    NotUpgraded = 1,
    #[error("the key is empty")]
    KeyEmpty = 2,
    #[error("the key is too long: the limit is {KEY_BYTES_MAX} bytes")]
    KeyTooLong = 3,
    #[error("the value is too large: the limit is {VALUE_BYTES_MAX} bytes")]
    ValueTooLong = 4,
    #[error("the key does not exist")]
    KeyNotFound = 5,
    #[error("a put that keeps the old value must not specify a value")]
    ValueProvided = 6,
    #[error("a put that keeps the old lease must not specify a lease")]
    LeaseProvided = 7,
    #[error("the transaction changes a key twice")]
    DuplicateKey = 8,
    #[error("the transaction has too many operations")]
    TooManyOperations = 9,
    #[error("the transaction contains an empty operation")]
    OperationEmpty = 10,
    #[error("invalid sort option")]
    InvalidSortOption = 11,
    #[error("the revision has been compacted")]
    Compacted = 12,
    #[error("the revision is in the future")]
    FutureRevision = 13,
    #[error("the lease does not exist")]
    LeaseNotFound = 14,
    #[error("the lease already exists")]
    LeaseExists = 15,
    #[error("the lease TTL is too large: the limit is {TTL_MAX} seconds")]
    TtlTooLong = 16,
    #[error("the lease was renewed")]
    LeaseRenewed = 17,
    #[error("permission denied")]
    PermissionDenied = 18,
    #[error("the request reads too many keys or bytes")]
    ReadsTooMuch = 19,
    #[error("the cluster requires a user name and password")]
    NoCredentials = 20,
    #[error("the token is invalid or has expired")]
    InvalidToken = 21,
}

impl StoreError {
    /// Extracts an authentication or authorization error from the result of any command or query.
    #[inline]
    pub fn denial_in(result: &[u8]) -> Option<Self> {
        let &[ERROR, code] = result else { return None };
        Self::try_from(i32::from(code)).ok().filter(|error| error.is_denial())
    }

    /// Whether this is an authentication or authorization error.
    pub fn is_denial(self) -> bool {
        matches!(self, Self::PermissionDenied | Self::NoCredentials | Self::InvalidToken)
    }
}

/// How a request accesses keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyUse {
    /// The response depends on the keys.
    Read,
    /// The request may change the keys.
    Write,
}

const PUT: u8 = 16;
const DELETE_RANGE: u8 = 17;
const TXN: u8 = 18;
const COMPACT: u8 = 19;
const GRANT: u8 = 20;
const RENEW: u8 = 21;
const REVOKE: u8 = 22;
const ERROR: u8 = 31;

/// Maximum number of prefixes in a [`Revoke`].
const PREFIXES_MAX: usize = OPERATIONS_MAX;

impl Revoke {
    /// Revokes the lease, regardless of its keys.
    pub fn new(id: i64) -> Self {
        Self { id, serial: None, prefixes: vec![Bytes::new()] }
    }

    /// Revokes the lease if it still has this serial number.
    pub fn expiry(id: i64, serial: u64) -> Self {
        Self { serial: Some(serial), ..Self::new(id) }
    }
}

impl Request {
    /// Whether a command is tagged as a request rather than a [`crate::Command`].
    pub fn has_tag(command: &[u8]) -> bool {
        matches!(command.first(), Some(PUT..=REVOKE))
    }

    /// Encodes the request as a command.
    pub fn encode(&self) -> Bytes {
        match self {
            Self::Put(message) => encode_tagged(PUT, message),
            Self::DeleteRange(message) => encode_tagged(DELETE_RANGE, message),
            Self::Txn(message) => encode_tagged(TXN, message),
            Self::Compact(message) => encode_tagged(COMPACT, message),
            Self::Grant(message) => encode_tagged(GRANT, message),
            Self::Renew(message) => encode_tagged(RENEW, message),
            Self::Revoke(message) => encode_tagged(REVOKE, message),
        }
    }

    /// Decodes a command without copying keys or values. See also [`Request::check`].
    pub fn decode(command: &Bytes) -> Result<Self, StoreError> {
        if let Some((key, value)) = plain_put(command) {
            let [key, value] = [key, value].map(|field| command.slice_ref(field));
            return Ok(Self::Put(PutRequest { key, value, ..PutRequest::default() }));
        }
        let (tag, message) = split(command)?;
        match tag {
            PUT => decode(message).map(Self::Put),
            DELETE_RANGE => decode(message).map(Self::DeleteRange),
            TXN => decode_txn(message).map(Self::Txn),
            COMPACT => decode(message).map(Self::Compact),
            GRANT => decode(message).map(Self::Grant),
            RENEW => decode(message).map(Self::Renew),
            REVOKE => {
                let mut fields = 0;
                check::visit_fields(&message, |_, _| {
                    fields += 1;
                    if fields > PREFIXES_MAX { Err(StoreError::Malformed) } else { Ok(()) }
                })?;
                decode(message).map(Self::Revoke)
            }
            _ => Err(StoreError::Malformed),
        }
    }

    /// The keys that the request may read or write, in both branches of a transaction. Lease and
    /// compaction requests do not specify keys.
    pub fn keys(&self) -> Vec<(KeyRange<'_>, KeyUse)> {
        let mut keys = Vec::new();
        match self {
            Self::Put(put) => {
                add_written_range(KeyRange::new(&put.key, &[]), put.prev_kv, &mut keys);
            }
            Self::DeleteRange(delete) => {
                add_written_range(
                    KeyRange::new(&delete.key, &delete.range_end),
                    delete.prev_kv,
                    &mut keys,
                );
            }
            Self::Txn(txn) => return keys_of_txn(txn),
            Self::Compact(_) | Self::Grant(_) | Self::Renew(_) | Self::Revoke(_) => (),
        }
        keys
    }

    /// The leases that the request may renew, revoke or attach a key to, in both branches of a
    /// transaction.
    pub fn leases(&self) -> Vec<i64> {
        let mut leases = Vec::new();
        match self {
            Self::Put(put) => leases.push(put.lease),
            Self::Renew(renew) => leases.push(renew.id),
            Self::Revoke(revoke) => leases.push(revoke.id),
            Self::Txn(txn) => txn_leases(txn, &mut leases),
            Self::DeleteRange(_) | Self::Compact(_) | Self::Grant(_) => (),
        }
        leases.retain(|&id| id != NO_LEASE);
        leases.sort_unstable();
        leases.dedup();
        leases
    }
}

fn txn_leases(txn: &TxnRequest, leases: &mut Vec<i64>) {
    for op in txn.success.iter().chain(&txn.failure).filter_map(|op| op.request.as_ref()) {
        match op {
            Op::RequestPut(put) => leases.push(put.lease),
            Op::RequestTxn(nested) => txn_leases(nested, leases),
            Op::RequestRange(_) | Op::RequestDeleteRange(_) => (),
        }
    }
}

/// The keys that a transaction may read or write, in both branches.
pub fn keys_of_txn(txn: &TxnRequest) -> Vec<(KeyRange<'_>, KeyUse)> {
    let compared =
        txn.compare.iter().map(|compare| KeyRange::new(&compare.key, &compare.range_end));
    let mut keys: Vec<_> = compared.map(|range| (range, KeyUse::Read)).collect();
    for op in txn.success.iter().chain(&txn.failure).filter_map(|op| op.request.as_ref()) {
        match op {
            Op::RequestRange(range) => {
                keys.push((KeyRange::new(&range.key, &range.range_end), KeyUse::Read));
            }
            Op::RequestPut(put) => {
                add_written_range(KeyRange::new(&put.key, &[]), put.prev_kv, &mut keys);
            }
            Op::RequestDeleteRange(delete) => {
                add_written_range(
                    KeyRange::new(&delete.key, &delete.range_end),
                    delete.prev_kv,
                    &mut keys,
                );
            }
            Op::RequestTxn(nested) => keys.extend(keys_of_txn(nested)),
        }
    }
    keys
}

fn add_written_range<'a>(
    range: KeyRange<'a>,
    prev_kv: bool,
    keys: &mut Vec<(KeyRange<'a>, KeyUse)>,
) {
    keys.push((range, KeyUse::Write));
    if prev_kv {
        keys.push((range, KeyUse::Read));
    }
}

impl Response {
    /// Encodes the result of a request.
    pub fn encode(result: &Result<Self, StoreError>) -> Bytes {
        match result {
            Ok(Self::Put(message)) => encode_tagged(PUT, message),
            Ok(Self::DeleteRange(message)) => encode_tagged(DELETE_RANGE, message),
            Ok(Self::Txn(message)) => encode_tagged(TXN, message),
            Ok(Self::Compact(message)) => encode_tagged(COMPACT, message),
            Ok(Self::Grant(message)) => encode_tagged(GRANT, message),
            Ok(Self::Renew(message)) => encode_tagged(RENEW, message),
            Ok(Self::Revoke(message)) => encode_tagged(REVOKE, message),
            Err(error) => vec![ERROR, *error as u8].into(),
        }
    }

    /// Decodes the result of a request. Returns `None` if the bytes are not a valid result, in
    /// which case the outcome is unknown.
    pub fn decode(result: &Bytes) -> Option<Result<Self, StoreError>> {
        let (tag, message) = split(result).ok()?;
        let response = match (tag, &*message) {
            (PUT, _) => decode(message).map(Self::Put),
            (DELETE_RANGE, _) => decode(message).map(Self::DeleteRange),
            (TXN, _) => decode(message).map(Self::Txn),
            (COMPACT, _) => decode(message).map(Self::Compact),
            (GRANT, _) => decode(message).map(Self::Grant),
            (RENEW, _) => decode(message).map(Self::Renew),
            (REVOKE, _) => decode(message).map(Self::Revoke),
            (ERROR, &[code]) => return StoreError::try_from(i32::from(code)).ok().map(Err),
            // State machine version 1 does not recognise the tag.
            (crate::command::INVALID, _) => return Some(Err(StoreError::NotUpgraded)),
            _ => return None,
        };
        response.ok().map(Ok)
    }

    /// Like [`Response::decode`], but decodes only the header, which is the first field of every
    /// response. Returns it with the other fields.
    pub fn split_header(result: &Bytes) -> Option<Result<(ResponseHeader, Bytes), StoreError>> {
        const FIRST_FIELD: u8 = 0x0a;
        let [PUT..=REVOKE, FIRST_FIELD, ..] = result[..] else {
            return Self::decode(result)?.err().map(Err);
        };
        let mut rest = &result[2..];
        let header = ResponseHeader::decode_length_delimited(&mut rest).ok()?;
        Some(Ok((header, result.slice_ref(rest))))
    }
}

/// Returns the key and value of a put that has no other fields. This is the most common command,
/// and the generic decoder takes several times as long.
fn plain_put(command: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut rest = command.strip_prefix(&[PUT])?;
    let mut field = |number: u8| {
        rest = rest.strip_prefix(&[number << 3 | WireType::LengthDelimited as u8])?;
        let length = usize::try_from(decode_varint(&mut rest).ok()?).ok()?;
        rest.split_off(..length)
    };
    let key = field(1)?;
    let value = field(2)?;
    rest.is_empty().then_some((key, value))
}

fn encode_tagged(tag: u8, message: &impl Message) -> Bytes {
    let mut out = Vec::with_capacity(1 + message.encoded_len());
    out.push(tag);
    message.encode_raw(&mut out);
    out.into()
}

fn split(bytes: &Bytes) -> Result<(u8, Bytes), StoreError> {
    Ok((*bytes.first().ok_or(StoreError::Malformed)?, bytes.slice(1..)))
}

fn decode<M: Message + Default>(message: Bytes) -> Result<M, StoreError> {
    M::decode(message).ok().ok_or(StoreError::Malformed)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes of different versions must agree on every command, even a malformed one.
    #[test]
    fn fast_path_for_puts_agrees_with_the_generic_decoder() {
        let check = |command: &[u8]| {
            let command = Bytes::copy_from_slice(command);
            let expected = decode(command.slice(1..)).map(Request::Put);
            assert_eq!(Request::decode(&command), expected, "{command:?}");
        };
        for (length, lease) in [(0, 0), (3, 0), (3, 7), (130, 0)] {
            let value = vec![0x12; length].into();
            let put = PutRequest { key: "key".into(), value, lease, ..PutRequest::default() };
            let command = Request::Put(put).encode();
            assert_eq!(plain_put(&command).is_some(), length > 0 && lease == 0);
            for position in 1..command.len() {
                check(&command[..position]);
                for byte in 0..=u8::MAX {
                    let mut changed = command.to_vec();
                    changed[position] = byte;
                    check(&changed);
                }
            }
        }
    }
}
