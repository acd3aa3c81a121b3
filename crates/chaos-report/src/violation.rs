//! Shortens and formats the description of a violation, with one line for each operation.

use chaos_files::check::CheckId;

/// Descriptions of more operations are shortened to the first `FIRST` operations and the last ones.
const SHOWN_MAX: usize = 12;
const FIRST: usize = 3;

/// Splits a description into one line for each operation, followed by the conclusion. Leaves out
/// the middle of a long description.
pub fn account(words: &str) -> Vec<String> {
    let (operations, conclusion) = words.rsplit_once(": ").unwrap_or((words, ""));
    let operations: Vec<&str> = operations.split("; ").collect();
    let mut lines: Vec<String> = Vec::new();
    if operations.len() <= SHOWN_MAX {
        lines.extend(operations.iter().map(ToString::to_string));
    } else {
        let last = operations.len() - (SHOWN_MAX - FIRST);
        lines.extend(operations[..FIRST].iter().map(ToString::to_string));
        lines.push(format!("… {} more operations, in history.jsonl …", last - FIRST));
        lines.extend(operations[last..].iter().map(ToString::to_string));
    }
    if !conclusion.is_empty() {
        lines.push(conclusion.to_owned());
    }
    lines
}

/// Maximum length, in bytes, of a text that a table cell shows in full.
const LINE_MAX: usize = 200;

/// Reduces a long list of operations to its conclusion, which says why no order explains them.
/// Returns any other text unchanged.
pub fn in_short(words: &str) -> &str {
    if words.len() <= LINE_MAX || !words.contains("; client ") {
        return words;
    }
    let conclusion = words.rsplit_once(": ").map(|(_, conclusion)| conclusion);
    conclusion.filter(|it| it.len() <= LINE_MAX).unwrap_or("see the violations")
}

/// The evidence of a check, without the name of the check, and in short.
pub fn found<'a>(claim: &str, words: &'a str) -> &'a str {
    in_short(without_name(claim, words))
}

/// The evidence of a check, without the name of the check.
pub fn without_name<'a>(claim: &str, words: &'a str) -> &'a str {
    words.strip_prefix(claim).and_then(|it| it.strip_prefix(": ")).unwrap_or(words)
}

/// The name of a check for readers. In the files of a run, a check keeps the name of earlier
/// versions.
pub fn title(claim: &str) -> &str {
    let known = CheckId::ALL.iter().find(|id| id.name() == claim);
    known.map_or(claim, |id| id.title())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn violation_is_split_and_shortened() {
        let two =
            "client 3 wrote k=8 (acknowledged at 1 s); client 5 read k=7: it does not show it";
        assert_eq!(
            account(two),
            [
                "client 3 wrote k=8 (acknowledged at 1 s)",
                "client 5 read k=7",
                "it does not show it"
            ]
        );
        let many: Vec<String> = (0..700).map(|it| format!("client 1 wrote k={it}")).collect();
        let many = format!("{}: no order", many.join("; "));
        let lines = account(&many);
        assert_eq!(lines.len(), SHOWN_MAX + 2);
        assert_eq!(lines[FIRST], "… 688 more operations, in history.jsonl …");
        assert_eq!(lines[SHOWN_MAX], "client 1 wrote k=699");
        assert_eq!(in_short(&many), "no order");
        assert_eq!(in_short(two), two);
        let proven = "linearizable: 9 operations on 2 keys, proven by certificate";
        assert_eq!(found("linearizable", proven), &proven["linearizable: ".len()..]);
        assert_eq!(found("recovered", "30 times"), "30 times");
        let others = format!("{}most of fds left no trace: 1 block_log", "3 kill, ".repeat(40));
        assert_eq!(in_short(&others), others);
    }
}
