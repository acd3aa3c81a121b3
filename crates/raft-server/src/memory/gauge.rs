//! Watermark-based load shedding under memory pressure.
//!
//! The budget adds up estimates, which miss copies and fragmentation. The gauge reads the kernel's
//! accounting, so it works whatever the cause. It acts at fixed watermarks:
//!
//! | share of the limit | the node... |
//! |---|---|
//! | 62 % | returns freed memory to the system |
//! | 70 % | drops its history |
//! | 76 % | cancels slow downloads and streams, and rejects new streams and large reads |
//! | 82 % | delays writes, and compacts its log |
//! | 88 % | closes all client connections |
//!
//! If usage stays above 76 %, the node escalates through the [`Stage`]s. If it stays near 70 %, or
//! escalation has not helped, [`Fragmentation`] decides whether to reload the state.
//!
//! In this module, a *release* returns freed memory to the system, and an *eviction* closes all
//! client connections.

use std::future::poll_fn;
use std::pin::pin;
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use raft_console::units::ByteSize;
use raft_replica::{MemoryUse, PressureLevel};
use tokio::sync::{Notify, watch};

use super::available::allocated;
use super::fragmentation::{Fragmentation, Sample};
use super::release::{release, release_current_thread};
use super::scavenger::Scavenger;
use crate::logging::throttle::LogThrottle;

/// The watermarks, as percentages of the limit.
const RELEASE_WATERMARK: u64 = 62;
const HISTORY_WATERMARK: u64 = 70;
const CLIENTS_WATERMARK: u64 = 76;
const WRITES_WATERMARK: u64 = 82;
const CONNECTIONS_WATERMARK: u64 = 88;

/// If usage excluding the MVCC history is above this watermark, a typical history (that of a node
/// at its quota) no longer fits below [`HISTORY_WATERMARK`].
const HEADROOM_WATERMARK: u64 = 66;

/// The sampling interval below and above the first watermark.
const INTERVAL: Duration = Duration::from_millis(10);
const SHORT_INTERVAL: Duration = Duration::from_millis(2);

/// The process must grow by 1/32 before a release or an eviction is repeated. Otherwise, a process
/// that needs all its memory would retry them endlessly.
const GROWTH_DIVISOR: u64 = 32;

/// Under memory pressure, a release is retried even without growth, after `RELEASE_COOLDOWN` plus
/// `RELEASE_COOLDOWN_FACTOR` times the last release's duration.
const RELEASE_COOLDOWN: Duration = Duration::from_millis(20);
const RELEASE_COOLDOWN_FACTOR: u32 = 10;

/// How long each stage has to take effect.
const STAGE_DURATION: Duration = Duration::from_millis(500);

/// Tracks process memory. Each thread that allocates for requests must run
/// [`MemoryGauge::watch_releases`].
#[derive(Debug, Default)]
pub(crate) struct MemoryGauge {
    state: Mutex<GaugeState>,
    pub(crate) scavenger: Scavenger,
    eviction: Notify,
    warnings: LogThrottle<PressureLevel>,
}

#[derive(Debug, Default)]
struct GaugeState {
    /// The memory that the process may use, and whether it all belongs to the node.
    limit: u64,
    is_enforced: bool,
    used: u64,
    /// The total of the replica's estimates.
    estimate: u64,
    next_sample_at: Option<Instant>,
    /// The size of the process after the last release, and when the next may follow without growth.
    used_after_release: u64,
    next_release_at: Option<Instant>,
    /// The thread that performed the last release.
    releaser: watch::Sender<Option<ThreadId>>,
    /// The process size at the last eviction, or 0 once the pressure has subsided.
    used_at_eviction: u64,
    /// The current escalation stage, and when it started.
    pressure: Option<(Stage, Instant)>,
    replaces_state: bool,
    fragmentation: Fragmentation,
}

/// The replica's memory usage and activity.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ReplicaLoad {
    pub(super) estimates: MemoryUse,
    pub(super) is_building: bool,
    pub(super) is_loading: bool,
}

/// The escalation stages under sustained memory pressure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Slow clients lose their streams and responses.
    Clients,
    /// Writes are delayed until a snapshot compacts the log.
    Log,
    /// The node reloads its state to defragment the heap.
    State,
    /// The node has closed its client connections, and continues with the memory that it has.
    Exhausted,
}

impl MemoryGauge {
    /// Sets the process's memory limit. If `is_enforced` is false, the gauge only returns freed
    /// memory to the system, and never sheds load.
    pub(crate) fn set_limit(&self, limit: u64, is_enforced: bool) {
        let mut state = self.state.lock();
        state.limit = limit;
        state.is_enforced = is_enforced;
    }

