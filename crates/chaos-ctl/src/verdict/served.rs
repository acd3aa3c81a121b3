//! The availability check for `expect.answers_within`: every node must serve every request, even
//! during faults.

use chaos_files::check::{Check, CheckId, CheckResult};
use chaos_files::outage::Window;

use super::findings::Evidence;
use crate::events::{HumanMicros, counted, grouped};
use crate::store_load::deadline_clients::RequestLog;

/// Checks that every request succeeded. `None` if the scenario does not set `answers_within`.
pub(super) fn every_request_served(evidence: &Evidence<'_>) -> Option<Check> {
    let run = &evidence.findings.run;
    run.scenario.expect.answers_within?;
    let method = "clients send linearizable gets, small puts and large puts to every node, with a \
         long deadline and no retries; each request must succeed";
    let (result, description) = match &evidence.findings.clients.requests {
        Some(log) => evaluate(log, &tested_times(evidence), run.start_us),
        None => (CheckResult::Unknown, "this check requires the etcd API".to_owned()),
    };
    Some(Check::new(CheckId::Served, result, method, description))
}

/// The time windows of the effective faults, or the whole run if it is fault-free.
fn tested_times(evidence: &Evidence<'_>) -> Vec<Window> {
    let run = &evidence.findings.run;
    if evidence.is_fault_free() {
        return vec![Window { from_us: run.start_us, to_us: run.ended_us }];
    }
    let effective = evidence.faults.iter().filter(|fault| fault.took_effect());
    let times = effective.map(|fault| Window {
        from_us: fault.at_mono_us,
        to_us: fault.until_mono_us.unwrap_or(run.ended_us),
    });
    times.collect()
}

/// To pass, every client must have had a request in flight during one of the `tested` windows.
fn evaluate(log: &RequestLog, tested: &[Window], start_us: u64) -> (CheckResult, String) {
    let succeeded = || log.succeeded.values().flatten();
    let count = succeeded().count() as u64;
    if let Some(first) = &log.first_failed {
        let sent = HumanMicros(first.sent_us.saturating_sub(start_us));
        let description = format!(
            "{} failed a {} that was sent at {sent}: {}; {} of {} failed",
            first.node,
            first.kind,
            first.error,
            grouped(log.failed),
            counted(count + log.failed, "request"),
        );
        return (CheckResult::Fail, description);
    }
    if !log.is_complete || log.succeeded.is_empty() {
        return (CheckResult::Unknown, "the clients did not finish".to_owned());
    }
    let is_tested = |request: &Window| {
        tested.iter().any(|time| request.from_us < time.to_us && time.from_us < request.to_us)
    };
    let untested = log.succeeded.iter().find(|(_, requests)| !requests.iter().any(is_tested));
    if let Some(((node, kind), _)) = untested {
        let description = format!("{node} received no {kind} during a fault that took effect");
        return (CheckResult::Unknown, description);
    }
    let slowest = succeeded().map(|request| request.length_us()).max().unwrap_or(0);
    let description =
        format!("{}; the slowest took {}", counted(count, "request"), HumanMicros(slowest));
    (CheckResult::Pass, description)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NodeId;
    use crate::store_load::deadline_clients::{FailedRequest, RequestKind};

    const FAULT: Window = Window { from_us: 2_000_000, to_us: 8_000_000 };
    const BEFORE: Window = Window { from_us: 1_000_000, to_us: 1_001_000 };
    /// A request that blocks until the fault ends.
    const WAITING: Window = Window { from_us: 2_100_000, to_us: 8_100_000 };

    fn log_of_two_nodes() -> RequestLog {
        let clients = [1, 2].map(|id| RequestKind::ALL.map(|kind| (NodeId(id), kind)));
        let succeeded = clients.into_iter().flatten().map(|client| (client, vec![BEFORE, WAITING]));
        RequestLog { succeeded: succeeded.collect(), is_complete: true, ..RequestLog::default() }
    }

    #[test]
    fn one_failed_request_fails_the_check_even_if_the_clients_did_not_finish() {
        let first_failed = Some(FailedRequest {
            node: NodeId(2),
            kind: RequestKind::LargePut,
            sent_us: 3_500_000,
            error: "too many requests".to_owned(),
        });
        let log = RequestLog { failed: 1, first_failed, is_complete: false, ..log_of_two_nodes() };
        let description = "n2 failed a put of 384KiB that was sent at 2.50 s: too many requests; 1 of 13 \
                     requests failed";
        assert_eq!(
            evaluate(&log, &[FAULT], 1_000_000),
            (CheckResult::Fail, description.to_owned())
        );
    }

    #[test]
    fn pass_needs_a_request_of_each_client_during_a_fault() {
        let mut log = log_of_two_nodes();
        let description = "12 requests; the slowest took 6.00 s".to_owned();
        assert_eq!(evaluate(&log, &[FAULT], 0), (CheckResult::Pass, description));
        assert_eq!(evaluate(&log, &[], 0).0, CheckResult::Unknown, "no fault took effect");
        log.succeeded.insert((NodeId(2), RequestKind::Get), vec![BEFORE]);
        let description =
            "n2 received no linearizable get during a fault that took effect".to_owned();
        assert_eq!(evaluate(&log, &[FAULT], 0), (CheckResult::Unknown, description));
    }

    #[test]
    fn unfinished_or_absent_requests_do_not_pass() {
        let aborted = RequestLog { is_complete: false, ..log_of_two_nodes() };
        let empty = RequestLog { is_complete: true, ..RequestLog::default() };
        for log in [aborted, empty] {
            assert_eq!(evaluate(&log, &[FAULT], 0).0, CheckResult::Unknown);
        }
    }
}
