//! `scripts/local-cluster.sh` in an almost empty environment.

use std::env;
use std::os::unix::fs::symlink;
use std::process::Command;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/local-cluster.sh");

#[test]
fn missing_cargo_is_reported_without_home() {
    let tools = tempfile::tempdir().unwrap();
    let path = env::var_os("PATH").unwrap();
    for tool in ["bash", "dirname", "uname"] {
        let binary = env::split_paths(&path).map(|dir| dir.join(tool)).find(|file| file.is_file());
        symlink(binary.unwrap(), tools.path().join(tool)).unwrap();
    }
    let mut command = Command::new(SCRIPT);
    command.env_clear().env("PATH", tools.path()).env("CARGO_HOME", tools.path());
    let output = test_support::output(&mut command);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(stderr.starts_with("error: cargo is not installed"), "{stderr}");
    assert_eq!(output.status.code(), Some(2));
}
