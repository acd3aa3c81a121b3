//! How a process exits: with a verdict and its exit code, or with an error and a hint.
//!
//! `chaos-ctl` and `raft-client bench` check several aspects of a run, each with a separate
//! verdict. The most severe one wins, so the order of the variants below determines the exit code.
//! A proven cluster failure outranks a run that could not start or finish, which outranks an
//! inconclusive run, which outranks a slow cluster. An inconclusive run never passes.

use std::fmt::Display;
use std::process::ExitCode;

/// The verdict on a run. The variants are in ascending order of severity, and the most severe one
/// wins.
///
/// Commands that run no checks use the same exit codes, and exit with [`Done`](Self::Done) on
/// success.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ProgramExit {
    /// The run completed, and all checks passed.
    #[default]
    Done,
    /// The key does not exist, or has an unexpected value.
    NotFound,
    /// The server rejected the request.
    Refused,
    /// Some operations were rejected, were never sent, or have an unknown outcome.
    NotAllDone,
    /// A node is missing or has not caught up.
    Degraded,
    /// The cluster works, but is slower than expected.
    TooSlow,
    /// The run proves neither success nor failure.
    Inconclusive,
    /// A file from a saved run is corrupt or missing. The other files show no failure.
    Damaged,
    /// The command timed out. A write may have taken effect.
    TimedOut,
    /// The run was interrupted before its work was done.
    Interrupted,
    /// There is no cluster, or it is not serving requests.
    NotReady,
    /// The command line, the configuration or a file location is unusable.
    Usage,
    /// An internal error occurred.
    Internal,
    /// The cluster did not recover within the given time.
    NotRecovered,
    /// A node exited unexpectedly.
    Crashed,
    /// The cluster violated a guarantee: a write was lost or applied twice, a response was wrong,
    /// or nodes diverged.
    Unsafe,
}

impl ProgramExit {
    /// The process exit code. `docs/reference/programs.md` explains the codes.
    pub fn exit_code(self) -> u8 {
        match self {
            Self::Done => 0,
            Self::Internal => 1,
            Self::Usage => 2,
            Self::NotReady => 3,
            Self::Refused | Self::NotAllDone => 4,
            Self::Unsafe => 5,
            Self::TooSlow | Self::NotRecovered => 6,
            Self::NotFound => 7,
            Self::Degraded => 8,
            Self::Crashed => 9,
            Self::Inconclusive | Self::Damaged => 10,
            Self::TimedOut => 124,
            Self::Interrupted => 130,
        }
    }

    /// The verdict as a word, for both users and scripts.
    pub fn word(self) -> &'static str {
        match self {
            Self::Done => "PASS",
            Self::Unsafe => "UNSAFE",
            Self::Crashed | Self::NotRecovered => "FAIL",
            Self::TooSlow => "TOO SLOW",
            Self::Internal | Self::Usage | Self::NotReady => "HARNESS ERROR",
            Self::NotFound
            | Self::Refused
            | Self::TimedOut
            | Self::NotAllDone
            | Self::Degraded
            | Self::Inconclusive
            | Self::Damaged
            | Self::Interrupted => "INCONCLUSIVE",
        }
    }

    /// Returns the most severe verdict with its value, or `None` if all verdicts are
    /// [`Done`](Self::Done). In a tie, the first wins.
    pub fn gravest<T>(verdicts: impl IntoIterator<Item = (Self, T)>) -> Option<(Self, T)> {
        let failures = verdicts.into_iter().filter(|(verdict, _)| *verdict != Self::Done);
        // `max_by_key` would return the last one in a tie.
        failures.min_by_key(|(verdict, _)| std::cmp::Reverse(*verdict))
    }
}

impl From<ProgramExit> for ExitCode {
    fn from(verdict: ProgramExit) -> Self {
        Self::from(verdict.exit_code())
    }
}

/// The exit codes shared by all binaries, with their meanings.
const EXIT_CODES: [(u8, &str); 13] = [
    (0, "success"),
    (1, "internal error"),
    (2, "invalid usage or configuration"),
    (3, "no cluster or no leader"),
    (4, "the server rejected the request"),
    (5, "a lost or duplicate write, an incorrect response, or diverged nodes"),
    (6, "a performance threshold was exceeded, or the cluster did not recover"),
    (7, "the key does not exist, or does not have the expected value"),
    (8, "the cluster is degraded"),
    (9, "a node exited unexpectedly"),
    (10, "inconclusive"),
    (124, "timed out: a write may have taken effect"),
    (130, "interrupted"),
];

/// The list of exit codes for a help page, omitting those that the binary never returns.
pub fn help(unused: &[ProgramExit]) -> String {
    let used =
        EXIT_CODES.iter().filter(|(code, _)| unused.iter().all(|exit| exit.exit_code() != *code));
    let lines: Vec<String> =
        used.map(|(code, meaning)| format!("  {code:>3}  {meaning}")).collect();
    format!("Exit codes:\n{}", lines.join("\n"))
}

