//! A run's machine-readable output files.
//!
//! ```text
//! bench.json      the summary, as `-o json` prints it
//! intervals.csv   a row for each operation type in each interval
//! events.jsonl    failovers, outages and the faults of a chaos run, in order of time
//! KIND.hlog       a histogram for each interval, in nanoseconds (HdrHistogram's log, V2)
//! KIND.hgrm       the percentiles of the whole run, in milliseconds
//! ```
//!
//! Percentiles of the whole run are calculated from the sum of its histograms, because percentiles
//! cannot be averaged.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, SystemTime};

use chaos_files::load_report::LoadReport;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::V2DeflateSerializer;
use hdrhistogram::serialization::interval_log::{IntervalLogWriterBuilder, IntervalLogWriterError};
use raft_bench::{Kind, LeaderTerm, PackedLatencies, TimeSeries, lock};
use raft_console::files::{write_whole, write_whole_with};
use raft_console::numbers::micros;
use serde_json::json;

/// Checks whether a run can be written to `dir`: the directory must be missing, be empty, or
/// contain an older run. Returns the reason if it cannot.
pub(crate) fn check_place(dir: &Path) -> Result<(), String> {
    if !dir.exists() {
        return Ok(());
    }
    if !dir.is_dir() {
        return Err("it is not a directory".to_owned());
    }
    let mut entries = fs::read_dir(dir).map_err(|error| error.to_string())?;
    let Some(Ok(entry)) = entries.next() else { return Ok(()) };
    if is_run_dir(dir) {
        return Ok(());
    }
    let name = entry.file_name().to_string_lossy().into_owned();
    Err(format!("it contains `{name}`, but no bench.json, so it is not a run directory"))
}

/// Writes all of the run's files to `dir`, creating it if necessary. Removes the files of an
/// older run. A lock keeps concurrent runs from mixing their files.
pub(crate) fn write_files(summary: &LoadReport, series: &TimeSeries, dir: &Path) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let locked = File::open(dir)?;
    lock(&locked)?;
    if is_run_dir(dir) {
        remove_run(dir)?;
    }
    let mut json = serde_json::to_vec_pretty(summary)?;
    json.push(b'\n');
    write_whole(&dir.join(REPORT_FILE), &json)?;
    write_whole_with(&dir.join("intervals.csv"), |file| write_csv(series, file))?;
    write_whole(&dir.join("events.jsonl"), events_jsonl(summary).as_bytes())?;
    for (index, kind) in series.kinds.iter().enumerate() {
        let name = kind.name();
        // An unpacked histogram takes 0.3 MiB, so only one may exist at a time.
        let latencies = series.packed.iter().map(|packed| (packed, packed.unpack(index)));
        let log = dir.join(format!("{name}.hlog"));
        write_whole_with(&log, |file| write_hlog(file, latencies, series.started_at))?;
        write_whole(&dir.join(format!("{name}.hgrm")), &hgrm(&series.latencies(Some(*kind)))?)?;
    }
    drop(locked);
    Ok(())
}

fn write_csv(series: &TimeSeries, csv: &mut dyn Write) -> io::Result<()> {
    write!(csv, "t_s,length_s,op,ok,failed,unknown,retries,")?;
    writeln!(csv, "p50_us,p90_us,p99_us,max_us,inflight,leader,term")?;
    for interval in &series.intervals {
        let at = interval.at.as_secs_f64();
        let length = interval.length.as_secs_f64();
        let LeaderTerm { leader, term } = interval.leader_term.unwrap_or(LeaderTerm::UNKNOWN);
        for (kind, row) in series.kinds.iter().zip(&interval.rows) {
            let [p50, p90, p99, max] =
                [row.p50, row.p90, row.p99, row.max].map(|nanos| nanos / 1000);
            let cells = [row.ok, row.failed, row.unknown, row.retries, p50, p90, p99, max];
            let cells = cells.map(|cell| cell.to_string()).join(",");
            let name = kind.name();
            let in_flight = interval.in_flight;
            writeln!(csv, "{at:.3},{length:.3},{name},{cells},{in_flight},{leader},{term}")?;
        }
    }
    Ok(())
}

