//! Split-brain protection at bootstrap: prevents nodes with empty logs from electing a first leader
//! if the cluster already exists.
//!
//! To a quorum of nodes that have lost their disks, the cluster looks new. An initial member with
//! an empty log therefore first probes the other initial members to see whether their logs are
//! empty too. Until each has confirmed this or appears not to be running (is *absent*), the node
//! neither campaigns nor votes for a candidate with an empty log. This is enforced only by delaying
//! messages, which Raft already tolerates. The node still votes for a candidate with a non-empty
//! log, and follows a leader.
//!
//! The probe is a PreVote request addressed to every incarnation, for a term that no cluster
//! reaches. Every version of the core grants it only if its log is empty, so older binaries respond
//! correctly. The response never reaches the core, so it does not count as a pre-vote.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_core::{Body, Index, Input, Instant, LogId, Message, Node, NodeId, Term, VoteRequest};

use super::Replica;
use crate::state_machine::StateMachine;

/// The interval between probes to a peer.
const PROBE_INTERVAL: Duration = Duration::from_millis(100);

/// A peer is considered absent after this many probes without a sign of life, which takes 5 s. The
/// node counts probes rather than time, because its own process may have been paused.
const MISSED_PROBES_MAX: u32 = 50;

/// The lowest term of a probe. The core accepts terms up to twice this.
const PROBE_TERM_MIN: u64 = 1 << 61;

/// A wildcard for the recipient's membership entry. It is later than any real entry, so every
/// incarnation accepts the probe.
const ANY_INCARNATION: LogId = LogId { term: Term(PROBE_TERM_MIN), index: Index(PROBE_TERM_MIN) };

/// The result of an event loop's last attempt to connect to a peer. Internal: for the server and
/// the simulator.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reachability {
    /// The peer's process has accepted the connection, which is still open.
    Connected,
    /// The peer's port accepts connections, but its process is not responding. It may be paused.
    /// A peer also counts as silent while a slow DNS lookup keeps the event loop from dialling it.
    Silent,
    /// The connection was refused, because no process is listening.
    Refused,
    /// The attempt is still in progress, or failed for another reason.
    #[default]
    Unknown,
}

/// The state of an initial member with an empty log.
#[derive(Debug)]
pub(super) struct BootstrapGuard {
    /// The other initial members that have not confirmed that their log is empty.
    unconfirmed: BTreeMap<NodeId, InitialMember>,
    /// When the next probes are due.
    probe_at: Instant,
    /// Each peer's latest message that would advance the first election.
    delayed_messages: BTreeMap<NodeId, Message>,
}

#[derive(Debug, Default)]
struct InitialMember {
    reachability: Reachability,
    /// Whether the peer has ever shown a sign of life. If its port later refuses connections, it
    /// may be restarting, or a firewall may be blocking one direction.
    has_run: bool,
    /// The number of probes since the peer's last sign of life.
    missed_probes: u32,
}

impl InitialMember {
    fn mark_running(&mut self) {
        self.has_run = true;
        self.missed_probes = 0;
    }

    fn is_not_started(&self) -> bool {
        self.reachability == Reachability::Refused && !self.has_run
    }

    fn is_absent(&self) -> bool {
        self.is_not_started() || self.missed_probes > MISSED_PROBES_MAX
    }
}

impl BootstrapGuard {
    /// The initial state, if the node could help to elect a first leader.
    pub(super) fn for_node(node: &Node) -> Option<Self> {
        let others = node.membership().members().into_iter().filter(|&id| id != node.id());
        let unconfirmed: BTreeMap<_, _> = others.map(|id| (id, InitialMember::default())).collect();
        let guard = Self { unconfirmed, probe_at: node.now(), delayed_messages: BTreeMap::new() };
        (!guard.is_finished(node)).then_some(guard)
    }

    /// Whether the check is complete: the cluster has started, the core knows that this data
    /// directory is not an initial member, or all logs are empty.
    fn is_finished(&self, node: &Node) -> bool {
        node.last() != LogId::ZERO || !node.is_own_member() || self.unconfirmed.is_empty()
    }

    /// Whether the node may take part in the first election. If a peer has reported that the node
    /// was removed, a cluster already exists, even if that peer is now absent.
    fn may_elect(&self, node: &Node) -> bool {
        !node.is_removed() && self.unconfirmed.values().all(InitialMember::is_absent)
    }

    /// Returns the probes that are due. Absent peers are probed too, because they may come back.
    fn due_probes(&mut self, node: &Node) -> Vec<Message> {
        if node.now() < self.probe_at {
            return Vec::new();
        }
        self.probe_at = node.now().after(PROBE_INTERVAL);
        if node.is_removed() {
            return Vec::new();
        }
        let mut probes = Vec::new();
        for (&to, member) in &mut self.unconfirmed {
            if !member.is_not_started() {
                member.missed_probes = member.missed_probes.saturating_add(1);
                probes.push(probe(node, to));
            }
        }
        probes
    }
}

