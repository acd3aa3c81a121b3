//! The two files of a simulated disk. `chaos-ctl` writes the faults to `control.json`. The server, or the
//! launcher of another system, counts their effects in `ledger.json`. docs/dev/server-fault-injection.md describes both.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The name of the file with the faults.
pub const CONTROL_FILE: &str = "control.json";

/// The name of the file with the counters.
pub const LEDGER_FILE: &str = "ledger.json";

/// The faults of a disk. By default there are none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "one for each key of the file")]
pub struct Control {
    /// Rises with each change. A server refuses a file without it.
    pub generation: Option<u64>,
    /// The shortest and the longest delay that is added to each sync.
    pub slow_sync_ms: Option<[u64; 2]>,
    /// Whether syncs hang.
    pub sync_hangs: bool,
    /// Limits `sync_hangs` to a sync that has more blocks than each of the last few syncs. Only a
    /// launcher supports this key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_large: bool,
    /// Whether syncs fail.
    pub sync_error: bool,
    /// Whether syncs report success, and do nothing.
    pub sync_lies: bool,
    /// Whether writes fail because the disk is full.
    pub full: bool,
    /// The probability that unsynced data reaches the disk early.
    pub writeback: f64,
    /// A byte that is read wrongly.
    pub read_flip: Option<ReadFlip>,
    /// A new seed for the disk's random numbers.
    pub seed: Option<u64>,
    /// The keys that this program does not know. A server refuses them, and a launcher ignores them.
    #[serde(flatten)]
    pub unknown: BTreeMap<String, serde_json::Value>,
}

/// A byte that is read with flipped bits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadFlip {
    /// The path within the data directory.
    pub file: PathBuf,
    /// The position of the byte.
    pub offset: u64,
    /// The bits to flip.
    pub bits: std::num::NonZeroU8,
}

/// The counters of a disk since the start of its process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Ledger {
    /// The process that wrote the counters.
    pub pid: i32,
    /// The generation of the control file that is in force.
    pub generation: u64,
    /// Invalid control files.
    pub rejected: u64,
    /// Completed syncs.
    pub syncs: u64,
    /// Syncs in progress, which no fault can stop any more.
    pub syncs_running: u64,
    /// Syncs that a fault delayed.
    pub syncs_slowed: u64,
    /// The sum of these delays.
    pub slowed_ms: u64,
    /// Syncs that a fault made fail.
    pub syncs_failed: u64,
    /// Syncs that did nothing.
    pub syncs_lied: u64,
    /// Writes that failed because a fault made the disk full.
    pub refused_full: u64,
    /// Reads of a flipped byte.
    pub reads_flipped: u64,
    /// The bytes that are unsynced now.
    pub unsynced_bytes: u64,
    /// The created, renamed or removed files that are unsynced now.
    pub unsynced_names: u64,
}

impl Ledger {
    /// The ledger with which this process begins.
    pub fn of_this_process() -> Self {
        Self { pid: std::process::id().cast_signed(), ..Self::default() }
    }
}
