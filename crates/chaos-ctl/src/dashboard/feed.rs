//! Broadcasts a run's events to dashboard subscribers, with ring buffers for replay. The run never
//! blocks: a slow subscriber misses events.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::Arc;

use chaos_files::messages::MessageLine;
use chaos_files::progress::BenchProgress;
use chaos_files::results::{SystemKind, system_title};
use chaos_files::states::{NodeState, StateLine};
use parking_lot::Mutex;
use raft_config::ClusterSpec;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::{SetOnce, broadcast};

use super::load_total::{LoadSample, LoadTotal};
use super::slow_motion::SlowMotion;
use super::status_board::StatusBoard;
use crate::control::{ControlCommand, ControlResponse, send_command};
use crate::events::{Event, EventSink, Traces, monotonic_us};
use crate::exit::Failure;
use crate::faults::FaultInjector;
use crate::process::run_dir::RunDir;

/// The number of lines that a subscriber may lag behind.
const LAG_LINES_MAX: usize = 2048;
/// The number of events replayed to a new subscriber.
const RECENT_EVENTS_MAX: usize = 256;
/// The number of states, and of load samples, replayed to a new subscriber: about two minutes.
const TIMELINE_LINES_MAX: usize = 1200;
/// The number of slow-motion messages and changes replayed to a new subscriber: about ten minutes.
const RECORDING_MAX: usize = 4000;
/// The minimum interval at which unchanged states are retained for replay.
const TIMELINE_INTERVAL_US: u64 = 800_000;

/// The kind of run that the dashboard shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RunKind {
    /// A cluster started by `chaos-ctl up`.
    Cluster,
    /// A cluster started by `chaos-ctl up --slow`.
    SlowMotion,
    /// A scenario, which ends with a verdict.
    Scenario,
}

/// A line of JSON and its sequence number.
#[derive(Clone, Debug)]
pub(super) struct FeedLine {
    pub(super) number: u64,
    pub(super) text: Arc<str>,
}

/// The run that the dashboard shows.
#[derive(Debug)]
pub(super) struct AttachedRun {
    /// The run directory, where the supervisor accepts commands.
    pub(super) run_dir: RunDir,
    pub(super) config: ClusterSpec,
}

/// Connects a run to its dashboard: events go to the subscribers, and commands go to the run.
#[derive(Clone, Debug)]
pub(crate) struct Feed {
    kind: RunKind,
    run: Arc<SetOnce<AttachedRun>>,
    shared: Arc<Mutex<FeedState>>,
}

#[derive(Debug)]
struct FeedState {
    /// The subscribers. `None` once the run has ended.
    subscribers: Option<broadcast::Sender<FeedLine>>,
    lines: u64,
    recent: VecDeque<FeedLine>,
    timeline: VecDeque<FeedLine>,
    samples: VecDeque<FeedLine>,
    /// The slow-motion messages, and the status lines that changed the slow-motion view.
    recording: VecDeque<FeedLine>,
    /// The slow-motion view as of the last status line in `recording`.
    recorded: Option<Value>,
    total: LoadTotal,
    board: StatusBoard,
    /// The last status that was sent.
    status: Option<(String, FeedLine)>,
    /// When states were last retained for replay.
    retained_us: u64,
    nodes: BTreeMap<u64, NodeState>,
}

impl FeedState {
    fn send(&mut self, text: Arc<str>) -> FeedLine {
        self.lines += 1;
        let line = FeedLine { number: self.lines, text };
        if let Some(subscribers) = &self.subscribers
            && subscribers.send(line.clone()).is_err()
        {
            tracing::trace!("no dashboard subscribers");
        }
        line
    }

    fn send_event(&mut self, text: &str) {
        let line = self.send(text.trim_end().into());
        push_bounded(&mut self.recent, line, RECENT_EVENTS_MAX);
    }

