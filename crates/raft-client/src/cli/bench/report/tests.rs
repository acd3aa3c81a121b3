//! Tests of the whole report.

use chaos_files::load_report::Stall;

use super::example::{GET, MS, PUT, latency, series, summary};
use super::*;

fn text(summary: &LoadReport) -> String {
    detailed(summary, &series(), "")
}

#[test]
fn a_run_with_an_outage() {
    let expected = "\
10 clients send requests (put=80,get=20), each as fast as it can, over
    4 connections
cluster `demo` has 3 nodes; at the start, node n2 was the leader
10 000 keys of at least 16 B, zipf:0.99; values of 128 B; seed 7
----------------------------------------------------------------------------
  ok 11 644   failed 0   unknown 1   retried 61            12.0 s   970 op/s
  the run was interrupted
  no write was completed in the last 110 ms of the run
  3 retried writes were deduplicated by the session
  writes available 96.97%   2 outages, longest 361 ms, total 511 ms
  reads  available 100.00%   no outage
  longest time without a write 361 ms   failovers 1

writes over time, 100 ms per character: # normal, . stopped briefly, X stopped
     0s ##############################.XXX######  at 3.02 s KILL n2 leader
     4s ##############################...#######
     8s #######################################.
    12s X

failovers   at  leader term   by         detect  elect redirect  outage retries
                                             ms     ms       ms      ms
    1   3.02 s  n2>n3  1>2    kill         12.3    318     30.7     361      61

outages without a failover
            at       length     leader        term
        7.09 s       150 ms     n2            1
        11.9 s       110 ms     n2 > none     1, ongoing

latency ms       p50     p90     p99   p99.9  p99.99     max    mean          n
  put           8.47    15.7    34.4    ~361  ~1 300   1 362    10.3      9 644
   corrected    8.47    15.7    34.4    ~412  ~1 300   1 362    10.3      9 700
   steady       8.47    15.7    34.4   ~41.0  ~1 300   1 362    10.3      5 002
  get           8.47    15.7    34.4    ~361  ~1 300   1 362    10.3      2 000
  round trip    8.47    15.7    34.4    ~361  ~1 300   1 362    10.3      5 000

  up to ms     4 |####                               8.6%
             6.3 |########                          17.2%
              10 |################################  68.7%  p50
              16 |##                                 5.5%  p90
           2 500 |                                  <0.1%  p99 p99.9 p99.99 max

  op/s, 500 ms/bar  ██████▂█████████████████  min 240  max 1 000

cpu us/op   client 34.4   leader n3 68.7

failed attempts
  30 connection lost  2 not leader

first errors
  the write may or may not have been applied: timed out after 5s
verify the last acknowledged write to each of 9 644 keys: 1 lost
  1 200 of these writes are from the warm-up
verify 2 000 reads: 0 stale or wrong
  applied writes with an unknown outcome: 1
  worker 3: acknowledged write 17 is lost

successful requests  11 644 of 11 645 (1 with unknown outcome)
requests per second  970 (the run took 12.0 s)
average latency      10.3 ms
p99 latency          34.4 ms (99 % of requests completed within this time)
percentiles, ms      p50 8.47  p90 15.7  p99 34.4  p99.9 361  max 1 362
outages              2 outages, longest 361 ms, total 511 ms
failovers            1 leader change, which took 361 ms
retries              61 (requests that were sent again)
";
    let shown = text(&summary());
    assert_eq!(shown, expected, "{shown}");
    assert!(shown.lines().all(|line| line.chars().count() <= 80));
}

/// The report must not blame the cluster for a pause of the benchmark.
#[test]
fn a_stalled_benchmark() {
    let mut summary = summary();
    let one = Stall { at: MS(3_050), length: MS(310), asleep: false };
    summary.stalls = vec![one, Stall { at: MS(9_000), length: MS(260), asleep: false }];
    let shown = text(&summary);
    for part in [
        "\n  THE BENCHMARK WAS PAUSED 2 times, longest 310 ms at 3.05 s\n",
        "\n     0s ##############################.zzz######  at 3.02 s KILL n2 leader",
    ] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    assert!(shown.lines().all(|line| line.chars().count() <= 80), "{shown}");
    summary.stalls = vec![Stall { at: MS(500), length: MS(7_200_000), asleep: true }];
    let shown = text(&summary);
    assert!(
        shown.contains("\n    its machine was suspended; latencies and outages exclude it"),
        "{shown}"
    );
}

/// The report marks a percentile if too few values support it.
#[test]
fn a_short_run() {
    let mut summary = summary();
    summary.ops[GET].latency_us.count = 999;
    let text = text(&summary);
    let row = text.lines().find(|line| line.starts_with("  get ")).unwrap();
    assert!(row.contains("  15.7   ~34.4    ~361  ~1 300   1 362"), "{row}");
}

/// The report of an open loop shows how late operations were sent, and how many were dropped.
#[test]
fn an_open_loop() {
    let mut summary = summary();
    summary.load.rate_per_s = Some(5000.0);
    summary.load.arrivals = Some("poisson".into());
    summary.dropped = 1_200;
    summary.schedule_lag_us = Some(Latency { count: 11_644, p50: 40, ..Latency::default() });
    summary.ops[PUT].service_us = Some(latency(9_644, 300_000));
    let text = text(&summary);
    for part in [
        "5 000 requests (put=80,get=20) per second from up to 10 clients",
        "1 200 never sent",
        "\n  waited for a free client, before the first attempt\n                0.04",
        "\n   service      8.47",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

#[test]
fn rate_of_one_is_singular() {
    let mut summary = summary();
    summary.load.mix = "put".into();
    summary.load.rate_per_s = Some(1.0);
    let text = text(&summary);
    assert!(text.starts_with("1 write per second "), "{text}");
}

#[test]
fn no_duration_makes_a_report_panic() {
    for time in [Duration::ZERO, Duration::from_micros(1), Duration::from_micros(u64::MAX)] {
        let mut summary = summary();
        summary.elapsed_us = micros(time);
        summary.longest_gap_us = micros(time);
        summary.cpu.client = time;
        for gap in &mut summary.gaps {
            gap.at = time;
            gap.length = time;
        }
        for shown in [text(&summary), brief(&summary, &series(), "")] {
            assert!(shown.contains("\nsuccessful requests  11 644 of 11 645"), "{shown}");
        }
    }
}
