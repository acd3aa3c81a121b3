//! The full-screen TUI: throughput, latencies and outages.
//!
//! A panic hook leaves the alternate screen, so that the message stays visible and the terminal is
//! restored.

mod charts;

use std::io::{self, BufWriter};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use chaos_files::load_report::FaultEvent;
use raft_bench::Progress;
use raft_console::numbers::short_millis;
use ratatui::backend::CrosstermBackend;
use ratatui::crossterm::cursor::{Hide, Show};
use ratatui::crossterm::execute;
use ratatui::crossterm::terminal::{EnterAlternateScreen, LeaveAlternateScreen};
use ratatui::layout::{Constraint, Layout};
use ratatui::style::{Color, Style};
use ratatui::text::Line;
use ratatui::widgets::{Gauge, Paragraph, Wrap};
use ratatui::{Frame, Terminal};
use tokio::time::{MissedTickBehavior, interval};

use super::super::output::Stderr;
use super::keys::Keys;
use super::leader_poller::{Headline, LeaderPoller};
use super::live::{RunLimit, completed_fraction, rate};

/// Refresh interval.
const REFRESH_INTERVAL: Duration = Duration::from_millis(250);

/// The terminal, switched to its alternate screen. Dropping it returns to the main screen.
pub(super) struct Screen {
    terminal: Terminal<CrosstermBackend<BufWriter<Stderr>>>,
    view: View,
}

/// Returns the faults injected since the run started.
type WatchFaults = Box<dyn FnMut() -> Vec<FaultEvent> + Send>;

/// The data on the screen, except for the current progress.
pub(super) struct View {
    title: String,
    interval: Duration,
    watch_faults: WatchFaults,
    latencies: Vec<Latencies>,
    leaders: Vec<LeaderSeen>,
    faults: Vec<FaultEvent>,
}

/// The latencies in an interval. Its bounds are relative to the start of the run.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Latencies {
    from: Duration,
    to: Duration,
    /// Median, 99th percentile and maximum in nanoseconds.
    nanos: [u64; 3],
}

/// A new leader, and when it was first seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct LeaderSeen {
    at: Duration,
    node: u64,
    term: u64,
}

/// Whether the terminal shows the alternate screen.
static IS_OPEN: AtomicBool = AtomicBool::new(false);

impl Screen {
    pub(super) fn open(view: View, keys: Option<&Keys>) -> io::Result<Self> {
        let terminal = Terminal::new(CrosstermBackend::new(BufWriter::new(Stderr)))?;
        let previous_hook = std::panic::take_hook();
        let restore = keys.and_then(Keys::restore);
        std::panic::set_hook(Box::new(move |panic| {
            if IS_OPEN.load(Ordering::Relaxed) {
                close();
                if let Some(restore) = &restore {
                    restore.restore();
                }
            }
            previous_hook(panic);
        }));
        IS_OPEN.store(true, Ordering::Relaxed);
        let screen = Self { terminal, view };
        execute!(Stderr, EnterAlternateScreen, Hide)?;
        Ok(screen)
    }

    /// Shows the progress until this future is dropped.
    pub(super) async fn show(
        mut self,
        watch: impl Fn() -> Progress,
        limit: RunLimit,
        mut leader_poller: LeaderPoller,
    ) -> ! {
        let mut ticks = interval(REFRESH_INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut before = Progress::default();
        loop {
            ticks.tick().await;
            let now = watch();
            self.view.update(&now);
            // If the terminal stalls, skip this update: the run must not wait.
            if !Stderr::is_idle() {
                continue;
            }
            let headline = leader_poller.headline(&now);
            let state = FrameState { now: &now, before: &before, limit, headline: &headline };
            drop(self.terminal.draw(|frame| self.view.draw(frame, &state)));
            before = now;
        }
    }
}

/// Returns to the main screen.
fn close() {
    if IS_OPEN.swap(false, Ordering::Relaxed) {
        drop(execute!(Stderr, Show, LeaveAlternateScreen));
        // Flush before the keyboard settings are restored or a panic message is printed.
        Stderr::finish();
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        close();
    }
}

/// The current state of the run.
struct FrameState<'a> {
    now: &'a Progress,
    /// The progress at the last update.
    before: &'a Progress,
    limit: RunLimit,
    headline: &'a Headline,
}

impl View {
    /// Latencies are aggregated over intervals of length `interval`.
    pub(super) fn new(title: String, interval: Duration, watch_faults: WatchFaults) -> Self {
        Self {
            title,
            interval,
            watch_faults,
            latencies: Vec::new(),
            leaders: Vec::new(),
            faults: Vec::new(),
        }
    }

    fn update(&mut self, now: &Progress) {
        let intervals = now.elapsed.as_nanos() / self.interval.as_nanos().max(1);
        let to = self.interval * u32::try_from(intervals).unwrap_or(u32::MAX);
        let is_new = self.latencies.last().is_none_or(|last| last.to < to);
        if is_new && let Some(nanos) = now.recent {
            self.latencies.push(Latencies { from: to.saturating_sub(self.interval), to, nanos });
        }
        if let Some((node, term)) = now.leader
            && self.leaders.last().is_none_or(|last| last.term < term)
        {
            self.leaders.push(LeaderSeen { at: now.elapsed, node, term });
        }
        self.faults = (self.watch_faults)();
    }

