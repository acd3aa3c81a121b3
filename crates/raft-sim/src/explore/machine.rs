//! A single node: the real [`Node`], its disk and its clock.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use raft_core::{
    Apply, Body, ClusterId, Config, Doubt, Entry, Extension, HardState, Incarnation, Index, Input,
    Instant, LogId, MemberId, Membership, MembershipChange, Message, Node, NodeId, Persist,
    Proposal, Restored, RoleName, Term, Token,
};

use super::broken_rule::BrokenRule;
use super::dead_messages::node_index;
use super::fingerprint::Times;
use super::{Reduction, Scope};

// Durations in microseconds. A clock advances by only one microsecond per input, until the explorer
// fires a timer. Each duration is far longer than any sum of shorter durations within any bounds,
// so no timer fires by itself.
const HEARTBEAT_US: u64 = 1 << 20;
const FAILOVER_STAGGER_US: u64 = 1 << 40;
pub(super) const TIMEOUT_US: u64 = 1 << 50;
const JITTER_US: u64 = 1 << 55;

/// A node, its disk and its clock.
#[derive(Clone, Debug)]
pub(super) struct Machine {
    id: NodeId,
    now: Instant,
    /// The number of restarts.
    starts: u64,
    /// The leader that this node is in contact with. The node has heard from it in the current
    /// term, and has since neither timed out nor been notified that it is down.
    pub(super) hears: Option<NodeId>,
    /// The commit index that the node assumes under a broken rule.
    pub(super) claims: Index,
    /// The ReadIndex requests that this node has handled as a leader: sender, nonce and number.
    read_requests: BTreeSet<(NodeId, u64, u64)>,
    /// The processes in doubt that this node has heard from, oldest first.
    doubts: Vec<(NodeId, Doubt)>,
    pub(super) node: Node,
    pub(super) disk: Disk,
}

/// A disk's contents and in-flight writes.
#[derive(Clone, Debug, Default)]
pub(super) struct Disk {
    /// The durable term, vote and known peers.
    pub(super) hard: HardState,
    /// The durable log.
    pub(super) entries: Vec<Entry>,
    /// The entries that the disk held before it was reverted.
    pub(super) forgotten: BTreeSet<LogId>,
    /// Writes that are not durable yet, oldest first.
    pub(super) writing: VecDeque<Persist>,
    /// Durable writes not yet reported to the node, oldest first.
    pub(super) synced: VecDeque<Synced>,
    /// Whether the disk persists nothing until the process crashes. The crash loses everything
    /// written in between.
    pub(super) doomed: bool,
}

/// A durable write.
#[derive(Clone, Debug)]
pub(super) struct Synced {
    seq: u64,
}

/// An event at a single node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum NodeEvent {
    /// A message arrives.
    Deliver(Box<Message>),
    /// An extension arrives.
    DeliverExtension(Box<Extension>),
    /// A follower or candidate times out, or a leader has not heard from a quorum for an election
    /// timeout.
    Timeout,
    /// A follower has not heard from its leader for an election timeout, but its own timer has not
    /// fired.
    Lapse,
    /// A follower is notified, rightly or wrongly, that its leader is down.
    Hint,
    /// A leader's next heartbeat is due.
    Heartbeat,
    /// The oldest write becomes durable, which releases the messages waiting for it.
    Sync,
    /// The node is notified of its oldest unreported durable write.
    Persisted,
    /// The process crashes, loses its in-flight writes, and restarts.
    Crash,
    /// The process restarts in doubt, from a disk whose log ends at this index.
    Revert(Index),
    /// A client proposes a command.
    Propose(u8),
    /// A client starts a read.
    Read(u8),
    /// A leader delegates a commit to this peer.
    Delegate(NodeId),
    /// An operator transfers leadership to this node.
    Transfer(NodeId),
    /// An operator demotes this voter to a learner.
    Demote(NodeId),
}

