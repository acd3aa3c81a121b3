//! Summarises the impact of a run's faults, for both the terminal and the report.

use std::collections::BTreeMap;

use chaos_files::fault::{FaultKind, FaultResult};
use chaos_files::load_report::Verification;
use chaos_files::outage::{Spread, WriteEffect};
use chaos_files::results::Results;
use raft_console::numbers::{HumanMicros, counted, grouped};

/// Internal: one sentence per fault type, and one about the writes, where measured.
pub fn costs(results: &Results) -> Vec<String> {
    let mut groups: BTreeMap<_, Vec<&FaultResult>> = BTreeMap::new();
    let is_measured = |fault: &FaultResult| fault.pause_us.or(fault.gap_us).is_some();
    for fault in results.faults.iter().filter(|fault| fault.took_effect() && is_measured(fault)) {
        let hit_leader = fault.leader_hit && fault.nodes.len() == 1;
        groups.entry((fault.kind, hit_leader)).or_default().push(fault);
    }
    let sentences = groups.into_iter().map(|((kind, hit_leader), faults)| {
        let prefix = if hit_leader { "leader " } else { "" };
        let name = counted(faults.len(), &format!("{prefix}{}", kind.noun()));
        let is_replaced = |fault: &&FaultResult| {
            fault.leader_after.is_some_and(|new| !fault.nodes.contains(&new))
        };
        let has_timed_out = kind == FaultKind::Pause
            && hit_leader
            && !results.is_foreign()
            && faults.iter().all(is_replaced);
        let suffix = if has_timed_out { ", including an election timeout" } else { "" };
        format!("{name}: {}{suffix}", describe_outages(&faults))
    });
    sentences.chain(describe_writes(results)).collect()
}

fn describe_outages(faults: &[&FaultResult]) -> String {
    let stalled = faults.iter().find(|fault| fault.workload_stalled);
    let Some(spread) = Spread::of(faults.iter().filter_map(|fault| fault.outage_us())) else {
        let is_shared = faults.iter().any(|fault| fault.same_outage_as.is_some());
        return match WriteEffect::of(None, stalled.is_some()) {
            WriteEffect::None if is_shared => "no additional outage".to_owned(),
            effect => effect.to_string(),
        };
    };
    let [min, median, max] = [spread.min_us, spread.median_us, spread.max_us].map(HumanMicros);
    let count_suffix = if spread.count == faults.len() {
        String::new()
    } else {
        let at_least = if stalled.is_some() { " at least" } else { "" };
        format!("{at_least} {},", counted(spread.count, "time"))
    };
    let range =
        if spread.count == 1 { String::new() } else { format!(" (median), {min} to {max}") };
    let bound = stalled.map_or("", |fault| fault.lower_bound_suffix());
    format!("writes stopped{count_suffix} for {median}{range}{bound}")
}

fn describe_writes(results: &Results) -> Option<String> {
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
