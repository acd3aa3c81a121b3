//! Decides from the pauses of all load generators whether a fault stopped the writes.

use std::collections::{BTreeMap, VecDeque};

use super::super::bench_listener::BenchProgress;
use crate::events::EFFECT_MAX_US;

/// Unless the fault hit the leader, shorter pauses of the writes are usual.
const PAUSE_MIN_US: u64 = 10_000;
/// A pause of the writes is unusual if it is this many times longer than the usual longest pause in
/// a tenth of a second.
const UNUSUAL_TIMES: u64 = 5;
/// The number of recent intervals that show which pauses are usual.
const USUAL_MAX: usize = 50;
/// The maximum number of pauses that are kept for a fault.
const PAUSES_MAX: usize = 100;

/// The usual pauses between the writes of a bench.
#[derive(Debug, Default)]
pub(super) struct WriteRhythm {
    /// The longest pause in each recent interval.
    pub(super) longest_us: VecDeque<u64>,
    /// Whether the bench wrote in the latest interval.
    pub(super) writes: bool,
    pub(super) heard_us: u64,
}

/// The pauses of a bench since the fault, each with its start and its end.
#[derive(Debug, Default)]
pub(super) struct WritePauses {
    pub(super) usual_us: u64,
    pub(super) over: Vec<(u64, u64)>,
    /// The current pause until the latest interval.
    pub(super) current: Option<(u64, u64)>,
    /// The end of the latest interval.
    pub(super) heard_us: u64,
    /// Whether the bench ended during its last pause.
    is_cut: bool,
}

/// The effect of a fault on the writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WriteEffect {
    /// No load ran.
    Unknown,
    /// The load generators have not reported any effect yet.
    Pending,
    None,
    Stopped(u64),
    StillStopped(u64),
    /// The load ended while the writes were stopped, so the end of this outage is unknown.
    StoppedAtEnd(u64),
}

impl WriteEffect {
    /// The effect of a fault at `at_us`. Writes stop only while all load generators wait. So the pause is
    /// what their longest pauses have in common. A pause that begins after `elected_us`, when there was a
    /// new leader, has another cause.
    pub(super) fn of(
        writers: &BTreeMap<u64, WritePauses>,
        (at_us, elected_us): (u64, u64),
        hit_leader: bool,
    ) -> Self {
        if writers.is_empty() {
            return Self::Unknown;
        }
        let heard_us = writers.values().map(|it| it.heard_us).min().unwrap_or(0);
        let no_effect = if heard_us < at_us + EFFECT_MAX_US { Self::Pending } else { Self::None };
        let until_us = elected_us.min(at_us + EFFECT_MAX_US);
        let (mut from_us, mut to_us, mut is_current, mut is_cut) = (0, u64::MAX, true, true);
        for pauses in writers.values() {
            let over = pauses.over.iter().map(|pause| (*pause, false));
            let all = over.chain(pauses.current.map(|pause| (pause, true)));
            let own = all.filter(|((start, _), _)| *start < until_us);
            let Some(((start, end), current)) = own.max_by_key(|((start, end), _)| end - start)
            else {
                return no_effect;
            };
            (from_us, to_us) = (from_us.max(start), to_us.min(end));
            is_current &= current;
            is_cut &= current || pauses.is_cut && pauses.over.last() == Some(&(start, end));
        }
        let length_us = to_us.saturating_sub(from_us);
        let usual_us = writers.values().map(|it| it.usual_us).max().unwrap_or(0);
        let least_us = if hit_leader { 1 } else { PAUSE_MIN_US.max(usual_us * UNUSUAL_TIMES) };
        match length_us {
            _ if length_us < least_us => no_effect,
            _ if is_current => Self::StillStopped(length_us),
            _ if is_cut => Self::StoppedAtEnd(length_us),
            _ => Self::Stopped(length_us),
        }
    }

    /// Whether no further effect is expected.
    pub(super) fn is_over(self) -> bool {
        !matches!(self, Self::Pending | Self::StillStopped(_))
    }
}

impl WriteRhythm {
    pub(super) fn note(&mut self, progress: &BenchProgress) {
        self.heard_us = progress.mono_us;
        self.writes = progress.writes + progress.waiting_us > 0;
        if self.longest_us.len() == USUAL_MAX {
            self.longest_us.pop_front();
        }
        self.longest_us.push_back(progress.gap_us);
    }

    /// The median of the longest pauses.
    pub(super) fn usual_us(&self) -> u64 {
        let mut sorted: Vec<u64> = self.longest_us.iter().copied().collect();
        sorted.sort_unstable();
        sorted.get(sorted.len() / 2).copied().unwrap_or(0)
    }
}

impl WritePauses {
    pub(super) fn new(usual_us: u64) -> Self {
        Self { usual_us, ..Self::default() }
    }

    /// Takes the progress since a fault at `fault_us` into account.
    pub(super) fn note(&mut self, fault_us: u64, progress: &BenchProgress) {
        if progress.mono_us <= fault_us {
            return;
        }
        self.heard_us = progress.mono_us;
        let pause = |length_us: u64, end_us: u64| {
            let is_later = length_us > 0 && fault_us < end_us;
            is_later.then(|| (end_us.saturating_sub(length_us), end_us))
        };
        self.current = pause(progress.waiting_us, progress.mono_us);
        if self.over.len() < PAUSES_MAX {
            self.over.extend(pause(progress.gap_us, progress.gap_end_us));
        }
    }

    /// Ends the current pause, because the bench has ended.
    pub(super) fn end(&mut self) {
        self.is_cut = self.current.is_some();
        self.over.extend(self.current.take());
    }
}
