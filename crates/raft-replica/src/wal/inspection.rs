//! Read-only WAL inspection. Unlike recovery, it also verifies the retired segments.

use std::path::{Path, PathBuf};

use raft_core::{ClusterId, Entry, HardState, LogId, NodeId, SnapshotMeta};

use super::format::LogOwner;
use super::recover::{self, Replay};
use super::segment::Segment;
use super::{Cut, WalOptions, segment_path};
use crate::disk::{Disk, is_temporary};
use crate::error::StorageError;

/// The WAL on disk.
#[derive(Debug, Default)]
pub struct LogInspection {
    /// The segments that could be opened. Excludes the retired ones if only those are corrupt.
    pub segments: Vec<SegmentInspection>,
    /// Number of frames read. Each is a batch or the start of a segment.
    pub frames: u64,
    /// Term, vote and known incarnations.
    pub hard_state: HardState,
    /// The newest snapshot that the WAL refers to.
    pub snapshot: Option<SnapshotMeta>,
    /// The entry before the first of `entries`.
    pub base: LogId,
    /// The entries after `base`, up to the first corruption.
    pub entries: Vec<Entry>,
    /// The bytes after the last frame that the next start will clear.
    pub cut: Option<Cut>,
    /// Whether the WAL cannot be read to the end. All other fields then describe it up to the
    /// corruption. Later records may have changed the term, vote, membership and snapshot, and
    /// replaced entries.
    pub broken: bool,
    /// The unread segments after the corruption.
    pub unread: Vec<PathBuf>,
    /// Unfinished and preallocated segments. The next start removes them, but may keep one for
    /// recycling.
    pub spares: Vec<PathBuf>,
}

/// A segment on the disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SegmentInspection {
    /// The path of the file.
    pub path: PathBuf,
    /// The segment's number.
    pub number: u64,
    /// The length of the file in bytes.
    pub bytes: u64,
    /// Bytes of the header and the valid frames.
    pub used: u64,
    /// The first and the last entry in this segment. Later records may have replaced some of them.
    pub entries: Option<(LogId, LogId)>,
}

impl LogInspection {
    /// The last entry.
    pub fn last(&self) -> LogId {
        self.entries.last().map_or(self.base, |entry| entry.id)
    }
}

/// Reads the WAL in the data directory `root`. Returns its contents and the first error, which
/// prevents startup only if the WAL is [broken](LogInspection::broken).
pub(crate) fn inspect(
    disk: &dyn Disk,
    root: &Path,
    options: &WalOptions,
) -> (LogInspection, Option<StorageError>) {
    let mut inspection = LogInspection::default();
    let dir = root.join("wal");
    let read = read_into(disk, &dir, &options.owner(), &mut inspection);
    if read.is_err() {
        inspection.broken = true;
        let is_read = |path: &PathBuf| inspection.segments.iter().any(|read| read.path == *path);
        let numbers = recover::numbers(disk, &dir).unwrap_or_default().into_iter();
        let paths = numbers.map(|number| segment_path(&dir, number));
        inspection.unread = paths.filter(|path| !is_read(path)).collect();
    }
    (inspection, read.unwrap_or_else(Some))
}

/// The cluster and node that the WAL belongs to, according to its first segment.
pub(crate) fn owner(disk: &dyn Disk, root: &Path) -> Option<WalOptions> {
    let dir = root.join("wal");
    let number = *recover::numbers(disk, &dir).ok()?.first()?;
    let LogOwner { cluster, node, incarnation } =
        Segment::owner(disk, &segment_path(&dir, number)).ok()?;
    Some(WalOptions { cluster, node, incarnation, segment_bytes: 0 })
}

/// The cluster and node that the segment at this path belongs to.
pub(crate) fn segment_owner(
    disk: &dyn Disk,
    path: &Path,
) -> Result<(ClusterId, NodeId), StorageError> {
    Segment::owner(disk, path).map(|owner| (owner.cluster, owner.node))
}

/// Fails if recovery would. Otherwise returns the first error in a retired segment, if any.
fn read_into(
    disk: &dyn Disk,
    dir: &Path,
    owner: &LogOwner,
    inspection: &mut LogInspection,
) -> Result<Option<StorageError>, StorageError> {
    let spares = recover::names(disk, dir)?.into_iter().filter(|name| is_temporary(name));
    inspection.spares = spares.map(|name| dir.join(name)).collect();
    let mut segments = Vec::new();
    let mut replay = Replay::default();
    let mut problem = recover::read_all(disk, dir, owner, &mut segments, &mut replay).err();
    let mut flaw = None;
    if problem.is_some()
        && let Ok(needed) = recover::read_needed(disk, dir, owner)
    {
        flaw = problem.take();
        (segments, replay, _) = needed;
        segments.drain(..segments.len() - replay.spans.len());
    }

    inspection.segments = segments
        .iter()
        .enumerate()
        .map(|(position, segment)| SegmentInspection {
            path: segment.path.clone(),
            number: segment.header.number,
            bytes: segment.len,
            used: segment.end,
            entries: replay.spans.get(position).copied().flatten(),
        })
        .collect();
    inspection.frames = replay.frames;
    inspection.hard_state = replay.log_metadata.hard_state.clone();
    inspection.snapshot.clone_from(&replay.log_metadata.snapshot);
    inspection.base = if flaw.is_some() { replay.base() } else { replay.log_metadata.base };
    inspection.entries = replay.entries.into();
    if let Some(problem) = problem {
        return Err(problem);
    }
    if let Some(last) = segments.last_mut() {
        inspection.cut = last.find_cut()?;
    }
    Ok(flaw)
}
