//! The results of a run, from which both the text and the JSON report are built.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use chaos_files::load_report::{
    Cluster, GapSummary, Latency, Micros, Service, Stall, Verification,
};
use chaos_files::statistics::Variation;
use hdrhistogram::Histogram;
use raft_console::exit::Failure;
use serde::{Serialize, Serializer};
use serde_json::Value;

use super::expect::Judged;
use super::json::{Misses, RoundTrips};
use crate::load::operation::Kind;
use crate::measure::failover::{Failover, FaultEvent};
use crate::measure::intervals::{Interval, PackedLatencies, histogram};
use crate::measure::latency::Bin;
use crate::measure::omission::Omitted;
use crate::measure::phases::PhaseReport;
use crate::target::cpu::Cpu;
use crate::target::extras::Extras;
use crate::target::plan::{Plan, System};
use crate::target::scripts;
use raft_sdk::{Consistency, ReadFrom};

/// The `read_from` of a workload with client programs.
const CLIENTS: &str = "clients";

/// The `key_choice` of a write-once workload.
const ONCE: &str = "once";

/// A run's workload. Two runs are comparable if all values are equal, except the system, the seed,
/// the warm-up and, for fixed-rate runs, the number of workers.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Load {
    /// The system under test. With `--client`, the JSON value is `client`; leaders and terms are
    /// then unknown, and are 0 throughout the report.
    #[cfg_attr(test, schemars(with = "String", extend("enum" = ["raft", "etcd", "client"])))]
    pub system: System,
    /// Operation types and their weights, as on the command line. Read-only workers add a suffix
    /// such as `+3 readers`.
    pub mix: String,
    /// Number of workers. In a fixed-rate run, this is an upper limit on concurrency.
    pub concurrency: usize,
    /// Number of operations that each worker has in flight. 1 for versions without this setting.
    pub pipeline: usize,
    /// Number of connections to each node, over which the workers are spread. 0 with `--client`.
    pub connections: usize,
    /// Size of the smallest value in bytes.
    pub value_bytes_min: usize,
    /// Size of the largest value in bytes.
    pub value_bytes_max: usize,
    /// Minimum size of a key in bytes.
    pub key_bytes: usize,
    /// Number of keys. 0 with `--write-once`.
    pub keys: u64,
    /// The key distribution. `once` with `--write-once`.
    pub key_choice: String,
    /// Rate of an open loop in operations per second. `None` for a closed loop.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub rate_per_s: Option<f64>,
    /// The open-loop arrival distribution.
    #[cfg_attr(test, schemars(extend("enum" = ["constant", "poisson", null])))]
    pub arrivals: Option<String>,
    /// The read consistency.
    #[cfg_attr(test, schemars(extend("enum" = ["linearizable", "stale", "unknown"])))]
    pub consistency: &'static str,
    /// The nodes that received the reads.
    #[cfg_attr(test, schemars(extend("enum" = ["leader", "followers", "any", "clients"])))]
    pub read_from: &'static str,
    /// Duration of the warm-up.
    #[serde(rename = "warmup_us", with = "Micros")]
    pub warmup: Duration,
    /// Seed for operation types, keys and values.
    pub seed: u64,
}

