//! Attributes pauses to a fault while the workload is still running, and describes the result.

use std::collections::{BTreeSet, VecDeque};
use std::fmt;

use raft_console::numbers::HumanMicros;

use super::{FaultSpan, Pauses, Window, WriteLog, outage_min_us, recurring_threshold_us};
use crate::progress::BenchProgress;

/// Retention limits for finished pauses, by age and by count.
const RETENTION_US: u64 = 5_000_000;
const RETAINED_MAX: usize = 50_000;
/// The number of stalls to retain.
const STALLS_MAX: usize = 1000;
/// The default value of `bench --outages-from`. Used if the benchmark's progress updates do not
/// include `outage_min_us`.
const FLOOR_US: u64 = 100_000;

/// A fault's effect on writes. Displays as a sentence fragment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WriteEffect {
    /// No workload was measured.
    Unknown,
    /// The measurement is not complete yet.
    Pending,
    /// There was no outage.
    None,
    /// There was an outage of this many microseconds.
    Stopped(u64),
    /// The outage is ongoing, and has lasted this long.
    StillStopped(u64),
    /// The outage lasted this long or longer: the measurement ended during it.
    StoppedAtLeast(u64),
    /// The workload itself stalled, so it may have missed all or part of an outage. Holds the
    /// length of the part that it observed.
    Stalled(Option<u64>),
}

impl WriteEffect {
    /// The effect of a fault with this observed outage.
    pub fn of(outage_us: Option<u64>, workload_stalled: bool) -> Self {
        if workload_stalled {
            Self::Stalled(outage_us)
        } else {
            outage_us.map_or(Self::None, Self::Stopped)
        }
    }

    /// Whether the effect will not change any more.
    pub fn is_final(self) -> bool {
        !matches!(self, Self::Pending | Self::StillStopped(_))
    }

    /// The length of the outage so far.
    pub fn outage_us(self) -> Option<u64> {
        match self {
            Self::Stopped(us) | Self::StillStopped(us) | Self::StoppedAtLeast(us) => Some(us),
            Self::Stalled(us) => us,
            Self::Unknown | Self::Pending | Self::None => None,
        }
    }

    /// The length of the outage, marked if it is only a lower bound: `48 ms or longer`.
    pub fn length_text(self) -> Option<String> {
        let bound = if matches!(self, Self::Stopped(_)) { "" } else { " or longer" };
        Some(format!("{}{bound}", HumanMicros(self.outage_us()?)))
    }
}

impl fmt::Display for WriteEffect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Unknown => f.write_str("no workload was running, so the cost is unknown"),
            Self::Pending => f.write_str("the cost is not known yet"),
            Self::None => f.write_str("there was no write outage"),
            Self::Stopped(us) => write!(f, "writes stopped for {}", HumanMicros(us)),
            Self::StillStopped(us) => {
                write!(f, "writes have been stopped for {}", HumanMicros(us).rounded())
            }
            Self::Stalled(None) => {
                f.write_str("the workload itself stalled, so the cost is unknown")
            }
            Self::StoppedAtLeast(us) | Self::Stalled(Some(us)) => {
                write!(f, "writes stopped for {} or longer", HumanMicros(us))
            }
        }
    }
}

/// The recent pauses of a running workload.
#[derive(Debug, Default)]
pub struct LivePauses {
    finished: VecDeque<Window>,
    failovers: BTreeSet<Window>,
    /// The workload's latest stalls. They do not expire, because a pause can have any length.
    stalls: VecDeque<Window>,
    writes: WriteLog,
    latest: BenchProgress,
    /// The latest time at which a write is known to have been acknowledged.
    acknowledged_us: u64,
    /// The outage threshold, derived from the pauses before the first fault.
    threshold_us: Option<u64>,
    /// The time from which pauses are kept for longer than [`RETENTION_US`].
    retain_from_us: Option<u64>,
}

