//! Measures the CPU time that the machine has for the tests.
//!
//! The number of cores does not tell. They may be slow, shared with other processes or VMs, or
//! limited by a cgroup quota.

use std::hint::black_box;
use std::sync::LazyLock;
use std::thread;
use std::time::{Duration, Instant};

use nix::time::{ClockId, clock_gettime};

/// Longer than the period of a cgroup quota, which is usually 100 ms.
const MEASUREMENT: Duration = Duration::from_millis(150);

/// The probe's work takes about 10 ms on an idle core of a current machine, without optimization.
/// That spans several time slices: a thread that has just woken up gets its first one at once.
const PROBE_ROUNDS: u32 = 100;
const STEPS_PER_ROUND: u32 = 12_000;

/// A thread must get a fifth of such a core. Nodes then respond well within their timeouts.
const PROBE_DURATION_MAX: Duration = Duration::from_millis(50);

/// Multiplies `per_core` by the number of cores that this process could keep busy when it first
/// asked. That may be a fraction. The result is rounded, and at least 1.
pub(crate) fn scaled(per_core: u32) -> usize {
    static CPU_TIME: LazyLock<Duration> = LazyLock::new(spin_on_all_cores);
    let rounded = (*CPU_TIME * per_core + MEASUREMENT / 2).as_micros() / MEASUREMENT.as_micros();
    usize::try_from(rounded).unwrap().max(1)
}

/// Returns the CPU time that one thread per core gets during a [`MEASUREMENT`].
fn spin_on_all_cores() -> Duration {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    let start = Instant::now();
    let spin = || {
        while start.elapsed() < MEASUREMENT {}
        Duration::from(clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).unwrap())
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..cores).map(|_| scope.spawn(spin)).collect();
        threads.into_iter().map(|thread| thread.join().unwrap()).sum()
    })
}

/// Whether one more busy thread would run fast enough now.
pub(crate) fn has_time_to_spare() -> bool {
    let start = Instant::now();
    (0..PROBE_ROUNDS).all(|_| {
        for step in 0..STEPS_PER_ROUND {
            black_box(step);
        }
        start.elapsed() < PROBE_DURATION_MAX
    })
}
