//! The test harness.
//!
//! Linking this crate gives a test binary a clean environment, a thread count, and a per-test
//! timeout. If a binary needs nothing else, add `use test_support as _`.

#![expect(clippy::unwrap_used, reason = "only tests use this crate")]

mod binaries;
mod capabilities;
#[cfg(feature = "cluster")]
mod cluster;
mod cpu;
mod permit;
mod process;
mod servers;
mod startup;
mod wait;
mod watchdog;

use std::path::{Path, PathBuf};

pub use binaries::{built, example};
pub use capabilities::{
    can_chown, chromium, chromium_flags, has_ipv6, has_python, installed, skip, works,
};
#[cfg(feature = "cluster")]
pub use cluster::{Cluster, connect, is_gone};
pub use permit::{Permit, admit};
pub use process::{KillOnDrop, captured_stderr, finish, output, processes_in, signal, text};
pub use servers::{cluster_yaml, free_ports, server};
pub use wait::{Attempt, SHORT_TIMEOUT, TIME_LIMIT, until, wait_for, within};

/// The root of the workspace.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

/// The commands after a `$` prompt on a manual page, with continuation lines joined.
pub fn console_commands(page: &str) -> Vec<String> {
    let joined = page.replace("\\\n", "");
    joined
        .lines()
        .filter_map(|line| line.trim_start().strip_prefix("$ "))
        .map(str::to_owned)
        .collect()
}

/// The code blocks in the given language on a manual page.
pub fn code_blocks<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    page.split("```").filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}
