//! Returns freed memory to the system at once, under memory pressure. This pauses the node.
//!
//! The allocators retain freed memory, which avoids pauses and page faults. But each allocator and
//! each thread stays at its own high-water mark. These would add up after a shift from small to
//! large values, or after installing a snapshot.

/// An application may use a different global allocator. Both calls then release little or nothing.
#[cfg(feature = "mimalloc")]
#[expect(unsafe_code, reason = "the allocators have no safe interface for this")]
pub(super) fn release() {
    release_current_thread();
    #[cfg(target_env = "gnu")]
    // SAFETY: the function only touches memory that was freed, and any thread may call it.
    unsafe {
        libc::malloc_trim(0);
    }
}

/// Releases the calling thread's freed small blocks. No other thread can do this.
#[cfg(feature = "mimalloc")]
#[expect(unsafe_code, reason = "the allocator has no safe interface for this")]
pub(super) fn release_current_thread() {
    // The first call finds the free pages, and the second call returns them.
    for _ in 0..2 {
        // SAFETY: the function only touches memory that was freed, and any thread may call it.
        unsafe { libmimalloc_sys::mi_collect(true) };
    }
}

/// With its default settings, the system allocator returns memory by itself.
#[cfg(not(feature = "mimalloc"))]
pub(super) fn release() {}

#[cfg(not(feature = "mimalloc"))]
pub(super) fn release_current_thread() {}
