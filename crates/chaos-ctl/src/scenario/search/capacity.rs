//! Admission control for parallel runs: estimates how many the machine can carry, from what the
//! recent ones have used.

use std::time::{Duration, Instant};

use crate::process::usage::{ProcessUsage, idle_time, memory_budget};

/// The runs use at most this share of the CPU time that other processes leave. It is below 1, so
/// that their number drops on a saturated machine.
const CPU_SHARE: f64 = 0.95;

/// The time constant of the moving averages. It spans several faults, because a cluster uses little
/// CPU time during an outage.
const AVERAGING_TIME: Duration = Duration::from_secs(10);

/// The most runs at once, unless `--jobs` is set. They all share one disk and one port range.
const RUNS_MAX: u32 = 32;

/// The cumulative resource usage at one time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    at: Instant,
    /// The CPU time of the search and all its runs.
    used: Duration,
    idle: Duration,
    resident_bytes: u64,
    budget_bytes: u64,
}

impl Sample {
    /// Samples the machine and the processes of the search.
    pub(super) fn take(processes: &[ProcessUsage]) -> Option<Self> {
        let resident_bytes = processes.iter().map(|process| process.resident_bytes).sum();
        Some(Self {
            at: Instant::now(),
            used: processes.iter().map(|process| process.cpu_time).sum(),
            idle: idle_time()?,
            resident_bytes,
            budget_bytes: memory_budget(resident_bytes)?,
        })
    }
}

/// Exponentially decaying sums of times, in seconds.
#[derive(Debug, Default)]
pub(super) struct Capacity {
    /// The number of cores that the CPU affinity and the cgroup allow.
    cores: f64,
    latest: Option<Sample>,
    elapsed_s: f64,
    /// The wall time, summed over all runs.
    running_s: f64,
    used_s: f64,
    idle_s: f64,
    /// The highest memory usage per run so far.
    run_bytes: u64,
}

impl Capacity {
    pub(super) fn new(cores: u32) -> Self {
        Self { cores: cores.into(), ..Self::default() }
    }

    /// Adds the time since the previous sample, during which this many runs were active.
    pub(super) fn record(&mut self, sample: Sample, runs: u32) {
        let Some(previous) = self.latest.replace(sample) else { return };
        let elapsed = sample.at - previous.at;
        let decay = (-elapsed.div_duration_f64(AVERAGING_TIME)).exp();
        let add = |sum: &mut f64, time: Duration| *sum = *sum * decay + time.as_secs_f64();
        add(&mut self.elapsed_s, elapsed);
        add(&mut self.running_s, elapsed * runs);
        add(&mut self.used_s, sample.used.saturating_sub(previous.used));
        add(&mut self.idle_s, sample.idle.saturating_sub(previous.idle));
        self.run_bytes = self.run_bytes.max(sample.resident_bytes / u64::from(runs.max(1)));
    }

    /// Whether the machine can carry this many runs.
    pub(super) fn allows(&self, runs: u32) -> bool {
        let Some(latest) = self.latest.filter(|_| self.running_s > 0.0) else { return false };
        let available_cores = self.cores.min((self.used_s + self.idle_s) / self.elapsed_s);
        let needed_cores = f64::from(runs) * self.used_s / self.running_s;
        // A run's memory usage grows with its data.
        let needed_bytes = 2 * u64::from(runs) * self.run_bytes;
        runs <= RUNS_MAX
            && needed_cores <= CPU_SHARE * available_cores
            && needed_bytes <= latest.budget_bytes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The limit on two cores, after a second in which two runs have used 100 bytes each.
    fn runs_max(used_ms: u64, idle_ms: u64, budget_bytes: u64) -> usize {
        let sample = |at, used_ms, idle_ms| Sample {
            at,
            used: Duration::from_millis(used_ms),
            idle: Duration::from_millis(idle_ms),
            resident_bytes: 200,
            budget_bytes,
        };
        let start = Instant::now();
        let mut capacity = Capacity::new(2);
        capacity.record(sample(start, 0, 0), 0);
        assert!(!capacity.allows(2), "nothing is known yet");
        capacity.record(sample(start + Duration::from_secs(1), used_ms, idle_ms), 2);
        (1..100).take_while(|runs| capacity.allows(*runs)).count()
    }

    #[test]
    fn the_scarcest_resource_limits_the_runs() {
        assert_eq!(runs_max(400, 1600, u64::MAX), 9, "a quiet machine");
        assert_eq!(runs_max(400, 600, u64::MAX), 4, "another process uses one core");
        assert_eq!(runs_max(400, 63_600, u64::MAX), 9, "a small container on a large host");
        assert_eq!(runs_max(2000, 0, u64::MAX), 1, "the runs saturate the machine");
        assert_eq!(runs_max(400, 1600, 600), 3, "little memory");
        assert_eq!(runs_max(0, 2000, u64::MAX), 32);
    }
}