/// The results of a run. They are serialised as a single JSON object, with times in whole
/// microseconds. Later versions may add fields without changing the format name.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(title = "bench.json of raft-client bench, raft-bench/1"))]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts about a run")]
pub struct Summary {
    /// The schema identifier.
    #[cfg_attr(test, schemars(extend("const" = "raft-bench/1")))]
    pub schema: &'static str,
    /// The workload.
    #[serde(serialize_with = "Load::write")]
    #[cfg_attr(test, schemars(with = "Load"))]
    pub load: Load,
    /// Number of connections to a node that carried requests. Missing with `--client`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) connections_used: Option<usize>,
    /// The cluster before the run.
    pub cluster: Cluster,
    /// Whether the client is a debug build.
    pub client_debug_build: bool,
    /// Whether the run was interrupted.
    pub interrupted: bool,
    /// Whether the run ended because no operation had succeeded for too long.
    pub gave_up: bool,
    /// Whether some operation type was denied permission and never succeeded.
    #[serde(skip)]
    pub(crate) is_permission_denied: bool,
    /// Number of successful operations.
    pub ok: u64,
    /// Number of failed operations.
    pub failed: u64,
    /// Number of writes with unknown outcome.
    pub unknown: u64,
    /// Number of scheduled operations that were dropped because no worker was free in time.
    pub dropped: u64,
    /// Number of retries after failed attempts.
    pub retries: u64,
    /// Number of retried writes that the cluster deduplicated.
    pub duplicates: u64,
    /// Start of the run on the machine's monotonic clock, which other local processes share.
    pub started_mono_us: u64,
    /// Start of the run in wall-clock time.
    #[serde(skip)]
    pub(crate) started_at: SystemTime,
    /// Time from the start until the last operation completed, or until the end of the planned
    /// duration for a fixed-rate run.
    #[serde(rename = "elapsed_us", with = "Micros")]
    pub elapsed: Duration,
    /// Successful operations per second.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub ops_per_s: f64,
    /// Latencies of all successful operations, from first attempt to response. In an open loop they
    /// are measured from the scheduled send time.
    pub latency_us: Latency,
    /// The latencies of all operations, corrected for coordinated omission. Present only after an
    /// outage in a closed loop. Expectations and comparisons then use the corrected latencies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) corrected_us: Option<Latency>,
    /// Results by operation type.
    pub ops: Vec<OpSummary>,
    /// The minimum and maximum of throughput (`op/s`) and each latency (`p99`, `put p99`) across
    /// six batches of the run, as multiples of the overall value. Missing for runs of fewer than
    /// six intervals.
    #[serde(skip_serializing_if = "Variation::is_empty")]
    pub(crate) variation: Variation,
    /// All latencies in bins of increasing width.
    pub histogram: Vec<Bin>,
    /// Round-trip times of requests that the leader serves locally, measured before the run. `None`
    /// if they were not measured.
    #[serde(flatten, serialize_with = "RoundTrips::write")]
    #[cfg_attr(test, schemars(with = "RoundTrips"))]
    pub empty_trip_us: Option<Latency>,
    /// CPU time used during the run.
    pub cpu: Cpu,
    /// The share of this machine's CPU time used by other processes, if they left too little for
    /// the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) busy_percent: Option<u32>,
    /// In an open loop, the delay from each scheduled send time to the first attempt.
    pub schedule_lag_us: Option<Latency>,
    /// Write availability, if the run had writes.
    pub writes: Option<Service>,
    /// Read availability, if the run had reads.
    pub reads: Option<Service>,
    /// The longest time without a successful write. In a run without writes, this is the longest
    /// time without a successful read.
    #[serde(rename = "longest_gap_us", with = "Micros")]
    pub longest_gap: Duration,
    /// Minimum length of the recorded gaps.
    #[serde(rename = "gap_min_us", with = "Micros")]
    pub gap_min: Duration,
    /// Periods without a successful write, or without a successful read if the run had no writes.
    pub gaps: Vec<GapSummary>,
    /// Number of gaps omitted because the list was full.
    pub gaps_left_out: u64,
    /// Periods without a successful read, if the run had reads.
    pub read_gaps: Vec<GapSummary>,
    /// Number of read gaps omitted because the list was full.
    pub read_gaps_left_out: u64,
    /// Number of leader changes, according to the responses.
    pub leader_changes: u64,
    /// All leader and term changes, with their impact. This includes those after a quorum loss.
    pub failovers: Vec<Failover>,
    #[serde(flatten)]
    pub(crate) phases: PhaseReport,
    /// Stalls of the load generator itself. Latencies and outages exclude them.
    pub stalls: Vec<Stall>,
    /// The faults injected during this run, from the chaos run's event log.
    pub events: Vec<FaultEvent>,
    /// Failed attempts by error type, including those of operations that later succeeded.
    pub errors: BTreeMap<&'static str, u64>,
    /// Error messages of the first unsuccessful operations.
    pub messages: Vec<String>,
    /// Evidence that the cluster may have lost data, if any.
    pub forgotten: Vec<String>,
    /// The read-back results, if the run was verified.
    pub verify: Option<Verification>,
    /// When the lost writes were acknowledged, since the start of the run: at most 1000 of them.
    /// Only `--write-once` and `--client` with `--append` record these times.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) lost_at_us: Vec<u64>,
    /// How many times a `--client` process exited unexpectedly, if any did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) client_exits: Option<u64>,
    /// Number of acknowledged writes in `verify` that are from the warm-up.
    pub warmup_writes: u64,
    /// The error that occurred while writing the history, if any.
    pub history_error: Option<String>,
    /// The user's expectations, with their results.
    pub expectations: Vec<Judged>,
    /// Human-readable warnings that explain why a result is misleading, and what to change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) warnings: Vec<String>,
    /// The per-interval results.
    #[serde(skip)]
    pub(crate) series: Arc<TimeSeries>,
    /// The client program's protocol violation that aborted the run.
    #[serde(skip)]
    pub(crate) wrong_client: Option<chaos_protocol::ClientError>,
}

