//! The slow-motion view: each node's log and election timer, the progress of each dashboard write,
//! and a description of the latest change.

use std::collections::{BTreeMap, VecDeque};

use chaos_files::fault::FaultOutcome;
use chaos_files::states::{NodeState, Role, StateLine};
use chaos_files::step::StepKind;
use raft_api::pb::{ElectionTrace, TraceEntry};
use serde_json::{Value, json};

use crate::NodeId;
use crate::events::{Event, Traces};

/// The number of writes that the dashboard lists.
const WRITES_MAX: usize = 5;

/// Two reports of the same timer can differ by this many microseconds. A larger difference means
/// that the timer was reset.
const TIMER_JITTER_US: u64 = 150_000;

const STARTING: &str =
    "All nodes start as followers. There is no leader yet, so they wait for an election timeout.";

pub(super) const NEEDS_SLOW_MOTION: &str = "this needs `up --slow`";

/// The state behind the slow-motion view: the nodes, and the writes sent from the dashboard.
#[derive(Debug, Default)]
pub(super) struct SlowMotion {
    nodes: BTreeMap<u64, TracedNode>,
    /// When each node's election timer expires, on the monotonic clock.
    timeouts: BTreeMap<u64, u64>,
    writes: VecDeque<PageWrite>,
    /// The cut links, as sender and recipient.
    pub(super) cuts: Vec<(u64, u64)>,
    pub(super) news: String,
    /// The current stage of the running lesson.
    pub(super) lesson: Option<&'static str>,
    /// Whether a node has denied a vote since the lesson started.
    pub(super) has_refusal: bool,
    /// The node of the latest kill, if that was a power loss. Its peers cannot detect it.
    powerless: Option<u64>,
}

/// The state of a node, and the last trace that it has reported.
#[derive(Debug, Default)]
struct TracedNode {
    state: StateLine,
    trace: ElectionTrace,
}

/// The outcome of a write, as its client sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum WriteOutcome {
    Acknowledged { index: u64 },
    Rejected(String),
    Unknown,
}

/// A write that sets `x` to its number.
#[derive(Debug, Default)]
struct PageWrite {
    number: u64,
    /// The node that received the write, and its term and last log index at that time.
    node: u64,
    term: u64,
    after: u64,
    index: Option<u64>,
    /// The highest number of nodes that held the entry at the same time.
    copies: usize,
    status: EntryStatus,
    was_cut_off: bool,
    response: Option<WriteOutcome>,
    text: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum EntryStatus {
    #[default]
    Open,
    Committed,
    /// A different entry has been committed at this entry's index.
    Superseded,
    /// The entry is superseded, and has also been overwritten on the node that received the write.
    Replaced,
}

impl SlowMotion {
    /// Processes an event and its description.
    pub(super) fn on_event(&mut self, event: &Event, description: Option<&str>) {
        let is_notable = match event {
            // Election attempts by a node that is isolated, or has just rejoined, would drown out
            // what the others are doing.
            Event::Step { step } => {
                let is_cut_off =
                    self.nodes.get(&step.node).is_some_and(|node| node.state.is_cut_off);
                let has_leader = self.claimant().is_some_and(|node| !node.state.is_cut_off);
                self.has_refusal |= step.refusal.is_some();
                match step.kind {
                    StepKind::QuorumLost
                    | StepKind::FirstCommit
                    | StepKind::Follower
                    | StepKind::PreVoteRefused
                    | StepKind::VoteRefused => true,
                    _ => !is_cut_off && !has_leader,
                }
            }
            Event::Cuts { links } => {
                self.cuts.clone_from(links);
                false
            }
            Event::Kill { node, power_loss, .. } => {
                self.powerless = power_loss.then_some(*node);
                true
            }
            Event::Fault { .. } | Event::Over { .. } => true,
            other => {
                matches!(other, Event::Pause { .. } | Event::Start { .. } | Event::Resume { .. })
            }
        };
        if is_notable && let Some(description) = description {
            self.news = format!("{description}.");
            // Capitalise this description. The others start with a node name such as `n1`, which
            // stays in lower case.
            if matches!(event, Event::Over { outcome: FaultOutcome::Installed, .. })
                && let Some(first) = self.news.get_mut(..1)
            {
                first.make_ascii_uppercase();
            }
        }
    }