/// A message, and the disk contents when it was sent.
#[derive(Debug)]
pub(super) struct SentMessage {
    pub(super) message: Message,
    pub(super) term: Term,
    pub(super) vote: Option<NodeId>,
    /// The last durable index.
    pub(super) held: Index,
}

/// The effects of an event.
#[derive(Debug, Default)]
pub(super) struct StepEffects {
    /// The messages sent.
    pub(super) sent: Vec<SentMessage>,
    /// The extensions sent.
    pub(super) extensions: Vec<Extension>,
    /// Whether the node started a write with data, rather than just a barrier for messages.
    pub(super) wrote: bool,
    /// The entries that the node delivered to the state machine.
    pub(super) applied: Vec<Entry>,
    /// The reads that the node may serve, and the index that each read must see.
    pub(super) reads: Vec<(Token, Index)>,
    /// The requests that the node rejected.
    pub(super) refused: Vec<Token>,
}

impl Machine {
    /// A node that knows the incarnations of the other nodes, and nothing else.
    fn new(id: NodeId, bounds: &Scope) -> Self {
        let others = bounds.ids().filter(|&other| other != id);
        let member_id = |node| MemberId { node, since: LogId::ZERO };
        let peers = others.map(|other| (member_id(other), INCARNATION)).collect();
        let disk = Disk { hard: HardState { peers, ..HardState::default() }, ..Disk::default() };
        let now = Instant(0);
        let node = start(config(id, 0, bounds), bounds, now, &disk);
        Self {
            id,
            now,
            starts: 0,
            hears: None,
            claims: Index(0),
            read_requests: BTreeSet::new(),
            doubts: Vec::new(),
            node,
            disk,
        }
    }

    /// The nodes of the initial state.
    pub(super) fn cluster(bounds: &Scope) -> Vec<Self> {
        let mut machines: Vec<_> = bounds.ids().map(|id| Self::new(id, bounds)).collect();
        if bounds.starts_with_leader {
            // The heartbeat tells the followers that the leader's first entry is committed.
            for node_event in [NodeEvent::Timeout, NodeEvent::Heartbeat] {
                Self::run_until_idle(&mut machines, node_event, bounds);
            }
        }
        machines
    }

    /// Processes an event on the first node, and then all messages and writes that follow from it.
    fn run_until_idle(machines: &mut [Self], first: NodeEvent, bounds: &Scope) {
        let mut events = VecDeque::from([(0, first)]);
        while let Some((at, node_event)) = events.pop_front() {
            let machine = &mut machines[at];
            let sent = machine.handle_event(node_event, false, bounds).sent;
            for SentMessage { message, .. } in sent {
                events.push_back((node_index(message.to), NodeEvent::Deliver(Box::new(message))));
            }
            if !machine.disk.writing.is_empty() {
                events.push_front((at, NodeEvent::Sync));
            } else if !machine.disk.synced.is_empty() {
                events.push_front((at, NodeEvent::Persisted));
            }
        }
    }

    /// The node's ID.
    pub(super) fn id(&self) -> NodeId {
        self.id
    }

    /// The reference times for fingerprinting this node.
    pub(super) fn times(&self) -> Times {
        Times { now: self.now, deadline: self.node.next_deadline() }
    }

