//! Per-fault results, each with its write outage. An outage that overlaps several faults counts
//! once.

use std::collections::BTreeSet;

use chaos_files::fault::FaultResult;
use chaos_files::outage::{
    FaultCost, FaultSpan, PartialOutage, Pauses, SHORT_PAUSE_US, Spread, Window, WriteLog,
};

use crate::record::{Doubt, FaultRecord, RecoveryTime};

/// The fault results, in injection order. Without the list client's write gaps, the outages are
/// unknown.
pub(super) fn compute(
    records: &[FaultRecord],
    pauses: Option<&Pauses>,
    writes: &WriteLog,
) -> Vec<FaultResult> {
    let mut records: Vec<&FaultRecord> = records.iter().collect();
    records.sort_by_key(|record| record.at_us);
    let mut results: Vec<FaultResult> = records.iter().copied().map(without_outages).collect();
    let span = |(record, result): (&&FaultRecord, &FaultResult)| FaultSpan {
        at_us: record.at_us,
        until_us: record.until_us,
        hit_leader: record.leader_hit,
        elected_us: record.elected_us,
        took_effect: result.has_evidence(),
    };
    let spans: Vec<FaultSpan> = records.iter().zip(&results).map(span).collect();
    for (index, cost) in pauses.iter().flat_map(|pauses| pauses.attribute(&spans)).enumerate() {
        results[index].same_outage_as = cost.same_outage_as.map(|other| results[other].number);
        add_cost(&mut results[index], &cost);
        let outage_us = cost.outage.map_or(0, Window::length_us);
        results[index].partial_outage =
            partial_outage(&records, index, writes).filter(|partial| partial.outlasts(outage_us));
    }
    results
}

/// The longest partial outage between the fault with this index and the next one. It must have
/// begun before the cluster had recovered.
fn partial_outage(
    records: &[&FaultRecord],
    index: usize,
    writes: &WriteLog,
) -> Option<PartialOutage> {
    let record = records[index];
    let next_us = records.get(index + 1).map_or(u64::MAX, |next| next.at_us);
    let recovered_us = |record: &FaultRecord| match record.recovery {
        RecoveryTime::At(us) => us,
        RecoveryTime::NotYet | RecoveryTime::Preempted => u64::MAX,
    };
    // The nodes of an earlier fault may still be down, or catching up.
    let earlier = records[..index].iter().rev();
    let overlapping = earlier.take_while(|other| record.at_us < recovered_us(other));
    let excused = overlapping.flat_map(|other| &other.excused).chain(&record.excused);
    let period = Window { from_us: record.at_us, to_us: next_us };
    writes.longest_outage(period, recovered_us(record), &excused.copied().collect())
}

/// The distributions of the longest gaps between acknowledged writes.
#[derive(Clone, Copy, Debug)]
pub(super) struct PauseSpreads {
    pub(super) during_faults: Option<Spread>,
    /// Only for the faults that took down the leader.
    pub(super) during_leader_faults: Option<Spread>,
    /// From the end of each fault to the next fault.
    pub(super) in_between: Option<Spread>,
    /// The higher [`worst_case_median_us`] of all faults and of those that took down the leader.
    pub(super) worst_case_median_us: u64,
}

impl PauseSpreads {
    pub(super) fn of(faults: &[&FaultResult]) -> Self {
        let all = || faults.iter().copied();
        let on_leader = || all().filter(|fault| fault.leader_hit);
        Self {
            during_faults: pauses(all()),
            during_leader_faults: pauses(on_leader()),
            in_between: Spread::of(all().filter_map(|fault| fault.later_pause_us)),
            worst_case_median_us: worst_case_median_us(all())
                .max(worst_case_median_us(on_leader())),
        }
    }
}

/// The outage distribution for these faults.
pub(super) fn outages<'a>(results: impl Iterator<Item = &'a FaultResult>) -> Option<Spread> {
    let mut complete = BTreeSet::new();
    let mut partial_us = Vec::new();
    for result in results {
        match result.partial_outage {
            Some(partial) => partial_us.push(partial.length_us),
            None => complete.extend(result.outage),
        }
    }
    Spread::of(complete.into_iter().map(Window::length_us).chain(partial_us))
}

