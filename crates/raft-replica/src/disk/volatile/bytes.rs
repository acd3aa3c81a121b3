//! File contents: unsynced sectors in memory, overlaid on the underlying disk.

use std::collections::BTreeMap;
use std::io;

use super::super::DiskFile;
use super::FaultInjector;

/// Sector writes are atomic across a power loss.
const SECTOR: u64 = 512;
const SECTOR_BYTES: usize = 512;

type Sectors = BTreeMap<u64, Box<[u8; SECTOR_BYTES]>>;

pub(super) struct Bytes {
    inner: Box<dyn DiskFile>,
    /// Unsynced sectors by their number. If the file ends within a sector, the rest of the sector
    /// is zero.
    unsynced: Sectors,
    /// Sectors that a failed sync marked as clean.
    marked_clean: Sectors,
    /// The current length of the file.
    len: u64,
    /// The length of the valid content on the underlying disk. Everything after it was truncated.
    valid_len: u64,
    /// Whether the next sync must write the length.
    len_changed: bool,
}

impl Bytes {
    pub(super) fn new(inner: Box<dyn DiskFile>) -> io::Result<Self> {
        let len = inner.len()?;
        Ok(Self {
            inner,
            unsynced: Sectors::new(),
            marked_clean: Sectors::new(),
            len,
            valid_len: len,
            len_changed: false,
        })
    }

    pub(super) fn len(&self) -> u64 {
        self.len
    }

    pub(super) fn has_other_names(&self) -> io::Result<bool> {
        self.inner.has_other_names()
    }

    /// Number of unsynced bytes.
    pub(super) fn unsynced(&self) -> u64 {
        let all = self.unsynced.len() as u64 * SECTOR;
        match self.unsynced.last_key_value() {
            Some((&last, _)) => all - ((last + 1) * SECTOR).saturating_sub(self.len),
            None => 0,
        }
    }

    /// Whether all content has reached the underlying disk.
    pub(super) fn is_clean(&self) -> bool {
        self.unsynced.is_empty() && self.marked_clean.is_empty() && !self.len_changed
    }

    pub(super) fn read_at(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let rest = usize::try_from(self.len.saturating_sub(offset)).unwrap_or(usize::MAX);
        let count = rest.min(buffer.len());
        let buffer = buffer.get_mut(..count).unwrap_or_default();
        buffer.fill(0);
        let inner_bytes =
            usize::try_from(self.valid_len.saturating_sub(offset)).unwrap_or(usize::MAX);
        self.inner.read_at(offset, buffer.get_mut(..inner_bytes.min(count)).unwrap_or_default())?;
        for sectors in [&self.marked_clean, &self.unsynced] {
            let last = offset.saturating_add(count as u64).div_ceil(SECTOR);
            for (number, sector) in sectors.range(offset / SECTOR..last) {
                copy_overlap(buffer, offset, &**sector, number * SECTOR);
            }
        }
        Ok(count)
    }

    pub(super) fn write_at(&mut self, offset: u64, data: &[u8]) -> io::Result<()> {
        let end = offset.checked_add(data.len() as u64).ok_or(io::ErrorKind::FileTooLarge)?;
        for number in offset / SECTOR..end.div_ceil(SECTOR) {
            let start = number * SECTOR;
            let mut sector = match self.unsynced.remove(&number) {
                Some(sector) => sector,
                // If the write covers the whole sector, its old content is not needed.
                None if offset <= start && start + SECTOR <= end => Box::new([0; SECTOR_BYTES]),
                None => self.sector(number)?,
            };
            copy_overlap(&mut *sector, start, data, offset);
            self.unsynced.insert(number, sector);
        }
        if self.len < end {
            self.len = end;
            self.len_changed = true;
        }
        Ok(())
    }

    pub(super) fn set_len(&mut self, len: u64) -> io::Result<()> {
        if len < self.len {
            // The rest of the last sector must read as zeros after a later extension.
            let number = len / SECTOR;
            let kept = usize::try_from(len % SECTOR).unwrap_or(0);
            if kept != 0
                && (self.unsynced.contains_key(&number) || self.marked_clean.contains_key(&number))
            {
                let mut sector = self.sector(number)?;
                sector.get_mut(kept..).unwrap_or_default().fill(0);
                self.unsynced.insert(number, sector);
            }
            let first_dropped = len.div_ceil(SECTOR);
            drop(self.unsynced.split_off(&first_dropped));
            drop(self.marked_clean.split_off(&first_dropped));
            self.valid_len = self.valid_len.min(len);
        }
        if self.len != len {
            self.len = len;
            self.len_changed = true;
        }
        Ok(())
    }

