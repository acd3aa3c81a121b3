//! Fault records: each fault's type, its nodes, and the evidence that it took effect.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use chaos_files::fault::{Elections, FaultKind, FaultOutcome};
use raft_console::units::HumanDuration;

use crate::NodeId;
use crate::events::{Event, HumanMicros, counted, grouped, micros, monotonic_us};
use crate::process::sockets::Protocol;

/// What a counter of evidence counts. Displays as its name in `results.json`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Evidence {
    /// Processes that died of the supervisor's SIGKILL.
    Killed,
    /// Nodes that exited because of the fault.
    Exited,
    /// Unsynced bytes that a power loss dropped.
    BytesDropped,
    /// Disks that had nothing to lose despite recent writes. A file opened with `O_SYNC` never has
    /// unsynced data.
    AllDurable,
    /// Power losses that were timed by a sequence, with or without unsynced data.
    TimedPowerLoss,
    /// A counter of one fault type. The verdict only needs it to be positive.
    Observed(&'static str),
}

impl fmt::Display for Evidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Killed => "killed by SIGKILL",
            Self::Exited => "nodes that exited",
            Self::BytesDropped => "unsynced bytes dropped",
            Self::AllDurable => "disks whose new data was all durable",
            Self::TimedPowerLoss => "power losses in a sequence",
            Self::Observed(name) => name,
        })
    }
}

/// Why a fault proves nothing, regardless of its evidence. Displays as a clause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Doubt {
    /// The remaining nodes did not take over.
    NoTakeover {
        /// The writes that they acknowledged. `None` if none of them became leader.
        writes: Option<u64>,
        /// How long the fault was extended.
        waited: Duration,
        /// Whether the fault left a quorum entirely alone, which must therefore keep serving.
        must_serve: bool,
    },
    /// Traffic to these ports bypassed a partition.
    UncutTraffic(BTreeSet<UncutPort>),
    /// The fault did not do what it was meant to do.
    Incomplete(String),
}

impl fmt::Display for Doubt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoTakeover { writes: None, waited, .. } => {
                write!(f, "no other node became leader within {}", HumanDuration(*waited))
            }
            Self::NoTakeover { writes: Some(writes), waited, .. } => {
                let writes = counted(*writes, "write");
                write!(f, "the other nodes acknowledged {writes} within {}", HumanDuration(*waited))
            }
            Self::UncutTraffic(ports) => {
                let names: Vec<String> = ports.iter().map(ToString::to_string).collect();
                write!(f, "the partition did not cut {}", names.join(", "))?;
                if ports.iter().any(|uncut| uncut.protocol == Protocol::Udp) {
                    f.write_str(": chaos-ctl cannot cut UDP")
                } else {
                    f.write_str(": add every peer port to `ports`")
                }
            }
            Self::Incomplete(reason) => f.write_str(reason),
        }
    }
}

/// A port on which a node receives traffic from other nodes without a proxy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct UncutPort {
    pub(crate) node: NodeId,
    pub(crate) protocol: Protocol,
    pub(crate) port: u16,
}

impl fmt::Display for UncutPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} port {} of {}", self.protocol, self.port, self.node)
    }
}

/// What a power loss did to the files of third-party nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct FileDamage {
    /// The files that lost unsynced data.
    pub(crate) lost_files: Vec<String>,
    /// What survived in each torn file, which lost only part of its unsynced changes.
    pub(crate) torn: Vec<String>,
    /// The files whose creation, rename or removal was undone.
    pub(crate) undone_names: Vec<String>,
}

/// When the cluster was healthy again after a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecoveryTime {
    /// The cluster has not recovered yet.
    NotYet,
    /// The time on the monotonic clock, in microseconds.
    At(u64),
    /// Unknown, because the next fault started before the cluster recovered.
    Preempted,
}

