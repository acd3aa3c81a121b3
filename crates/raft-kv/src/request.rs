//! The commands that version 2 of the rules adds, and their responses. Internal.
//!
//! ```text
//! request   tag · Protobuf message
//! response  tag of the request · Protobuf message
//! error     31 · code u8
//!
//! tags      16 put, 17 delete range, 18 transaction, 19 compact, 20 grant, 21 renew, 22 revoke
//! ```

mod check;
mod outline;

use bytes::Bytes;
use prost::Message;

pub use self::check::{check_range, check_txn, decode_txn, is_read_only};
#[doc(hidden)]
pub use self::outline::Outline;
use crate::messages::request_op::Request as Op;
use crate::messages::{
    CompactionRequest, CompactionResponse, DeleteRangeRequest, DeleteRangeResponse,
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse,
    LeaseRevokeResponse, PutRequest, PutResponse, ResponseHeader, TxnRequest, TxnResponse,
};
use crate::{KEY_BYTES_MAX, KeyRange, VALUE_BYTES_MAX};

/// Maximum number of comparisons and operations in a transaction, with all nested transactions.
pub const OPERATIONS_MAX: usize = 16_384;

/// Maximum time to live of a lease, in seconds.
pub const TTL_MAX: i64 = 9_000_000_000;

/// The lease id of a key that is not attached to a lease.
pub(crate) const NO_LEASE: i64 = 0;

/// A command that needs version 2 of the rules.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// Sets a key.
    Put(PutRequest),
    /// Deletes the keys of a range.
    DeleteRange(DeleteRangeRequest),
    /// Runs a transaction.
    Txn(TxnRequest),
    /// Gives up the history before a revision.
    Compact(CompactionRequest),
    /// Creates a lease. Its id must not be 0.
    Grant(LeaseGrantRequest),
    /// Gives a lease a new serial number.
    Renew(LeaseKeepAliveRequest),
    /// Ends a lease, and deletes its keys.
    Revoke(Revoke),
}

/// The request to end a lease.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Revoke {
    /// The lease.
    #[prost(int64, tag = "1")]
    pub id: i64,
    /// For an expiry: the serial number that the lease must still have. So a late or repeated expiry
    /// cannot end a lease that has been renewed since.
    #[prost(uint64, optional, tag = "2")]
    pub serial: Option<u64>,
    /// Each key of the lease must begin with one of these prefixes. The empty prefix allows all keys.
    /// From version 3 of the rules on, the identity of the command restricts the keys instead.
    #[prost(bytes = "bytes", repeated, tag = "3")]
    pub prefixes: Vec<Bytes>,
}

/// The result of a [`Request`]. Its headers contain only revisions.
#[derive(Clone, Debug, PartialEq)]
#[expect(missing_docs, reason = "each variant answers the request of the same name")]
pub enum Response {
    Put(PutResponse),
    DeleteRange(DeleteRangeResponse),
    Txn(TxnResponse),
    Compact(CompactionResponse),
    Grant(LeaseGrantResponse),
    Renew(LeaseKeepAliveResponse),
    Revoke(LeaseRevokeResponse),
}

/// Why a request or a read failed. The store is unchanged. The numbers are the codes in responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, prost::Enumeration)]
#[repr(i32)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum StoreError {
    #[error("the request is malformed")]
    Malformed = 0,
    #[error(
        "the cluster has no revisions, transactions and leases until `raft-client upgrade` has run"
    )]
    NotUpgraded = 1,
    #[error("the key is empty")]
    KeyEmpty = 2,
    #[error("the key has more than the {KEY_BYTES_MAX} bytes allowed")]
    KeyTooLong = 3,
    #[error("the value has more than the {VALUE_BYTES_MAX} bytes allowed")]
    ValueTooLong = 4,
    #[error("the key does not exist")]
    KeyNotFound = 5,
    #[error("a put that keeps the old value has a value")]
    ValueProvided = 6,
    #[error("a put that keeps the old lease has a lease")]
    LeaseProvided = 7,
    #[error("the transaction changes a key twice")]
    DuplicateKey = 8,
    #[error("the transaction has too many operations")]
    TooManyOperations = 9,
    #[error("an operation of the transaction is empty")]
    OperationEmpty = 10,
    #[error("the order of the range is unknown")]
    InvalidSortOption = 11,
    #[error("the revision is compacted")]
    Compacted = 12,
    #[error("the revision lies in the future")]
    FutureRevision = 13,
    #[error("the lease does not exist")]
    LeaseNotFound = 14,
    #[error("the lease exists already")]
    LeaseExists = 15,
    #[error("a lease lasts at most {TTL_MAX} seconds")]
    TtlTooLong = 16,
    #[error("the lease was renewed")]
    LeaseRenewed = 17,
    #[error("permission denied")]
    PermissionDenied = 18,
    #[error("the request reads too many keys or bytes")]
    ReadsTooMuch = 19,
    #[error("the cluster needs a user and a password")]
    NoCredentials = 20,
    #[error("the token is invalid or has expired")]
    InvalidToken = 21,
}

impl StoreError {
    /// The error in the result of any command or query, if the sender lacks the rights for it.
    #[inline]
    pub fn denial_in(result: &[u8]) -> Option<Self> {
        let &[ERROR, code] = result else { return None };
        Self::try_from(i32::from(code)).ok().filter(|error| error.is_denial())
    }

