//! Records every node's state on each poll, along with its election steps and messages, for the
//! report and the dashboard.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use chaos_files::messages::{self, MessageLine};
use chaos_files::states::{NodeState, Role, StateLine};
use chaos_files::step::{ElectionStep, StepKind, VoteRefusal};
use raft_api::pb::{TraceMessage, TraceStep};

use super::{MemberStatus, Node, Phase, Supervisor};
use crate::NodeId;
use crate::events::{Event, EventSink, Traces, monotonic_us};
use crate::observe::View;

/// The state and message files, in JSON Lines format.
#[derive(Debug)]
pub(super) struct States {
    file: BufWriter<File>,
    messages: BufWriter<File>,
    /// The first error. After it, lines may be missing.
    failed: Option<io::Error>,
}

impl States {
    fn record(&mut self, written: io::Result<()>) {
        if let Err(error) = written
            && self.failed.is_none()
        {
            tracing::warn!(%error, "could not write the node states");
            self.failed = Some(error);
        }
    }
}

/// Tracks which of a node's steps and messages have already been recorded.
#[derive(Debug, Default)]
pub(super) struct RecordedSteps {
    until_us: u64,
    messages_until_us: u64,
    /// The last step in which the node became the leader.
    pub(super) elected: Option<ElectionStep>,
    /// The type, term, peer and reason of each step since the node last had a leader. A partitioned
    /// node repeats its steps after every election timeout, so they are deduplicated.
    leaderless: BTreeSet<(StepKind, u64, u64, Option<VoteRefusal>)>,
}

impl RecordedSteps {
    fn is_new(&mut self, step: &ElectionStep) -> bool {
        if step.mono_us <= self.until_us {
            return false;
        }
        self.until_us = step.mono_us;
        if matches!(step.kind, StepKind::Leader | StepKind::Follower) {
            self.leaderless.clear();
        }
        if step.kind == StepKind::Leader {
            self.elected = Some(*step);
        }
        self.leaderless.insert((step.kind, step.term, step.peer, step.refusal))
    }

    fn is_new_message(&mut self, message: &TraceMessage) -> bool {
        let is_new = self.messages_until_us < message.mono_us;
        self.messages_until_us = self.messages_until_us.max(message.mono_us);
        is_new
    }
}

impl Supervisor {
    /// Whether the states are sent to a file or a dashboard.
    pub(super) fn is_observed(&self) -> bool {
        self.states.is_some() || self.sink.is_some()
    }

    /// Whether a dashboard is showing every peer message.
    pub(super) fn shows_messages(&self) -> bool {
        self.sink.as_ref().is_some_and(|sink| sink.wants_messages())
    }

    /// Records a poll's result, and any new steps and messages in chronological order. The traces
    /// are requested after the poll, so they contain all steps that led to its result.
    pub(super) async fn record(&mut self, view: &View, wait_max: Duration) {
        let responses = self.poller.traces(view, self.shows_messages(), wait_max).await;
        let mut traces = Traces::new();
        let mut steps = Vec::new();
        let mut messages = Vec::new();
        for (id, response) in responses {
            let recorded =
                &mut self.nodes.get_mut(&id).expect("only supervised nodes are polled").steps;
            let trace = response.trace.unwrap_or_default();
            let reported =
                trace.steps.iter().map(|step| to_election_step(id, step, &response.messages));
            steps.extend(reported.filter(|step| recorded.is_new(step)));
            let new =
                response.messages.into_iter().filter(|message| recorded.is_new_message(message));
            messages.extend(new.map(|message| to_message_line(id, message)));
            traces.insert(id, trace);
        }

        steps.sort_by_key(|step| step.mono_us);
        for step in steps {
            self.journal.record(&Event::Step { step });
        }
        messages.sort_by_key(|message| message.mono_us);
        self.write_messages(&messages);
        self.write_states(view, &traces);
    }

