//! Compares the final lists of the nodes with the appends and with each other.

use std::collections::{BTreeSet, HashSet};

use super::{ListHistory, ListInput, ListOperation, ListOutcome, ListOutput, PROBE_PREFIX};
use crate::certificate::Certificate;
use crate::explanation::quote_if_needed;
use crate::history::{OpId, Seconds};

/// Maximum number of values in a message, and of characters per value.
const VALUES_SHOWN_MAX: usize = 5;
const VALUE_CHARS_MAX: usize = 40;

/// The values that break one rule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Anomaly {
    /// The values. Empty if the rule holds.
    pub values: BTreeSet<String>,
    /// The first case: its operations, separated by semicolons, and a conclusion after a colon.
    pub example: Option<String>,
}

impl Anomaly {
    fn add(&mut self, value: &str, example: impl FnOnce() -> String) {
        self.values.insert(value.to_owned());
        self.example.get_or_insert_with(example);
    }

    /// Lists the first values and counts the rest.
    pub fn named(&self) -> String {
        let first: Vec<_> =
            self.values.iter().take(VALUES_SHOWN_MAX).map(|value| format_value(value)).collect();
        match self.values.len() - first.len() {
            0 => first.join(", "),
            more => format!("{} and {more} more", first.join(", ")),
        }
    }
}

/// The result of checking a [`ListHistory`]. No anomaly depends on an append being reported as
/// failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListFindings {
    /// Acknowledged values that are missing from the newest list, although it contains a later
    /// value.
    pub lost: Anomaly,
    /// Values that are duplicated in a list.
    pub twice: Anomaly,
    /// Values that no client had appended when a node listed them.
    pub invented: Anomaly,
    /// Values that follow a value whose append started after they were acknowledged.
    pub misplaced: Anomaly,
    /// The values at which a node's list diverges from the longest list. Probe values, which are
    /// appended only to compare the nodes, are ignored.
    pub diverged: Anomaly,
    /// Like `diverged`, but including the probes.
    pub unequal: Anomaly,
    /// Appends that were reported as failed, but whose values are in a list.
    pub failed: BTreeSet<OpId>,
    /// Number of acknowledged values missing from the newest list, perhaps only because it lags.
    pub unconfirmed: usize,
    /// Number of acknowledged appends.
    pub acknowledged: usize,
    /// Number of appends with an unknown outcome whose values are in the newest list.
    pub took_effect: usize,
    /// The number of values in each list that was read, without the probes.
    pub lengths: Vec<usize>,
    /// The list requests that received no response.
    pub unread: Vec<OpId>,
    /// The appends in the order of the lists, with each list after its last value. `None` if there
    /// is an anomaly, or a failed or unconfirmed value, or no list.
    pub certificate: Option<Certificate>,
}

impl ListFindings {
    /// An example of why no order of the appends explains the lists.
    pub fn violation(&self) -> Option<&str> {
        let all = [&self.lost, &self.twice, &self.misplaced, &self.diverged, &self.invented];
        all.into_iter().find_map(|anomaly| anomaly.example.as_deref())
    }
}

/// The final list returned by one node.
struct NodeList<'h> {
    op: OpId,
    operation: &'h ListOperation,
    values: Vec<&'h str>,
}

