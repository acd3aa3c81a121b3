//! A segmented write-ahead log (WAL) with group commit. It holds everything that the node must
//! persist, in arrival order.
//!
//! The WAL consists of numbered segment files and has a single writer. Each [`Wal::run`] writes and
//! syncs one frame. Frames are atomic: a frame's checksum covers its length, the segment's identity
//! and the previous frame. A segment's first frame starts with a summary of the log, so that older
//! segments can be removed once their entries are no longer needed. `docs/dev/storage-formats.md`
//! describes the format and recovery.
//!
//! A segment file starts as a preallocated *spare*, becomes the *active* segment, and is *sealed*
//! when the WAL rolls over to the next one. Once its entries are compacted, it is *retired*, and
//! then removed or recycled as a spare.
//!
//! A failed write or fsync poisons the WAL, because the disk's contents are then unknown. Only a
//! new process that rereads the WAL can determine what is durable.

mod active;
mod checksums;
mod committed;
mod format;
pub(crate) mod inspection;
mod log_metadata;
mod reader;
mod record;
mod recover;
mod recycling;
mod repair;
mod segment;
mod space;
mod spare;
mod trailer;

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_core::{ClusterId, Entry, HardState, Incarnation, Index, LogId, Message, NodeId};
use raft_core::{Persist, SnapshotMeta};

use crate::disk::{Disk, create_dir_all, is_temporary, list_current, remove_if_exists};
use crate::error::{DiskError, IoContext as _, StorageError};
use crate::scrub::Corruption;
use active::{ActiveSegment, start_segment};
pub(crate) use committed::replay_committed;
use format::{FIRST_FRAME, FRAME_HEADER, LogOwner, SegmentHeader, padded};
use log_metadata::LogMetadata;
pub(crate) use reader::{NeededSegment, read_entries};
use repair::IdentityFile;
pub use repair::RepairReport;
pub(crate) use repair::RepairState;
pub use space::RETRY_INTERVAL;
pub use spare::{PrepareJob, Prepared};
use spare::{RetiredSegment, Spare, segment_len};
pub use trailer::TRAILER_DELAY;
use trailer::{Trailer, frame_capacity, len_with_trailer};

/// The maximum size of the first segment, and of segments that are created inline, blocking the
/// writer. Filling one takes about 4 ms. All others are full size and preallocated in the
/// background.
const SMALL_SEGMENT_BYTES: u64 = 4 << 20;

/// A WAL's identity and segment size.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WalOptions {
    /// The cluster.
    pub cluster: ClusterId,
    /// The node.
    pub node: NodeId,
    /// The node's incarnation.
    pub incarnation: Incarnation,
    /// The segment size in bytes.
    pub segment_bytes: u64,
}

/// The result of [`Wal::run`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Durable {
    /// The sequence number of the last durable [`Persist`]. All earlier ones are durable too.
    pub seq: u64,
    /// The messages that the node may send now.
    pub then_send: Vec<Message>,
}

/// The contents of a WAL.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Recovered {
    /// Term, vote and known incarnations.
    pub hard_state: HardState,
    /// The newest snapshot that the WAL refers to. [`crate::check_snapshot`] checks that its file
    /// exists.
    pub snapshot: Option<SnapshotMeta>,
    /// The entry before the first of `entries`.
    pub base: LogId,
    /// The entries after `base`, without gaps.
    pub entries: Vec<Entry>,
}

/// What recovery read and removed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveryReport {
    /// Number of segments, including retired ones.
    pub segments: u64,
    /// Number of frames read.
    pub frames: u64,
    /// The bytes after the last frame that recovery cleared.
    pub cut: Option<Cut>,
}

/// Non-zero bytes after the last frame.
///
/// They come from a torn write that was never acknowledged, or from a recycled file's previous use.
/// A write that was corrupted after a crash right after it looks the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cut {
    /// The segment.
    pub path: PathBuf,
    /// Where the last frame ends.
    pub offset: u64,
    /// Whether the bytes look like a torn write to this WAL.
    pub torn: bool,
}

