//! Nodes of `raft-server` that return without their latest data.

use super::*;

const WIPE: &str = "data_loss: {target: 2, downtime: 0s}";

fn lab(behavior: Behavior) -> Lab {
    Lab { is_raft: true, ..Lab::with(behavior) }
}

fn lab_with_readmission(readmission: Duration) -> Lab {
    lab(Behavior { readmission, ..Behavior::default() })
}

#[tokio::test(start_paused = true)]
async fn each_mode_loses_entries() {
    for mode in ["wipe", "revert-to-copy", "revert-in-place"] {
        let fault = format!("data_loss: {{target: leader, mode: {mode}}}");
        let outcome = lab(Behavior::default()).run_fault(&fault).await;
        outcome.assert_pass();
        assert!(outcome.results.faults[0].evidence.contains_key("durable entries lost"), "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn next_fault_waits_until_a_wiped_node_votes_again() {
    let lab = lab_with_readmission(Duration::from_secs(8));
    for second in ["data_loss: {target: 3}", "kill: {target: 3}", "partition: {for: 1s}"] {
        let outcome = lab.run_fault(&format!("{WIPE}}}, {{at: 1s, {second}")).await;
        outcome.assert_pass();
        assert_eq!(outcome.seconds_between_faults(), 8, "{second}");
    }
}

#[tokio::test(start_paused = true)]
async fn node_that_stays_a_learner_has_not_recovered() {
    let outcome = lab_with_readmission(Duration::MAX).run_fault(WIPE).await;
    outcome.assert_verdict(ProgramExit::NotRecovered, "");
    assert!(outcome.notes().contains("n2 has not regained its vote"), "{outcome:#?}");
}

#[tokio::test(start_paused = true)]
async fn majority_never_loses_its_data() {
    let outcome = lab(Behavior::default()).run_fault("data_loss: {target: majority}").await;
    outcome.assert_verdict(ProgramExit::Inconclusive, "no fault took effect");

    let yaml = "version: 1\nname: x\nshows: X.\nnodes: 2\nschedule: [{at: 0s, data_loss: {}}]";
    let error = Scenario::parse(yaml).unwrap_err().to_string();
    assert!(error.contains("three nodes or more to survive a data loss"), "{error}");
}

#[tokio::test(start_paused = true)]
async fn only_an_in_place_revert_waits_for_the_failover() {
    let lab = lab(Behavior { failover: Duration::from_secs(9), ..Behavior::default() });
    for (mode, seconds) in [("revert-to-copy", 0), ("revert-in-place", 9)] {
        let fault = format!("data_loss: {{target: leader, mode: {mode}, downtime: 0s}}");
        let outcome = lab.run_fault(&fault).await;
        outcome.assert_pass();
        assert_eq!(outcome.fault_seconds(), [seconds], "{mode}");
    }
}

#[tokio::test(start_paused = true)]
async fn in_place_revert_waits_until_every_other_node_has_the_log() {
    let run = async |catch_up| {
        let lab = lab(Behavior { catch_up: Duration::from_secs(catch_up), ..Behavior::default() });
        let yaml = "nodes: 5\nschedule:
            - {at: 0s, data_loss: {target: 2, mode: revert-in-place, downtime: 2s}}
            - {at: 1s, kill: {target: 3, downtime: 2s}}";
        lab.run(yaml).await
    };

    let outcome = run(7).await;
    outcome.assert_pass();
    assert!(outcome.fault_seconds()[0] >= 10, "{outcome:#?}");

    let outcome = run(90).await;
    let fault = &outcome.results.faults[0];
    assert!(fault.reason.starts_with("n2 kept its data"), "{fault:#?}");
    assert!(!fault.evidence.contains_key("durable entries lost"), "{fault:#?}");
}
