//! Flips bits in the files of running nodes, which must find and repair the corruption.
//!
//! The fault lasts until the corrupt files are gone. The nodes' repair counters are its evidence,
//! because an ordinary snapshot also removes files.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_console::units::HumanDuration;

use super::files::FlippedBit;
use super::title;
use crate::NodeId;
use crate::exit::Failure;
use crate::faults::FaultInjector;
use crate::faults::active::Undo;
use crate::observe::View;
use crate::plan::Flip;
use crate::record::{Evidence, FaultRecord};

/// How long a node may take to find and repair a corrupt file.
const REPAIR_TIMEOUT: Duration = Duration::from_secs(20);

/// The longest that a node delays a repair which follows another.
const BACKOFF_MAX: Duration = Duration::from_secs(16);

/// The longest scrub interval that leaves enough of [`REPAIR_TIMEOUT`] for the repair.
const SCRUB_INTERVAL_MAX: Duration = Duration::from_secs(5);

/// The corrupt file of each node.
#[derive(Debug)]
pub(in crate::faults) struct CorruptFiles(BTreeMap<NodeId, CorruptFile>);

#[derive(Debug)]
struct CorruptFile {
    bit: FlippedBit,
    /// The node's repair counter before the flip.
    repairs_before: u64,
}

impl CorruptFiles {
    /// How long the nodes may take to repair the files.
    pub(in crate::faults) fn repair_timeout(&self) -> Duration {
        let may_back_off = self.0.values().any(|file| file.repairs_before > 0);
        if may_back_off { REPAIR_TIMEOUT + BACKOFF_MAX } else { REPAIR_TIMEOUT }
    }

    /// Whether the nodes have removed or rewritten all the files.
    pub(in crate::faults) fn are_gone(&self) -> bool {
        self.0.values().all(|file| file.bit.is_gone())
    }
}

impl FaultInjector {
    /// Flips a bit in the files of each node in the record.
    pub(in crate::faults) async fn flip_while_running(
        &mut self,
        record: &mut FaultRecord,
        flip: &Flip,
        random_bits: u64,
        view: &View,
    ) -> Result<Option<Undo>, Failure> {
        record.title = title(record, flip, view);
        if SCRUB_INTERVAL_MAX < self.supervisor.cluster().config().storage.scrub_interval {
            record.is_blocked = true;
            let limit = HumanDuration(SCRUB_INTERVAL_MAX);
            self.skip(record, format!("`storage.scrub_interval` must be at most {limit}"));
            return Ok(None);
        }
        self.announce(record);

        let mut files = BTreeMap::new();
        for id in record.nodes.clone() {
            let Some(repairs_before) = self.storage_repairs(id).await else {
                record.mark_incomplete(format!("{id} did not respond"));
                continue;
            };
            if let Some(bit) = self.flip_bit(record, id, flip, random_bits)? {
                files.insert(id, CorruptFile { bit, repairs_before });
            }
        }
        Ok(Some(Undo::Corruption(CorruptFiles(files))))
    }

    /// Records the repairs as evidence. The fault is inconclusive unless every node has completed
    /// one.
    pub(in crate::faults) async fn count_repairs(
        &self,
        record: &mut FaultRecord,
        files: &CorruptFiles,
    ) {
        for (&id, file) in &files.0 {
            let repairs = self.storage_repairs(id).await;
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
    }
}
