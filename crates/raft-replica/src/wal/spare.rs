//! Segment preallocation and recycling.
//!
//! A *spare* is a preallocated file that will become the next segment. Spares are zero-filled,
//! because an fsync on such a file writes no metadata and takes half as long. With large frames
//! this saves little, and the zeros would cost as much disk time as the frames, so the space is
//! only reserved. A spare has no header or number. Both are written with its first frame, when the
//! WAL starts using it.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::format::{SECTOR, SegmentHeader, padded};
use super::{SMALL_SEGMENT_BYTES, Wal, recover};
use crate::disk::{Disk, DiskFile, is_temporary, remove_if_exists, sync_parent};
use crate::error::{DiskError, IoContext as _, is_full};

/// Zeros are written and synced in chunks of this size, so that a WAL fsync never waits behind a
/// whole segment. Filling 64 MiB this way takes about 50 ms.
const CHUNK_BYTES: u64 = 1 << 20;

/// A file that can become a segment.
pub(super) struct Spare {
    pub(super) path: PathBuf,
    pub(super) file: Box<dyn DiskFile>,
    pub(super) len: u64,
}

/// A segment that the WAL no longer needs.
pub(super) struct RetiredSegment {
    pub(super) path: PathBuf,
    pub(super) len: u64,
    /// Whether the file must be removed rather than recycled.
    pub(super) is_corrupt: bool,
}

/// Background work that can run concurrently with WAL writes: removing retired segments and
/// preallocating the next one.
pub struct PrepareJob {
    pub(super) disk: Arc<dyn Disk>,
    /// The segments to remove, oldest first.
    pub(super) retired: Vec<RetiredSegment>,
    /// The path of the new spare, if one is needed.
    pub(super) spare: Option<PathBuf>,
    /// Minimum length of the spare.
    pub(super) len: u64,
    /// Maximum length of an old segment that may become the spare.
    pub(super) len_max: u64,
    /// While the WAL is writing large frames: the length to reserve for a new spare, instead of
    /// zero-filling it.
    pub(super) reserved_len: Option<u64>,
}

/// The result of a [`PrepareJob`].
pub struct Prepared {
    pub(super) spare: Option<Spare>,
    pub(super) full: Option<DiskError>,
}

impl PrepareJob {
    /// Runs the job, blocking until it is done. An error is fatal, like any WAL error. A full disk
    /// is not an error here: the WAL continues in its active segment, and creates the next one
    /// inline when needed.
    pub fn run(self) -> Result<Prepared, DiskError> {
        self.run_slowly(|_len| ())
    }

    /// Like [`PrepareJob::run`], but calls `pause` with the length of each removed segment. `pause`
    /// may block to yield the disk to the WAL writer.
    pub fn run_slowly(self, pause: impl FnMut(u64)) -> Result<Prepared, DiskError> {
        let disk = Arc::clone(&self.disk);
        let path = self.spare.clone();
        match self.execute(pause) {
            Ok(spare) => Ok(Prepared { spare, full: None }),
            // A full disk is harmless only for the spare itself. A failed removal is an error.
            Err(error) if error.is_full() && path.as_ref() == Some(&error.path) => {
                // Remove the unfinished spare, which may be holding the last free space.
                remove_if_exists(&*disk, &error.path)?;
                sync_parent(&*disk, &error.path)?;
                Ok(Prepared { spare: None, full: Some(error) })
            }
            Err(error) => Err(error),
        }
    }

    /// Removes the retired segments, and prepares a spare if one is needed.
    pub(super) fn execute(self, mut pause: impl FnMut(u64)) -> Result<Option<Spare>, DiskError> {
        let Self { disk, retired, spare: spare_path, len, len_max, reserved_len } = self;
        let mut spare = None;
        // Make each removal durable before the next. Otherwise a crash could leave a gap in the
        // numbers, and recovery would report a lost segment.
        for old in retired {
            let fits = spare.is_none() && !old.is_corrupt && len <= old.len && old.len <= len_max;
            if fits && let Some(path) = &spare_path {
                spare = recycle(&*disk, &old, path)?;
                if spare.is_some() {
                    continue;
                }
            }
            remove_if_exists(&*disk, &old.path)?;
            sync_parent(&*disk, &old.path)?;
            pause(old.len);
        }
        if spare.is_none()
            && let Some(path) = &spare_path
        {
            if let Some(reserved_len) = reserved_len {
                spare = reserve(&*disk, path, len.max(reserved_len))?;
            }
            if spare.is_none() {
                spare = Some(create(&*disk, path, len)?);
            }
        }
        Ok(spare)
    }
}

impl Wal {
    /// Removes the files that never became segments, but keeps one spare for recycling. Some disks
    /// discard freed space immediately, which stalls all fsyncs.
    pub(super) fn clean_up_unfinished_files(&mut self) -> Result<(), DiskError> {
        for name in recover::names(&*self.disk, &self.dir)?.iter().filter(|name| is_temporary(name))
        {
            let path = self.dir.join(name);
            let number = name.strip_prefix("spare-").and_then(|rest| rest.strip_suffix(".tmp"));
            match number.and_then(|number| number.parse::<u32>().ok()) {
                Some(number)
                    if self.retired.is_empty() && self.can_reuse(&path).unwrap_or(false) =>
                {
                    self.last_spare_number = number.into();
                    let len = self.segment_bytes;
                    self.retired.push(RetiredSegment { path, len, is_corrupt: false });
                }
                _ => self.disk.remove(&path).during("remove", &path)?,
            }
        }
        Ok(())
    }

