//! Converts etcd's timing and limit flags to the `raft`, `storage` and `etcd` sections.

use std::time::Duration;

use raft_api::cluster::settings::{
    COMMAND_MAX, HEARTBEATS_PER_ELECTION_MIN, KEEP_AGE, KEEPALIVE_INTERVAL, KEEPALIVE_TIMEOUT,
    OPERATIONS_MAX, PROGRESS_INTERVAL, QUOTA, SLOW_REQUEST, Setting,
};
use raft_console::exit::Failure;
use raft_console::units::HumanDuration;

use super::data_dir::NODE_DIR;
use super::table::{parse_duration, parse_int};
use super::{Flags, invalid_value};

// etcd's defaults, where they differ from those of the cluster file.
pub(super) const HEARTBEAT_MS: u64 = 100;
pub(super) const ELECTION_TIMEOUT_MS: u64 = 1000;
pub(super) const REQUEST_BYTES: u64 = 3 << 19;

/// An upper bound on the bytes that a command adds to its request.
const COMMAND_OVERHEAD: u64 = 1 << 20;
const REQUEST_BYTES_MAX: u64 = COMMAND_MAX.max.0 - COMMAND_OVERHEAD;

type Lines = Result<String, Failure>;

impl Flags {
    /// Returns the YAML for these sections as consecutive fragments, so that each invalid flag is
    /// reported separately.
    pub(super) fn settings(&self) -> [Lines; 6] {
        let operations = self.positive_int("max-txn-ops", OPERATIONS_MAX.default.0);
        [
            self.timing_lines(),
            self.size_lines(),
            operations.map(|count| format!("  operations_max: {count}\n")),
            self.duration(
                "watch-progress-notify-interval",
                "progress_interval",
                PROGRESS_INTERVAL.min,
            ),
            self.retention(),
            self.storage(),
        ]
    }

    pub(super) fn keepalive_interval(&self) -> Result<Duration, Failure> {
        self.duration_setting("grpc-keepalive-interval", &KEEPALIVE_INTERVAL)
    }

    pub(super) fn keepalive_timeout(&self) -> Result<Duration, Failure> {
        self.duration_setting("grpc-keepalive-timeout", &KEEPALIVE_TIMEOUT)
    }

    /// etcd has separate thresholds for applying a request and for the whole call. Here, the lower
    /// of the two applies to the whole call.
    pub(super) fn slow_request(&self) -> Result<Duration, Failure> {
        let flags = ["warning-apply-duration", "warning-unary-request-duration"];
        let given = flags.into_iter().filter(|flag| self.value(flag).is_some());
        let times: Vec<_> = given
            .map(|flag| self.duration_setting(flag, &SLOW_REQUEST))
            .collect::<Result<_, _>>()?;
        Ok(times.into_iter().min().unwrap_or(SLOW_REQUEST.default.0))
    }

    /// As in etcd, a zero or negative duration selects the default.
    fn duration_setting(
        &self,
        flag: &str,
        setting: &Setting<HumanDuration>,
    ) -> Result<Duration, Failure> {
        let time = parse_flag_duration(flag, self.value(flag).unwrap_or("0"))?;
        Ok(if time.is_zero() {
            setting.default.0
        } else {
            time.clamp(setting.min.0, setting.max.0)
        })
    }

    fn timing_lines(&self) -> Lines {
        let heartbeat = self.positive_int("heartbeat-interval", HEARTBEAT_MS)?;
        let timeout = self.positive_int("election-timeout", ELECTION_TIMEOUT_MS)?;
        if timeout / u64::from(HEARTBEATS_PER_ELECTION_MIN) < heartbeat {
            return Err(Failure::usage(format!(
                "--election-timeout {timeout} is less than three times --heartbeat-interval {heartbeat}"
            )));
        }
        let timeout_max = timeout.saturating_mul(2);
        Ok(format!(
            "raft:\n  heartbeat: {heartbeat}ms\n  election_timeout: {timeout}-{timeout_max}ms\n"
        ))
    }

    /// Returns the end of the `raft` section and the start of `etcd`.
    fn size_lines(&self) -> Lines {
        let request = self.positive_int("max-request-bytes", REQUEST_BYTES)?.min(REQUEST_BYTES_MAX);
        let command = (request + COMMAND_OVERHEAD).max(COMMAND_MAX.default.0);
        Ok(format!(
            "  command_max: {command}\n  \
             snapshot: {{entries: 1g, bytes: 128MiB}} # The history makes a snapshot large.\n\
             etcd:\n  request_max: {request}\n"
        ))
    }

    pub(super) fn storage(&self) -> Lines {
        const FLAG: &str = "quota-backend-bytes";
        let value = self.value(FLAG).unwrap_or("0");
        let quota = match parse_int(value).ok_or_else(|| invalid_value(FLAG, value, "a number"))? {
            // In etcd, 0 means the default and a negative number disables the quota. Here, both
            // mean the default.
            ..=0 => String::new(),
            bytes => format!("  quota: {}\n", bytes.unsigned_abs().clamp(QUOTA.min.0, QUOTA.max.0)),
        };
        Ok(format!("storage:\n  dir: {NODE_DIR}\n  history: 1GiB\n  history_saved: 1GiB\n{quota}"))
    }

    /// Returns the auto-compaction line, if enabled.
    fn retention(&self) -> Lines {
        const FLAG: &str = "auto-compaction-retention";
        let mode = self.choice("auto-compaction-mode", &["periodic", "revision"])?;
        let value = self.value(FLAG).unwrap_or("0");
        match (mode, value.parse::<u64>()) {
            (_, Ok(0)) => Ok(String::new()),
            _ if value.starts_with('-') => Err(invalid_value(FLAG, value, "a positive retention")),
            ("revision", Ok(count)) => Ok(format!("  keep_revisions: {count}\n")),
            // In revision mode, etcd converts a duration to nanoseconds and retains that many
            // revisions, so in practice it never compacts. Only validate the value.
            ("revision", Err(_)) => self.duration(FLAG, "", KEEP_AGE.min).map(|_| String::new()),
            (_, Ok(hours)) => Ok(format!("  keep_age: {hours}h\n")),
            (_, Err(_)) => self.duration(FLAG, "keep_age", KEEP_AGE.min),
        }
    }

    /// Returns the `key` line for a duration flag, unless the duration is 0.
    fn duration(&self, flag: &str, key: &str, min: HumanDuration) -> Lines {
        let time = parse_flag_duration(flag, self.value(flag).unwrap_or("0"))?;
        let clamped = HumanDuration(time).max(min);
        Ok(if time.is_zero() { String::new() } else { format!("  {key}: {clamped}\n") })
    }

    fn positive_int(&self, flag: &str, default: u64) -> Result<u64, Failure> {
        let Some(value) = self.value(flag) else { return Ok(default) };
        let number = parse_int(value)
            .and_then(|number| u64::try_from(number).ok())
            .filter(|&number| number > 0);
        number.ok_or_else(|| invalid_value(flag, value, "a positive integer"))
    }
}

pub(super) fn parse_flag_duration(flag: &str, value: &str) -> Result<Duration, Failure> {
    parse_duration(value)
        .ok_or_else(|| invalid_value(flag, value, "a duration with a unit, such as 30s or 1h30m"))
}
