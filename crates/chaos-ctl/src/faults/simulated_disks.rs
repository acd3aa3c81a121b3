//! Controls the nodes' simulated disks, and reads their counters.
//!
//! A node started with `--debug-faults DIR` reads its faults from `control.json` in that directory,
//! and writes counters to `ledger.json`, which outlives the process.
//! docs/dev/server-fault-injection.md describes both files. For other systems, the launcher uses
//! the same files.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use chaos_files::disk::{CONTROL_FILE, Control, LEDGER_FILE, Ledger};
use chaos_intercept::{Disk, Lost, PowerLossError};

use crate::NodeId;
use crate::exit::Failure;
use crate::process::exit_report::{ExitKind, ExitReport};
use crate::process::node_process::Exit;
use crate::supervisor::ExpectedExit;

/// The simulated disks of all nodes.
#[derive(Debug)]
pub(crate) struct SimulatedDisks {
    dir: PathBuf,
    controls: BTreeMap<NodeId, Control>,
    /// The disks whose fsyncs a launcher intercepts.
    intercepted: BTreeMap<NodeId, Disk>,
}

/// How long a power loss waits for unsynced data.
pub(crate) const HANG_TIMEOUT: Duration = Duration::from_millis(100);

/// The fraction of unsynced data that the kernel would have written back before a power loss.
const WRITEBACK: f64 = 0.2;

impl SimulatedDisks {
    /// Creates a control directory for each node. The disks start out fault-free.
    pub(crate) fn prepare(dir: &Path, ids: &BTreeSet<u64>, seed: u64) -> Result<Self, Failure> {
        let dir = std::path::absolute(dir).map_err(anyhow::Error::from)?;
        match fs::remove_dir_all(&dir) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(Failure::usage(format!("could not remove {}: {error}", dir.display())));
            }
            _ => (),
        }
        let mut disks = Self { dir, controls: BTreeMap::new(), intercepted: BTreeMap::new() };
        for &id in ids {
            let node = NodeId(id);
            let control_dir = disks.control_dir(node);
            let failed = |error: io::Error| {
                Failure::usage(format!("could not write to {}: {error}", control_dir.display()))
            };
            fs::create_dir_all(&control_dir).map_err(failed)?;
            let seed = Some(seed.wrapping_add(id));
            disks
                .controls
                .insert(node, Control { writeback: WRITEBACK, seed, ..Control::default() });
            disks.change_control(node, |_as_it_is| ())?;
        }
        Ok(disks)
    }

    /// Records that a launcher simulates the disk of this node.
    pub(super) fn intercept(&mut self, node: NodeId, disk: Disk) {
        self.intercepted.insert(node, disk);
    }

    /// Marks everything that the nodes have written so far as durable. This models a real cluster,
    /// which would have been running long enough for the kernel to write its initial files back.
    pub(crate) fn keep_all(&self) -> Result<(), Failure> {
        self.intercepted.values().try_for_each(|disk| {
            let data = disk.data.display();
            disk.keep_all()
                .map_err(|error| Failure::usage(format!("could not copy {data}: {error}")))
        })
    }

    /// Drops a killed node's unsynced data. With a seed, some of it may survive. An in-process
    /// simulated disk already lost its data when the server died.
    pub(super) fn lose_power(
        &self,
        node: NodeId,
        seed: Option<u64>,
    ) -> Result<Option<Lost>, PowerLossError> {
        let counted = |ledger: Ledger| Lost {
            bytes: ledger.unsynced_bytes,
            names: ledger.unsynced_names,
            ..Lost::default()
        };
        match self.intercepted.get(&node) {
            Some(disk) => disk.lose_power(seed.map(|seed| seed.wrapping_add(node.0))).map(Some),
            None => Ok(self.ledger(node).map(counted)),
        }
    }

    /// Removes the copies of the synced data. The nodes must have exited.
    pub(super) fn remove_copies(&self) {
        self.intercepted.values().for_each(Disk::remove_copies);
    }

    /// The control directory of a node.
    pub(crate) fn control_dir(&self, node: NodeId) -> PathBuf {
        self.dir.join(node.to_string())
    }

    /// Updates the faults of these disks, and returns the generations of their new control files.
    pub(super) fn change_controls(
        &mut self,
        nodes: &BTreeSet<NodeId>,
        change: impl Fn(&mut Control),
    ) -> Result<BTreeMap<NodeId, u64>, Failure> {
        nodes.iter().map(|id| Ok((*id, self.change_control(*id, &change)?))).collect()
    }

    /// Updates a disk's faults and returns the generation of the new control file.
    pub(crate) fn change_control(
        &mut self,
        node: NodeId,
        change: impl FnOnce(&mut Control),
    ) -> Result<u64, Failure> {
        let control_dir = self.control_dir(node);
        let control = self.controls.entry(node).or_default();
        change(control);
        // A disk reseeds its RNG from each control file. With a fixed seed, it would treat the
        // first write after every change alike, for example by always writing it back.
        control.seed = control.seed.map(|seed| seed.wrapping_add(1 << 32));
        let generation = control.generation.unwrap_or(0) + 1;
        control.generation = Some(generation);
        let text = serde_json::to_string(control).expect("plain data serializes to JSON");
        // Replace the file atomically, so that the node never sees a partial write.
        let file = control_dir.join(CONTROL_FILE);
        raft_console::files::write_whole(&file, text.as_bytes()).map_err(|error| {
            Failure::usage(format!("could not write {}: {error}", file.display()))
        })?;
        Ok(generation)
    }

    /// Whether a disk has data that a power loss would drop. `generation` is the version of the
    /// control file that made its fsyncs hang. Any fsync started before that must have completed,
    /// because it makes its data durable.
    pub(crate) fn has_unsynced_data(&self, node: NodeId, generation: u64) -> bool {
        self.ledger(node).is_some_and(|ledger| {
            generation <= ledger.generation
                && ledger.syncs_running == 0
                && ledger.unsynced_bytes > 0
        })
    }

    /// The counters of a disk. `None` if the node has not written them.
    pub(crate) fn ledger(&self, node: NodeId) -> Option<Ledger> {
        read_ledger(&self.control_dir(node))
    }

    /// Expects a node to exit after a failed fsync.
    pub(crate) fn expected_exit(
        &self,
        node: NodeId,
        report: ExitReport,
        downtime: Duration,
    ) -> ExpectedExit {
        let control_dir = self.control_dir(node);
        if self.intercepted.contains_key(&node) {
            // A third-party system may exit with any status.
            return ExpectedExit::new(downtime, move |exit| has_failed_sync(&control_dir, exit));
        }
        ExpectedExit::new(downtime, move |exit| {
            report.confirms(exit, ExitKind::DISK_ERROR) && has_failed_sync(&control_dir, exit)
        })
    }

    /// Whether a running node's disk has read this `generation` of its control file, and no earlier
    /// fault is about to make the node exit.
    pub(crate) fn is_settled(&self, node: NodeId, pid: i32, generation: u64) -> bool {
        self.ledger(node).is_some_and(|ledger| {
            let may_continue = ledger.syncs_failed == 0 || self.intercepted.contains_key(&node);
            ledger.pid == pid && generation <= ledger.generation && may_continue
        })
    }
}