    /// Whether the client lacks valid credentials or a right.
    pub fn is_denial(self) -> bool {
        matches!(self, Self::PermissionDenied | Self::NoCredentials | Self::InvalidToken)
    }
}

/// What a request does with some keys.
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
    /// Ends the lease, whichever keys it has.
    pub fn new(id: i64) -> Self {
        Self { id, serial: None, prefixes: vec![Bytes::new()] }
    }

    /// Ends the lease if it still has this serial number.
    pub fn expiry(id: i64, serial: u64) -> Self {
        Self { serial: Some(serial), ..Self::new(id) }
    }
}

impl Request {
    /// Whether a command has the tag of a request, and not that of a [`crate::Command`].
    pub fn has_tag(command: &[u8]) -> bool {
        matches!(command.first(), Some(PUT..=REVOKE))
    }

    /// Encodes the request as a command.
    pub fn encode(&self) -> Bytes {
        match self {
            Self::Put(message) => tagged(PUT, message),
            Self::DeleteRange(message) => tagged(DELETE_RANGE, message),
            Self::Txn(message) => tagged(TXN, message),
            Self::Compact(message) => tagged(COMPACT, message),
            Self::Grant(message) => tagged(GRANT, message),
            Self::Renew(message) => tagged(RENEW, message),
            Self::Revoke(message) => tagged(REVOKE, message),
        }
    }

    /// Decodes a command. The parts share the memory of the input. See also [`Request::check`].
    pub fn decode(command: &Bytes) -> Result<Self, StoreError> {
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
                check::fields(&message, |_, _| {
                    fields += 1;
                    if fields > PREFIXES_MAX { Err(StoreError::Malformed) } else { Ok(()) }
                })?;
                decode(message).map(Self::Revoke)
            }
            _ => Err(StoreError::Malformed),
        }
    }

    /// The keys that the request may read or write, in both branches of a transaction. Requests for
    /// leases and compactions name no keys.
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

    /// The leases that the request may renew, revoke or attach a key to, in both branches of a transaction.
    pub fn leases(&self) -> Vec<i64> {
        let mut leases = Vec::new();
        match self {
            Self::Put(put) => leases.push(put.lease),
            Self::Renew(renew) => leases.push(renew.id),
            Self::Revoke(revoke) => leases.push(revoke.id),
            Self::Txn(txn) => leases_of_txn(txn, &mut leases),
            Self::DeleteRange(_) | Self::Compact(_) | Self::Grant(_) => (),
        }
        leases.retain(|&id| id != NO_LEASE);
        leases.sort_unstable();
        leases.dedup();
        leases
    }
}

fn leases_of_txn(txn: &TxnRequest, leases: &mut Vec<i64>) {
    for op in txn.success.iter().chain(&txn.failure).filter_map(|op| op.request.as_ref()) {
        match op {
            Op::RequestPut(put) => leases.push(put.lease),
            Op::RequestTxn(nested) => leases_of_txn(nested, leases),
            Op::RequestRange(_) | Op::RequestDeleteRange(_) => (),
        }
    }
}

/// The keys that a transaction may read or write, in both branches.
pub fn keys_of_txn(txn: &TxnRequest) -> Vec<(KeyRange<'_>, KeyUse)> {
    let compared = txn.compare.iter().map(|it| KeyRange::new(&it.key, &it.range_end));
    let mut keys: Vec<_> = compared.map(|range| (range, KeyUse::Read)).collect();
    for op in txn.success.iter().chain(&txn.failure).filter_map(|op| op.request.as_ref()) {
        match op {
            Op::RequestRange(it) => {
                keys.push((KeyRange::new(&it.key, &it.range_end), KeyUse::Read));
            }
            Op::RequestPut(it) => {
                add_written_range(KeyRange::new(&it.key, &[]), it.prev_kv, &mut keys);
            }
            Op::RequestDeleteRange(it) => {
                add_written_range(KeyRange::new(&it.key, &it.range_end), it.prev_kv, &mut keys);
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
            Ok(Self::Put(message)) => tagged(PUT, message),
            Ok(Self::DeleteRange(message)) => tagged(DELETE_RANGE, message),
            Ok(Self::Txn(message)) => tagged(TXN, message),
            Ok(Self::Compact(message)) => tagged(COMPACT, message),
            Ok(Self::Grant(message)) => tagged(GRANT, message),
            Ok(Self::Renew(message)) => tagged(RENEW, message),
            Ok(Self::Revoke(message)) => tagged(REVOKE, message),
            Err(error) => vec![ERROR, *error as u8].into(),
        }
    }

    /// Decodes the result of a request. `None` if the bytes are no such result, so that the outcome of
    /// the request is unknown.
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
            // Version 1 of the rules does not know the tag.
            (crate::command::INVALID, _) => return Some(Err(StoreError::NotUpgraded)),
            _ => return None,
        };
        response.ok().map(Ok)
    }

    /// Like [`Response::decode`], but decodes only the header, which is the first field of every response. Returns
    /// it with the other fields.
    pub fn split_header(result: &Bytes) -> Option<Result<(ResponseHeader, Bytes), StoreError>> {
        const FIRST_FIELD: u8 = 0x0a;
        let [PUT..=REVOKE, FIRST_FIELD, ..] = result[..] else {
            return Self::decode(result)?.err().map(Err);
        };
        let mut rest = result.slice(2..);
        let header = ResponseHeader::decode_length_delimited(&mut rest).ok()?;
        Some(Ok((header, rest)))
    }
}

fn tagged(tag: u8, message: &impl Message) -> Bytes {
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