    fn draw(&self, frame: &mut Frame<'_>, state: &FrameState<'_>) {
        let area = frame.area();
        let is_wide = area.width >= 80;
        let summary_lines = if is_wide { wide_stats(state) } else { self.narrow_stats(state) };
        // In a narrow window, the first line may need a second row.
        let headline_rows = if is_wide { 1 } else { 2 };
        let [headline_area, stats_area, gauge, charts_area] = Layout::vertical([
            Constraint::Length(headline_rows),
            Constraint::Length(u16::try_from(summary_lines.len()).unwrap_or(u16::MAX)),
            Constraint::Length(1),
            Constraint::Fill(1),
        ])
        .areas(area);
        let Headline { text, is_alarm, .. } = state.headline;
        let colour = if *is_alarm { Color::Red } else { Color::Green };
        let headline = Paragraph::new(text.as_str()).style(Style::new().fg(colour));
        frame.render_widget(headline.wrap(Wrap { trim: true }), headline_area);
        let title = self.title(state.now);
        if is_wide && text.len() + title.len() + 3 <= usize::from(area.width) {
            frame.render_widget(Line::from(title).right_aligned(), headline_area);
        }
        frame.render_widget(Paragraph::new(summary_lines), stats_area);
        frame.render_widget(progress_bar(state), gauge);
        charts::Charts::new(self, state.now, charts_area.width).draw(frame, charts_area);
    }

    fn title(&self, now: &Progress) -> String {
        format!("{}  {:.0} s  q quits", self.title, now.elapsed.as_secs_f64())
    }