    fn send_sample(&mut self, sample: &LoadSample) {
        let line = self.send(to_json_line(sample).into());
        push_bounded(&mut self.samples, line, TIMELINE_LINES_MAX);
    }

    /// Sends the status if it has changed.
    fn send_status(&mut self) {
        let status = self.board.to_json();
        if self.status.as_ref().is_none_or(|(before, _)| *before != status) {
            let line = format!("{{\"mono_us\":{},\"status\":{status}}}", monotonic_us());
            let line = self.send(line.into());
            let slow = self.board.slow.as_ref().map(SlowMotion::json);
            if slow != self.recorded {
                self.recorded = slow;
                push_bounded(&mut self.recording, line.clone(), RECORDING_MAX);
            }
            self.status = Some((status, line));
        }
    }
}

fn push_bounded(lines: &mut VecDeque<FeedLine>, line: FeedLine, limit: usize) {
    if lines.len() == limit {
        lines.pop_front();
    }
    lines.push_back(line);
}

#[derive(Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
enum VerdictLine<'a> {
    Verdict { mono_ns: u64, verdict: &'a str, why: &'a str },
    Report { mono_ns: u64, html: &'a str },
}

fn to_json_line(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("plain data serialises to JSON")
}

impl Feed {
    pub(super) fn new(kind: RunKind) -> Self {
        let (subscribers, nobody) = broadcast::channel(LAG_LINES_MAX);
        drop(nobody);
        let shared = FeedState {
            subscribers: Some(subscribers),
            lines: 0,
            recent: VecDeque::with_capacity(RECENT_EVENTS_MAX),
            timeline: VecDeque::with_capacity(TIMELINE_LINES_MAX),
            samples: VecDeque::with_capacity(TIMELINE_LINES_MAX),
            recording: VecDeque::new(),
            recorded: None,
            total: LoadTotal::default(),
            board: StatusBoard::new(kind),
            status: None,
            retained_us: 0,
            nodes: BTreeMap::new(),
        };
        Self { kind, run: Arc::default(), shared: Arc::new(Mutex::new(shared)) }
    }

    /// Attaches a run, which then publishes its events here and receives the commands. `name` is
    /// the name of its scenario, or else of its cluster.
    pub(crate) fn attach(&self, name: &str, faults: &mut FaultInjector) {
        let cluster = faults.supervisor.cluster();
        let run =
            AttachedRun { run_dir: cluster.run_dir().clone(), config: cluster.config().clone() };
        let first = self.run.set(run).is_ok();
        debug_assert!(first, "a feed is attached to only one run");
        let system = &faults.capabilities.system;
        let title = system_title(&system.file.name, &system.file.settings);
        let mut shared = self.shared.lock();
        shared.board.cluster.has_proxies = !faults.capabilities.nets.is_empty();
        // A scenario controls its disks itself.
        shared.board.cluster.has_disks =
            faults.capabilities.disks.is_some() && self.kind != RunKind::Scenario;
        name.clone_into(&mut shared.board.name);
        shared.board.cluster.foreign = (system.kind() != SystemKind::Raft).then_some(title);
        shared.board.cluster.hides_leader = !system.file.reports_leader();
        shared.board.costs = faults.supervisor.journal().costs.clone();
        drop(shared);
        faults.supervisor.send_to(Arc::new(self.clone()));
    }

    /// Waits until a run is attached.
    pub(super) async fn attached(&self) -> &AttachedRun {
        self.run.wait().await
    }

    /// Records whether the dashboard's workload is running.
    pub(super) fn set_own_load(&self, runs: bool) {
        let mut shared = self.shared.lock();
        shared.board.own_load = Some(runs);
        shared.send_status();
    }

    /// Reads or updates the slow-motion state, and notifies subscribers of any change. `None` if
    /// this run is not in slow motion.
    pub(super) fn with_slow_motion<T>(
        &self,
        change: impl FnOnce(&mut SlowMotion) -> T,
    ) -> Option<T> {
        let mut shared = self.shared.lock();
        let result = change(shared.board.slow.as_mut()?);
        shared.send_status();
        Some(result)
    }

