//! Draws node states, leader terms and faults as swimlanes, one per node and per fault type.

use std::collections::BTreeMap;

use chaos_files::fault::{FaultKind, FaultResult};
use chaos_files::results::Results;

use super::frame::{Frame, LEFT};
use super::palette;
use crate::costs::{fault_caption, fault_name};
use crate::run::states::{NodeMode, StateInterval, States};
use crate::text::{self, Escaped, as_float, put, px};

const NODE_HEIGHT: f64 = 22.0;
const FAULT_HEIGHT: f64 = 16.0;
const TERMS_HEIGHT: f64 = 20.0;

/// Maximum number of intervals across all lanes. Finer detail would be invisible.
const INTERVALS_MAX: usize = 1_250;

/// In a lane with up to this many intervals, all are labelled, even if a label only appears after
/// zooming. Otherwise only the long intervals are.
const LABELLED_MAX: usize = 150;

/// With up to this many faults, each is marked by a line across all rows.
const FAULT_LINES_MAX: usize = 80;

/// Maximum number of marked leader changes.
const LEADER_TERMS_MAX: usize = 600;

/// Maximum number of faults in a lane.
const FAULTS_MAX: usize = 1_000;

/// With more faults than this, a tooltip has only the name, to keep the page small.
const CAPTIONS_MAX: usize = 300;

/// Maximum number of fault lanes.
pub(super) const KINDS_MAX: usize = FaultKind::ALL.len();

/// Maximum number of marks in a lane.
const MARKS_MAX: usize = 2_000;

/// Draws the observed leaders with their terms.
pub(crate) fn terms(frame: &mut Frame, states: &States) {
    frame.side_label(frame.y + 14.0, "tick", "leader");
    let shown = &states.leader_terms[..states.leader_terms.len().min(LEADER_TERMS_MAX)];
    frame.open(TERMS_HEIGHT);
    for leader_term in shown {
        let x = px(as_float(leader_term.at_us) / 1e3);
        let title = text::timestamp(leader_term.at_us);
        put!(
            frame.body,
            "<path class=\"term-start\" d=\"M{x} 0V{}\"><title>n{} leads{}, seen at {title}</title></path>",
            px(TERMS_HEIGHT),
            leader_term.node,
            term_text(" term ", leader_term.term)
        );
    }
    frame.body.push_str("</svg>\n");

    let mut next_free_x = 0.0;
    for (index, leader_term) in shown.iter().enumerate() {
        let name = format!("n{}{}", leader_term.node, term_text(" t", leader_term.term));
        let width = 7.0 * as_float(name.len() as u64) + 8.0;
        let x = frame.x(leader_term.at_us);
        let fits = next_free_x <= x && x + width <= LEFT + frame.width + 40.0;
        if fits {
            next_free_x = x + width;
        }
        let next = shown.get(index + 1).map_or(frame.span.length_us, |next| next.at_us);
        label(
            frame,
            [leader_term.at_us, next],
            [x + 4.0, frame.y + 14.0],
            "leader-terms",
            &name,
            fits,
        );
    }
    frame.y += TERMS_HEIGHT + 4.0;
}

/// Formats the term after `prefix`. Empty if the system does not report terms.
fn term_text(prefix: &str, term: u64) -> String {
    if term == 0 { String::new() } else { format!("{prefix}{term}") }
}

/// Draws a lane for each node.
pub(crate) fn nodes(frame: &mut Frame, states: &States, faults: &[FaultResult]) {
    for (node, intervals) in &states.nodes {
        let name = format!("n{node}");
        frame.side_label(frame.y + 15.0, "name", &name);
        frame.open(NODE_HEIGHT);
        put!(
            frame.body,
            "<rect class=\"well\" width=\"{}\" height=\"{}\"/>",
            px(frame.length_ms()),
            px(NODE_HEIGHT)
        );
        let drawn = downsample(intervals, frame.span.length_us, INTERVALS_MAX / states.nodes.len());
        for interval in &drawn {
            draw_interval(frame, *node, *interval);
        }
        let hits = faults.iter().filter(|fault| fault.nodes.contains(node));
        let underlines = fault_paths(frame, "hit", hits, |x, width| {
            format!("M{x} {}h{width}", px(NODE_HEIGHT - 1.5))
        });
        frame.body.push_str(&underlines);
        frame.body.push_str("</svg>\n");

        let labels_all = drawn.len() <= LABELLED_MAX;
        for interval in drawn {
            let name = match interval.mode {
                NodeMode::Leader => format!("L{}", term_text(" t", interval.term)),
                other => other.letter().to_owned(),
            };
            let from = frame.x(interval.from_us);
            let to = frame.x(interval.to_us);
            let fits = 7.0 * as_float(name.len() as u64) + 6.0 <= to - from;
            if !fits && !labels_all {
                continue;
            }
            let at = [f64::midpoint(from, to), frame.y + 15.0];
            let class = format!("in {}", interval.mode.name());
            label(frame, [interval.from_us, interval.to_us], at, &class, &name, fits);
        }
        frame.y += NODE_HEIGHT + 4.0;
    }
}