fn events_jsonl(summary: &LoadReport) -> String {
    let at = |at: Duration| {
        let mono = Duration::from_micros(summary.started_mono_us) + at;
        u64::try_from(mono.as_nanos()).unwrap_or(u64::MAX)
    };
    let mut events = vec![(0, json!({"kind": "begin", "src": "client", "load": summary.load}))];
    for fault in &summary.events {
        let event =
            json!({"kind": fault.kind, "src": "chaos", "node": fault.node, "role": fault.role});
        events.push((micros(fault.at), event));
    }
    // Without writes, `gaps` already contains the read gaps.
    let reads = if summary.writes.is_some() { &summary.read_gaps[..] } else { &[] };
    let gaps = summary.gaps.iter().map(|gap| ("gap", gap));
    for (kind, gap) in gaps.chain(reads.iter().map(|gap| ("read_gap", gap))) {
        let event = json!({"kind": kind, "src": "client", "length_us": micros(gap.length),
                "leader_before": gap.leader_before, "leader_after": gap.leader_after});
        events.push((micros(gap.at), event));
    }
    for failover in &summary.failovers {
        let mut event = json!(failover);
        event["kind"] = "failover".into();
        event["src"] = "client".into();
        events.push((micros(failover.at), event));
    }
    events.push((summary.elapsed_us, json!({"kind": "end", "src": "client", "ok": summary.ok})));
    events.sort_by_key(|(at, _)| *at);
    let mut lines = String::new();
    for (at_us, mut event) in events {
        event["at_us"] = at_us.into();
        event["mono_ns"] = at(Duration::from_micros(at_us)).into();
        lines += &event.to_string();
        lines.push('\n');
    }
    lines
}

const REPORT_FILE: &str = "bench.json";

/// Whether the directory contains a run.
fn is_run_dir(dir: &Path) -> bool {
    let text = fs::read_to_string(dir.join(REPORT_FILE)).unwrap_or_default();
    let json: serde_json::Value = serde_json::from_str(&text).unwrap_or_default();
    json["schema"].as_str().is_some_and(|schema| schema.starts_with("raft-bench/"))
}

