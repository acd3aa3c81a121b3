//! Fans a run's events out to their consumers.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use chaos_files::events::{Event, EventLine};
use chaos_files::messages::MessageLine;
use chaos_files::progress::BenchProgress;
use chaos_files::states::StateLine;
use raft_api::pb::ElectionTrace;
use tokio::time::Instant;

use super::clock::monotonic_ns;
use super::cost::CostTracker;
use super::micros;
use super::summary::Summary;
use super::text::{is_notable, text_line};
use crate::NodeId;
use crate::exit::Failure;
use crate::output::{self, Output, TextWidth};

/// How events are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// Human-readable text.
    Text,
    /// The lines of events.jsonl.
    Json,
    /// Human-readable text, without the routine events that every fault causes.
    Brief,
    /// No output.
    Silent,
}

impl Format {
    /// Whether the output is human-readable.
    pub(crate) fn is_text(self) -> bool {
        matches!(self, Self::Text | Self::Brief)
    }

    fn shows_as_text(self, event: &Event) -> bool {
        match self {
            Self::Text => true,
            Self::Brief => is_notable(event),
            Self::Json | Self::Silent => false,
        }
    }
}

/// The latest election steps and log entries of each node that responded.
pub(crate) type Traces = BTreeMap<NodeId, ElectionTrace>;

/// Observes a run in progress. The calls are synchronous, so they must not block.
pub(crate) trait EventSink: fmt::Debug + Send + Sync {
    /// An event, with its line in events.jsonl.
    fn event(&self, event: &Event, line: &str);

    /// The states of all nodes, and their traces.
    fn states(&self, states: &[StateLine], traces: &Traces);

    /// Whether the sink wants every peer message since the nodes started.
    fn wants_messages(&self) -> bool;

    /// New peer messages, if the sink wants them.
    fn messages(&self, messages: &[MessageLine]);

    /// The progress of the benchmark with this ID.
    fn bench_progress(&self, bench: u64, progress: &BenchProgress);

    /// The benchmark with this ID has exited.
    fn bench_exited(&self, bench: u64);
}

/// Fans a run's events out to the event log, the terminal, the summary and a sink.
#[derive(Debug)]
pub(crate) struct Journal {
    file: File,
    format: Format,
    output: Output,
    epoch: Instant,
    summary: Summary,
    pub(crate) costs: CostTracker,
    pub(crate) sink: Option<Arc<dyn EventSink>>,
    /// Whether the run is useless without its output.
    needs_output: bool,
    /// Whether the missing output has been reported.
    reported: bool,
    /// Faults below this number belong to a scenario. They are numbered from 0 in the event log,
    /// and from 1 in the terminal.
    scenario_faults_max: u32,
}

impl Journal {
    /// Removes the events of earlier runs from the event log.
    pub(crate) fn clear(&mut self) -> io::Result<()> {
        self.file.set_len(0)
    }

    /// Opens the event log and appends to it.
    pub(crate) fn open(path: &Path, format: Format, output: Output) -> io::Result<Self> {
        let file = OpenOptions::new().create(true).append(true).open(path)?;
        Ok(Self {
            file,
            format,
            output,
            epoch: Instant::now(),
            summary: Summary::default(),
            costs: CostTracker::default(),
            sink: None,
            needs_output: false,
            reported: false,
            scenario_faults_max: 0,
        })
    }

    /// Resets the displayed clock so that it started this long ago.
    pub(crate) fn restart_clock(&mut self, ago: Duration) {
        self.epoch = Instant::now().checked_sub(ago).unwrap_or(self.epoch);
    }

    pub(crate) fn set_scenario_faults_max(&mut self, count: u32) {
        self.scenario_faults_max = count;
    }

    /// The time since the start of the run.
    pub(crate) fn elapsed(&self) -> Duration {
        self.epoch.elapsed()
    }

    /// The counts of the events so far.
    pub(crate) fn summary(&self) -> &Summary {
        &self.summary
    }

    /// Makes the run stop if its output is lost to a full disk.
    pub(crate) fn need_output(&mut self) {
        self.needs_output = true;
    }

    /// Why the run must stop because of its output. `None` if it can continue.
    pub(crate) fn output_lost(&self) -> Option<&'static str> {
        if self.output.is_closed() {
            Some("standard output was closed")
        } else if self.needs_output && self.output.is_full() {
            Some("the output could not be written")
        } else {
            None
        }
    }

    /// The error if output was lost for a reason other than a closed pipe.
    pub(crate) fn write_error(&self) -> Option<Failure> {
        if self.output.is_full() { output::write_error() } else { None }
    }

    /// Reports lost output once, if the run continues without it.
    pub(crate) fn report_missing_output(&mut self) {
        if !self.reported
            && let Some(failure) = self.write_error()
        {
            self.reported = true;
            let text = format!("{}; the cluster keeps running", failure.error);
            output::warn(&text);
            self.record(&Event::note(text));
        }
    }

    /// Prints text that is not an event. Machine-readable formats omit it.
    pub(crate) fn print_text(&mut self, text: &str) {
        if self.format.is_text() {
            self.output.line(text);
        }
    }

    /// Prints text in every format.
    pub(crate) fn print(&mut self, text: &str) {
        self.output.line(text);
    }

    /// Sends every later event to this sink as well.
    pub(crate) fn send_to(&mut self, sink: Arc<dyn EventSink>) {
        self.sink = Some(sink);
    }

    /// Records and shows an event. If a file cannot be written, for example on a full disk, the run
    /// continues after a warning.
    pub(crate) fn record(&mut self, event: &Event) {
        self.summary.record(event);
        let wall = humantime::format_rfc3339_micros(SystemTime::now()).to_string();
        let at = self.epoch.elapsed();
        let mono_ns = monotonic_ns();
        let at_us = micros(at);
        self.costs.record(mono_ns / 1000, event);
        let record = EventLine { mono_ns, at_us, wall, src: "chaos".to_owned(), event };
        let mut line = serde_json::to_string(&record).expect("plain data serialises to JSON");
        if self.format == Format::Json {
            self.output.line(&line);
        } else if self.format.shows_as_text(event) {
            let mut shown = event.clone();
            if let Event::Fault { number, .. } | Event::Over { number, .. } = &mut shown
                && *number < self.scenario_faults_max
            {
                *number += 1;
            }
            if let Some(text) = text_line(at, &shown, TextWidth::of_stdout()) {
                self.output.line(&text);
            }
        }
        if let Some(sink) = &self.sink {
            sink.event(event, &line);
        }
        line.push('\n');
        if let Err(error) = self.file.write_all(line.as_bytes()) {
            tracing::warn!(%error, "could not write events.jsonl");
        }
    }
}
