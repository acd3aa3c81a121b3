//! How a program ends: with a verdict and its exit code, or with an error and a hint.
//!
//! `chaos-ctl` and `raft-client bench` check several aspects of a run, and each check has its own
//! verdict. The most severe of them is the verdict on the run. So the order of the variants below
//! determines the exit code that a script sees. A proven fault of the cluster outranks a run that
//! could not start or finish, which outranks an inconclusive run, which outranks a slow cluster. An
//! inconclusive run never passes.

use std::fmt::Display;
use std::process::ExitCode;

/// The verdict on a run. The variants are in ascending order of severity, and of two verdicts the
/// more severe one applies.
///
/// Programs that check nothing use the same exit codes. They end with [`Done`](Self::Done) if they
/// did their work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum ProgramExit {
    /// The run did everything, and all checks passed.
    #[default]
    Done,
    /// The key does not exist, or has another value than expected.
    NotFound,
    /// The server refused the request.
    Refused,
    /// Some operations were refused, were never sent, or have an unknown outcome.
    NotAllDone,
    /// A node is missing or has not caught up.
    Degraded,
    /// The cluster works, but is slower than expected.
    TooSlow,
    /// The run allows no conclusion.
    Inconclusive,
    /// A file of a saved run is damaged or missing. The other files show no fault.
    Damaged,
    /// The time limit was reached. A write may have been done.
    TimedOut,
    /// The run was interrupted before its work was done.
    Interrupted,
    /// There is no cluster, or it does not serve requests.
    NotReady,
    /// The command line, the configuration or the place of a file does not allow the run.
    Usage,
    /// The program itself failed.
    Internal,
    /// The cluster did not recover within the given time.
    NotRecovered,
    /// A node ended without an order to do so.
    Crashed,
    /// The cluster broke a guarantee: a write is lost or was applied twice, an answer is wrong, or
    /// nodes have different data.
    Unsafe,
}

impl ProgramExit {
    /// The exit code of the program. `docs/reference/programs.md` explains the codes.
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

    /// The verdict as a word, for people and for scripts that read the output.
    pub fn word(self) -> &'static str {
        match self {
            Self::Done => "PASS",
            Self::Unsafe | Self::Crashed | Self::NotRecovered | Self::TooSlow => "FAIL",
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
    /// [`Done`](Self::Done). Of equal verdicts, it returns the first.
    pub fn gravest<T>(verdicts: impl IntoIterator<Item = (Self, T)>) -> Option<(Self, T)> {
        let grave = verdicts.into_iter().filter(|(verdict, _)| *verdict != Self::Done);
        // `max_by_key` would return the last of equal verdicts.
        grave.min_by_key(|(verdict, _)| std::cmp::Reverse(*verdict))
    }
}

impl From<ProgramExit> for ExitCode {
    fn from(verdict: ProgramExit) -> Self {
        Self::from(verdict.exit_code())
    }
}

/// The exit codes of all programs, with their meanings.
const MEANINGS: [(u8, &str); 13] = [
    (0, "success"),
    (1, "internal error"),
    (2, "wrong usage or configuration"),
    (3, "no cluster or no leader"),
    (4, "the server refused the request"),
    (5, "a write is lost or applied twice, an answer is wrong, or nodes differ"),
    (6, "too slow, or not recovered"),
    (7, "the key does not exist, or does not have the expected value"),
    (8, "the cluster is degraded"),
    (9, "a node exited by itself"),
    (10, "inconclusive"),
    (124, "time limit reached: a write may have been done"),
    (130, "interrupted"),
];

/// The list of exit codes for a help page, without those that the program never returns.
pub fn help(unused: &[ProgramExit]) -> String {
    let used = MEANINGS.iter().filter(|(code, _)| unused.iter().all(|it| it.exit_code() != *code));
    let lines: Vec<String> =
        used.map(|(code, meaning)| format!("  {code:>3}  {meaning}")).collect();
    format!("Exit codes:\n{}", lines.join("\n"))
}

/// Why a command failed.
#[derive(Debug)]
pub struct Failure {
    /// Determines the exit code of the program.
    pub code: ProgramExit,
    /// The error that the program prints.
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

    use super::MEANINGS;
    use super::ProgramExit::{self, *};

    /// Events with their verdicts and exit codes, in ascending order of severity.
    const TABLE: [(&str, ProgramExit, u8, &str); 16] = [
        ("every promise was kept under load", Done, 0, "PASS"),
        ("`get` found no value", NotFound, 7, "INCONCLUSIVE"),
        ("`put` exceeds the quota", Refused, 4, "INCONCLUSIVE"),
        ("a write was refused", NotAllDone, 4, "INCONCLUSIVE"),
        ("a node had not caught up at the end", Degraded, 8, "INCONCLUSIVE"),
        ("writes stopped for longer than the scenario expects", TooSlow, 6, "FAIL"),
        ("there was no load", Inconclusive, 10, "INCONCLUSIVE"),
        ("half of certificate.json is missing", Damaged, 10, "INCONCLUSIVE"),
        ("`put` got no answer", TimedOut, 124, "INCONCLUSIVE"),
        ("somebody pressed Ctrl-C", Interrupted, 130, "INCONCLUSIVE"),
        ("no node answers", NotReady, 3, "HARNESS ERROR"),
        ("the disk for the results is full", Usage, 2, "HARNESS ERROR"),
        ("a process could not be ended", Internal, 1, "HARNESS ERROR"),
        ("no leader was elected after the last fault", NotRecovered, 6, "FAIL"),
        ("a node ended with a panic", Crashed, 9, "FAIL"),
        ("an acknowledged write is gone", Unsafe, 5, "FAIL"),
    ];

    #[test]
    fn exit_codes_match_help_and_manual() {
        let codes = Vec::from_iter(BTreeSet::from(TABLE.map(|(_, it, ..)| it.exit_code())));
        assert_eq!(codes, MEANINGS.map(|(code, _)| code));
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
    fn the_gravest_of_several_verdicts_counts() {
        let rows = TABLE.iter().map(|(what, verdict, ..)| (*verdict, *what));
        let rows: Vec<(ProgramExit, &str)> = rows.collect();
        for (place, graver) in rows.iter().enumerate().skip(1) {
            for milder in &rows[..place] {
                assert_eq!(ProgramExit::gravest([*milder, *graver]), Some(*graver));
                assert_eq!(ProgramExit::gravest([*graver, *milder]), Some(*graver));
            }
        }
        assert_eq!(ProgramExit::gravest([(Done, "all"), (Done, "well")]), None);
        let equals = [(Unsafe, "lost"), (Unsafe, "twice")];
        assert_eq!(ProgramExit::gravest(equals), Some((Unsafe, "lost")));
    }
}
