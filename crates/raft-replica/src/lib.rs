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
//! * [`Wal::repair`] takes the findings of a [`ScrubJob`], and replaces corrupt files. The event
//!   loop passes its reports to [`Replica::on_repair_report`].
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
#[cfg(feature = "kv")]
mod backup_keys;
mod bytes_io;
mod check;
pub mod disk;
mod disk_budget;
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
mod revision_bump;
mod scrub;
mod sessions;
pub mod set_aside;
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
#[cfg(feature = "kv")]
pub use backup_keys::BackupKeys;
pub use check::Divergence;
pub use disk::{Disk, DiskFile, ReadOnlyDisk, RealDisk};
pub use disk_budget::{DiskBudget, DiskShare};
pub use error::{Damage, DiskError, LockError, StorageError};
pub use force_new_cluster::{
    ForceNewClusterError, ForcedNewCluster, NewCluster, force_new_cluster, read_final_state,
};
pub use format_version::FORMAT_VERSION_MAX;
pub use identity::Identity;
pub use inspection::{EntryContent, EntryInspection, Inspection, SnapshotInspection, inspect};
pub use jobs::{JobQueue, Preloader, SnapshotDone, SnapshotJob};
#[cfg(feature = "kv")]
pub use kv_store::{KvImage, KvStore};
pub use open::{
    OpenError, OpenReport, Opened, Options, open, open_at_format_version, set_initial_members,
};
pub use panic_guard::guarded_method;
pub use recording::RecordSink;
pub use replica::{
    AppliedCommand, AuditedCommand, CommandSink, HISTORY_DIVISOR, Halt, MemoryUse, PressureLevel,
    RepairEvent, Replica, SlowCall, Turn,
};
pub use request::{Answer, Consistency, Outcome, Refused, Request, RequestKind, SessionHeader};
#[cfg(feature = "kv")]
pub use restore::restore_store;
pub use restore::{BackupError, BackupInspection, inspect_backup, restore_backup};
pub use revision_bump::RevisionBump;
pub use scrub::{Corruption, ScrubJob};
pub use sessions::Owner;
pub use snapshot::{
    Clients, InMemorySnapshot, RebuiltSnapshot, SnapshotReader, SnapshotStore, Staged, StateCopy,
    check_snapshot,
};
pub use state_machine::{HistorySize, Image, Invalid, MachineLimits, StateMachine};
pub use status::{PeerStatus, Status};
pub use wal::inspection::{LogInspection, SegmentInspection};
pub use wal::{
    Cut, Durable, PrepareJob, Prepared, RETRY_INTERVAL, Recovered, RecoveryReport, RepairReport,
    TRAILER_DELAY, Wal, WalOptions, WalStats,
};
