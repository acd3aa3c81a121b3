//! How long a fault lasts, and what it must cause.

use chaos_files::fault::FaultResult;

use super::*;

fn failing_over_in(seconds: u64) -> Lab {
    Lab::with(Behavior { failover: Duration::from_secs(seconds), ..Behavior::default() })
}

fn never_failing_over() -> Lab {
    Lab { system: "operations: [put, get, status]\ntimeout: 30s", ..failing_over_in(u64::MAX) }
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
    let lab = Lab { system: "operations: [put, get, status]\ntimeout: 3m", ..failing_over_in(100) };
    let outcome = lab.run_builtin("isolate-leader", 1).await;
    outcome.assert_pass();
    assert_eq!((outcome.fault_seconds(), outcome.leader_changes()), (vec![102], 1));
}

#[tokio::test(start_paused = true)]
async fn brief_fault_is_not_extended() {
    let outcome = failing_over_in(10).run_fault("pause: {target: leader, for: 200ms}").await;
    outcome.assert_pass();
    assert_eq!((outcome.fault_seconds(), outcome.leader_changes()), (vec![0], 0));
}

#[tokio::test(start_paused = true)]
async fn majority_that_never_fails_over_is_a_failure_the_second_time() {
    let lab = never_failing_over();
    let once = lab.run_builtin("isolate-leader", 1).await;
    let reason = "in 1 of 1 partition fault, no other node became leader within 30s";
    once.assert_verdict(ProgramExit::Inconclusive, reason);
    let twice = lab.run_builtin("isolate-leader", 2).await;
    twice.assert_verdict(ProgramExit::NotRecovered, "the majority stopped serving");
}

#[tokio::test(start_paused = true)]
async fn every_fault_that_takes_the_leader_lasts_until_a_slow_failover() {
    let lab = failing_over_in(10);
    for fault in [
        "kill: {target: leader, downtime: 1s}",
        "pause: {target: leader, for: 1s}",
        "partition: {target: leader, shape: isolate, for: 1s}",
        "partition: {target: leader, shape: one-way-in, for: 1s}",
        "partition: {target: leader, shape: one-way-out, for: 1s}",
        "until: new_leader, kill: {target: leader, downtime: 5s}",
    ] {
        let outcome = lab.run_fault(fault).await;
        outcome.assert_pass();
        assert_eq!(outcome.leader_changes(), 1, "{fault}");
        assert!((10..=12).contains(&outcome.fault_seconds()[0]), "{outcome:#?}");
    }
}

/// With four nodes, a bridge can leave the leader without a quorum.
#[tokio::test(start_paused = true)]
async fn ring_and_bridge_last_until_the_cluster_serves() {
    for (shape, nodes) in [("bridge", 4), ("ring", 5)] {
        let scenario = format!(
            "nodes: {nodes}\nrounds: 8
random: {{every: 1s, faults: [{{partition: {{shape: {shape}, target: follower, for: 1s}}}}]}}"
        );
        let outcome = failing_over_in(10).run(&scenario).await;
        outcome.assert_pass();
        let extended = outcome.fault_seconds().into_iter().filter(|seconds| *seconds > 1).count();
        assert_eq!(extended, outcome.leader_changes(), "{shape}");
        assert_eq!(extended > 0, shape == "bridge", "a ring of five leaves every node a quorum");
    }
}

#[tokio::test(start_paused = true)]
async fn overlapping_faults_wait_for_a_slow_failover() {
    let outcome = failing_over_in(40).run_builtin("late-answers", 1).await;
    outcome.assert_pass();
    assert_eq!(outcome.leader_changes(), 1);
}

#[tokio::test(start_paused = true)]
async fn sequence_follows_several_slow_failovers() {
    let outcome = failing_over_in(12).run_builtin("old-entries", 1).await;
    outcome.assert_pass();
    assert_eq!((outcome.results.faults.len(), outcome.leader_changes()), (4, 3));
}

#[tokio::test(start_paused = true)]
async fn guards_outwait_an_extended_fault() {
    let scenario = "schedule:
        - {at: 0s, pause: {target: leader, for: 20s}}
        - {at: 1s, kill: {target: follower, downtime: 100ms}}";
    let outcome = failing_over_in(75).run(scenario).await;
    outcome.assert_pass();
    assert!(outcome.results.faults.iter().all(FaultResult::took_effect), "{outcome:#?}");
}

#[tokio::test(start_paused = true)]
async fn fault_is_not_extended_while_another_has_taken_the_quorum() {
    let faults = "kill: {target: 1, downtime: 2s}}, {at: 100ms, pause: {target: 2, for: 9s}";
    let outcome = failing_over_in(10).run_fault(faults).await;
    outcome.assert_pass();
    assert_eq!(outcome.fault_seconds(), [2, 9]);
}

#[tokio::test(start_paused = true)]
async fn scenario_about_leader_changes_is_inconclusive_without_one() {
    for name in ["one-way-leader", "late-answers"] {
        let outcome = never_failing_over().run_builtin(name, 1).await;
        outcome.assert_verdict(ProgramExit::Inconclusive, "no other node became leader");
    }
}

#[tokio::test(start_paused = true)]
async fn without_status_every_node_must_take_a_turn_as_the_leader() {
    let lab = Lab { system: "operations: [put, get]", ..failing_over_in(5) };
    let two_turns = lab.run_builtin("kill-leader", 2).await;
    two_turns.assert_verdict(ProgramExit::Inconclusive, "which may have been the leader");
    lab.run_builtin("kill-leader", 3).await.assert_pass();
}

/// Like a sharded store, this cluster acknowledges writes long before it would fail over.
#[tokio::test(start_paused = true)]
async fn without_status_a_fault_lasts_half_of_the_timeout() {
    let lab = Lab { system: "operations: [put, get]\ntimeout: 50s", ..failing_over_in(20) };
    for fault in [
        "kill: {target: 2, downtime: 1s}",
        "pause: {target: 2, for: 1s}",
        "partition: {target: 2, for: 1s}",
    ] {
        let outcome = lab.run_fault(fault).await;
        outcome.assert_pass();
        assert_eq!(outcome.fault_seconds(), [25], "{fault}");
    }
    for fault in ["kill: {target: all, downtime: 1s}", "pause: {target: 2, for: 200ms}"] {
        assert!(lab.run_fault(fault).await.fault_seconds()[0] <= 1, "{fault}");
    }
}

/// Raft itself does not promise progress if the leader can send but not receive.
#[tokio::test(start_paused = true)]
async fn cluster_that_a_one_way_partition_blocks_neither_passes_nor_fails() {
    let scenario = "rounds: 2
random: {every: 1s, faults: [{partition: {target: leader, shape: one-way-in, for: 1s}}]}";
    let outcome =
        Lab::with(Behavior { check_quorum: false, ..Behavior::default() }).run(scenario).await;
    outcome.assert_verdict(ProgramExit::Inconclusive, "no other node became leader");
    assert_eq!(outcome.fault_seconds(), [61; 2]);
}

#[tokio::test(start_paused = true)]
async fn end_of_a_partition_does_not_restart_a_node_that_another_fault_killed() {
    let faults = "partition: {target: 1, for: 4s}}, {at: 1s, kill: {target: 1, downtime: 9s}";
    let outcome = Lab::default().run_fault(faults).await;
    let down_seconds = |event: &Event| match event {
        Event::Start { down_us, .. } => Some(down_us / 1_000_000),
        _ => None,
    };
    assert_eq!(outcome.events.iter().find_map(down_seconds), Some(9));
}
