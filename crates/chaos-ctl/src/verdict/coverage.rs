//! Checks whether the faults of a run took effect. Without effective faults, a run proves nothing.

use std::collections::BTreeMap;

use super::checks::{Check, CheckResult, NO_FAULTS};
use super::findings::Evidence;
use super::results::FaultResult;
use crate::events::grouped;
use crate::exit::Verdict;
use crate::faults::record::{NO_FILE, NO_ROOM, Outcome};

/// If all faults of a kind were skipped for one of these reasons, the check does not pass. Other
/// reasons mean that the machine does not support the fault.
const NO_EXCUSE: [&str; 2] = [NO_ROOM, NO_FILE];

/// The check that every kind of fault took effect, as far as the machine supports it.
pub(super) fn faults_took_effect(evidence: &Evidence<'_>) -> Check {
    let claim = "the faults bit";
    let how = "each fault needs evidence, such as the signal in the exit status, bytes that a \
               proxy held back, or failed syncs";
    let (verdict, evidence) = if evidence.is_calm() {
        (CheckResult::NotExercised, NO_FAULTS.to_owned())
    } else {
        bitten(evidence.lines)
    };
    Check { claim, verdict, how, evidence, code: Verdict::Inconclusive }
}

fn bitten(lines: &[FaultResult]) -> (CheckResult, String) {
    let mut kinds: BTreeMap<&str, [u64; 3]> = BTreeMap::new();
    for line in lines {
        let counts = kinds.entry(line.kind).or_default();
        let place = match line.outcome {
            Outcome::Installed => 0,
            Outcome::Skipped => 1,
            Outcome::Indeterminate => 2,
        };
        counts[place] += 1;
    }
    let words = kinds.iter().map(|(kind, [bit, skipped, open])| {
        let aside = |count: u64, word: &str| match count {
            0 => String::new(),
            _ => format!(" ({count} {word})"),
        };
        format!("{bit} {kind}{}{}", aside(*skipped, "skipped"), aside(*open, "without evidence"))
    });
    let words = words.collect::<Vec<_>>().join(", ");
    let left_out = lines.iter().find(|line| {
        let never = kinds.get(line.kind).is_some_and(|[bit, _, open]| bit + open == 0);
        never && line.outcome == Outcome::Skipped && NO_EXCUSE.contains(&line.reason.as_str())
    });
    // Skipped faults do not count, neither as effective nor as uncertain.
    let in_doubt = kinds.iter().find(|(_, [bit, _, open])| bit < open);
    let dropped = |what: &str| {
        let lines = lines.iter().filter(|line| line.kind == "power_loss");
        lines.filter_map(|line| line.evidence.get(what)).sum::<u64>()
    };
    let power = kinds.get("power_loss").is_some_and(|[bit, ..]| 0 < *bit);
    let forget_progress = if kinds.values().all(|[bit, ..]| *bit == 0) {
        Some("no fault took effect".to_owned())
    } else if let Some((kind, _)) = in_doubt {
        Some(format!("most faults of kind {kind} left no evidence"))
    } else if let Some(line) = left_out {
        Some(format!("no fault of kind {} was injected: {}", line.kind, line.reason))
    } else if power && dropped("unsynced bytes dropped") == 0 {
        Some("no disk dropped unsynced data".to_owned())
    } else {
        None
    };
    match forget_progress {
        Some(why) if words.is_empty() => (CheckResult::Unknown, why),
        Some(forget_progress) => {
            (CheckResult::Unknown, format!("{forget_progress}; in all: {words}"))
        }
        None if power => {
            let bytes = grouped(dropped("unsynced bytes dropped"));
            (CheckResult::Pass, format!("{words}; {bytes} unsynced bytes dropped"))
        }
        None => (CheckResult::Pass, words),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(kind: &'static str, outcome: Outcome, reason: &str) -> FaultResult {
        FaultResult { kind, outcome, reason: reason.to_owned(), ..FaultResult::default() }
    }

    #[test]
    fn a_kind_of_fault_that_never_came_is_not_passed_over() {
        let kill = || line("kill", Outcome::Installed, "");
        let judge = |other: FaultResult| bitten(&[kill(), other]);
        let (held, words) = judge(line("partition", Outcome::Skipped, NO_ROOM));
        assert_eq!(held, CheckResult::Unknown);
        assert_eq!(
            words,
            "no fault of kind partition was injected: the guards did not allow it; in all: 1 kill, 0 partition (1 skipped)"
        );
        assert_eq!(
            judge(line("kill", Outcome::Skipped, NO_ROOM)).0,
            CheckResult::Pass,
            "another came"
        );
        let not_here = line("clock", Outcome::Skipped, "there is no libfaketime here");
        assert_eq!(judge(not_here).0, CheckResult::Pass, "not to be had, and said");
        assert_eq!(judge(line("pause", Outcome::Indeterminate, "")).0, CheckResult::Unknown);
        assert_eq!(bitten(&[]), (CheckResult::Unknown, "no fault took effect".to_owned()));
        let mut most = vec![kill()];
        most.extend((0..9).map(|_| line("kill", Outcome::Indeterminate, "")));
        most.push(line("kill", Outcome::Skipped, NO_ROOM));
        assert_eq!(bitten(&most).0, CheckResult::Unknown, "nine of ten left no trace");
    }
}
