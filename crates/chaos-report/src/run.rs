//! Reads the files of a run with bounded memory.

pub(crate) mod clients;
pub(crate) mod elections;
pub(crate) mod events;
pub(crate) mod files;
pub(crate) mod history;
pub(crate) mod latency;
pub(crate) mod logs;
mod messages;
pub(crate) mod percentiles;
pub(crate) mod span;
pub(crate) mod states;
pub(crate) mod symptom;
pub(crate) mod throughput;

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

/// Data loaded from a run file, or the message to show if it is unavailable.
pub(crate) type Loaded<T> = Result<T, String>;

/// Everything that the page shows.
pub(crate) struct Run {
    pub(crate) results: Results,
    pub(crate) span: Span,
    pub(crate) history: Loaded<History>,
    pub(crate) states: Loaded<States>,
    pub(crate) percentiles: Loaded<Vec<Percentiles>>,
    pub(crate) events: Loaded<Events>,
    pub(crate) messages: Messages,
    pub(crate) files: Vec<RawFile>,
    /// Indexes into `results.faults`: the faults of the close-ups in `history.windows`.
    pub(crate) close_up_faults: Vec<usize>,
}

impl Run {
    pub(crate) fn read(dir: &Path) -> Result<Self, ReportError> {
        Self::read_at_least(dir, 0)
    }

    /// Reads a run, and extends its time axis to `length_us` if the run is shorter.
    pub(crate) fn read_at_least(dir: &Path, length_us: u64) -> Result<Self, ReportError> {
        let results = read_results(dir)?;
        let span = Span::from_results(&results);
        let span = Span::new(span.from_us, span.length_us.max(length_us));
        let close_up_faults = select_close_ups(&results.faults);
        let windows =
            close_up_faults.iter().map(|index| Window::around(&results.faults[*index], span));
        let windows: Vec<Window> = windows.collect();

        let recorded = clients::recorded(&results).report;
        let origin_us = recorded.map(|clients| clients.started_mono_us).filter(|us| *us > 0);
        let mut history = match origin_us {
            Some(origin_us) => History::read(&dir.join("history.jsonl"), origin_us, span, windows),
            None => Err("results.json does not contain the start time of the clients".to_owned()),
        };
        if let Ok(history) = &mut history
            && let Some(judgement) = &results.judgement
        {
            history.line_counts.expect(judgement.operations);
        }
        if let Ok(history) = &mut history {
            throughput::add_second_workload(history, dir, &results, span);
        }

        let events = events::read(&dir.join("events.jsonl"), span);
        let changes = events.as_ref().map_or(&[][..], |events| &events.changes);
        let mut states = States::read(&dir.join("states.jsonl"), span, changes);
        if let Ok(states) = &mut states
            && let Some(lines) = results.lines.get("states.jsonl")
        {
            states.line_counts.expect(*lines);
        }

        let percentiles = percentiles::read(&dir.join("load").join("bench"));
        let files = files::list(dir);
        let messages = messages::read(dir);
        Ok(Self {
            results,
            span,
            history,
            states,
            percentiles,
            events,
            messages,
            files,
            close_up_faults,
        })
    }

    /// Notes about missing or corrupt input files.
    pub(crate) fn corruption_notes(&self) -> Vec<String> {
        let note = |name: &str, line_counts: LineCounts| {
            Some(format!("{name}: {}", corruption_note(line_counts)?))
        };
        let mut notes = Vec::new();
        match &self.history {
            Ok(history) => notes.extend(note("history.jsonl", history.line_counts)),
            Err(reason) => notes.push(reason.clone()),
        }
        match &self.states {
            Ok(states) => notes.extend(note("states.jsonl", states.line_counts)),
            Err(reason) => notes.push(reason.clone()),
        }
        if let Ok(events) = &self.events {
            notes.extend(note("events.jsonl", events.line_counts));
        }
        notes.extend(note("messages.jsonl", self.messages.line_counts));
        notes
    }

    /// The node states. `None` if they could not be loaded, or if a third-party system never
    /// reported a leader.
    pub(crate) fn states_with_leaders(&self) -> Option<&States> {
        let states = self.states.as_ref().ok();
        states.filter(|states| !self.results.is_foreign() || !states.leader_terms.is_empty())
    }

    /// Whether the scenario requested stale reads, which may return old values.
    pub(crate) fn uses_stale_reads(&self) -> bool {
        let scenario = self.files.iter().find(|file| file.path == "scenario.yaml");
        let content = scenario.and_then(|file| file.content.as_deref()).unwrap_or_default();
        // The run generates this file, with one key per line.
        content.split(|byte| *byte == b'\n').any(|line| line.trim_ascii() == b"consistency: stale")
    }
}

/// Reads the results in a run directory, if their schema is supported.
pub(crate) fn read_results(dir: &Path) -> Result<Results, ReportError> {
    let path = dir.join(results::FILE_NAME);
    let corrupt = |source| ReportError::Damaged { path: path.clone(), source };
    let json = std::fs::read(&path)
        .map_err(|source| ReportError::NoResults { path: path.clone(), source })?;
    let value: serde_json::Value = serde_json::from_slice(&json).map_err(corrupt)?;
    match value["schema"].as_str().unwrap_or_default() {
        results::SCHEMA => Results::parse(&json).map_err(corrupt),
        found => Err(ReportError::Schema { path, found: found.to_owned() }),
    }
}

/// A note about corrupt and missing lines, if any.
fn corruption_note(lines: LineCounts) -> Option<String> {
    let mut notes = Vec::new();
    if lines.damaged > 0 {
        let corrupt = text::counted(lines.damaged, "corrupt line");
        notes.push(format!("{corrupt} skipped, out of {}", text::count(lines.read)));
    }
    if lines.missing > 0 {
        notes.push(text::counted(lines.missing, "missing line"));
    }
    if notes.is_empty() { None } else { Some(notes.join("; ")) }
}

/// The faults that took effect and caused the longest outages, in chronological order.
fn select_close_ups(faults: &[FaultResult]) -> Vec<usize> {
    let mut indexes: Vec<usize> =
        (0..faults.len()).filter(|index| faults[*index].has_evidence()).collect();
    indexes.sort_by_key(|index| std::cmp::Reverse(faults[*index].outage_us()));
    indexes.truncate(CLOSE_UPS_MAX);
    indexes.sort_unstable();
    indexes
}
