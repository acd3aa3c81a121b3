//! The results of a run, for people and for scripts.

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
use crate::measure::phases::PhaseReport;
use crate::target::cpu::Cpu;
use crate::target::extras::Extras;
use crate::target::plan::{Plan, System};
use crate::target::scripts;
use raft_sdk::{Consistency, ReadFrom};

/// The `read_from` of a load with client programs.
const CLIENTS: &str = "clients";

/// The `key_choice` of a load that writes each key once.
const ONCE: &str = "once";

/// The load of a run. Two runs are comparable if all values are equal, except the system, the seed, the warm-up,
/// and with a rate the number of workers.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Load {
    /// The system under load. JSON has `client` for a load with `--client`. Its leaders and terms
    /// are unknown, so they are 0 in the whole report.
    #[cfg_attr(test, schemars(with = "String", extend("enum" = ["raft", "etcd", "client"])))]
    pub system: System,
    /// Kinds of operations with their weights, as on the command line. `+3 readers` follows if
    /// workers only read.
    pub mix: String,
    /// Number of workers. With a rate, only as many of them are busy as the rate needs.
    pub concurrency: usize,
    /// Number of operations that each worker has in flight. Runs of versions without this setting
    /// have 1.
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
    /// Distribution of the keys. `once` with `--write-once`.
    pub key_choice: String,
    /// Rate of an open loop in operations per second. `None` for a closed loop.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub rate_per_s: Option<f64>,
    /// Distribution of the due times in an open loop.
    #[cfg_attr(test, schemars(extend("enum" = ["constant", "poisson", null])))]
    pub arrivals: Option<String>,
    /// Consistency of the reads.
    #[cfg_attr(test, schemars(extend("enum" = ["linearizable", "stale", "unknown"])))]
    pub consistency: &'static str,
    /// The nodes that received the reads.
    #[cfg_attr(test, schemars(extend("enum" = ["leader", "followers", "any", "clients"])))]
    pub read_from: &'static str,
    /// Duration of the load before the measurement.
    #[serde(rename = "warmup_us", with = "Micros")]
    pub warmup: Duration,
    /// Seed for kinds, keys and values.
    pub seed: u64,
}

/// The results of a run. They are serialised as a single JSON object, with times in whole
/// microseconds. Later versions may add fields under the same name of the format.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(title = "bench.json of raft-client bench, raft-bench/1"))]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts about a run")]
pub struct Summary {
    /// Name of this format.
    #[cfg_attr(test, schemars(extend("const" = "raft-bench/1")))]
    pub schema: &'static str,
    /// The load.
    #[serde(serialize_with = "Load::write")]
    #[cfg_attr(test, schemars(with = "Load"))]
    pub load: Load,
    /// Number of connections to a node that carried requests. Missing with `--client`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) connections_used: Option<usize>,
    /// The cluster before the run.
    pub cluster: Cluster,
    /// Whether this program is a debug build.
    pub client_debug_build: bool,
    /// Whether the run was interrupted.
    pub interrupted: bool,
    /// Whether the run ended because no operation had succeeded for too long.
    pub gave_up: bool,
    /// Whether the cluster denied all operations of a kind to the user.
    #[serde(skip)]
    pub(crate) lacks_rights: bool,
    /// Number of successful operations.
    pub ok: u64,
    /// Number of failed operations.
    pub failed: u64,
    /// Number of writes with unknown outcome.
    pub unknown: u64,
    /// Number of due operations that no worker could send in time.
    pub dropped: u64,
    /// Number of attempts that followed a failed attempt.
    pub retries: u64,
    /// Number of repeated writes that the cluster recognised.
    pub duplicates: u64,
    /// Start of the run on the monotonic clock of the machine. Other processes on the machine can
    /// read the same clock.
    pub started_mono_us: u64,
    /// Start of the run as a date.
    #[serde(skip)]
    pub(crate) started_at: SystemTime,
    /// Time from the start to the end of the last operation, or to the end of the planned duration
    /// if the load has a rate.
    #[serde(rename = "elapsed_us", with = "Micros")]
    pub elapsed: Duration,
    /// Successful operations per second.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub ops_per_s: f64,
    /// Latencies of all successful operations, from the first attempt to the answer. In an open
    /// loop they begin at the due time.
    pub latency_us: Latency,
    /// Results of each kind of operation.
    pub ops: Vec<OpSummary>,
    /// For the rate (`op/s`) and each latency (`p99`, `put p99`), its lowest and its highest value in six
    /// parts of the run, as multiples of its value in the whole run. A run of fewer than six intervals
    /// has none.
    #[serde(skip_serializing_if = "Variation::is_empty")]
    pub(crate) variation: Variation,
    /// All latencies in bins of increasing width.
    pub histogram: Vec<Bin>,
    /// Round-trip times of requests before the run that the leader answered at once. `None` if they
    /// were not measured.
    #[serde(flatten, serialize_with = "RoundTrips::write")]
    #[cfg_attr(test, schemars(with = "RoundTrips"))]
    pub empty_trip_us: Option<Latency>,
    /// Processor time that was used during the run.
    pub cpu: Cpu,
    /// The share of this machine's processor time that other programs used, if they left too little for the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) busy_percent: Option<u32>,
    /// Delays between the due time and the first attempt, in an open loop.
    pub schedule_lag_us: Option<Latency>,
    /// Availability for writes, if the run had any.
    pub writes: Option<Service>,
    /// Availability for reads, if the run had any.
    pub reads: Option<Service>,
    /// The longest time without a successful write. In a run without writes, this is the longest
    /// time without a successful read.
    #[serde(rename = "longest_gap_us", with = "Micros")]
    pub longest_gap: Duration,
    /// Minimum length of the recorded gaps.
    #[serde(rename = "gap_min_us", with = "Micros")]
    pub gap_min: Duration,
    /// The gaps: times without a successful write, or without a successful read if the run had no
    /// writes.
    pub gaps: Vec<GapSummary>,
    /// Number of gaps that are not in the list.
    pub gaps_left_out: u64,
    /// Times without a successful read, if the run had reads.
    pub read_gaps: Vec<GapSummary>,
    /// Number of such times that are not in the list.
    pub read_gaps_left_out: u64,
    /// Number of times that another node became leader, according to the answers.
    pub leader_changes: u64,
    /// All changes of the leader or of its term, with their effects.
    pub failovers: Vec<Failover>,
    #[serde(flatten)]
    pub(crate) phases: PhaseReport,
    /// Pauses of this program. Latencies and outages do not include them.
    pub stalls: Vec<Stall>,
    /// The faults of a chaos run during this run, from its event log.
    pub events: Vec<FaultEvent>,
    /// Numbers of failed attempts by kind, including operations that succeeded later.
    pub errors: BTreeMap<&'static str, u64>,
    /// Error messages of the first unsuccessful operations.
    pub messages: Vec<String>,
    /// Descriptions of signs that the cluster lost data. Empty if there are no such signs.
    pub forgotten: Vec<String>,
    /// The results of reading back, if the run did this.
    pub verify: Option<Verification>,
    /// When the lost writes were acknowledged, since the start of the run: at most 1000 of them.
    /// Only `--write-once` and `--client` with `--append` record these times.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) lost_at_us: Vec<u64>,
    /// How often a program of `--client` exited by itself, if any did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) client_exits: Option<u64>,
    /// Number of the acknowledged writes in `verify` that are from the warm-up.
    pub warmup_writes: u64,
    /// The reason why the history could not be written, if there was an error.
    pub history_error: Option<String>,
    /// The expectations of the user, with their results.
    pub expectations: Vec<Judged>,
    /// Sentences for people that say why a figure of this run is misleading, and what to change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) warnings: Vec<String>,
    /// The results in intervals of time.
    #[serde(skip)]
    pub(crate) slices: Arc<Slices>,
    /// The violation of the protocol by a client program that ended the run.
    #[serde(skip)]
    pub(crate) wrong_client: Option<chaos_protocol::ClientError>,
}

