//! The settings of a run.

use std::path::PathBuf;
use std::time::Duration;

use raft_sdk::internal::capped;
use serde::Serialize;

use super::Reads;
use crate::load::arrivals::ArrivalRate;
use crate::load::operation::Kind;
use crate::load::workload::Shape;

/// The grace period for operations in flight at the end of a run.
///
/// It grows to twice the longest latency so far, but never exceeds an operation's own timeout. A
/// fixed-rate run also drains its overdue operations for this long.
pub const GRACE: Duration = Duration::from_secs(2);

/// Internal to `raft-client`. Requests with larger values are faster over several connections.
pub const SMALL_VALUE_BYTES_MAX: usize = 16 << 10;

/// The system under test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "lowercase")]
pub enum System {
    /// A cluster of `raft-server` nodes.
    #[default]
    Raft,
    /// etcd v3. Supports put, get and cas. It has no sessions, so a write without a response has an
    /// unknown outcome.
    Etcd,
}

/// The settings of a run. Durations are capped at one year.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The system under test.
    pub system: System,
    /// Number of workers.
    pub concurrency: usize,
    /// Number of operations that each worker has in flight. Above 1, large writes use streams too.
    pub pipeline: usize,
    /// Total number of operations. `None`: as many as fit into the duration.
    pub requests: Option<u64>,
    /// Time after which no new operation becomes due. Operations in flight then get [`GRACE`].
    /// `None`: the run ends after `requests` operations.
    pub duration: Option<Duration>,
    /// The operation types, keys and values.
    pub shape: Shape,
    /// Settings for gets.
    pub reads: Reads,
    /// The open-loop arrival rate. `None`: closed loop.
    pub pace: Option<ArrivalRate>,
    /// How long the workload runs before measurement starts.
    pub warmup: Duration,
    /// How long to measure the round-trip time before the workload, with requests that the leader
    /// serves locally.
    pub calibration: Duration,
    /// Timeout of an operation, including all attempts.
    pub operation_timeout: Duration,
    /// The run is aborted if no operation succeeds for this long, on the assumption that the
    /// cluster will not recover.
    pub give_up: Duration,
    /// The run stops one second after it has seen this many leader or term changes.
    pub faults: Option<u64>,
    /// Minimum length of a gap in the report. In a gap, no operation succeeded.
    pub gap_min: Duration,
    /// Length of the intervals in the report. It is raised to at least 1 ms.
    pub interval: Duration,
    /// Enables reading acknowledged writes back after the run. The reads wait this long for an
    /// unavailable cluster. `None`: no read-back.
    pub verify: Option<Duration>,
    /// The file for the history of all operations.
    pub history: Option<PathBuf>,
    /// Whether each key is read again after the run, for the history. With write-once keys, whether
    /// every key must be visible on every node.
    pub final_reads: bool,
    /// The event log of a concurrent chaos run on the same cluster.
    pub events: Option<PathBuf>,
}

/// The reason why a plan is invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidPlan {
    /// A proposal leaves no data that could be read back.
    #[error(
        "--verify does not support propose, because the store keeps nothing that could be read back"
    )]
    ProposalsVerified,
    /// Appends and other writes would use the same keys.
    #[error("--verify supports either append, or put and cas, but not both in one run")]
    ListsAndKeys,
    /// The values are too short to encode which write produced them.
    #[error("--verify and --history need values of at least 16 bytes, to distinguish them")]
    ValuesTooShort,
    /// etcd does not support this operation or option.
    #[error("etcd supports put, get and cas, but not {0}")]
    NotOfEtcd(&'static str),
    /// etcd has no sessions, so writes with unknown outcome cannot be resolved.
    #[error("--verify does not support etcd, because etcd has no sessions; use --write-once")]
    EtcdVerified,
    /// A history contains only puts, gets and swaps.
    #[error("--history supports only put, get and cas")]
    NoHistory,
    /// Reads in the history would return warm-up writes, which the history does not contain.
    #[error("--history needs a run without --warmup, because it records every operation")]
    HistoryAfterWarmup,
}

/// Minimum size of a value that identifies its write.
const UNIQUE_VALUE_BYTES_MIN: usize = 16;

/// The shortest report interval. Each interval takes time and memory, even without operations.
const INTERVAL_MIN: Duration = Duration::from_millis(1);

impl Plan {
    /// Clamps all durations to the range that a run supports.
    pub(crate) fn clamped(self) -> Self {
        Self {
            duration: self.duration.map(capped),
            warmup: capped(self.warmup),
            calibration: capped(self.calibration),
            operation_timeout: capped(self.operation_timeout),
            give_up: capped(self.give_up),
            gap_min: capped(self.gap_min),
            interval: capped(self.interval).max(INTERVAL_MIN),
            verify: self.verify.map(capped),
            ..self
        }
    }

    /// Checks that the settings are compatible.
    pub fn check(&self) -> Result<(), InvalidPlan> {
        let Shape { mix, sizes, .. } = &self.shape;
        let writes_lists = mix.has(Kind::Append);
        let writes_keys = mix.has(Kind::Put) || mix.has(Kind::Cas);
        let is_verified = self.verify.is_some();
        if self.system == System::Etcd {
            self.check_for_etcd()?;
        }
        if is_verified && mix.has(Kind::Propose) {
            return Err(InvalidPlan::ProposalsVerified);
        }
        if is_verified && writes_lists && writes_keys {
            return Err(InvalidPlan::ListsAndKeys);
        }
        if self.history.is_some() && (writes_lists || mix.has(Kind::Propose)) {
            return Err(InvalidPlan::NoHistory);
        }
        if self.history.is_some() && !self.warmup.is_zero() {
            return Err(InvalidPlan::HistoryAfterWarmup);
        }
        let verifies_keys = is_verified && writes_keys;
        let needs_unique_values = self.history.is_some() || verifies_keys;
        if needs_unique_values && sizes.min < UNIQUE_VALUE_BYTES_MIN {
            return Err(InvalidPlan::ValuesTooShort);
        }
        Ok(())
    }

    fn check_for_etcd(&self) -> Result<(), InvalidPlan> {
        if self.verify.is_some() {
            return Err(InvalidPlan::EtcdVerified);
        }
        let mix = &self.shape.mix;
        if let Some(kind) = [Kind::Append, Kind::Propose].into_iter().find(|kind| mix.has(*kind)) {
            return Err(InvalidPlan::NotOfEtcd(kind.name()));
        }
        if self.pipeline > 1 {
            return Err(InvalidPlan::NotOfEtcd("--pipeline"));
        }
        Ok(())
    }
}
