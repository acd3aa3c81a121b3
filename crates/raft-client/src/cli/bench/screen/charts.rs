//! The TUI charts. They share one time axis, with half a second per column.

use std::time::Duration;

use raft_bench::Progress;
use raft_console::numbers::as_float;
use ratatui::Frame;
use ratatui::layout::{Constraint, Layout, Rect};
use ratatui::style::{Color, Style};
use ratatui::symbols::Marker;
use ratatui::text::{Line, Span};
use ratatui::widgets::canvas::{Canvas, Points};
use ratatui::widgets::{Paragraph, Sparkline};

use super::super::live::cells;
use super::{Latencies, View};

/// The time span of a column.
const COLUMN: Duration = Duration::from_millis(500);

/// Columns between two labels of the time axis.
const TICK: usize = 20;

/// Width of the labels on the left.
const LABELS: u16 = 8;

/// Minimum height for showing the latency, fault and leader charts.
const ALL_CHARTS_HEIGHT_MIN: u16 = 12;

/// Minimum height for showing the throughput chart.
const THROUGHPUT_HEIGHT_MIN: u16 = 4;

/// Dots of a Braille character.
const DOTS_ACROSS: u16 = 2;
const DOTS_DOWN: u16 = 4;

/// Indexes into `Latencies::nanos` and [`COLOURS`].
const MEDIAN: usize = 0;
const P99: usize = 1;
const MAX: usize = 2;

/// The colours of the median, the 99th percentile and the maximum.
const COLOURS: [Color; 3] = [Color::Green, Color::Yellow, Color::Red];

/// The part of the run that fits in the window.
pub(super) struct Charts<'a> {
    /// The successful operations in each tenth of a second, for each column.
    cells: Vec<Vec<u32>>,
    /// The number of columns that have scrolled out of the window.
    begin: usize,
    view: &'a View,
}

impl<'a> Charts<'a> {
    pub(super) fn of(view: &'a View, now: &Progress, width: u16) -> Self {
        let (begin, cells) = cells(now, usize::from(width.saturating_sub(LABELS)));
        Self { cells, begin, view }
    }

    pub(super) fn draw(&self, frame: &mut Frame<'_>, area: Rect) {
        if area.height < THROUGHPUT_HEIGHT_MIN || area.width <= LABELS {
            return;
        }
        let has_all_charts = area.height >= ALL_CHARTS_HEIGHT_MIN;
        let optional_row = u16::from(has_all_charts);
        // Five sections take one row each. The latency chart takes two thirds of the rest.
        let latency_rows = if has_all_charts { area.height.saturating_sub(5) * 2 / 3 } else { 0 };
        let [speed, outages, latency_title, latency, faults, leaders, time] = Layout::vertical([
            Constraint::Fill(1),
            Constraint::Length(1),
            Constraint::Length(optional_row),
            Constraint::Length(latency_rows),
            Constraint::Length(optional_row),
            Constraint::Length(optional_row),
            Constraint::Length(1),
        ])
        .areas(area);
        self.throughput(frame, speed);
        self.outages(frame, outages);
        if has_all_charts {
            self.latencies(frame, latency_title, latency);
            let named = |fault: &raft_bench::FaultEvent| (fault.at, fault.label());
            self.marks(frame, faults, "faults", self.view.faults.iter().map(named));
            let named =
                |seen: &super::LeaderSeen| (seen.at, format!("n{} t{}", seen.node, seen.term));
            self.marks(frame, leaders, "leader", self.view.leaders.iter().map(named));
        }
        self.time(frame, time);
    }

    fn throughput(&self, frame: &mut Frame<'_>, area: Rect) {
        let sums: Vec<u64> = self
            .cells
            .iter()
            .map(|cell| cell.iter().map(|count| u64::from(*count)).sum())
            .collect();
        let most = sums.iter().max().copied().unwrap_or(0);
        let per_second = most * 1000 / u64::try_from(COLUMN.as_millis()).unwrap_or(u64::MAX);
        frame.render_widget(Sparkline::default().data(sums).style(Color::Green), plot(area));
        label(frame, area, 0, &per_second.to_string());
        label(frame, area, area.height / 2, "op/s");
        label(frame, area, area.height - 1, if area.height < 3 { "op/s" } else { "0" });
    }

