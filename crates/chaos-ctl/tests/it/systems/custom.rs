//! Custom faults and bit flips with real processes. The unit tests of `scenario` cover their timing
//! and their verdicts.

use std::fs;

use nix::sys::signal::Signal;
use test_support::{Permit, processes_in, signal, wait_for};

use super::{Lab, RUN, assert_output};
use crate::support::CHAOS_CTL;

/// A single node with a fault called `it`.
fn lab(definition: &str) -> Option<Lab> {
    let faults = format!("nodes: 1\nfaults:\n  it: {definition}\noperations:");
    let lab = Lab::new(&[("operations:", &faults)])?;
    lab.scenario(1, "custom: {name: it, for: 100ms}");
    Some(lab)
}

#[track_caller]
fn assert_no_process_is_left(lab: &Lab) {
    wait_for("all processes to exit", || processes_in(lab.cluster.dir.path()).is_empty());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn scripts_get_the_variables_and_leave_no_process_or_large_log() {
    let run = "setsid sleep 300 & yes | head -c 100000000; echo run $ID $SYNC $PWD";
    let Some(lab) = lab(&format!("{{run: '{run}', undo: ls $DATA >&2, stopped: true}}")) else {
        return;
    };
    let printed = lab.expect(0, &["check-system", "star.yaml", "--dir", "run"]);
    assert_output(&printed, &["ok it on n1 leader ran"], &[]);
    let log = lab.read("run/logs/faults.log");
    assert!(log.len() < 100_000);
    let undo = "on n1, `undo` of the fault it succeeded\nlog\n";
    assert_output(&log, &["run 1 yes /", "/run/n1\n", undo], &[]);
    assert_no_process_is_left(&lab);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn failed_script_is_quoted_and_accuses_nobody() {
    let Some(lab) = lab(r#"{run: 'rm "$DATA/log"; echo "<b>no"; exit 3', stopped: true}"#) else {
        return;
    };
    let printed = lab.expect(2, &["run", "it", "--system", "star.yaml", "--dir", "run"]);
    let error = "error: on n1, `run` of the fault it failed with exit code 3: <b>no";
    assert_output(&printed, &[error], &["UNSAFE", "FAILED"]);
    assert_output(&lab.read("run/report.html"), &["&lt;b&gt;no"], &["<b>no"]);
    assert_output(&lab.expect(2, &["verify", "run"]), &[], &["UNSAFE", "FAILED"]);

    lab.scenario(1, "custom: {name: other}");
    assert_output(&lab.run(2, &[]), &["no fault `other`", "its faults are it"], &[]);
}

#[test]
fn hanging_script_does_not_outlive_an_interrupted_run() {
    let run = "setsid sleep 300 & touch started; wait";
    for (by, code, is_undone) in [(Signal::SIGKILL, None, false), (Signal::SIGINT, Some(130), true)]
    {
        let Some(lab) = lab(&format!("{{run: '{run}', undo: touch undone}}")) else { return };
        let _permit = Permit::brief_load();
        let mut child = lab.command(CHAOS_CTL, &RUN).spawn().unwrap();
        wait_for("the script", || lab.cluster.path("run/n1/started").exists());
        signal(&child, by);
        let status = wait_for("chaos-ctl to exit", || child.try_wait().unwrap());
        assert_eq!((status.code(), lab.cluster.path("run/n1/undone").exists()), (code, is_undone));
        assert_no_process_is_left(&lab);
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn bit_flip_is_unsafe_without_checksums() {
    let Some(lab) = Lab::new(&[("operations:", "nodes: 1\noperations:")]) else { return };
    let run = ["run", "bit-flip", "--system", "star.yaml", "--dir", "run", "--rounds", "2"];
    let _permit = Permit::brief_load();
    assert_output(&lab.expect(5, &run), &["bit flipped in n1 leader (log, byte "], &[]);

    let system = lab.read("star.yaml").replace("start: exec", "start: CHECKSUMS=yes exec");
    fs::write(lab.cluster.path("star.yaml"), system).unwrap();
    assert_output(&lab.expect(0, &run), &["n1 exited after the flip"], &[]);
}