/// Counters since the WAL was opened.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct WalStats {
    /// Entries written.
    pub entries: u64,
    /// Syncs. Each batch needs a single sync.
    pub syncs: u64,
    /// Bytes written, including padding.
    pub bytes: u64,
    /// Segments started.
    pub rolls: u64,
    /// Segments created inline, blocking the writer.
    pub rolls_inline: u64,
}

/// The WAL writer, owned by a single thread.
pub struct Wal {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    owner: LogOwner,
    segment_bytes: u64,
    /// The length of a new file. It is lower while other files leave little space.
    new_segment_bytes: u64,
    /// Summary of the log, including the last frame.
    log_metadata: LogMetadata,
    active: ActiveSegment,
    /// The segments before the active one, oldest first. Their numbers are contiguous.
    sealed: VecDeque<SegmentInfo>,
    /// Segments that are no longer needed, oldest first.
    retired: Vec<RetiredSegment>,
    /// The number of segments started between the last two retirements.
    rolls_per_retirement: u64,
    /// The value of [`WalStats::rolls`] at the last retirement.
    rolls_at_retirement: u64,
    spare: Option<Spare>,
    /// Whether another thread has a [`PrepareJob`].
    preparing: bool,
    /// Whether the disk had no space for a spare. The WAL does not retry until [`Wal::try_again`].
    full: bool,
    /// Whether the next [`Wal::prepare`] tries to create a spare even though the disk was full.
    should_retry: bool,
    /// The number in the file name of the newest spare.
    last_spare_number: u64,
    /// The sequence number of the last durable [`Persist`].
    seq: u64,
    /// The error from a failed write or sync. Every later write returns it.
    poisoned: Option<DiskError>,
    /// The number of the newest segment that was found to be corrupt.
    last_corrupt: Option<u64>,
    /// The findings for the next [`RepairReport`]. At first, this is the corruption that recovery
    /// found in segments that it could do without.
    unreported: Vec<Corruption>,
    /// The state in the last [`RepairReport`].
    reported: RepairState,
    identity: Option<IdentityFile>,
    /// The frame that is being built. The buffer is reused.
    frame: Vec<u8>,
    stats: WalStats,
}

/// A segment of the log.
struct SegmentInfo {
    number: u64,
    path: PathBuf,
    len: u64,
    /// The end offset of the frames, if the segment is sealed.
    end: u64,
    /// The index of the last entry in this segment that has not been truncated. 0 if there is none.
    last: Index,
}

impl Wal {
    /// Creates an empty WAL in the data directory `root`, which must be new. Removes any files left
    /// by an earlier attempt.
    pub fn create(disk: &dyn Disk, root: &Path, options: &WalOptions) -> Result<(), DiskError> {
        let dir = root.join("wal");
        create_dir_all(disk, &dir)?;
        for name in list_current(disk, &dir).during("read", &dir)? {
            remove_if_exists(disk, &dir.join(name))?;
        }
        disk.sync_dir(&dir).during("sync", &dir)?;
        let len = segment_len(options.segment_bytes).min(SMALL_SEGMENT_BYTES);
        let spare = spare::create(disk, &spare_path(&dir, 0), len)?;
        let header = SegmentHeader {
            owner: options.owner(),
            number: 1,
            len: spare.len,
            first_frame: 1,
            previous_end: 0,
            previous_checksum: 0,
        };
        let mut frame = vec![0; FRAME_HEADER];
        record::put_head(&mut frame, &LogMetadata::default());
        start_segment(disk, &dir, spare, &header, &mut frame, 1).map(drop)
    }

    /// Opens the WAL in the data directory `root`. Reads and verifies the needed segments, discards
    /// a torn write at the end, and syncs everything before returning.
    pub fn open(
        disk: Arc<dyn Disk>,
        root: &Path,
        options: &WalOptions,
    ) -> Result<(Self, Recovered, RecoveryReport), StorageError> {
        let (wal, recovered, report) = Self::open_without_dir_sync(disk, root, options)?;
        wal.disk.sync_dir(&wal.dir).during("sync", &wal.dir)?;
        Ok((wal, recovered, report))
    }

