//! The measurements and checks in `bench.json`.

use std::time::Duration;

use raft_console::numbers::micros;
use serde::{Deserialize, Serialize};

use super::json::{ErrorObject, Micros};

use crate::outage::Window;

/// Maximum number of errors that are described.
const FINDINGS_MAX: usize = 5;

/// The cluster as it was before the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Cluster {
    /// The cluster's name.
    pub name: String,
    /// Number of known nodes.
    pub nodes: usize,
    /// Number of nodes that responded.
    pub up: usize,
    /// The leader's ID, or 0 if unknown.
    pub leader: u64,
    /// The leader's term.
    pub term: u64,
    /// Whether any node is a debug build.
    pub debug_build: bool,
}

impl Cluster {
    /// The name of a cluster that is known only through `--client` commands.
    pub const OF_CLIENTS: &str = "clients";
}

/// Latency percentiles in microseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Latency {
    /// Number of samples.
    pub count: u64,
    /// The median.
    pub p50: u64,
    /// The 90th percentile.
    pub p90: u64,
    /// The 99th percentile.
    pub p99: u64,
    /// The 99.9th percentile.
    pub p99_9: u64,
    /// The 99.99th percentile.
    pub p99_99: u64,
    /// The largest value.
    pub max: u64,
    /// The arithmetic mean.
    pub mean: u64,
}

/// A percentile in a report: its name, its value, and the fraction of all values above it.
pub type Quantile = (&'static str, u64, f64);

impl Latency {
    /// The percentiles in ascending order.
    pub fn quantiles(&self) -> [Quantile; 5] {
        [
            ("p50", self.p50, 0.5),
            ("p90", self.p90, 0.1),
            ("p99", self.p99, 0.01),
            ("p99.9", self.p99_9, 0.001),
            ("p99.99", self.p99_99, 0.0001),
        ]
    }
}

/// The cluster's write or read availability.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Service {
    /// Fraction of the time without outages, excluding periods in which no operation was sent.
    /// `None` if no operation was sent.
    #[cfg_attr(test, schemars(range(min = 0, max = 1)))]
    pub available: Option<f64>,
    /// Number of outages: unusually long periods for this workload in which operations were pending
    /// and none succeeded.
    pub outages: u64,
    /// Minimum length of an outage.
    #[serde(rename = "outage_min_us", with = "Micros")]
    pub outage_min: Duration,
    /// Length of the longest outage, or zero.
    #[serde(rename = "longest_us", with = "Micros")]
    pub longest: Duration,
    /// Total length of all outages.
    #[serde(rename = "total_us", with = "Micros")]
    pub total: Duration,
    /// The longest period in which operations were pending and none succeeded, even if it was not
    /// an outage.
    #[serde(rename = "longest_gap_us", with = "Micros")]
    pub longest_gap: Duration,
    /// Total time in which no operation was sent, excluding the workload's normal idle gaps.
    /// Availability during this time is unknown.
    #[serde(rename = "unasked_us", with = "Micros")]
    pub unasked: Duration,
    /// The longest period in which no operation was sent.
    #[serde(rename = "longest_unasked_us", with = "Micros")]
    pub longest_unasked: Duration,
}

impl Service {
    /// The most time that these stalls, in chronological order, can have removed from a
    /// single gap. A gap spans consecutive stalls unless an operation succeeded between them.
    pub fn max_stall_time_in_gap<'a>(
        &self,
        stalls: impl IntoIterator<Item = &'a Stall>,
    ) -> Duration {
        let longest_without_success = self.longest_gap.max(self.longest_unasked);
        let mut most = Duration::ZERO;
        let mut in_gap = Duration::ZERO;
        let mut resumed_at = Duration::ZERO;
        for stall in stalls {
            if longest_without_success < stall.at.saturating_sub(resumed_at) {
                in_gap = Duration::ZERO;
            }
            in_gap = in_gap.saturating_add(stall.length);
            most = most.max(in_gap);
            resumed_at = stall.at.saturating_add(stall.length);
        }
        most
    }
}

/// A period in which operations were pending and none succeeded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct GapSummary {
    /// Start time, relative to the start of the run.
    #[serde(rename = "at_us", with = "Micros")]
    pub at: Duration,
    /// Length of the gap.
    #[serde(rename = "length_us", with = "Micros")]
    pub length: Duration,
    /// The leader before the gap, or 0 if unknown.
    pub leader_before: u64,
    /// The term before the gap.
    pub term_before: u64,
    /// The leader that served the operation at the end of the gap, or 0 if it is unknown or the run
    /// ended first.
    pub leader_after: u64,
    /// The term after the gap, or 0 if the run ended first.
    pub term_after: u64,
}

