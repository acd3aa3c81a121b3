//! The node's disk and its I/O threads.

pub(crate) mod disk;
#[cfg_attr(not(feature = "fault-injection"), path = "storage/fault_injection/absent.rs")]
pub(crate) mod fault_injection;
pub(crate) mod origin;
pub(crate) mod queue;
pub(crate) mod scrub;
pub(crate) mod snapshots;
pub(crate) mod writer;

use raft_core::Message;
use raft_replica::{RepairReport, SnapshotDone, StateMachine};
use tokio::sync::oneshot;

use self::writer::Space;

/// A result from a disk thread.
pub(crate) enum Completion<S: StateMachine> {
    /// The WAL writer has finished all jobs up to `seq`. Their messages may now be sent.
    Persisted { seq: u64, then_send: Vec<Message> },
    /// The free space for the WAL has changed.
    Space(Space),
    /// A scrub has found a corrupt file, or a repair has advanced.
    Repair(Box<RepairReport>),
    /// A snapshot job is finished.
    Snapshot(Box<SnapshotDone<S>>),
    /// The old state is freed. The thread loads the new state when this sender is dropped.
    Freed(oneshot::Sender<()>),
}
