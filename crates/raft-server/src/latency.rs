//! HDR histograms of this node's write latency, per stage, since startup.
//!
//! Writes in the same turn share timestamps where possible, so measuring costs only two clock reads
//! per write, three per turn and four per WAL batch.

mod buckets;

use std::time::Duration;

use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Serializer as _, V2Serializer};
use parking_lot::Mutex;
use raft_api::pb;

pub(crate) use self::buckets::{BUCKET_BOUNDS, BucketCounts, LatencyBuckets};

/// A point in time on the process's clock. The replica receives times as [`raft_core::Instant`]
/// instead.
pub(crate) type StdInstant = std::time::Instant;

/// The stages of a write.
#[derive(Debug)]
pub(crate) struct WriteLatency {
    /// From the arrival of a write on the connection until the leader appends it to the log. In
    /// this time it waits for the event loop, and possibly for a leader.
    pub(crate) queue: LatencyHistogram,
    /// From the append until the event loop learns that the write is committed. This includes disk
    /// I/O on the leader and the followers.
    pub(crate) commit: LatencyHistogram,
    /// The replica's processing time in an event-loop iteration that advanced the commit index.
    pub(crate) apply: LatencyHistogram,
    /// From when a write is applied until its response is written to the connection's buffer.
    pub(crate) reply: LatencyHistogram,
    /// From the replica requesting a WAL write until the writer starts it. Peer messages are sent
    /// first.
    pub(crate) wal_wait: LatencyHistogram,
    /// Encoding and writing a WAL batch.
    pub(crate) wal_write: LatencyHistogram,
    /// The fsync of a batch.
    pub(crate) fsync: LatencyHistogram,
    /// From the event loop receiving a leader's entries until they are durable and acknowledged.
    pub(crate) follow: LatencyHistogram,
}

/// One stage's latency distribution. Contention is rare, so a mutex is enough.
#[derive(Debug)]
pub(crate) struct LatencyHistogram {
    name: &'static str,
    /// Samples in nanoseconds. The counters are 64-bit, because 32-bit ones could overflow after
    /// days of load.
    times: Mutex<Histogram<u64>>,
    /// The same samples, for monitoring. Modified only while holding the lock.
    buckets: LatencyBuckets,
}

/// Smaller samples are clamped to this.
const TIME_MIN: Duration = Duration::from_nanos(100);

/// Larger samples are clamped to this.
const TIME_MAX: Duration = Duration::from_mins(1);

/// Two significant digits, which means an error of at most 1 %.
const SIGNIFICANT_DIGITS: u8 = 2;

impl Default for WriteLatency {
    fn default() -> Self {
        Self {
            queue: LatencyHistogram::new("queue"),
            commit: LatencyHistogram::new("commit"),
            apply: LatencyHistogram::new("apply"),
            reply: LatencyHistogram::new("reply"),
            wal_wait: LatencyHistogram::new("wal wait"),
            wal_write: LatencyHistogram::new("wal write"),
            fsync: LatencyHistogram::new("fsync"),
            follow: LatencyHistogram::new("follow"),
        }
    }
}

impl WriteLatency {
    /// Converts all stages to their wire format.
    pub(crate) fn to_wire(&self) -> Vec<pb::Stage> {
        self.all().map(LatencyHistogram::to_wire).into()
    }

    /// Returns each stage's name and bucket counts, without locking.
    pub(crate) fn buckets(&self) -> [(&'static str, BucketCounts); 8] {
        self.all().map(|stage| (stage.name, stage.buckets()))
    }

    fn all(&self) -> [&LatencyHistogram; 8] {
        let Self { queue, commit, apply, reply, wal_wait, wal_write, fsync, follow } = self;
        [queue, commit, apply, reply, wal_wait, wal_write, fsync, follow]
    }
}

impl LatencyHistogram {
    fn new(name: &'static str) -> Self {
        let times =
            Histogram::new_with_bounds(nanos(TIME_MIN), nanos(TIME_MAX), SIGNIFICANT_DIGITS);
        let times = Mutex::new(times.expect("the bounds are far apart"));
        Self { name, times, buckets: LatencyBuckets::default() }
    }

    /// Returns the bucket counts, without locking.
    pub(crate) fn buckets(&self) -> BucketCounts {
        self.buckets.read()
    }

    /// Records a sample.
    pub(crate) fn record(&self, time: Duration) {
        self.record_all([time]);
    }

    /// Records the time between two instants.
    pub(crate) fn record_between(&self, from: StdInstant, to: StdInstant) {
        self.record(to.saturating_duration_since(from));
    }

    /// Records several samples, locking only once.
    pub(crate) fn record_all(&self, samples: impl IntoIterator<Item = Duration>) {
        self.record_counted(samples.into_iter().map(|time| (time, 1)));
    }

    /// Records several samples, each weighted by a write count.
    pub(crate) fn record_counted(&self, samples: impl IntoIterator<Item = (Duration, u64)>) {
        let mut times = self.times.lock();
        for (time, count) in samples {
            times.saturating_record_n(nanos(time), count);
            self.buckets.add(time, count);
        }
    }

    fn to_wire(&self) -> pb::Stage {
        let times = self.times.lock().clone();
        let mut histogram = Vec::new();
        V2Serializer::new()
            .serialize(&times, &mut histogram)
            .expect("writing to a Vec cannot fail, and no count exceeds 2^63");
        pb::Stage { name: self.name.to_owned(), count: times.len(), histogram: histogram.into() }
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use hdrhistogram::serialization::Deserializer;

    use super::*;

    /// The reported times equal the recorded times, within 1 % and the bounds.
    #[test]
    fn stages_report_recorded_times() {
        let stages = WriteLatency::default();
        stages.fsync.record(Duration::from_micros(120));
        stages.fsync.record_all([Duration::ZERO, Duration::from_hours(1)]);
        let now = StdInstant::now();
        stages.reply.record_between(now, now);
        stages.reply.record_between(now + TIME_MAX, now);
        let reported = stages.to_wire();
        let counts: Vec<(&str, u64)> =
            reported.iter().map(|stage| (stage.name.as_str(), stage.count)).collect();
        let expected = [
            ("queue", 0),
            ("commit", 0),
            ("apply", 0),
            ("reply", 2),
            ("wal wait", 0),
            ("wal write", 0),
            ("fsync", 3),
            ("follow", 0),
        ];
        assert_eq!(counts, expected);
        let mut fsync = reported[6].histogram.as_ref();
        let times: Histogram<u64> = Deserializer::new().deserialize(&mut fsync).unwrap();
        assert!(times.value_at_quantile(0.5).abs_diff(120_000) <= 1200, "{times:?}");
        assert!(times.max().abs_diff(nanos(TIME_MAX)) <= nanos(TIME_MAX) / 100, "{times:?}");
    }
}
