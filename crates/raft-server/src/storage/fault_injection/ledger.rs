//! Counts the injected faults in a file that remains readable after a SIGKILL. The file has a fixed
//! size, is overwritten in place and is never synced, because the system's page cache outlives the
//! process.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use raft_core::NodeId;
use serde_json::json;

/// The counters since the start of the process. Some fields contain a current value instead.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Counts {
    /// The generation of the current control.
    pub(super) generation: u64,
    /// Number of invalid controls.
    pub(super) rejected: u64,
    pub(super) syncs: u64,
    /// The current number of syncs that no fault can stop any more.
    pub(super) syncs_running: u64,
    pub(super) syncs_slowed: u64,
    pub(super) slowed_ms: u64,
    pub(super) syncs_failed: u64,
    pub(super) syncs_lied: u64,
    pub(super) refused_full: u64,
    pub(super) reads_flipped: u64,
    /// The current amount of unsynced data.
    pub(super) unsynced_bytes: u64,
    pub(super) unsynced_names: u64,
}

pub(super) struct Ledger {
    file: File,
    node: NodeId,
    counts: Counts,
    /// Whether an error while writing the file has been logged.
    has_warned: bool,
}

/// Enough space for the largest values of all numbers.
const LEDGER_BYTES: usize = 1024;

impl Ledger {
    /// Creates a new ledger. The ledger of the previous process is kept beside it.
    pub(super) fn create(dir: &Path, node: NodeId) -> io::Result<Self> {
        let path = dir.join("ledger.json");
        match std::fs::rename(&path, dir.join("ledger.last.json")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => (),
            renamed => renamed?,
        }
        let file = OpenOptions::new().write(true).create_new(true).open(path)?;
        let ledger = Self { file, node, counts: Counts::default(), has_warned: false };
        ledger.write()?;
        Ok(ledger)
    }

    pub(super) fn note(&mut self, change: impl FnOnce(&mut Counts)) {
        let before = self.counts.clone();
        change(&mut self.counts);
        if self.counts == before {
            return;
        }
        if let Err(error) = self.write()
            && !std::mem::replace(&mut self.has_warned, true)
        {
            tracing::error!(node = %self.node, %error, "could not write ledger.json");
        }
    }

    fn write(&self) -> io::Result<()> {
        let Counts {
            generation,
            rejected,
            syncs,
            syncs_running,
            syncs_slowed,
            slowed_ms,
            syncs_failed,
            syncs_lied,
            refused_full,
            reads_flipped,
            unsynced_bytes,
            unsynced_names,
        } = self.counts;
        let text = json!({
            "schema": "raft-disk-ledger/1",
            "node": self.node.0,
            "pid": std::process::id(),
            "generation": generation,
            "rejected": rejected,
            "syncs": syncs,
            "syncs_running": syncs_running,
            "syncs_slowed": syncs_slowed,
            "slowed_ms": slowed_ms,
            "syncs_failed": syncs_failed,
            "syncs_lied": syncs_lied,
            "refused_full": refused_full,
            "reads_flipped": reads_flipped,
            "unsynced_bytes": unsynced_bytes,
            "unsynced_names": unsynced_names,
        });
        let mut bytes = text.to_string().into_bytes();
        bytes.resize(LEDGER_BYTES - 1, b' ');
        bytes.push(b'\n');
        self.file.write_all_at(&bytes, 0)
    }
}
