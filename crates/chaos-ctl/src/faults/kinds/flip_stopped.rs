//! Kills `raft-server` nodes, and flips a bit in the files of each. They must detect the corruption
//! at startup, and rejoin.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use tokio::time::Instant;

use crate::NodeId;
use crate::exit::Failure;
use crate::faults::bit_flip::files::{self, FlippedBit};
use crate::faults::cluster::Cluster;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::plan::{DataFile, Fault, Flip};
use crate::record::{Evidence, FaultRecord};
use crate::system::status::NodeReport;

/// How long a node may take to detect the corruption at startup.
const DETECTION_TIMEOUT: Duration = Duration::from_secs(20);

/// The nodes that start with a corrupt file, each with its incarnation before the fault.
#[derive(Debug)]
struct CorruptNodes(BTreeMap<NodeId, Option<u64>>);

pub(super) async fn inject(
    flip: &Flip,
    request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    request.record.title = title(flip, &request);
    let Request { record, view, random_bits, .. } = request;
    cluster.announce(record);
    cluster.kill(record, Some(Duration::ZERO), view).await?;

    let mut nodes = BTreeMap::new();
    for id in record.nodes.clone() {
        if flip_bit(cluster, record, id, flip, random_bits)?.is_some() {
            nodes.insert(id, view.status(id).and_then(NodeReport::incarnation));
        }
    }
    Ok(Some(Box::new(CorruptNodes(nodes))))
}

#[async_trait(?Send)]
impl InjectedFault for CorruptNodes {
    async fn poll(
        &mut self,
        cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        let have_rejoined =
            progress.record.nodes.iter().all(|id| cluster.nodes().has_rejoined(*id));
        Ok(progress.is_due(now) || have_rejoined)
    }

    /// The fault is inconclusive unless every node has repaired its files, or replaced its data
    /// directory.
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        let view = cluster.observe().await;
        for (&id, &before) in &self.0 {
            let current = view.status(id).and_then(NodeReport::incarnation);
            let is_replaced = before.zip(current).is_some_and(|(before, now)| before != now);
            let problem = match cluster.storage_repairs(id).await {
                Some(repairs) if is_replaced || repairs > 0 => {
                    record.count(Evidence::Observed("damage found at the start"), 1);
                    continue;
                }
                Some(_) => "started without detecting the corruption",
                None => "did not respond",
            };
            record.mark_incomplete(format!("{id} {problem}"));
        }
        Ok(Vec::new())
    }

    fn time_limit(&self) -> Option<Duration> {
        Some(DETECTION_TIMEOUT)
    }

    fn stops_nodes(&self) -> bool {
        true
    }

    /// The fault watches its nodes start.
    fn excludes(&self, _record: &FaultRecord, _other: &Fault, overlaps: bool) -> bool {
        overlaps
    }
}

/// Flips a bit in a node's data directory, and records it. Returns `None` if there is no suitable
/// file.
pub(super) fn flip_bit(
    cluster: &Cluster<'_>,
    record: &mut FaultRecord,
    id: NodeId,
    flip: &Flip,
    random_bits: u64,
) -> Result<Option<FlippedBit>, Failure> {
    let dir = cluster.node_config(id)?.data_dir;
    let flipped = files::flip_in(&dir, flip, random_bits).map_err(|error| {
        Failure::usage(format!("could not flip a bit in {}: {error}", dir.display()))
    })?;
    let Some(bit) = flipped else {
        record.mark_incomplete(format!("{id} had no file to corrupt"));
        return Ok(None);
    };
    if record.nodes.len() == 1 {
        record.title = format!("{} ({bit})", record.title);
    }
    record.count(Evidence::Observed("bits flipped"), 1);
    Ok(Some(bit))
}

pub(super) fn title(flip: &Flip, request: &Request<'_>) -> String {
    let file = match flip.file {
        DataFile::Wal => "WAL",
        DataFile::Snapshot => "snapshot",
    };
    format!("bit flipped in the {file} of {}", request.targets())
}