    /// Starts writing node states and messages to `dir`, and increases the polling rate.
    pub(crate) fn record_states(&mut self, dir: &Path) -> io::Result<()> {
        let file = BufWriter::new(File::create(dir.join("states.jsonl"))?);
        let messages = BufWriter::new(File::create(dir.join(messages::FILE_NAME))?);
        self.states = Some(States { file, messages, failed: None });
        Ok(())
    }

    /// Flushes buffered lines. Returns the first error since recording started.
    pub(crate) fn flush_states(&mut self) -> io::Result<()> {
        let Some(states) = &mut self.states else { return Ok(()) };
        if let Some(error) = states.failed.take() {
            return Err(error);
        }
        states.file.flush().and(states.messages.flush())
    }

    /// Starts sending events and states to `sink`.
    pub(crate) fn send_to(&mut self, sink: Arc<dyn EventSink>) {
        self.journal.send_to(Arc::clone(&sink));
        self.sink = Some(sink);
    }

    fn write_states(&mut self, view: &View, traces: &Traces) {
        let mono_us = monotonic_us();
        let members = self.nodes.iter().filter(|(_, node)| node.membership != MemberStatus::Former);
        let states: Vec<StateLine> =
            members.map(|(id, node)| to_state_line(*id, node, view, mono_us)).collect();
        let shown = |line: StateLine| StateLine { term: self.reported_term(line.term), ..line };
        let states: Vec<StateLine> = states.into_iter().map(shown).collect();
        if let Some(sink) = &self.sink {
            sink.states(&states, traces);
        }
        let Some(files) = &mut self.states else { return };
        for line in &states {
            let written = writeln!(files.file, "{}", line.json());
            files.record(written);
        }
    }

    fn write_messages(&mut self, messages: &[MessageLine]) {
        if let Some(sink) = self.sink.as_ref().filter(|sink| sink.wants_messages()) {
            sink.messages(messages);
        }
        let Some(files) = &mut self.states else { return };
        for message in messages {
            let line = serde_json::to_string(message).expect("plain data serializes to JSON");
            let written = writeln!(files.messages, "{line}");
            files.record(written);
        }
    }
}

/// Converts a trace step. The reason for a rejected vote comes from the message with the same
/// timestamp.
fn to_election_step(id: NodeId, step: &TraceStep, messages: &[TraceMessage]) -> ElectionStep {
    let message = messages.iter().find(|message| message.mono_us == step.mono_us);
    ElectionStep {
        mono_us: step.mono_us,
        node: id.0,
        kind: StepKind::named(&step.kind),
        term: step.term,
        peer: step.peer,
        index: step.index,
        refusal: message.and_then(refusal_of),
    }
}

fn to_message_line(id: NodeId, message: TraceMessage) -> MessageLine {
    let refusal = refusal_of(&message);
    let TraceMessage { mono_us, kind, from, to, term, index, .. } = message;
    MessageLine { mono_us, node: id.0, kind, from, to, term, index, refusal }
}

fn refusal_of(message: &TraceMessage) -> Option<VoteRefusal> {
    (!message.refusal.is_empty()).then(|| VoteRefusal::named(&message.refusal))
}

fn to_state_line(id: NodeId, node: &Node, view: &View, mono_us: u64) -> StateLine {
    let response = view.status(id);
    let state = match (&node.phase, node.paused_since, response) {
        (Phase::Down { .. }, _, _) => NodeState::Down,
        (_, Some(_), _) => NodeState::Paused,
        (_, None, Some(_)) => NodeState::Up,
        (_, None, None) => NodeState::Silent,
    };
    let response = response.filter(|_| state == NodeState::Up);
    let details = response.and_then(|status| status.details.as_ref());
    StateLine {
        mono_us,
        node: id.0,
        state,
        role: response.map_or(Role::Unknown, |status| status.role),
        term: response.map_or(0, |status| status.term),
        commit: response.map_or(0, |status| status.commit_index),
        applied: response.map_or(0, |status| status.applied_index),
        last: response.map_or(0, |status| status.last_index),
        snapshot_bytes: details.map_or(0, |status| status.snapshot_bytes_received),
        is_cut_off: node.cut_off_since.is_some(),
    }
}
