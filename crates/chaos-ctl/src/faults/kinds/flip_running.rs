//! Flips bits in the files of running nodes, which must find and repair the corruption.
//!
//! The fault lasts until the corrupt files are gone. The nodes' repair counters are its evidence,
//! because an ordinary snapshot also removes files.

use std::collections::BTreeMap;
use std::time::Duration;

use async_trait::async_trait;
use raft_console::units::HumanDuration;
use tokio::time::Instant;

use super::flip_stopped::{flip_bit, title};
use crate::NodeId;
use crate::exit::Failure;
use crate::faults::bit_flip::files::FlippedBit;
use crate::faults::cluster::Cluster;
use crate::faults::lifecycle::{Injected, InjectedFault, Lines, Progress, Request};
use crate::plan::{Fault, Flip};
use crate::record::{Evidence, FaultRecord};

/// How long a node may take to find and repair a corrupt file.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(20);

/// The longest that a node delays a repair which follows another.
const BACKOFF_MAX: Duration = Duration::from_secs(16);

/// The longest scrub interval that leaves enough of [`REPAIR_TIMEOUT`] for the repair.
const SCRUB_INTERVAL_MAX: Duration = Duration::from_secs(5);

/// The corrupt file of each node.
#[derive(Debug)]
struct CorruptFiles(BTreeMap<NodeId, CorruptFile>);

#[derive(Debug)]
struct CorruptFile {
    bit: FlippedBit,
    /// The node's repair counter before the flip.
    repairs_before: u64,
}

pub(super) async fn inject(
    flip: &Flip,
    request: Request<'_>,
    cluster: &mut Cluster<'_>,
) -> Injected {
    request.record.title = title(flip, &request);
    let Request { record, random_bits, .. } = request;
    if SCRUB_INTERVAL_MAX < cluster.config().storage.scrub_interval {
        record.is_blocked = true;
        let limit = HumanDuration(SCRUB_INTERVAL_MAX);
        record.skip(format!("`storage.scrub_interval` must be at most {limit}"));
        cluster.report_end(record);
        return Ok(None);
    }
    cluster.announce(record);

    let mut files = BTreeMap::new();
    for id in record.nodes.clone() {
        let Some(repairs_before) = cluster.storage_repairs(id).await else {
            record.mark_incomplete(format!("{id} did not respond"));
            continue;
        };
        if let Some(bit) = flip_bit(cluster, record, id, flip, random_bits)? {
            files.insert(id, CorruptFile { bit, repairs_before });
        }
    }
    Ok(Some(Box::new(CorruptFiles(files))))
}

#[async_trait(?Send)]
impl InjectedFault for CorruptFiles {
    async fn poll(
        &mut self,
        _cluster: &mut Cluster<'_>,
        progress: &mut Progress,
        now: Instant,
    ) -> Result<bool, Failure> {
        Ok(progress.is_due(now) || self.0.values().all(|file| file.bit.is_gone()))
    }

    /// The fault is inconclusive unless every node has completed a repair.
    async fn heal(self: Box<Self>, cluster: &mut Cluster<'_>, record: &mut FaultRecord) -> Lines {
        for (&id, file) in &self.0 {
            let repairs = cluster.storage_repairs(id).await;
            let problem = match repairs.map(|repairs| file.repairs_before < repairs) {
                Some(true) if file.bit.is_gone() => {
                    record.count(Evidence::Observed("files repaired"), 1);
                    continue;
                }
                Some(true) => "did not complete its repair in time",
                Some(false) if file.bit.is_gone() => "replaced the file before scrubbing it",
                Some(false) => "did not find the corruption in time",
                None => "did not respond",
            };
            record.mark_incomplete(format!("{id} {problem}"));
        }
        Ok(Vec::new())
    }

    fn time_limit(&self) -> Option<Duration> {
        let may_back_off = self.0.values().any(|file| file.repairs_before > 0);
        Some(if may_back_off { REPAIR_TIMEOUT + BACKOFF_MAX } else { REPAIR_TIMEOUT })
    }

    /// A node that exits before it has repaired its files cannot start again.
    fn excludes(&self, _record: &FaultRecord, _other: &Fault, overlaps: bool) -> bool {
        overlaps
    }
}
