//! Records the node's steps in elections, while somebody asks for them.

use std::collections::VecDeque;
use std::time::Duration;

use raft_api::pb;
use raft_core::{Body, ElectionCause, Event, Index, Instant, Message, Node, RoleName};
use raft_replica::EntryInspection;

use crate::process::clock::monotonic_us;

const STEPS_MAX: usize = 32;
const ENTRIES_MAX: u64 = 12;

/// How long the node records steps after a request.
const OBSERVED_FOR: Duration = Duration::from_secs(10);

/// A node that cannot be elected has a deadline beyond this time.
const TIMER_MAX: Duration = Duration::from_hours(24);

/// The latest steps of a node. A node that nobody observes has no trace.
#[derive(Debug, Default)]
pub(super) struct StepRecorder {
    pub(super) until: Instant,
    steps: VecDeque<pb::TraceStep>,
    /// Whether the node has become the leader, and has committed no entry of its term yet.
    awaits_commit: bool,
}

impl StepRecorder {
    /// Records what the node has noticed and decided in a turn.
    pub(super) fn note_turn(&mut self, node: &Node, events: &[Event]) {
        let term = node.term().0;
        for event in events {
            match *event {
                Event::LeaderLost { leader, term } => self.add("exit_noticed", term.0, leader.0, 0),
                Event::Campaigning { cause: ElectionCause::Timeout, term } => {
                    self.add("timeout", term.0, 0, 0);
                }
                Event::LeaderChanged { leader: Some(leader), term } if leader == node.id() => {
                    self.awaits_commit = true;
                    self.add("leader", term.0, 0, 0);
                }
                Event::LeaderChanged { leader: Some(leader), term } => {
                    self.add("follower", term.0, leader.0, 0);
                }
                Event::QuorumLost => self.add("quorum_lost", term, 0, 0),
                Event::Truncated { from } => self.add("truncation", term, 0, from.0),
                _ => (),
            }
        }
        self.awaits_commit &= node.role() == RoleName::Leader;
        let commit = node.commit_index();
        if self.awaits_commit && node.id_at(commit).is_some_and(|id| id.term.0 == term) {
            self.awaits_commit = false;
            self.add("first_commit", term, 0, commit.0);
        }
    }

    /// Records the requests for votes, and the answers, when they leave the node.
    pub(super) fn note_messages(&mut self, messages: &[Message]) {
        let mut before = None;
        for Message { to, term, body, .. } in messages {
            let step = match body {
                Body::PreVote(_) => ("pre_vote_request", term.0, 0),
                Body::Vote(_) => ("vote_request", term.0, 0),
                Body::PreVoteReply(it) if it.granted => ("pre_vote", it.asked.0, to.0),
                Body::PreVoteReply(it) => ("pre_vote_refused", it.asked.0, to.0),
                Body::VoteReply(it) if it.granted => ("vote", it.asked.0, to.0),
                Body::VoteReply(it) => ("vote_refused", it.asked.0, to.0),
                _ => continue,
            };
            // A request to all voters is one step.
            if before.replace(step) != Some(step) {
                self.add(step.0, step.1, step.2, 0);
            }
        }
    }

    fn add(&mut self, kind: &str, term: u64, peer: u64, index: u64) {
        let mono_us = monotonic_us().max(self.steps.back().map_or(0, |last| last.mono_us + 1));
        if self.steps.len() == STEPS_MAX {
            self.steps.pop_front();
        }
        self.steps.push_back(pb::TraceStep { mono_us, kind: kind.to_owned(), term, peer, index });
    }

    /// Answers a request, and extends the recording.
    pub(super) fn read(&mut self, node: &Node, now: Instant) -> pb::GetTraceResponse {
        self.until = now.after(OBSERVED_FOR);
        let last = node.last().index.0;
        let indexes = last.saturating_sub(ENTRIES_MAX) + 1..=last;
        let entries = indexes.filter_map(|index| node.entry(Index(index)));
        let entries = entries.map(|entry| pb::TraceEntry {
            index: entry.id.index.0,
            term: entry.id.term.0,
            is_command: EntryInspection::is_command(entry),
        });
        let timer = Some(node.next_deadline().since(now));
        let timer = timer.filter(|left| node.role() != RoleName::Leader && *left < TIMER_MAX);
        pb::GetTraceResponse {
            steps: self.steps.iter().cloned().collect(),
            entries: entries.collect(),
            commit_index: node.commit_index().0,
            election_in_ms: timer.and_then(|left| left.as_millis().try_into().ok()),
        }
    }
}
