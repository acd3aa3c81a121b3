//! Semaphores that limit how many tests in a binary use a scarce resource concurrently.

use std::sync::{Condvar, Mutex};

use crate::cores;

/// A share of a resource. Dropping it admits the next test.
#[must_use]
pub struct Permit {
    semaphore: &'static Semaphore,
    shares: usize,
}

static LOADS: Semaphore = Semaphore::new();
static BRIEF_LOADS: Semaphore = Semaphore::new();

struct Semaphore {
    used: Mutex<usize>,
    released: Condvar,
}

impl Permit {
    /// For a test that keeps a cluster under load. Unoptimized nodes then need a whole core. With
    /// more workloads than cores, their messages would be delayed beyond the election timeout.
    pub fn load() -> Self {
        LOADS.acquire(1, cores())
    }

    /// For a test that runs a workload for about a second, and waits for the rest of its time.
    pub fn brief_load() -> Self {
        BRIEF_LOADS.acquire(1, cores())
    }

    /// For a test that needs a minimum throughput. No other workload runs meanwhile.
    pub fn exclusive_load() -> [Self; 2] {
        [&LOADS, &BRIEF_LOADS].map(|loads| loads.acquire(cores(), cores()))
    }

    /// For a test that opens hundreds of sockets. The hard limit may be 1024 file descriptors.
    pub fn many_sockets() -> Self {
        static SOCKETS: Semaphore = Semaphore::new();
        SOCKETS.acquire(1, 1)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *self.semaphore.used.lock().unwrap() -= self.shares;
        self.semaphore.released.notify_all();
    }
}

impl Semaphore {
    const fn new() -> Self {
        Self { used: Mutex::new(0), released: Condvar::new() }
    }

    fn acquire(&'static self, shares: usize, capacity: usize) -> Permit {
        let used = self.used.lock().unwrap();
        *self.released.wait_while(used, |used| *used + shares > capacity).unwrap() += shares;
        Permit { semaphore: self, shares }
    }
}
