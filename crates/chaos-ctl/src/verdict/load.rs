//! Checks that there was enough load. A run without enough load or measurements is inconclusive.

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::fault::FaultResult;
use chaos_files::load_report::{LoadReport, Service};
use chaos_files::outage::Window;
use lin_check::{Operation, Outcome as Ending};

use super::fault_results::PauseSpreads;
use super::findings::{Evidence, NO_FAULTS};
use super::history::CheckedHistory;
use crate::events::{HumanMicros, counted, micros};
use crate::plan::Expect;

/// The minimum number of successful operations before the first fault.
const WARM_UP_OPERATIONS_MIN: u64 = 100;

pub(super) fn enough_load(evidence: &Evidence<'_>) -> Check {
    let id = CheckId::EnoughLoad;
    let method = "requires successful operations of each type before the first fault, and \
         acknowledged writes after the last one";
    let findings = evidence.findings;
    let inconclusive = |evidence: String| Check::new(id, CheckResult::Unknown, method, evidence);
    let system = &findings.run.system;
    let unfinished = || inconclusive("the clients did not finish".to_owned());
    let CheckedHistory::Checked(_, history) = evidence.checked else { return unfinished() };
    let Some(registers) = findings.clients.recorder(system) else { return unfinished() };
    let clock = |at_us: u64| at_us.saturating_sub(registers.started_mono_us) * 1000;
    let (first_ns, last_ns) = match fault_window(evidence.faults) {
        Some(window) => (clock(window.from_us), clock(window.to_us)),
        // In a fault-free run, choose bounds that put every operation both before the first fault
        // and after the last one.
        None if evidence.is_fault_free() => (u64::MAX, 0),
        None => return inconclusive("no fault occurred".to_owned()),
    };
    let successes = SuccessCounts::new(history.operations(), first_ns, last_ns);
    let requested = findings.run.scenario.load.mix.iter().filter(|(_, share)| **share > 0);
    let requested = requested.filter(|_| !system.file.has_one_workload());
    let mut unsuccessful = requested.filter(|(kind, _)| registers.answered(kind) == 0);
    let missing_kind = unsuccessful.next().map(|(kind, _)| kind.as_str());
    let (verdict, evidence) = match successes.verdict(missing_kind) {
        (CheckResult::Pass, _) if evidence.is_fault_free() => {
            (CheckResult::NotExercised, NO_FAULTS.to_owned())
        }
        found => found,
    };
    Check::new(id, verdict, method, evidence)
}

/// The time from the first fault until all faults had ended and the cluster had recovered. A write
/// in this window does not show that the cluster survived the faults.
fn fault_window(faults: &[FaultResult]) -> Option<Window> {
    let end_us = |fault: &FaultResult| {
        let recovered_us = fault.whole_us.map(|time_us| fault.at_mono_us + time_us);
        recovered_us.or(fault.until_mono_us).unwrap_or(fault.at_mono_us)
    };
    Some(Window { from_us: faults.first()?.at_mono_us, to_us: faults.iter().map(end_us).max()? })
}

/// Counts of successful operations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct SuccessCounts {
    before: u64,
    writes_since: u64,
}

impl SuccessCounts {
    /// Counts the operations before the first fault, and the writes after the last one. The times
    /// are on the clients' clock.
    fn new(operations: &[Operation], first_ns: u64, last_ns: u64) -> Self {
        let mut successes = Self::default();
        for operation in
            operations.iter().filter(|operation| matches!(operation.outcome, Ending::Ok(_)))
        {
            let returned_ns = operation.returned_ns.unwrap_or_default();
            successes.before += u64::from(returned_ns < first_ns);
            // The final reads do not count as load.
            let write = !operation.input.is_read() && last_ns < returned_ns;
            successes.writes_since += u64::from(write);
        }
        successes
    }

    /// Decides whether there was enough load. `missing_kind` is an operation type in the scenario
    /// that never succeeded.
    fn verdict(self, missing_kind: Option<&str>) -> (CheckResult, String) {
        let before = counted(self.before, "operation");
        if let Some(kind) = missing_kind {
            return (CheckResult::Unknown, format!("{before}, but no successful {kind}"));
        }
        if self.writes_since == 0 {
            let description = format!("{before}, but no write after the last fault");
            return (CheckResult::Unknown, description);
        }
        let enough = if self.before < WARM_UP_OPERATIONS_MIN {
            CheckResult::Unknown
        } else {
            CheckResult::Pass
        };
        (enough, before)
    }
}

