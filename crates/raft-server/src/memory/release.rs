//! Returns freed memory to the system.
//!
//! The allocators keep freed memory, which avoids pauses and page faults. But each of them keeps its
//! own peak, and so does each thread. After a change from small to large values, or after a snapshot
//! from the leader, these peaks would add up.

/// A program may have another global allocator. Both calls then have little or nothing to return.
#[cfg(feature = "mimalloc")]
#[expect(unsafe_code, reason = "the allocators have no safe interface for this")]
pub(super) fn release() {
    release_own();
    #[cfg(target_env = "gnu")]
    // SAFETY: the function only touches memory that was freed, and any thread may call it.
    unsafe {
        libc::malloc_trim(0);
    }
}

/// Returns the small blocks that the calling thread has allocated. No other thread can do this.
#[cfg(feature = "mimalloc")]
#[expect(unsafe_code, reason = "the allocator has no safe interface for this")]
pub(super) fn release_own() {
    // The first call finds the free pages, and the second call returns them.
    for _ in 0..2 {
        // SAFETY: the function only touches memory that was freed, and any thread may call it.
        unsafe { libmimalloc_sys::mi_collect(true) };
    }
}

/// With its default settings, the system's allocator returns memory by itself.
#[cfg(not(feature = "mimalloc"))]
pub(super) fn release() {}

#[cfg(not(feature = "mimalloc"))]
pub(super) fn release_own() {}
