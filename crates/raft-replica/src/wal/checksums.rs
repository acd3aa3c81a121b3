//! Prefix CRCs, which yield the checksum of overlapping ranges of a file in a single pass.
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
    /// `start` is a sector boundary.
    pub(super) fn new(start: u64) -> Self {
        Self { start, sums: vec![0] }
    }

    /// The last sector boundary with a known checksum.
    fn end(&self) -> u64 {
        self.start + ((self.sums.len() - 1) * SECTOR) as u64
    }

    /// Adds the missing checksums between the sector boundaries `start` and `end`.
    fn cover(&mut self, file: &dyn DiskFile, start: u64, end: u64) -> io::Result<()> {
        const CHUNK_BYTES: u64 = 256 << 10;
        if !(self.start..=self.end()).contains(&start) {
            *self = Self::new(start);
        }
        while self.end() < end {
            let count = CHUNK_BYTES.min(end - self.end());
            let mut chunk = vec![0; usize::try_from(count).expect("a chunk fits into memory")];
            read_exactly(file, self.end(), &mut chunk)?;
            for sector in chunk.chunks(SECTOR) {
                let before = self.sums.last().copied().unwrap_or_default();
                self.sums.push(crc32c::crc32c_append(before, sector));
            }
        }
        Ok(())
    }

    /// Returns the result of [`crc32c::crc32c_append`] for `before` and the file's bytes from
    /// `from` to `to`. As long as `from` increases, each call rereads less than two sectors.
    pub(super) fn append(
        &mut self,
        file: &dyn DiskFile,
        before: u32,
        from: u64,
        to: u64,
    ) -> io::Result<u32> {
        let sector_start = |offset: u64| offset - offset % SECTOR as u64;
        self.cover(file, sector_start(from), sector_start(to))?;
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::{Disk as _, RealDisk};

    /// The ranges nest, overlap, leave gaps, go backwards and span several chunks.
    #[test]
    fn checksums_match_those_computed_directly() {
        let dir = tempfile::tempdir().unwrap();
        let mut file = RealDisk.create_new(&dir.path().join("file")).unwrap();
        let bytes: Vec<u8> = (0..251).cycle().take(600_000).collect();
        file.write_at(0, &bytes).unwrap();
        let mut checksums = Checksums::new(0);
        for range in [24..25, 536..3000, 1048..1536, 2584..4096, 9240..600_000, 24..700] {
            let found = checksums.append(&*file, 7, range.start as u64, range.end as u64);
            assert_eq!(found.unwrap(), crc32c::crc32c_append(7, &bytes[range]));
        }
    }
}
