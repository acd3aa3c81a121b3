//! Imports an etcd data directory, if its database has everything that the member stored.
//!
//! etcd acknowledges a write once the entry is in the WAL and applied, but commits the database
//! only every 100 ms, and on shutdown. After a crash, the latest writes are therefore only in the
//! WAL. Even a clean shutdown can leave committed entries unapplied, which another member may have
//! acknowledged. The keys of the v2 API never reach the database.
//!
//! ```text
//! member/snap/db         the database; a running etcd holds an exclusive flock on it
//! member/snap/T-I.snap   the v2 store and the members at term T and index I
//! member/wal/N.tmp       the preallocated next segment, which a clean shutdown removes
//! member/wal/S-I.wal     segment S, from index I
//! ```

mod messages;
mod replay;
mod v2_store;
mod wal;

use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use self::messages::Command;
use self::v2_store::V2Store;
use self::wal::Wal;
use super::bolt::ReadAt;
use super::import::{Meta, meta_and_members};
use super::{EtcdMember, Imported, Importer, Scope, SnapshotError};

const SNAP_DIR: &str = "member/snap";
const DATABASE: &str = "member/snap/db";
const WAL_DIR: &str = "member/wal";

/// An etcd data directory.
#[derive(Clone, Debug)]
pub struct EtcdDir {
    root: PathBuf,
    wal_dir: PathBuf,
}

/// The content of a data directory.
#[derive(Debug)]
pub struct ImportedDir {
    /// The content of its database.
    pub content: Imported,
    /// The member's commit index, if the database is known to be current at that index.
    pub index: Option<u64>,
    /// The current members of the cluster.
    pub members: Vec<EtcdMember>,
}

/// What a member stores besides its keys, leases and users.
struct RaftState {
    /// The database's consistent index.
    applied: u64,
    wal: Option<Wal>,
    v2_store: V2Store,
    members: Vec<EtcdMember>,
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
        is_found.then(|| Self { root: dir.to_owned(), wal_dir: dir.join(WAL_DIR) })
    }

    /// Reads the WAL from etcd's `--wal-dir`, unless the directory has its own.
    #[must_use]
    pub fn with_wal_dir(self, wal_dir: Option<&str>) -> Self {
        match wal_dir {
            Some(wal_dir) if !self.wal_dir.exists() => Self { wal_dir: wal_dir.into(), ..self },
            _ => self,
        }
    }

    /// The path of the directory.
    pub fn path(&self) -> &Path {
        &self.root
    }

    /// The path of the database.
    pub fn database(&self) -> PathBuf {
        self.root.join(DATABASE)
    }

    /// Reads the directory of a stopped member. With [`Importer::skips_checksum`], the database may
    /// lack writes that are in the WAL.
    pub fn import(&self, importer: &Importer) -> Result<ImportedDir, SnapshotError> {
        let file = lock_database(&self.database())?;
        let read_at = |offset, buffer: &mut [u8]| file.read_at(buffer, offset);
        let (mut content, state) = self.read(importer, &read_at)?;
        let index = match state.complete_index(importer, &content, &read_at) {
            Ok(index) => Some(index),
            Err(SnapshotError::Incomplete | SnapshotError::NoWal) if importer.skips_checksum => {
                None
            }
            // To fix the other problems, the operator must restart etcd anyway.
            Err(_) if !content.problems.is_empty() => None,
            Err(problem) => {
                importer.report(&mut content, problem)?;
                None
            }
        };
        Ok(ImportedDir { content, index, members: state.members })
    }

    /// Like [`Self::import`] for a running member, whose database is expected to lag its WAL.
    pub fn preview(&self, importer: &Importer) -> Result<ImportedDir, SnapshotError> {
        let file = File::open(self.database())?;
        let (mut content, state) =
            self.read(importer, &|offset, buffer| file.read_at(buffer, offset))?;
        if state.wal.is_none() {
            importer.report(&mut content, SnapshotError::NoWal)?;
        }
        Ok(ImportedDir { content, index: None, members: state.members })
    }

    /// Returns the database's consistent index, and the current members.
    pub fn index_and_members(&self) -> Result<(u64, Vec<EtcdMember>), SnapshotError> {
        let file = File::open(self.database())?;
        let state = self.read_raft_state(&|offset, buffer| file.read_at(buffer, offset))?;
        Ok((state.applied, state.members))
    }

    fn read(
        &self,
        importer: &Importer,
        read_at: ReadAt<'_>,
    ) -> Result<(Imported, RaftState), SnapshotError> {
        let state = self.read_raft_state(read_at)?;
        // A database in a data directory has no checksum.
        let mut content = Importer { skips_checksum: true, ..*importer }.read(read_at)?;
        if let Err(problem) = state.v2_store.check_empty(SystemTime::now()) {
            importer.report(&mut content, problem)?;
        }
        Ok((content, state))
    }

    fn read_raft_state(&self, read_at: ReadAt<'_>) -> Result<RaftState, SnapshotError> {
        let (Meta { applied_index: applied, has_storage_version, .. }, mut members) =
            meta_and_members(read_at)?;
        // Since 3.6, etcd has no v2 keys, and takes its members from the database.
        if has_storage_version {
            let wal = Wal::read(&self.wal_dir, applied, applied)?;
            return Ok(RaftState { applied, wal, v2_store: V2Store::default(), members });
        }

        let (snapshot_index, mut v2_store) = V2Store::load(&self.root.join(SNAP_DIR), applied)?;
        let wal = Wal::read(&self.wal_dir, snapshot_index, applied)?;
        for command in wal.iter().flat_map(|wal| wal.commands_after(snapshot_index)) {
            v2_store.apply(command);
        }
        // The database can keep former members, for example those of a restored snapshot.
        members.retain(|member| v2_store.has_member(member.id));
        Ok(RaftState { applied, wal, v2_store, members })
    }
}

impl RaftState {
    /// Returns the member's commit index, if no entry that may be committed would change `content`.
    fn complete_index(
        &self,
        importer: &Importer,
        content: &Imported,
        read_at: ReadAt<'_>,
    ) -> Result<u64, SnapshotError> {
        let wal = self.wal.as_ref().ok_or(SnapshotError::NoWal)?;
        let commit = wal.commit_index().ok_or(SnapshotError::Incomplete)?;
        let commands = || wal.commands_after(self.applied);

        // A transaction may compare values, which a dry run has left out.
        let is_txn = |command: &Command| matches!(command, Command::V3(v3) if v3.txn.is_some());
        let with_values;
        let content = if importer.scope == Scope::DryRun && commands().any(is_txn) {
            let importer = Importer { skips_checksum: true, scope: Scope::Current, ..*importer };
            with_values = importer.read(read_at)?;
            &with_values
        } else {
            content
        };
        if replay::changes(content, commands(), importer.drops_auth) {
            return Err(SnapshotError::Incomplete);
        }
        Ok(commit)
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

/// The files with this extension, sorted by name. A missing directory has none.
fn list_files(dir: &Path, extension: &str) -> io::Result<Vec<PathBuf>> {
    let mut files: Vec<_> = match fs::read_dir(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        files => files?.map(|file| Ok(file?.path())).collect::<io::Result<_>>()?,
    };
    files.retain(|file| file.extension() == Some(extension.as_ref()));
    files.sort();
    Ok(files)
}

/// The index in the name of a segment or snapshot file.
fn index_in_name(path: &Path) -> Option<u64> {
    let (_, index) = path.file_stem()?.to_str()?.split_once('-')?;
    u64::from_str_radix(index, 16).ok()
}

#[cfg(test)]
mod tests;
