//! Snapshot files. Each file contains the whole state up to a certain log entry.
//!
//! ```text
//! snapshots/<term>-<index>.snap    a complete and verified snapshot
//! snapshots/incoming.part          a snapshot that is arriving from the leader
//! snapshots/incoming.pieces        checksums of the received part
//! snapshots/*.set-aside-<n>        a corrupt snapshot; never read or removed
//! snapshots/*.tmp                  an unfinished snapshot; removed when the store is opened
//!
//! file      magic 8 bytes · version u32 · header len u32 · cluster u64 · snapshot (as encoded by
//!           raft-core) · crc32c u32 of the header before it · payload
//! ```
//!
//! [`SnapshotMeta::size`] and [`SnapshotMeta::checksum`] describe the **payload**. The leader sends
//! only the payload, and the follower writes its own header. A file is atomically renamed into
//! place once its content is durable. The WAL only refers to it once the rename is durable too.

mod growing;
pub(crate) mod header;
mod in_memory;
mod planned;
mod pruning;
mod rebuild;
mod staging;
mod stream;
mod verify;

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use raft_core::{ClusterId, LogId, Membership, SnapshotMeta};

use crate::backup::OpenedSnapshot;
use crate::disk::{self, Disk, DiskFile, sync_parent};
use crate::error::{IoContext as _, StorageError};
use crate::wal::Recovered;
pub(crate) use growing::Tail;
pub use in_memory::{InMemorySnapshot, StateCopy};
pub(crate) use planned::GrowingSnapshot;
pub(crate) use rebuild::Rebuild;
pub use rebuild::RebuiltSnapshot;
use staging::Staging;
pub(crate) use stream::read_exact;
pub use stream::{Clients, SnapshotReader};
use stream::{SnapshotWriter, Throttle};

/// A node's snapshots.
///
/// The store is independent of the WAL writer, so it can be used on another thread. Clones share
/// the files, but not the open handles. Only one clone may receive snapshots.
pub struct SnapshotStore {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    cluster: ClusterId,
    /// Verified snapshots that peers are reading.
    open_files: Vec<(SnapshotMeta, Box<dyn DiskFile>)>,
    staging: Option<Staging>,
    resumed_bytes: u64,
    /// Called after each step of a long operation.
    throttle: Throttle,
}

/// The progress of a snapshot that is being received.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Staged {
    /// Offset of the next expected byte.
    pub next_offset: u64,
    /// Whether the snapshot is complete, verified and durable under its final name.
    pub complete: bool,
}

impl SnapshotStore {
    /// Opens the snapshots in the data directory `root` and removes any that were being written
    /// when the process exited. A partially received snapshot is kept so that the transfer can
    /// resume, unless its header is corrupt.
    pub fn open(
        disk: Arc<dyn Disk>,
        root: &Path,
        cluster: ClusterId,
    ) -> Result<Self, StorageError> {
        disk::create_dir_all(&*disk, &root.join("snapshots"))?;
        let store = Self::open_without_dir_sync(disk, root, cluster)?;
        store.disk.sync_dir(&store.dir).during("sync", &store.dir)?;
        Ok(store)
    }

    /// Like [`SnapshotStore::open`], but the caller must sync the directory, because the previous
    /// process may have exited between renaming a file and syncing the rename.
    pub(crate) fn open_without_dir_sync(
        disk: Arc<dyn Disk>,
        root: &Path,
        cluster: ClusterId,
    ) -> Result<Self, StorageError> {
        let store = Self::new(disk, root.join("snapshots"), cluster);
        store.ensure_dir()?;
        let Self { disk, dir, .. } = &store;
        for name in disk.list(dir).during("read", dir)? {
            if disk::is_temporary(&name) {
                let path = dir.join(name);
                disk.remove(&path).during("remove", &path)?;
            }
        }
        if staging::find(&**disk, dir, cluster).is_none() {
            staging::remove(&**disk, dir)?;
        }
        Ok(store)
    }

    /// Creates the directory if it is missing.
    fn ensure_dir(&self) -> Result<(), StorageError> {
        if self.disk.list(&self.dir).is_err() {
            disk::create_dir_all(&*self.disk, &self.dir)?;
        }
        Ok(())
    }

    /// Opens the snapshots in the data directory `root` for reading. Changes nothing.
    pub(crate) fn read_only(disk: Arc<dyn Disk>, root: &Path, cluster: ClusterId) -> Self {
        Self::new(disk, root.join("snapshots"), cluster)
    }

    fn new(disk: Arc<dyn Disk>, dir: PathBuf, cluster: ClusterId) -> Self {
        Self {
            disk,
            dir,
            cluster,
            open_files: Vec::new(),
            staging: None,
            resumed_bytes: 0,
            throttle: Throttle::default(),
        }
    }

