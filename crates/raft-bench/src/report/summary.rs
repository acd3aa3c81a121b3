//! The results of a run, for people and for scripts.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use hdrhistogram::Histogram;
use raft_api::pb;
use serde::Serialize;

use super::expect::Judged;
use super::verdict::SESSION_GONE;
use crate::check::verify::VerifyResult;
use crate::load::operation::Kind;
use crate::measure::failover::{Failover, FaultEvent, failovers};
use crate::measure::intervals::{Interval, Intervals, histogram};
use crate::measure::json::{ErrorObject, Micros, Misses, RoundTrips};
use crate::measure::latency::{Bin, Latency, bins};
use crate::measure::outages::{Gap, LeaderTerm, OutageTracker};
use crate::measure::recorder::{KindTally, Recorder};
use crate::measure::stall::Stall;
use crate::run::Bench;
use crate::target::cpu::Cpu;
use crate::{Plan, System};
use raft_sdk::{Client, Consistency, Counters, FaultKind, LeaderInfo, ReadFrom};

/// The cluster as it was before the run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Cluster {
    /// The cluster's name.
    pub name: String,
    /// Number of known nodes.
    pub nodes: usize,
    /// Number of nodes that answered.
    pub up: usize,
    /// The leader's id.
    pub leader: u64,
    /// The leader's term.
    pub term: u64,
    /// Whether any node is a debug build.
    pub debug_build: bool,
}

impl Cluster {
    pub(crate) async fn look(client: &Client, leader: &LeaderInfo) -> Self {
        let nodes = client.status_all().await;
        let reports: Vec<&pb::StatusResponse> =
            nodes.iter().filter_map(|node| node.status.as_ref().ok()).collect();
        Self {
            name: reports.first().map(|report| report.cluster.clone()).unwrap_or_default(),
            nodes: nodes.len(),
            up: reports.len(),
            leader: leader.node,
            term: leader.term,
            debug_build: reports.iter().any(|report| report.debug_build),
        }
    }
}

/// The load of a run. Two runs are comparable if all values except the seed and the warm-up are
/// equal.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Load {
    /// The system under load.
    pub system: System,
    /// Kinds of operations with their weights, as on the command line.
    pub mix: String,
    /// Number of workers.
    pub concurrency: usize,
    /// Number of operations that each worker has in flight. Runs of versions without this setting
    /// have 1.
    pub pipeline: usize,
    /// Number of connections to each node.
    pub connections: usize,
    /// Size of the smallest value in bytes.
    pub value_bytes_min: usize,
    /// Size of the largest value in bytes.
    pub value_bytes_max: usize,
    /// Minimum size of a key in bytes.
    pub key_bytes: usize,
    /// Number of keys.
    pub keys: u64,
    /// Distribution of the keys.
    pub key_choice: String,
    /// Rate of an open loop in operations per second. `None` for a closed loop.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub rate_per_s: Option<f64>,
    /// Distribution of the due times in an open loop.
    #[cfg_attr(test, schemars(extend("enum" = ["constant", "poisson", null])))]
    pub arrivals: Option<String>,
    /// Consistency of the reads.
    #[cfg_attr(test, schemars(extend("enum" = ["linearizable", "stale"])))]
    pub consistency: &'static str,
    /// The nodes that received the reads.
    #[cfg_attr(test, schemars(extend("enum" = ["leader", "followers", "any"])))]
    pub read_from: &'static str,
    /// Duration of the load before the measurement.
    #[serde(rename = "warmup_us", with = "Micros")]
    pub warmup: Duration,
    /// Seed for kinds, keys and values.
    pub seed: u64,
}

