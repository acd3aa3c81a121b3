//! Corrects the latencies of a closed loop for coordinated omission.
//!
//! A waiting client sends nothing, whereas independent users would keep sending, and each of their
//! requests would take the rest of the wait. Like HdrHistogram's correction, this module adds those
//! requests. It derives them from the clients' waits instead of the latencies, for two reasons:
//!
//! * A wait lasts until the cluster responds, however many requests fail or time out during it.
//! * A waiting client omits requests of every type in its mix, each at that type's usual rate.

use std::iter::Sum;
use std::time::Duration;

use hdrhistogram::Histogram;
use raft_console::numbers::{as_float, rounded};
use tokio::time::Instant;

use super::intervals::{histogram, nanos};
use super::stall::StallDetector;
use crate::load::operation::Kind;

/// A worker. Read-only workers have their own mix and rate.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Sender {
    pub(crate) id: usize,
    pub(crate) is_reader: bool,
}

/// How an operation ended.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Completion {
    Success(Kind),
    Rejection,
    /// The operation failed or timed out, so the client is still waiting to be served.
    NoResponse,
}

/// The times that the clients of a closed loop waited for a response.
#[derive(Debug)]
pub struct Waits {
    /// Minimum length of a long wait.
    long_min: Duration,
    clients: Vec<ClientState>,
    /// The other workers, and the read-only ones.
    groups: [Group; 2],
}

#[derive(Clone, Copy, Debug, Default)]
struct ClientState {
    /// The client's position in `groups`. `None` until its first success, because some nodes never
    /// serve a client program.
    group: Option<usize>,
    /// The start and the length so far of a wait in which an operation has failed.
    unanswered: Option<(Instant, Duration)>,
}

/// The completed waits of all clients with the same mix.
#[derive(Debug)]
struct Group {
    /// Number of successful operations by type.
    ok: [u64; Kind::ALL.len()],
    short_total: Duration,
    /// The long waits, in nanoseconds.
    long: Histogram<u64>,
}

/// The latencies that omitted requests would have had, in nanoseconds.
#[derive(Clone, Debug)]
pub struct Omitted {
    pub answered: Histogram<u64>,
    /// The run ended during these waits, so they are lower bounds.
    pub unanswered: Histogram<u64>,
}

impl Default for Omitted {
    fn default() -> Self {
        Self { answered: histogram(), unanswered: histogram() }
    }
}

impl<'a> Sum<&'a Self> for Omitted {
    fn sum<I: Iterator<Item = &'a Self>>(parts: I) -> Self {
        let mut all = Self::default();
        for part in parts {
            all.answered += &part.answered;
            all.unanswered += &part.unanswered;
        }
        all
    }
}

impl Omitted {
    /// The measured latencies, plus those of all omitted requests.
    pub fn correct(&self, measured: &Histogram<u64>) -> Histogram<u64> {
        let mut all = self.answered.clone();
        all += &self.unanswered;
        all += measured;
        all
    }
}

impl Waits {
    pub(crate) fn new(long_min: Duration) -> Self {
        let group =
            || Group { ok: Default::default(), short_total: Duration::ZERO, long: histogram() };
        Self { long_min, clients: Vec::new(), groups: [group(), group()] }
    }

    /// Records the end of an operation. A wait excludes the stalls of this process.
    pub(crate) fn record(
        &mut self,
        sender: Sender,
        sent: Instant,
        now: Instant,
        completion: Completion,
        stalls: &StallDetector,
    ) {
        if self.clients.len() <= sender.id {
            self.clients.resize(sender.id + 1, ClientState::default());
        }
        let client = &mut self.clients[sender.id];
        let since = client.unanswered.take().map_or(sent, |(since, _)| since);
        let wait = stalls.active_time(since, now);
        let position = usize::from(sender.is_reader);
        let group = &mut self.groups[position];
        match completion {
            Completion::NoResponse => {
                client.unanswered = Some((since, wait));
                return;
            }
            Completion::Success(kind) => {
                client.group = Some(position);
                group.ok[kind as usize] += 1;
            }
            Completion::Rejection => (),
        }
        if wait < self.long_min {
            group.short_total += wait;
        } else {
            group.long.saturating_record(nanos(wait));
        }
    }

    /// The requests of this type that the clients did not send. `usual` is the workload's usual
    /// latency in nanoseconds. A wait of less than twice that omits nothing.
    pub fn omitted(&self, kind: Kind, usual: u64) -> Omitted {
        let mut omitted = Omitted::default();
        for (position, group) in self.groups.iter().enumerate() {
            let Some(rate) = group.rate(kind, usual) else { continue };
            let mut unanswered = histogram();
            for client in self.clients.iter().filter(|client| client.group == Some(position)) {
                if let Some((_, wait)) =
                    client.unanswered.filter(|(_, wait)| self.long_min <= *wait)
                {
                    unanswered.saturating_record(nanos(wait));
                }
            }
            add_omitted(&mut omitted.answered, &group.long, rate, usual);
            add_omitted(&mut omitted.unanswered, &unanswered, rate, usual);
        }
        omitted
    }
}

impl Group {
    /// A client's requests per nanosecond while it is not held up. `None` if it sends none.
    fn rate(&self, kind: Kind, usual: u64) -> Option<f64> {
        let mut time = as_float(nanos(self.short_total));
        for bucket in self.long.iter_recorded() {
            let wait = bucket.value_iterated_to();
            let normal_part = if wait < 2 * usual { wait } else { usual };
            time += as_float(normal_part) * as_float(bucket.count_at_value());
        }
        let ok = self.ok[kind as usize];
        (ok > 0 && time > 0.0).then(|| as_float(ok) / time)
    }
}