    /// Sets a throttling callback, which runs after every step of an operation on the whole state.
    /// A step writes one chunk of a file, or frees one. `pause` may block to yield the disk and CPU
    /// to clients, and returns whether there are any.
    pub fn set_pace(&mut self, pause: impl FnMut() -> Clients + Send + 'static) {
        self.throttle = Throttle(Some(Box::new(pause)));
    }

    /// Writes a snapshot and makes it durable. `write` writes the payload.
    pub fn write(
        &mut self,
        last: LogId,
        membership: &Membership,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<SnapshotMeta, StorageError> {
        self.write_over(None, last, membership, write)
    }

    /// Like [`SnapshotStore::write`], but recycles the file of the snapshot `old`, so the file
    /// system neither allocates nor frees space. Some disks discard freed space immediately, which
    /// stalls WAL fsyncs. The old snapshot is gone even after an error, so it must be one that
    /// [`SnapshotStore::keep_only`] may remove.
    pub fn write_over(
        &mut self,
        old: Option<LogId>,
        last: LogId,
        membership: &Membership,
        write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
    ) -> Result<SnapshotMeta, StorageError> {
        self.write_file(old, last, membership, |writer| write(writer))
    }

    fn write_file(
        &mut self,
        old: Option<LogId>,
        last: LogId,
        membership: &Membership,
        write: impl FnOnce(&mut SnapshotWriter<'_>) -> io::Result<()>,
    ) -> Result<SnapshotMeta, StorageError> {
        let membership = membership.clone().into();
        let mut meta = SnapshotMeta { last, membership, size: 0, checksum: 0 };
        let path = self.path(last);
        let temporary = disk::temporary(&path);
        self.ensure_dir()?;
        disk::remove_if_exists(&*self.disk, &temporary)?;
        self.open_files.retain(|(open, _)| open.last != last);
        let reused = match old {
            Some(old) => self.retire(old, &temporary, 0)?,
            None => None,
        };
        let file = match reused {
            Some(file) => file,
            None => self.disk.create_new(&temporary).during("create", &temporary)?,
        };

        // The payload is written first, because the header contains its size and its checksum.
        let start = header::encode(self.cluster, &meta).len() as u64;
        let mut writer = SnapshotWriter::new(file, start, &mut self.throttle);
        write(&mut writer).during("write", &temporary)?;
        let (mut file, size, checksum) = writer.finish().during("write", &temporary)?;
        meta.size = size;
        meta.checksum = checksum;
        self.truncate_in_steps(&mut *file, &temporary, start + size)?;
        file.write_at(0, &header::encode(self.cluster, &meta)).during("write", &temporary)?;

        file.sync_data().during("sync", &temporary)?;
        self.disk.rename(&temporary, &path).during("rename", &temporary)?;
        sync_parent(&*self.disk, &path)?;
        Ok(meta)
    }

    /// Removes the temporary file of a snapshot that could not be written, because it may occupy
    /// the last free space.
    pub(crate) fn remove_unfinished(&self, last: LogId) -> Result<(), StorageError> {
        Ok(disk::remove_if_exists(&*self.disk, &disk::temporary(&self.path(last)))?)
    }

    /// Reads a chunk of a snapshot's payload. The last chunk may be shorter than `len`. The whole
    /// payload is verified before the first read. Otherwise, the node would keep sending corrupt
    /// data, and the receiver would keep rejecting it. Fails with `NotFound` if the snapshot was
    /// removed.
    pub fn read(
        &mut self,
        meta: &SnapshotMeta,
        offset: u64,
        len: usize,
    ) -> Result<Bytes, StorageError> {
        let path = self.path(meta.last);
        // The handle is kept only if there is more to read. If the file is corrupted during a
        // transfer, the receiver starts over, and the file is verified again.
        let file = match self.open_files.iter().position(|(open, _)| open == meta) {
            Some(position) => self.open_files.swap_remove(position).1,
            None => self.open_verified(meta)?,
        };
        let rest = usize::try_from(meta.size.saturating_sub(offset)).unwrap_or(usize::MAX);
        let start = header::encode(self.cluster, meta).len() as u64;
        let bytes = read_exact(&*file, &path, start.saturating_add(offset), len.min(rest))?;
        if len < rest {
            self.open_files.push((meta.clone(), file));
        }
        Ok(bytes)
    }

    /// Stages a snapshot chunk from the leader, and returns the next expected offset. Ignores a
    /// chunk that is not contiguous with the previous one, or whose CRC32C differs from `checksum`.
    /// Abandons the transfer of any other snapshot.
    ///
    /// Fails with [`StorageError::Damaged`] if the complete payload does not match its checksum.
    /// The transfer must then restart.
    pub fn stage(
        &mut self,
        meta: &SnapshotMeta,
        offset: u64,
        data: &[u8],
        checksum: u32,
    ) -> Result<Staged, StorageError> {
        let completed = Staged { next_offset: meta.size, complete: true };
        let mut staging = match self.staging.take().filter(|staging| staging.meta == *meta) {
            Some(staging) => staging,
            None if self.reader(meta).is_ok() => return Ok(completed),
            None => self.start_staging(meta)?,
        };
        staging.add(offset, data, checksum)?;
        if staging.end() < meta.size {
            let next_offset = staging.end();
            self.staging = Some(staging);
            return Ok(Staged { next_offset, complete: false });
        }
        let path = self.path(meta.last);
        if let Err((offset, reason)) = staging.finish(&*self.disk, &path)? {
            staging::remove(&*self.disk, &self.dir)?;
            return Err(StorageError::corrupt(&path, Some(offset), reason));
        }
        Ok(completed)
    }

    /// Opens the payload of a snapshot after verifying its checksum.
    pub fn reader(&self, meta: &SnapshotMeta) -> Result<SnapshotReader, StorageError> {
        let file = self.open_verified(meta).map_err(|error| match error {
            StorageError::Disk(error) if error.source.kind() == io::ErrorKind::NotFound => {
                let path = self.path(meta.last);
                StorageError::corrupt(&path, None, "this snapshot is missing")
            }
            error => error,
        })?;
        let start = header::encode(self.cluster, meta).len() as u64;
        Ok(SnapshotReader::new(file, start, meta.size))
    }

    /// The snapshot that this process is receiving, and the number of received payload bytes.
    pub fn arriving(&self) -> Option<(&SnapshotMeta, u64)> {
        self.staging.as_ref().map(|staging| (&staging.meta, staging.end()))
    }

    /// Number of payload bytes that the leader did not have to send again, because an earlier
    /// process had received them.
    pub fn resumed_bytes(&self) -> u64 {
        self.resumed_bytes
    }

    /// The newest snapshot with a valid header that `wanted` accepts. The payload is verified only
    /// when it is read.
    pub fn newest_matching(
        &self,
        wanted: impl Fn(&SnapshotMeta) -> bool,
    ) -> Result<Option<SnapshotMeta>, StorageError> {
        for last in self.list()?.into_iter().rev() {
            let path = self.path(last);
            let file = self.disk.open(&path).during("open", &path)?;
            let found = header::read(&*file).during("read", &path)?;
            if let Ok((cluster, meta)) = found
                && cluster == self.cluster
                && meta.last == last
                && wanted(&meta)
            {
                return Ok(Some(meta));
            }
        }
        Ok(None)
    }

    /// Opens the file of a snapshot if its header equals `meta`.
    fn open_matching(&self, meta: &SnapshotMeta) -> Result<Box<dyn DiskFile>, StorageError> {
        let path = self.path(meta.last);
        let (found, _len) = self.header(meta.last)?;
        if found != *meta {
            let reason = "it is not the snapshot that the WAL refers to";
            return Err(StorageError::corrupt(&path, Some(0), reason));
        }
        Ok(self.disk.open(&path).during("open", &path)?)
    }

    /// Reads the header of a snapshot file, and the length of the file.
    pub(crate) fn header(&self, last: LogId) -> Result<(SnapshotMeta, u64), StorageError> {
        let path = self.path(last);
        let file = self.disk.open(&path).during("open", &path)?;
        let len = file.len().during("read", &path)?;
        let (cluster, meta) = header::read(&*file)
            .during("read", &path)?
            .map_err(|reason| reason.in_file(&path, 0))?;
        if cluster != self.cluster {
            let found = format!("cluster {cluster}");
            let expected = format!("cluster {}", self.cluster);
            return Err(StorageError::Foreign { path, found, expected });
        }
        if meta.last != last {
            let reason = format!("it is the snapshot at {} under the wrong name", meta.last);
            return Err(StorageError::corrupt(&path, Some(0), reason));
        }
        Ok((meta, len))
    }

    /// The partly received snapshot, and the number of valid payload bytes.
    pub(crate) fn staged(&self) -> Option<(SnapshotMeta, u64)> {
        staging::inspect(&*self.disk, &self.dir, self.cluster)
    }

    /// Opens a whole snapshot file for copying. Its reader verifies the payload.
    pub(crate) fn open_for_backup(
        &self,
        meta: &SnapshotMeta,
    ) -> Result<OpenedSnapshot, StorageError> {
        let path = self.path(meta.last);
        let file = self.open_matching(meta)?;
        let head = header::encode(self.cluster, meta);
        Ok(OpenedSnapshot { path, file, head, meta: meta.clone(), tail: None })
    }

    /// Opens the snapshot that is being received, if it is `meta`. An earlier reader gets no more
    /// data.
    pub(crate) fn follow_arriving(&mut self, meta: &SnapshotMeta) -> Option<OpenedSnapshot> {
        let staging = self.staging.as_mut().filter(|staging| staging.meta == *meta)?;
        staging.follow(&*self.disk, header::encode(self.cluster, meta))
    }

    /// Makes the reader of the arriving snapshot fail instead of waiting for more data.
    pub(crate) fn stop_following(&mut self) {
        if let Some(staging) = &mut self.staging {
            staging.growth = None;
        }
    }

    /// Opens the file of a snapshot and reads it once to verify it.
    fn open_verified(&self, meta: &SnapshotMeta) -> Result<Box<dyn DiskFile>, StorageError> {
        let path = self.path(meta.last);
        let file = self.open_matching(meta)?;
        let start = header::encode(self.cluster, meta).len() as u64;
        match stream::verify(&*file, start, meta).during("read", &path)? {
            Ok(()) => Ok(file),
            Err((offset, reason)) => Err(StorageError::corrupt(&path, Some(offset), reason)),
        }
    }

    /// Resumes the transfer of an earlier process if it was the same snapshot. Otherwise starts a
    /// new transfer.
    fn start_staging(&mut self, meta: &SnapshotMeta) -> Result<Staging, StorageError> {
        self.ensure_dir()?;
        match Staging::resume(&*self.disk, &self.dir, self.cluster, meta) {
            Ok(Some(staging)) => {
                self.resumed_bytes += staging.end();
                Ok(staging)
            }
            Err(error) if error.is_full() => Err(error.into()),
            Ok(None) | Err(_) => Ok(Staging::create(&*self.disk, &self.dir, self.cluster, meta)?),
        }
    }

    /// The existing snapshots, oldest first.
    pub(crate) fn list(&self) -> Result<Vec<LogId>, StorageError> {
        let names = match self.disk.list(&self.dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            names => names.during("read", &self.dir)?,
        };
        let mut found: Vec<LogId> =
            names.iter().filter_map(|name| header::parse_name(name)).collect();
        found.sort_unstable_by_key(|last| (last.index, last.term));
        Ok(found)
    }

    /// The disk and the data directory.
    pub(crate) fn location(&self) -> (&dyn Disk, &Path) {
        (&*self.disk, self.dir.parent().expect("the snapshots are in a data directory"))
    }

    pub(crate) fn path(&self, last: LogId) -> PathBuf {
        self.dir.join(header::name(last))
    }
}

impl Clone for SnapshotStore {
    fn clone(&self) -> Self {
        Self::new(Arc::clone(&self.disk), self.dir.clone(), self.cluster)
    }
}

/// A verified snapshot file outside a data directory.
pub(crate) struct SnapshotCopy {
    pub(crate) cluster: ClusterId,
    pub(crate) meta: SnapshotMeta,
    /// When the backup was taken, in seconds since the Unix epoch.
    pub(crate) time: Option<u64>,
    pub(crate) payload: SnapshotReader,
}

/// Opens a copy of a snapshot file outside a data directory and verifies its payload. Returns
/// `None` if the file is not a snapshot.
pub(crate) fn open_copy(
    disk: &dyn Disk,
    path: &Path,
) -> Result<Option<SnapshotCopy>, StorageError> {
    let file = disk.open(path).during("open", path)?;
    if !header::has_magic(&*file).during("read", path)? {
        return Ok(None);
    }
    let found = header::read(&*file).during("read", path)?;
    let (cluster, meta) = found.map_err(|reason| reason.in_file(path, 0))?;
    let plain = header::encode(cluster, &meta);
    let (start, time) = header::read_time(&*file, &plain).during("read", path)?;
    match stream::verify(&*file, start, &meta).during("read", path)? {
        Ok(()) => {
            let payload = SnapshotReader::new(file, start, meta.size);
            Ok(Some(SnapshotCopy { cluster, meta, time, payload }))
        }
        Err((offset, reason)) => Err(StorageError::corrupt(path, Some(offset), reason)),
    }
}

/// Checks that the snapshot that the WAL refers to exists and is intact. Reads the whole file.
pub fn check_snapshot(recovered: &Recovered, store: &SnapshotStore) -> Result<(), StorageError> {
    match &recovered.snapshot {
        Some(meta) => store.reader(meta).map(drop),
        None => Ok(()),
    }
}
