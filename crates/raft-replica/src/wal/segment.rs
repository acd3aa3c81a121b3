//! Reads a segment frame by frame.

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;

use super::checksums::Checksums;
use super::format::{FIRST_FRAME, FRAME_HEADER, FrameHeader, LogOwner, SECTOR, SegmentHeader};
use super::recover::{Replay, missing};
use super::trailer::Trailer;
use super::{Cut, record, segment_path, spare};
use crate::disk::{Disk, DiskFile, sync_parent};
use crate::error::{IoContext as _, StorageError};

/// A segment that is being read.
pub(super) struct Segment {
    pub(super) path: PathBuf,
    pub(super) file: Box<dyn DiskFile>,
    pub(super) len: u64,
    pub(super) header: SegmentHeader,
    window: Window,
    /// The start and end offsets of the last valid frame.
    last_frame: u64,
    pub(super) end: u64,
    pub(super) next_frame: u64,
    pub(super) checksum: u32,
    /// Whether the last segment has a trailer after `end`.
    has_trailer: bool,
    /// Whether the bytes after `end`, except for the trailer, are known to be zero.
    is_tail_zero: bool,
}

impl Segment {
    /// The cluster and node to which the segment belongs.
    pub(super) fn owner(disk: &dyn Disk, path: &Path) -> Result<LogOwner, StorageError> {
        let file = disk.open(path).during("open", path)?;
        Ok(read_header(&*file, path)?.owner)
    }

    pub(super) fn open(
        disk: &dyn Disk,
        path: PathBuf,
        number: u64,
        owner: &LogOwner,
    ) -> Result<Self, StorageError> {
        let file = disk.open(&path).during("open", &path)?;
        let len = file.len().during("read", &path)?;
        let header = read_header(&*file, &path)?;
        if header.owner != *owner {
            let found = header.owner.to_string();
            let expected = owner.to_string();
            return Err(StorageError::Foreign { path, found, expected });
        }
        if header.number != number {
            let reason = format!("it is segment {} under the wrong name", header.number);
            return Err(StorageError::corrupt(&path, Some(0), reason));
        }
        Ok(Self {
            path,
            file,
            len,
            header,
            window: Window::default(),
            last_frame: FIRST_FRAME,
            end: FIRST_FRAME,
            next_frame: header.first_frame,
            checksum: header.seed(),
            has_trailer: false,
            is_tail_zero: false,
        })
    }

    /// Reads a sealed segment, up to the end offset recorded in the next segment's header.
    pub(super) fn read_sealed(
        &mut self,
        next: &SegmentHeader,
        replay: &mut Replay,
    ) -> Result<(), StorageError> {
        replay.add_segment(self);
        while self.end < next.previous_end {
            if !self.read_frame(replay)? {
                self.check_len()?;
                return Err(self.corrupt("invalid frame"));
            }
        }
        let ends = (self.end, self.next_frame, self.checksum);
        if ends != (next.previous_end, next.first_frame, next.previous_checksum) {
            return Err(self.corrupt("it does not end where the next segment begins"));
        }
        self.check_len()?;
        self.window = Window::default();
        Ok(())
    }

    /// Reads a segment without a successor, so that only the frames show where it ends.
    pub(super) fn read_frames(&mut self, replay: &mut Replay) -> Result<(), StorageError> {
        replay.add_segment(self);
        while self.read_frame(replay)? {}
        Ok(())
    }

    /// Reads the last WAL segment.
    pub(super) fn read_last(&mut self, replay: &mut Replay) -> Result<(), StorageError> {
        self.read_frames(replay)?;
        self.check_len()?;
        if self.end == FIRST_FRAME {
            return Err(self.corrupt("invalid first frame"));
        }
        self.check_trailer()?;
        let [before, after] = self.tail();
        self.is_tail_zero = self.is_zero(before)? && self.is_zero(after)?;
        if self.is_tail_zero {
            return Ok(());
        }
        if let Some(later) = self.find_later_frame()? {
            let reason = format!("invalid frame, followed by an intact one at byte {later}");
            return Err(self.corrupt(&reason));
        }
        Ok(())
    }

    /// Checks that the trailer of the last segment names no frame after those that were read.
    fn check_trailer(&mut self) -> Result<(), StorageError> {
        let trailer = Trailer::read(&*self.file, self.header.seed(), self.end);
        let Some(trailer) = trailer.during("read", &self.path)? else { return Ok(()) };
        if trailer.has_successor && trailer.frame == self.next_frame {
            let dir = self.path.parent().expect("a segment is in a directory");
            return Err(missing(&segment_path(dir, self.header.number + 1)));
        }
        if self.next_frame <= trailer.frame {
            return Err(self.corrupt("invalid frame, although its write had completed"));
        }
        self.has_trailer = true;
        Ok(())
    }

