//! Breaks a run's results down by cluster state (phase), which shows a fault's impact without a
//! separate baseline run.
//!
//! The client detects failovers and outages itself. For the remaining time, the phase comes from
//! the cluster health that the supervisor (`chaos-ctl`) reports. A wait during which the cluster
//! had no quorum is neither a failover nor an outage, however it ends.
//!
//! Classification is deferred in two ways. Only the next success shows whether a wait was a
//! failover, so elapsed time and results are buffered until then. The outage threshold depends on
//! the whole run, so long waits are grouped by length, and classified at the end.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chaos_files::load_report::{Phase, PhaseReport, PhaseSummary, QuorumLoss, Recovery};
use chaos_files::progress::Health;
use raft_console::numbers::{as_float, micros};

/// The maximum number of recorded recoveries, and of quorum losses.
const RECOVERIES_MAX: usize = 50_000;

/// The phase for the health that the supervisor reports.
fn phase_of(health: Option<Health>) -> Phase {
    match health {
        Some(Health::Healthy) => Phase::Healthy,
        Some(Health::NodeDown) => Phase::NodeDown,
        Some(Health::NoQuorum) => Phase::NoQuorum,
        Some(Health::OtherFault | Health::Other(_)) => Phase::OtherFault,
        Some(Health::CatchingUp) => Phase::CatchingUp,
        None => Phase::After,
    }
}

#[derive(Clone, Copy, Debug, Default)]
struct PhaseStats {
    duration: Duration,
    ok: u64,
    /// The requests in `ok` that were held up by this phase, and only succeeded once it had ended.
    delayed: u64,
    errors: u64,
    latency_sum: Duration,
    latency_max: Duration,
}

impl PhaseStats {
    fn add(&mut self, other: Self) {
        self.duration += other.duration;
        self.ok += other.ok;
        self.delayed += other.delayed;
        self.errors += other.errors;
        self.latency_sum += other.latency_sum;
        self.latency_max = self.latency_max.max(other.latency_max);
    }

    fn summary(&self, phase: Phase) -> PhaseSummary {
        let seconds = self.duration.as_secs_f64();
        let ops_per_s =
            if seconds > 0.0 { as_float(self.ok - self.delayed) / seconds } else { 0.0 };
        PhaseSummary {
            phase,
            duration: self.duration,
            ok: self.ok,
            errors: self.errors,
            delayed: self.delayed,
            ops_per_s: (ops_per_s * 10.0).round() / 10.0,
            mean_us: micros(self.latency_sum).checked_div(self.ok),
            max_us: (self.ok > 0).then(|| micros(self.latency_max)),
        }
    }
}

/// A wait between two successes, ordered by severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    Short,
    /// A possible outage. The length is truncated to milliseconds to limit the number of entries in
    /// `PhaseTracker::totals`.
    Long {
        millis: u128,
    },
    Failover,
    NoQuorum,
}

/// Assigns time and requests to phases. Times are relative to the start of the run.
#[derive(Debug, Default)]
pub struct PhaseTracker {
    totals: BTreeMap<(Phase, Wait), PhaseStats>,
    /// The current phase, apart from any failover or outage in progress.
    current: Phase,
    /// Results not yet assigned to a phase.
    pending: PhaseStats,
    /// All time up to this point has been assigned to a phase.
    assigned: Duration,
    /// A monotonic stack of earlier waits with their end times. Each wait is less severe than the
    /// one before it, so the first that a request overlaps is also the most severe.
    waits: Vec<(Duration, Wait)>,
    /// The long waits that turned out to be failovers after they had ended.
    late_failovers: BTreeSet<Wait>,
    degraded_since: Option<Duration>,
    recoveries: Vec<Recovery>,
    /// Whether the cluster has been without a quorum since the last success.
    has_lost_quorum: bool,
    quorum_losses: Vec<QuorumLoss>,
    /// Whether only a supervisor could tell if the cluster has a quorum.
    pub(crate) cannot_probe: bool,
    unexplained_elections: Vec<QuorumLoss>,
}

impl PhaseTracker {
    /// Records the cluster's health as of `since`. `health` is `None` if the supervisor is
    /// disconnected or unresponsive.
    pub(crate) fn set_health(&mut self, health: Option<Health>, since: Duration) {
        let phase = phase_of(health);
        if self.current == Phase::Before {
            if health.is_none() {
                return;
            }
            // The first update arrives shortly after the run starts. If the health has not changed
            // since the start, apply it retroactively.
            if since.is_zero() {
                let totals = std::mem::take(&mut self.totals).into_iter();
                self.totals = totals.map(|((_, wait), stats)| ((phase, wait), stats)).collect();
            }
        }
        self.current = phase;
        self.has_lost_quorum |= phase == Phase::NoQuorum;

        if phase.is_degraded() {
            self.degraded_since.get_or_insert(since);
        } else if let Some(fault_at) = self.degraded_since.take()
            && phase == Phase::Healthy
            && self.recoveries.len() < RECOVERIES_MAX
        {
            self.recoveries.push(Recovery { fault_at, healthy_at: since });
        }
    }

    /// Whether a supervisor is reporting the cluster's health.
    pub(crate) fn is_supervised(&self) -> bool {
        !matches!(self.current, Phase::Before | Phase::After)
    }

    /// Whether a lost quorum would be noticed.
    pub(crate) fn knows_quorum(&self) -> bool {
        self.is_supervised() || !self.cannot_probe
    }

