//! Tracks the cost of recent faults, that is, how long they stalled writes. It is derived from
//! write gaps: periods in which no write was acknowledged.
//!
//! Command responses, the event log and the dashboard take their [`Cost`] records from here.

#[cfg(test)]
pub(crate) mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::Write as _;
use std::sync::Arc;

use chaos_files::cost::{Cause, Cost, Leadership, Verb};
use chaos_files::events::Event;
use chaos_files::outage::{EFFECT_MAX_US, FaultSpan, LivePauses, Window, WriteEffect};
use chaos_files::progress::BenchProgress;
use chaos_files::states::Role;
use parking_lot::Mutex;

/// Faults that start within this many microseconds of each other are merged.
const MERGE_WINDOW_US: u64 = 100_000;
/// A source that has not reported for this long is ignored.
const SILENCE_TIMEOUT_US: u64 = 1_000_000;
/// The number of faults to retain.
const FAULTS_MAX: usize = 32;

/// Attributes write gaps to faults while the cluster is running. Clones share their state.
#[derive(Clone, Debug, Default)]
pub(crate) struct CostTracker(Arc<Mutex<Costs>>);

#[derive(Debug, Default)]
struct Costs {
    sources: BTreeMap<u64, (SourceKind, LivePauses)>,
    last_source: u64,
    /// The number of completed operations that each benchmark has reported.
    completed: BTreeMap<u64, u64>,
    /// The benchmark whose gaps take precedence, if it is writing.
    preferred_pid: Option<i32>,
    /// Receives the preferred benchmark's progress, for the report.
    progress_file: Option<File>,
    faults: VecDeque<TrackedFault>,
    leadership: Leadership,
    /// Whether any fault is still active.
    has_faults: bool,
    is_stopping: bool,
}

/// What measures the write gaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SourceKind {
    /// The supervisor, which polls the commit index. This is less precise, but works with any
    /// client.
    CommitIndex,
    Bench {
        pid: Option<i32>,
    },
}

impl SourceKind {
    fn has_pid(self, pid: Option<i32>) -> bool {
        pid.is_some() && self == Self::Bench { pid }
    }
}

/// A fault and its effect. Faults injected before writes resume are merged into it.
#[derive(Debug)]
struct TrackedFault {
    span: FaultSpan,
    causes: Vec<Cause>,
    effect: WriteEffect,
    lost_quorum: bool,
    /// When the last merged fault started.
    last_us: u64,
    source: Option<u64>,
}

impl TrackedFault {
    /// Adds a cause. Nodes that go down in the same way share one.
    fn add_cause(&mut self, cause: Cause) {
        match (self.causes.last_mut(), cause) {
            (Some(Cause::Nodes(verb, nodes)), Cause::Nodes(same, more)) if *verb == same => {
                nodes.retain(|id| !more.contains(id));
                nodes.extend(more);
            }
            (_, cause) => self.causes.push(cause),
        }
    }

    /// Records that a node has started. If it was shut down gracefully, that was a restart.
    fn record_start(&mut self, node: u64) {
        if let Some(Cause::Nodes(verb @ Verb::Stopped, nodes)) = self.causes.last_mut()
            && nodes.contains(&node)
        {
            *verb = Verb::Restarted;
        }
    }
}

/// A source of write gaps. Dropping it ends its measurement.
#[derive(Debug)]
pub(crate) struct PauseSource {
    tracker: CostTracker,
    pub(crate) id: u64,
}

impl PauseSource {
    pub(crate) fn record(&self, progress: &BenchProgress) {
        let mut costs = self.tracker.0.lock();
        let completed = costs.completed.entry(self.id).or_default();
        *completed = completed.saturating_add(progress.writes).saturating_add(progress.reads);
        costs.update(self.id, Some(progress));
        costs.save(self.id, progress);
    }
}

impl Drop for PauseSource {
    fn drop(&mut self) {
        let mut costs = self.tracker.0.lock();
        costs.update(self.id, None);
        costs.sources.remove(&self.id);
        costs.completed.remove(&self.id);
    }
}

impl CostTracker {
    pub(crate) fn add_source(&self, kind: SourceKind) -> PauseSource {
        let mut costs = self.0.lock();
        costs.last_source += 1;
        let id = costs.last_source;
        let mut pauses = LivePauses::default();
        if kind.has_pid(costs.preferred_pid) {
            pauses.keep_from(0);
        }
        costs.sources.insert(id, (kind, pauses));
        PauseSource { tracker: self.clone(), id }
    }

    /// Makes the benchmark with this PID the preferred source of write gaps. Its gaps are retained
    /// until the caller releases them with [`LivePauses::keep_from`].
    pub(crate) fn prefer_bench(&self, pid: Option<i32>) {
        self.0.lock().preferred_pid = pid;
        self.with_preferred(|pauses| pauses.keep_from(0));
    }

    /// Writes the preferred benchmark's progress to this file from now on.
    pub(crate) fn save_progress(&self, file: File) {
        self.0.lock().progress_file = Some(file);
    }