    /// Draws whether the cluster was fully available, partly available or down in each column.
    fn outages(&self, frame: &mut Frame<'_>, area: Rect) {
        let mark = |cell: &Vec<u32>| match cell.iter().filter(|count| **count == 0).count() {
            0 => Span::styled("#", Color::Green),
            silent if silent < cell.len() => Span::styled(".", Color::Yellow),
            _ => Span::styled("X", Color::Red),
        };
        label(frame, area, 0, "up");
        frame.render_widget(self.cells.iter().map(mark).collect::<Line<'_>>(), plot(area));
    }

    fn latencies(&self, frame: &mut Frame<'_>, title: Rect, area: Rect) {
        let names = ["p50", "p99", "max"].into_iter().zip(COLOURS);
        let names = names.flat_map(|(name, colour)| [Span::raw("  "), Span::styled(name, colour)]);
        let key = std::iter::once(Span::raw("latency in ms, bottom up:")).chain(names);
        let key: Line<'_> = key.collect();
        let marks = Line::from("up: # yes  . partly  X no");
        if key.width() + marks.width() < usize::from(title.width) {
            frame.render_widget(marks.right_aligned(), title);
        }
        frame.render_widget(key, title);

        let plot = plot(area);
        let begin = COLUMN * u32::try_from(self.begin).unwrap_or(u32::MAX);
        let shown: Vec<&Latencies> =
            self.view.latencies.iter().filter(|latencies| begin < latencies.to).collect();
        let Some(scale) = Scale::of(&shown) else { return };
        for power in scale.low..=scale.high {
            let from_top = 1.0 - scale.position(10_f64.powi(power));
            label(frame, area, dot(from_top, area.height), &decade(power));
        }

        let width = plot.width * DOTS_ACROSS;
        let height = plot.height * DOTS_DOWN;
        let points = |which: usize| -> Vec<(f64, f64)> {
            let dots = shown.iter().flat_map(|latencies| {
                let up = dot(scale.position(as_float(latencies.nanos[which]) / 1e6), height);
                self.dots(latencies).map(move |across| (as_float(across), f64::from(up)))
            });
            dots.collect()
        };
        let series = [MAX, P99, MEDIAN].map(|which| (points(which), COLOURS[which]));
        let canvas = Canvas::default()
            .marker(Marker::Braille)
            .x_bounds([0.0, f64::from(width) - 1.0])
            .y_bounds([0.0, f64::from(height) - 1.0])
            .paint(|context| {
                for (coords, color) in &series {
                    context.draw(&Points { coords, color: *color });
                }
            });
        frame.render_widget(canvas, plot);
    }

    /// The dots of an interval on the time axis, two for each column.
    fn dots(&self, latencies: &Latencies) -> std::ops::Range<u64> {
        let dot = |at: Duration| {
            let dots = at.as_millis() * u128::from(DOTS_ACROSS) / COLUMN.as_millis();
            let before = self.begin as u64 * u64::from(DOTS_ACROSS);
            u64::try_from(dots).unwrap_or(u64::MAX).saturating_sub(before)
        };
        dot(latencies.from)..dot(latencies.to)
    }

    /// Draws labelled marks on the time axis. Omits labels that would overlap other marks or
    /// labels, giving priority to the latest.
    fn marks(
        &self,
        frame: &mut Frame<'_>,
        area: Rect,
        name: &str,
        moments: impl Iterator<Item = (Duration, String)>,
    ) {
        label(frame, area, 0, name);
        let width = usize::from(plot(area).width);
        let position = |(at, text): (Duration, String)| {
            let column = usize::try_from(at.as_millis() / COLUMN.as_millis()).unwrap_or(usize::MAX);
            let column = column.checked_sub(self.begin).filter(|column| *column < width)?;
            Some((column, text))
        };
        let moments: Vec<(usize, String)> = moments.filter_map(position).collect();
        let mut row: Vec<char> = vec![' '; width];
        for (column, _) in &moments {
            row[*column] = '^';
        }
        for (column, text) in moments.iter().rev() {
            // At the right edge, the label goes to the left of its mark.
            let length = text.chars().count();
            let (free_space, begin) = if column + length < width {
                (column + 1..(column + length + 2).min(width), column + 1)
            } else if length <= *column {
                (column.saturating_sub(length + 1)..*column, column - length)
            } else {
                continue;
            };
            if row[free_space].iter().all(|cell| *cell == ' ') {
                for (cell, symbol) in row[begin..].iter_mut().zip(text.chars()) {
                    *cell = symbol;
                }
            }
        }
        frame.render_widget(row.into_iter().collect::<String>(), plot(area));
    }

    fn time(&self, frame: &mut Frame<'_>, area: Rect) {
        let plot = plot(area);
        let columns = self.begin..self.begin + usize::from(plot.width);
        for column in columns.filter(|column| column.is_multiple_of(TICK)) {
            let at = COLUMN * u32::try_from(column).unwrap_or(u32::MAX);
            let left = u16::try_from(column - self.begin).unwrap_or(u16::MAX);
            let free_space = Rect { x: plot.x + left, width: plot.width - left, ..plot };
            let label = Paragraph::new(format!("|{} s", at.as_secs()));
            frame.render_widget(label.style(Style::new().fg(Color::DarkGray)), free_space);
        }
    }
}

/// A logarithmic scale of milliseconds, between two powers of ten.
struct Scale {
    low: i32,
    high: i32,
}

impl Scale {
    /// Returns `None` if there are no latencies.
    #[expect(clippy::cast_possible_truncation, reason = "an hour has 10^7 milliseconds")]
    fn of(shown: &[&Latencies]) -> Option<Self> {
        let power = |nanos: u64| (as_float(nanos.max(1)) / 1e6).log10();
        let low =
            shown.iter().map(|sample| power(sample.nanos[MEDIAN])).reduce(f64::min)?.floor() as i32;
        let high =
            shown.iter().map(|sample| power(sample.nanos[MAX])).reduce(f64::max)?.ceil() as i32;
        Some(Self { low, high: high.max(low + 1) })
    }

    /// The position of a latency, from 0 to 1.
    fn position(&self, millis: f64) -> f64 {
        (millis.log10() - f64::from(self.low)) / f64::from(self.high - self.low)
    }
}

/// The dot or row at this position, which is from 0 to 1.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the value is between 0 and the number of dots"
)]
fn dot(position: f64, dots: u16) -> u16 {
    (position.clamp(0.0, 1.0) * f64::from(dots.saturating_sub(1))).round() as u16
}

fn decade(power: i32) -> String {
    let digits = usize::try_from(-power).unwrap_or(0);
    format!("{:.digits$}", 10_f64.powi(power))
}

/// The area of a chart without its labels.
fn plot(area: Rect) -> Rect {
    let labels = LABELS.min(area.width);
    Rect { x: area.x + labels, width: area.width - labels, ..area }
}

/// Draws a label to the left of a chart.
fn label(frame: &mut Frame<'_>, area: Rect, row: u16, text: &str) {
    if row < area.height {
        let width = usize::from(LABELS) - 1;
        let at = Rect { y: area.y + row, height: 1, width: LABELS.min(area.width), ..area };
        frame.render_widget(format!("{text:>width$}"), at);
    }
}
