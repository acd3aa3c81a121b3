//! Derives a response's precondition: the values that the key could have held for the operation to
//! return that response.

use crate::history::Operation;
use crate::model::{Input, Output};

/// The values that a key may have had when the operation took effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Precondition<'h> {
    Anything,
    Exactly(Option<&'h str>),
    AnythingBut(Option<&'h str>),
}

impl Precondition<'_> {
    pub(crate) fn allows(self, current: Option<&str>) -> bool {
        match self {
            Precondition::Anything => true,
            Precondition::Exactly(value) => value == current,
            Precondition::AnythingBut(value) => value != current,
        }
    }
}

impl Operation {
    pub(crate) fn precondition(&self) -> Precondition<'_> {
        self.response()
            .map_or(Precondition::Anything, |(output, _)| precondition(&self.input, output))
    }
}

/// The precondition of this response.
pub(crate) fn precondition<'h>(input: &'h Input, output: &'h Output) -> Precondition<'h> {
    match (output, input) {
        (Output::Put { replaced: true } | Output::Deleted { existed: true }, _) => {
            Precondition::AnythingBut(None)
        }
        (Output::Put { replaced: false } | Output::Deleted { existed: false }, _) => {
            Precondition::Exactly(None)
        }
        (Output::Swapped, Input::Cas { expected, .. }) => {
            Precondition::Exactly(expected.as_deref())
        }
        (Output::Differs, Input::Cas { expected, .. }) => {
            Precondition::AnythingBut(expected.as_deref())
        }
        (Output::DiffersFrom(value) | Output::Value(value), _) => {
            Precondition::Exactly(value.as_deref())
        }
        // A range has a precondition for each of its keys: see `KeyNumbers::preconditions`.
        (Output::Done | Output::Swapped | Output::Differs | Output::Pairs { .. }, _) => {
            Precondition::Anything
        }
    }
}
