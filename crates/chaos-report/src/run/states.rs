//! Reads `states.jsonl`, which samples each node ten times a second, and merges equal states into
//! intervals.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use chaos_files::lines;
use chaos_files::states::{NodeState, Role, StateLine};

use super::logs::Logs;
use super::span::Span;

/// How long a node's last observed state remains valid without a new sample.
const SAMPLE_TTL_US: u64 = 1_000_000;

/// Maximum number of intervals for a node. A page could not show more.
const INTERVALS_MAX: usize = 100_000;

/// Maximum number of recorded leader changes.
const LEADER_TERMS_MAX: usize = 10_000;

/// The observed state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NodeMode {
    Leader,
    Follower,
    Candidate,
    Learner,
    /// The node is responding, and the system does not report roles.
    Up,
    Down,
    Paused,
    /// The process is running but unresponsive.
    Silent,
    /// The node reported a role unknown to this version.
    Other,
}

impl NodeMode {
    pub(crate) const ALL: [Self; 8] = [
        Self::Leader,
        Self::Follower,
        Self::Candidate,
        Self::Learner,
        Self::Up,
        Self::Down,
        Self::Paused,
        Self::Silent,
    ];

    fn from_state(state: NodeState, role: Role) -> Self {
        match (state, role) {
            (NodeState::Down, _) => Self::Down,
            (NodeState::Paused, _) => Self::Paused,
            (NodeState::Silent, _) => Self::Silent,
            (_, Role::Leader) => Self::Leader,
            (_, Role::Follower) => Self::Follower,
            (_, Role::Candidate | Role::PreCandidate) => Self::Candidate,
            (_, Role::Learner) => Self::Learner,
            (NodeState::Up, Role::Unknown) => Self::Up,
            _ => Self::Other,
        }
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Learner => "learner",
            Self::Up => "up",
            Self::Down => "down",
            Self::Paused => "paused",
            Self::Silent => "silent",
            Self::Other => "other",
        }
    }

    pub(crate) fn letter(self) -> &'static str {
        match self {
            Self::Leader => "L",
            Self::Follower => "F",
            Self::Candidate => "C",
            Self::Learner => "N",
            Self::Up => "U",
            Self::Down => "x",
            Self::Paused => "P",
            Self::Silent => "S",
            Self::Other => "?",
        }
    }
}

/// An interval in which the state of a node stayed the same. Times are relative to the start of the
/// run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StateInterval {
    pub(crate) from_us: u64,
    pub(crate) to_us: u64,
    pub(crate) mode: NodeMode,
    pub(crate) term: u64,
}

/// The first observation of a leader in its term. The time is relative to the start of the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LeaderTerm {
    pub(crate) at_us: u64,
    pub(crate) node: u64,
    pub(crate) term: u64,
}

/// The states of all nodes over time.
#[derive(Debug, Default)]
pub(crate) struct States {
    pub(crate) nodes: BTreeMap<u64, Vec<StateInterval>>,
    pub(crate) leader_terms: Vec<LeaderTerm>,
    pub(crate) logs: Logs,
    pub(crate) line_counts: lines::LineCounts,
}

impl States {
    /// Reads the polled states, and merges `changes` into them. `changes` have exact times, while
    /// the file shows a change only at the next poll.
    pub(crate) fn read(path: &Path, span: Span, changes: &[StateLine]) -> Result<Self, String> {
        let mut states = Self::default();
        let mut changes = changes.iter().peekable();
        let mut stale = BTreeSet::new();
        states.line_counts = lines::each(path, |line: StateLine| {
            while let Some(change) = changes.next_if(|change| change.mono_us <= line.mono_us) {
                if states.nodes.contains_key(&change.node) {
                    states.add(change, span);
                    stale.insert(change.node);
                }
            }
            states.logs.add(&line, span);
            // Skip the first sample after a change, because the node may have responded to that
            // poll before the change.
            if !stale.remove(&line.node) {
                states.add(&line, span);
            }
        })?;
        states.logs.pad();
        if states.nodes.is_empty() {
            return Err("states.jsonl contains no readable lines".to_owned());
        }
        Ok(states)
    }

    /// How often the leader or its term changed.
    pub(crate) fn leader_changes(&self) -> u64 {
        (self.leader_terms.len() as u64).saturating_sub(1)
    }

    fn add(&mut self, state: &StateLine, span: Span) {
        let mode = NodeMode::from_state(state.state, state.role);
        let at_us = span.offset(state.mono_us);
        let intervals = self.nodes.entry(state.node).or_default();
        let expiry_us = at_us.saturating_add(SAMPLE_TTL_US).min(span.length_us);
        if let Some(last) = intervals.last_mut() {
            last.to_us = last.to_us.min(at_us).max(last.from_us);
            let is_contiguous = last.to_us == at_us;
            if is_contiguous && last.mode == mode && last.term == state.term {
                last.to_us = expiry_us;
                return;
            }
        }
        if intervals.len() < INTERVALS_MAX {
            let term = state.term;
            intervals.push(StateInterval { from_us: at_us, to_us: expiry_us, mode, term });
        }

        // Without terms, the last node to claim leadership is the new leader.
        let is_new = self.leader_terms.last().is_none_or(|newest| match state.term {
            0 => newest.node != state.node,
            term => (newest.term, newest.node) < (term, state.node),
        });
        if mode == NodeMode::Leader && is_new && self.leader_terms.len() < LEADER_TERMS_MAX {
            self.leader_terms.push(LeaderTerm { at_us, node: state.node, term: state.term });
        }
    }
}
