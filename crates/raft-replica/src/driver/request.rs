//! The requests that a driver accepts.

use std::time::Duration;

use bytes::Bytes;
use raft_core::{Index, Instant, MembershipChange, NodeId, Term, Token};
use smallvec::SmallVec;

use crate::{Backup, Consistency, Owner, Refused, RequestKind, SessionHeader};

/// How long the leader may delay a write if the sender sets no limit.
///
/// The first attempt in raft-sdk has a slightly longer timeout, so the client learns that the write
/// failed, and retries until its deadline.
pub const DELAY_MAX_DEFAULT: Duration = Duration::from_millis(800);

/// The maximum size of a small request.
pub const SMALL_REQUEST_BYTES_MAX: usize = 4 << 10;

/// The memory overhead per request, on top of its payload.
pub const REQUEST_OVERHEAD_BYTES: usize = 256;

/// A client request, or a batch of small ones.
#[derive(Debug)]
pub struct ClientRequest {
    /// Correlates the request with its response. A batch uses consecutive tokens from this one.
    pub token: Token,
    /// What the client requests.
    pub operation: Operation,
    /// When the node accepted the request.
    pub arrived_at: Instant,
    /// The stream that the request belongs to. Requests from the same stream stay in order.
    pub stream: Option<u64>,
}

/// The operation that a client requests.
#[derive(Debug)]
pub enum Operation {
    /// Appends entries to the log: a single write, or a batch of small writes.
    Propose(Writes),
    /// Reads the state machine: with a single query, or with a batch of small queries.
    Query { queries: SmallVec<Bytes, 1>, consistency: Consistency },
    /// Completes when the event loop may read the state machine directly. Even a stale inspection
    /// never sees the empty state machine that stands in while a snapshot is loaded.
    Inspect(Consistency),
    /// Applies the locally available entries up to `index`, which the leader of `term` has reported
    /// as committed.
    LearnCommit { index: Index, term: Term },
    /// Completes with the result of a write that this node is forwarding to the leader, as soon as
    /// it has applied the write. Otherwise it stays pending until its sender cancels it.
    AwaitWrite { session: SessionHeader, client: Owner },
    /// Changes the membership. The driver sets the token.
    ChangeMembership(Box<MembershipChange>),
    /// Transfers leadership.
    Transfer { to: Option<NodeId> },
    /// Raises the format version.
    Upgrade { format_version: u32 },
    /// Provides a snapshot for a backup.
    BackUp(Backup),
}

/// A proposal, and the client that sent it.
#[derive(Debug)]
pub struct Write {
    pub client: Owner,
    pub kind: RequestKind,
    /// How long the leader may delay the write before rejecting it as overloaded.
    pub delay_max: Duration,
}

pub type Writes = SmallVec<Write, 1>;

/// Why the driver did not pass a request to the replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// A reason that the replica could also give, such as overload.
    Refused(Refused),
    /// The node has applied nothing since startup, so it cannot serve reads.
    NoState,
    /// The node is shutting down.
    Stopping,
}

impl Rejection {
    /// The request could not be queued, or has waited for as long as its sender.
    pub(super) const OVERLOADED: Self = Self::Refused(Refused::Overloaded);
}

impl Write {
    /// Creates a write with the default delay limit.
    pub fn new(kind: RequestKind, client: Owner) -> Self {
        Self { client, kind, delay_max: DELAY_MAX_DEFAULT }
    }

    /// The command, unless the write opens a session.
    pub fn command(&self) -> Option<&Bytes> {
        match &self.kind {
            RequestKind::Command { command, .. } => Some(command),
            RequestKind::OpenSession => None,
        }
    }

    /// The size of the command in bytes.
    #[inline]
    pub fn bytes(&self) -> usize {
        self.command().map_or(0, Bytes::len)
    }
}

impl From<Write> for Operation {
    fn from(write: Write) -> Self {
        Self::Propose(SmallVec::from([write]))
    }
}

impl Operation {
    /// A single write with the default delay limit.
    pub fn write(kind: RequestKind, client: Owner) -> Self {
        Write::new(kind, client).into()
    }

    /// A single read.
    pub fn query(query: Bytes, consistency: Consistency) -> Self {
        Self::Query { queries: SmallVec::from([query]), consistency }
    }

    /// The number of requests, and therefore of tokens and responses.
    pub fn count(&self) -> usize {
        match self {
            Self::Propose(writes) => writes.len(),
            Self::Query { queries, .. } => queries.len(),
            _ => 1,
        }
    }

    /// The size of the commands or queries in bytes.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Propose(writes) => writes.iter().map(Write::bytes).sum(),
            Self::Query { queries, .. } => queries.iter().map(Bytes::len).sum(),
            _ => 0,
        }
    }

    /// The size of a large write, or 0 for other requests.
    pub(super) fn large_bytes(&self) -> usize {
        match self {
            Self::Propose(writes) if writes[0].bytes() > SMALL_REQUEST_BYTES_MAX => {
                writes[0].bytes()
            }
            _ => 0,
        }
    }

    /// The memory that the operation uses while it is queued.
    pub(super) fn memory(&self) -> usize {
        self.bytes() + self.count() * REQUEST_OVERHEAD_BYTES
    }

    /// How long the leader may delay the operation. The writes of a batch stay together.
    pub(super) fn delay_max(&self) -> Duration {
        let Self::Propose(writes) = self else { return Duration::ZERO };
        writes.iter().map(|write| write.delay_max).min().unwrap_or_default()
    }

    /// Whether the operation needs a leader, on this node or on another node.
    pub(super) fn needs_leader(&self) -> bool {
        match self {
            Self::Propose(..)
            | Self::ChangeMembership(_)
            | Self::Transfer { .. }
            | Self::Upgrade { .. }
            | Self::BackUp(_) => true,
            Self::LearnCommit { .. } | Self::AwaitWrite { .. } => false,
            Self::Query { consistency, .. } | Self::Inspect(consistency) => {
                *consistency == Consistency::Linearizable
            }
        }
    }

    /// Whether the operation comes from an operator.
    pub(super) fn is_admin(&self) -> bool {
        matches!(
            self,
            Self::ChangeMembership(_)
                | Self::Transfer { .. }
                | Self::Upgrade { .. }
                | Self::BackUp(_)
        )
    }
}

#[cfg(test)]
impl ClientRequest {
    /// A write of `len` bytes that arrives at time 0.
    pub(super) fn write(token: u64, len: usize) -> Self {
        let kind = RequestKind::Command { session: None, command: vec![0; len].into() };
        let operation = Operation::write(kind, Owner::ANONYMOUS);
        Self { token: Token(token), operation, arrived_at: Instant(0), stream: None }
    }
}
