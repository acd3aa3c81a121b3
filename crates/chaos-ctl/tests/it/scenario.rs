//! Short runs of each type of scenario against real servers. Each run must finish, each fault must
//! leave evidence, and no guarantee may be violated. Timing is not checked, because the machine may
//! be busy.

mod tampering;

use std::collections::BTreeSet;
use std::process::{Command, Output, Stdio};

use serde_json::Value;
use test_support::{Cluster, Permit, built, finish, output, processes_in, root, text, wait_for};

use self::tampering::expect_changes_detected;
use super::picture::expect_votes_replayed;
use super::support::{CHAOS_CTL, events, of_kind, paced, run_in};

fn chaos(args: &[&str]) -> Command {
    built("raft-server");
    built("raft-client");
    let mut command = Command::new(CHAOS_CTL);
    command.args(args).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn scenario(cluster: &Cluster, args: &[&str]) -> (Output, Value) {
    let _permit = Permit::load();
    let mut command = chaos(&["run"]);
    command.args(args).arg("--dir").arg(cluster.path("run")).arg("--bin").arg(built("raft-server"));
    command.args(["--json", "-c", "4"]);
    if !args.contains(&"--seed") {
        command.args(["--seed", "7"]);
    }
    let output = finish(command.spawn().unwrap());
    let results = serde_json::from_slice(&output.stdout);
    let results: Value = results.unwrap_or_else(|error| panic!("{error}: {output:?}"));
    let kept = std::fs::read(cluster.path("run/results.json")).unwrap();
    assert_eq!(results, serde_json::from_slice::<Value>(&kept).unwrap());
    (output, results)
}

/// Writes the settings for a run that must keep its leader and start in time on a slow machine.
fn patient_settings(cluster: &Cluster) -> String {
    let path = cluster.path("settings.yaml");
    let yaml = "nodes: [{id: 1}, {id: 2}, {id: 3}]\n\
                raft: {heartbeat: 100ms, election_timeout: 1000-1300ms}\n\
                runner: {ready_timeout: 1m}\n";
    std::fs::write(&path, yaml).unwrap();
    format!("--config={}", path.display())
}

/// Expects that every check passed, and that there is evidence for each fault.
fn expect_pass(output: &Output, results: &Value) {
    let stderr = text(&output.stderr);
    assert_eq!(output.status.code(), Some(0), "{results:#}{stderr}");
    assert_eq!(results["verdict"], "PASS", "{results:#}");
    for check in results["claims"].as_array().unwrap() {
        // Timing is not checked in debug builds.
        let times = check["claim"] == "gaps as short as expected" && results["debug_build"] == true;
        let expected = if times { "not_exercised" } else { "pass" };
        assert_eq!(check["verdict"], expected, "{results:#}");
    }
    for fault in faults(results) {
        assert_eq!(fault["outcome"], "installed", "{fault:#}");
        assert!(!fault["evidence"].as_object().unwrap().is_empty(), "{fault:#}");
    }
    assert!(results["judgement"]["operations"].as_u64().unwrap() > 100, "{results:#}");
}

fn faults(results: &Value) -> Vec<&Value> {
    results["faults"].as_array().unwrap().iter().collect()
}

/// The short checks that need a finished run share this test's run.
#[test]
fn leader_kill_run_can_be_verified() {
    let cluster = Cluster::supervised();
    let args = [&paced(&cluster, "kill-leader"), &patient_settings(&cluster), "--rounds", "2"];
    let (output, results) = scenario(&cluster, &args);
    expect_pass(&output, &results);
    let kills = faults(&results);
    assert_eq!(kills.len(), 2, "{results:#}");
    for kill in kills {
        assert_eq!(kill["leader_hit"], true, "{kill:#}");
        assert!(kill["term_before"].as_u64() < kill["term_after"].as_u64(), "{kill:#}");
        assert!(!kill["election"].as_str().unwrap().is_empty(), "{kill:#}");
        assert!(kill["whole_us"].is_u64(), "{kill:#}");
    }
    assert_eq!(processes_in(cluster.dir.path()), []);
    expect_rejected_runs_keep_the_files(&cluster);
    expect_changes_detected(&cluster, &results);
}

/// The node would rejoin by itself, so only its files show that it has corrupted them.
#[test]
#[ignore = "long: scripts/check runs it"]
fn files_that_are_set_aside_without_damage_fail_the_run() {
    let cluster = Cluster::supervised();
    let run = cluster.path("run");
    let _permit = Permit::load();
    let mut command = chaos(&["run", &paced(&cluster, "kill-leader"), "--rounds", "2", "--dir"]);
    let child = command.arg(&run).arg("--bin").arg(built("raft-server")).spawn().unwrap();
    wait_for("the data of n2", || run.join("n2/IDENTITY").exists());
    std::fs::write(run.join("n2/IDENTITY.set-aside-1"), "").unwrap();
    let ran = finish(child);
    assert_eq!(ran.status.code(), Some(9), "{ran:?}");
    assert!(text(&ran.stdout).contains("n2 found its files corrupt"), "{ran:?}");
    assert_eq!(output(chaos(&["verify"]).arg(&run)).status.code(), Some(9));
}

/// The report replays the elections of a run, and `replay` repeats its faults on the same nodes. A
/// new run replaces the files in its directory, because earlier events would be attributed to it.
#[test]
#[ignore = "long: scripts/check runs it"]
fn leader_kill_run_can_be_replayed() {
    let cluster = Cluster::supervised();
    let (_, results) = scenario(&cluster, &[&paced(&cluster, "kill-leader"), "--rounds", "2"]);
    expect_votes_replayed(&cluster);
    let run = cluster.path("run");
    let executed = std::fs::read_to_string(run.join("executed.yaml")).unwrap();
    assert_eq!(executed.matches("kill:").count(), 2, "{executed}");
    let mut command = chaos(&["replay", "--executed", "--json"]);
    command.arg(&run).arg("--dir").arg(&run).arg("--bin").arg(built("raft-server"));
    let _permit = Permit::load();
    let output = output(&mut command);
    let replay_results: Value = serde_json::from_slice(&output.stdout).unwrap();
    expect_pass(&output, &replay_results);
    let victims = |results: &Value| -> Vec<Value> {
        faults(results).iter().map(|fault| fault["nodes"].clone()).collect()
    };
    assert_eq!(victims(&replay_results), victims(&results));
    let seen = events(&run.join("events.jsonl"));
    assert_eq!(["begin", "stopped"].map(|kind| of_kind(&seen, kind).len()), [1, 1], "{seen:?}");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn steps_of_a_sequence_follow_an_election() {
    let cluster = Cluster::supervised();
    let (output, results) = scenario(&cluster, &["forgotten-votes", "--rounds", "1"]);
    expect_pass(&output, &results);
    let faults = faults(&results);
    let [_, kill, partition, power_loss] = faults.as_slice() else { panic!("{results:#}") };
    assert!(kill["term_before"].as_u64() < partition["term_before"].as_u64(), "{results:#}");
    let mut nodes = [kill, partition, power_loss].map(|fault| fault["nodes"].to_string());
    nodes.sort();
    assert_eq!(nodes, ["[1]", "[2]", "[3]"]);
    let plan = run_in(&cluster.dir, &["plan", "run/executed.yaml"]);
    assert!(text(&plan.stdout).contains(" after a new leader "), "{plan:?}");
}

/// A quick version of the long tests for power losses, restarts, pauses, partitions and bit flips.
#[test]
fn process_link_and_file_faults_take_effect_in_one_run() {
    let cluster = Cluster::supervised();
    let yaml = "version: 1\nname: mixed\nshows: Each fault takes effect.\nrounds: 5\nwarmup: 200ms\n\
                guards: {max_down: all}\nload: {read_from: any, rate: 150}\n\
                random:\n  every: 200ms\n  faults:\n    \
                - power_loss: {target: all, downtime: 100ms}\n    \
                - restart: {target: next}\n    \
                - pause: {target: leader, for: 700ms}\n    - bit_flip: {target: follower}\n    \
                - partition: {shape: isolate, target: leader, for: 1s}\n";
    let file = cluster.path("mixed.yaml");
    std::fs::write(&file, yaml).unwrap();
    // This seed draws each fault once.
    let args = [file.to_str().unwrap(), &patient_settings(&cluster), "--seed", "12"];
    let (output, results) = scenario(&cluster, &args);
    expect_pass(&output, &results);
    let kinds: BTreeSet<_> = faults(&results).iter().map(|fault| fault["kind"].as_str()).collect();
    assert_eq!(kinds.len(), 5, "{results:#}");
    assert_eq!(processes_in(cluster.dir.path()), []);
}

/// At this rate, the list client needs more than 15 s for the 100 writes that a verdict requires.
#[test]
#[ignore = "long: scripts/check runs it"]
fn warm_up_continues_while_a_slow_workload_commits_entries() {
    let cluster = Cluster::supervised();
    let yaml = "version: 1\nname: slow\nshows: A slow workload has a verdict.\nwarmup: 0s\n\
                load: {rate: 10, mix: {put: 1}}\n\
                schedule: [{at: 0s, kill: {target: follower, downtime: 100ms}}]\n";
    std::fs::write(cluster.path("slow.yaml"), yaml).unwrap();
    let mut command = chaos(&["run", "slow.yaml", "--dir", "run", "--bin"]);
    let output = output(command.arg(built("raft-server")).current_dir(cluster.dir.path()));
    assert_eq!(output.status.code(), Some(0), "{output:?}");
    assert!(text(&output.stdout).contains("still warming up: waiting for "), "{output:?}");
}

/// A run whose output goes to a full disk aborts, because nobody would see its results.
#[test]
fn a_run_that_cannot_write_its_output_says_so() {
    let cluster = Cluster::supervised();
    let full = std::fs::File::options().write(true).open("/dev/full").unwrap();
    let mut command = chaos(&["run", "kill-leader", &patient_settings(&cluster)]);
    command.arg("--dir").arg(cluster.path("run")).arg("--bin").arg(built("raft-server"));
    let output = finish(command.stdout(full).spawn().unwrap());
    let stderr = text(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{stderr}");
    assert!(stderr.starts_with("error: could not write to standard output: "), "{stderr}");
    let results = std::fs::read(cluster.path("run/results.json")).unwrap();
    let results: Value = serde_json::from_slice(&results).unwrap();
    assert_eq!(results["code"], 1, "{results:#}");
    assert_eq!(processes_in(cluster.dir.path()), []);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn all_nodes_are_killed_at_once_and_nothing_is_lost() {
    let cluster = Cluster::supervised();
    let (output, results) = scenario(&cluster, &["kill-all", "--rounds", "3"]);
    expect_pass(&output, &results);
    for kill in faults(&results) {
        assert_eq!(kill["nodes"].as_array().unwrap().len(), 3, "{kill:#}");
        assert!(kill["term_before"].as_u64() < kill["term_after"].as_u64(), "{kill:#}");
    }
    assert_eq!(processes_in(cluster.dir.path()), []);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn all_initial_members_are_replaced() {
    let cluster = Cluster::supervised();
    let (output, results) = scenario(&cluster, &["replace-nodes"]);
    expect_pass(&output, &results);
    let changes = faults(&results).into_iter().filter(|fault| fault["kind"] == "membership");
    assert_eq!(changes.count(), 5, "{results:#}");
    let seen = events(&cluster.path("run/events.jsonl"));
    let notified = of_kind(&seen, "told");
    let mut ids: Vec<u64> = notified.iter().map(|event| event["node"].as_u64().unwrap()).collect();
    ids.sort_unstable();
    assert_eq!(ids, [1, 2, 3, 4, 5]);
    assert!(results["hashes"].as_str().unwrap().starts_with("hash n6=n7=n8 @"), "{results:#}");
    assert_eq!(processes_in(cluster.dir.path()), []);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn paused_leaders_serve_no_stale_reads() {
    let cluster = Cluster::supervised();
    let (output, results) = scenario(&cluster, &["pause-leader", "--rounds", "3"]);
    expect_pass(&output, &results);
    assert_eq!(processes_in(cluster.dir.path()), []);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn partitioned_cluster_stays_linearizable() {
    let cluster = Cluster::supervised();
    let (output, results) = scenario(&cluster, &["minority-partition", "--rounds", "2"]);
    expect_pass(&output, &results);
    for fault in faults(&results) {
        assert!(fault["evidence"]["bytes held back"].as_u64().unwrap_or(0) > 0, "{fault:#}");
    }
    assert_eq!(processes_in(cluster.dir.path()), []);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn swizzle_takes_effect() {
    let cluster = Cluster::supervised();
    let yaml = "version: 1\nname: swizzle\nshows: Little.\nwarmup: 200ms\n\
                schedule: [{at: 0s, swizzle: {for: 2s}}]\n";
    let file = cluster.path("swizzle.yaml");
    std::fs::write(&file, yaml).unwrap();
    let (output, results) = scenario(&cluster, &[file.to_str().unwrap()]);
    expect_pass(&output, &results);
}

/// A run that cannot start must keep the previous run's files. The same applies if another run is
/// using the directory.
fn expect_rejected_runs_keep_the_files(cluster: &Cluster) {
    let files = ["results.json", "history.jsonl", "scenario.yaml"]
        .map(|name| cluster.path("run").join(name));
    let kept = || files.clone().map(|path| std::fs::read(path).unwrap());
    let before = kept();
    let run = |scenario: &str, more: &[&str]| {
        let mut command = chaos(&["run", scenario, "--seed", "8", "--dir"]);
        command.arg(cluster.path("run")).args(more);
        finish(command.spawn().unwrap())
    };
    let output = run("pause-leader", &["--bin", "/dev/null"]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(before == kept(), "the previous run's files were modified");

    let lock = std::fs::File::options().write(true).open(cluster.path("run/lock")).unwrap();
    lock.lock().unwrap();
    let output = run("pause-leader", &["--bin", built("raft-server").to_str().unwrap()]);
    let stderr = text(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{stderr}");
    assert!(stderr.contains("lock is locked"), "{stderr}");
    assert!(before == kept(), "{stderr}");
    lock.unlock().unwrap();
}

/// Runs one power loss with the settings of the cluster's file. With this seed, the disks once
/// wrote back the first write of every attempt, so that the power loss dropped nothing.
fn power_loss_with_cluster_file(cluster: &Cluster) -> Output {
    let scenario = paced(cluster, "power-loss");
    let mut command = chaos(&["run", &scenario, "--rounds", "1", "--seed", "155921"]);
    command.arg("--config").arg(cluster.config()).arg("--bin").arg(built("raft-server"));
    finish(command.current_dir(cluster.path("")).spawn().unwrap())
}

#[test]
fn a_rejected_run_leaves_nothing() {
    let cluster = Cluster::supervised();
    let output = run_in(&cluster.dir, &["run", "power-loss", "--bin", "nothing"]);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(!cluster.path(".raft").exists());
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn run_accepts_the_files_that_a_rejected_run_of_an_earlier_version_left() {
    let cluster = Cluster::supervised();
    std::fs::create_dir_all(cluster.path(".raft/run-power-loss/disks/n1")).unwrap();
    std::fs::write(cluster.path(".raft/run-power-loss/lock"), "").unwrap();
    let _permit = Permit::load();
    let output = power_loss_with_cluster_file(&cluster);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
}

/// The file's own cluster may be running, so its ports may be in use.
#[test]
#[ignore = "long: scripts/check runs it"]
fn run_with_a_cluster_file_has_its_own_cluster() {
    let cluster = Cluster::supervised();
    let _holder = std::net::TcpListener::bind(cluster.client_address(1)).unwrap();
    let config = cluster.config();
    let args =
        [&paced(&cluster, "kill-leader"), "--rounds", "1", "--config", config.to_str().unwrap()];
    let (output, results) = scenario(&cluster, &args);
    expect_pass(&output, &results);
    assert!(!cluster.path(".raft").exists());
    let output = run_in(&cluster.dir, &["verify", "run"]);
    assert_eq!(output.status.code(), Some(0), "{output:?}");
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn power_loss_drops_only_unsynced_data() {
    let cluster = Cluster::supervised();
    let (output, results) = scenario(&cluster, &["power-loss", "--rounds", "4"]);
    expect_pass(&output, &results);
    let dropped =
        |fault: &&Value| fault["evidence"]["unsynced bytes dropped"].as_u64().unwrap_or(0);
    assert!(faults(&results).iter().map(dropped).sum::<u64>() > 0, "{results:#}");
    assert_eq!(processes_in(cluster.dir.path()), []);
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn disk_faults_during_startup_and_shutdown_cause_no_crash() {
    let cluster = Cluster::supervised();
    let file = cluster.path("disk-phases.yaml");
    std::fs::write(&file, include_str!("scenario/disk-phases.yaml")).unwrap();
    let (_, results) = scenario(&cluster, &[file.to_str().unwrap()]);
    let seen = events(&cluster.path("run/events.jsonl"));
    assert_eq!(of_kind(&seen, "crash").len(), 0, "{results:#}");
    let failed_start = |event: &&Value| event["cause"] == "exit code 2";
    assert!(of_kind(&seen, "ended").iter().any(failed_start), "{seen:?}");
    // The disk is full too briefly to reject a write.
    let checks = results["claims"].as_array().unwrap().iter();
    for check in checks.filter(|check| check["claim"] != "the faults bit") {
        assert_eq!(check["verdict"], "pass", "{results:#}");
    }
    assert!(results["verdict"] == "PASS" || results["verdict"] == "INCONCLUSIVE", "{results:#}");
}

/// A node exits shortly after a failed fsync. A brief fault has already ended by then.
#[test]
#[ignore = "long: scripts/check runs it"]
fn late_exit_after_a_disk_error_is_not_a_crash() {
    let cluster = Cluster::supervised();
    let yaml = "version: 1\nname: short-errors\nshows: Nodes exit after short disk errors.\n\
                rounds: 5\nwarmup: 500ms\nrandom:\n  every: 100-300ms\n  faults:\n    \
                - {disk_error: {target: any, for: 20-30ms}}\nload: {value: 4k}\n";
    let file = cluster.path("short-errors.yaml");
    std::fs::write(&file, yaml).unwrap();
    let (_, results) = scenario(&cluster, &[file.to_str().unwrap()]);
    let seen = events(&cluster.path("run/events.jsonl"));
    assert!(!of_kind(&seen, "ended").is_empty(), "{results:#}");
    assert_eq!(of_kind(&seen, "crash").len(), 0, "{results:#}");
    for fault in faults(&results).into_iter().filter(|fault| fault["outcome"] == "installed") {
        assert!(fault["whole_us"].is_u64(), "{fault:#}");
    }
}

#[test]
#[ignore = "long: scripts/check runs it"]
fn nodes_that_lost_their_data_rejoin_by_themselves() {
    let cluster = Cluster::supervised();
    // A busy machine may exceed the scenario's time limits.
    let yaml = std::fs::read_to_string(root().join("configs/scenarios/self-healing.yaml")).unwrap();
    let (untimed, _) = yaml.split_once("expect:").unwrap();
    let file = cluster.path("untimed.yaml");
    std::fs::write(&file, untimed).unwrap();
    let (output, results) = scenario(&cluster, &[file.to_str().unwrap(), "--rounds", "4", "--tls"]);
    expect_pass(&output, &results);
    let [wipe, copy, in_place, flip] = faults(&results)[..] else { panic!("{results:#}") };
    for loss in [wipe, copy, in_place] {
        assert!(loss["evidence"]["durable entries lost"].as_u64() > Some(0), "{loss:#}");
    }
    assert_eq!(flip["evidence"]["damage found at the start"], 1, "{flip:#}");
    let seen = events(&cluster.path("run/events.jsonl"));
    assert_eq!(of_kind(&seen, "healthy").len(), 4, "{seen:#?}");
    assert_eq!(processes_in(cluster.dir.path()), []);
}

/// A quick version of `bit-rot`.
#[test]
#[ignore = "long: scripts/check runs it"]
fn running_nodes_repair_flipped_bits_and_restart() {
    let cluster = Cluster::supervised();
    let yaml = "version: 1\nname: repairs\nshows: Nodes repair their files.\nsnapshot: 100M\n\
                warmup: 0s\nguards: {max_down: all}\nload: {rate: 200}\nschedule:\n\
                - {at: 0ms, bit_flip: {target: all, file: wal, running: true}}\n\
                - {at: 1ms, kill: {target: all, downtime: 100ms}}\n\
                - {at: 2ms, bit_flip: {target: all, file: snapshot, running: true}}\n\
                - {at: 3ms, kill: {target: all, downtime: 100ms}}\n";
    let file = cluster.path("repairs.yaml");
    std::fs::write(&file, yaml).unwrap();
    let (output, results) = scenario(&cluster, &[file.to_str().unwrap()]);
    expect_pass(&output, &results);
    let repaired = |fault: &&Value| fault["evidence"]["files repaired"].as_u64();
    assert_eq!(faults(&results).iter().filter_map(repaired).sum::<u64>(), 6, "{results:#}");
}

#[test]
fn invalid_run_is_a_usage_error() {
    let cluster = Cluster::supervised();
    let config = cluster.config();
    let config = config.to_str().unwrap();
    let wrong = cluster.path("wrong.yaml");
    std::fs::write(&wrong, "version: 1\nname: x\nshows: X.\nrandom: {every: 1s, fault: []}\n")
        .unwrap();
    let wrong = wrong.to_str().unwrap();
    for args in [
        &["run"][..],
        &["run", "kill-somebody"],
        &["run", "kill-leader", "--rounds", "0"],
        &["run", "kill-leader", "--rounds", "1", "--duration", "1m"],
        &["run", "kill-leader", "-c", "0"],
        &["run", "kill-leader", "--nodes", "2"],
        &["run", "kill-leader", "--config", "nothing.yaml"],
        &["run", wrong],
        &["run", "./nothing.yaml"],
        &["replay", config],
    ] {
        let output = run_in(&cluster.dir, args);
        assert_eq!(output.status.code(), Some(2), "{args:?}: {output:?}");
    }
    let stdout = text(&output(&mut chaos(&["list"])).stdout);
    let names: Vec<&str> = stdout.lines().filter_map(|line| line.split(' ').next()).collect();
    assert!(names.contains(&"kill-leader") && names.contains(&"overlap"), "{stdout}");
    let plan = |seed: &str| text(&output(&mut chaos(&["plan", "overlap", "--seed", seed])).stdout);
    assert_eq!(plan("7"), plan("7"));
    assert_ne!(plan("7"), plan("8"));
}
