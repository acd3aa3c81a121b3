//! `chaos-ctl compare` with systems.

use std::fs;

use serde_json::Value;
use test_support::{Permit, built, finish, text};

use super::{CHAOS_CTL, Lab, assert_output};

#[test]
#[ignore = "long: scripts/check runs it"]
fn systems_run_under_the_same_load_and_share_a_table() {
    let Some(lab) = Lab::new(&[("ports:", "timing: no elections\nload: {rate: 180}\nports:")])
    else {
        return;
    };
    let _permit = Permit::load();
    built("raft-server");
    lab.scenario(3, "kill: {target: follower, downtime: 100ms}");
    let args =
        ["compare", "raft", "star.yaml", "--scenario", "short.yaml", "--json", "--out", "c.html"];
    let output = finish(lab.command(CHAOS_CTL, &args).spawn().unwrap());
    assert_output(&text(&output.stderr), &["[1/4] raft", "[4/4] star: faults"], &[]);
    let comparison: Value = serde_json::from_slice(&output.stdout).unwrap();
    let [ours, star] = [0, 1].map(|column| &comparison["systems"][column]);
    assert_eq!((&ours["load"], &ours["load"]["rate_per_s"]), (&star["load"], &180.into()));
    assert_eq!(
        (&ours["verdict"], &star["verdict"]),
        (&"PASS".into(), &"PASS".into()),
        "{comparison:#}"
    );
    assert_output(ours["timing"].as_str().unwrap(), &["election timeout 300-600ms"], &[]);

    let rows = comparison["rows"].as_array().unwrap();
    let titles: Vec<&str> = rows.iter().map(|row| row["title"].as_str().unwrap()).collect();
    let expected = [
        "writes per second",
        "p50 latency",
        "p99 latency",
        "follower killed",
        "writes lost",
        "verdict",
    ];
    assert_eq!(titles, expected);
    assert!(rows[..5].iter().all(|row| row["values"][0].is_u64() && row["values"][1].is_u64()));
    assert_output(&lab.read("c.html"), &["follower killed", "no elections"], &[]);
    lab.expect(0, &["verify", ".raft/run-compare"]);
}

#[test]
fn invalid_comparisons_are_rejected_before_anything_runs() {
    let Some(lab) = Lab::new(&[]) else { return };
    fs::create_dir(lab.cluster.path("run")).unwrap();
    for (args, message) in [
        (&["raft", "raft"][..], "two systems have the name raft"),
        (&["raft", "stra.yaml"], "neither a built-in system nor a file"),
        (&["raft", "run"], "run is a directory, and not a system"),
        (&["raft", "star.yaml", "--set", "NO=1"], "no system has the setting `NO`"),
        (&["raft", "star.yaml", "--rate", "0"], "the rate must be above 0"),
        (&["raft", "star.yaml", "--out", "no/c.html"], "--out: no is not a directory"),
        (&["run", "run", "--rate", "5"], "omit the options for systems"),
        (&["run", "run", "run"], "only two runs"),
    ] {
        assert_output(&lab.expect(2, &[&["compare"], args].concat()), &[message], &[]);
    }
    assert!(!lab.cluster.path(".raft").exists());
}
