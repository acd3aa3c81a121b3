//! Runs an unmodified binary, and intercepts its connections and syncs with seccomp user
//! notifications.
//!
//! A *launcher* is `chaos-ctl` invoked with a hidden first argument. It runs a command as its
//! child, and terminates all of that command's processes. It uses a seccomp filter to redirect
//! their connections to proxies, and to keep a copy of their durable data for simulating power
//! loss. docs/dev/syscall-interception.md describes the design.

mod args;
mod attempts;
mod caller;
mod check;
mod connect;
mod disk;
mod filter;
mod interceptor;
mod launch;
mod processes;
mod sys;

#[cfg(test)]
use test_support as _;

use std::process::ExitCode;

pub use args::Launcher;
pub use check::{check_disks, check_links, check_syncs};
pub use connect::{count_direct_connections, count_refusals};
pub use disk::{Disk, Lost, PowerLossError};
pub use processes::signal;

/// Marks the launcher's own messages in a node's log.
pub const ERROR_PREFIX: &str = "chaos-ctl launcher: ";

/// The last log line of a node that may have exited because of the filter.
pub const INTERRUPTED: &str =
    "a signal interrupted a call in the filter, so the call may have failed with EINTR";

/// The exit code when the launcher itself fails, as in `env` and `timeout`.
const LAUNCHER_FAILED: u8 = 125;

/// Runs the launcher if the command-line arguments request it. Must be called before any thread is
/// spawned.
pub fn run_if_launcher() -> Option<ExitCode> {
    let mut args = std::env::args_os().skip(1);
    let outcome = match args.next()?.to_str()? {
        args::LAUNCH => match Launcher::parse(args) {
            Some((launcher, command)) => launch::run(launcher, &command),
            None => Err("invalid launcher arguments".to_owned()),
        },
        check::CONNECT => check::connect(args.next()),
        check::WRITE => check::write(args.next()),
        _ => return None,
    };
    Some(outcome.unwrap_or_else(|error| {
        print_error(&error);
        LAUNCHER_FAILED.into()
    }))
}

/// Writes to standard error, which is the node's or the client's log file.
fn print_error(error: &str) {
    use std::io::Write as _;
    // The launcher must keep running even if the log file is on a full disk.
    writeln!(std::io::stderr(), "{ERROR_PREFIX}{error}").ok();
}