/// Why a command failed.
#[derive(Debug)]
pub struct Failure {
    /// Determines the process exit code.
    pub code: ProgramExit,
    /// The error message.
    pub error: String,
    /// How the user can correct the error.
    pub hint: Option<String>,
}

impl Failure {
    /// An error with the given exit code.
    pub fn new(code: ProgramExit, error: impl Display) -> Self {
        Self { code, error: error.to_string(), hint: None }
    }

    /// An error that the user can correct, for example a wrong argument.
    pub fn usage(error: impl Display) -> Self {
        Self::new(ProgramExit::Usage, error)
    }

    /// Replaces the hint.
    #[must_use]
    pub fn hint(self, hint: impl Into<String>) -> Self {
        self.maybe_hint(Some(hint))
    }

    /// Replaces or removes the hint.
    #[must_use]
    pub fn maybe_hint(self, hint: Option<impl Into<String>>) -> Self {
        Self { hint: hint.map(Into::into), ..self }
    }
}

#[cfg(feature = "config")]
impl From<crate::yaml::ConfigError> for Failure {
    fn from(error: crate::yaml::ConfigError) -> Self {
        Self::usage(&error).maybe_hint(error.hint())
    }
}

#[cfg(feature = "command-line")]
impl From<anyhow::Error> for Failure {
    fn from(error: anyhow::Error) -> Self {
        Self::new(ProgramExit::Internal, format!("{error:#}"))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::EXIT_CODES;
    use super::ProgramExit::{self, *};

    /// Events with their verdicts and exit codes, in ascending order of severity.
    const TABLE: [(&str, ProgramExit, u8, &str); 16] = [
        ("every guarantee held under load", Done, 0, "PASS"),
        ("`get` found no value", NotFound, 7, "INCONCLUSIVE"),
        ("`put` exceeds the quota", Refused, 4, "INCONCLUSIVE"),
        ("a write was rejected", NotAllDone, 4, "INCONCLUSIVE"),
        ("a node had not caught up at the end", Degraded, 8, "INCONCLUSIVE"),
        ("writes stopped for longer than the scenario expects", TooSlow, 6, "TOO SLOW"),
        ("there was no load", Inconclusive, 10, "INCONCLUSIVE"),
        ("half of certificate.json is missing", Damaged, 10, "INCONCLUSIVE"),
        ("`put` got no response", TimedOut, 124, "INCONCLUSIVE"),
        ("somebody pressed Ctrl-C", Interrupted, 130, "INCONCLUSIVE"),
        ("no node responds", NotReady, 3, "HARNESS ERROR"),
        ("the disk for the results is full", Usage, 2, "HARNESS ERROR"),
        ("a process could not be terminated", Internal, 1, "HARNESS ERROR"),
        ("no leader was elected after the last fault", NotRecovered, 6, "FAIL"),
        ("a node panicked", Crashed, 9, "FAIL"),
        ("an acknowledged write is gone", Unsafe, 5, "UNSAFE"),
    ];

    #[test]
    fn exit_codes_match_help_and_manual() {
        let codes = Vec::from_iter(BTreeSet::from(TABLE.map(|(_, exit, ..)| exit.exit_code())));
        assert_eq!(codes, EXIT_CODES.map(|(code, _)| code));
        let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/reference/programs.md");
        let page = std::fs::read_to_string(page).unwrap();
        let rows = page.split_once("## Exit codes").unwrap().1.lines();
        let listed = rows.filter_map(|row| row.split('|').nth(1)?.trim().parse().ok());
        assert_eq!(codes, listed.collect::<Vec<u8>>());
    }

    #[test]
    fn verdict_decides_exit_code_and_word() {
        for (what, verdict, code, word) in TABLE {
            assert_eq!((verdict.exit_code(), verdict.word()), (code, word), "{what}");
        }
    }

    #[test]
    fn most_severe_verdict_wins() {
        let rows = TABLE.iter().map(|(what, verdict, ..)| (*verdict, *what));
        let rows: Vec<(ProgramExit, &str)> = rows.collect();
        for (index, graver) in rows.iter().enumerate().skip(1) {
            for milder in &rows[..index] {
                assert_eq!(ProgramExit::gravest([*milder, *graver]), Some(*graver));
                assert_eq!(ProgramExit::gravest([*graver, *milder]), Some(*graver));
            }
        }
        assert_eq!(ProgramExit::gravest([(Done, "all"), (Done, "well")]), None);
        let equals = [(Unsafe, "lost"), (Unsafe, "twice")];
        assert_eq!(ProgramExit::gravest(equals), Some((Unsafe, "lost")));
    }
}
