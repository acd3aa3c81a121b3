//! Warnings that explain why a result is misleading, and what to change.

use std::time::Duration;

use chaos_files::check::BusyMachine;
use chaos_files::load_report::{LoadReport, OpReport};
use raft_bench::Kind;
use raft_console::numbers::{as_float, counted, grouped, micros, rounded};

/// The benchmark is single-threaded. At this utilisation, requests and responses queue up in the
/// client.
const THREAD_BUSY_MIN: f64 = 0.9;

/// In a shorter run, the client's CPU time does not show whether it is the bottleneck.
const RUN_DURATION_MIN: Duration = Duration::from_millis(250);

/// A run has missed its rate if less than this fraction of the due operations completed.
const RATE_REACHED_MIN: f64 = 0.9;

/// Client programs limit a run if they use this share of the machine's CPU time, or of the time
/// that the requests took.
const SCRIPT_SHARE_MIN: f64 = 0.5;

/// Inputs to the warnings that are not in the summary.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conditions {
    /// Whether the requests went to the leader itself.
    pub(crate) reaches_leader: bool,
    /// Whether additional client programs were started during the run.
    pub(crate) has_added_clients: bool,
    /// The number of CPU cores.
    pub(crate) cores: u64,
}

pub(crate) fn warnings(summary: &LoadReport, conditions: Conditions) -> Vec<String> {
    let bottleneck = client_bottleneck(summary)
        .or_else(|| script_bottleneck(summary, conditions.cores))
        .or_else(|| missed_rate(summary, conditions));
    let misses = summary.ops.iter().filter_map(|op| high_miss_rate(summary, op));
    let needs_leader = summary.writes.is_some() || summary.load.consistency == "linearizable";
    let is_forwarded = needs_leader && !conditions.reaches_leader && summary.cluster.nodes > 1;
    let forwarded = is_forwarded.then(|| forwarding_warning(summary));
    bottleneck.into_iter().chain(busy_machine(summary)).chain(misses).chain(forwarded).collect()
}

fn client_bottleneck(summary: &LoadReport) -> Option<String> {
    let busy = summary.cpu.client.as_secs_f64() / summary.elapsed().as_secs_f64();
    (RUN_DURATION_MIN <= summary.elapsed() && THREAD_BUSY_MIN <= busy).then(|| {
        format!(
            "the benchmark itself was the bottleneck, because its single thread was busy for {} % \
             of the run; split the load across several processes",
            rounded(busy * 100.0).min(100)
        )
    })
}

fn script_bottleneck(summary: &LoadReport, cores: u64) -> Option<String> {
    // A fixed rate that was reached is not limited by anything.
    let is_limited = |rate| summary.ops_per_s < RATE_REACHED_MIN * rate;
    if summary.elapsed() < RUN_DURATION_MIN || !summary.load.rate_per_s.is_none_or(is_limited) {
        return None;
    }
    let used_us = as_float(micros(summary.cpu.scripts));
    let request_us = |op: &OpReport| op.service_us.unwrap_or(op.latency_us).mean * op.ok;
    let totals = [
        (summary.elapsed_us * cores, "of the machine's CPU time"),
        (summary.ops.iter().map(request_us).sum(), "of each request's time"),
    ];
    let shares = totals.into_iter().filter(|(total_us, _)| *total_us > 0);
    let mut shares = shares.map(|(total_us, name)| (used_us / as_float(total_us), name));
    let (share, name) = shares.find(|(share, _)| SCRIPT_SHARE_MIN <= *share)?;
    Some(format!(
        "the client script was the bottleneck, because it used {} % {name}; the system may be \
         faster with another client",
        rounded(share * 100.0).min(100)
    ))
}

/// Warns if too few clients or a slow cluster kept the run from reaching its rate. An outage also
/// delays requests, by at most its own length. Such delays are a valid result, and do not trigger a
/// warning.
fn missed_rate(summary: &LoadReport, conditions: Conditions) -> Option<String> {
    let rate = summary.load.rate_per_s?;
    let missed =
        format!("the rate of {} per second was not reached", counted(rounded(rate), "request"));

    let wait = Duration::from_micros(summary.schedule_lag_us?.p50);
    let service =
        summary.ops.iter().filter_map(|op| op.service_us).map(|latency| latency.p50).max()?;
    let waits_for_clients = wait > summary.longest_gap().max(Duration::from_micros(service));
    let has_outage =
        [summary.writes, summary.reads].iter().flatten().any(|class| class.outages > 0);
    let has_unexplained_drops = summary.dropped > 0 && !has_outage;
    if waits_for_clients || has_unexplained_drops {
        let (cause, remedy) = match summary.load.concurrency {
            _ if conditions.has_added_clients => {
                ("too few clients had started".to_owned(), "start more before the run with -c")
            }
            1 => ("the only client was busy".to_owned(), "raise -c"),
            clients => (format!("all {} clients were busy", grouped(clients as u64)), "raise -c"),
        };
        return Some(format!(
            "{missed}, because {cause}, and the latencies include the wait for a free client; \
             {remedy}, or lower --rate"
        ));
    }

    let completed = as_float(summary.ok + summary.failed + summary.unknown);
    let is_behind = completed < RATE_REACHED_MIN * rate * summary.elapsed().as_secs_f64();
    let has_backlog =
        Duration::from_micros(summary.latency_us.p50) > summary.longest_gap().saturating_mul(2);
    (is_behind && has_backlog).then(|| {
        format!(
            "{missed}, because the cluster cannot keep up, so latency grows with the length of \
             the run; lower --rate"
        )
    })
}

