//! The settings of a run.

use std::path::PathBuf;
use std::time::Duration;

use raft_sdk::internal::capped;
use raft_sdk::{ClientCertificate, Login};

use super::Reads;
use super::clean::WrittenKeys;
use crate::load::arrivals::ArrivalRate;
use crate::load::operation::Kind;
use crate::load::workload::Shape;

/// The grace period for operations in flight at the end of a run.
///
/// It grows to twice the longest latency so far, but never exceeds an operation's own timeout. A
/// fixed-rate run also drains its overdue operations for this long.
pub(crate) const GRACE: Duration = Duration::from_secs(2);

/// Requests with larger values are faster over several connections.
pub const SMALL_VALUE_BYTES_MAX: usize = 16 << 10;

/// The system under test.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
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
#[expect(clippy::struct_excessive_bools, reason = "they are independent settings")]
pub struct Plan {
    /// The system under test.
    pub system: System,
    /// Number of workers.
    pub concurrency: usize,
    /// Number of operations that each worker has in flight. Above 1, large writes use streams too.
    pub pipeline: usize,
    /// Total number of operations. `None`: as many as fit into the duration.
    pub requests: Option<u64>,
    /// Time after which no new operation becomes due. Operations in flight then get a grace
    /// period. `None`: the run ends after `requests` operations.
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
    /// Commands for `sh -c` that start clients for any system. They override `system`.
    pub clients: Vec<String>,
    /// The name of their cluster, if `chaos-ctl` is running it.
    pub cluster_name: Option<String>,
    /// Whether these clients cannot read.
    pub is_write_only: bool,
    /// The file that receives these clients' stderr.
    pub client_log: Option<PathBuf>,
    /// In a fixed-rate run, the number of workers whose client programs start up front. The others
    /// start on demand.
    pub workers_min: Option<usize>,
    /// Number of read-only workers. They are the last workers.
    pub readers: usize,
    /// Whether each put has its own key, which is read back after the run.
    pub write_once: bool,
    /// Whether some of these puts delete an earlier key instead, which must then stay absent.
    pub has_deletions: bool,
    /// Whether writes are suspended periodically while reads continue; see
    /// [`is_rest`](chaos_files::progress::is_rest). Requires a fixed rate.
    pub has_rests: bool,
    /// Tracks the keys that the run writes, for their deletion. `None` if they are kept.
    pub written: Option<WrittenKeys>,
    /// The name of a key set that runs share, and that is never deleted. `None`: the run has its
    /// own keys.
    pub key_set: Option<String>,
    /// The client's credentials.
    pub login: Option<Login>,
    /// The client's certificate, if the cluster uses TLS.
    pub certificate: Option<ClientCertificate>,
}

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

    /// Maximum number of operations in flight. Each has its own worker, so a pipeline depth of 10
    /// multiplies the workers by 10.
    pub(crate) fn workers(&self) -> usize {
        let needed = usize::try_from(self.requests.unwrap_or(u64::MAX)).unwrap_or(usize::MAX);
        self.concurrency.saturating_mul(self.pipeline.max(1)).min(needed)
    }

    /// The index of the client that a worker belongs to. With pipelining, each client has several
    /// workers.
    pub(crate) fn client_of(&self, worker: usize) -> usize {
        worker / self.pipeline.max(1)
    }

    /// Whether the run checks each node's final list against the appends in its history.
    pub fn checks_lists(&self) -> bool {
        let can_list = !self.clients.is_empty() && !self.is_write_only;
        can_list && self.shape.mix.has(Kind::Append) && self.history.is_some()
    }

    /// Whether client programs must be able to read, during the workload or after it.
    pub(crate) fn needs_reads(&self) -> bool {
        let mix = &self.shape.mix;
        let has_reads = self.readers > 0 || mix.has(Kind::Get) || mix.has(Kind::Cas);
        has_reads || self.write_once || self.final_reads || self.checks_lists()
    }

    /// Whether the run depends on its keys being absent at the start.
    pub(crate) fn needs_new_keys(&self) -> bool {
        let is_checked = self.write_once || self.verify.is_some() || self.history.is_some();
        is_checked || self.shape.mix.has(Kind::Append)
    }

    /// The number of workers that are active from the start.
    pub(crate) fn initial_workers(&self) -> usize {
        self.workers_min.unwrap_or(usize::MAX).min(self.workers())
    }

    /// The index of the first read-only worker.
    pub(crate) fn first_reader(&self) -> usize {
        let writers = self.concurrency.saturating_sub(self.readers);
        writers.saturating_mul(self.pipeline.max(1)).min(self.workers())
    }
}