    /// Records the nodes' latest states and traces.
    pub(super) fn on_states(&mut self, now_us: u64, states: &[StateLine], traces: &Traces) {
        for state in states {
            let TracedNode { state: before, trace } = self.nodes.entry(state.node).or_default();
            let node = state.node;
            let leads = state.role == Role::Leader;
            if leads && state.is_cut_off && !before.is_cut_off {
                self.news =
                    format!("n{node} is cut off, but still believes that it is the leader.");
            } else if before.role == Role::Leader
                && matches!(state.state, NodeState::Down | NodeState::Paused)
            {
                self.news = format!(
                    "n{node} is {}, so no heartbeats reset the followers' election timers.",
                    state.state
                );
                if state.state == NodeState::Down && self.powerless != Some(node) {
                    self.news.push_str(" (At full speed, they detect an exit immediately.)");
                }
            }
            *before = *state;
            if let Some(latest) = traces.get(&NodeId(node)) {
                trace.clone_from(latest);
                self.record_timer(node, latest.election_in_ms.map(|ms| now_us + ms * 1000));
            }
        }
        self.follow_writes();
    }

    fn record_timer(&mut self, node: u64, timeout_us: Option<u64>) {
        let Some(timeout_us) = timeout_us else {
            self.timeouts.remove(&node);
            return;
        };
        let known = self.timeouts.entry(node).or_default();
        if known.abs_diff(timeout_us) > TIMER_JITTER_US {
            *known = timeout_us;
        }
    }

    /// Whether a cluster of three or more nodes has a leader, equal logs, and neither a fault nor a
    /// lesson.
    pub(super) fn allows_lesson(&self) -> bool {
        let are_up = self.nodes.values().all(|node| node.state.state == NodeState::Up);
        let is_fault_free = are_up && self.cuts.is_empty() && self.lesson.is_none();
        is_fault_free
            && self.nodes.len() >= 3
            && self.claimant().is_some()
            && self.have_equal_logs()
    }

    /// Whether all nodes have the same entries, and know that they are committed.
    pub(super) fn have_equal_logs(&self) -> bool {
        let last = self.nodes.values().map(|node| node.state.last).max();
        self.nodes.values().all(|node| node.state.commit > 0 && Some(node.state.commit) == last)
    }

    /// The status of the log entry for the write with this number.
    pub(super) fn write_status(&self, number: u64) -> EntryStatus {
        self.writes.iter().find(|write| write.number == number).map_or_default(|write| write.status)
    }

    /// The node that claims leadership in the highest term. A client cannot tell whether it is
    /// isolated.
    fn claimant(&self) -> Option<&TracedNode> {
        self.nodes
            .values()
            .filter(|node| node.state.role == Role::Leader)
            .max_by_key(|node| node.state.term)
    }

    /// Registers a new write, and returns its node and number.
    pub(super) fn start_write(&mut self) -> Result<(NodeId, u64), &'static str> {
        let TracedNode { state, trace } = self.claimant().ok_or("there is no leader")?;
        let write = PageWrite {
            number: self.writes.back().map_or(1, |last| last.number + 1),
            node: state.node,
            term: state.term,
            after: trace.entries.last().map_or(0, |last| last.index),
            ..PageWrite::default()
        };
        if self.writes.len() == WRITES_MAX {
            self.writes
                .pop_front_if(|oldest| oldest.response.is_some())
                .ok_or("too many writes are pending")?;
        }
        let started = (NodeId(write.node), write.number);
        self.writes.push_back(write);
        Ok(started)
    }

    /// Records the outcome of a write.
    pub(super) fn complete_write(&mut self, number: u64, response: WriteOutcome) {
        if let Some(write) = self.writes.iter_mut().find(|write| write.number == number) {
            write.response = Some(response);
        }
    }

    /// Finds each write's entry in the logs and updates its description.
    fn follow_writes(&mut self) {
        // The term and the index of the last entry that belongs to an earlier write.
        let mut taken = (0, 0);
        for write in &mut self.writes {
            let TracedNode { state: recipient, trace } = &self.nodes[&write.node];
            // A node appends writes in order.
            let is_next = |entry: &&TraceEntry| {
                entry.is_command
                    && entry.term == write.term
                    && write.after < entry.index
                    && taken < (entry.term, entry.index)
            };
            write.index = match write.response {
                Some(WriteOutcome::Acknowledged { index }) => Some(index),
                Some(WriteOutcome::Rejected(_)) => None,
                _ => write.index.or(trace.entries.iter().find(is_next).map(|entry| entry.index)),
            };
            if let Some(index) = write.index {
                taken = (write.term, index);
            }
            if recipient.is_cut_off && write.status == EntryStatus::Open {
                write.was_cut_off = true;
            }
            write.compare(&self.nodes);
            let text = write.sentence(recipient, self.nodes.len());
            if text != write.text {
                self.news.clone_from(&text);
                write.text = text;
            }
        }
    }

    fn headline(&self) -> String {
        let all = self.nodes.len();
        let available = self.nodes.values().filter(|node| !is_missing(&node.state)).count();
        let needed = all / 2 + 1;
        if available < needed.min(all) {
            format!(
                "Only {available} of {all} nodes can vote, but a leader needs {needed} votes. \
                 Heal the faults to continue."
            )
        } else if self.news.is_empty() {
            STARTING.to_owned()
        } else {
            self.news.clone()
        }
    }