fn draw_interval(frame: &mut Frame, node: u64, interval: StateInterval) {
    let StateInterval { from_us, to_us, mode, term } = interval;
    let x = px(as_float(from_us) / 1e3);
    let width = px(as_float(to_us - from_us) / 1e3);
    let fill = palette::fill(mode, frame.prefix);
    let state = mode.name();
    let term = if mode == NodeMode::Leader { term_text(" in term ", term) } else { String::new() };
    put!(
        frame.body,
        "<rect x=\"{x}\" width=\"{width}\" height=\"{}\" {fill}><title>n{node} {state}{term}, {} to {}</title></rect>",
        px(NODE_HEIGHT),
        text::timestamp(from_us),
        text::timestamp(to_us)
    );
}

/// Writes the label of a time interval. It stays hidden until zooming makes it fit.
pub(super) fn label(
    frame: &mut Frame,
    time_us: [u64; 2],
    at: [f64; 2],
    class: &str,
    name: &str,
    fits: bool,
) {
    let [from, to] = time_us.map(|us| px(as_float(us) / 1e3));
    let [x, y] = at.map(px);
    let hidden = if fits { "" } else { " style=\"display:none\"" };
    put!(
        frame.body,
        "<text class=\"t {class}\" data-a=\"{from}\" data-b=\"{to}\" x=\"{x}\" y=\"{y}\"{hidden}>{name}</text>\n"
    );
}

/// Downsamples to at most `limit` intervals. First merges neighbours that look the same. If too
/// many remain, splits the time into `limit` equal buckets and draws each in its dominant state.
fn downsample(intervals: &[StateInterval], length_us: u64, limit: usize) -> Vec<StateInterval> {
    let merged = merge_adjacent(intervals.iter().copied());
    if merged.len() <= limit {
        return merged;
    }
    let buckets = limit.max(1) as u64;
    let mut shown = Vec::new();
    let mut first = 0;
    for bucket in 0..buckets {
        let from_us = length_us * bucket / buckets;
        let to_us = length_us * (bucket + 1) / buckets;
        while merged.get(first).is_some_and(|interval| interval.to_us <= from_us) {
            first += 1;
        }
        let inside = merged[first..].iter().take_while(|interval| interval.from_us < to_us);
        let share =
            |interval: &&StateInterval| interval.to_us.min(to_us) - interval.from_us.max(from_us);
        if let Some(longest) = inside.max_by_key(share) {
            let mode_and_term = *longest;
            shown.push(StateInterval { from_us, to_us, ..mode_and_term });
        }
    }
    merge_adjacent(shown.into_iter())
}

/// Merges adjacent intervals that look the same. The term matters only for leaders.
fn merge_adjacent(intervals: impl Iterator<Item = StateInterval>) -> Vec<StateInterval> {
    let mut merged: Vec<StateInterval> = Vec::new();
    for interval in intervals {
        match merged.last_mut() {
            Some(last)
                if last.to_us == interval.from_us
                    && last.mode == interval.mode
                    && (last.term == interval.term || interval.mode != NodeMode::Leader) =>
            {
                last.to_us = interval.to_us;
            }
            _ => merged.push(interval),
        }
    }
    merged
}

/// The start and the end of a fault. For a fault without an end, both are its start.
fn fault_interval(frame: &Frame, fault: &FaultResult) -> [u64; 2] {
    let from = frame.span.offset(fault.at_mono_us);
    let to = fault.until_mono_us.map_or(from, |until| frame.span.offset(until));
    [from, to.max(from)]
}

/// Draws one path per fault type, in its colour. `shape` takes a fault's start and duration.
fn fault_paths<'a>(
    frame: &Frame,
    class: &str,
    faults: impl IntoIterator<Item = &'a FaultResult>,
    shape: impl Fn(&str, &str) -> String,
) -> String {
    let mut paths: BTreeMap<_, String> = BTreeMap::new();
    for fault in faults.into_iter().take(FAULTS_MAX) {
        let [from, to] = fault_interval(frame, fault);
        let [x, width] = [from, to - from].map(|us| px(as_float(us) / 1e3));
        paths.entry(fault.kind).or_default().push_str(&shape(&x, &width));
    }
    let mut out = String::new();
    for (kind, path) in paths {
        put!(out, "<path class=\"{class}\" {} d=\"{path}\"/>", palette::fault(kind));
    }
    out
}

