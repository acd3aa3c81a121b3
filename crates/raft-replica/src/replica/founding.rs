//! Keeps nodes with empty logs from electing the first leader of a cluster that exists already.
//!
//! A majority that has lost its disks looks like a new cluster to itself. So an initial member with
//! an empty log first asks every other initial member whether its log is empty, too. Until each of
//! them has said so or is absent, the node neither becomes a candidate nor votes for a candidate
//! with an empty log. It only delays messages for this, as any network may. It still votes for a
//! candidate that has a log, and follows a leader.
//!
//! The question is a pre-vote request that is meant for every disk, for a term that no cluster
//! reaches. Every version of the core grants it only with an empty log, so older programs answer it
//! correctly. The answer does not count as a pre-vote, because the core never gets it.

use std::collections::BTreeMap;
use std::time::Duration;

use raft_core::{Body, Index, Input, Instant, LogId, Message, Node, NodeId, Term, VoteRequest};

use super::Replica;
use crate::state_machine::StateMachine;

/// The time between two questions to a peer.
const ASK_EVERY: Duration = Duration::from_millis(100);

/// A peer is absent after this number of questions without a sign of its process, which takes 5 s.
/// The node counts questions and not time, because its own process may have been paused.
const UNANSWERED_MAX: u32 = 50;

/// The lowest term of a question. The core accepts terms up to twice this number.
const QUESTION_TERM_MIN: u64 = 1 << 61;

/// A membership entry that is later than that of every disk.
const EVERY_DISK: LogId = LogId { term: Term(QUESTION_TERM_MIN), index: Index(QUESTION_TERM_MIN) };

/// The result of a driver's last attempt to connect to a peer. Internal: for the server and the
/// simulator.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reachability {
    /// The peer's process has accepted the connection, which is still open.
    Connected,
    /// The peer's port accepts connections, but its process says nothing. It may be frozen.
    Silent,
    /// The peer's machine has refused the connection, because no process listens.
    Refused,
    /// The attempt has not ended, or has failed for another reason.
    #[default]
    Unknown,
}

/// The state of an initial member with an empty log.
#[derive(Debug)]
pub(super) struct Founding {
    /// The other initial members that have not said that their log is empty.
    founders: BTreeMap<NodeId, Founder>,
    /// The time of the next questions.
    ask_at: Instant,
    /// The last message of each peer that would advance the first election.
    delayed_messages: BTreeMap<NodeId, Message>,
}

#[derive(Debug, Default)]
struct Founder {
    reachability: Reachability,
    /// Whether there was a sign of the peer's process. If its port refuses connections afterwards,
    /// the process may be starting again, or a firewall may block one direction.
    has_run: bool,
    /// The number of questions since the last sign of the peer's process.
    unanswered: u32,
}

impl Founder {
    fn note_running(&mut self) {
        self.has_run = true;
        self.unanswered = 0;
    }

    fn is_not_started(&self) -> bool {
        self.reachability == Reachability::Refused && !self.has_run
    }

    fn is_absent(&self) -> bool {
        self.is_not_started() || self.unanswered > UNANSWERED_MAX
    }
}

impl Founding {
    /// The initial state, if the node could help to elect a first leader.
    pub(super) fn of(node: &Node) -> Option<Self> {
        let others = node.membership().members().into_iter().filter(|&id| id != node.id());
        let founders: BTreeMap<_, _> = others.map(|id| (id, Founder::default())).collect();
        let founding = Self { founders, ask_at: node.now(), delayed_messages: BTreeMap::new() };
        (!founding.is_over(node)).then_some(founding)
    }

    /// Whether nothing is left to decide: the cluster has begun, the core knows that the disk is no
    /// initial member, or all logs are empty.
    fn is_over(&self, node: &Node) -> bool {
        node.last() != LogId::ZERO || !node.is_own_member() || self.founders.is_empty()
    }

    /// Whether the node may take part in the first election. If a peer has told the node that it
    /// was removed, a cluster exists already, even if that peer is absent by now.
    fn may_elect(&self, node: &Node) -> bool {
        !node.is_removed() && self.founders.values().all(Founder::is_absent)
    }

    /// Returns the questions that are due. Absent peers get them too, because they may return.
    fn ask(&mut self, node: &Node) -> Vec<Message> {
        if node.now() < self.ask_at {
            return Vec::new();
        }
        self.ask_at = node.now().after(ASK_EVERY);
        if node.is_removed() {
            return Vec::new();
        }
        let mut questions = Vec::new();
        for (&to, founder) in &mut self.founders {
            if !founder.is_not_started() {
                founder.unanswered = founder.unanswered.saturating_add(1);
                questions.push(question(node, to));
            }
        }
        questions
    }
}