impl<S: StateMachine> Replica<S> {
    /// Whether the node is still probing the other initial members for empty logs. Internal.
    #[doc(hidden)]
    pub fn is_bootstrapping(&self) -> bool {
        self.bootstrap_guard.is_some()
    }

    /// The initial members that the first election is waiting for. Internal.
    #[doc(hidden)]
    pub fn awaited_founders(&self) -> Vec<NodeId> {
        if self.node.is_removed() {
            return Vec::new();
        }
        let unconfirmed = self.bootstrap_guard.iter().flat_map(|guard| &guard.unconfirmed);
        unconfirmed.filter(|(_, member)| !member.is_absent()).map(|(&id, _)| id).collect()
    }

    /// Reports the state of the event loop's connections before a turn. Without it, the first
    /// election waits 5 s for every silent member. Internal.
    #[doc(hidden)]
    pub fn note_reachability(&mut self, reachability_of: impl Fn(NodeId) -> Reachability) {
        for (&id, member) in
            self.bootstrap_guard.iter_mut().flat_map(|guard| &mut guard.unconfirmed)
        {
            member.reachability = reachability_of(id);
            if matches!(member.reachability, Reachability::Connected | Reachability::Silent) {
                member.mark_running();
            }
        }
    }

    /// Returns the message if it may be delivered to the core now. Consumes probe responses, and
    /// holds back messages that would advance the first election too early.
    pub(super) fn filter_for_bootstrap(&mut self, message: Message) -> Option<Message> {
        let response = match &message.body {
            Body::PreVoteReply(reply) if reply.asked.0 >= PROBE_TERM_MIN => Some(reply),
            _ => None,
        };
        let node = &*self.node;
        let is_for_this_node = message.cluster == node.cluster() && message.to == node.id();
        let guard = match &mut self.bootstrap_guard {
            Some(guard) if is_for_this_node => guard,
            _ if response.is_some() => return None,
            _ => return Some(message),
        };

        // A vote request from an empty log does not count as a sign of life. Its sender may be
        // unable to receive probes, and would then block the election indefinitely.
        if !is_from_empty_log(&message.body)
            && let Some(member) = guard.unconfirmed.get_mut(&message.from)
        {
            member.mark_running();
        }
        if let Some(response) = response {
            if response.granted && response.asked == probe_term(node) {
                guard.unconfirmed.remove(&message.from);
            }
            return None;
        }

        let advances_election = match &message.body {
            Body::PreVoteReply(reply) => reply.granted,
            Body::Vote(request) => request.last == LogId::ZERO,
            _ => false,
        };
        if !advances_election || node.last() != LogId::ZERO || guard.may_elect(node) {
            return Some(message);
        }
        if node.membership().contains(message.from) {
            guard.delayed_messages.insert(message.from, message);
        }
        None
    }

    /// Delivers the delayed messages that no longer need to wait. Returns the probes to send.
    pub(super) fn advance_bootstrap(&mut self) -> Vec<Message> {
        let Some(guard) = &mut self.bootstrap_guard else { return Vec::new() };
        if guard.may_elect(&self.node) {
            let now = self.node.now();
            for message in std::mem::take(&mut guard.delayed_messages).into_values() {
                self.node.step(now, Input::Message(message));
            }
        }
        if guard.is_finished(&self.node) {
            self.bootstrap_guard = None;
            return Vec::new();
        }
        guard.due_probes(&self.node)
    }

    /// When the next probes are due.
    pub(super) fn bootstrap_deadline(&self) -> Instant {
        self.bootstrap_guard.as_ref().map_or(Instant(u64::MAX), |guard| guard.probe_at)
    }
}

/// Whether a message is a bootstrap probe or its response, rather than a real PreVote. Internal.
pub fn is_bootstrap_probe(message: &Message) -> bool {
    match &message.body {
        Body::PreVote(_) => message.term.0 >= PROBE_TERM_MIN,
        Body::PreVoteReply(reply) => reply.asked.0 >= PROBE_TERM_MIN,
        _ => false,
    }
}

fn probe(node: &Node, to: NodeId) -> Message {
    let request = VoteRequest {
        last: LogId::ZERO,
        since: LogId::ZERO,
        yours: ANY_INCARNATION,
        handed_over: false,
    };
    Message {
        cluster: node.cluster(),
        from: node.id(),
        incarnation: node.incarnation(),
        to,
        term: probe_term(node),
        body: Body::PreVote(request),
    }
}

/// The probe term for this incarnation. A late response to an earlier incarnation has a different
/// term.
fn probe_term(node: &Node) -> Term {
    Term(PROBE_TERM_MIN | (node.incarnation().0 % PROBE_TERM_MIN))
}

fn is_from_empty_log(body: &Body) -> bool {
    matches!(body, Body::PreVote(request) | Body::Vote(request) if request.last == LogId::ZERO)
}
