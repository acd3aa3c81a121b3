//! The progress display. It is redrawn in place on a terminal, and prints one line per interval to
//! a file or pipe.

use std::cell::Cell;
use std::fmt::Write as _;
use std::io;
use std::time::Duration;

use raft_bench::Progress;
use raft_console::numbers::{counted, grouped, micros, short_millis};
use serde_json::json;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use super::super::format::Format;
use super::super::output::{Stderr, print_stderr};
use super::super::terminal::{Colour, Terminal};
use super::leader_poller::{Headline, LeaderPoller};
use super::report::sparkline;

/// Time before the first output. Shorter runs show no progress.
const INITIAL_DELAY: Duration = Duration::from_secs(2);

/// Intervals between updates on a terminal, and between lines in a file or pipe.
const TERMINAL_INTERVAL: Duration = Duration::from_millis(250);
const LOG_INTERVAL: Duration = Duration::from_secs(1);

/// Width of the progress bar in columns.
const BAR_WIDTH: usize = 20;

/// Each bar of the sparkline covers `SLOTS_PER_BAR` tenths of a second. The sparkline shows the
/// last `BARS` bars.
const SLOTS_PER_BAR: usize = 5;
const BARS: usize = 50;

/// The number of operations or the duration after which the run ends.
#[derive(Clone, Copy, Debug)]
pub(super) struct RunLimit {
    pub(super) requests: Option<u64>,
    pub(super) duration: Option<Duration>,
}

/// The lines that are updated in place. Dropping the region erases them.
#[derive(Default)]
pub(super) struct Region {
    /// The number of lines on the terminal.
    lines: Cell<usize>,
}

/// Shows the progress on standard error until this future is dropped.
pub(super) async fn show(
    watch: impl Fn() -> Progress,
    final_reads: impl Fn() -> Option<[u64; 2]>,
    limit: RunLimit,
    mut leader_poller: LeaderPoller,
    region: &Region,
    format: Format,
) -> ! {
    let is_terminal = Terminal::detect(&io::stderr()).is_some();
    let interval = if is_terminal { TERMINAL_INTERVAL } else { LOG_INTERVAL };
    let mut ticks = interval_at(Instant::now() + INITIAL_DELAY, interval);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    let mut before = Progress::default();
    loop {
        ticks.tick().await;
        // If the reader of standard error stalls, skip this update: the run must not wait.
        if !Stderr::is_idle() {
            continue;
        }
        let now = watch();
        let headline = leader_poller.headline(&now);
        // The terminal may have been resized.
        if let Some(terminal) = Terminal::detect(&io::stderr()) {
            let drawn = region.draw(&render(&now, &before, limit, &headline), terminal, &headline);
            drop(io::Write::write_all(&mut Stderr, drawn.as_bytes()));
        } else if format == Format::Json {
            print_stderr(&progress_json(&now, &before, &headline, final_reads()));
        } else {
            print_stderr(&line(&now, &before, &headline));
        }
        before = now;
    }
}

pub(super) fn rate(now: &Progress, before: &Progress) -> u128 {
    let millis = now.elapsed.saturating_sub(before.elapsed).as_millis().max(1);
    u128::from(now.ok - before.ok) * 1000 / millis
}

/// Request totals so far. Unsuccessful outcomes are omitted if there are none.
fn totals(now: &Progress) -> String {
    let mut text = format!("{} done", counted(now.ok, "request"));
    let others = [
        (now.failed, "failed"),
        (now.unknown, "with unknown outcome"),
        (now.dropped, "never sent"),
    ];
    for (count, label) in others.into_iter().filter(|(count, _)| *count > 0) {
        push(&mut text, format_args!(", {} {label}", grouped(count)));
    }
    text
}

/// The throughput since the last update, and the latencies in the last interval.
fn throughput_text(now: &Progress, before: &Progress) -> String {
    let rate = grouped(u64::try_from(rate(now, before)).unwrap_or(u64::MAX));
    let mut text = format!("now {rate} per second");
    if let Some(recent) = now.recent {
        let [median, _, max] = recent.map(short_millis);
        push(&mut text, format_args!(", median latency {median} ms, maximum {max} ms"));
    }
    text
}

/// The progress as one line, for a file or pipe. Includes the headline only during an outage or
/// verification, and after a leader change.
fn line(now: &Progress, before: &Progress, headline: &Headline) -> String {
    let seconds = now.elapsed.as_secs_f64();
    let mut line =
        format!("after {seconds:.0} s: {}; {}", totals(now), throughput_text(now, before));
    let has_new_leader = before.leader.is_some() && now.leader != before.leader;
    if headline.is_alarm || now.reading_back || has_new_leader {
        push(&mut line, format_args!("; {}", headline.text));
    }
    line
}

