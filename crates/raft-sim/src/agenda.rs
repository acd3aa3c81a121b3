//! The event queue of the discrete-event simulation, and the state shared by all its components.

use std::collections::BTreeMap;

use raft_core::{Body, Entry, Message, NodeId, Payload, Token, VoteReply};
use raft_replica::{Outcome, SnapshotDone};

use crate::client::Ask;
pub use crate::invariants::Life;
use crate::invariants::{Violation, Witness};
use crate::machine::SimStore;
use crate::network::{Network, Path};
use crate::rng::Rng;
use crate::scenario::{Sabotage, Scenario};
use crate::sometimes::StoreMark;

/// A simulation event.
pub enum Event {
    /// An input reaches a machine from outside the cluster.
    Arrive(NodeId, Arrival),
    /// A message from this process reaches a machine.
    Deliver(NodeId, Sender, Message),
    /// A node receives an I/O completion, if the process is still alive.
    Complete(NodeId, Life, Arrival),
    /// A node processes its pending inputs.
    Wake(NodeId, Life),
    /// A node's WAL writer writes the queued records.
    Write(NodeId, Life),
    /// A node runs its next snapshot job.
    Snapshot(NodeId, Life),
    /// A node preallocates a WAL segment.
    Prepare(NodeId, Life),
    /// A node's WAL writer writes the trailer and probes for free space, unless it has written in
    /// the meantime. The number identifies the writer's idle period.
    LookForSpace(NodeId, Life, u64),
    /// A node starts.
    Start(NodeId),
    /// A response from a node in this party reaches its client.
    Answer(Party, Token, Outcome),
    /// The timer of the client at this index fires. It is ignored if the client's step counter no
    /// longer has the given value.
    Client(usize, u64),
    /// Running nodes scrub their files, and nodes with corrupt files try to start again.
    Upkeep,
    /// The plan event at this index.
    Act(usize),
    /// These links heal, unless the whole network has healed since they were cut. The number counts
    /// the network-wide heals before the cut.
    Mend(u64, Vec<Path>),
    /// A disk returns to its normal speed.
    Hasten(NodeId),
    /// A disk has free space again.
    Free(NodeId),
    /// The process on a copied disk exits permanently.
    EndCopy(NodeId),
}

/// A process, identified by its machine and generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sender {
    /// The machine.
    pub at: NodeId,
    /// The process generation on that machine.
    pub life: Life,
}

/// The group that a process belongs to: the current cluster, a former cluster, or the processes on
/// copied disks. Each party has a separate invariant checker ([`Witness`]).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Party {
    /// The cluster that the clients use.
    Cluster,
    /// The cluster that permanently lost its quorum before an operator bootstrapped a new one from
    /// a survivor.
    Former,
    /// Processes on copied disks. They are not checked, but the cluster must tolerate them.
    Copies,
}

/// An input to a replica.
pub enum Arrival {
    /// A peer sent this message.
    Message(Message),
    /// A client sent this request.
    Ask(Token, Ask),
    /// The WAL writer has completed all writes up to this sequence number.
    Persisted(u64),
    /// The free space for the WAL has changed.
    Space,
    /// A snapshot job has completed.
    Snapshot(SnapshotDone<SimStore>),
    /// The connection to this peer broke, and a reconnect was refused.
    PeerDown(NodeId),
}

/// The state shared by all simulated components.
pub struct Env {
    /// The simulated time, in microseconds.
    pub now_us: u64,
    /// The settings derived from the seed.
    pub scenario: Scenario,
    /// The links between the nodes.
    pub network: Network,
    /// Checks the invariants of the cluster.
    pub witness: Witness,
    /// Randomness for tests that tamper with messages.
    sabotage_rng: Rng,
    /// Whether faults are still being injected.
    pub faulty: bool,
    /// The invariant checkers for the other parties.
    others: BTreeMap<Party, Witness>,
    queue: BTreeMap<(u64, u64), Event>,
    /// The number of events scheduled so far. `queue` is sorted by time, and then by this number.
    scheduled: u64,
}

