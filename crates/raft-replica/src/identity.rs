//! The identity of a data directory. It is written before the node votes or acknowledges anything,
//! and its content never changes afterwards.
//!
//! ```text
//! IDENTITY    magic 8 bytes · version u32 · cluster u64 · node u64 · incarnation u64
//!             · name len u32 · cluster name · bootstrap membership · in version 3: format version u32
//!             · crc32c u32 of all preceding bytes
//! ```
//!
//! A node that bootstraps a cluster at format version 2 or later writes file version 3. A joining
//! node writes file version 2, because its cluster may be at format version 1.
//!
//! A crash while creating the directory leaves `IDENTITY.tmp`, possibly an empty WAL, and no
//! `IDENTITY`. The node has not voted or acknowledged anything yet, so it recreates the directory
//! on the next start. A snapshot or a non-empty WAL rules out an interrupted creation: `IDENTITY`
//! was lost or renamed, and the node will not start. A directory with an `IDENTITY` but no WAL is
//! corrupt.

use std::io;
use std::path::Path;

use bytes::{Buf as _, Bytes};
use raft_core::{ClusterId, Incarnation, Membership, NodeId, codec};

use crate::disk::{self, Disk, LOCK_FILE};
use crate::error::{DiskError, IoContext as _, StorageError, Unreadable};
use crate::wal::{self, Wal, WalOptions};

/// Name of the file.
pub(crate) const FILE: &str = "IDENTITY";

const MAGIC: [u8; 8] = *b"RAFTID\r\n";
const VERSION: u32 = 2;
const VERSION_WITH_FORMAT_VERSION: u32 = 3;

/// The content of the file `IDENTITY` in a data directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The human-readable cluster name.
    pub cluster_name: String,
    /// The hash of the cluster's name.
    pub cluster: ClusterId,
    /// The node ID.
    pub node: NodeId,
    /// A random number, generated when the directory was created.
    pub incarnation: Incarnation,
    /// The initial members of the cluster.
    pub bootstrap: Membership,
}

impl Identity {
    /// Reads the identity of a data directory. Returns `None` if the directory is new: missing,
    /// empty, or left by an interrupted creation. Rejects a directory with any other content.
    pub fn load(disk: &dyn Disk, dir: &Path) -> Result<Option<Self>, StorageError> {
        Ok(Self::load_with_format_version(disk, dir)?.map(|(identity, _)| identity))
    }

    /// Like [`Identity::load`], but also returns the format version at which the node bootstrapped
    /// its cluster. This is 1 if the node joined, or if an older binary created the directory.
    pub(crate) fn load_with_format_version(
        disk: &dyn Disk,
        dir: &Path,
    ) -> Result<Option<(Self, u32)>, StorageError> {
        let found = Self::find(disk, dir)?;
        if found.is_some() {
            disk.sync_dir(dir).during("sync", dir)?;
        }
        Ok(found)
    }

    /// Like [`Identity::load_with_format_version`], but the caller must sync the directory before
    /// changing anything. The process that renamed the file to `IDENTITY` may have exited before
    /// syncing the rename. If the rename were later lost, the next start would treat the WAL as
    /// left over from an interrupted creation.
    pub(crate) fn find(disk: &dyn Disk, dir: &Path) -> Result<Option<(Self, u32)>, StorageError> {
        let names = match disk::list_current(disk, dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            names => names.during("read", dir)?,
        };
        if names.iter().any(|name| name == FILE) {
            let path = dir.join(FILE);
            let bytes = disk::read_all(disk, &path)?;
            return match Self::decode(&bytes.into()) {
                Ok(identity) => Ok(Some(identity)),
                Err(reason) => Err(reason.in_file(&path, 0)),
            };
        }

        let temporary = disk::temporary(Path::new(FILE));
        let unfinished = names.iter().any(|name| Path::new(name) == temporary);
        let is_empty = |name: &str| {
            disk::list_current(disk, &dir.join(name)).is_ok_and(|names| names.is_empty())
        };
        let is_expected = |name: &str| match name {
            LOCK_FILE => true,
            "IDENTITY.tmp" => unfinished,
            // An empty directory may be the mount point of a separate disk.
            "wal" | "snapshots" => unfinished || is_empty(name),
            _ => false,
        };
        let found = match names.iter().find(|name| !is_expected(name)) {
            None => find_used_file(disk, dir)?,
            found => found.cloned(),
        };
        match found {
            None => Ok(None),
            Some(found) => Err(StorageError::NotOurs { dir: dir.into(), found }),
        }
    }

