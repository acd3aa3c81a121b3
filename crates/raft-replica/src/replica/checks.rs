//! Runs the [divergence checks](crate::check), and halts the replica on proof of a wrong state.

use std::time::Duration;

use raft_core::{
    DropReason, Event, Extension, ExtensionBody, Fingerprint, Index, Input, Instant, LogId, Node,
    NodeId,
};

use super::{INTERNAL_TOKEN, Replica};
use crate::check::{Checks, Divergence, Standing};
use crate::state_machine::StateMachine;

/// The interval between checks while the log grows, or a mismatch is undecided.
const BUSY_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Why a replica has halted. It then sends and writes nothing, and its process must exit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Halt {
    /// No quorum has this replica's state.
    #[error(transparent)]
    Diverged(Divergence),
    /// A leader's message cannot be part of the same history as this replica's log.
    #[error(
        "{by} contradicts this node: it is a second leader in this node's term, or its log \
         lacks a committed entry. A data directory has been reverted to an older state"
    )]
    Contradicted {
        /// The leader.
        by: NodeId,
    },
}

/// When this replica last started a check, or asked for one.
#[derive(Debug, Default)]
pub(super) struct CheckSchedule {
    at: Option<Instant>,
    /// The index of the last check that it started.
    index: Index,
    /// Whether a peer has asked for a check since.
    is_requested: bool,
}

/// The checks of a replica that has just started. An empty one gets its state from the leader, and
/// a sole voter has nobody to compare with.
pub(super) fn initial_checks(node: &Node) -> Checks {
    let is_alone = node.is_quorum(|id| id == node.id());
    let is_trusted = node.last() == LogId::ZERO || is_alone;
    let mut checks =
        Checks::new(if is_trusted { Standing::Trusted } else { Standing::Unverified(None) });
    checks.may_have_split_off = is_alone && node.is_in_doubt() && !node.is_bootstrapping();
    checks
}

impl<S: StateMachine> Replica<S> {
    /// Why the replica has halted, if it has.
    pub fn halt(&self) -> Option<&Halt> {
        self.halt.as_ref()
    }

    /// The last index at which a quorum had the same state as this replica.
    pub fn checked(&self) -> Index {
        self.checks.last_matched()
    }

    /// Whether the state may be used for linearizable reads and the results of writes.
    pub fn is_trusted(&self) -> bool {
        self.checks.standing == Standing::Trusted
    }

    /// Whether a voter has another state, and no quorum has decided which is right.
    pub fn is_disputed(&self) -> bool {
        self.checks.standing == Standing::Disputed
    }

    /// Starts a check on a leader, or asks the leader for one, if that is due. Heartbeats wake the
    /// replica often enough for this.
    pub(super) fn schedule_check(&mut self) {
        let Some(leader) = self.node.leader() else { return };
        let now = self.node.now();
        let last = self.node.last().index;
        let is_leader = leader == self.node.id();
        if !is_leader {
            self.checks.on_other_leader();
        }
        let schedule = &self.check_schedule;
        let interval = match self.checks.standing {
            _ if schedule.is_requested => Duration::ZERO,
            Standing::Unverified(_) => self.node.config().heartbeat,
            Standing::Disputed => BUSY_CHECK_INTERVAL,
            Standing::Trusted if !is_leader => return,
            Standing::Trusted if schedule.index == last => self.policy.check_interval,
            Standing::Trusted => self.policy.check_interval.min(BUSY_CHECK_INTERVAL),
        };
        if schedule.at.is_some_and(|at| now < at.after(interval)) {
            return;
        }
        self.check_schedule = CheckSchedule { at: Some(now), index: last, is_requested: false };
        if is_leader {
            self.broadcast(ExtensionBody::Check(last));
            self.on_check(last);
        } else {
            self.turn.extensions.push(self.node.extension(leader, ExtensionBody::RequestCheck));
        }
    }

