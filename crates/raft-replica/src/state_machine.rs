//! The interface of a replicated state machine.

use std::io::{self, Read, Write};

use bytes::Bytes;

/// A deterministic state machine. The same commands in the same order produce the same state and
/// the same results on every replica. So an implementation must not read a clock, use random
/// numbers or iterate over unordered collections.
///
/// Commands, queries and results are byte strings that only the state machine can decode. For serde
/// types, implement `Typed` instead. The state machine need not handle retries: if a client sends a
/// command twice within a session, the replica applies it once.
///
/// # Changing the rules
///
/// After a restart, a node applies the end of its log again, and other nodes may run an older program.
/// So a program must not simply change what [`StateMachine::apply`] does with a command: replicas would
/// apply the same entry by different rules, and their states would differ. Instead, the rules have a
/// version, which is a part of the replicated state:
///
/// 1. The new program returns a higher number from [`StateMachine::version`], and still knows the old
///    rules. It uses the version that [`StateMachine::use_version`] has set.
/// 2. When all nodes run the new program, the operator runs `raft-client upgrade`. This appends an entry
///    to the log. All nodes apply the commands before this entry by the old rules, and the commands after
///    it by the new rules, even if they apply them again later.
///
/// New kinds of commands are new rules, too: [`StateMachine::validate`] must refuse them until their
/// version is in use.
pub trait StateMachine: Sized + Send + 'static {
    /// A frozen copy of the state. Creating it must be cheap. Another thread writes it to a
    /// snapshot while the state machine applies further commands.
    type Image: Image;

    /// The name of the state machine, which must not be empty. Log and snapshots contain it, and a
    /// program refuses the data, the backups and the nodes of a state machine with another name. So the
    /// name cannot change while a cluster exists.
    ///
    /// All implementations without a name of their own share the default. They refuse the data of the
    /// key-value store, but not that of each other.
    const NAME: &'static str = "unnamed";

    /// Applies a committed command, and returns its result. For an invalid command, the result must
    /// describe the error and the state must not change: the log of every replica already contains
    /// the command.
    ///
    /// The method must not panic. The command is in the log of every replica, so every node would exit
    /// when it applies the command, and again after each restart. If this has happened, start all nodes
    /// with a corrected program that applies the command without a panic.
    ///
    /// The memory of a command of more than [`raft_core::pack::SMALL_MAX`] bytes contains nothing
    /// else, so the state machine may keep a large part of it without a copy.
    fn apply(&mut self, command: &Bytes) -> Bytes;

    /// The newest version of the rules that this program knows, see [Changing the
    /// rules](StateMachine#changing-the-rules). A new cluster begins with it. The number must not
    /// depend on the state.
    fn version(&self) -> u32 {
        1
    }

    /// Sets the version of the rules for all further commands. The replica calls this method before
    /// the first command, after [`StateMachine::restore`], and when the version is raised. It may
    /// call it again with the same version. The method must not change the data.
    fn use_version(&mut self, version: u32) {
        let _ = version;
    }

    /// Checks a command before the leader appends it to the log. An invalid command would take
    /// space on all replicas and have no effect.
    fn validate(&self, command: &[u8]) -> Result<(), Invalid> {
        let _ = command;
        Ok(())
    }

    /// Answers a query from the current state.
    fn query(&self, query: &[u8]) -> Result<Bytes, Invalid>;

    /// Returns a frozen copy of the current state.
    fn image(&self) -> Self::Image;

    /// Builds a state from the output of [`Image::write_to`]. The checksum of the bytes has been
    /// verified, so an error means that another version of the program wrote them. After an error the
    /// node stops or does not start.
    fn restore(source: &mut dyn Read) -> io::Result<Self>;

    /// A hash of the data, for the divergence check. Without it, the nodes compare only commands and
    /// results, and do not notice a difference in data that no result has depended on yet.
    ///
    /// The method is called after every 4096 entries and for each request for the status, so it must be
    /// fast: keep a running hash. All
    /// versions of the program that have this method must return the same number for the same data.
    fn digest(&self) -> Option<u64> {
        None
    }

    /// Number of items in the state, for the status page.
    fn len(&self) -> u64;

    /// Whether the state contains no items.
    fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Number of bytes of data in the state, for the limits on memory. Without it, the state counts
    /// as empty.
    fn bytes(&self) -> u64 {
        0
    }

    /// The memory that each item needs besides its data. The quota and the limits on memory count it
    /// for each of the [`StateMachine::len`] items. The number must not depend on the state.
    fn item_overhead(&self) -> u64 {
        0
    }

    /// The number of bytes by which a command would enlarge the state now, for the quota, with the
    /// overhead of a new item. 0 for a command that frees space. The quota can be exceeded if a command
    /// adds more than its own length and one item.
    fn growth(&self, command: &[u8]) -> u64 {
        let _ = command;
        0
    }

    /// [`StateMachine::apply`] with the `version` of the rules and the log's time. Internal.
    #[doc(hidden)]
    fn apply_by_rules(&mut self, command: &Bytes, version: u32, time_ms: u64) -> Bytes {
        let _ = (version, time_ms);
        self.apply(command)
    }

    /// The same for [`StateMachine::validate`]. Internal.
    #[doc(hidden)]
    fn validate_by_rules(&self, command: &Bytes, version: u32) -> Result<(), Invalid> {
        let _ = version;
        self.validate(command)
    }

    /// Checks that this program would keep all data of an image from an older program, as far as it can tell. Internal.
    #[doc(hidden)]
    fn check_older_image(image: &[u8]) -> io::Result<()> {
        let _ = image;
        Ok(())
    }

    /// Does a short part of the work for the command that the replica will apply next, without any visible change.
    /// Returns its cost as a number of items that could be read in this time, or 0 if [`StateMachine::apply`] will
    /// be quick. The replica may still skip the command. Internal.
    #[doc(hidden)]
    fn prepare(&mut self, command: &Bytes) -> u64 {
        let _ = command;
        0
    }

    /// Whether a command may change what clients are allowed to do. Internal.
    #[doc(hidden)]
    fn changes_rights(command: &[u8]) -> bool {
        let _ = command;
        false
    }

    /// The number of items for the limits on memory, with those that [`StateMachine::len`] leaves out.
    /// Internal.
    #[doc(hidden)]
    fn items_in_memory(&self) -> u64 {
        self.len()
    }

    /// The most items that a command can add or overwrite, in any state and under any rules. Internal.
    #[doc(hidden)]
    fn items_written_max(&self, command: &Bytes) -> u64 {
        let _ = command;
        1
    }

    /// The memory of earlier states. It counts in the budget, but not in the quota. Internal.
    #[doc(hidden)]
    fn history_bytes(&self) -> u64 {
        0
    }

    /// Limits the memory besides the state. The limits differ between nodes, so no result may depend on
    /// them. The replica calls this method in every turn. Internal.
    #[doc(hidden)]
    fn limit_memory(&mut self, limits: MachineLimits) {
        let _ = limits;
    }

    /// Prepares a restored or recovered state for its new cluster. Only the first member calls this
    /// method, and the others receive the result in a snapshot. Internal.
    #[doc(hidden)]
    fn on_new_cluster(&mut self, cluster_id: u64) {
        let _ = cluster_id;
    }
}

/// The limits for [`StateMachine::limit_memory`]. Internal.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct MachineLimits {
    /// The most bytes of history in memory, and in an image.
    pub history: u64,
    pub history_saved: u64,
    /// The history from this revision on stays for watchers, as long as it fits into `unread_bytes`
    /// together with the data.
    pub unread_from: i64,
    pub unread_bytes: u64,
    /// Whether the state machine must save memory, even if that delays heartbeats.
    pub is_short: bool,
}

/// A frozen copy of a state.
pub trait Image: Send + 'static {
    /// Writes the whole state. The same state must always produce the same bytes.
    fn write_to(&self, sink: &mut dyn Write) -> io::Result<()>;
}

/// The description of an invalid command or query, for the client that sent it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Invalid(pub String);

impl Invalid {
    /// Creates a description.
    pub fn new(what: impl Into<String>) -> Self {
        Self(what.into())
    }
}
