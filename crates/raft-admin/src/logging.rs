//! Logging: one line per event, on stderr.

mod stderr;

use std::io::{IsTerminal as _, stderr};

use tracing_subscriber::EnvFilter;

pub(crate) use self::stderr::{LogWriter, flush};

/// The log format.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
#[non_exhaustive]
pub enum LogFormat {
    /// Human-readable text.
    #[default]
    Text,
    /// One JSON object per line, for log collectors.
    Json,
}

/// The log verbosity.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
#[non_exhaustive]
pub enum LogLevel {
    /// Fatal errors.
    Error,
    /// Problems that need an operator's attention.
    Warn,
    /// Role, leader and connection changes.
    #[default]
    Info,
    /// Debugging details.
    Debug,
    /// Everything.
    Trace,
}

impl LogLevel {
    /// Returns the filter for this level. Libraries are limited to warnings at most levels, because
    /// their debug output would hide the node's own lines.
    fn directives(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warn => "warn",
            Self::Info => "warn,raft_server=info,raft_admin=info,raft_etcd=info",
            Self::Debug => {
                "warn,raft_server=debug,raft_admin=debug,raft_etcd=debug,raft_replica=debug"
            }
            Self::Trace => "debug,raft_server=trace,raft_admin=trace,raft_replica=trace",
        }
    }
}

/// Initialises logging. `level` overrides `RUST_LOG`, which overrides the default.
///
/// A background thread writes the lines. If stderr is not being read, the oldest lines are dropped,
/// so logging never blocks the process. When the calling thread exits, it waits up to a second for
/// the remaining lines to be flushed.
pub fn init(level: Option<LogLevel>, format: LogFormat) -> Result<(), String> {
    let environment = std::env::var("RUST_LOG").ok().filter(|value| !value.is_empty());
    let directives = match (level, &environment) {
        (Some(level), _) => level.directives(),
        (None, Some(directives)) => directives.as_str(),
        (None, None) => LogLevel::default().directives(),
    };
    let filter = EnvFilter::try_new(directives)
        .map_err(|error| format!("RUST_LOG={directives} is not a valid log filter: {error}"))?;
    let builder = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(|| LogWriter)
        // A line that cannot be written is lost. Otherwise `tracing` would report the error to
        // stderr, and panic if that failed too.
        .log_internal_errors(false)
        .with_ansi(stderr().is_terminal())
        .with_target(false);
    let started = match format {
        LogFormat::Text => builder.try_init(),
        LogFormat::Json => builder.json().flatten_event(true).try_init(),
    };
    started.map_err(|error| format!("could not start logging: {error}"))?;
    stderr::start();
    Ok(())
}
