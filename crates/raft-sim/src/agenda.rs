//! The schedule of the simulation: one queue of events, and the state that all parts of the world
//! share.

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

/// An event of the simulation.
pub enum Event {
    /// An input reaches a machine from outside the cluster.
    Arrive(NodeId, Arrival),
    /// A message of this process reaches a machine.
    Deliver(NodeId, Sender, Message),
    /// A node's own disk or writer reports to the node, if the process still lives.
    Complete(NodeId, Life, Arrival),
    /// A node processes its waiting inputs.
    Wake(NodeId, Life),
    /// A node's log writer writes the log records that have gathered.
    Write(NodeId, Life),
    /// A node does its next piece of work on snapshot files.
    Snapshot(NodeId, Life),
    /// A node prepares a segment of its log.
    Prepare(NodeId, Life),
    /// A node's log writer looks for free space, unless it has written since. The number is that of
    /// the writer's idle period.
    LookForSpace(NodeId, Life, u64),
    /// A node starts.
    Start(NodeId),
    /// The reply of a node of this party reaches its client.
    Answer(Party, Token, Outcome),
    /// The client at this position acts, if it is still in the step with this number.
    Client(usize, u64),
    /// The operator removes members whose disks are lost.
    Operator,
    /// The event of the plan at this position.
    Act(usize),
    /// These links are repaired, unless all links were repaired since the cut. The number counts
    /// the repairs of all links before the cut.
    Mend(u64, Vec<Path>),
    /// A disk is as fast as before.
    Hasten(NodeId),
    /// A disk has free space again.
    Free(NodeId),
    /// The process on a copied disk ends for good.
    EndCopy(NodeId),
}

/// A process, named by its machine and its life.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sender {
    /// The machine.
    pub at: NodeId,
    /// The process among those that the machine has started.
    pub life: Life,
}

/// The group to which a process belongs. Each party has invariants of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Party {
    /// The cluster that the clients use.
    Cluster,
    /// The cluster that lost its majority for good before an operator founded a new cluster from a
    /// survivor.
    Former,
    /// Processes on copied disks. The simulator demands nothing of them, but the cluster must work
    /// in spite of them.
    Copies,
}

/// An input of a replica.
pub enum Arrival {
    /// A peer sent this message.
    Message(Message),
    /// A client sent this request.
    Ask(Token, Ask),
    /// The log's writer has finished all writes up to this number.
    Persisted(u64),
    /// The amount of free space for the log has changed.
    Space,
    /// A piece of work on snapshot files is done.
    Snapshot(SnapshotDone<SimStore>),
    /// The connection to this peer broke, and another attempt was refused.
    PeerDown(NodeId),
}

/// The state that all parts of the world share.
pub struct Env {
    /// The time of the simulation, in microseconds.
    pub now_us: u64,
    /// The settings that follow from the seed.
    pub scenario: Scenario,
    /// The links between the nodes.
    pub network: Network,
    /// Checks the invariants of the cluster.
    pub witness: Witness,
    /// Decides how a test makes the network change messages.
    saboteur: Rng,
    /// Whether faults still happen.
    pub faulty: bool,
    /// The witnesses of the other parties.
    others: BTreeMap<Party, Witness>,
    queue: BTreeMap<(u64, u64), Event>,
    /// The number of events scheduled so far. `queue` is sorted by time, and then by this number.
    scheduled: u64,
}

impl Env {
    /// An empty agenda.
    pub fn new(scenario: Scenario, witness: Witness) -> Self {
        Self {
            now_us: 0,
            network: Network::new(&scenario),
            saboteur: Rng::stream(scenario.seed, "saboteur"),
            witness,
            faulty: true,
            others: BTreeMap::from([(Party::Copies, Witness::blind(&scenario))]),
            queue: BTreeMap::new(),
            scheduled: 0,
            scenario,
        }
    }

    /// Runs `happen` for a process of this party, while the party's own witness checks the
    /// invariants.
    pub fn among<T>(&mut self, party: Party, happen: impl FnOnce(&mut Self) -> T) -> T {
        self.exchange(party);
        let what = happen(self);
        self.exchange(party);
        what
    }

    fn exchange(&mut self, party: Party) {
        if let Some(other) = self.others.get_mut(&party) {
            std::mem::swap(&mut self.witness, other);
            // All witnesses write to the same trace.
            std::mem::swap(&mut self.witness.trace, &mut other.trace);
            std::mem::swap(&mut self.witness.sometimes, &mut other.sometimes);
        }
    }

    /// Lets `successor` watch the cluster from now on. The previous witness watches the remaining
    /// processes of the former cluster.
    pub fn succeed(&mut self, successor: Witness) {
        let mut former = std::mem::replace(&mut self.witness, successor);
        std::mem::swap(&mut self.witness.trace, &mut former.trace);
        std::mem::swap(&mut self.witness.sometimes, &mut former.sometimes);
        self.others.insert(Party::Former, former);
    }

    /// Whether the cluster was founded from a survivor of another cluster.
    pub fn has_former(&self) -> bool {
        self.others.contains_key(&Party::Former)
    }

    /// Counts an event of transactions, watches or leases.
    pub(crate) fn note_store(&mut self, mark: StoreMark) {
        self.witness.sometimes.hit_store(mark);
    }

    /// Schedules an event `delay_us` from now.
    pub fn after(&mut self, delay_us: u64, event: Event) {
        self.at(self.now_us + delay_us, event);
    }

    /// Schedules an event at `at_us`. Events of the same instant happen in the order in which they
    /// were scheduled.
    pub fn at(&mut self, at_us: u64, event: Event) {
        self.scheduled += 1;
        self.queue.insert((at_us.max(self.now_us), self.scheduled), event);
    }

    /// Takes the next event, and moves the clock to it, unless it is later than `until_us`.
    pub fn next(&mut self, until_us: u64) -> Option<Event> {
        let next = self.queue.first_entry()?;
        let (at_us, _) = *next.key();
        if until_us < at_us {
            return None;
        }
        self.now_us = at_us;
        Some(next.remove())
    }

    /// Sends messages of a process to the addresses that the log names for their recipients. These
    /// are the machines with the recipients' ids.
    pub fn send(&mut self, by: Sender, messages: Vec<Message>) -> Result<(), Violation> {
        for mut message in messages {
            self.witness.on_send(&message)?;
            self.sabotage(&mut message);
            let to = message.to;
            let link = (by.at, to);
            let sometimes = &mut self.witness.sometimes;
            for at_us in self.network.arrivals(self.now_us, link, sometimes) {
                self.at(at_us, Event::Deliver(to, by, message.clone()));
            }
        }
        Ok(())
    }

    /// Changes a message as a test demands, to prove that the invariants notice it.
    fn sabotage(&mut self, message: &mut Message) {
        match (self.scenario.sabotage, &mut message.body) {
            // A refusal in a later term would end the campaign, whether it says yes or no.
            (
                Some(Sabotage::ForgedVotes),
                Body::VoteReply(VoteReply { granted, asked })
                | Body::PreVoteReply(VoteReply { granted, asked }),
            ) if message.term <= *asked => *granted = true,
            (Some(Sabotage::ForgedEntries), Body::Append(append)) => {
                let mut entries = append.entries.to_vec();
                if let Some(Entry { payload, .. }) = entries.last_mut()
                    && self.saboteur.chance(50)
                {
                    *payload = Payload::Noop;
                    append.entries = entries.into();
                }
            }
            _ => (),
        }
    }
}