    /// The bytes after the frames: those before the trailer, and those after it.
    fn tail(&self) -> [Range<u64>; 2] {
        if !self.has_trailer {
            return [self.end..self.len, self.len..self.len];
        }
        let trailer = Trailer::offset(self.end);
        [self.end..trailer, trailer + SECTOR as u64..self.len]
    }

    /// Whether the last frame could be taken for a torn write, unless a trailer is durable.
    pub(super) fn needs_trailer(&self) -> bool {
        self.last_frame != FIRST_FRAME
    }

    /// Writes the trailer that names the segment's successor, without syncing it. The roll may have
    /// been interrupted or made by an older version, or its fsync may have failed.
    pub(super) fn rewrite_trailer(
        &mut self,
        next: &SegmentHeader,
        disk: &dyn Disk,
    ) -> Result<(), StorageError> {
        let seed = self.header.seed();
        let trailer = Trailer { frame: next.first_frame, has_successor: true };
        let found = Trailer::read(&*self.file, seed, next.previous_end).unwrap_or(None);
        if found != Some(trailer) {
            // The successor's name must be durable first.
            sync_parent(disk, &self.path)?;
        }
        let written = trailer.write(&mut *self.file, seed, next.previous_end, self.len);
        Ok(written.during("write", &self.path)?)
    }

    /// Checks the file length. A truncated file may have lost frames, which zero-filling would
    /// hide. Call this after reading the frames, so that the error can report the last valid entry.
    pub(super) fn check_len(&self) -> Result<(), StorageError> {
        let found = self.len;
        let expected = self.header.len;
        if found == expected {
            return Ok(());
        }
        Err(self.corrupt(&format!("the file has {found} bytes, but was created with {expected}")))
    }

    /// Reads the frame at `end` into the replay. Returns `false` if no valid frame follows there.
    fn read_frame(&mut self, replay: &mut Replay) -> Result<bool, StorageError> {
        let expected = (self.next_frame, self.checksum);
        let Some((header, payload)) = self.frame_at(self.end)? else { return Ok(false) };
        if (header.number, header.previous) != expected {
            return Ok(false);
        }
        let payload = Bytes::copy_from_slice(payload);
        let replayed = match record::take_all(payload, header.records) {
            Some(records) => replay.apply_frame(records, self.end == FIRST_FRAME),
            None => Err("a frame contains records that this binary cannot decode".to_owned()),
        };
        replayed.map_err(|reason| self.corrupt(&reason))?;
        self.last_frame = self.end;
        self.end += header.padded_len();
        self.next_frame += 1;
        self.checksum = header.checksum;
        Ok(true)
    }

    /// The frame at `offset`, if this segment has a complete frame there.
    fn frame_at(&mut self, offset: u64) -> Result<Option<(FrameHeader, &[u8])>, StorageError> {
        let Some(header) = self.header_at(offset)? else { return Ok(None) };
        let Self { window, file, path, header: segment, .. } = self;
        let count = usize::try_from(header.len).expect("a frame fits into memory");
        let payload =
            window.get(&**file, offset + FRAME_HEADER as u64, count).during("read", path)?;
        Ok(header.has_valid_checksum(segment.seed(), payload).then_some((header, payload)))
    }

    /// The header of a frame at `offset`, unless its fields show that there is no frame.
    fn header_at(&mut self, offset: u64) -> Result<Option<FrameHeader>, StorageError> {
        let Self { window, file, path, len, next_frame, end, .. } = self;
        let head = window.get(&**file, offset, FRAME_HEADER).during("read", path)?;
        // Frames from the file's previous use have lower numbers. At most one frame per sector fits
        // between `end` and `offset`.
        let numbers = *next_frame..=*next_frame + (offset - *end) / SECTOR as u64;
        let header = FrameHeader::decode(head)
            .filter(|header| numbers.contains(&header.number))
            .filter(|header| header.padded_len() <= len.saturating_sub(offset));
        Ok(header)
    }

    /// Searches for an intact frame after the first invalid one. A frame is only written once the
    /// previous one is durable, so finding one indicates corruption rather than a torn write.
    fn find_later_frame(&mut self) -> Result<Option<u64>, StorageError> {
        let first = self.end + SECTOR as u64;
        let mut checksums = Checksums::new(first);
        let mut offset = first;
        while offset < self.len {
            if let Some(header) = self.header_at(offset)? {
                let from = offset + FRAME_HEADER as u64;
                let to = from + u64::from(header.len);
                let before = header.checksum_of_fields(self.header.seed());
                let checksum = checksums.append(&*self.file, before, from, to);
                if checksum.during("read", &self.path)? == header.checksum {
                    return Ok(Some(offset));
                }
            }
            offset += SECTOR as u64;
        }
        Ok(None)
    }

