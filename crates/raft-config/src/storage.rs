//! The `storage` section: the WAL, scrubbing, and memory limits.

use std::time::Duration;

use raft_console::yaml::{ConfigError, Source};

use super::raw;
use super::settings::{self, Limits};

/// Disk and memory settings.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StorageConfig {
    /// The size of a WAL segment in bytes.
    pub segment_bytes: u64,
    /// The pause between two background scrubs of a node's files.
    pub scrub_interval: Duration,
    /// The memory budget in bytes for a node's state, Raft log and snapshots. With `None`, the
    /// server chooses it.
    pub memory: Option<u64>,
    /// The maximum memory for all keys and values. With `None`, it follows from `memory`.
    pub quota: Option<u64>,
    /// The maximum size of the revision history in memory.
    pub history_bytes: u64,
    /// The maximum size of the revision history in snapshots and backups. `u64::MAX` by default.
    pub history_saved_bytes: u64,
}

impl StorageConfig {
    /// The minimum supported value of `memory`.
    pub const MEMORY_MIN: u64 = 64 << 20;
}

pub(super) fn check(
    source: &Source,
    storage: &raw::Storage,
    has_retention: bool,
) -> Result<StorageConfig, ConfigError> {
    if let Some(memory) = storage.memory {
        settings::MEMORY.check(source, memory)?;
    }
    if let Some(quota) = storage.quota {
        settings::QUOTA.check(source, quota)?;
    }
    let default =
        if has_retention { settings::HISTORY_WITH_COMPACTION } else { settings::HISTORY_DEFAULT };
    let history = storage.history.unwrap_or(default);
    settings::HISTORY.check(source, history)?;
    if let Some(saved) = storage.history_saved {
        let limits = Limits { max: history, ..settings::HISTORY_SAVED };
        limits.check(source, saved).map_err(|error| {
            error.with_hint(format!("use a size between {} and `storage.history`", limits.min))
        })?;
    }
    Ok(StorageConfig {
        segment_bytes: settings::SEGMENT.value(source, storage.segment)?.0,
        scrub_interval: settings::SCRUB_INTERVAL.value(source, storage.scrub_interval)?.0,
        memory: storage.memory.map(u64::from),
        quota: storage.quota.map(u64::from),
        history_bytes: history.0,
        history_saved_bytes: storage.history_saved.map_or(u64::MAX, u64::from),
    })
}