    /// Gives up a spare that was deleted or truncated since it was prepared.
    pub(super) fn discard_corrupt_spare(&mut self) {
        let is_corrupt = |spare: &mut Spare| {
            spare.file.is_deleted().unwrap_or(true) || spare.file.len().ok() != Some(spare.len)
        };
        if let Some(Spare { path, len, .. }) = self.spare.take_if(is_corrupt) {
            self.retired.push(RetiredSegment { path, len, is_corrupt: true });
        }
    }

    /// Whether a spare left by an earlier process can be reused. Only a recycled segment qualifies.
    /// Its length is known to be durable, whereas a newly created spare's fsync may have failed.
    /// Its old frames also belong to an earlier segment number, so they are invalid in all later
    /// segments.
    fn can_reuse(&self, path: &Path) -> io::Result<bool> {
        let file = self.disk.open(path)?;
        let mut sector = [0; SECTOR];
        file.read_at(0, &mut sector)?;
        let Ok(header) = SegmentHeader::decode(&sector) else { return Ok(false) };
        let is_earlier = header.number < self.active.segment_info.number;
        Ok(is_earlier && file.len()? == self.segment_bytes && header.len == self.segment_bytes)
    }
}

impl Prepared {
    /// The error, if the disk had no space for the next segment.
    pub fn full(&self) -> Option<&DiskError> {
        self.full.as_ref()
    }
}

/// Creates a spare filled with zeros.
pub(super) fn create(disk: &dyn Disk, path: &Path, len: u64) -> Result<Spare, DiskError> {
    let mut file = disk.create_new(path).during("create", path)?;
    // The writer blocks on a small spare, so fill it with a single fsync. Large spares are prepared
    // in the background.
    let step = if len <= SMALL_SEGMENT_BYTES { len } else { CHUNK_BYTES };
    let mut filled = 0;
    while filled < len {
        let end = len.min(filled + step);
        zero(&mut *file, filled, end).during("fill", path)?;
        file.sync_data().during("sync", path)?;
        filled = end;
        // The WAL uses direct I/O, and would otherwise have to invalidate these pages itself.
        file.drop_cache();
    }
    sync_parent(disk, path)?;
    Ok(Spare { path: path.into(), file, len })
}

/// Creates a spare without writing into it. Returns `None` if there is not enough space, or if the
/// file system cannot reserve space.
fn reserve(disk: &dyn Disk, path: &Path, len: u64) -> Result<Option<Spare>, DiskError> {
    let mut file = disk.create_new(path).during("create", path)?;
    match file.reserve(len) {
        Ok(()) => (),
        Err(error) if error.kind() == io::ErrorKind::Unsupported || is_full(&error) => {
            disk.remove(path).during("remove", path)?;
            return Ok(None);
        }
        Err(error) => return Err(error).during("reserve", path),
    }
    file.sync_data().during("sync", path)?;
    sync_parent(disk, path)?;
    Ok(Some(Spare { path: path.into(), file, len }))
}

/// Recycles a retired segment as a spare. The old frames remain, but are invalid in the new
/// segment, because their checksum seed includes the old segment number. Returns `None` and changes
/// nothing if the file is hard-linked, or was deleted or truncated.
fn recycle(disk: &dyn Disk, old: &RetiredSegment, path: &Path) -> Result<Option<Spare>, DiskError> {
    let Ok(file) = disk.open(&old.path) else { return Ok(None) };
    if file.has_other_names().unwrap_or(true) || file.len().ok() != Some(old.len) {
        return Ok(None);
    }
    disk.rename(&old.path, path).during("rename", &old.path)?;
    sync_parent(disk, path)?;
    Ok(Some(Spare { path: path.into(), file, len: old.len }))
}

/// Writes zeros from `from` to `to`, without a sync.
pub(super) fn zero(file: &mut dyn DiskFile, from: u64, to: u64) -> io::Result<()> {
    let len = to.saturating_sub(from).min(CHUNK_BYTES);
    let zeros = vec![0; usize::try_from(len).expect("a chunk fits in memory")];
    let mut offset = from;
    while offset < to {
        let count = usize::try_from(to - offset).map_or(zeros.len(), |n| n.min(zeros.len()));
        file.write_at(offset, &zeros[..count])?;
        offset += count as u64;
    }
    Ok(())
}

/// The length of a segment if the options request `segment_bytes`.
pub(super) fn segment_len(segment_bytes: u64) -> u64 {
    padded(segment_bytes.max(SEGMENT_BYTES_MIN))
}

/// A shorter segment could contain little more than its `head` record and its trailer.
const SEGMENT_BYTES_MIN: u64 = 12 << 10;