/// The distribution of the longest write gap during each of these faults.
fn pauses<'a>(results: impl Iterator<Item = &'a FaultResult>) -> Option<Spread> {
    Spread::of(with_distinct_pauses(results).filter_map(longest_gap_us))
}

/// The longest time without an acknowledged write, for all keys and clients or for some of them.
fn longest_gap_us(result: &FaultResult) -> Option<u64> {
    result.pause_us.max(result.partial_outage.map(|partial| partial.length_us))
}

/// The median of [`pauses`] if every stall of the workload hid an arbitrarily long outage.
fn worst_case_median_us<'a>(results: impl Iterator<Item = &'a FaultResult>) -> u64 {
    let (stalled, observed): (Vec<_>, Vec<_>) = results.partition(|result| result.workload_stalled);
    let pauses_us = with_distinct_pauses(observed.into_iter())
        .filter_map(longest_gap_us)
        .chain(stalled.iter().map(|_| u64::MAX));
    Spread::of(pauses_us).map_or(0, |spread| spread.median_us)
}

/// Skips the faults that share their longest write gap with an earlier one.
fn with_distinct_pauses<'a>(
    results: impl Iterator<Item = &'a FaultResult>,
) -> impl Iterator<Item = &'a FaultResult> {
    let mut counted = BTreeSet::new();
    results.filter(move |result| result.pause.is_none_or(|pause| counted.insert(pause)))
}

fn add_cost(result: &mut FaultResult, cost: &FaultCost) {
    result.outage = cost.outage;
    result.pause = cost.pause;
    result.first_gap_us = cost.first.map(Window::length_us);
    result.gap_us = cost.outage.map(Window::length_us);
    result.pause_us = Some(cost.pause.map_or(SHORT_PAUSE_US, Window::length_us));
    result.workload_stalled = cost.workload_stalled;
    result.later_gap_us = cost.later_outage.map(Window::length_us);
    result.later_pause_us = cost.later_pause_us;
}