/// Adds the requests that `waits` omitted. Their latencies are spread evenly between `usual` and
/// the length of their wait. The cost depends on the number of buckets, not of requests.
fn add_omitted(latencies: &mut Histogram<u64>, waits: &Histogram<u64>, rate: f64, usual: u64) {
    let threshold = waits.lowest_equivalent(2 * usual);
    let mut longer_waits = waits.count_between(threshold, u64::MAX);
    let mut latency = waits.lowest_equivalent(usual);
    let mut due = 0.0;
    let mut added = 0;
    while longer_waits > 0 {
        let next = waits.next_non_equivalent(latency);
        due += rate * as_float(longer_waits) * as_float(next - latency);
        if added < rounded(due) {
            latencies.saturating_record_n(latency, rounded(due) - added);
            added = rounded(due);
        }
        if threshold <= latency {
            longer_waits -= waits.count_at(latency);
        }
        latency = next;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: u64 = 1_000_000;

    /// A closed loop whose clients each have their own clock.
    struct Run {
        waits: Waits,
        stalls: StallDetector,
        clocks: [Instant; 2],
    }

    impl Run {
        fn new() -> Self {
            let started = Instant::now();
            let stalls = StallDetector::new(started, Duration::ZERO);
            Self { waits: Waits::new(Duration::from_millis(100)), stalls, clocks: [started; 2] }
        }

        /// Client 1 is read-only.
        fn send(&mut self, id: usize, count: u64, latency_ms: u64, completion: Completion) {
            for _ in 0..count {
                let sent = self.clocks[id];
                self.clocks[id] += Duration::from_millis(latency_ms);
                let sender = Sender { id, is_reader: id == 1 };
                self.waits.record(sender, sent, self.clocks[id], completion, &self.stalls);
            }
        }

        fn put(&mut self, count: u64, latency_ms: u64) {
            self.send(0, count, latency_ms, Completion::Success(Kind::Put));
        }
    }

    /// Expects `count` latencies, spread evenly up to `max_ms`.
    #[track_caller]
    fn assert_spread(latencies: &Histogram<u64>, count: u64, max_ms: u64) {
        let is_close = |value: u64, expected: u64| value.abs_diff(expected) <= expected / 50;
        let median = latencies.value_at_quantile(0.5);
        assert!(is_close(latencies.len(), count), "{} requests", latencies.len());
        assert!(is_close(median, max_ms * MS / 2), "median {median}");
        assert!(is_close(latencies.max(), max_ms * MS), "max {}", latencies.max());
    }

    /// In the outage, one request is retried, several time out, or many fail at once.
    #[test]
    fn an_outage_omits_requests_at_the_usual_rate() {
        for (failures, each_ms, last_ms) in [(0, 0, 4000), (3, 1000, 1000), (400, 10, 2)] {
            let mut run = Run::new();
            run.put(1000, 2);
            run.send(0, failures, each_ms, Completion::NoResponse);
            run.put(1, last_ms);
            run.put(1000, 2);
            let omitted = run.waits.omitted(Kind::Put, 2 * MS);
            assert_spread(&omitted.answered, 2000, 4000);
            assert!(omitted.unanswered.is_empty());
        }
    }

    #[test]
    fn an_outage_that_does_not_end_leaves_requests_unanswered() {
        let mut run = Run::new();
        run.put(100, 1);
        run.send(0, 5, 1000, Completion::NoResponse);
        let omitted = run.waits.omitted(Kind::Put, MS);
        assert_spread(&omitted.unanswered, 5000, 5000);
        assert!(omitted.answered.is_empty());
    }

    #[test]
    fn a_blocked_put_omits_gets_too() {
        let mut run = Run::new();
        run.put(100, 6);
        run.send(0, 400, 1, Completion::Success(Kind::Get));
        run.put(1, 10_000);
        assert_spread(&run.waits.omitted(Kind::Put, MS).answered, 1000, 10_000);
        assert_spread(&run.waits.omitted(Kind::Get, MS).answered, 4000, 10_000);
    }

    #[test]
    fn clients_that_are_served_as_usual_omit_nothing() {
        type Load = fn(&mut Run);
        let table: [(&str, Kind, u64, Load); 5] = [
            ("jitter", Kind::Put, 1, |run| (1..100).for_each(|ms| run.put(10, ms))),
            ("a slow cluster", Kind::Put, 200, |run| (150..390).for_each(|ms| run.put(1, ms))),
            ("rejections", Kind::Put, 1, |run| {
                run.put(100, 1);
                run.send(0, 1000, 1, Completion::Rejection);
            }),
            ("a reader beside a blocked writer", Kind::Get, 1, |run| {
                run.put(1, 4000);
                run.send(1, 4000, 1, Completion::Success(Kind::Get));
            }),
            ("a node that never serves", Kind::Put, 1, |run| {
                run.put(100, 1);
                let sender = Sender { id: 2, is_reader: false };
                let [end, start] = run.clocks;
                run.waits.record(sender, start, end, Completion::NoResponse, &run.stalls);
            }),
        ];
        for (what, kind, usual_ms, load) in table {
            let mut run = Run::new();
            load(&mut run);
            let omitted = run.waits.omitted(kind, usual_ms * MS);
            assert!(omitted.correct(&histogram()).is_empty(), "{what}");
        }
    }
}
