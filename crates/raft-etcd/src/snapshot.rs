//! etcd's snapshot file: a bbolt database, followed by its SHA-256.
//!
//! ```text
//! bucket  key                                          value
//! key     revision · "_" · number · "t" if deleted     KeyValue
//! lease   id                                           StoredLease
//! meta    finishedCompactRev, scheduledCompactRev      revision · "_" · 0
//! auth    authEnabled                                  0 or 1
//!         authRevision                                 revision
//! authUsers, authRoles: name                           User, Role
//! ```
//!
//! The numbers in this table have eight bytes, big-endian. The other buckets describe members and alarms,
//! which a new cluster does not take over.

mod bolt;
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
pub use self::import::{Imported, Importer};
pub(crate) use self::import::{RestoredMember, index_and_members};
pub(crate) use self::service::{SnapshotParts, SnapshotSender};
pub use self::users::AuthSummary;

const FINISHED_COMPACTION: &[u8] = b"finishedCompactRev";
const SCHEDULED_COMPACTION: &[u8] = b"scheduledCompactRev";

/// The length of a SHA-256.
const CHECKSUM_BYTES: usize = 32;

/// A value in the bucket `lease`.
#[derive(prost::Message)]
struct StoredLease {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(int64, tag = "2")]
    ttl: i64,
}

/// Why a snapshot cannot be used. Each text follows the name of the file.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    /// The disk or the pipe failed.
    #[error("cannot be read: {0}")]
    Unreadable(#[from] io::Error),
    /// The content is not what etcd writes.
    #[error("is a damaged snapshot of etcd: {0}")]
    Damaged(&'static str),
    /// The file is a database from a data directory, or its end is damaged.
    #[error("is a database of etcd, but does not end with a checksum")]
    NoChecksum,
    /// The database has this size, if the file is intact.
    #[error("describes a database of {}, and the limit is {}", ByteSize(*.0), ByteSize(bolt::FILE_BYTES_MAX))]
    TooLarge(u64),
    /// The reader does not accept a part of this size. An intact file has it after very large values.
    #[error("has more than {size} {0}", size = ByteSize(bolt::LEAF_BYTES_MAX as u64))]
    PartTooLarge(&'static str),
    /// The users or roles exceed a limit.
    #[error("has users or roles that this server cannot keep: {0}")]
    Auth(#[from] AuthError),
    /// The beginning of a key that is too long, and its length.
    #[error("has a key of {1} bytes, and the limit is {KEY_BYTES_MAX}: {0}")]
    KeyTooLong(String, usize),
    /// The beginning of a key whose value is too long, and the length of the value.
    #[error("has a value of {1} bytes, and the limit is {VALUE_BYTES_MAX}: key {0}")]
    ValueTooLong(String, usize),
    /// The keys and leases need more than this number of bytes.
    #[error("has more data than the {0} bytes that the node can hold")]
    TooMuchData(u64),
    /// The deleted keys of the history need more memory than the data may have.
    #[error("has too many deleted keys in its history")]
    TooManyDeletions,
}

impl SnapshotError {
    /// A hint for the operator how to resolve the error.
    pub fn hint(&self) -> Option<&'static str> {
        Some(match self {
            Self::Unreadable(_) => return None,
            Self::Damaged(_) => "use another copy, or run `etcdctl snapshot save` again",
            Self::NoChecksum => {
                "`etcdctl snapshot save` makes snapshots. For the file member/snap/db of a member that \
                 has stopped cleanly, add --skip-hash-check"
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
                "all data must fit in memory. The limit is storage.quota or --quota-backend-bytes, and by \
                 default a third of the memory"
            }
        })
    }
}