fn without_outages(record: &FaultRecord) -> FaultResult {
    FaultResult {
        number: record.number.expect("every fault of a scenario has a number"),
        kind: record.kind,
        what: record.description(),
        nodes: record.nodes.iter().map(|id| id.0).collect(),
        at_mono_us: record.at_us,
        until_mono_us: record.until_us,
        leader_hit: record.leader_hit,
        lost_quorum: record.lost_quorum,
        leader_before: record.before.map(|(leader, _)| leader.0),
        term_before: record.before.map(|(_, term)| term).filter(|_| record.has_terms),
        leader_after: record.after.map(|(leader, _)| leader.0),
        term_after: record.after.map(|(_, term)| term).filter(|_| record.has_terms),
        election: record.elections.to_string(),
        elections: record.elections,
        gap_us: None,
        first_gap_us: None,
        pause_us: None,
        partial_outage: None,
        workload_stalled: false,
        same_outage_as: None,
        outage: None,
        pause: None,
        later_gap_us: None,
        later_pause_us: None,
        took_us: record.took_us,
        whole_us: match record.recovery {
            RecoveryTime::At(recovery) => Some(recovery.saturating_sub(record.at_us)),
            RecoveryTime::NotYet | RecoveryTime::Preempted => None,
        },
        overtaken: record.recovery == RecoveryTime::Preempted,
        outcome: record.outcome,
        reason: record.reason.clone(),
        uncut_ports: match &record.doubt {
            Some(Doubt::UncutTraffic(ports)) => ports.iter().map(ToString::to_string).collect(),
            _ => Vec::new(),
        },
        lost_files: record.damage.lost_files.clone(),
        torn: record.damage.torn.clone(),
        undone_names: record.damage.undone_names.clone(),
        evidence: record.counters().into_iter().map(|(name, count)| (name, count.into())).collect(),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use chaos_files::fault::{FaultKind, FaultOutcome};
    use chaos_files::load_report::{GapSummary, LoadReport, Service, Stall};
    use chaos_files::progress::{BenchProgress, WriteCounts};

    use super::*;

    const MS: u64 = 1000;

    fn compute(records: &[FaultRecord], pauses: Option<&Pauses>) -> Vec<FaultResult> {
        super::compute(records, pauses, &WriteLog::default())
    }

    fn fault(number: u32, from_ms: u64, to_ms: u64, leader_hit: bool) -> FaultRecord {
        FaultRecord {
            at_us: from_ms * MS,
            until_us: Some(to_ms * MS),
            leader_hit,
            outcome: FaultOutcome::Installed,
            ..FaultRecord::new(Some(number), FaultKind::Pause, BTreeSet::new())
        }
    }

    /// A workload for which 10 ms gaps are normal.
    fn load(gaps: &[(u64, u64)]) -> Pauses {
        Pauses::of(&report(gaps))
    }

    fn report(gaps: &[(u64, u64)]) -> LoadReport {
        let ms = Duration::from_millis;
        let gap = |&(from, to): &_| GapSummary {
            at: ms(from),
            length: ms(to - from),
            ..Default::default()
        };
        let writes = Some(Service { outage_min: ms(20), ..Service::default() });
        LoadReport { gaps: gaps.iter().map(gap).collect(), writes, ..Default::default() }
    }

    /// The fault lasts from 1 s to 2 s, and each stall lasts 300 ms.
    #[test]
    fn cost_is_not_exact_if_the_workload_stalled() {
        let table: [(u64, &[_], &str); 11] = [
            (600, &[], "there was no write outage"),
            (900, &[], "the workload itself stalled, so the cost is unknown"),
            (1600, &[], "the workload itself stalled, so the cost is unknown"),
            (2100, &[], "there was no write outage"),
            (1010, &[(1300, 1350)], "writes stopped for 50 ms or longer"),
            (1600, &[(1000, 1050)], "writes stopped for 50 ms or longer"),
            (2100, &[(1000, 1050)], "writes stopped for 50 ms"),
            // The stall moved the start of this outage from 1.8 s to after the fault.
            (2100, &[(2100, 2500)], "is unknown; after the fault ended, writes stopped for 400 ms"),
            (
                2100,
                &[(2450, 2500)],
                "no write outage; after the fault ended, writes stopped for 50 ms",
            ),
            (2100, &[(1300, 2500)], "writes stopped for 1.20 s or longer"),
            (1500, &[(1800, 1850)], "for 50 ms or longer starting 800 ms into the fault"),
        ];
        for (stall_ms, gaps, expected) in table {
            let [at, length] = [stall_ms, 300].map(Duration::from_millis);
            let stalls = vec![Stall { at, length, asleep: false }];
            let pauses = Pauses::of(&LoadReport { stalls, ..report(gaps) });
            let text = compute(&[fault(0, 1000, 2000, false)], Some(&pauses))[0].sentence();
            assert!(text.ends_with(expected), "stall at {stall_ms} ms: {text}");
        }
    }

    #[test]
    fn unobserved_fault_does_not_lower_the_worst_case_median() {
        let results = [(2, true), (90, false), (500, false)].map(|(ms, workload_stalled)| {
            FaultResult { pause_us: Some(ms * MS), workload_stalled, ..FaultResult::default() }
        });
        assert_eq!(pauses(results.iter()).unwrap().median_us, 90 * MS);
        assert_eq!(worst_case_median_us(results.iter()), 500 * MS);
    }

    /// The stall may have hidden a longer outage that the second fault does not share.
    #[test]
    fn unobserved_fault_counts_even_if_it_shares_a_pause() {
        let results = [false, true].map(|workload_stalled| FaultResult {
            pause: Some(Window::ending_at(1000 * MS, 50 * MS)),
            pause_us: Some(50 * MS),
            workload_stalled,
            ..FaultResult::default()
        });
        assert_eq!(worst_case_median_us(results.iter()), u64::MAX);
    }

    /// Without the list client's report, the write gaps are unknown.
    #[test]
    fn outages_that_were_not_measured_are_not_short() {
        let records = [fault(0, 5, 10, true)];
        let gaps = |pauses| {
            let result = compute(&records, pauses).remove(0);
            (result.pause_us, result.later_pause_us)
        };
        assert_eq!(gaps(None), (None, None));
        assert_eq!(gaps(Some(&Pauses::default())).0, Some(SHORT_PAUSE_US));
    }

    /// A workload has write gaps even without faults. If the leader went down, even a short gap
    /// counts as an outage.
    #[test]
    fn normal_gaps_are_not_outages() {
        let records = [
            fault(1, 1000, 2000, false),
            fault(2, 3000, 4000, false),
            fault(3, 5000, 6000, true),
            fault(4, 7000, 8000, true),
        ];
        let pauses = [(1500, 1510), (2500, 2512), (3600, 3640), (5001, 5013), (7900, 7912)];
        let results = compute(&records, Some(&load(&pauses)));
        let gaps: Vec<_> = results.iter().map(|result| result.gap_us).collect();
        assert_eq!(gaps, [None, Some(40 * MS), Some(12 * MS), None]);
        assert_eq!((results[0].pause_us, results[0].later_gap_us), (Some(10 * MS), None));
        assert_eq!(outages(results.iter()).unwrap().count, 2);
        assert_eq!(super::pauses(results.iter()).unwrap().count, 4);
    }

    /// The old leader serves until its lease expires, and normal gaps are almost as long.
    #[test]
    fn every_failover_has_a_cost_even_if_the_clients_report_no_terms() {
        let mut pauses = load(&[(1010, 1020), (1900, 1918), (2500, 2519)]);
        pauses.outage_min_us = 1000 * MS;
        let cost = |elected_ms: Option<u64>, until_ms, leader_hit| {
            let elected_us = elected_ms.map(|ms| ms * MS);
            let record = FaultRecord { elected_us, ..fault(0, 1000, until_ms, leader_hit) };
            compute(&[record], Some(&pauses))[0].gap_us
        };
        assert_eq!(cost(Some(1910), 4000, true), Some(18 * MS));
        assert_eq!(cost(Some(1910), 1005, false), Some(18 * MS), "the leader stepped down");
        assert_eq!(cost(None, 4000, false), None);
    }

    #[test]
    fn a_partial_outage_counts_towards_the_limits() {
        let mut writes = WriteLog::default();
        for tick in 11..=50 {
            let down = WriteCounts { ok: 0, failed: 9 };
            let node_writes = vec![down, WriteCounts { ok: 2, failed: 1 }];
            let (mono_us, length_us) = (tick * 100 * MS, 100 * MS);
            writes.record(&BenchProgress { mono_us, length_us, node_writes, ..Default::default() });
        }
        let record = FaultRecord { excused: [1].into(), ..fault(0, 1000, 5000, false) };
        let results = super::compute(&[record], Some(&load(&[(2000, 2300)])), &writes);
        let expected = PartialOutage { length_us: 4000 * MS, percent: 33 };
        assert_eq!(results[0].partial_outage, Some(expected));
        assert_eq!(pauses(results.iter()).unwrap().max_us, 4000 * MS);
        assert_eq!(outages(results.iter()).unwrap().max_us, 4000 * MS);
    }

    #[test]
    fn a_later_outage_does_not_hide_the_cost_of_the_fault() {
        let pauses = load(&[(1000, 1014), (1417, 1446)]);
        let text = compute(&[fault(1, 1000, 2000, true)], Some(&pauses))[0].sentence();
        assert!(
            text.ends_with(
                "; writes stopped for 14 ms, then for 29 ms starting 417 ms into the fault"
            ),
            "{text}"
        );
    }

    #[test]
    fn an_outage_that_two_faults_overlap_counts_once() {
        let records =
            [fault(1, 1000, 4000, false), fault(2, 1500, 4000, true), fault(3, 5000, 6000, true)];
        let results = compute(&records, Some(&load(&[(1100, 1945), (5000, 5040), (6100, 6200)])));
        let gaps: Vec<_> =
            results.iter().map(|result| (result.gap_us, result.same_outage_as)).collect();
        let long = Some(845 * MS);
        let short = Some(40 * MS);
        assert_eq!(gaps, [(long, None), (long, Some(1)), (short, None)]);
        assert_eq!(results[2].later_gap_us, Some(100 * MS));
        let spread = outages(results.iter()).unwrap();
        assert_eq!((spread.count, spread.min_us, spread.max_us), (2, 40 * MS, 845 * MS));
        let on_leader = outages(results.iter().filter(|result| result.leader_hit)).unwrap();
        assert_eq!((on_leader.count, on_leader.max_us), (2, 845 * MS), "it also hit the leader");
        let json = serde_json::to_value(&results).unwrap();
        assert_eq!((&json[1]["same_outage_as"], json[0].get("same_outage_as")), (&1.into(), None));
    }
}
