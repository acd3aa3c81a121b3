//! Text charts: a latency histogram, a throughput sparkline and an availability map.
//!
//! The *map* is a timeline in which each character, or *cell*, shows whether requests were
//! succeeding. A cell aggregates one or more 100 ms *slots*.

use std::fmt::{self, Write as _};
use std::time::Duration;

use chaos_files::load_report::{Bin, FaultEvent, GapSummary, Latency, LoadReport, Service};
use raft_bench::{SLOT, TimeSeries};
use raft_console::fold::fold;
use raft_console::numbers::{as_float, grouped, rounded, seconds};
use raft_sdk::internal::capped;

use super::COLUMNS;

/// Length of the longest bar in columns.
const BAR_COLUMNS: u64 = 32;

/// Smaller percentages are shown only as being below this limit.
const PERCENT_MIN: f64 = 0.1;

/// Maximum number of percentile labels that fit next to a bar.
const MARKS_MAX: usize = 4;

/// Draws the latencies in bins of increasing width, and labels each bin with its percentiles.
pub(super) fn histogram(out: &mut String, bins: &[Bin], latency: &Latency) -> fmt::Result {
    let all: u64 = bins.iter().map(|bin| bin.count).sum();
    let count_max = bins.iter().map(|bin| bin.count).max().unwrap_or(0);
    if all < 100 {
        return Ok(()); // Too few values to show a distribution.
    }
    writeln!(out)?;
    for (row, bin) in bins.iter().enumerate() {
        let title = if row == 0 { "up to ms" } else { "" };
        let bar = "#".repeat(usize::try_from(bin.count * BAR_COLUMNS / count_max).unwrap_or(0));
        let percent = as_float(bin.count) * 100.0 / as_float(all);
        let part = match bin.count {
            0 => String::new(),
            _ if percent < PERCENT_MIN => format!("<{PERCENT_MIN}%"),
            _ => format!("{percent:.1}%"),
        };
        let contains = |value: u64| bin.from_us <= value && value < bin.to_us;
        let marks = latency.quantiles().into_iter().filter(|(_, value, _)| contains(*value));
        let mut marks: Vec<&str> = marks.map(|(name, ..)| name).collect();
        if contains(latency.max) {
            marks.push("max");
        }
        if marks.len() > MARKS_MAX {
            marks = vec![marks[0], "to", marks[marks.len() - 1]];
        }
        let to = format_bound(bin.to_us);
        let line = format!("  {title:<8}{to:>6} |{bar:<32}{part:>7}  {}", marks.join(" "));
        writeln!(out, "{}", line.trim_end())?;
    }
    Ok(())
}

/// Formats a bin boundary in milliseconds.
fn format_bound(micros: u64) -> String {
    let millis = as_float(micros) / 1000.0;
    if millis < 10.0 { format!("{millis}") } else { grouped(rounded(millis)) }
}

/// The characters for the eight heights of a bar.
const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];

/// Draws a bar for each value. A zero is drawn as a blank.
pub(crate) fn sparkline(values: &[u64]) -> String {
    let count_max = values.iter().copied().max().unwrap_or(0).max(1);
    let bar = |value: &u64| match value {
        0 => ' ',
        value => BARS[usize::try_from((value * 8).div_ceil(count_max) - 1).unwrap_or(0).min(7)],
    };
    values.iter().map(bar).collect()
}

/// Number of successful operations in each cell. A cell has `width` slots, and the last cell may
/// have fewer.
fn cells(slots: &[u32], width: usize) -> Vec<u64> {
    slots.chunks(width).map(|cell| cell.iter().map(|count| u64::from(*count)).sum()).collect()
}

