//! Traces the node's election steps and messages into ring buffers while an observer is polling.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use raft_api::pb;
use raft_core::{
    AppendReply, Body, ElectionCause, Event, Index, Instant, Message, Node, NodeId, RoleName, Term,
};
use raft_replica::EntryInspection;

use crate::process::clock::monotonic_us;

/// Sentinels for a step that has no single peer, or no entry.
const NO_PEER: u64 = 0;
const NO_INDEX: u64 = 0;

const STEPS_MAX: usize = 32;
const MESSAGES_MAX: usize = 128;
const ENTRIES_MAX: u64 = 12;

/// How many AppendEntries to record per link at the start of each term. This covers the term's
/// first commit, unless the follower is far behind.
const FIRST_APPENDS: u32 = 3;

/// How long the node records steps after a request or a restart.
const RECORDING_DURATION: Duration = Duration::from_secs(10);

/// A deadline further away than this means that the node cannot be elected, so it is reported as
/// having no election timer.
const TIMER_MAX: Duration = Duration::from_hours(24);

/// The latest steps and messages of a node. A node that nobody observes has no trace.
#[derive(Debug, Default)]
pub(super) struct TraceRecorder {
    /// When the recording ends, unless an observer reads it again.
    pub(super) ends_at: Instant,
    steps: VecDeque<pb::TraceStep>,
    messages: VecDeque<pb::TraceMessage>,
    /// The time of the latest step or message.
    latest_us: u64,
    /// Whether the observer wants every append and heartbeat.
    pub(super) records_all: bool,
    /// The latest term of the appends and append responses on each link, and their count in that
    /// term.
    appends: BTreeMap<(NodeId, NodeId), (Term, u32)>,
    /// Why each candidate's latest request was rejected. The response may have to wait for the
    /// disk.
    rejections: BTreeMap<NodeId, &'static str>,
    /// Whether the node is a new leader that has not yet committed an entry in its term.
    awaits_commit: bool,
}

impl TraceRecorder {
    /// Starts a trace after a restart, because the node can decide an election before its observer
    /// reconnects.
    pub(super) fn after_restart(node: &Node, now: Instant) -> Option<Self> {
        let has_run = node.last().term > Term(0);
        has_run.then(|| Self { ends_at: now.after(RECORDING_DURATION), ..Self::default() })
    }

    /// Records what the node observed and decided in a turn.
    pub(super) fn record_turn(&mut self, node: &Node, events: &[Event]) {
        let term = node.term().0;
        for event in events {
            match *event {
                Event::LeaderLost { leader, term } => {
                    self.add("exit_noticed", term.0, leader.0, NO_INDEX);
                }
                Event::Campaigning { cause: ElectionCause::Timeout, term } => {
                    self.add("timeout", term.0, NO_PEER, NO_INDEX);
                }
                Event::LeaderChanged { leader: Some(leader), term } if leader == node.id() => {
                    self.awaits_commit = true;
                    self.add("leader", term.0, NO_PEER, NO_INDEX);
                }
                Event::LeaderChanged { leader: Some(leader), term } => {
                    self.add("follower", term.0, leader.0, NO_INDEX);
                }
                Event::QuorumLost => self.add("quorum_lost", term, NO_PEER, NO_INDEX),
                Event::Truncated { from } => self.add("truncation", term, NO_PEER, from.0),
                _ => (),
            }
        }
        if node.role() != RoleName::Leader {
            self.awaits_commit = false;
        }
        let commit = node.commit_index();
        if self.awaits_commit && node.id_at(commit).is_some_and(|id| id.term.0 == term) {
            self.awaits_commit = false;
            self.add("first_commit", term, NO_PEER, commit.0);
        }
    }

    /// Records outgoing messages. Vote requests and responses also count as steps.
    pub(super) fn record_sent(&mut self, messages: &[Message]) {
        let mut previous_step = None;
        for message in messages {
            let Some(mut traced) = self.trace(message) else { continue };
            let peer = match &message.body {
                Body::PreVote(_) | Body::Vote(_) => Some(NO_PEER),
                Body::PreVoteReply(reply) | Body::VoteReply(reply) => {
                    let rejection = self.rejections.get(&message.to).filter(|_| !reply.granted);
                    traced.refusal = rejection.map_or_default(ToString::to_string);
                    Some(message.to.0)
                }
                _ => None,
            };
            if let Some(peer) = peer {
                let pb::TraceMessage { mono_us, term, .. } = traced;
                let step = (traced.kind.clone(), term, peer);
                // A request to all voters is one step.
                if previous_step.as_ref() != Some(&step) {
                    let step = pb::TraceStep {
                        mono_us,
                        kind: traced.kind.clone(),
                        term,
                        peer,
                        index: NO_INDEX,
                    };
                    push_bounded(&mut self.steps, step, STEPS_MAX);
                }
                previous_step = Some(step);
            }
            push_bounded(&mut self.messages, traced, MESSAGES_MAX);
        }
    }

