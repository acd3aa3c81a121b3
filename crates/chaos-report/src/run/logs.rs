//! Each node's last log index and commit index at the end of each bin.

use std::collections::BTreeMap;

use chaos_files::states::{NodeState, StateLine};

use super::span::Span;

/// A node's log indexes. An unresponsive node keeps its last values.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LogPoint {
    pub(crate) last: u64,
    pub(crate) commit: u64,
    /// Whether the node received a snapshot chunk in this bin.
    pub(crate) has_snapshot: bool,
    snapshot_bytes: u64,
}

/// One point per node and bin. Empty if the system does not report its last log indexes.
#[derive(Debug, Default)]
pub(crate) struct Logs {
    pub(crate) nodes: BTreeMap<u64, Vec<LogPoint>>,
}

/// Maximum number of nodes whose logs fit on the page.
const NODES_MAX: usize = 9;

impl Logs {
    pub(super) fn add(&mut self, state: &StateLine, span: Span) {
        let has_capacity = self.nodes.len() < NODES_MAX || self.nodes.contains_key(&state.node);
        let Some(bin) = span.bin(state.mono_us) else { return };
        let reports_log = state.state == NodeState::Up && state.last != 0;
        if !reports_log || !has_capacity {
            return;
        }
        let StateLine { last, commit, snapshot_bytes, .. } = *state;
        let points = self.nodes.entry(state.node).or_default();
        let first = LogPoint { last, commit, has_snapshot: false, snapshot_bytes };
        extend(points, bin + 1, first);
        let before = points[bin];
        let has_received = snapshot_bytes != 0 && snapshot_bytes != before.snapshot_bytes;
        points[bin] = LogPoint { has_snapshot: before.has_snapshot || has_received, ..first };
    }

    /// Pads all nodes to the same number of points.
    pub(super) fn pad(&mut self) {
        let bins = self.nodes.values().map(Vec::len).max().unwrap_or(0);
        self.nodes.values_mut().for_each(|points| extend(points, bins, LogPoint::default()));
    }

    /// The highest last log index in a bin.
    pub(crate) fn longest(&self, bin: usize) -> u64 {
        self.nodes.values().map(|points| points[bin].last).max().unwrap_or(0)
    }
}

/// Repeats the last point, or else `first`, up to this length.
fn extend(points: &mut Vec<LogPoint>, length: usize, first: LogPoint) {
    let last = points.last().copied().unwrap_or(first);
    points.resize(length.max(points.len()), LogPoint { has_snapshot: false, ..last });
}
