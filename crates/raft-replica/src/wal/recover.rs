//! WAL crash recovery.
//!
//! A crash can only tear the last write, which has not been acknowledged. That write is the last
//! frame of the last segment: a segment is only renamed into place once its first frame is durable,
//! and a frame is only written once the previous one is durable. Any other invalid frame is
//! corruption, and recovery fails, because truncating the WAL in the middle would lose votes and
//! entries. A crash cannot change a segment's length either, because the file is preallocated
//! before the rename. Nor can it tear a frame that the [trailer](super::trailer) names.
//!
//! Each segment starts with a checkpoint of everything but the entries. Recovery therefore reads
//! the segments newest first, and stops once it has all entries that are not compacted. It can do
//! without those that the snapshot covers, so it skips a corrupt segment that has no others.

use std::collections::VecDeque;
use std::io;
use std::path::Path;

use raft_core::pack::BytesArena;
use raft_core::{Entry, Index, LogId};

use super::format::{FrameHeader, LogOwner, SECTOR, SegmentHeader};
use super::log_metadata::LogMetadata;
use super::record::Record;
use super::segment::Segment;
use super::{
    ActiveSegment, Recovered, RecoveryReport, SMALL_SEGMENT_BYTES, SegmentInfo, segment_path,
};
use crate::disk::{self, Disk, DiskFile};
use crate::error::{DiskError, IoContext as _, StorageError};
use crate::scrub::{CorruptFile, Corruption};

/// The results of recovery.
pub(super) struct RecoveredLog {
    pub(super) log_metadata: LogMetadata,
    pub(super) active: ActiveSegment,
    pub(super) sealed: VecDeque<SegmentInfo>,
    pub(super) recovered: Recovered,
    pub(super) report: RecoveryReport,
    pub(super) skipped: Option<Skipped>,
}

/// A corrupt or missing segment that recovery could do without. It ignores all older ones too.
pub(super) struct Skipped {
    pub(super) number: u64,
    error: StorageError,
}

impl Skipped {
    pub(super) fn into_corruption(self) -> Corruption {
        Corruption { file: CorruptFile::Segment(self.number), error: self.error }
    }
}

pub(super) fn recover(
    disk: &dyn Disk,
    dir: &Path,
    owner: &LogOwner,
) -> Result<RecoveredLog, StorageError> {
    let (mut segments, replay, skipped) =
        read_needed(disk, dir, owner).map_err(|error| diagnose(disk, dir, owner, error))?;
    let cut = segments.last_mut().expect("there is at least one segment").rewrite_end()?;
    if let [.., previous, last] = &mut segments[..] {
        previous.rewrite_trailer(&last.header, disk)?;
    }
    sync(disk, &mut segments)?;
    let report = RecoveryReport { segments: segments.len() as u64, frames: replay.frames, cut };
    let base = replay.base();
    let Replay { log_metadata, mut extents, entries, .. } = replay;
    for retired in segments.iter().rev().skip(extents.len()) {
        extents.push_front(empty_extent(retired));
    }
    for (extent, next) in extents.iter_mut().zip(&segments[1..]) {
        extent.end = next.header.previous_end;
    }
    if let Some(skipped) = &skipped {
        let older = numbers(disk, dir)?.into_iter().filter(|&number| number < skipped.number);
        for number in older.chain([skipped.number]).rev() {
            let path = segment_path(dir, number);
            extents.push_front(SegmentInfo { number, path, len: 0, end: 0, last: base.index });
        }
    }
    let last = segments.pop().expect("there is at least one segment");
    let segment_info = extents.pop_back().expect("every segment has an extent");
    let recovered = Recovered {
        hard_state: log_metadata.hard_state.clone(),
        snapshot: log_metadata.snapshot.clone(),
        base,
        entries: entries.into(),
    };
    let active = ActiveSegment {
        needs_trailer: last.needs_trailer(),
        segment_info,
        file: last.file,
        seed: last.header.seed(),
        end: last.end,
        next_frame: last.next_frame,
        checksum: last.checksum,
    };
    Ok(RecoveredLog { log_metadata, active, sealed: extents, recovered, report, skipped })
}