    /// Sends the verdict of a scenario.
    pub(crate) fn verdict(&self, verdict: &str, reason: &str) {
        let mono_ns = monotonic_us() * 1000;
        self.shared.lock().send_event(&to_json_line(&VerdictLine::Verdict {
            mono_ns,
            verdict,
            why: reason,
        }));
    }

    /// Pushes a scenario's report to the subscribers, because the server exits with the run.
    pub(crate) fn report(&self, path: &Path) {
        match std::fs::read_to_string(path) {
            Ok(html) => {
                let mono_ns = monotonic_us() * 1000;
                let line = to_json_line(&VerdictLine::Report { mono_ns, html: &html });
                self.shared.lock().send(line.into());
            }
            Err(error) => tracing::debug!(%error, "no report to send to the dashboard"),
        }
    }

    /// Disconnects all subscribers. Later events are not sent.
    pub(super) fn close(&self) {
        self.shared.lock().subscribers = None;
    }

    /// Returns the retained lines after this sequence number and, unless the run has ended, a
    /// receiver for later lines.
    pub(super) fn read(
        &self,
        after: u64,
    ) -> (Vec<FeedLine>, Option<broadcast::Receiver<FeedLine>>) {
        let shared = self.shared.lock();
        let status = shared.status.iter().map(|(_, line)| line);
        let kept =
            shared.recent.iter().chain(&shared.timeline).chain(&shared.samples).chain(status);
        let kept = kept.chain(&shared.recording);
        let mut missed: Vec<FeedLine> = kept.filter(|line| after < line.number).cloned().collect();
        missed.sort_by_key(|line| line.number);
        missed.dedup_by_key(|line| line.number);
        (missed, shared.subscribers.as_ref().map(broadcast::Sender::subscribe))
    }

    /// The last known state of each node.
    pub(super) fn nodes(&self) -> BTreeMap<u64, NodeState> {
        self.shared.lock().nodes.clone()
    }

    /// Sends a command to the supervisor, and waits for the response.
    pub(super) async fn send_command(
        &self,
        command: &ControlCommand,
    ) -> Result<Vec<String>, Failure> {
        match self.run.get() {
            Some(run) => send_command(&run.run_dir, &run.config.name, command)
                .await
                .and_then(ControlResponse::lines),
            None => Err(Failure::usage("the cluster has not been started yet")),
        }
    }
}

/// Publishes events and states to the subscribers.
impl EventSink for Feed {
    fn event(&self, event: &Event, line: &str) {
        let mut shared = self.shared.lock();
        let description = shared.board.on_event(event);
        // The last event of a scenario must be its verdict.
        if self.kind != RunKind::Scenario || !matches!(event, Event::Stopped { .. }) {
            shared.send_event(&with_description(line, description.as_deref()));
        }
        shared.send_status();
    }

    fn states(&self, states: &[StateLine], traces: &Traces) {
        let nodes: BTreeMap<_, _> = states.iter().map(|line| (line.node, line.state)).collect();
        let now_us = monotonic_us();
        let mut shared = self.shared.lock();
        let keeps = nodes != shared.nodes || shared.retained_us + TIMELINE_INTERVAL_US < now_us;
        if keeps {
            shared.retained_us = now_us;
        }
        shared.nodes = nodes;
        for state in states {
            let line = shared.send(state.json().into());
            if keeps {
                push_bounded(&mut shared.timeline, line, TIMELINE_LINES_MAX);
            }
        }
        shared.board.on_states(now_us, states, traces);
        shared.send_status();
    }

    fn wants_messages(&self) -> bool {
        self.kind == RunKind::SlowMotion
    }

