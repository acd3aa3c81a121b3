//! Explains the terms of the report.

use clap::ValueEnum;

/// What can be explained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Topic {
    /// The progress, the heading and the line of characters.
    Report,
    /// The average, the median and the percentiles.
    Latency,
    /// Open and closed loops, coordinated omission, and the rows of a latency.
    #[value(aliases = ["closed-loop", "open-loop"])]
    Co,
    /// Outages and availability.
    Outage,
    /// The table of phases.
    Phases,
    /// The table of failovers.
    Failover,
    /// The outcomes of an operation.
    Outcome,
    /// The errors that --verify finds.
    Verify,
    /// Processor time, and the latency of the network.
    Cost,
}

const REPORT: &str = "\
report
  after 2 s   The progress of the run so far.
  leader      The node that takes all writes, and copies them to the others.
  over time   Each character stands for a slice of the run, from left to right.
              The faults of chaos-ctl stand beside the line, with their times.
  retries     A client sends a request again if its node fails or is no longer
              the leader. The write still takes effect only once.
";

const LATENCY: &str = "\
latency
  The time from sending a request until its answer arrives. With --rate, it
  begins when the request is due.

  average     The sum of all latencies, divided by their number.
  median      Half of the requests were faster. It is also called p50.
  p99         99 % of the requests were faster. The 1 % that were slower are
              called the tail.
  maximum     The slowest request.
";

const CO: &str = "\
co (coordinated omission)
  Without --rate, a client sends nothing while it waits for an answer: a closed
  loop. So an outage affects only as many operations as there are clients,
  among hundreds of thousands, and no percentile shows it. Gil Tene calls this
  \"coordinated omission\".

  put         The measured latencies.
  corrected   An ESTIMATE for users who do not wait for each other. For each
              operation that took longer than the median, it adds the
              operations that such users would have sent meanwhile
              (HdrHistogram's correction). Operations without an answer count
              with the time until the bench gave them up.
  steady      The measured latencies, without the intervals within 2 s of an
              outage or a fault.
  service     With --rate: the time from the first attempt to the answer. The
              other rows begin when an operation was due, which is what a user
              notices. Nothing is corrected there.
  waited for a free client
              With --rate: the time from when an operation was due until it was
              sent.
  ~           Fewer than ten values are above this percentile, so it depends on
              chance.
";

const OUTAGE: &str = "\
outage
  A time in which at least one operation was open, but none succeeded. It lasts
  at least --outages-from (100 ms), 20 times the median interval between two
  successful operations, and twice the lowest latency. Writes and reads have
  separate outages. A refusal (for example, of a value that is too large) is an
  answer. An operation is open from the moment it is sent. Before that, it may
  wait for a free client (with --rate). This affects only its latency.

  available   The part of the run without outages.
  paused      The bench itself did not run, because it was stopped, got no
              processor time, or its machine was suspended. Outages and
              latencies do not include this time.
";

const PHASES: &str = "\
phases
  A run that saw a fault reports its results for each state of the cluster.
  A row is the sum of all times in that state.

  healthy       All nodes run and have caught up.
  failover      Requests wait for a new leader. They count here although they
                succeed afterwards, so the write throughput is 0.
  outage        The same without a new leader or term.
  node down     A node is stopped or paused, and the others serve requests.
  other fault   A fault such as a partition or a slow disk is active.
  catching up   The fault has ended, and a node is still behind.
  before        Without a connection to chaos-ctl, the state of the nodes is
  after         unknown. The first failover or outage then divides the run.
";

const FAILOVER: &str = "\
failover
  A change of the leader or of its term, as the answers show it. Durations are
  in milliseconds.

  by          The fault that a chaos run reports for this time. ? if there is
              none.
  at          When the leader was lost: at the fault, if a chaos run reports
              one, or else at the last operation that the leader completed.
  detect      From the loss to the first failed attempt. - if none failed.
  elect       From the end of detect to the first answer with the new term.
  redirect    From the end of elect to the first completed operation.
  outage      The time without a completed operation.
  retries     The failed attempts in this time.
";

const OUTCOME: &str = "\
outcome
  ok          The cluster has done the operation, exactly once.
  failed      The cluster has not done the operation, and never will.
  unknown     The cluster may have done the write, but its answer did not
              arrive in time.
  retried     The attempts after the first one. A session prevents that a
              repeated write takes effect twice.
  dropped     With --rate: the operation was due, but no client was free to
              send it in time. The short report says \"never sent\".
";

const VERIFY: &str = "\
verify
  Each client writes to its own keys. After the run, the bench reads all of
  them with linearizable reads.

  lost             An acknowledged write is missing. For a put, the key has an
                   older value.
  applied twice    An append took effect more than once. Puts do not show this.
  stale or wrong   A get during the run did not return the expected value.

  A write with an unknown outcome may be there or not. The writes of the
  warm-up count, too.

  With --write-once, each put has a new key. It is lost if three reads, a second
  apart, do not find it.
";

const COST: &str = "\
cost
  cpu us/op   Processor time of the run, divided by the number of successful
              operations: of the bench, and of the nodes that ran on this
              machine during the whole run. If the bench needs more than the
              leader, it measures mainly itself.
  round trip  With --calibrate: the latency of empty requests, which the leader
              answers at once. As many clients send them before the run.
              Subtract it from a latency to get the time that the cluster
              needs.
";

pub(super) fn text(topic: Option<Topic>) -> String {
    let one = |topic: &Topic| match topic {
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
        Some(topic) => one(&topic).to_owned(),
        None => Topic::value_variants().iter().map(one).collect::<Vec<_>>().join("\n"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A terminal would break a longer line inside a word.
    #[test]
    fn an_explanation_fits_into_80_columns() {
        let text = text(None);
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
    }
}
