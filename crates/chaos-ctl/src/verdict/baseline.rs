//! Combines the results of a run and its fault-free baseline into one verdict.

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::results::Results;

use crate::exit::{Failure, ProgramExit};

/// Adds the baseline's results, or the reason why there are none. The more severe verdict wins.
pub(crate) fn add_baseline(results: &mut Results, baseline: Result<Results, Failure>) {
    let (code, evidence) = match &baseline {
        Ok(baseline) => (baseline.exit, baseline.why.clone()),
        Err(failure) => (failure.code, failure.error.clone()),
    };
    // If the main run is inconclusive only because its timing could not be checked, and the
    // baseline is inconclusive too, report the baseline's reason.
    let has_better_reason = results.exit == code && results.is_timing_inconclusive;
    let is_more_serious = results.exit < code;
    if is_more_serious || has_better_reason {
        results.set_verdict(code, format!("baseline run: {evidence}"));
        results.is_timing_inconclusive = false;
    }
    let verdict = match code {
        ProgramExit::Done => CheckResult::Pass,
        ProgramExit::Unsafe | ProgramExit::Crashed | ProgramExit::NotRecovered => CheckResult::Fail,
        _ => CheckResult::Unknown,
    };
    let method = "runs the same workload for the same time on a new cluster without faults, with \
         the same checks";
    results.checks.push(Check { code, ..Check::new(CheckId::Calm, verdict, method, evidence) });
    results.calm = baseline.ok().map(Box::new);
    results.busy = results.busy.or(results.calm.as_ref().and_then(|baseline| baseline.busy));
}

#[cfg(test)]
mod tests {
    use chaos_files::results::VerdictWord;

    use super::super::conclude::TIMING_INCONCLUSIVE;
    use super::super::text::tests::results;
    use super::*;

    fn ended(exit: ProgramExit, reason: &str) -> Results {
        let mut results =
            Results { is_timing_inconclusive: reason == TIMING_INCONCLUSIVE, ..results() };
        results.set_verdict(exit, reason.to_owned());
        results
    }

    #[test]
    fn the_more_serious_verdict_of_both_runs_counts() {
        use ProgramExit::{Done, Inconclusive, Interrupted, TooSlow, Unsafe};
        let table = [
            ((Done, "fine"), Done, 0, "fine"),
            ((Done, "fine"), Unsafe, 5, "baseline run: seen"),
            ((Done, "fine"), Inconclusive, 10, "baseline run: seen"),
            ((Done, "fine"), Interrupted, 130, "baseline run: seen"),
            ((Unsafe, "lost"), Done, 5, "lost"),
            ((Unsafe, "lost"), Interrupted, 5, "lost"),
            ((TooSlow, "slow"), Inconclusive, 10, "baseline run: seen"),
            ((Inconclusive, "no load"), Inconclusive, 10, "no load"),
            ((Inconclusive, TIMING_INCONCLUSIVE), Done, 10, TIMING_INCONCLUSIVE),
            ((Inconclusive, TIMING_INCONCLUSIVE), Inconclusive, 10, "baseline run: seen"),
        ];
        for ((chaos, chaos_why), baseline, code, reason) in table {
            let mut both = ended(chaos, chaos_why);
            add_baseline(&mut both, Ok(ended(baseline, "seen")));
            assert_eq!(
                (both.code.unwrap(), both.why.as_str()),
                (code, reason),
                "{chaos:?} {baseline:?}"
            );
            assert_eq!(both.verdict == VerdictWord::Pass, code == 0);
            assert_eq!(both.checks.last().unwrap().verdict == CheckResult::Pass, baseline == Done);
        }
    }

    #[test]
    fn baseline_that_cannot_start_does_not_pass() {
        let mut both = ended(ProgramExit::Done, "fine");
        add_baseline(&mut both, Err(Failure::usage("no free ports")));
        assert_eq!((both.code.unwrap(), both.why.as_str()), (2, "baseline run: no free ports"));
        assert!(both.calm.is_none());
    }
}
