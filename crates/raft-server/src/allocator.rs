//! The global allocator, tuned for a multi-gigabyte store.
//!
//! **Small blocks** come from mimalloc. Overwritten and deleted values stay in memory while a
//! snapshot is being written. The snapshot thread then frees them: hundreds of megabytes in blocks
//! of a few kilobytes. The system allocator takes a lock for each block, which stalls the replica
//! thread. In mimalloc, cross-thread frees are lock-free.
//!
//! **Large blocks** come from the system allocator, because there are few of them, and because
//! mimalloc rounds their size up by as much as a quarter. A command with a 64 KiB value is slightly
//! larger than 64 KiB, so it would occupy 80 KiB. With such values, the system allocator halves the
//! server's memory usage.
//!
//! **Both retain freed memory.** By default they would return it to the kernel in bulk and from any
//! thread, causing pauses and then page faults. The node decides when to return it: gradually after
//! a peak, and at once near its memory limit.
//!
//! mimalloc also uses huge pages, which save many page faults for a large state. But they inflate a
//! small process by two megabytes per size class, and the first thread to touch a huge page blocks
//! while the kernel zeroes it. The start of the heap and of each thread's memory therefore uses
//! small pages, and the rest huge pages.

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::OnceLock;

use mimalloc::MiMalloc;
use rustix::mm::{Advice, madvise};

/// Uses mimalloc for small blocks and the system allocator for large ones.
#[derive(Debug)]
pub struct Allocator;

/// The maximum size of a small block.
pub(crate) const SMALL_BLOCK_BYTES_MAX: usize = 32 << 10;

#[expect(unsafe_code, reason = "an allocator has no safe interface")]
// SAFETY: each block goes back to the allocator that it came from, because the layout of a block
// does not change.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller upholds the same contract, and all mimalloc blocks are word-aligned.
        unsafe {
            if !is_small(layout) {
                System.alloc(layout)
            } else if layout.align() <= align_of::<usize>() {
                // `MiMalloc` always takes the slower path for custom alignments.
                libmimalloc_sys::mi_malloc(layout.size()).cast()
            } else {
                MiMalloc.alloc(layout)
            }
        }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller upholds the same contract.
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
    layout.size() <= SMALL_BLOCK_BYTES_MAX
}

/// The position of `mi_option_purge_delay` among mimalloc's options, in versions 2 and 3.
const PURGE_DELAY: libmimalloc_sys::mi_option_t = 15;

/// The system allocator's mmap threshold: blocks of at least this size are returned to the kernel
/// when freed. This is the maximum value.
#[cfg(target_env = "gnu")]
const MMAP_THRESHOLD: libc::c_int = 32 << 20;

/// The trim threshold at which the system allocator never shrinks its heap.
#[cfg(target_env = "gnu")]
pub(crate) const NEVER_TRIM: libc::c_int = -1;

/// The size and alignment of a segment: the unit in which mimalloc assigns memory to threads.
pub(crate) const SEGMENT_BYTES: usize =
    if cfg!(target_pointer_width = "64") { 32 << 20 } else { 4 << 20 };

/// The size of mimalloc's first reservation, which it fills from the start.
const FIRST_ARENA_BYTES: usize = 1 << 30;

/// How many bytes at the start of the heap use small pages.
const SMALL_PAGE_REGION_BYTES: usize = 256 << 20;

/// The size and alignment of a huge page.
const HUGE_PAGE_BYTES: usize = 2 << 20;

/// How long mimalloc retains freed memory: 24 days. With an infinite delay, it would not track
/// which memory it can release on demand.
const RETENTION_MS: libc::c_long = i32::MAX as libc::c_long;

/// The [`program_break`] when the settings were applied.
pub(crate) static INITIAL_BREAK: OnceLock<usize> = OnceLock::new();

/// Applies the settings. [`Allocator`] must be the global allocator, and the process must still be
/// single-threaded.
pub(crate) fn configure() {
    retain_freed_memory();
    start_with_small_pages();
    INITIAL_BREAK.get_or_init(program_break);
}

/// Whether the settings were applied. An application with its own `main` has its own allocator.
pub(crate) fn retains_memory() -> bool {
    INITIAL_BREAK.get().is_some()
}

/// The end of the system allocator's heap.
#[expect(unsafe_code, reason = "sbrk has no safe interface")]
pub(crate) fn program_break() -> usize {
    // SAFETY: an increment of 0 only reads the address.
    unsafe { libc::sbrk(0) }.addr()
}

/// Retains freed memory for reuse. All threads share one arena for large blocks.
#[expect(unsafe_code, reason = "allocator options have no safe interface")]
fn retain_freed_memory() {
    // SAFETY: the function accepts any number and only stores it, and no other thread exists yet.
    unsafe { libmimalloc_sys::mi_option_set(PURGE_DELAY, RETENTION_MS) };
    #[cfg(target_env = "gnu")]
    // SAFETY: the function accepts any number, and no other thread exists yet.
    unsafe {
        libc::mallopt(libc::M_ARENA_MAX, 1);
        libc::mallopt(libc::M_TRIM_THRESHOLD, NEVER_TRIM);
        libc::mallopt(libc::M_MMAP_THRESHOLD, MMAP_THRESHOLD);
    }
}

/// Uses small pages for the start of the heap. This only affects performance, so errors are
/// ignored.
#[expect(unsafe_code, reason = "madvise has no safe interface")]
fn start_with_small_pages() {
    let first = Box::new(0_u8);
    let first = std::ptr::from_ref(first.as_ref());
    let heap_start = first.wrapping_byte_sub(first.addr() % SEGMENT_BYTES).cast_mut();
    let use_small_pages = |offset: usize, len: usize| {
        let start = heap_start.wrapping_add(offset).cast();
        // SAFETY: this advice does not change the content of any memory, and the kernel skips
        // unmapped pages.
        let _ignored = unsafe { madvise(start, len, Advice::LinuxNoHugepage) };
    };

    use_small_pages(0, SMALL_PAGE_REGION_BYTES);
    // Each thread has its own segment, and most use only a few kilobytes at its start.
    for offset in (SMALL_PAGE_REGION_BYTES..FIRST_ARENA_BYTES).step_by(SEGMENT_BYTES) {
        use_small_pages(offset, HUGE_PAGE_BYTES);
    }
}
