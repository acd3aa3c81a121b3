//! Resumable InstallSnapshot transfers. Chained checksums show how much of a partially received
//! snapshot is intact after a crash.
//!
//! ```text
//! incoming.part    the received part of the snapshot file
//! incoming.pieces  24 bytes for each chunk: end u64 · crc32c u32 of the chunk, which ends there ·
//!                  durable u64 · crc32c u32 of (the checksum of the previous record or the file
//!                  header · the fields of this record)
//! ```
//!
//! The follower writes each chunk before its record, but does not sync them individually. After a
//! crash, a record may therefore exist without its chunk, or vice versa. The valid prefix ends at
//! the first record or chunk with a checksum mismatch. `durable` is the number of payload bytes
//! that had been synced when the record was written.

use std::io;
use std::path::{Path, PathBuf};

use raft_core::{ClusterId, SnapshotMeta};

use super::growing::Growth;
use super::{header, stream};
use crate::backup::OpenedSnapshot;
use crate::disk::{Disk, DiskFile, remove_if_exists, sync_parent};
use crate::error::{DiskError, IoContext as _};

const INCOMING: &str = "incoming.part";
const CHECKSUMS: &str = "incoming.pieces";

/// Both files are synced whenever this many bytes have arrived. This bounds the progress lost in a
/// power failure, and keeps the final sync short.
const SYNC_INTERVAL_BYTES: u64 = 4 << 20;

const RECORD_BYTES: usize = 24;

/// A snapshot that is being received.
pub(super) struct Staging {
    pub(super) meta: SnapshotMeta,
    path: PathBuf,
    file: Box<dyn DiskFile>,
    checksums: Box<dyn DiskFile>,
    /// Offset of the payload in the file.
    start: u64,
    progress: Progress,
    /// Set while a reader follows the file.
    pub(super) growth: Option<Growth>,
}

/// The state of the transfer, according to the records.
struct Progress {
    /// Number of received payload bytes.
    end: u64,
    /// Number of durable payload bytes.
    durable: u64,
    /// Number of records.
    count: u64,
    /// The checksum of the last record, or of the header if there are no records.
    chain: u32,
}

impl Staging {
    /// Starts a new transfer, and abandons any other.
    pub(super) fn create(
        disk: &dyn Disk,
        dir: &Path,
        cluster: ClusterId,
        meta: &SnapshotMeta,
    ) -> Result<Self, DiskError> {
        let path = dir.join(INCOMING);
        remove(disk, dir)?;
        let head = header::encode(cluster, meta);
        let mut file = disk.create_new(&path).during("create", &path)?;
        file.write_at(0, &head).during("write", &path)?;
        let checksums_path = dir.join(CHECKSUMS);
        let checksums = disk.create_new(&checksums_path).during("create", &checksums_path)?;
        sync_parent(disk, &path)?;
        let start = head.len() as u64;
        let progress = Progress::at_start(&head);
        Ok(Self { meta: meta.clone(), path, file, checksums, start, progress, growth: None })
    }

    /// Resumes the transfer of an earlier process, if it was exactly this snapshot.
    pub(super) fn resume(
        disk: &dyn Disk,
        dir: &Path,
        cluster: ClusterId,
        meta: &SnapshotMeta,
    ) -> Result<Option<Self>, DiskError> {
        let path = dir.join(INCOMING);
        let Some(mut file) = open(disk, &path)? else { return Ok(None) };
        let Some(mut checksums) = open(disk, &dir.join(CHECKSUMS))? else { return Ok(None) };
        if header::read(&*file).during("read", &path)? != Ok((cluster, meta.clone())) {
            return Ok(None);
        }
        let head = header::encode(cluster, meta);
        let start = head.len() as u64;
        let progress =
            Progress::read(&*file, &*checksums, &head, meta.size).during("read", &path)?;
        // Rewrite all data that may not be durable. If an earlier fsync failed, the next one would
        // report success for bytes that exist only in memory.
        file.write_at(0, &head).during("write", &path)?;
        stream::rewrite(&mut *file, start + progress.durable, start + progress.end)
            .during("write", &path)?;
        let len = progress.count * RECORD_BYTES as u64;
        checksums.set_len(len).during("truncate", &dir.join(CHECKSUMS))?;
        Ok(Some(Self { meta: meta.clone(), path, file, checksums, start, progress, growth: None }))
    }

    /// Number of received payload bytes.
    pub(super) fn end(&self) -> u64 {
        self.progress.end
    }

    /// Opens the file, whose header is `head`, for a reader that follows it.
    pub(super) fn follow(&mut self, disk: &dyn Disk, head: Vec<u8>) -> Option<OpenedSnapshot> {
        let file = disk.open(&self.path).ok()?;
        let growth = self.growth.insert(Growth::default());
        growth.advance(self.progress.end);
        let tail = Some(growth.tail());
        Some(OpenedSnapshot { path: self.path.clone(), file, head, meta: self.meta.clone(), tail })
    }

