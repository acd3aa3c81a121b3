//! Finds the binaries of this workspace.

use std::collections::BTreeMap;
use std::env;
use std::path::PathBuf;
use std::process::Command;
use std::sync::{Arc, Mutex, OnceLock};

use crate::watchdog;

/// The path of a workspace binary. Builds it first if it may be out of date.
pub fn built(name: &str) -> PathBuf {
    // Cargo builds the binaries of the tested package, but no others.
    if env::var_os("CARGO_PKG_NAME").is_none_or(|package| package != name) {
        build_once("");
    }
    build_dir().join(name)
}

/// Like [`built`], for an example.
pub fn example(name: &str) -> PathBuf {
    build_once(&format!("--example {name}"));
    build_dir().join("examples").join(name)
}

/// The profile's directory. A test binary is in its subdirectory `build/PACKAGE/HASH/out`.
fn build_dir() -> PathBuf {
    env::current_exe().unwrap().ancestors().nth(5).unwrap().to_owned()
}

fn build_once(targets: &str) {
    // A build must not block the tests that need other targets.
    static BUILDS: Mutex<BTreeMap<String, Arc<OnceLock<()>>>> = Mutex::new(BTreeMap::new());
    let once = Arc::clone(BUILDS.lock().unwrap().entry(targets.to_owned()).or_default());
    once.get_or_init(|| build(targets));
}

/// Builds the workspace and these additional targets.
fn build(targets: &str) {
    let _paused = watchdog::PAUSE.lock();
    let dir = build_dir();
    let profile = dir.file_name().filter(|name| *name != "debug").unwrap_or("test".as_ref());
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["build", "--quiet", "--locked", "--workspace"]);
    // Select the same targets as `cargo test`, or cargo would rebuild many dependencies.
    cargo.args(["--bins", "--tests"]).args(targets.split_whitespace());
    cargo.arg("--profile").arg(profile).arg("--target-dir").arg(dir.parent().unwrap());
    // Cargo sets these variables for the test. A build script that reads them would run again.
    for (name, _) in env::vars_os() {
        let starts = ["CARGO_PKG_", "CARGO_MANIFEST_"];
        if starts.iter().any(|start| name.to_string_lossy().starts_with(start)) {
            cargo.env_remove(name);
        }
    }
    assert!(
        cargo.current_dir(crate::root()).status().unwrap().success(),
        "the workspace build failed"
    );
}