/// Draws the throughput over time in a single line.
pub(super) fn throughput(
    out: &mut String,
    summary: &LoadReport,
    series: &TimeSeries,
) -> fmt::Result {
    let slots = &series.slots;
    let width = cell_slots(summary.elapsed(), 50);
    let cell = SLOT * u32::try_from(width).unwrap_or(u32::MAX);
    // The last cell is incomplete and left out. Cells after the last successful operation are added
    // with a value of 0.
    let full_cells = capped(summary.elapsed()).as_millis() / cell.as_millis();
    let full_cells = usize::try_from(full_cells).unwrap_or(usize::MAX);
    let mut cells = cells(slots, width);
    cells.resize(full_cells, 0);
    if cells.len() < 4 {
        return Ok(());
    }
    let rate = |count: u64| as_float(count) / (SLOT.as_secs_f64() * as_float(width as u64));
    let min = grouped(rounded(rate(cells.iter().min().copied().unwrap_or(0))));
    let max = grouped(rounded(rate(cells.iter().max().copied().unwrap_or(0))));
    let interval = seconds_short(cell);
    writeln!(out, "\n  op/s, {interval}/bar  {}  min {min}  max {max}", sparkline(&cells))
}

fn seconds_short(span: Duration) -> String {
    if span < Duration::from_secs(1) {
        format!("{} ms", span.as_millis())
    } else {
        format!("{} s", span.as_secs())
    }
}

const SLOTS_PER_MINUTE: usize = 600;

/// The possible widths of a cell, in slots of a tenth of a second.
const WIDTHS: [usize; 9] = [1, 2, 5, 10, 20, 50, 100, 300, 600];

/// The smallest cell width that fits the run into `cells_max` cells. Very long runs use whole
/// minutes.
fn cell_slots(elapsed: Duration, cells_max: usize) -> usize {
    let slots = capped(elapsed).as_millis().div_ceil(SLOT.as_millis());
    let slots = usize::try_from(slots).unwrap_or(usize::MAX);
    let fits = |width: &&usize| slots.div_ceil(**width) <= cells_max;
    match WIDTHS.iter().find(fits) {
        Some(width) => *width,
        None => slots.div_ceil(cells_max * SLOTS_PER_MINUTE) * SLOTS_PER_MINUTE,
    }
}

/// Number of cells in a line of the map.
const CELLS_PER_LINE: usize = 40;

/// Maximum number of lines of the map.
const MAP_LINES_MAX: usize = 6;

/// Maximum number of faults listed next to a line of the map.
pub(super) const FAULTS_MAX: usize = 4;

/// Width of the margin next to the map, in columns.
const MARGIN_COLUMNS: usize = 30;

/// The characters of a map, and their meanings.
const LEGEND: [(char, &str); 6] = [
    ('#', "normal"),
    ('+', "below half the usual rate"),
    ('.', "stopped briefly"),
    ('X', "stopped"),
    ('-', "none sent"),
    ('z', "client paused"),
];

/// The limits of a map.
#[derive(Clone, Copy)]
struct MapSize {
    lines_max: usize,
    /// Maximum number of faults listed next to a line.
    faults_max: usize,
}

/// Draws an availability map, with the faults in the margin. Only runs with an outage or a fault
/// have one. In a mixed workload, reads have a separate map if they had an outage.
pub(super) fn availability(
    out: &mut String,
    summary: &LoadReport,
    series: &TimeSeries,
) -> fmt::Result {
    let size = MapSize { lines_max: MAP_LINES_MAX, faults_max: FAULTS_MAX };
    draw_primary_map(out, summary, series, size)?;
    let reads = outages(&summary.read_gaps, summary.reads);
    if summary.writes.is_none() || reads.is_empty() {
        return Ok(());
    }
    let slots = &series.read_slots;
    draw_map(out, summary, &MappedOperations { title: "reads", slots, outages: &reads }, size)
}

/// Draws the first map of [`availability`] in a single line.
pub(super) fn availability_line(
    out: &mut String,
    summary: &LoadReport,
    series: &TimeSeries,
    faults_max: usize,
) -> fmt::Result {
    draw_primary_map(out, summary, series, MapSize { lines_max: 1, faults_max })
}

