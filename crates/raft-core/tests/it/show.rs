//! Formats values for script output, where it differs from `Display`.

use raft_core::Entry;

pub(crate) fn entries(entries: &[Entry]) -> String {
    entries.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}
