//! Load shedding under memory pressure.
//!
//! The replica's estimates miss copies and fragmentation. These rules use the kernel's accounting,
//! so they work whatever the cause. They act at fixed [`Watermark`]s. If usage stays above 76 %,
//! the node escalates through the [`Stage`]s. If it stays near 70 %, or escalation has not helped,
//! [`Fragmentation`] decides whether to reload the state.

use std::time::Duration;

use raft_core::Instant;

use super::fragmentation::{Fragmentation, Sample};
use super::gauge::{ProcessLimit, Watermark};
use crate::{MemoryUse, PressureLevel};

/// How long each stage has to take effect.
const STAGE_DURATION: Duration = Duration::from_millis(500);

/// Decides how far the replica must degrade.
#[derive(Debug, Default)]
pub(super) struct Pressure {
    level: PressureLevel,
    /// The current escalation stage, and when it started.
    stage: Option<(Stage, Instant)>,
    has_just_run_out: bool,
    pub(super) fragmentation: Fragmentation,
}

/// The replica's estimates, and whether it is building or loading a snapshot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Activity {
    pub(super) usage: MemoryUse,
    pub(super) is_busy: bool,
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

impl Pressure {
    pub(super) fn level(&self) -> PressureLevel {
        self.level
    }

    /// Whether the last sample made the escalation reach [`Stage::Exhausted`].
    pub(super) fn has_just_run_out(&self) -> bool {
        self.has_just_run_out
    }

    /// Records that the process uses `used` bytes.
    pub(super) fn advance(
        &mut self,
        now: Instant,
        used: u64,
        limit: ProcessLimit,
        Activity { usage, is_busy }: Activity,
    ) {
        let is_above = |watermark| limit.is_above(watermark, used);
        let sample = Sample {
            limit: limit.bytes,
            state: usage.state,
            unexplained: used.saturating_sub(usage.total()),
            drops_history: is_above(Watermark::History),
            has_headroom: used.saturating_sub(usage.history) < limit.bytes_at(Watermark::Headroom),
            is_busy,
        };
        self.fragmentation.advance(now, sample);

        let before = self.stage.map(|(stage, _)| stage);
        self.stage = is_above(Watermark::Clients).then(|| self.escalate(now, is_busy));
        let stage = self.stage.map(|(stage, _)| stage);
        self.has_just_run_out = stage == Some(Stage::Exhausted) && stage != before;
        self.level = match stage {
            _ if self.fragmentation.needs_reload() => PressureLevel::Reload,
            Some(Stage::Exhausted) if is_above(Watermark::Writes) => PressureLevel::RefuseGrowth,
            Some(Stage::Exhausted) => PressureLevel::ShortenLog,
            Some(Stage::State) => PressureLevel::Reload,
            Some(Stage::Log) => PressureLevel::StopWrites,
            _ if is_above(Watermark::Writes) => PressureLevel::StopWrites,
            _ if is_above(Watermark::History) => PressureLevel::DropHistory,
            _ => PressureLevel::None,
        };
    }

    fn escalate(&self, now: Instant, is_busy: bool) -> (Stage, Instant) {
        let (stage, since) = self.stage.unwrap_or((Stage::Clients, now));
        match stage {
            // These stages take effect only once the snapshot work completes.
            Stage::Log | Stage::State if is_busy => (stage, now),
            _ if now.since(since) < STAGE_DURATION => (stage, since),
            Stage::Clients => (Stage::Log, now),
            Stage::Log => (Stage::State, now),
            Stage::State | Stage::Exhausted => (Stage::Exhausted, now),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMIT: ProcessLimit = ProcessLimit { bytes: 100, is_enforced: true };

    fn activity(state: u64, is_busy: bool) -> Activity {
        Activity { usage: MemoryUse { state, ..MemoryUse::default() }, is_busy }
    }

    /// Returns the level after each sample, taken `STAGE_DURATION` apart, and how often the
    /// escalation ran out of stages.
    fn levels(steps: &[(u64, bool)]) -> (Vec<PressureLevel>, usize) {
        let mut pressure = Pressure::default();
        let mut now = Instant(0);
        let mut exhaustions = 0;
        let levels = steps.iter().map(|&(used, is_busy)| {
            now = now.after(STAGE_DURATION);
            pressure.advance(now, used, LIMIT, activity(0, is_busy));
            exhaustions += usize::from(pressure.has_just_run_out());
            pressure.level()
        });
        (levels.collect(), exhaustions)
    }

    #[test]
    fn short_peak_costs_only_the_history_or_a_delay() {
        let peaks = [69, 70, 76, 60, 82, 60].map(|used| (used, false));
        let none = PressureLevel::None;
        let history = PressureLevel::DropHistory;
        assert_eq!(
            levels(&peaks),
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
        assert_eq!(levels(&measured), (expected, 1));
    }

    /// A process with a limit of 100 bytes and a state of 30 bytes.
    struct Process {
        pressure: Pressure,
        now: Instant,
        fragmentation: u64,
        /// The binary and client buffers.
        other: u64,
        reloads: usize,
    }

    impl Process {
        fn started() -> Self {
            let pressure = Pressure::default();
            let mut process =
                Self { pressure, now: Instant(0), fragmentation: 0, other: 5, reloads: 0 };
            process.run(1);
            process
        }

        /// Returns the level after this many seconds.
        fn run(&mut self, seconds: u32) -> PressureLevel {
            let mut is_loading = false;
            for _ in 0..10 * seconds {
                self.now = self.now.after(Duration::from_millis(100));
                let used = 30 + self.fragmentation + self.other;
                let was_reloading = self.pressure.level() == PressureLevel::Reload;
                self.pressure.advance(self.now, used, LIMIT, activity(30, is_loading));
                is_loading = !was_reloading && self.pressure.level() == PressureLevel::Reload;
                if is_loading {
                    self.pressure.fragmentation.record_loading();
                    self.fragmentation = 0;
                    self.reloads += 1;
                }
            }
            self.pressure.level()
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
        for seconds in [1, 4] {
            let now = process.now.after(Duration::from_secs(seconds));
            process.pressure.advance(now, 85, LIMIT, activity(10, false));
        }
        assert_eq!(process.pressure.level(), PressureLevel::Reload);
    }
}
