//! Prunes the search space for one key, so that thousands of pending writes are cheap.
//!
//! A pending write stays open forever, so the search would try it at each dead end. Three rules
//! avoid that. None of them changes whether an order exists.
//!
//! 1. If a response shows a value that only one write has, this write took effect before that
//!    response. It becomes a completed call.
//! 2. A write whose value nobody saw matters only if it removes a value that a response excludes,
//!    as "not swapped" does. The other unseen writes are omitted.
//! 3. Writes whose values occur nowhere else are interchangeable if they have the same condition.
//!    The search needs only the earliest that is still unused.

use std::collections::{HashMap, HashSet};

use crate::model::{Input, Model, Output, Register};
use crate::precondition::{Precondition, precondition};
use crate::search::{Answer, Budget, Call, Found, search_with_pool};

/// An operation on one key, as the search sees it.
pub(crate) type KeyCall<'h> = Call<&'h Input, &'h Output>;

/// A key's value, or `None` if it is absent.
type Content<'h> = Option<&'h str>;

/// Returns the same verdict as [`crate::search()`] for a register.
pub(crate) fn search_key(calls: &[KeyCall<'_>], budget: &mut Budget) -> Found {
    if !calls.iter().any(is_pending_write) {
        return search_with_pool::<Register<'_>>(calls, calls.len(), budget);
    }
    let mut calls = calls.to_vec();
    let writers = writers(&calls);
    let witnesses = complete_observed_writes(&mut calls, &writers);
    let (mut kept, pool) = select_calls(&calls, &writers);
    let pool_start = kept.len();
    kept.extend(pool);
    let reduced: Vec<_> = kept.iter().map(|position| calls[*position].clone()).collect();
    match search_with_pool::<Register<'_>>(&reduced, pool_start, budget) {
        Found::Linearization(order) => {
            Found::Linearization(order.into_iter().map(|index| kept[index]).collect())
        }
        Found::Nothing { blocked } => Found::Nothing { blocked: witnesses[kept[blocked]] },
        Found::GaveUp => Found::GaveUp,
    }
}

fn is_pending_write(call: &KeyCall<'_>) -> bool {
    call.answer.is_none() && !call.input.is_read()
}

fn precondition_of<'h>(call: &KeyCall<'h>) -> Precondition<'h> {
    call.answer
        .as_ref()
        .map_or(Precondition::Anything, |response| precondition(call.input, response.output))
}

/// The calls that may write a given value.
#[derive(Default)]
struct Writers {
    count: usize,
    /// The position of the last of these calls.
    last: usize,
}

fn writers<'h>(calls: &[KeyCall<'h>]) -> HashMap<Content<'h>, Writers> {
    let mut writers: HashMap<_, Writers> = HashMap::new();
    for (position, call) in calls.iter().enumerate() {
        if let Some(written) = call.input.written_value() {
            let entry = writers.entry(written).or_default();
            entry.count += 1;
            entry.last = position;
        }
    }
    writers
}

/// Applies rule 1 from the module documentation. For each call, returns the position of its
/// witness: the call whose response proves that it took effect. By default, that is the call
/// itself.
fn complete_observed_writes<'h>(
    calls: &mut [KeyCall<'h>],
    writers: &HashMap<Content<'h>, Writers>,
) -> Vec<usize> {
    let mut witnesses: Vec<usize> = (0..calls.len()).collect();
    let returns = calls.iter().zip(0..).filter_map(|(call, position)| {
        call.answer.as_ref().map(|answer| (answer.returned_ns, position))
    });
    let mut returns: Vec<(u64, usize)> = returns.collect();
    returns.sort_unstable();
    for (returned_ns, witness) in returns {
        // A successful compare-and-swap also proves that its expected value was written.
        let mut reader = witness;
        while let Precondition::Exactly(seen @ Some(_)) = precondition_of(&calls[reader])
            && let Some(&Writers { count: 1, last: writer }) = writers.get(&seen)
            && calls[writer].answer.is_none()
            && calls[writer].called_ns <= returned_ns
        {
            let is_swap = matches!(calls[writer].input, Input::Cas { .. });
            let output = if is_swap { &Output::Swapped } else { &Output::Done };
            calls[writer].answer = Some(Answer { output, returned_ns });
            witnesses[writer] = witness;
            reader = writer;
        }
    }
    witnesses
}

/// Applies rules 2 and 3. Returns the calls that the search must treat one by one, and the
/// interchangeable puts.
fn select_calls<'h>(
    calls: &[KeyCall<'h>],
    writers: &HashMap<Content<'h>, Writers>,
) -> (Vec<usize>, Vec<usize>) {
    let mut kept = Vec::new();
    let mut responses = Vec::new();
    let mut excluded = HashSet::new();
    for (position, call) in calls.iter().enumerate() {
        let Some(answer) = &call.answer else { continue };
        kept.push(position);
        if let Precondition::AnythingBut(content) = precondition_of(call) {
            excluded.insert(content);
        } else {
            responses.push((call.input, answer.output));
        }
    }
    let mut pending: Vec<usize> =
        (0..calls.len()).filter(|position| is_pending_write(&calls[*position])).collect();
    pending.sort_by_key(|position| calls[*position].called_ns);
    let inputs: Vec<&Input> = pending.iter().map(|position| calls[*position].input).collect();
    let helpful = Register::helpful(&responses, &inputs);

    let mut pool = Vec::new();
    let mut swaps: HashMap<Content<'h>, usize> = HashMap::new();
    for ((position, input), is_helpful) in pending.into_iter().zip(inputs).zip(helpful) {
        // Values that no response requires or rules out are interchangeable: neither a response nor
        // a remaining compare-and-swap can tell them apart.
        let is_distinct = input.written_value().is_some_and(|written| excluded.contains(&written));
        match input {
            _ if is_helpful => kept.push(position),
            _ if excluded.is_empty() => (),
            Input::Cas { expected, .. } if !excluded.contains(&expected.as_deref()) => (),
            _ if is_distinct => kept.push(position),
            Input::Cas { expected, .. } => {
                // Each write of the expected value lets one swap succeed. So does the initial
                // state, if the swap expects no value.
                let expected = expected.as_deref();
                let writer_count = writers.get(&expected).map_or(0, |writers| writers.count);
                let earlier = swaps.entry(expected).or_default();
                if *earlier < writer_count + usize::from(expected.is_none()) {
                    *earlier += 1;
                    kept.push(position);
                }
            }
            _ => pool.push(position),
        }
    }
    kept.sort_unstable();
    (kept, pool)
}
