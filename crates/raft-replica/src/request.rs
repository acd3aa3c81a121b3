//! Client requests and their results.

use bytes::Bytes;
use raft_core::{Index, LogId, MembershipRefusal, NodeId, Token, TransferRefusal};

/// A request that needs an entry in the log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// Correlates the request with its response. A process never reuses a token.
    pub token: Token,
    /// The operation.
    pub kind: RequestKind,
}

/// The operation that a client requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// Apply a command.
    Command {
        /// Identifies the write for deduplication.
        session: Option<SessionHeader>,
        /// The command for the state machine.
        command: Bytes,
    },
    /// Open a session.
    OpenSession,
}

/// Uniquely identifies a client's write (dissertation §6.3).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionHeader {
    /// The ID that the client received when it opened the session.
    pub id: u64,
    /// The write's sequence number within the session, starting at 1.
    pub sequence: u64,
    /// The lowest sequence number whose response the client still needs.
    pub first_outstanding: u64,
}

/// The consistency level of a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consistency {
    /// The response reflects every write that was acknowledged before the request.
    Linearizable,
    /// The read is served from the replica's local state, which may be stale.
    Stale,
}

/// The response to a request. Every request gets exactly one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The request.
    pub token: Token,
    /// The result of the request.
    pub outcome: Outcome,
}

/// The result of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The command was applied.
    Applied {
        /// The log entry that applied the command. After a retry, this is the entry of the first
        /// attempt.
        id: LogId,
        /// The result from the state machine.
        result: Bytes,
        /// Whether an earlier attempt had already applied the command.
        duplicate: bool,
    },
    /// The session was opened.
    SessionOpened {
        /// The log entry that opened the session.
        id: LogId,
        /// The session ID.
        session: u64,
    },
    /// The query was served.
    Read {
        /// The applied index at which the query ran.
        applied: Index,
        /// The result from the state machine.
        result: Bytes,
    },
    /// The membership change, leadership transfer or upgrade is complete.
    Done,
    /// The request was rejected, or its outcome is unknown.
    Refused(Refused),
}

/// Why the replica did not serve a request.
///
/// Except for [`Refused::OutcomeUnknown`], this attempt had no effect, although a rejected
/// membership change may already have added learners. After [`Refused::SessionStale`] or
/// [`Refused::SessionUnknown`], an earlier attempt at the same write may have been applied.
///
/// [`raft_core::Refusal`] is the layer below, and only covers consensus: leadership, overload,
/// membership changes and transfers. It converts into this type, which adds what the core is
/// unaware of: sessions, validation, disk space and the quota.
///
/// `Reason` in `raft-api` belongs to the wire protocol. The server maps this type to a Protobuf or
/// gRPC code, and `Reason` disambiguates a code that has several meanings. For example, it
/// distinguishes an exceeded quota from a full disk, which are both [`Refused::DiskFull`] here.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refused {
    /// This node is not the leader.
    NotLeader {
        /// The leader, if known.
        leader: Option<NodeId>,
    },
    /// Too many requests are pending.
    Overloaded,
    /// The disk is full, or the command would exceed the storage quota.
    DiskFull,
    /// The node lost leadership before the outcome was known. The request may still take effect.
    OutcomeUnknown,
    /// The session was never opened, or has expired.
    SessionUnknown,
    /// The session no longer has the result of the write with this sequence number.
    SessionStale,
    /// The command or query is invalid.
    Invalid(String),
    /// The leader is transferring its leadership.
    Transferring {
        /// The target of the transfer.
        to: NodeId,
    },
    /// The leader rejected or aborted the membership change.
    Membership(MembershipRefusal),
    /// The leader did not transfer its leadership.
    Transfer(TransferRefusal),
}
