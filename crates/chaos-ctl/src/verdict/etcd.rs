//! The checks for etcd that need another method than the checks for `raft-server`, or that are not
//! possible.

use std::collections::BTreeMap;

use chaos_run::check::{Check, CheckId, CheckResult};
use chaos_run::outage::Spread;
use lin_check::{Input, Operation, Outcome, Output};

use super::findings::{Evidence, WRITES_MIN};
use super::history::CheckedHistory;
use crate::events::{Shown, counted, grouped};
use crate::exit::Verdict;
use crate::system::etcd::leaders;

/// The check for lost writes. At the end, every key was read back. A key must not show a value that
/// an acknowledged write had certainly replaced.
pub(super) fn nothing_lost(evidence: &Evidence<'_>) -> Option<Check> {
    evidence.findings.run.system.as_etcd()?;
    let id = CheckId::NoWriteLost;
    let how = "after the last fault, a linearizable read of each key must return its last \
               acknowledged write, or a concurrent one";
    let (verdict, evidence) = match evidence.judged {
        CheckedHistory::Missing(why) => (CheckResult::Unknown, why.clone()),
        CheckedHistory::Checked(_, history) => ReadBack::of(history.operations()).verdict(),
    };
    Some(Check::new(id, verdict, how, evidence))
}

/// The number of lost writes that this check finds. `None` if it is unknown.
pub(super) fn writes_lost(evidence: &Evidence<'_>) -> Option<u64> {
    evidence.findings.run.system.as_etcd()?;
    let CheckedHistory::Checked(_, history) = evidence.judged else { return None };
    let found = ReadBack::of(history.operations());
    (found.verdict().0 != CheckResult::Unknown).then_some(found.lost.len() as u64)
}

/// etcd has no sessions. So a client must not repeat a write whose result is unknown, and no write
/// can be applied twice by a retry.
pub(super) fn nothing_twice(evidence: &Evidence<'_>) -> Option<Check> {
    evidence.findings.run.system.as_etcd()?;
    let id = CheckId::NoWriteTwice;
    let how = "not checked";
    let evidence = "not exercised: etcd has no sessions, so clients do not repeat writes with an \
                    unknown outcome";
    let verdict = CheckResult::NotExercised;
    Some(Check::new(id, verdict, how, evidence.to_owned()))
}

/// The check for one leader per term, from the elections in the logs of the members.
pub(super) fn one_leader(evidence: &Evidence<'_>) -> Option<Check> {
    evidence.findings.run.system.as_etcd()?;
    let id = CheckId::OneLeader;
    let how = "reads all won elections from the logs of the members";
    let (verdict, evidence) = match leaders::read(&evidence.findings.run.config) {
        Err(why) => (CheckResult::Unknown, why),
        Ok(leaders) if leaders.is_empty() => {
            (CheckResult::Unknown, "the logs contain no won election".to_owned())
        }
        Ok(leaders) => match leaders.iter().find(|(_, leaders)| leaders.len() > 1) {
            Some((term, leaders)) => {
                let names: Vec<String> = leaders.iter().map(ToString::to_string).collect();
                (
                    CheckResult::Fail,
                    format!("{} were all leaders in term {term}", names.join(" and ")),
                )
            }
            None => (
                CheckResult::Pass,
                format!(
                    "{} with one leader each, according to the logs",
                    counted(leaders.len(), "term")
                ),
            ),
        },
    };
    Some(Check::new(id, verdict, how, evidence))
}

/// The check for equal states, from the hashes that the members compute at one revision.
pub(super) fn equal_states(evidence: &Evidence<'_>) -> Option<Check> {
    evidence.findings.run.system.as_etcd()?;
    let id = CheckId::EqualStates;
    let how = "compares the members' hashes (HashKV) of all changes up to the same revision at the \
               end";
    let findings = evidence.findings;
    let verdict = match findings.cluster {
        Verdict::Unsafe => CheckResult::Fail,
        _ if findings.hashes.is_equal() => CheckResult::Pass,
        _ => CheckResult::Unknown,
    };
    Some(Check::new(id, verdict, how, findings.hashes.to_string()))
}

/// This program cannot read etcd's log.
pub(super) fn logs_agree(evidence: &Evidence<'_>) -> Option<Check> {
    evidence.findings.run.system.as_etcd()?;
    let (id, how) = (CheckId::LogsAgree, "not checked");
    let evidence = "not exercised: the log of etcd is not read".to_owned();
    Some(Check::new(id, CheckResult::NotExercised, how, evidence))
}

/// The times that a scenario expects apply to `raft-server` only. For etcd they are measured and
/// not checked.
pub(super) fn not_expected(
    evidence: &Evidence<'_>,
    id: CheckId,
    gaps: Option<Spread>,
) -> Option<Check> {
    evidence.findings.run.system.as_etcd()?;
    let how = "measured, but not checked: the limits apply only to this project's servers";
    let words = gaps.map_or_else(String::new, |gaps| {
        format!("; median {}, longest {}", Shown(gaps.median_us), Shown(gaps.max_us))
    });
    let evidence = format!("not exercised: etcd has no limits for these times{words}");
    Some(Check::new(id, CheckResult::NotExercised, how, evidence))
}

/// The result of the last read of each key.
#[derive(Debug, Default, PartialEq, Eq)]
struct ReadBack {
    keys: usize,
    /// Keys that could not be read.
    unread: usize,
    /// Acknowledged writes to the keys that were read.
    acknowledged: u64,
    /// Descriptions of the lost writes.
    lost: Vec<String>,
}