    /// Creates a data directory: first an empty WAL, then the identity. Only call this after
    /// [`Identity::load`] has returned `None`.
    pub fn create(
        &self,
        disk: &dyn Disk,
        dir: &Path,
        segment_bytes: u64,
    ) -> Result<(), StorageError> {
        self.create_at_format_version(disk, dir, segment_bytes, 1)
    }

    /// Like [`Identity::create`], for a node that bootstraps a cluster at this format version.
    pub(crate) fn create_at_format_version(
        &self,
        disk: &dyn Disk,
        dir: &Path,
        segment_bytes: u64,
        format_version: u32,
    ) -> Result<(), StorageError> {
        disk::create_dir_all(disk, dir)?;
        let temporary = disk::temporary(&dir.join(FILE));
        self.create_from(disk, dir, &temporary, segment_bytes, format_version)
    }

    /// Creates the WAL and the identity in an existing directory. Until both are durable, the
    /// identity is in the file `temporary`.
    pub(crate) fn create_from(
        &self,
        disk: &dyn Disk,
        dir: &Path,
        temporary: &Path,
        segment_bytes: u64,
        format_version: u32,
    ) -> Result<(), StorageError> {
        let path = dir.join(FILE);
        let write = || -> Result<(), DiskError> {
            // Overwrite an existing temporary file rather than removing it: it marks the WAL as
            // left over from an interrupted creation.
            let mut file = match disk.create_new(temporary) {
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => disk.open(temporary),
                created => created,
            }
            .during("create", temporary)?;
            file.set_len(0).during("write", temporary)?;
            file.write_at(0, &self.encode(format_version)).during("write", temporary)?;
            file.sync_data().during("sync", temporary)?;
            // The temporary file must be durable before the directory may contain a WAL without an
            // identity.
            disk.sync_dir(dir).during("sync", dir)?;
            Wal::create(disk, dir, &self.wal_options(segment_bytes))?;
            disk.rename(temporary, &path).during("rename", temporary)?;
            disk.sync_dir(dir).during("sync", dir)
        };
        write()?;
        match Self::load_with_format_version(disk, dir)? {
            Some((stored, stored_format_version))
                if stored == *self && stored_format_version == format_version =>
            {
                Ok(())
            }
            _ => Err(StorageError::corrupt(&path, Some(0), "read-back verification failed")),
        }
    }

    /// Atomically replaces a directory's identity.
    pub(crate) fn replace(
        &self,
        disk: &dyn Disk,
        dir: &Path,
        format_version: u32,
    ) -> Result<(), DiskError> {
        let path = dir.join(FILE);
        let temporary = disk::temporary(&path);
        disk::remove_if_exists(disk, &temporary)?;
        let mut file = disk.create_new(&temporary).during("create", &temporary)?;
        file.write_at(0, &self.encode(format_version)).during("write", &temporary)?;
        file.sync_data().during("sync", &temporary)?;
        disk.rename(&temporary, &path).during("rename", &temporary)?;
        disk.sync_dir(dir).during("sync", dir)
    }

    /// The options for opening this node's WAL.
    pub fn wal_options(&self, segment_bytes: u64) -> WalOptions {
        let Self { cluster, node, incarnation, .. } = *self;
        WalOptions { cluster, node, incarnation, segment_bytes }
    }