/// Draws the map of the writes, or of the reads in a run without writes.
fn draw_primary_map(
    out: &mut String,
    summary: &LoadReport,
    series: &TimeSeries,
    size: MapSize,
) -> fmt::Result {
    let all = outages(&summary.gaps, summary.writes.or(summary.reads));
    if all.is_empty() && summary.events.is_empty() {
        return Ok(());
    }
    let TimeSeries { slots, read_slots, .. } = series;
    let mut slots = slots.clone();
    if summary.writes.is_some() {
        for (all, reads) in slots.iter_mut().zip(read_slots) {
            *all = all.saturating_sub(*reads);
        }
    }
    let title = if summary.writes.is_some() { "writes" } else { "reads" };
    draw_map(out, summary, &MappedOperations { title, slots: &slots, outages: &all }, size)
}

/// The operations that one map shows.
struct MappedOperations<'a> {
    title: &'a str,
    /// The number of successful operations in each slot.
    slots: &'a [u32],
    /// The start and the length of each outage.
    outages: &'a [(Duration, Duration)],
}

/// Draws the map of a class of operations.
fn draw_map(
    out: &mut String,
    summary: &LoadReport,
    operations: &MappedOperations<'_>,
    size: MapSize,
) -> fmt::Result {
    let width = cell_slots(summary.elapsed(), CELLS_PER_LINE * size.lines_max);
    let cell = SLOT * u32::try_from(width).unwrap_or(u32::MAX);
    let marks = marks(summary, operations, width);
    let used = LEGEND.iter().filter(|(mark, _)| marks.contains(mark));
    let legend: Vec<String> = used.map(|(mark, meaning)| format!("{mark} {meaning}")).collect();
    let cell_length = seconds_short(cell);
    let title = format!(
        "{} over time, {cell_length} per character: {}",
        operations.title,
        legend.join(", ")
    );
    writeln!(out, "\n{}", fold(&title, COLUMNS, 4))?;

    for (row, line) in marks.chunks(CELLS_PER_LINE).enumerate() {
        let start = cell * u32::try_from(row * CELLS_PER_LINE).unwrap_or(u32::MAX);
        let end = start + cell * u32::try_from(CELLS_PER_LINE).unwrap_or(u32::MAX);
        let events = summary.events.iter().filter(|event| start <= event.at && event.at < end);
        let mut labels = fault_labels(events, size.faults_max).into_iter();
        let first = labels.next().unwrap_or_default();
        let line: String = line.iter().collect();
        let line = format!("  {:>4.0}s {line:<40}  {first}", start.as_secs_f64());
        writeln!(out, "{}", line.trim_end())?;
        for more in labels {
            writeln!(out, "{:50}{more}", "")?;
        }
    }
    Ok(())
}

/// The character for each cell of `width` slots.
fn marks(summary: &LoadReport, operations: &MappedOperations<'_>, width: usize) -> Vec<char> {
    let cell = SLOT * u32::try_from(width).unwrap_or(u32::MAX);
    let mut counts = cells(operations.slots, width);
    // Adds the cells after the last successful operation.
    let cells = usize::try_from(capped(summary.elapsed()).as_millis().div_ceil(cell.as_millis()));
    counts.resize(cells.unwrap_or(counts.len()).max(counts.len()), 0);
    let mut sorted = counts.clone();
    sorted.sort_unstable();
    let median = sorted.get(sorted.len() / 2).copied().unwrap_or(0);
    let mark = |(index, count): (u32, u64)| {
        let from = cell * index;
        let overlaps =
            |at: Duration, length: Duration| at < from + cell && from < at.saturating_add(length);
        let has_outage = operations.outages.iter().any(|(at, length)| overlaps(*at, *length));
        let is_paused =
            summary.stalls.iter().any(|stall| !stall.asleep && overlaps(stall.at, stall.length));
        match (count, has_outage) {
            (0, _) if is_paused => 'z',
            (0, true) => 'X',
            (0, false) => '-',
            (_, true) => '.',
            // The last cell can be shorter than the others.
            (count, false) if count * 2 < median && from + cell <= summary.elapsed() => '+',
            _ => '#',
        }
    };
    (0..).zip(counts).map(mark).collect()
}

