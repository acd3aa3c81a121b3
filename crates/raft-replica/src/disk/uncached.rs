//! Reads a file from the disk itself. The page cache may hide corruption until the next reboot.

use std::io::{self, Read};
use std::ops::Range;
use std::path::Path;

use super::blocks::BLOCK;
use super::{Disk, DiskFile};
use crate::error::{DiskError, IoContext as _};

/// The size of a read.
pub(crate) const CHUNK_BYTES: usize = 256 << 10;

/// Runs before each read. It may block to limit the rate, or fail to cancel the reader.
pub(crate) type Pace<'a> = &'a mut dyn FnMut() -> io::Result<()>;

/// A sequential reader that bypasses the page cache.
pub(crate) struct UncachedReader<'a> {
    file: Box<dyn DiskFile>,
    len: u64,
    /// The offset of the next read from the file.
    offset: u64,
    buffer: Vec<u8>,
    /// The part of the buffer that has not been consumed.
    unread: Range<usize>,
    pace: Pace<'a>,
}

impl<'a> UncachedReader<'a> {
    pub(crate) fn open(disk: &dyn Disk, path: &Path, pace: Pace<'a>) -> Result<Self, DiskError> {
        let file = disk.open(path).during("open", path)?;
        let len = file.len().during("read", path)?;
        let chunk = usize::try_from(len).map_or(CHUNK_BYTES, |len| len.min(CHUNK_BYTES));
        // One more block allows for the alignment.
        let buffer = vec![0; chunk.next_multiple_of(BLOCK) + BLOCK];
        Ok(Self { file, len, offset: 0, buffer, unread: 0..0, pace })
    }

    /// The length of the file.
    pub(crate) fn len(&self) -> u64 {
        self.len
    }

    /// Reads the rest of the file, and returns its CRC32C.
    pub(crate) fn checksum_of_rest(&mut self) -> io::Result<u32> {
        let mut checksum = 0;
        while self.fill()? {
            let unread = std::mem::take(&mut self.unread);
            checksum = crc32c::crc32c_append(checksum, &self.buffer[unread]);
        }
        Ok(checksum)
    }

    /// Refills the buffer if it is empty. Returns false at the end of the file.
    fn fill(&mut self) -> io::Result<bool> {
        if self.unread.is_empty() && self.offset < self.len {
            (self.pace)()?;
            let start = self.buffer.as_ptr().addr().wrapping_neg() % BLOCK;
            let end = start + self.buffer.len() - BLOCK;
            let count = self.file.read_uncached_at(self.offset, &mut self.buffer[start..end])?;
            self.offset += count as u64;
            self.unread = start..start + count;
        }
        Ok(!self.unread.is_empty())
    }
}

impl Read for UncachedReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.fill()?;
        let count = (&self.buffer[self.unread.clone()]).read(buffer)?;
        self.unread.start += count;
        Ok(count)
    }
}
