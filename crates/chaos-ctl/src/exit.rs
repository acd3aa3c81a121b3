//! How the program ends: with a verdict and its exit code, or with an error and a hint.

use std::fmt;

use anstyle::{AnsiColor, Style};

use raft_api::cluster::ConfigError;
pub(crate) use raft_console::exit::Verdict;
pub(crate) use raft_console::exit::Verdict as Code;

/// Why a command failed.
#[derive(Debug)]
pub(crate) struct Failure {
    /// The exit code of the program.
    pub(crate) code: Verdict,
    /// The error that the program prints.
    pub(crate) error: anyhow::Error,
    /// A hint how the user can correct the error.
    pub(crate) hint: Option<String>,
}

impl Failure {
    /// An error with the given exit code.
    pub(crate) fn new(code: Verdict, what: impl fmt::Display) -> Self {
        Self { code, error: anyhow::anyhow!("{what}"), hint: None }
    }

    /// An error that the user can correct, for example a wrong argument.
    pub(crate) fn usage(what: impl fmt::Display) -> Self {
        Self::new(Verdict::Usage, what)
    }

    /// Adds a hint how the user can correct the error.
    #[must_use]
    pub(crate) fn hint(self, hint: impl Into<String>) -> Self {
        Self { hint: Some(hint.into()), ..self }
    }
}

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

/// A mistake in a configuration file, which the user can correct.
impl From<ConfigError> for Failure {
    fn from(error: ConfigError) -> Self {
        let hint = error.hint().map(str::to_owned);
        Self { hint, ..Self::usage(error) }
    }
}

impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self { code: Verdict::Internal, error, hint: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lost_write_looks_worse_than_a_slow_cluster() {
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
