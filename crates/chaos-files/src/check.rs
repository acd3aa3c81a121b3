//! The checks of a run, as `results.json` records them.

use raft_console::exit::ProgramExit;
use serde::{Deserialize, Serialize};

use crate::named::named_enum;

named_enum! {
    /// The property that a check is about.
    pub enum CheckId {
        Linearizable = "linearizable",
        NoWriteLost = "no acknowledged write lost",
        NoWriteTwice = "no write applied twice",
        OneLeader = "one leader per term",
        EqualStates = "equal states",
        LogsAgree = "the logs agree",
        NoCrash = "no node ended by itself",
        NoPanic = "no node panicked",
        Recovered = "recovered",
        /// A part of `Recovered`. It is listed only if the system gives no evidence for it.
        CaughtUp = "every node caught up",
        FaultsTookEffect = "the faults bit",
        EnoughLoad = "there was load before the faults",
        ShortOutages = "gaps as short as expected",
        Served = "every request served",
        Transactions = "atomic transactions",
        Watches = "complete watches",
        Leases = "leases end on time",
        Locks = "one holder per lock",
        /// Summarises all checks of the baseline run.
        Calm = "the calm run passed",
    }
}

impl CheckId {
    /// The checks that not every system supports.
    pub const OPTIONAL: [Self; 8] = [
        Self::NoWriteTwice,
        Self::OneLeader,
        Self::EqualStates,
        Self::LogsAgree,
        Self::Transactions,
        Self::Watches,
        Self::Leases,
        Self::Locks,
    ];

    /// The human-readable name.
    pub fn title(self) -> &'static str {
        match self {
            Self::NoCrash => "no node exited unexpectedly",
            Self::FaultsTookEffect => "the faults took effect",
            Self::EnoughLoad => "enough load",
            Self::ShortOutages => "write outages within limits",
            Self::Leases => "leases expire on time",
            Self::Calm => "the baseline run passed",
            other => other.name(),
        }
    }

    /// Describes a check that did not pass, for a verdict. The text does not start with the title,
    /// which would read as if the property had held.
    pub fn finding(self, has_failed: bool, evidence: &str) -> String {
        let violation = match self {
            Self::FaultsTookEffect => return evidence.to_owned(),
            Self::Calm => "baseline run",
            _ if !has_failed => {
                return format!("could not confirm \"{}\": {evidence}", self.title());
            }
            Self::Linearizable => "not linearizable",
            Self::LogsAgree => "the logs are inconsistent",
            Self::NoPanic => "a node panicked",
            Self::ShortOutages => "write outages too long",
            Self::Transactions => "a transaction was wrong",
            Self::Watches => "a watch was wrong",
            Self::Leases => "a lease was wrong",
            Self::Locks => "a lock was wrong",
            Self::Recovered => "recovery failed or was too slow",
            // The evidence of the other checks states the violation.
            _ => return evidence.to_owned(),
        };
        format!("{violation}: {evidence}")
    }
}

named_enum! {
    /// The result of a check.
    pub enum CheckResult {
        /// The evidence allows no conclusion.
        Unknown = "unknown",
        Pass = "pass",
        Fail = "fail",
        /// The property does not apply to the run, or it cannot be observed.
        NotExercised = "not_exercised",
        /// The check failed, but the system does not promise the property.
        NotPromised = "not_promised",
    }
}

/// A check of a run, and its result.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Check {
    /// The property that was checked.
    #[serde(rename = "claim")]
    pub id: CheckId,
    /// The result.
    pub verdict: CheckResult,
    /// A description of how the property was checked.
    #[serde(default)]
    pub how: String,
    /// The observations that the result is based on.
    #[serde(default)]
    pub evidence: String,
    /// The run's verdict if this check fails. Not serialized.
    #[serde(skip)]
    pub code: ProgramExit,
}

