//! Logging: one line per event, on stderr.

pub(crate) mod throttle;

pub use raft_admin::logging::{LogFormat, LogLevel, init};
