//! The trait for a state machine with serde types. Servers and clients share it, and both export it.
//! [`Typed`] begins with an example.

#[doc(hidden)]
pub mod message;

use std::time::SystemTime;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// A state machine whose state, commands and queries are serde types.
///
/// ```
/// # use raft_typed::Typed;
/// use serde::{Deserialize, Serialize};
///
/// #[derive(Clone, Default, Serialize, Deserialize)]
/// struct Counter {
///     value: u64,
/// }
///
/// impl Typed for Counter {
///     const NAME: &str = "counter";
///     type Command = u64;
///     type Reply = u64;
///     type Query = ();
///     type Answer = u64;
///
///     fn apply(&mut self, amount: u64, _version: u32) -> u64 {
///         self.value = self.value.saturating_add(amount);
///         self.value
///     }
///
///     fn query(&self, (): ()) -> u64 {
///         self.value
///     }
/// }
/// ```
///
/// The type itself is the state, and a new cluster begins with its default value. For each snapshot, the node clones the
/// state and serves no request meanwhile. So keep large data in collections that share their nodes, such as those of
/// the crate `imbl`.
///
/// # Determinism
///
/// All nodes must compute the same state and the same replies from the same commands. So [`Typed::apply`] must not read
/// the machine's clock or use random numbers, and the state and the replies must not contain a `HashMap` or a `HashSet`, whose order
/// differs between nodes. [`Typed::set_time`] gives a time on which all nodes agree.
///
/// # Encoding
///
/// Commands, replies, queries and answers are JSON, so their maps need strings or integers as keys. Snapshots are
/// `MessagePack`, which allows any key. Both contain the names of fields and variants. `docs/reference/state-machine.md` lists the
/// types that these encodings do not keep, and the changes of a type that are safe.
pub trait Typed: Clone + Default + Serialize + DeserializeOwned + Send + 'static {
    /// The name of the state machine, which must not be empty. The data contains it, and a program refuses the data and
    /// the nodes of a state machine with another name. So the name cannot change while a cluster exists.
    const NAME: &'static str;

    /// The newest version of the rules that this program knows. A new cluster begins with it. An existing cluster keeps
    /// its version until all nodes know a newer one, and the operator runs `raft-client upgrade`.
    const VERSION: u32 = 1;

    /// A write.
    type Command: Serialize + DeserializeOwned;
    /// The result of a command. If a command can fail, this is a `Result`.
    type Reply: Serialize + DeserializeOwned;
    /// A read.
    type Query: Serialize + DeserializeOwned;
    /// The result of a query.
    type Answer: Serialize + DeserializeOwned;

    /// Applies a committed command by this `version` of the rules. The cluster applies each command once, however often
    /// a client has to send it.
    ///
    /// The method must not panic. The command is in the log of every node, so every node would exit, also after a
    /// restart, until its program is corrected.
    fn apply(&mut self, command: Self::Command, version: u32) -> Self::Reply;

    /// Tells the state the time of the command that it applies next. Keep the time in a field to read it in
    /// [`Typed::apply`], or let timeouts end here. The rules of `apply` hold for this method too.
    ///
    /// This is the time of the log, so it is the same on every node, and never goes back. It begins with the wall clock
    /// of the first leader, and stops while no node runs. So use it for durations, and not for dates.
    fn set_time(&mut self, now: SystemTime, version: u32) {
        let _ = (now, version);
    }

    /// Answers a query from the current state. A panic ends the node.
    fn query(&self, query: Self::Query) -> Self::Answer;

    /// Checks a command before the leader appends it to the log. The client gets the error's text.
    ///
    /// The method must refuse a kind of command that is newer than this `version` of the rules, because nodes with the
    /// older program cannot decode it. Checks of the state belong in [`Typed::apply`].
    fn validate(command: &Self::Command, version: u32) -> Result<(), String> {
        let _ = (command, version);
        Ok(())
    }

    /// A hash of the state, for the divergence check. Without it, the nodes compare only commands and replies. The
    /// node calls this method often, so keep a running hash. All programs must return the same number for the same
    /// state.
    fn digest(&self) -> Option<u64> {
        None
    }
}
