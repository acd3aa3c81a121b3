//! Replays committed entries from all segments on the disk, including the retired ones.
//!
//! The segments also hold entries that were later replaced, and some may be corrupt or gone. The
//! replay therefore follows the log through an unbroken sequence of frames, and releases entries
//! only once they lead up to one that is known to be committed: the last entry of a snapshot. By
//! the Log Matching Property, they are then committed too. It holds only the entries between two
//! snapshots in memory, as recovery does.

use std::path::Path;

use raft_core::{Entry, LogId};

use super::reader::FrameReader;
use super::record::Record;
use super::{WalOptions, recover, segment_path};
use crate::disk::Disk;
use crate::error::StorageError;

/// Passes the entries after `after`, up to `last`, to `apply`. Both must be committed. Returns
/// false if the WAL in the data directory `root` no longer has all of them.
pub(crate) fn replay_committed(
    disk: &dyn Disk,
    root: &Path,
    options: &WalOptions,
    after: LogId,
    last: LogId,
    apply: impl FnMut(&Entry) -> Result<(), StorageError>,
) -> Result<bool, StorageError> {
    let dir = root.join("wal");
    let mut replay = CommittedReplay { applied: after, last, pending: Vec::new(), apply };
    let mut next_frame = None;
    let mut payload = Vec::new();
    for number in recover::numbers(disk, &dir)? {
        if replay.is_done() {
            break;
        }
        let path = segment_path(&dir, number);
        let mut pace = || Ok(());
        let opened = FrameReader::open(disk, &path, number, &options.owner(), &mut pace);
        let Some(mut frames) = if_intact(opened)? else { continue };
        if next_frame != Some(frames.next_number()) {
            // The missing frames may have replaced any of these entries.
            replay.pending.clear();
        }
        while !replay.is_done()
            && let Some(records) = if_intact(frames.read_records(&mut payload))?
        {
            records.into_iter().try_for_each(|record| replay.on_record(record))?;
            next_frame = Some(frames.next_number());
        }
    }
    Ok(replay.is_done())
}

/// Returns `None` after the last frame, and for a corrupt file. A lack of resources is an error,
/// because it does not prove that the entries are lost.
fn if_intact<T>(read: Result<T, StorageError>) -> Result<Option<T>, StorageError> {
    match read {
        Err(error) if error.blames_file() => Ok(None),
        read => read.map(Some),
    }
}

struct CommittedReplay<F> {
    /// The last entry that was passed to `apply`.
    applied: LogId,
    last: LogId,
    /// The log directly after `applied`, without gaps. These entries may still be replaced.
    pending: Vec<Entry>,
    apply: F,
}

impl<F: FnMut(&Entry) -> Result<(), StorageError>> CommittedReplay<F> {
    fn is_done(&self) -> bool {
        self.applied == self.last
    }

    fn on_record(&mut self, record: Record) -> Result<(), StorageError> {
        match record {
            Record::Entries(entries) => {
                entries.into_iter().try_for_each(|entry| self.on_entry(entry))
            }
            Record::Install(snapshot) => self.commit(snapshot.last),
            Record::Compact(compact) => self.commit(compact.snapshot.last),
            // Truncated entries cannot be committed, and the next entry replaces them.
            Record::Truncate(_) | Record::Head(_) | Record::HardState(_) => Ok(()),
        }
    }

    fn on_entry(&mut self, entry: Entry) -> Result<(), StorageError> {
        let id = entry.id;
        self.pending.truncate(self.pending.partition_point(|old| old.id.index < id.index));
        let previous = self.pending.last().map_or(self.applied, |entry| entry.id);
        if id.index == previous.index.next() && id.index <= self.last.index {
            self.pending.push(entry);
        }
        if id == self.last { self.commit(id) } else { Ok(()) }
    }

    /// Applies the pending entries up to a committed one. If that is not among them, a snapshot
    /// from the leader has replaced them all.
    fn commit(&mut self, id: LogId) -> Result<(), StorageError> {
        if id.index <= self.applied.index {
            return Ok(());
        }
        let Some(position) = self.pending.iter().position(|entry| entry.id == id) else {
            self.pending.clear();
            return Ok(());
        };
        self.pending.drain(..=position).try_for_each(|entry| (self.apply)(&entry))?;
        self.applied = id;
        Ok(())
    }
}