/// Syncs all segments concurrently, because on a slow disk each fsync delays startup. Every frame
/// but the last has already been synced. Syncing them again is free, and also covers files that
/// were copied here.
fn sync(disk: &dyn Disk, segments: &mut [Segment]) -> Result<(), DiskError> {
    let mut files = Vec::<&mut dyn DiskFile>::with_capacity(segments.len());
    for segment in &mut *segments {
        files.push(&mut *segment.file);
    }
    let synced = disk.sync_files(&mut files);
    synced.map_err(|(position, error)| DiskError::new("sync", &segments[position].path, error))
}

/// Opens the segments, and replays those that are not retired.
pub(super) fn read_needed(
    disk: &dyn Disk,
    dir: &Path,
    owner: &LogOwner,
) -> Result<(Vec<Segment>, Replay, Option<Skipped>), StorageError> {
    let numbers = numbers(disk, dir)?;
    let mut number = *numbers.last().expect("there is at least one segment");
    let mut replay = Replay::default();
    let mut last = Segment::open(disk, segment_path(dir, number), number, owner)?;
    last.read_last(&mut replay)?;

    let mut segments = VecDeque::from([last]);
    while numbers[0] < number || !replay.is_complete() {
        number = number.saturating_sub(1);
        let path = segment_path(dir, number);
        let read = match numbers.binary_search(&number) {
            Ok(_) => Segment::open(disk, path, number, owner)
                .and_then(|segment| replay.extend_back(segment, &segments[0].header)),
            Err(_) => Err(missing(&path)),
        };
        match read {
            Ok(segment) => segments.push_front(segment),
            Err(error) if replay.continues_snapshot() && is_disposable(&error) => {
                return Ok((segments.into(), replay, Some(Skipped { number, error })));
            }
            Err(error) => return Err(error),
        }
    }
    Ok((segments.into(), replay, None))
}

/// Whether a segment with this error may be removed. Another node may still need its own.
fn is_disposable(error: &StorageError) -> bool {
    error.blames_file() && !matches!(error, StorageError::Foreign { .. })
}

/// The error for a segment that should exist.
pub(super) fn missing(path: &Path) -> StorageError {
    StorageError::corrupt(path, None, "this segment is missing")
}

/// Finds the first corruption and the last valid entry, which requires reading from the start.
fn diagnose(disk: &dyn Disk, dir: &Path, owner: &LogOwner, error: StorageError) -> StorageError {
    if matches!(error, StorageError::Disk(_)) {
        return error;
    }
    read_all(disk, dir, owner, &mut Vec::new(), &mut Replay::default()).err().unwrap_or(error)
}

/// Reads the whole WAL, oldest segment first. After an error, `segments` and `replay` hold its
/// valid prefix, and the error reports the last valid entry.
pub(super) fn read_all(
    disk: &dyn Disk,
    dir: &Path,
    owner: &LogOwner,
    segments: &mut Vec<Segment>,
    replay: &mut Replay,
) -> Result<(), StorageError> {
    let opened = open_segments(disk, dir, owner, segments);
    let headers: Vec<SegmentHeader> = segments.iter().map(|segment| segment.header).collect();
    for (position, segment) in segments.iter_mut().enumerate() {
        let read = match headers.get(position + 1) {
            Some(next) => segment.read_sealed(next, replay),
            None if opened.is_ok() => segment.read_last(replay),
            None => segment.read_frames(replay),
        };
        read.map_err(|error| replay.add_last_good(error))?;
    }
    opened.map_err(|error| replay.add_last_good(error))?;
    replay.check_complete(dir)
}

/// The names in a directory. Empty if the directory does not exist.
pub(super) fn names(disk: &dyn Disk, dir: &Path) -> Result<Vec<String>, DiskError> {
    match disk.list(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        names => names.during("read", dir),
    }
}

/// Opens all segments, and checks their names, owners and numbers.
fn open_segments(
    disk: &dyn Disk,
    dir: &Path,
    owner: &LogOwner,
    segments: &mut Vec<Segment>,
) -> Result<(), StorageError> {
    for number in numbers(disk, dir)? {
        let path = segment_path(dir, number);
        if let Some(before) = segments.last().map(|segment| segment.header.number)
            && before + 1 != number
        {
            return Err(missing(&segment_path(dir, before + 1)));
        }
        segments.push(Segment::open(disk, path, number, owner)?);
    }
    Ok(())
}

