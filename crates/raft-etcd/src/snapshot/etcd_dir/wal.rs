//! Reads etcd's WAL.
//!
//! ```text
//! segment  (length u64 · Record · padding)… · zeros
//! ```

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use bytes::Bytes;
use prost::Message as _;

use super::messages::{Command, Entry, HardState, Record};
use super::{index_in_name, list_files};

/// Record types.
pub(super) const ENTRY: i64 = 2;
pub(super) const HARD_STATE: i64 = 3;
pub(super) const CHECKSUM: i64 = 4;

/// A length field has the size of the record in its low bits, and that of the padding above them.
pub(super) const LENGTH_BITS: u32 = 56;

/// The end of a WAL, up to any torn or corrupt record.
pub(super) struct Wal {
    /// The commands by index, without the v3 requests that the database is known to contain.
    commands: Vec<(u64, Command)>,
    /// The index after which entries are needed.
    start: u64,
    /// The database's consistent index.
    applied: u64,
    last: u64,
    commit: Option<u64>,
    /// Whether all records are valid, and no entry after `start` is missing.
    is_intact: bool,
    may_have_crashed: bool,
}

impl Wal {
    /// Reads the entries after `start`, for a database with the consistent index `applied`. Returns
    /// `None` if there is no segment.
    pub(super) fn read(dir: &Path, start: u64, applied: u64) -> io::Result<Option<Self>> {
        let segments = list_files(dir, "wal")?;
        if segments.is_empty() {
            return Ok(None);
        }
        let mut wal = Self {
            commands: Vec::new(),
            start,
            applied,
            last: 0,
            commit: None,
            is_intact: true,
            may_have_crashed: !list_files(dir, "tmp")?.is_empty(),
        };
        // A name has the index after the previous segment's last entry.
        let continues = |path: &Path, last: u64| {
            index_in_name(path).is_some_and(|first| first.saturating_sub(1) <= last)
        };
        let first = segments.iter().rposition(|path| continues(path, start));
        let segments = &segments[first.unwrap_or(0)..];
        wal.last = index_in_name(&segments[0]).unwrap_or(0).saturating_sub(1).min(start);
        for path in segments {
            wal.is_intact &= continues(path, wal.end());
            if !wal.read_segment(path)? {
                wal.is_intact = false;
                break;
            }
        }
        Ok(Some(wal))
    }

    /// Returns whether all records are valid. A segment repeats the previous one's hard state.
    fn read_segment(&mut self, path: &Path) -> io::Result<bool> {
        let mut input = BufReader::new(File::open(path)?);
        let mut checksum = 0;
        self.commit = None;
        while let Some(frame) = read_frame(&mut input)? {
            let Ok(record) = Record::decode(frame) else { return Ok(false) };
            checksum = match record.kind {
                CHECKSUM => record.checksum,
                _ => crc32c::crc32c_append(checksum, &record.data),
            };
            if checksum != record.checksum {
                return Ok(false);
            }
            let decoded = match record.kind {
                ENTRY => Entry::decode(record.data).map(|entry| self.append(entry)),
                HARD_STATE => {
                    HardState::decode(record.data).map(|state| self.commit = Some(state.commit))
                }
                _ => Ok(()),
            };
            if decoded.is_err() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// An entry replaces the one with its index, and all later ones.
    fn append(&mut self, entry: Entry) {
        let index = entry.index;
        self.is_intact &= index.saturating_sub(1) <= self.end();
        self.last = index;
        self.commands.truncate(self.commands.partition_point(|(other, _)| *other < index));
        if index <= self.start {
            return;
        }
        match entry.command() {
            Command::V3(_) | Command::Unreadable if index <= self.applied => (),
            command => self.commands.push((index, command)),
        }
    }

    /// The member's commit index, unless the WAL is corrupt, or lacks an entry up to that index.
    pub(super) fn commit_index(&self) -> Option<u64> {
        let stored = self.commit?;
        let commit = stored.max(self.applied);
        let reaches_database = self.applied <= stored.max(self.last);
        (self.is_intact && reaches_database && commit <= self.end()).then_some(commit)
    }

    /// A snapshot from the leader can replace all entries.
    fn end(&self) -> u64 {
        self.last.max(self.start)
    }

    /// The commands after this index that the member may have known to be committed. After a crash,
    /// that is all of them, because the stored commit index may be stale.
    pub(super) fn commands_after(&self, after: u64) -> impl Iterator<Item = &Command> {
        let end = self.commit_index().filter(|_| !self.may_have_crashed).unwrap_or(u64::MAX);
        let commands =
            self.commands.iter().filter(move |(index, _)| after < *index && *index <= end);
        commands.map(|(_, command)| command)
    }
}

/// Returns the next record, which may be truncated, or `None` at the end of the segment.
fn read_frame(input: &mut impl Read) -> io::Result<Option<Bytes>> {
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
