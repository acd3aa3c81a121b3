//! Compares etcd members at the end of a run, by the hashes that etcd computes at a revision.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::{HashComparison, Supervisor, TIME_LIMIT, shutdown};
use crate::NodeId;
use crate::events::Event;

/// How long a member may take to hash its data.
const HASHING_MAX: Duration = Duration::from_secs(30);

impl Supervisor {
    /// Waits until all members have the same revision, and compares their hashes at this revision.
    pub(super) async fn compare_revisions(&mut self, time_limit: Duration) -> HashComparison {
        let deadline = Instant::now() + time_limit;
        let nodes = self.members();
        let revision = loop {
            let all = self.revisions().await;
            let first = all.values().next().copied().filter(|revision| *revision > 0);
            if let Some(first) = first
                && all.len() == nodes.len()
                && all.values().all(|other| *other == first)
            {
                break first;
            }
            if deadline < Instant::now() {
                return HashComparison::NotCompared;
            }
            sleep(Duration::from_millis(50)).await;
        };
        let index = u64::try_from(revision).unwrap_or(0);
        let mut hashes: BTreeMap<NodeId, u64> = BTreeMap::new();
        for (id, mut probe) in self.watch.probes() {
            match timeout(HASHING_MAX, probe.hash(revision)).await {
                Ok(Ok(hash)) => drop(hashes.insert(id, hash)),
                Ok(Err(_)) | Err(_) => return HashComparison::NotCompared,
            }
        }
        self.compared = shutdown::ComparisonResult { index: Some(index), caught_up: true };
        let mut pairs = hashes.iter();
        let (one, hash) = pairs.next().map_or((NodeId(0), 0), |(id, hash)| (*id, *hash));
        if let Some((other, other_hash)) = pairs.find(|(_, other)| **other != hash) {
            self.journal.record(&Event::Diverged {
                node: one.0,
                other: other.0,
                index,
                hash: format!("{hash:016x}"),
                other_hash: format!("{other_hash:016x}"),
            });
            return HashComparison::Different;
        }
        HashComparison::Equal {
            nodes: hashes.into_keys().collect(),
            unit: "revision",
            position: index,
        }
    }

    /// The revision of each member that answers.
    async fn revisions(&self) -> BTreeMap<NodeId, i64> {
        let mut revisions = BTreeMap::new();
        for (id, mut probe) in self.watch.probes() {
            if let Ok(Ok(revision)) = timeout(TIME_LIMIT, probe.revision()).await {
                revisions.insert(id, revision);
            }
        }
        revisions
    }
}