    /// Processes an event. If `loses_writes` is set, a later crash loses all writes from now on.
    pub(super) fn handle_event(
        &mut self,
        node_event: NodeEvent,
        loses_writes: bool,
        bounds: &Scope,
    ) -> StepEffects {
        self.disk.doomed |= loses_writes;
        if matches!(node_event, NodeEvent::Timeout | NodeEvent::Lapse | NodeEvent::Hint) {
            self.hears = None;
        }
        let mut output = StepEffects::default();
        match node_event {
            NodeEvent::Deliver(message) => self.deliver(*message, bounds, &mut output),
            NodeEvent::Timeout if !self.is_leader() => {
                self.advance_to(self.node.next_deadline(), bounds, &mut output);
            }
            NodeEvent::Timeout | NodeEvent::Lapse => {
                self.advance_to(Instant(self.now.0 + TIMEOUT_US), bounds, &mut output);
            }
            NodeEvent::Heartbeat => self.advance_to(self.node.next_deadline(), bounds, &mut output),
            NodeEvent::Hint => {
                if let Some(peer) = self.node.leader() {
                    self.step(Input::PeerDown { peer }, bounds, &mut output);
                }
            }
            NodeEvent::Sync => self.sync(&mut output),
            NodeEvent::Persisted => self.notify_persisted(bounds, &mut output),
            NodeEvent::Crash => self.restart(bounds),
            NodeEvent::Revert(kept) => {
                self.disk.revert(kept);
                self.disk.hard.in_doubt = bounds.broken_rule != Some(BrokenRule::UndetectedReverts);
                self.restart(bounds);
            }
            NodeEvent::Propose(number) => {
                let data = Bytes::copy_from_slice(&[number]);
                let proposal = Proposal { token: token(number), data };
                self.step(Input::Propose(vec![proposal]), bounds, &mut output);
            }
            NodeEvent::Read(number) => self.step(Input::Read(token(number)), bounds, &mut output),
            NodeEvent::DeliverExtension(extension) => {
                self.node.step(self.now, Input::Extension(*extension));
                self.step(Input::Tick, bounds, &mut output);
            }
            NodeEvent::Delegate(to) => {
                self.node.step(self.now, Input::Delegate(to));
                self.step(Input::Tick, bounds, &mut output);
            }
            NodeEvent::Transfer(to) => {
                self.step(Input::Transfer { token: OPERATOR, to: Some(to) }, bounds, &mut output);
            }
            NodeEvent::Demote(id) => {
                let mut target = self.node.membership().clone();
                target.outgoing.clear();
                target.voters.remove(&id);
                target.learners.insert(id);
                let change = MembershipChange {
                    token: OPERATOR,
                    target,
                    from: None,
                    force: true,
                    replaced: None,
                };
                self.step(Input::ChangeMembership(change), bounds, &mut output);
            }
        }
        output
    }

    fn restart(&mut self, bounds: &Scope) {
        self.disk.writing.clear();
        self.disk.synced.clear();
        self.disk.doomed = false;
        self.starts += 1;
        self.hears = None;
        self.claims = Index(0);
        if bounds.broken_rule == Some(BrokenRule::ForgottenVotes) {
            self.disk.hard.vote = None;
        }
        let config = config(self.id, self.starts, bounds);
        self.node = start(config, bounds, self.now, &self.disk);
    }

    /// Records a process in doubt. Returns false if it has a known successor.
    fn accept_process(&mut self, id: NodeId, doubt: Doubt) -> bool {
        if !self.doubts.contains(&(id, doubt)) {
            self.doubts.push((id, doubt));
        }
        self.doubts.iter().rfind(|(known, _)| *known == id) == Some(&(id, doubt))
    }

    fn deliver(&mut self, message: Message, bounds: &Scope, output: &mut StepEffects) {
        let Message { from, term, doubt, .. } = message;
        if self.is_leader() && doubt.is_some_and(|doubt| !self.accept_process(from, doubt)) {
            return;
        }
        let before = self.node.term();
        if let Body::ReadIndex(id) = message.body
            && self.is_leader()
            && term == before
            && !self.read_requests.insert((from, id.start, id.number))
        {
            return;
        }
        let is_from_leader = matches!(message.body, Body::Append(_) | Body::Heartbeat(_));
        self.step(Input::Message(message), bounds, output);
        if is_from_leader && self.node.term() == term {
            self.hears = Some(from);
        } else if self.node.term() != before {
            self.hears = None;
        }
    }

    fn is_leader(&self) -> bool {
        self.node.role() == RoleName::Leader
    }

    fn advance_to(&mut self, deadline: Instant, bounds: &Scope, output: &mut StepEffects) {
        self.now = self.now.max(deadline);
        self.step(Input::Tick, bounds, output);
    }

