//! Runs an unchanged program, and intercepts its connections and syncs.
//!
//! This crate is internal to `chaos-ctl`. Its interface may change in any release.
//!
//! A *launcher* is the program `chaos-ctl` with a hidden first argument. It is the parent of a
//! command, and ends all processes of that command. Through a seccomp filter, it redirects their
//! connections to proxies, and keeps a copy of their durable data for a simulated power loss.
//! docs/dev/syscall-interception.md describes the design.

#![doc(hidden)]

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
pub use disk::{Disk, Lost, PowerLossError};
pub use processes::signal;

/// The last line in the log of a node that may have exited because of the filter.
pub const INTERRUPTED: &str =
    "a signal interrupted a call in the filter, so the call may have failed with EINTR";

/// The exit code after an error of the launcher itself, as for `env` and `timeout`.
const LAUNCHER_FAILED: u8 = 125;

/// Runs the launcher if the arguments of this process ask for it. The process must not have started
/// a thread yet.
pub fn run_if_launcher() -> Option<ExitCode> {
    let mut args = std::env::args_os().skip(1);
    let ended = match args.next()?.to_str()? {
        args::LAUNCH => match Launcher::parse(args) {
            Some((launcher, command)) => launch::run(launcher, &command),
            None => Err("the arguments of the launcher are invalid".to_owned()),
        },
        check::CONNECT => check::connect(args.next()),
        check::WRITE => check::write(args.next()),
        _ => return None,
    };
    Some(ended.unwrap_or_else(|error| {
        print_error(&error);
        LAUNCHER_FAILED.into()
    }))
}

/// Writes to the standard error, which is the log of the node or the client.
fn print_error(error: &str) {
    use std::io::Write as _;
    // The launcher must go on even if its log is on a full disk.
    writeln!(std::io::stderr(), "error: {error}").ok();
}
