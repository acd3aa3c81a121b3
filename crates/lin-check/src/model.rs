//! The sequential specification: the result that each operation must have if the operations run in
//! sequence.
//!
//! [`Register`] specifies one key of a key-value store. Keys are independent, so a history is
//! linearizable if and only if each key's history is (Herlihy and Wing call this locality). Ranges
//! break this rule, because they read several keys atomically. Only a replay of the whole store can
//! check them.

use std::collections::HashSet;
use std::fmt;
use std::hash::Hash;
use std::marker::PhantomData;

use serde::{Deserialize, Serialize};

use crate::precondition::{Precondition, precondition};

/// A sequential specification: the states, and the transitions between them.
pub trait Model {
    /// Everything that later operations depend on.
    type State: Clone + Eq + Hash;
    /// A requested operation.
    type Input: Clone;
    /// A response.
    type Output: Clone;

    /// The state before the first operation.
    fn initial() -> Self::State;

    /// The state after `input` took effect in `state`, or `None` if `output` is impossible there.
    /// Without an output the client observed nothing, so every transition is possible.
    fn step(
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State>;

    /// Whether `input` never changes the state. If the response is unknown, too, the operation
    /// cannot influence other responses.
    fn is_read(input: &Self::Input) -> bool;

    /// Returns a less detailed response that is valid wherever `output` is, or `None` if there is
    /// no such response.
    fn vaguer(output: &Self::Output) -> Option<Self::Output> {
        let _ = output;
        None
    }

    /// Whether each pending input may help to explain these responses. The search may ignore the
    /// inputs marked `false`: this never changes whether an order exists. A model that cannot
    /// decide this marks all inputs `true`.
    fn helpful(responses: &[(Self::Input, Self::Output)], pending: &[Self::Input]) -> Vec<bool> {
        let _ = responses;
        vec![true; pending.len()]
    }
}

/// An operation that a client requested, on one key or on a range of keys.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Input {
    /// Read the value.
    Get,
    /// Set the value.
    Put {
        /// The new value.
        value: String,
    },
    /// Remove the value.
    Delete,
    /// Replace the value if the key has the expected value. `None` means no value, on both sides.
    Cas {
        /// The value that the key must have.
        expected: Option<String>,
        /// The new value.
        value: Option<String>,
    },
    /// Read key-value pairs in ascending order, starting at this key.
    Range {
        /// The exclusive end of the range. `None` means unbounded.
        end: Option<String>,
        /// Maximum number of pairs to return. `None` leaves this to the servers.
        limit: Option<u32>,
    },
}

impl Input {
    /// Creates a put of `value`.
    pub fn put(value: impl Into<String>) -> Input {
        Input::Put { value: value.into() }
    }

    /// Creates a compare-and-swap from `expected` to `value`.
    pub fn cas(expected: Option<&str>, value: Option<&str>) -> Input {
        Input::Cas { expected: expected.map(String::from), value: value.map(String::from) }
    }

    /// Whether the operation never changes anything.
    pub fn is_read(&self) -> bool {
        matches!(self, Input::Get | Input::Range { .. })
    }

    /// The key's value after this write changed it, or `None` if the operation is not a write.
    #[expect(clippy::option_option, reason = "no write, or a write that leaves no value")]
    pub(crate) fn written_value(&self) -> Option<Option<&str>> {
        match self {
            Input::Get | Input::Range { .. } => None,
            Input::Put { value } => Some(Some(value)),
            Input::Delete => Some(None),
            Input::Cas { value, .. } => Some(value.as_deref()),
        }
    }

    /// Whether `output` is a response to this operation type.
    pub fn is_answered_by(&self, output: &Output) -> bool {
        match output {
            Output::Done => matches!(self, Input::Put { .. } | Input::Delete),
            Output::Put { .. } => matches!(self, Input::Put { .. }),
            Output::Deleted { .. } => matches!(self, Input::Delete),
            Output::Swapped | Output::Differs | Output::DiffersFrom(_) => {
                matches!(self, Input::Cas { .. })
            }
            Output::Value(_) => matches!(self, Input::Get),
            Output::Pairs { .. } => matches!(self, Input::Range { .. }),
        }
    }
}

impl fmt::Display for Input {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Input::Get => write!(f, "get"),
            Input::Put { value } => write!(f, "put {value:?}"),
            Input::Delete => write!(f, "delete"),
            Input::Cas { expected, value } => {
                write!(
                    f,
                    "cas {} to {}",
                    DisplayValue(expected.as_deref()),
                    DisplayValue(value.as_deref())
                )
            }
            Input::Range { end, limit } => {
                match end {
                    Some(end) => write!(f, "range to {end:?}")?,
                    None => write!(f, "range to the end")?,
                }
                if let Some(limit) = limit {
                    write!(f, ", limit {limit}")?;
                }
                Ok(())
            }
        }
    }
}

