//! The control and counter files for disk fault injection.
//!
//! `chaos-ctl` writes the faults to `control.json`, and the server counts their effects in
//! `ledger.json`. For a third-party server, the launcher, which intercepts its system calls, does
//! the counting. docs/dev/server-fault-injection.md describes both files.

use std::collections::BTreeMap;
use std::path::PathBuf;

use serde::{Deserialize, Serialize};

/// The name of the file that configures the faults.
pub const CONTROL_FILE: &str = "control.json";

/// The name of the file that holds the counters.
pub const LEDGER_FILE: &str = "ledger.json";

/// The faults of a disk. By default there are none.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "one for each key of the file")]
pub struct Control {
    /// Increases with each change. A server rejects a file without it.
    pub generation: Option<u64>,
    /// The minimum and maximum delay added to each fsync.
    pub slow_sync_ms: Option<[u64; 2]>,
    /// Whether fsync hangs.
    pub sync_hangs: bool,
    /// Limits `sync_hangs` to an unusually large fsync: one that covers more blocks than any of the
    /// last few fsyncs. Only the launcher supports this key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_large: bool,
    /// Whether fsync fails.
    pub sync_error: bool,
    /// Whether fsync reports success without persisting anything.
    pub sync_lies: bool,
    /// Whether writes fail because the disk is full.
    pub full: bool,
    /// The probability that unsynced data reaches the disk early.
    pub writeback: f64,
    /// A byte to corrupt on read.
    pub read_flip: Option<ReadFlip>,
    /// A new seed for the disk's random numbers.
    pub seed: Option<u64>,
    /// Unknown keys. A server rejects them, and a launcher ignores them.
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

/// A disk's counters since process startup.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Ledger {
    /// The process that wrote the counters.
    pub pid: i32,
    /// The generation of the active control file.
    pub generation: u64,
    /// Control files that were rejected as invalid.
    pub rejected: u64,
    /// Completed fsyncs.
    pub syncs: u64,
    /// In-flight fsyncs, which a fault can no longer stop.
    pub syncs_running: u64,
    /// Fsyncs delayed by a fault.
    pub syncs_slowed: u64,
    /// The sum of these delays.
    pub slowed_ms: u64,
    /// Fsyncs that failed because of a fault.
    pub syncs_failed: u64,
    /// Fsyncs that were silently skipped.
    pub syncs_lied: u64,
    /// Writes that failed because a fault made the disk full.
    pub refused_full: u64,
    /// Reads of a flipped byte.
    pub reads_flipped: u64,
    /// Bytes that are currently unsynced.
    pub unsynced_bytes: u64,
    /// File creations, renames and removals that are currently unsynced.
    pub unsynced_names: u64,
}

impl Ledger {
    /// The initial ledger for this process.
    pub fn of_this_process() -> Self {
        Self { pid: std::process::id().cast_signed(), ..Self::default() }
    }
}