/// The results of a run. They are serialised as a single JSON object, with times in whole
/// microseconds. Later versions may add fields under the same name of the format.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(title = "bench.json of raft-client bench, raft-bench/1"))]
pub struct Summary {
    /// Name of this format.
    #[cfg_attr(test, schemars(extend("const" = "raft-bench/1")))]
    pub schema: &'static str,
    /// The load.
    pub load: Load,
    /// The cluster before the run.
    pub cluster: Cluster,
    /// Whether this program is a debug build.
    pub client_debug_build: bool,
    /// Whether the run was interrupted.
    pub interrupted: bool,
    /// Whether the run ended because no operation had succeeded for too long.
    pub gave_up: bool,
    /// Number of successful operations.
    pub ok: u64,
    /// Number of failed operations.
    pub failed: u64,
    /// Number of writes with unknown outcome.
    pub unknown: u64,
    /// Number of due operations that no worker could send in time.
    pub dropped: u64,
    /// Number of attempts that followed a failed attempt.
    pub retries: u64,
    /// Number of repeated writes that the cluster recognised.
    pub duplicates: u64,
    /// Start of the run on the monotonic clock of the machine. Other processes on the machine can
    /// read the same clock.
    pub started_mono_us: u64,
    /// Time from the start to the end of the last operation, or to the end of the planned duration
    /// if the load has a rate.
    #[serde(rename = "elapsed_us", with = "Micros")]
    pub elapsed: Duration,
    /// Successful operations per second.
    #[cfg_attr(test, schemars(range(min = 0)))]
    pub ops_per_s: f64,
    /// Latencies of all successful operations, from the first attempt to the answer. In an open
    /// loop they begin at the due time.
    pub latency_us: Latency,
    /// Results of each kind of operation.
    pub ops: Vec<OpSummary>,
    /// All latencies in bins of increasing width.
    pub histogram: Vec<Bin>,
    /// Round-trip times of requests before the run that the leader answered at once. `None` if they
    /// were not measured.
    #[serde(flatten, serialize_with = "RoundTrips::write")]
    #[cfg_attr(test, schemars(with = "RoundTrips"))]
    pub empty_trip_us: Option<Latency>,
    /// Processor time that was used during the run.
    pub cpu: Cpu,
    /// Delays between the due time and the first attempt, in an open loop.
    pub schedule_lag_us: Option<Latency>,
    /// Availability for writes, if the run had any.
    pub writes: Option<Service>,
    /// Availability for reads, if the run had any.
    pub reads: Option<Service>,
    /// The longest time without a successful write. In a run without writes, this is the longest
    /// time without a successful read.
    #[serde(rename = "longest_gap_us", with = "Micros")]
    pub longest_gap: Duration,
    /// Minimum length of the recorded gaps.
    #[serde(rename = "gap_min_us", with = "Micros")]
    pub gap_min: Duration,
    /// The gaps: times without a successful write, or without a successful read if the run had no
    /// writes.
    pub gaps: Vec<GapSummary>,
    /// Number of gaps that are not in the list.
    pub gaps_left_out: u64,
    /// Times without a successful read, if the run had reads.
    pub read_gaps: Vec<GapSummary>,
    /// Number of such times that are not in the list.
    pub read_gaps_left_out: u64,
    /// Number of times that another node became leader, according to the answers.
    pub leader_changes: u64,
    /// All changes of the leader or of its term, with their effects.
    pub failovers: Vec<Failover>,
    /// Pauses of this program. Latencies and outages do not include them.
    pub stalls: Vec<Stall>,
    /// The faults of a chaos run during this run, from its event log.
    pub events: Vec<FaultEvent>,
    /// Numbers of failed attempts by kind, including operations that succeeded later.
    pub errors: BTreeMap<&'static str, u64>,
    /// Error messages of the first unsuccessful operations.
    pub messages: Vec<String>,
    /// Descriptions of signs that the cluster lost data. Empty if there are no such signs.
    pub forgotten: Vec<String>,
    /// The results of reading back, if the run did this.
    pub verify: Option<Verification>,
    /// Number of the acknowledged writes in `verify` that are from the warm-up.
    pub warmup_writes: u64,
    /// The reason why the history could not be written, if there was an error.
    pub history_error: Option<String>,
    /// The expectations of the user, with their results.
    pub expectations: Vec<Judged>,
    /// The results in intervals of time.
    #[serde(skip)]
    pub(crate) slices: Arc<Slices>,
}

