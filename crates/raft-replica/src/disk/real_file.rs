//! An open file on the local file system.

use std::fs::File;
use std::io;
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
        if let Some(count) = self.file.read_direct(offset, buffer)? {
            return Ok(count);
        }
        self.drop_cache();
        self.read_at(offset, buffer)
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
