//! Prefix CRCs, which yield the checksum of any range of a file after a single pass.
//!
//! Past the end of the WAL, every sector may look like the start of a frame, because a recycled
//! segment still holds old, client-controlled bytes. Reading each range separately would take
//! quadratic time: minutes for a 64 MiB segment.

use std::io;

use super::format::SECTOR;
use crate::disk::DiskFile;

/// The checksums of the bytes from `start` to each following sector boundary.
pub(super) struct Checksums {
    start: u64,
    sums: Vec<u32>,
}

impl Checksums {
    /// Reads the file from `start`, which is a sector boundary, to `end`.
    pub(super) fn read(file: &dyn DiskFile, start: u64, end: u64) -> io::Result<Self> {
        const CHUNK_BYTES: usize = 256 << 10;
        let mut buffer = vec![0; CHUNK_BYTES];
        let mut sums = vec![0];
        let mut at = start;
        while at < end {
            let count = usize::try_from(end - at).map_or(CHUNK_BYTES, |rest| rest.min(CHUNK_BYTES));
            read_exactly(file, at, &mut buffer[..count])?;
            for sector in buffer[..count].chunks(SECTOR) {
                let before = sums.last().copied().unwrap_or_default();
                sums.push(crc32c::crc32c_append(before, sector));
            }
            at += count as u64;
        }
        Ok(Self { start, sums })
    }

    /// Returns the result of [`crc32c::crc32c_append`] for `before` and the file's bytes from
    /// `from` to `to`. Reads less than two sectors.
    pub(super) fn append(
        &self,
        file: &dyn DiskFile,
        before: u32,
        from: u64,
        to: u64,
    ) -> io::Result<u32> {
        // A CRC is linear: adding the bytes before the range a second time cancels them.
        let dropped = before ^ self.up_to(file, from)?;
        let count = usize::try_from(to - from).expect("a segment fits into the address space");
        Ok(crc32c::crc32c_combine(dropped, self.up_to(file, to)?, count))
    }

    /// The checksum of the bytes from `start` to `offset`.
    fn up_to(&self, file: &dyn DiskFile, offset: u64) -> io::Result<u32> {
        let distance = usize::try_from(offset - self.start).expect("a segment fits into memory");
        let sector = distance / SECTOR;
        let rest = distance % SECTOR;
        let mut bytes = [0; SECTOR];
        read_exactly(file, offset - rest as u64, &mut bytes[..rest])?;
        Ok(crc32c::crc32c_append(self.sums[sector], &bytes[..rest]))
    }
}

fn read_exactly(file: &dyn DiskFile, offset: u64, buffer: &mut [u8]) -> io::Result<()> {
    if buffer.is_empty() || file.read_at(offset, buffer)? == buffer.len() {
        return Ok(());
    }
    Err(io::Error::new(
        io::ErrorKind::UnexpectedEof,
        "the file was truncated while it was being read",
    ))
}