    /// Like [`Wal::open`], but the caller must sync the WAL directory.
    pub(crate) fn open_without_dir_sync(
        disk: Arc<dyn Disk>,
        root: &Path,
        options: &WalOptions,
    ) -> Result<(Self, Recovered, RecoveryReport), StorageError> {
        let dir = root.join("wal");
        let recovery = recover::recover(&*disk, &dir, &options.owner())?;
        let mut wal = Self {
            disk,
            dir,
            owner: options.owner(),
            segment_bytes: segment_len(options.segment_bytes),
            new_segment_bytes: segment_len(options.segment_bytes),
            log_metadata: recovery.log_metadata,
            active: recovery.active,
            sealed: recovery.sealed,
            retired: Vec::new(),
            rolls_per_retirement: 0,
            rolls_at_retirement: 0,
            spare: None,
            preparing: false,
            full: false,
            should_retry: false,
            last_spare_number: 0,
            seq: 0,
            poisoned: None,
            last_corrupt: recovery.skipped.as_ref().map(|skipped| skipped.number),
            unreported: recovery
                .skipped
                .into_iter()
                .map(recover::Skipped::into_corruption)
                .collect(),
            reported: RepairState::Intact,
            identity: None,
            frame: Vec::new(),
            stats: WalStats::default(),
        };
        wal.clean_up_unfinished_files()?;
        wal.retire();
        Ok((wal, recovery.recovered, recovery.report))
    }

    /// Makes a batch of [`Persist`] jobs durable, in order, with a single write and a single fsync.
    /// Writes nothing if they contain no data.
    ///
    /// # Panics
    ///
    /// If the jobs are inconsistent with the log: their sequence numbers must increase, and their
    /// entries must not leave a gap.
    pub fn run(&mut self, jobs: Vec<Persist>) -> Result<Durable, DiskError> {
        self.run_watched(jobs, &mut || ())
    }

    /// Like [`Wal::run`], but calls `on_written` between the write and the fsync, so that the
    /// caller can time both. It is not called if there is nothing to write. On a segment roll, all
    /// the work counts towards the fsync.
    pub fn run_watched(
        &mut self,
        jobs: Vec<Persist>,
        on_written: &mut dyn FnMut(),
    ) -> Result<Durable, DiskError> {
        self.unless_poisoned(|wal| match wal.encode(&jobs) {
            0 => Ok(()),
            records => wal.write(&jobs, records, on_written),
        })?;
        let mut then_send = Vec::new();
        for job in jobs {
            assert!(self.seq < job.seq, "persist {} comes after {}", job.seq, self.seq);
            self.seq = job.seq;
            then_send.extend(job.then_send);
        }
        Ok(Durable { seq: self.seq, then_send })
    }

    /// Makes a hard state durable, before the first job.
    pub(crate) fn write_hard_state(&mut self, state: HardState) -> Result<(), DiskError> {
        let jobs = [Persist { hard_state: Some(state), ..Persist::default() }];
        self.make_room(&jobs)?;
        let records = self.encode(&jobs);
        self.write(&jobs, records, &mut || ())
    }

    /// Runs a write, unless an earlier one has failed.
    fn unless_poisoned(
        &mut self,
        write: impl FnOnce(&mut Self) -> Result<(), DiskError>,
    ) -> Result<(), DiskError> {
        if let Some(error) = &self.poisoned {
            return Err(error.again());
        }
        write(self).inspect_err(|error| self.poisoned = Some(error.again()))
    }

    /// Counters since the WAL was opened.
    pub fn stats(&self) -> WalStats {
        self.stats
    }

    /// Encodes the jobs into `self.frame`. Returns the number of records.
    fn encode(&mut self, jobs: &[Persist]) -> u32 {
        self.frame.clear();
        self.frame.resize(FRAME_HEADER, 0);
        jobs.iter().map(|job| record::put_persist(&mut self.frame, job)).sum()
    }

