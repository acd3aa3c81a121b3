//! Admission control for the tests in a binary, so that a slow machine runs fewer of them at once.

use std::cell::LazyCell;
use std::sync::{Condvar, Mutex};
use std::time::Duration;

use crate::cpu;

/// How often the next test checks for CPU time, unless another test finishes first.
const PROBE_INTERVAL: Duration = Duration::from_millis(200);

static TESTS: Semaphore = Semaphore::new();
static LOADS: Semaphore = Semaphore::new();
static BRIEF_LOADS: Semaphore = Semaphore::new();
static SOCKETS: Semaphore = Semaphore::new();

thread_local! {
    /// libtest runs each test on a new thread, so this lasts until the test ends.
    static ADMISSION: LazyCell<Permit> = const { LazyCell::new(|| TESTS.acquire(usize::MAX)) };
}

/// Waits until the machine has CPU time for this test, or until the other admitted tests have
/// finished. Only a test's first call waits.
///
/// [`free_ports`](crate::free_ports), `Cluster` and [`Permit`] call this. A test that starts
/// servers in another way calls it first, on its own thread.
pub fn admit() {
    ADMISSION.with(|admission| _ = LazyCell::force(admission));
}

/// A share of a scarce resource. Dropping it admits the next test.
#[must_use]
pub struct Permit(&'static Semaphore);

impl Permit {
    /// For a test that keeps a cluster under load. Unoptimized nodes then need a whole core. With
    /// more workloads than cores, their messages would be delayed beyond the election timeout.
    pub fn load() -> Self {
        Self::of(&LOADS, cpu::scaled(1))
    }

    /// For a test that runs a workload for about a second, and waits for the rest of its time.
    pub fn brief_load() -> Self {
        Self::of(&BRIEF_LOADS, cpu::scaled(1))
    }

    /// For a test that opens hundreds of sockets. The hard limit may be 1024 file descriptors.
    pub fn many_sockets() -> Self {
        Self::of(&SOCKETS, 1)
    }

    fn of(semaphore: &'static Semaphore, holders_max: usize) -> Self {
        // Otherwise the holder could wait for an admitted test that waits for its permit.
        admit();
        semaphore.acquire(holders_max)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *self.0.holders.lock().unwrap() -= 1;
        self.0.released.notify_one();
    }
}

/// A semaphore that grants a second permit only while the machine has CPU time to spare.
struct Semaphore {
    /// Held by the next test in line. Concurrent probes would waste the time that they look for.
    queue: Mutex<()>,
    holders: Mutex<usize>,
    released: Condvar,
}

impl Semaphore {
    const fn new() -> Self {
        Self { queue: Mutex::new(()), holders: Mutex::new(0), released: Condvar::new() }
    }

    fn acquire(&'static self, holders_max: usize) -> Permit {
        let _next_in_line = self.queue.lock().unwrap();
        let mut holders = self.holders.lock().unwrap();
        loop {
            if *holders == 0 || (*holders < holders_max && cpu::has_time_to_spare()) {
                *holders += 1;
                return Permit(self);
            }
            holders = self.released.wait_timeout(holders, PROBE_INTERVAL).unwrap().0;
        }
    }
}