/// Checks the outages against the scenario's limits.
pub(super) fn short_outages(evidence: &Evidence<'_>, pauses: PauseSpreads) -> Option<Check> {
    let findings = evidence.findings;
    let expect = evidence.findings.run.scenario.expect;
    if expect.median_gap.is_none() && expect.longest_gap.is_none() {
        return None;
    }
    let id = CheckId::ShortOutages;
    let method = "the longest gaps between acknowledged writes, during each fault and between \
         faults, and between successful reads since the first fault";
    let unmeasured = || {
        let evidence = "there are no measurements".to_owned();
        Some(Check::new(id, CheckResult::Unknown, method, evidence))
    };
    // A system with one list has only this workload, which does not read.
    let Some(registers) = findings.clients.recorder(&findings.run.system) else {
        return unmeasured();
    };
    let Some(lists) = &findings.clients.lists else { return unmeasured() };
    let (from_us, median, longest) = match (pauses.during_faults, evidence.faults.first()) {
        (Some(all), Some(first)) => {
            let leader_median = pauses.during_leader_faults.map_or(0, |spread| spread.median_us);
            let longest_between = pauses.in_between.map_or(0, |spread| spread.max_us);
            (
                first.at_mono_us,
                Some(all.median_us.max(leader_median)),
                all.max_us.max(longest_between),
            )
        }
        _ if evidence.is_fault_free() => (0, None, lists.longest_gap_us),
        _ => return unmeasured(),
    };
    let stall_time_us = |load: &LoadReport, service: Option<Service>| {
        let stalls =
            load.stalls.iter().filter(|stall| from_us < load.window(stall.at, stall.length).to_us);
        micros(service.unwrap_or_default().max_stall_time_in_gap(stalls))
    };
    let reads = registers.read_gaps.iter().map(|gap| registers.window(gap.at, gap.length));
    let reads = longest_since(from_us, reads);
    let stalled = stall_time_us(registers, registers.reads).max(stall_time_us(lists, lists.writes));
    let seen = MeasuredGaps {
        median,
        longest,
        reads,
        stalled,
        worst_case_median: pauses.worst_case_median_us,
    };
    let is_waived = findings.run.debug_build && findings.run.has_builtin_limits;
    let (verdict, evidence) = seen.verdict(&expect, is_waived);
    Some(Check::new(id, verdict, method, evidence))
}

/// The length of the longest interval that ends after this time, or 0.
fn longest_since(from_us: u64, intervals: impl Iterator<Item = Window>) -> u64 {
    intervals.filter(|interval| from_us < interval.to_us).map(Window::length_us).max().unwrap_or(0)
}

/// Measured times, in microseconds.
#[derive(Clone, Copy, Debug, Default)]
struct MeasuredGaps {
    /// The median over all faults. `None` in a fault-free run.
    median: Option<u64>,
    longest: u64,
    /// The longest gap between successful reads.
    reads: u64,
    /// The most time in a single gap for which a client itself was stalled, and measured nothing.
    stalled: u64,
    /// The highest median that the stalls may have hidden.
    worst_case_median: u64,
}

impl MeasuredGaps {
    /// `is_waived` is true if debug builds ran a built-in scenario.
    fn verdict(self, expect: &Expect, is_waived: bool) -> (CheckResult, String) {
        let Self { median, longest, reads, stalled, worst_case_median } = self;
        let first = median.map_or_default(|median| format!("median {}, ", HumanMicros(median)));
        let description =
            format!("{first}longest {}, for reads {}", HumanMicros(longest), HumanMicros(reads));
        if is_waived {
            let description = format!("{description}; not checked, because these are debug builds");
            return (CheckResult::NotExercised, description);
        }
        let bounds = [("median", expect.median_gap), ("longest", expect.longest_gap)];
        let shown = bounds.iter().filter_map(|(name, bound)| Some(format!("{name} {}", (*bound)?)));
        let description =
            format!("{description}; expected: {}", shown.collect::<Vec<_>>().join(", "));
        let [median_max, longest_max] = bounds.map(|(_, bound)| bound.map(|limit| micros(limit.0)));
        let measured = [
            ("the median", median, median_max),
            ("the longest", Some(longest), longest_max),
            ("the longest for reads", Some(reads), longest_max),
        ];
        let missed = measured.into_iter().filter_map(|(name, time, most)| {
            let (time, most) = time.zip(most).filter(|(time, most)| most < time)?;
            Some(format!(
                "{name} is {}, above the limit of {}",
                HumanMicros(time),
                HumanMicros(most)
            ))
        });
        let missed: Vec<String> = missed.collect();
        if !missed.is_empty() {
            return (CheckResult::Fail, format!("{} ({description})", missed.join(", ")));
        }
        if stalled == 0 {
            return (CheckResult::Pass, description);
        }
        // The measured gaps exclude stalls. If the real gaps may exceed a limit, the cluster is not
        // to blame, but its timing is unknown.
        let worst_case_longest = longest.max(reads).saturating_add(stalled);
        let is_in_doubt = median_max.is_some_and(|most| most < worst_case_median)
            || longest_max.is_some_and(|most| most < worst_case_longest);
        let result = if is_in_doubt { CheckResult::Unknown } else { CheckResult::Pass };
        (result, format!("{description}; but a client itself stalled for {}", HumanMicros(stalled)))
    }
}

