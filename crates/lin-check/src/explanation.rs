//! Describes a violation in plain English, for first-time readers of the report.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use crate::check::Violation;
use crate::history::{OpId, Operation, Outcome, exact_seconds};
use crate::model::{Input, Output};
use crate::precondition::Precondition;

/// If more writes than this could have produced the value, a list of them explains nothing.
const ORIGINS_MAX: usize = 3;

const NO_ORDER: &str = "no order of these operations explains all their responses";

impl Violation {
    /// Describes the contradicting operations, and why they contradict each other, in one sentence.
    /// Readers do not need to know the term "linearizable".
    pub fn in_words(&self) -> String {
        let (operations, conclusion) = self.in_parts();
        format!("{}: {conclusion}", operations.join("; "))
    }

    /// The description of each operation, and why they contradict each other.
    pub fn in_parts(&self) -> (Vec<String>, String) {
        let times = TimeFormat::for_operations(self.operations());
        let operations = self.origins().chain(&self.conflict);
        let texts = operations.map(|(_, operation)| times.describe(operation));
        (texts.collect(), self.conclusion(&times))
    }

    /// The writes whose values the reads returned. The description needs them only if reads
    /// contradict each other and the conflict has no write.
    fn origins(&self) -> impl Iterator<Item = &(OpId, Operation)> {
        let only_reads =
            self.conflict.iter().all(|(_, operation)| operation.value_after().is_none());
        let has_few_sources = self.conflict.len() > 1 && self.sources.len() <= ORIGINS_MAX;
        if only_reads && has_few_sources { self.sources.iter() } else { [].iter() }
    }

    fn operations(&self) -> impl Iterator<Item = &Operation> {
        let all = self.conflict.iter().chain(&self.sources).chain(&self.failed);
        all.map(|(_, operation)| operation)
    }

    /// Why these responses are mutually inconsistent.
    fn conclusion(&self, times: &TimeFormat) -> String {
        let conflict = || self.conflict.iter().map(|(_, operation)| operation);
        let last = conflict()
            .filter(|operation| operation.precondition() != Precondition::Anything)
            .max_by_key(|operation| operation.called_ns);
        let Some(last) = last else { return String::from(NO_ORDER) };
        let name = operation_name(last);
        let precondition = last.precondition();
        if self.conflict.len() == 1
            && matches!(precondition, Precondition::Exactly(Some(_)))
            && let Some(reason) = self.explain_origin(last, times)
        {
            return reason;
        }

        let is_earlier = |operation: &&Operation| {
            operation.returned_ns < Some(last.called_ns) && !std::ptr::eq(*operation, last)
        };
        let missed = conflict()
            .filter(is_earlier)
            .filter(|operation| {
                operation.value_after().is_some_and(|written| !precondition.allows(written))
            })
            .max_by_key(|operation| operation.returned_ns);
        if let Some(missed) = missed {
            let description = match missed.value_after().flatten() {
                Some(written) => {
                    format!("{} of {}", operation_name(missed), quote_if_needed(written))
                }
                None => String::from(operation_name(missed)),
            };
            return format!(
                "the {name} started after the {description} was acknowledged, but did not \
                 observe it"
            );
        }

        let saw_newer = |operation: &Operation| match operation.precondition() {
            Precondition::Exactly(seen) => !precondition.allows(seen),
            Precondition::Anything | Precondition::AnythingBut(_) => false,
        };
        if conflict().filter(is_earlier).any(saw_newer) {
            return format!(
                "the last {name} started after another operation had observed a newer value, but \
                 observed an older one"
            );
        }

        let is_same_swap = |operation: &&Operation| {
            operation.outcome == Outcome::Ok(Output::Swapped)
                && operation.precondition() == precondition
        };
        if is_same_swap(&last) && conflict().filter(is_same_swap).count() > 1 {
            return String::from(
                "several swaps replaced the same value, but only one of them could have found it",
            );
        }
        String::from(NO_ORDER)
    }

    /// The reason why the value itself was impossible, whatever the other operations did.
    fn explain_origin(&self, reader: &Operation, times: &TimeFormat) -> Option<String> {
        let name = operation_name(reader);
        if let Some((_, failed)) = self.failed.first()
            && self.sources.is_empty()
        {
            let text = times.describe(failed);
            return Some(format!(
                "the only write of this value failed without taking effect ({text})"
            ));
        }
        let Some((_, first_source)) = self.sources.first() else {
            return Some(String::from("no client wrote this value"));
        };
        let is_later = |operation: &Operation| Some(operation.called_ns) > reader.returned_ns;
        self.sources.iter().all(|(_, operation)| is_later(operation)).then(|| {
            let text = times.describe(first_source);
            format!("the {name} returned before any client wrote this value ({text})")
        })
    }
}

