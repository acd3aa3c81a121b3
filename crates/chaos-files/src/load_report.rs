//! `bench.json`, the benchmark report.
//!
//! The benchmark writes a [`LoadReport`], and comparisons and chaos runs read it. A saved report
//! may lack fields that were added later, so they have defaults. A test derives the published
//! schema, `docs/bench.schema.json`, from these types.

mod faults;
mod json;
mod load;
mod parts;

use std::collections::BTreeMap;
use std::time::Duration;

use raft_console::numbers::micros;
use serde::ser::Error as _;
use serde::{Deserialize, Serialize, Serializer};

pub use self::faults::{Failover, FaultEvent, Phase, PhaseReport, PhaseSummary, Recovery};
pub use self::load::Load;
pub use self::parts::{
    Bin, Cluster, Cpu, GapSummary, Judged, Latency, NodeCpu, Quantile, QuorumLoss, Service, Stall,
    Verification, VerifyResult,
};
use crate::outage::Window;
use crate::statistics::Variation;

/// The name of the format.
pub const SCHEMA: &str = "raft-bench/1";

/// The directory for the benchmark results of clusters that have no run directory on this machine.
pub const FALLBACK_HOME: &str = ".raft/other-clusters";

/// Schedule lag is how late an operation is sent. If its median reaches this value, the clients
/// could not sustain their target rate. A smaller lag may be due to outages alone.
pub const LAG_US_MIN: u64 = 100_000;

/// The fields that `results.json` embeds.
const ABRIDGED_FIELDS: [&str; 26] = [
    "client_debug_build",
    "interrupted",
    "gave_up",
    "ok",
    "failed",
    "unknown",
    "dropped",
    "retries",
    "started_mono_us",
    "elapsed_us",
    "ops_per_s",
    "latency_us",
    "corrected_us",
    "schedule_lag_us",
    "variation",
    "writes",
    "reads",
    "longest_gap_us",
    "gap_min_us",
    "gaps_left_out",
    "errors",
    "forgotten",
    "verify",
    "lost_at_us",
    "client_exits",
    "history_error",
];