#[cfg(test)]
mod tests {
    use lin_check::{History, Input, Output, Process};

    use super::*;

    #[test]
    fn a_load_that_ends_with_the_first_fault_shows_nothing() {
        let mut history = History::new();
        for at in 0..120 {
            let op = history.invoke(Process(1), "x", Input::put("a"), at * 10);
            history.ok(op, Output::Done, at * 10 + 5);
        }
        let read = history.invoke(Process(1), "x", Input::Get, 9_000);
        history.ok(read, Output::Value(Some("a".to_owned())), 9_001);
        let verdict = |first, last, never| {
            SuccessCounts::new(history.operations(), first, last).verdict(never)
        };
        assert_eq!(verdict(1_100, 1_150, None), (CheckResult::Pass, "110 operations".to_owned()));
        let (held, description) = verdict(1_100, 1_500, None);
        assert_eq!(held, CheckResult::Unknown, "{description}");
        assert_eq!(description, "110 operations, but no write after the last fault");
        assert_eq!(verdict(500, 1_000, None).0, CheckResult::Unknown, "too little before");
        let (held, description) = verdict(1_100, 1_150, Some("get"));
        assert_eq!(held, CheckResult::Unknown);
        assert_eq!(description, "110 operations, but no successful get");
    }

    #[test]
    fn fault_window_includes_overlapping_faults_and_the_recovery() {
        let fault = |at_mono_us, until_us, whole_us| FaultResult {
            at_mono_us,
            until_mono_us: Some(until_us),
            whole_us,
            ..FaultResult::default()
        };
        let until = |to_us| Some(Window { from_us: 10, to_us });
        assert_eq!(fault_window(&[]), None);
        assert_eq!(fault_window(&[fault(10, 20, Some(15))]), until(25));
        assert_eq!(fault_window(&[fault(10, 90, None), fault(30, 40, None)]), until(90));
    }

    #[test]
    fn unmeasured_times_do_not_meet_an_expectation() {
        let expect = |median: &str, longest: &str| Expect {
            median_gap: median.parse().ok(),
            longest_gap: longest.parse().ok(),
            ..Expect::default()
        };
        let both = expect("100ms", "1s");
        let seen = MeasuredGaps {
            median: Some(90_000),
            longest: 900_000,
            reads: 200_000,
            stalled: 50_000,
            worst_case_median: 90_000,
        };
        let verdict = |seen: MeasuredGaps| seen.verdict(&both, false).0;
        assert_eq!(verdict(seen), CheckResult::Pass);
        assert_eq!(
            verdict(MeasuredGaps { worst_case_median: 110_000, ..seen }),
            CheckResult::Unknown
        );
        assert_eq!(verdict(MeasuredGaps { stalled: 3_000_000, ..seen }), CheckResult::Unknown);
        for (longest, reads) in [(900_000, 200_000), (200_000, 900_000)] {
            let shortened = MeasuredGaps { longest, reads, stalled: 300_000, ..seen };
            assert_eq!(verdict(shortened), CheckResult::Unknown);
        }
        assert_eq!(
            verdict(MeasuredGaps { median: Some(110_000), stalled: 3_000_000, ..seen }),
            CheckResult::Fail
        );
        assert_eq!(verdict(MeasuredGaps { longest: 1_100_000, ..seen }), CheckResult::Fail);
        assert_eq!(verdict(MeasuredGaps { reads: 1_100_000, ..seen }), CheckResult::Fail);
        assert_eq!(seen.verdict(&expect("80ms", ""), false).0, CheckResult::Fail);
        assert_eq!(seen.verdict(&expect("100ms", ""), false).0, CheckResult::Pass);
        let baseline = MeasuredGaps { median: None, ..seen };
        assert_eq!(verdict(baseline), CheckResult::Pass);
        assert_eq!(verdict(MeasuredGaps { longest: 1_100_000, ..baseline }), CheckResult::Fail);
        let description = |seen: MeasuredGaps| seen.verdict(&both, false).1;
        assert!(description(seen).ends_with("; but a client itself stalled for 50 ms"));
        assert!(!description(MeasuredGaps { stalled: 0, ..seen }).contains("stalled"));
        let text = description(MeasuredGaps { median: Some(246_000), ..seen });
        assert!(text.starts_with("the median is 246 ms, above the limit of 100 ms ("), "{text}");
        let text = description(MeasuredGaps { longest: 1_100_000, reads: 1_200_000, ..seen });
        let expected =
            "the longest is 1.10 s, above the limit of 1.00 s, the longest for reads is 1.20 s";
        assert!(text.starts_with(expected), "{text}");
        let slow = MeasuredGaps { median: Some(9_000_000), ..seen };
        assert_eq!(slow.verdict(&both, true).0, CheckResult::NotExercised, "a debug build");
    }
}
