//! The trailer: a note after a segment's frames that names a durable frame.
//!
//! Recovery takes an invalid last frame for a torn write, unless something proves that the frame
//! was durable. On a busy node, the next frame does. The trailer does so once the WAL is idle or
//! closed. After a roll, it names the first frame of the next segment, and so reveals that
//! segment's loss.
//!
//! The trailer starts a block of its own, so that one bad block cannot destroy both it and the last
//! frame. Later frames overwrite it. It is encoded as a frame without records, which versions
//! without trailers handle correctly: they ignore a frame with an old number, and report corruption
//! if they find one with a number that they have not reached.

use std::io;
use std::time::Duration;

use super::Wal;
use super::format::{FRAME_HEADER, FrameHeader, SECTOR};
use crate::disk::DiskFile;
use crate::error::{DiskError, IoContext as _};

/// How long the WAL must be idle before its owner calls [`Wal::write_trailer`].
pub const TRAILER_DELAY: Duration = Duration::from_millis(100);

/// File systems and disks lose data in blocks of this size.
const BLOCK: usize = 4 << 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Trailer {
    /// The number of a durable frame.
    pub(super) frame: u64,
    /// Whether that frame is in the next segment.
    pub(super) has_successor: bool,
}

impl Trailer {
    /// The trailer's offset in a segment whose frames end at `end`.
    pub(super) fn offset(end: u64) -> u64 {
        end.next_multiple_of(BLOCK as u64)
    }

    /// Reads the trailer of a segment with this seed, whose frames end at `end`.
    pub(super) fn read(file: &dyn DiskFile, seed: u32, end: u64) -> io::Result<Option<Self>> {
        let mut sector = [0; SECTOR];
        file.read_at(Self::offset(end), &mut sector)?;
        let payload = &sector[FRAME_HEADER..=FRAME_HEADER];
        let header = FrameHeader::decode(&sector)
            .filter(|header| header.records == 0 && header.has_valid_checksum(seed, payload));
        Ok(header.map(|header| Self { frame: header.number, has_successor: payload != [0] }))
    }

    /// Writes the trailer without syncing it. Does nothing if an older version has filled the
    /// segment's last block with frames. `len` is the length of the segment.
    pub(super) fn write(
        self,
        file: &mut dyn DiskFile,
        seed: u32,
        end: u64,
        len: u64,
    ) -> io::Result<()> {
        if frame_capacity(len) < end {
            return Ok(());
        }
        // Writing less than a block would make the kernel read the rest.
        let mut block = vec![0; BLOCK];
        block[FRAME_HEADER] = u8::from(self.has_successor);
        FrameHeader::seal(&mut block[..=FRAME_HEADER], seed, self.frame, 0, 0);
        file.write_at(Self::offset(end), &block)
    }
}

/// The offset up to which frames may fill a segment of this length.
pub(super) fn frame_capacity(len: u64) -> u64 {
    (len - len % BLOCK as u64).saturating_sub(BLOCK as u64)
}

/// The length of a segment for frames that end at `end`.
pub(super) fn len_with_trailer(end: u64) -> u64 {
    Trailer::offset(end) + BLOCK as u64
}

impl Wal {
    /// Whether corruption in the last write would look like a torn write.
    pub fn needs_trailer(&self) -> bool {
        self.active.needs_trailer
    }

    /// Records that the last write is durable, if that is needed. Call this after the WAL has been
    /// idle for [`TRAILER_DELAY`], and before closing it. An error poisons the WAL.
    pub fn write_trailer(&mut self) -> Result<(), DiskError> {
        if !self.needs_trailer() {
            return Ok(());
        }
        let trailer = Trailer { frame: self.active.next_frame - 1, has_successor: false };
        self.unless_poisoned(|wal| wal.active.write_trailer(trailer))
    }
}

impl super::ActiveSegment {
    /// Makes a trailer durable.
    pub(super) fn write_trailer(&mut self, trailer: Trailer) -> Result<(), DiskError> {
        let path = &self.segment_info.path;
        let len = self.segment_info.len;
        trailer.write(&mut *self.file, self.seed, self.end, len).during("write", path)?;
        self.file.sync_data().during("sync", path)?;
        self.needs_trailer = false;
        Ok(())
    }
}
