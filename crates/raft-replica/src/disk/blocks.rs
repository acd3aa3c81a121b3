//! Block-aligned appends, with direct I/O (`O_DIRECT`) if the file system supports it.
//!
//! An fsync after a direct write only has to flush the disk's cache. The disk receives the same
//! blocks as it would from the page cache: the first rewrites the bytes before the new data, and
//! the last is zero-padded.

use std::cell::Cell;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use rustix::fs::{OFlags, fcntl_setfl};
use rustix::io::{Errno, pread, retry_on_intr};

/// The alignment of direct I/O, in the file and in memory.
pub(super) const BLOCK: usize = 4 << 10;

/// The maximum length of a write.
const CHUNK: usize = 2 << 20;

/// A file that switches lazily between direct and buffered I/O, because each switch costs a system
/// call.
pub(super) struct DualModeFile {
    file: File,
    flags: Cell<OFlags>,
}

impl DualModeFile {
    pub(super) fn new(file: File) -> Self {
        Self { file, flags: Cell::new(OFlags::empty()) }
    }

    /// The file, for operations that neither read nor write data.
    pub(super) fn in_any_mode(&self) -> &File {
        &self.file
    }

    /// The file, for reads and writes through the page cache.
    pub(super) fn cached(&self) -> io::Result<&File> {
        self.with_flags(OFlags::empty())
    }

    /// Reads with direct I/O. Returns `None` if the file system does not support it.
    pub(super) fn read_direct(&self, offset: u64, buffer: &mut [u8]) -> io::Result<Option<usize>> {
        let Ok(file) = self.with_flags(OFlags::DIRECT) else { return Ok(None) };
        match retry_on_intr(|| pread(file, &mut *buffer, offset)) {
            Err(Errno::INVAL) => Ok(None),
            read => Ok(Some(read?)),
        }
    }

    fn with_flags(&self, flags: OFlags) -> io::Result<&File> {
        if self.flags.get() != flags {
            fcntl_setfl(&self.file, flags)?;
            self.flags.set(flags);
        }
        Ok(&self.file)
    }
}

/// Appends to a fixed-length file.
pub(super) struct BlockWriter {
    /// Holds an aligned chunk that starts with the partial block before `end`.
    buffer: Vec<u8>,
    /// The offset of the next append.
    end: u64,
    file_len: u64,
    /// False once the file system has rejected a direct write.
    is_direct: bool,
}

impl BlockWriter {
    /// Prepares to append at `end`.
    pub(super) fn new(file: &DualModeFile, end: u64) -> io::Result<Self> {
        let file = file.cached()?;
        let buffer = vec![0; CHUNK + BLOCK];
        let file_len = file.metadata()?.len();
        let mut writer = Self { buffer, end, file_len, is_direct: true };
        file.read_exact_at(
            &mut aligned(&mut writer.buffer)[..offset_in_block(end)],
            block_start(end),
        )?;
        Ok(writer)
    }

    /// The offset of the next append.
    pub(super) fn end(&self) -> u64 {
        self.end
    }

    /// Writes `data` at the current end.
    pub(super) fn append(&mut self, file: &DualModeFile, mut data: &[u8]) -> io::Result<()> {
        let chunk = aligned(&mut self.buffer);
        while !data.is_empty() {
            let start = block_start(self.end);
            let kept = offset_in_block(self.end);
            let (new, rest) = data.split_at(data.len().min(CHUNK - kept));
            let used = kept + new.len();
            let remaining =
                usize::try_from(self.file_len.saturating_sub(start)).unwrap_or(usize::MAX);
            // Pad to a whole block, but not beyond the end of the file.
            let padded_len = used.next_multiple_of(BLOCK).min(remaining).max(used);
            let blocks = &mut chunk[..padded_len];
            blocks[kept..used].copy_from_slice(new);
            blocks[used..].fill(0);
            if self.is_direct {
                self.is_direct = write_direct(file, blocks, start)?;
            }
            if !self.is_direct {
                file.cached()?.write_all_at(blocks, start)?;
            }
            self.end = start + used as u64;
            data = rest;
            chunk.copy_within(used - offset_in_block(self.end)..used, 0);
        }
        Ok(())
    }
}

/// Writes with direct I/O. Returns false if the file system does not support it for these blocks.
fn write_direct(file: &DualModeFile, blocks: &[u8], offset: u64) -> io::Result<bool> {
    let Ok(file) = file.with_flags(OFlags::DIRECT) else { return Ok(false) };
    match file.write_all_at(blocks, offset) {
        Err(error) if error.kind() == io::ErrorKind::InvalidInput => Ok(false),
        written => written.map(|()| true),
    }
}

fn aligned(buffer: &mut [u8]) -> &mut [u8] {
    let start = buffer.as_ptr().addr().wrapping_neg() % BLOCK;
    &mut buffer[start..start + CHUNK]
}

/// The number of bytes before this position in its block.
fn offset_in_block(position: u64) -> usize {
    usize::try_from(position % BLOCK as u64).expect("less than a block")
}

fn block_start(position: u64) -> u64 {
    position - position % BLOCK as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The file has old content and ends in a partial block. A direct write of that block fails on
    /// a disk with large sectors, which also exercises the fallback to buffered I/O.
    #[test]
    fn appends_keep_the_earlier_bytes_and_the_length_of_the_file() {
        let lengths = [512, 512, 1536, BLOCK, 1, 3 * BLOCK + 77, CHUNK + BLOCK, 300];
        for (is_direct, start) in [(true, 512), (true, BLOCK), (false, 1024)] {
            let file = DualModeFile::new(tempfile::tempfile().unwrap());
            let mut expected = vec![0xee; start + lengths.iter().sum::<usize>()];
            file.cached().unwrap().write_all_at(&expected, 0).unwrap();
            let mut writer = BlockWriter::new(&file, start as u64).unwrap();
            writer.is_direct = is_direct;
            let mut end = start;
            for (number, length) in (1_u8..).zip(lengths) {
                let data: Vec<u8> = (number..=251).cycle().take(length).collect();
                writer.append(&file, &data).unwrap();
                expected[end..end + length].copy_from_slice(&data);
                end += length;
                let block_end = end.next_multiple_of(BLOCK).min(expected.len());
                expected[end..block_end].fill(0);
                let mut found = vec![0; expected.len()];
                file.cached().unwrap().read_exact_at(&mut found, 0).unwrap();
                assert!(found == expected, "append {number} after {start}");
                assert_eq!(file.in_any_mode().metadata().unwrap().len(), expected.len() as u64);
                assert_eq!(writer.end(), end as u64);
            }
        }
    }
}
