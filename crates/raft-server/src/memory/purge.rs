//! Returns freed memory to the system in short steps.
//!
//! The allocators' own calls, which [`super::release`] uses, block for 150 to 350 ms per GiB.
//! `malloc_trim` holds the lock that every large allocation needs. `mi_collect(true)` must run on
//! the thread that owns the memory, and traverses its free lists.

#![expect(unsafe_code, reason = "the allocators have no safe interface for this")]

use std::ffi::c_void;
use std::time::{Duration, Instant};

use libmimalloc_sys::{
    mi_collect, mi_heap_area_t, mi_heap_get_backing, mi_heap_t, mi_heap_visit_blocks,
    mi_thread_init,
};
use tokio::time::sleep;

use crate::allocator::SEGMENT_BYTES;
pub(super) use crate::allocator::retains_memory as is_needed;

#[cfg(target_env = "gnu")]
mod balloon;

/// A step ends with the first page or segment that exceeds this duration.
const STEP_DURATION: Duration = Duration::from_millis(1);

/// How long a thread serves requests between two steps.
const STEP_INTERVAL: Duration = Duration::from_millis(5);

/// The maximum number of segments that a thread purges: 256 GiB.
const SEGMENTS_MAX: usize = 8192;

unsafe extern "C" {
    /// Purges the free pages of one segment, as `mi_collect(true)` does for all of them. It is not
    /// in mimalloc's public API, so the root manifest pins the version.
    fn _mi_segment_collect(segment: *mut c_void, force: bool);
}

/// Purges the free pages in the calling thread's segments. No other thread can do this.
pub(super) async fn own_segments() {
    // SAFETY: any thread may call this. It finds the free pages, but does not purge them.
    unsafe { mi_collect(false) };

    let mut merged_pages = 0;
    while let Some(pages) = merge_free_lists_after(merged_pages) {
        merged_pages = pages;
        sleep(STEP_INTERVAL).await;
    }

    let mut purged_to = 0;
    while let Some(address) = purge_segments_above(purged_to) {
        purged_to = address;
        sleep(STEP_INTERVAL).await;
    }
}

/// Purges the segments that are empty, or whose thread has exited. Blocks the calling thread.
pub(super) fn unowned_segments() {
    // SAFETY: any thread may call these functions, which only touch freed memory.
    unsafe {
        mi_thread_init();
        mi_collect(true);
    }
}

/// Purges the system allocator's free blocks. Blocks the calling thread.
pub(super) fn large_blocks() {
    #[cfg(target_env = "gnu")]
    balloon::purge();
}

/// Visits pages for one step, so that [`list_segments`] will be fast. Returns the number of pages
/// visited so far, or `None` if none remain.
fn merge_free_lists_after(merged_pages: usize) -> Option<usize> {
    let mut pages = 0;
    let mut started_at = None;
    let mut has_time = true;
    let visitor = |_blocks| {
        pages += 1;
        if merged_pages < pages {
            has_time = started_at.get_or_insert_with(Instant::now).elapsed() < STEP_DURATION;
        }
        has_time
    };
    // SAFETY: the visitor does not allocate.
    unsafe { visit_pages(visitor) };
    (!has_time).then_some(pages)
}

/// Runs one step. Returns the address to continue from, or `None` if no segments remain.
fn purge_segments_above(address: usize) -> Option<usize> {
    let segments = list_segments();
    let started_at = Instant::now();
    for &segment in segments.iter().filter(|segment| address < segment.addr()) {
        // SAFETY: this thread still owns the segment, because it has neither allocated nor freed
        // memory since listing it.
        unsafe { _mi_segment_collect(segment, true) };
        if STEP_DURATION <= started_at.elapsed() {
            return Some(segment.addr());
        }
    }
    None
}

/// Lists the calling thread's segments in address order.
fn list_segments() -> Vec<*mut c_void> {
    let mut segments = Vec::with_capacity(SEGMENTS_MAX);
    let visitor = |blocks: *mut c_void| {
        let segment = blocks.map_addr(|address| (address - 1) & !(SEGMENT_BYTES - 1));
        if let Err(position) = segments.binary_search(&segment) {
            segments.insert(position, segment);
        }
        segments.len() < SEGMENTS_MAX
    };
    // SAFETY: the vector never outgrows its capacity.
    unsafe { visit_pages(visitor) };
    segments
}

/// Passes the address of each of this thread's pages to `visitor`, until it returns `false`. A
/// visit merges the page's free lists, which costs a cache miss per block freed since the last
/// visit.
///
/// # Safety
///
/// The visitor must neither allocate nor free memory.
unsafe fn visit_pages<V: FnMut(*mut c_void) -> bool>(mut visitor: V) {
    unsafe extern "C" fn visit<V: FnMut(*mut c_void) -> bool>(
        _heap: *const mi_heap_t,
        page: *const mi_heap_area_t,
        _block: *mut c_void,
        _block_bytes: usize,
        visitor: *mut c_void,
    ) -> bool {
        // SAFETY: mimalloc passes a valid page, and the only pointer to the visitor.
        unsafe { (*visitor.cast::<V>())((*page).blocks) }
    }

    let visitor = (&raw mut visitor).cast();
    // SAFETY: the heap belongs to this thread, and the visitor does not change it.
    unsafe { mi_heap_visit_blocks(mi_heap_get_backing(), false, Some(visit::<V>), visitor) };
}

#[cfg(test)]
mod tests {
    /// Before upgrading mimalloc, compare `_mi_segment_collect`, `_mi_ptr_segment` and
    /// `MI_SEGMENT_SIZE` in its source with this module.
    #[test]
    fn mimalloc_has_the_expected_internals() {
        // SAFETY: the function returns a constant.
        assert_eq!(unsafe { libmimalloc_sys::mi_version() }, 20302);
    }
}
