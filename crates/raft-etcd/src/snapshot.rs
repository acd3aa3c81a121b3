//! etcd's snapshot file: a bbolt database, followed by its SHA-256.
//!
//! ```text
//! bucket  key                                          value
//! key     revision · "_" · number · "t" if deleted     KeyValue
//! lease   id                                           StoredLease
//! meta    finishedCompactRev, scheduledCompactRev      revision · "_" · 0
//!         storageVersion (since etcd 3.6)              text, such as "3.6.0"
//! auth    authEnabled                                  0 or 1
//!         authRevision                                 revision
//! authUsers, authRoles: name                           User, Role
//! ```
//!
//! The numbers in this table are 64-bit big-endian. The other buckets describe members and alarms,
//! which a new cluster does not inherit.

mod bolt;
mod etcd_dir;
mod export;
mod import;
mod service;
#[cfg(test)]
mod tests;
mod users;

use std::io;

use raft_console::units::ByteSize;
use raft_kv::auth::AuthError;
use raft_kv::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

pub use self::bolt::{ReadAt, is_database};
pub use self::etcd_dir::{EtcdDir, lock_database};
pub use self::export::write_snapshot;
pub use self::import::{EtcdMember, Imported, Importer, Scope, index_and_members};
pub(crate) use self::service::{SnapshotChunks, SnapshotSender};
pub use self::users::AuthSummary;

const FINISHED_COMPACTION: &[u8] = b"finishedCompactRev";
const SCHEDULED_COMPACTION: &[u8] = b"scheduledCompactRev";

/// The export omits this key, because etcd rejects a storage version above its own.
const STORAGE_VERSION: &[u8] = b"storageVersion";

/// The length of a SHA-256.
const CHECKSUM_BYTES: usize = 32;

/// A value in the `lease` bucket.
#[derive(prost::Message)]
struct StoredLease {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(int64, tag = "2")]
    ttl: i64,
}

/// Why a snapshot cannot be used. Each message is meant to follow the file name.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// The disk or the pipe failed.
    #[error("cannot be read: {0}")]
    Unreadable(#[from] io::Error),
    /// The content is not what etcd writes.
    #[error("is a corrupt etcd snapshot: {0}")]
    Damaged(&'static str),
    /// The file is a database from a data directory, or its tail is corrupt.
    #[error("is an etcd database, but does not end with a checksum")]
    NoChecksum,
    /// etcd has locked the database.
    #[error("is in use by a running etcd")]
    InUse,
    /// The member's WAL may have acknowledged writes that its database lacks.
    #[error(
        "may have acknowledged writes only in its WAL: etcd did not shut down cleanly, or the WAL is corrupt"
    )]
    Incomplete,
    /// The data directory has no WAL to compare with the database.
    #[error("has no WAL in member/wal, so its database cannot be verified")]
    NoWal,
    /// The database has a format that the importer could misread. Holds the version's prefix.
    #[error("has the unsupported etcd storage version {0}")]
    UnknownVersion(String),
    /// The database is too large. The size is only accurate if the file is intact.
    #[error("describes a database of {}, but the limit is {}", ByteSize(*.0), ByteSize(bolt::FILE_BYTES_MAX))]
    TooLarge(u64),
    /// Part of the file exceeds the reader's size limit. Very large values can cause this in an
    /// intact file.
    #[error("has more than {size} {0}", size = ByteSize(bolt::LEAF_BYTES_MAX as u64))]
    PartTooLarge(&'static str),
    /// The users or roles exceed a limit.
    #[error("has users or roles that this server cannot store: {0}")]
    Auth(#[from] AuthError),
    /// A key is too long. Holds its prefix and its length.
    #[error("has a key of {1} bytes, but the limit is {KEY_BYTES_MAX}: {0}")]
    KeyTooLong(String, usize),
    /// A value is too long. Holds the key's prefix and the value's length.
    #[error("has a value of {1} bytes, but the limit is {VALUE_BYTES_MAX}: key {0}")]
    ValueTooLong(String, usize),
    /// The keys and leases exceed the memory limit. Holds the limit in bytes.
    #[error("has more data than the {0} bytes that the node can hold")]
    TooMuchData(u64),
    /// The tombstones in the history exceed the memory limit for the data.
    #[error("has too many deleted keys in its history")]
    TooManyDeletions,
}

impl SnapshotError {
    /// A hint for the operator on how to resolve the error.
    pub fn hint(&self) -> Option<&'static str> {
        Some(match self {
            Self::Unreadable(_) => return None,
            Self::Damaged(_) => "use another copy, or run `etcdctl snapshot save` again",
            Self::NoChecksum => {
                "pass the data directory of a stopped member, or a file from `etcdctl snapshot \
                 save`. To use this file anyway, add --skip-hash-check"
            }
            Self::InUse => "stop etcd on all members first",
            Self::Incomplete => {
                "start etcd on all members, wait until they are healthy, and stop them again. If \
                 that does not help, see docs/reference/etcd.md#snapshots"
            }
            Self::NoWal => "if etcd has a --wal-dir, create member/wal as a symlink to it",
            Self::UnknownVersion(_) => {
                "use a snapshot from etcd 3.7 or earlier, or upgrade raft-server"
            }
            Self::TooLarge(_) | Self::TooManyDeletions => {
                "run `etcdctl compaction` and `etcdctl defrag`, and save a new snapshot"
            }
            Self::PartTooLarge(_) => {
                "if etcd has or had values above 8 MiB, delete them, and run `etcdctl compaction` and \
                 `etcdctl defrag`. Then save a new snapshot"
            }
            Self::Auth(_) => {
                "change them in etcd, and save a new snapshot. Or add --without-auth to drop all users and roles"
            }
            Self::KeyTooLong(..) | Self::ValueTooLong(..) => {
                "delete this key in etcd, and save a new snapshot"
            }
            Self::TooMuchData(_) => {
                "all data must fit in memory. The limit is storage.quota or \
                 --quota-backend-bytes, and defaults to a third of the memory"
            }
        })
    }
}
