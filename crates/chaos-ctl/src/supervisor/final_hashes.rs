//! Compares state hashes at quiescence, for nodes that reach a common position (applied index or
//! revision) only after the workload has stopped.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::shutdown::ComparisonResult;
use super::{HashComparison, Supervisor};
use crate::NodeId;
use crate::observe::REQUEST_TIMEOUT;
use crate::system::adapter::{Change, Hashes};

/// How long a node may take to hash its data.
const HASH_TIMEOUT: Duration = Duration::from_secs(30);

/// How long to wait after the last write, so that the status cached by each health probe reflects
/// all writes.
const QUIESCE_DELAY: Duration = Duration::from_millis(500);

impl Supervisor {
    /// Waits until all nodes are at the same position, and compares their hashes there.
    pub(super) async fn compare_when_idle(&mut self, timeout: Duration) -> HashComparison {
        self.poller.observer.notify(Change::LoadEnded);
        let Hashes::WhenIdle { unit, is_in_status } = self.poller.observer.hashes() else {
            let caught_up = true; // Established during recovery.
            self.compared = ComparisonResult { index: None, caught_up, hashes_unsupported: true };
            return HashComparison::NotReported;
        };
        if is_in_status {
            sleep(QUIESCE_DELAY).await;
        }
        let deadline = Instant::now() + timeout;
        let (index, hashes) = loop {
            match self.common_hashes().await {
                Some(found) => break found,
                None if deadline < Instant::now() || self.signals.has_arrived() => {
                    return HashComparison::NotCompared;
                }
                None => sleep(Duration::from_millis(50)).await,
            }
        };
        self.compared =
            ComparisonResult { index: Some(index), caught_up: true, hashes_unsupported: false };
        let mut pairs = hashes.iter();
        let (one, hash) = pairs.next().map_or((NodeId(0), 0), |(id, hash)| (*id, *hash));
        if let Some((other, other_hash)) = pairs.find(|(_, other)| **other != hash) {
            self.record_divergence(index, (one.0, hash), (other.0, *other_hash));
        }
        if self.journal.summary().diverged > 0 {
            return HashComparison::Different;
        }
        HashComparison::Equal { nodes: hashes.into_keys().collect(), unit, position: index }
    }

    /// The position of the nodes and their hashes, if all nodes are at the same position.
    async fn common_hashes(&self) -> Option<(u64, BTreeMap<NodeId, u64>)> {
        let observer = &self.poller.observer;
        let mut positions = Vec::new();
        for id in self.members() {
            positions.push(timeout(REQUEST_TIMEOUT, observer.position(id)).await.ok()??);
        }
        let position = common(&positions)?;
        let mut hashes = BTreeMap::new();
        for id in self.members() {
            hashes.insert(id, timeout(HASH_TIMEOUT, observer.hash(id, position)).await.ok()??);
        }
        Some((position, hashes))
    }
}

/// The position shared by all nodes. Position 0 is an empty state, which proves nothing.
fn common(positions: &[u64]) -> Option<u64> {
    positions
        .first()
        .copied()
        .filter(|first| *first > 0 && positions.iter().all(|other| other == first))
}
