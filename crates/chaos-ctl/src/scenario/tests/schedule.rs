//! When faults start, and which nodes they hit.

use chaos_files::progress::is_rest;

use super::*;

#[tokio::test(start_paused = true)]
async fn scheduled_faults_start_on_time() {
    let schedule = "schedule:
        - {at: 1s, pause: {target: 2, for: 100ms}}
        - {at: 1m, kill: {target: 3, downtime: 100ms}}";
    let outcome = Lab::default().run(schedule).await;
    outcome.assert_pass();
    let [pause, kill] = &outcome.results.faults[..] else { panic!("{outcome:?}") };
    assert_eq!((kill.at_mono_us - pause.at_mono_us) / 10_000, 5900);
}

#[tokio::test(start_paused = true)]
async fn rolling_restart_covers_every_node() {
    let outcome = Lab::default().run_builtin("rolling-restart", 3).await;
    outcome.assert_pass();
    let restarted: Vec<u64> = outcome.results.faults.iter().map(|fault| fault.nodes[0]).collect();
    assert_eq!(restarted, [1, 2, 3]);
}

#[tokio::test(start_paused = true)]
async fn each_target_crashes_once_more_and_the_second_fault_hits_an_idle_cluster() {
    let scenario = "rounds: 2\nload: {rests: true}
random: {every: 1ms, second_crash: 100%, faults: [{pause: {target: next, for: 100ms}}]}";
    let outcome = Lab::default().run(scenario).await;
    outcome.assert_pass();
    let faults = outcome.results.faults;
    let hits: Vec<_> = faults.iter().map(|fault| (fault.kind.name(), fault.nodes[0])).collect();
    assert_eq!(hits, [("pause", 1), ("kill", 1), ("pause", 2), ("kill", 2)]);
    assert!(is_rest(faults[2].at_mono_us));
}

#[tokio::test(start_paused = true)]
async fn guards_count_a_swizzled_node_as_unavailable() {
    let schedule = "schedule: [{at: 0s, swizzle: {for: 1s}}, {at: 0s, kill: {downtime: 100ms}}]";
    let faults = Lab::default().run(schedule).await.results.faults;
    assert!(faults[0].until_mono_us <= Some(faults[1].at_mono_us), "{faults:#?}");
}

#[tokio::test(start_paused = true)]
async fn random_fault_without_a_target_is_eventually_skipped() {
    let scenario = "nodes: 1\nrounds: 1
random: {every: 100ms, faults: [{link: {target: follower, delay: 1ms, for: 1s}}]}";
    let outcome = Lab::default().run(scenario).await;
    outcome.assert_verdict(ProgramExit::Inconclusive, "");
    assert_eq!(outcome.results.faults[0].reason, "the guards did not allow it");
}

#[tokio::test(start_paused = true)]
async fn run_without_a_needed_fault_or_check_is_inconclusive() {
    let scenario = "needs: {checks: [no write applied twice]}
schedule: [{at: 0s, kill: {downtime: 100ms}}, {at: 0s, membership: {change: grow}}]";
    let outcome = Lab::default().run(scenario).await;
    outcome.assert_verdict(ProgramExit::Inconclusive, "");
    for id in [CheckId::NoWriteTwice, CheckId::FaultsTookEffect] {
        assert_eq!(outcome.check(id), Some(CheckResult::Unknown), "{id}");
    }
}

#[tokio::test(start_paused = true)]
async fn run_without_a_complete_sequence_is_inconclusive() {
    let fault = "kill: {downtime: 100ms}, then: [{after: new_leader, kill: {target: all}}]";
    let outcome = Lab { system: "", ..Lab::default() }.run_fault(fault).await;
    outcome.assert_verdict(ProgramExit::Inconclusive, "no sequence reached its last step");
}

#[tokio::test(start_paused = true)]
async fn sequence_ends_with_the_fault_that_should_cause_its_event() {
    let fault = "until: next_step, partition: {target: follower, for: 450ms}, \
                 then: [{after: new_leader, kill: {target: all}}]";
    let outcome = Lab::default().run_fault(fault).await;
    outcome.assert_verdict(ProgramExit::Inconclusive, "the earlier faults ended while waiting");
}
