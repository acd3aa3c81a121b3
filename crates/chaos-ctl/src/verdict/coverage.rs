//! Fault coverage: checks that a run's faults took effect. Otherwise the run is inconclusive.

use std::collections::{BTreeMap, BTreeSet};

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::fault::{FaultKind, FaultOutcome, OutcomeCounts};
use chaos_files::results::Coverage;

use super::checks::not_exercised;
use super::findings::{Evidence, Findings, NO_FAULTS};
use crate::events::{counted, grouped};
use crate::exit::{Failure, ProgramExit};
use crate::plan::{Fault, Target};
use crate::record::{ALL_DURABLE, BYTES_DROPPED, FaultRecord, TIMED};

/// A quorum that acknowledges fewer than this many writes during a fault is considered stalled
/// rather than slow.
const STALL_WRITE_THRESHOLD: u64 = 10;

/// The fault types that the run did and did not exercise.
pub(super) fn compute(findings: &Findings) -> Coverage {
    let Findings { run, records, missing, .. } = findings;
    let kinds = count(records);
    let planned: BTreeSet<FaultKind> = run.scenario.faults().map(Fault::kind).collect();
    let without_effect = planned
        .into_iter()
        .filter(|kind| kinds.get(kind).is_none_or(|counts| counts.installed == 0));
    let reason = |kind: FaultKind| (kind.name(), why_not_exercised(kind, records));
    let mut reasons: Vec<(&str, &str)> = without_effect.map(reason).collect();
    for (part, cause) in missing {
        if reasons.iter().all(|(_, listed)| listed != cause) {
            reasons.push((part, cause));
        }
    }
    let lines = reasons.into_iter().map(|(message, cause)| format!("{message}: {cause}"));
    Coverage {
        kinds,
        not_exercised: lines.chain(run.system.unchecked_parts(&run.scenario)).collect(),
    }
}

/// Why no fault of this type is known to have taken effect.
fn why_not_exercised(kind: FaultKind, records: &[FaultRecord]) -> &str {
    let find =
        |outcome| records.iter().find(|record| record.kind == kind && record.outcome == outcome);
    match (find(FaultOutcome::Skipped), find(FaultOutcome::Indeterminate)) {
        (Some(skipped), _) => &skipped.reason,
        (None, Some(injected)) => injected
            .inconclusive_reason
            .as_deref()
            .unwrap_or("injected, but without evidence of an effect"),
        (None, None) => "not injected",
    }
}

fn count(records: &[FaultRecord]) -> BTreeMap<FaultKind, OutcomeCounts> {
    let mut kinds: BTreeMap<FaultKind, OutcomeCounts> = BTreeMap::new();
    for record in records {
        let counts = kinds.entry(record.kind).or_default();
        match record.outcome {
            FaultOutcome::Installed => counts.installed += 1,
            FaultOutcome::Skipped => counts.skipped += 1,
            _ => counts.indeterminate += 1,
        }
    }
    kinds
}

/// Reports a quorum that stopped serving during several faults. A single occurrence may be a fluke.
pub(super) fn stalled_majority(records: &[FaultRecord]) -> Option<Failure> {
    let is_stalled = |record: &&FaultRecord| {
        record.too_few_writes.is_some_and(|writes| writes < STALL_WRITE_THRESHOLD)
    };
    let stalled: Vec<&FaultRecord> = records.iter().filter(is_stalled).collect();
    let [first, _, ..] = stalled[..] else { return None };
    let count = stalled.len();
    let message = format!(
        "the majority stopped serving during {count} faults that affected only a minority: {}",
        first.inconclusive_reason.as_ref()?
    );
    Some(Failure::new(ProgramExit::NotRecovered, message))
}

/// Makes the run inconclusive if it has skipped a check that its scenario needs.
pub(super) fn require_checks(needed: &[CheckId], checks: &mut Vec<Check>) {
    for &id in needed {
        let index = checks.iter().position(|check| check.id == id).unwrap_or_else(|| {
            checks.push(not_exercised(id, "only a built-in client runs this workload"));
            checks.len() - 1
        });
        let check = &mut checks[index];
        if check.verdict == CheckResult::NotExercised {
            check.verdict = CheckResult::Unknown;
            check.evidence = format!("the scenario needs this check, but {}", check.evidence);
        }
    }
}

