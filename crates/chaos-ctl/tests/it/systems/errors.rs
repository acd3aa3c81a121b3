//! An invalid system file or a faulty client is a usage error that states its cause. The system
//! under test is never reported as unsafe because of it.

use super::{Lab, assert_output};
use crate::support::{intercepts_disks, intercepts_links};

const CHECK: [&str; 2] = ["check-system", "star.yaml"];

/// Asserts that `check-system` rejects the modified file, and prints these phrases.
#[track_caller]
fn assert_rejected(change: (&str, &str), expected: &[&str]) {
    let Some(lab) = Lab::new(&[("ports:", "nodes: 2\nports:"), change]) else { return };
    let printed = lab.expect(2, &CHECK);
    assert_output(&printed, expected, &["UNSAFE"]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn good_file_passes_the_check() {
    let Some(lab) = Lab::new(&[
        ("ports: [CLIENT, PEER]", "nodes: 2\nports: {CLIENT: any, PEER: CLIENT + 1}"),
        ("start: exec", "start: test $PEER = $((CLIENT + 1)); exec"),
    ]) else {
        return;
    };
    let printed = lab.expect(0, &CHECK);
    assert_output(
        &printed,
        &["put and get work", "n1 leads", "the workload reached", "was killed"],
        &[],
    );
    if intercepts_links() && intercepts_disks() {
        assert_output(&printed, &["was cut off"], &["error"]);
    }
}

#[test]
fn fixed_port_conflict_is_reported() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let ports = format!(
        "nodes: 1\nports: {{CLIENT: any, PEER: {}}}",
        listener.local_addr().unwrap().port()
    );
    let Some(lab) = Lab::new(&[("ports: [CLIENT, PEER]", &ports)]) else { return };
    let printed = lab.expect(2, &CHECK);
    assert_output(&printed, &["n1's PEER address", "is in use by", "change `ports`"], &[]);
}

#[test]
fn unknown_key_is_reported_with_its_line() {
    assert_rejected(("ports:", "port:"), &["star.yaml:4", "`port`", "`ports`"]);
}

#[test]
fn unknown_variable_in_start_lists_the_variables() {
    let expected = ["before it was ready", "PEERS", "hint: the variables are ID, DIR, DATA"];
    assert_rejected(("\" server", "\" server $PEERS"), &expected);
}

#[test]
fn truncated_output_of_a_failed_start_names_the_log() {
    assert_rejected(("start:", "start: seq 50; exit 1;"), &["| 50 the full log is in", "/logs/n"]);
}

#[test]
fn client_that_succeeds_without_a_node_is_rejected() {
    assert_rejected(("BUG: \"\"", "BUG: invent"), &["with `ok`, although no node is running"]);
}

#[test]
fn slow_client_that_succeeds_without_a_node_is_rejected() {
    let client = "client: sleep 3; export BUG=invent; exec";
    assert_rejected(("client: exec", client), &["with `ok`, although no node is running"]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn system_that_passes_the_probe_but_fails_the_workload_is_rejected() {
    let expected = ["no operation in the workload succeeded: too many keys", "load: {rate"];
    assert_rejected(("BUG: \"\"", "BUG: refuse"), &expected);
}

#[test]
fn node_that_stores_its_values_elsewhere_is_rejected() {
    if !intercepts_disks() {
        return;
    }
    let start = "start: echo started > $DATA/notes; DATA=$DIR exec";
    assert_rejected(("start: exec", start), &["stores values in", "n1/log instead of $DATA"]);
}

#[test]
fn system_file_inside_the_run_directory_is_rejected() {
    let Some(lab) = Lab::new(&[]) else { return };
    let printed = lab.expect(2, &["check-system", "star.yaml", "--dir", "."]);
    assert_output(&printed, &["star.yaml is inside the run directory"], &[]);
}

#[test]
fn crashing_client_is_quoted() {
    let expected = ["the client exited three times in a row", "No module named 'star'"];
    assert_rejected(("BUG: \"\"", "BUG: crash"), &expected);
}

#[test]
fn client_that_logs_to_standard_output_gets_a_hint() {
    let expected = ["the client printed \"connecting\"", "hint: write logs to standard error"];
    assert_rejected(("BUG: \"\"", "BUG: chatty"), &expected);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn nodes_without_connections_are_rejected() {
    let Some(lab) = Lab::with_link_faults(&[("ports:", "nodes: 2\nports:"), (", status", "")])
    else {
        return;
    };
    let printed = lab.expect(2, &[&CHECK[..], &["--set", "BUG=bypass"]].concat());
    assert_output(&printed, &["no peer connection used a port"], &[]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn node_that_writes_outside_its_data_directory_is_rejected() {
    if !intercepts_disks() {
        return;
    }
    assert_rejected(("start: exec", "start: DATA=$HERE exec"), &["wrote no file in $DATA"]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn client_that_reports_timeouts_as_failures_is_blamed() {
    let Some(lab) = Lab::new(&[]) else { return };
    lab.scenario(1, "pause: {target: n1, for: 200ms}");
    let printed = lab.run(2, &["--set", "BUG=timeout"]);
    assert_output(
        &printed,
        &["error: ", "`fail`", "hint: ", "timed out", "`unknown`"],
        &["UNSAFE"],
    );
    assert_output(&lab.read("run/report.html"), &["timed out"], &["UNSAFE", "class=\"violation"]);
}

#[test]
fn scenario_without_a_possible_fault_does_not_start() {
    let Some(lab) = Lab::new(&[]) else { return };
    let printed = lab.expect(10, &["run", "clock-jumps", "--system", "star.yaml", "--dir", "run"]);
    assert_output(
        &printed,
        &["no fault of clock-jumps can be injected", "only for raft-server"],
        &[],
    );
    assert!(!lab.cluster.path("run").exists());
}

#[test]
fn explanation_of_the_launcher_precedes_the_output_of_the_node() {
    // `io_uring_setup` has the same number on all architectures.
    let start =
        "start: python3 -c 'import ctypes; ctypes.CDLL(None).syscall(425, 1, 0)'; seq 50; exit 1;";
    let Some(lab) = Lab::with_disk_faults(&[("start:", start)]) else { return };
    let printed = lab.expect(2, &CHECK);
    assert_output(&printed, &["error: the seccomp filter for disk faults", "| 50"], &["hint"]);
}
