//! Snapshots that peers and backups read while they are being written.
//!
//! A transfer starts with the size and the checksum of the payload. The node therefore *plans* such
//! a snapshot: it serializes the state once without writing it. The last byte becomes readable only
//! when the file is durable and matches the plan, so nobody completes a copy of a failed snapshot.

use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use raft_core::{LogId, Membership, SnapshotMeta};

use super::growing::Growth;
use super::stream::{self, SnapshotWriter, Throttle};
use super::verify::STEP_BYTES;
use super::{SnapshotStore, header};
use crate::backup::OpenedSnapshot;
use crate::disk::{self, Disk, DiskFile};
use crate::error::{IoContext as _, StorageError};

/// A planned snapshot that is being written.
pub(crate) struct GrowingSnapshot {
    meta: SnapshotMeta,
    head: Vec<u8>,
    disk: Arc<dyn Disk>,
    temporary: PathBuf,
    growth: Growth,
    /// The number of readable payload bytes.
    len: u64,
    /// The file, once a peer has read it.
    file: Option<Box<dyn DiskFile>>,
}

/// Computes the size and the checksum of a payload.
struct Planner<'a> {
    meta: SnapshotMeta,
    throttle: &'a mut Throttle,
}

/// Writes a payload, and calls `serve` whenever more of it is readable.
struct ServingWriter<'a, 'b> {
    writer: &'a mut SnapshotWriter<'b>,
    snapshot: &'a mut GrowingSnapshot,
    serve: &'a mut dyn FnMut(&mut GrowingSnapshot),
}

/// Serializes a payload without storing it, and returns its metadata.
pub(super) fn plan(
    last: LogId,
    membership: &Membership,
    throttle: &mut Throttle,
    write: impl Fn(&mut dyn Write) -> io::Result<()>,
) -> io::Result<SnapshotMeta> {
    let meta = SnapshotMeta { last, membership: membership.clone().into(), size: 0, checksum: 0 };
    let mut planner = Planner { meta, throttle };
    write(&mut planner)?;
    Ok(planner.meta)
}

impl SnapshotStore {
    /// Like [`SnapshotStore::write_over`], but lets `serve` read the snapshot meanwhile. Its first
    /// call comes when the disk space is reserved. `write` is called twice.
    pub(crate) fn write_planned(
        &mut self,
        old: Option<LogId>,
        last: LogId,
        membership: &Membership,
        write: impl Fn(&mut dyn Write) -> io::Result<()>,
        serve: &mut dyn FnMut(&mut GrowingSnapshot),
    ) -> Result<SnapshotMeta, StorageError> {
        let temporary = disk::temporary(&self.path(last));
        let meta =
            plan(last, membership, &mut self.throttle, &write).during("write", &temporary)?;

        let mut snapshot = GrowingSnapshot {
            head: header::encode(self.cluster, &meta),
            meta,
            disk: Arc::clone(&self.disk),
            temporary,
            growth: Growth::default(),
            len: 0,
            file: None,
        };
        let written = self.write_file(old, last, membership, |writer| {
            writer.reserve(snapshot.meta.size)?;
            serve(&mut snapshot);
            write(&mut ServingWriter { writer, snapshot: &mut snapshot, serve })
        })?;
        if written == snapshot.meta {
            snapshot.growth.advance(written.size);
            // The transfer continues without waiting for a verification.
            self.open_files.extend(snapshot.file.map(|file| (snapshot.meta, file)));
        }
        Ok(written)
    }
}

impl GrowingSnapshot {
    /// The planned metadata.
    pub(crate) fn meta(&self) -> &SnapshotMeta {
        &self.meta
    }

    /// Whether this chunk of the payload is readable.
    pub(crate) fn contains(&self, offset: u64, len: usize) -> bool {
        offset.saturating_add(len as u64) <= self.len
    }

    /// Reads a chunk that the snapshot [contains](Self::contains).
    pub(crate) fn read(&mut self, offset: u64, len: usize) -> Result<Bytes, StorageError> {
        let file = match self.file.take() {
            Some(file) => file,
            None => self.open()?,
        };
        let position = self.head.len() as u64 + offset;
        stream::read_exact(&**self.file.insert(file), &self.temporary, position, len)
    }

    pub(crate) fn open_for_backup(&self) -> Result<OpenedSnapshot, StorageError> {
        Ok(OpenedSnapshot {
            path: self.temporary.clone(),
            file: self.open()?,
            head: self.head.clone(),
            meta: self.meta.clone(),
            tail: Some(self.growth.tail()),
        })
    }

    fn open(&self) -> Result<Box<dyn DiskFile>, StorageError> {
        Ok(self.disk.open(&self.temporary).during("open", &self.temporary)?)
    }
}

impl Write for Planner<'_> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let steps = self.meta.size / STEP_BYTES as u64;
        self.meta.size += data.len() as u64;
        self.meta.checksum = crc32c::crc32c_append(self.meta.checksum, data);
        if steps < self.meta.size / STEP_BYTES as u64 {
            self.throttle.step();
        }
        Ok(data.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Write for ServingWriter<'_, '_> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let count = self.writer.write(data)?;
        let len = self.writer.size();
        if self.snapshot.len < len && len < self.snapshot.meta.size {
            self.snapshot.len = len;
            self.snapshot.growth.advance(len);
            (self.serve)(self.snapshot);
        }
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.writer.flush()
    }
}
