//! Measures whether the machine has CPU time to spare.
//!
//! The number of cores does not tell. They may be slow, shared with other processes or VMs, or
//! limited by a cgroup quota. Timing a fixed amount of work covers all of these.

use std::hint::black_box;
use std::time::{Duration, Instant};

/// The probe's work takes about 10 ms on an idle core of a current machine, without optimization.
/// That spans several time slices: a thread that has just woken up gets its first one at once.
const ROUNDS: u32 = 100;
const STEPS_PER_ROUND: u32 = 12_000;

/// A thread must get a fifth of such a core. Nodes then respond well within their timeouts.
const DURATION_MAX: Duration = Duration::from_millis(50);

/// Whether one more busy thread would run fast enough.
pub(crate) fn has_time_to_spare() -> bool {
    let start = Instant::now();
    (0..ROUNDS).all(|_| {
        for step in 0..STEPS_PER_ROUND {
            black_box(step);
        }
        start.elapsed() < DURATION_MAX
    })
}
