//! How nodes and runs are stopped.

use super::*;

#[tokio::test(start_paused = true)]
async fn interrupt_heals_the_faults_and_still_checks_the_history() {
    let lab = Lab { signals: vec![(20, "SIGINT")], ..Lab::default() };
    let outcome = lab.run_fault("pause: {target: 2, for: 5m}").await;
    outcome.assert_verdict(ProgramExit::Interrupted, "interrupted");
    assert_eq!(outcome.check(CheckId::Linearizable), Some(CheckResult::Pass));
    assert!(outcome.events.iter().any(|event| matches!(event, Event::Resume { node: 2, .. })));
    assert_eq!(outcome.elapsed.as_secs(), 20);
}

#[tokio::test(start_paused = true)]
async fn second_signal_cancels_the_final_reads() {
    let signals = vec![(20, "SIGINT"), (22, "SIGTERM")];
    let lab = Lab { signals, ..Lab::with_defect(Defect::Hangs) };
    let outcome = lab.run_fault("kill: {target: all, downtime: 100ms}").await;
    outcome.assert_verdict(ProgramExit::Interrupted, "interrupted");
    assert_eq!(outcome.check(CheckId::NoWriteLost), Some(CheckResult::Unknown));
    assert_eq!(outcome.elapsed.as_secs(), 22);
}

#[tokio::test(start_paused = true)]
async fn node_that_ignores_sigterm_is_killed_after_the_timeout() {
    let outcome = Lab::with_defect(Defect::IgnoresSigterm).run_fault("restart: {target: 2}").await;
    outcome.assert_verdict(ProgramExit::Crashed, "killed after ignoring SIGTERM");
    let hung_after = |event: &Event| match event {
        Event::Hung { after_us, .. } => Some(after_us / 1_000_000),
        _ => None,
    };
    assert_eq!(outcome.events.iter().find_map(hung_after), Some(60));
}
