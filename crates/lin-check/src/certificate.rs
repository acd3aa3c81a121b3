//! Proves that a history is linearizable by verifying a witness linearization (a *certificate*),
//! without a search.
//!
//! The servers know the order, because every response carries the log index at which the operation
//! took effect. Sorting by index gives the order that the servers claim. Two passes verify it:
//!
//! * a sequential replay must reproduce every response that a client received;
//! * the order must respect real time: if operation A returned before operation B was called, A
//!   must precede B.
//!
//! An order that passes proves the history linearizable by definition, because neither pass trusts
//! a server. If the order fails, the history may still be linearizable: the indexes may be wrong,
//! which is a separate bug. Verification takes O(n log n) across all keys.

use serde::{Deserialize, Serialize};

use crate::complete_exact::{Completion, STEPS_MAX, complete_exactly};
use crate::complete_greedy::complete_greedily;
use crate::history::{History, OpId, Operation, Outcome};
use crate::replay::{KeyNumbers, Store};

/// A candidate linearization of a history. Once verified, it is a proof.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// Every operation with a response, and the operations of unknown outcome that took effect.
    pub order: Vec<OpId>,
}

/// Why a certificate failed verification.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// The operation's response has no log index.
    #[error("the response to operation {} has no log index", .0.0)]
    NoIndex(OpId),
    /// Two state-changing operations have the same log index.
    #[error("operations {} and {} have the same log index {index}", .first.0, .second.0)]
    SharedIndex {
        /// The first operation.
        first: OpId,
        /// The second operation.
        second: OpId,
        /// The shared index.
        index: u64,
    },
    /// The order contains a nonexistent, failed or duplicate operation.
    #[error("operation {} must not be in the order: it is a duplicate, failed, or is not in the \
         history", .0.0)]
    Misplaced(OpId),
    /// A completed operation is missing from the order.
    #[error("operation {} completed, but is missing from the order", .0.0)]
    Missing(OpId),
    /// At its position in the order, the operation would have received a different response.
    #[error("operation {} would have had a different response at its position in the order", .0.0)]
    WrongAnswer(OpId),
    /// The order violates real-time order.
    #[error("operation {} comes before operation {} in the order, but was called after that operation had returned", .first.0, .second.0)]
    AgainstTime {
        /// The earlier operation in the order.
        first: OpId,
        /// The later operation in the order. It had returned before `first` was called.
        second: OpId,
    },
}

/// Sorts a history by its log indexes ([`History::place`]) and verifies that order.
///
/// Every completed operation needs an index. Operations of unknown outcome have one only if it was
/// read from the servers' log. Other unknown writes are placed directly before the first operation
/// that observed them, or omitted if none did. Verification does not trust these guesses. Takes O(n
/// log n), plus a few seconds if values repeat, because a write may then have several possible
/// positions.
pub fn certify(history: &History) -> Result<Certificate, Refusal> {
    certify_with_budget(history, STEPS_MAX).map_err(|unproven| unproven.refusal)
}

/// Why there is no certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Unproven {
    pub(crate) refusal: Refusal,
    /// Whether the log indexes are definitely wrong. If the budget ran out before the pending
    /// writes were placed, the indexes may be correct.
    pub(crate) is_certain: bool,
}

/// Like [`certify`], with a search budget for placing pending writes.
pub(crate) fn certify_with_budget(
    history: &History,
    steps_max: u64,
) -> Result<Certificate, Unproven> {
    let definite_failure = |refusal| Unproven { refusal, is_certain: true };
    let keys = KeyNumbers::new(history.operations());
    let known = sort_by_index(history).map_err(definite_failure)?;
    let certificate = Certificate { order: complete_greedily(history, &keys, &known) };
    let refusal = match certificate.verify_with(history, &keys) {
        Ok(()) => return Ok(certificate),
        Err(refusal @ Refusal::WrongAnswer(_)) => refusal,
        Err(refusal) => return Err(definite_failure(refusal)),
    };
    match complete_exactly(history, &keys, &known, steps_max) {
        Completion::Found(order) => {
            let exact = Certificate { order };
            if exact.verify_with(history, &keys).is_ok() {
                Ok(exact)
            } else {
                Err(definite_failure(refusal))
            }
        }
        Completion::Impossible => Err(definite_failure(refusal)),
        Completion::Undecided => Err(Unproven { refusal, is_certain: false }),
    }
}

/// An operation's position in the servers' order. Sorts lexicographically by field.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct SortKey {
    index: u64,
    changed_nothing: bool,
    called_ns: u64,
    op: OpId,
}

