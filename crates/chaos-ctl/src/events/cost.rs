//! Tracks the cost of recent faults, that is, how long they stalled writes. It is derived from
//! write gaps: periods in which no write was acknowledged.
//!
//! Command responses, the event log, scenario output and the dashboard all take their numbers from
//! here.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::Write as _;
use std::sync::Arc;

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
    leader: Option<u64>,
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
#[derive(Clone, Copy, Debug)]
pub(crate) struct TrackedFault {
    pub(crate) span: FaultSpan,
    pub(crate) effect: WriteEffect,
    /// When the last merged fault started.
    last_us: u64,
    source: Option<u64>,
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
        match *event {
            Event::Kill { role, .. }
            | Event::Terminate { role, .. }
            | Event::Pause { role, .. } => {
                costs.begin(now_us, role == Role::Leader);
            }
            Event::Crash { node, .. } => {
                let hit_leader = costs.leader == Some(node);
                costs.begin(now_us, hit_leader);
            }
            Event::Fault { .. } => costs.begin(now_us, false),
            Event::Ready { node, .. } | Event::Leader { node, .. } => costs.leader = Some(node),
            Event::Stop { .. } => costs.is_stopping = true,
            _ => (),
        }
    }

    /// Records the start of a fault that may have no event.
    pub(crate) fn begin(&self, now_us: u64) {
        self.0.lock().begin(now_us, false);
    }

    pub(crate) fn latest(&self) -> Option<TrackedFault> {
        self.0.lock().faults.back().copied()
    }

    /// The worst effect on writes among the faults that started in this window. The result is
    /// provisional while any of them is still being measured.
    pub(crate) fn effect(&self, during: Window) -> WriteEffect {
        let costs = self.0.lock();
        let faults = costs.faults.iter();
        let faults = faults
            .filter(|fault| during.from_us <= fault.last_us && fault.span.at_us <= during.to_us);
        let effects = faults.map(|fault| fault.effect);
        let has_stalled = effects.clone().any(|effect| matches!(effect, WriteEffect::Stalled(_)));
        match effects.max_by_key(|effect| (!effect.is_final(), effect.outage_us())) {
            Some(worst) if has_stalled && worst.is_final() => {
                WriteEffect::Stalled(worst.outage_us())
            }
            worst => worst.unwrap_or(WriteEffect::Unknown),
        }
    }
}

impl Costs {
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

    fn begin(&mut self, at_us: u64, hit_leader: bool) {
        if self.is_stopping {
            return;
        }
        let source = self.best_source(at_us);
        let includes_new_fault = |fault: &&mut TrackedFault| match fault.effect {
            WriteEffect::StillStopped(_) if source.is_some() => true,
            WriteEffect::Pending => at_us < fault.span.at_us + EFFECT_MAX_US,
            _ => at_us < fault.span.at_us + MERGE_WINDOW_US,
        };
        if let Some(fault) = self.faults.back_mut().filter(includes_new_fault) {
            fault.span.hit_leader |= hit_leader;
            fault.last_us = at_us;
            return;
        }
        if self.faults.len() == FAULTS_MAX {
            self.faults.pop_front();
        }
        let span = FaultSpan { at_us, until_us: None, hit_leader, took_effect: true };
        let effect = if source.is_some() { WriteEffect::Pending } else { WriteEffect::Unknown };
        self.faults.push_back(TrackedFault { span, effect, last_us: at_us, source });
    }

    fn save(&mut self, id: u64, progress: &BenchProgress) {
        let (kind, _) = self.sources[&id];
        let Some(file) = &mut self.progress_file else { return };
        if !kind.has_pid(self.preferred_pid) {
            return;
        }
        // The gaps are in the benchmark's final report.
        let progress = BenchProgress { pauses_us: None, ..*progress };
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

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    pub(crate) fn kill(node: u64, role: Role) -> Event {
        Event::Kill {
            node,
            role,
            pid: 7,
            signal: "SIGKILL".to_owned(),
            running: 2,
            nodes: 3,
            power_loss: false,
        }
    }

    /// The progress up to `end_ms`. `pause_ms` is the start and end of the longest gap.
    pub(crate) fn progress(end_ms: u64, pause_ms: [u64; 2], waiting_ms: u64) -> BenchProgress {
        BenchProgress {
            mono_us: end_ms * 1000,
            writes: 1,
            gap_us: (pause_ms[1] - pause_ms[0]) * 1000,
            gap_end_us: pause_ms[1] * 1000,
            waiting_us: waiting_ms * 1000,
            outage_min_us: Some(20_000),
            ..BenchProgress::default()
        }
    }

    #[test]
    fn source_is_the_preferred_bench_then_the_busiest_then_the_commit_index() {
        let benches = [1, 2].map(|pid| SourceKind::Bench { pid: Some(pid) });
        let table =
            [(Some(1), [5, 9], 50), (None, [5, 9], 60), (Some(1), [0, 9], 60), (None, [0, 0], 70)];
        for (preferred, [first, second], expected_ms) in table {
            let tracker = CostTracker::default();
            tracker.prefer_bench(preferred);
            let kinds = [benches[0], benches[1], SourceKind::CommitIndex];
            let sources = kinds.map(|kind| tracker.add_source(kind));
            for (source, writes) in sources.iter().zip([first, second, 0]) {
                source.record(&BenchProgress { writes, ..progress(1000, [948, 950], 0) });
            }
            assert_eq!(tracker.has_bench(1_000_000), second > 0);
            assert!(!tracker.has_bench(2_000_000), "the benchmarks have stopped reporting");
            tracker.record(1_000_000, &kill(2, Role::Leader));
            for (source, length_ms) in sources.iter().zip([50, 60, 70]) {
                source.record(&progress(1400, [999, 999 + length_ms], 0));
            }
            assert_eq!(tracker.latest().unwrap().effect, WriteEffect::Stopped(expected_ms * 1000));
        }
    }

    /// A rolling restart is one command with several faults.
    #[test]
    fn effect_of_several_faults_is_the_worst() {
        let tracker = CostTracker::default();
        let bench = tracker.add_source(SourceKind::Bench { pid: None });
        bench.record(&progress(1000, [948, 950], 0));
        tracker.record(1_000_000, &kill(2, Role::Leader));
        bench.record(&progress(1400, [999, 1050], 0));
        tracker.record(1_500_000, &kill(3, Role::Follower));
        let effect = |from_us, to_us| tracker.effect(Window { from_us, to_us });
        assert_eq!(effect(0, 1_500_000), WriteEffect::Pending);
        bench.record(&progress(1900, [1600, 1602], 0));
        assert_eq!(effect(0, 1_500_000), WriteEffect::Stopped(51_000));
        assert_eq!(effect(1_400_000, 1_500_000), WriteEffect::None);
        assert_eq!(effect(1_600_000, 1_700_000), WriteEffect::Unknown);

        // The worst outage may have occurred during the stall.
        tracker.record(2_000_000, &kill(1, Role::Follower));
        bench.record(&BenchProgress { stalled_us: 900_000, ..progress(2900, [1910, 1912], 0) });
        bench.record(&progress(3300, [3200, 3202], 0));
        assert_eq!(effect(0, 2_000_000).to_string(), "writes stopped for 51 ms or longer");
    }
}
