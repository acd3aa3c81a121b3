//! Every drill passes with several cluster sizes and timings.

use raft_sim::{Plan, Scenario, run};

/// Runs only the drills of these seeds, which takes a fraction of the time of their fault phases.
#[test]
fn drills_pass() {
    for seed in 1..=80 {
        let settings = Scenario::draw(seed).settings();
        let (_, drill) = settings.iter().find(|(name, _)| *name == "drill").unwrap();
        let text = format!("raft-sim plan 1\nseed {seed}\nfaults_us 0\ndrill {drill}\nrecover all");
        let report = run(text.parse::<Plan>().unwrap(), None);
        if let Some(violation) = &report.violation {
            panic!("{drill} with seed {seed} violates {violation}\n{}", report.recent.join("\n"));
        }
    }
}
