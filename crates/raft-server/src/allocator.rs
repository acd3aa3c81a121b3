//! The allocators of the program, and their settings, for a store of gigabytes.
//!
//! **Small blocks** come from mimalloc. While a snapshot is written, overwritten and removed values
//! stay in memory. At the end, the snapshot thread frees them: hundreds of megabytes in blocks of a
//! few kilobytes. The system's allocator takes a lock for each block, for which the replica's thread
//! waits. mimalloc needs no lock to return a block to the thread that allocated it.
//!
//! **Large blocks** come from the system's allocator, because they are few, and because mimalloc
//! rounds their size up by as much as a quarter. A command with a value of 64 KiB is a little longer
//! than 64 KiB, so it would occupy 80 KiB. With such values, a server needs half of the memory.
//!
//! **Both keep freed memory.** By default they would return it to the kernel, all at once and from
//! any thread, which causes pauses and then page faults. The node returns it only when the process comes
//! near its limit.
//!
//! mimalloc also uses huge pages. They save many page faults for a large state. But a small process
//! only becomes larger, by two megabytes for each kind of allocation, and the thread that first
//! touches a huge page waits until the kernel has zeroed it. So the first part of the memory uses
//! small pages, and the rest huge pages.

use std::alloc::{GlobalAlloc, Layout, System};

use mimalloc::MiMalloc;
use rustix::mm::{Advice, madvise};

/// Uses mimalloc for small blocks and the system's allocator for large blocks.
#[derive(Debug)]
pub struct Allocator;

/// Blocks with more bytes than this are large.
const SMALL_MAX: usize = 32 << 10;

#[expect(unsafe_code, reason = "an allocator has no safe interface")]
// SAFETY: each block goes back to the allocator that it came from, because the layout of a block does
// not change.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller fulfils the same conditions.
        unsafe { if is_small(layout) { MiMalloc.alloc(layout) } else { System.alloc(layout) } }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller fulfils the same conditions.
        unsafe {
            if is_small(layout) {
                MiMalloc.alloc_zeroed(layout)
            } else {
                System.alloc_zeroed(layout)
            }
        }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        // SAFETY: `alloc` made the same choice for this layout.
        unsafe {
            if is_small(layout) {
                MiMalloc.dealloc(block, layout);
            } else {
                System.dealloc(block, layout);
            }
        }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller guarantees that the new size is valid for this alignment.
        let new = unsafe { Layout::from_size_align_unchecked(size, layout.align()) };
        // SAFETY: see `dealloc`. The new block has at least as many bytes as are copied.
        unsafe {
            match (is_small(layout), is_small(new)) {
                (true, true) => MiMalloc.realloc(block, layout, size),
                (false, false) => System.realloc(block, layout, size),
                _ => {
                    let moved = self.alloc(new);
                    if !moved.is_null() {
                        block.copy_to_nonoverlapping(moved, layout.size().min(size));
                        self.dealloc(block, layout);
                    }
                    moved
                }
            }
        }
    }
}

#[inline]
fn is_small(layout: Layout) -> bool {
    layout.size() <= SMALL_MAX
}

/// The position of `mi_option_purge_delay` among mimalloc's options, in versions 2 and 3.
const PURGE_DELAY: libmimalloc_sys::mi_option_t = 15;

/// The system's allocator requests blocks of at least this size from the kernel, and returns them
/// when they are freed. This is the highest possible number.
#[cfg(target_env = "gnu")]
const MAPPED_MIN: libc::c_int = 32 << 20;

/// Number of bytes with small pages, from the start of the allocator's memory.
const SMALL_PAGES: usize = 256 << 20;

/// The size of a huge page. Huge pages begin at multiples of it.
const HUGE_PAGE: usize = 2 << 20;

/// The time for which mimalloc keeps freed memory: 24 days. With an unlimited time, it would not note
/// which memory it can return on request.
const KEPT_MS: libc::c_long = i32::MAX as libc::c_long;

/// Applies the settings. [`Allocator`] must be the global allocator, and no other thread may run yet.
pub(crate) fn configure() {
    keep_freed_memory();
    begin_with_small_pages();
}

/// Keeps freed memory for later allocations. All threads share the large blocks.
#[expect(unsafe_code, reason = "the options of allocators have no safe interface")]
fn keep_freed_memory() {
    // SAFETY: the function accepts any number and only stores it, and no other thread runs yet.
    unsafe { libmimalloc_sys::mi_option_set(PURGE_DELAY, KEPT_MS) };
    #[cfg(target_env = "gnu")]
    // SAFETY: the function accepts any number, and no other thread runs yet.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 1);
        libc::mallopt(libc::M_TRIM_THRESHOLD, -1);
        libc::mallopt(libc::M_MMAP_THRESHOLD, MAPPED_MIN);
    }
}

/// Uses small pages for the first part of the memory. This only affects speed, so an error is
/// ignored.
#[expect(unsafe_code, reason = "madvise has no safe interface")]
fn begin_with_small_pages() {
    // The allocator has already reserved its first gigabyte, and fills it from the start.
    let first = Box::new(0_u8);
    let first = std::ptr::from_ref(first.as_ref());
    let begin = first.wrapping_byte_sub(first.addr() % HUGE_PAGE).cast_mut().cast();
    // SAFETY: this advice does not change the content of any memory, and the kernel skips unmapped
    // pages.
    let _ignored = unsafe { madvise(begin, SMALL_PAGES, Advice::LinuxNoHugepage) };
}
