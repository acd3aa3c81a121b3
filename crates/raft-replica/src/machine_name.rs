//! Keeps a program from using the data of another state machine.
//!
//! From level 4 on, the name of the state machine is in each entry that raises the level or the rules,
//! and in each snapshot. So a data directory has the name in its log until a snapshot replaces that
//! entry, and a backup always has it.

use std::io;
use std::path::Path;

use raft_core::Entry;

use crate::envelope::Content;
use crate::error::{During as _, StorageError};
use crate::state_machine::StateMachine;

/// Data belongs to another state machine than that of this program.
#[derive(Debug, thiserror::Error)]
#[error("the data belongs to the state machine `{found}`, and this program runs `{own}`")]
struct OtherMachine {
    found: String,
    own: &'static str,
}

/// Checks the name in an entry or a snapshot. Data from before level 4 has an empty name.
pub(crate) fn check<S: StateMachine>(found: &[u8]) -> io::Result<()> {
    const { assert!(!S::NAME.is_empty(), "the name of a state machine must not be empty") };
    if found.is_empty() || found == S::NAME.as_bytes() {
        return Ok(());
    }
    let found = String::from_utf8_lossy(found).into_owned();
    Err(io::Error::other(OtherMachine { found, own: S::NAME }))
}

/// Checks the names in the log of the data directory `dir`, before any of its entries is applied.
pub(crate) fn check_log<S: StateMachine>(
    entries: &[Entry],
    dir: &Path,
) -> Result<(), StorageError> {
    for content in entries.iter().filter_map(Content::of) {
        if let Content::Upgrade(upgrade) = content {
            check::<S>(&upgrade.machine).during("use", dir)?;
        }
    }
    Ok(())
}

/// Whether an error comes from [`check`].
pub(crate) fn is_mismatch(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.downcast_ref::<OtherMachine>().is_some())
}
