//! The list of checks in the terminal, for `run` and `verify`.

use crate::output::TextWidth;

/// The mark of a check that does not apply to the run.
pub(crate) const NOT_EXERCISED: &str = "skipped";

/// The mark of a check that failed, but that the system does not promise.
pub(crate) const NOT_PROMISED: &str = "failed";

/// The column where check names start.
const NAME_COLUMN: usize = 9;

/// How much detail the terminal shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResultDetail {
    /// The outcome, and the evidence for any problems.
    Minimal,
    /// The same, and the names of the checks that passed.
    Short,
    /// All results and all evidence.
    Full,
}

/// A check as the terminal shows it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CheckRow<'a> {
    /// The result, in at most seven characters.
    pub(crate) mark: &'static str,
    pub(crate) title: &'static str,
    pub(crate) evidence: &'a str,
    /// Whether the check keeps the run from passing.
    pub(crate) is_problem: bool,
}

/// The problems and the unpromised failures with their evidence, and then the other checks. In the
/// short form, the other checks with the same mark share a line.
pub(crate) fn check_lines(
    checks: &[CheckRow<'_>],
    detail: ResultDetail,
    width: TextWidth,
) -> String {
    let line =
        |mark: &str, text: &str| width.fold(&format!("{mark:<NAME_COLUMN$}{text}"), NAME_COLUMN);
    let mut checks = checks.to_vec();
    checks.sort_by_key(|check| (!check.is_problem, check.mark != NOT_PROMISED, check.mark));
    let is_short = |check: &CheckRow<'_>| {
        detail != ResultDetail::Full && !check.is_problem && check.mark != NOT_PROMISED
    };
    let mut lines = Vec::new();
    for group in checks.chunk_by(|one, next| is_short(one) && one.mark == next.mark) {
        let names: Vec<&str> = group.iter().map(|check| check.title).collect();
        let remark = if group[0].mark == NOT_PROMISED { " (not promised)" } else { "" };
        lines.push(line(group[0].mark, &(names.join(", ") + remark)));
        if !is_short(&group[0]) {
            let indent = NAME_COLUMN + 2;
            lines.push(width.fold(&format!("{:indent$}{}", "", group[0].evidence), indent));
        }
    }
    lines.join("\n")
}