    /// Handles the extensions of the divergence check.
    pub(super) fn on_check_extension(&mut self, extension: &Extension) {
        if !self.node.accepts_extension(extension) {
            return;
        }
        match extension.body {
            ExtensionBody::RequestCheck => self.check_schedule.is_requested = self.is_leader(),
            ExtensionBody::Check(index) => self.on_check(index),
            ExtensionBody::Report(index, state) => self.record_report(extension.from, index, state),
            ExtensionBody::Evict(_)
            | ExtensionBody::Delegate(_)
            | ExtensionBody::Subscribe
            | ExtensionBody::DiskSpace { .. }
            | ExtensionBody::Priority(_)
            | ExtensionBody::PriorityAck
            | ExtensionBody::Contradicted => (),
        }
    }

    fn on_check(&mut self, index: Index) {
        // The check was delayed, or this replica is ahead of its leader. A read index tells which.
        if index < self.node.commit_index() {
            self.node.step(self.node.now(), Input::Read(INTERNAL_TOKEN));
        }
        // With a backlog, the state machine may have started on the next entry.
        let is_at_rest = self.backlog.is_empty() && self.loading.is_none();
        if self.applied() < index || is_at_rest {
            self.checks.expect(index);
            self.report_if_due();
        }
    }

    /// Reports the state to all members, if a check is due at the applied index.
    pub(super) fn report_if_due(&mut self) {
        let index = self.applied();
        if self.checks.take_due(index) {
            let state = self.state.fingerprint();
            self.broadcast(ExtensionBody::Report(index, state));
            self.record_report(self.node.id(), index, state);
        }
    }

    fn record_report(&mut self, from: NodeId, index: Index, state: Fingerprint) {
        if let Err(divergence) = self.checks.record(&self.node, from, index, state) {
            self.halt.get_or_insert(Halt::Diverged(divergence));
        }
    }

    fn broadcast(&mut self, body: ExtensionBody) {
        let node = &self.node;
        let others = node.membership().members().into_iter().filter(|&id| id != node.id());
        self.turn.extensions.extend(others.map(|to| node.extension(to, body)));
    }

    /// Trusts a restarted replica that nobody has disputed for an election timeout, counted from
    /// when it has applied an entry of the current term.
    pub(super) fn expire_verification(&mut self) {
        let Standing::Unverified(until) = &mut self.checks.standing else { return };
        let now = self.node.now();
        if self.state.applied.term == self.node.term() && self.node.leader().is_some() {
            until.get_or_insert(now.after(self.node.config().election_timeout));
        }
        if until.is_some_and(|until| until <= now) {
            self.checks.standing = Standing::Trusted;
        }
    }

    /// When [`Replica::expire_verification`] must run.
    pub(super) fn verification_deadline(&self) -> Instant {
        match self.checks.standing {
            Standing::Unverified(Some(until)) => until,
            _ => Instant(u64::MAX),
        }
    }

    /// The last durable entry that this replica knows to be committed.
    pub fn durable_commit(&self) -> LogId {
        let index = self.node.commit_index().min(self.node.durable_index());
        self.node.id_at(index).max(self.former_commit).unwrap_or_default()
    }

    /// Passes on the [`Replica::durable_commit`] of an earlier process. The WAL lacks it, so a
    /// restored leader could otherwise overwrite the only copy of committed entries.
    pub fn recall_commit(&mut self, id: LogId) {
        self.former_commit = Some(id).filter(|&id| self.node.id_at(id.index) == Some(id));
    }

    /// Halts if the core has seen proof that the cluster has two histories, or is about to drop an
    /// entry that was committed before the restart.
    pub(super) fn halt_on_contradiction(&mut self, events: &[Event]) {
        self.former_commit.take_if(|id| id.index < self.node.first_index());
        if self.former_commit.is_some_and(|id| self.node.id_at(id.index) != Some(id)) {
            let by = self.node.leader().unwrap_or(self.node.id());
            self.halt.get_or_insert(Halt::Contradicted { by });
        }
        // From here on, the core protects the entry.
        self.former_commit.take_if(|id| id.index <= self.node.commit_index());
        for event in events {
            if let Event::Dropped { from, reason: DropReason::Contradiction } = event {
                self.halt.get_or_insert(Halt::Contradicted { by: *from });
            }
        }
    }
}
