//! Finds the binaries of this workspace.

use std::env;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use crate::watchdog;

/// The path of a program of this workspace. Builds the program first if it may be out of date.
pub fn built(name: &str) -> PathBuf {
    // Cargo builds the programs of the tested package, but no others.
    let is_own = env::var_os("CARGO_PKG_NAME").is_some_and(|package| package == name);
    if is_own { build_dir().join(name) } else { UP_TO_DATE.join(name) }
}

/// Like [`built`], for an example.
pub fn example(name: &str) -> PathBuf {
    UP_TO_DATE.join("examples").join(name)
}

fn build_dir() -> PathBuf {
    env::current_exe().unwrap().ancestors().nth(2).unwrap().to_owned()
}

/// The build directory. The first use builds the workspace, with the same targets as
/// `cargo test --workspace`. With other targets, cargo would compile many crates again.
static UP_TO_DATE: LazyLock<PathBuf> = LazyLock::new(|| {
    let _paused = watchdog::PAUSE.lock();
    let dir = build_dir();
    let profile = dir.file_name().filter(|name| *name != "debug").unwrap_or("test".as_ref());
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args("build --quiet --locked --workspace --bins --examples --tests".split(' '));
    cargo.arg("--profile").arg(profile).arg("--target-dir").arg(dir.parent().unwrap());
    // Cargo sets these variables for the test. A build script that reads them would run again.
    for (name, _) in env::vars_os() {
        let starts = ["CARGO_PKG_", "CARGO_MANIFEST_"];
        if starts.iter().any(|start| name.to_string_lossy().starts_with(start)) {
            cargo.env_remove(name);
        }
    }
    assert!(cargo.current_dir(crate::root()).status().unwrap().success(), "the programs compile");
    dir
});
