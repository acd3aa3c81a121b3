//! Admission control: a client request reaches the replica immediately, once a leader is known, or
//! once the log has capacity.

use raft_api::contact::keep_details;
use raft_core::{Index, MembershipChange, Token};
use raft_replica::{Consistency, Refused, Request, StateMachine};

use super::shutdown::Stopping;
use super::{BACKLOG_MAX, Driver};
use crate::handle::{ClientRequest, Operation, OperationKind, RequestError, Write};
use crate::identity::{LEVEL_MAX, active_versions};

impl<S: StateMachine> Driver<S> {
    pub(super) fn on_request(&mut self, request: ClientRequest) {
        if self.stopping.is_some_and(Stopping::is_transfer_done) {
            request.reply_channel.send_reply(Err(RequestError::Stopping));
            return;
        }
        if self.is_disk_behind() && request.operation.kind() == OperationKind::Admin {
            request.reply_channel.send_reply(Err(RequestError::Replica(Refused::Overloaded)));
            return;
        }
        if self.must_delay(&request) {
            self.delayed.push(self.clock.now(), request);
            return;
        }
        self.submit_or_park(request);
    }

    /// Submits a request, or parks it until a leader is known.
    fn submit_or_park(&mut self, request: ClientRequest) {
        if request.reply_channel.is_closed() {
            return; // The client has disconnected, and the request had no effect.
        }
        if !self.can_route_requests() {
            if request.operation.needs_leader() {
                self.requests.park(self.clock.now(), request);
                return;
            }
            if self.has_no_state() && matches!(request.operation, Operation::Query { .. }) {
                // Another node may have the state, so the client must not wait here.
                request.reply_channel.send_reply(Err(RequestError::NoState));
                return;
            }
        }
        self.submit(request);
    }

    /// Whether the node started without a snapshot and has applied nothing yet. The state machine
    /// is then empty, although the log may contain acknowledged writes. A stale read must not
    /// observe the empty state, so it is upgraded to a linearizable read if there is a leader.
    fn has_no_state(&self) -> bool {
        self.replica.applied() == Index(0)
    }

    /// Whether the leader must delay the request.
    fn must_delay(&self, request: &ClientRequest) -> bool {
        matches!(request.operation, Operation::Propose(..))
            && self.is_leader()
            && (self.delayed.must_delay(request, self.requests.large_bytes())
                || self.is_disk_behind()
                || self.must_wait_for_state(request))
    }

    /// Whether a write must wait for the leader's state to catch up: the stale state might wrongly
    /// reject it, or an earlier write is already queued.
    fn must_wait_for_state(&self, request: &ClientRequest) -> bool {
        let Operation::Propose(writes) = &request.operation else { return false };
        let must_wait = |command| !self.delayed.is_empty() || self.replica.may_refuse(command);
        self.replica.has_old_state() && writes.iter().filter_map(Write::command).any(must_wait)
    }

    /// Submits the delayed writes that the leader can append now. A former leader submits all of
    /// them, which redirects the clients to the new leader. Returns whether there were any.
    pub(super) fn submit_delayed(&mut self) -> bool {
        if let Some(commit_time) = self.requests.take_commit_time() {
            self.delayed.record_commit_time(commit_time);
        }
        self.delayed.begin_turn(
            self.clock.now(),
            &self.outputs.budget,
            self.requests.large_bytes(),
        );
        if self.is_leader() && (self.replica.has_old_state() || self.is_disk_behind()) {
            return false;
        }
        let mut has_submitted = false;
        while let Some(request) = self.take_delayed() {
            has_submitted = true;
            self.submit_or_park(request);
        }
        has_submitted
    }

    fn take_delayed(&mut self) -> Option<ClientRequest> {
        if self.is_leader() {
            self.delayed.take(self.requests.large_bytes())
        } else {
            self.delayed.take_any()
        }
    }

    /// An upper bound on the memory for an entry of this size, in the log and the state combined.
    pub(super) fn entry_memory_max(&self, bytes: usize) -> u64 {
        2 * bytes as u64 + self.replica.entry_overhead_max()
    }

    fn is_leader(&self) -> bool {
        self.view.leader == Some(self.me)
    }

    /// Passes a request to the replica. Writes are batched, and proposed once per turn.
    pub(super) fn submit(&mut self, request: ClientRequest) {
        if matches!(request.operation, Operation::Upgrade)
            && let Some(reason) = self.upgrade_blocker()
        {
            request.reply_channel.send_reply(Err(RequestError::Replica(Refused::Invalid(reason))));
            return;
        }
        let (token, operation) = self.requests.admit(request);
        match operation {
            Operation::Propose(writes) => {
                for (token, write) in (token.0..).map(Token).zip(writes) {
                    let bytes = write.bytes();
                    self.delayed.record_appended(bytes, self.entry_memory_max(bytes));
                    self.proposals.push((write.client, Request { token, kind: write.kind }));
                }
            }
            Operation::Query { queries, consistency } => {
                let consistency =
                    if self.has_no_state() { Consistency::Linearizable } else { consistency };
                let now = self.clock.now();
                for (token, query) in (token.0..).map(Token).zip(queries) {
                    self.replica.query(now, token, query, consistency);
                }
            }
            Operation::Inspect { consistency, .. } => {
                self.replica.await_machine(self.clock.now(), token, consistency);
            }
            Operation::LearnCommit { index, term } => {
                self.replica.learn_commit(self.clock.now(), token, index, term);
            }
            Operation::ChangeMembership(change) => {
                let mut change = MembershipChange { token, ..*change };
                keep_details(&mut change.target, self.replica.node().membership());
                self.replica.change_membership(self.clock.now(), change);
            }
            Operation::Transfer { to } => self.replica.transfer(self.clock.now(), token, to),
            Operation::Upgrade => self.replica.upgrade(self.clock.now(), token, LEVEL_MAX),
            Operation::BackUp(backup) => self.replica.back_up(self.clock.now(), token, &backup),
        }
    }

    /// Returns why this leader must not raise the format version yet. A follower skips this check,
    /// and redirects the client to the leader.
    fn upgrade_blocker(&self) -> Option<String> {
        let node = self.replica.node();
        let target = self.outputs.identity.supported();
        if node.leader() != Some(self.me) || active_versions(&self.replica).covers(target) {
            return None;
        }
        let others = node.membership().members().into_iter().filter(|&id| id != self.me);
        self.outputs.identity.upgrade_blocker(target, others)
    }

    /// Submits the parked requests. Returns whether there were any.
    pub(super) fn unpark(&mut self) -> bool {
        let mut has_submitted = false;
        while let Some(request) = self.requests.unpark() {
            // The client may have cancelled the call, or its deadline may have passed.
            if request.reply_channel.is_closed() {
                continue;
            }
            if self.must_delay(&request) {
                self.delayed.push(self.clock.now(), request);
            } else {
                has_submitted = true;
                self.submit(request);
            }
        }
        has_submitted
    }

    /// Rejects all requests that have not reached the replica. They had no effect.
    pub(super) fn reject_queued(&mut self) {
        while let Some(request) = self.delayed.take_any() {
            request.reply_channel.send_reply(Err(RequestError::Stopping));
        }
        self.requests.reject_parked();
    }

    fn is_disk_behind(&self) -> bool {
        BACKLOG_MAX <= self.watchdog.backlog()
    }
}
