//! etcd's error codes and messages. Clients match on the messages, so they are part of the
//! protocol.

use std::sync::atomic::{AtomicU64, Ordering};

use raft_api::pb::Reason;
use raft_kv::auth::AuthError;
use raft_kv::request::StoreError;
use tonic::{Code, Status};

use crate::NodeError;

/// Why a call failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallError {
    /// The store rejected the request and is unchanged.
    Store(StoreError),
    /// The store rejected a user or role change.
    Auth(AuthError),
    /// The node did not serve the request.
    Node(NodeError),
    /// The method does not support an option of the request.
    Unsupported(&'static str),
}

impl From<StoreError> for CallError {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

impl From<AuthError> for CallError {
    fn from(error: AuthError) -> Self {
        Self::Auth(error)
    }
}

impl From<NodeError> for CallError {
    fn from(error: NodeError) -> Self {
        match error {
            NodeError::NotUpgraded => Self::Store(StoreError::NotUpgraded),
            error => Self::Node(error),
        }
    }
}

impl From<CallError> for Status {
    fn from(error: CallError) -> Self {
        match error {
            CallError::Store(error) => status_of(error),
            CallError::Auth(error) => etcd_error(auth_error_code(error), error),
            CallError::Node(error) => error.into(),
            CallError::Unsupported(message) => Self::unimplemented(message),
        }
    }
}

impl From<NodeError> for Status {
    fn from(error: NodeError) -> Self {
        match error {
            NodeError::TimedOut => etcd_error(Code::Unavailable, "request timed out"),
            NodeError::NoLeader => etcd_error(Code::Unavailable, "no leader"),
            NodeError::Overloaded => etcd_error(Code::ResourceExhausted, "too many requests"),
            NodeError::ShortOfMemory => etcd_error(
                Code::ResourceExhausted,
                "the member is low on memory: read fewer keys at a time, try again later, or \
                 raise `storage.memory`",
            ),
            NodeError::ReadTooLarge => etcd_error(
                Code::ResourceExhausted,
                "the request reads too many keys or bytes: it needs more than a quarter of \
                 `storage.memory`; read fewer keys at a time, or raise this setting",
            ),
            NodeError::MessageTooLarge => etcd_error(
                Code::ResourceExhausted,
                "the response exceeds gRPC's limit of 2 GiB: paginate, or use RangeStream",
            ),
            NodeError::Evicted => etcd_error(
                Code::Unavailable,
                "the member aborted this response, because it is loading a snapshot or is low on \
                 memory (`storage.memory`): try again",
            ),
            NodeError::NoSpace => {
                etcd_error(Code::ResourceExhausted, "mvcc: database space exceeded")
            }
            NodeError::TooLarge => etcd_error(Code::InvalidArgument, "request is too large"),
            NodeError::NotUpgraded => status_of(StoreError::NotUpgraded),
            NodeError::Stopped => etcd_error(Code::Unavailable, "server stopped"),
            // Clients reopen their stream on this code.
            NodeError::RightsLost => {
                etcd_error(Code::Unavailable, "the client's permissions were revoked")
            }
        }
    }
}

/// Converts a store error to a status. An error with no etcd equivalent keeps the store's message.
pub fn status_of(error: StoreError) -> Status {
    let invalid = |text| etcd_error(Code::InvalidArgument, text);
    match error {
        StoreError::KeyEmpty => invalid("key is not provided"),
        StoreError::KeyNotFound | StoreError::OperationEmpty => invalid("key not found"),
        StoreError::ValueProvided => invalid("value is provided"),
        StoreError::LeaseProvided => invalid("lease is provided"),
        StoreError::DuplicateKey => invalid("duplicate key given in txn request"),
        StoreError::TooManyOperations => invalid("too many operations in txn request"),
        StoreError::InvalidSortOption => invalid("invalid sort option"),
        StoreError::ValueTooLong => NodeError::TooLarge.into(),
        StoreError::Compacted => {
            etcd_error(Code::OutOfRange, "mvcc: required revision has been compacted")
        }
        StoreError::FutureRevision => {
            etcd_error(Code::OutOfRange, "mvcc: required revision is a future revision")
        }
        StoreError::LeaseNotFound => etcd_error(Code::NotFound, "requested lease not found"),
        StoreError::LeaseExists => etcd_error(Code::FailedPrecondition, "lease already exists"),
        StoreError::TtlTooLong => etcd_error(Code::OutOfRange, "too large lease TTL"),
        StoreError::PermissionDenied => denial_error(Code::PermissionDenied, "permission denied"),
        StoreError::NoCredentials => denial_error(Code::InvalidArgument, "user name is empty"),
        StoreError::InvalidToken => denial_error(Code::Unauthenticated, "invalid auth token"),
        StoreError::Malformed | StoreError::KeyTooLong => etcd_error(Code::InvalidArgument, error),
        StoreError::NotUpgraded | StoreError::LeaseRenewed => {
            etcd_error(Code::FailedPrecondition, error)
        }
        StoreError::ReadsTooMuch => etcd_error(
            Code::ResourceExhausted,
            format_args!("{error}: a write may read 250000 keys and return 15 MiB"),
        ),
    }
}

fn auth_error_code(error: AuthError) -> Code {
    match error {
        AuthError::Invalid
        | AuthError::UserNameEmpty
        | AuthError::RoleNameEmpty
        | AuthError::PermissionMissing
        | AuthError::OldRevision
        | AuthError::NameTooLong
        | AuthError::KeyTooLong => Code::InvalidArgument,
        _ => Code::FailedPrecondition,
    }
}

/// The error for a failed login, whatever its reason.
pub(crate) fn auth_failed_error() -> Status {
    denial_error(Code::InvalidArgument, "authentication failed, invalid user ID or password")
}

fn denial_error(code: Code, text: &str) -> Status {
    count_denial();
    let reason = if code == Code::PermissionDenied { Reason::Denied } else { Reason::Credentials };
    reason.attach(etcd_error(code, text))
}

static DENIALS: AtomicU64 = AtomicU64::new(0);

/// The number of requests and logins that this process has denied.
pub fn denials() -> u64 {
    DENIALS.load(Ordering::Relaxed)
}

/// Counts a denial. The status constructors in this module already call it.
pub fn count_denial() {
    DENIALS.fetch_add(1, Ordering::Relaxed);
}

/// The status that rejects or closes a stream when memory is low. Clients reopen the stream on this
/// code.
pub(crate) fn stream_memory_error() -> Status {
    etcd_error(Code::Unavailable, "not enough memory for this stream: try again later")
}

/// A status with etcd's error prefix.
pub(crate) fn etcd_error(code: Code, text: impl std::fmt::Display) -> Status {
    Status::new(code, format!("etcdserver: {text}"))
}