impl ReadBack {
    /// Evaluates the last read of each key. The clients end with a read of every key, after all
    /// other operations.
    fn of(operations: &[Operation]) -> Self {
        let mut keys: BTreeMap<&str, Vec<&Operation>> = BTreeMap::new();
        for operation in operations {
            keys.entry(&operation.key).or_default().push(operation);
        }
        let mut found = Self::default();
        for (key, operations) in keys {
            found.key(key, &operations);
        }
        found
    }

    fn key(&mut self, key: &str, operations: &[&Operation]) {
        let writes = || operations.iter().filter(|operation| acknowledged(operation));
        let last = operations.iter().max_by_key(|operation| operation.called_ns);
        let mut others = operations.iter().filter(|operation| !operation.input.is_read());
        let over = |called_ns| {
            others.clone().all(|operation| operation.returned_ns.is_none_or(|it| it <= called_ns))
        };
        let shown = last.and_then(|last| match &last.outcome {
            Outcome::Ok(Output::Value(value)) if over(last.called_ns) => Some(value),
            _ => None,
        });
        let Some(shown) = shown else {
            self.unread += 1;
            return;
        };
        self.keys += 1;
        self.acknowledged += writes().count() as u64;
        // The time until which the value may have been written. If its write has no answer, it may
        // have taken effect at any time.
        let until = match shown {
            None => Some(0),
            Some(value) => {
                let source = others.find(|operation| writes_value(operation, value));
                source.map(|source| match source.outcome {
                    Outcome::Ok(_) => source.returned_ns.unwrap_or(u64::MAX),
                    Outcome::Fail | Outcome::Unknown => u64::MAX,
                })
            }
        };
        let shown = shown.as_deref().unwrap_or("nothing");
        let Some(until) = until else {
            self.lost.push(format!("{key} has the value {shown}, which no client wrote"));
            return;
        };
        let later = writes().filter(|write| until < write.called_ns);
        self.lost.extend(later.map(|write| {
            let client = write.process.0;
            format!(
                "client {client}: the write {} of {key} is lost, its value is {shown}",
                write.input
            )
        }));
    }

    fn verdict(&self) -> (CheckResult, String) {
        let (keys, checked) = (self.keys, grouped(self.acknowledged));
        if let Some(first) = self.lost.first() {
            return (CheckResult::Fail, format!("{} of {checked} lost. {first}", self.lost.len()));
        }
        let words = format!("0 of {checked} acknowledged writes lost, on {keys} keys");
        if self.unread > 0 || keys == 0 {
            return (CheckResult::Unknown, format!("{} keys could not be read back", self.unread));
        }
        let enough = self.acknowledged >= WRITES_MIN;
        (if enough { CheckResult::Pass } else { CheckResult::Unknown }, words)
    }
}

fn acknowledged(operation: &Operation) -> bool {
    match &operation.outcome {
        Outcome::Ok(output) => matches!(output, Output::Done | Output::Swapped),
        Outcome::Fail | Outcome::Unknown => false,
    }
}

fn writes_value(operation: &Operation, wanted: &str) -> bool {
    let refused = matches!(operation.outcome, Outcome::Fail | Outcome::Ok(Output::DiffersFrom(_)));
    match &operation.input {
        Input::Put { value } => value == wanted,
        Input::Cas { value, .. } => !refused && value.as_deref() == Some(wanted),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use lin_check::{History, Process};

    use super::*;

    /// Two successive writes, a write with an unknown result between them, and a final read of this
    /// value.
    fn shown(last: Option<&str>) -> ReadBack {
        let mut history = History::new();
        let mut write = |value: &str, at: u64, output: Option<Output>| {
            let op = history.invoke(Process(1), "x", Input::put(value), at);
            match output {
                Some(output) => history.ok(op, output, at + 1),
                None => history.unknown(op),
            }
        };
        write("a", 10, Some(Output::Done));
        write("c", 15, None);
        write("b", 20, Some(Output::Done));
        let read = history.invoke(Process(2), "x", Input::Get, 30);
        history.ok(read, Output::Value(last.map(str::to_owned)), 31);
        ReadBack::of(history.operations())
    }

    #[test]
    fn read_back_finds_lost_writes() {
        let clean = |last| shown(last).lost.is_empty();
        assert!(clean(Some("b")), "the last one");
        assert!(clean(Some("c")), "in doubt: it may have come last");
        let expected = ["client 1: the write put \"b\" of x is lost, its value is a"];
        assert_eq!(shown(Some("a")).lost, expected);
        assert_eq!(shown(None).lost.len(), 2, "both");
        assert_eq!(shown(Some("z")).lost, ["x has the value z, which no client wrote"]);
        assert_eq!((shown(Some("b")).keys, shown(Some("b")).acknowledged), (1, 2));
    }

    #[test]
    fn read_back_without_a_final_read_is_unknown() {
        let mut history = History::new();
        let op = history.invoke(Process(1), "x", Input::put("a"), 1);
        history.ok(op, Output::Done, 2);
        let read = history.invoke(Process(2), "x", Input::Get, 3);
        history.fail(read);
        let found = ReadBack::of(history.operations());
        assert_eq!((found.unread, found.verdict().0), (1, CheckResult::Unknown));
    }
}
