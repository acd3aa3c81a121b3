//! Semaphores that limit how many tests in a binary use a scarce resource concurrently.

use std::sync::{Condvar, Mutex};

use crate::cores;

/// A share of a resource. Dropping it admits the next test.
#[must_use]
pub struct Permit(&'static Semaphore);

struct Semaphore {
    holders: Mutex<usize>,
    released: Condvar,
}

impl Permit {
    /// For a test that keeps a cluster under load. Unoptimized nodes then need a whole core. With
    /// more workloads than cores, their messages would be delayed beyond the election timeout.
    pub fn load() -> Self {
        static LOADS: Semaphore = Semaphore::new();
        LOADS.acquire(cores())
    }

    /// For a test that opens hundreds of sockets. The hard limit may be 1024 file descriptors.
    pub fn many_sockets() -> Self {
        static SOCKETS: Semaphore = Semaphore::new();
        SOCKETS.acquire(1)
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        *self.0.holders.lock().unwrap() -= 1;
        self.0.released.notify_one();
    }
}

impl Semaphore {
    const fn new() -> Self {
        Self { holders: Mutex::new(0), released: Condvar::new() }
    }

    fn acquire(&'static self, holders_max: usize) -> Permit {
        let holders = self.holders.lock().unwrap();
        let mut holders = self.released.wait_while(holders, |count| *count >= holders_max).unwrap();
        *holders += 1;
        Permit(self)
    }
}
