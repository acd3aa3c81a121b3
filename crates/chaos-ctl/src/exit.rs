//! How the process exits: with a verdict and its exit code, or with an error and a hint.

use anstyle::{AnsiColor, Style};
use chaos_files::results::VerdictWord;

pub(crate) use raft_console::exit::{Failure, ProgramExit};

/// The verdict in colour.
pub(crate) fn headline(verdict: ProgramExit) -> String {
    let word = verdict.word();
    let color = match VerdictWord::named(word) {
        VerdictWord::Pass => AnsiColor::Green,
        VerdictWord::TooSlow | VerdictWord::Inconclusive => AnsiColor::Yellow,
        _ => AnsiColor::Red,
    };
    let style = Style::new().bold().fg_color(Some(color.into()));
    format!("{style}{word}{style:#}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headline_distinguishes_unsafe_from_slow() {
        let table = [
            (ProgramExit::Done, "PASS", AnsiColor::Green),
            (ProgramExit::Unsafe, "UNSAFE", AnsiColor::Red),
            (ProgramExit::TooSlow, "TOO SLOW", AnsiColor::Yellow),
            (ProgramExit::Crashed, "FAIL", AnsiColor::Red),
            (ProgramExit::NotRecovered, "FAIL", AnsiColor::Red),
            (ProgramExit::Inconclusive, "INCONCLUSIVE", AnsiColor::Yellow),
            (ProgramExit::Internal, "HARNESS ERROR", AnsiColor::Red),
        ];
        for (verdict, word, color) in table {
            let style = Style::new().bold().fg_color(Some(color.into()));
            assert_eq!(headline(verdict), format!("{style}{word}{style:#}"));
        }
    }
}
