//! Measures the process's memory usage.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::sync::LazyLock;

/// The resident set size in bytes, or 0 if unknown.
pub(crate) fn resident() -> u64 {
    let [resident, _shared] = resident_and_shared();
    resident
}

/// The anonymous part of [`resident`], which the kernel cannot reclaim.
pub(super) fn allocated() -> u64 {
    let [resident, shared] = resident_and_shared();
    resident.saturating_sub(shared)
}

fn resident_and_shared() -> [u64; 2] {
    /// The file stays open, because a node reads it hundreds of times a second.
    static FILE: LazyLock<Option<File>> = LazyLock::new(|| File::open("/proc/self/statm").ok());
    let mut buffer = [0; 128];
    let len = FILE.as_ref().and_then(|file| file.read_at(&mut buffer, 0).ok());
    let line = str::from_utf8(&buffer[..len.unwrap_or(0)]).unwrap_or_default();
    let mut numbers =
        line.split_ascii_whitespace().skip(1).map(|pages| pages.parse().unwrap_or(0_u64));
    [(); 2].map(|()| numbers.next().unwrap_or(0).saturating_mul(rustix::param::page_size() as u64))
}

#[cfg(test)]
mod tests {
    use raft_admin::memory::available::available;

    use super::*;

    #[test]
    fn resident_memory_is_below_available_memory() {
        let used = resident();
        assert!(1 << 20 < used && used < available(1), "{used} of {}", available(1));
    }
}
