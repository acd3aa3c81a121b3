//! Counts responses to client requests.

use std::sync::atomic::{AtomicU64, Ordering};

use raft_replica::Refused;

use super::{OperationKind, RequestError};

/// Response counts since startup, by request type and outcome.
#[derive(Debug, Default)]
pub(crate) struct ResponseCounters([[AtomicU64; OUTCOMES.len()]; KINDS.len()]);

/// The request types, in counter order.
const KINDS: [(OperationKind, &str); 3] = [
    (OperationKind::Write, "write"),
    (OperationKind::Read, "read"),
    (OperationKind::Admin, "admin"),
];

/// The request outcomes, in counter order.
const OUTCOMES: [&str; 4] = ["done", "refused", "overloaded", "unknown"];

/// An index into [`OUTCOMES`].
enum CountedOutcome {
    Done,
    Refused,
    Overloaded,
    Unknown,
}

impl ResponseCounters {
    /// Counts a response. `error` is `None` if the request succeeded.
    pub(crate) fn count(&self, kind: OperationKind, error: Option<&RequestError>) {
        let outcome = match error {
            None => CountedOutcome::Done,
            Some(RequestError::Replica(Refused::Overloaded)) => CountedOutcome::Overloaded,
            Some(RequestError::Replica(Refused::OutcomeUnknown)) => CountedOutcome::Unknown,
            Some(_) => CountedOutcome::Refused,
        };
        // `OperationKind::Internal` has no counters.
        if let Some(counters) = self.0.get(kind as usize) {
            counters[outcome as usize].fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Returns each count with its type and outcome labels.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&'static str, &'static str, u64)> {
        KINDS.iter().flat_map(|&(kind, name)| {
            let counters = &self.0[kind as usize];
            let outcomes = OUTCOMES.into_iter().zip(counters);
            outcomes.map(move |(outcome, count)| (name, outcome, count.load(Ordering::Relaxed)))
        })
    }
}
