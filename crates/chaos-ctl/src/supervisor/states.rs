//! Writes the state of every node to a file, each time that the nodes are asked, and records their steps
//! in elections. The report and the dashboard draw both.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufWriter, Write as _};
use std::path::Path;
use std::sync::Arc;

use chaos_files::states::{NodeState, Role, StateLine};
use chaos_files::step::{ElectionStep, StepKind};

use super::{MemberStatus, Node, Phase, Supervisor};
use crate::NodeId;
use crate::events::{Event, EventSink, Traces, monotonic_us};
use crate::observe::{View, recorded_role};

/// The file with the states, as lines of JSON.
#[derive(Debug)]
pub(super) struct States {
    file: BufWriter<File>,
    /// The first error. After it, lines may be missing.
    failed: Option<io::Error>,
}

/// The steps of a node that are recorded already.
#[derive(Debug, Default)]
pub(super) struct RecordedSteps {
    until_us: u64,
    /// Kind, term and peer of the steps since the node last knew a leader. A node that is cut off
    /// repeats its steps after each election timeout, and only the first ones are recorded.
    leaderless: BTreeSet<(StepKind, u64, u64)>,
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
        self.leaderless.insert((step.kind, step.term, step.peer))
    }
}

impl Supervisor {
    /// Whether a file or a page gets the states.
    pub(super) fn is_observed(&self) -> bool {
        self.states.is_some() || self.sink.is_some()
    }

    /// Records the new steps of the nodes, in the order of their times.
    pub(super) fn record_steps(&mut self, traces: &Traces) {
        let mut steps = Vec::new();
        for (id, node) in &mut self.nodes {
            let reported = traces.get(id).into_iter().flat_map(|trace| &trace.steps);
            let reported = reported.map(|it| ElectionStep {
                mono_us: it.mono_us,
                node: id.0,
                kind: StepKind::named(&it.kind),
                term: it.term,
                peer: it.peer,
                index: it.index,
            });
            steps.extend(reported.filter(|step| node.steps.is_new(step)));
        }
        steps.sort_by_key(|step| step.mono_us);
        for step in steps {
            self.journal.record(&Event::Step { step });
        }
    }

    /// Begins to write the states of the nodes to a file, and to ask the nodes more often.
    pub(crate) fn record_states(&mut self, path: &Path) -> io::Result<()> {
        let file = BufWriter::new(File::create(path)?);
        self.states = Some(States { file, failed: None });
        Ok(())
    }

    /// Writes buffered lines to the file. Returns the first error since the start.
    pub(crate) fn flush_states(&mut self) -> io::Result<()> {
        let Some(states) = &mut self.states else { return Ok(()) };
        states.failed.take().map_or_else(|| states.file.flush(), Err)
    }

    /// Begins to send events and states to this sink.
    pub(crate) fn send_to(&mut self, sink: Arc<dyn EventSink>) {
        self.journal.send_to(Arc::clone(&sink));
        self.sink = Some(sink);
    }

    pub(super) fn write_states(&mut self, view: &View, traces: &Traces) {
        if !self.is_observed() {
            return;
        }
        let mono_us = monotonic_us();
        let members = self.nodes.iter().filter(|(_, node)| node.membership != MemberStatus::Former);
        let states: Vec<StateLine> =
            members.map(|(id, node)| state_of(*id, node, view, mono_us)).collect();
        let shown = |line: StateLine| StateLine { term: self.shown_term(line.term), ..line };
        let states: Vec<StateLine> = states.into_iter().map(shown).collect();
        if let Some(sink) = &self.sink {
            sink.states(&states, traces);
        }
        let Some(written) = &mut self.states else { return };
        for line in &states {
            if let Err(error) = writeln!(written.file, "{}", line.json())
                && written.failed.is_none()
            {
                tracing::warn!(%error, "could not write the states of the nodes");
                written.failed = Some(error);
            }
        }
    }
}

fn state_of(id: NodeId, node: &Node, view: &View, mono_us: u64) -> StateLine {
    let answer = view.of(id);
    let state = match (&node.phase, node.paused, answer) {
        (Phase::Down { .. }, _, _) => NodeState::Down,
        (_, Some(_), _) => NodeState::Paused,
        (_, None, Some(_)) => NodeState::Up,
        (_, None, None) => NodeState::Silent,
    };
    let answer = answer.filter(|_| state == NodeState::Up);
    StateLine {
        mono_us,
        node: id.0,
        state,
        role: answer.map_or(Role::Unknown, recorded_role),
        term: answer.map_or(0, |status| status.term),
        commit: answer.map_or(0, |status| status.commit_index),
        applied: answer.map_or(0, |status| status.applied_index),
        last: answer.map_or(0, |status| status.last_index),
        snapshot_bytes: answer.map_or(0, |status| status.snapshot_bytes_received),
        is_cut_off: node.cut_off.is_some(),
    }
}