/// The fault labels for one line of the map. If there are more than `faults_max`, leader faults
/// take precedence.
fn fault_labels<'a>(
    faults: impl Iterator<Item = &'a FaultEvent>,
    faults_max: usize,
) -> Vec<String> {
    let mut listed: Vec<&FaultEvent> = faults.collect();
    listed.sort_by_key(|fault| fault.role != "leader");
    let others = listed.split_off(faults_max.min(listed.len()));
    listed.sort_by_key(|fault| fault.at);

    let mut lines = Vec::new();
    for fault in listed {
        let mut line = format!("at {}", seconds(fault.at));
        for word in fault.label().split(' ').chain(fault.role.split_whitespace()) {
            if line.len() + word.len() >= MARGIN_COLUMNS {
                lines.push(std::mem::replace(&mut line, " ".to_owned()));
            }
            line.extend([" ", word]);
        }
        lines.push(line);
    }
    match others.len() {
        0 => (),
        all if lines.is_empty() => lines.push(format!("faults: {all}")),
        more => lines.push(format!("  and {more} more")),
    }
    lines
}

/// The start and length of each gap that reaches the outage threshold.
fn outages(gaps: &[GapSummary], service: Option<Service>) -> Vec<(Duration, Duration)> {
    let min = service.map_or(Duration::MAX, |service| service.outage_min);
    let outages = gaps.iter().filter(|gap| min <= gap.length);
    outages.map(|gap| (gap.at, gap.length)).collect()
}

#[cfg(test)]
mod tests {
    use super::super::example;
    use super::*;

    #[test]
    fn a_sparkline_has_a_bar_for_each_value() {
        assert_eq!(sparkline(&[0, 1, 4, 8]), " ▁▄█");
        assert_eq!(sparkline(&[]), "");
        assert_eq!(sparkline(&[0, 0]), "  ");
    }

    /// A row fits into 80 columns even if its bin contains all percentiles.
    #[test]
    fn a_row_with_all_percentiles_in_it_fits() {
        let bins = [Bin { from_us: 100, to_us: 250, count: 1000 }];
        let latency = Latency {
            count: 1000,
            p50: 101,
            p90: 102,
            p99: 103,
            p99_9: 104,
            p99_99: 105,
            max: 106,
            mean: 101,
        };
        let mut out = String::new();
        histogram(&mut out, &bins, &latency).unwrap();
        assert!(out.ends_with(" 100.0%  p50 to max\n"), "{out}");
        assert!(out.lines().all(|line| line.chars().count() <= 80), "{out}");
    }

    /// Each fault has its own line, and a long name continues on the next line.
    #[test]
    fn many_faults_fit_beside_the_map() {
        let mut summary = example::summary();
        let faults = [(1_100, "partition", 0), (1_200, "power_loss", 12), (1_300, "kill", 1)];
        let faults = faults.into_iter().chain((4..7).map(|tenth| (1_000 + tenth * 100, "fds", 3)));
        let event = |(at, kind, node): (u64, &str, u64)| FaultEvent {
            at: Duration::from_millis(at),
            kind: kind.to_owned(),
            node,
            role: "follower".to_owned(),
        };
        summary.events = faults.map(event).collect();
        let mut out = String::new();
        availability(&mut out, &summary, &example::series()).unwrap();
        let expected = "
     0s ##############################.XXX######  at 1.10 s PARTITION follower
                                                  at 1.20 s POWER LOSS n12
                                                    follower
                                                  at 1.30 s KILL n1 follower
                                                  at 1.40 s FDS n3 follower
                                                    and 2 more
     4s ##############################...#######
";
        assert!(out.contains(expected), "{out}");
        assert!(out.lines().all(|line| line.chars().count() <= 80), "{out}");
    }

    #[test]
    fn cells_are_as_fine_as_fits() {
        let slots = |seconds| cell_slots(Duration::from_secs(seconds), 50);
        assert_eq!([slots(1), slots(5), slots(6), slots(60), slots(3600)], [1, 1, 2, 20, 1200]);
    }
}
