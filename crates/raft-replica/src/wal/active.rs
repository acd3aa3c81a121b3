//! The segment to which the log writes, and how it begins.

use std::path::Path;

use raft_core::Index;

use super::format::{FIRST_FRAME, FrameHeader, SECTOR, SegmentHeader};
use super::spare::Spare;
use super::{QUICK_SEGMENT_BYTES, SegmentInfo, segment_path};
use crate::disk::{Disk, DiskFile, sync_parent};
use crate::error::{DiskError, During as _};

/// The size of a page in the system's cache.
const PAGE: u64 = 4 << 10;

/// The segment to which the log writes.
pub(super) struct Active {
    pub(super) segment_info: SegmentInfo,
    pub(super) file: Box<dyn DiskFile>,
    pub(super) seed: u32,
    /// Offset of the next frame.
    pub(super) end: u64,
    pub(super) next_frame: u64,
    /// Checksum of the last frame.
    pub(super) check: u32,
}

impl Active {
    /// Completes the frame and counts it as written.
    pub(super) fn seal(&mut self, frame: &mut Vec<u8>, records: u32) {
        self.check = FrameHeader::seal(frame, self.seed, self.next_frame, self.check, records);
        self.next_frame += 1;
        frame.resize(frame.len().next_multiple_of(SECTOR), 0);
    }

    /// Whether the segment is so long that it may not be in the page cache when the log reuses it.
    pub(super) fn is_long(&self) -> bool {
        self.segment_info.len > QUICK_SEGMENT_BYTES
    }

    /// The number of bytes to write for the next frame, which has `len` bytes. If a write begins a
    /// page but does not fill it, the system first reads the page from the disk, unless it is in the
    /// cache. So zeros follow the frame up to the end of a new page.
    pub(super) fn write_len(&self, len: usize) -> usize {
        let end = self.end + len as u64;
        if !self.is_long() || end <= self.end.next_multiple_of(PAGE) {
            return len;
        }
        let end = end.next_multiple_of(PAGE).min(self.segment_info.len);
        usize::try_from(end - self.end).expect("a frame fits into memory")
    }
}

/// Makes a spare a segment. Its header and its first frame are durable before the file gets its
/// name, so every named segment begins with a complete frame. `records` is the number of records
/// in this frame.
pub(super) fn begin_segment(
    disk: &dyn Disk,
    dir: &Path,
    spare: Spare,
    header: &SegmentHeader,
    frame: &mut Vec<u8>,
    records: u32,
) -> Result<Active, DiskError> {
    let path = segment_path(dir, header.number);
    let segment_info = SegmentInfo { number: header.number, path, len: spare.len, last: Index(0) };
    let mut active = Active {
        segment_info,
        file: spare.file,
        seed: header.seed(),
        end: FIRST_FRAME,
        next_frame: header.first_frame,
        check: header.seed(),
    };
    active.seal(frame, records);
    let bytes = [&header.encode(), frame.as_slice()].concat();
    active.file.write_at(0, &bytes).during("write", &spare.path)?;
    active.file.sync_data().during("sync", &spare.path)?;
    disk.rename(&spare.path, &active.segment_info.path).during("rename", &spare.path)?;
    sync_parent(disk, &active.segment_info.path)?;
    active.end = bytes.len() as u64;
    Ok(active)
}
