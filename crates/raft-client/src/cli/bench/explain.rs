//! Explains the terms used in the report.

use clap::ValueEnum;

/// A help topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Topic {
    /// The progress, the heading and the timeline.
    Report,
    /// The average, the median and the percentiles.
    Latency,
    /// Open and closed loops, coordinated omission, and the latency rows.
    #[value(aliases = ["closed-loop", "open-loop"])]
    Co,
    /// Outages and availability.
    Outage,
    /// The phase table.
    Phases,
    /// The failover table.
    Failover,
    /// The outcomes of an operation.
    Outcome,
    /// The errors that --verify finds.
    Verify,
    /// CPU time and network latency.
    Cost,
}

const REPORT: &str = "\
report
  after 2 s   The progress of the run so far.
  leader      The node that accepts all writes and replicates them.
  over time   Each character represents a slice of the run, from left to right.
              Faults from chaos-ctl are listed next to it, with their times.
  retries     A client retries a request if its node fails or is no longer
              the leader. The write still takes effect only once.
";

const LATENCY: &str = "\
latency
  The time from sending a request until its response arrives. With --rate, it
  starts when the request is due.

  average     The sum of all latencies, divided by their number.
  median      Half of the requests were faster. It is also called p50.
  p99         99 % of the requests were faster. The 1 % that were slower are
              called the tail.
  maximum     The slowest request.
";

const CO: &str = "\
co (coordinated omission)
  Without --rate, a client sends nothing while waiting for a response: a closed
  loop. So an outage affects only as many operations as there are clients,
  among hundreds of thousands, and no measured percentile shows it. Gil Tene
  calls this \"coordinated omission\".

  put         The measured latencies.
  corrected   An estimate for users who do not wait for each other. For each
              long wait of a client, it adds the requests that the client would
              have sent meanwhile at its usual rate. After an outage, --expect
              and comparisons use these latencies.
  >           The run ended during the wait, so the true value is higher.
  steady      The measured latencies, without the intervals within 2 s of an
              outage or a fault.
  service     With --rate: the time from the first attempt to the response. The
              other rows start when an operation was due, which is what a user
              notices. Nothing is corrected there.
  waited for a free client
              With --rate: the time from when an operation was due until it was
              sent.
  ~           Fewer than ten values are above this percentile, so it is
              noisy.
";

const OUTAGE: &str = "\
outage
  A period in which operations were in flight, but none succeeded. It lasts
  at least --outages-from (100 ms), 20 times the median interval between two
  successful operations, and twice the lowest latency. Writes and reads have
  separate outages. A rejection (for example, of an oversized value) is a
  response. An operation is in flight once it is sent. Before that, it may
  wait for a free client (with --rate). This affects only its latency.

  available   The fraction of the run without outages.
  paused      The benchmark itself was not running: it was stopped, starved of
              CPU time, or its machine was suspended. Outages and
              latencies do not include this time.
";

const PHASES: &str = "\
phases
  A run that saw a fault reports its results for each state of the cluster.
  Each row covers the total time spent in that state.

  healthy       All nodes are running, and have caught up since the last fault.
                A follower that lags without an injected fault still counts
                as healthy.
  failover      Requests wait for a new leader. They count here although they
                succeed afterwards, so the write throughput is 0.
  outage        The same without a new leader or term.
  no quorum     Requests wait because most nodes are down or cut off. This
                includes the election after they return.
  node down     A node is stopped or paused, and the others serve requests.
  other fault   A fault such as a partition or a slow disk is active.
  catching up   The fault has ended, and a node is still behind.
  before        Without a connection to chaos-ctl, the state of the nodes is
  after         unknown. The first failover or outage then divides the run.
";

const FAILOVER: &str = "\
failover
  A leader or term change, as observed in the responses. Durations are
  in milliseconds.

  by          The fault that a chaos run reports for this time. ? if there is
              none.
  at          When the leader was lost: at the fault, if a chaos run reports
              one, or else at the last operation that the leader completed.
  detect      From the loss to the first failed attempt. - if none failed.
  elect       From the end of detect to the first response with the new term.
  redirect    From the end of elect to the first completed operation.
  outage      The time without a completed operation.
  retries     The failed attempts in this time.
";

const OUTCOME: &str = "\
outcome
  ok          The cluster executed the operation exactly once.
  failed      The cluster did not execute the operation, and never will.
  unknown     The cluster may have applied the write, but the response did not
              arrive in time.
  retried     The attempts after the first one. Sessions deduplicate retries,
              so a write never takes effect twice.
  dropped     With --rate: the operation was due, but no client was free to
              send it in time. The short report says \"never sent\".
";

const VERIFY: &str = "\
verify
  Each client writes to its own keys. After the run, the benchmark reads all of
  them with linearizable reads.

  lost             An acknowledged write is missing. For a put, the key has an
                   older value.
  applied twice    An append took effect more than once. Puts do not show this.
  stale or wrong   A get during the run did not return the expected value.

  A write with an unknown outcome may or may not be present. Writes during the
  warm-up count, too.

  With --write-once, each put has a new key. It is lost if three reads, a second
  apart, do not find it.
";

const COST: &str = "\
cost
  cpu us/op   CPU time during the run, divided by the number of successful
              operations: for the benchmark, and for the nodes that ran on this
              machine for the whole run. If the benchmark uses more than the
              leader, it is mostly measuring itself.
  round trip  With --calibrate: the latency of empty requests, which return
              immediately. They are sent first, at the run's concurrency.
              Subtract it from a latency to get the time spent in the
              cluster.
";

pub(super) fn text(topic: Option<Topic>) -> String {
    let topic_text = |topic: &Topic| match topic {
        Topic::Report => REPORT,
        Topic::Latency => LATENCY,
        Topic::Co => CO,
        Topic::Outage => OUTAGE,
        Topic::Phases => PHASES,
        Topic::Failover => FAILOVER,
        Topic::Outcome => OUTCOME,
        Topic::Verify => VERIFY,
        Topic::Cost => COST,
    };
    match topic {
        Some(topic) => topic_text(&topic).to_owned(),
        None => Topic::value_variants().iter().map(topic_text).collect::<Vec<_>>().join("\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A terminal would wrap a longer line mid-word.
    #[test]
    fn an_explanation_fits_into_80_columns() {
        let text = text(None);
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    }
}