    fn messages(&self, messages: &[MessageLine]) {
        let mut shared = self.shared.lock();
        for message in messages {
            let description = message.refusal.map(|refusal| refusal.reason(message.node));
            let line =
                json!({"mono_us": message.mono_us, "message": message, "words": description});
            let line = shared.send(line.to_string().into());
            push_bounded(&mut shared.recording, line, RECORDING_MAX);
        }
    }

    fn bench_progress(&self, bench: u64, progress: &BenchProgress) {
        let mut shared = self.shared.lock();
        if let Some(sample) = shared.total.add(bench, progress) {
            shared.send_sample(&sample);
        }
        shared.send_status();
    }

    fn bench_exited(&self, bench: u64) {
        let mut shared = self.shared.lock();
        shared.total.remove(bench);
        shared.send_status();
    }
}

/// Adds a description to an event's JSON line.
fn with_description(line: &str, description: Option<&str>) -> String {
    match (line.trim_end().strip_suffix('}'), description) {
        (Some(fields), Some(description)) => {
            format!("{fields},\"words\":{}}}", to_json_line(&description))
        }
        _ => line.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[test]
    fn feed_drops_lines_for_a_slow_reader() {
        let feed = Feed::new(RunKind::Cluster);
        let (missed, reader) = feed.read(0);
        assert!(missed.is_empty());
        let mut reader = reader.unwrap();
        let event = Event::note(String::new());
        for number in 0..3 * LAG_LINES_MAX {
            feed.event(&event, &number.to_string());
        }
        assert_matches!(reader.try_recv(), Err(broadcast::error::TryRecvError::Lagged(_)));
        let (missed, _reader) = feed.read(0);
        assert_eq!(missed.len(), RECENT_EVENTS_MAX + 1, "the events and the status");
        let last = missed.last().unwrap();
        assert_eq!(*last.text, *(3 * LAG_LINES_MAX - 1).to_string());
        assert!(
            feed.read(last.number).0.is_empty(),
            "a reconnecting reader receives no duplicates"
        );
        feed.close();
        assert!(feed.read(0).1.is_none());
    }

    #[test]
    fn feed_of_a_scenario_ends_with_its_verdict() {
        let feed = Feed::new(RunKind::Scenario);
        feed.event(&Event::Stopped { took_us: 1, leftovers: 0 }, "stopped");
        feed.verdict("PASS", "all is \"well\"");
        let (shared, _reader) = feed.read(0);
        let verdict: Value = serde_json::from_str(&shared.last().unwrap().text).unwrap();
        assert!(shared.iter().all(|line| !line.text.contains("stopped")), "{shared:?}");
        assert_eq!((&verdict["kind"], &verdict["verdict"]), (&"verdict".into(), &"PASS".into()));
        assert_eq!(verdict["why"], "all is \"well\"");
    }

    #[test]
    fn new_reader_receives_the_kept_lines() {
        let feed = Feed::new(RunKind::Scenario);
        let line = |state| StateLine { node: 1, state, ..StateLine::default() };
        let states = |state| feed.states(&[line(state)], &Traces::new());
        states(NodeState::Up);
        for _ in 0..10 {
            states(NodeState::Up);
        }
        states(NodeState::Down);
        feed.shared.lock().send_sample(&LoadSample { ok: 5, ..LoadSample::default() });
        let (missed, _reader) = feed.read(0);
        let texts: Vec<&str> = missed.iter().map(|line| &*line.text).collect();
        assert_eq!(texts[..2], [line(NodeState::Up).json(), line(NodeState::Down).json()]);
        assert!(texts[2].contains("\"status\"") && texts[3].contains("\"ok\":5"), "{texts:?}");
        assert_eq!(texts.len(), 4, "only the latest status is kept");
        assert_eq!(feed.nodes(), BTreeMap::from([(1, NodeState::Down)]));
        for _ in 0..2 * TIMELINE_LINES_MAX {
            feed.shared.lock().send_sample(&LoadSample::default());
        }
        assert_eq!(feed.read(0).0.len(), 3 + TIMELINE_LINES_MAX);
    }
}
