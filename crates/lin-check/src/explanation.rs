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

    /// Internal. The description of each operation, and why they contradict each other.
    #[doc(hidden)]
    pub fn in_parts(&self) -> (Vec<String>, String) {
        let clock = Clock::fitting(self.operations());
        let operations = self.origins().chain(&self.conflict);
        let texts = operations.map(|(_, operation)| clock.describe(operation));
        (texts.collect(), self.conclusion(&clock))
    }

    /// The writes whose values the reads returned. The description needs them only if reads
    /// contradict each other and the conflict has no write.
    fn origins(&self) -> impl Iterator<Item = &(OpId, Operation)> {
        let only_reads = self.conflict.iter().all(|(_, operation)| operation.left().is_none());
        let clear = self.conflict.len() > 1 && self.sources.len() <= ORIGINS_MAX;
        if only_reads && clear { self.sources.iter() } else { [].iter() }
    }

    fn operations(&self) -> impl Iterator<Item = &Operation> {
        let all = self.conflict.iter().chain(&self.sources).chain(&self.failed);
        all.map(|(_, operation)| operation)
    }

    /// Why these responses are mutually inconsistent.
    fn conclusion(&self, clock: &Clock) -> String {
        let conflict = || self.conflict.iter().map(|(_, operation)| operation);
        let last = conflict()
            .filter(|operation| operation.precondition() != Precondition::Anything)
            .max_by_key(|operation| operation.called_ns);
        let Some(last) = last else { return String::from(NO_ORDER) };
        let name = noun(last);
        let precondition = last.precondition();
        if self.conflict.len() == 1
            && matches!(precondition, Precondition::Exactly(Some(_)))
            && let Some(why) = self.origin(last, clock)
        {
            return why;
        }

        let before = |operation: &&Operation| {
            operation.returned_ns < Some(last.called_ns) && !std::ptr::eq(*operation, last)
        };
        let missed = conflict()
            .filter(before)
            .filter(|operation| operation.left().is_some_and(|left| !precondition.allows(left)))
            .max_by_key(|operation| operation.returned_ns);
        if let Some(missed) = missed {
            let what = match missed.left().flatten() {
                Some(left) => format!("{} of {}", noun(missed), plain(left)),
                None => String::from(noun(missed)),
            };
            return format!(
                "the {name} started after the {what} was acknowledged, but did not observe it"
            );
        }

        let saw_newer = |operation: &Operation| match operation.precondition() {
            Precondition::Exactly(seen) => !precondition.allows(seen),
            Precondition::Anything | Precondition::AnythingBut(_) => false,
        };
        if conflict().filter(before).any(saw_newer) {
            return format!(
                "the last {name} started after another operation had observed a newer value, but \
                 observed an older one"
            );
        }

        let swaps_alike = |operation: &&Operation| {
            operation.outcome == Outcome::Ok(Output::Swapped)
                && operation.precondition() == precondition
        };
        if swaps_alike(&last) && conflict().filter(swaps_alike).count() > 1 {
            return String::from(
                "several swaps replaced the same value, but only one of them could have found it",
            );
        }
        String::from(NO_ORDER)
    }

    /// The reason why the value itself was impossible, whatever the other operations did.
    fn origin(&self, reader: &Operation, clock: &Clock) -> Option<String> {
        let name = noun(reader);
        if let Some((_, failed)) = self.failed.first()
            && self.sources.is_empty()
        {
            let text = clock.describe(failed);
            return Some(format!(
                "the only write of this value failed without taking effect ({text})"
            ));
        }
        let Some((_, first_source)) = self.sources.first() else {
            return Some(String::from("no client wrote this value"));
        };
        let later = |operation: &Operation| Some(operation.called_ns) > reader.returned_ns;
        self.sources.iter().all(|(_, operation)| later(operation)).then(|| {
            let text = clock.describe(first_source);
            format!("the {name} returned before any client wrote this value ({text})")
        })
    }
}

fn noun(operation: &Operation) -> &'static str {
    match operation.input {
        Input::Get | Input::Range { .. } => "read",
        Input::Put { .. } => "write",
        Input::Delete => "delete",
        Input::Cas { .. } => "swap",
    }
}

/// Quotes the text only if it needs quotes.
pub(crate) fn plain(text: &str) -> String {
    let simple = |char: char| char.is_ascii_alphanumeric() || "_-.:/".contains(char);
    if !text.is_empty() && text.chars().all(simple) { text.into() } else { format!("{text:?}") }
}

fn value(value: Option<&str>) -> String {
    value.map_or_else(|| String::from("no value"), plain)
}

/// The part of the response that describes the state before the operation.
fn remark(outcome: &Outcome) -> String {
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
struct Clock {
    digits: usize,
}

impl Clock {
    fn fitting<'a>(operations: impl Iterator<Item = &'a Operation>) -> Clock {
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
        Clock { digits }
    }

    fn at(&self, nanos: u64) -> String {
        let exact = exact_seconds(nanos);
        exact[..exact.len() - (9 - self.digits)].to_owned()
    }

    /// Describes an operation with its response, its time, and the node that responded.
    fn describe(&self, operation: &Operation) -> String {
        let key = plain(&operation.key);
        let mut text = format!("client {} ", operation.process.0);
        let done = match (&operation.input, &operation.outcome) {
            (Input::Get, Outcome::Ok(Output::Value(Some(seen)))) => {
                format!("read {key}={}", plain(seen))
            }
            (Input::Get, Outcome::Ok(_)) => format!("read {key} and found no value"),
            (Input::Get, _) => format!("read {key}"),
            (Input::Range { .. }, _) => format!("read the keys from {key}"),
            (Input::Put { value }, _) => format!("wrote {key}={}", plain(value)),
            (Input::Delete, _) => format!("deleted {key}"),
            (Input::Cas { expected, value: new }, outcome) => {
                let did = match outcome {
                    Outcome::Ok(Output::Swapped) => "swapped",
                    _ => "tried to swap",
                };
                let from = value(expected.as_deref());
                let to = value(new.as_deref());
                format!("{did} {key} from {from} to {to}")
            }
        };
        text.push_str(&done);
        text.push_str(&remark(&operation.outcome));
        text + &self.when(operation)
    }

    fn when(&self, operation: &Operation) -> String {
        let called = self.at(operation.called_ns);
        let returned = self.at(operation.returned_ns.unwrap_or(operation.called_ns));
        let mut by = String::new();
        let details =
            [("node", operation.node), ("term", operation.term), ("index", operation.index)];
        for (name, number) in details {
            if let Some(number) = number {
                write!(by, ", {name} {number}").expect("writing to a String cannot fail");
            }
        }
        match operation.outcome {
            Outcome::Ok(_) if operation.input.is_read() => {
                format!(" from {called} to {returned} s{by}")
            }
            Outcome::Ok(_) => format!(" (acknowledged at {returned} s{by})"),
            Outcome::Fail => format!(" (called at {called} s, failed)"),
            Outcome::Unknown => format!(" (called at {called} s, no response)"),
        }
    }
}
