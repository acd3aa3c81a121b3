//! The TUI charts. They share one time axis, with half a second per column.

use std::time::Duration;

use chaos_files::load_report::FaultEvent;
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
const COLUMN_DURATION: Duration = Duration::from_millis(500);

/// Columns between two labels of the time axis.
const TICK_COLUMNS: usize = 20;

/// Width of the labels on the left.
const LABEL_WIDTH: u16 = 8;

/// Minimum height for showing the latency, fault and leader charts.
const ALL_CHARTS_HEIGHT_MIN: u16 = 12;

/// Minimum height for showing the throughput chart.
const THROUGHPUT_HEIGHT_MIN: u16 = 4;

/// The size of a Braille character's dot grid. The latency chart uses the dots as pixels.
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
    start: usize,
    view: &'a View,
}

impl<'a> Charts<'a> {
    pub(super) fn new(view: &'a View, now: &Progress, width: u16) -> Self {
        let (start, cells) = cells(now, usize::from(width.saturating_sub(LABEL_WIDTH)));
        Self { cells, start, view }
    }

    pub(super) fn draw(&self, frame: &mut Frame<'_>, area: Rect) {
        if area.height < THROUGHPUT_HEIGHT_MIN || area.width <= LABEL_WIDTH {
            return;
        }
        let has_all_charts = area.height >= ALL_CHARTS_HEIGHT_MIN;
        let optional_row = u16::from(has_all_charts);
        // Five sections take one row each. The latency chart takes two thirds of the rest.
        let latency_rows = if has_all_charts { area.height.saturating_sub(5) * 2 / 3 } else { 0 };
        let [throughput, outages, latency_title, latency, faults, leaders, time] =
            Layout::vertical([
                Constraint::Fill(1),
                Constraint::Length(1),
                Constraint::Length(optional_row),
                Constraint::Length(latency_rows),
                Constraint::Length(optional_row),
                Constraint::Length(optional_row),
                Constraint::Length(1),
            ])
            .areas(area);
        self.throughput(frame, throughput);
        self.outages(frame, outages);
        if has_all_charts {
            self.latencies(frame, latency_title, latency);
            let to_mark = |fault: &FaultEvent| (fault.at, fault.label());
            self.marks(frame, faults, "faults", self.view.faults.iter().map(to_mark));
            let to_mark =
                |seen: &super::LeaderSeen| (seen.at, format!("n{} t{}", seen.node, seen.term));
            self.marks(frame, leaders, "leader", self.view.leaders.iter().map(to_mark));
        }
        self.time(frame, time);
    }

    fn throughput(&self, frame: &mut Frame<'_>, area: Rect) {
        let sums: Vec<u64> = self
            .cells
            .iter()
            .map(|cell| cell.iter().map(|count| u64::from(*count)).sum())
            .collect();
        let peak = sums.iter().max().copied().unwrap_or(0);
        let per_second =
            peak * 1000 / u64::try_from(COLUMN_DURATION.as_millis()).unwrap_or(u64::MAX);
        frame.render_widget(Sparkline::default().data(sums).style(Color::Green), plot(area));
        label(frame, area, 0, &per_second.to_string());
        label(frame, area, area.height / 2, "op/s");
        label(frame, area, area.height - 1, if area.height < 3 { "op/s" } else { "0" });
    }

