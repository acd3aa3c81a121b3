//! Attributes outages to faults. See `docs/dev/benchmark-statistics.md`.
//!
//! A *pause* is a period in which writes were pending and none was acknowledged; it is not the
//! `pause` fault (SIGSTOP). It is an *outage* if it is unusually long for its workload. A
//! *failover* is a pause that ends with a new leader or term.

mod live;
mod partial;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use self::live::{LivePauses, WriteEffect};
pub use self::partial::{PartialOutage, WriteLog};
use crate::load_report::{GapSummary, LoadReport};
use raft_console::numbers::micros;

/// A pause can be the direct effect of a fault only if it begins within this time after the fault.
pub const EFFECT_MAX_US: u64 = 300_000;

/// The shortest pause that a scenario's clients report. Shorter pauses are rounded up to it.
pub const SHORT_PAUSE_US: u64 = 2000;

/// The outage threshold for a workload with this median interval between writes. It is at least
/// `floor_us`.
pub fn outage_min_us(median_us: u64, floor_us: u64) -> u64 {
    median_us.saturating_mul(20).max(floor_us)
}

/// An interval on the monotonic clock, in microseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Window {
    /// The start.
    pub from_us: u64,
    /// The end.
    pub to_us: u64,
}

impl Window {
    /// The interval of this length that ends at `to_us`.
    pub fn ending_at(to_us: u64, length_us: u64) -> Self {
        Self { from_us: to_us.saturating_sub(length_us), to_us }
    }

    /// The length.
    pub fn length_us(self) -> u64 {
        self.to_us.saturating_sub(self.from_us)
    }

    /// Whether this pause can be the direct effect of a fault at this time.
    pub fn is_effect_of(self, fault_us: u64) -> bool {
        fault_us < self.to_us && self.from_us <= fault_us.saturating_add(EFFECT_MAX_US)
    }

    /// Whether this pause began together with a fault at this time, or later. The last write before
    /// a fault is acknowledged a moment earlier, so the pause begins a little before the fault.
    fn starts_with(self, fault_us: u64) -> bool {
        let slack_us = SHORT_PAUSE_US.max(self.length_us() / 8);
        fault_us < self.to_us && fault_us <= self.from_us + slack_us
    }

    fn overlaps(self, other: Self) -> bool {
        self.from_us < other.to_us && other.from_us < self.to_us
    }

    fn overlap_us(self, other: Self) -> u64 {
        self.to_us.min(other.to_us).saturating_sub(self.from_us.max(other.from_us))
    }
}

/// The properties of a fault that matter for attribution.
#[derive(Clone, Copy, Debug)]
pub struct FaultSpan {
    /// The start, on the monotonic clock.
    pub at_us: u64,
    /// The end. `None` if the fault has not ended.
    pub until_us: Option<u64>,
    /// Whether the fault took down the leader.
    pub hit_leader: bool,
    /// When the supervisor first saw a new leader or term after the fault.
    pub elected_us: Option<u64>,
    /// Whether the fault took effect. If not, it is ignored when pauses are attributed to other
    /// faults.
    pub took_effect: bool,
}

/// The pauses attributed to a fault. A fault is considered finished when the next one starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct FaultCost {
    /// The outage that began with the fault. This is what users see as the fault's cost.
    pub first: Option<Window>,
    /// The longest outage during the fault.
    pub outage: Option<Window>,
    /// The index of an earlier fault with the same `outage`.
    pub same_outage_as: Option<usize>,
    /// The longest pause during the fault, even if it is not an outage.
    pub pause: Option<Window>,
    /// The longest other pause from the end of the fault to the next fault, if it is an outage.
    pub later_outage: Option<Window>,
    /// The length of that pause, even if it is not an outage. `None` if the next fault followed
    /// immediately.
    pub later_pause_us: Option<u64>,
    /// Whether the workload itself stalled during the fault, or in a pause that outlasted it.
    pub workload_stalled: bool,
}