/// The results in intervals of time.
#[derive(Clone, Debug, Default)]
pub(crate) struct Slices {
    pub(crate) kinds: Vec<Kind>,
    pub(crate) intervals: Vec<Interval>,
    /// Number of successful operations in each tenth of a second.
    pub(crate) slots: Vec<u32>,
    /// Number of successful reads in each tenth of a second.
    pub(crate) read_slots: Vec<u32>,
}

impl Slices {
    /// The latencies of this kind, or of all kinds.
    pub(crate) fn latencies(&self, kind: Option<Kind>) -> Histogram<u64> {
        let mut all = histogram();
        for slice in &self.intervals {
            for (_, row) in self
                .kinds
                .iter()
                .zip(&slice.rows)
                .filter(|(it, _)| kind.is_none_or(|kind| kind == **it))
            {
                all.add(row.histogram()).expect("all have the same bounds");
            }
        }
        all
    }
}

impl Summary {
    /// Number of unsuccessful operations of this kind. Dropped operations have no kind yet, so each
    /// kind gets a proportional part of them.
    pub(crate) fn undone(&self, op: &OpSummary) -> u64 {
        let tried = |op: &OpSummary| op.ok + op.failed + op.unknown;
        let all: u64 = self.ops.iter().map(tried).sum();
        let part = u128::from(self.dropped) * u128::from(tried(op));
        let dropped = part.div_ceil(u128::from(all.max(1)));
        op.failed + op.unknown + u64::try_from(dropped).unwrap_or(u64::MAX)
    }
}

/// The results of a kind of operation.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct OpSummary {
    /// Name of the kind.
    #[cfg_attr(test, schemars(extend("enum" = ["put", "get", "cas", "append", "propose"])))]
    pub op: &'static str,
    /// Number of successful operations.
    pub ok: u64,
    /// Number of failed operations.
    pub failed: u64,
    /// Number of operations with unknown outcome.
    pub unknown: u64,
    /// Number of successful operations without a result: gets of missing keys, and swaps that found
    /// another value.
    #[serde(flatten, serialize_with = "Misses::write")]
    #[cfg_attr(test, schemars(with = "Misses"))]
    pub in_vain: u64,
    /// Latencies of the successful operations.
    pub latency_us: Latency,
    /// Estimated latencies for users who do not wait for each other, in a closed loop. They include
    /// the waiting times of unanswered operations.
    pub corrected_us: Option<Latency>,
    /// Latencies without the intervals around outages and faults, if there were any.
    pub steady_us: Option<Latency>,
    /// Times from the first attempt to the answer, in an open loop.
    pub service_us: Option<Latency>,
}

/// Availability of the cluster for writes or for reads.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Service {
    /// Fraction of the time without outages. Times in which no operation was sent do not count.
    /// `None` if no operation was sent.
    #[cfg_attr(test, schemars(range(min = 0, max = 1)))]
    pub available: Option<f64>,
    /// Number of outages. In an outage, operations were pending and none succeeded for longer than
    /// is usual for this load.
    pub outages: u64,
    /// Minimum length of an outage.
    #[serde(rename = "outage_min_us", with = "Micros")]
    pub outage_min: Duration,
    /// Length of the longest outage, or zero.
    #[serde(rename = "longest_us", with = "Micros")]
    pub longest: Duration,
    /// Total length of all outages.
    #[serde(rename = "total_us", with = "Micros")]
    pub total: Duration,
    /// The longest time in which operations were pending and none succeeded, even if it was no
    /// outage.
    #[serde(rename = "longest_gap_us", with = "Micros")]
    pub longest_gap: Duration,
    /// Total time in which no operation was sent, except the usual pauses of the load. Whether the
    /// cluster was available then is unknown.
    #[serde(rename = "unasked_us", with = "Micros")]
    pub unasked: Duration,
    /// The longest time in which no operation was sent.
    #[serde(rename = "longest_unasked_us", with = "Micros")]
    pub longest_unasked: Duration,
}

