//! Reads segments while the WAL is in use: to verify them, and to load evicted entries again.

use std::io::{self, Read as _};
use std::path::Path;

use bytes::Bytes;
use raft_core::{Entry, Index, LogId};

use super::format::{FIRST_FRAME, FRAME_HEADER, FrameHeader, LogOwner, SECTOR, SegmentHeader};
use super::record::{self, Record};
use super::{WalOptions, recover, segment_path};
use crate::disk::Disk;
use crate::disk::uncached::{Pace, UncachedReader};
use crate::error::{IoContext as _, StorageError};

/// Reads a segment's frames in order.
pub(super) struct FrameReader<'a> {
    path: &'a Path,
    file: UncachedReader<'a>,
    seed: u32,
    /// The offset and the number of the next frame, and the checksum of the previous one.
    offset: u64,
    number: u64,
    previous: u32,
}

impl<'a> FrameReader<'a> {
    pub(super) fn open(
        disk: &dyn Disk,
        path: &'a Path,
        number: u64,
        owner: &LogOwner,
        pace: Pace<'a>,
    ) -> Result<Self, StorageError> {
        let mut file = UncachedReader::open(disk, path, pace)?;
        let mut sector = Vec::new();
        file.by_ref().take(SECTOR as u64).read_to_end(&mut sector).during("read", path)?;
        let header = SegmentHeader::decode(&sector).map_err(|reason| reason.in_file(path, 0))?;
        if (header.owner, header.number, header.len) != (*owner, number, file.len()) {
            let reason = "the file does not match its header";
            return Err(StorageError::corrupt(path, Some(0), reason));
        }
        let seed = header.seed();
        let number = header.first_frame;
        Ok(Self { path, file, seed, offset: FIRST_FRAME, number, previous: seed })
    }

    /// The number of the next frame.
    pub(super) fn next_number(&self) -> u64 {
        self.number
    }

    /// Reads and decodes the next frame. `payload` is a reusable buffer.
    pub(super) fn read_records(
        &mut self,
        payload: &mut Vec<u8>,
    ) -> Result<Vec<Record>, StorageError> {
        let offset = self.offset;
        let count = self.read(payload)?;
        let records = record::take_all(Bytes::copy_from_slice(payload), count);
        records.ok_or_else(|| StorageError::corrupt(self.path, Some(offset), "invalid records"))
    }

    /// Reads the next frame's payload, and returns its number of records.
    fn read(&mut self, payload: &mut Vec<u8>) -> Result<u32, StorageError> {
        let header = self.read_if_valid(payload).during("read", self.path)?;
        let invalid = || StorageError::corrupt(self.path, Some(self.offset), "invalid frame");
        let header = header.ok_or_else(invalid)?;
        self.offset += header.padded_len();
        self.number += 1;
        self.previous = header.checksum;
        Ok(header.records)
    }

    fn read_if_valid(&mut self, payload: &mut Vec<u8>) -> io::Result<Option<FrameHeader>> {
        let mut head = [0; FRAME_HEADER];
        self.file.read_exact(&mut head)?;
        let header = FrameHeader::decode(&head)
            .filter(|header| (header.number, header.previous) == (self.number, self.previous))
            .filter(|header| self.offset + header.padded_len() <= self.file.len());
        let Some(header) = header else { return Ok(None) };
        let padded_len = usize::try_from(header.padded_len()).expect("a frame fits into memory");
        payload.resize(padded_len - FRAME_HEADER, 0);
        self.file.read_exact(payload)?;
        payload.truncate(header.len as usize);
        Ok(header.has_valid_checksum(self.seed, payload).then_some(header))
    }
}

/// A segment that recovery would read.
#[derive(Debug)]
pub(crate) struct NeededSegment {
    pub(crate) number: u64,
    pub(super) owner: LogOwner,
    /// The end offset of the durable frames.
    pub(super) end: u64,
}

impl NeededSegment {
    /// Verifies the segment in the data directory `root`.
    pub(crate) fn verify(
        &self,
        disk: &dyn Disk,
        root: &Path,
        pace: Pace<'_>,
    ) -> Result<(), StorageError> {
        let path = segment_path(&root.join("wal"), self.number);
        let mut frames = FrameReader::open(disk, &path, self.number, &self.owner, pace)?;
        let mut payload = Vec::new();
        while frames.offset < self.end {
            frames.read(&mut payload)?;
        }
        // Recovery also reads the unused space, so it must be readable.
        frames.file.checksum_of_rest().during("read", &path)?;
        Ok(())
    }
}

/// Reads the entries after `after`, up to `last`, from the WAL in the data directory `root`. Skips
/// whatever it cannot read, so the caller must check the result against its log.
pub(crate) fn read_entries(
    disk: &dyn Disk,
    root: &Path,
    options: &WalOptions,
    after: Index,
    last: LogId,
    pace: Pace<'_>,
) -> Vec<Entry> {
    let dir = root.join("wal");
    let mut entries: Vec<Entry> = Vec::new();
    for number in recover::numbers(disk, &dir).unwrap_or_default() {
        let path = segment_path(&dir, number);
        let Ok(mut frames) = FrameReader::open(disk, &path, number, &options.owner(), pace) else {
            continue;
        };
        let mut payload = Vec::new();
        while let Ok(records) = frames.read_records(&mut payload) {
            for entry in entries_in(records).filter(|entry| after < entry.id.index) {
                let id = entry.id;
                entries.truncate(entries.partition_point(|old| old.id.index < id.index));
                entries.push(entry);
                if id == last {
                    return entries;
                }
            }
        }
    }
    Vec::new()
}

fn entries_in(records: Vec<Record>) -> impl Iterator<Item = Entry> {
    records.into_iter().flat_map(|record| match record {
        Record::Entries(entries) => entries,
        _ => Vec::new(),
    })
}
