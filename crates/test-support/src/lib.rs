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

/// The code blocks of one language in a page of the manual.
pub fn code_blocks<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    page.split("```").filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}