/// Checks that every required fault type took effect.
pub(super) fn faults_took_effect(evidence: &Evidence<'_>) -> Check {
    let id = CheckId::FaultsTookEffect;
    let method = "each fault needs evidence, such as the signal in the exit status, bytes that a \
         proxy held back, or failed fsyncs";
    let (verdict, evidence) = if evidence.is_fault_free() {
        (CheckResult::NotExercised, NO_FAULTS.to_owned())
    } else {
        let findings = evidence.findings;
        let result = evaluate(&findings.records, &findings.run.scenario.needs.faults);
        match spared_leader(findings) {
            Some(reason) if result.0 == CheckResult::Pass => (CheckResult::Unknown, reason),
            _ => result,
        }
    };
    Check::new(id, verdict, method, evidence)
}

/// Why a scenario that attacks only the leader may never have hit it. Without `status`, the nodes
/// take turns as the target, so the leader has been hit only once every node has.
fn spared_leader(findings: &Findings) -> Option<String> {
    let Findings { run, records, nodes, .. } = findings;
    let leader = Target::Leader.into();
    let is_about_leader = run.scenario.faults().all(|fault| fault.target() == Some(&leader));
    if run.system.file.reports_leader() || !is_about_leader {
        return None;
    }
    let effective = records.iter().filter(|record| record.outcome == FaultOutcome::Installed);
    let targets: BTreeSet<_> = effective.flat_map(|record| &record.nodes).collect();
    let spared = nodes.iter().find(|id| !targets.contains(id))?;
    Some(format!(
        "no fault hit {spared}, which may have been the leader; run at least {} rounds, or add \
         `status` to the client",
        nodes.len()
    ))
}

/// If `needed` is empty, every type selected for this run is required.
fn evaluate(records: &[FaultRecord], needed: &[FaultKind]) -> (CheckResult, String) {
    let kinds = count(records);
    let description = kinds.iter().map(|(kind, counts)| {
        let count_suffix = |count: u64, word: &str| match count {
            0 => String::new(),
            _ => format!(" ({count} {word})"),
        };
        let skipped = count_suffix(counts.skipped, "skipped");
        let unconfirmed = count_suffix(counts.indeterminate, "without evidence");
        format!("{} {kind}{skipped}{unconfirmed}", counts.installed)
    });
    let description = description.collect::<Vec<_>>().join(", ");

    let never_attempted =
        |kind| kinds.get(kind).is_some_and(|counts| counts.installed + counts.indeterminate == 0);
    let is_needed = |record: &FaultRecord| {
        record.is_blocked || needed.is_empty() || needed.contains(&record.kind)
    };
    let blocked = records.iter().find(|record| is_needed(record) && never_attempted(&record.kind));
    // Skipped faults count as neither effective nor uncertain.
    let in_doubt = kinds.iter().find(|(_, counts)| counts.installed < counts.indeterminate);
    // A fault with an `inconclusive_reason` was active, but is inconclusive. Its type passes only
    // if effective faults outnumber uncertain ones.
    let unproven = records
        .iter()
        .filter_map(|record| Some((record.kind, record.inconclusive_reason.as_ref()?)));
    let mut unproven =
        unproven.filter(|(kind, _)| kinds[kind].installed <= kinds[kind].indeterminate);
    let dropped: u64 = records.iter().filter_map(|record| record.evidence.get(BYTES_DROPPED)).sum();
    let lost_power = kinds.get(&FaultKind::PowerLoss).is_some_and(|counts| counts.installed > 0);

    let has_evidence =
        |counter: &str| records.iter().any(|record| record.evidence.contains_key(counter));
    let is_proven_by_timing = dropped == 0 && has_evidence(TIMED);
    let caveat = if let Some((kind, reason)) = unproven.next() {
        let OutcomeCounts { installed, indeterminate, .. } = kinds[&kind];
        let faults = counted(installed + indeterminate, &format!("{kind} fault"));
        return (CheckResult::Unknown, format!("in {indeterminate} of {faults}, {reason}"));
    } else if kinds.values().all(|counts| counts.installed == 0) {
        "no fault took effect".to_owned()
    } else if let Some((kind, _)) = in_doubt {
        format!("most {kind} faults left no evidence")
    } else if let Some(record) = blocked {
        format!("no {} fault was injected: {}", record.kind, record.reason)
    } else if let Some(kind) = needed.iter().find(|kind| !kinds.contains_key(kind)) {
        format!("the scenario needs at least one {kind} fault, but the run was too short")
    } else if !lost_power || is_proven_by_timing {
        return (CheckResult::Pass, description);
    } else if dropped == 0 && has_evidence(ALL_DURABLE) {
        return (CheckResult::Pass, format!("{description}; all new data was already durable"));
    } else if dropped == 0 {
        "no disk dropped unsynced data".to_owned()
    } else {
        return (CheckResult::Pass, format!("{description}; {} {BYTES_DROPPED}", grouped(dropped)));
    };
    (
        CheckResult::Unknown,
        if description.is_empty() { caveat } else { format!("{caveat}; in total: {description}") },
    )
}