/// The progress as JSON.
fn progress_json(
    now: &Progress,
    before: &Progress,
    headline: &Headline,
    final_reads: Option<[u64; 2]>,
) -> String {
    let [p50, p99, max] = match now.recent {
        Some(recent) => recent.map(|nanos| Some(nanos / 1000)),
        None => [None; 3],
    };
    json!({
        "level": "progress",
        "elapsed_us": micros(now.elapsed),
        "ok": now.ok,
        "ops_per_s": u64::try_from(rate(now, before)).unwrap_or(u64::MAX),
        "failed": now.failed,
        "unknown": now.unknown,
        "retries": now.retries,
        "dropped": now.dropped,
        "in_flight": now.in_flight,
        "p50_us": p50,
        "p99_us": p99,
        "max_us": max,
        "leader": headline.leader.map(|(node, _)| node),
        "term": headline.leader.map(|(_, term)| term),
        "silence_us": micros(now.silence),
        "reading_back": now.reading_back,
        "final_reads": final_reads.map(|[done, planned]| json!({"done": done, "planned": planned})),
    })
    .to_string()
}

/// The progress in four lines, for a terminal.
fn render(now: &Progress, before: &Progress, limit: RunLimit, headline: &Headline) -> String {
    let (_, cells) = cells(now, BARS);
    let sums: Vec<u64> =
        cells.iter().map(|cell| cell.iter().map(|count| u64::from(*count)).sum()).collect();
    let seconds = now.elapsed.as_secs_f64();
    let lines = [
        headline.text.clone(),
        format!("[{}] after {seconds:.1} s: {}", bar(completed_fraction(now, limit)), totals(now)),
        throughput_text(now, before),
        format!("rate over time {}", sparkline(&sums).replace(' ', "_")),
    ];
    lines.join("\n")
}

/// Returns the index of the first bucket, and the latest half-second buckets. Each holds the
/// successful operations per tenth of a second. The read-back phase is excluded, because it has no
/// operations.
pub(super) fn cells(now: &Progress, count_max: usize) -> (usize, Vec<Vec<u32>>) {
    let tenths = if now.reading_back { 0 } else { now.elapsed.as_millis() / 100 };
    let tenths = usize::try_from(tenths).unwrap_or(0);
    let end = tenths.max(now.slots.len()) / SLOTS_PER_BAR;
    let start = end.saturating_sub(count_max);
    let count = |slot: usize| now.slots.get(slot).copied().unwrap_or(0);
    let cell =
        |number: usize| (number * SLOTS_PER_BAR..(number + 1) * SLOTS_PER_BAR).map(count).collect();
    (start, (start..end).map(cell).collect())
}

fn push(text: &mut String, more: std::fmt::Arguments<'_>) {
    text.write_fmt(more).expect("writing to a string cannot fail");
}

/// The completed fraction of the run, from 0 to 1.
#[expect(clippy::cast_precision_loss, reason = "it is drawn in a few columns")]
pub(super) fn completed_fraction(now: &Progress, limit: RunLimit) -> f64 {
    let completed = (now.ok + now.failed + now.unknown) as f64;
    let by_count = limit.requests.map_or(0.0, |requests| completed / requests.max(1) as f64);
    let by_time = limit.duration.map_or(0.0, |all| now.elapsed.as_secs_f64() / all.as_secs_f64());
    by_count.max(by_time).clamp(0.0, 1.0)
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    clippy::cast_precision_loss,
    reason = "between 0 and the width of the bar"
)]
fn bar(fraction: f64) -> String {
    let full = (fraction * BAR_WIDTH as f64) as usize;
    "#".repeat(full) + &"-".repeat(BAR_WIDTH - full)
}

impl Region {
    /// Redraws the lines. Truncates long lines, because a wrapped line would take two rows.
    fn draw(&self, text: &str, terminal: Terminal, headline: &Headline) -> String {
        let mut drawn = cursor_up(self.lines.replace(text.lines().count()));
        for (row, line) in text.lines().enumerate() {
            // Erasing the rest of a full line would erase its last character.
            let truncated: String = line.chars().take(terminal.columns - 1).collect();
            let is_alarm = row == 0 && headline.is_alarm;
            let line = if is_alarm { terminal.paint(Colour::Red, &truncated) } else { truncated };
            push(&mut drawn, format_args!("{line}\x1b[K\n"));
        }
        drawn + ERASE_BELOW
    }

    /// Returns output that replaces the lines with a message. Subsequent lines appear below it.
    pub(super) fn replace_with(&self, message: &str) -> String {
        match self.lines.take() {
            0 => format!("\n{message}"), // The terminal may have printed `^C`.
            lines => cursor_up(lines) + ERASE_BELOW + message,
        }
    }
}

/// Erases from the cursor to the end of the screen.
const ERASE_BELOW: &str = "\x1b[J";

/// Moves the cursor up by this number of lines, to the first column.
fn cursor_up(lines: usize) -> String {
    if lines == 0 { String::new() } else { format!("\x1b[{lines}A\r") }
}

impl Drop for Region {
    fn drop(&mut self) {
        if self.lines.get() > 0 {
            let erase = cursor_up(self.lines.get()) + ERASE_BELOW;
            drop(io::Write::write_all(&mut Stderr, erase.as_bytes()));
        }
    }
}

#[cfg(test)]
mod tests {
    use raft_api::leaderless::VoterCount;
    use raft_sdk::internal::survey::Leadership;

