//! Internal: what the tests of several crates share.

#![expect(clippy::unwrap_used, reason = "only tests use this crate")]

mod programs;
mod servers;

use std::path::{Path, PathBuf};

pub use programs::{built, chromium, example, installed, skip, works};
pub use servers::{Node, cluster_yaml, free_ports, server};

/// The root of the workspace.
pub fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap()
}

/// The commands after a prompt in a page of the manual, each on one line.
pub fn console_commands(page: &str) -> Vec<String> {
    let joined = page.replace("\\\n", "");
    joined
        .lines()
        .filter_map(|line| line.trim_start().strip_prefix("$ "))
        .map(str::to_owned)
        .collect()
}

/// The code blocks of one language in a page of the manual.
pub fn code_blocks<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    page.split("```").filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}
