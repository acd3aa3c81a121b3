//! A cluster stays available under sustained WAN latency or slow disks.

use raft_sim::{Plan, run};

/// Runs a fault-free cluster with the server's default timeouts and these additional settings.
fn serves(settings: &str) {
    for seed in 1..=3 {
        let text = format!(
            "raft-sim plan 1\nseed {seed}\nfaults_us 500000\nhints_permille 1000\n{settings}\nrecover all"
        );
        let plan: Plan = text.parse().unwrap();
        let report = run(plan, None);
        if let Some(violation) = &report.violation {
            panic!("seed {seed} violates {violation}\n{}", report.recent.join("\n"));
        }
    }
}

/// A round trip takes two heartbeats.
#[test]
fn distant_nodes_serve() {
    serves("lasting_distance_us 49000");
}

#[test]
fn five_cross_region_nodes_stay_available() {
    serves("nodes 5\nlasting_distance_us 49000");
}

/// Each fsync takes 10 s, or 33 election timeouts.
#[test]
#[ignore = "long: scripts/check runs it"]
fn nodes_with_very_slow_disks_stay_available() {
    serves("lasting_slowness_us 10000000");
}
