//! One replica: consensus, write-ahead log, snapshots, client sessions and a state machine.
//!
//! This crate decides which data must be durable before a message is sent. [`open()`] opens a data
//! directory and returns a [`Replica`], its [`Wal`] and its [`SnapshotStore`]. An event loop calls
//! all three, passes results between them, and supplies the time and peer messages:
//!
//! * [`Replica::take`] returns a [`Turn`], the output of one event-loop iteration. The event loop
//!   sends its messages immediately and hands its *persist* (the data to make durable) to the WAL.
//! * [`Wal::run`] makes any number of persists durable with one write and one fsync (group commit).
//!   It returns the messages that were waiting for the fsync. The event loop then calls
//!   [`Replica::persisted`].
//! * [`SnapshotStore`] runs the snapshot jobs in order, concurrently with the WAL. After each job,
//!   the event loop calls [`Replica::snapshot_done`].
//! * Any WAL or snapshot store error is fatal: the node must not acknowledge anything after it, and
//!   the process exits. An unreadable snapshot is not an error: the replica builds another.
//!
//! The crate replicates any [`StateMachine`], and adds two things that all of them need: sessions,
//! which deduplicate retried writes, and a rolling hash to detect divergence. The `kv` feature
//! provides raft-kv's key-value store as a state machine. The rest of the crate is unaware of keys
//! and values. It does not use threads or a clock, and only accesses files through [`Disk`], so the
//! simulator runs the same code as the server.

mod applying;
mod backup;
mod bytes_io;
mod check;
pub mod disk;
#[doc(hidden)]
pub mod driver;
mod envelope;
mod error;
mod force_new_cluster;
mod format_version;
mod identity;
mod inspection;
mod jobs;
#[cfg(feature = "kv")]
mod kv_store;
mod log_time;
mod machine_name;
mod open;
mod panic_guard;
mod random;
mod recording;
mod replica;
mod request;
mod restore;
mod scrub;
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
#[doc(hidden)]
pub use force_new_cluster::{REVISION_BUMP, read_final_state};
pub use format_version::LEVEL_MAX;
pub use identity::Identity;
pub use inspection::{EntryContent, EntryInspection, Inspection, SnapshotInspection, inspect};
pub use jobs::{SnapshotDone, SnapshotJob};
#[cfg(feature = "kv")]
pub use kv_store::{KvImage, KvStore};
pub use open::{OpenError, OpenReport, Opened, Options, open, open_at_level, set_initial_members};
pub use panic_guard::guarded_method;
pub use recording::RecordSink;
#[doc(hidden)]
pub use replica::Reachability;
#[doc(hidden)]
pub use replica::RepairEvent;
#[doc(hidden)]
pub use replica::SlowCall;
#[doc(hidden)]
pub use replica::is_bootstrap_probe;
#[doc(hidden)]
pub use replica::{AppliedCommand, CommandSink};
#[doc(hidden)]
pub use replica::{HISTORY_DIVISOR, PressureLevel};
pub use replica::{MemoryUse, Replica, Turn};
pub use request::{Answer, Consistency, Outcome, Refused, Request, RequestKind, SessionHeader};
#[doc(hidden)]
pub use restore::restore_backup_with_bump;
#[cfg(feature = "kv")]
#[doc(hidden)]
pub use restore::restore_store;
pub use restore::{BackupError, BackupInspection, inspect_backup, restore_backup};
#[doc(hidden)]
pub use scrub::{Corruption, ScrubJob};
pub use sessions::Owner;
pub use snapshot::{SnapshotReader, SnapshotStore, Staged, check_snapshot};
#[doc(hidden)]
pub use state_machine::MachineLimits;
pub use state_machine::{Image, Invalid, StateMachine};
pub use status::{PeerStatus, Status};
#[doc(hidden)]
pub use wal::TRAILER_DELAY;
pub use wal::inspection::{LogInspection, SegmentInspection};
pub use wal::{
    Cut, Durable, PrepareJob, Prepared, Recovered, RecoveryReport, Wal, WalOptions, WalStats,
};

// Former names of public items, kept for backward compatibility.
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
