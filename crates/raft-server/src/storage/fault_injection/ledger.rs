//! Counts the injected faults in a file that remains readable after a SIGKILL. The file has a fixed
//! size, is overwritten in place and is never synced, because the system's page cache outlives the
//! process.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use chaos_files::disk::{LEDGER_FILE, Ledger};
use raft_core::NodeId;
use serde_json::json;

pub(super) struct LedgerFile {
    file: File,
    node: NodeId,
    counts: Ledger,
    /// Whether an error while writing the file has been logged.
    has_warned: bool,
}

/// Enough space for the largest values of all numbers.
const LEDGER_BYTES: usize = 1024;

impl LedgerFile {
    /// Creates a new ledger, keeping the previous process's ledger next to it.
    pub(super) fn create(dir: &Path, node: NodeId) -> io::Result<Self> {
        let path = dir.join(LEDGER_FILE);
        match std::fs::rename(&path, dir.join("ledger.last.json")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => (),
            renamed => renamed?,
        }
        let file = OpenOptions::new().write(true).create_new(true).open(path)?;
        let ledger = Self { file, node, counts: Ledger::of_this_process(), has_warned: false };
        ledger.write()?;
        Ok(ledger)
    }

    pub(super) fn record(&mut self, change: impl FnOnce(&mut Ledger)) {
        let before = self.counts;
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
        let mut text = json!(self.counts);
        text["schema"] = "raft-disk-ledger/1".into();
        text["node"] = self.node.0.into();
        let mut bytes = text.to_string().into_bytes();
        bytes.resize(LEDGER_BYTES - 1, b' ');
        bytes.push(b'\n');
        self.file.write_all_at(&bytes, 0)
    }
}
