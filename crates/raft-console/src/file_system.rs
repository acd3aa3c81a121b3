//! Tells whether two processes use the same file system.

use std::fs;
use std::num::NonZero;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

/// A number for the file system of this path that differs between machines. Containers on one
/// machine agree on it.
pub fn id(path: &Path) -> Option<NonZero<u64>> {
    let boot_id = fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?.replace('-', "");
    let machine = u64::from_str_radix(boot_id.get(..16)?, 16).ok()?;
    NonZero::new(machine ^ path.metadata().ok()?.dev())
}
