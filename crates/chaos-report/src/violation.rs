//! Formats the sentences in the results of versions up to 0.1.2, for applications that read these
//! files directly.

use chaos_files::check::CheckId;
use chaos_files::sentences;

/// Splits a description into one line for each operation, followed by the conclusion. Omits the
/// middle of a long description.
pub fn account(description: &str) -> Vec<String> {
    sentences::violation(description).lines()
}

/// Reduces a long list of operations to its conclusion, which says why they are not linearizable.
/// Returns any other text unchanged.
pub fn in_short(description: &str) -> &str {
    sentences::in_short(description)
}

/// The abridged evidence of a check, without the check's name.
pub fn found<'a>(check_name: &str, description: &'a str) -> &'a str {
    in_short(without_name(check_name, description))
}

/// The evidence of a check, without the name of the check.
pub fn without_name<'a>(check_name: &str, description: &'a str) -> &'a str {
    sentences::without_name(check_name, description)
}

/// The display name of a check. Run files keep the names from earlier versions.
pub fn title(check_name: &str) -> &str {
    let known = CheckId::ALL.iter().find(|id| id.name() == check_name);
    known.map_or(check_name, |id| id.title())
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
        let many: Vec<String> = (0..700).map(|value| format!("client 1 wrote k={value}")).collect();
        let many = format!("{}: no order", many.join("; "));
        let lines = account(&many);
        assert_eq!(lines.len(), 14);
        assert_eq!(lines[3], "… 688 more operations, in history.jsonl …");
        assert_eq!(lines[12], "client 1 wrote k=699");
        assert_eq!(in_short(&many), "no order");
        assert_eq!(in_short(two), two);
        let proven = "linearizable: 9 operations on 2 keys, proven by certificate";
        assert_eq!(found("linearizable", proven), &proven["linearizable: ".len()..]);
        assert_eq!(found("recovered", "30 times"), "30 times");
        let others = format!("{}most of fds left no trace: 1 block_log", "3 kill, ".repeat(40));
        assert_eq!(in_short(&others), others);
    }
}
