//! Returns freed memory to the system when the process comes near its limit.
//!
//! The allocators keep freed memory, which avoids pauses and page faults. But each of them keeps its
//! own peak, and so does each thread. After a change from small to large values, or after a snapshot
//! from the leader, these peaks would add up.

use std::time::Duration;

use raft_core::Instant;

use super::available::resident;

/// The interval at which the driver looks at the size of the process.
const LOOK_AGAIN: Duration = Duration::from_millis(10);

/// The process must grow by one part in this many between two releases. Otherwise, a process that
/// needs all its memory would try it again and again.
const GROWTH_PART: u64 = 32;

/// Decides when the process returns its freed memory. Only the driver's thread may use it, because
/// this thread owns most of the memory.
#[derive(Debug, Default)]
pub(crate) struct Release {
    looks_at: Instant,
    /// The size of the process after the last release.
    left: u64,
}

impl Release {
    /// Returns the freed memory if the process has a quarter more than the `budget` of its replica.
    pub(crate) fn if_large(&mut self, now: Instant, budget: u64) {
        if self.looks_at <= now {
            self.looks_at = now.after(LOOK_AGAIN);
            let grown = self.left + self.left / GROWTH_PART;
            self.above(budget.saturating_add(budget / 4).max(grown));
        }
    }

    /// Returns the freed memory if a state of two thirds of the `budget` would not fit beside it.
    pub(crate) fn before_loading(&mut self, budget: u64) {
        self.above(budget / 2);
    }

    fn above(&mut self, bytes: u64) {
        if bytes < resident() {
            release();
            self.left = resident();
        }
    }
}

/// A program may have another global allocator. Both calls then have little or nothing to return.
#[cfg(feature = "mimalloc")]
#[expect(unsafe_code, reason = "the allocators have no safe interface for this")]
fn release() {
    // The first call finds the free pages, and the second call returns them.
    for _ in 0..2 {
        // SAFETY: the function only touches memory that was freed, and any thread may call it.
        unsafe { libmimalloc_sys::mi_collect(true) };
    }
    #[cfg(target_env = "gnu")]
    // SAFETY: the same holds for this function.
    unsafe {
        libc::malloc_trim(0);
    }
}

/// With its default settings, the system's allocator returns memory by itself.
#[cfg(not(feature = "mimalloc"))]
fn release() {}
