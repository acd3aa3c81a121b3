//! The explorer's safety invariants: per node, and across all nodes and their history.

use std::collections::{BTreeMap, BTreeSet};

use raft_core::{
    AppendReply, Body, Entry, ExtensionBody, HardState, Index, LogId, NodeId, RoleName, Term, Token,
};

use super::fingerprint::mix;
use super::machine::{Machine, NodeEvent, SentMessage, StepEffects};
use super::tables::StepOutcome;
use crate::invariants::{Violation, checksum};

/// The part of a node's state that the invariants examine.
#[derive(Debug)]
pub(super) struct NodeView {
    pub(super) id: NodeId,
    pub(super) role: RoleName,
    pub(super) term: Term,
    pub(super) commit: Index,
    pub(super) leader: Option<NodeId>,
    /// The durable term, and the durable vote in it.
    pub(super) durable_term: Term,
    pub(super) durable_vote: Option<NodeId>,
    /// The log in memory and the durable log: term and checksum of each entry.
    log: Vec<(Term, u64)>,
    pub(super) durable: Vec<(Term, u64)>,
    /// The entries that were durable before a revert.
    forgotten: BTreeSet<LogId>,
    /// The voters as of each committed entry. For a joint configuration, the incoming voters.
    voters: Vec<BTreeSet<NodeId>>,
    /// Whether a write is in flight, and whether a durable write is still unreported.
    pub(super) is_writing: bool,
    pub(super) is_synced: bool,
    /// Whether the disk persists nothing until the process crashes.
    pub(super) is_doomed: bool,
    /// The last index that each follower has acknowledged to this leader.
    pub(super) matched: Vec<(NodeId, Index)>,
}

/// History variables: past events that the invariants need, but that no node has to remember.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct History {
    leaders: BTreeMap<Term, NodeId>,
    committed: Vec<CommittedEntry>,
    /// The commit index at the start of each pending read.
    reads: BTreeMap<Token, Index>,
}

/// An entry that a node knew to be committed.
#[derive(Clone, Debug, PartialEq, Eq)]
struct CommittedEntry {
    term: Term,
    check: u64,
    /// The earliest term in which a node knew this.
    in_term: Term,
    /// A majority of these nodes must have the entry.
    voters: BTreeSet<NodeId>,
}

impl CommittedEntry {
    fn id(&self, at: usize) -> LogId {
        LogId::new(self.term, Index(u64::try_from(at + 1).unwrap_or(u64::MAX)))
    }
}

impl NodeView {
    pub(super) fn new(machine: &Machine) -> Self {
        let node = &machine.node;
        let mark = |entry: &Entry| (entry.id.term, checksum(&entry.payload));
        let held = (1..=node.last().index.0).map_while(|index| node.entry(Index(index)));
        let commit = node.commit_index().max(machine.claims);
        let voters = |index| node.membership_at(Index(index)).voters.clone();
        Self {
            id: machine.id(),
            role: node.role(),
            term: node.term(),
            commit,
            leader: node.leader(),
            voters: (1..=commit.0).map(voters).collect(),
            durable_term: machine.disk.hard.term,
            durable_vote: machine.disk.hard.vote,
            log: held.map(mark).collect(),
            durable: machine.disk.entries.iter().map(mark).collect(),
            forgotten: machine.disk.forgotten.clone(),
            is_writing: !machine.disk.writing.is_empty(),
            is_synced: !machine.disk.synced.is_empty(),
            is_doomed: machine.disk.doomed,
            matched: node.peers().iter().map(|peer| (peer.id, peer.matched)).collect(),
        }
    }

    /// A hash of the state that an outside observer sees.
    pub(super) fn view(&self) -> u64 {
        let role = match self.role {
            RoleName::Follower => 1,
            RoleName::PreCandidate => 2,
            RoleName::Candidate => 3,
            RoleName::Leader => 4,
        };
        let log = self.log.iter().fold(role, |hash, &(term, check)| mix(mix(hash, term.0), check));
        mix(mix(log, self.term.0), self.commit.0)
    }

    fn is_leader(&self) -> bool {
        self.role == RoleName::Leader
    }
}

