//! Names each fault by its failure mode, and tabulates what each mode cost, and why. The terminal
//! and every part of the report take their names from here, and their outages from [`Cost`].

use chaos_files::cost::{Cause, Cost, Verb};
use chaos_files::fault::{FaultKind, FaultResult, ordinal};
use chaos_files::load_report::Verification;
use chaos_files::outage::{Spread, WriteEffect};
use chaos_files::results::Results;
use raft_console::numbers::{HumanMicros, grouped};

/// The cost of each failure mode in a run.
#[derive(Debug)]
pub struct CostTable {
    /// The cells of each failure mode, in order of first occurrence.
    pub rows: Vec<[String; 4]>,
    /// Explains the columns.
    pub legend: String,
}

impl CostTable {
    /// The column names.
    pub const HEADER: [&str; 4] = ["failure", "write outage", "recovery", "why"];

    /// `None` if no fault took effect under a measured workload.
    pub fn of(results: &Results) -> Option<Self> {
        let modes = FailureMode::all(results);
        let counts = modes.iter().map(|mode| mode.faults.len());
        let medians = match (counts.clone().min()?, counts.max()?) {
            (_, 1) => String::new(),
            (min, max) if min == max => format!("medians of {max} faults each; "),
            (min, max) => format!("medians of {min} to {max} faults; "),
        };
        Some(Self {
            rows: modes.iter().map(FailureMode::row).collect(),
            legend: format!("{medians}recovery: from a fault's end until all nodes catch up"),
        })
    }
}

/// The confirmed faults of a run that have the same name and a cost of their own.
pub(crate) struct FailureMode<'a> {
    pub(crate) name: String,
    /// At least one fault, sorted by the length of the outage.
    faults: Vec<&'a FaultResult>,
}

impl<'a> FailureMode<'a> {
    /// The failure modes of a run, in order of first occurrence.
    pub(crate) fn all(results: &'a Results) -> Vec<Self> {
        let has_own_cost = |fault: &&FaultResult| {
            let cost = fault.cost();
            let has_own_outage = cost.partial.is_some() || cost.same_outage_as.is_none();
            cost.doubt.is_none() && cost.writes.is_some() && has_own_outage
        };
        let mut modes: Vec<Self> = Vec::new();
        for fault in results.faults.iter().filter(has_own_cost) {
            let name = failure_mode(results, fault);
            match modes.iter_mut().find(|mode| mode.name == name) {
                Some(mode) => mode.faults.push(fault),
                None => modes.push(Self { name, faults: vec![fault] }),
            }
        }
        for mode in &mut modes {
            mode.faults.sort_by_key(|fault| fault.outage_us());
        }
        modes
    }

    /// The faults, from the shortest outage to the longest.
    pub(crate) fn faults(&self) -> &[&'a FaultResult] {
        &self.faults
    }

    /// The fault with the median outage.
    pub(crate) fn median(&self) -> &'a FaultResult {
        self.faults[self.faults.len() / 2]
    }

    /// The length of the median outage.
    pub(crate) fn outage_label(&self) -> String {
        // A stall of the workload may have shortened an outage, which would raise the median.
        let up_to_median = &self.faults[..=self.faults.len() / 2];
        let has_stalled = up_to_median.iter().any(|fault| fault.workload_stalled);
        let writes = Some(WriteEffect::of(self.median().outage_us(), has_stalled));
        longest_outage_label(Cost { writes, ..self.median().cost() })
    }

    fn row(&self) -> [String; 4] {
        let recovery = Spread::of(self.faults.iter().filter_map(|fault| fault.recovery_us()));
        let recovery =
            recovery.map_or("-".to_owned(), |times| HumanMicros(times.median_us).to_string());
        [self.name.clone(), self.outage_label(), recovery, explanation(self.median())]
    }
}

/// The longest outage of a fault, without a shorter one that preceded it.
pub(crate) fn longest_outage_label(cost: Cost) -> String {
    Cost { late: None, ..cost }.outage_label().unwrap_or_default()
}

/// The name of a fault throughout the report: `#2 leader process killed`.
pub(crate) fn fault_name(results: &Results, fault: &FaultResult) -> String {
    format!("#{} {}", ordinal(fault.number), failure_mode(results, fault))
}

