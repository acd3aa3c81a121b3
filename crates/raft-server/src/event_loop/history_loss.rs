//! Detects that a size limit has dropped MVCC history which no compaction has removed.

use raft_kv::Store;

/// Finds the setting that first limits a node's history.
#[derive(Debug)]
pub(crate) struct HistoryLoss {
    /// `storage.history` and `storage.history_saved`.
    in_memory: u64,
    saved: u64,
    /// The store's revision and oldest revision at the last check.
    revision: i64,
    oldest: i64,
}

impl HistoryLoss {
    pub(crate) fn new(in_memory: u64, saved: u64) -> Self {
        Self { in_memory, saved, revision: 0, oldest: 0 }
    }

    /// Returns the responsible setting if history was dropped since the last call. `bytes_max` is
    /// the history's current limit, given the available memory.
    pub(super) fn check(&mut self, store: &Store, bytes_max: u64) -> Option<&'static str> {
        let Self { in_memory, saved, .. } = *self;
        let oldest = store.oldest_revision();
        let was_dropped = store.compacted().max(self.oldest).max(1) < oldest;
        let is_from_snapshot = self.revision < oldest;
        self.revision = store.revision();
        self.oldest = oldest;
        match (was_dropped, is_from_snapshot) {
            (false, _) => None,
            // A snapshot with all history lacks only what its writer had already reported.
            (true, true) => (saved < in_memory).then_some("storage.history_saved"),
            (true, false) if bytes_max < in_memory => Some("storage.memory"),
            (true, false) => Some("storage.history"),
        }
    }
}

#[cfg(test)]
mod tests {
    use raft_kv::messages::CompactionRequest;
    use raft_kv::request::Request;
    use raft_kv::{Command, MACHINE_VERSION_MAX};

    use super::*;

    const MIB: u64 = 1 << 20;

    /// Writes 1 MiB of history in 16 revisions, and returns the first finding.
    fn write(store: &mut Store, loss: &mut HistoryLoss, bytes_max: u64) -> Option<&'static str> {
        store.limit_history(raft_kv::HistoryLimits::of(bytes_max));
        let put = Command::Put { key: "key".into(), value: vec![0; 32 << 10].into() };
        (0..16).find_map(|_| {
            store.apply(&put);
            loss.check(store, bytes_max)
        })
    }

    #[test]
    fn only_a_limit_counts_as_loss_and_is_named() {
        let mut loss = HistoryLoss::new(4 * MIB, MIB);
        let mut store = Store::new();
        store.use_version(MACHINE_VERSION_MAX);
        for _ in 0..8 {
            let compaction = CompactionRequest { revision: store.revision(), physical: false };
            store.apply_bytes(&Request::Compact(compaction).encode());
            assert_eq!(write(&mut store, &mut loss, 4 * MIB), None);
        }
        let found = (0..4).find_map(|_| write(&mut store, &mut loss, 4 * MIB));
        assert_eq!(found, Some("storage.history"));
        assert_eq!(write(&mut store, &mut loss, 2 * MIB), Some("storage.memory"));

        let mut image = Vec::new();
        store.image(raft_kv::WINDOW_BYTES).write_to(&mut image).unwrap();
        let restarted = Store::restore(&mut &image[..]).unwrap();
        let after_restart = |saved| HistoryLoss::new(4 * MIB, saved).check(&restarted, 4 * MIB);
        assert_eq!([MIB, 4 * MIB].map(after_restart), [Some("storage.history_saved"), None]);
    }
}
