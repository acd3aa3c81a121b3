//! The default and limits of each setting in the cluster file.
//!
//! Validation, the schema, the manual and the etcd flags all use these definitions. A setting
//! without limits is a plain constant holding its default.

mod definition;

use std::time::Duration;

use raft_console::units::{ByteSize, Count, DurationRange, HumanDuration};

#[cfg(test)]
pub(super) use self::definition::schema::default_is;
pub use self::definition::{Limits, Setting};
use super::StorageConfig;

/// The maximum for settings that are bounded in practice only by physical memory.
const SIZE_MAX: ByteSize = ByteSize(1 << 50);

const TEN_YEARS: HumanDuration = HumanDuration(Duration::from_hours(24 * 3650));

// The `cluster` section.

pub const NAME: &str = "default";
pub const HOST: &str = "127.0.0.1";
pub const BASE_PORT: u16 = 7000;

// The `raft` section.

pub const HEARTBEAT: Setting<HumanDuration> = Setting {
    key: "raft.heartbeat",
    default: HumanDuration(Duration::from_millis(50)),
    min: HumanDuration(Duration::from_millis(1)),
    max: HumanDuration(Duration::from_mins(1)),
};

pub const ELECTION_TIMEOUT: DurationRange =
    DurationRange::new(Duration::from_millis(300), Duration::from_millis(600))
        .expect("the bounds are in order");

/// The minimum number of heartbeats per election timeout, allowing for one late and one lost
/// heartbeat.
pub const HEARTBEATS_PER_ELECTION_MIN: u32 = 3;

/// Limits for the upper bound of the election timeout.
pub const ELECTION_TIMEOUT_END: Limits<HumanDuration> = Limits {
    key: "raft.election_timeout",
    min: HumanDuration(Duration::ZERO),
    max: HumanDuration(Duration::from_mins(10)),
};

pub const FAST_FAILOVER: bool = true;

pub const COMMAND_MAX: Setting<ByteSize> = Setting {
    key: "raft.command_max",
    default: ByteSize(4 << 20),
    min: ByteSize(1 << 10),
    max: ByteSize(raft_api::pb::COMMAND_BYTES_MAX as u64),
};

pub const SNAPSHOT_ENTRIES: Setting<Count> = Setting {
    key: "raft.snapshot.entries",
    default: Count(u64::MAX),
    min: Count(1),
    max: Count(u64::MAX),
};

pub const SNAPSHOT_BYTES: Setting<ByteSize> = Setting {
    key: "raft.snapshot.bytes",
    default: ByteSize(32 << 20),
    min: ByteSize(4 << 10),
    max: ByteSize(1 << 40),
};

pub const SNAPSHOT_TRAILING: Count = Count(10_000);

// The `storage` section.

pub const DATA_DIR: &str = ".raft/{name}/n{id}";

pub const SEGMENT: Setting<ByteSize> = Setting {
    key: "storage.segment",
    default: ByteSize(64 << 20),
    min: ByteSize(64 << 10),
    max: ByteSize(1 << 30),
};

pub const SCRUB_INTERVAL: Setting<HumanDuration> = Setting {
    key: "storage.scrub_interval",
    default: HumanDuration(Duration::from_hours(1)),
    min: HumanDuration(Duration::from_millis(100)),
    max: TEN_YEARS,
};

pub const MEMORY: Limits<ByteSize> =
    Limits { key: "storage.memory", min: ByteSize(StorageConfig::MEMORY_MIN), max: SIZE_MAX };

pub const QUOTA: Limits<ByteSize> =
    Limits { key: "storage.quota", min: ByteSize(4 << 10), max: SIZE_MAX };

pub const HISTORY: Limits<ByteSize> =
    Limits { key: "storage.history", min: ByteSize(1 << 20), max: SIZE_MAX };

/// The default of `storage.history` if nothing is expected to compact the history.
pub const HISTORY_DEFAULT: ByteSize = ByteSize(64 << 20);