    /// Writes and syncs the records in `self.frame`, in the current segment or a new one.
    fn write(
        &mut self,
        jobs: &[Persist],
        records: u32,
        on_written: &mut dyn FnMut(),
    ) -> Result<(), DiskError> {
        let end = self.active.end.saturating_add(padded(self.frame.len() as u64));
        if end <= frame_capacity(self.active.segment_info.len) {
            self.update_metadata(jobs);
            self.append(records, on_written)?;
        } else {
            let before = self.log_metadata.clone();
            self.update_metadata(jobs);
            on_written();
            self.roll(&before, records)?;
        }

        let entries: u64 = jobs.iter().map(|job| job.entries.len() as u64).sum();
        if entries != 0 {
            self.active.segment_info.last = self.log_metadata.last.index;
        }
        self.stats.entries += entries;
        self.stats.syncs += 1;
        self.stats.bytes += self.frame.len() as u64;
        self.retire();
        Ok(())
    }

    /// Applies the jobs to the summary before writing them, so that inconsistent records never
    /// reach the disk.
    fn update_metadata(&mut self, jobs: &[Persist]) {
        let Self { log_metadata, sealed, active, .. } = self;
        for job in jobs {
            let result = log_metadata.persist(job, |from| {
                for segment_info in sealed.iter_mut().chain([&mut active.segment_info]) {
                    segment_info.truncate_from(from);
                }
            });
            assert_eq!(result, Ok(()), "persist {} contradicts the log", job.seq);
        }
    }

    fn append(&mut self, records: u32, on_written: &mut dyn FnMut()) -> Result<(), DiskError> {
        let Self { active, frame, .. } = self;
        active.seal(frame, records);
        let path = &active.segment_info.path;
        active.file.append_at(active.end, frame).during("append to", path)?;
        on_written();
        active.file.sync_data().during("sync", path)?;
        active.end += frame.len() as u64;
        active.needs_trailer = true;
        Ok(())
    }

    /// Rolls over to a new segment. Its first frame starts with `before`, the log summary so far.
    fn roll(&mut self, before: &LogMetadata, records: u32) -> Result<(), DiskError> {
        let mut frame = vec![0; FRAME_HEADER];
        record::put_head(&mut frame, before);
        frame.extend_from_slice(&self.frame[FRAME_HEADER..]);
        let needed = len_with_trailer(FIRST_FRAME + frame.len() as u64);
        let spare = self.take_spare(needed)?;
        let old = &self.active;
        let header = SegmentHeader {
            owner: self.owner,
            number: old.segment_info.number + 1,
            len: spare.len,
            first_frame: old.next_frame,
            previous_end: old.end,
            previous_checksum: old.checksum,
        };
        let new = start_segment(&*self.disk, &self.dir, spare, &header, &mut frame, records + 1)?;
        let mut old = std::mem::replace(&mut self.active, new);
        match old.write_trailer(Trailer { frame: header.first_frame, has_successor: true }) {
            // Nothing depends on a write to a deleted segment. A scrub finds that it is missing.
            Err(error) if error.source.kind() == io::ErrorKind::NotFound => (),
            written => written?,
        }
        self.sealed.push_back(SegmentInfo { end: old.end, ..old.segment_info });
        self.frame = frame;
        self.stats.rolls += 1;
        Ok(())
    }
}

impl SegmentInfo {
    /// Marks the entry `from` and all later entries as no longer valid.
    fn truncate_from(&mut self, from: Index) {
        self.last = self.last.min(from.prev());
    }
}

impl WalOptions {
    fn owner(&self) -> LogOwner {
        LogOwner { cluster: self.cluster, node: self.node, incarnation: self.incarnation }
    }
}

/// Finds a file that proves that the WAL in `root` has been used: one that [`Wal::create`] did not
/// create, or that has been written to since.
pub(crate) fn find_used_file(disk: &dyn Disk, root: &Path) -> Result<Option<String>, DiskError> {
    let dir = root.join("wal");
    let names = match list_current(disk, &dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        names => names.during("read", &dir)?,
    };
    for name in names {
        let path = dir.join(&name);
        if is_temporary(&name) {
            continue;
        }
        let is_first_segment = path == segment_path(&dir, 1);
        if !is_first_segment || !recover::is_untouched(disk, &path)? {
            return Ok(Some(name));
        }
    }
    Ok(None)
}

fn segment_path(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("{number:016}.log"))
}

fn spare_path(dir: &Path, number: u64) -> PathBuf {
    dir.join(format!("spare-{number}.tmp"))
}
