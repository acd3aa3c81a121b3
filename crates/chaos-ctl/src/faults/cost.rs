//! Measures and reports the cost of a manual or random fault: the length of the write outage. If no
//! benchmark is reporting write pauses, the supervisor infers them from the commit index.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use chaos_files::outage::{EFFECT_MAX_US, Window, WriteEffect};
use chaos_files::progress::BenchProgress;
use parking_lot::Mutex;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::bench_listener::BenchListener;
use super::command_server::CommandServer;
use crate::control::{ControlResponse, PendingCommand};
use crate::events::cost::{PauseSource, SourceKind};
use crate::events::{Event, monotonic_us};
use crate::exit::Failure;
use crate::observe::StatusPoller;
use crate::supervisor::Supervisor;

/// How long the commit index is observed before the fault.
const OBSERVATION_PERIOD: Duration = Duration::from_millis(100);
/// How much longer the commit index is observed if it is advancing slowly.
const EXTRA_OBSERVATION_PERIOD: Duration = Duration::from_millis(400);
/// If the commit index advances fewer times than this, the workload is too light to measure an
/// outage.
const STEPS_MIN: u32 = 5;
/// How long to wait for an outage to end, in microseconds.
const OUTAGE_TIMEOUT_US: u64 = 3_000_000;
/// How often the supervisor checks whether an outage has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// Polls the commit index until dropped, and reports each period in which it stalls as a write gap.
#[derive(Debug)]
struct CommitObserver {
    /// How many times the index has advanced.
    steps: Arc<AtomicU32>,
    /// The task holds only a weak reference, because aborting it is asynchronous.
    _source: Arc<PauseSource>,
    _task: JoinSet<()>,
}

impl CommitObserver {
    fn start(nodes: StatusPoller, source: PauseSource) -> Self {
        let steps = Arc::new(AtomicU32::new(0));
        let source = Arc::new(source);
        let counter = Arc::clone(&steps);
        let weak = Arc::downgrade(&source);
        // The highest index, and when it was first seen.
        let highest = Mutex::new((0, 0));
        let on_commit = move |index| {
            let mut highest = highest.lock();
            let (before, since_us) = *highest;
            let mono_us = monotonic_us();
            let mut progress = BenchProgress { mono_us, ..BenchProgress::default() };
            if index > before {
                *highest = (index, mono_us);
            }
            let has_seen_commit = before > 0;
            if has_seen_commit && index > before {
                counter.fetch_add(1, Ordering::Relaxed);
                progress.gap_us = mono_us - since_us;
                progress.gap_end_us = mono_us;
            } else if has_seen_commit {
                progress.waiting_us = mono_us - since_us;
            }
            if let Some(source) = weak.upgrade() {
                source.record(&progress);
            }
        };
        let mut task = JoinSet::new();
        task.spawn(async move { nodes.follow_commits(on_commit).await });
        Self { steps, _source: source, _task: task }
    }

    fn steps(&self) -> u32 {
        self.steps.load(Ordering::Relaxed)
    }
}

/// The state just before a fault.
#[derive(Debug)]
pub(super) struct StateBefore {
    /// `None` if a benchmark is reporting, or the workload is too light.
    _observer: Option<CommitObserver>,
    at_us: u64,
}

/// A fault whose cost is being measured.
#[derive(Debug)]
pub(super) struct MeasuredFault {
    /// The pending command and its response so far. `None` if no user is waiting.
    pub(super) command: Option<(PendingCommand, Vec<String>)>,
    /// The window in which the fault was injected.
    injection: Window,
    _before: StateBefore,
    /// Whether the event log already says that writes have stopped. A later note gives the length.
    is_announced: bool,
}

impl MeasuredFault {
    /// Whether to respond now: either the outage has ended and the leader is known, or the outage
    /// is lasting too long to keep the user waiting.
    fn is_due(&self, effect: WriteEffect, can_elect: bool, has_leader: bool) -> bool {
        let elapsed_us = monotonic_us().saturating_sub(self.injection.from_us);
        let is_stuck = !can_elect && effect != WriteEffect::Pending && elapsed_us >= EFFECT_MAX_US;
        let is_over = effect.is_final() && has_leader;
        let is_overdue = is_stuck || elapsed_us >= OUTAGE_TIMEOUT_US;
        is_over || (is_overdue && !self.is_announced)
    }
}

