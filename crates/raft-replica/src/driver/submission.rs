//! Admission control: a client request reaches the replica immediately, once a leader is known, or
//! once the log has capacity.

use std::time::Duration;

use raft_core::{Index, Instant, MembershipChange, Token};

use super::{
    Capacity, ClientPolicy, ClientRequest, Driver, Environment, MemberStatus, Operation, Rejection,
    Write,
};
use crate::{Consistency, Refused, Request, StateMachine};

/// How often to look for forwarded writes that nobody is waiting for.
const CANCELLATION_CHECK_INTERVAL: Duration = Duration::from_millis(100);

impl<S: StateMachine> Driver<S> {
    /// Handles a client request.
    pub fn request(&mut self, now: Instant, request: ClientRequest, env: &impl Environment<S>) {
        if self.rejects_for_shutdown(&request.operation) {
            self.reject(request.token, Rejection::Stopping);
        } else if self.serving.clients == ClientPolicy::TurnAway
            && matches!(request.operation, Operation::Query { .. })
        {
            // The node is no leader, so it redirects writes anyway.
            let leader = self.leader.filter(|_| self.serving.member != MemberStatus::Removed);
            self.reject(request.token, Rejection::Refused(Refused::NotLeader { leader }));
        } else if self.is_disk_behind() && request.operation.is_admin() {
            self.reject(request.token, Rejection::OVERLOADED);
        } else if self.must_delay(&request) {
            self.delayed.push(request);
        } else {
            self.submit_or_park(now, request, env);
        }
    }

    /// Submits a request, or parks it until a leader is known.
    fn submit_or_park(&mut self, now: Instant, request: ClientRequest, env: &impl Environment<S>) {
        if !self.can_route_requests() {
            if request.operation.needs_leader() {
                if let Err(token) = self.parked.push(now, request) {
                    self.reject(token, Rejection::OVERLOADED);
                }
                return;
            }
            if self.has_no_state() && matches!(request.operation, Operation::Query { .. }) {
                // Another node may have the state, so the client must not wait here.
                self.reject(request.token, Rejection::NoState);
                return;
            }
        }
        self.submit(now, request, env);
    }

    /// Whether the replica can handle requests that need a leader: a leader is known or the node
    /// was removed, and no leadership transfer is in progress. A removed node never hears from a
    /// leader, even if a restart made it forget that its removal was committed, so its requests
    /// must not wait. A leader also needs a trusted state, which determines the results of writes.
    fn can_route_requests(&self) -> bool {
        if self.is_leader() && !self.replica.is_trusted() {
            return false;
        }
        let node = self.replica.node();
        let is_unlisted = || !node.membership().contains(node.id()) && !node.is_joining();
        (self.leader.is_some() || node.is_removed() || is_unlisted()) && !self.is_transferring
    }

    /// Whether the node started without a snapshot and has applied nothing yet. The state machine
    /// is then empty, although the log may contain acknowledged writes. A stale read must not
    /// observe the empty state, so it is upgraded to a linearizable read if there is a leader.
    fn has_no_state(&self) -> bool {
        self.replica.applied() == Index(0)
    }

    /// Whether the leader must delay the request.
    fn must_delay(&mut self, request: &ClientRequest) -> bool {
        let Operation::Propose(writes) = &request.operation else { return false };
        self.is_leader()
            && (self.suspend_delegation_for(writes)
                || self.delayed.must_delay(request, self.in_flight.large_bytes())
                || self.is_disk_behind()
                || self.must_wait_for_state(writes))
    }

    /// Whether writes must wait for the leader's state to catch up: the stale state might wrongly
    /// reject one, or an earlier write is already queued.
    fn must_wait_for_state(&self, writes: &[Write]) -> bool {
        let must_wait = |command| !self.delayed.is_empty() || self.replica.may_refuse(command);
        self.replica.has_old_state() && writes.iter().filter_map(Write::command).any(must_wait)
    }

    fn is_disk_behind(&self) -> bool {
        self.limits.wal_backlog <= self.wal_watchdog.backlog()
    }