    /// Returns what the replica must do now to relieve memory pressure.
    pub(super) fn relief(&self, replica: ReplicaLoad) -> PressureLevel {
        let now = Instant::now();
        let mut state = self.state.lock();
        state.estimate = replica.estimates.total();
        self.measure_if_due(&mut state, now);
        if state.advance(now, replica) {
            self.evict(&mut state);
        }
        let relief = state.relief();
        // On a full disk, a reload can wait indefinitely for its snapshot.
        let reloads_soon = relief == PressureLevel::Reload && replica.is_building;
        state.replaces_state = replica.is_loading || reloads_soon;
        if relief != PressureLevel::None && self.warnings.allows(relief) {
            state.warn(match relief {
                PressureLevel::None | PressureLevel::DropHistory => "dropping the history",
                PressureLevel::ShortenLog => "rejecting new streams and large reads",
                PressureLevel::RefuseGrowth => "rejecting writes that need more",
                PressureLevel::StopWrites => "delaying writes",
                PressureLevel::Reload => "reloading the state to reduce fragmentation",
            });
        }
        relief
    }

    /// Measures the headroom for reads and streams, in bytes. 0 under memory pressure.
    pub(crate) fn free(&self) -> u64 {
        let mut state = self.state.lock();
        if !state.is_enforced {
            return u64::MAX;
        }
        state.next_sample_at = None;
        self.measure_if_due(&mut state, Instant::now());
        if state.is_above(CLIENTS_WATERMARK) {
            0
        } else {
            state.watermark(WRITES_WATERMARK) - state.used
        }
    }

    /// Whether the replica is freeing its state to load a snapshot, or is about to.
    pub(crate) fn replaces_state(&self) -> bool {
        self.state.lock().replaces_state
    }

    /// Waits until all client connections must be closed. Each poll also takes a sample if one is
    /// due, because a connection can exhaust memory between turns.
    pub(crate) async fn eviction(&self) {
        let mut evicted = pin!(self.eviction.notified());
        poll_fn(|context| {
            self.measure_if_due(&mut self.state.lock(), Instant::now());
            evicted.as_mut().poll(context)
        })
        .await;
    }

    /// Returns freed memory to the system before a snapshot is loaded, unless there is already
    /// space for the new state, which can take a third of the limit.
    pub(crate) fn release_before_loading(&self) {
        let mut state = self.state.lock();
        state.fragmentation.record_loading();
        if state.limit / 4 < allocated() {
            state.release();
        }
    }

    /// Returns freed memory to the system after each peak, regardless of the watermarks.
    pub(crate) async fn run_scavenger(&self) {
        self.scavenger.run(|| self.state.lock().estimate).await;
    }

    /// Releases the memory of the calling thread whenever the scavenger or another thread releases
    /// memory. Never returns.
    pub(crate) async fn watch_releases(&self) {
        tokio::join!(self.scavenger.assist(), self.follow_releaser());
    }

    async fn follow_releaser(&self) {
        let mut releaser = self.state.lock().releaser.subscribe();
        while releaser.changed().await.is_ok() {
            if *releaser.borrow_and_update() != Some(thread::current().id()) {
                release_current_thread();
                let mut state = self.state.lock();
                state.used_after_release = state.used_after_release.min(allocated());
            }
        }
    }

    fn measure_if_due(&self, state: &mut GaugeState, now: Instant) {
        // The limit is unknown until the first turn.
        if state.limit == 0 || state.next_sample_at.is_some_and(|at| now < at) {
            return;
        }
        state.used = allocated();
        let is_large = state.watermark(RELEASE_WATERMARK) < state.used;
        let is_under_pressure =
            state.is_above(HISTORY_WATERMARK) || state.fragmentation.is_suspected();
        let may_retry = is_under_pressure && state.next_release_at.is_none_or(|at| at <= now);
        if is_large && (may_retry || has_grown(state.used_after_release, state.used)) {
            state.release();
        }
        state.next_sample_at = Some(now + if is_large { SHORT_INTERVAL } else { INTERVAL });
        if !state.is_above(CLIENTS_WATERMARK) {
            state.used_at_eviction = 0;
        } else if state.is_above(CONNECTIONS_WATERMARK)
            && has_grown(state.used_at_eviction, state.used)
        {
            self.evict(state);
        }
    }

