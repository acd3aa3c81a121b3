//! The JSON Lines protocol between a running benchmark and `chaos-ctl`.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::named::named_enum;
use crate::outage::Window;

/// The name of the socket, which is next to the event log.
pub const SOCKET: &str = "load.sock";

/// The progress file of a scenario's second workload, relative to the run directory. That
/// workload's operations are not in `history.jsonl`, so the report takes its throughput from this
/// file.
pub const PROGRESS_FILE: &str = "load/lists-progress.jsonl";

/// The maximum number of write pauses per progress update. The limit is only reached if the
/// supervisor stops reading.
pub const PAUSES_MAX: usize = 1024;

/// The maximum length of a line.
pub const LINE_BYTES_MAX: usize = 64 << 10;

/// A *rest* is a periodic break in a workload's writes. If rests are enabled, the first [`REST_US`]
/// of each period is one.
const REST_PERIOD_US: u64 = 4_000_000;
const REST_US: u64 = 2_000_000;

/// Whether a workload with rests suspends its writes at this time. All processes in a run share the
/// monotonic clock, so their rests coincide.
pub fn is_rest(mono_us: u64) -> bool {
    mono_us % REST_PERIOD_US < REST_US
}

/// Benchmark results for one short interval. Times are on the monotonic clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BenchProgress {
    /// The end of the interval.
    pub mono_us: u64,
    /// The length of the interval.
    pub length_us: u64,
    /// Acknowledged writes.
    pub writes: u64,
    /// Successful reads.
    pub reads: u64,
    /// Operations that did not take effect.
    pub failed: u64,
    /// Writes with unknown outcome.
    pub unknown: u64,
    /// The median latency. `None` if no operation succeeded.
    pub p50_us: Option<u64>,
    /// The p99 latency.
    pub p99_us: Option<u64>,
    /// The highest latency.
    pub max_us: Option<u64>,
    /// The longest write pause that ended in this interval, or 0.
    pub gap_us: u64,
    /// The end of this pause.
    pub gap_end_us: u64,
    /// How long writes have been pending since the last acknowledged write.
    pub waiting_us: u64,
    /// How long the benchmark itself was stalled in this interval. Missing in older runs.
    #[serde(default)]
    pub stalled_us: u64,
    /// The longest failover that ended in this interval.
    pub failover: Option<Window>,
    /// The outage threshold for this workload. Missing in older runs.
    pub outage_min_us: Option<u64>,
    /// When the workload started. Missing in older runs.
    pub started_us: Option<u64>,
    /// The end and the length of each pause that ended in this interval, and lasted at least
    /// [`SHORT_PAUSE_US`](crate::outage::SHORT_PAUSE_US). Missing in older runs.
    pub pauses_us: Option<Vec<(u64, u64)>>,
    /// The completed writes of each node's clients, starting with node 1. Empty unless each client
    /// is pinned to a node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub node_writes: Vec<WriteCounts>,
}

/// Completed writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriteCounts {
    /// Acknowledged writes.
    pub ok: u64,
    /// Writes that failed, or have an unknown outcome.
    pub failed: u64,
}

named_enum! {
    /// The health of a cluster, as its supervisor sees it.
    pub enum Health {
        /// All members are running, have caught up since the last fault, and have a leader.
        Healthy = "healthy",
        /// A member is not running, or is paused.
        NodeDown = "node_down",
        /// No running member can reach a majority of the members.
        NoQuorum = "no_quorum",
        /// All members are running, and a fault such as a partition or a slow disk is active.
        OtherFault = "other_fault",
        /// All faults have ended, and a member is still behind.
        CatchingUp = "catching_up",
    }
}

/// The supervisor resends its [`HealthUpdate`] at this interval, so that a benchmark can detect a
/// hang.
pub const HEARTBEAT: Duration = Duration::from_millis(500);

/// Sent by the supervisor when a benchmark connects, and after each change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthUpdate {
    /// The current health.
    pub health: Health,
    /// The time of the change, on the monotonic clock.
    pub since_us: u64,
    /// The latest leader, if the system reports it.
    pub leader: Option<SeenLeader>,
}

/// A leader that the supervisor has seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenLeader {
    /// The node ID.
    pub node: u64,
    /// Its term. If the system reports none, this counts the claims of leadership.
    pub term: u64,
    /// The earliest time at which its predecessor may have been lost, on the monotonic clock.
    pub vacant_since_us: u64,
}
