//! Extracts data from results that versions up to 0.1.2 wrote only as human-readable sentences. No
//! other code may parse a sentence.

use crate::check::{BusyMachine, CheckId, CheckResult};
use crate::results::{HistoryVerdict, Results, Violation, value_text};

/// A longer list of operations does not fit on a line.
const LINE_MAX: usize = 200;

/// Fills in the fields that are missing from a legacy file.
pub(crate) fn convert(results: &mut Results) {
    if results.not_recovered.is_none() {
        convert_recovery_and_machine(results);
    }
    if let Some(judgement) = &mut results.judgement {
        if judgement.verdict == HistoryVerdict::Violation {
            judgement.violation.get_or_insert(violation(&judgement.words));
        }
        judgement.words = without_name(CheckId::Linearizable.name(), &judgement.words).to_owned();
    }
    results.why = in_short(&results.why).to_owned();
    for check in &mut results.checks {
        check.evidence = in_short(without_name(check.id.name(), &check.evidence)).to_owned();
    }
}

fn convert_recovery_and_machine(results: &mut Results) {
    let mut failed = results.checks.iter().filter(|check| check.verdict == CheckResult::Fail);
    results.not_recovered = Some(failed.any(|check| match check.id {
        CheckId::Recovered => check.evidence.starts_with("the cluster did not become healthy"),
        // A baseline run has no timing expectations, so it cannot have failed for being slow.
        other => other == CheckId::Calm,
    }));
    let number = |name: &str| {
        value_text(results.environment.get(name)?).split(' ').next()?.parse::<u32>().ok()
    };
    if let Some(others) = number("other_programs")
        && let Some(cores) = number("cores")
    {
        results.busy = BusyMachine::of(others, cores as usize, results.nodes.len());
    }
}

/// Splits the description of a violation into its operations and its conclusion.
pub fn violation(description: &str) -> Violation {
    let (operations, conclusion) = description.rsplit_once(": ").unwrap_or((description, ""));
    let operations = operations.split("; ").map(str::to_owned).collect();
    Violation { operations, conclusion: conclusion.to_owned() }
}

/// Reduces a long list of operations to its conclusion. Returns any other text unchanged.
fn in_short(description: &str) -> &str {
    if description.len() <= LINE_MAX || !description.contains("; client ") {
        return description;
    }
    let conclusion = description.rsplit_once(": ").map(|(_, conclusion)| conclusion);
    conclusion.filter(|text| text.len() <= LINE_MAX).unwrap_or("see the violations")
}

/// The evidence of a check, without the name of the check.
fn without_name<'a>(check_name: &str, description: &'a str) -> &'a str {
    description
        .strip_prefix(check_name)
        .and_then(|rest| rest.strip_prefix(": "))
        .unwrap_or(description)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn violation_is_split_and_shortened() {
        let two =
            "client 3 wrote k=8 (acknowledged at 1 s); client 5 read k=7: it does not show it";
        assert_eq!(
            violation(two).lines(),
            [
                "client 3 wrote k=8 (acknowledged at 1 s)",
                "client 5 read k=7",
                "it does not show it"
            ]
        );
        let many: Vec<String> = (0..700).map(|value| format!("client 1 wrote k={value}")).collect();
        let many = format!("{}: no order", many.join("; "));
        let lines = violation(&many).lines();
        assert_eq!(lines.len(), 14);
        assert_eq!(lines[3], "… 688 more operations, in history.jsonl …");
        assert_eq!(lines[12], "client 1 wrote k=699");
        assert_eq!(in_short(&many), "no order");
        assert_eq!(in_short(two), two);
        let proven = "linearizable: 9 operations on 2 keys, proven by certificate";
        assert_eq!(without_name("linearizable", proven), &proven["linearizable: ".len()..]);
        assert_eq!(without_name("recovered", "30 times"), "30 times");
        let others = format!("{}most of fds left no trace: 1 block_log", "3 kill, ".repeat(40));
        assert_eq!(in_short(&others), others);
    }
}