/// The operations with a log index, sorted by it.
fn sort_by_index(history: &History) -> Result<Vec<OpId>, Refusal> {
    let mut sort_keys = Vec::new();
    for (position, operation) in history.operations().iter().enumerate() {
        let op = OpId(position);
        let changed_nothing = operation.changed_nothing();
        let index = match (&operation.outcome, operation.index) {
            (Outcome::Ok(_), None) => return Err(Refusal::NoIndex(op)),
            (Outcome::Ok(_), Some(index)) => index,
            (Outcome::Unknown, Some(index)) if !changed_nothing => index,
            (Outcome::Unknown | Outcome::Fail, _) => continue,
        };
        sort_keys.push(SortKey { index, changed_nothing, called_ns: operation.called_ns, op });
    }
    // At the same index, reads follow the write, because they observed it. The same applies to
    // no-op writes: servers that count changes instead of log entries do not assign them a new
    // index. Reads with the same index are sorted by call time, which never violates real-time
    // order.
    sort_keys.sort_unstable();
    for pair in sort_keys.windows(2) {
        if let [first, second] = pair
            && first.index == second.index
            && !first.changed_nothing
            && !second.changed_nothing
        {
            return Err(Refusal::SharedIndex {
                first: first.op,
                second: second.op,
                index: first.index,
            });
        }
    }
    Ok(sort_keys.into_iter().map(|key| key.op).collect())
}

impl Certificate {
    /// Merges the per-key orders. Each operation's linearization point is its call, or that of the
    /// previous operation on its key if that is later. If each key's order respects real time, this
    /// point precedes the operation's return, so the merged order respects real time too (locality:
    /// Herlihy and Wing, 1990).
    pub(crate) fn merged(history: &History, orders: &[Vec<OpId>]) -> Certificate {
        let mut instants = Vec::new();
        for (key, order) in orders.iter().enumerate() {
            let mut instant_ns = 0;
            for (position, op) in order.iter().enumerate() {
                instant_ns = history.operations()[op.0].called_ns.max(instant_ns);
                instants.push((instant_ns, key, position, *op));
            }
        }
        instants.sort_unstable();
        Certificate { order: instants.into_iter().map(|(.., op)| op).collect() }
    }

    /// Checks whether this order proves the history linearizable.
    pub fn verify(&self, history: &History) -> Result<(), Refusal> {
        self.verify_with(history, &KeyNumbers::new(history.operations()))
    }

    fn verify_with(&self, history: &History, keys: &KeyNumbers<'_>) -> Result<(), Refusal> {
        self.verify_complete(history)?;
        self.verify_responses(history, keys)?;
        self.verify_real_time(history)
    }

    /// Checks that the order contains every completed operation once, each operation of unknown
    /// outcome at most once, and no other operations.
    fn verify_complete(&self, history: &History) -> Result<(), Refusal> {
        let operations = history.operations();
        let mut placed = vec![false; operations.len()];
        for op in &self.order {
            let may_be_placed = operations
                .get(op.0)
                .is_some_and(|operation| operation.outcome != Outcome::Fail && !placed[op.0]);
            if !may_be_placed {
                return Err(Refusal::Misplaced(*op));
            }
            placed[op.0] = true;
        }
        let missing = |(operation, placed): (&Operation, &bool)| {
            matches!(operation.outcome, Outcome::Ok(_)) && !placed
        };
        match operations.iter().zip(&placed).position(missing) {
            Some(position) => Err(Refusal::Missing(OpId(position))),
            None => Ok(()),
        }
    }

    /// Replays the order and compares the responses.
    fn verify_responses(&self, history: &History, keys: &KeyNumbers<'_>) -> Result<(), Refusal> {
        let mut store = Store::new(keys);
        for op in &self.order {
            if !store.step(*op, &history.operations()[op.0]) {
                return Err(Refusal::WrongAnswer(*op));
            }
        }
        Ok(())
    }

    /// Scans the order backwards, tracking the earliest return. If any later operation returned
    /// before this one was called, so did the one with the earliest return.
    fn verify_real_time(&self, history: &History) -> Result<(), Refusal> {
        let mut earliest: Option<(u64, OpId)> = None;
        for first in self.order.iter().rev().copied() {
            let operation = &history.operations()[first.0];
            if let Some((returned_ns, second)) = earliest
                && returned_ns < operation.called_ns
            {
                return Err(Refusal::AgainstTime { first, second });
            }
            // A pending operation may have taken effect long after its client gave up, so its
            // return does not count.
            if let Some((_, returned_ns)) = operation.response() {
                let candidate = (returned_ns, first);
                earliest = Some(earliest.map_or(candidate, |known| known.min(candidate)));
            }
        }
        Ok(())
    }
}
