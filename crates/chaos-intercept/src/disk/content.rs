//! Block-level comparison and incremental copying of sparse files. Holes common to both files are
//! skipped.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use rustix::fs::{Advice, SeekFrom, fadvise, seek};
use rustix::io::Errno;

const CHUNK_BYTES: usize = 64 << 10;
const BLOCK_BYTES: usize = 4 << 10;

/// The unit in which data reaches a disk.
pub(super) const BLOCK: u64 = BLOCK_BYTES as u64;

/// Copies `source` to `target`, and returns the number of bytes that differed. Concurrent changes
/// to `source` may be partially copied.
pub(super) fn make_equal(source: &File, target: &File) -> io::Result<u64> {
    update(source, target, |_, _| true)
}

/// Like [`make_equal`], but copies only the blocks that `should_copy` selects by content and
/// offset.
pub(super) fn update(
    source: &File,
    target: &File,
    mut should_copy: impl FnMut(&[u8], u64) -> bool,
) -> io::Result<u64> {
    let length = source.metadata()?.len();
    let differing_bytes = compare(source, length, target, |block, at| {
        if should_copy(block, at) { target.write_all_at(block, at) } else { Ok(()) }
    })?;
    let length = length.min(source.metadata()?.len());
    if target.metadata()?.len() != length {
        target.set_len(length)?;
    }
    Ok(differing_bytes)
}

/// The number of bytes that differ.
pub(super) fn difference(source: &File, target: &File) -> io::Result<u64> {
    compare(source, source.metadata()?.len(), target, |_, _| Ok(()))
}

/// Calls `on_change` with each differing block of `source` and its offset. Blocks past the end of a
/// file are treated as zero-filled.
pub(super) fn compare(
    source: &File,
    source_length: u64,
    target: &File,
    mut on_change: impl FnMut(&[u8], u64) -> io::Result<()>,
) -> io::Result<u64> {
    let mut new = Chunks::new(source, source_length);
    let mut old = Chunks::new(target, target.metadata()?.len());
    let mut offset = 0;
    let mut differing_bytes = 0;
    while let Some(data) =
        [new.next_data(offset)?, old.next_data(offset)?].into_iter().flatten().min()
    {
        offset = data - data % CHUNK_BYTES as u64;
        new.read(offset)?;
        old.read(offset)?;
        for start in (0..CHUNK_BYTES).step_by(BLOCK_BYTES) {
            if new.padded_block(start) == old.padded_block(start) {
                continue;
            }
            let new_block = new.block(start);
            let old_block = old.block(start);
            let changed = new_block.iter().zip(old_block).filter(|(a, b)| a != b).count();
            differing_bytes += (changed + new_block.len().abs_diff(old_block.len())) as u64;
            on_change(new_block, offset + start as u64)?;
        }
        offset += CHUNK_BYTES as u64;
    }
    Ok(differing_bytes)
}

/// Reads the first `length` bytes of a file, one chunk at a time.
struct Chunks<'a> {
    file: &'a File,
    length: u64,
    /// The current chunk, zero-padded after `filled` bytes.
    bytes: Vec<u8>,
    filled: usize,
}

impl<'a> Chunks<'a> {
    fn new(file: &'a File, length: u64) -> Self {
        // Disable readahead: preallocated space stops being a hole once it is in the page cache.
        fadvise(file, 0, None, Advice::Random).ok();
        Self { file, length, bytes: vec![0; CHUNK_BYTES], filled: 0 }
    }

    /// The first offset at or after `offset` that is not in a hole.
    fn next_data(&self, offset: u64) -> io::Result<Option<u64>> {
        if offset >= self.length {
            return Ok(None);
        }
        match seek(self.file, SeekFrom::Data(offset)) {
            Err(Errno::NXIO) => Ok(None),
            data => Ok(Some(data?).filter(|data| *data < self.length)),
        }
    }

    fn read(&mut self, offset: u64) -> io::Result<()> {
        let remaining = usize::try_from(self.length.saturating_sub(offset)).unwrap_or(usize::MAX);
        let read_len = remaining.min(CHUNK_BYTES);
        self.filled = 0;
        while self.filled < read_len {
            let free = &mut self.bytes[self.filled..read_len];
            match self.file.read_at(free, offset + self.filled as u64)? {
                0 => break,
                count => self.filled += count,
            }
        }
        self.bytes[self.filled..].fill(0);
        Ok(())
    }

    fn padded_block(&self, start: usize) -> &[u8] {
        &self.bytes[start..start + BLOCK_BYTES]
    }

    fn block(&self, start: usize) -> &[u8] {
        &self.bytes[start..self.filled.clamp(start, start + BLOCK_BYTES)]
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::MetadataExt as _;

    use rand::rngs::ChaCha8Rng;
    use rand::{RngExt as _, SeedableRng as _};

    use super::*;

    fn content(file: &File) -> Vec<u8> {
        let mut bytes = vec![0; usize::try_from(file.metadata().unwrap().len()).unwrap()];
        file.read_exact_at(&mut bytes, 0).unwrap();
        bytes
    }

    #[test]
    fn copy_follows_random_writes_and_truncations() {
        let mut random = ChaCha8Rng::seed_from_u64(1);
        let source = tempfile::tempfile().unwrap();
        let target = tempfile::tempfile().unwrap();
        for step in 0..300 {
            for _ in 0..random.random_range(1..4) {
                let offset = random.random_range(0..400_000);
                let bytes = vec![random.random_range(0..3); random.random_range(1..9000)];
                match random.random_range(0..4) {
                    0 => source.set_len(offset).unwrap(),
                    _ => source.write_all_at(&bytes, offset).unwrap(),
                }
            }
            let expected = difference(&source, &target).unwrap();
            assert_eq!(make_equal(&source, &target).unwrap(), expected, "step {step}");
            assert!(content(&source) == content(&target), "step {step}");
        }
    }

    /// Reading the holes of this file would take minutes.
    #[test]
    fn holes_are_skipped() {
        let source = tempfile::tempfile().unwrap();
        let target = tempfile::tempfile().unwrap();
        source.write_all_at(b"begin", 0).unwrap();
        source.write_all_at(b"end", 1 << 40).unwrap();
        make_equal(&source, &target).unwrap();
        source.write_all_at(b"END", 1 << 40).unwrap();
        assert_eq!(make_equal(&source, &target).unwrap(), 3);
        assert!(target.metadata().unwrap().blocks() < 1000);
    }
}
