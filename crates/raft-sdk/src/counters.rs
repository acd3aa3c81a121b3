//! Counts the failed attempts of a client.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::FaultKind;

/// Counts since the client was created. They include failed attempts of operations that succeeded
/// later.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Counters {
    /// Attempts that followed a failed attempt of the same operation.
    pub retries: u64,
    /// Deduplicated writes, for which the node returned a cached response.
    pub duplicates: u64,
    /// Failed attempts by kind, omitting zero counts.
    pub faults: Vec<(FaultKind, u64)>,
}

/// The live atomic counters.
#[derive(Debug, Default)]
pub struct Tally {
    retries: AtomicU64,
    duplicates: AtomicU64,
    faults: [AtomicU64; FaultKind::ALL.len()],
}

impl Tally {
    /// Counts a retry.
    pub fn retry(&self) {
        self.retries.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn duplicate(&self) {
        self.duplicates.fetch_add(1, Ordering::Relaxed);
    }

    /// Counts a failed attempt.
    pub fn fault(&self, kind: FaultKind) {
        self.faults[kind.position()].fetch_add(1, Ordering::Relaxed);
    }

    /// The current values.
    pub fn read(&self) -> Counters {
        let count = |kind: &FaultKind| self.faults[kind.position()].load(Ordering::Relaxed);
        let faults = FaultKind::ALL.iter().map(|kind| (*kind, count(kind)));
        Counters {
            retries: self.retries.load(Ordering::Relaxed),
            duplicates: self.duplicates.load(Ordering::Relaxed),
            faults: faults.filter(|(_, count)| 0 < *count).collect(),
        }
    }
}