impl Env {
    /// Creates an environment with an empty event queue.
    pub fn new(scenario: Scenario, witness: Witness) -> Self {
        Self {
            now_us: 0,
            network: Network::new(&scenario),
            sabotage_rng: Rng::stream(scenario.seed, "saboteur"),
            witness,
            faulty: true,
            others: BTreeMap::from([(Party::Copies, Witness::blind(&scenario))]),
            queue: BTreeMap::new(),
            scheduled: 0,
            scenario,
        }
    }

    /// Runs `action` with this party's invariant checker temporarily installed as `self.witness`.
    pub fn among<T>(&mut self, party: Party, action: impl FnOnce(&mut Self) -> T) -> T {
        self.swap_witness(party);
        let result = action(self);
        self.swap_witness(party);
        result
    }

    fn swap_witness(&mut self, party: Party) {
        if let Some(other) = self.others.get_mut(&party) {
            std::mem::swap(&mut self.witness, other);
            // All witnesses write to the same trace.
            std::mem::swap(&mut self.witness.trace, &mut other.trace);
            std::mem::swap(&mut self.witness.sometimes, &mut other.sometimes);
        }
    }

    /// Makes `successor` the cluster's witness. The previous witness keeps checking the former
    /// cluster's remaining processes.
    pub fn succeed(&mut self, successor: Witness) {
        let mut former = std::mem::replace(&mut self.witness, successor);
        std::mem::swap(&mut self.witness.trace, &mut former.trace);
        std::mem::swap(&mut self.witness.sometimes, &mut former.sometimes);
        self.others.insert(Party::Former, former);
    }

    /// Whether the cluster was bootstrapped from a survivor of another cluster.
    pub fn has_former(&self) -> bool {
        self.others.contains_key(&Party::Former)
    }

    /// Counts a transaction, watch or lease event.
    pub(crate) fn hit_store_mark(&mut self, mark: StoreMark) {
        self.witness.sometimes.hit_store(mark);
    }

    /// Schedules an event `delay_us` from now.
    pub fn after(&mut self, delay_us: u64, event: Event) {
        self.at(self.now_us + delay_us, event);
    }

    /// Schedules an event at `at_us`. Simultaneous events run in FIFO order.
    pub fn at(&mut self, at_us: u64, event: Event) {
        self.scheduled += 1;
        self.queue.insert((at_us.max(self.now_us), self.scheduled), event);
    }

    /// Pops the next event and advances the clock to it, unless it is later than `until_us`.
    pub fn next(&mut self, until_us: u64) -> Option<Event> {
        let next = self.queue.first_entry()?;
        let (at_us, _) = *next.key();
        if until_us < at_us {
            return None;
        }
        self.now_us = at_us;
        Some(next.remove())
    }

    /// Sends a process's messages to the addresses recorded in the log, that is, to the machines
    /// with the recipients' IDs.
    pub fn send(&mut self, by: Sender, messages: Vec<Message>) -> Result<(), Violation> {
        for mut message in messages {
            self.witness.on_send(&message)?;
            self.sabotage(&mut message);
            let to = message.to;
            let link = (by.at, to);
            let sent_us = self.network.transmit(self.now_us, link, &message);
            let sometimes = &mut self.witness.sometimes;
            for at_us in self.network.arrivals(sent_us, link, sometimes) {
                self.at(at_us, Event::Deliver(to, by, message.clone()));
            }
        }
        Ok(())
    }

    /// Tampers with a message if a test requests it, to prove that the invariants catch it.
    fn sabotage(&mut self, message: &mut Message) {
        match (self.scenario.sabotage, &mut message.body) {
            // A response from a later term would end the campaign, granted or not.
            (
                Some(Sabotage::ForgedVotes),
                Body::VoteReply(VoteReply { granted, asked })
                | Body::PreVoteReply(VoteReply { granted, asked }),
            ) if message.term <= *asked => *granted = true,
            (Some(Sabotage::ForgedEntries), Body::Append(append)) => {
                let mut entries = append.entries.to_vec();
                if let Some(Entry { payload, .. }) = entries.last_mut()
                    && self.sabotage_rng.chance(50)
                {
                    *payload = Payload::Noop;
                    append.entries = entries.into();
                }
            }
            _ => (),
        }
    }
}