    fn evict(&self, state: &mut GaugeState) {
        state.used_at_eviction = state.used;
        self.eviction.notify_waiters();
        // No other warning uses the key `PressureLevel::None`, so it stands for evictions here.
        if self.warnings.allows(PressureLevel::None) {
            state.warn("closing all client connections");
        }
    }
}

impl GaugeState {
    fn watermark(&self, percent: u64) -> u64 {
        self.limit / 100 * percent
    }

    fn is_above(&self, percent: u64) -> bool {
        self.is_enforced && self.watermark(percent) <= self.used
    }

    fn release(&mut self) {
        let started_at = Instant::now();
        self.releaser.send_replace(Some(thread::current().id()));
        release();
        self.used = allocated();
        self.used_after_release = self.used;
        self.next_release_at =
            Some(started_at + RELEASE_COOLDOWN + started_at.elapsed() * RELEASE_COOLDOWN_FACTOR);
    }

    /// Advances the escalation. Returns whether it has just reached the last stage.
    fn advance(&mut self, now: Instant, replica: ReplicaLoad) -> bool {
        let ReplicaLoad { estimates, is_building, is_loading } = replica;
        let is_busy = is_building || is_loading;
        let sample = Sample {
            limit: self.limit,
            state: estimates.state,
            unexplained: self.used.saturating_sub(estimates.total()),
            drops_history: self.is_above(HISTORY_WATERMARK),
            has_headroom: self.used.saturating_sub(estimates.history)
                < self.watermark(HEADROOM_WATERMARK),
            is_busy,
        };
        self.fragmentation.advance(now, sample);
        if is_loading {
            self.fragmentation.record_loading();
        }

        let (stage, since) = self.pressure.unwrap_or((Stage::Clients, now));
        let (next, next_since) = match stage {
            // These stages take effect only once the snapshot work completes.
            Stage::Log | Stage::State if is_busy => (stage, now),
            _ if now < since + STAGE_DURATION => (stage, since),
            Stage::Clients => (Stage::Log, now),
            Stage::Log => (Stage::State, now),
            Stage::State | Stage::Exhausted => (Stage::Exhausted, now),
        };
        self.pressure = self.is_above(CLIENTS_WATERMARK).then_some((next, next_since));
        self.pressure.is_some() && stage == Stage::State && next == Stage::Exhausted
    }

    fn relief(&self) -> PressureLevel {
        match self.pressure.map(|(stage, _)| stage) {
            _ if self.fragmentation.needs_reload() => PressureLevel::Reload,
            Some(Stage::Exhausted) if self.is_above(WRITES_WATERMARK) => {
                PressureLevel::RefuseGrowth
            }
            Some(Stage::Exhausted) => PressureLevel::ShortenLog,
            Some(Stage::State) => PressureLevel::Reload,
            Some(Stage::Log) => PressureLevel::StopWrites,
            _ if self.is_above(WRITES_WATERMARK) => PressureLevel::StopWrites,
            _ if self.is_above(HISTORY_WATERMARK) => PressureLevel::DropHistory,
            _ => PressureLevel::None,
        }
    }

    fn warn(&self, action: &str) {
        let in_whole_mib = |bytes: u64| ByteSize(bytes >> 20 << 20);
        let used = in_whole_mib(self.used);
        let limit = in_whole_mib(self.limit);
        tracing::warn!(%used, %limit, "the process is low on memory: {action}");
    }
}