/// The name of a fault, followed by the line that the terminal prints for it.
pub(crate) fn fault_caption(results: &Results, fault: &FaultResult) -> String {
    format!("{}: {}", fault_name(results, fault), fault.sentence())
}

/// The name of the row that a fault belongs to.
pub(crate) fn failure_mode(results: &Results, fault: &FaultResult) -> String {
    if !fault.has_evidence() {
        return fault.kind.title();
    }
    let cluster_size = results.nodes.len();
    // Stored runs may not have `leader_hit` for a partition.
    let affects_leader = fault.leader_hit || has_new_leader(fault);
    let (verb, nodes) = match fault.cause() {
        Cause::Nodes(verb, nodes) if nodes.len() == cluster_size && cluster_size > 1 => {
            return format!("all nodes {verb}");
        }
        _ if fault.lost_quorum => return "quorum lost".to_owned(),
        Cause::Nodes(verb, nodes) => (verb, nodes),
        Cause::Other(_) if fault.kind == FaultKind::Partition && affects_leader => {
            return "leader partitioned".to_owned();
        }
        Cause::Other(_) => return fault.kind.title(),
    };
    let subject = match (&nodes[..], fault.leader_before) {
        ([_], _) if fault.leader_hit && verb == Verb::Killed => "leader process",
        ([_], _) if fault.leader_hit => "leader",
        ([_], Some(_)) => "follower",
        ([_], None) => "node",
        _ if fault.leader_hit => "leader and followers",
        _ => "several nodes",
    };
    format!("{subject} {verb}")
}

fn has_new_leader(fault: &FaultResult) -> bool {
    fault.leader_before.zip(fault.leader_after).is_some_and(|(before, after)| before != after)
}

/// Why the fault cost what it did. How the followers noticed the loss of the leader comes from
/// their own counters, so it is not claimed for a system that has none.
fn explanation(fault: &FaultResult) -> String {
    if fault.lost_quorum {
        let length_us = fault.until_mono_us.map(|until| until.saturating_sub(fault.at_mono_us));
        return match length_us.filter(|_| fault.gap_us.is_some()).map(HumanMicros) {
            Some(length) => {
                format!("no write commits until the quorum is restored {length} later")
            }
            None => String::new(),
        };
    }
    if let Some(partial) = fault.partial_outage {
        return format!("{} % of the writes fail, and the others succeed", partial.percent);
    }
    let elections = fault.elections;
    let text = match fault.cause() {
        Cause::Nodes(..) if !fault.leader_hit && fault.leader_before.is_some() => {
            match fault.gap_us {
                None => "the others still form a quorum",
                Some(_) => "the others stall briefly, but still form a quorum",
            }
        }
        Cause::Nodes(..) if fault.leader_hit && fault.leader_after == fault.leader_before => {
            "the same node leads again"
        }
        _ if !has_new_leader(fault) => "",
        _ if elections.timeout > 0 => match fault.kind {
            FaultKind::PowerLoss => {
                "no socket is closed, so followers wait for the election timeout"
            }
            FaultKind::Partition | FaultKind::Pause => {
                "followers hear nothing, and wait for the election timeout"
            }
            _ => "followers wait for the election timeout",
        },
        _ if elections.leader_lost > 0 => "the OS closes its sockets, so followers notice at once",
        _ if elections.transfer > 0 => "the leader hands over first",
        _ => "the others elect a new leader",
    };
    text.to_owned()
}

/// How many acknowledged writes were lost. `None` if they were not read back.
pub fn lost_writes_text(results: &Results) -> Option<String> {
    let Some(Verification::Done(result)) = &results.lists.as_ref()?.verify else { return None };
    let lost = grouped(results.writes_lost?);
    let total = grouped(result.checked);
    // A third-party system's keys do not show whether a write was applied twice.
    let is_unknown = !results.has_session_lists() && result.applied_twice == 0;
    let duplicates_suffix = if is_unknown {
        String::new()
    } else {
        format!(", {} applied twice", grouped(result.applied_twice))
    };
    Some(format!("{lost} of {total} acknowledged writes lost{duplicates_suffix}"))
}
