//! `raft-server disk-probe`: measures disk and loopback latency, as a baseline for benchmarks.

use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use raft_console::command_line::JsonFlag;
use raft_console::units::{ByteSize, Count, UnitError};
use serde_json::{Value, json};
use tokio::signal::unix::{SignalKind, signal};

use super::{Failure, ProgramExit};
use crate::probe;
use crate::probe::{LatencyStats, MESSAGE_BYTES, Placement, ProbeError, StopFlag};

/// Measure disk and loopback latency
///
/// Writes and fsyncs blocks as the WAL does, and measures round trips between processes. The last
/// line is the minimum write latency: two round trips and one fsync. The test files in DIR are
/// removed afterwards. JSON times are in microseconds.
///
/// Exit codes: 0 done, 2 could not measure, 130 interrupted.
#[derive(Debug, clap::Args)]
pub(super) struct Probe {
    /// A directory on the disk to measure, for example the parent of the data directory
    #[arg(required_unless_present = "answer")]
    dir: Option<PathBuf>,

    /// The size of each write, for example 4KiB or 1MiB
    #[arg(long, value_name = "SIZE", default_value = "4KiB", value_parser = parse_block_size)]
    size: u64,

    /// The number of samples: fsyncs per writer and round trips per test
    #[arg(short = 'n', long, value_name = "N", default_value = "2000", value_parser = count)]
    count: u64,

    #[command(flatten)]
    json: JsonFlag,

    /// Act as the echo process, on the socket passed as standard input
    #[arg(long, hide = true, conflicts_with = "dir")]
    answer: bool,
}

/// The results of all measurements.
struct ProbeReport {
    /// Fsync latencies by writer count.
    syncs: Vec<(usize, LatencyStats)>,
    threads: LatencyStats,
    /// Inter-process round-trip times by placement, or `None` if this machine has too few CPUs.
    processes: Vec<(Placement, Option<LatencyStats>)>,
}

const PLACEMENTS: [Placement; 3] =
    [Placement::Unpinned, Placement::SameCpu, Placement::SeparateCpus];

/// The concurrent writer counts: one WAL, and three WALs sharing a disk.
const WRITERS: [usize; 2] = [1, 3];

const COUNT_MAX: u64 = 1_000_000;

fn parse_block_size(text: &str) -> Result<u64, String> {
    let ByteSize(bytes) = text.parse().map_err(|error: UnitError| error.to_string())?;
    let max = probe::BLOCK_BYTES_MAX;
    if !(1..=max).contains(&bytes) {
        return Err(format!("must be between 1 and {max} bytes"));
    }
    Ok(bytes)
}

fn count(text: &str) -> Result<u64, String> {
    let Count(count) = text.parse().map_err(|error: UnitError| error.to_string())?;
    if !(1..=COUNT_MAX).contains(&count) {
        return Err(format!("must be between 1 and {COUNT_MAX}"));
    }
    Ok(count)
}

impl Probe {
    pub(super) fn run(self) -> Result<ExitCode, Failure> {
        let Some(dir) = self.dir.clone() else {
            let echoed = probe::echo_on_stdin();
            let failed = |error| Failure::usage(format!("--answer: {error}"));
            return echoed.map(|()| ExitCode::SUCCESS).map_err(failed);
        };
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        let runtime = runtime.map_err(|error| startup_error(&error))?;
        let stop = Arc::new(StopFlag::default());
        let measurement = {
            let stop = Arc::clone(&stop);
            let dir = dir.clone();
            move || measure(&dir, self.size, self.count, &stop)
        };
        let measured = runtime.block_on(async {
            let listen = |kind| signal(kind).map_err(|error| startup_error(&error));
            let mut terminate = listen(SignalKind::terminate())?;
            let mut interrupt = listen(SignalKind::interrupt())?;
            let mut measured = tokio::task::spawn_blocking(measurement);
            loop {
                tokio::select! {
                    result = &mut measured => return Ok::<_, Failure>(result.expect("a panic aborts the process")),
                    // The measurement stops after the current sync and removes its files.
                    _ = terminate.recv() => stop.set(),
                    _ = interrupt.recv() => stop.set(),
                }
            }
        })?;
        let report = match measured {
            Ok(report) => report,
            Err(ProbeError::Stopped) => return Ok(ProgramExit::Interrupted.into()),
            Err(error) => return Err(error.into()),
        };
        let output = if self.json.is_set() {
            format!("{:#}\n", report.json(&dir, self.size, self.count))
        } else {
            report.text(&dir, self.size)
        };
        super::emit(&output)?;
        Ok(ExitCode::SUCCESS)
    }
}

