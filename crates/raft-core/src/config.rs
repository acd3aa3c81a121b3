//! The settings of a node, and the state that it finds on its disk.

use alloc::vec::Vec;
use core::time::Duration;

use crate::membership::Membership;
use crate::types::{ClusterId, Entry, HardState, Incarnation, LogId, NodeId, SnapshotMeta};

/// The identity, the timing and the limits of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The node's cluster.
    pub cluster: ClusterId,
    /// The node's id.
    pub id: NodeId,
    /// The incarnation of the node's data directory, drawn when the directory was created.
    pub incarnation: Incarnation,
    /// The seed of the random election timeouts and of the ids of read requests. It should differ
    /// at every start.
    pub seed: u64,
    /// The interval between a leader's heartbeats.
    pub heartbeat: Duration,
    /// The minimum time without a leader after which a follower campaigns. It is also the time
    /// after which a leader without a majority steps down, and the time for which a follower that
    /// has heard its leader refuses to help depose it.
    pub election_timeout: Duration,
    /// The maximum random time that is added to the election timeout, drawn anew for each attempt.
    pub election_jitter: Duration,
    /// Whether followers replace a leader whose process is known to be gone at once, without
    /// waiting for an election timeout. The followers of a silent leader then also divide
    /// `election_jitter` into turns, in the order of their ids.
    pub fast_failover: bool,
    /// The delay between the followers that then campaign, in the order of their ids. If they began
    /// together, they would split the votes.
    pub failover_stagger: Duration,
    /// The maximum number of bytes of entries in an append (a single entry always fits).
    pub append_bytes_max: usize,
    /// The maximum number of entries in an append.
    pub append_entries_max: usize,
    /// The maximum number of appends, or chunks of a snapshot, under way to a peer.
    pub inflight_messages_max: usize,
    /// The number of bytes of entries, or of a snapshot, under way to a peer at which the leader sends
    /// no further message.
    pub inflight_bytes_max: usize,
    /// The number of bytes of uncommitted entries at which the leader refuses proposals.
    pub uncommitted_bytes_max: usize,
    /// The maximum number of bytes of committed entries that the state machine has received and not
    /// applied yet (a single entry always fits).
    pub apply_bytes_max: usize,
    /// The number of bytes of committed entries that are not applied yet at which the leader
    /// refuses proposals.
    pub apply_lag_bytes_max: usize,
    /// The maximum number of log bytes that the target of a leadership transfer may lack.
    pub transfer_lag_bytes_max: usize,
    /// The maximum number of bytes of a snapshot in a message.
    pub snapshot_chunk_bytes: usize,
    /// The number of entries that stay in the log after a snapshot covers them, for peers that are
    /// a little behind.
    pub trailing_entries: u64,
    /// The maximum number of bytes of these entries.
    pub trailing_bytes_max: u64,
}

/// The state that a node finds on its disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restored {
    /// Term, vote and known peers.
    pub hard_state: HardState,
    /// The configuration with which the cluster began. The configuration of a snapshot replaces it.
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