    use super::super::super::emulator::Emulator;
    use super::*;
    use crate::cli::golden;

    const LIMIT: RunLimit = RunLimit { requests: None, duration: Some(Duration::from_mins(1)) };

    fn progress() -> Progress {
        let mut slots = vec![600; 384];
        slots[200..209].fill(0);
        Progress {
            elapsed: Duration::from_millis(38_400),
            ok: 237_110,
            retries: 61,
            in_flight: 10,
            leader: Some((3, 2)),
            recent: Some([1_700_000, 3_200_000, 48_400_000]),
            slots,
            ..Progress::default()
        }
    }

    /// The run of [`progress`], 3.1 seconds after two of three nodes were killed.
    fn outage() -> Progress {
        let silence = Duration::from_millis(3_100);
        let elapsed = Duration::from_millis(41_500);
        Progress { elapsed, silence, recent: None, ..progress() }
    }

    const DOWN: Leadership = Leadership::Nobody(VoterCount { up: 1, all: 3 });

    /// Draws these states in order on a terminal, and returns the final screen.
    fn drawn(moments: &[Progress], columns: usize) -> String {
        let terminal = Terminal { columns, has_colours: true };
        let region = Region::default();
        let mut emulator = Emulator::new(columns);
        emulator.feed("$ raft-client bench\n");
        let mut before = Progress::default();
        for now in moments {
            let headline = Headline::new(now, Some(&DOWN));
            let text = render(now, &before, LIMIT, &headline);
            emulator.feed(&region.draw(&text, terminal, &headline));
            before = now.clone();
        }
        region.lines.set(0); // Nothing to erase on standard error.
        emulator.text()
    }

    /// After an outage, only the bars still show it.
    #[test]
    fn lines_show_the_current_state() {
        let mut slots = outage().slots;
        slots.resize(415, 0);
        slots.resize(425, 600);
        let elapsed = Duration::from_millis(42_500);
        let back = Progress { elapsed, ok: 243_110, leader: Some((1, 3)), slots, ..progress() };
        golden::check("bench-live", &drawn(&[progress()], 80));
        golden::check("bench-live-outage", &drawn(&[progress(), outage()], 80));
        golden::check("bench-live-after-outage", &drawn(&[progress(), outage(), back], 80));
    }

    /// The bars would show an outage if they included the time after the last operation.
    #[test]
    fn reading_back_is_not_an_outage() {
        let bars = |now: &Progress| {
            let text = render(now, now, LIMIT, &Headline::new(now, None));
            text.lines().last().unwrap().to_owned()
        };
        let elapsed = Duration::from_secs(70);
        let later = Progress { elapsed, reading_back: true, ..progress() };
        assert_eq!(bars(&later), bars(&progress()));
    }

    /// A message below the lines would move them, and the old lines would stay above the report.
    #[test]
    fn an_interruption_leaves_no_progress_on_the_screen() {
        let region = Region::default();
        let mut emulator = Emulator::new(80);
        let terminal = Terminal { columns: 80, has_colours: false };
        let draw = |text| region.draw(text, terminal, &Headline::default());
        emulator.feed(&(draw("old\nold") + "^C"));
        emulator.feed(&(region.replace_with("interrupted") + "\n"));
        emulator.feed(&draw("new\nnew"));
        region.lines.set(0); // Nothing to erase on standard error.
        assert_eq!(emulator.text().trim_end(), "interrupted\nnew\nnew");
    }

    /// A wrapped line would shift the region by one line on each update.
    #[test]
    fn a_narrow_terminal_has_the_same_lines() {
        let screen = drawn(&[progress(), outage(), progress()], 30);
        assert_eq!(screen.lines().count(), 5, "{screen}");
        assert!(screen.lines().all(|line| line.chars().count() <= 30), "{screen}");
    }

    #[test]
    fn progress_as_a_line_and_as_json() {
        let before =
            Progress { elapsed: Duration::from_millis(37_400), ok: 230_909, ..Progress::default() };
        let now = progress();
        let headline = Headline::new(&progress(), None);
        assert_eq!(
            line(&now, &before, &headline),
            "after 38 s: 237 110 requests done; now 6 201 per second, median latency 1.70 ms, maximum 48 ms"
        );
        let with_other_leader = Progress { leader: Some((1, 1)), ..before.clone() };
        assert!(line(&now, &with_other_leader, &headline).ends_with("; node n3 is the leader"));
        let json: serde_json::Value =
            serde_json::from_str(&progress_json(&now, &before, &headline, None)).unwrap();
        assert_eq!((&json["level"], &json["ok"]), (&json!("progress"), &json!(237_110)));
        assert_eq!((&json["ops_per_s"], &json["p99_us"]), (&json!(6201), &json!(3200)));
        let now = outage();
        let headline = Headline::new(&outage(), Some(&DOWN));
        let line = line(&now, &now, &headline);
        let end = "now 0 per second; no leader for 3.1 s: 1 of 3 nodes up, 2 needed";
        assert!(line.ends_with(end), "{line}");
    }
}
