//! Simulates torn writes: only some of a file's unsynced changes reach the disk before a power
//! loss.
//!
//! docs/dev/syscall-interception.md cites a source for each state that this module can produce.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;

use super::content::{BLOCK, compare};

/// Writes a random subset of the changes in `file` to its `durable` copy, and describes each type
/// of change written. `shortest_len` is the file's shortest length since its last sync.
pub(super) fn write_back(
    file: &File,
    durable: &File,
    shortest_len: u64,
    rng: &mut ChaCha8Rng,
) -> io::Result<Vec<String>> {
    let old_len = durable.metadata()?.len();
    let new_len = file.metadata()?.len();
    let mut kept = Vec::new();

    // Blocks below `base` were overwritten in place, and blocks beyond it are new. A truncation
    // always reaches the disk, so that the file never mixes new blocks with truncated ones.
    let base = old_len.min(new_len).min(shortest_len);
    if base < old_len {
        durable.set_len(base)?;
        kept.push(format!("its truncation to {base} bytes"));
    }

    let mut overwritten = 0;
    let mut written = 0;
    compare(file, base, durable, |block, at| {
        overwritten += 1;
        if rng.random_bool(0.5) {
            written += 1;
            durable.write_all_at(block, at)?;
        }
        Ok(())
    })?;
    if written > 0 {
        kept.push(format!("{written} of {overwritten} overwritten blocks"));
    }

    if base < new_len {
        let partial_len = (rng.random_range(base..new_len) / BLOCK * BLOCK).max(base);
        let padded_len = new_len.min(base.next_multiple_of(BLOCK));
        // Each outcome is (end of data, file length). The file keeps none of the appended bytes,
        // zeros up to the block boundary, some blocks, or everything.
        let outcomes =
            [(base, base), (base, padded_len), (partial_len, partial_len), (new_len, new_len)];
        // If a truncated file kept all its new data, the result would be the same as after a kill.
        let choices: usize = if base < old_len { 3 } else { 4 };
        let (data, length) = outcomes[rng.random_range(0..choices)];
        if base < data {
            let is_appended = |at| base < at + BLOCK;
            compare(file, data, durable, |block, at| {
                if is_appended(at) { durable.write_all_at(block, at) } else { Ok(()) }
            })?;
            kept.push(format!("{} of {} appended bytes", data - base, new_len - base));
        } else if base < length {
            kept.push(format!("zeros in place of {} appended bytes", length - base));
        }
        durable.set_len(length)?;
    }
    Ok(kept)
}
