//! An open file on the local file system.

use std::fs::File;
use std::io;
use std::num::NonZeroU64;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};

use rustix::fs::{Advice, AtFlags, FallocateFlags, StatxFlags, fadvise, fallocate, statx};
use rustix::io::retry_on_intr;

use super::DiskFile;
use super::blocks::{BlockWriter, DualModeFile};

pub(super) struct RealFile {
    file: DualModeFile,
    /// Created on the first append.
    writer: Option<BlockWriter>,
}

impl RealFile {
    pub(super) fn new(file: File) -> Self {
        Self { file: DualModeFile::new(file), writer: None }
    }
}

impl DiskFile for RealFile {
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let mut filled = 0;
        while let Some(rest) = buffer.get_mut(filled..).filter(|rest| !rest.is_empty()) {
            let position = offset.saturating_add(u64::try_from(filled).unwrap_or(u64::MAX));
            match self.file.cached()?.read_at(rest, position) {
                Ok(0) => break,
                Ok(count) => filled = filled.saturating_add(count),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => (),
                Err(error) => return Err(error),
            }
        }
        Ok(filled)
    }

    fn read_uncached_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        // A file system may accept `O_DIRECT` and ignore it, as ext4 does with `data=journal`.
        self.drop_cache();
        match self.file.read_direct(offset, buffer)? {
            Some(count) => Ok(count),
            None => self.read_at(offset, buffer),
        }
    }

    fn write_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        // The writer caches only bytes before its end.
        self.writer.take_if(|writer| offset < writer.end());
        self.file.cached()?.write_all_at(data, offset)
    }

    fn append_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        let mut writer = match self.writer.take() {
            Some(writer) if writer.end() == offset => writer,
            Some(_) | None => BlockWriter::new(&self.file, offset)?,
        };
        writer.append(&self.file, data)?;
        self.writer = Some(writer);
        Ok(())
    }

    fn sync_data(&mut self) -> io::Result<()> {
        self.file.in_any_mode().sync_data()?;
        // The bytes of a deleted file disappear when the process exits, so they are not durable.
        if self.is_deleted()? {
            let text = "the file was deleted while it was in use";
            return Err(io::Error::new(io::ErrorKind::NotFound, text));
        }
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.file.in_any_mode().metadata()?.len())
    }

    fn has_other_names(&self) -> io::Result<bool> {
        Ok(link_count(self.file.in_any_mode())? > 1)
    }

    fn is_deleted(&self) -> io::Result<bool> {
        Ok(link_count(self.file.in_any_mode())? == 0)
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        self.file.in_any_mode().set_len(len)
    }

    fn reserve(&mut self, len: u64) -> io::Result<()> {
        Ok(retry_on_intr(|| fallocate(self.file.in_any_mode(), FallocateFlags::empty(), 0, len))?)
    }

    fn start_writeback(&self, offset: u64, len: u64) {
        // For dirty pages, this advice starts the writeback, but evicts nothing.
        let _ignored =
            fadvise(self.file.in_any_mode(), offset, NonZeroU64::new(len), Advice::DontNeed);
    }

    fn drop_cache(&self) {
        // If this fails, the file merely uses more page cache.
        let _ignored = fadvise(self.file.in_any_mode(), 0, None, Advice::DontNeed);
    }
}

/// Returns a file's link count without querying its timestamps. Once they have been read, Linux
/// 6.13 and later update them on the next write, which slows down that write and its fsync.
fn link_count(file: &File) -> io::Result<u64> {
    match statx(file, "", AtFlags::EMPTY_PATH, StatxFlags::NLINK) {
        Ok(stat) if stat.stx_mask & StatxFlags::NLINK.bits() != 0 => Ok(stat.stx_nlink.into()),
        // Old kernels and some sandboxes do not support `statx`.
        _ => Ok(file.metadata()?.nlink()),
    }
}

#[cfg(test)]
mod tests {
    use std::io::IoSliceMut;

    use rustix::io::{Errno, ReadWriteFlags, preadv2};

    use super::super::blocks::BLOCK;
    use super::*;

    /// Whether `action` evicts a file from the page cache. The check starts a readahead, which may
    /// complete in time to hide the eviction, so there are several attempts.
    fn evicts(action: impl Fn(&RealFile)) -> bool {
        (0..10).any(|_| {
            let mut file = RealFile::new(tempfile::tempfile().unwrap());
            file.write_at(0, &[7; BLOCK]).unwrap();
            file.file.in_any_mode().sync_data().unwrap();
            action(&file);
            let mut byte = [0];
            let buffers = &mut [IoSliceMut::new(&mut byte)];
            let cached = file.file.cached().unwrap();
            preadv2(cached, buffers, 0, ReadWriteFlags::NOWAIT) == Err(Errno::AGAIN)
        })
    }

    /// Nothing reveals whether a direct read was served from the cache, so none may find it filled.
    /// A file system without a disk, such as tmpfs, can evict nothing.
    #[test]
    fn an_uncached_read_evicts_the_file_even_if_direct_io_is_accepted() {
        let read = |file: &RealFile| {
            let mut buffer = vec![0; 2 * BLOCK];
            let start = buffer.as_ptr().addr().wrapping_neg() % BLOCK;
            // The read is at the end of the file, so that it cannot fill the cache again.
            let count = file.read_uncached_at(BLOCK as u64, &mut buffer[start..start + BLOCK]);
            assert_eq!(count.unwrap(), 0);
        };
        assert_eq!(evicts(read), evicts(RealFile::drop_cache));
    }
}