    fn step(&mut self, input: Input, bounds: &Scope, output: &mut StepEffects) {
        if let Some(before) = bounds.broken_rule.and_then(|rule| rule.before(&self.node, &input)) {
            self.node.step(self.now, before);
        }
        self.node.step(self.now, input);
        // Advance the clock, so that a write starts after the node has picked the election deadline
        // that the write may have to meet.
        self.now = Instant(self.now.0 + 1);
        self.node.step(self.now, Input::Tick);
        let effects = self.node.take_effects();
        if let Some(broken_rule) = bounds.broken_rule {
            self.claims = self.claims.max(broken_rule.committed(&self.node));
        }
        self.send(effects.send, output);
        output.extensions.extend(effects.extensions);
        if let Some(persist) = effects.persist {
            self.write(persist, bounds, output);
        }
        assert!(effects.snapshots.is_empty(), "the explorer does not model snapshots");
        let entries = |apply| match apply {
            Apply::Entries(committed) => committed.entries.to_vec(),
            Apply::Install(meta) => panic!("the explorer does not model snapshots: {meta:?}"),
        };
        output.applied.extend(effects.apply.into_iter().flat_map(entries));
        output.reads.extend(effects.reads.into_iter().map(|ready| (ready.token, ready.index)));
        output.refused.extend(effects.refused.into_iter().map(|(token, _)| token));
        if self.is_notified_eagerly(bounds) && !self.disk.synced.is_empty() {
            self.notify_persisted(bounds, output);
        }
    }

    fn send(&self, mut messages: Vec<Message>, output: &mut StepEffects) {
        // Only the driver reads this flag. It would make equivalent responses look different.
        for message in &mut messages {
            if let Body::HeartbeatReply(reply) = &mut message.body {
                reply.empty = false;
            }
        }
        let Disk { hard: HardState { term, vote, .. }, ref entries, .. } = self.disk;
        let held = Index(u64::try_from(entries.len()).unwrap_or(u64::MAX));
        let sent = messages.into_iter().map(|message| SentMessage { message, term, vote, held });
        output.sent.extend(sent);
    }

    /// Starts a write. In a reduced exploration, it becomes durable immediately or never.
    fn write(&mut self, persist: Persist, bounds: &Scope, output: &mut StepEffects) {
        let merged = self.disk.merge(&persist);
        if merged.is_none() && !is_only_messages(&persist) {
            output.wrote = true;
        }
        match merged {
            _ if self.disk.doomed => self.drop_write(persist, bounds, output),
            Some(messages) => self.send(messages, output),
            None => {
                self.disk.writing.push_back(persist);
                if bounds.reduction != Reduction::Nothing {
                    self.sync(output);
                }
            }
        }
    }

    /// Handles a write that never becomes durable.
    fn drop_write(&mut self, persist: Persist, bounds: &Scope, output: &mut StepEffects) {
        match bounds.broken_rule {
            Some(BrokenRule::EarlyPromises) => self.send(persist.then_send, output),
            Some(BrokenRule::LyingDisks) => self.disk.synced.push_back(Synced { seq: persist.seq }),
            _ => (),
        }
    }

    fn sync(&mut self, output: &mut StepEffects) {
        if let Some(messages) = self.disk.sync() {
            self.send(messages, output);
        }
    }

    fn notify_persisted(&mut self, bounds: &Scope, output: &mut StepEffects) {
        if let Some(Synced { seq }) = self.disk.synced.pop_front() {
            self.step(Input::Persisted { seq }, bounds, output);
        }
    }

    /// Whether the timing of durability notifications is irrelevant (see [`super`]), or out of
    /// scope.
    fn is_notified_eagerly(&self, bounds: &Scope) -> bool {
        let is_irrelevant = bounds.reduction != Reduction::Nothing
            && !bounds.has_active_followers()
            && bounds.nodes > 1
            && !self.is_leader();
        is_irrelevant || bounds.starts_with_leader
    }
}