/// The record of one fault.
#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts about a fault")]
pub(crate) struct FaultRecord {
    /// The fault's number in the run. Unnumbered faults are reported only through node events.
    pub(crate) number: Option<u32>,
    pub(crate) kind: FaultKind,
    /// A description of the fault and its nodes.
    pub(crate) title: String,
    /// The formatted duration, such as `for 2.00 s`. Empty if not applicable.
    pub(crate) length: String,
    pub(crate) nodes: BTreeSet<NodeId>,
    /// The start and the end of the fault, on the monotonic clock in microseconds. The end is
    /// `None` while the fault is active.
    pub(crate) at_us: u64,
    pub(crate) until_us: Option<u64>,
    /// The nodes whose own clients may fail during the fault.
    pub(crate) excused: BTreeSet<u64>,
    /// Whether the fault took down the leader, or cut it off from a quorum.
    pub(crate) leader_hit: bool,
    /// Whether the fault left a cluster of several nodes without a quorum.
    pub(crate) lost_quorum: bool,
    /// The leader and its term, if known: before the fault, and on recovery or at the next fault.
    pub(crate) before: Option<(NodeId, u64)>,
    pub(crate) after: Option<(NodeId, u64)>,
    /// When a later term was first seen.
    pub(crate) elected_us: Option<u64>,
    /// The causes of the elections after the fault.
    pub(crate) elections: Elections,
    pub(crate) recovery: RecoveryTime,
    pub(crate) outcome: FaultOutcome,
    /// Why the fault was skipped, or why its outcome is indeterminate.
    pub(crate) reason: String,
    /// Whether the fault was skipped even though the system supports it. Such a run cannot pass.
    pub(crate) is_blocked: bool,
    pub(crate) doubt: Option<Doubt>,
    pub(crate) damage: FileDamage,
    /// Whether the terms were reported by the nodes, and may be displayed.
    pub(crate) has_terms: bool,
    /// The counters that prove that the fault took effect.
    pub(crate) evidence: BTreeMap<Evidence, u64>,
    /// How long a node took to exit, or a membership change to complete, in microseconds.
    pub(crate) took_us: Option<u64>,
}

impl FaultRecord {
    /// Creates the record of a fault that starts now.
    pub(crate) fn new(number: Option<u32>, kind: FaultKind, nodes: BTreeSet<NodeId>) -> Self {
        Self {
            number,
            kind,
            title: String::new(),
            length: String::new(),
            nodes,
            at_us: monotonic_us(),
            until_us: None,
            excused: BTreeSet::new(),
            leader_hit: false,
            lost_quorum: false,
            before: None,
            after: None,
            elected_us: None,
            elections: Elections::default(),
            recovery: RecoveryTime::NotYet,
            outcome: FaultOutcome::Indeterminate,
            reason: String::new(),
            is_blocked: false,
            doubt: None,
            damage: FileDamage::default(),
            has_terms: true,
            evidence: BTreeMap::new(),
            took_us: None,
        }
    }

    /// Sets the displayed duration.
    pub(crate) fn set_length(&mut self, time: Duration) {
        self.length = format!("for {}", HumanMicros(micros(time)));
    }

    /// The description, including the duration.
    pub(crate) fn description(&self) -> String {
        if self.length.is_empty() {
            self.title.clone()
        } else {
            format!("{}, {}", self.title, self.length)
        }
    }

    /// Adds to an evidence counter. Zero is ignored.
    pub(crate) fn count(&mut self, evidence: Evidence, more: u64) {
        if more > 0 {
            *self.evidence.entry(evidence).or_default() += more;
        }
    }

    /// Records that the fault was not injected.
    pub(crate) fn skip(&mut self, reason: String) {
        self.outcome = FaultOutcome::Skipped;
        self.reason = reason;
        self.until_us = Some(self.at_us);
    }

    /// Records that the fault did not do what it was meant to do.
    pub(crate) fn mark_incomplete(&mut self, reason: impl Into<String>) {
        self.doubt = Some(Doubt::Incomplete(reason.into()));
    }

    /// The evidence by name.
    pub(crate) fn counters(&self) -> BTreeMap<String, u64> {
        self.evidence.iter().map(|(evidence, count)| (evidence.to_string(), *count)).collect()
    }

    /// Decides the outcome: the fault took effect if there is evidence. If not, the outcome is
    /// indeterminate, and the reason defaults to `otherwise`.
    pub(crate) fn conclude(&mut self, otherwise: &str) {
        if self.outcome == FaultOutcome::Skipped {
            return;
        }
        if let Some(doubt) = &self.doubt {
            self.outcome = FaultOutcome::Indeterminate;
            self.reason = doubt.to_string();
        } else if self.evidence.is_empty() {
            self.outcome = FaultOutcome::Indeterminate;
            if self.reason.is_empty() {
                otherwise.clone_into(&mut self.reason);
            }
        } else {
            self.outcome = FaultOutcome::Installed;
        }
    }

    /// The formatted evidence, or the reason why there is none.
    pub(crate) fn evidence_text(&self) -> String {
        if self.outcome != FaultOutcome::Installed {
            return self.reason.clone();
        }
        let counters =
            self.counters().into_iter().map(|(name, count)| format!("{name}: {}", grouped(count)));
        counters.collect::<Vec<_>>().join(", ")
    }

