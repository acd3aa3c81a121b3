//! The codes and texts of etcd's errors. Clients compare the texts, so they belong to the protocol.

use std::sync::atomic::{AtomicU64, Ordering};

use raft_api::reason::Reason;
use raft_kv::auth::AuthError;
use raft_kv::request::StoreError;
use tonic::{Code, Status};

use crate::NodeError;

/// Why a call failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallError {
    /// The store refused the request, and is unchanged.
    Store(StoreError),
    /// The store refused a change of the users or roles.
    Auth(AuthError),
    /// The node did not serve the request.
    Node(NodeError),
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
            CallError::Auth(error) => known(code_of(error), error),
            CallError::Node(error) => error.into(),
        }
    }
}

impl From<NodeError> for Status {
    fn from(error: NodeError) -> Self {
        match error {
            NodeError::TimedOut => known(Code::Unavailable, "request timed out"),
            NodeError::NoLeader => known(Code::Unavailable, "no leader"),
            NodeError::Overloaded => known(Code::ResourceExhausted, "too many requests"),
            NodeError::ShortOfMemory => known(
                Code::ResourceExhausted,
                "the member is short of memory: read fewer keys at a time, or try again later",
            ),
            NodeError::NoSpace => known(Code::ResourceExhausted, "mvcc: database space exceeded"),
            NodeError::TooLarge => known(Code::InvalidArgument, "request is too large"),
            NodeError::NotUpgraded => status_of(StoreError::NotUpgraded),
            NodeError::Stopped => known(Code::Unavailable, "server stopped"),
            // After this code, clients open their stream again.
            NodeError::RightsLost => known(Code::Unavailable, "the client has lost rights"),
        }
    }
}

/// The status for an error of the store. An error that etcd does not have keeps the store's text.
pub fn status_of(error: StoreError) -> Status {
    let invalid = |text| known(Code::InvalidArgument, text);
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
            known(Code::OutOfRange, "mvcc: required revision has been compacted")
        }
        StoreError::FutureRevision => {
            known(Code::OutOfRange, "mvcc: required revision is a future revision")
        }
        StoreError::LeaseNotFound => known(Code::NotFound, "requested lease not found"),
        StoreError::LeaseExists => known(Code::FailedPrecondition, "lease already exists"),
        StoreError::TtlTooLong => known(Code::OutOfRange, "too large lease TTL"),
        StoreError::PermissionDenied => denial(Code::PermissionDenied, "permission denied"),
        StoreError::NoCredentials => denial(Code::InvalidArgument, "user name is empty"),
        StoreError::InvalidToken => denial(Code::Unauthenticated, "invalid auth token"),
        StoreError::Malformed | StoreError::KeyTooLong => known(Code::InvalidArgument, error),
        StoreError::NotUpgraded | StoreError::LeaseRenewed => {
            known(Code::FailedPrecondition, error)
        }
        StoreError::ReadsTooMuch => known(Code::ResourceExhausted, error),
    }
}

fn code_of(error: AuthError) -> Code {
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
pub(crate) fn wrong_password() -> Status {
    denial(Code::InvalidArgument, "authentication failed, invalid user ID or password")
}

fn denial(code: Code, text: &str) -> Status {
    count_denial();
    let reason = if code == Code::PermissionDenied { Reason::Denied } else { Reason::Credentials };
    reason.attach(known(code, text))
}

static DENIALS: AtomicU64 = AtomicU64::new(0);

/// The number of requests and logins that this process has denied.
pub fn denials() -> u64 {
    DENIALS.load(Ordering::Relaxed)
}

/// Counts a denial. The functions of this module that create a status count by themselves.
pub fn count_denial() {
    DENIALS.fetch_add(1, Ordering::Relaxed);
}

/// The refusal or the end of a stream for lack of memory. After this code, clients open the stream again.
pub(crate) fn no_memory_for_stream() -> Status {
    known(Code::Unavailable, "the member has no memory for this stream: try again later")
}

/// A status with the prefix of etcd's errors.
pub(crate) fn known(code: Code, text: impl std::fmt::Display) -> Status {
    Status::new(code, format!("etcdserver: {text}"))
}