impl Check {
    /// Creates a check. `id` determines the run's verdict if the check fails.
    pub fn new(id: CheckId, verdict: CheckResult, how: &str, evidence: String) -> Self {
        let code = match id {
            CheckId::NoCrash | CheckId::NoPanic => ProgramExit::Crashed,
            CheckId::Recovered | CheckId::Served => ProgramExit::NotRecovered,
            CheckId::FaultsTookEffect | CheckId::EnoughLoad => ProgramExit::Inconclusive,
            CheckId::ShortOutages => ProgramExit::TooSlow,
            _ => ProgramExit::Unsafe,
        };
        Self { id, verdict, how: how.to_owned(), evidence, code }
    }

    /// The run's verdict according to this check.
    pub fn exit(&self) -> ProgramExit {
        match self.verdict {
            CheckResult::Fail => self.code,
            CheckResult::Unknown | CheckResult::Other(_) => ProgramExit::Inconclusive,
            CheckResult::Pass | CheckResult::NotExercised | CheckResult::NotPromised => {
                ProgramExit::Done
            }
        }
    }

    /// Whether the check failed, whether or not the system promises the property.
    pub fn has_failed(&self) -> bool {
        matches!(self.verdict, CheckResult::Fail | CheckResult::NotPromised)
    }

    /// Downgrades a `TooSlow` failure to `Unknown` if the machine was busy, because other processes
    /// may have slowed the cluster down.
    pub fn excuse(&mut self, busy: Option<BusyMachine>) {
        if let Some(busy) = busy
            && self.exit() == ProgramExit::TooSlow
        {
            self.verdict = CheckResult::Unknown;
            self.evidence = format!("{}; but {busy}", self.evidence);
        }
    }
}

/// The summary of a passing run. It lists failed checks that the system does not promise.
pub fn passed_text(checks: &[Check]) -> String {
    let failed = checks.iter().filter(|check| check.verdict == CheckResult::NotPromised);
    let failed: Vec<String> = failed.map(|check| format!("\"{}\"", check.id.title())).collect();
    if failed.is_empty() {
        return "all checks passed".to_owned();
    }
    format!("the system kept its promises; failed, but not promised: {}", failed.join(", "))
}

/// A machine is considered busy only if other processes use at least this share of its CPU time.
const BUSY_PERCENT_MIN: u32 = 15;

/// If other processes use this share of a busy machine, even a generous timeout proves nothing.
const OVERLOADED_PERCENT_MIN: u32 = 50;

/// Whether other processes, which used `others` percent of the CPU time, left too few cores for the
/// run. The run needs one core per node, plus one for each of its two load generators.
pub fn is_busy(others: u32, cores: usize, nodes: usize) -> bool {
    let free = cores.saturating_mul(100_usize.saturating_sub(others as usize));
    others >= BUSY_PERCENT_MIN && free < (nodes + 2) * 100
}

/// Other processes used enough CPU time during a run that they may have slowed the cluster down.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BusyMachine {
    /// Their share of the CPU time.
    pub percent: u32,
}

impl BusyMachine {
    /// `None` unless [`is_busy`] is true for these arguments.
    pub fn of(others: u32, cores: usize, nodes: usize) -> Option<Self> {
        is_busy(others, cores, nodes).then_some(Self { percent: others })
    }

    /// Whether the cluster may have been too starved to recover or to serve in time.
    pub fn is_overloaded(self) -> bool {
        OVERLOADED_PERCENT_MIN <= self.percent
    }
}

impl std::fmt::Display for BusyMachine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "other processes used {} % of the CPU time", self.percent)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unpromised_failure_passes_and_is_named() {
        let check = |result| Check::new(CheckId::NoWriteLost, result, "", String::new());
        assert_eq!(passed_text(&[check(CheckResult::Pass)]), "all checks passed");
        let lost = check(CheckResult::NotPromised);
        assert!(lost.has_failed() && lost.exit() == ProgramExit::Done);
        let text = passed_text(&[lost]);
        assert!(text.ends_with("not promised: \"no acknowledged write lost\""), "{text}");
    }

    #[test]
    fn machine_is_busy_if_too_few_cores_are_free() {
        let busy = |others, cores| is_busy(others, cores, 3);
        assert!(busy(40, 2) && busy(15, 2) && busy(100, 64));
        assert!(!busy(10, 2), "below the threshold");
        assert!(!busy(40, 16), "nine cores are free");
        assert!(busy(40, 8), "fewer than five cores are free");
    }
}