/// The results of a run. They are serialised as a single JSON object, with times in whole
/// microseconds. Later versions may add fields without changing the format name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[cfg_attr(test, schemars(title = "bench.json of raft-client bench, raft-bench/1"))]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts about a run")]
#[serde(default)]
pub struct LoadReport {
    /// The schema identifier.
    #[cfg_attr(test, schemars(extend("const" = "raft-bench/1")))]
    pub schema: String,
    /// The workload.
    pub load: Load,
    /// Number of connections to a node that carried requests. Missing with `--client`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connections_used: Option<usize>,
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
    pub is_permission_denied: bool,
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
    /// Time from the start until the last operation completed, or until the end of the planned
    /// duration for a fixed-rate run.
    pub elapsed_us: u64,
    /// Successful operations per second.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub ops_per_s: f64,
    /// Latencies of all successful operations, from first attempt to response. In an open loop they
    /// are measured from the scheduled send time.
    pub latency_us: Latency,
    /// The latencies of all operations, corrected for coordinated omission. Present only after an
    /// outage in a closed loop. Expectations and comparisons then use the corrected latencies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub corrected_us: Option<Latency>,
    /// Results by operation type.
    pub ops: Vec<OpReport>,
    /// The minimum and maximum of throughput (`op/s`) and each latency (`p99`, `put p99`) across
    /// six batches of the run, as multiples of the overall value. Missing for runs of fewer than
    /// six intervals.
    #[serde(skip_serializing_if = "Variation::is_empty")]
    pub variation: Variation,
    /// All latencies in bins of increasing width.
    pub histogram: Vec<Bin>,
    /// Round-trip times of requests that the leader serves locally, measured before the run. `None`
    /// if they were not measured.
    pub rtt_us: Option<Latency>,
    /// CPU time used during the run.
    pub cpu: Cpu,
    /// The share of this machine's CPU time used by other processes, if they left too little for
    /// the run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub busy_percent: Option<u32>,
    /// In an open loop, the delay from each scheduled send time to the first attempt.
    pub schedule_lag_us: Option<Latency>,
    /// Write availability, if the run had writes.
    pub writes: Option<Service>,
    /// Read availability, if the run had reads.
    pub reads: Option<Service>,
    /// The longest time without a successful write. In a run without writes, this is the longest
    /// time without a successful read.
    pub longest_gap_us: u64,
    /// Minimum length of the recorded gaps.
    pub gap_min_us: u64,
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
    pub phases: PhaseReport,
    /// Stalls of the load generator itself. Latencies and outages exclude them.
    pub stalls: Vec<Stall>,
    /// The faults injected during this run, from the chaos run's event log.
    pub events: Vec<FaultEvent>,
    /// Failed attempts by error type, including those of operations that later succeeded.
    pub errors: BTreeMap<String, u64>,
    /// Error messages of the first unsuccessful operations.
    pub messages: Vec<String>,
    /// Evidence that the cluster may have lost data, if any.
    pub forgotten: Vec<String>,
    /// The read-back results, if the run was verified.
    pub verify: Option<Verification>,
    /// When the lost writes were acknowledged, since the start of the run: at most 1000 of them.
    /// Only `--write-once` and `--client` with `--append` record these times.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lost_at_us: Vec<u64>,
    /// How many times a `--client` process exited unexpectedly, if any did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_exits: Option<u64>,
    /// Number of acknowledged writes in `verify` that are from the warm-up.
    pub warmup_writes: u64,
    /// The error that occurred while writing the history, if any.
    pub history_error: Option<String>,
    /// The user's expectations, with their results.
    pub expectations: Vec<Judged>,
    /// Human-readable warnings that explain why a result is misleading, and what to change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// The results for one operation type.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct OpReport {
    /// The operation name.
    #[cfg_attr(test, schemars(extend("enum" = ["put", "get", "cas", "append", "propose"])))]
    pub op: String,
    /// Number of successful operations.
    pub ok: u64,
    /// Number of failed operations.
    pub failed: u64,
    /// Number of operations with unknown outcome.
    pub unknown: u64,
    /// Number of successful operations without a result: gets of missing keys, and swaps that found
    /// another value.
    pub misses: u64,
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

impl LoadReport {
    /// Parses a complete `bench.json`. The error is human-readable.
    pub fn parse(text: &str) -> Result<Self, String> {
        let report: Self = serde_json::from_str(text).map_err(|error| error.to_string())?;
        if report.schema == SCHEMA {
            Ok(report)
        } else {
            Err(format!("its schema is `{}`, not `{SCHEMA}`", report.schema))
        }
    }

    /// Serializes the report that `results.json` embeds, which leaves out the long lists.
    pub fn serialize_abridged<S: Serializer>(
        report: &Option<Self>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let mut json = serde_json::to_value(report).map_err(S::Error::custom)?;
        if let Some(fields) = json.as_object_mut() {
            fields.retain(|name, _| ABRIDGED_FIELDS.contains(&name.as_str()));
        }
        json.serialize(serializer)
    }

    /// The duration of the run.
    pub fn elapsed(&self) -> Duration {
        Duration::from_micros(self.elapsed_us)
    }

    /// The longest time without a successful write, or read if the run had no writes.
    pub fn longest_gap(&self) -> Duration {
        Duration::from_micros(self.longest_gap_us)
    }

    /// The leader and term changes that are known not to have followed a quorum loss.
    pub fn true_failovers(&self) -> Vec<&Failover> {
        let PhaseReport { quorum_losses, unexplained_elections, .. } = &self.phases;
        let is_quorum_loss = |failover: &Failover| {
            let mut losses = quorum_losses.iter().chain(unexplained_elections);
            losses.any(|loss| loss.is_same_wait(failover.at, failover.outage))
        };
        self.failovers.iter().filter(|failover| !is_quorum_loss(failover)).collect()
    }