/// The per-interval results.
#[derive(Clone, Debug, Default)]
pub(crate) struct TimeSeries {
    pub(crate) kinds: Vec<Kind>,
    pub(crate) intervals: Vec<Interval>,
    pub(crate) packed: Vec<PackedLatencies>,
    /// Number of successful operations in each tenth of a second.
    pub(crate) slots: Vec<u32>,
    /// Number of successful reads in each tenth of a second.
    pub(crate) read_slots: Vec<u32>,
    /// Whether the last gap lasted until the end of the run.
    pub(crate) ends_in_gap: bool,
    /// The requests that a closed loop did not send, by operation type.
    pub(crate) omitted: BTreeMap<Kind, Omitted>,
}

impl TimeSeries {
    /// The omitted requests of this operation type, or of all types.
    pub(crate) fn omitted(&self, kind: Option<Kind>) -> Omitted {
        let parts =
            self.omitted.iter().filter(|(other, _)| kind.is_none_or(|kind| kind == **other));
        parts.map(|(_, omitted)| omitted).sum()
    }

    /// The latencies of this operation type, or of all operations.
    pub(crate) fn latencies(&self, kind: Option<Kind>) -> Histogram<u64> {
        let mut all = histogram();
        for packed in &self.packed {
            for (index, row_kind) in self.kinds.iter().enumerate() {
                if kind.is_none_or(|kind| kind == *row_kind) {
                    all.add(packed.unpack(index)).expect("all have the same bounds");
                }
            }
        }
        all
    }
}

impl Summary {
    /// Internal. The usage error if a client program violated the protocol. The run then has no
    /// valid results.
    #[doc(hidden)]
    pub fn wrong_client(&self) -> Option<Failure> {
        self.wrong_client.as_ref().map(scripts::usage)
    }

    /// The leader and term changes that did not follow a quorum loss.
    pub(crate) fn true_failovers(&self) -> Vec<&Failover> {
        let losses = &self.phases.quorum_losses;
        let is_quorum_loss = |failover: &Failover| {
            losses.iter().any(|loss| loss.is_same_wait(failover.at, failover.outage))
        };
        self.failovers.iter().filter(|failover| !is_quorum_loss(failover)).collect()
    }

