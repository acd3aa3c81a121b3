//! The table of failure modes: what each kind of fault cost, and why. The terminal and the report
//! both show it.

use chaos_files::cost::{Cause, Verb};
use chaos_files::fault::{FaultKind, FaultResult};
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
        let mut modes: Vec<(String, Vec<&FaultResult>)> = Vec::new();
        let has_own_cost = |fault: &&FaultResult| {
            let cost = fault.cost();
            cost.doubt.is_none() && cost.writes.is_some() && cost.same_outage_as.is_none()
        };
        for fault in results.faults.iter().filter(has_own_cost) {
            let name = failure_mode(fault, results.nodes.len());
            match modes.iter_mut().find(|(known, _)| *known == name) {
                Some((_, faults)) => faults.push(fault),
                None => modes.push((name, vec![fault])),
            }
        }
        let counts = modes.iter().map(|(_, faults)| faults.len());
        let medians = match (counts.clone().min()?, counts.max()?) {
            (_, 1) => String::new(),
            (min, max) if min == max => format!("medians of {max} faults each; "),
            (min, max) => format!("medians of {min} to {max} faults; "),
        };
        Some(Self {
            rows: modes.into_iter().map(|(name, faults)| row(name, faults)).collect(),
            legend: format!("{medians}recovery: from a fault's end until all nodes catch up"),
        })
    }
}

fn row(name: String, mut faults: Vec<&FaultResult>) -> [String; 4] {
    let recovery = Spread::of(faults.iter().filter_map(|fault| fault.recovery_us()));
    let recovery =
        recovery.map_or("-".to_owned(), |times| HumanMicros(times.median_us).to_string());

    faults.sort_by_key(|fault| fault.gap_us);
    let middle = faults.len() / 2;
    let median = faults[middle];
    // A stall of the workload may have shortened an outage, which would raise the median.
    let has_stalled = faults[..=middle].iter().any(|fault| fault.workload_stalled);
    let outage = match WriteEffect::of(median.gap_us, has_stalled) {
        WriteEffect::None => "none".to_owned(),
        effect => effect.length_text().unwrap_or_else(|| "unknown".to_owned()),
    };
    [name, outage, recovery, explanation(median)]
}

/// The name of the row that a fault belongs to, in a cluster of this size.
fn failure_mode(fault: &FaultResult, cluster_size: usize) -> String {
    let (verb, nodes) = match fault.cause() {
        Cause::Nodes(verb, nodes) if nodes.len() == cluster_size && cluster_size > 1 => {
            return format!("all nodes {verb}");
        }
        _ if fault.lost_quorum => return "quorum lost".to_owned(),
        Cause::Nodes(verb, nodes) => (verb, nodes),
        Cause::Other(_) if fault.kind == FaultKind::Partition && has_new_leader(fault) => {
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
    let is_unknown = results.is_foreign() && result.applied_twice == 0;
    let duplicates_suffix = if is_unknown {
        String::new()
    } else {
        format!(", {} applied twice", grouped(result.applied_twice))
    };
    Some(format!("{lost} of {total} acknowledged writes lost{duplicates_suffix}"))
}
