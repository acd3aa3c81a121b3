//! Helpers specific to the `chaos-ctl` tests.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use std::sync::LazyLock;

use chaos_ctl::process::procfs::Stat;
use serde_json::Value;
use test_support::{Cluster, output, root, text, wait_for};

pub(crate) const CHAOS_CTL: &str = env!("CARGO_BIN_EXE_chaos-ctl");

/// The command `chaos-ctl ARGS…` in `dir`, with piped output. It does not specify a cluster file.
pub(crate) fn chaos_ctl_in(dir: impl AsRef<Path>, args: &[&str]) -> Command {
    let mut command = Command::new(CHAOS_CTL);
    command.args(args).current_dir(dir).env_remove("COLUMNS");
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Runs [`chaos_ctl_in`] to completion.
#[track_caller]
pub(crate) fn run_in(dir: impl AsRef<Path>, args: &[&str]) -> Output {
    output(&mut chaos_ctl_in(dir, args))
}

/// `PATH` with the Python interpreter's directory prepended. A run starts many Python processes,
/// and a version manager's shim would cost more than the process itself.
pub(crate) fn path_with_python() -> &'static str {
    static PATH: LazyLock<String> = LazyLock::new(|| {
        let script = "import os, sys; print(os.path.dirname(sys.executable), end='')";
        let dir = text(&output(Command::new("python3").args(["-c", script])).stdout);
        format!("{dir}:{}", std::env::var("PATH").unwrap())
    });
    &PATH
}

/// Probes whether link faults work on systems other than `raft-server`. Skips the test if not.
pub(crate) fn intercepts_links() -> bool {
    chaos_intercept::check_links(Path::new(CHAOS_CTL)).map_err(test_support::skip).is_ok()
}

/// Like [`intercepts_links`], for disk faults.
pub(crate) fn intercepts_disks() -> bool {
    let checked = chaos_intercept::check_disks(Path::new(CHAOS_CTL), &std::env::temp_dir());
    checked.map_err(test_support::skip).is_ok()
}

/// The exit code. Panics if the process was killed by a signal.
pub(crate) fn code(output: &Output) -> i32 {
    output.status.code().unwrap_or_else(|| panic!("{output:?}"))
}

/// Copies a built-in scenario, and limits its workload to a fixed rate. Its warm-up ends as soon as
/// enough entries are committed. Returns the path of the copy.
pub(crate) fn paced(cluster: &Cluster, scenario: &str) -> String {
    let name = format!("{scenario}.yaml");
    let yaml = fs::read_to_string(root().join("configs/scenarios").join(&name)).unwrap();
    let path = cluster.path(&name);
    // In a file, the limits would apply to a debug build too.
    let lines = yaml.split_inclusive('\n').filter(|line| !line.starts_with("expect:"));
    fs::write(&path, lines.collect::<String>() + "warmup: 0s\nload: {concurrency: 4, rate: 200}\n")
        .unwrap();
    path.display().to_string()
}

/// Creates a shell script that replaces a binary.
pub(crate) fn write_script(cluster: &Cluster, name: &str, body: &str) -> PathBuf {
    let path = cluster.path(name);
    fs::write(&path, format!("#!/bin/sh\n{body}\n")).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    path
}

/// Waits until scripts have written this many lines to the file `pids`.
pub(crate) fn script_pids(cluster: &Cluster, count: usize) -> Vec<i32> {
    wait_for(&format!("{count} pids"), || {
        let text = fs::read_to_string(cluster.path("pids")).unwrap_or_default();
        let pids: Vec<i32> = text.lines().map_while(|line| line.parse().ok()).collect();
        (count <= pids.len()).then_some(pids)
    })
}

fn is_alive(pid: i32) -> bool {
    Stat::of(pid).is_some_and(|stat| stat.is_alive())
}

pub(crate) fn wait_until_gone(pids: &[i32]) {
    for &pid in pids {
        wait_for(&format!("process {pid} to exit"), || !is_alive(pid));
    }
}

pub(crate) fn assert_alive(pids: &[i32]) {
    for &pid in pids {
        assert!(is_alive(pid), "process {pid} has exited");
    }
}

/// Parses an event log. Ignores a last line that is still being written.
pub(crate) fn events(path: &Path) -> Vec<Value> {
    let log = text(&fs::read(path).unwrap());
    let lines = log.split_inclusive('\n').filter(|line| line.ends_with('\n'));
    lines.map(|line| serde_json::from_str(line).unwrap()).collect()
}

pub(crate) fn of_kind<'a>(events: &'a [Value], kind: &str) -> Vec<&'a Value> {
    events.iter().filter(|event| event["kind"] == kind).collect()
}

/// Whether `up` has injected all of its `--max-faults`.
pub(crate) fn random_faults_are_over(cluster: &Cluster) -> bool {
    let events = fs::read_to_string(cluster.path(".raft/test/events.jsonl")).unwrap();
    events.contains("that was the last fault")
}
