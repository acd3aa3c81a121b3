//! Distributes the events of a run.

use std::collections::BTreeMap;
use std::fmt;
use std::fs::{File, OpenOptions};
use std::io::{self, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use chaos_files::clock::monotonic_ns;
use chaos_files::events::{Event, EventLine};
use chaos_files::messages::MessageLine;
use chaos_files::progress::BenchProgress;
use chaos_files::states::StateLine;
use raft_api::pb::GetTraceResponse;

use super::cost::CostTracker;
use super::micros;
use super::summary::Summary;
use super::text::{is_news, text_line};
use crate::NodeId;
use crate::exit::Failure;
use crate::output::{self, Output, TextWidth};

/// How events are shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Format {
    /// Readable text.
    Text,
    /// The lines of events.jsonl.
    Json,
    /// Readable text, without the events that every fault causes.
    #[value(skip)]
    Brief,
    /// No output.
    #[value(skip)]
    Silent,
}

impl Format {
    /// Whether the output is text for people.
    pub(crate) fn is_text(self) -> bool {
        matches!(self, Self::Text | Self::Brief)
    }

    fn shows_as_text(self, event: &Event) -> bool {
        match self {
            Self::Text => true,
            Self::Brief => is_news(event),
            Self::Json | Self::Silent => false,
        }
    }
}

/// The latest steps and entries of the nodes that have answered.
pub(crate) type Traces = BTreeMap<NodeId, GetTraceResponse>;

/// Receives what happens in a run while the run goes on. The run waits for the calls, so they must
/// return at once.
pub(crate) trait EventSink: fmt::Debug + Send + Sync {
    /// An event, with its line in events.jsonl.
    fn event(&self, event: &Event, line: &str);

    /// The states of all nodes, and their traces.
    fn states(&self, states: &[StateLine], traces: &Traces);

    /// Whether the sink wants to see every message between the nodes, from their start.
    fn wants_messages(&self) -> bool;

    /// New messages between the nodes, if the sink wants them.
    fn messages(&self, messages: &[MessageLine]);

    /// The senders and recipients of all links that are cut now.
    fn cuts(&self, cuts: Vec<(u64, u64)>);

    /// The progress of the bench with this number.
    fn bench_progress(&self, bench: u64, progress: &BenchProgress);

    /// The bench with this number has ended.
    fn bench_ended(&self, bench: u64);
}

/// Distributes the events of a run: to the event log, to the terminal, to the summary, and to a
/// sink.
#[derive(Debug)]
pub(crate) struct Journal {
    file: File,
    /// A second file, which gets only the events of this run.
    copy: Option<File>,
    format: Format,
    output: Output,
    zero: Instant,
    summary: Summary,
    pub(crate) costs: CostTracker,
    pub(crate) sink: Option<Arc<dyn EventSink>>,
    /// Whether the run is useless without its output.
    needs_output: bool,
    /// Whether the missing output has been reported.
    reported: bool,
    /// The number that the terminal shows for the number of a fault.
    ordinal: fn(u32) -> u32,
}

impl Journal {
    /// Removes the events of earlier runs from the event log.
    pub(crate) fn clear(&mut self) -> io::Result<()> {
        self.file.set_len(0)
    }

    /// Creates or replaces a second file. It gets every later event.
    pub(crate) fn copy_to(&mut self, path: &Path) -> io::Result<()> {
        self.copy = Some(File::create(path)?);
        Ok(())
    }

    /// Opens the event log and appends to it.
    pub(crate) fn open(path: &Path, format: Format, output: Output) -> io::Result<Self> {
        let file = OpenOptions::new().create(true).append(true).open(path)?;
        Ok(Self {
            file,
            copy: None,
            format,
            output,
            zero: Instant::now(),
            summary: Summary::default(),
            costs: CostTracker::default(),
            sink: None,
            needs_output: false,
            reported: false,
            ordinal: std::convert::identity,
        })
    }

    /// Lets the times that the terminal shows count from this long ago.
    pub(crate) fn restart_clock(&mut self, ago: Duration) {
        self.zero = Instant::now().checked_sub(ago).unwrap_or(self.zero);
    }

    /// Lets the terminal show other numbers for faults than the event log has.
    pub(crate) fn number_faults(&mut self, ordinal: fn(u32) -> u32) {
        self.ordinal = ordinal;
    }

    /// The time since the start of the run.
    pub(crate) fn elapsed(&self) -> Duration {
        self.zero.elapsed()
    }

    /// The counts of the events so far.
    pub(crate) fn summary(&self) -> &Summary {
        &self.summary
    }

    /// Lets a full disk end the run if the output is on it.
    pub(crate) fn need_output(&mut self) {
        self.needs_output = true;
    }

    /// Why the run must end because of its output. `None` if it can go on.
    pub(crate) fn output_lost(&self) -> Option<&'static str> {
        if self.output.is_closed() {
            Some("no program reads the output any more")
        } else if self.needs_output && self.output.is_full() {
            Some("the output could not be written")
        } else {
            None
        }
    }

    /// The error if output is missing, and not because its reader has closed it.
    pub(crate) fn write_error(&self) -> Option<Failure> {
        if self.output.is_full() { output::unwritten() } else { None }
    }

    /// Records once that output is missing, if the run goes on without it.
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

    /// Prints text that is not an event. Formats for programs omit it.
    pub(crate) fn say(&mut self, text: &str) {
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
        self.summary.note(event);
        let wall = humantime::format_rfc3339_micros(SystemTime::now()).to_string();
        let at = self.zero.elapsed();
        let mono_ns = monotonic_ns();
        let at_us = micros(at);
        self.costs.note(mono_ns / 1000, event);
        let record = EventLine { mono_ns, at_us, wall, src: "chaos".to_owned(), event };
        let mut line = serde_json::to_string(&record).expect("plain data becomes JSON");
        if self.format == Format::Json {
            self.output.line(&line);
        } else if self.format.shows_as_text(event) {
            let mut shown = event.clone();
            if let Event::Fault { number, .. } | Event::Over { number, .. } = &mut shown {
                *number = (self.ordinal)(*number);
            }
            if let Some(text) = text_line(at, &shown, TextWidth::of_stdout()) {
                self.output.line(&text);
            }
        }
        if let Some(sink) = &self.sink {
            sink.event(event, &line);
        }
        line.push('\n');
        for file in [&mut self.file].into_iter().chain(&mut self.copy) {
            if let Err(error) = file.write_all(line.as_bytes()) {
                tracing::warn!(%error, "could not write events.jsonl");
            }
        }
    }
}
