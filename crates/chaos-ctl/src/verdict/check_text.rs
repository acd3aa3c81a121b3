//! The list of checks in the terminal, for `run` and `verify`.

use crate::output::TextWidth;

/// The label for a check that does not apply to the run.
pub(crate) const NOT_EXERCISED: &str = "skipped";

/// The label for a failed check whose guarantee the system does not claim to provide.
pub(crate) const NOT_PROMISED: &str = "failed";

/// The column where check names start.
const NAME_COLUMN: usize = 9;

/// How much detail the terminal shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ResultDetail {
    /// The outcome, and the evidence for any problems.
    Minimal,
    /// Like `Minimal`, plus the names of the checks that passed.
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

/// Lists the checks. Problems, and violations of guarantees that the system does not claim, come
/// first with their evidence. In the short form, the remaining checks are grouped by result label.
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