impl Disk {
    /// The sequence numbers of the in-flight writes.
    pub(super) fn writes(&self) -> Vec<u64> {
        let synced = self.synced.iter().map(|synced| synced.seq);
        synced.chain(self.writing.iter().map(|persist| persist.seq)).collect()
    }

    /// Returns to a state in which the log ended at `kept`.
    fn revert(&mut self, kept: Index) {
        let is_lost = |entry: &mut Entry| kept < entry.id.index;
        self.forgotten.extend(self.entries.extract_if(.., is_lost).map(|entry| entry.id));
        self.hard.term = self.entries.last().map_or(Term(0), |entry| entry.id.term);
        self.hard.vote = None;
    }

    /// Coalesces a message-only write with the previous write, as a WAL writer may.
    ///
    /// No behaviour is lost: the messages could otherwise only be sent later, and any message may
    /// be delayed anyway. Returns the messages to send immediately, or `None` if the write stays
    /// separate.
    fn merge(&mut self, persist: &Persist) -> Option<Vec<Message>> {
        if self.doomed || !is_only_messages(persist) {
            return None;
        }
        if let Some(last) = self.writing.back_mut() {
            last.seq = persist.seq;
            let is_new = |message: &&Message| !last.then_send.contains(message);
            let new_messages: Vec<_> = persist.then_send.iter().filter(is_new).cloned().collect();
            last.then_send.extend(new_messages);
            return Some(Vec::new());
        }
        let last = self.synced.back_mut()?;
        last.seq = persist.seq;
        Some(persist.then_send.clone())
    }

    /// Makes the oldest write durable and returns the messages waiting for it.
    fn sync(&mut self) -> Option<Vec<Message>> {
        let persist = self.writing.pop_front()?;
        self.synced.push_back(Synced { seq: persist.seq });
        if let Some(from) = persist.truncate_from {
            self.entries.retain(|entry| entry.id.index < from);
        }
        self.entries.extend_from_slice(&persist.entries);
        if let Some(hard) = persist.hard_state {
            self.hard = hard;
        }
        Some(persist.then_send)
    }
}

/// Whether a write contains no data, and only makes its messages wait for earlier writes.
fn is_only_messages(persist: &Persist) -> bool {
    let Persist { seq, then_send, .. } = persist;
    *persist == Persist { seq: *seq, then_send: then_send.clone(), ..Persist::default() }
}

/// All nodes have the same incarnation. No disk is replaced here, and nodes must be
/// interchangeable.
const INCARNATION: Incarnation = Incarnation(1);

/// The token of every operator request. It is above all request numbers.
const OPERATOR: Token = Token(1 << 16);

fn token(number: u8) -> Token {
    Token(u64::from(number))
}

fn config(id: NodeId, seed: u64, bounds: &Scope) -> Config {
    Config {
        // The seed matters only for forwarded ReadIndex requests and for clearances: a node must
        // not accept one that was meant for its previous process.
        seed: if bounds.reads == 0 && bounds.reverts == 0 { 0 } else { seed },
        heartbeat: Duration::from_micros(HEARTBEAT_US),
        election_timeout: Duration::from_micros(TIMEOUT_US),
        election_jitter: Duration::from_micros(if bounds.lapses { JITTER_US } else { 0 }),
        failover_stagger: Duration::from_micros(FAILOVER_STAGGER_US),
        append_entries_max: bounds.append_entries,
        ..Config::new(ClusterId(1), id, INCARNATION)
    }
}

fn start(config: Config, bounds: &Scope, now: Instant, disk: &Disk) -> Node {
    let restored = Restored {
        hard_state: disk.hard.clone(),
        bootstrap: Membership::of_voters(bounds.ids()),
        snapshot: None,
        base: LogId::ZERO,
        entries: disk.entries.clone(),
    };
    Node::restore(config, restored, now).expect("state written in order can be restored")
}
