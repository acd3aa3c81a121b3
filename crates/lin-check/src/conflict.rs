//! Reduces a history that is not linearizable to the few operations that contradict each other.
//!
//! Simply removing operations would explain nothing, because any read is impossible without its
//! write. So this module only weakens an operation: it forgets the answer, and with it the time by
//! which the operation took effect. Every order that explains the whole history also explains the
//! weakened history. So if no order explains the weakened history, none explains the whole. (A read
//! without its answer says nothing, so the module does remove it.)

use crate::model::Model;
use crate::search::{Budget, Call, Found, search};

/// On keys with more calls than this, the search first uses less precise answers, if they already
/// contradict each other.
const MANY: usize = 100;

/// Returns the calls whose answers no order explains, even if every other call could take effect at
/// any time after it was called, or never. The set is as small as the budget allows: with enough
/// budget, an order would exist for every smaller subset.
///
/// `blocked` is the result of the search of `calls`.
pub(crate) fn conflict<M: Model>(
    calls: &[Call<M::Input, M::Output>],
    blocked: usize,
    mut budget: Budget,
) -> Vec<usize> {
    // With many calls, less precise answers make the search fast, because only few of the
    // unanswered calls matter then.
    let short = if calls.len() > MANY { blocked_in_short::<M>(calls, budget) } else { None };
    let vague = if short.is_some() { vaguer::<M>(calls) } else { Vec::new() };
    let (calls, blocked) = match short {
        Some(blocked) => (&vague[..], blocked),
        None => (calls, blocked),
    };
    // Calls after the return that blocked the search could not stand before it, so they do not
    // belong to the explanation.
    let end_ns = calls[blocked].answer.as_ref().map(|answer| answer.returned_ns);
    let mut held: Vec<usize> = (0..calls.len())
        .filter(|position| calls[*position].answer.is_some())
        .filter(|position| Some(calls[*position].called_ns) <= end_ns)
        .collect();

    // If an answer is needed for the contradiction now, it is also needed later, when fewer answers
    // are left. So one pass with shrinking chunks, down to single calls, is enough.
    let mut chunk = held.len().div_ceil(2);
    while chunk > 0 {
        let mut start = 0;
        while start < held.len() && !budget.is_spent() {
            let mut fewer = held.clone();
            fewer.drain(start..held.len().min(start + chunk));
            let weakened = weaken::<M>(calls, &fewer);
            match search::<M>(&weakened, &mut budget) {
                Found::Nothing { .. } => held = fewer,
                Found::Linearization(_) | Found::GaveUp => start += chunk,
            }
        }
        chunk = if chunk == 1 { 0 } else { chunk.div_ceil(2) };
    }
    held
}

/// Searches a weaker problem after the full search took too long: with less precise answers, and
/// without the unanswered calls that no longer matter. Returns the call that blocked this search,
/// or `None` if an order exists or if this search takes too long, too.
pub(crate) fn blocked_in_short<M: Model>(
    calls: &[Call<M::Input, M::Output>],
    mut budget: Budget,
) -> Option<usize> {
    let answered: Vec<usize> =
        (0..calls.len()).filter(|&position| calls[position].answer.is_some()).collect();
    let short = weaken::<M>(&vaguer::<M>(calls), &answered);
    let Found::Nothing { blocked } = search::<M>(&short, &mut budget) else { return None };
    // Converts the position to the original calls. All answered calls are still there, in the same
    // order.
    let rank = short[..blocked].iter().filter(|call| call.answer.is_some()).count();
    answered.get(rank).copied()
}

/// Makes all answers less precise.
fn vaguer<M: Model>(calls: &[Call<M::Input, M::Output>]) -> Vec<Call<M::Input, M::Output>> {
    let mut vague = calls.to_vec();
    for answer in vague.iter_mut().filter_map(|call| call.answer.as_mut()) {
        if let Some(output) = M::vaguer(&answer.output) {
            answer.output = output;
        }
    }
    vague
}

/// Keeps the answers of the `held` calls only. Of the other calls it keeps those that may help to
/// explain these answers, because every additional call makes the search longer.
fn weaken<M: Model>(
    calls: &[Call<M::Input, M::Output>],
    held: &[usize],
) -> Vec<Call<M::Input, M::Output>> {
    let mut is_held = vec![false; calls.len()];
    for &position in held {
        is_held[position] = true;
    }
    let answers: Vec<_> = held
        .iter()
        .filter_map(|&position| {
            let call = &calls[position];
            call.answer.as_ref().map(|answer| (call.input.clone(), answer.output.clone()))
        })
        .collect();
    let others = || calls.iter().zip(&is_held).filter(|(_, held)| !**held).map(|(call, _)| call);
    let inputs: Vec<_> = others().map(|call| call.input.clone()).collect();
    let mut helpful = M::helpful(&answers, &inputs).into_iter();
    let mut weakened = Vec::with_capacity(held.len());
    for (call, is_held) in calls.iter().zip(is_held) {
        if is_held {
            weakened.push(call.clone());
        } else if helpful.next().unwrap_or(true) {
            weakened.push(Call { answer: None, ..call.clone() });
        }
    }
    weakened
}