    /// Makes the whole content durable.
    pub(super) fn sync(&mut self) -> io::Result<()> {
        let mut run: Vec<u8> = Vec::new();
        let mut start = 0;
        for (number, sector) in std::mem::take(&mut self.unsynced) {
            let position = number * SECTOR;
            if start + run.len() as u64 != position || run.len() >= WRITE_BYTES_MAX {
                self.put(start, &run)?;
                run.clear();
                start = position;
            }
            run.extend_from_slice(&*sector);
        }
        self.put(start, &run)?;
        if self.len_changed {
            self.truncate_inner()?;
            if self.inner.len()? < self.len {
                self.inner.set_len(self.len)?;
            }
            self.valid_len = self.len;
            self.len_changed = false;
        }
        self.inner.sync_data()
    }

    /// Marks all data as clean after a failed sync.
    pub(super) fn fail_sync(&mut self) {
        self.marked_clean.append(&mut self.unsynced);
        self.len_changed = false;
    }

    /// Simulates a torn write by immediately writing back a random portion of the last write:
    /// arbitrary sectors, a prefix, or all of it.
    pub(super) fn write_back(
        &mut self,
        offset: u64,
        len: u64,
        injector: &dyn FaultInjector,
    ) -> io::Result<()> {
        // The patterns. The third one writes all sectors.
        const ANY_SECTORS: u64 = 0;
        const PREFIX: u64 = 1;

        let sectors = offset / SECTOR..offset.saturating_add(len).div_ceil(SECTOR);
        let count = sectors.end.saturating_sub(sectors.start).max(1);
        let pattern = injector.draw(3);
        let writes_prefix = pattern != ANY_SECTORS && injector.writes_back();
        let end =
            if pattern == PREFIX { sectors.start + injector.draw(count + 1) } else { sectors.end };
        for number in sectors {
            let is_written = if pattern == ANY_SECTORS {
                injector.writes_back()
            } else {
                writes_prefix && number < end
            };
            if is_written && let Some(sector) = self.unsynced.remove(&number) {
                self.put(number * SECTOR, &*sector)?;
            }
        }
        Ok(())
    }

    /// Writes sectors to the underlying disk, up to the end of the file.
    fn put(&mut self, position: u64, data: &[u8]) -> io::Result<()> {
        let remaining = usize::try_from(self.len.saturating_sub(position)).unwrap_or(usize::MAX);
        let Some(data) = data.get(..remaining.min(data.len())).filter(|data| !data.is_empty())
        else {
            return Ok(());
        };
        self.truncate_inner()?;
        self.inner.write_at(position, data)?;
        self.valid_len = self.valid_len.max(position + data.len() as u64);
        Ok(())
    }

    /// Truncates the underlying file to its valid content.
    fn truncate_inner(&mut self) -> io::Result<()> {
        if self.valid_len < self.inner.len()? {
            self.inner.set_len(self.valid_len)?;
        }
        Ok(())
    }

    /// The current content of a sector.
    fn sector(&self, number: u64) -> io::Result<Box<[u8; SECTOR_BYTES]>> {
        let mut sector = Box::new([0; SECTOR_BYTES]);
        self.read_at(number * SECTOR, &mut *sector)?;
        Ok(sector)
    }
}

/// The maximum size of a write to the underlying disk, in bytes.
const WRITE_BYTES_MAX: usize = 1 << 20;

/// Copies the overlap of `data` into `target`. `from` and `at` are their positions in the file.
fn copy_overlap(target: &mut [u8], at: u64, data: &[u8], from: u64) {
    let skip = |ahead: u64| usize::try_from(ahead).unwrap_or(usize::MAX);
    let target = target.get_mut(skip(from.saturating_sub(at))..).unwrap_or_default();
    let data = data.get(skip(at.saturating_sub(from))..).unwrap_or_default();
    let len = target.len().min(data.len());
    target.split_at_mut(len).0.copy_from_slice(data.split_at(len).0);
}
