//! The basic protocol types: IDs, terms, indexes and entries.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use core::fmt;
use core::time::Duration;

use bytes::Bytes;

use crate::membership::{MemberId, Membership};

/// Identifies a node in its cluster. Printed as `n3`. The ID may be reused after the node is
/// removed: see [`MemberId`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId(pub u64);

/// Identifies a cluster, so that a node rejects messages meant for another. The server uses a hash
/// of the cluster name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClusterId(pub u64);

/// The random ID of a data directory, chosen at its creation.
///
/// A node whose disk was wiped returns with the same [`NodeId`] but a new incarnation, so it cannot
/// be mistaken for the member that voted and acknowledged entries on the old disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Incarnation(pub u64);

/// A term number (§5.1). Terms increase monotonically; 0 precedes the first election.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Term(pub u64);

/// A position in the log, counted from 1; 0 is the position before the first entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Index(pub u64);

/// Identifies an entry. Ordered by term, then index, which determines whether one log is "at least
/// as up-to-date" as another (§5.4.1). Printed as `index@term`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LogId {
    /// The term of the leader that appended the entry.
    pub term: Term,
    /// The position of the entry.
    pub index: Index,
}

/// A point on the application's monotonic clock, in microseconds since an arbitrary epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(pub u64);

/// Correlates a client request with its outcome. Opaque to the core.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Token(pub u64);

/// A log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The entry's term and index.
    pub id: LogId,
    /// The contents of the entry.
    pub payload: Payload,
}

/// The contents of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Payload {
    /// The no-op that a new leader appends, so that it can commit an entry in its own term (§8).
    Noop,
    /// A command for the state machine. Opaque to the core.
    Data(Bytes),
    /// A configuration. It takes effect as soon as it is appended (dissertation §4.1).
    Config(Box<Membership>),
}

/// The persistent state, other than the log, that must survive a crash (Figure 2).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The latest term this node has seen.
    pub term: Term,
    /// The candidate this node voted for in `term`.
    pub vote: Option<NodeId>,
    /// The recorded incarnation of each member. A node with a different incarnation has lost its
    /// disk, and with it the member's votes and acknowledged entries.
    pub peers: BTreeMap<MemberId, Incarnation>,
    /// Whether this node may have lost votes or acknowledged entries. It then never helps to form a
    /// mere majority, until a leader clears it. The application sets this for an initial member
    /// with an empty log, and for a copy of a disk.
    pub in_doubt: bool,
}

/// The metadata of a snapshot, which covers everything up to and including `last`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SnapshotMeta {
    /// The last entry that the snapshot covers.
    pub last: LogId,
    /// The membership as of `last`.
    pub membership: Box<Membership>,
    /// The length of the snapshot in bytes.
    pub size: u64,
    /// The checksum of these bytes (CRC32C).
    pub checksum: u32,
}

impl LogId {
    /// The position before the first entry.
    pub const ZERO: Self = Self { term: Term(0), index: Index(0) };

    /// The entry at `index` of `term`.
    pub fn new(term: Term, index: Index) -> Self {
        Self { term, index }
    }
}

impl Term {
    /// The next term.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl Index {
    /// The next position.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The previous position; 0 stays 0.
    #[must_use]
    pub fn prev(self) -> Self {
        Self(self.0.saturating_sub(1))
    }
}

impl Instant {
    /// The point in time `duration` later.
    #[must_use]
    pub fn after(self, duration: Duration) -> Self {
        Self(self.0.saturating_add(u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)))
    }

    /// The time since `earlier`, or zero if `earlier` is later.
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }
}

/// The space allowed for an entry's index, term, type and length in any encoding.
const ENTRY_OVERHEAD: usize = 32;

impl Entry {
    /// An estimate of the entry's size in memory, on the wire and on disk, in bytes. All quota
    /// accounting uses this function, so that the totals always agree.
    pub fn size(&self) -> usize {
        let body = match &self.payload {
            Payload::Noop => 0,
            Payload::Data(data) => data.len(),
            Payload::Config(membership) => membership.size(),
        };
        ENTRY_OVERHEAD.saturating_add(body)
    }

    /// The size of an entry with a command of this length.
    pub(crate) fn size_of_data(len: usize) -> usize {
        ENTRY_OVERHEAD.saturating_add(len)
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "n{}", self.0)
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}
