//! Finds the moment at which a run went wrong, and the faults that were active then.

use std::path::Path;
use std::time::{Duration, SystemTime};

use chaos_files::check::{CheckId, CheckResult};
use chaos_files::fault::{FaultKind, FaultOutcome, FaultResult};
use chaos_files::results::{Results, Symptom};

use super::checks::SeenLeaders;
use crate::events::{Summary, monotonic_us};

/// A fault can cause a violation this long after it ends, because the nodes take time to notice.
const EFFECT_WINDOW_US: u64 = 2_000_000;

/// The maximum number of faults listed for a violation.
const SUSPECTS_MAX: usize = 3;

/// The fault types that leave all nodes available.
const NODES_STAY_AVAILABLE: [FaultKind; 4] =
    [FaultKind::Link, FaultKind::SlowDisk, FaultKind::Clock, FaultKind::Transfer];

/// The order in which failed checks explain a run, the most concrete finding first.
pub(crate) fn rank(id: CheckId) -> u8 {
    match id {
        CheckId::NoWriteLost => 0,
        CheckId::OneLeader => 1,
        CheckId::Linearizable => 3,
        CheckId::NoCrash | CheckId::NoPanic => 4,
        CheckId::Recovered => 5,
        CheckId::Served => 6,
        _ => 2,
    }
}

/// The earliest symptom of a failed check. `None` if no failed check has a timestamp.
pub(super) fn first_symptom(results: &Results, summary: &Summary, dir: &Path) -> Option<Symptom> {
    let failed = results.checks.iter().filter(|check| check.verdict == CheckResult::Fail);
    let timed =
        failed.filter_map(|check| Some((failure_time(check.id, results, summary, dir)?, check.id)));
    let (mono_us, check) = timed.min_by_key(|(mono_us, id)| (*mono_us, rank(*id)))?;
    let ago = Duration::from_micros(monotonic_us().saturating_sub(mono_us));
    let wall = humantime::format_rfc3339_millis(SystemTime::now() - ago).to_string();
    Some(Symptom { check, mono_us, wall })
}

/// When a check first failed, on the monotonic clock. For lost writes, the time of their
/// acknowledgement.
fn failure_time(check: CheckId, results: &Results, summary: &Summary, dir: &Path) -> Option<u64> {
    match check {
        CheckId::NoWriteLost => {
            let load = results.lists.as_ref()?;
            Some(load.started_mono_us + load.lost_at_us.iter().min()?)
        }
        CheckId::OneLeader => SeenLeaders::read(dir).ok()?.second_us,
        CheckId::EqualStates => summary.first_divergence.as_ref().map(|(at_us, _)| *at_us),
        CheckId::NoCrash => summary.first_crash.as_ref().map(|(at_us, _)| *at_us),
        CheckId::NoPanic => summary.first_panic.as_ref().map(|(at_us, _)| *at_us),
        CheckId::Recovered => Some(results.ended_mono_us),
        CheckId::Linearizable => {
            Some(results.begun_mono_us + results.judgement.as_ref()?.violation_us?)
        }
        CheckId::Transactions | CheckId::Watches | CheckId::Leases | CheckId::Locks => {
            Some(results.begun_mono_us + results.store.as_ref()?.violations.first()?.at_us)
        }
        _ => None,
    }
}

/// The numbers of the faults active at the first symptom. For a lost write, also includes the next
/// fault that made nodes unavailable, because either may have caused the loss.
pub(super) fn compute(results: &Results) -> Vec<u32> {
    let Some(symptom) = &results.first_symptom else { return Vec::new() };
    let faults: Vec<&FaultResult> =
        results.faults.iter().filter(|fault| fault.outcome != FaultOutcome::Skipped).collect();
    let mut numbers = active_at(&faults, symptom.mono_us);
    if symptom.check == CheckId::NoWriteLost {
        let mut later = faults.iter().filter(|fault| symptom.mono_us < fault.at_mono_us);
        let next = later.find(|fault| !NODES_STAY_AVAILABLE.contains(&fault.kind));
        numbers.extend(next.map(|fault| fault.number));
    }
    numbers
}

/// The faults that had started by this time and could still have an effect, or else the most recent
/// one.
fn active_at(faults: &[&FaultResult], at_us: u64) -> Vec<u32> {
    let started = faults.iter().rev().filter(|fault| fault.at_mono_us <= at_us).enumerate();
    let near = started.filter(|(index, fault)| {
        *index == 0
            || fault.until_mono_us.is_none_or(|until_us| at_us < until_us + EFFECT_WINDOW_US)
    });
    let mut numbers: Vec<u32> = near.map(|(_, fault)| fault.number).take(SUSPECTS_MAX).collect();
    numbers.reverse();
    numbers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_write_is_blamed_on_the_next_fault_that_takes_a_node_down() {
        let kinds = [FaultKind::Clock, FaultKind::Transfer, FaultKind::PowerLoss, FaultKind::Kill];
        let faults = (0..).zip(kinds).map(|(number, kind)| FaultResult {
            number,
            kind,
            at_mono_us: 10 + u64::from(number),
            outcome: FaultOutcome::Installed,
            ..FaultResult::default()
        });
        let symptom = Symptom { check: CheckId::NoWriteLost, mono_us: 1, wall: String::new() };
        let results = Results {
            faults: faults.collect(),
            first_symptom: Some(symptom),
            ..Results::default()
        };
        assert_eq!(compute(&results), [2]);
    }
}