fn read_ledger(control_dir: &Path) -> Option<Ledger> {
    serde_json::from_slice(&fs::read(control_dir.join(LEDGER_FILE)).ok()?).ok()
}

/// Whether an fsync of the exited process failed. Its counters are better evidence than its logs,
/// which may be incomplete.
fn has_failed_sync(control_dir: &Path, exit: &Exit) -> bool {
    read_ledger(control_dir)
        .is_some_and(|ledger| ledger.pid == exit.identity.pid && ledger.syncs_failed > 0)
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::ExitStatus;

    use super::*;
    use crate::process::procfs::ProcessIdentity;

    #[test]
    fn data_that_a_sync_can_still_save_is_not_held_back() {
        let dir = tempfile::tempdir().unwrap();
        let disks = SimulatedDisks::prepare(dir.path(), &[1].into(), 0).unwrap();
        for (generation, running, bytes, expected) in
            [(2, 0, 512, true), (1, 0, 512, false), (2, 1, 512, false), (2, 0, 0, false)]
        {
            let ledger = serde_json::json!({
                "generation": generation, "syncs_running": running, "unsynced_bytes": bytes
            });
            fs::write(disks.control_dir(NodeId(1)).join("ledger.json"), ledger.to_string())
                .unwrap();
            assert_eq!(disks.has_unsynced_data(NodeId(1), 2), expected, "{ledger}");
        }
    }

    /// With one seed for all files, such as 155921, every power loss attempt can miss the unsynced
    /// data.
    #[test]
    fn each_control_file_has_a_different_seed() {
        let dir = tempfile::tempdir().unwrap();
        let mut disks = SimulatedDisks::prepare(dir.path(), &[2].into(), 155_921).unwrap();
        let seeds = (0..20).map(|_| {
            disks.change_control(NodeId(2), |control| control.sync_hangs ^= true).unwrap();
            let text = fs::read(disks.control_dir(NodeId(2)).join(CONTROL_FILE)).unwrap();
            serde_json::from_slice::<Control>(&text).unwrap().seed.unwrap()
        });
        assert_eq!(seeds.collect::<BTreeSet<_>>().len(), 20);
    }

    #[test]
    fn only_an_exit_after_a_failed_sync_of_the_same_process_is_expected() {
        let dir = tempfile::tempdir().unwrap();
        let pid = i32::try_from(std::process::id()).unwrap();
        let ended = |code: i32| {
            let exit = Exit {
                id: NodeId(1),
                identity: ProcessIdentity::of(pid).unwrap(),
                status: ExitStatus::from_raw(code << 8),
                ending: None,
                uptime: Duration::from_secs(1),
                ends_by_signal: false,
                tail: Vec::new(),
            };
            has_failed_sync(dir.path(), &exit)
        };
        assert!(!ended(1), "without counters");
        for (writer, failed, code, expected) in
            [(pid, 1, 1, true), (pid, 0, 1, false), (pid, 1, 2, true), (pid + 1, 1, 1, false)]
        {
            let ledger = format!("{{\"pid\": {writer}, \"syncs_failed\": {failed}}}  \n");
            fs::write(dir.path().join("ledger.json"), &ledger).unwrap();
            assert_eq!(ended(code), expected, "exit code {code} after {ledger}");
        }
    }
}