fn busy_machine(summary: &LoadReport) -> Option<String> {
    let busy = BusyMachine { percent: summary.busy_percent? };
    Some(format!("the machine was busy, because {busy}; repeat the run without them"))
}

fn high_miss_rate(summary: &LoadReport, op: &OpReport) -> Option<String> {
    if op.misses <= op.ok / 2 {
        return None;
    }
    let noun = if op.op == Kind::Get.name() { "get" } else { "swap" };
    let ratio = format!("{} of {}", grouped(op.misses), counted(op.ok, noun));
    Some(if op.op != Kind::Get.name() {
        format!(
            "{ratio} found another value and wrote nothing, because a client knows only the values that it has \
             seen; use -c 1 and fewer --keys"
        )
    } else if summary.writes.is_some() {
        format!("{ratio} found no key, so they read no value; use fewer --keys, or run longer")
    } else {
        format!("{ratio} found no key, so they read no value; add put to --mix")
    })
}

fn forwarding_warning(summary: &LoadReport) -> String {
    let is_leader_unknown = summary.cluster.leader == 0;
    let text = if is_leader_unknown {
        "a follower may have forwarded each request, because etcd reports the leader only to \
         root; log in as root, or list only the leader shown by `etcdctl endpoint status`"
    } else {
        "a follower forwarded each request, which can add latency; list all members in --endpoints"
    };
    text.to_owned()
}

#[cfg(test)]
mod tests {
    use chaos_files::load_report::Latency;

    use super::super::example::{self, GET, MS, PUT};
    use super::*;

    /// The example run sustained 970 requests per second, despite its outages.
    fn with_rate(change: fn(&mut LoadReport)) -> Vec<String> {
        let mut run = example::summary();
        run.load.rate_per_s = Some(970.0);
        run.schedule_lag_us = Some(Latency::default());
        run.ops[PUT].service_us = Some(run.latency_us);
        change(&mut run);
        warnings(&run, Conditions { reaches_leader: true, has_added_clients: false, cores: 2 })
    }

    fn wait_for_clients(run: &mut LoadReport, p50: u64) {
        run.schedule_lag_us = Some(Latency { p50, ..Latency::default() });
    }

    #[test]
    fn each_cause_has_one_sentence() {
        type Change = fn(&mut LoadReport);
        let table: [(Change, &str); 7] = [
            (|run| wait_for_clients(run, 3_700_000), "because all 10 clients were busy"),
            (
                |run| {
                    run.elapsed_us = 15_000_000;
                    run.latency_us.p50 = 1_500_000;
                },
                "because the cluster cannot keep up",
            ),
            (
                |run| {
                    wait_for_clients(run, 3_700_000);
                    run.cpu.client = MS(11_700);
                },
                "its single thread was busy for 97 % of the run",
            ),
            (|run| run.busy_percent = Some(40), "other processes used 40 % of the CPU time"),
            (|run| run.ops[GET].misses = 1_001, "1 001 of 2 000 gets found no key"),
            (
                |run| {
                    run.ops[GET].misses = 2_000;
                    run.writes = None;
                },
                "add put to --mix",
            ),
            (
                |run| {
                    run.ops[PUT].op = "cas".into();
                    run.ops[PUT].misses = 9_000;
                },
                "9 000 of 9 644 swaps",
            ),
        ];
        for (change, part) in table {
            let warnings = with_rate(change);
            assert!(warnings.len() == 1 && warnings[0].contains(part), "{part}: {warnings:?}");
        }
    }

    #[test]
    fn a_client_script_that_uses_most_of_the_cpu_is_the_bottleneck() {
        let closed_loop = |scripts_ms, mean_us| {
            let mut run = example::summary();
            run.cpu.scripts = MS(scripts_ms);
            run.ops.iter_mut().for_each(|op| op.latency_us.mean = mean_us);
            script_bottleneck(&run, 2).unwrap_or_default()
        };
        assert!(closed_loop(18_000, 10_000).contains("used 75 % of the machine's CPU time"));
        assert!(closed_loop(9_000, 1_000).contains("used 77 % of each request's time"));
        assert_eq!(closed_loop(9_000, 10_000), "");
        assert_eq!(with_rate(|run| run.cpu.scripts = MS(18_000)), [""; 0]);
    }

    #[test]
    fn valid_results_have_no_warning() {
        let changes: [fn(&mut LoadReport); 5] = [
            |_| (),
            // Requests waited for an outage to end, or were dropped in it.
            |run| wait_for_clients(run, 300_000),
            |run| run.dropped = 50,
            // The run ended with a long outage.
            |run| {
                run.elapsed_us = 15_000_000;
                run.longest_gap_us = 3_000_000;
            },
            |run| run.ops[GET].misses = 1_000,
        ];
        for change in changes {
            assert_eq!(with_rate(change), [""; 0]);
        }
    }
}
