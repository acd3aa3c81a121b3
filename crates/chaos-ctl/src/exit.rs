//! How the program ends: with a verdict and its exit code, or with an error and a hint.

use anstyle::{AnsiColor, Style};

pub(crate) use raft_console::exit::{Failure, Verdict};

/// The verdict for people, in colour. `results.json` has the same word for all failures. Here, a
/// violated guarantee differs from a slow cluster.
pub(crate) fn headline(verdict: Verdict) -> String {
    let (word, color) = match verdict {
        Verdict::Unsafe => ("UNSAFE", AnsiColor::Red),
        Verdict::TooSlow => ("TOO SLOW", AnsiColor::Yellow),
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
            (Verdict::Done, "PASS", AnsiColor::Green),
            (Verdict::Unsafe, "UNSAFE", AnsiColor::Red),
            (Verdict::TooSlow, "TOO SLOW", AnsiColor::Yellow),
            (Verdict::Crashed, "FAIL", AnsiColor::Red),
            (Verdict::NotRecovered, "FAIL", AnsiColor::Red),
            (Verdict::Inconclusive, "INCONCLUSIVE", AnsiColor::Yellow),
            (Verdict::Internal, "HARNESS ERROR", AnsiColor::Red),
        ];
        for (verdict, word, color) in table {
            let style = Style::new().bold().fg_color(Some(color.into()));
            assert_eq!(headline(verdict), format!("{style}{word}{style:#}"));
        }
    }
}