    /// Whether to record this leader: the cluster has not recovered from the fault, and the last
    /// recorded leader differs. If the fault took down the leader, only a later term counts. A
    /// leader can outlast a brief partition, however.
    pub(crate) fn expects(&self, leader: (NodeId, u64)) -> bool {
        let (_, term) = leader;
        let open =
            self.recovery == RecoveryTime::NotYet && (self.leader_hit || self.until_us.is_some());
        let is_healed = self.kind == FaultKind::Partition && self.until_us.is_some();
        let may_be_same = !self.leader_hit || is_healed;
        open && self.after != Some(leader) && (self.is_later_term(term) || may_be_same)
    }

    /// Records a leader after the fault, and the causes of all elections since its injection. If
    /// the leader changes several times before the cluster recovers, the last one wins.
    pub(crate) fn record_leader(&mut self, leader: (NodeId, u64), causes: Elections) {
        // The node that reports the causes may not have responded when the leader was first
        // recorded.
        let lacks_causes = self.recovery == RecoveryTime::NotYet
            && self.after == Some(leader)
            && self.elections.is_empty();
        if !self.expects(leader) && !lacks_causes {
            return;
        }
        let (_, term) = leader;
        if self.is_later_term(term) {
            self.elections = causes;
            self.elected_us.get_or_insert(monotonic_us());
        }
        self.after = Some(leader);
    }

    fn is_later_term(&self, term: u64) -> bool {
        self.before.is_none_or(|(_, before)| before < term)
    }

    /// The event for the end of the fault, if it has a number.
    pub(crate) fn end_event(&self) -> Option<Event> {
        Some(Event::Over {
            number: self.number?,
            fault: self.kind,
            outcome: self.outcome,
            evidence: self.evidence_text(),
        })
    }

    /// The fault's display name: `partition 1`.
    pub(crate) fn name(&self) -> String {
        self.number
            .map_or_else(|| self.kind.to_string(), |number| format!("{} {number}", self.kind))
    }
}

/// Records that the cluster is healthy again. Faults that have no end time yet are marked as ending
/// now.
pub(crate) fn record_recovery<'a>(records: impl Iterator<Item = &'a mut FaultRecord>) {
    let now = monotonic_us();
    for record in records.filter(|record| record.recovery == RecoveryTime::NotYet) {
        record.recovery = RecoveryTime::At(now);
        record.until_us.get_or_insert(now);
    }
}

/// Records the start of a new fault. Recovery from earlier faults can no longer be measured.
pub(crate) fn record_next_fault<'a>(records: impl Iterator<Item = &'a mut FaultRecord>) {
    for record in records.filter(|record| record.recovery == RecoveryTime::NotYet) {
        record.recovery = RecoveryTime::Preempted;
    }
}

/// Formats IDs: `n1 n2`.
pub(crate) fn names(ids: &BTreeSet<NodeId>) -> String {
    ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(leader_hit: bool, until_us: Option<u64>) -> FaultRecord {
        let before = Some((NodeId(1), 5));
        FaultRecord {
            until_us,
            leader_hit,
            before,
            ..FaultRecord::new(Some(0), FaultKind::Kill, BTreeSet::new())
        }
    }

    fn timeouts(timeout: u64) -> Elections {
        Elections { timeout, ..Elections::default() }
    }

    /// A fault that spares the leader may still cause elections while the cluster recovers.
    #[test]
    fn the_last_leader_before_the_recovery_is_recorded() {
        let mut spared = record(false, None);
        spared.record_leader((NodeId(2), 6), timeouts(1));
        assert_eq!(spared.after, None, "the fault is still active");
        spared.until_us = Some(1);
        spared.record_leader((NodeId(1), 5), timeouts(0));
        assert_eq!((spared.after, spared.elections), (Some((NodeId(1), 5)), timeouts(0)));
        spared.record_leader((NodeId(2), 6), timeouts(1));
        spared.record_leader((NodeId(1), 7), timeouts(2));
        assert_eq!((spared.after, spared.elections), (Some((NodeId(1), 7)), timeouts(2)));
        spared.recovery = RecoveryTime::At(2);
        spared.record_leader((NodeId(3), 8), timeouts(3));
        assert_eq!(spared.after, Some((NodeId(1), 7)), "after the recovery");
    }

    #[test]
    fn a_leader_that_was_taken_down_is_not_its_own_successor() {
        let mut killed = record(true, None);
        killed.record_leader((NodeId(1), 5), timeouts(0));
        assert_eq!(killed.after, None);
        // The new leader's response is missing from the first view.
        killed.record_leader((NodeId(3), 6), timeouts(0));
        killed.record_leader((NodeId(3), 6), timeouts(1));
        assert_eq!((killed.after, killed.elections), (Some((NodeId(3), 6)), timeouts(1)));
    }
}
