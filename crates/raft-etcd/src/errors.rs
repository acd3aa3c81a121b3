//! The codes and texts of etcd's errors. Clients compare the texts, so they belong to the protocol.

use raft_kv::request::StoreError;
use tonic::{Code, Status};

use crate::NodeError;

/// Why a call failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallError {
    /// The store refused the request, and is unchanged.
    Store(StoreError),
    /// The node did not serve the request.
    Node(NodeError),
}

impl From<StoreError> for CallError {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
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
        }
    }
}

/// The status for an error of the store. An error that etcd does not have keeps the store's text.
pub(crate) fn status_of(error: StoreError) -> Status {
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
        StoreError::PermissionDenied => known(Code::PermissionDenied, "permission denied"),
        StoreError::Malformed | StoreError::KeyTooLong => known(Code::InvalidArgument, error),
        StoreError::NotUpgraded | StoreError::LeaseRenewed => {
            known(Code::FailedPrecondition, error)
        }
        StoreError::ReadsTooMuch => known(Code::ResourceExhausted, error),
    }
}

/// The refusal or the end of a stream for lack of memory. After this code, clients open the stream again.
pub(crate) fn no_memory_for_stream() -> Status {
    known(Code::Unavailable, "the member has no memory for this stream: try again later")
}

/// A status with the prefix of etcd's errors.
pub(crate) fn known(code: Code, text: impl std::fmt::Display) -> Status {
    Status::new(code, format!("etcdserver: {text}"))
}
