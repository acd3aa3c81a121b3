//! Bounded explicit-state model checking. The explorer runs the real consensus core through every
//! interleaving of events within the bounds, and checks the invariants after every step.
//!
//! # What is explored
//!
//! A state consists of each node (the real [`raft_core::Node`]), its disk contents, and the
//! messages in flight. Any of these steps may come next:
//!
//! * any message that was ever sent arrives: in any order, any number of times, or never;
//! * a node's timer fires: a follower or candidate starts an election, a leader that has not heard
//!   from a quorum for an election timeout steps down (CheckQuorum), or a leader sends a heartbeat;
//! * a follower is notified, rightly or wrongly, that its leader is down;
//! * a write becomes durable, which releases the messages waiting for it; the node is notified that
//!   the write is durable;
//! * a process crashes, loses all unsynced data, and restarts;
//! * a node restarts in doubt, from an older or an empty disk: it keeps any prefix of its log, and
//!   forgets its vote and all later terms;
//! * a client proposes a command on a leader, or starts a read on any node that knows a leader;
//! * a leader delegates the commit of its durable entries to any peer;
//! * an operator transfers leadership to any voter, or demotes any voter to a learner.
//!
//! The node processes each input separately. The simulator covers batched inputs, as well as
//! snapshots, replaced disks, and the other membership changes.
//!
//! Two restrictions keep the number of heartbeat rounds finite. A leader handles each ReadIndex
//! request only once, although at any time. With [`Bounds::lapses`], reads start only on leaders,
//! because a follower would retry its request after every lapse.
//!
//! Two more apply to reverts, and model the server's connections. Responses to a reverted node's
//! former process are lost. A node ignores a process in doubt once it has heard from that process's
//! successor; a leader would otherwise append an entry at each change, without end.
//!
//! # Time
//!
//! A node only ever compares its clock with deadlines. Each clock is therefore frozen until the
//! explorer decides that one of the node's deadlines has passed. For that one step, the clock reads
//! exactly the deadline. The clocks are independent, so they cover everything that real clocks can
//! do, and more: any drift, pause or delay. A state records an instant only as "future" or "past".
//!
//! The explorer removes the jitter from the election timeout. An election may therefore start at
//! the earliest possible moment, even while a write is in flight. A longer timeout would differ in
//! only two ways. First, the write may take so long that the node considers its disk stalled, and
//! waits; this only removes behaviours. Second, a follower may help to depose the leader without
//! campaigning itself. [`Bounds::lapses`] covers that case: it makes the jitter longer than
//! everything else, and makes the expiry of the minimum timeout a separate step.
//!
//! # State space reductions, and why they are sound
//!
//! Most reductions rest on two facts. First, in-flight messages stay in flight, and *additional
//! messages never remove a behaviour*. Second, an event on one node affects other nodes only
//! through the messages that it sends. Every invariant is checked in every state found. An
//! invariant applies to a single node, to the history (which only grows), or to all logs and disks
//! together.
//!
//! **Symmetry.** States that differ only in node IDs are treated as equal. Fingerprints have 64
//! bits (see `fingerprint`), so the probability of a collision among `n` states is about n²/2⁶⁵:
//! [`Exploration::chance_missed`].
//!
//! **Writes** ([`Reduction::Writes`]). A write becomes durable immediately or never. Its timing is
//! observable only through the messages waiting for it, and after a restart. If a write becomes
//! durable before the crash, it may as well do so immediately: its messages are then sent earlier,
//! which only adds behaviours. If it does not, no later write by that process does either, because
//! the disk writes in order. Before any step that writes, the explorer may therefore decide that
//! the node's disk persists nothing from now on (the node is *doomed*) and that a crash will
//! follow. Until the crash, the node keeps running, and sends all messages that do not wait for the
//! disk. If a doomed node learns something without sending a message about it, it also learns it in
//! the state where it is not doomed. This reduction weakens one invariant: that committed entries
//! are on a quorum of disks. It is not checked while a write is in flight; where a crash could make
//! a difference, the doomed disk exposes it.
//!
//! A follower or candidate is notified of a durable write immediately, unless the bounds allow
//! heartbeats, reads or a step of [`Scope`], because heartbeat responses carry the durable index. A
//! follower has no other use for this information. A candidate may become leader, but learning late
//! that its own vote is durable is equivalent to receiving the deciding vote late, which is just
//! another message order. The explorer chooses when a leader is notified of its durable writes.
//!
//! A doomed non-leader that can no longer start an election sends only PreVote responses. It sends
//! these first, and then crashes immediately. A crash commutes with events on other nodes.
//!
//! **Messages** ([`Reduction::All`]). A message that makes its recipient send something without
//! changing state is delivered immediately, since it only adds messages. A message that can have no
//! effect, now or later, is *dead*, and the explorer removes it. The `dead_messages` module
//! explains which messages are dead, and why. These are assumptions about the core, so [`audit()`]
//! tests them for every reached node state and every message, and again after every subsequent
//! event on that node. With [`Scope::reverts`], no message is dead: terms can decrease, and any
//! message may tell a leader about a doubt.
//!
//! **Dominated states.** The explorer skips a state if it has found another with the same nodes and
//! history, a superset of its messages, and at least as much budget left.
//!
//! **Partial-order reduction.** Independent events on different nodes commute, so the explorer
//! follows only one order. `Search::is_canonical_order` explains which, and why the state is still
//! found.
//!
//! Tests check these arguments. [`Reduction::Nothing`] ignores only node IDs, and must find the
//! same number of [`Exploration::views`]. [`Reduction::Writes`] keeps the same node states, and
//! must find the same number of [`Exploration::scenes`]. An exploration must also find injected
//! bugs: see [`BrokenRule`].

