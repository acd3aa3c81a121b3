//! `bench.json`, the benchmark report.
//!
//! The load generator writes the file from its `Summary`, which shares its component types with
//! [`LoadReport`]. One of its tests compares the two field by field.

mod json;
mod parts;

use std::collections::BTreeMap;
use std::time::Duration;

use raft_console::numbers::micros;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use self::json::Micros;
pub use self::parts::{
    Cluster, GapSummary, Latency, Quantile, QuorumLoss, Service, Stall, Verification, VerifyResult,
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

/// A fault that `chaos-ctl` injected during a benchmark.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct FaultSummary {
    /// The fault type, such as `kill`.
    pub kind: String,
}

/// A leader change observed by a benchmark.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct FailoverSummary {
    /// When the leader was lost, relative to the start of the run.
    pub at_us: u64,
    /// The time without a completed operation.
    pub outage_us: u64,
}

/// A parsed benchmark report. `docs/bench.schema.json` describes the fields; older versions omit
/// some of them. `results.json` embeds the report without its long lists.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
#[expect(missing_docs, reason = "the published schema describes the fields")]
pub struct LoadReport {
    #[serde(skip_serializing)]
    pub schema: String,
    #[serde(skip_serializing)]
    pub load: Map<String, Value>,
    #[serde(skip_serializing)]
    pub connections_used: Option<usize>,
    #[serde(skip_serializing)]
    pub cluster: Cluster,
    pub client_debug_build: bool,
    pub interrupted: bool,
    pub gave_up: bool,
    pub ok: u64,
    pub failed: u64,
    pub unknown: u64,
    pub dropped: u64,
    pub retries: u64,
    pub started_mono_us: u64,
    pub elapsed_us: u64,
    pub ops_per_s: f64,
    pub latency_us: Latency,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub corrected_us: Option<Latency>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub schedule_lag_us: Option<Latency>,
    #[serde(skip_serializing)]
    pub busy_percent: Option<u32>,
    #[serde(skip_serializing)]
    pub warnings: Vec<String>,
    #[serde(skip_serializing)]
    pub ops: Vec<OpReport>,
    #[serde(skip_serializing_if = "Variation::is_empty")]
    pub variation: Variation,
    pub writes: Option<Service>,
    pub reads: Option<Service>,
    pub longest_gap_us: u64,
    pub gap_min_us: u64,
    #[serde(skip_serializing)]
    pub gaps: Vec<GapSummary>,
    pub gaps_left_out: u64,
    #[serde(skip_serializing)]
    pub read_gaps: Vec<GapSummary>,
    #[serde(skip_serializing)]
    pub stalls: Vec<Stall>,
    pub errors: BTreeMap<String, u64>,
    #[serde(skip_serializing)]
    pub messages: Vec<String>,
    #[serde(skip_serializing)]
    pub events: Vec<FaultSummary>,
    #[serde(skip_serializing)]
    pub failovers: Vec<FailoverSummary>,
    #[serde(skip_serializing)]
    pub quorum_losses: Vec<QuorumLoss>,
    pub forgotten: Vec<String>,
    pub verify: Option<Verification>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub lost_at_us: Vec<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client_exits: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub history_error: Option<String>,
}

/// The results for one operation type.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct OpReport {
    /// The operation name.
    pub op: String,
    /// The number of successful operations.
    pub ok: u64,
    /// Their latencies.
    pub latency_us: Latency,
    /// In a closed loop, the latencies corrected for coordinated omission.
    pub corrected_us: Option<Latency>,
    /// For a fixed-rate run, their service times: measured from the first attempt, not the
    /// scheduled time.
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
    use super::*;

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