    /// Everything that the slow-motion view draws.
    pub(super) fn json(&self) -> Value {
        let nodes = self.nodes.values().map(|TracedNode { state, trace }| {
            let entries = trace.entries.iter().map(|entry| {
                let owns_entry =
                    |write: &&PageWrite| (write.index, write.term) == (Some(entry.index), entry.term);
                let other = if entry.is_command { "write" } else { "" };
                let name =
                    self.writes.iter().find(owns_entry).map_or(other.to_owned(), PageWrite::name);
                json!({"index": entry.index, "term": entry.term, "name": name})
            });
            json!({
                "node": state.node,
                "term": state.term,
                "mode": mode(state),
                "is_apart": is_missing(state),
                "timeout_us": self.timeouts.get(&state.node).filter(|_| state.state == NodeState::Up),
                "commit": trace.commit_index,
                "entries": entries.collect::<Vec<_>>(),
            })
        });
        let writes = self.writes.iter().rev().map(|write| {
            let is_acknowledged = matches!(write.response, Some(WriteOutcome::Acknowledged { .. }));
            let is_committed = write.status == EntryStatus::Committed;
            let is_appended = write.index.is_some();
            let is_on_majority = self.nodes.len() < 2 * write.copies;
            let stages = [is_appended, is_on_majority, is_committed, is_acknowledged];
            json!({"name": write.name(), "stages": stages, "is_lost": write.status >= EntryStatus::Superseded, "text": write.text})
        });
        json!({
            "news": self.headline(),
            "lesson": self.lesson,
            "can_write": self.claimant().is_some(),
            "allows_lesson": self.allows_lesson(),
            "cuts": self.cuts,
            "nodes": nodes.collect::<Vec<_>>(),
            "writes": writes.collect::<Vec<_>>(),
        })
    }
}

fn is_missing(state: &StateLine) -> bool {
    state.is_cut_off || matches!(state.state, NodeState::Down | NodeState::Paused)
}

/// The state of a node in one word.
fn mode(state: &StateLine) -> &'static str {
    match (state.state, state.role) {
        (NodeState::Up, Role::PreCandidate) => "candidate",
        (NodeState::Up, role) => role.name(),
        (other, _) => other.name(),
    }
}

impl PageWrite {
    fn name(&self) -> String {
        format!("x={}", self.number)
    }

    /// Compares the entry with what the nodes have at its index.
    fn compare(&mut self, nodes: &BTreeMap<u64, TracedNode>) {
        let mut copies = 0;
        let mut is_overwritten = false;
        for (id, TracedNode { trace, .. }) in nodes {
            let Some(entry) = trace.entries.iter().find(|entry| Some(entry.index) == self.index)
            else {
                continue;
            };
            copies += usize::from(entry.term == self.term);
            let status = match (entry.term == self.term, entry.index <= trace.commit_index) {
                (true, true) => EntryStatus::Committed,
                (false, true) => EntryStatus::Superseded,
                (_, false) => EntryStatus::Open,
            };
            self.status = self.status.max(status);
            if *id == self.node && entry.term != self.term {
                is_overwritten = true;
            }
        }
        // Before another entry is committed at its index, a later leader may still restore the
        // entry.
        if is_overwritten && self.status == EntryStatus::Superseded {
            self.status = EntryStatus::Replaced;
        }
        self.copies = self.copies.max(copies);
    }