mod action;
mod audit;
mod bits;
mod broken_rule;
mod budget;
mod dead_messages;
mod fingerprint;
mod machine;
mod packet;
mod rules;
mod search;
mod tables;
mod trace;
mod visited;

use std::mem;
use std::ops::Deref;
use std::sync::atomic::AtomicU32;
use std::time::{Duration, Instant};

use raft_core::NodeId;

pub use crate::invariants::Violation;
pub use broken_rule::BrokenRule;
use search::Search;

/// The limits of an exploration. The explorer covers every run that stays within them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    /// The number of nodes, 1 to 5.
    pub nodes: u64,
    /// The highest term in which a node may start an election.
    pub terms: u64,
    /// The number of commands that clients propose. Each term adds one more entry.
    pub entries: u8,
    /// The total number of timeouts on followers, candidates and leaders.
    pub timeouts: u8,
    /// The number of times that a follower is notified that its leader is down.
    pub hints: u8,
    /// The number of crashes.
    pub crashes: u8,
    /// The number of periodic heartbeats that leaders send.
    pub heartbeats: u8,
    /// The number of reads.
    pub reads: u8,
    /// Whether a follower may wait out an election timeout without campaigning. Such a node helps
    /// to depose a leader, but never campaigns while a write is in flight.
    pub lapses: bool,
    /// The maximum number of entries per AppendEntries message.
    pub append_entries: usize,
    /// Which redundant states to prune.
    pub reduction: Reduction,
    /// An injected bug that the exploration must find.
    pub broken_rule: Option<BrokenRule>,
    /// The number of states after which the explorer gives up.
    pub states: usize,
}

/// [`Bounds`], which cannot gain fields, and the limits of further steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scope {
    pub bounds: Bounds,
    /// Whether to start from an idle cluster in which n1 leads term 1, and to report each write to
    /// its node as soon as it is durable. This omits behaviours, but leaves room for more steps.
    pub starts_with_leader: bool,
    /// The number of times that a leader delegates a commit.
    pub delegations: u8,
    /// The number of leadership transfers.
    pub transfers: u8,
    /// The number of requests to demote a voter.
    pub demotions: u8,
    /// The number of restarts from an older disk. No protocol is safe if they hit a quorum.
    pub reverts: u8,
}

impl From<Bounds> for Scope {
    fn from(bounds: Bounds) -> Self {
        Self {
            bounds,
            starts_with_leader: false,
            delegations: 0,
            transfers: 0,
            demotions: 0,
            reverts: 0,
        }
    }
}

impl Deref for Scope {
    type Target = Bounds;

    fn deref(&self) -> &Bounds {
        &self.bounds
    }
}

impl Scope {
    /// Whether a follower can act without waiting for its disk, or act on its durable index.
    fn has_active_followers(&self) -> bool {
        [self.heartbeats, self.reads, self.delegations, self.transfers, self.demotions] != [0; 5]
    }
}

/// Explores everything within the bounds, and then tests the pruning assumptions in every node
/// state reached.
///
/// Returns the number of assumptions tested, or one that does not hold.
pub fn audit(bounds: impl Into<Scope>) -> Result<u64, Violation> {
    let mut search = Search::new(bounds.into());
    while !search.frontier.is_empty() {
        for waiting in mem::take(&mut search.frontier) {
            search.expand(&waiting).map_err(|(_, found)| found)?;
        }
    }
    audit::audit(&mut search)
}