impl Service {
    /// `watched` is the duration of the run without the pauses of this program.
    fn of(tracker: &OutageTracker, watched: Duration) -> Self {
        let lengths: Vec<Duration> = tracker.outages().map(|gap| gap.length).collect();
        let total: Duration = lengths.iter().sum();
        let (mut unasked, mut longest_unasked) = (Duration::ZERO, Duration::ZERO);
        for length in tracker.unasked() {
            unasked += length;
            longest_unasked = longest_unasked.max(length);
        }
        let asked = watched.saturating_sub(unasked);
        let down = total.as_secs_f64() / asked.as_secs_f64();
        let known = tracker.was_asked() && !asked.is_zero();
        Self {
            available: known.then(|| (1.0 - down).clamp(0.0, 1.0)),
            outages: lengths.len() as u64,
            outage_min: tracker.outage_min(),
            longest: lengths.into_iter().max().unwrap_or_default(),
            total,
            longest_gap: tracker.longest,
            unasked,
            longest_unasked,
        }
    }
}

/// A time in which operations were pending and none succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct GapSummary {
    /// Start of the gap, since the start of the run.
    #[serde(rename = "at_us", with = "Micros")]
    pub at: Duration,
    /// Length of the gap.
    #[serde(rename = "length_us", with = "Micros")]
    pub length: Duration,
    /// The leader before the gap, or 0 if unknown.
    pub leader_before: u64,
    /// Term of this leader.
    pub term_before: u64,
    /// The leader that served the operation at the end of the gap, or 0 if the run ended first.
    pub leader_after: u64,
    /// Term of this leader.
    pub term_after: u64,
}

impl From<Gap> for GapSummary {
    fn from(gap: Gap) -> Self {
        let split = |leader_term: Option<LeaderTerm>| {
            leader_term.map_or((0, 0), |leader_term| (leader_term.leader, leader_term.term))
        };
        let (leader_before, term_before) = split(gap.before);
        let (leader_after, term_after) = split(gap.after);
        let Gap { at, length, .. } = gap;
        Self { at, length, leader_before, term_before, leader_after, term_after }
    }
}

/// The result of reading back.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum Verification {
    /// The writes were read back.
    Done(VerifyResult),
    /// The writes could not be read back. Contains the reason.
    Undone(#[serde(with = "ErrorObject")] String),
}

