//! `raft-server disk-probe` reports its measurements, removes its files, and explains errors.

use std::path::Path;
use std::process::{Command, Output, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use test_support::until;

fn command(dir: &Path, more: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_raft-server"));
    command.arg("disk-probe").arg(dir).args(more).stdin(Stdio::null());
    command
}

fn probe(dir: &Path, more: &[&str]) -> Output {
    command(dir, more).output().unwrap()
}

fn is_empty(dir: &Path) -> bool {
    std::fs::read_dir(dir).unwrap().next().is_none()
}

#[test]
fn probe_reports_and_removes_its_files() {
    let dir = tempfile::tempdir().unwrap();
    let output = probe(dir.path(), &["-n", "25", "--size", "3k", "--json"]);
    assert!(output.status.success() && output.stderr.is_empty(), "{output:?}");
    let report: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((&report["block_bytes"], &report["count"]), (&3072.into(), &25.into()));
    let number = |value: &serde_json::Value| value.as_f64().unwrap();
    let trips = &report["round_trip"];
    assert_eq!(
        (&report["sync"][0]["writers"], &report["sync"][1]["writers"]),
        (&1.into(), &3.into())
    );
    let trip = |between: &str| &trips[between];
    let all = [
        &report["sync"][0],
        &report["sync"][1],
        trip("threads"),
        trip("processes"),
        trip("one_processor"),
    ];
    // A single-CPU machine has no two-CPU results.
    let two = Some(trip("two_processors")).filter(|results| !results.is_null());
    for results in all.into_iter().chain(two) {
        let [p50, p99, max] = ["p50_us", "p99_us", "max_us"].map(|name| number(&results[name]));
        assert!(
            p50 > 0.0 && p50 <= p99 && p99 <= max && number(&results["per_s"]) > 0.0,
            "{report:#}"
        );
    }
    let floor = 2.0 * number(&trips["processes"]["p50_us"]) + number(&report["sync"][0]["p50_us"]);
    assert!((number(&report["floor_us"]) - floor).abs() < 0.5, "{report:#}");
    assert!(is_empty(dir.path()));

    let output = probe(dir.path(), &["-n", "3"]);
    let text = String::from_utf8(output.stdout).unwrap();
    let lines: Vec<&str> = text.lines().collect();
    for (line, prefix) in [
        (1, "write and fdatasync, 4KiB, 1 writer"),
        (2, "write and fdatasync, 4KiB, 3 writers"),
        (3, "200 B round trip, two threads"),
        (4, "200 B round trip, two processes"),
        (5, "200 B round trip, on one CPU"),
        (6, "200 B round trip, on two CPUs"),
        (7, "minimum write latency: "),
    ] {
        assert!(lines[line].starts_with(prefix), "{text}");
    }
}

#[test]
fn probe_unusable_directory_is_one_error() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("file");
    std::fs::write(&file, "").unwrap();
    let none = dir.path().join("none");
    for (path, more, expected) in [
        (
            &none,
            &[][..],
            format!("error: cannot probe {}: No such file or directory", none.display()),
        ),
        (&file, &[], format!("error: cannot probe {}: Not a directory", file.display())),
        (&none, &["--size", "0"], "must be between 1 and 16777216 bytes".to_owned()),
        (&none, &["--size", "17MiB"], "must be between 1 and 16777216 bytes".to_owned()),
        (&none, &["-n", "0"], "must be between 1 and 1000000".to_owned()),
    ] {
        let Output { status, stdout, stderr } = probe(path, more);
        let stderr = String::from_utf8(stderr).unwrap();
        assert_eq!((status.code(), stdout.len()), (Some(2), 0), "{stderr}");
        assert!(stderr.contains(&expected) && stderr.matches("error: ").count() == 1, "{stderr}");
    }
}

#[tokio::test]
async fn interrupted_probe_removes_its_files() {
    let dir = tempfile::tempdir().unwrap();
    let mut child = command(dir.path(), &["-n", "1m"]).stdout(Stdio::piped()).spawn().unwrap();
    until("the probe to write", async || !is_empty(dir.path())).await;
    kill(Pid::from_raw(i32::try_from(child.id()).unwrap()), Signal::SIGINT).unwrap();
    let status = child.wait().unwrap();
    assert_eq!(status.code(), Some(130));
    assert!(is_empty(dir.path()));
}