/// The default of `storage.history` with a retention, or with clients that compact.
pub const HISTORY_WITH_COMPACTION: ByteSize = ByteSize(1 << 30);

/// Also capped by `storage.history`.
pub const HISTORY_SAVED: Limits<ByteSize> = Limits { key: "storage.history_saved", ..HISTORY };

// The `etcd` section.

/// Also capped by `raft.command_max`.
pub const REQUEST_MAX: Limits<ByteSize> =
    Limits { key: "etcd.request_max", min: ByteSize(1), max: COMMAND_MAX.max };

pub const OPERATIONS_MAX: Setting<Count> = Setting {
    key: "etcd.operations_max",
    default: Count(128),
    min: Count(1),
    max: Count(u32::MAX as u64),
};

/// With etcd's default of ten minutes, an idle watch would resume at a compacted revision.
pub const PROGRESS_INTERVAL: Setting<HumanDuration> = Setting {
    key: "etcd.progress_interval",
    default: HumanDuration(Duration::from_secs(5)),
    min: HumanDuration(Duration::from_millis(100)),
    max: TEN_YEARS,
};

/// The default is etcd's, and the minimum is gRPC's.
pub const KEEPALIVE_INTERVAL: Setting<HumanDuration> = Setting {
    key: "etcd.keepalive_interval",
    default: HumanDuration(Duration::from_hours(2)),
    min: HumanDuration(Duration::from_secs(1)),
    max: TEN_YEARS,
};

pub const KEEPALIVE_TIMEOUT: Setting<HumanDuration> = Setting {
    key: "etcd.keepalive_timeout",
    default: HumanDuration(Duration::from_secs(20)),
    min: HumanDuration(Duration::from_millis(100)),
    max: TEN_YEARS,
};

pub const SLOW_REQUEST: Setting<HumanDuration> = Setting {
    key: "etcd.slow_request",
    default: HumanDuration(Duration::from_millis(300)),
    min: HumanDuration(Duration::from_millis(1)),
    max: TEN_YEARS,
};

pub const KEEP_AGE: Limits<HumanDuration> =
    Limits { key: "etcd.keep_age", min: HumanDuration(Duration::from_millis(100)), max: TEN_YEARS };

pub const KEEP_REVISIONS: Limits<Count> =
    Limits { key: "etcd.keep_revisions", min: Count(1), max: Count(1 << 60) };

// The `auth` section. The defaults match etcd's.

pub const BCRYPT_COST: Setting<Count> =
    Setting { key: "auth.bcrypt_cost", default: Count(10), min: Count(4), max: Count(31) };

pub const TOKEN_TTL: Setting<HumanDuration> = Setting {
    key: "auth.token_ttl",
    default: HumanDuration(Duration::from_mins(5)),
    min: HumanDuration(Duration::from_secs(1)),
    max: HumanDuration(Duration::from_hours(24 * 36_500)),
};

pub const AUTH_CERTIFICATES: bool = true;

// The `tls` section.

pub const TLS_OVERLAP: Setting<HumanDuration> = Setting {
    key: "tls.overlap",
    default: HumanDuration(Duration::ZERO),
    min: HumanDuration(Duration::ZERO),
    max: HumanDuration(Duration::from_hours(1)),
};

pub const TLS_OPTIONAL: bool = false;
pub const TLS_CHECK_HOST: bool = true;
pub const TLS_VERIFY: bool = true;

// The `runner` section.

pub const READY_TIMEOUT: Setting<HumanDuration> = Setting {
    key: "runner.ready_timeout",
    default: HumanDuration(Duration::from_secs(10)),
    min: HumanDuration(Duration::from_millis(1)),
    max: HumanDuration(Duration::from_hours(1)),
};

pub const STOP_GRACE: Setting<HumanDuration> = Setting {
    key: "runner.stop.grace",
    default: HumanDuration(Duration::from_secs(5)),
    min: HumanDuration(Duration::from_millis(1)),
    max: HumanDuration(Duration::from_hours(1)),
};

pub const LOGS_DIR: &str = ".raft/{name}/logs";