/// Checks the single-node invariants.
pub(super) fn check_single_node(
    before: &Machine,
    after: &Machine,
    node_event: &NodeEvent,
    output: &StepEffects,
) -> Result<(), Violation> {
    let hard = &after.disk.hard;
    let id = after.id();
    if !matches!(node_event, NodeEvent::Revert(_)) {
        check_hard_state(id, &before.disk.hard, hard)?;
    }

    for sent in &output.sent {
        let SentMessage { message, term, vote, held } = sent;
        let is_durable = match &message.body {
            // These requests do not commit the sender to anything, so nothing has to be durable
            // first.
            Body::PreVote(_) | Body::ReadIndex(_) => true,
            // A candidate campaigns with its log and its term, so both must be durable.
            Body::Vote(request) => {
                *term == message.term && *vote == Some(message.from) && request.last.index <= *held
            }
            Body::HeartbeatReply(reply) => reply.matched <= *held,
            Body::VoteReply(reply) if reply.granted => {
                *term == reply.asked && *vote == Some(message.to)
            }
            Body::AppendReply(AppendReply::Matched { index }) => {
                message.term <= *term && index <= held
            }
            _ => message.term <= *term,
        };
        if !is_durable {
            let description = format!(
                "{id} sends {message:?}, but its disk has only term {term}, a vote for {vote:?} and \
                 entries up to {held}"
            );
            return Err(violation("messages depend only on durable data", description));
        }
    }

    let node = &after.node;
    if node.role() == RoleName::Leader && (hard.term, hard.vote) != (node.term(), Some(id)) {
        let description = format!("{id} leads term {}, but its disk has {hard:?}", node.term());
        return Err(violation("a leader's own vote is durable", description));
    }
    check_delegations(after, output)?;
    check_commit_term(before, after, node_event)?;

    let mut next = before.node.commit_index();
    for entry in &output.applied {
        next = next.next();
        if entry.id.index != next {
            let description = format!("{id} applies {} instead of {next}", entry.id);
            return Err(violation("entries are applied in order", description));
        }
    }
    Ok(())
}

/// A node keeps its term and its vote. When it leaves doubt, it records its leader in place of the
/// vote that it may have forgotten.
fn check_hard_state(id: NodeId, old: &HardState, new: &HardState) -> Result<(), Violation> {
    let is_vote_valid = if old.in_doubt && !new.in_doubt {
        new.vote.is_some()
    } else {
        old.term < new.term || old.vote.is_none_or(|vote| new.vote == Some(vote))
    };
    if old.term <= new.term && is_vote_valid {
        return Ok(());
    }
    Err(violation("one vote per term", format!("{id} replaced {old:?} with {new:?}")))
}

/// A leader delegates only entries that are on its disk.
fn check_delegations(after: &Machine, output: &StepEffects) -> Result<(), Violation> {
    let held = after.disk.entries.len();
    for extension in &output.extensions {
        if let ExtensionBody::Delegate(delegation) = extension.body
            && held < position(delegation.index)
        {
            let description = format!("{extension} is sent with only {held} entries on disk");
            return Err(violation("messages depend only on durable data", description));
        }
    }
    Ok(())
}

/// A node commits by counting replicas only for entries of its own term (§5.4.2). A follower is
/// counting unless it has just received a message.
fn check_commit_term(
    before: &Machine,
    after: &Machine,
    node_event: &NodeEvent,
) -> Result<(), Violation> {
    let committed = |machine: &Machine| machine.node.commit_index().max(machine.claims);
    let known = committed(before);
    let now = committed(after);
    let node = &after.node;
    let counted = node.id_at(now).map(|id| id.term);
    let counts = node.role() == RoleName::Leader || !matches!(node_event, NodeEvent::Deliver(_));
    if counts && known < now && counted != Some(node.term()) {
        let description = format!(
            "{} is in term {} and commits {now}, an entry of term {counted:?}",
            node.id(),
            node.term()
        );
        return Err(violation(
            "leaders commit only entries of their own term by counting",
            description,
        ));
    }
    Ok(())
}

/// Checks fast failover. A follower in contact with its leader does not help to depose it, and a
/// leader-down notification does not change any term.
pub(super) fn check_failover(
    before: &Machine,
    after: &Machine,
    node_event: &NodeEvent,
    output: &StepEffects,
) -> Result<(), Violation> {
    let id = after.id();
    let old = before.node.term();
    let new = after.node.term();
    let description = match (node_event, before.hears) {
        (NodeEvent::Hint, _) if new != old || !output.sent.is_empty() => {
            format!("{id} moves from term {old} to {new} only because its leader is down")
        }
        (NodeEvent::Deliver(message), Some(leader)) if message.from != leader => {
            let granted = |sent: &SentMessage| match &sent.message.body {
                Body::PreVoteReply(reply) | Body::VoteReply(reply) => reply.granted,
                _ => false,
            };
            // A transfer overrides leader stickiness.
            let is_vote_request = matches!(
                &message.body,
                Body::PreVote(request) | Body::Vote(request) if !request.handed_over
            );
            let helps_candidate =
                is_vote_request && (new != old || output.sent.iter().any(granted));
            if !helps_candidate {
                return Ok(());
            }
            format!("{id} hears from {leader} in term {old}, but helps {}", message.from)
        }
        _ => return Ok(()),
    };
    Err(violation("followers protect a leader that they hear", description))
}

