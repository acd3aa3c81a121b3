//! The safety invariants, one per file, and the [`Witness`], the test oracle that checks them. It
//! observes every turn (event loop iteration), outgoing message, node start and response.

mod acknowledged;
mod commit_on_quorum;
mod doubt;
mod durability;
mod durable_match;
mod elected;
mod election_safety;
mod eviction;
mod leader_completeness;
mod ledger;
mod log_matching;
mod making_way;
mod milestones;
mod monotonicity;
mod one_outcome;
mod one_step;
mod one_vote;
mod own_term;
mod permissions;
mod read_floor;
mod state_machine_safety;
mod vote_up_to_date;

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt;

use raft_core::{Index, LogId, Message, Node, NodeId, Payload, Term, Token};
use raft_replica::{Answer, OpenReport, Replica};

use crate::machine::SimStore;
use crate::scenario::{Sabotage, Scenario};
use crate::sometimes::{Mark, Sometimes, StoreMark};
use crate::trace::Trace;
pub(crate) use ledger::checksum;
pub use ledger::{Committed, DiskModel, Ledger, RecoveredState, has_quorum};
pub use one_outcome::Pending;

/// A process generation, incremented on each node start. Events for one generation never reach a
/// later one.
pub type Life = u64;

/// A violated invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The property that does not hold.
    pub property: &'static str,
    /// The observation that violates it.
    pub what: String,
}

/// A node after a turn.
pub struct View<'a> {
    /// The node.
    pub id: NodeId,
    /// The node's process generation.
    pub life: Life,
    /// The replica.
    pub replica: &'a Replica<SimStore>,
}

/// A property that must always hold. Each method returns a description of the violation, if any.
pub trait Invariant {
    /// The name of the property.
    fn name(&self) -> &'static str;

    /// A node has taken a turn.
    fn on_turn(&mut self, _ledger: &Ledger, _view: &View<'_>) -> Result<(), String> {
        Ok(())
    }

    /// A node has appended this configuration.
    fn on_membership(&mut self, _: &Ledger, _view: &View<'_>, _id: LogId) -> Result<(), String> {
        Ok(())
    }

    /// A node's disk has been wiped or reverted.
    fn on_state_loss(&mut self, _id: NodeId) {}

    /// A node sends a message.
    fn on_send(&mut self, _message: &Message) -> Result<(), String> {
        Ok(())
    }

    /// A node has started.
    fn on_start(
        &mut self,
        _ledger: &mut Ledger,
        _view: &View<'_>,
        _report: &OpenReport,
    ) -> Result<(), String> {
        Ok(())
    }

    /// A read has reached a node.
    fn on_read(&mut self, _ledger: &Ledger, _token: Token) {}

    /// A node responds to a client.
    fn on_answer(&mut self, _ledger: &Ledger, _answer: &Answer) -> Result<(), String> {
        Ok(())
    }
}

/// The invariant checker for one group of nodes, such as the current cluster.
pub struct Witness {
    /// The observed events.
    pub trace: Trace,
    /// How often each coverage mark was hit.
    pub sometimes: Sometimes,
    /// The ground truth about all nodes.
    pub ledger: Ledger,
    /// Requests without an outcome.
    pub pending: Pending,
    /// The node that campaigned in each term.
    candidates: BTreeMap<Term, NodeId>,
    halves: milestones::Halves,
    invariants: Vec<Box<dyn Invariant>>,
    /// Whether checks are disabled.
    blind: bool,
}

impl Witness {
    /// A witness for the nodes of this scenario.
    pub fn new(scenario: &Scenario, trace: Trace) -> Self {
        let mut invariants: Vec<Box<dyn Invariant>> = vec![
            Box::<election_safety::ElectionSafety>::default(),
            Box::<one_vote::OneVote>::default(),
            Box::<log_matching::LogMatching>::default(),
            Box::<state_machine_safety::StateMachineSafety>::default(),
            Box::<commit_on_quorum::CommitOnQuorum>::default(),
            Box::<leader_completeness::LeaderCompleteness>::default(),
            Box::<own_term::OwnTerm>::default(),
            Box::<vote_up_to_date::VoteUpToDate>::default(),
            Box::<durable_match::DurableMatch>::default(),
            Box::<eviction::Eviction>::default(),
            Box::<one_step::OneStep>::default(),
            Box::<monotonicity::Monotonicity>::default(),
            Box::<durability::Durability>::default(),
            Box::<doubt::Doubts>::default(),
            Box::<acknowledged::AcknowledgedWrites>::default(),
            Box::<read_floor::ReadFloor>::default(),
            Box::<permissions::Permissions>::default(),
        ];
        // Forged votes would trip this invariant immediately. The test must show that other
        // invariants catch the consequences.
        if scenario.sabotage != Some(Sabotage::ForgedVotes) {
            invariants.push(Box::<elected::ElectedByMajority>::default());
        }
        if scenario.priorities.is_enabled() {
            invariants.push(Box::new(making_way::MakingWay::new(scenario.priorities.clone())));
        }
        Self {
            trace,
            sometimes: Sometimes::default(),
            ledger: Ledger::new(&scenario.ids(), scenario.bootstrap()),
            pending: Pending::default(),
            candidates: BTreeMap::new(),
            halves: milestones::Halves::default(),
            invariants,
            blind: false,
        }
    }

