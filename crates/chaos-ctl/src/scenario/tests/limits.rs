//! The limits in a user's scenario apply to any system.

use super::*;

async fn with_failover_of_4s(expect: &str) -> Outcome {
    let lab = Lab::with(Behavior { failover: Duration::from_secs(4), ..Behavior::default() });
    lab.run(&format!("schedule: [{{at: 0s, kill: {{target: leader}}}}]\nexpect: {expect}")).await
}

#[tokio::test(start_paused = true)]
async fn slow_failover_exceeds_each_limit() {
    for expect in ["{longest_gap: 1s}", "{median_gap: 1s}", "{recovered_within: 1s}"] {
        with_failover_of_4s(expect).await.assert_verdict(ProgramExit::TooSlow, "1s");
    }
}

#[tokio::test(start_paused = true)]
async fn failover_within_the_limits_passes() {
    let outcome = with_failover_of_4s("{longest_gap: 5s, recovered_within: 10s}").await;
    outcome.assert_pass();
    assert_eq!(outcome.check(CheckId::ShortOutages), Some(CheckResult::Pass));
}
