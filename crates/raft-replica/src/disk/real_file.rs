//! An open file of this machine.

use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};

use rustix::fs::{Advice, AtFlags, FallocateFlags, StatxFlags, fadvise, fallocate, statx};
use rustix::io::retry_on_intr;

use super::DiskFile;
use super::blocks::BlockWriter;

/// The file, and its writer after an append.
pub(super) struct RealFile(File, Option<BlockWriter>);

impl RealFile {
    pub(super) fn new(file: File) -> Self {
        Self(file, None)
    }
}

impl DiskFile for RealFile {
    fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let mut done = 0;
        while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
            let position = offset.saturating_add(u64::try_from(done).unwrap_or(u64::MAX));
            match self.0.read_at(rest, position) {
                Ok(0) => break,
                Ok(count) => done = done.saturating_add(count),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => (),
                Err(error) => return Err(error),
            }
        }
        Ok(done)
    }

    fn write_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.1 = None;
        self.0.write_all_at(data, offset)
    }

    fn append_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        let mut writer = match self.1.take() {
            Some(writer) if writer.end() == offset => writer,
            Some(_) | None => BlockWriter::at(&self.0, offset)?,
        };
        writer.append(&self.0, data)?;
        self.1 = Some(writer);
        Ok(())
    }

    fn sync_data(&mut self) -> io::Result<()> {
        self.0.sync_data()?;
        // The bytes of a deleted file disappear when the process exits, so they are not durable.
        if link_count(&self.0)? == 0 {
            let text = "the file was deleted while it was in use";
            return Err(io::Error::new(io::ErrorKind::NotFound, text));
        }
        Ok(())
    }

    fn len(&self) -> io::Result<u64> {
        Ok(self.0.metadata()?.len())
    }

    fn has_other_names(&self) -> io::Result<bool> {
        Ok(link_count(&self.0)? > 1)
    }

    fn set_len(&mut self, len: u64) -> io::Result<()> {
        self.0.set_len(len)
    }

    fn reserve(&mut self, len: u64) -> io::Result<()> {
        Ok(retry_on_intr(|| fallocate(&self.0, FallocateFlags::empty(), 0, len))?)
    }

    fn drop_cache(&self) {
        // Without the advice, the file only takes more of the cache.
        let _ignored = fadvise(&self.0, 0, None, Advice::DontNeed);
    }
}

/// Returns the number of names of a file, without asking for its timestamps. After a process has read
/// them, Linux 6.13 and later update them at the next write, which makes this write and its sync slower.
fn link_count(file: &File) -> io::Result<u64> {
    match statx(file, "", AtFlags::EMPTY_PATH, StatxFlags::NLINK) {
        Ok(found) if found.stx_mask & StatxFlags::NLINK.bits() != 0 => Ok(found.stx_nlink.into()),
        // Old kernels and some sandboxes have no `statx`.
        _ => Ok(file.metadata()?.nlink()),
    }
}