    /// A witness that counts events and checks nothing.
    pub fn blind(scenario: &Scenario) -> Self {
        let mut witness = Self::new(scenario, Trace::new(None));
        witness.disable_checks();
        witness
    }

    /// Only counts events from now on.
    pub fn disable_checks(&mut self) {
        self.invariants.clear();
        self.blind = true;
    }

    /// A witness for a cluster bootstrapped from a survivor of another cluster.
    pub fn heir(scenario: &Scenario, recovered_state: RecoveredState) -> Self {
        let mut witness = Self::new(scenario, Trace::new(None));
        witness.ledger.inherit(scenario.bootstrap(), recovered_state);
        witness
    }

    /// A node has taken a turn.
    pub fn on_turn(&mut self, view: &View<'_>) -> Result<(), Violation> {
        if self.blind {
            return Ok(());
        }
        let known = self.ledger.memberships().len();
        let committed = self.ledger.all_committed().len();
        self.ledger
            .on_turn(view)
            .map_err(Violation::named("snapshots cover only committed entries"))?;
        milestones::count(&self.ledger, known, view, &mut self.sometimes);
        self.halves.count(&self.ledger, view, &mut self.sometimes);
        if view.node().peer_needs_new_snapshot() {
            self.sometimes.hit_store(StoreMark::EvictedEntryNeeded);
        }
        let newly_committed = &self.ledger.all_committed()[committed..];
        let is_following = view.node().leader().is_some_and(|leader| leader != view.id);
        if is_following && newly_committed.iter().any(|new| new.entry.id.term == new.in_term) {
            self.sometimes.hit_store(StoreMark::CommittedByFollower);
        }
        let committed_later =
            newly_committed.iter().filter(|new| new.entry.id.term < new.in_term).count();
        self.sometimes.add(Mark::CommittedLater, committed_later as u64);
        self.check_all(|invariant, ledger| invariant.on_turn(ledger, view))
    }

    /// A node's active configuration changed in its last turn.
    pub fn on_membership(&mut self, view: &View<'_>) -> Result<(), Violation> {
        let node = view.node();
        for index in (self.ledger.commit().next().0..=node.last().index.0).map(Index) {
            let Some(entry) = node.entry(index) else { continue };
            if let Payload::Config(membership) = &entry.payload {
                self.ledger.on_membership(entry.id, membership);
                self.check_all(|invariant, ledger| {
                    invariant.on_membership(ledger, view, entry.id)
                })?;
            }
        }
        Ok(())
    }

    /// A node's disk is wiped.
    pub fn on_wipe(&mut self, id: NodeId) {
        self.ledger.wipe(id);
        for invariant in &mut self.invariants {
            invariant.on_state_loss(id);
        }
    }

    /// A node's disk is reverted to these contents.
    pub fn on_revert(&mut self, id: NodeId, disk: DiskModel) {
        self.ledger.revert(id, disk);
        for invariant in &mut self.invariants {
            invariant.on_state_loss(id);
        }
    }

    /// A node sends a message.
    pub fn on_send(&mut self, message: &Message) -> Result<(), Violation> {
        self.check_all(|invariant, _| invariant.on_send(message))
    }

    /// A node has started.
    pub fn on_start(&mut self, view: &View<'_>, report: &OpenReport) -> Result<(), Violation> {
        self.check_all(|invariant, ledger| invariant.on_start(ledger, view, report))
    }

    /// A read has reached a node.
    pub fn on_read(&mut self, token: Token) {
        for invariant in &mut self.invariants {
            invariant.on_read(&self.ledger, token);
        }
    }

    /// Whether this witness's checks are disabled.
    pub fn is_blind(&self) -> bool {
        self.blind
    }

    /// A node campaigns.
    pub fn on_campaign(&mut self, id: NodeId, term: Term) {
        if self.candidates.insert(term, id).is_some_and(|other| other != id) {
            self.sometimes.hit(Mark::SplitVote);
        }
    }

    /// A node responds to a client.
    pub fn on_answer(&mut self, id: NodeId, answer: &Answer) -> Result<(), Violation> {
        if self.blind {
            return Ok(());
        }
        self.pending
            .answered(answer.token, id)
            .map_err(Violation::named("every request has one outcome"))?;
        self.check_all(|invariant, ledger| invariant.on_answer(ledger, answer))
    }

    fn check_all(
        &mut self,
        mut check: impl FnMut(&mut dyn Invariant, &mut Ledger) -> Result<(), String>,
    ) -> Result<(), Violation> {
        for invariant in &mut self.invariants {
            check(&mut **invariant, &mut self.ledger)
                .map_err(Violation::named(invariant.name()))?;
        }
        Ok(())
    }
}

impl View<'_> {
    /// The consensus state of the node.
    pub fn node(&self) -> &Node {
        self.replica.node()
    }
}

impl Violation {
    /// Returns a constructor for violations of this property.
    pub fn named(property: &'static str) -> impl Fn(String) -> Self {
        move |what| Self { property, what }
    }

    /// Describes a failed assertion.
    pub(crate) fn from_panic(panic: &(dyn Any + Send)) -> Self {
        let text = panic.downcast_ref::<String>().cloned();
        let text = text.or_else(|| panic.downcast_ref::<&str>().map(|text| (*text).to_owned()));
        let what = text.unwrap_or_else(|| "a panic without a message".to_owned());
        Self::named("no assertion fails")(what)
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.property, self.what)
    }
}