#[cfg(test)]
mod tests {
    use FaultKind::{Clock, Kill, Partition, Pause};
    use FaultOutcome::{Indeterminate, Installed, Skipped};

    use super::*;

    fn record(kind: FaultKind, outcome: FaultOutcome) -> FaultRecord {
        FaultRecord { outcome, ..FaultRecord::new(Some(0), kind, BTreeSet::new()) }
    }

    fn blocked(kind: FaultKind) -> FaultRecord {
        FaultRecord { is_blocked: true, reason: "no room".to_owned(), ..record(kind, Skipped) }
    }

    #[test]
    fn fault_without_evidence_was_still_injected() {
        let records = [record(Partition, Indeterminate), blocked(Kill)];
        let reasons = [Partition, Kill, Pause].map(|kind| why_not_exercised(kind, &records));
        assert_eq!(
            reasons,
            ["injected, but without evidence of an effect", "no room", "not injected"]
        );
    }

    #[test]
    fn a_majority_that_stalls_twice_is_a_finding() {
        let is_finding = |writes: [Option<u64>; 2]| {
            let caveat = Some("too few writes".to_owned());
            let fault = |too_few_writes| FaultRecord {
                too_few_writes,
                inconclusive_reason: caveat.clone(),
                ..record(Partition, Indeterminate)
            };
            stalled_majority(&writes.map(fault)).is_some()
        };
        assert!(is_finding([Some(0), Some(3)]));
        assert!(!is_finding([Some(0), None]) && !is_finding([Some(0), Some(30)]));
    }

    #[test]
    fn power_loss_counts_only_if_it_reached_the_data_of_a_node() {
        let with = |evidence| {
            let mut record = record(FaultKind::PowerLoss, Installed);
            record.count(evidence, 1);
            evaluate(&[record], &[]).0
        };
        assert_eq!(with("killed by SIGKILL"), CheckResult::Unknown);
        assert_eq!([BYTES_DROPPED, ALL_DURABLE].map(with), [CheckResult::Pass; 2]);
    }

    #[test]
    fn coverage_needs_an_effect_of_each_needed_kind() {
        let with_kill = |other| evaluate(&[record(Kill, Installed), other], &[Kill]);
        let expected =
            "no partition fault was injected: no room; in total: 1 kill, 0 partition (1 skipped)";
        assert_eq!(with_kill(blocked(Partition)), (CheckResult::Unknown, expected.to_owned()));
        assert_eq!(with_kill(blocked(Kill)).0, CheckResult::Pass, "another kill took effect");
        assert_eq!(with_kill(record(Clock, Skipped)).0, CheckResult::Pass, "not needed");
        let skipped = [record(Kill, Installed), record(Clock, Skipped)];
        for needed in [&[][..], &[Clock], &[Kill, Pause]] {
            assert_eq!(evaluate(&skipped, needed).0, CheckResult::Unknown, "{needed:?}");
        }
        assert_eq!(with_kill(record(Pause, Indeterminate)).0, CheckResult::Unknown);
        let unproven = FaultRecord {
            inconclusive_reason: Some("no leader".to_owned()),
            ..record(Kill, Indeterminate)
        };
        assert_eq!(with_kill(unproven).0, CheckResult::Unknown, "only half took effect");
        assert_eq!(evaluate(&[], &[]), (CheckResult::Unknown, "no fault took effect".to_owned()));
        let mut limit = vec![record(Kill, Installed), blocked(Kill)];
        limit.extend((0..9).map(|_| record(Kill, Indeterminate)));
        assert_eq!(evaluate(&limit, &[]).0, CheckResult::Unknown, "nine of ten left no evidence");
    }
}
