//! The same faults, workload and checks with etcd as the system under test, if it is installed.

use std::process::{Command, Output};

use serde_json::Value;
use test_support::{Cluster, Permit, built, installed, output, text};

use super::support::{CHAOS_CTL, paced};

fn run(cluster: &Cluster, args: &[&str]) -> (Output, Value) {
    built("raft-client");
    let _permit = Permit::load();
    let mut command = Command::new(CHAOS_CTL);
    command.arg("run").args(args).args(["--json", "--seed", "7", "-c", "4"]);
    command.arg("--dir").arg(cluster.path("run"));
    let output = output(&mut command);
    let results = serde_json::from_slice(&output.stdout);
    let results = results.unwrap_or_else(|error| panic!("{error}: {output:?}"));
    (output, results)
}

fn claim<'a>(results: &'a Value, name: &str) -> &'a Value {
    let mut claims = results["claims"].as_array().unwrap().iter();
    claims.find(|claim| claim["claim"] == name).unwrap_or_else(|| panic!("{results:#}"))
}

#[test]
fn etcd_keeps_its_guarantees_under_leader_kills() {
    if installed("etcd").is_none() {
        return;
    }
    let cluster = Cluster::supervised();
    let scenario = paced(&cluster, "kill-leader");
    let (output, results) = run(&cluster, &[&scenario, "--system", "etcd", "--rounds", "2"]);
    assert_eq!(output.status.code(), Some(0), "{results:#}{}", text(&output.stderr));
    assert_eq!((&results["verdict"], &results["system"]), (&"PASS".into(), &"etcd".into()));
    for name in [
        "linearizable",
        "no acknowledged write lost",
        "one leader per term",
        "equal states",
        "no node ended by itself",
        "recovered",
        "the faults bit",
        "there was load before the faults",
        "atomic transactions",
        "complete watches",
        "leases end on time",
        "one holder per lock",
    ] {
        assert_eq!(claim(&results, name)["verdict"], "pass", "{results:#}");
    }
    // Unsupported checks are listed, and do not count as passed.
    assert_eq!(claim(&results, "no write applied twice")["verdict"], "not_exercised");
    assert!(
        results["judgement"]["method"].as_str().unwrap().contains("certificate"),
        "{results:#}"
    );
    let kills = results["faults"].as_array().unwrap();
    assert_eq!(kills.len(), 2, "{results:#}");
    for kill in kills {
        assert_eq!((&kill["outcome"], &kill["leader_hit"]), (&"installed".into(), &true.into()));
        assert!(kill["term_before"].as_u64() < kill["term_after"].as_u64(), "{kill:#}");
    }
}

/// Runs stale reads while a follower is cut off. With only two keys, even a slow workload modifies
/// every key that the follower serves. The follower also misses the `answers_within` deadline.
fn run_stale_reads(system: &str) -> (Output, Value) {
    let cluster = Cluster::supervised();
    let file = cluster.path("stale.yaml");
    let yaml = "version: 1\nname: stale\nshows: Stale reads are caught.\nwarmup: 0s\n\
                load: {keys: 2, rate: 300}\nexpect: {answers_within: 500ms}\nschedule:\n\
                - {at: 0s, partition: {shape: isolate, target: follower, for: 3s}}\n";
    std::fs::write(&file, yaml).unwrap();
    run(&cluster, &[file.to_str().unwrap(), "--system", system, "--consistency", "stale"])
}

/// A partitioned etcd member serves serializable reads from its local state, which may be stale.
#[test]
#[ignore = "long: scripts/check runs it"]
fn stale_etcd_reads_are_caught_during_a_partition() {
    if installed("etcd").is_none() {
        return;
    }
    let (output, results) = run_stale_reads("etcd");
    assert_eq!(output.status.code(), Some(5), "{results:#}{}", text(&output.stderr));
    assert_eq!(results["verdict"], "UNSAFE");
    let caught = claim(&results, "linearizable");
    let words = results["judgement"]["words"].as_str().unwrap();
    assert_eq!(caught["verdict"], "fail", "{results:#}");
    for part in ["client ", "read ", " node ", "(acknowledged at "] {
        assert!(words.contains(part), "{words}");
    }
    // Even so, no write is lost, and the partition took effect.
    assert_eq!(claim(&results, "no acknowledged write lost")["verdict"], "pass", "{results:#}");
    assert_eq!(claim(&results, "the faults bit")["verdict"], "pass", "{results:#}");
}

/// `raft-server` also serves stale reads on request.
#[test]
#[ignore = "long: scripts/check runs it"]
fn stale_raft_server_reads_are_caught() {
    let (output, results) = run_stale_reads("raft");
    assert_eq!(output.status.code(), Some(5), "{results:#}{}", text(&output.stderr));
    assert_eq!(claim(&results, "linearizable")["verdict"], "fail", "{results:#}");
    let served = claim(&results, "every request served");
    assert_eq!(served["verdict"], "fail", "{results:#}");
    assert!(served["evidence"].as_str().unwrap().contains(" that was sent at "), "{served:#}");
    assert_eq!(claim(&results, "no acknowledged write lost")["verdict"], "pass", "{results:#}");
}
