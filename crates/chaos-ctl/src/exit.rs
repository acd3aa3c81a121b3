//! How the process exits: with a verdict and its exit code, or with an error and a hint.

use anstyle::{AnsiColor, Style};

pub(crate) use raft_console::exit::{Failure, ProgramExit};

/// The human-readable verdict, in colour. Unlike `results.json`, which uses one word for all
/// failures, it distinguishes a safety violation from a slow cluster.
pub(crate) fn headline(verdict: ProgramExit) -> String {
    let (word, color) = match verdict {
        ProgramExit::Unsafe => ("UNSAFE", AnsiColor::Red),
        ProgramExit::TooSlow => ("TOO SLOW", AnsiColor::Yellow),
        other => match other.word() {
            "PASS" => ("PASS", AnsiColor::Green),
            "INCONCLUSIVE" => ("INCONCLUSIVE", AnsiColor::Yellow),
            word => (word, AnsiColor::Red),
        },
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
