//! Plans that once violated an invariant. The first lines of each plan say which bug it found.

use std::path::Path;

use raft_sim::{Mark, Plan, run};
use test_each_file::test_each_path;

test_each_path! { for ["plan"] in "crates/raft-sim/tests/it/regressions" as plans => replay }

fn replay([path]: [&Path; 1]) {
    let text = std::fs::read_to_string(path).unwrap();
    let plan: Plan = text.parse().unwrap();
    let report = run(plan, None);
    if let Some(violation) = &report.violation {
        panic!("{} violates {violation}\n{}", path.display(), report.recent.join("\n"));
    }
}

#[test]
fn empty_founders_lose_their_disks() {
    let plan = include_str!("regressions/empty_founders_beside_a_survivor.plan").parse().unwrap();
    assert_eq!(run(plan, None).sometimes.count(Mark::DiskLost), 2);
}
