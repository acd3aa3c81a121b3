//! Lets a part of the unsynced changes of a file reach the disk before a power loss.
//!
//! docs/dev/syscall-interception.md names the source for each state that this module can leave.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use rand::RngExt as _;
use rand::rngs::ChaCha8Rng;

use super::content::{BLOCK, compare};

/// Writes a random part of the changes in `file` to its `durable` copy, and describes each kind of
/// change that it wrote. `cut` is the shortest length that the file has had since its last sync.
pub(super) fn write_back(
    file: &File,
    durable: &File,
    cut: u64,
    random: &mut ChaCha8Rng,
) -> io::Result<Vec<String>> {
    let old = durable.metadata()?.len();
    let new = file.metadata()?.len();
    let mut kept = Vec::new();

    // Blocks below `base` were overwritten in place, and blocks beyond it are new. A truncation
    // always reaches the disk, so that the file never shows new blocks beside truncated ones.
    let base = old.min(new).min(cut);
    if base < old {
        durable.set_len(base)?;
        kept.push(format!("its truncation to {base} bytes"));
    }

    let mut overwritten = 0;
    let mut written = 0;
    compare(file, base, durable, |block, at| {
        overwritten += 1;
        if random.random_bool(0.5) {
            written += 1;
            durable.write_all_at(block, at)?;
        }
        Ok(())
    })?;
    if written > 0 {
        kept.push(format!("{written} of {overwritten} overwritten blocks"));
    }

    if base < new {
        let some = (random.random_range(base..new) / BLOCK * BLOCK).max(base);
        let zeros = new.min(base.next_multiple_of(BLOCK));
        // Each outcome is the end of the data and the length of the file. Of the appended bytes,
        // the file keeps none, zeros up to the end of the block, some blocks, or all.
        let outcomes = [(base, base), (base, zeros), (some, some), (new, new)];
        // A truncated file that keeps all new data would look as after a kill.
        let choices: usize = if base < old { 3 } else { 4 };
        let (data, length) = outcomes[random.random_range(0..choices)];
        if base < data {
            let is_appended = |at| base < at + BLOCK;
            compare(file, data, durable, |block, at| {
                if is_appended(at) { durable.write_all_at(block, at) } else { Ok(()) }
            })?;
            kept.push(format!("{} of {} appended bytes", data - base, new - base));
        } else if base < length {
            kept.push(format!("zeros in place of {} appended bytes", length - base));
        }
        durable.set_len(length)?;
    }
    Ok(kept)
}
