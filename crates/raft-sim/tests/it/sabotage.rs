//! The invariants catch defects injected into the environment within a few seeds.

use raft_sim::{Fault, Plan, Sabotage, Scenario, run};

/// Whether a seed with this sabotage and these additional faults violates one of the properties,
/// among the first `seeds` seeds.
fn is_detected(seeds: u64, sabotage: Sabotage, faults: &[Fault], properties: &[&str]) -> bool {
    (1..=seeds).any(|seed| {
        let mut scenario = Scenario::draw(seed);
        scenario.faults.extend(faults);
        scenario.sabotage = Some(sabotage);
        let violation = run(Plan::of(scenario), None).violation;
        violation.is_some_and(|violation| properties.contains(&violation.property))
    })
}

/// A disk acknowledges fsyncs without persisting anything. After a power loss, the node has broken
/// its promises.
#[test]
fn lying_disks_are_detected() {
    let properties = ["durable data survives a restart", "terms and indexes never decrease"];
    assert!(is_detected(10, Sabotage::LyingDisks, &[Fault::Power], &properties));
}

/// The network turns rejected votes into granted votes, so a term has two leaders, or a leader is
/// missing committed entries.
#[test]
fn forged_votes_are_detected() {
    let faults = [Fault::Partition, Fault::Power];
    let properties = ["election safety", "leader completeness"];
    assert!(is_detected(60, Sabotage::ForgedVotes, &faults, &properties));
}

/// The network alters entries, so two logs differ at the same index and term.
#[test]
fn forged_entries_are_detected() {
    assert!(is_detected(10, Sabotage::ForgedEntries, &[], &["log matching"]));
}