impl Bench {
    pub(crate) fn summarise(&self, events: Vec<FaultEvent>, cpu: Cpu) -> Summary {
        let shared = &*self.shared;
        let Counters { retries, duplicates, faults } = shared.target.counters();
        let before = &self.counters_before;
        let mut recorder = shared.recorder();
        let earlier = |kind| before.faults.iter().find(|(k, _)| *k == kind).map_or(0, |(_, n)| *n);
        let errors = faults.into_iter().map(|(kind, count)| (kind.name(), count - earlier(kind)));
        let errors: BTreeMap<_, _> = errors.filter(|(_, count)| 0 < *count).collect();
        let elapsed = recorder.elapsed();
        let primary = recorder.primary();
        let unsteady = unsteady(&recorder, &events);
        let all = whole(&recorder);
        let ok = recorder.sum(|tally| tally.ok);
        let has = |read: bool| recorder.tallies.iter().any(|it| it.kind.is_read() == read);
        let ended_early = shared.stop.is_cancelled();
        let wanted = recorder.gave_up || shared.saw_faults.load(Ordering::Relaxed);
        let mut summary = Summary {
            schema: "raft-bench/1",
            load: self.load(),
            cluster: self.cluster.clone(),
            client_debug_build: cfg!(debug_assertions),
            interrupted: ended_early && !wanted,
            gave_up: recorder.gave_up,
            ok,
            failed: recorder.sum(|tally| tally.failed),
            unknown: recorder.sum(|tally| tally.unknown),
            dropped: recorder.dropped,
            retries: retries - before.retries,
            duplicates: duplicates - before.duplicates,
            started_mono_us: shared.started_mono_us,
            elapsed,
            ops_per_s: if elapsed.is_zero() { 0.0 } else { per_second(ok, elapsed) },
            latency_us: Latency::of(&all),
            ops: recorder.tallies.iter().map(|it| op(it, &recorder, &unsteady)).collect(),
            histogram: bins(&all),
            empty_trip_us: shared.round_trips.as_ref().map(Latency::of),
            cpu: cpu.with_leader(recorder.leader_term()),
            schedule_lag_us: recorder.lag.as_ref().map(Latency::of),
            writes: has(false).then(|| Service::of(&recorder.writes, recorder.awake())),
            reads: has(true).then(|| Service::of(&recorder.reads, recorder.awake())),
            longest_gap: primary.longest,
            gap_min: shared.plan.gap_min,
            gaps: primary.gaps.iter().copied().map(GapSummary::from).collect(),
            gaps_left_out: primary.gaps_left_out,
            read_gaps: recorder.reads.gaps.iter().copied().map(GapSummary::from).collect(),
            read_gaps_left_out: recorder.reads.gaps_left_out,
            leader_changes: primary.leader_changes(),
            failovers: failovers(&primary.changes, &events),
            stalls: recorder.stall_detector.stalls.clone(),
            events,
            forgotten: forgotten(&recorder, &errors),
            errors,
            messages: recorder.messages.clone(),
            verify: None,
            warmup_writes: 0,
            history_error: None,
            expectations: Vec::new(),
            slices: Arc::default(),
        };
        let Intervals { kinds, done, .. } = &mut recorder.intervals;
        let (kinds, intervals) = (kinds.clone(), std::mem::take(done));
        // The live views still show the operations while the run reads its writes back.
        let slots = recorder.slots.clone();
        let read_slots = std::mem::take(&mut recorder.read_slots);
        summary.slices = Arc::new(Slices { kinds, intervals, slots, read_slots });
        summary
    }

    fn load(&self) -> Load {
        Load::of(&self.shared.plan, self.shared.target.connections())
    }
}

impl Load {
    /// Describes the load of a plan.
    pub(crate) fn of(plan: &Plan, connections: usize) -> Self {
        let shape = &plan.shape;
        Self {
            system: plan.system,
            mix: shape.mix.to_string(),
            concurrency: plan.concurrency,
            pipeline: plan.pipeline,
            connections,
            value_bytes_min: shape.sizes.min,
            value_bytes_max: shape.sizes.max,
            key_bytes: shape.key_size,
            keys: shape.keys,
            key_choice: shape.choice.to_string(),
            rate_per_s: plan.pace.map(|pace| pace.rate),
            arrivals: plan.pace.map(|pace| pace.arrivals.to_string()),
            consistency: match plan.reads.consistency {
                Consistency::Linearizable => "linearizable",
                Consistency::Stale => "stale",
            },
            read_from: match plan.reads.from {
                ReadFrom::Leader => "leader",
                ReadFrom::Followers => "followers",
                ReadFrom::Any => "any",
            },
            warmup: plan.warmup,
            seed: shape.seed,
        }
    }
}

/// Lists the signs that the cluster lost data.
fn forgotten(recorder: &Recorder, errors: &BTreeMap<&'static str, u64>) -> Vec<String> {
    let mut signs = recorder.forgotten.clone();
    if errors.contains_key(FaultKind::SessionUnknown.name()) {
        signs.push(SESSION_GONE.to_owned());
    }
    signs
}

/// The latencies of all kinds.
fn whole(recorder: &Recorder) -> Histogram<u64> {
    let mut all = histogram();
    for kind in &recorder.intervals.kinds {
        let one = recorder.intervals.sum(*kind, |_| true);
        all.add(one).expect("all have the same bounds");
    }
    all
}

/// Time before and after an outage or a fault in which the run is not steady.
const UNSTEADY: Duration = Duration::from_secs(2);