impl<S: StateMachine> Replica<S> {
    /// Whether the node still asks other initial members whether their logs are empty. Internal.
    #[doc(hidden)]
    pub fn is_founding(&self) -> bool {
        self.founding.is_some()
    }

    /// The initial members for which the first election waits. Internal.
    #[doc(hidden)]
    pub fn awaited_founders(&self) -> Vec<NodeId> {
        if self.node.is_removed() {
            return Vec::new();
        }
        let founders = self.founding.iter().flat_map(|it| &it.founders);
        founders.filter(|(_, founder)| !founder.is_absent()).map(|(&id, _)| id).collect()
    }

    /// Tells the replica before a turn what the driver knows about its connections. Without this
    /// knowledge, the first election waits 5 s for every silent member. Internal.
    #[doc(hidden)]
    pub fn note_reachability(&mut self, reachability_of: impl Fn(NodeId) -> Reachability) {
        for (&id, founder) in self.founding.iter_mut().flat_map(|it| &mut it.founders) {
            founder.reachability = reachability_of(id);
            if matches!(founder.reachability, Reachability::Connected | Reachability::Silent) {
                founder.note_running();
            }
        }
    }

    /// Returns the message if the core may have it now. Consumes the answers to this module's
    /// questions, and holds back the messages that would advance the first election too early.
    pub(super) fn screen(&mut self, message: Message) -> Option<Message> {
        let answer = match &message.body {
            Body::PreVoteReply(reply) if reply.asked.0 >= QUESTION_TERM_MIN => Some(reply),
            _ => None,
        };
        let node = &*self.node;
        let is_ours = message.cluster == node.cluster() && message.to == node.id();
        let founding = match &mut self.founding {
            Some(founding) if is_ours => founding,
            _ if answer.is_some() => return None,
            _ => return Some(message),
        };

        // A vote request with an empty log does not count as a sign of life. Its sender may be
        // unable to hear the questions, and would then block the election for ever.
        if !is_from_empty_log(&message.body)
            && let Some(founder) = founding.founders.get_mut(&message.from)
        {
            founder.note_running();
        }
        if let Some(answer) = answer {
            if answer.granted && answer.asked == question_term(node) {
                founding.founders.remove(&message.from);
            }
            return None;
        }

        let advances_election = match &message.body {
            Body::PreVoteReply(reply) => reply.granted,
            Body::Vote(request) => request.last == LogId::ZERO,
            _ => false,
        };
        if !advances_election || node.last() != LogId::ZERO || founding.may_elect(node) {
            return Some(message);
        }
        if node.membership().contains(message.from) {
            founding.delayed_messages.insert(message.from, message);
        }
        None
    }

    /// Gives the core the messages that need not wait any longer. Returns the questions to send.
    pub(super) fn advance_founding(&mut self) -> Vec<Message> {
        let Some(founding) = &mut self.founding else { return Vec::new() };
        if founding.may_elect(&self.node) {
            let now = self.node.now();
            for message in std::mem::take(&mut founding.delayed_messages).into_values() {
                self.node.step(now, Input::Message(message));
            }
        }
        if founding.is_over(&self.node) {
            self.founding = None;
            return Vec::new();
        }
        founding.ask(&self.node)
    }

    /// The time of the next questions.
    pub(super) fn founding_deadline(&self) -> Instant {
        self.founding.as_ref().map_or(Instant(u64::MAX), |founding| founding.ask_at)
    }
}

/// Whether a message only has the form of a pre-vote, and asks or tells whether a node has data. Internal.
pub fn is_founding_question(message: &Message) -> bool {
    match &message.body {
        Body::PreVote(_) => message.term.0 >= QUESTION_TERM_MIN,
        Body::PreVoteReply(reply) => reply.asked.0 >= QUESTION_TERM_MIN,
        _ => false,
    }
}

fn question(node: &Node, to: NodeId) -> Message {
    let request = VoteRequest {
        last: LogId::ZERO,
        since: LogId::ZERO,
        yours: EVERY_DISK,
        handed_over: false,
    };
    Message {
        cluster: node.cluster(),
        from: node.id(),
        incarnation: node.incarnation(),
        to,
        term: question_term(node),
        body: Body::PreVote(request),
    }
}

/// The term of this disk's questions. A late answer to an earlier disk names another term.
fn question_term(node: &Node) -> Term {
    Term(QUESTION_TERM_MIN | (node.incarnation().0 % QUESTION_TERM_MIN))
}

fn is_from_empty_log(body: &Body) -> bool {
    matches!(body, Body::PreVote(request) | Body::Vote(request) if request.last == LogId::ZERO)
}