    fn encode(&self, format_version: u32) -> Vec<u8> {
        let version = if format_version > 1 { VERSION_WITH_FORMAT_VERSION } else { VERSION };
        let mut bytes = Vec::new();
        bytes.extend_from_slice(&MAGIC);
        bytes.extend_from_slice(&version.to_le_bytes());
        bytes.extend_from_slice(&self.cluster.0.to_le_bytes());
        bytes.extend_from_slice(&self.node.0.to_le_bytes());
        bytes.extend_from_slice(&self.incarnation.0.to_le_bytes());
        let len = u32::try_from(self.cluster_name.len()).expect("a name is short");
        bytes.extend_from_slice(&len.to_le_bytes());
        bytes.extend_from_slice(self.cluster_name.as_bytes());
        codec::put_membership(&mut bytes, &self.bootstrap);
        if version == VERSION_WITH_FORMAT_VERSION {
            bytes.extend_from_slice(&format_version.to_le_bytes());
        }
        let checksum = crc32c::crc32c(&bytes);
        bytes.extend_from_slice(&checksum.to_le_bytes());
        bytes
    }

    pub(crate) fn decode(bytes: &Bytes) -> Result<(Self, u32), Unreadable> {
        const TRUNCATED: Unreadable = Unreadable::Corrupt("unexpected end of file");
        let checksum_at = bytes.len().checked_sub(4).ok_or(TRUNCATED)?;
        let checksum = bytes.slice(checksum_at..).get_u32_le();
        let mut input = bytes.slice(..checksum_at);
        if !input.starts_with(&MAGIC) {
            return Err(Unreadable::Corrupt("invalid magic number for an identity file"));
        }
        let version = verify(&input, checksum)?;

        input.advance(MAGIC.len() + 4);
        let mut number = || input.try_get_u64_le().ok().ok_or(TRUNCATED);
        let cluster = ClusterId(number()?);
        let node = NodeId(number()?);
        let incarnation = Incarnation(number()?);
        let len = input.try_get_u32_le().ok().and_then(|len| usize::try_from(len).ok());
        let len = len.filter(|&len| len <= input.len()).ok_or(TRUNCATED)?;
        let cluster_name = String::from_utf8_lossy(&input.split_to(len)).into_owned();
        let bootstrap = codec::take_membership(&mut input).ok_or(TRUNCATED)?;
        let format_version = match version {
            VERSION => 1,
            _ => input.try_get_u32_le().ok().ok_or(TRUNCATED)?,
        };
        Ok((Self { cluster_name, cluster, node, incarnation, bootstrap }, format_version))
    }
}

/// Verifies an identity's checksum and returns its version if it is supported.
fn verify(bytes: &[u8], checksum: u32) -> Result<u32, Unreadable> {
    match Unreadable::verify(bytes, checksum, VERSION_WITH_FORMAT_VERSION) {
        Ok(()) => Ok(VERSION_WITH_FORMAT_VERSION),
        Err(unknown @ Unreadable::Version { .. }) => {
            match Unreadable::verify(bytes, checksum, VERSION) {
                Ok(()) => Ok(VERSION),
                Err(Unreadable::Version { .. }) => Err(unknown),
                Err(corrupt) => Err(corrupt),
            }
        }
        Err(corrupt) => Err(corrupt),
    }
}

/// Finds a file that an interrupted creation cannot have left.
fn find_used_file(disk: &dyn Disk, dir: &Path) -> Result<Option<String>, DiskError> {
    let snapshots = dir.join("snapshots");
    let first = match disk::list_current(disk, &snapshots) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        names => names.during("read", &snapshots)?.into_iter().next(),
    };
    if let Some(name) = first {
        return Ok(Some(format!("snapshots/{name}")));
    }
    Ok(wal::find_used_file(disk, dir)?.map(|name| format!("wal/{name}")))
}