/// The times in which the run is not steady.
fn unsteady(recorder: &Recorder, events: &[FaultEvent]) -> Vec<(Duration, Duration)> {
    let outages = recorder.writes.outages().chain(recorder.reads.outages());
    let outages = outages.map(|gap| (gap.at, gap.at + gap.length));
    let faults = events.iter().map(|event| (event.at, event.at));
    let spread = |(from, to): (Duration, Duration)| (from.saturating_sub(UNSTEADY), to + UNSTEADY);
    outages.chain(faults).map(spread).collect()
}

fn op(tally: &KindTally, recorder: &Recorder, unsteady: &[(Duration, Duration)]) -> OpSummary {
    let raw = recorder.intervals.sum(tally.kind, |_| true);
    let latency_us = Latency::of(&raw);
    let usual = raw.value_at_quantile(0.5);
    let closed = tally.service.is_none() && usual > 0;
    let is_steady = |slice: &Interval| {
        let (from, to) = (slice.at, slice.at + slice.length);
        unsteady.iter().all(|(begins, ends)| to <= *begins || *ends <= from)
    };
    let steady = || Latency::of(&recorder.intervals.sum(tally.kind, is_steady));
    OpSummary {
        op: tally.kind.name(),
        ok: tally.ok,
        failed: tally.failed,
        unknown: tally.unknown,
        in_vain: tally.misses,
        latency_us,
        corrected_us: closed.then(|| Latency::of(&corrected(&raw, tally, usual))),
        steady_us: (!unsteady.is_empty()).then(steady),
        service_us: tally.service.as_ref().map(Latency::of),
    }
}

/// Estimates the latencies for users who do not wait for each other. Unanswered operations count
/// with their waiting times, although they would have waited even longer.
fn corrected(done: &Histogram<u64>, tally: &KindTally, usual: u64) -> Histogram<u64> {
    let mut all = done.clone();
    if let Some(unanswered) = &tally.unanswered {
        all.add(unanswered).expect("both have the same bounds");
    }
    all.clone_correct(usual)
}

#[expect(clippy::cast_precision_loss, reason = "a rate is shown to a few digits")]
fn per_second(count: u64, elapsed: Duration) -> f64 {
    (count as f64 / elapsed.as_secs_f64() * 10.0).round() / 10.0
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;
    use crate::measure::recorder::{Frame, OpError, Success};

    /// A hundred writes take a millisecond each. The next write gets no answer and is given up
    /// after five seconds. Users who continue to send requests would have waited for most of this
    /// time.
    #[test]
    fn an_outage_that_does_not_end_is_in_the_corrected_row() {
        let started = Instant::now();
        let ms = Duration::from_millis;
        let at = |millis| started + ms(millis);
        let mix = "put".parse().unwrap();
        let (gap_min, interval) = (ms(100), ms(1000));
        let frame = Frame { started, leader_term: None, mix, gap_min, interval, open_loop: false };
        let shown = |error: OpError| {
            let mut recorder = Recorder::new(frame.clone());
            for number in 0..100 {
                let sent = at(number);
                recorder.begin(Kind::Put, sent, sent);
                let (wanted, leader_term) = (sent, None);
                let success = Success { wanted, sent, attempts: 1, leader_term, is_miss: false };
                recorder.done(at(number + 1), Kind::Put, &success);
            }
            recorder.begin(Kind::Put, at(100), at(100));
            (1..100).for_each(|tick| recorder.beat(at(100 + 50 * tick)));
            recorder.missed(at(5100), Kind::Put, at(100), error);
            recorder.finish();
            let put = op(&recorder.tallies[0], &recorder, &[]);
            (put.latency_us.max, put.corrected_us.unwrap())
        };
        let (raw, corrected) = shown(OpError::Unknown("no answer".into()));
        assert!(raw < 1_100, "{raw}");
        let p50 = ms(corrected.p50 / 1000);
        assert!((ms(2000)..ms(3000)).contains(&p50) && corrected.count > 5000, "{corrected:?}");
        let (_, corrected) = shown(OpError::Refused("too large".into()));
        assert_eq!(corrected.count, 100, "that was an answer");
    }
}
