//! A node's settings, and the state that it restores from disk.

use alloc::vec::Vec;
use core::time::Duration;

use crate::membership::Membership;
use crate::types::{ClusterId, Entry, HardState, Incarnation, LogId, NodeId, SnapshotMeta};

/// A node's identity, timing and limits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The node's cluster.
    pub cluster: ClusterId,
    /// The node's ID.
    pub id: NodeId,
    /// The incarnation of the node's data directory, chosen at random when the directory is
    /// created.
    pub incarnation: Incarnation,
    /// Seeds the randomised election timeouts and the ReadIndex request IDs. It should differ on
    /// every start.
    pub seed: u64,
    /// The heartbeat interval.
    pub heartbeat: Duration,
    /// The minimum time that a follower waits for a leader before it campaigns. It is also how long
    /// a leader stays in office without a quorum (CheckQuorum), and how long a follower rejects
    /// candidates after hearing from its leader (leader stickiness).
    pub election_timeout: Duration,
    /// The maximum random jitter added to the election timeout. It is redrawn for each attempt.
    pub election_jitter: Duration,
    /// Whether followers skip the election timeout when the leader's process is known to have
    /// exited. If enabled, the followers of an unresponsive leader also divide `election_jitter`
    /// into slots, in the order of their priorities and IDs.
    pub fast_failover: bool,
    /// Leadership moves to the healthy voter with the highest priority.
    pub priority: u32,
    /// The delay between campaigns in a fast failover. Followers campaign one after another to
    /// avoid a split vote.
    pub failover_stagger: Duration,
    /// The maximum size of the entries in an AppendEntries message (a single entry always fits).
    pub append_bytes_max: usize,
    /// The maximum number of entries in an AppendEntries message.
    pub append_entries_max: usize,
    /// The maximum number of in-flight appends or snapshot chunks per peer.
    pub inflight_messages_max: usize,
    /// The leader pauses replication to a peer once this many entry or snapshot bytes are in
    /// flight.
    pub inflight_bytes_max: usize,
    /// The leader rejects proposals once this many bytes are uncommitted.
    pub uncommitted_bytes_max: usize,
    /// The maximum size of the entries handed to the state machine but not yet applied (a single
    /// entry always fits).
    pub apply_bytes_max: usize,
    /// The leader rejects proposals once this many bytes are committed but not yet applied.
    pub apply_lag_bytes_max: usize,
    /// How far the target of a leadership transfer may lag, in log bytes.
    pub transfer_lag_bytes_max: usize,
    /// The maximum size of a snapshot chunk.
    pub snapshot_chunk_bytes: usize,
    /// The number of entries retained behind a snapshot, so that slightly lagging peers can catch
    /// up from the log.
    pub trailing_entries: u64,
    /// The maximum total size of the trailing entries.
    pub trailing_bytes_max: u64,
}

/// The state that a node restores from disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restored {
    /// Term, vote and known peers.
    pub hard_state: HardState,
    /// The cluster's initial configuration. A snapshot's configuration supersedes it.
    pub bootstrap: Membership,
    /// The newest snapshot.
    pub snapshot: Option<SnapshotMeta>,
    /// The entry just before the first of `entries`.
    pub base: LogId,
    /// The log after `base`, all of it durable.
    pub entries: Vec<Entry>,
}

impl Config {
    /// The defaults: heartbeat 50 ms, election 300 ms + rand(0–300 ms).
    pub fn new(cluster: ClusterId, id: NodeId, incarnation: Incarnation) -> Self {
        Self {
            cluster,
            id,
            incarnation,
            seed: incarnation.0 ^ id.0,
            heartbeat: Duration::from_millis(50),
            election_timeout: Duration::from_millis(300),
            election_jitter: Duration::from_millis(300),
            fast_failover: true,
            priority: 0,
            failover_stagger: Duration::from_millis(20),
            append_bytes_max: 1 << 20,
            append_entries_max: 4096,
            inflight_messages_max: 512,
            inflight_bytes_max: 8 << 20,
            uncommitted_bytes_max: 64 << 20,
            apply_bytes_max: 1 << 20,
            apply_lag_bytes_max: 32 << 20,
            transfer_lag_bytes_max: 8 << 20,
            snapshot_chunk_bytes: 1 << 20,
            trailing_entries: 10_000,
            trailing_bytes_max: 32 << 20,
        }
    }
}
