//! Fault types and outcomes.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::named::named_enum;
use crate::outage::{PartialOutage, Window};

named_enum! {
    /// A fault type. Scenarios use the same names.
    pub enum FaultKind {
        Kill = "kill",
        PowerLoss = "power_loss",
        Restart = "restart",
        Pause = "pause",
        Partition = "partition",
        Link = "link",
        Swizzle = "swizzle",
        SlowDisk = "slow_disk",
        DiskError = "disk_error",
        DiskFull = "disk_full",
        BitFlip = "bit_flip",
        DataLoss = "data_loss",
        Clock = "clock",
        FileDescriptors = "fds",
        BlockLog = "block_log",
        Transfer = "transfer",
        Membership = "membership",
    }
}

impl FaultKind {
    /// The name in a sentence: `slow disk`.
    pub fn title(self) -> String {
        self.name().replace('_', " ")
    }

    /// A countable noun for this fault type: `partition`, `slow disk fault`.
    pub fn noun(self) -> String {
        match self {
            Self::Kill | Self::Pause | Self::Partition | Self::Transfer => self.title(),
            Self::Restart => "shutdown".to_owned(),
            _ => format!("{} fault", self.title()),
        }
    }
}

named_enum! {
    /// Whether a fault took effect.
    pub enum FaultOutcome {
        /// The fault was attempted, but there is no evidence that it took effect.
        Indeterminate = "indeterminate",
        /// There is evidence that the fault took effect.
        Installed = "installed",
        /// The fault was not attempted.
        Skipped = "skipped",
    }
}

/// The number of faults of one type, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct OutcomeCounts {
    /// Faults that took effect.
    pub installed: u64,
    /// Faults that were not attempted.
    pub skipped: u64,
    /// Faults without evidence.
    pub indeterminate: u64,
}

/// The number of campaigns that nodes started, by cause. Most never raise the term.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Elections {
    /// The election timeout expired.
    pub timeout: u64,
    /// The node detected that the leader's process had exited.
    pub leader_lost: u64,
    /// The leader transferred its leadership.
    pub transfer: u64,
}

impl Elections {
    /// Whether no election is known.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// Lists only the causes: `leader lost, hand-over`.
impl fmt::Display for Elections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let causes = [
            ("timeout", self.timeout),
            ("leader lost", self.leader_lost),
            ("hand-over", self.transfer),
        ];
        let causes = causes.into_iter().filter(|(_, count)| *count > 0).map(|(cause, _)| cause);
        f.write_str(&causes.collect::<Vec<_>>().join(", "))
    }
}

/// A fault in `results.json`, and how the cluster reacted to it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts about a fault")]
pub struct FaultResult {
    /// The fault's zero-based sequence number.
    pub number: u32,
    /// The fault type.
    pub kind: FaultKind,
    /// A description of the fault and its nodes.
    pub what: String,
    /// The affected nodes.
    pub nodes: Vec<u64>,
    /// When it was injected.
    pub at_mono_us: u64,
    /// When it ended.
    pub until_mono_us: Option<u64>,
    /// Whether it took down the leader, or cut it off from a quorum.
    pub leader_hit: bool,
    /// Whether it left a cluster of several nodes without a quorum.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lost_quorum: bool,
    /// The leader before the fault.
    pub leader_before: Option<u64>,
    /// Its term.
    pub term_before: Option<u64>,
    /// The leader when the cluster had recovered or the next fault began.
    pub leader_after: Option<u64>,
    /// Its term.
    pub term_after: Option<u64>,
    /// The human-readable causes of the elections that followed the fault.
    pub election: String,
    /// The same causes as counts. Empty if the system does not report them.
    #[serde(skip_serializing_if = "Elections::is_empty")]
    pub elections: Elections,
    /// The longest write outage from the start of the fault to its end. `None` if there was none,
    /// or if it was not measured.
    pub gap_us: Option<u64>,
    /// The outage that began with the fault. A later one may be longer.
    pub first_gap_us: Option<u64>,
    /// The longest time without an acknowledged write during the fault, even if it was not an
    /// outage. Times below 2 ms are rounded up to 2 ms. `None` if it was not measured.
    pub pause_us: Option<u64>,
    /// The longest period in which a share of the writes kept failing, if it outlasted `gap_us`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partial_outage: Option<PartialOutage>,
    /// Whether the workload itself stalled. If so, the times above are lower bounds, and an
    /// outage may be missing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub workload_stalled: bool,
    /// The sequence number of an earlier fault, if the outage in `gap_us` is already attributed to
    /// it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub same_outage_as: Option<u32>,
    /// The interval whose length is `gap_us`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub outage: Option<Window>,
    /// The interval whose length is `pause_us`. `None` if it was too short to be measured.
    #[serde(skip)]
    pub pause: Option<Window>,
    /// The longest separate outage between the end of this fault and the next fault. `None` if
    /// there was none.
    pub later_gap_us: Option<u64>,
    /// Like `later_gap_us`, but includes pauses that are too short to be outages. `None` if the
    /// next fault followed immediately.
    #[serde(skip)]
    pub later_pause_us: Option<u64>,
    /// How long a membership change took to complete, or a process to exit.
    pub took_us: Option<u64>,
    /// The time until the cluster was healthy again. `None` if the next fault came first.
    pub whole_us: Option<u64>,
    /// Whether the next fault began before the cluster was healthy again.
    pub overtaken: bool,
    /// Whether the fault took effect.
    pub outcome: FaultOutcome,
    /// Why it was skipped, or why its outcome is uncertain.
    pub reason: String,
    /// The ports on which nodes reached each other despite a partition.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub uncut_ports: Vec<String>,
    /// The files that lost unsynced data in a power loss, each with its node and the number of
    /// bytes. `raft-server`'s simulated disk reports only the total.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost_files: Vec<String>,
    /// Torn writes: what survived in each file that lost only some of its unsynced changes in a
    /// power loss.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub torn: Vec<String>,
    /// With `strict_names`, the files whose creation, rename or removal was undone by a power loss.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub undone_names: Vec<String>,
    /// The evidence that it took effect, as named counters.
    pub evidence: BTreeMap<String, Value>,
}

impl FaultResult {
    /// Whether the fault reached its nodes, even if its intended effect is unconfirmed. Outages are
    /// only attributed to such faults.
    pub fn has_evidence(&self) -> bool {
        self.took_effect() || !self.evidence.is_empty()
    }

    /// Whether the fault had its intended effect.
    pub fn took_effect(&self) -> bool {
        self.outcome == FaultOutcome::Installed
    }

    /// The longest write outage during the fault, complete or partial. `None` if there was none, if
    /// the fault did not take effect, or if the outage is attributed to an earlier fault.
    pub fn outage_us(&self) -> Option<u64> {
        let partial_us = self.partial_outage.map(|partial| partial.length_us);
        let own_us = self.gap_us.filter(|_| self.same_outage_as.is_none());
        partial_us.or(own_us).filter(|_| self.has_evidence())
    }

    /// The time from the end of the fault until the cluster was healthy again.
    pub fn recovery_us(&self) -> Option<u64> {
        let healthy_us = self.at_mono_us.saturating_add(self.whole_us?);
        Some(healthy_us.saturating_sub(self.until_mono_us?))
    }
}

/// The one-based fault number shown to users.
pub fn ordinal(number: u32) -> u64 {
    u64::from(number) + 1
}

impl FaultOutcome {
    /// The human-readable outcome.
    pub fn title(self) -> &'static str {
        match self {
            Self::Installed => "confirmed",
            Self::Indeterminate => "not confirmed",
            other => other.name(),
        }
    }
}