/// Draws a lane for each fault type.
pub(crate) fn faults(frame: &mut Frame, results: &Results) {
    for kind in results.kinds().into_iter().take(KINDS_MAX) {
        frame.side_label(frame.y + 12.0, "tick", &short_label(kind.name()));
        frame.open(FAULT_HEIGHT);
        put!(
            frame.body,
            "<rect class=\"well\" width=\"{}\" height=\"{}\"/>",
            px(frame.length_ms()),
            px(FAULT_HEIGHT)
        );
        put!(frame.body, "<g {}>", palette::fault(kind));
        let matching = results.faults.iter().filter(|fault| fault.kind == kind);
        for fault in matching.take(FAULTS_MAX) {
            let [from, to] = fault_interval(frame, fault);
            let x = px(as_float(from) / 1e3);
            let width = px(as_float(to - from) / 1e3);
            let height = px(FAULT_HEIGHT - 4.0);
            let extra_class = if fault.took_effect() { "" } else { " doubtful" };
            let title = if results.faults.len() <= CAPTIONS_MAX {
                fault_caption(results, fault)
            } else {
                fault_name(results, fault)
            };
            put!(
                frame.body,
                "<path class=\"fault{extra_class}\" d=\"M{x} 2h{width}v{height}h-{width}z\"><title>{}</title></path>",
                Escaped(title)
            );
        }
        frame.body.push_str("</g>");
        frame.close(FAULT_HEIGHT);
        frame.y += 3.0;
    }
}

/// Draws a lane with a red mark at each of these times. `name` is its label and its element ID.
pub(crate) fn marks(frame: &mut Frame, name: &str, times_mono_us: &[u64]) {
    frame.side_label(frame.y + 12.0, "tick", name);
    frame.open(FAULT_HEIGHT);
    let length_ms = px(frame.length_ms());
    let height = px(FAULT_HEIGHT);
    put!(frame.body, "<rect class=\"well\" width=\"{length_ms}\" height=\"{height}\"/>");
    let mut marks = String::new();
    for mono_us in times_mono_us.iter().take(MARKS_MAX) {
        put!(marks, "M{} 0V{height}", px(as_float(frame.span.offset(*mono_us)) / 1e3));
    }
    put!(
        frame.body,
        "<path id=\"{}{name}\" style=\"stroke:var(--failed);stroke-width:2\" d=\"{marks}\"/>",
        frame.prefix
    );
    frame.close(FAULT_HEIGHT);
}

fn short_label(kind: &str) -> String {
    kind.replace('_', " ").chars().take(12).collect()
}

/// Draws the duration of each fault as a band behind all rows.
pub(crate) fn bands(frame: &Frame, faults: &[FaultResult], height: f64) -> String {
    let mut out = String::new();
    let mut background = Frame::new(frame.span, frame.width, frame.prefix);
    background.open(height);
    out.push_str(&background.body);
    let height = px(height);
    out += &fault_paths(frame, "band", faults, |x, width| {
        format!("M{x} 0h{width}v{height}h-{width}z")
    });
    // More lines would hide the rows that they are meant to explain.
    if faults.len() <= FAULT_LINES_MAX {
        out += &fault_paths(frame, "rule", faults, |x, _| format!("M{x} 0V{height}"));
    }
    out.push_str("</svg>\n");
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn interval(from_us: u64, to_us: u64, mode: NodeMode, term: u64) -> StateInterval {
        StateInterval { from_us, to_us, mode, term }
    }

    #[test]
    fn follower_intervals_join_across_terms() {
        let intervals = [
            interval(0, 10, NodeMode::Follower, 1),
            interval(10, 20, NodeMode::Follower, 2),
            interval(20, 30, NodeMode::Leader, 3),
            interval(30, 40, NodeMode::Leader, 4),
            interval(50, 60, NodeMode::Leader, 4),
        ];
        let shown = downsample(&intervals, 60, 10);
        let ends: Vec<_> =
            shown.iter().map(|interval| (interval.from_us, interval.to_us)).collect();
        assert_eq!(ends, [(0, 20), (20, 30), (30, 40), (50, 60)], "gaps are not filled");
    }

    /// A node that leads for half of the time must fill half of the lane.
    #[test]
    fn short_intervals_are_shown_by_share() {
        let mode = |step: u64| if step % 100 < 50 { NodeMode::Leader } else { NodeMode::Down };
        let fine = (0..10_000).map(|step| {
            let odd = if step % 10 == 0 { NodeMode::Paused } else { mode(step) };
            interval(step * 10, step * 10 + 10, odd, step)
        });
        let shown = downsample(&fine.collect::<Vec<_>>(), 100_000, 1_000);
        assert!(shown.len() <= 1_000);
        let led = shown.iter().filter(|interval| interval.mode == NodeMode::Leader);
        let led: u64 = led.map(|interval| interval.to_us - interval.from_us).sum();
        assert!((40_000..=55_000).contains(&led), "{led} of 100000");
        let whole: u64 = shown.iter().map(|interval| interval.to_us - interval.from_us).sum();
        assert_eq!(whole, 100_000);
    }
}
