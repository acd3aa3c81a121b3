//! Runs distinguish safe systems from unsafe ones, and a fault that had no effect proves nothing.

use std::fs;
use std::process::Command;

use chaos_intercept::Launcher;
use test_support::works;

use super::{Lab, RUN, assert_output};
use crate::support::CHAOS_CTL;

const POWER_LOSS: &str = "power_loss: {target: all, downtime: 100ms}";
const PARTITION: &str = "partition: {shape: isolate, target: n3, for: 450ms}";
const LOST: &str = "no acknowledged write lost";
const LISTS: (&str, &str) = ("put, get", "append, list");
const NO_STATUS: (&str, &str) = (", status", "");

#[test]
fn power_loss_without_syncs_is_unsafe() {
    let Some(lab) = Lab::with_disk_faults(&[]) else { return };
    lab.scenario(1, POWER_LOSS);
    let printed = lab.run(5, &["--set", "SYNC=no"]);
    let present = ["UNSAFE short on star", "star (SYNC=no)", "lost writes, for example"];
    assert_output(
        &printed,
        &["suspected faults 1 ", " s n1 lost power", "n1: $DATA/log lost "],
        &[],
    );
    assert_output(&printed, &present, &["term 0", "lists", "raft-server"]);
    let results = lab.results("run");
    let first = results["lists"]["verify"]["findings"][0].as_str().unwrap();
    assert_output(&printed, &[first], &[]);
    assert_output(&lab.read("run/report.html"), &["before fault #1", "id=\"t-lost\""], &[]);
    lab.expect(5, &["verify", "run"]);
    assert_eq!(results["verdict"], "UNSAFE");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn run_directory_alone_can_be_replayed() {
    let Some(lab) = Lab::with_disk_faults(&[]) else { return };
    lab.scenario(1, POWER_LOSS);
    lab.run(5, &["--set", "SYNC=no"]);
    for file in ["star.py", "star.yaml", "short.yaml"] {
        fs::remove_file(lab.cluster.path(file)).unwrap();
    }
    fs::rename(lab.cluster.path("run"), lab.cluster.path("artifact")).unwrap();
    let printed = lab.expect(5, &["replay", "artifact", "--executed"]);
    assert_output(&printed, &["--system artifact/system-files/system.yaml", "SYNC=no"], &[]);
    fs::remove_file(lab.cluster.path("artifact/system-files/star.py")).unwrap();
    assert_output(&lab.expect(2, &["replay", "artifact"]), &["are missing: star.py"], &[]);
    fs::remove_file(lab.cluster.path("artifact/results.json")).unwrap();
    assert_output(&lab.expect(2, &["replay", "artifact"]), &["with --system"], &[]);
}

/// The nodes forward requests through a port that the system file does not list.
#[test]
#[ignore = "long: scripts/check runs it"]
fn partition_that_misses_a_port_names_it_and_does_not_pass() {
    let unlisted = "start: PEER=$((CLIENT + 1)) PEER_1=$((CLIENT_1 + 1)); export PEER PEER_1;";
    let changes = [("[CLIENT, PEER]", "{CLIENT: any, SPARE: CLIENT + 2}"), ("start:", unlisted)];
    let Some(lab) = Lab::with_link_faults(&changes) else { return };
    lab.scenario(3, PARTITION);
    let printed = lab.run(10, &[]);
    assert_output(&printed, &["did not cut TCP port ", " of n1: add every peer port"], &[]);
    let port = lab.results("run")["faults"][0]["uncut_ports"][0].clone();
    assert!(port.as_str().unwrap().ends_with(" of n1"), "{port}");
    let printed = lab.expect(2, &["check-system", "star.yaml"]);
    assert_output(&printed, &["n1 was cut off, but traffic still reached TCP port"], &[]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn partition_does_not_pass_if_the_nodes_receive_udp() {
    let Some(lab) = Lab::with_link_faults(&[]) else { return };
    lab.scenario(3, PARTITION);
    let printed = lab.run(10, &["--set", "BUG=udp"]);
    assert_output(&printed, &["did not cut UDP port ", "chaos-ctl cannot cut UDP"], &[]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn unpromised_loss_passes_and_is_shown() {
    let Some(lab) = Lab::with_disk_faults(&[("ports:", "promises: []\nports:")]) else { return };
    lab.scenario(1, POWER_LOSS);
    let printed = lab.run(0, &["--set", "SYNC=no"]);
    let failed = format!("failed {LOST} (not promised)");
    assert_output(&printed, &[&failed, "PASS"], &["all checks passed", "No write was lost"]);
    assert_eq!(lab.check(LOST), "not_promised");
    assert_output(&lab.expect(0, &["verify", "run"]), &[&failed], &[]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn power_loss_with_syncs_passes_and_can_be_verified_and_replayed() {
    let Some(lab) = Lab::with_disk_faults(&[("\"yes\"", "\"no\"")]) else { return };
    lab.scenario(1, POWER_LOSS);
    let printed = lab.run(0, &["--set", "SYNC=yes", "--baseline"]);
    assert_output(
        &printed,
        &["acknowledged writes lost", "all checks passed", "--set SYNC=yes"],
        &[],
    );
    assert_eq!([lab.check(LOST), lab.check("linearizable")], ["pass"; 2]);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scripts/verify_certificate.py");
    lab.expect_command(0, "python3", &[script, "run/certificate.json", "run/history.jsonl"]);
    lab.expect(0, &["verify", "run"]);
    lab.expect(0, &["replay", "run/calm", "--dir", "again"]);
    let replay_results = lab.results("again");
    assert_eq!([&replay_results["system"], &replay_results["settings"]["SYNC"]], ["star", "yes"]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn pass_reports_client_exits_and_files_unaffected_by_power_loss() {
    let start = "start: trap '' TERM; while echo >> elsewhere; do sleep 0.01; done & exec";
    let Some(lab) = Lab::with_disk_faults(&[("start: exec", start)]) else { return };
    lab.scenario(1, POWER_LOSS);
    let printed = lab.run(0, &["--set", "BUG=exit"]);
    assert_output(&printed, &["a client exited", "n1 writes $DIR/elsewhere"], &["SIGTERM"]);
}

#[test]
fn server_may_reject_writes_after_a_failed_sync_but_not_ignore_it() {
    let Some(lab) = Lab::with_disk_faults(&[]) else { return };
    lab.scenario(1, "disk_error: {target: all, for: 500ms}");
    assert_output(&lab.run(0, &[]), &["followed by a power loss"], &[]);
    assert_output(&lab.run(5, &["--set", "SYNC=ignore"]), &["acknowledged writes lost: "], &[]);
}

#[test]
fn node_with_missing_keys_is_reported() {
    let Some(lab) = Lab::new(&[]) else { return };
    lab.scenario(2, "kill: {target: 2, downtime: 100ms}");
    assert_output(&lab.run(5, &["--set", "BUG=forget"]), &[" is missing on n2"], &[]);
    assert_eq!([lab.check(LOST), lab.check("linearizable")], ["pass", "fail"]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn search_stops_at_a_violation_and_its_command_repeats_the_run() {
    let Some(lab) = Lab::with_disk_faults(&[("ports:", "nodes: 1\nports:")]) else { return };
    let printed = lab
        .expect(5, &["search", "--system", "star.yaml", "--set", "SYNC=no", "--seed", "7", "-j1"]);
    let repeat_command =
        "run .raft/run-search-star/scenario.yaml --system star.yaml --set SYNC=no ";
    assert_output(
        &printed,
        &[
            "UNSAFE power-loss-all",
            "first lost write was acknowledged",
            "report.html",
            repeat_command,
        ],
        &["PASS"],
    );
    let scenario = lab.read(".raft/run-search-star/scenario.yaml");
    assert_output(&scenario, &["seed: 7"], &["strict_names: true"]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn search_without_a_violation_says_what_it_has_not_tested() {
    let Some(lab) = Lab::with_disk_faults(&[("ports:", "nodes: 1\nports:")]) else { return };
    let printed = lab.expect(0, &["search", "--system", "star.yaml", "--for", "1s"]);
    let untested = [
        "applied twice, snapshot-storm: the client does not support",
        "fewer than three nodes",
        "not reached before the search ended",
    ];
    assert_output(&printed, &untested, &[]);
    // A search never runs `failure-modes`.
    let all = test_support::root().join("configs/scenarios").read_dir().unwrap().count() - 1;
    let others = all - 1;
    let verdict =
        format!("PASS star no violation in 1 run; {others} of {all} scenarios did not run");
    assert_output(&printed, &["power-loss-all 1 0 ", &verdict], &[]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn search_skips_scenarios_and_lists_its_findings_as_json() {
    let Some(lab) =
        Lab::with_disk_faults(&[("ports:", "nodes: 1\nload: {rate: 100, value: 32}\nports:")])
    else {
        return;
    };
    assert_output(&lab.expect(2, &["search", "--skip", "power"]), &["power_loss"], &[]);
    let search = ["search", "--system", "star.yaml", "--for", "1s", "--set", "SYNC=no"];
    let printed =
        lab.expect(5, &[&search[..], &["--skip", "kill-all", "--keep-going", "--json"]].concat());
    // The progress on stderr follows the JSON object.
    let result: serde_json::Value =
        serde_json::Deserializer::from_str(&printed).into_iter().next().unwrap().unwrap();
    let script = lab.read(".raft/run-search-star/n1/start.sh");
    assert!(script.contains("export SNAPSHOT_ENTRIES="), "{script}");
    assert_eq!(result["findings"][0]["scenario"], "power-loss-all", "{result:#}");
    assert_eq!(result["not_tested"]["kill-all"], "excluded by --skip");
    assert_output(
        &lab.read(".raft/run-search-star/scenario.yaml"),
        &["rate: '100'", "value: '32'"],
        &[],
    );
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn node_is_not_blamed_for_a_full_host_disk() {
    let mount = "mkdir -p small && mount -t tmpfs -o size=16m tmpfs small";
    let fills = "start: test ! -e made || cat /dev/zero > $DATA/fill; touch made; exec";
    let Some(lab) = Lab::new(&[("start: exec", fills)]) else { return };
    if !works(&mut lab.command("unshare", &["--mount", "sh", "-c", mount])) {
        return;
    }
    lab.scenario(1, "kill: {target: 1, downtime: 100ms}");
    let script = format!("{mount} && exec \"$@\" --dir small/run");
    let run = [
        "--mount",
        "sh",
        "-c",
        &script,
        "sh",
        CHAOS_CTL,
        "run",
        "short.yaml",
        "--system",
        "star.yaml",
    ];
    assert_output(
        &lab.expect_command(1, "unshare", &run),
        &["HARNESS ERROR", "small/run is full"],
        &[],
    );
}

#[test]
fn maelstrom_node_runs_unmodified() {
    let Some(lab) = Lab::new(&[]) else { return };
    let check = "import sys; sys.exit(sys.version_info < (3, 11) and 'it is older than 3.11')";
    if !works(Command::new("python3").args(["-c", check])) {
        return;
    }
    let node = lab.cluster.path("lin_kv.py");
    fs::write(&node, include_str!("lin_kv.py")).unwrap();
    lab.scenario(3, "pause: {target: 2, for: 300ms}");
    let system = concat!(env!("CARGO_MANIFEST_DIR"), "/../../configs/systems/maelstrom.yaml");
    let setting = format!("NODE=python3 -S {}", node.display());
    lab.expect(0, &["run", "short.yaml", "--system", system, "--dir", "run", "--set", &setting]);
    assert_eq!(lab.check("linearizable"), "pass");
}

#[test]
fn lists_pass_a_partition() {
    let Some(lab) = Lab::with_link_faults(&[LISTS]) else { return };
    // A longer partition lasts until writes have been acknowledged, so it takes effect even on a
    // slow machine.
    lab.scenario(3, &PARTITION.replace("450ms", "1s"));
    assert_output(&lab.run(0, &[]), &["append"], &["read-write"]);
    for claim in [LOST, "no write applied twice", "equal states", "the faults bit"] {
        assert_eq!(lab.check(claim), "pass", "{claim}");
    }
    lab.expect(0, &["verify", "run"]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn lists_without_syncs_are_unsafe() {
    let Some(lab) = Lab::with_disk_faults(&[LISTS]) else { return };
    lab.scenario(1, POWER_LOSS);
    assert_output(&lab.run(5, &["--set", "SYNC=no"]), &["acknowledged writes lost: "], &[]);
    assert_eq!(lab.check(LOST), "fail");
    assert_output(&lab.read("run/report.html"), &["before fault #1"], &[]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn nodes_without_status_take_turns_as_leader() {
    let Some(lab) = Lab::new(&[NO_STATUS]) else { return };
    lab.scenario(2, "kill: {target: leader, downtime: 100ms}");
    assert_output(&lab.run(10, &["-v"]), &["turns"], &["n0", " leads", "(term", "entries"]);
    assert_output(&lab.read("run/report.html"), &["turns"], &["leader changes", "<th>Leader"]);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn partition_that_no_connection_crosses_is_inconclusive() {
    let Some(lab) = Lab::with_link_faults(&[NO_STATUS]) else { return };
    lab.scenario(3, PARTITION);
    lab.run(10, &["--set", "BUG=bypass"]);
    assert_eq!(lab.results("run")["faults"][0]["outcome"], "indeterminate");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn forbidden_filter_allows_kills_and_never_passes_other_faults() {
    let Some(lab) = Lab::with_link_faults(&[]) else { return };
    // Under a launcher with a seccomp filter, the kernel rejects a second filter. The redirect only
    // makes the launcher install its filter: no process dials this port.
    let redirects = [(1, "127.0.0.1:1".parse().unwrap())].into();
    let run: Vec<_> = [CHAOS_CTL].iter().chain(&RUN).map(Into::into).collect();
    let args = Launcher { redirects, ..Launcher::default() }.args(&run);
    let args: Vec<&str> = args.iter().map(|arg| arg.to_str().unwrap()).collect();
    lab.scenario(1, "kill: {target: all, downtime: 100ms}");
    lab.expect(0, &args);
    fs::remove_dir_all(lab.cluster.path("run")).unwrap();
    // The kill takes effect, but the run must not pass without its other faults.
    let kill = "kill: {target: n2, downtime: 100ms}";
    lab.scenario(3, &format!("{kill}}}, {{at: 0s, {PARTITION}}}, {{at: 0s, {POWER_LOSS}"));
    assert_output(&lab.expect(10, &args), &["not exercised", "seccomp"], &["PASS"]);
    let results = lab.results("run");
    let outcomes = [0, 1, 2].map(|position| &results["faults"][position]["outcome"]);
    assert_eq!(outcomes, ["installed", "skipped", "skipped"]);
}

/// The real benchmarks and a real client must give the evidence that the fake ones give.
#[test]
#[ignore = "long: scripts/check runs it"]
fn keys_that_cannot_be_read_after_a_restart_are_a_failure() {
    let Some(lab) = Lab::new(&[("operations:", "timeout: 10s\noperations:")]) else { return };
    lab.scenario(1, "kill: {target: all, downtime: 100ms}");
    let printed = lab.run(6, &["--set", "BUG=unreadable"]);
    assert_output(&printed, &["final reads: 0 of ", "could not be read: checksum mismatch"], &[]);
}