/// The numbers of the segments, in ascending order. There is at least one segment.
pub(super) fn numbers(disk: &dyn Disk, dir: &Path) -> Result<Vec<u64>, StorageError> {
    let mut numbers = Vec::new();
    for name in names(disk, dir)? {
        let number = name.strip_suffix(".log").and_then(|number| number.parse::<u64>().ok());
        numbers.extend(number.filter(|&number| segment_path(dir, number) == dir.join(&name)));
    }
    numbers.sort_unstable();
    if numbers.is_empty() {
        return Err(StorageError::corrupt(dir, None, "the WAL is missing: no segments found"));
    }
    Ok(numbers)
}

/// Whether a segment contains only its `head` record. Returns false for a corrupt segment.
pub(super) fn is_untouched(disk: &dyn Disk, path: &Path) -> Result<bool, DiskError> {
    let file = disk.open(path).during("open", path)?;
    let len = file.len().during("read", path)?;
    if len > SMALL_SEGMENT_BYTES {
        return Ok(false);
    }
    drop(file);
    let bytes = disk::read_all(disk, path)?;
    // The first frame starts after the header sector.
    let Some(frame) = bytes.get(SECTOR..).and_then(FrameHeader::decode) else {
        return Ok(false);
    };
    let end = usize::try_from(SECTOR as u64 + frame.padded_len()).unwrap_or(usize::MAX);
    let rest = bytes.get(end..).unwrap_or_default();
    Ok(frame.records == 1 && rest.iter().all(|&byte| byte == 0))
}

/// Describes a segment as holding no needed entries.
fn empty_extent(segment: &Segment) -> SegmentInfo {
    SegmentInfo {
        number: segment.header.number,
        path: segment.path.clone(),
        len: segment.len,
        end: 0,
        last: Index(0),
    }
}

/// The state of the WAL replay so far.
#[derive(Default)]
pub(super) struct Replay {
    /// The log summary before the oldest replayed record.
    head: LogMetadata,
    /// The log summary after the newest replayed record.
    pub(super) log_metadata: LogMetadata,
    /// The segments that have been read.
    extents: VecDeque<SegmentInfo>,
    /// The first and the last entry in each segment, as written. Later records may have replaced
    /// some of them.
    pub(super) spans: VecDeque<Option<(LogId, LogId)>>,
    /// The newest entries, without a gap. Earlier entries are compacted, or in older segments.
    pub(super) entries: VecDeque<Entry>,
    /// A later segment compacts the entries up to this index, so they are checked but not kept.
    compacted: Index,
    pub(super) frames: u64,
    /// The arena for the entries' commands.
    arena: BytesArena,
}

impl Replay {
    pub(super) fn add_segment(&mut self, segment: &Segment) {
        self.spans.push_back(None);
        self.extents.push_back(empty_extent(segment));
    }

    /// Replays the segment before those so far, unless it is retired. `next` is its successor's
    /// header.
    fn extend_back(
        &mut self,
        mut segment: Segment,
        next: &SegmentHeader,
    ) -> Result<Segment, StorageError> {
        if self.is_complete() {
            segment.check_len()?;
        } else {
            self.prepend(&mut segment, next)?;
        }
        Ok(segment)
    }

    /// Adds the segment before those replayed so far. `next` is its successor's header.
    fn prepend(&mut self, segment: &mut Segment, next: &SegmentHeader) -> Result<(), StorageError> {
        let mut earlier = Self { compacted: self.log_metadata.base.index, ..Self::default() };
        segment.read_sealed(next, &mut earlier)?;
        if earlier.log_metadata != self.head {
            let reason = "it does not match the head record of the next segment";
            return Err(StorageError::corrupt(&segment.path, Some(segment.end), reason));
        }
        // Later segments have replaced or truncated everything from their first entry onwards.
        earlier.truncate_from(Some(self.first_index()));

        self.head = earlier.head;
        self.frames += earlier.frames;
        extend_front(&mut self.extents, earlier.extents);
        extend_front(&mut self.spans, earlier.spans);
        extend_front(&mut self.entries, earlier.entries);
        Ok(())
    }