impl LivePauses {
    /// Records a progress update.
    pub fn record(&mut self, progress: &BenchProgress) {
        let longest = [(progress.gap_end_us, progress.gap_us)];
        for &(end_us, length_us) in progress.pauses_us.as_deref().unwrap_or(&longest) {
            let pause = Window::ending_at(end_us, length_us);
            if length_us > 0 && Some(pause) != progress.failover {
                self.finished.push_back(pause);
            }
        }
        self.finished.extend(progress.failover);
        self.failovers.extend(progress.failover);

        let recent_from_us = progress.mono_us.saturating_sub(RETENTION_US);
        let cutoff_us = recent_from_us.min(self.retain_from_us.unwrap_or(u64::MAX));
        while let Some(&oldest) = self.finished.front()
            && (oldest.to_us < cutoff_us || self.finished.len() > RETAINED_MAX)
        {
            self.finished.pop_front();
            self.failovers.remove(&oldest);
        }
        self.writes.record(progress);
        self.writes.forget(cutoff_us, RETAINED_MAX);
        if progress.stalled_us > 0 {
            self.stalls.push_front(Window::ending_at(progress.mono_us, progress.stalled_us));
            self.stalls.truncate(STALLS_MAX);
        }
        self.acknowledged_us = self.acknowledged_us.max(progress.gap_end_us);
        self.latest = progress.clone();
    }

    /// The latest time at which a write is known to have been acknowledged.
    pub fn acknowledged_us(&self) -> u64 {
        self.acknowledged_us
    }

    /// The recent writes of each node's clients.
    pub fn writes(&self) -> &WriteLog {
        &self.writes
    }

    /// The latest progress.
    pub fn latest(&self) -> &BenchProgress {
        &self.latest
    }

    /// Retains pauses that end at or after this time, regardless of age.
    pub fn keep_from(&mut self, mono_us: u64) {
        self.retain_from_us = Some(mono_us);
    }

    /// The ongoing pause. All earlier pauses have already been reported.
    pub fn current(&self) -> Window {
        Window::ending_at(self.latest.mono_us, self.latest.waiting_us)
    }

    /// The pauses that have ended since `fault_us`. The first call derives an outage threshold from
    /// the pauses before that time, and later calls reuse it.
    pub fn since(&mut self, fault_us: u64) -> Pauses {
        let threshold_us = self.threshold_us.unwrap_or_else(|| self.threshold_before(fault_us));
        self.threshold_us = Some(threshold_us);
        Pauses {
            all: self.finished.iter().copied().filter(|pause| fault_us < pause.to_us).collect(),
            failovers: self.failovers.clone(),
            stalls: self.stalls.iter().copied().filter(|stall| fault_us < stall.to_us).collect(),
            outage_min_us: threshold_us.max(self.latest.outage_min_us.unwrap_or(0)),
        }
    }

    /// The effect of a fault so far. `has_ended` is true if the workload has finished.
    pub fn effect(&mut self, fault: FaultSpan, has_ended: bool) -> WriteEffect {
        let mut pauses = self.since(fault.at_us);
        let current = self.current();
        if current.length_us() > 0 && fault.at_us < current.to_us {
            pauses.all.push(current);
        }
        // Every pause that can be an effect of the fault has ended.
        let is_complete = fault.at_us < current.to_us && !pauses.is_effect(current, fault.at_us);
        // The first write after the loss of the leader sees the failover, however late it is sent.
        let awaits_failover = fault.hit_leader
            && self.acknowledged_us <= fault.at_us
            && pauses.all.contains(&current);
        let cost = pauses.attribute(&[fault])[0];
        match cost.first.or(awaits_failover.then_some(current)) {
            Some(gap) if gap == current && has_ended => {
                WriteEffect::StoppedAtLeast(gap.length_us())
            }
            Some(gap) if gap == current => WriteEffect::StillStopped(gap.length_us()),
            Some(gap) if is_complete || has_ended || self.failovers.contains(&gap) => {
                // A later stall cannot hide any part of this outage.
                let has_stalled = pauses.has_stalled(Window { from_us: fault.at_us, ..gap });
                WriteEffect::of(Some(gap.length_us()), has_stalled)
            }
            None if is_complete => WriteEffect::of(None, cost.workload_stalled),
            None if has_ended => WriteEffect::Unknown,
            _ => WriteEffect::Pending,
        }
    }

    fn threshold_before(&self, fault_us: u64) -> u64 {
        let mut before: Vec<Window> =
            self.finished.iter().copied().filter(|pause| pause.to_us <= fault_us).collect();
        before.sort_unstable_by_key(|pause| pause.length_us());
        let median_us = before.get(before.len() / 2).map_or(0, |pause| pause.length_us());
        let has_threshold = self.latest.outage_min_us.is_some();
        let estimate_us = if has_threshold { 0 } else { outage_min_us(median_us, FLOOR_US) };
        estimate_us.max(recurring_threshold_us(&before, fault_us))
    }
}
