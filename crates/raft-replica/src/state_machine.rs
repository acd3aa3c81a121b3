//! The interface of a replicated state machine.

use std::io::{self, Read, Write};

use bytes::Bytes;

/// A deterministic state machine.
///
/// The same commands in the same order produce the same state and results on every replica. An
/// implementation therefore must not read a clock, use random numbers or iterate over unordered
/// collections.
///
/// Commands, queries and results are byte strings that only the state machine can decode. For serde
/// types, implement `Typed` instead. The state machine need not handle retries: if a client sends a
/// command twice within a session, the replica applies it once.
///
/// # Time budget
///
/// `apply` and `query` run on the thread that sends heartbeats. Each call must return within a
/// third of the minimum election timeout: 100 ms by default. A slower call is logged, and can cause
/// an election.
///
/// # Versioning
///
/// After a restart, a node replays the tail of its log, and other nodes may be running an older
/// binary. An application therefore must not simply change what [`StateMachine::apply`] does with a
/// command: replicas would apply the same entry differently and diverge. Instead, the state machine
/// has a version, which is part of the replicated state:
///
/// 1. The new binary returns a higher number from [`StateMachine::version`], but still implements
///    the old behaviour. It follows the version set by [`StateMachine::use_version`].
/// 2. Once all nodes are running the new binary, the operator runs `raft-client upgrade`, which
///    appends an entry to the log. Every node applies earlier commands at the old version and later
///    ones at the new version, even on replay.
///
/// New command types also need a new version: [`StateMachine::validate`] must reject them until it
/// is active.
pub trait StateMachine: Sized + Send + 'static {
    /// A point-in-time copy of the state. Creating it must be cheap. Another thread writes it to a
    /// snapshot while the state machine keeps applying commands.
    type Image: Image;

    /// The state machine's name, which must not be empty. It is stored in the log and in snapshots,
    /// and a node rejects data, backups and peers with a different name. It therefore cannot change
    /// during a cluster's lifetime.
    ///
    /// Implementations that keep the default reject the key-value store's data, but not each
    /// other's.
    const NAME: &'static str = "unnamed";

    /// Applies a committed command and returns its result. For an invalid command, the result must
    /// describe the error and the state must not change: the log of every replica already contains
    /// the command.
    ///
    /// This method must not panic. The command is in every replica's log, so every node would crash
    /// on it, and again after each restart. To recover, start all nodes with a fixed binary that
    /// applies the command without panicking.
    ///
    /// A command larger than [`raft_core::pack::SMALL_MAX`] bytes has a dedicated allocation, so
    /// the state machine may retain a large slice of it without copying.
    fn apply(&mut self, command: &Bytes) -> Bytes;

    /// The latest state machine version that this binary supports; see
    /// [Versioning](StateMachine#versioning). A new cluster starts at this version. It must not
    /// depend on the state.
    fn version(&self) -> u32 {
        1
    }

    /// Sets the version for all subsequent commands. Called before the first command, after
    /// [`StateMachine::restore`], and on an upgrade. It may be called again with the same version,
    /// and must not change the data.
    fn use_version(&mut self, version: u32) {
        let _ = version;
    }

    /// Checks a command before the leader appends it to the log. An invalid command would take
    /// space on all replicas and have no effect.
    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        let _ = command;
        Ok(())
    }

    /// Runs a query against the current state, within the [time budget](StateMachine#time-budget).
    ///
    /// A panic fails only this request, unless the binary is built with `panic = "abort"`.
    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid>;

    /// Returns a frozen copy of the current state.
    fn image(&self) -> Self::Image;

    /// Builds a state from the output of [`Image::write_to`]. The checksum has already been
    /// verified, so an error means that a different version wrote the bytes. On an error, the node
    /// exits or fails to start.
    ///
    /// A new member also calls this while its first snapshot is still arriving. That attempt may
    /// fail without harm, and its result is used only if the checksum matches.
    fn restore(source: &mut dyn Read) -> io::Result<Self>;

    /// A hash of the data, for the divergence check. Without it, the nodes compare only commands
    /// and results, and do not notice a difference in data that no result has depended on yet.
    ///
    /// This is called about once a second, and on every status request, so it must be fast: keep a
    /// running hash. All
    /// application versions that implement it must return the same number for the same data.
    fn digest(&self) -> Option<u64> {
        None
    }

    /// Number of items in the state, for the status page.
    fn len(&self) -> u64;

    /// Whether the state contains no items.
    fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The size of the data in bytes, for memory accounting. Defaults to 0.
    fn bytes(&self) -> u64 {
        0
    }

    /// The memory overhead per item. The quota and the memory limits count it for each of the
    /// [`StateMachine::len`] items. It must not depend on the state.
    fn item_overhead(&self) -> u64 {
        0
    }

    /// How many bytes a command would add to the current state, including a new item's overhead. 0
    /// if it frees space. Used for the quota, which can be exceeded if a command adds more than its
    /// own length plus one item.
    fn growth(&self, command: &[u8]) -> u64 {
        let _ = command;
        0
    }

    // The remaining methods are not part of the public API.

    /// [`StateMachine::apply`] with the state machine version and the log time.
    #[doc(hidden)]
    fn apply_at_version(&mut self, command: &Bytes, version: u32, time_ms: u64) -> Bytes {
        let _ = (version, time_ms);
        self.apply(command)
    }

    /// Like [`StateMachine::validate`], with the state machine version.
    #[doc(hidden)]
    fn validate_at_version(&self, command: &Bytes, version: u32) -> Result<(), Invalid> {
        let _ = version;
        self.validate(command)
    }

    /// A best-effort check that this state contains all the data in an older version's image.
    #[doc(hidden)]
    fn check_older_image(&self, image: &[u8]) -> io::Result<()> {
        let _ = image;
        Ok(())
    }

    /// Does a small increment of work for the next command, without any visible change. Returns its
    /// cost as the number of items that could be read in the same time, or 0 if
    /// [`StateMachine::apply`] will be quick. The replica may still skip the command.
    #[doc(hidden)]
    fn prepare(&mut self, command: &Bytes) -> u64 {
        let _ = command;
        0
    }

    /// The revision of the key-value store.
    #[doc(hidden)]
    fn revision(&self) -> Option<i64> {
        None
    }

    /// A counter of deleted items. A command that raises it by much is logged.
    #[doc(hidden)]
    fn items_deleted(&self) -> u64 {
        0
    }

    /// Whether a command may change client permissions.
    #[doc(hidden)]
    fn changes_permissions(command: &[u8]) -> bool {
        let _ = command;
        false
    }

    /// Whether a client's command can only make a snapshot smaller.
    #[doc(hidden)]
    fn frees_space(&self, command: &Bytes) -> bool {
        let _ = command;
        false
    }

    /// The item count for memory accounting, including items that [`StateMachine::len`] omits.
    #[doc(hidden)]
    fn items_in_memory(&self) -> u64 {
        self.len()
    }

    /// The maximum number of items that a command can add or overwrite, in any state and at any
    /// version.
    #[doc(hidden)]
    fn items_written_max(&self, command: &Bytes) -> u64 {
        let _ = command;
        1
    }

    /// The size of the MVCC history. It counts towards the memory budget, but not the storage
    /// quota.
    #[doc(hidden)]
    fn history(&self) -> HistorySize {
        HistorySize::default()
    }

    /// Like [`StateMachine::restore`], but stays within the limits while it reads.
    #[doc(hidden)]
    fn restore_within(source: &mut dyn Read, limits: MachineLimits) -> io::Result<Self> {
        let _ = limits;
        Self::restore(source)
    }

    /// Limits the memory used in addition to the state. The limits differ between nodes, so results
    /// must not depend on them. Called on every turn.
    #[doc(hidden)]
    fn limit_memory(&mut self, limits: MachineLimits) {
        let _ = limits;
    }

    /// Prepares a restored or recovered state for its new cluster. Only the first member calls this
    /// method, and the others receive the result in a snapshot. A state machine with revisions
    /// skips `revision_bump` of them.
    #[doc(hidden)]
    fn on_new_cluster(&mut self, cluster_id: u64, revision_bump: i64) {
        let _ = (cluster_id, revision_bump);
    }
}

/// The limits for [`StateMachine::limit_memory`].
#[derive(Clone, Copy, Debug)]
pub struct MachineLimits {
    /// The maximum history size in bytes, in memory and in an image.
    pub history: u64,
    pub history_saved: u64,
    /// The history from this revision onwards is retained for watchers, as long as it and the data
    /// fit in `retained_bytes`. So are large deletions.
    pub unread_from: i64,
    pub retained_bytes: u64,
    /// Whether the state machine must save memory, even if that delays heartbeats.
    pub is_short: bool,
    /// The current log time.
    pub time_ms: u64,
}

/// The result of [`StateMachine::history`], in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct HistorySize {
    /// The history in memory.
    pub held: u64,
    /// The part that an image would include.
    pub saved: u64,
    /// The total that the state machine has dropped so far.
    pub dropped: u64,
}

/// A frozen copy of a state.
pub trait Image: Send + 'static {
    /// Writes the whole state. The same state must always produce the same bytes.
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()>;
}

/// Explains to the client why its command or query is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Invalid(pub String);

impl Invalid {
    /// Creates an error with this message.
    pub fn new(reason: impl Into<String>) -> Self {
        Self(reason.into())
    }
}
