//! The standard Prometheus process metrics.

use std::fs::read_dir;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use nix::sys::resource::{Resource, UsageWho, getrlimit, getrusage};
use raft_admin::metrics::MetricsText;
use raft_console::process_stat::ProcessStat;

use crate::memory::usage;

/// Returns the process start time, in seconds since the Unix epoch. The result can change between
/// calls if the clock is adjusted.
pub(super) fn start_time() -> f64 {
    let age = ProcessStat::of("self").and_then(|stat| stat.age()).unwrap_or_default();
    let start =
        SystemTime::now().checked_sub(age).and_then(|at| at.duration_since(UNIX_EPOCH).ok());
    start.unwrap_or_default().as_secs_f64()
}

/// The CPU time used by this process.
fn cpu_time() -> Duration {
    let Ok(usage) = getrusage(UsageWho::RUSAGE_SELF) else { return Duration::ZERO };
    let times = [usage.user_time(), usage.system_time()];
    let micros = times.map(|time| time.tv_sec() * 1_000_000 + time.tv_usec());
    Duration::from_micros(micros.iter().sum::<i64>().unsigned_abs())
}

/// Adds the process metrics, with the standard Prometheus names and semantics.
pub(super) fn write(text: &mut MetricsText, start_time: f64) {
    text.gauge(
        "process_start_time_seconds",
        "The process start time, in seconds since the Unix epoch.",
        start_time,
    );
    text.counter(
        "process_cpu_seconds_total",
        "Total user and system CPU time.",
        cpu_time().as_secs_f64(),
    );
    text.gauge("process_resident_memory_bytes", "The resident memory size.", usage::resident());
    let files = read_dir("/proc/self/fd").map_or(0, Iterator::count);
    text.gauge(
        "process_open_fds",
        "The number of open file descriptors.",
        // Exclude the descriptor used to read the directory.
        files.saturating_sub(1),
    );
    if let Ok((limit, _hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        text.gauge("process_max_fds", "The limit on open file descriptors.", limit);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn process_age_is_plausible() {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs_f64();
        let age = ProcessStat::of("self").and_then(|stat| stat.age()).unwrap().as_secs_f64();
        // A test process runs for less than a day.
        assert!((0.0..86400.0).contains(&age), "{age}");
        assert!(start_time() <= now + 1.0);
    }
}