    /// Calls `read` with the preferred benchmark's gaps. `None` if it is not connected.
    pub(crate) fn with_preferred<T>(&self, read: impl FnOnce(&mut LivePauses) -> T) -> Option<T> {
        let Costs { sources, preferred_pid, .. } = &mut *self.0.lock();
        let (_, pauses) = sources.values_mut().find(|(kind, _)| kind.has_pid(*preferred_pid))?;
        Some(read(pauses))
    }

    /// The number of successful operations of each benchmark that has reported.
    pub(crate) fn responses(&self) -> Vec<u64> {
        self.0.lock().completed.values().copied().collect()
    }

    /// The number of benchmarks that have had a write acknowledged since this time.
    pub(crate) fn writers_since(&self, since_us: u64) -> usize {
        let costs = self.0.lock();
        let benches = costs.sources.values().filter(|(kind, _)| *kind != SourceKind::CommitIndex);
        benches.filter(|(_, pauses)| since_us <= pauses.acknowledged_us()).count()
    }

    /// The longest time since `since_us` for which a benchmark's writes have been pending without
    /// an acknowledgement.
    pub(crate) fn longest_wait_us(&self, since_us: u64) -> u64 {
        let costs = self.0.lock();
        let waits = costs.sources.values().map(|(_, pauses)| pauses.current());
        waits.map(|wait| wait.to_us.saturating_sub(wait.from_us.max(since_us))).max().unwrap_or(0)
    }

    /// Whether a benchmark would measure a fault at this time.
    pub(crate) fn has_bench(&self, now_us: u64) -> bool {
        let costs = self.0.lock();
        let Some(id) = costs.best_source(now_us) else { return false };
        let (kind, _) = &costs.sources[&id];
        *kind != SourceKind::CommitIndex
    }

    /// Processes an event.
    pub(crate) fn record(&self, now_us: u64, event: &Event) {
        let mut costs = self.0.lock();
        let (verb, node) = match *event {
            Event::Kill { node, power_loss: true, .. } => (Verb::LostPower, node),
            Event::Kill { node, .. } => (Verb::Killed, node),
            Event::Terminate { node, .. } => (Verb::Stopped, node),
            Event::Pause { node, .. } => (Verb::Paused, node),
            Event::Crash { node, .. } => (Verb::Crashed, node),
            _ => return costs.record_other(now_us, event),
        };
        let hit_leader = match *event {
            Event::Kill { role, .. }
            | Event::Terminate { role, .. }
            | Event::Pause { role, .. } => role == Role::Leader,
            _ => costs.leadership == Leadership::Leader(node),
        };
        if hit_leader {
            costs.leadership = Leadership::Electing;
        }
        if let Some(fault) = costs.begin(now_us, hit_leader) {
            fault.add_cause(Cause::Nodes(verb, vec![node]));
        }
    }

    /// Records the start of a fault that may have no event.
    pub(crate) fn begin(&self, now_us: u64) {
        self.0.lock().begin(now_us, false);
    }

    /// Describes the latest fault, unless an event has done so.
    pub(crate) fn describe(&self, description: &str) {
        let mut costs = self.0.lock();
        if let Some(fault) = costs.faults.back_mut().filter(|fault| fault.causes.is_empty()) {
            fault.add_cause(Cause::Other(description.to_owned()));
        }
    }

    /// Records which node leads, and whether any fault is still active.
    pub(crate) fn set_cluster_state(&self, leadership: Leadership, has_faults: bool) {
        let mut costs = self.0.lock();
        if costs.is_stopping {
            return;
        }
        costs.leadership = leadership;
        costs.has_faults = has_faults;
        if let Some(fault) = costs.faults.back_mut() {
            fault.lost_quorum |= leadership == Leadership::NoQuorum;
        }
    }

    /// Whether any fault is still active.
    pub(crate) fn has_faults(&self) -> bool {
        self.0.lock().has_faults
    }

    /// The cost of the latest fault.
    pub(crate) fn latest(&self) -> Option<Cost> {
        let costs = self.0.lock();
        let latest = costs.faults.iter().rfind(|fault| !fault.causes.is_empty())?;
        Some(costs.cost(&[latest]))
    }

    /// The cost of the faults that started in this window.
    pub(crate) fn cost(&self, during: Window) -> Cost {
        let costs = self.0.lock();
        costs.cost(&costs.started_in(during))
    }

    /// The effect on writes of the faults that started in this window.
    pub(crate) fn effect(&self, during: Window) -> WriteEffect {
        worst_effect(&self.0.lock().started_in(during))
    }
}

/// The worst effect on writes. It is provisional while any fault is still being measured.
fn worst_effect(faults: &[&TrackedFault]) -> WriteEffect {
    let effects = faults.iter().map(|fault| fault.effect);
    let has_stalled = effects.clone().any(|effect| matches!(effect, WriteEffect::Stalled(_)));
    match effects.max_by_key(|effect| (!effect.is_final(), effect.outage_us())) {
        Some(worst) if has_stalled && worst.is_final() => WriteEffect::Stalled(worst.outage_us()),
        worst => worst.unwrap_or(WriteEffect::Unknown),
    }
}