fn measure(dir: &Path, size: u64, count: u64, stop: &StopFlag) -> Result<ProbeReport, ProbeError> {
    let sync = |writers| Ok((writers, probe::measure_syncs(dir, size, count, writers, stop)?));
    let echo_args = ["disk-probe", "--answer"];
    let processes = |placement| {
        Ok((placement, probe::measure_process_round_trips(&echo_args, placement, count, stop)?))
    };
    Ok(ProbeReport {
        syncs: WRITERS.into_iter().map(sync).collect::<Result<_, ProbeError>>()?,
        threads: probe::measure_thread_round_trips(count, stop)?,
        processes: PLACEMENTS.into_iter().map(processes).collect::<Result<_, ProbeError>>()?,
    })
}

impl ProbeReport {
    /// The minimum write latency for a single client: a round trip to the leader, a round trip to a
    /// follower, and an fsync.
    fn write_latency_min(&self) -> Duration {
        let (_, sync) = self.syncs.first().expect("one writer was measured");
        let trip = self.process_stats(Placement::Unpinned).expect("this placement pins no CPU");
        2 * trip.p50 + sync.p50
    }

    fn process_stats(&self, placement: Placement) -> Option<&LatencyStats> {
        let mut all = self.processes.iter();
        all.find(|(measured, _)| *measured == placement).and_then(|(_, stats)| stats.as_ref())
    }

    fn text(&self, dir: &Path, size: u64) -> String {
        let titles = ["p50 us", "p99 us", "max us", "per s"].map(str::to_owned);
        let mut lines = vec![line(&dir.display().to_string(), &titles)];
        let sync = format!("write and fdatasync, {}", ByteSize(size));
        for (writers, stats) in &self.syncs {
            let concurrency =
                if *writers == 1 { "1 writer".to_owned() } else { format!("{writers} writers") };
            lines.push(line(&format!("{sync}, {concurrency}"), &columns(stats)));
        }
        lines.push(line(
            &format!("{MESSAGE_BYTES} B round trip, two threads"),
            &columns(&self.threads),
        ));
        for (placement, stats) in &self.processes {
            let name = match placement {
                Placement::Unpinned => "two processes",
                Placement::SameCpu => "on one CPU",
                Placement::SeparateCpus => "on two CPUs",
            };
            let name = format!("{MESSAGE_BYTES} B round trip, {name}");
            let none = || ["-"; 4].map(str::to_owned);
            lines.push(line(&name, &stats.as_ref().map_or_else(none, columns)));
        }
        let floor = self.write_latency_min().as_micros();
        let formula = "two inter-process round trips and one fsync";
        lines.push(format!("minimum write latency: {floor} us ({formula}, p50)\n"));
        lines.concat()
    }

    fn json(&self, dir: &Path, size: u64, count: u64) -> Value {
        let syncs = self.syncs.iter().map(|(writers, stats)| {
            let mut output = stats_json(stats);
            output["writers"] = json!(writers);
            output
        });
        let process_stats = |placement| self.process_stats(placement).map(stats_json);
        json!({
            "dir": dir.display().to_string(),
            "block_bytes": size,
            "count": count,
            "sync": syncs.collect::<Vec<Value>>(),
            "round_trip": {
                "bytes": MESSAGE_BYTES,
                "threads": stats_json(&self.threads),
                "processes": process_stats(Placement::Unpinned),
                "one_processor": process_stats(Placement::SameCpu),
                "two_processors": process_stats(Placement::SeparateCpus),
            },
            "floor_us": micros(self.write_latency_min()),
        })
    }
}

fn line(name: &str, columns: &[String; 4]) -> String {
    let [p50, p99, max, per_s] = columns;
    format!("{name:<40}{p50:>9}{p99:>9}{max:>9}{per_s:>10}\n")
}

fn columns(stats: &LatencyStats) -> [String; 4] {
    let LatencyStats { p50, p99, max, per_s } = stats;
    let [p50, p99, max] = [p50, p99, max].map(|time| time.as_micros().to_string());
    [p50, p99, max, format!("{per_s:.0}")]
}

fn stats_json(stats: &LatencyStats) -> Value {
    let LatencyStats { p50, p99, max, per_s } = *stats;
    json!({
        "p50_us": micros(p50),
        "p99_us": micros(p99),
        "max_us": micros(max),
        "per_s": (per_s * 10.0).round() / 10.0,
    })
}

/// Microseconds, rounded to a tenth.
fn micros(duration: Duration) -> f64 {
    let tenths_of_micros = (duration.as_secs_f64() * 1e7).round();
    tenths_of_micros / 10.0
}

fn startup_error(error: &io::Error) -> Failure {
    Failure::usage(format!("could not start: {error}"))
}

impl From<ProbeError> for Failure {
    fn from(error: ProbeError) -> Self {
        let hint = matches!(error, ProbeError::Dir { .. })
            .then(|| "use an existing, writable directory on the disk to measure".to_owned());
        Self::usage(error).maybe_hint(hint)
    }
}