/// The response that a client received. Responses with more detail allow a stricter check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Output {
    /// The put or delete took effect. The response does not say whether there was a value before.
    Done,
    /// The put took effect.
    Put {
        /// Whether there was a value before.
        replaced: bool,
    },
    /// The delete took effect.
    Deleted {
        /// Whether there was a value before.
        existed: bool,
    },
    /// The compare-and-swap found the expected value and replaced it.
    Swapped,
    /// The compare-and-swap found a different value and changed nothing.
    Differs,
    /// The compare-and-swap found this value instead and changed nothing.
    DiffersFrom(Option<String>),
    /// The get found this value.
    Value(Option<String>),
    /// The range found these pairs.
    Pairs {
        /// Key-value pairs, in ascending key order.
        found: Vec<(String, String)>,
        /// Whether the range ended here. Servers may return fewer pairs than requested, but at
        /// least one pair, and then set this to `false`.
        complete: bool,
    },
}

impl fmt::Display for Output {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Output::Done => write!(f, "done"),
            Output::Put { replaced: true } => write!(f, "done, replaced a value"),
            Output::Put { replaced: false } => write!(f, "done, no previous value"),
            Output::Deleted { existed: true } => write!(f, "done, removed a value"),
            Output::Deleted { existed: false } => write!(f, "done, key not found"),
            Output::Swapped => write!(f, "swapped"),
            Output::Differs => write!(f, "not swapped"),
            Output::DiffersFrom(value) => {
                write!(f, "not swapped, found {}", DisplayValue(value.as_deref()))
            }
            Output::Value(value) => write!(f, "{}", DisplayValue(value.as_deref())),
            Output::Pairs { found, complete } => {
                write!(f, "{} pairs{}", found.len(), if *complete { "" } else { " and more" })
            }
        }
    }
}

/// Shows a value in a message.
struct DisplayValue<'a>(Option<&'a str>);

impl fmt::Display for DisplayValue<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(value) => write!(f, "{value:?}"),
            None => write!(f, "nothing"),
        }
    }
}

/// The specification of one key, which starts without a value. States borrow their values from the
/// history, which makes them cheap to copy and compare.
#[derive(Debug)]
pub struct Register<'a>(PhantomData<&'a str>);

impl<'a> Model for Register<'a> {
    type State = Option<&'a str>;
    type Input = &'a Input;
    type Output = &'a Output;

    fn initial() -> Self::State {
        None
    }

    fn step(
        state: &Self::State,
        input: &Self::Input,
        output: Option<&Self::Output>,
    ) -> Option<Self::State> {
        let swaps = matches!(input, Input::Cas { expected, .. } if expected.as_deref() == *state);
        let explained = match output {
            Some(output) if !input.is_answered_by(output) => false,
            None | Some(Output::Done) => true,
            Some(Output::Put { replaced }) => *replaced == state.is_some(),
            Some(Output::Deleted { existed }) => *existed == state.is_some(),
            Some(Output::Swapped) => swaps,
            Some(Output::Differs) => !swaps,
            Some(Output::DiffersFrom(actual)) => !swaps && actual.as_deref() == *state,
            Some(Output::Value(value)) => value.as_deref() == *state,
            Some(Output::Pairs { .. }) => false, // A register models only one key.
        };
        if !explained {
            return None;
        }
        Some(match input {
            Input::Put { value } => Some(value),
            Input::Delete => None,
            Input::Cas { value, .. } if swaps => value.as_deref(),
            Input::Get | Input::Range { .. } | Input::Cas { .. } => *state,
        })
    }

    fn is_read(input: &Self::Input) -> bool {
        Input::is_read(input)
    }

    fn vaguer(output: &Self::Output) -> Option<Self::Output> {
        matches!(output, Output::Put { .. } | Output::Deleted { .. }).then_some(&Output::Done)
    }

    /// A pending write is helpful if a client observed its value, or if a helpful compare-and-swap
    /// expects that value. Any other write can be removed from a linearization, because nothing
    /// depends on its value before it is overwritten.
    fn helpful(responses: &[(Self::Input, Self::Output)], pending: &[Self::Input]) -> Vec<bool> {
        let mut seen = HashSet::new();
        for (input, output) in responses {
            match precondition(input, output) {
                Precondition::Anything => (),
                Precondition::Exactly(value) => {
                    seen.insert(value);
                }
                Precondition::AnythingBut(_) => return vec![true; pending.len()],
            }
        }
        loop {
            let before = seen.len();
            for input in pending {
                if let Input::Cas { expected, value } = input
                    && seen.contains(&value.as_deref())
                {
                    seen.insert(expected.as_deref());
                }
            }
            if seen.len() == before {
                break;
            }
        }
        let helps =
            |input: &&Input| input.written_value().is_some_and(|written| seen.contains(&written));
        pending.iter().map(helps).collect()
    }
}
