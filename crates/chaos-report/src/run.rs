//! Reads the files of a run with bounded memory.

pub(crate) mod clients;
pub(crate) mod events;
pub(crate) mod files;
pub(crate) mod history;
pub(crate) mod latency;
pub(crate) mod logs;
mod messages;
pub(crate) mod percentiles;
pub(crate) mod span;
pub(crate) mod states;

use std::path::Path;

use chaos_files::fault::FaultResult;
use chaos_files::lines::LineCounts;
use chaos_files::results::{self, Results};
use events::Events;
use files::RawFile;
use history::{History, Window};
use messages::Messages;
use percentiles::Percentiles;
use span::Span;
use states::States;

use crate::{ReportError, text};

/// Maximum number of close-ups. The page shows the faults with the longest outages.
const CLOSE_UPS_MAX: usize = 24;

/// A part of the page, or the reason why it is missing.
pub(crate) type Part<T> = Result<T, String>;

/// Everything that the page shows.
pub(crate) struct Run {
    pub(crate) results: Results,
    pub(crate) span: Span,
    pub(crate) history: Part<History>,
    pub(crate) states: Part<States>,
    pub(crate) percentiles: Part<Vec<Percentiles>>,
    pub(crate) events: Part<Events>,
    pub(crate) messages: Messages,
    pub(crate) files: Vec<RawFile>,
    /// Indexes into `results.faults`: the faults of the close-ups in `history.windows`.
    pub(crate) close: Vec<usize>,
}

impl Run {
    pub(crate) fn read(dir: &Path) -> Result<Self, ReportError> {
        Self::read_at_least(dir, 0)
    }

    /// The same with a longer time axis, if the run is shorter than this.
    pub(crate) fn read_at_least(dir: &Path, length_us: u64) -> Result<Self, ReportError> {
        let results = read_results(dir)?;
        let span = Span::of(&results);
        let span = Span::new(span.from_us, span.length_us.max(length_us));
        let close = worst(&results.faults);
        let windows = close.iter().map(|place| Window::around(&results.faults[*place], span));
        let windows: Vec<Window> = windows.collect();
        let (_, recorded) = clients::recorded(&results);
        let zero_us = recorded.map(|clients| clients.started_mono_us).filter(|us| *us > 0);
        let mut history = match zero_us {
            Some(zero_us) => History::read(&dir.join("history.jsonl"), zero_us, span, windows),
            None => Err("results.json does not contain the start time of the clients".to_owned()),
        };
        if let (Ok(history), Some(judgement)) = (&mut history, &results.judgement) {
            history.line_counts.expect(judgement.operations);
        }
        let events = events::read(&dir.join("events.jsonl"), span);
        let changes = events.as_ref().map_or(&[][..], |events| &events.changes);
        let mut states = States::read(&dir.join("states.jsonl"), span, changes);
        if let (Ok(states), Some(lines)) = (&mut states, results.lines.get("states.jsonl")) {
            states.line_counts.expect(*lines);
        }
        let percentiles = percentiles::read(&dir.join("load").join("bench"));
        let files = files::list(dir);
        let messages = messages::read(dir);
        Ok(Self { results, span, history, states, percentiles, events, messages, files, close })
    }

    /// Notes on the files of the charts that are missing or damaged.
    pub(crate) fn damage(&self) -> Vec<String> {
        let note = |name: &str, line_counts: LineCounts| {
            Some(format!("{name}: {}", damage_note(line_counts)?))
        };
        let history = self.history.as_ref().map(|it| note("history.jsonl", it.line_counts));
        let states = self.states.as_ref().map(|it| note("states.jsonl", it.line_counts));
        let events = self.events.iter().map(|it| Ok(note("events.jsonl", it.line_counts)));
        let messages = Ok(note("messages.jsonl", self.messages.line_counts));
        let notes = [history, states].into_iter().chain(events).chain([messages]);
        notes.filter_map(|it| it.unwrap_or_else(|why| Some(why.clone()))).collect()
    }

    /// The states of the nodes, unless the system never named a leader.
    pub(crate) fn states_with_leaders(&self) -> Option<&States> {
        let states = self.states.as_ref().ok();
        states.filter(|it| !self.results.is_foreign() || !it.leader_terms.is_empty())
    }

    /// Whether the scenario asked for stale reads, which may return old values.
    pub(crate) fn asked_for_stale_reads(&self) -> bool {
        let scenario = self.files.iter().find(|file| file.path == "scenario.yaml");
        let content = scenario.and_then(|file| file.content.as_deref()).unwrap_or_default();
        // A run writes this file itself, with one key in each line.
        content.split(|byte| *byte == b'\n').any(|line| line.trim_ascii() == b"consistency: stale")
    }
}

/// Reads the results in the directory of a run, if they have the known schema.
pub(crate) fn read_results(dir: &Path) -> Result<Results, ReportError> {
    let path = dir.join(results::FILE_NAME);
    let damaged = |source| ReportError::Damaged { path: path.clone(), source };
    let json = std::fs::read(&path)
        .map_err(|source| ReportError::NoResults { path: path.clone(), source })?;
    let value: serde_json::Value = serde_json::from_slice(&json).map_err(damaged)?;
    match value["schema"].as_str().unwrap_or_default() {
        results::SCHEMA => Results::parse(&json).map_err(damaged),
        found => Err(ReportError::Schema { path, found: found.to_owned() }),
    }
}

/// A note for readers about damaged and missing lines, if there are any.
fn damage_note(lines: LineCounts) -> Option<String> {
    let damaged = text::counted(lines.damaged, "damaged line");
    let damaged = format!("{damaged} left out, of {}", text::count(lines.read));
    let missing = text::counted(lines.missing, "missing line");
    let notes = [(lines.damaged, damaged), (lines.missing, missing)];
    let notes = notes.into_iter().filter(|(count, _)| *count > 0).map(|(_, note)| note);
    notes.reduce(|damaged, missing| format!("{damaged}; {missing}"))
}

/// The faults that took effect and caused the longest outages, in the order of time.
fn worst(faults: &[FaultResult]) -> Vec<usize> {
    let mut places: Vec<usize> =
        (0..faults.len()).filter(|place| faults[*place].has_evidence()).collect();
    places.sort_by_key(|place| std::cmp::Reverse(faults[*place].outage_us()));
    places.truncate(CLOSE_UPS_MAX);
    places.sort_unstable();
    places
}
