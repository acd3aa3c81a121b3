//! The `etcd` section: etcd API limits, client keepalive and auto-compaction.

use std::time::Duration;

use raft_console::units::ByteSize;
use raft_console::yaml::Step::Key;
use raft_console::yaml::{ConfigError, Source};

use super::raw;
use super::settings::{self, Limits};

/// etcd API settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EtcdConfig {
    /// The maximum size of a write request, in bytes. `None` means the maximum command size.
    pub request_bytes_max: Option<u64>,
    /// The maximum number of comparisons in a transaction, and of operations in each branch.
    pub operations_max: u64,
    /// The interval between progress notifications for idle watches that requested them.
    pub progress_interval: Duration,
    /// The interval between keepalive pings to each gRPC client.
    pub keepalive_interval: Duration,
    /// How long a client may take to respond to a keepalive ping.
    pub keepalive_timeout: Duration,
    /// The duration from which a key-value request is logged as slow.
    pub slow_request: Duration,
    /// The auto-compaction retention. With `None`, the history is bounded only by size.
    pub retention: Option<Retention>,
    /// Whether the configuration comes from etcd's flags. These keep etcd's defaults: an `http` URL
    /// disables TLS, and every trusted certificate has full access.
    pub is_from_flags: bool,
}

/// How much history auto-compaction retains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Retention {
    /// Revisions up to this age.
    Age(Duration),
    /// This many revisions.
    Revisions(u64),
}

pub(super) fn check(
    source: &Source,
    etcd: &raw::Etcd,
    command_bytes_max: u64,
) -> Result<EtcdConfig, ConfigError> {
    if let Some(size) = etcd.request_max {
        let limits = Limits { max: ByteSize(command_bytes_max), ..settings::REQUEST_MAX };
        limits
            .check(source, size)
            .map_err(|error| error.with_hint("`raft.command_max` is the upper limit"))?;
    }
    Ok(EtcdConfig {
        request_bytes_max: etcd.request_max.map(u64::from),
        operations_max: settings::OPERATIONS_MAX.value(source, etcd.operations_max)?.0,
        progress_interval: settings::PROGRESS_INTERVAL.value(source, etcd.progress_interval)?.0,
        keepalive_interval: settings::KEEPALIVE_INTERVAL.value(source, etcd.keepalive_interval)?.0,
        keepalive_timeout: settings::KEEPALIVE_TIMEOUT.value(source, etcd.keepalive_timeout)?.0,
        slow_request: settings::SLOW_REQUEST.value(source, etcd.slow_request)?.0,
        retention: retention(source, etcd)?,
        is_from_flags: false,
    })
}

fn retention(source: &Source, etcd: &raw::Etcd) -> Result<Option<Retention>, ConfigError> {
    match (etcd.keep_age, etcd.keep_revisions) {
        (None, None) => Ok(None),
        (Some(age), None) => {
            settings::KEEP_AGE.check(source, age)?;
            Ok(Some(Retention::Age(age.0)))
        }
        (None, Some(count)) => {
            settings::KEEP_REVISIONS.check(source, count)?;
            Ok(Some(Retention::Revisions(count.0)))
        }
        (Some(_), Some(_)) => {
            let location = [Key("etcd"), Key("keep_revisions")];
            let message = "`keep_age` and `keep_revisions` are mutually exclusive";
            Err(source.error(&location, message).with_hint("keep one of them"))
        }
    }
}