fn has_grown(before: u64, now: u64) -> bool {
    before + before / GROWTH_DIVISOR < now
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the relief after each sample, taken `STAGE_DURATION` apart, and the eviction count.
    fn reliefs(steps: &[(u64, bool)]) -> (Vec<PressureLevel>, usize) {
        let mut state = GaugeState { limit: 100, is_enforced: true, ..GaugeState::default() };
        let mut now = Instant::now();
        let mut evictions = 0;
        let reliefs = steps.iter().map(|&(used, is_busy)| {
            state.used = used;
            now += STAGE_DURATION;
            let replica = ReplicaLoad { is_building: is_busy, ..ReplicaLoad::default() };
            evictions += usize::from(state.advance(now, replica));
            state.relief()
        });
        (reliefs.collect(), evictions)
    }

    #[test]
    fn short_peak_costs_only_the_history_or_a_delay() {
        let peaks = [69, 70, 76, 60, 82, 60].map(|used| (used, false));
        let none = PressureLevel::None;
        let history = PressureLevel::DropHistory;
        assert_eq!(
            reliefs(&peaks),
            (vec![none, history, history, none, PressureLevel::StopWrites, none], 0)
        );
    }

    /// Clients must eventually be able to delete keys.
    #[test]
    fn sustained_pressure_escalates_and_then_admits_writes() {
        let steps = [
            ((80, true), PressureLevel::DropHistory),
            ((80, true), PressureLevel::StopWrites),
            ((80, true), PressureLevel::StopWrites),
            ((80, false), PressureLevel::Reload),
            ((80, true), PressureLevel::Reload),
            ((80, false), PressureLevel::ShortenLog),
            ((99, false), PressureLevel::RefuseGrowth),
            ((50, false), PressureLevel::None),
        ];
        let (measured, expected): (Vec<_>, Vec<_>) = steps.into_iter().unzip();
        assert_eq!(reliefs(&measured), (expected, 1));
    }

    /// A process with a limit of 100 bytes and a state of 30 bytes.
    struct Process {
        gauge: GaugeState,
        now: Instant,
        fragmentation: u64,
        /// The binary and client buffers.
        other: u64,
        reloads: usize,
    }

    impl Process {
        fn started() -> Self {
            let gauge = GaugeState { limit: 100, is_enforced: true, ..GaugeState::default() };
            let mut process =
                Self { gauge, now: Instant::now(), fragmentation: 0, other: 5, reloads: 0 };
            process.run(1);
            process
        }

        /// Returns the relief after this many seconds.
        fn run(&mut self, seconds: u32) -> PressureLevel {
            let mut replica = ReplicaLoad::default();
            replica.estimates.state = 30;
            for _ in 0..10 * seconds {
                self.now += Duration::from_millis(100);
                self.gauge.used = replica.estimates.state + self.fragmentation + self.other;
                let before = self.gauge.relief();
                self.gauge.advance(self.now, replica);
                replica.is_loading =
                    before != PressureLevel::Reload && self.gauge.relief() == PressureLevel::Reload;
                if replica.is_loading {
                    self.fragmentation = 0;
                    self.reloads += 1;
                }
            }
            self.gauge.relief()
        }
    }

    #[test]
    fn persistent_fragmentation_triggers_a_reload() {
        let mut process = Process::started();
        process.fragmentation = 37;
        assert_eq!((process.run(1), process.reloads), (PressureLevel::DropHistory, 0));
        assert_eq!((process.run(9), process.reloads), (PressureLevel::None, 1));

        // The process falls just below the watermark whenever it has dropped its history.
        process.fragmentation = 35;
        process.run(1);
        process.fragmentation = 34;
        assert_eq!((process.run(9), process.reloads), (PressureLevel::None, 2));
    }

    #[test]
    fn short_peaks_and_harmless_gaps_cause_no_reload() {
        let mut process = Process::started();
        process.fragmentation = 20;
        for _ in 0..100 {
            process.other = 24;
            process.run(1);
            process.other = 5;
            process.run(1);
        }
        process.other = 18;
        assert_eq!((process.run(100), process.reloads), (PressureLevel::None, 0));
    }

    #[test]
    fn ineffective_reload_is_retried_only_for_new_fragmentation() {
        let mut process = Process::started();
        process.other = 42;
        assert_eq!((process.run(3600), process.reloads), (PressureLevel::DropHistory, 1));
        process.other = 5;
        process.run(1);
        process.fragmentation = 37;
        assert_eq!((process.run(10), process.reloads), (PressureLevel::None, 2));
    }

    /// After the last stage, clients delete keys. The freed memory remains as fragmentation.
    #[test]
    fn deletions_end_an_exhausted_shortage() {
        let mut process = Process::started();
        process.other = 55;
        assert_eq!((process.run(3600), process.reloads), (PressureLevel::RefuseGrowth, 1));
        let mut replica = ReplicaLoad::default();
        replica.estimates.state = 10;
        for seconds in [1, 4] {
            process.gauge.advance(process.now + Duration::from_secs(seconds), replica);
        }
        assert_eq!(process.gauge.relief(), PressureLevel::Reload);
    }

    #[test]
    fn limit_of_a_shared_process_has_no_effect() {
        let gauge = MemoryGauge::default();
        gauge.set_limit(100, false);
        assert_eq!(gauge.relief(ReplicaLoad::default()), PressureLevel::None);
        assert_eq!(gauge.free(), u64::MAX);
        gauge.set_limit(100, true);
        assert_eq!(gauge.relief(ReplicaLoad::default()), PressureLevel::StopWrites);
        assert_eq!(gauge.free(), 0);
    }
}
