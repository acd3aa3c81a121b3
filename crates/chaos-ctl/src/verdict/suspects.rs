//! Finds the faults that were active when a run went wrong.

use std::path::Path;

use chaos_files::check::{CheckId, CheckResult};
use chaos_files::fault::{FaultKind, FaultOutcome, FaultResult};
use chaos_files::results::Results;

use super::checks::SeenLeaders;
use crate::events::Summary;

/// A fault can cause a violation this long after its end, because the nodes must first notice the end.
const EFFECT_US: u64 = 2_000_000;

/// The maximum number of faults that a violation names.
const SUSPECTS_MAX: usize = 3;

/// The order in which failed checks explain a run, the most concrete finding first.
pub(super) fn rank(id: CheckId) -> u8 {
    match id {
        CheckId::NoWriteLost => 0,
        CheckId::OneLeader => 1,
        CheckId::Linearizable => 3,
        CheckId::NoCrash => 4,
        CheckId::Recovered => 5,
        CheckId::Served => 6,
        _ => 2,
    }
}

/// The numbers of the faults at the time of the violation that the verdict names. Empty if this time
/// is unknown.
pub(super) fn of(results: &Results, summary: &Summary, dir: &Path) -> Vec<u32> {
    let faults: Vec<&FaultResult> =
        results.faults.iter().filter(|it| it.outcome != FaultOutcome::Skipped).collect();
    let failed = results.checks.iter().filter(|it| it.verdict == CheckResult::Fail);
    let at_us = match failed.map(|check| check.id).min_by_key(|id| rank(*id)) {
        Some(CheckId::NoWriteLost) => return near_lost_write(results, &faults),
        Some(CheckId::OneLeader) => SeenLeaders::read(dir).ok().and_then(|it| it.second_us),
        Some(CheckId::EqualStates) => summary.first_divergence.as_ref().map(|(at_us, _)| *at_us),
        Some(CheckId::NoCrash) => summary.first_crash.as_ref().map(|(at_us, _)| *at_us),
        Some(CheckId::Recovered) => Some(results.ended_mono_us),
        Some(CheckId::Linearizable) => {
            let since_us = results.judgement.as_ref().and_then(|it| it.violation_us);
            since_us.map(|since_us| results.begun_mono_us + since_us)
        }
        Some(CheckId::Transactions | CheckId::Watches | CheckId::Leases | CheckId::Locks) => {
            let first = results.store.iter().flat_map(|it| &it.violations).next();
            first.map(|violation| results.begun_mono_us + violation.at_us)
        }
        _ => None,
    };
    at_us.map(|at_us| around(&faults, at_us)).unwrap_or_default()
}

/// The faults that had begun at this time and could still have an effect, or else the last of them.
fn around(faults: &[&FaultResult], at_us: u64) -> Vec<u32> {
    let begun = faults.iter().rev().filter(|fault| fault.at_mono_us <= at_us).enumerate();
    let near = begun.filter(|(place, fault)| {
        *place == 0 || fault.until_mono_us.is_none_or(|until_us| at_us < until_us + EFFECT_US)
    });
    let mut numbers: Vec<u32> = near.map(|(_, fault)| fault.number).take(SUSPECTS_MAX).collect();
    numbers.reverse();
    numbers
}

/// The faults at the time of the first lost write, and the next one that took nodes away. Either can have
/// caused the loss.
fn near_lost_write(results: &Results, faults: &[&FaultResult]) -> Vec<u32> {
    let Some(load) = &results.lists else { return Vec::new() };
    let Some(since_us) = load.lost_at_us.iter().min() else { return Vec::new() };
    let at_us = load.started_mono_us + since_us;
    let mut later = faults.iter().filter(|fault| at_us < fault.at_mono_us);
    let next = later.find(|it| !matches!(it.kind, FaultKind::Link | FaultKind::SlowDisk));
    around(faults, at_us).into_iter().chain(next.map(|fault| fault.number)).collect()
}
