//! One replica: consensus, write-ahead log, snapshots, client sessions and a state machine.
//!
//! This crate decides which data must be durable before a message leaves. [`open()`] opens a data
//! directory and returns a [`Replica`], its [`Wal`] and its [`SnapshotStore`]. A driver calls
//! these three, passes results between them, and supplies the time and the messages of peers:
//!
//! * [`Replica::take`] returns a [`Turn`]. The driver sends its messages at once and gives its
//!   persist to the log.
//! * [`Wal::run`] makes any number of persists durable with a single write and a single sync. It
//!   returns the messages that had to wait for the sync. Then the driver calls
//!   [`Replica::persisted`].
//! * [`SnapshotStore`] does the snapshot jobs in their order, in parallel to the log. After each
//!   job the driver calls [`Replica::snapshot_done`].
//! * Any error of the log or the snapshot store is final: the node must not acknowledge anything
//!   after it, and the process exits.
//!
//! The crate replicates any [`StateMachine`], and adds two things that every state machine needs:
//! sessions, so that a retried write is applied only once, and a rolling hash to compare the
//! replicas. The feature `kv` adds a state machine, the key-value store of raft-kv. The rest of the
//! crate knows no keys and no values. It has no threads and no clock, and accesses files only through
//! [`Disk`]. So the simulator runs the same code as the server.

mod applying;
mod backup;
mod bytes_io;
mod check;
pub mod disk;
mod envelope;
mod error;
mod force_new_cluster;
mod identity;
mod inspection;
mod jobs;
#[cfg(feature = "kv")]
mod kv_store;
mod log_time;
mod machine_name;
mod open;
mod random;
mod recording;
mod replica;
mod request;
mod restore;
mod sessions;
mod snapshot;
mod snapshot_schedule;
mod state;
mod state_machine;
mod status;
#[cfg(feature = "typed")]
mod typed;
mod wal;

pub use applying::take_unfinished_entry;
pub use backup::{Backup, BackupFile};
pub use check::Divergence;
pub use disk::{Disk, DiskFile, ReadOnlyDisk, RealDisk};
pub use error::{Damage, DiskError, LockError, StorageError};
pub use force_new_cluster::{
    ForceNewClusterError, ForcedNewCluster, NewCluster, force_new_cluster,
};
pub use identity::Identity;
pub use inspection::{EntryContent, EntryInspection, Inspection, SnapshotInspection, inspect};
pub use jobs::{SnapshotDone, SnapshotJob};
#[cfg(feature = "kv")]
pub use kv_store::{KvImage, KvStore};
pub use open::{OpenError, OpenReport, Opened, Options, open, open_at_level, set_initial_members};
pub use recording::RecordSink;
#[doc(hidden)]
pub use replica::Reachability;
#[doc(hidden)]
pub use replica::Relief;
#[doc(hidden)]
pub use replica::is_founding_question;
pub use replica::{MemoryUse, Replica, Turn};
pub use request::{Answer, Consistency, Outcome, Refused, Request, RequestKind, SessionHeader};
#[cfg(feature = "kv")]
#[doc(hidden)]
pub use restore::restore_store;
pub use restore::{BackupError, BackupInspection, inspect_backup, restore_backup};
pub use sessions::Owner;
pub use snapshot::{SnapshotReader, SnapshotStore, Staged, check_snapshot};
pub use state::LEVEL_MAX;
#[doc(hidden)]
pub use state_machine::MachineLimits;
pub use state_machine::{Image, Invalid, StateMachine};
pub use status::{PeerStatus, Status};
pub use wal::inspection::{LogInspection, SegmentInspection};
pub use wal::{
    Cut, Durable, PrepareJob, Prepared, Recovered, RecoveryReport, Wal, WalOptions, WalStats,
};

// Former names of public items, for programs that use them.
#[doc(hidden)]
#[deprecated(note = "renamed to `ForceNewClusterError`")]
pub use force_new_cluster::ForceNewClusterError as RefoundError;
#[doc(hidden)]
#[deprecated(note = "renamed to `ForcedNewCluster`")]
pub use force_new_cluster::ForcedNewCluster as Refounded;
#[doc(hidden)]
#[deprecated(note = "renamed to `force_new_cluster`")]
pub use force_new_cluster::force_new_cluster as refound;
#[doc(hidden)]
#[deprecated(note = "renamed to `EntryInspection`")]
pub use inspection::EntryInspection as EntrySurvey;
#[doc(hidden)]
#[deprecated(note = "renamed to `Inspection`")]
pub use inspection::Inspection as Survey;
#[doc(hidden)]
#[deprecated(note = "renamed to `SnapshotInspection`")]
pub use inspection::SnapshotInspection as SnapshotSurvey;
#[doc(hidden)]
#[deprecated(note = "renamed to `inspect`")]
pub use inspection::inspect as survey;
#[doc(hidden)]
#[deprecated(note = "renamed to `LogInspection`")]
pub use wal::inspection::LogInspection as LogSurvey;
#[doc(hidden)]
#[deprecated(note = "renamed to `SegmentInspection`")]
pub use wal::inspection::SegmentInspection as SegmentSurvey;
