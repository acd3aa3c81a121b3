//! Says in a few sentences what the faults of a run cost. The terminal and the report show the same ones.

use std::collections::BTreeMap;

use chaos_files::fault::{FaultKind, FaultResult};
use chaos_files::load_report::Verification;
use chaos_files::outage::Spread;
use chaos_files::results::Results;
use raft_console::numbers::{HumanMicros, counted, grouped};

/// Internal: a sentence for each kind of fault, and one for the writes, as far as they were measured.
pub fn costs(results: &Results) -> Vec<String> {
    let mut groups: BTreeMap<_, Vec<&FaultResult>> = BTreeMap::new();
    let is_measured = |it: &FaultResult| it.pause_us.or(it.gap_us).is_some();
    for fault in results.faults.iter().filter(|it| it.took_effect() && is_measured(it)) {
        let of_leader = fault.leader_hit && fault.nodes.len() == 1;
        groups.entry((fault.kind, of_leader)).or_default().push(fault);
    }
    let sentences = groups.into_iter().map(|((kind, of_leader), faults)| {
        let whose = if of_leader { "leader " } else { "" };
        let name = counted(faults.len(), &format!("{whose}{}", kind.noun()));
        let is_replaced =
            |it: &&FaultResult| it.leader_after.is_some_and(|new| !it.nodes.contains(&new));
        let has_timed_out = kind == FaultKind::Pause
            && of_leader
            && !results.is_foreign()
            && faults.iter().all(is_replaced);
        let why = if has_timed_out { ", including an election timeout" } else { "" };
        format!("{name}: {}{why}", outages(&faults))
    });
    sentences.chain(writes(results)).collect()
}

fn outages(faults: &[&FaultResult]) -> String {
    let Some(spread) = Spread::of(faults.iter().filter_map(|it| it.outage_us())) else {
        let is_shared = faults.iter().any(|it| it.same_outage_as.is_some());
        return if is_shared { "no further outage" } else { "writes had no outage" }.to_owned();
    };
    let [min, median, max] = [spread.min_us, spread.median_us, spread.max_us].map(HumanMicros);
    let often = if spread.count == faults.len() {
        String::new()
    } else {
        format!(" {},", counted(spread.count, "time"))
    };
    let range =
        if spread.count == 1 { String::new() } else { format!(" (median), {min} to {max}") };
    format!("writes stopped{often} for {median}{range}")
}

fn writes(results: &Results) -> Option<String> {
    let Some(Verification::Done(found)) = &results.lists.as_ref()?.verify else { return None };
    let lost = grouped(results.writes_lost?);
    let all = grouped(found.checked);
    // The keys of another system do not show whether a write was applied twice.
    let is_unknown = results.is_foreign() && found.applied_twice == 0;
    let twice = if is_unknown {
        String::new()
    } else {
        format!(", {} applied twice", grouped(found.applied_twice))
    };
    Some(format!("{lost} of {all} acknowledged writes lost{twice}"))
}