    /// Submits the delayed writes that the leader can append now. A former leader submits all of
    /// them, which redirects the clients to the new leader.
    pub(super) fn submit_delayed(
        &mut self,
        now: Instant,
        capacity: Capacity,
        env: &impl Environment<S>,
    ) {
        for token in self.delayed.expire(now, |token| env.is_cancelled(token)) {
            self.reject(token, Rejection::OVERLOADED);
        }
        self.delayed.begin_turn(now, capacity, self.in_flight.large_bytes());
        self.subscriptions.is_suspended &= self.has_unapplied_delegations();
        let has_old_state = self.replica.has_old_state() || self.subscriptions.is_suspended;
        if self.is_leader() && (has_old_state || self.is_disk_behind()) {
            return;
        }
        while let Some(request) = self.take_delayed() {
            if env.is_cancelled(request.token) {
                self.reject(request.token, Rejection::OVERLOADED);
            } else {
                self.submit_or_park(now, request, env);
            }
        }
    }

    fn take_delayed(&mut self) -> Option<ClientRequest> {
        if self.is_leader() {
            self.delayed.take(self.in_flight.large_bytes())
        } else {
            self.delayed.take_any()
        }
    }

    /// Submits the parked requests, if a leader is known.
    pub(super) fn submit_parked(&mut self, now: Instant, env: &impl Environment<S>) {
        while self.can_route_requests()
            && let Some(request) = self.parked.pop()
        {
            if env.is_cancelled(request.token) {
                self.reject(request.token, Rejection::OVERLOADED);
            } else if self.must_delay(&request) {
                self.delayed.push(request);
            } else {
                self.submit(now, request, env);
            }
        }
    }

    /// Rejects the parked requests that have timed out.
    pub(super) fn expire_parked(&mut self, now: Instant) {
        while let Some(request) = self.parked.pop_expired(now) {
            self.reject(request.token, Rejection::Refused(Refused::NotLeader { leader: None }));
        }
    }

    /// Passes a request to the replica without admission control, as a health check requires.
    /// Writes are batched, and proposed once per turn.
    pub fn submit(&mut self, now: Instant, request: ClientRequest, env: &impl Environment<S>) {
        let ClientRequest { token, operation, .. } = request;
        // A follower skips this check, and redirects the client to the leader.
        if matches!(operation, Operation::Upgrade { .. })
            && self.replica.is_leader()
            && let Some(reason) = env.upgrade_blocker(&self.replica)
        {
            self.reject(token, Rejection::Refused(Refused::Invalid(reason)));
            return;
        }
        self.in_flight.add(now, token, &operation);
        self.submitted.push(token);
        let now = self.advance_clock(now);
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
                for (token, query) in (token.0..).map(Token).zip(queries) {
                    self.replica.query(now, token, query, consistency);
                }
            }
            Operation::Inspect(consistency) => self.replica.await_machine(now, token, consistency),
            Operation::LearnCommit { index, term } => {
                self.replica.learn_commit(now, token, index, term);
            }
            Operation::AwaitWrite { session, client } => {
                self.replica.await_write(token, &session, client);
            }
            Operation::ChangeMembership(change) => {
                let mut change = MembershipChange { token, ..*change };
                env.complete_contacts(&mut change.target, self.replica.node().membership());
                self.replica.change_membership(now, change);
            }
            Operation::Transfer { to } => self.replica.transfer(now, token, to),
            Operation::Upgrade { format_version } => {
                self.replica.upgrade(now, token, format_version);
            }
            Operation::BackUp(backup) => self.replica.back_up(now, token, &backup),
        }
    }

    /// Stops waiting for the forwarded writes whose senders have given up. A shutdown waits for all
    /// requests, so it checks in every turn.
    pub(super) fn cancel_forwarded_writes(&mut self, now: Instant, env: &impl Environment<S>) {
        if self.cancellation_check_at <= now || self.is_stopping() {
            self.cancellation_check_at = now.after(CANCELLATION_CHECK_INTERVAL);
            self.replica.cancel_forwarded_writes(|token| env.is_cancelled(token));
        }
    }

    /// Rejects all requests that have not reached the replica.
    pub(super) fn reject_queued(&mut self) {
        while let Some(request) = self.delayed.take_any().or_else(|| self.parked.pop()) {
            self.reject(request.token, Rejection::Stopping);
        }
    }

    fn reject(&mut self, token: Token, rejection: Rejection) {
        self.rejected.push((token, rejection));
    }
}
