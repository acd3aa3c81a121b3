//! Checks that the database in an etcd data directory has every write that its member acknowledged.
//!
//! etcd acknowledges a write once the entry is in the WAL and applied, but commits the database
//! only every 100 ms, and on shutdown. After a crash, the latest writes are therefore only in the
//! WAL, which the importer cannot apply. A clean shutdown first stops serving, then applies the
//! pending entries and commits the database. Entries above the commit index may remain, but this
//! member has acknowledged none of them.
//!
//! ```text
//! member/snap/db        the database; a running etcd holds an exclusive flock on it
//! member/wal/N.tmp      the preallocated next segment, which a clean shutdown removes
//! member/wal/S-I.wal    segment S, from index I: (length u64 · Record · padding)… · zeros
//! ```

use std::fs::{self, File, TryLockError};
use std::io::{self, BufReader, Read};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use prost::Message as _;

use super::SnapshotError;
use super::import::read_meta;

const DATABASE: &str = "member/snap/db";
const WAL_DIR: &str = "member/wal";

/// WAL record types.
const ENTRY: i64 = 2;
const HARD_STATE: i64 = 3;
const CHECKSUM: i64 = 4;

/// A length field has the size of the record in its low bits, and that of the padding above them.
const LENGTH_BITS: u32 = 56;

/// An etcd data directory.
#[derive(Debug)]
pub struct EtcdDir(PathBuf);

#[derive(prost::Message)]
struct Record {
    #[prost(int64, tag = "1")]
    kind: i64,
    /// The CRC-32C of the data of all records so far.
    #[prost(uint32, tag = "2")]
    checksum: u32,
    #[prost(bytes = "bytes", tag = "3")]
    data: bytes::Bytes,
}

/// The index of an entry, or the commit index of a hard state. Both have the same field number.
#[derive(prost::Message)]
struct RecordIndex {
    #[prost(uint64, tag = "3")]
    index: u64,
}

/// The indexes at the end of a WAL.
#[derive(Debug, Default)]
struct WalEnd {
    last: u64,
    commit: u64,
}

impl EtcdDir {
    /// Returns `None` unless the directory contains etcd's database.
    pub fn find(dir: &Path) -> Option<Self> {
        dir.join(DATABASE).is_file().then(|| Self(dir.to_owned()))
    }

    /// The path of the database.
    pub fn database(&self) -> PathBuf {
        self.0.join(DATABASE)
    }

    /// Returns the member's commit index, if the database contains all entries up to it and no
    /// later entry can have been acknowledged. The caller must [lock](lock_database) the database.
    pub fn complete_index(&self) -> Result<u64, SnapshotError> {
        let database = File::open(self.database())?;
        let meta = read_meta(&|offset, buffer| database.read_at(buffer, offset))?;
        let files = self.wal_files()?;
        let has_extension = |file: &Path, name| file.extension().is_some_and(|found| found == name);
        let segment = files.iter().filter(|file| has_extension(file, "wal")).max();
        let segment = segment.ok_or(SnapshotError::NoWal)?;
        let WalEnd { last, commit } = read_segment(segment)?.ok_or(SnapshotError::Incomplete)?;

        // After a crash, the WAL's commit index may be stale, so any entry may be acknowledged.
        let may_have_crashed = files.iter().any(|file| has_extension(file, "tmp"));
        let needed = match may_have_crashed {
            true => last.max(commit),
            false if meta.counts_all_entries => commit,
            false => 0,
        };
        if meta.applied_index < needed {
            return Err(SnapshotError::Incomplete);
        }
        Ok(commit.max(meta.applied_index))
    }

    /// Fails if the WAL is elsewhere, because of `--wal-dir`.
    pub fn check_wal_dir(&self) -> Result<(), SnapshotError> {
        self.wal_files().map(drop)
    }

    fn wal_files(&self) -> Result<Vec<PathBuf>, SnapshotError> {
        match fs::read_dir(self.0.join(WAL_DIR)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Err(SnapshotError::NoWal),
            files => Ok(files?.map(|file| Ok(file?.path())).collect::<io::Result<_>>()?),
        }
    }
}

/// Fails if etcd is using this database. Otherwise, etcd cannot open it until the result is
/// dropped.
pub fn lock_database(path: &Path) -> Result<File, SnapshotError> {
    let file = File::open(path)?;
    match file.try_lock_shared() {
        Err(TryLockError::WouldBlock) => Err(SnapshotError::InUse),
        // bbolt cannot run on a file system without locks.
        Ok(()) | Err(TryLockError::Error(_)) => Ok(file),
    }
}

/// Reads a segment, which starts with the hard state of the previous one. Returns `None` if a
/// record is torn or corrupt.
fn read_segment(path: &Path) -> io::Result<Option<WalEnd>> {
    let mut input = BufReader::new(File::open(path)?);
    // The name has the index after the previous segment's last entry.
    let first = path.file_stem().and_then(|stem| stem.to_str()?.split_once('-'));
    let Some(first) = first.and_then(|(_, index)| u64::from_str_radix(index, 16).ok()) else {
        return Ok(None);
    };
    let mut end = WalEnd { last: first.saturating_sub(1), commit: 0 };
    let mut checksum = 0;
    while let Some(frame) = read_frame(&mut input)? {
        let Ok(record) = Record::decode(frame) else { return Ok(None) };
        checksum = match record.kind {
            CHECKSUM => record.checksum,
            _ => crc32c::crc32c_append(checksum, &record.data),
        };
        if checksum != record.checksum {
            return Ok(None);
        }
        let field = match record.kind {
            ENTRY => &mut end.last,
            HARD_STATE => &mut end.commit,
            _ => continue,
        };
        let Ok(RecordIndex { index }) = RecordIndex::decode(record.data) else { return Ok(None) };
        *field = index;
    }
    Ok(Some(end))
}

/// Returns the next record, which may be truncated, or `None` at the end of the WAL.
fn read_frame(input: &mut impl Read) -> io::Result<Option<bytes::Bytes>> {
    let mut field = [0; size_of::<u64>()];
    match input.read_exact(&mut field) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        result => result?,
    }
    let field = u64::from_le_bytes(field);
    let length = field & ((1 << LENGTH_BITS) - 1);
    let padding = (field >> LENGTH_BITS) & 7;
    if length == 0 {
        return Ok(None);
    }
    let mut record = Vec::new();
    input.take(length).read_to_end(&mut record)?;
    io::copy(&mut input.take(padding), &mut io::sink())?;
    Ok(Some(record.into()))
}

#[cfg(test)]
mod tests;
