//! Fault coverage: checks that a run's faults took effect. Otherwise the run is inconclusive.

use std::collections::{BTreeMap, BTreeSet};

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::fault::{FaultKind, FaultOutcome, OutcomeCounts};
use chaos_files::results::Coverage;

use super::checks::not_exercised;
use super::findings::{Findings, NO_FAULTS};
use crate::NodeId;
use crate::events::{counted, grouped};
use crate::exit::{Failure, ProgramExit};
use crate::plan::Fault;
use crate::record::{Doubt, Evidence, FaultRecord};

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
    let mut reasons: Vec<(&str, String)> = without_effect.map(reason).collect();
    for (part, cause) in missing {
        if reasons.iter().all(|(_, listed)| listed != cause) {
            reasons.push((part, cause.clone()));
        }
    }
    let lines = reasons.into_iter().map(|(message, cause)| format!("{message}: {cause}"));
    Coverage {
        kinds,
        not_exercised: lines.chain(run.system.unchecked_parts(&run.scenario)).collect(),
    }
}

/// Why no fault of this type is known to have taken effect.
fn why_not_exercised(kind: FaultKind, records: &[FaultRecord]) -> String {
    let find =
        |outcome| records.iter().find(|record| record.kind == kind && record.outcome == outcome);
    match (find(FaultOutcome::Skipped), find(FaultOutcome::Indeterminate)) {
        (Some(skipped), _) => skipped.reason.clone(),
        (None, Some(FaultRecord { doubt: Some(doubt), .. })) => doubt.to_string(),
        (None, Some(_)) => "injected, but without evidence of an effect".to_owned(),
        (None, None) => "not injected".to_owned(),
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
    let is_stall = |doubt: &&Doubt| {
        matches!(doubt, Doubt::NoTakeover { writes, must_serve: true, .. }
            if writes.unwrap_or(0) < STALL_WRITE_THRESHOLD)
    };
    let doubts = records.iter().filter_map(|record| record.doubt.as_ref());
    let stalls: Vec<&Doubt> = doubts.filter(is_stall).collect();
    let [first, _, ..] = stalls[..] else { return None };
    let count = stalls.len();
    let message = format!(
        "the majority stopped serving during {count} faults that affected only a minority: {first}"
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
pub(super) fn faults_took_effect(findings: &Findings) -> Check {
    let id = CheckId::FaultsTookEffect;
    let method = "each fault needs evidence, such as the signal in the exit status, bytes that a \
         proxy held back, or failed fsyncs";
    let Findings { run, records, .. } = findings;
    if run.scenario.is_fault_free() {
        return Check::new(id, CheckResult::NotExercised, method, NO_FAULTS.to_owned());
    }
    let decision = evaluate(records, &run.scenario.needs.faults)
        .and_then(|proof| spared_leader(findings).map_or(Ok(proof), Err));
    let verdict = if decision.is_ok() { CheckResult::Pass } else { CheckResult::Unknown };
    Check::new(id, verdict, method, describe(&decision, records))
}

/// What the faults of a run have shown beyond their own counters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Proof {
    /// No power loss had to drop data.
    Counters,
    /// The power losses found all new data durable.
    AllDurable,
    /// The power losses dropped this many unsynced bytes.
    Dropped(u64),
}

/// Why the faults of a run do not test its scenario.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Shortfall {
    /// Too many faults of this type were active, but prove nothing.
    Doubtful(FaultKind, Doubt),
    NoEffect,
    MostlyWithoutEvidence(FaultKind),
    /// Every fault of this type was skipped, for this reason.
    Skipped(FaultKind, String),
    NeverDrawn(FaultKind),
    NothingDropped,
    /// This node was never hit, and may have been the leader of that many nodes.
    SparedLeader(NodeId, usize),
}

/// Whether a scenario that attacks only the leader may never have hit it. Without `status`, the
/// nodes take turns as the target, so the leader has been hit only once every node has.
fn spared_leader(findings: &Findings) -> Option<Shortfall> {
    let Findings { run, records, nodes, .. } = findings;
    if run.system.file.reports_leader() || !run.scenario.attacks_only_leader() {
        return None;
    }
    let effective = records.iter().filter(|record| record.outcome == FaultOutcome::Installed);
    let targets: BTreeSet<_> = effective.flat_map(|record| &record.nodes).collect();
    let spared = nodes.iter().find(|id| !targets.contains(id))?;
    Some(Shortfall::SparedLeader(*spared, nodes.len()))
}

/// If `needed` is empty, every type selected for this run is required.
fn evaluate(records: &[FaultRecord], needed: &[FaultKind]) -> Result<Proof, Shortfall> {
    let kinds = count(records);
    for record in records {
        let OutcomeCounts { installed, indeterminate, .. } = kinds[&record.kind];
        // Traffic that one partition has revealed may have bypassed the others too.
        let is_decisive =
            |doubt: &&Doubt| installed <= indeterminate || matches!(doubt, Doubt::UncutTraffic(_));
        if let Some(doubt) = record.doubt.as_ref().filter(is_decisive) {
            return Err(Shortfall::Doubtful(record.kind, doubt.clone()));
        }
    }
    if kinds.values().all(|counts| counts.installed == 0) {
        return Err(Shortfall::NoEffect);
    }
    // Skipped faults count as neither effective nor uncertain.
    let mut counted = kinds.iter();
    if let Some((kind, _)) = counted.find(|(_, counts)| counts.installed < counts.indeterminate) {
        return Err(Shortfall::MostlyWithoutEvidence(*kind));
    }
    for record in records {
        let OutcomeCounts { installed, indeterminate, .. } = kinds[&record.kind];
        let is_needed = record.is_blocked || needed.is_empty() || needed.contains(&record.kind);
        if is_needed && installed + indeterminate == 0 {
            return Err(Shortfall::Skipped(record.kind, record.reason.clone()));
        }
    }
    if let Some(kind) = needed.iter().find(|kind| !kinds.contains_key(kind)) {
        return Err(Shortfall::NeverDrawn(*kind));
    }
    match kinds.get(&FaultKind::PowerLoss) {
        Some(counts) if counts.installed > 0 => evaluate_power_losses(records),
        _ => Ok(Proof::Counters),
    }
}

/// A power loss tests more than a kill only if it has reached the data of a node.
fn evaluate_power_losses(records: &[FaultRecord]) -> Result<Proof, Shortfall> {
    let total = |evidence| -> u64 {
        records.iter().filter_map(|record| record.evidence.get(&evidence)).sum()
    };
    match total(Evidence::BytesDropped) {
        0 if total(Evidence::TimedPowerLoss) > 0 => Ok(Proof::Counters),
        0 if total(Evidence::AllDurable) > 0 => Ok(Proof::AllDurable),
        0 => Err(Shortfall::NothingDropped),
        bytes => Ok(Proof::Dropped(bytes)),
    }
}

fn describe(decision: &Result<Proof, Shortfall>, records: &[FaultRecord]) -> String {
    let kinds = count(records);
    let totals = describe_counts(&kinds);
    let caveat = match decision {
        Ok(Proof::Counters) => return totals,
        Ok(Proof::AllDurable) => return format!("{totals}; all new data was already durable"),
        Ok(Proof::Dropped(bytes)) => {
            return format!("{totals}; {} {}", grouped(*bytes), Evidence::BytesDropped);
        }
        Err(Shortfall::Doubtful(kind, doubt)) => {
            let OutcomeCounts { installed, indeterminate, .. } = kinds[kind];
            let faults = counted(installed + indeterminate, &format!("{kind} fault"));
            return format!("in {indeterminate} of {faults}, {doubt}");
        }
        Err(Shortfall::SparedLeader(spared, nodes)) => {
            return format!(
                "no fault hit {spared}, which may have been the leader; run at least {nodes} \
                 rounds, or add `status` to the client"
            );
        }
        Err(Shortfall::NoEffect) => "no fault took effect".to_owned(),
        Err(Shortfall::MostlyWithoutEvidence(kind)) => {
            format!("most {kind} faults left no evidence")
        }
        Err(Shortfall::Skipped(kind, reason)) => format!("no {kind} fault was injected: {reason}"),
        Err(Shortfall::NeverDrawn(kind)) => {
            format!("the scenario needs at least one {kind} fault, but the run was too short")
        }
        Err(Shortfall::NothingDropped) => "no disk dropped unsynced data".to_owned(),
    };
    if totals.is_empty() { caveat } else { format!("{caveat}; in total: {totals}") }
}

/// Formats the number of effective faults of each type: `2 kill, 0 partition (1 skipped)`.
fn describe_counts(kinds: &BTreeMap<FaultKind, OutcomeCounts>) -> String {
    let suffix = |count: u64, word: &str| match count {
        0 => String::new(),
        _ => format!(" ({count} {word})"),
    };
    let parts = kinds.iter().map(|(kind, counts)| {
        let skipped = suffix(counts.skipped, "skipped");
        let unconfirmed = suffix(counts.indeterminate, "without evidence");
        format!("{} {kind}{skipped}{unconfirmed}", counts.installed)
    });
    parts.collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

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
        let is_finding = |doubts: [(Option<u64>, bool); 2]| {
            let fault = |(writes, must_serve)| FaultRecord {
                doubt: Some(Doubt::NoTakeover { writes, waited: Duration::ZERO, must_serve }),
                ..record(Partition, Indeterminate)
            };
            stalled_majority(&doubts.map(fault)).is_some()
        };
        assert!(is_finding([(None, true), (Some(3), true)]));
        assert!(!is_finding([(Some(0), true), (Some(0), false)]));
        assert!(!is_finding([(Some(0), true), (Some(30), true)]));
    }

    #[test]
    fn power_loss_counts_only_if_it_reached_the_data_of_a_node() {
        let with = |evidence| {
            let mut record = record(FaultKind::PowerLoss, Installed);
            record.count(evidence, 1);
            evaluate(&[record], &[])
        };
        assert_eq!(with(Evidence::Killed), Err(Shortfall::NothingDropped));
        assert_eq!(with(Evidence::BytesDropped), Ok(Proof::Dropped(1)));
        assert_eq!(with(Evidence::AllDurable), Ok(Proof::AllDurable));
    }

    #[test]
    fn coverage_needs_an_effect_of_each_needed_kind() {
        let with_kill = |other| evaluate(&[record(Kill, Installed), other], &[Kill]);
        let no_room = Shortfall::Skipped(Partition, "no room".to_owned());
        assert_eq!(with_kill(blocked(Partition)), Err(no_room));
        assert_eq!(with_kill(blocked(Kill)), Ok(Proof::Counters), "another kill took effect");
        assert_eq!(with_kill(record(Clock, Skipped)), Ok(Proof::Counters), "not needed");
        let skipped = [record(Kill, Installed), record(Clock, Skipped)];
        for needed in [&[][..], &[Clock]] {
            assert_eq!(evaluate(&skipped, needed), Err(Shortfall::Skipped(Clock, String::new())));
        }
        assert_eq!(evaluate(&skipped, &[Kill, Pause]), Err(Shortfall::NeverDrawn(Pause)));
        let without_evidence = Shortfall::MostlyWithoutEvidence;
        assert_eq!(with_kill(record(Pause, Indeterminate)), Err(without_evidence(Pause)));
        let doubt = Doubt::Incomplete("no leader".to_owned());
        let unproven = FaultRecord { doubt: Some(doubt.clone()), ..record(Kill, Indeterminate) };
        assert_eq!(with_kill(unproven), Err(Shortfall::Doubtful(Kill, doubt)), "only half");
        assert_eq!(evaluate(&[], &[]), Err(Shortfall::NoEffect));
        let mut limit = vec![record(Kill, Installed), blocked(Kill)];
        limit.extend((0..9).map(|_| record(Kill, Indeterminate)));
        assert_eq!(evaluate(&limit, &[]), Err(without_evidence(Kill)), "nine of ten");
    }

    #[test]
    fn one_bypassed_partition_outweighs_the_others() {
        let doubt = Doubt::UncutTraffic(BTreeSet::new());
        let mut records = vec![record(Partition, Installed); 5];
        records
            .push(FaultRecord { doubt: Some(doubt.clone()), ..record(Partition, Indeterminate) });
        assert_eq!(evaluate(&records, &[]), Err(Shortfall::Doubtful(Partition, doubt)));
    }

    #[test]
    fn shortfall_is_described_with_the_totals() {
        let records = [record(Kill, Installed), blocked(Partition)];
        assert_eq!(
            describe(&evaluate(&records, &[Kill]), &records),
            "no partition fault was injected: no room; in total: 1 kill, 0 partition (1 skipped)"
        );
    }
}