    /// Records an incoming message.
    pub(super) fn record_received(&mut self, message: &Message) {
        if let Some(traced) = self.trace(message) {
            push_bounded(&mut self.messages, traced, MESSAGES_MAX);
        }
    }

    /// Records why the vote request just processed was rejected.
    pub(super) fn record_decision(&mut self, node: &Node, request: &Message) {
        if let Some(reason) = node.reason_to_refuse(request) {
            self.rejections.insert(request.from, reason);
        }
    }

    /// Describes a message, if the observer wants it.
    fn trace(&mut self, message: &Message) -> Option<pb::TraceMessage> {
        let should_record = match message.body {
            Body::Append(_) | Body::AppendReply(_) => self.count_append(message) <= FIRST_APPENDS,
            Body::Heartbeat(_) | Body::HeartbeatReply(_) => false,
            _ => true,
        };
        if !should_record && !self.records_all {
            return None;
        }
        let (kind, term, index) = describe(message)?;
        Some(pb::TraceMessage {
            mono_us: self.next_us(),
            kind: kind.into(),
            from: message.from.0,
            to: message.to.0,
            term: term.0,
            index,
            ..pb::TraceMessage::default()
        })
    }

    /// Returns the 1-based number of this append or response within its term and link.
    fn count_append(&mut self, message: &Message) -> u32 {
        let (term, count) = self.appends.entry((message.from, message.to)).or_default();
        if *term != message.term {
            *term = message.term;
            *count = 0;
        }
        *count = count.saturating_add(1);
        *count
    }

    fn add(&mut self, kind: &str, term: u64, peer: u64, index: u64) {
        let step =
            pb::TraceStep { mono_us: self.next_us(), kind: kind.to_owned(), term, peer, index };
        push_bounded(&mut self.steps, step, STEPS_MAX);
    }

    /// The current time, adjusted to be strictly increasing.
    fn next_us(&mut self) -> u64 {
        self.latest_us = monotonic_us().max(self.latest_us + 1);
        self.latest_us
    }

    /// Returns the trace and extends the recording.
    pub(super) fn read(&mut self, node: &Node, now: Instant) -> pb::GetMessageTraceResponse {
        self.ends_at = now.after(RECORDING_DURATION);
        let last = node.last().index.0;
        let indexes = last.saturating_sub(ENTRIES_MAX) + 1..=last;
        let entries = indexes.filter_map(|index| node.entry(Index(index)));
        let entries = entries.map(|entry| pb::TraceEntry {
            index: entry.id.index.0,
            term: entry.id.term.0,
            is_command: EntryInspection::is_command(entry),
        });
        let remaining = node.next_deadline().since(now);
        let has_timer = node.role() != RoleName::Leader && remaining < TIMER_MAX;
        let trace = pb::ElectionTrace {
            steps: self.steps.iter().cloned().collect(),
            entries: entries.collect(),
            commit_index: node.commit_index().0,
            election_in_ms: if has_timer { remaining.as_millis().try_into().ok() } else { None },
        };
        let messages = self.messages.iter().cloned().collect();
        pb::GetMessageTraceResponse { trace: Some(trace), messages }
    }
}

/// A message's type, term and index, or `None` if it is not traced.
fn describe(message: &Message) -> Option<(&'static str, Term, u64)> {
    let term = message.term;
    Some(match &message.body {
        Body::PreVote(_) => ("pre_vote_request", term, 0),
        Body::PreVoteReply(reply) if reply.granted => ("pre_vote", reply.asked, 0),
        Body::PreVoteReply(reply) => ("pre_vote_refused", reply.asked, 0),
        Body::Vote(_) => ("vote_request", term, 0),
        Body::VoteReply(reply) if reply.granted => ("vote", reply.asked, 0),
        Body::VoteReply(reply) => ("vote_refused", reply.asked, 0),
        Body::Append(append) => {
            ("append", term, append.prev.index.0.saturating_add(append.entries.len() as u64))
        }
        Body::AppendReply(AppendReply::Matched { index }) => ("append_accepted", term, index.0),
        Body::AppendReply(AppendReply::Conflict { rejected, .. }) => {
            ("append_refused", term, rejected.index.0)
        }
        Body::Heartbeat(heartbeat) => ("heartbeat", term, heartbeat.round),
        Body::HeartbeatReply(reply) => ("heartbeat_answer", term, reply.round),
        _ => return None,
    })
}

fn push_bounded<T>(latest: &mut VecDeque<T>, item: T, len_max: usize) {
    if latest.len() == len_max {
        latest.pop_front();
    }
    latest.push_back(item);
}
