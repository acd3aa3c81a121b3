//! Tells the user if `chaos-ctl` injects random faults, but none fell into the run. The figures of
//! such a run look like those of a cluster that faults do not harm.

use std::time::Duration;

use raft_bench::{Plan, Summary};
use raft_console::units::HumanDuration;

/// The remark for a run that missed the faults. `None` if it had a fault, or if none is planned.
pub(super) fn remark(plan: &Plan, summary: &Summary) -> Option<String> {
    let home = plan.events.as_ref().filter(|_| summary.events.is_empty())?.parent()?;
    let period = raft_api::discovery::fault_period_max(home)?;
    Some(text(period, summary.elapsed, plan.requests))
}

/// `period` is the longest planned time between two faults.
fn text(period: Duration, elapsed: Duration, requests: Option<u64>) -> String {
    // Twice the period leaves time for the recovery of the cluster, before and after the fault.
    let seconds = period.saturating_mul(2).as_secs().saturating_add(1);
    let step = if seconds <= 60 { 10 } else { 60 };
    let enough = Duration::from_secs(seconds.div_ceil(step).saturating_mul(step));
    let hint = if enough <= elapsed {
        "faults wait for a healthy cluster; `chaos-ctl status` shows its state".to_owned()
    } else {
        // With both options, the run would still end after its requests.
        let instead = if requests.is_some() { " and without -n" } else { "" };
        format!("to measure faults, run the bench with -z {}{instead}", HumanDuration(enough))
    };
    format!("no fault fell into this run, although chaos-ctl injects random faults\nhint: {hint}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hint_names_a_duration_that_contains_a_fault() {
        let table = [
            (35, 1, Some(10_000), "with -z 2m and without -n\n"),
            (7, 3, None, "with -z 20s\n"),
            (600, 60, None, "with -z 21m\n"),
            (7, 20, None, "`chaos-ctl status` shows its state\n"),
        ];
        for (period, elapsed, requests, end) in table {
            let text = text(Duration::from_secs(period), Duration::from_secs(elapsed), requests);
            assert!(text.ends_with(end) && text.lines().all(|line| line.len() <= 80), "{text}");
        }
    }
}
