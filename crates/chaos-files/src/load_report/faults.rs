//! The faults that a benchmark saw, and their impact.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::json::Micros;
use super::parts::QuorumLoss;

/// A fault from the event log of a chaos run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct FaultEvent {
    /// Time of the fault, since the start of the run.
    #[serde(rename = "at_us", with = "Micros")]
    pub at: Duration,
    /// The fault type, for example kill or terminate.
    pub kind: String,
    /// The affected node, or 0 if the fault affects no particular node.
    pub node: u64,
    /// Role of the node. Empty if unknown.
    pub role: String,
}

impl FaultEvent {
    /// For example `KILL n2`.
    pub fn label(&self) -> String {
        let kind = self.kind.replace('_', " ").to_uppercase();
        if self.node == 0 { kind } else { format!("{kind} n{}", self.node) }
    }
}

/// A leader or term change, as observed by this client.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Failover {
    /// Time at which the old leader was lost, since the start of the run. This is the time of the
    /// fault if it is known, else the time of the last operation that the old leader served.
    #[serde(rename = "at_us", with = "Micros")]
    pub at: Duration,
    /// The fault that affected the old leader, if it is known.
    pub fault: Option<String>,
    /// The old leader, or 0 if unknown.
    pub leader_before: u64,
    /// The old leader's term.
    pub term_before: u64,
    /// The new leader.
    pub leader_after: u64,
    /// The new leader's term.
    pub term_after: u64,
    /// Time from the loss to the first failed attempt. `None` if no attempt failed.
    pub detect_us: Option<u64>,
    /// Time from the first failed attempt to the first response with the new term.
    pub elect_us: u64,
    /// Time from that response to the first successful operation.
    pub redirect_us: u64,
    /// Time without a successful operation.
    #[serde(rename = "outage_us", with = "Micros")]
    pub outage: Duration,
    /// Number of failed attempts during the outage.
    pub retries: u64,
}

/// A state of the cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The time before the first failover or outage, if `chaos-ctl` does not report the health.
    #[default]
    Before,
    /// All members are running, and have caught up since the last fault. A follower that lags
    /// without an injected fault still counts as healthy.
    Healthy,
    /// Requests are blocked until there is a new leader or term.
    Failover,
    /// Requests are blocked until a quorum is available again, and has a leader.
    NoQuorum,
    /// Requests are blocked for an unusually long time, without a leader or term change.
    Outage,
    /// A member is not running, or is paused.
    NodeDown,
    /// All members are running, and a fault such as a partition or a slow disk is active.
    OtherFault,
    /// All faults have ended, and a member is still behind.
    CatchingUp,
    /// Any later time for which `chaos-ctl` does not report the health.
    After,
}

impl Phase {
    /// Whether the supervisor has reported a fault, or the recovery from it.
    pub fn is_degraded(self) -> bool {
        matches!(self, Self::NoQuorum | Self::NodeDown | Self::OtherFault | Self::CatchingUp)
    }
}

/// The results of a phase, summed over all its occurrences.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct PhaseSummary {
    /// The phase.
    pub phase: Phase,
    /// The total duration.
    #[serde(rename = "duration_us", with = "Micros")]
    pub duration: Duration,
    /// Number of successful requests. A request that waited through a failover or an outage belongs
    /// to that phase. Any other request belongs to the phase in which it ended.
    pub ok: u64,
    /// Number of requests that failed or have an unknown outcome.
    pub errors: u64,
    /// Number of successful requests that waited until the end of a failover or an outage.
    pub delayed: u64,
    /// Successful requests per second, excluding delayed requests.
    pub ops_per_s: f64,
    /// Average latency of the successful requests, if there are any.
    pub mean_us: Option<u64>,
    /// Maximum latency of the successful requests, if there are any.
    pub max_us: Option<u64>,
}

/// A period in which the cluster was not healthy. Times are relative to the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Recovery {
    /// The start of the first fault, or 0 if it began before the run.
    #[serde(rename = "fault_at_us", with = "Micros")]
    pub fault_at: Duration,
    /// When all members had caught up again.
    #[serde(rename = "healthy_at_us", with = "Micros")]
    pub healthy_at: Duration,
}

/// The phases of a run. They are empty if the run saw no fault.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct PhaseReport {
    /// The results of each phase that occurred. Missing if the run saw no fault.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub phases: Vec<PhaseSummary>,
    /// The phase in which the run ended. Missing if the run saw no fault.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_phase: Option<Phase>,
    /// The first 50 000 completed recoveries that `chaos-ctl` reported.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub recoveries: Vec<Recovery>,
    /// The first 50 000 periods in which requests waited for a quorum. If one ended with a new
    /// term, it also has an entry in `failovers`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub quorum_losses: Vec<QuorumLoss>,
    /// The first 50 000 outages that ended with a new term, while the benchmark could not tell
    /// whether the cluster had a quorum. Each also has an entry in `failovers`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unexplained_elections: Vec<QuorumLoss>,
}
