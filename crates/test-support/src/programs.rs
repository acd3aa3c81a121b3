//! The programs that tests run: those of this workspace, and installed tools.

use std::fmt::Display;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;
use std::{env, io, thread};

/// Says that the test, or a part of it, cannot run on this machine. In CI, the test fails instead.
pub fn skip(why: impl Display) {
    let is_ci = env::var_os("CI").is_some_and(|value| !value.is_empty());
    assert!(!is_ci, "CI must run every test, but {why}");
    let test = thread::current().name().unwrap_or_default().to_owned();
    // The test runner hides what `eprintln` prints in a test that passes.
    io::stderr().write_all(format!("SKIPPED {test}: {why}\n").as_bytes()).unwrap();
}

/// Finds a tool in `PATH`, or [skips](skip) the test.
pub fn installed(name: &str) -> Option<PathBuf> {
    any_installed(&[name])
}

/// Finds a browser, or [skips](skip) the test.
pub fn chromium() -> Option<PathBuf> {
    any_installed(&["chromium", "chromium-browser", "google-chrome"])
}

fn any_installed(names: &[&str]) -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let mut files =
        env::split_paths(&path).flat_map(|dir| names.iter().map(move |it| dir.join(it)));
    let found = files.find(|file| file.is_file());
    if found.is_none() {
        skip(format_args!("{} is not installed", names[0]));
    }
    found
}

/// Whether this command succeeds. Otherwise it [skips](skip) the test.
pub fn works(command: &mut Command) -> bool {
    let failure = match command.output() {
        Ok(output) if output.status.success() => return true,
        Ok(output) => String::from_utf8_lossy(&output.stderr).into_owned(),
        Err(error) => error.to_string(),
    };
    skip(format_args!("{command:?} fails: {}", failure.trim()));
    false
}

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