impl History {
    /// Records the start of a read.
    pub(super) fn start_read(&mut self, number: u32) {
        self.reads.insert(Token(u64::from(number)), self.commit());
    }

    fn commit(&self) -> Index {
        Index(u64::try_from(self.committed.len()).unwrap_or(u64::MAX))
    }

    /// Records an event's effects in the history.
    pub(super) fn record_outcome(
        &mut self,
        view: &NodeView,
        outcome: &StepOutcome,
    ) -> Result<(), Violation> {
        for &(token, index) in &outcome.reads {
            if let Some(commit_at_start) = self.reads.remove(&token)
                && index < commit_at_start
            {
                let description = format!(
                    "{} serves a read at {index}, but {commit_at_start} was committed before it",
                    view.id
                );
                return Err(violation("reads see all earlier commits", description));
            }
        }
        for token in &outcome.refused {
            self.reads.remove(token);
        }
        self.record_view(view);
        Ok(())
    }

    /// Records a node's leadership, and the entries that it knows to be committed.
    pub(super) fn record_view(&mut self, view: &NodeView) {
        if view.is_leader() {
            self.leaders.entry(view.term).or_insert(view.id);
        }
        for known in self.committed.iter_mut().take(position(view.commit)) {
            known.in_term = known.in_term.min(view.term);
        }
        for index in self.committed.len()..position(view.commit) {
            let Some(&(term, check)) = view.log.get(index) else { break };
            let voters = view.voters[index].clone();
            self.committed.push(CommittedEntry { term, check, in_term: view.term, voters });
        }
    }

    /// Checks the cluster-wide invariants.
    pub(super) fn check(&self, all: &[&NodeView]) -> Result<(), Violation> {
        for (at, view) in all.iter().enumerate() {
            if view.is_leader() {
                self.check_leader(view)?;
            }
            self.check_commit(view)?;
            for other in &all[..at] {
                check_match(view, other)?;
            }
        }
        for (at, committed) in self.committed.iter().enumerate() {
            let entry = Some(&(committed.term, committed.check));
            let voters = &committed.voters;
            let id = committed.id(at);
            let holders = all
                .iter()
                .filter(|view| view.durable.get(at) == entry || view.forgotten.contains(&id));
            let disks = holders.filter(|view| voters.contains(&view.id)).count();
            if 2 * disks <= voters.len() {
                let description =
                    format!("{id} is committed, but only on {disks} of {} disks", voters.len());
                return Err(violation("committed entries are durable on a majority", description));
            }
        }
        Ok(())
    }

    fn check_commit(&self, view: &NodeView) -> Result<(), Violation> {
        let known = self.committed.iter().enumerate().take(position(view.commit));
        for (at, committed) in known {
            if view.log.get(at) != Some(&(committed.term, committed.check)) {
                let id = committed.id(at);
                let log = &view.log;
                let description = format!("{} has {log:?}, but {id} is committed", view.id);
                return Err(violation("state-machine safety", description));
            }
        }
        Ok(())
    }

    fn check_leader(&self, view: &NodeView) -> Result<(), Violation> {
        let id = view.id;
        let term = view.term;
        if let Some(&leader) = self.leaders.get(&term)
            && leader != id
        {
            let description = format!("{leader} and {id} both lead term {term}");
            return Err(violation("election safety", description));
        }
        let mut earlier = (0..).zip(&self.committed).filter(|(_, entry)| entry.in_term < term);
        match earlier.find(|(at, entry)| view.log.get(*at) != Some(&(entry.term, entry.check))) {
            None => Ok(()),
            Some((at, entry)) => {
                let description = format!(
                    "{id} leads term {term} without {}@{}, committed in term {}",
                    at + 1,
                    entry.term,
                    entry.in_term
                );
                Err(violation("leader completeness", description))
            }
        }
    }
}

/// Checks that two logs are equal up to the last position where both have an entry of the same
/// term.
fn check_match(one: &NodeView, other: &NodeView) -> Result<(), Violation> {
    let both = one.log.iter().zip(&other.log);
    let last_match = both.clone().rposition(|((term, _), (other_term, _))| term == other_term);
    let common_len = last_match.map_or(0, |at| at + 1);
    if both.take(common_len).all(|(left, right)| left == right) {
        return Ok(());
    }
    let description = format!("{} has {:?}, {} has {:?}", one.id, one.log, other.id, other.log);
    Err(violation("log matching", description))
}

fn position(index: Index) -> usize {
    usize::try_from(index.0).unwrap_or(usize::MAX)
}

fn violation(property: &'static str, description: String) -> Violation {
    Violation { property, what: description }
}