impl Costs {
    /// Processes an event that takes no node down.
    fn record_other(&mut self, now_us: u64, event: &Event) {
        match event {
            Event::Fault { title, .. } => {
                if let Some(fault) = self.begin(now_us, false) {
                    fault.add_cause(Cause::Other(title.clone()));
                }
            }
            Event::Start { node, .. } => {
                if let Some(fault) = self.faults.back_mut() {
                    fault.record_start(*node);
                }
            }
            Event::Stop { .. } => self.is_stopping = true,
            _ => (),
        }
    }

    fn started_in(&self, during: Window) -> Vec<&TrackedFault> {
        let overlaps = |fault: &&TrackedFault| {
            during.from_us <= fault.last_us && fault.span.at_us <= during.to_us
        };
        self.faults.iter().filter(overlaps).collect()
    }

    fn cost(&self, faults: &[&TrackedFault]) -> Cost {
        let effect = worst_effect(faults);
        let has_writes =
            matches!(effect, WriteEffect::None | WriteEffect::Stopped(_) | WriteEffect::Stalled(_));
        // The supervisor's polls lag behind the workload.
        let leadership = match self.leadership {
            Leadership::Leader(_) if !effect.is_final() => Leadership::Unknown,
            Leadership::Electing if has_writes => Leadership::Unknown,
            leadership => leadership,
        };
        Cost {
            causes: faults.iter().flat_map(|fault| fault.causes.clone()).collect(),
            writes: Some(effect),
            lost_quorum: faults.iter().any(|fault| fault.lost_quorum),
            leadership,
            ..Cost::default()
        }
    }

    /// The source that measures a fault at this time: the preferred benchmark, else the one with
    /// the most writes, else the commit index.
    fn best_source(&self, now_us: u64) -> Option<u64> {
        let ranks = self.sources.iter().filter_map(|(id, (kind, pauses))| {
            let BenchProgress { mono_us, writes, waiting_us, .. } = *pauses.latest();
            let rank = match *kind {
                SourceKind::CommitIndex => None,
                SourceKind::Bench { .. } if writes == 0 && waiting_us == 0 => return None,
                SourceKind::Bench { .. } => Some((kind.has_pid(self.preferred_pid), writes)),
            };
            (now_us.saturating_sub(mono_us) < SILENCE_TIMEOUT_US).then_some((rank, *id))
        });
        ranks.max().map(|(_, id)| id)
    }

    /// Records the start of a fault, and returns its entry. `None` during shutdown, because
    /// stopping the nodes then is not a fault.
    fn begin(&mut self, at_us: u64, hit_leader: bool) -> Option<&mut TrackedFault> {
        if self.is_stopping {
            return None;
        }
        self.has_faults = true;
        let source = self.best_source(at_us);
        let includes_new_fault = |fault: &TrackedFault| match fault.effect {
            WriteEffect::StillStopped(_) if source.is_some() => true,
            WriteEffect::Pending => at_us < fault.span.at_us + EFFECT_MAX_US,
            _ => at_us < fault.span.at_us + MERGE_WINDOW_US,
        };
        if !self.faults.back().is_some_and(includes_new_fault) {
            if self.faults.len() == FAULTS_MAX {
                self.faults.pop_front();
            }
            self.faults.push_back(TrackedFault {
                span: FaultSpan {
                    at_us,
                    until_us: None,
                    hit_leader,
                    elected_us: None,
                    took_effect: true,
                },
                causes: Vec::new(),
                effect: if source.is_some() { WriteEffect::Pending } else { WriteEffect::Unknown },
                lost_quorum: false,
                last_us: at_us,
                source,
            });
        }
        let fault = self.faults.back_mut()?;
        fault.span.hit_leader |= hit_leader;
        fault.last_us = at_us;
        Some(fault)
    }

    fn save(&mut self, id: u64, progress: &BenchProgress) {
        let (kind, _) = self.sources[&id];
        let Some(file) = &mut self.progress_file else { return };
        if !kind.has_pid(self.preferred_pid) {
            return;
        }
        // The gaps are in the benchmark's final report.
        let progress = BenchProgress { pauses_us: None, ..progress.clone() };
        let line = serde_json::to_string(&progress).expect("plain data serialises to JSON") + "\n";
        if let Err(error) = file.write_all(line.as_bytes()) {
            tracing::warn!(%error, "could not save the workload's progress");
            self.progress_file = None;
        }
    }

    /// Updates the faults that this source measures. `progress` is `None` once the source has
    /// closed.
    fn update(&mut self, id: u64, progress: Option<&BenchProgress>) {
        let Some((_, pauses)) = self.sources.get_mut(&id) else { return };
        if let Some(progress) = progress {
            pauses.record(progress);
        }
        let open = self
            .faults
            .iter_mut()
            .filter(|fault| fault.source == Some(id) && !fault.effect.is_final());
        for fault in open {
            fault.effect = pauses.effect(fault.span, progress.is_none());
        }
    }
}