    /// Appends a chunk if it starts at the current end, matches `checksum`, and fits in the
    /// payload.
    pub(super) fn add(&mut self, offset: u64, data: &[u8], checksum: u32) -> Result<(), DiskError> {
        let progress = &mut self.progress;
        let fits = offset == progress.end && data.len() as u64 <= self.meta.size - progress.end;
        if data.is_empty() || !fits || crc32c::crc32c(data) != checksum {
            return Ok(());
        }
        let path = &self.path;
        self.file.write_at(self.start + progress.end, data).during("write", path)?;
        self.file.start_writeback(self.start + progress.end, data.len() as u64);
        let at = progress.count * RECORD_BYTES as u64;
        let record = progress.push(data.len() as u64, checksum);
        self.checksums.write_at(at, &record).during("write", path)?;
        if let Some(growth) = &self.growth {
            growth.advance(progress.end);
        }
        if progress.end - progress.durable >= SYNC_INTERVAL_BYTES {
            self.file.sync_data().during("sync", path)?;
            self.checksums.sync_data().during("sync", path)?;
            progress.durable = progress.end;
        }
        Ok(())
    }

    /// Verifies the whole snapshot, makes it durable, and renames it into place. If it is corrupt,
    /// returns the offset and the reason.
    pub(super) fn finish(
        mut self,
        disk: &dyn Disk,
        name: &Path,
    ) -> Result<Result<(), (u64, &'static str)>, DiskError> {
        let path = &self.path;
        let verified = stream::verify(&*self.file, self.start, &self.meta);
        if let Err(reason) = verified.unwrap_or(Err((self.start, "the file is unreadable"))) {
            return Ok(Err(reason));
        }
        self.file.sync_data().during("sync", path)?;
        disk.rename(path, name).during("rename", path)?;
        sync_parent(disk, name)?;
        remove_if_exists(disk, &path.with_file_name(CHECKSUMS))?;
        Ok(Ok(()))
    }
}

/// The metadata of the partly received snapshot, if it has a readable header.
pub(super) fn find(disk: &dyn Disk, dir: &Path, cluster: ClusterId) -> Option<SnapshotMeta> {
    let file = disk.open(&dir.join(INCOMING)).ok()?;
    let (owner, meta) = header::read(&*file).ok()?.ok()?;
    (owner == cluster).then_some(meta)
}

/// The metadata of the partly received snapshot, and the number of valid payload bytes.
pub(super) fn inspect(
    disk: &dyn Disk,
    dir: &Path,
    cluster: ClusterId,
) -> Option<(SnapshotMeta, u64)> {
    let meta = find(disk, dir, cluster)?;
    let read_progress = || {
        let file = disk.open(&dir.join(INCOMING))?;
        let checksums = disk.open(&dir.join(CHECKSUMS))?;
        Progress::read(&*file, &*checksums, &header::encode(cluster, &meta), meta.size)
    };
    let end = read_progress().map_or(0, |progress| progress.end);
    Some((meta, end))
}

/// Removes the files of the partly received snapshot.
pub(super) fn remove(disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
    remove_if_exists(disk, &dir.join(CHECKSUMS))?;
    remove_if_exists(disk, &dir.join(INCOMING))
}

fn open(disk: &dyn Disk, path: &Path) -> Result<Option<Box<dyn DiskFile>>, DiskError> {
    match disk.open(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        opened => opened.during("open", path).map(Some),
    }
}

impl Progress {
    fn at_start(head: &[u8]) -> Self {
        let chain = head.last_chunk().expect("a header ends with its checksum");
        Self { end: 0, durable: 0, count: 0, chain: u32::from_le_bytes(*chain) }
    }

    /// Reads the records up to the first corrupt record or chunk.
    fn read(
        file: &dyn DiskFile,
        checksums: &dyn DiskFile,
        head: &[u8],
        size: u64,
    ) -> io::Result<Self> {
        let mut progress = Self::at_start(head);
        let start = head.len() as u64;
        let mut record = [0; RECORD_BYTES];
        loop {
            if checksums.read_at(progress.count * RECORD_BYTES as u64, &mut record)? < RECORD_BYTES
            {
                return Ok(progress);
            }
            let end = decode_le(&record[..8]);
            let chunk_checksum = decode_le(&record[8..12]);
            let durable = decode_le(&record[12..20]);
            let chain = decode_le(&record[20..]);
            let expected_chain = crc32c::crc32c_append(progress.chain, &record[..20]);
            let is_intact = u64::from(expected_chain) == chain
                && progress.end < end
                && end <= size
                && durable <= progress.end
                && u64::from(stream::checksum(file, start + progress.end, start + end)?)
                    == chunk_checksum;
            if !is_intact {
                return Ok(progress);
            }
            let chain = u32::try_from(chain).expect("it equals a checksum");
            progress = Self { end, durable, count: progress.count + 1, chain };
        }
    }

    /// Creates the record of the next chunk.
    fn push(&mut self, len: u64, checksum: u32) -> [u8; RECORD_BYTES] {
        let mut record = [0; RECORD_BYTES];
        self.end += len;
        record[..8].copy_from_slice(&self.end.to_le_bytes());
        record[8..12].copy_from_slice(&checksum.to_le_bytes());
        record[12..20].copy_from_slice(&self.durable.to_le_bytes());
        self.chain = crc32c::crc32c_append(self.chain, &record[..20]);
        record[20..].copy_from_slice(&self.chain.to_le_bytes());
        self.count += 1;
        record
    }
}

fn decode_le(field: &[u8]) -> u64 {
    field.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte))
}