/// The pauses of one workload.
#[derive(Clone, Debug, Default)]
pub struct Pauses {
    all: Vec<Window>,
    /// The subset of `all` that ended with a new leader or term.
    failovers: BTreeSet<Window>,
    /// The periods in which the workload itself was not running.
    stalls: Vec<Window>,
    /// Shorter pauses are normal for the workload.
    pub outage_min_us: u64,
}

impl Pauses {
    /// The write pauses in a benchmark report.
    pub fn of(load: &LoadReport) -> Self {
        let outage_min_us = load.writes.map_or(0, |writes| micros(writes.outage_min));
        let window = |gap: &GapSummary| load.window(gap.at, gap.length);
        // The monotonic clock does not advance while the machine is suspended.
        let stalls = load.stalls.iter().filter(|stall| !stall.asleep);
        Self {
            all: load.gaps.iter().map(window).collect(),
            failovers: load.gaps.iter().filter(|gap| gap.is_failover()).map(window).collect(),
            stalls: stalls.map(|stall| load.window(stall.at, stall.length)).collect(),
            outage_min_us,
        }
    }

    /// Moves the start of a pause back by the workload's stalls since `since_us`. The workload
    /// excludes a stall from a pause by reporting a later start.
    fn with_stalls(&self, pause: Window, since_us: u64) -> Window {
        let since = Window { from_us: since_us, ..pause };
        let overlaps_us = self.stalls.iter().map(|stall| stall.overlap_us(since));
        Window { from_us: overlaps_us.fold(pause.from_us, u64::saturating_sub), ..pause }
    }

    /// Like [`Window::is_effect_of`], but does not count the workload's stalls since the fault.
    fn is_effect(&self, pause: Window, fault_us: u64) -> bool {
        self.with_stalls(pause, fault_us).is_effect_of(fault_us)
    }

    /// Whether the workload stalled in this period, or in a pause that outlasted it.
    fn has_stalled(&self, period: Window) -> bool {
        let next = self.all.iter().copied().filter(|pause| period.to_us < pause.to_us).min();
        let ongoing = next.filter(|pause| self.with_stalls(*pause, period.to_us).overlaps(period));
        let extended = Window { to_us: ongoing.unwrap_or(period).to_us, ..period };
        self.stalls.iter().any(|stall| stall.overlaps(extended))
    }

    /// Attributes the pauses to faults, which must be sorted by start time. A pause counts in full
    /// even if it only partly overlaps a fault, because an effect may outlast its fault.
    pub fn attribute(&self, faults: &[FaultSpan]) -> Vec<FaultCost> {
        let Some(first) = faults.first() else { return Vec::new() };
        let outage_min_us = self.outage_min_us.max(recurring_threshold_us(&self.all, first.at_us));
        let mut costs = Vec::with_capacity(faults.len());
        for _ in faults {
            costs.push(self.next_cost(faults, &costs, outage_min_us));
        }
        costs
    }