    /// `write` or `read`, if the run has sent such operations and none of them has succeeded.
    pub fn class_without_success(&self) -> Option<&'static str> {
        let has_only_failed = |is_read: bool| {
            let mut ops = self.ops.iter().filter(|op| (op.op == "get") == is_read);
            ops.clone().all(|op| op.ok == 0) && ops.any(|op| op.failed + op.unknown > 0)
        };
        let classes = [("write", false), ("read", true)];
        classes.into_iter().find(|(_, is_read)| has_only_failed(*is_read)).map(|(name, _)| name)
    }

    /// Number of operations that failed, were dropped or have an unknown outcome.
    pub fn unsuccessful(&self) -> u64 {
        self.failed + self.unknown + self.dropped
    }

    /// Number of unsuccessful operations of this type. Dropped operations have no type yet, so they
    /// are split proportionally.
    pub fn unsuccessful_of(&self, op: &OpReport) -> u64 {
        let attempted = |op: &OpReport| op.ok + op.failed + op.unknown;
        let all: u64 = self.ops.iter().map(attempted).sum();
        let part = u128::from(self.dropped) * u128::from(attempted(op));
        let dropped = part.div_ceil(u128::from(all.max(1)));
        op.failed + op.unknown + u64::try_from(dropped).unwrap_or(u64::MAX)
    }

    /// The number of successful operations of this type.
    pub fn answered(&self, kind: &str) -> u64 {
        self.ops.iter().filter(|report| report.op == kind).map(|report| report.ok).sum()
    }

    /// Whether the measured latencies omit an outage, because the run was a closed loop.
    pub fn omits_outage(&self) -> bool {
        let has_outage = [self.writes, self.reads].iter().flatten().any(|class| class.outages > 0);
        has_outage && self.schedule_lag_us.is_none()
    }

    /// The median schedule lag, if the clients could not sustain their rate.
    pub fn notable_lag_us(&self) -> Option<u64> {
        self.schedule_lag_us.map(|lag| lag.p50).filter(|lag_us| *lag_us >= LAG_US_MIN)
    }

    /// The number of acknowledged writes that are missing. `None` if the writes were not read back.
    pub fn writes_lost(&self) -> Option<u64> {
        match self.verify.as_ref()? {
            Verification::Done(result) => Some(result.lost),
            Verification::Undone(_) => None,
        }
    }

    /// Converts an interval that starts `at` into the run to the monotonic clock.
    pub fn window(&self, at: Duration, length: Duration) -> Window {
        let from_us = self.started_mono_us.saturating_add(micros(at));
        Window { from_us, to_us: from_us.saturating_add(micros(length)) }
    }
}

#[cfg(test)]
mod tests {
    use raft_console::schema::assert_published;
    use schemars::generate::Contract;
    use serde_json::json;

    use super::*;

    #[test]
    fn schema_is_published() {
        assert_published::<LoadReport>("bench.schema.json", Contract::Serialize);
    }

    #[test]
    fn abridged_report_has_exactly_the_listed_fields() {
        let report = LoadReport {
            corrected_us: Some(Latency::default()),
            variation: [("op/s".to_owned(), [0.5, 2.0])].into(),
            lost_at_us: vec![7],
            client_exits: Some(1),
            ..LoadReport::default()
        };
        let abridge =
            |report| LoadReport::serialize_abridged(&report, serde_json::value::Serializer);
        let json = abridge(Some(report)).unwrap();
        assert_eq!(json.as_object().unwrap().len(), ABRIDGED_FIELDS.len(), "{json}");
        assert_eq!(abridge(None).unwrap(), json!(null));
    }

    /// A missing count must not look like a check that found nothing.
    #[test]
    fn report_needs_its_schema_and_the_counts_of_a_check() {
        let lost = |verify: &str| {
            let text = format!(r#"{{"schema":"{SCHEMA}","new":1,"verify":{verify}}}"#);
            LoadReport::parse(&text).map(|report| report.writes_lost())
        };
        assert_eq!(lost(r#"{"checked":9,"lost":2,"applied_twice":0,"unexpected":0}"#), Ok(Some(2)));
        assert_eq!(lost(r#"{"error":"no leader"}"#), Ok(None));
        assert!(lost(r#"{"checked":9}"#).is_err());
        assert!(LoadReport::parse("{}").is_err());
    }
}