fn operation_name(operation: &Operation) -> &'static str {
    match operation.input {
        Input::Get | Input::Range { .. } => "read",
        Input::Put { .. } => "write",
        Input::Delete => "delete",
        Input::Cas { .. } => "swap",
    }
}

/// Quotes the text only if it needs quotes.
pub(crate) fn quote_if_needed(text: &str) -> String {
    let simple = |char: char| char.is_ascii_alphanumeric() || "_-.:/".contains(char);
    if !text.is_empty() && text.chars().all(simple) { text.into() } else { format!("{text:?}") }
}

fn value(value: Option<&str>) -> String {
    value.map_or_else(|| String::from("no value"), quote_if_needed)
}

/// The part of the response that describes the state before the operation.
fn describe_prior_state(outcome: &Outcome) -> String {
    let Outcome::Ok(output) = outcome else { return String::new() };
    match output {
        Output::Put { replaced: true } => String::from(" and replaced a value"),
        Output::Deleted { existed: true } => String::from(" and found a value"),
        Output::Put { replaced: false } | Output::Deleted { existed: false } => {
            String::from(" and found no value")
        }
        Output::Differs => String::from(" and found a different value"),
        Output::DiffersFrom(found) => format!(" and found {}", value(found.as_deref())),
        Output::Done | Output::Swapped | Output::Value(_) | Output::Pairs { .. } => String::new(),
    }
}

/// Formats instants with as many digits as are needed to distinguish them.
struct TimeFormat {
    digits: usize,
}

impl TimeFormat {
    fn for_operations<'a>(operations: impl Iterator<Item = &'a Operation>) -> TimeFormat {
        let instants: BTreeSet<u64> = operations
            .flat_map(|operation| [Some(operation.called_ns), operation.returned_ns])
            .flatten()
            .collect();
        let differ = |unit: u64| {
            let rounded: BTreeSet<u64> = instants.iter().map(|instant| instant / unit).collect();
            rounded.len() == instants.len()
        };
        let digits = if differ(1_000_000) {
            3
        } else if differ(1_000) {
            6
        } else {
            9
        };
        TimeFormat { digits }
    }

    fn format_time(&self, nanos: u64) -> String {
        let exact = exact_seconds(nanos);
        exact[..exact.len() - (9 - self.digits)].to_owned()
    }

    /// Describes an operation with its response, its time, and the node that responded.
    fn describe(&self, operation: &Operation) -> String {
        let key = quote_if_needed(&operation.key);
        let mut text = format!("client {} ", operation.process.0);
        let summary = match (&operation.input, &operation.outcome) {
            (Input::Get, Outcome::Ok(Output::Value(Some(seen)))) => {
                format!("read {key}={}", quote_if_needed(seen))
            }
            (Input::Get, Outcome::Ok(_)) => format!("read {key} and found no value"),
            (Input::Get, _) => format!("read {key}"),
            (Input::Range { .. }, _) => format!("read the keys from {key}"),
            (Input::Put { value }, _) => format!("wrote {key}={}", quote_if_needed(value)),
            (Input::Delete, _) => format!("deleted {key}"),
            (Input::Cas { expected, value: new }, outcome) => {
                let action = match outcome {
                    Outcome::Ok(Output::Swapped) => "swapped",
                    _ => "tried to swap",
                };
                let from = value(expected.as_deref());
                let to = value(new.as_deref());
                format!("{action} {key} from {from} to {to}")
            }
        };
        text.push_str(&summary);
        text.push_str(&describe_prior_state(&operation.outcome));
        text + &self.describe_timing(operation)
    }

    fn describe_timing(&self, operation: &Operation) -> String {
        let called = self.format_time(operation.called_ns);
        let returned = self.format_time(operation.returned_ns.unwrap_or(operation.called_ns));
        let mut suffix = String::new();
        let details =
            [("node", operation.node), ("term", operation.term), ("index", operation.index)];
        for (name, number) in details {
            if let Some(number) = number {
                write!(suffix, ", {name} {number}").expect("writing to a String cannot fail");
            }
        }
        match operation.outcome {
            Outcome::Ok(_) if operation.input.is_read() => {
                format!(" from {called} to {returned} s{suffix}")
            }
            Outcome::Ok(_) => format!(" (acknowledged at {returned} s{suffix})"),
            Outcome::Fail => format!(" (called at {called} s, failed)"),
            Outcome::Unknown => format!(" (called at {called} s, no response)"),
        }
    }
}
