//! The trait for a state machine with serde types. Servers and clients share it, and both re-export
//! it. See [`Typed`] for an example.

#![warn(missing_docs)]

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
/// The type itself is the state, and a new cluster starts with its default value. The node clones
/// the state for each snapshot, and does not serve requests while doing so. Keep large data in
/// persistent collections with structural sharing, such as those in the `imbl` crate.
///
/// # Determinism
///
/// All nodes must compute the same state and replies from the same commands. [`Typed::apply`]
/// therefore must not read the system clock or use random numbers. The state and replies must not
/// contain a `HashMap` or `HashSet`, whose iteration order differs between nodes.
/// [`Typed::set_time`] provides a time that all nodes agree on.
///
/// # Time budget
///
/// `apply` and `query` run on the thread that sends heartbeats. Each call must return within a
/// third of the minimum election timeout: 100 ms by default. A slower call is logged, and can cause
/// an election.
///
/// # Encoding
///
/// Commands, queries and their results are JSON, so their map keys must be strings or integers.
/// Snapshots are `MessagePack`, which allows any key. Both include field and variant names.
/// `docs/reference/state-machine.md` lists the types that do not round-trip, and the type changes
/// that are safe.
pub trait Typed: Clone + Default + Serialize + DeserializeOwned + Send + 'static {
    /// The state machine's name, which must not be empty. It is stored with the data, and a node
    /// rejects data and peers with a different name. It therefore cannot change during a cluster's
    /// lifetime.
    const NAME: &'static str;

    /// The latest state machine version that this binary supports. A new cluster starts at this
    /// version. An existing cluster keeps its version until all nodes support a newer one and the
    /// operator runs `raft-client upgrade`.
    const VERSION: u32 = 1;

    /// A write.
    type Command: Serialize + DeserializeOwned;
    /// The result of a command. If a command can fail, this is a `Result`.
    type Reply: Serialize + DeserializeOwned;
    /// A read.
    type Query: Serialize + DeserializeOwned;
    /// The result of a query.
    type Answer: Serialize + DeserializeOwned;

    /// Applies a committed command at the given state machine `version`. Each command is applied
    /// exactly once, however often the client retries it.
    ///
    /// This method must not panic. The command is in every node's log, so every node would crash,
    /// even after a restart, until its binary is fixed.
    fn apply(&mut self, command: Self::Command, version: u32) -> Self::Reply;

    /// Provides the timestamp of the next command. Store it in a field to read it in
    /// [`Typed::apply`], or expire timeouts here. The requirements for `apply` also hold for this
    /// method.
    ///
    /// This is log time, so it is monotonic and the same on every node. It starts from the first
    /// leader's wall clock, and stops while no node is running. Use it for durations, not dates.
    fn set_time(&mut self, now: SystemTime, version: u32) {
        let _ = (now, version);
    }

    /// Runs a query against the current state, within the [time budget](Typed#time-budget).
    ///
    /// A panic fails only this request, unless the binary is built with `panic = "abort"`.
    fn query(&self, query: Self::Query) -> Self::Answer;

    /// Validates a command before the leader appends it to the log. The error message is returned
    /// to the client.
    ///
    /// This method must reject command types newer than `version`, because nodes running the older
    /// binary cannot decode them. Checks against the state belong in [`Typed::apply`].
    fn validate(command: &Self::Command, version: u32) -> Result<(), String> {
        let _ = (command, version);
        Ok(())
    }

    /// A hash of the state, for the divergence check. Without it, nodes compare only commands and
    /// replies. This is called often, so keep a running hash. All application versions must return
    /// the same number for the same state.
    fn digest(&self) -> Option<u64> {
        None
    }
}
