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