    /// `write` or `read`, if the run has sent such operations and none of them has succeeded.
    pub(crate) fn class_without_success(&self) -> Option<&'static str> {
        let has_only_failed = |is_read: bool| {
            let mut ops = self.ops.iter().filter(|op| (op.op == Kind::Get.name()) == is_read);
            ops.clone().all(|op| op.ok == 0) && ops.any(|op| op.failed + op.unknown > 0)
        };
        let classes = [("write", false), ("read", true)];
        classes.into_iter().find(|(_, is_read)| has_only_failed(*is_read)).map(|(name, _)| name)
    }

    /// Number of operations that failed, were dropped or have an unknown outcome.
    pub(crate) fn unsuccessful(&self) -> u64 {
        self.failed + self.unknown + self.dropped
    }

    /// Number of unsuccessful operations of this type. Dropped operations have no type yet, so they
    /// are split proportionally.
    pub(crate) fn unsuccessful_of(&self, op: &OpSummary) -> u64 {
        let attempted = |op: &OpSummary| op.ok + op.failed + op.unknown;
        let all: u64 = self.ops.iter().map(attempted).sum();
        let part = u128::from(self.dropped) * u128::from(attempted(op));
        let dropped = part.div_ceil(u128::from(all.max(1)));
        op.failed + op.unknown + u64::try_from(dropped).unwrap_or(u64::MAX)
    }
}

/// The results for one operation type.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OpSummary {
    /// The operation name.
    #[cfg_attr(test, schemars(extend("enum" = ["put", "get", "cas", "append", "propose"])))]
    pub op: &'static str,
    /// Number of successful operations.
    pub ok: u64,
    /// Number of failed operations.
    pub failed: u64,
    /// Number of operations with unknown outcome.
    pub unknown: u64,
    /// Number of successful operations without a result: gets of missing keys, and swaps that found
    /// another value.
    #[serde(flatten, serialize_with = "Misses::write")]
    #[cfg_attr(test, schemars(with = "Misses"))]
    pub in_vain: u64,
    /// Latencies of the successful operations.
    pub latency_us: Latency,
    /// Closed-loop latencies, corrected for coordinated omission: an estimate for users who do not
    /// wait for each other. Includes the waiting times of operations without a response.
    pub corrected_us: Option<Latency>,
    /// Steady-state latencies, which exclude the intervals around outages and faults. `None` if
    /// there were no outages or faults.
    pub steady_us: Option<Latency>,
    /// Open-loop service times, from first attempt to response.
    pub service_us: Option<Latency>,
}

impl Load {
    /// Describes a plan's workload.
    pub(crate) fn from_plan(plan: &Plan, extras: &Extras, connections: usize) -> Self {
        let shape = &plan.shape;
        let mut load = Self {
            system: plan.system,
            mix: shape.mix.to_string(),
            concurrency: plan.concurrency,
            pipeline: plan.pipeline,
            connections,
            value_bytes_min: shape.sizes.min,
            value_bytes_max: shape.sizes.max,
            key_bytes: shape.key_size,
            keys: shape.keys,
            key_choice: shape.choice.to_string(),
            rate_per_s: plan.pace.map(|pace| pace.rate),
            arrivals: plan.pace.map(|pace| pace.arrivals.to_string()),
            consistency: match plan.reads.consistency {
                Consistency::Linearizable => "linearizable",
                Consistency::Stale => "stale",
            },
            read_from: match plan.reads.from {
                ReadFrom::Leader => "leader",
                ReadFrom::Followers => "followers",
                ReadFrom::Any => "any",
            },
            warmup: plan.warmup,
            seed: shape.seed,
        };
        if extras.readers > 0 {
            let plural = if extras.readers == 1 { "" } else { "s" };
            load.mix = format!("{} +{} reader{plural}", load.mix, extras.readers);
        }
        if extras.write_once {
            load.keys = 0;
            load.key_choice = ONCE.into();
        }
        if !extras.clients.is_empty() {
            load.connections = 0;
            load.consistency = "unknown";
            load.read_from = CLIENTS;
        }
        load
    }

    /// Whether client programs sent the requests. If so, `system` is meaningless.
    pub(crate) fn has_clients(&self) -> bool {
        self.read_from == CLIENTS
    }

    pub(crate) fn writes_once(&self) -> bool {
        self.key_choice == ONCE
    }

    /// The workload as written to the run's files.
    pub(crate) fn json(&self) -> Value {
        let mut json = serde_json::to_value(self).expect("plain data serializes to JSON");
        if self.has_clients() {
            json["system"] = "client".into();
        }
        json
    }

    fn write<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json().serialize(serializer)
    }
}
