//! Snapshot files that are serialized straight from memory, so that a backup needs no disk.

use std::io::{self, Write};

use raft_core::{ClusterId, Index, LogId, Membership, SnapshotMeta};

use super::stream::Throttle;
use super::{header, planned};

/// Writes a payload, and always the same.
type Payload = Box<dyn Fn(&mut dyn Write) -> io::Result<()> + Send>;

/// A copy-on-write copy of a replica's state. It keeps overwritten values in memory.
pub struct StateCopy {
    pub(crate) cluster: ClusterId,
    pub(crate) last: LogId,
    pub(crate) membership: Membership,
    pub(crate) payload: Payload,
}

/// A copy whose size and checksum are known.
pub struct InMemorySnapshot {
    head: Vec<u8>,
    meta: SnapshotMeta,
    payload: Payload,
}

impl StateCopy {
    /// Serializes the state once, because the file starts with its size and its checksum.
    pub fn plan(self) -> io::Result<InMemorySnapshot> {
        let Self { cluster, last, membership, payload } = self;
        let meta = planned::plan(last, &membership, &mut Throttle::default(), &payload)?;
        Ok(InMemorySnapshot { head: header::encode(cluster, &meta), meta, payload })
    }
}

impl InMemorySnapshot {
    /// See [`crate::BackupFile::set_time`].
    pub fn set_time(&mut self, seconds: u64) {
        self.head = header::with_time(&self.head, seconds);
    }

    /// The length of the file in bytes.
    pub fn bytes(&self) -> u64 {
        self.head.len() as u64 + self.meta.size
    }

    /// The last index included in the file.
    pub fn last(&self) -> Index {
        self.meta.last.index
    }

    /// Writes the whole file.
    pub fn write_to(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.head)?;
        (self.payload)(out)
    }
}