    fn sentence(&self, recipient: &StateLine, all: usize) -> String {
        let name = self.name();
        let node = self.node;
        let copies = self.copies;
        let needed = all / 2 + 1;
        let leads =
            recipient.role == Role::Leader && recipient.term == self.term && !recipient.is_cut_off;
        let cause =
            if self.was_cut_off { format!("n{node} was cut off, so ") } else { String::new() };
        let too_few =
            format!("{cause}only {copies} of {all} nodes stored it, but a commit needs {needed}");
        match (&self.response, self.status) {
            (Some(WriteOutcome::Rejected(reason)), _) => {
                format!("n{node} rejected {name}: {reason}.")
            }
            (Some(WriteOutcome::Acknowledged { .. }), _) => {
                format!(
                    "{name} is committed, because it is replicated on a majority. n{node} has \
                     acknowledged it."
                )
            }
            (Some(WriteOutcome::Unknown), EntryStatus::Committed) => {
                format!(
                    "{name} is committed after all, but n{node} did not respond to the client in \
                     time."
                )
            }
            (None, EntryStatus::Committed) => format!("{name} is committed."),
            (_, EntryStatus::Replaced) => {
                format!(
                    "{name} was never acknowledged, and is now overwritten: {too_few}. The client \
                     must retry."
                )
            }
            (_, EntryStatus::Superseded) => format!(
                "{name} will never be acknowledged: {too_few}. The other nodes have committed a \
                 different entry at its index."
            ),
            (Some(WriteOutcome::Unknown), _) if self.index.is_none() => {
                format!("n{node} has not responded to {name}.")
            }
            _ if self.index.is_none() => format!("{name} is on its way to n{node}."),
            _ if copies < needed && !leads => {
                format!("{name} is not acknowledged yet: {too_few}.")
            }
            _ if copies < needed => {
                format!(
                    "n{node} has appended {name} to its log, and is replicating it to the \
                     followers."
                )
            }
            _ if !leads => {
                format!("{name} is replicated on a majority, but no leader has committed it yet.")
            }
            _ => format!(
                "{name} is replicated on a majority, and n{node} is waiting for the responses."
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reports three nodes, each with its entries' terms and its commit index. n1 is the leader in
    /// term 1.
    fn on_states(page: &mut SlowMotion, is_cut_off: bool, logs: [(&[u64], u64); 3]) -> String {
        let state =
            |node| StateLine { node, state: NodeState::Up, term: 1, ..StateLine::default() };
        let states = [StateLine { role: Role::Leader, is_cut_off, ..state(1) }, state(2), state(3)];
        let traces = (1..).map(NodeId).zip(logs).map(|(id, (terms, commit_index))| {
            let entry = |(index, &term)| TraceEntry { index, term, is_command: true };
            let entries = (1..).zip(terms).map(entry).collect();
            (id, ElectionTrace { entries, commit_index, ..ElectionTrace::default() })
        });
        page.on_states(0, &states, &traces.collect());
        page.news.clone()
    }

    #[test]
    fn isolated_leaders_entry_is_overwritten() {
        let mut page = SlowMotion::default();
        let old = (&[1][..], 1);
        let new = (&[1, 2][..], 2);
        assert_eq!(page.start_write(), Err("there is no leader"));
        on_states(&mut page, false, [old; 3]);
        assert!(
            on_states(&mut page, true, [old; 3]).ends_with("still believes that it is the leader.")
        );
        assert_eq!(page.start_write(), Ok((NodeId(1), 1)));
        let reason = "n1 was cut off, so only 1 of 3 nodes stored it, but a commit needs 2.";
        for (is_cut_off, logs, start) in [
            (true, [(&[1, 1][..], 1), old, old], "x=1 is not acknowledged yet"),
            (true, [(&[1, 1][..], 1), new, new], "x=1 will never be acknowledged"),
            (false, [new; 3], "x=1 was never acknowledged, and is now overwritten"),
        ] {
            let news = on_states(&mut page, is_cut_off, logs);
            assert!(news.starts_with(&format!("{start}: {reason}")), "{news}");
        }
        assert_eq!(page.json()["writes"][0]["stages"], json!([true, false, false, false]));
    }

    #[test]
    fn only_an_exit_is_said_to_be_detected_immediately() {
        let table = [
            (NodeState::Down, None, true),
            (NodeState::Down, Some(1), false),
            (NodeState::Paused, None, false),
        ];
        for (state, powerless, is_exit) in table {
            let mut page = SlowMotion { powerless, ..SlowMotion::default() };
            on_states(&mut page, false, [(&[1], 1); 3]);
            let line = StateLine { node: 1, state, ..StateLine::default() };
            page.on_states(0, &[line], &Traces::new());
            assert_eq!(page.news.contains("detect an exit"), is_exit, "{}", page.news);
        }
    }

    #[test]
    fn a_leader_that_is_cut_off_promises_no_commit() {
        let mut page = SlowMotion::default();
        let old = (&[1][..], 1);
        let new = (&[1, 1][..], 1);
        on_states(&mut page, false, [old; 3]);
        page.start_write().unwrap();
        assert!(on_states(&mut page, false, [new; 3]).contains("is waiting for the responses"));
        assert!(on_states(&mut page, true, [new; 3]).contains("no leader has committed it yet"));
    }

    #[test]
    fn each_of_two_quick_writes_has_its_own_entry() {
        let mut page = SlowMotion::default();
        let old = (&[1][..], 1);
        on_states(&mut page, false, [old; 3]);
        assert!(page.start_write().is_ok() && page.start_write().is_ok());
        on_states(&mut page, false, [(&[1, 1, 1], 1), (&[1, 1], 1), old]);
        let stages = |place: usize| page.json()["writes"][place]["stages"].clone();
        assert_eq!(stages(1), json!([true, true, false, false]));
        assert_eq!(stages(0), json!([true, false, false, false]));
    }
}
