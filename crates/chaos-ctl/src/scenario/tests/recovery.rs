//! What a cluster must do once its faults have ended.

use super::*;

const KILL_FOLLOWER: &str = "kill: {target: 3, downtime: 100ms}";

#[tokio::test(start_paused = true)]
async fn run_waits_for_writes_after_the_last_fault() {
    let lab = Lab::with_defect(Defect::RejectsWrites(Duration::from_secs(50)));
    lab.run_fault(KILL_FOLLOWER).await.assert_pass();
}

#[tokio::test(start_paused = true)]
async fn run_fails_if_writes_do_not_resume() {
    let outcome =
        Lab::with_defect(Defect::RejectsWrites(Duration::MAX)).run_fault(KILL_FOLLOWER).await;
    outcome.assert_verdict(ProgramExit::NotRecovered, "writes did not resume");
}

#[tokio::test(start_paused = true)]
async fn failed_recovery_blames_only_the_unhealthy_node() {
    let outcome = Lab::with_defect(Defect::Hangs).run_fault(KILL_FOLLOWER).await;
    outcome.assert_verdict(ProgramExit::NotRecovered, "n3 is not accepting writes");
    assert_eq!(outcome.notes().matches("is not accepting").count(), 1, "{}", outcome.notes());
}

#[tokio::test(start_paused = true)]
async fn crash_loop_ends_the_run_but_the_keys_are_still_read() {
    let outcome = Lab::with_defect(Defect::Crashes).run_fault(KILL_FOLLOWER).await;
    outcome.assert_verdict(ProgramExit::Crashed, "n3 exited with exit code 1");
    assert_eq!(outcome.check(CheckId::NoWriteLost), Some(CheckResult::Pass));
}

#[tokio::test(start_paused = true)]
async fn run_ends_at_the_first_divergence() {
    let faults = format!("{KILL_FOLLOWER}}}, {{at: 50s, pause: {{target: 1, for: 100ms}}");
    let outcome = Lab::with_defect(Defect::Diverges).run_fault(&faults).await;
    outcome.assert_verdict(ProgramExit::Unsafe, "different states at index 1");
    assert_eq!(outcome.results.faults.len(), 1);
}

fn catching_up_in(seconds: u64) -> Behavior {
    Behavior { catch_up: Duration::from_secs(seconds), ..Behavior::default() }
}

/// The nodes that a split cuts off are not the target of the fault.
#[tokio::test(start_paused = true)]
async fn cluster_has_recovered_only_when_every_node_has_caught_up() {
    for fault in [
        "kill: {target: 3, downtime: 400ms}",
        "pause: {target: 3, for: 400ms}",
        "partition: {target: 3, shape: isolate, for: 400ms}",
        "partition: {target: 1, shape: halves, for: 400ms}",
    ] {
        let outcome = Lab::with(catching_up_in(20)).run_fault(fault).await;
        outcome.assert_pass();
        assert_eq!(outcome.results.faults[0].whole_us.unwrap() / 1_000_000, 20, "{fault}");
        assert_eq!(outcome.check(CheckId::CaughtUp), None);
    }
}

#[tokio::test(start_paused = true)]
async fn follower_that_never_catches_up_is_a_failure() {
    let outcome = Lab::with(catching_up_in(u64::MAX)).run_builtin("isolate-follower", 1).await;
    outcome.assert_verdict(ProgramExit::NotRecovered, "has not caught up");
}

#[tokio::test(start_paused = true)]
async fn catch_up_is_not_checked_without_applied() {
    let behavior = Behavior { reports_applied: false, ..catching_up_in(u64::MAX) };
    let outcome = Lab::with(behavior).run_builtin("isolate-follower", 1).await;
    outcome.assert_pass();
    assert_eq!(outcome.check(CheckId::CaughtUp), Some(CheckResult::NotExercised));
}

#[tokio::test(start_paused = true)]
async fn healed_cluster_that_refuses_requests_is_a_failure() {
    let forever = Duration::MAX;
    for (defect, reason) in [
        (Defect::RejectsOverwrites, "writes did not resume"),
        (Defect::RejectsReads("0", forever), "the final reads failed: a key could not be read"),
        (Defect::RejectsReads("shared", forever), "the final reads failed: shared"),
    ] {
        let outcome = Lab::with_defect(defect).run_fault(KILL_FOLLOWER).await;
        outcome.assert_verdict(ProgramExit::NotRecovered, reason);
        assert_eq!(outcome.check(CheckId::Recovered), Some(CheckResult::Fail));
    }
}

#[tokio::test(start_paused = true)]
async fn final_reads_wait_as_long_as_the_system_file_allows() {
    let lab = Lab::with_defect(Defect::RejectsReads("0", Duration::from_secs(80)));
    let lab = Lab { system: "operations: [put, get, status]\ntimeout: 90s", ..lab };
    lab.run_fault(KILL_FOLLOWER).await.assert_pass();
}

#[tokio::test(start_paused = true)]
async fn panic_in_a_log_fails_the_run_if_the_system_file_has_a_pattern() {
    let lab = Lab::with_defect(Defect::Panics);
    lab.run_fault(KILL_FOLLOWER).await.assert_pass();
    let outcome = Lab { system: "panic: '^panic: '", ..lab }.run_fault(KILL_FOLLOWER).await;
    outcome.assert_verdict(ProgramExit::Crashed, "logs/n3.log has: panic: no such entry");
    assert_eq!(outcome.results.suspects, [0]);
}

#[tokio::test(start_paused = true)]
async fn overload_excuses_timeouts_but_no_crash() {
    let overloaded = |defect| Lab { others_percent: Some(100), ..Lab::with_defect(defect) };
    let kill = "kill: {target: 2}";
    for defect in [Defect::Hangs, Defect::RejectsWrites(Duration::MAX)] {
        let outcome = overloaded(defect).run_fault(kill).await;
        outcome.assert_verdict(ProgramExit::Inconclusive, "but other processes used 100 %");
        assert!(outcome.results.excused_by_overload);
    }
    overloaded(Defect::Crashes).run_fault(kill).await.assert_verdict(ProgramExit::Crashed, "");
}
