//! How long a fault lasts, and what it must cause.

use super::*;

fn failing_over_in(seconds: u64) -> Lab {
    Lab::with(Behavior { failover: Duration::from_secs(seconds), ..Behavior::default() })
}

#[tokio::test(start_paused = true)]
async fn faults_of_a_fast_system_end_on_time() {
    for fault in [
        "kill: {target: leader, downtime: 3s}",
        "pause: {target: leader, for: 3s}",
        "partition: {target: leader, shape: isolate, for: 3s}",
        "partition: {target: leader, shape: one-way-in, for: 1s}",
        "partition: {shape: bridge, for: 1s}",
    ] {
        let outcome = Lab::default().run_fault(fault).await;
        outcome.assert_pass();
        assert!(fault.ends_with(&format!(" {}s}}", outcome.fault_seconds()[0])), "{outcome:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn isolated_leader_stays_isolated_until_its_successor_serves() {
    let outcome = failing_over_in(10).run_builtin("isolate-leader", 2).await;
    outcome.assert_pass();
    assert_eq!((outcome.fault_seconds(), outcome.leader_changes()), (vec![12, 12], 2));
}

#[tokio::test(start_paused = true)]
async fn brief_fault_is_not_extended() {
    let outcome = failing_over_in(10).run_fault("pause: {target: leader, for: 200ms}").await;
    outcome.assert_pass();
    assert_eq!((outcome.fault_seconds(), outcome.leader_changes()), (vec![0], 0));
}

#[tokio::test(start_paused = true)]
async fn majority_that_never_fails_over_is_a_failure_the_second_time() {
    let lab = failing_over_in(u64::MAX);
    let once = lab.run_builtin("isolate-leader", 1).await;
    once.assert_verdict(ProgramExit::Inconclusive, "no other node became leader");
    let twice = lab.run_builtin("isolate-leader", 2).await;
    twice.assert_verdict(ProgramExit::NotRecovered, "the majority stopped serving");
}
