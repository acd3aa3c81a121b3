//! Prevents a binary from using another state machine's data.
//!
//! Since format version 4, every upgrade entry and every snapshot records the state machine's name.
//! A data directory therefore has the name in its log until a snapshot replaces that entry, and a
//! backup always has it.

use std::io;
use std::path::Path;

use raft_core::Entry;

use crate::envelope::Content;
use crate::error::{IoContext as _, MachineMismatch, StorageError};
use crate::state_machine::StateMachine;

/// Checks the name in an entry or a snapshot. It is empty before format version 4.
pub(crate) fn check<S: StateMachine>(found: &[u8]) -> io::Result<()> {
    const { assert!(!S::NAME.is_empty(), "the name of a state machine must not be empty") };
    if found.is_empty() || found == S::NAME.as_bytes() {
        return Ok(());
    }
    let found = String::from_utf8_lossy(found).into_owned();
    Err(io::Error::other(MachineMismatch { found, expected: S::NAME }))
}

/// Checks the names in the log of the data directory `dir`, before any of its entries is applied.
pub(crate) fn check_log<S: StateMachine>(
    entries: &[Entry],
    dir: &Path,
) -> Result<(), StorageError> {
    for content in entries.iter().filter_map(Content::from_entry) {
        if let Content::Upgrade(upgrade) = content {
            check::<S>(&upgrade.machine).during("use", dir)?;
        }
    }
    Ok(())
}