/// Removes the files of a run, and no other files. The report goes last, because without it the
/// directory would no longer count as a run.
fn remove_run(dir: &Path) -> io::Result<()> {
    let file_names = |kind: Kind| ["hlog", "hgrm"].map(|end| format!("{}.{end}", kind.name()));
    let histogram_files = Kind::ALL.into_iter().flat_map(file_names);
    let others = ["intervals.csv", "events.jsonl", REPORT_FILE].map(str::to_owned);
    for name in histogram_files.chain(others) {
        match fs::remove_file(dir.join(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            Ok(()) | Err(_) => (),
        }
    }
    Ok(())
}

/// The histograms contain nanoseconds. This divisor converts them to the milliseconds in the files.
const NANOS_PER_MILLI: f64 = 1_000_000.0;

/// Writes the log without tags, because the file name already identifies the operation type.
/// HdrHistogram's log processor ignores tagged lines unless that tag is requested.
fn write_hlog<'a>(
    mut file: &mut dyn Write,
    intervals: impl Iterator<Item = (&'a PackedLatencies, Histogram<u64>)>,
    started_at: SystemTime,
) -> io::Result<()> {
    let mut serializer = V2DeflateSerializer::new();
    let mut log = IntervalLogWriterBuilder::new()
        .add_comment("[Histogram log format version 1.3]")
        .with_base_time(started_at)
        .with_start_time(started_at)
        .with_max_value_divisor(NANOS_PER_MILLI)
        .begin_log_with(&mut file, &mut serializer)?;
    for (interval, latencies) in intervals {
        match log.write_histogram(&latencies, interval.at, interval.length, None) {
            Ok(()) => (),
            Err(IntervalLogWriterError::IoError(error)) => return Err(error),
            Err(error) => return Err(io::Error::other(format!("{error:?}"))),
        }
    }
    Ok(())
}

/// Number of steps in each half of the remaining distance to 100 %.
const TICKS: u32 = 5;

/// Writes the distribution of percentiles in the format of HdrHistogram's
/// `outputPercentileDistribution`.
fn hgrm(latencies: &Histogram<u64>) -> io::Result<Vec<u8>> {
    let mut file = Vec::new();
    let title = ["Value", "Percentile", "TotalCount", "1/(1-Percentile)"];
    let [value, percentile, count, inverse] = title;
    writeln!(file, "{value:>12} {percentile:>14} {count:>10} {inverse:>14}\n")?;
    let millis = |nanos: u64| as_float(nanos) / NANOS_PER_MILLI;
    let mut cumulative = 0;
    for step in latencies.iter_quantiles(TICKS) {
        cumulative += step.count_since_last_iteration();
        let value = millis(step.value_iterated_to());
        let quantile = step.quantile_iterated_to();
        if quantile < 1.0 {
            let inverse = 1.0 / (1.0 - quantile);
            writeln!(file, "{value:12.3} {quantile:14.12} {cumulative:10} {inverse:14.2}")?;
        } else {
            writeln!(file, "{value:12.3} {quantile:14.12} {cumulative:10} {:>14}", "inf")?;
        }
    }
    let mean = latencies.mean() / NANOS_PER_MILLI;
    let deviation = latencies.stdev() / NANOS_PER_MILLI;
    writeln!(file, "#[Mean    = {mean:12.3}, StdDeviation   = {deviation:12.3}]")?;
    let max = millis(latencies.max());
    let count = latencies.len();
    writeln!(file, "#[Max     = {max:12.3}, Total count    = {count:12}]")?;
    writeln!(file, "#[Buckets = {:12}, SubBuckets     = {:12}]", latencies.buckets(), 2048)?;
    Ok(file)
}

#[expect(clippy::cast_precision_loss, reason = "three decimals are shown")]
fn as_float(nanos: u64) -> f64 {
    nanos as f64
}

#[cfg(test)]
mod tests {
    use raft_bench::histogram;

    use super::super::example;
    use super::*;

    /// The files may be written long after the workload, once its writes have been read back.
    #[test]
    fn histogram_log_begins_with_the_load() {
        let started_at = SystemTime::UNIX_EPOCH + Duration::from_secs(1_700_000_001);
        let series = TimeSeries { started_at, ..example::series() };
        let dir = tempfile::tempdir().unwrap();
        write_files(&example::summary(), &series, dir.path()).unwrap();
        let log = fs::read_to_string(dir.path().join("put.hlog")).unwrap();
        assert!(log.contains("#[StartTime: 1700000001.000 "), "{log}");
    }

    #[test]
    fn percentiles_are_written_as_the_reference_tools_read_them() {
        let mut latencies = histogram();
        for millis in 1..=100 {
            latencies.record(millis * 1_000_000).unwrap();
        }
        let text = String::from_utf8(hgrm(&latencies).unwrap()).unwrap();
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines[0], "       Value     Percentile TotalCount 1/(1-Percentile)");
        assert_eq!(lines[2], "       1.000 0.000000000000          1           1.00");
        let half = lines.iter().find(|line| line.contains(" 0.500000000000 ")).unwrap();
        assert!(half.starts_with("      50.0") && half.ends_with(" 50           2.00"), "{half}");
        let last = lines.iter().rfind(|line| !line.starts_with('#')).unwrap();
        assert!(last.ends_with(" 1.000000000000        100            inf"), "{last}");
        assert!(text.contains("#[Mean    =       50."), "{text}");
        assert!(text.contains("Total count    =          100]"), "{text}");
    }
}
