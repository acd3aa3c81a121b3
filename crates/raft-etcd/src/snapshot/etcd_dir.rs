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
#[derive(Debug)]
struct WalEnd {
    last: u64,
    commit: u64,
}

impl EtcdDir {
    /// Returns `None` unless the directory contains etcd's database, or may hide it from this user.
    pub fn find(dir: &Path) -> Option<Self> {
        let is_found = match dir.join(DATABASE).metadata() {
            Ok(database) => database.is_file(),
            Err(error) => {
                error.kind() == io::ErrorKind::PermissionDenied && dir.join("member").is_dir()
            }
        };
        is_found.then(|| Self(dir.to_owned()))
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
        let (segment, may_have_crashed) = self.last_segment()?;
        let end =
            read_segment(&segment)?.filter(|end| meta.applied_index <= end.last.max(end.commit));
        let WalEnd { last, commit } = end.ok_or(SnapshotError::Incomplete)?;

        // After a crash, the WAL's commit index may be stale, so any entry may be acknowledged.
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

    /// Fails if the WAL is unreadable, or elsewhere because of `--wal-dir`. etcd may be running.
    pub fn check_wal(&self) -> Result<(), SnapshotError> {
        Ok(File::open(self.last_segment()?.0).map(drop)?)
    }

    /// Also returns whether the next segment is preallocated.
    fn last_segment(&self) -> Result<(PathBuf, bool), SnapshotError> {
        let files: Vec<_> = match fs::read_dir(self.0.join(WAL_DIR)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            files => files?.map(|file| Ok(file?.path())).collect::<io::Result<_>>()?,
        };
        let named =
            |extension| files.iter().filter(move |file| file.extension() == Some(extension));
        let segment = named("wal".as_ref()).max().ok_or(SnapshotError::NoWal)?;
        Ok((segment.clone(), named("tmp".as_ref()).next().is_some()))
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
/// record is torn or corrupt, or if there is no hard state.
fn read_segment(path: &Path) -> io::Result<Option<WalEnd>> {
    let mut input = BufReader::new(File::open(path)?);
    // The name has the index after the previous segment's last entry.
    let first = path.file_stem().and_then(|stem| stem.to_str()?.split_once('-'));
    let Some(first) = first.and_then(|(_, index)| u64::from_str_radix(index, 16).ok()) else {
        return Ok(None);
    };
    let mut last = first.saturating_sub(1);
    let mut commit = None;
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
        match (record.kind, RecordIndex::decode(record.data)) {
            (ENTRY, Ok(entry)) => last = entry.index,
            (HARD_STATE, Ok(state)) => commit = Some(state.index),
            (ENTRY | HARD_STATE, Err(_)) => return Ok(None),
            _ => (),
        }
    }
    Ok(commit.map(|commit| WalEnd { last, commit }))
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