impl GapSummary {
    /// Whether the gap ended with a new leader or term.
    pub fn is_failover(&self) -> bool {
        let has_ended = self.term_after != 0;
        has_ended && (self.leader_after, self.term_after) != (self.leader_before, self.term_before)
    }
}

/// A period in which requests waited because the cluster had no quorum. It includes any
/// election that followed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct QuorumLoss {
    /// Start time, relative to the start of the run.
    #[serde(rename = "at_us", with = "Micros")]
    pub at: Duration,
    /// The time without a successful operation.
    #[serde(rename = "length_us", with = "Micros")]
    pub length: Duration,
}

impl QuorumLoss {
    /// Whether the failover with this time and outage is the same wait as this quorum loss. A
    /// failover has the time of its fault, so the two need not start together.
    pub fn is_same_wait(&self, at: Duration, outage: Duration) -> bool {
        let from_us = micros(self.at);
        let wait = Window { from_us, to_us: from_us + micros(self.length) };
        micros(self.length) == micros(outage) && wait.is_effect_of(micros(at))
    }
}

/// A stall of the load generator itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Stall {
    /// Start time, relative to the start of the run.
    #[serde(rename = "at_us", with = "Micros")]
    pub at: Duration,
    /// Length of the stall.
    #[serde(rename = "length_us", with = "Micros")]
    pub length: Duration,
    /// Whether the machine was suspended. This also stops the monotonic clock, which measures all
    /// other times.
    pub asleep: bool,
}

/// The result of the read-back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum Verification {
    /// The writes were read back.
    Done(VerifyResult),
    /// The writes could not be read back. Contains the reason.
    Undone(#[serde(with = "ErrorObject")] String),
}

/// The results of the read-back, and of the reads checked during the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct VerifyResult {
    /// Number of acknowledged writes that were checked: all appends, and the last write to each
    /// key.
    pub checked: u64,
    /// Number of acknowledged writes that are missing.
    pub lost: u64,
    /// Number of duplicate applications of a write.
    pub applied_twice: u64,
    /// Number of other errors: failed writes that took effect, corrupt or foreign content, and
    /// reordered acknowledged writes.
    pub unexpected: u64,
    /// Number of writes with unknown outcome that took effect.
    #[serde(default)]
    #[cfg_attr(test, schemars(!default))]
    pub unknown_applied: u64,
    /// Number of reads during the run that were checked.
    #[serde(default)]
    #[cfg_attr(test, schemars(!default))]
    pub reads: u64,
    /// Number of checked reads that returned stale or incorrect data.
    #[serde(default)]
    #[cfg_attr(test, schemars(!default))]
    pub wrong_reads: u64,
    /// Descriptions of the first errors.
    #[serde(default)]
    #[cfg_attr(test, schemars(!default))]
    pub findings: Vec<String>,
}

impl VerifyResult {
    /// Whether no errors were found.
    pub fn is_clean(&self) -> bool {
        self.lost + self.applied_twice + self.unexpected + self.wrong_reads == 0
    }

    /// Records a finding, unless the limit has been reached.
    pub fn find(&mut self, describe: impl FnOnce() -> String) {
        if self.findings.len() < FINDINGS_MAX {
            self.findings.push(describe());
        }
    }

    /// Appends findings, up to the limit.
    pub fn note(&mut self, findings: impl IntoIterator<Item = String>) {
        self.findings.extend(findings);
        self.findings.truncate(FINDINGS_MAX);
    }
}

/// A histogram bin.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Bin {
    /// The lower bound in microseconds, inclusive.
    pub from_us: u64,
    /// The upper bound in microseconds, exclusive.
    pub to_us: u64,
    /// Number of values.
    pub count: u64,
}

/// CPU time used during a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Cpu {
    /// The client's CPU time.
    #[serde(rename = "client_us", with = "Micros")]
    pub client: Duration,
    /// The CPU time of the `--client` processes.
    #[serde(rename = "scripts_us", with = "Micros", skip_serializing_if = "Duration::is_zero")]
    pub scripts: Duration,
    /// CPU time of the nodes that ran on this machine for the whole run.
    pub nodes: Vec<NodeCpu>,
}

/// One node's CPU time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct NodeCpu {
    /// The node ID.
    pub node: u64,
    /// Whether the node was the leader at the end.
    pub leads: bool,
    /// CPU time that the node used during the run.
    #[serde(rename = "cpu_us", with = "Micros")]
    pub cpu: Duration,
}

/// An expectation with its result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Judged {
    /// The expectation, as given on the command line.
    pub what: String,
    /// Whether the run meets the expectation.
    pub kept: bool,
    /// The measured value, or the reason why the result is unknown.
    pub measured: String,
}