    /// Prepares the last segment for a sync, and clears the bytes after its frames.
    ///
    /// This rewrites the last frame. If its fsync failed and the previous process exited, the frame
    /// may exist only in the page cache, marked as clean. An fsync alone would then do nothing.
    pub(super) fn rewrite_end(&mut self) -> Result<Option<Cut>, StorageError> {
        let count = usize::try_from(self.end - self.last_frame).expect("a frame fits into memory");
        let Self { window, file, path, .. } = self;
        let frame = window.get(&**file, self.last_frame, count).during("read", path)?.to_vec();
        file.write_at(self.last_frame, &frame).during("write", path)?;
        let cut = self.find_cut()?;
        if cut.is_some() {
            for Range { start, end } in self.tail() {
                spare::zero(&mut *self.file, start, end).during("repair", &self.path)?;
            }
        }
        Ok(cut)
    }

    /// Describes the bytes after the last frame, unless all are zero.
    pub(super) fn find_cut(&mut self) -> Result<Option<Cut>, StorageError> {
        if self.is_tail_zero {
            return Ok(None);
        }
        let Self { window, file, path, .. } = self;
        let head = window.get(&**file, self.end, FRAME_HEADER).during("read", path)?;
        // Either field identifies this as the next frame. A torn write is unlikely to destroy both.
        let torn = FrameHeader::fields(head)
            .is_some_and(|head| head.number == self.next_frame || head.previous == self.checksum);
        Ok(Some(Cut { path: path.clone(), offset: self.end, torn }))
    }

    fn is_zero(&mut self, range: Range<u64>) -> Result<bool, StorageError> {
        const CHUNK_BYTES: usize = 1 << 16;
        let zeros = vec![0; CHUNK_BYTES];
        let mut offset = range.start;
        while offset < range.end {
            let count = usize::try_from(range.end - offset)
                .map_or(CHUNK_BYTES, |rest| rest.min(CHUNK_BYTES));
            let chunk = self.window.get(&*self.file, offset, count).during("read", &self.path)?;
            if chunk != &zeros[..chunk.len()] {
                return Ok(false);
            }
            offset += count as u64;
        }
        Ok(true)
    }

    fn corrupt(&self, reason: &str) -> StorageError {
        StorageError::corrupt(&self.path, Some(self.end), reason)
    }
}

fn read_header(file: &dyn DiskFile, path: &Path) -> Result<SegmentHeader, StorageError> {
    let mut sector = [0; SECTOR];
    let count = file.read_at(0, &mut sector).during("read", path)?;
    SegmentHeader::decode(&sector[..count]).map_err(|reason| reason.in_file(path, 0))
}

/// A read-ahead buffer, which saves a system call for each small frame.
#[derive(Default)]
struct Window {
    start: u64,
    /// Number of valid bytes in `buffer`.
    count: usize,
    buffer: Vec<u8>,
}

impl Window {
    /// The bytes starting at `offset`. Returns fewer than `count` only at the end of the file.
    fn get(&mut self, file: &dyn DiskFile, offset: u64, count: usize) -> io::Result<&[u8]> {
        const READ_AHEAD_BYTES: usize = 256 << 10;
        let at = match self.position(offset, count) {
            Some(at) => at,
            None => {
                self.slide(file, offset, count.max(READ_AHEAD_BYTES))?;
                0
            }
        };
        let end = (at + count).min(self.count);
        Ok(&self.buffer[at..end])
    }

    /// Moves the window to the `count` bytes at `offset`, and reads those that it lacks.
    fn slide(&mut self, file: &dyn DiskFile, offset: u64, count: usize) -> io::Result<()> {
        let kept = self.position(offset, 0).unwrap_or(self.count)..self.count;
        self.start = offset;
        self.count = kept.len();
        if self.buffer.len() < count {
            let old = std::mem::replace(&mut self.buffer, vec![0; count]);
            self.buffer[..self.count].copy_from_slice(&old[kept]);
        } else {
            self.buffer.copy_within(kept, 0);
        }
        let missing = &mut self.buffer[self.count..count];
        self.count += file.read_at(offset + self.count as u64, missing)?;
        Ok(())
    }

    /// The position of these bytes in the buffer, if it contains all of them.
    fn position(&self, offset: u64, count: usize) -> Option<usize> {
        let at = usize::try_from(offset.checked_sub(self.start)?).ok()?;
        (at.checked_add(count)? <= self.count).then_some(at)
    }
}