/// Which redundant states the explorer prunes. A weaker reduction finds the same violations, but
/// takes much longer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Reduction {
    /// Only states that differ in node IDs.
    Nothing,
    /// Also states that differ in when a write becomes durable.
    Writes,
    /// All redundant states.
    All,
}

/// The result of an exploration.
#[derive(Clone, Debug)]
pub struct Exploration {
    /// Whether the explorer covered everything within the bounds.
    pub complete: bool,
    /// The number of states found.
    pub states: usize,
    /// The number of steps taken between states.
    pub steps: u64,
    /// The greatest distance from the initial state to any state.
    pub depth: u64,
    /// The number of distinct cluster views: each node's role, term, log and commit index,
    /// regardless of its ID. A reduced exploration finds as many views as a full one.
    pub views: usize,
    /// The number of distinct combinations of node states and history, ignoring in-flight messages.
    /// [`Reduction::Writes`] and [`Reduction::All`] find the same number.
    pub scenes: usize,
    /// The number of distinct single-node states.
    pub node_states: usize,
    /// The number of distinct messages.
    pub messages: usize,
    /// How often the explorer ran the core itself.
    pub runs: usize,
    /// The number of distinct sets of in-flight messages.
    pub networks: usize,
    /// The duration of the exploration.
    pub elapsed: Duration,
    /// The violation, if any, and the shortest path to it.
    pub violation: Option<(Violation, Vec<String>)>,
}

/// The progress of an exploration.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// The number of states found.
    pub states: usize,
    /// The number of states not yet expanded.
    pub waiting: usize,
    /// The number of steps from the initial state.
    pub depth: u64,
    /// The time since the exploration started.
    pub elapsed: Duration,
}

impl Bounds {
    /// The node IDs.
    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).map(NodeId)
    }
}

impl Exploration {
    /// The probability of a fingerprint collision between two distinct states.
    pub fn chance_missed(&self) -> f64 {
        let states = f64::from(u32::try_from(self.states).unwrap_or(u32::MAX));
        states * states / 2_f64.powi(65)
    }
}

/// The number of the state being expanded. A failed assertion in the core aborts a release build,
/// and the path to this state must not be lost. See [`way`].
pub static LOOKING_AT: AtomicU32 = AtomicU32::new(0);

/// The path by which an exploration within these bounds first reached the state with this number.
pub fn way(bounds: impl Into<Scope>, number: u32) -> Vec<String> {
    let mut search = Search::new(bounds.into());
    let wanted = usize::try_from(number).expect("an index fits in usize");
    while search.states() <= wanted && !search.frontier.is_empty() {
        for waiting in mem::take(&mut search.frontier) {
            if search.states() <= wanted && search.expand(&waiting).is_err() {
                return Vec::new();
            }
        }
    }
    if search.states() <= wanted {
        return Vec::new();
    }
    let way = search.path_to(number);
    trace::describe(&mut search, &way)
}

/// Explores everything within the bounds, stopping at the first violation. Calls `progress`
/// periodically.
pub fn explore(bounds: impl Into<Scope>, mut progress: impl FnMut(Progress)) -> Exploration {
    const STATES_PER_PROGRESS: usize = 10_000;
    let bounds = bounds.into();
    assert!(bounds.nodes > 0 && bounds.nodes <= 5, "{} nodes", bounds.nodes);
    let started = Instant::now();
    let mut search = Search::new(bounds);
    let mut violation = None;
    let mut complete = true;
    'search: while !search.frontier.is_empty() {
        let level = mem::take(&mut search.frontier);
        let size = level.len();
        for (done, waiting) in level.into_iter().enumerate() {
            if done % STATES_PER_PROGRESS == 0 {
                let waiting = size - done + search.frontier.len();
                progress(Progress {
                    states: search.states(),
                    waiting,
                    depth: search.depth,
                    elapsed: started.elapsed(),
                });
            }
            if bounds.states <= search.states() {
                complete = false;
                break 'search;
            }
            if let Err((action, found)) = search.expand(&waiting) {
                let mut way = search.path_to(waiting.number);
                way.push(action);
                violation = Some((found, trace::describe(&mut search, &way)));
                complete = false;
                break 'search;
            }
        }
        if !search.frontier.is_empty() {
            search.depth += 1;
        }
    }

    Exploration {
        complete,
        states: search.states(),
        steps: search.steps,
        depth: search.depth,
        views: search.views(),
        scenes: search.scenes(),
        node_states: search.tables.machine_count(),
        messages: search.tables.message_count(),
        runs: search.tables.outcome_count(),
        networks: search.sets.len(),
        elapsed: started.elapsed(),
        violation,
    }
}