    /// Draws whether the cluster was fully available, partly available or down in each column.
    fn outages(&self, frame: &mut Frame<'_>, area: Rect) {
        let mark = |cell: &Vec<u32>| match cell.iter().filter(|count| **count == 0).count() {
            0 => Span::styled("#", Color::Green),
            idle_slots if idle_slots < cell.len() => Span::styled(".", Color::Yellow),
            _ => Span::styled("X", Color::Red),
        };
        label(frame, area, 0, "up");
        frame.render_widget(self.cells.iter().map(mark).collect::<Line<'_>>(), plot(area));
    }

    fn latencies(&self, frame: &mut Frame<'_>, title: Rect, area: Rect) {
        let names = ["p50", "p99", "max"].into_iter().zip(COLOURS);
        let names = names.flat_map(|(name, colour)| [Span::raw("  "), Span::styled(name, colour)]);
        let legend = std::iter::once(Span::raw("latency in ms, bottom up:")).chain(names);
        let legend: Line<'_> = legend.collect();
        let marks = Line::from("up: # yes  . partly  X no");
        if legend.width() + marks.width() < usize::from(title.width) {
            frame.render_widget(marks.right_aligned(), title);
        }
        frame.render_widget(legend, title);

        let plot = plot(area);
        let start = COLUMN_DURATION * u32::try_from(self.start).unwrap_or(u32::MAX);
        let visible: Vec<&Latencies> =
            self.view.latencies.iter().filter(|latencies| start < latencies.to).collect();
        let Some(scale) = Scale::new(&visible) else { return };
        for power in scale.low..=scale.high {
            let from_top = 1.0 - scale.position(10_f64.powi(power));
            label(frame, area, dot(from_top, area.height), &decade(power));
        }

        let width = plot.width * DOTS_ACROSS;
        let height = plot.height * DOTS_DOWN;
        let points = |series_index: usize| -> Vec<(f64, f64)> {
            let dots = visible.iter().flat_map(|latencies| {
                let up = dot(scale.position(as_float(latencies.nanos[series_index]) / 1e6), height);
                self.dots(latencies).map(move |across| (as_float(across), f64::from(up)))
            });
            dots.collect()
        };
        let series =
            [MAX, P99, MEDIAN].map(|series_index| (points(series_index), COLOURS[series_index]));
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

    /// The range of Braille dots that an interval covers on the time axis. Each column is two dots
    /// wide.
    fn dots(&self, latencies: &Latencies) -> std::ops::Range<u64> {
        let dot = |at: Duration| {
            let dots = at.as_millis() * u128::from(DOTS_ACROSS) / COLUMN_DURATION.as_millis();
            let before = self.start as u64 * u64::from(DOTS_ACROSS);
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
        marks: impl Iterator<Item = (Duration, String)>,
    ) {
        label(frame, area, 0, name);
        let width = usize::from(plot(area).width);
        let position = |(at, text): (Duration, String)| {
            let column =
                usize::try_from(at.as_millis() / COLUMN_DURATION.as_millis()).unwrap_or(usize::MAX);
            let column = column.checked_sub(self.start).filter(|column| *column < width)?;
            Some((column, text))
        };
        let marks: Vec<(usize, String)> = marks.filter_map(position).collect();
        let mut row: Vec<char> = vec![' '; width];
        for (column, _) in &marks {
            row[*column] = '^';
        }
        for (column, text) in marks.iter().rev() {
            // At the right edge, the label goes to the left of its mark.
            let length = text.chars().count();
            let (free_space, start) = if column + length < width {
                (column + 1..(column + length + 2).min(width), column + 1)
            } else if length <= *column {
                (column.saturating_sub(length + 1)..*column, column - length)
            } else {
                continue;
            };
            if row[free_space].iter().all(|cell| *cell == ' ') {
                for (cell, symbol) in row[start..].iter_mut().zip(text.chars()) {
                    *cell = symbol;
                }
            }
        }
        frame.render_widget(row.into_iter().collect::<String>(), plot(area));
    }

    fn time(&self, frame: &mut Frame<'_>, area: Rect) {
        let plot = plot(area);
        let columns = self.start..self.start + usize::from(plot.width);
        for column in columns.filter(|column| column.is_multiple_of(TICK_COLUMNS)) {
            let at = COLUMN_DURATION * u32::try_from(column).unwrap_or(u32::MAX);
            let left = u16::try_from(column - self.start).unwrap_or(u16::MAX);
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
    fn new(visible: &[&Latencies]) -> Option<Self> {
        let power = |nanos: u64| (as_float(nanos.max(1)) / 1e6).log10();
        let low = visible.iter().map(|sample| power(sample.nanos[MEDIAN])).reduce(f64::min)?.floor()
            as i32;
        let high =
            visible.iter().map(|sample| power(sample.nanos[MAX])).reduce(f64::max)?.ceil() as i32;
        Some(Self { low, high: high.max(low + 1) })
    }

    /// The position of a latency, from 0 to 1.
    fn position(&self, millis: f64) -> f64 {
        (millis.log10() - f64::from(self.low)) / f64::from(self.high - self.low)
    }
}

/// Scales a position between 0 and 1 to the index of one of `dots` dots or rows.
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
    let labels = LABEL_WIDTH.min(area.width);
    Rect { x: area.x + labels, width: area.width - labels, ..area }
}

/// Draws a label to the left of a chart.
fn label(frame: &mut Frame<'_>, area: Rect, row: u16, text: &str) {
    if row < area.height {
        let width = usize::from(LABEL_WIDTH) - 1;
        let at = Rect { y: area.y + row, height: 1, width: LABEL_WIDTH.min(area.width), ..area };
        frame.render_widget(format!("{text:>width$}"), at);
    }
}