impl ListHistory {
    /// Checks the history, in about linear time.
    pub fn check(&self) -> ListFindings {
        let mut findings = ListFindings::default();
        let mut lists = Vec::new();
        for (position, operation) in self.operations.iter().enumerate() {
            let op = OpId(position);
            match (&operation.input, &operation.outcome) {
                (_, ListOutcome::Ok(ListOutput::Values(values))) => {
                    let values = values.iter().map(String::as_str).collect();
                    lists.push(NodeList { op, operation, values });
                }
                (_, ListOutcome::Ok(ListOutput::Done)) => findings.acknowledged += 1,
                (ListInput::List, _) => findings.unread.push(op),
                (ListInput::Append { .. }, _) => (),
            }
        }

        findings.unequal = divergence(&lists);
        for list in &mut lists {
            list.values.retain(|value| !value.starts_with(PROBE_PREFIX));
            findings.lengths.push(list.values.len());
            self.check_order(list, &mut findings);
        }
        findings.diverged = divergence(&lists);

        let age = |list: &&NodeList<'_>| {
            (self.latest(list).map(|append| append.called_ns), list.values.len())
        };
        let Some(newest) = lists.iter().max_by_key(age) else {
            return ListFindings { unconfirmed: findings.acknowledged, ..findings };
        };
        self.check_complete(newest, &mut findings);
        let is_explained = findings.failed.is_empty() && findings.unconfirmed == 0;
        if is_explained && findings.violation().is_none() && findings.unequal.values.is_empty() {
            findings.certificate = Some(self.certificate(newest, &lists));
        }
        findings
    }

    fn append_of(&self, value: &str) -> Option<&ListOperation> {
        self.appends.get(value).map(|op| &self.operations[op.0])
    }

    /// The most recently started append whose value is in the list.
    fn latest(&self, list: &NodeList<'_>) -> Option<&ListOperation> {
        list.values
            .iter()
            .filter_map(|value| self.append_of(value))
            .max_by_key(|append| append.called_ns)
    }

    /// Checks that each value of a list was appended, occurs once, and has a possible position.
    fn check_order(&self, list: &NodeList<'_>, findings: &mut ListFindings) {
        let listed = || describe(list.operation);
        let mut seen = HashSet::new();
        let mut latest: Option<&ListOperation> = None;
        for &value in &list.values {
            let name = || format_value(value);
            if !seen.insert(value) {
                findings
                    .twice
                    .add(value, || format!("{}: the list contains {} twice", listed(), name()));
                continue;
            }
            let append = self.append_of(value);
            let Some(append) =
                append.filter(|append| append.called_ns <= list.operation.returned_ns)
            else {
                findings.invented.add(value, || {
                    format!(
                        "{}: the list contains {}, which no client had appended",
                        listed(),
                        name()
                    )
                });
                continue;
            };
            if append.outcome == ListOutcome::Fail {
                findings.failed.insert(self.appends[value]);
            }
            if let Some(later) = latest.filter(|later| precedes(append, later)) {
                findings.misplaced.add(value, || {
                    let operations = [append, later, list.operation].map(describe).join("; ");
                    format!("{operations}: the list contains {} after the later value", name())
                });
            }
            if latest.is_none_or(|latest| latest.called_ns < append.called_ns) {
                latest = Some(append);
            }
        }
    }

    /// Checks that the newest list has all acknowledged values. A missing value is lost only if the
    /// list has a later value. Otherwise the node may still apply it.
    fn check_complete(&self, newest: &NodeList<'_>, findings: &mut ListFindings) {
        let listed: HashSet<&str> = newest.values.iter().copied().collect();
        let latest = self.latest(newest);
        for append in &self.operations {
            let ListInput::Append { value } = &append.input else { continue };
            if listed.contains(value.as_str()) {
                findings.took_effect += usize::from(append.outcome == ListOutcome::Unknown);
            } else if let Some(later) = latest.filter(|later| precedes(append, later)) {
                findings.lost.add(value, || {
                    let operations = [append, later, newest.operation].map(describe).join("; ");
                    format!(
                        "{operations}: the list contains the later value, but not {}",
                        format_value(value)
                    )
                });
            } else if matches!(append.outcome, ListOutcome::Ok(_)) {
                findings.unconfirmed += 1;
            }
        }
    }

    fn certificate(&self, longest: &NodeList<'_>, lists: &[NodeList<'_>]) -> Certificate {
        // Sort by the length of the list. At the same length, the append comes before the reads.
        let appends =
            (1..).zip(&longest.values).map(|(length, value)| (length, false, self.appends[*value]));
        let lists = lists.iter().map(|list| (list.values.len(), true, list.op));
        let mut sort_keys: Vec<_> = appends.chain(lists).collect();
        sort_keys.sort_unstable();
        Certificate { order: sort_keys.into_iter().map(|(.., op)| op).collect() }
    }
}

/// Whether the first append was acknowledged before the second started.
fn precedes(first: &ListOperation, second: &ListOperation) -> bool {
    matches!(first.outcome, ListOutcome::Ok(_)) && first.returned_ns < second.called_ns
}

/// Finds the lists that are not a prefix of the longest list.
fn divergence(lists: &[NodeList<'_>]) -> Anomaly {
    let mut anomaly = Anomaly::default();
    let Some(longest) = lists.iter().max_by_key(|list| list.values.len()) else { return anomaly };
    for list in lists {
        let mut pairs = (1_usize..).zip(list.values.iter().zip(&longest.values));
        if let Some((position, (one, other))) = pairs.find(|(_, (one, other))| one != other) {
            anomaly.add(one, || {
                let operations = [list.operation, longest.operation].map(describe).join("; ");
                let one = format_value(one);
                let other = format_value(other);
                format!(
                    "{operations}: value {position} is {one} in the first list and {other} in the \
                     second"
                )
            });
        }
    }
    anomaly
}

fn describe(operation: &ListOperation) -> String {
    let called = Seconds(operation.called_ns);
    let returned = Seconds(operation.returned_ns);
    let node = operation.node.map_or_default(|node| format!(", node {node}"));
    let action = match (&operation.input, &operation.outcome) {
        (ListInput::Append { value }, ListOutcome::Ok(_)) => {
            format!(
                "appended {} (called at {called}, acknowledged at {returned}",
                format_value(value)
            )
        }
        (ListInput::Append { value }, _) => {
            format!("appended {} (called at {called}", format_value(value))
        }
        (ListInput::List, _) => format!("read the list (at {returned}"),
    };
    format!("client {} {action}{node})", operation.process.0)
}

fn format_value(value: &str) -> String {
    match value.char_indices().nth(VALUE_CHARS_MAX) {
        Some((end, _)) => format!("{}…", quote_if_needed(&value[..end])),
        None => quote_if_needed(value),
    }
}
