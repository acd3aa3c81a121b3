//! Draws replication lag: how far each node's log and commit index are behind the longest log.

use super::frame::{Frame, LEFT};
use super::lanes::label;
use crate::run::logs::{LogPoint, Logs};
use crate::text::{as_float, count, put, px};

const HEIGHT: f64 = 30.0;

/// The maximum number of labels in a lane.
const LABELS_MAX: usize = 50;

/// For each bin, how far a node's index lags behind the longest log.
fn lag_per_bin(logs: &Logs, points: &[LogPoint], index: fn(&LogPoint) -> u64) -> Vec<u64> {
    let bins = points.iter().enumerate();
    bins.map(|(bin, point)| logs.longest(bin).saturating_sub(index(point))).collect()
}

/// The maximum replication lag, in entries. `None` if no node has reported its log.
pub(crate) fn max_lag(logs: &Logs) -> Option<u64> {
    logs.nodes.values().flat_map(|points| lag_per_bin(logs, points, |point| point.last)).max()
}

/// Draws one lane per node. Its full height represents `lag_max` entries.
pub(crate) fn draw(frame: &mut Frame, logs: &Logs, lag_max: u64) {
    if max_lag(logs).is_none() {
        return;
    }
    frame.y += 8.0;
    let scale =
        format!("entries behind, up to {}; dark: not stored, light: not committed", count(lag_max));
    frame.title("Logs", &scale);
    let bin_ms = px(as_float(frame.span.bin_us) / 1e3);
    for (node, points) in &logs.nodes {
        frame.side_label(frame.y + 19.0, "name", &format!("n{node}"));
        frame.open(HEIGHT);
        put!(
            frame.body,
            "<rect class=\"well\" width=\"{}\" height=\"{HEIGHT}\"/>",
            px(frame.length_ms())
        );
        let missing = lag_per_bin(logs, points, |point| point.last);
        let uncommitted = lag_per_bin(logs, points, |point| point.commit);
        for (class, entries) in [("uncommitted", &uncommitted), ("missing-entries", &missing)] {
            let path = area_path(entries, lag_max.max(1));
            put!(
                frame.body,
                "<path class=\"{class}\" transform=\"scale({bin_ms} 1)\" d=\"{path}\"/>"
            );
        }
        frame.body.push_str("</svg>\n");
        label_catch_ups(frame, points, &missing, lag_max);
        let x = px(LEFT + frame.width + 4.0);
        let y = px(frame.y + 19.0);
        let end = count(points.last().map_or(0, |point| point.last));
        put!(
            frame.body,
            "<text class=\"tick\" x=\"{x}\" y=\"{y}\"><title>last log index</title>{end}</text>\n"
        );
        frame.y += HEIGHT + 3.0;
    }
}

/// A stepped area, whose horizontal unit is one bin.
fn area_path(entries: &[u64], lag_max: u64) -> String {
    let mut path = format!("M0 {HEIGHT}");
    let mut before = HEIGHT.to_string();
    for (bin, entries) in entries.iter().enumerate() {
        let y = format!(
            "{:.0}",
            HEIGHT - as_float(*entries.min(&lag_max)) / as_float(lag_max) * HEIGHT
        );
        if y != before {
            put!(path, "H{bin}V{y}");
            before = y;
        }
    }
    format!("{path}H{}V{HEIGHT}Z", entries.len())
}

/// Labels how the node caught up after each period of visible lag.
fn label_catch_ups(frame: &mut Frame, points: &[LogPoint], missing: &[u64], lag_max: u64) {
    let is_behind = |entries: &u64| lag_max / 4 < *entries;
    let mut bin = 0;
    let mut labels = 0;
    for period in missing.chunk_by(|one, next| is_behind(one) == is_behind(next)) {
        let from = bin;
        bin += period.len();
        let has_caught_up = bin < points.len();
        if is_behind(&period[0]) && period.len() > 1 && has_caught_up && labels < LABELS_MAX {
            labels += 1;
            let by_snapshot = points[from..=bin].iter().any(|point| point.has_snapshot);
            let name = if by_snapshot { "by snapshot" } else { "by entries" };
            let at_us = bin as u64 * frame.span.bin_us;
            let until_us = at_us + frame.span.length_us / 12;
            let x = f64::midpoint(frame.x(at_us), frame.x(until_us));
            let fits = until_us <= frame.span.length_us && frame.width >= 900.0;
            label(frame, [at_us, until_us], [x, frame.y + 19.0], "tick mid", name, fits);
        }
    }
}
