//! Converts etcd's timing and limit flags to the `raft`, `storage` and `etcd` sections.

use std::time::Duration;

use raft_config::settings::{
    COMMAND_MAX, HEARTBEATS_PER_ELECTION_MIN, HISTORY_WITH_COMPACTION, KEEP_AGE,
    KEEPALIVE_INTERVAL, KEEPALIVE_TIMEOUT, OPERATIONS_MAX, PROGRESS_INTERVAL, QUOTA, SLOW_REQUEST,
    Setting,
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
    pub(super) fn settings(&self) -> [Lines; 9] {
        let operations = self.positive_int("max-txn-ops", OPERATIONS_MAX.default.0);
        [
            self.timing_lines(),
            self.size_lines(),
            operations.map(|count| format!("  operations_max: {count}\n")),
            self.duration_line(&["watch-progress-notify-interval"], &PROGRESS_INTERVAL),
            self.duration_line(&["grpc-keepalive-interval"], &KEEPALIVE_INTERVAL),
            self.duration_line(&["grpc-keepalive-timeout"], &KEEPALIVE_TIMEOUT),
            // etcd has separate thresholds for applying a request and for the whole call. Here, the
            // lower of the two applies to the whole call.
            self.duration_line(
                &["warning-apply-duration", "warning-unary-request-duration"],
                &SLOW_REQUEST,
            ),
            self.retention(),
            self.storage(),
        ]
    }

    /// Returns a setting's line in the `etcd` section, with the lowest value among these flags.
    /// As in etcd, a zero or negative duration selects the default.
    fn duration_line(&self, flags: &[&str], setting: &Setting<HumanDuration>) -> Lines {
        let mut times = Vec::new();
        for flag in flags {
            let Some(value) = self.value(flag) else { continue };
            let time = parse_flag_duration(flag, value)?;
            times.push(if time.is_zero() { setting.default } else { HumanDuration(time) });
        }
        let Some(time) = times.into_iter().min() else { return Ok(String::new()) };
        let key = setting.key.trim_start_matches("etcd.");
        Ok(format!("  {key}: {}\n", time.clamp(setting.min, setting.max)))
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
        // etcd's clients, such as Kubernetes, compact the history themselves.
        Ok(format!("storage:\n  dir: {NODE_DIR}\n  history: {HISTORY_WITH_COMPACTION}\n{quota}"))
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
            ("revision", Err(_)) => parse_flag_duration(FLAG, value).map(|_| String::new()),
            (_, Ok(hours)) => Ok(format!("  keep_age: {hours}h\n")),
            (_, Err(_)) => {
                let age = parse_flag_duration(FLAG, value)?;
                let clamped = HumanDuration(age).max(KEEP_AGE.min);
                Ok(if age.is_zero() { String::new() } else { format!("  keep_age: {clamped}\n") })
            }
        }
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
