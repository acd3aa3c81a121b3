//! Bounded exhaustive exploration. The explorer runs the real consensus core through every possible
//! order of events, within bounds, and checks the invariants after every step.
//!
//! # What is explored
//!
//! A state holds each node (the real [`raft_core::Node`]), the contents of its disk, and the
//! messages under way. From a state, any of these steps may come next:
//!
//! * any message that was ever sent arrives: in any order, any number of times, or never;
//! * a timer of a node expires: a follower or candidate starts an election, or a leader that has
//!   not heard from a majority for an election timeout steps down; a leader's next heartbeat is
//!   due;
//! * a follower is told, rightly or wrongly, that its leader's process is gone;
//! * a write becomes durable, and the messages that waited for it leave; the node hears that the
//!   write is durable;
//! * a process crashes, loses all data that is not durable, and starts again;
//! * a client proposes a command or begins a read at a leader.
//!
//! The node processes each input separately. The simulator covers several inputs at once, and also
//! snapshots, lost disks, membership changes and leadership transfers. Reads begin only at leaders,
//! because a network that repeats every message could make a follower forward the same read for
//! ever.
//!
//! # Time
//!
//! A node uses its clock only to compare it with deadlines. So each node's clock stands still until
//! the explorer decides that a deadline of the node has passed. For this one step, the clock shows
//! exactly the time of the deadline. The clocks of different nodes are independent, so they can do
//! everything that real clocks can do, and more: any drift, any pause, any delay. A state contains
//! a point in time only as "in the future" or "past".
//!
//! The explorer removes the random part of the election timeout. An election may therefore begin at
//! the earliest possible moment, even while a write is under way. A longer timeout would make only
//! two differences. First, the write may become so old that the node considers its disk stalled,
//! and waits; this only removes possibilities. Second, a follower may help to depose the leader
//! without campaigning itself. [`Bounds::lapses`] covers that case: it makes the random part longer
//! than everything else, and turns the end of the minimal timeout into a step of its own.
//!
//! # Which states are left out, and why no violation is lost
//!
//! Two facts support most reductions. First, messages under way stay under way, and *additional
//! messages never remove a possibility*. Second, an event at a node affects other nodes only
//! through the messages that this node sends. Every rule is checked on each state that is found. A
//! rule concerns either a single node, the history (which only grows), or the logs and disks of all
//! nodes together.
//!
//! **Names.** The explorer treats states that differ only in the names of the nodes as the same
//! state. Fingerprints have 64 bits (see `fingerprint`), so among `n` states two different states
//! share a fingerprint with a probability of about n²/2⁶⁵: [`Exploration::chance_missed`].
//!
//! **Writes** ([`Reduction::Writes`]). A write becomes durable at once or never. The moment of
//! durability is visible only through the messages that waited for it, and to a process that starts
//! again. If a write becomes durable before the crash, it may as well do so at once: then its
//! messages are under way earlier, which only adds possibilities. If it does not, no later write of
//! that process does either, because the disk writes in order. So before any step that writes, the
//! explorer may decide that the node's disk keeps nothing from now on (the node is *doomed*) and
//! that a crash will follow. Until the crash, the node continues, and sends all messages that do
//! not wait for the disk. If a doomed node learns something without sending a message about it, the
//! same node also learns it in the state where its disk is not doomed. This reduction weakens a
//! single rule, the rule that committed entries are on a majority of disks. The explorer does not
//! check it between a write and the moment when that write becomes durable; where a crash could
//! make a difference, the doomed disk shows it.
//!
//! A follower or candidate hears at once that a write is durable, unless the bounds allow
//! heartbeats or reads: the replies to heartbeats contain the durable index. A follower does
//! nothing else with this information. A candidate may become leader; but instead of hearing later
//! that its own vote is durable, it may receive the deciding vote later, which is another order of
//! messages. A leader hears of its durable writes when the explorer decides so.
//!
//! A doomed node that is not a leader and can no longer start an election sends nothing more than
//! answers to pre-vote requests. It sends these first, and its crash follows at once. A crash can
//! change places with events at other nodes.
//!
//! **Messages** ([`Reduction::All`]). If a message makes its recipient send something but does not
//! change the recipient, it arrives at once: it only adds messages. A message that can have no
//! effect, now or later, is *dead*, and the explorer removes it. The module `dead_messages` says
//! which messages are dead, and why. These statements about the core are assumptions, so
//! [`audit()`] tests them: for every state of a node that a search reaches and for every message,
//! and also after every further event at that node.
//!
//! **Dominated states.** The explorer skips a state if it has found another state with the same
//! nodes and the same history that has at least all its messages and whose bounds allow at least as
//! much.
//!
//! **Order.** Independent events at different nodes lead to the same state in either order, so the
//! explorer follows only one order. `Search::comes_in_turn` says which order, and why the state is
//! still found.
//!
//! Tests check these arguments. [`Reduction::Nothing`] ignores only the names of nodes, and must
//! find the same number of [`Exploration::views`]. [`Reduction::Writes`] keeps the same states of
//! the nodes, and must find the same number of [`Exploration::scenes`]. And an exploration must find
//! deliberate errors: see [`BrokenRule`].