    /// Records an outage that ends now with a new term, and may have been a failover or a quorum
    /// loss.
    pub(crate) fn record_unexplained_election(&mut self, now: Duration, length: Duration) {
        if self.unexplained_elections.len() < RECOVERIES_MAX {
            self.unexplained_elections.push(QuorumLoss { at: now.saturating_sub(length), length });
        }
    }

    /// Records that the client has found too few nodes for a quorum.
    pub(crate) fn record_quorum_loss(&mut self) {
        self.has_lost_quorum = true;
    }

    /// Records a success that ends any wait.
    pub(crate) fn record_progress(&mut self, now: Duration) {
        self.advance(now);
        self.has_lost_quorum = self.current == Phase::NoQuorum;
    }

    /// Assigns all pending time and results to the current phase.
    pub(crate) fn advance(&mut self, now: Duration) {
        let pending = std::mem::take(&mut self.pending);
        self.assign(Wait::Short, now, pending);
    }

    /// Assigns the pending results to a quorum loss, a failover or a possible outage that ends now.
    pub(crate) fn end_wait(&mut self, now: Duration, length: Duration, is_failover: bool) {
        // A response that arrives while there is no quorum was committed before it was lost.
        let is_late_response = self.current == Phase::NoQuorum && !is_failover;
        let wait = if self.has_lost_quorum && !is_late_response {
            Wait::NoQuorum
        } else if is_failover {
            Wait::Failover
        } else {
            Wait::Long { millis: length.as_millis() }
        };
        self.assign_wait(wait, now, length);
    }

    fn assign_wait(&mut self, wait: Wait, now: Duration, length: Duration) {
        if wait == Wait::NoQuorum && self.quorum_losses.len() < RECOVERIES_MAX {
            self.quorum_losses.push(QuorumLoss { at: now.saturating_sub(length), length });
        }
        // A stall of this process is not part of the wait.
        self.assign(Wait::Short, now.saturating_sub(length), PhaseStats::default());
        let pending = std::mem::take(&mut self.pending);
        self.assign(wait, now, pending);
        self.waits.retain(|(_, earlier)| wait < *earlier);
        self.waits.push((now, wait));
    }

    /// Records that an earlier wait of this length was a failover.
    pub(crate) fn record_late_failover(&mut self, length: Duration) {
        self.late_failovers.insert(Wait::Long { millis: length.as_millis() });
    }

    /// Records that the client has observed a failover or an outage.
    pub(crate) fn record_interruption(&mut self) {
        if self.current == Phase::Before {
            self.current = Phase::After;
        }
    }

    fn assign(&mut self, wait: Wait, until: Duration, results: PhaseStats) {
        let duration = until.saturating_sub(self.assigned);
        self.assigned += duration;
        self.totals
            .entry((self.current, wait))
            .or_default()
            .add(PhaseStats { duration, ..results });
    }

    /// Records a request that was due at this time. `latency` is `None` if it did not succeed.
    pub(crate) fn record(&mut self, due: Duration, latency: Option<Duration>) {
        let mut request = PhaseStats::default();
        match latency {
            Some(latency) => {
                request.ok = 1;
                request.latency_sum = latency;
                request.latency_max = latency;
            }
            None => request.errors = 1,
        }
        match self.waits.iter().find(|(end, _)| due < *end) {
            Some(&(_, wait)) => {
                self.assign(wait, self.assigned, PhaseStats { delayed: request.ok, ..request });
            }
            None => self.pending.add(request),
        }
    }

    /// Assigns the rest of the run. `outage` is the length of an outage that lasted until the end.
    pub(crate) fn finish(&mut self, end: Duration, outage: Option<Duration>) {
        match outage {
            Some(length) if self.has_lost_quorum => {
                self.assign_wait(Wait::NoQuorum, end, length);
                self.current = Phase::NoQuorum;
            }
            Some(_) => self.current = Phase::Outage,
            None => (),
        }
        self.advance(end);
    }

    /// The phases of the finished run. Empty if there was no fault. An outage alone is only
    /// evidence of a fault if attempts also failed, because a machine can stall without one.
    pub fn report(&self, outage_min: Duration, has_failed_attempts: bool) -> PhaseReport {
        let mut totals: BTreeMap<Phase, PhaseStats> = BTreeMap::new();
        for (&(phase, wait), &stats) in &self.totals {
            let wait = if self.late_failovers.contains(&wait) { Wait::Failover } else { wait };
            let (phase, delayed) = match wait {
                Wait::NoQuorum => (Phase::NoQuorum, stats.delayed),
                Wait::Failover => (Phase::Failover, stats.delayed),
                Wait::Long { millis } if outage_min.as_millis() <= millis => {
                    (Phase::Outage, stats.delayed)
                }
                Wait::Long { .. } | Wait::Short => (phase, 0),
            };
            totals.entry(phase).or_default().add(PhaseStats { delayed, ..stats });
        }

        let is_fault = |phase: &Phase| match phase {
            Phase::Failover => true,
            Phase::Outage => has_failed_attempts || !self.unexplained_elections.is_empty(),
            other => other.is_degraded(),
        };
        if !totals.keys().any(is_fault) && self.recoveries.is_empty() {
            return PhaseReport::default();
        }
        let phases = totals.iter().map(|(phase, stats)| stats.summary(*phase));
        PhaseReport {
            phases: phases
                .filter(|row| !row.duration.is_zero() || row.ok + row.errors > 0)
                .collect(),
            last_phase: Some(self.current),
            recoveries: self.recoveries.clone(),
            quorum_losses: self.quorum_losses.clone(),
            unexplained_elections: self.unexplained_elections.clone(),
        }
    }
}
