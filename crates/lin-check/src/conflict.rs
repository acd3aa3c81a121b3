//! Shrinks a non-linearizable history to a minimal counterexample (delta debugging).
//!
//! Simply removing operations would explain nothing, because any read is impossible without its
//! write. Instead, an operation is only weakened: its response is dropped, and with it the time by
//! which it took effect. Every order that explains the original history also explains the weakened
//! one. Hence, if no order explains the weakened history, none explains the original. (A read
//! without a response carries no information, so it is removed.)

use crate::model::{Model, Output, Register};
use crate::reduction::{KeyCall, search_key};
use crate::search::{Budget, Call, Found};

/// On keys with more calls than this, the search first uses less precise responses, if they already
/// contradict each other.
const PRECISE_CALLS_MAX: usize = 100;

/// Returns the calls whose responses no order explains, even if every other call could take effect
/// at any time after it was called, or never. The set is as small as the budget allows: with enough
/// budget, an order would exist for every smaller subset.
///
/// `blocked` is the result of searching `calls`.
pub(crate) fn conflict(calls: &[KeyCall<'_>], blocked: usize, mut budget: Budget) -> Vec<usize> {
    // With many calls, less precise responses make the search fast, because only a few of the
    // pending calls matter then.
    let relaxed_blocked =
        if calls.len() > PRECISE_CALLS_MAX { search_weakened(calls, budget) } else { None };
    let relaxed = if relaxed_blocked.is_some() { relax_responses(calls) } else { Vec::new() };
    let (calls, blocked) = match relaxed_blocked {
        Some(blocked) => (&relaxed[..], blocked),
        None => (calls, blocked),
    };
    // Calls after the return that blocked the search could not precede it, so they do not belong to
    // the explanation.
    let end_ns = calls[blocked].answer.as_ref().map(|answer| answer.returned_ns);
    let mut kept: Vec<usize> = (0..calls.len())
        .filter(|position| calls[*position].answer.is_some())
        .filter(|position| Some(calls[*position].called_ns) <= end_ns)
        .collect();

    // A response that the contradiction needs now is still needed once fewer are left. One pass
    // with shrinking chunks, down to single calls, is therefore enough.
    let mut chunk = kept.len().div_ceil(2);
    while chunk > 0 {
        let mut start = 0;
        while start < kept.len() && !budget.is_exhausted() {
            let mut candidate = kept.clone();
            candidate.drain(start..kept.len().min(start + chunk));
            match search_key(&weaken(calls, &candidate), &mut budget) {
                Found::Nothing { .. } => kept = candidate,
                Found::Linearization(_) | Found::GaveUp => start += chunk,
            }
        }
        chunk = if chunk == 1 { 0 } else { chunk.div_ceil(2) };
    }
    kept
}

/// Searches a weaker problem, with less precise responses. Returns the call that blocked this
/// search, or `None` if an order exists or if the search takes too long.
pub(crate) fn search_weakened(calls: &[KeyCall<'_>], mut budget: Budget) -> Option<usize> {
    match search_key(&relax_responses(calls), &mut budget) {
        Found::Nothing { blocked } => Some(blocked),
        Found::Linearization(_) | Found::GaveUp => None,
    }
}

/// Makes responses less precise: drops "not swapped", and whether a put or a delete found a value.
/// Afterwards, no response merely excludes a value.
fn relax_responses<'h>(calls: &[KeyCall<'h>]) -> Vec<KeyCall<'h>> {
    let mut relaxed = calls.to_vec();
    for call in &mut relaxed {
        call.answer.take_if(|answer| *answer.output == Output::Differs);
        if let Some(answer) = &mut call.answer {
            answer.output = Register::vaguer(&answer.output).unwrap_or(answer.output);
        }
    }
    relaxed
}

/// Keeps the responses of the `kept` calls only.
fn weaken<'h>(calls: &[KeyCall<'h>], kept: &[usize]) -> Vec<KeyCall<'h>> {
    let mut weakened: Vec<_> = calls.iter().map(|call| Call { answer: None, ..*call }).collect();
    for &position in kept {
        weakened[position] = calls[position].clone();
    }
    weakened
}
