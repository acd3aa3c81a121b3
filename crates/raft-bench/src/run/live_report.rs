//! Reports the load to the runner of the cluster while the run goes on, so that the runner can show
//! it on its live page.
//!
//! `chaos-ctl up --dashboard` listens on a socket beside its event log. The bench sends a line of
//! JSON for each tenth of a second. It never waits for the runner: what the runner does not take
//! becomes part of the next line.

use std::convert::Infallible;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd as _;
use std::path::Path;
use std::time::Duration;

use hdrhistogram::Histogram;
use serde::Serialize;
use tokio::net::UnixStream;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};

use crate::load::operation::Kind;
use crate::measure::intervals::LATENCY_MAX;
use crate::run::RunState;
use raft_console::numbers::micros;

/// Name of the runner's socket, in the directory of its event log.
const SOCKET: &str = "load.sock";

/// Interval between two lines.
const INTERVAL: Duration = Duration::from_millis(100);

/// Interval between two searches for a runner.
const SEARCH: Duration = Duration::from_secs(1);

/// The results since the last line.
#[derive(Debug)]
pub(crate) struct RecentLoad {
    since: Instant,
    writes: u64,
    reads: u64,
    failed: u64,
    unknown: u64,
    /// Latencies in nanoseconds.
    latencies: Histogram<u64>,
    /// Longest time in which writes were pending and none was acknowledged, and its end.
    longest_gap: Option<(Duration, Instant)>,
}

/// A line for the runner. Times are on the monotonic clock of the machine.
#[derive(Debug, Serialize)]
struct LoadLine {
    /// End of the interval.
    mono_us: u64,
    length_us: u64,
    /// Acknowledged writes.
    writes: u64,
    /// Answered reads.
    reads: u64,
    failed: u64,
    unknown: u64,
    p50_us: Option<u64>,
    p99_us: Option<u64>,
    max_us: Option<u64>,
    /// Longest time without an acknowledged write that ended in this interval. 0: none.
    gap_us: u64,
    gap_end_us: u64,
    /// Time for which writes have been pending since the last acknowledged write.
    waiting_us: u64,
}

impl RecentLoad {
    fn new(since: Instant) -> Self {
        let latencies = Histogram::new_with_max(LATENCY_MAX, 2);
        Self {
            since,
            writes: 0,
            reads: 0,
            failed: 0,
            unknown: 0,
            latencies: latencies.expect("bounds and digits are allowed"),
            longest_gap: None,
        }
    }

    /// Records a successful operation. `gap` is the time without an acknowledged write until now.
    pub(crate) fn done(&mut self, now: Instant, kind: Kind, latency_ns: u64, gap: Duration) {
        self.latencies.saturating_record(latency_ns);
        if kind.is_read() {
            self.reads += 1;
            return;
        }
        self.writes += 1;
        if self.longest_gap.is_none_or(|(longest, _)| longest < gap) {
            self.longest_gap = Some((gap, now));
        }
    }

    /// Records an operation that did not succeed.
    pub(crate) fn missed(&mut self, is_unknown: bool) {
        *(if is_unknown { &mut self.unknown } else { &mut self.failed }) += 1;
    }

    /// The line for the results until now. `waiting` is the time since the last acknowledged write.
    fn line(&self, now: Instant, waiting: Duration, mono_us: impl Fn(Instant) -> u64) -> LoadLine {
        let latency = |quantile| {
            let nanos = self.latencies.value_at_quantile(quantile);
            (!self.latencies.is_empty()).then_some(nanos / 1000)
        };
        LoadLine {
            mono_us: mono_us(now),
            length_us: micros(now.saturating_duration_since(self.since)),
            writes: self.writes,
            reads: self.reads,
            failed: self.failed,
            unknown: self.unknown,
            p50_us: latency(0.5),
            p99_us: latency(0.99),
            max_us: latency(1.0),
            gap_us: self.longest_gap.map_or(0, |(length, _)| micros(length)),
            gap_end_us: self.longest_gap.map_or(0, |(_, end)| mono_us(end)),
            waiting_us: micros(waiting),
        }
    }
}

/// Reports the load for as long as this future is polled, whenever a runner listens.
pub(crate) async fn send(run: &RunState) -> Infallible {
    let Some(home) = run.plan.events.as_deref().and_then(Path::parent) else {
        return std::future::pending().await;
    };
    loop {
        if let Ok(runner) = connect(home).await {
            run.recorder().recent = Some(RecentLoad::new(Instant::now()));
            let error = report(run, &runner).await;
            run.recorder().recent = None;
            tracing::debug!(%error, "the runner does not take the progress any more");
        }
        sleep(SEARCH).await;
    }
}

/// Connects to the runner without waiting for it. The path through the open directory is short: the
/// kernel accepts no path that is longer than about 100 bytes.
async fn connect(home: &Path) -> io::Result<UnixStream> {
    let home = File::open(home)?;
    UnixStream::connect(format!("/proc/self/fd/{}/{SOCKET}", home.as_raw_fd())).await
}

/// Sends a line for each interval. Returns the reason why the runner takes no more lines.
async fn report(run: &RunState, runner: &UnixStream) -> io::Error {
    let mut ticks = interval(INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    ticks.tick().await;
    loop {
        ticks.tick().await;
        let now = Instant::now();
        let mono_us =
            |at: Instant| run.started_mono_us + micros(at.saturating_duration_since(run.started));
        let line = {
            let mut recorder = run.recorder();
            recorder.beat(now);
            let waiting = recorder.writes.lasts(now);
            recorder.recent.as_ref().map(|recent| recent.line(now, waiting, mono_us))
        };
        let mut line = serde_json::to_vec(&line).expect("plain data becomes JSON");
        line.push(b'\n');
        match runner.try_write(&line) {
            Ok(sent) if sent == line.len() => {
                run.recorder().recent = Some(RecentLoad::new(now));
            }
            Ok(_part) => return ErrorKind::WriteZero.into(),
            Err(error) if error.kind() == ErrorKind::WouldBlock => (),
            Err(error) => return error,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_contains_the_longest_gap_with_its_end() {
        let start = Instant::now();
        let ms = Duration::from_millis;
        let mut recent = RecentLoad::new(start);
        recent.done(start + ms(10), Kind::Put, 2_000_000, ms(3));
        recent.done(start + ms(58), Kind::Put, 48_000_000, ms(48));
        recent.done(start + ms(60), Kind::Put, 2_000_000, ms(2));
        recent.done(start + ms(90), Kind::Get, 2_000_000, ms(500));
        recent.missed(true);
        recent.missed(false);
        let mono_us = |at: Instant| 7_000_000 + micros(at - start);
        let line = recent.line(start + ms(100), ms(40), mono_us);
        assert_eq!((line.mono_us, line.length_us), (7_100_000, 100_000));
        assert_eq!((line.writes, line.reads, line.failed, line.unknown), (3, 1, 1, 1));
        assert_eq!((line.gap_us, line.gap_end_us, line.waiting_us), (48_000, 7_058_000, 40_000));
        assert!(line.p50_us.unwrap().abs_diff(2000) < 50 && Some(48_000) <= line.max_us);
        let nothing = RecentLoad::new(start).line(start, Duration::ZERO, mono_us);
        assert_eq!((nothing.p50_us, nothing.gap_us, nothing.gap_end_us), (None, 0, 0));
    }
}
