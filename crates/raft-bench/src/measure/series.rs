//! The results of a finished run over time.

use std::collections::BTreeMap;
use std::time::SystemTime;

use hdrhistogram::Histogram;

use super::intervals::{Interval, PackedLatencies, histogram};
use super::omission::Omitted;
use crate::load::operation::Kind;

/// The per-interval results.
#[derive(Clone, Debug)]
pub struct TimeSeries {
    /// Start of the run in wall-clock time.
    pub started_at: SystemTime,
    pub kinds: Vec<Kind>,
    pub intervals: Vec<Interval>,
    pub packed: Vec<PackedLatencies>,
    /// Number of successful operations in each tenth of a second.
    pub slots: Vec<u32>,
    /// Number of successful reads in each tenth of a second.
    pub read_slots: Vec<u32>,
    /// Whether the last gap lasted until the end of the run.
    pub ends_in_gap: bool,
    /// The requests that a closed loop did not send, by operation type.
    pub omitted: BTreeMap<Kind, Omitted>,
}

impl TimeSeries {
    /// The omitted requests of this operation type, or of all types.
    pub fn omitted(&self, kind: Option<Kind>) -> Omitted {
        let parts =
            self.omitted.iter().filter(|(other, _)| kind.is_none_or(|kind| kind == **other));
        parts.map(|(_, omitted)| omitted).sum()
    }

    /// The latencies of this operation type, or of all operations.
    pub fn latencies(&self, kind: Option<Kind>) -> Histogram<u64> {
        let mut all = histogram();
        for packed in &self.packed {
            for (index, row_kind) in self.kinds.iter().enumerate() {
                if kind.is_none_or(|kind| kind == *row_kind) {
                    all.add(packed.unpack(index)).expect("all have the same bounds");
                }
            }
        }
        all
    }
}