/// The results in intervals of time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Slices {
    pub(crate) kinds: Vec<Kind>,
    pub(crate) intervals: Vec<Interval>,
    pub(crate) packed: Vec<PackedLatencies>,
    /// Number of successful operations in each tenth of a second.
    pub(crate) slots: Vec<u32>,
    /// Number of successful reads in each tenth of a second.
    pub(crate) read_slots: Vec<u32>,
    /// Whether the last gap lasted until the end of the run.
    pub(crate) ends_in_gap: bool,
}

impl Slices {
    /// The latencies of this kind, or of all kinds.
    pub(crate) fn latencies(&self, kind: Option<Kind>) -> Histogram<u64> {
        let mut all = histogram();
        for packed in &self.packed {
            for (place, row_kind) in self.kinds.iter().enumerate() {
                if kind.is_none_or(|kind| kind == *row_kind) {
                    all.add(packed.unpack(place)).expect("all have the same bounds");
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

    /// Number of unsuccessful operations of this kind. Dropped operations have no kind yet, so each
    /// kind gets a proportional part of them.
    pub(crate) fn unsuccessful_of(&self, op: &OpSummary) -> u64 {
        let tried = |op: &OpSummary| op.ok + op.failed + op.unknown;
        let all: u64 = self.ops.iter().map(tried).sum();
        let part = u128::from(self.dropped) * u128::from(tried(op));
        let dropped = part.div_ceil(u128::from(all.max(1)));
        op.failed + op.unknown + u64::try_from(dropped).unwrap_or(u64::MAX)
    }
}

/// The results of a kind of operation.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OpSummary {
    /// Name of the kind.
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
    /// Estimated latencies for users who do not wait for each other, in a closed loop. They include
    /// the waiting times of unanswered operations.
    pub corrected_us: Option<Latency>,
    /// Latencies without the intervals around outages and faults, if there were any.
    pub steady_us: Option<Latency>,
    /// Times from the first attempt to the answer, in an open loop.
    pub service_us: Option<Latency>,
}

impl Load {
    /// Describes the load of a plan.
    pub(crate) fn of(plan: &Plan, extras: &Extras, connections: usize) -> Self {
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

    /// Whether client programs sent the load. `system` then has no meaning.
    pub(crate) fn has_clients(&self) -> bool {
        self.read_from == CLIENTS
    }

    pub(crate) fn writes_once(&self) -> bool {
        self.key_choice == ONCE
    }

    /// The load as the files of a run contain it.
    pub(crate) fn json(&self) -> Value {
        let mut json = serde_json::to_value(self).expect("plain data becomes JSON");
        if self.has_clients() {
            json["system"] = "client".into();
        }
        json
    }

    fn write<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json().serialize(serializer)
    }
}