mod action;
mod audit;
mod bits;
mod broken_rule;
mod dead_messages;
mod fingerprint;
mod machine;
mod rules;
mod search;
mod tables;
mod trace;
mod visited;

use std::mem;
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
    /// The number of commands that clients propose. Each term adds an entry of its own.
    pub entries: u8,
    /// The number of expired timeouts of followers, candidates and leaders together.
    pub timeouts: u8,
    /// The number of times that a follower is told that its leader's process is gone.
    pub hints: u8,
    /// The number of crashes.
    pub crashes: u8,
    /// The number of heartbeats that leaders send because they are due.
    pub heartbeats: u8,
    /// The number of reads.
    pub reads: u8,
    /// Whether a follower may wait for an election timeout and still not campaign. Such a node
    /// helps to depose a leader; in exchange, it never campaigns while a write is under way.
    pub lapses: bool,
    /// The maximum number of entries in an append message.
    pub append_entries: usize,
    /// How many redundant states the explorer leaves out.
    pub reduction: Reduction,
    /// A deliberate error that the exploration must find.
    pub broken_rule: Option<BrokenRule>,
    /// The number of states after which the explorer gives up.
    pub states: usize,
}

/// Explores everything within the bounds, and then tests the assumptions by which the explorer left
/// out messages and nodes, in every state of a node that it reached. The result is the number of
/// tested assumptions, or an assumption that is wrong.
pub fn audit(bounds: Bounds) -> Result<u64, Violation> {
    let mut search = Search::new(bounds);
    while !search.frontier.is_empty() {
        for waiting in mem::take(&mut search.frontier) {
            search.expand(&waiting).map_err(|(_, found)| found)?;
        }
    }
    audit::audit(&mut search)
}

/// How many redundant states the explorer leaves out. With a weaker reduction, it finds the same
/// violations, but much later.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Reduction {
    /// Only states that differ in the names of the nodes.
    Nothing,
    /// Also states that differ in the moment at which a write becomes durable.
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
    /// The length of the longest among the shortest paths to each state.
    pub depth: u64,
    /// The number of different views of the cluster: role, term, log and commit index of each node,
    /// whatever its name. A reduced exploration finds as many views as a complete exploration.
    pub views: usize,
    /// The number of different combinations of nodes' states and history, whatever the messages
    /// under way. [`Reduction::Writes`] and [`Reduction::All`] find the same number.
    pub scenes: usize,
    /// The number of different states of a single node.
    pub node_states: usize,
    /// The number of different messages.
    pub messages: usize,
    /// How often the explorer ran the core itself.
    pub runs: usize,
    /// The number of different sets of messages under way.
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
    /// The number of states whose successors are not explored yet.
    pub waiting: usize,
    /// The number of steps from the first state.
    pub depth: u64,
    /// The time since the exploration began.
    pub elapsed: Duration,
}

impl Bounds {
    /// The ids of the nodes.
    pub(crate) fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=self.nodes).map(NodeId)
    }
}

impl Exploration {
    /// The probability that the explorer treated two different states as the same state.
    pub fn chance_missed(&self) -> f64 {
        let states = f64::from(u32::try_from(self.states).unwrap_or(u32::MAX));
        states * states / 2_f64.powi(65)
    }
}

/// The number of the state that the explorer expands. A failed assertion of the core ends a release
/// build at once, and the path to this state must not be lost. See [`way`].
pub static LOOKING_AT: AtomicU32 = AtomicU32::new(0);

/// The path by which an exploration within these bounds first reached the state with this number.
pub fn way(bounds: Bounds, number: u32) -> Vec<String> {
    let mut search = Search::new(bounds);
    let wanted = usize::try_from(number).expect("it is a position");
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
    let way = search.way_to(number);
    trace::describe(&mut search, &way)
}

/// Explores everything within the bounds, or up to the first violation. It calls `progress` now and
/// then.
pub fn explore(bounds: Bounds, mut progress: impl FnMut(Progress)) -> Exploration {
    const STATES_PER_PROGRESS: usize = 10_000;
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
                let mut way = search.way_to(waiting.number);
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