    pub(super) fn apply_frame(&mut self, records: Vec<Record>, first: bool) -> Result<(), String> {
        for (position, record) in records.into_iter().enumerate() {
            let is_segment_start = first && position == 0;
            if is_segment_start != matches!(record, Record::Head(_)) {
                return Err("missing or misplaced head record".to_owned());
            }
            self.apply_record(record)?;
        }
        self.frames += 1;
        Ok(())
    }

    fn apply_record(&mut self, record: Record) -> Result<(), String> {
        match record {
            Record::Head(log_metadata) if self.frames == 0 => {
                self.head.clone_from(&log_metadata);
                self.log_metadata = log_metadata;
            }
            Record::Head(log_metadata) if self.log_metadata == log_metadata => (),
            Record::Head(log_metadata) => {
                return Err(format!(
                    "its head record describes {log_metadata}, but found {}",
                    self.log_metadata
                ));
            }
            Record::Install(meta) => {
                let dropped_from = self.log_metadata.install(&meta)?;
                self.truncate_from(dropped_from);
                self.drop_compacted();
            }
            Record::Compact(compact) => {
                self.log_metadata.compact(&compact)?;
                self.drop_compacted();
            }
            Record::Truncate(from) => {
                let dropped_from = self.log_metadata.truncate(from)?;
                self.truncate_from(dropped_from);
            }
            Record::HardState(state) => self.log_metadata.set_hard_state(&state)?,
            Record::Entries(entries) => {
                for entry in entries {
                    self.append(entry)?;
                }
            }
        }
        Ok(())
    }

    fn append(&mut self, mut entry: Entry) -> Result<(), String> {
        let dropped_from = self.log_metadata.append(&entry)?;
        self.truncate_from(dropped_from);
        if let Some(segment_info) = self.extents.back_mut() {
            segment_info.last = entry.id.index;
        }
        if let Some(span) = self.spans.back_mut() {
            let (_first, last) = span.get_or_insert((entry.id, entry.id));
            *last = entry.id;
        }
        if self.compacted < entry.id.index {
            self.arena.take_out(std::slice::from_mut(&mut entry));
            self.entries.push_back(entry);
        }
        Ok(())
    }

    fn truncate_from(&mut self, from: Option<Index>) {
        let Some(from) = from else { return };
        self.entries.truncate(self.entries.partition_point(|entry| entry.id.index < from));
        self.extents.iter_mut().for_each(|segment_info| segment_info.truncate_from(from));
    }

    /// Removes entries that are no longer needed.
    fn drop_compacted(&mut self) {
        let base = self.log_metadata.base.index;
        self.entries.drain(..self.entries.partition_point(|entry| entry.id.index <= base));
    }

    /// The index at which `entries` starts.
    fn first_index(&self) -> Index {
        self.entries.front().map_or(self.log_metadata.last.index.next(), |entry| entry.id.index)
    }

    /// The entry before `entries`.
    pub(super) fn base(&self) -> LogId {
        let index = self.first_index().prev();
        let term = self.log_metadata.term_at(index);
        term.map_or(self.log_metadata.base, |term| LogId::new(term, index))
    }

    /// Whether the replay has found all entries after the snapshot.
    fn continues_snapshot(&self) -> bool {
        let snapshot = self.log_metadata.snapshot.as_ref();
        self.first_index() <= snapshot.map_or(Index(0), |meta| meta.last.index).next()
    }

    /// Whether the replay has found all entries that are not compacted.
    fn is_complete(&self) -> bool {
        self.first_index() == self.log_metadata.base.index.next()
    }

    fn check_complete(&self, dir: &Path) -> Result<(), StorageError> {
        if self.is_complete() {
            return Ok(());
        }
        let reason = format!(
            "entries {} to {} are in none of the segments: the oldest ones are missing",
            self.log_metadata.base.index.next(),
            self.first_index().prev()
        );
        Err(StorageError::corrupt(dir, None, reason))
    }

    /// Adds the last valid entry to an error.
    fn add_last_good(&self, error: StorageError) -> StorageError {
        if self.frames == 0 { error } else { error.with_last_good(self.log_metadata.last) }
    }
}

fn extend_front<T>(items: &mut VecDeque<T>, earlier: VecDeque<T>) {
    for item in earlier.into_iter().rev() {
        items.push_front(item);
    }
}
