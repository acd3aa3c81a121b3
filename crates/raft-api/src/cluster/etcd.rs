//! The section `etcd`: the limits of etcd's API, and automatic compaction.

use std::time::Duration;

use super::raw;
use super::validate::within;
use raft_console::units::{ByteSize, Count, HumanDuration};
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Source};

const OPERATIONS_MAX: u64 = 128;

/// etcd waits ten minutes. An idle watch then resumes at a revision that is already compacted.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);

/// The settings of etcd's API.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EtcdConfig {
    /// The maximum size of a request that writes, in bytes. `None` means the maximum size of a command.
    pub request_bytes_max: Option<u64>,
    /// The maximum number of comparisons of a transaction, and of operations in each branch.
    pub operations_max: u64,
    /// The time without events after which a watch gets a progress notification, if it has asked for them.
    pub progress_interval: Duration,
    /// The history that automatic compaction keeps. `None` means that only its size limits the history.
    pub retention: Option<Retention>,
}

/// The history that automatic compaction keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Retention {
    /// The revisions of this past time.
    Age(Duration),
    /// This number of revisions.
    Revisions(u64),
}

pub(super) fn check(
    source: &Source,
    etcd: &raw::Etcd,
    command_bytes_max: u64,
) -> Result<EtcdConfig, ConfigError> {
    let at = |key| [Key("etcd"), Key(key)];
    if let Some(size) = etcd.request_max {
        within(source, &at("request_max"), size, [ByteSize(1), ByteSize(command_bytes_max)])
            .map_err(|error| error.with_hint("`raft.command_max` is the upper limit"))?;
    }
    let operations = etcd.operations_max.unwrap_or(Count(OPERATIONS_MAX));
    within(source, &at("operations_max"), operations, [Count(1), Count(u32::MAX.into())])?;
    let times = [Duration::from_millis(100), Duration::from_hours(24 * 3650)].map(HumanDuration);
    let interval = etcd.progress_interval.unwrap_or(HumanDuration(PROGRESS_INTERVAL));
    within(source, &at("progress_interval"), interval, times)?;
    let retention = match (etcd.keep_age, etcd.keep_revisions) {
        (None, None) => None,
        (Some(age), None) => {
            within(source, &at("keep_age"), age, times)?;
            Some(Retention::Age(age.0))
        }
        (None, Some(count)) => {
            within(source, &at("keep_revisions"), count, [Count(1), Count(1 << 60)])?;
            Some(Retention::Revisions(count.0))
        }
        (Some(_), Some(_)) => {
            let what = "`keep_age` and `keep_revisions` exclude each other";
            return Err(source.error(&at("keep_revisions"), what).with_hint("keep one of them"));
        }
    };
    Ok(EtcdConfig {
        request_bytes_max: etcd.request_max.map(|size| size.0),
        operations_max: operations.0,
        progress_interval: interval.0,
        retention,
    })
}
