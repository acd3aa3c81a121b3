//! Shrinks a non-linearizable history to a minimal counterexample (delta debugging).
//!
//! Simply removing operations would yield bogus counterexamples, because any read is impossible
//! without the write that it observed. Instead, an operation is only *weakened*: its response and
//! return time are dropped, so that it becomes pending. Every linearization of the original history
//! is also valid for the weakened one. Hence, if the weakened history is not linearizable, neither
//! is the original. (A read without a response carries no information, so it is removed.)

use crate::model::{Model, Output, Register};
use crate::reduction::{KeyCall, search_key};
use crate::search::{Budget, Call, Found};

/// If a key has more calls than this, shrinking starts from the relaxed history (see
/// [`relax_responses`]), provided that it is still not linearizable.
const PRECISE_CALLS_MAX: usize = 100;

/// Returns a set of calls that cannot be linearized even if all other calls are treated as pending.
/// Given enough budget, the set is minimal: every proper subset can be linearized.
///
/// `blocked` is the position of the call at which the search of `calls` got stuck.
pub(crate) fn find_conflict(
    calls: &[KeyCall<'_>],
    blocked: usize,
    mut budget: Budget,
) -> Vec<usize> {
    // A long history is much faster to search once it is relaxed, because only a few of the pending
    // calls remain relevant.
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

/// Searches the relaxed history (see [`relax_responses`]). Returns the call at which the search got
/// stuck, or `None` if a linearization exists or the budget runs out.
pub(crate) fn search_weakened(calls: &[KeyCall<'_>], mut budget: Budget) -> Option<usize> {
    match search_key(&relax_responses(calls), &mut budget) {
        Found::Nothing { blocked } => Some(blocked),
        Found::Linearization(_) | Found::GaveUp => None,
    }
}

/// Relaxes a history by removing detail from its responses: that a compare-and-swap did not match,
/// and whether a put or a delete found a value. Each remaining response either implies one exact
/// prior value or allows any.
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
