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
//! alarm   AlarmMember
//! cluster clusterVersion                               text, such as "3.5.0"
//! members ID                                           JSON
//! ```
//!
//! The numbers in this table are 64-bit big-endian. A new cluster inherits neither the members nor
//! the alarms.

mod bolt;
mod etcd_dir;
mod export;
mod import;
mod service;
#[cfg(test)]
mod tests;
mod users;

use std::io;

use raft_console::numbers::counted;
use raft_console::units::ByteSize;
use raft_kv::auth::AuthError;
use raft_kv::{KEY_BYTES_MAX, VALUE_BYTES_MAX};

pub use self::bolt::{ReadAt, is_database};
pub use self::etcd_dir::{EtcdDir, ImportedDir, lock_database};
pub use self::export::write_snapshot;
pub use self::import::{EtcdMember, Imported, Importer, Scope};
pub(crate) use self::service::{SnapshotChunks, SnapshotSender};
pub use self::users::AuthSummary;

const FINISHED_COMPACTION: &[u8] = b"finishedCompactRev";
const SCHEDULED_COMPACTION: &[u8] = b"scheduledCompactRev";

/// The export omits this key, because etcd rejects a storage version above its own.
const STORAGE_VERSION: &[u8] = b"storageVersion";

/// The length of a SHA-256.
const CHECKSUM_BYTES: usize = 32;

/// How many bytes of a key, name or version an error message shows.
const EXCERPT_BYTES: usize = 100;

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
        "may have acknowledged writes only in its WAL: etcd stopped before it applied them, or the WAL is corrupt"
    )]
    Incomplete,
    /// The data directory has no WAL to compare with the database.
    #[error("has no WAL in member/wal, so its database cannot be verified")]
    NoWal,
    /// The database has a format that the importer could misread. Holds the version's prefix.
    #[error("has the unsupported etcd storage version {0}")]
    UnknownVersion(String),
    /// The database is from an etcd that is too old. Holds its cluster version.
    #[error("is from etcd {0}, but only etcd 3.4 to 3.7 are supported")]
    OldVersion(String),
    /// etcd has found that its members' data differs, so this copy may be the wrong one.
    #[error("has a CORRUPT alarm: etcd has found that its members' data differs")]
    CorruptAlarm,
    /// The data directory has keys of the v2 API. Holds their number, and the first one's prefix.
    #[error("has {}, but only v3 keys can be imported: {}", counted(*.0, "v2 key"), .1)]
    V2Keys(usize, String),
    /// The database is too large. The size is only accurate if the file is intact.
    #[error("describes a database of {}, but the limit is {}", ByteSize(*.0), ByteSize(bolt::FILE_BYTES_MAX))]
    TooLarge(u64),
    /// Part of the file exceeds the reader's size limit. Very large values can cause this in an
    /// intact file.
    #[error("has more than {size} {0}", size = ByteSize(bolt::LEAF_BYTES_MAX as u64))]
    PartTooLarge(&'static str),
    /// The API would reject a user or role. Holds its name.
    #[error("has a user or role that this server cannot store: {0}: {1}")]
    Auth(String, AuthError),
    /// The API would reject a permission. Holds the role's name.
    #[error("has a permission with an empty key or range, or an unknown type: role {0}")]
    InvalidPermission(String),
    /// The API would reject a password hash. Holds the user's name.
    #[error("has a password hash that is not from bcrypt: user {0}")]
    InvalidHash(String),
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
                "start etcd on all members, write or delete any key, and stop them again. If that \
                 does not help, stop the applications first"
            }
            Self::NoWal => "if etcd has a --wal-dir, create member/wal as a symlink to it",
            Self::UnknownVersion(_) => {
                "use a snapshot from etcd 3.7 or earlier, or upgrade raft-server"
            }
            Self::OldVersion(_) => "upgrade all members to etcd 3.4 first",
            Self::CorruptAlarm => {
                "in etcd, replace each member whose `etcdctl endpoint hashkv --cluster` differs \
                 from the majority, and run `etcdctl alarm disarm`. Or use a snapshot from before \
                 the corruption"
            }
            Self::V2Keys(..) => {
                "move their applications to the v3 API. Then run etcd with --enable-v2, and delete \
                 each top-level v2 key with `ETCDCTL_API=2 etcdctl rm --recursive KEY`"
            }
            Self::TooLarge(_) | Self::TooManyDeletions => {
                "run `etcdctl compaction` and `etcdctl defrag`, and save a new snapshot"
            }
            Self::PartTooLarge(_) => {
                "if etcd has or had values above 8 MiB, delete them, and run `etcdctl compaction` and \
                 `etcdctl defrag`. Then save a new snapshot"
            }
            Self::Auth(..) | Self::InvalidPermission(_) | Self::InvalidHash(_) => {
                "change or delete it in etcd. Or restore with --without-auth, which drops all users \
                 and roles"
            }
            Self::KeyTooLong(..) | Self::ValueTooLong(..) => {
                "delete this key in etcd, and save a new snapshot"
            }
            Self::TooMuchData(_) => {
                "all data must fit in memory. The limit is storage.quota or \
                 --quota-backend-bytes, and defaults to a third of the memory, or a sixth of \
                 the disk if that is less"
            }
        })
    }
}

/// Quotes untrusted bytes for an error message.
fn excerpt(bytes: &[u8]) -> String {
    format!("`{}`", bytes[..bytes.len().min(EXCERPT_BYTES)].escape_ascii())
}
