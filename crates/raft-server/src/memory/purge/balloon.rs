//! Purges glibc's heap by ballooning: allocates the free blocks, discards their pages without
//! holding the allocator's lock, and frees them again.

use std::ffi::c_void;
use std::ops::Range;

use rustix::mm::{Advice, madvise};

use crate::allocator::{INITIAL_BREAK, NEVER_TRIM, SMALL_BLOCK_BYTES_MAX, program_break};

/// The size of the balloon's largest blocks. Discarding one takes about a millisecond.
const BLOCK_BYTES_MAX: usize = 8 << 20;

pub(super) fn purge() {
    // While the balloon fills every gap, other threads allocate at the end of the heap, which then
    // cannot shrink. The first pass leaves them the smaller gaps.
    for block_bytes_min in [BLOCK_BYTES_MAX, SMALL_BLOCK_BYTES_MAX] {
        drop(Balloon::inflate(block_bytes_min));
    }
}

/// The heap, which starts slightly below the initial break. Bounding it on both sides excludes the
/// mappings that glibc falls back on.
fn heap_addresses() -> Range<usize> {
    let end = program_break();
    INITIAL_BREAK.get().map_or(end, |start| start.saturating_sub(BLOCK_BYTES_MAX))..end
}

/// Blocks from `malloc` whose pages were discarded.
struct Balloon(Vec<*mut c_void>);

impl Balloon {
    /// Fills the heap's gaps, starting with the largest.
    fn inflate(block_bytes_min: usize) -> Self {
        let heap = heap_addresses();
        let mut balloon = Self(Vec::new());
        let mut bytes = BLOCK_BYTES_MAX;
        while block_bytes_min <= bytes {
            // A block outside the heap means that no gap of this size remains.
            if balloon.add_block(bytes).is_none_or(|block_end| !heap.contains(&block_end)) {
                bytes /= 2;
            }
        }
        balloon
    }

    /// Returns the end address of the new block, or `None` on failure.
    fn add_block(&mut self, bytes: usize) -> Option<usize> {
        // SAFETY: the function accepts any size.
        let block = unsafe { libc::malloc(bytes) };
        if block.is_null() {
            return None;
        }
        self.0.push(block);

        let page_bytes = rustix::param::page_size();
        let first_page = block.map_addr(|address| address.next_multiple_of(page_bytes));
        let block_end = block.addr() + bytes;
        let len = block_end.saturating_sub(first_page.addr()) / page_bytes * page_bytes;
        // SAFETY: these pages lie within the block, which nothing reads.
        unsafe { madvise(first_page, len, Advice::LinuxDontNeed) }.ok()?;
        Some(block_end)
    }
}

impl Drop for Balloon {
    /// Also shrinks the heap, which is fast now that its free end has no pages.
    fn drop(&mut self) {
        // SAFETY: each block is freed once. `mallopt` takes the lock of the only arena.
        unsafe {
            libc::mallopt(libc::M_TRIM_THRESHOLD, 0);
            for &block in &self.0 {
                libc::free(block);
            }
            libc::mallopt(libc::M_TRIM_THRESHOLD, NEVER_TRIM);
        }
    }
}
