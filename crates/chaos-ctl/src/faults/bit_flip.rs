//! Simulates bit rot by flipping a bit in a node's files. A stopped `raft-server` must detect the
//! corruption at startup and rejoin, and a running one must repair it. `any_system.rs` covers other
//! systems.

mod any_system;
mod files;
mod opaque_files;
mod running;

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::timeout;

pub(super) use self::any_system::FlippedBits;
use self::files::FlippedBit;
pub(super) use self::running::CorruptFiles;
use super::FaultInjector;
use super::active::Undo;
use super::processes::{count_kill, with_roles};
use crate::NodeId;
use crate::exit::Failure;
use crate::observe::{REQUEST_TIMEOUT, View};
use crate::plan::{DataFile, Flip};
use crate::record::{Evidence, FaultRecord};
use crate::supervisor::Shutdown;
use crate::system::node_config;
use crate::system::status::NodeReport;

/// How long a node may take to detect the corruption at startup.
pub(super) const DETECTION_TIMEOUT: Duration = Duration::from_secs(20);

/// The nodes that start with a corrupt file, each with its incarnation before the fault.
#[derive(Debug)]
pub(super) struct CorruptNodes(BTreeMap<NodeId, Option<u64>>);

impl FaultInjector {
    /// Kills nodes, and flips a bit in the files of each. The supervisor restarts them.
    pub(super) async fn flip_while_stopped(
        &mut self,
        record: &mut FaultRecord,
        flip: &Flip,
        random_bits: u64,
        view: &View,
    ) -> Result<Undo, Failure> {
        record.title = title(record, flip, view);
        self.announce(record);
        let shutdown = Shutdown::kill(Some(Duration::ZERO));
        for node in self.supervisor.terminate_nodes(&record.nodes, shutdown, view).await? {
            count_kill(record, node.id, node.cause)?;
        }

        let mut nodes = BTreeMap::new();
        for id in record.nodes.clone() {
            if self.flip_bit(record, id, flip, random_bits)?.is_some() {
                nodes.insert(id, view.status(id).and_then(NodeReport::incarnation));
            }
        }
        Ok(Undo::CorruptNodes(CorruptNodes(nodes)))
    }

    /// Records the detections as evidence. The fault is inconclusive unless every node has repaired
    /// its files, or replaced its data directory.
    pub(super) async fn count_detections(
        &mut self,
        record: &mut FaultRecord,
        nodes: &CorruptNodes,
    ) {
        let view = self.supervisor.observe().await;
        for (&id, &before) in &nodes.0 {
            let current = view.status(id).and_then(NodeReport::incarnation);
            let is_replaced = before.zip(current).is_some_and(|(before, now)| before != now);
            let problem = match self.storage_repairs(id).await {
                Some(repairs) if is_replaced || repairs > 0 => {
                    record.count(Evidence::Observed("damage found at the start"), 1);
                    continue;
                }
                Some(_) => "started without detecting the corruption",
                None => "did not respond",
            };
            record.mark_incomplete(format!("{id} {problem}"));
        }
    }

    /// A node's repair counter. `None` if the node does not respond.
    async fn storage_repairs(&self, id: NodeId) -> Option<u64> {
        let observer = self.supervisor.poller().observer;
        timeout(REQUEST_TIMEOUT, observer.storage_repairs(id)).await.ok()?
    }

    /// Flips a bit in a node's data directory, and records it. Returns `None` if there is no
    /// suitable file.
    fn flip_bit(
        &self,
        record: &mut FaultRecord,
        id: NodeId,
        flip: &Flip,
        random_bits: u64,
    ) -> Result<Option<FlippedBit>, Failure> {
        let dir = node_config(self.supervisor.cluster().config(), id)?.data_dir;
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
}

fn title(record: &FaultRecord, flip: &Flip, view: &View) -> String {
    let file = match flip.file {
        DataFile::Wal => "WAL",
        DataFile::Snapshot => "snapshot",
    };
    format!("bit flipped in the {file} of {}", with_roles(&record.nodes, view))
}
