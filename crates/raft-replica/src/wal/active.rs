//! The active WAL segment and its initialisation.

use std::path::Path;

use raft_core::Index;

use super::format::{FIRST_FRAME, FrameHeader, SECTOR, SegmentHeader};
use super::spare::Spare;
use super::{SegmentInfo, segment_path};
use crate::disk::{Disk, DiskFile, sync_parent};
use crate::error::{DiskError, IoContext as _};

/// The segment being written to.
pub(super) struct ActiveSegment {
    pub(super) segment_info: SegmentInfo,
    pub(super) file: Box<dyn DiskFile>,
    pub(super) seed: u32,
    /// Offset of the next frame.
    pub(super) end: u64,
    pub(super) next_frame: u64,
    /// Checksum of the last frame.
    pub(super) checksum: u32,
    /// Whether the last frame could be taken for a torn write. A segment's first frame cannot.
    pub(super) needs_trailer: bool,
}

impl ActiveSegment {
    /// Fills in the frame's header and padding, and advances the frame number and checksum chain.
    pub(super) fn seal(&mut self, frame: &mut Vec<u8>, records: u32) {
        self.checksum =
            FrameHeader::seal(frame, self.seed, self.next_frame, self.checksum, records);
        self.next_frame += 1;
        frame.resize(frame.len().next_multiple_of(SECTOR), 0);
    }
}

/// Turns a spare into a segment. The header and first frame are durable before the rename, so every
/// segment starts with a complete frame. `records` is the number of records in that frame.
pub(super) fn start_segment(
    disk: &dyn Disk,
    dir: &Path,
    spare: Spare,
    header: &SegmentHeader,
    frame: &mut Vec<u8>,
    records: u32,
) -> Result<ActiveSegment, DiskError> {
    let path = segment_path(dir, header.number);
    let segment_info =
        SegmentInfo { number: header.number, path, len: spare.len, end: 0, last: Index(0) };
    let mut active = ActiveSegment {
        segment_info,
        file: spare.file,
        seed: header.seed(),
        end: FIRST_FRAME,
        next_frame: header.first_frame,
        checksum: header.seed(),
        needs_trailer: false,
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