    /// The statistics, laid out for 40 columns.
    fn narrow_stats(&self, FrameState { now, before, .. }: &FrameState<'_>) -> Vec<Line<'static>> {
        vec![
            self.title(now).into(),
            format!("ok {}  {} op/s", now.ok, rate(now, before)).into(),
            format!("failed {}  unknown {}", now.failed, now.unknown).into(),
            format!("retried {}  in flight {}", now.retries, now.in_flight).into(),
            latencies(now).into(),
        ]
    }
}

/// The statistics, laid out for 80 columns.
fn wide_stats(FrameState { now, before, .. }: &FrameState<'_>) -> Vec<Line<'static>> {
    let Progress { ok, failed, unknown, retries, in_flight, .. } = now;
    let speed = rate(now, before);
    vec![
        format!("ok {ok}   failed {failed}   unknown {unknown}   retried {retries}").into(),
        format!("{speed} op/s   {}in flight {in_flight}", latencies(now)).into(),
    ]
}

fn latencies(now: &Progress) -> String {
    let Some(recent) = now.recent else { return String::new() };
    let [p50, p99, max] = recent.map(short_millis);
    format!("p50 {p50}  p99 {p99}  max {max} ms   ")
}

fn progress_bar(FrameState { now, limit, .. }: &FrameState<'_>) -> Gauge<'static> {
    let gauge = Gauge::default()
        .ratio(completed_fraction(now, *limit))
        .gauge_style(Style::new().fg(Color::Cyan));
    match (now.ending && !now.reading_back, now.in_flight) {
        (false, _) => gauge,
        (true, 0) => gauge.label("stopping"),
        (true, in_flight) => gauge.label(format!("stopping: {in_flight} in flight, q aborts")),
    }
}

#[cfg(test)]
mod tests {
    use raft_api::leaderless::VoterCount;
    use raft_sdk::internal::survey::Leadership;
    use ratatui::backend::TestBackend;
    use ratatui::buffer::Cell;

    use super::super::super::golden;
    use super::*;

    fn ms(ms: u64) -> Duration {
        Duration::from_millis(ms)
    }

    fn fault(at: Duration, node: u64) -> FaultEvent {
        FaultEvent { at, kind: "kill".to_owned(), node, role: "leader".to_owned() }
    }

    /// Draws the end of a run with the given per-second latencies.
    fn drawn(now: &Progress, seconds: &[(u64, [u64; 3])], size: [u16; 2]) -> String {
        let faults = vec![fault(ms(7_300), 2), fault(ms(29_100), 3)];
        let mut view = View::new("demo".into(), ms(1_000), Box::new(move || faults.clone()));
        for (second, nanos) in seconds {
            let leader = Some(if *second < 9 { (2, 1) } else { (3, 2) });
            let elapsed = ms(1_000 * second);
            let recent = Some(*nanos);
            view.update(&Progress { elapsed, recent, leader, ..Progress::default() });
        }
        view.update(now);
        let limit = RunLimit { requests: None, duration: Some(Duration::from_mins(1)) };
        let before = Progress { elapsed: now.elapsed.saturating_sub(ms(250)), ..now.clone() };
        let nobody = Leadership::Nobody(VoterCount { up: 1, all: 3 });
        let headline = Headline::new(now, Some(&nobody));
        on_terminal(&view, &FrameState { now, before: &before, limit, headline: &headline }, size)
    }

    fn on_terminal(view: &View, state: &FrameState<'_>, [width, height]: [u16; 2]) -> String {
        let mut terminal = Terminal::new(TestBackend::new(width, height)).unwrap();
        terminal.draw(|frame| view.draw(frame, state)).unwrap();
        let mut screen = String::new();
        for row in terminal.backend().buffer().content().chunks(usize::from(width)) {
            let row: String = row.iter().map(Cell::symbol).collect();
            screen.extend([row.trim_end(), "\n"]);
        }
        screen
    }

    /// n2 is killed after 7 seconds. After 29 seconds, n3 is killed too.
    fn two_kills() -> (Progress, Vec<(u64, [u64; 3])>) {
        let mut slots: Vec<u32> = (0..292).map(|slot| 500 + slot % 7 * 20).collect();
        slots[73..77].fill(0);
        let now = Progress {
            elapsed: ms(31_000),
            ok: 161_240,
            retries: 61,
            in_flight: 10,
            leader: Some((3, 2)),
            silence: ms(1_800),
            slots,
            ..Progress::default()
        };
        let usual = |second| [1_700_000 + second % 3 * 100_000, 3_200_000, 9_000_000];
        let latencies = |second| match second {
            8 => [1_800_000, 5_000_000, 371_000_000],
            _ => usual(second),
        };
        (now, (1..=29).map(|second| (second, latencies(second))).collect())
    }

    #[test]
    fn all_charts_have_the_same_time_axis() {
        let (now, seconds) = two_kills();
        golden::check("bench-tui", &drawn(&now, &seconds, [80, 24]));
        golden::check("bench-tui-wide", &drawn(&now, &seconds, [120, 40]));
        golden::check("bench-tui-small", &drawn(&now, &seconds, [40, 10]));
    }

    /// A label that does not fit is omitted, never truncated.
    #[test]
    fn adjacent_marks_do_not_truncate_labels() {
        let faults = [3_000, 3_500, 8_000, 34_000, 35_600].map(|at| fault(ms(at), 1));
        let mut view = View::new("demo".into(), ms(1_000), Box::new(move || faults.to_vec()));
        for (at, node, term) in [(1_000, 2, 13), (4_000, 3, 14), (9_000, 1, 15)] {
            let leader = Some((node, term));
            view.update(&Progress { elapsed: ms(at), leader, ..Progress::default() });
        }
        let now = Progress { elapsed: ms(36_000), ..Progress::default() };
        let limit = RunLimit { requests: None, duration: None };
        let headline = Headline::new(&now, None);
        let state = FrameState { now: &now, before: &now, limit, headline: &headline };
        let screen = on_terminal(&view, &state, [80, 24]);
        let last = "KILL n1^  ^";
        let faults = format!(" faults       ^^KILL n1 ^KILL n1{last:>48}");
        let leaders = " leader   ^     ^n3 t14   ^n1 t15";
        for row in [&*faults, leaders] {
            assert!(screen.lines().any(|line| line == row), "{row}\n{screen}");
        }
    }

    /// Even a small window shows the statistics.
    #[test]
    fn small_window_shows_the_stats() {
        let now = Progress {
            elapsed: Duration::from_mins(10),
            ok: 12_345_678,
            failed: 1234,
            unknown: 1235,
            retries: 1_236_000,
            in_flight: 4096,
            leader: Some((12, 3456)),
            recent: Some([1_700_000, 3_200_000, 29_948_400_000]),
            silence: Duration::from_secs(100),
            slots: vec![9000; 6000],
            ..Progress::default()
        };
        let summary_lines = [
            "demo  600 s  q quits",
            "ok 12345678 ",
            "0 op/s",
            "failed 1234 ",
            "unknown 1235",
            "retried 1236000",
            "in flight 4096",
            "p50 1.70  p99 3.20  max 29948 ms",
            "no leader for 100.0 s: 1 of 3 nodes up",
        ];
        for size in [[40, 10], [80, 10], [40, 24], [79, 23], [80, 24]] {
            let screen = drawn(&now, &[], size);
            for part in summary_lines {
                assert!(screen.contains(part), "{size:?}: {part} in\n{screen}");
            }
        }
        let ending = Progress { ending: true, ..now };
        for size in [[40, 10], [80, 24]] {
            let screen = drawn(&ending, &[], size);
            assert!(screen.contains("stopping: 4096 in flight, q aborts"), "{screen}");
        }
    }

    /// The view fits in a window of any size, even if there is no data.
    #[test]
    fn screen_fits_any_window() {
        let (now, seconds) = two_kills();
        for width in [1, 9, 12, 20, 80, 300] {
            for height in 1..30 {
                drawn(&Progress::default(), &[], [width, height]);
                drawn(&now, &seconds, [width, height]);
            }
        }
    }
}
