//! Detects divergence by comparing state hashes.

use std::collections::BTreeMap;

use raft_api::pb::StatusResponse;

/// The state hashes that the nodes have reported at each index. They allow comparing nodes that
/// pass the same index at different moments.
#[derive(Clone, Debug, Default)]
pub struct StateHashes {
    /// By index and node ID.
    hashes: BTreeMap<u64, BTreeMap<u64, u64>>,
}

/// Two nodes have applied the same entries, but have different states. One of them has violated
/// state machine safety.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Divergence {
    /// The last index that both nodes have applied.
    pub index: u64,
    /// The ID and the state hash of the node that reported last.
    pub one: (u64, u64),
    /// The ID and the state hash of the other node.
    pub other: (u64, u64),
}

impl StateHashes {
    /// The maximum number of indexes retained. The lowest are evicted first.
    pub const INDEXES_MAX: usize = 10_000;

    /// Records a node's state hash. Returns any divergence from an earlier report.
    pub fn record(&mut self, report: &StatusResponse) -> Option<Divergence> {
        self.record_hash(report.node_id, report.applied_index, report.state_hash)
    }

    /// Like [`StateHashes::record`], for third-party systems that have no status report.
    pub fn record_hash(&mut self, node: u64, index: u64, hash: u64) -> Option<Divergence> {
        let at_index = self.hashes.entry(index).or_default();
        let different = at_index.iter().find(|(_, other)| **other != hash);
        let divergence = different.map(|(other, other_hash)| Divergence {
            index,
            one: (node, hash),
            other: (*other, *other_hash),
        });
        at_index.insert(node, hash);
        while self.hashes.len() > Self::INDEXES_MAX {
            self.hashes.pop_first();
        }
        divergence
    }

    /// The hashes of the nodes at this index, by node ID.
    pub fn at(&self, index: u64) -> impl Iterator<Item = (u64, u64)> {
        self.hashes.get(&index).into_iter().flatten().map(|(node, hash)| (*node, *hash))
    }

    /// The indexes with hashes, in ascending order.
    pub fn indexes(&self) -> impl DoubleEndedIterator<Item = u64> {
        self.hashes.keys().copied()
    }

    /// The highest index, not below `from`, at which the hashes of this many nodes are known. Index
    /// 0 does not count, because all nodes are equal there.
    pub fn compared(&self, nodes: usize, from: u64) -> Option<u64> {
        let mut hashes = self.hashes.range(from.max(1)..).rev();
        hashes.find(|(_, at_index)| at_index.len() == nodes).map(|(index, _)| *index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report(node_id: u64, applied_index: u64, state_hash: u64) -> StatusResponse {
        StatusResponse { node_id, applied_index, state_hash, ..Default::default() }
    }

    #[test]
    fn hashes_are_compared_at_an_equal_index_across_moments() {
        let mut hashes = StateHashes::default();
        for (node, index, hash) in [(1, 10, 7), (2, 9, 6), (1, 12, 9)] {
            assert_eq!(hashes.record(&report(node, index, hash)), None);
        }
        assert_eq!(hashes.compared(2, 0), None);
        assert_eq!(hashes.record(&report(2, 10, 7)), None);
        assert_eq!(hashes.compared(2, 10), Some(10));
        let expected = Divergence { index: 12, one: (2, 8), other: (1, 9) };
        assert_eq!(hashes.record(&report(2, 12, 8)), Some(expected));
        assert_eq!(hashes.at(12).collect::<Vec<_>>(), [(1, 9), (2, 8)]);
    }

    #[test]
    fn state_hashes_ignore_index_0_and_lower_indexes() {
        let mut hashes = StateHashes::default();
        for report in [report(1, 0, 7), report(2, 0, 7)] {
            hashes.record(&report);
        }
        assert_eq!(hashes.compared(2, 0), None);
        for report in [report(1, 10, 8), report(2, 10, 8)] {
            hashes.record(&report);
        }
        assert_eq!(hashes.compared(2, 11), None);
        assert_eq!(hashes.compared(2, 0), Some(10));
    }

    #[test]
    fn state_hashes_have_limited_memory() {
        let mut hashes = StateHashes::default();
        let max = u64::try_from(StateHashes::INDEXES_MAX).unwrap();
        for index in 1..=max + 1 {
            hashes.record(&report(1, index, index));
        }
        assert_eq!(hashes.indexes().next(), Some(2));
        assert_eq!(hashes.indexes().count(), StateHashes::INDEXES_MAX);
    }
}