/// The measurements in progress.
#[derive(Debug, Default)]
pub(super) struct CostReports {
    /// Receives write-stall reports from load generators.
    benches: Option<BenchListener>,
    measured: Vec<MeasuredFault>,
}

impl CostReports {
    /// Starts receiving write gap reports from load generators.
    pub(super) fn listen_to_benches(&mut self, supervisor: &mut Supervisor) {
        let path = supervisor.cluster().run_dir().load_socket();
        let health = supervisor.watch_health();
        let journal = supervisor.journal();
        match BenchListener::start(&path, journal.costs.clone(), health, journal.sink.clone()) {
            Ok(listener) => self.benches = Some(listener),
            Err(error) => tracing::warn!(%error, "load generators cannot report to the supervisor"),
        }
    }

    /// Prepares the measurement. Unless a benchmark is reporting, briefly observes the commit index
    /// to distinguish an outage from a normal pause.
    pub(super) async fn observe_writes(
        supervisor: &mut Supervisor,
    ) -> Result<StateBefore, Failure> {
        let costs = supervisor.journal().costs.clone();
        let mut observer = None;
        if !costs.has_bench(monotonic_us()) {
            let source = costs.add_source(SourceKind::CommitIndex);
            let started = CommitObserver::start(supervisor.poller(), source);
            supervisor.wait_until(OBSERVATION_PERIOD, |_| false).await?;
            // Stop observing if the index is idle or advancing quickly.
            let is_clear = |_: &_| !(1..STEPS_MIN).contains(&started.steps());
            supervisor.wait_until(EXTRA_OBSERVATION_PERIOD, is_clear).await?;
            if started.steps() >= STEPS_MIN {
                observer = Some(started);
            }
        }
        Ok(StateBefore { _observer: observer, at_us: monotonic_us() })
    }

    /// Starts measuring the cost of a fault. Returns `None` if no workload was observed.
    pub(super) fn measure(
        &mut self,
        supervisor: &mut Supervisor,
        before: StateBefore,
    ) -> Option<&mut MeasuredFault> {
        let injection = Window { from_us: before.at_us, to_us: monotonic_us() };
        if supervisor.journal().costs.effect(injection) == WriteEffect::Unknown {
            return None;
        }
        let fault =
            MeasuredFault { command: None, injection, _before: before, is_announced: false };
        self.measured.push(fault);
        self.measured.last_mut()
    }

    /// When to poll the pending cost measurements next.
    pub(super) fn next_poll(&self) -> Option<Instant> {
        (!self.measured.is_empty()).then(|| Instant::now() + POLL_INTERVAL)
    }

    /// Responds to the commands whose cost is known, or to all of them if the run is about to end.
    pub(super) async fn report(
        &mut self,
        supervisor: &mut Supervisor,
        server: &CommandServer,
        is_stopping: bool,
    ) {
        let can_elect = supervisor.has_quorum();
        let has_leader = !supervisor.is_leaderless();
        for mut fault in std::mem::take(&mut self.measured) {
            let effect = supervisor.journal().costs.effect(fault.injection);
            let is_due = fault.is_due(effect, can_elect, has_leader);
            let would_stay_unreported = is_stopping && !fault.is_announced;
            if is_due || would_stay_unreported {
                if effect.is_final() {
                    // The leader may have changed since the last poll.
                    supervisor.observe().await;
                }
                let text = supervisor.journal().costs.cost(fault.injection).to_string();
                supervisor.journal().record(&Event::Note { text: text.clone(), is_cost: true });
                if let Some((command, mut lines)) = fault.command.take() {
                    lines.push(text);
                    server
                        .respond(supervisor.journal(), command, ControlResponse::Done { lines })
                        .await;
                }
                fault.is_announced = true;
                let can_commit = can_elect && has_leader;
                if effect.is_final() || (can_commit && effect != WriteEffect::Pending) {
                    continue;
                }
            }
            if !is_stopping {
                self.measured.push(fault);
            }
        }
    }
}
