//! Compares the nodes of a system that is not managed, when the load has ended and they are at rest.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use super::shutdown::ComparisonResult;
use super::{HashComparison, Supervisor, TIME_LIMIT};
use crate::NodeId;
use crate::events::Event;
use crate::observe::probes::ProbePhase;
use crate::system::EtcdClient;

/// How long a node may take to hash its data.
const HASHING_MAX: Duration = Duration::from_secs(30);

/// After this time without writes, the status that a probe has last received includes all of them.
const AT_REST: Duration = Duration::from_millis(500);

/// The position at which all nodes are, and their hashes.
type Hashes = (u64, BTreeMap<NodeId, u64>);

impl Supervisor {
    /// Waits until all nodes are at the same position, and compares their hashes there.
    pub(super) async fn compare_at_rest(&mut self, time_limit: Duration) -> HashComparison {
        if let Some(probes) = self.watch.probes() {
            probes.enter(ProbePhase::StatusOnly);
            if !probes.state().has_hashes() {
                let caught_up = true; // The recovery has shown this.
                self.compared =
                    ComparisonResult { index: None, caught_up, is_without_hashes: true };
                return HashComparison::NotReported;
            }
            sleep(AT_REST).await;
        }
        let (deadline, builtin) =
            (Instant::now() + time_limit, self.cluster.system().builtin.clone());
        let (index, hashes) = loop {
            let found = match &builtin {
                Some(client) => self.computed_hashes(client).await,
                None => self.reported_hashes().await,
            };
            match found {
                Some(found) => break found,
                None if deadline < Instant::now() || self.signals.has_arrived() => {
                    return HashComparison::NotCompared;
                }
                None => sleep(Duration::from_millis(50)).await,
            }
        };
        self.compared =
            ComparisonResult { index: Some(index), caught_up: true, is_without_hashes: false };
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
        }
        if self.journal.summary().diverged > 0 {
            return HashComparison::Different;
        }
        let unit = builtin.map_or("index", |_| EtcdClient::POSITION);
        HashComparison::Equal { nodes: hashes.into_keys().collect(), unit, position: index }
    }

    /// The hashes in the status of the nodes, if all nodes are at the same position.
    async fn reported_hashes(&self) -> Option<Hashes> {
        let view = self.watch.poll(TIME_LIMIT).await;
        let positions = view.nodes.keys().map(|id| Some(view.of(*id)?.applied_index));
        let position = common(&positions.collect::<Option<Vec<u64>>>()?)?;
        Some((position, view.answers().map(|(id, status)| (id, status.state_hash)).collect()))
    }

    /// The hashes that the nodes compute on request, if all nodes are at the same position.
    async fn computed_hashes(&self, client: &EtcdClient) -> Option<Hashes> {
        let mut positions = Vec::new();
        for id in self.members() {
            positions.push(timeout(TIME_LIMIT, client.position(id.0)).await.ok()?.ok()?);
        }
        let (position, mut hashes) = (common(&positions)?, BTreeMap::new());
        for id in self.members() {
            hashes.insert(id, timeout(HASHING_MAX, client.hash(id.0, position)).await.ok()?.ok()?);
        }
        Some((position, hashes))
    }
}

/// The position that all nodes have. Position 0 is an empty state, which proves nothing.
fn common(positions: &[u64]) -> Option<u64> {
    positions.first().copied().filter(|first| *first > 0 && positions.iter().all(|it| it == first))
}