    /// The cost of the first fault that has no entry in `costs` yet. `min_us` is the outage
    /// threshold.
    fn next_cost(&self, faults: &[FaultSpan], costs: &[FaultCost], min_us: u64) -> FaultCost {
        let fault = faults[costs.len()];
        let later = faults[costs.len()..].iter().filter(|other| fault.at_us < other.at_us);
        let next_us = later.clone().next().map_or(u64::MAX, |other| other.at_us);
        let until_us = fault.until_us.unwrap_or(u64::MAX).min(next_us);
        let during = Window { from_us: fault.at_us, to_us: until_us };

        // A pause during the fault belongs to it, unless the pause began with a later fault.
        let is_own_in = |period, pause: &Window| {
            pause.overlaps(period)
                && !later.clone().any(|other| other.took_effect && pause.starts_with(other.at_us))
        };
        let is_own = |pause: &Window| is_own_in(during, pause);
        let own_pauses: Vec<Window> = self.all.iter().copied().filter(is_own).collect();

        // A pause that is already an earlier fault's outage remains an outage here, even below the
        // threshold.
        let earlier = costs.iter().enumerate().filter(|(index, _)| faults[*index].took_effect);
        let shared = |pause| earlier.clone().find(|(_, cost)| cost.outage == Some(pause));
        let is_outage = |pause: &Window| min_us <= pause.length_us() || shared(*pause).is_some();

        // A client script does not report terms. Its failover is the longest pause that began
        // before the new leader was seen, even if the old one served for a while, as with a lease.
        let election = fault.elected_us.filter(|_| self.failovers.is_empty());
        let election =
            election.map(|elected_us| Window { to_us: elected_us.min(next_us), ..during });
        let unmarked = election.and_then(|election| {
            longest(self.all.iter().copied().filter(|pause| is_own_in(election, pause)))
        });

        // A failover is an outage however short it is. If the fault hit the leader and no pause is
        // marked as a failover, assume that the longest pause directly after the fault was the
        // failover. If there is none, the workload was idle, and saw the failover late.
        let effects =
            own_pauses.iter().copied().filter(|pause| self.is_effect(*pause, fault.at_us));
        let first = longest(effects.clone().filter(|pause| self.failovers.contains(pause)))
            .or(unmarked)
            .or_else(|| longest(effects.filter(|pause| fault.hit_leader || is_outage(pause))))
            .or_else(|| self.failovers.iter().copied().find(is_own).filter(|_| fault.hit_leader));
        let outage = longest(own_pauses.iter().copied().filter(is_outage).chain(first));
        let pause = longest(own_pauses.iter().copied().chain(first));

        let is_new = |other: &Window| {
            let other = Some(*other);
            ![first, outage, pause].contains(&other)
                && !earlier.clone().any(|(_, cost)| [cost.outage, cost.pause].contains(&other))
        };
        // A pause that outlasts the start of the next fault belongs to that fault.
        let after =
            self.all.iter().copied().filter(|gap| until_us < gap.to_us && gap.to_us <= next_us);
        let after = longest(after.filter(is_new));
        FaultCost {
            first,
            outage,
            same_outage_as: outage.and_then(shared).map(|(index, _)| index),
            pause,
            later_outage: after.filter(|pause| min_us <= pause.length_us()),
            later_pause_us: (until_us < next_us)
                .then(|| after.map_or(SHORT_PAUSE_US, Window::length_us)),
            workload_stalled: self.has_stalled(during),
        }
    }
}

/// The noise floor: twice the third-longest pause before the first fault. Shorter pauses are
/// normal, because similar ones recur without faults. For example, a virtual machine with a CPU
/// quota is throttled several times a second.
fn recurring_threshold_us(pauses: &[Window], first_fault_us: u64) -> u64 {
    let before = pauses.iter().filter(|pause| pause.to_us <= first_fault_us);
    let mut lengths: Vec<u64> = before.map(|pause| pause.length_us()).collect();
    lengths.sort_unstable();
    lengths.iter().rev().nth(2).map_or(0, |third_longest| third_longest.saturating_mul(2))
}

fn longest(pauses: impl Iterator<Item = Window>) -> Option<Window> {
    pauses.max_by_key(|pause| pause.length_us())
}

/// A distribution of durations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(!default))]
#[serde(default)]
pub struct Spread {
    /// The number of values.
    pub count: usize,
    /// The smallest value.
    pub min_us: u64,
    /// The median, or the upper median for an even count.
    pub median_us: u64,
    /// The 90th percentile, by the nearest-rank method.
    pub p90_us: u64,
    /// The largest value.
    pub max_us: u64,
}

impl Spread {
    /// Computes the distribution. `None` if there are no values.
    pub fn of(values: impl IntoIterator<Item = u64>) -> Option<Self> {
        let mut sorted: Vec<u64> = values.into_iter().collect();
        sorted.sort_unstable();
        let count = sorted.len();
        Some(Self {
            count,
            min_us: *sorted.first()?,
            median_us: sorted[count / 2],
            p90_us: sorted[(count * 9).div_ceil(10) - 1],
            max_us: sorted[count - 1],
        })
    }
}
