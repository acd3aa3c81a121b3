//! The retry loop: finds the leader and retries a request until a leader responds.
//!
//! While an attempt is pending, the client searches for a leader with a higher term, and abandons
//! the attempt if it finds one. An attempt that merely times out stays in flight alongside later
//! ones, and a late success still completes the operation.

use std::ops::Range;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::time::Duration;

use raft_api::pb;
use tokio::time::{Instant, sleep_until, timeout, timeout_at};

use super::Client;
use super::first_attempt::UnfinishedAttempt;
use crate::attempt::{AttemptError, LeaderRequest, Reply, Target};
use crate::discover::{Directory, Leader};
use crate::late::{OverdueAttempts, PendingResponse};
use crate::link::Link;
use crate::retry::{RequestError, RetryState};
use crate::{Attempt, ClientError, FailedKind, Fault, FaultKind, Step};

/// How long the leader may be silent before the client searches for a new one.
pub(super) const SILENCE_BEFORE_SEARCH: Duration = Duration::from_millis(250);

/// The interval between these searches. The other nodes need an election timeout to notice that the
/// leader's host is gone, and elect a new leader between two searches.
const SEARCH_INTERVAL: Duration = Duration::from_millis(20);

/// An attempt that has completed, or that the client has stopped waiting for.
struct EndedAttempt<'a> {
    leader: Leader,
    began: Instant,
    deadline: Instant,
    response: Result<Reply, AttemptError>,
    /// The response that may still arrive.
    overdue: Option<PendingResponse<'a>>,
}

impl Client {
    /// Returns the cached leader, or searches for one.
    pub(crate) async fn leader(&self, tries: &mut RetryState) -> Result<Leader, ClientError> {
        self.find(Directory::leader, tries).await
    }

    /// Like [`Client::leader`], for requests that a relay can serve, too.
    pub(crate) async fn route(&self, tries: &mut RetryState) -> Result<Leader, ClientError> {
        self.find(Directory::route, tries).await
    }

    /// Searches until `known` returns a leader or the operation fails.
    async fn find(
        &self,
        known: fn(&Directory) -> Option<Leader>,
        tries: &mut RetryState,
    ) -> Result<Leader, ClientError> {
        let directory = &self.shared.directory;
        loop {
            if let Some(leader) = known(directory) {
                return Ok(leader);
            }

            // The search ends shortly before the deadline, so that the error can contain its
            // results.
            let search = directory.search(tries.attempt_timeout, tries.left().mul_f64(0.9));
            match timeout_at(tries.deadline, Box::pin(search)).await {
                Ok(Ok(())) => continue,
                Ok(Err(reasons)) if reasons.are_final() => {
                    tries.reasons.renew(reasons);
                    return Err(tries.end(FailedKind::Rejected));
                }
                Ok(Err(reasons)) if reasons.conflict().is_some() => {
                    tries.reasons.renew(reasons);
                    return Err(tries.end(FailedKind::NoLeader));
                }
                Ok(Err(reasons)) => tries.reasons.renew(reasons),
                Err(_elapsed) => {
                    tries.reasons.renew(directory.last_reasons());
                    return Err(tries.end(FailedKind::NoLeader));
                }
            }
            if let Some(leader) = known(directory) {
                return Ok(leader);
            }

            directory.redial_proxies(tries.started);
            let mut watch = directory.watch();
            let had_leader = tries.attempts > 0;
            let pause =
                if had_leader { tries.backoff.pause_for_election() } else { tries.backoff.pause() };
            tries.notify(&Step::Pause(pause));
            // The first task to find the leader wakes the others. Either way, the loop checks
            // again.
            if timeout(tries.left().min(pause), watch.changed()).await.is_err()
                && tries.left().is_zero()
            {
                return Err(tries.end(FailedKind::NoLeader));
            }
        }
    }

    /// Retries the request until the leader responds or the deadline passes.
    pub(crate) fn ask_leader(
        &self,
        request: LeaderRequest<'_>,
        tries: &mut RetryState,
    ) -> impl Future<Output = Result<Reply, RequestError>> {
        self.ask_leader_after(None, request, tries)
    }

    /// Like [`Client::ask_leader`], but the first attempt may already be in flight.
    pub(super) async fn ask_leader_after(
        &self,
        mut first: Option<UnfinishedAttempt>,
        request: LeaderRequest<'_>,
        tries: &mut RetryState,
    ) -> Result<Reply, RequestError> {
        let mut overdue = OverdueAttempts::new();
        // The node whose failure the next attempt must back off from.
        let mut failed_at: Option<Arc<str>> = None;
        loop {
            let next = async {
                if let Some(addr) = &failed_at {
                    tries.pause_after(addr).await?;
                }
                self.next_attempt(first.take(), request, tries).await
            };
            let attempt = tokio::select! {
                biased;
                ((leader, began, deadline), reply) = overdue.success() => {
                    EndedAttempt { leader, began, deadline, response: Ok(reply), overdue: None }
                }
                attempt = next => attempt.map_err(RequestError::Final)?,
            };

            let EndedAttempt { leader, began, deadline, response, overdue: pending } = attempt;
            tries.is_write_in_flight = false;
            self.notify(&leader.link, request, began, &response);
            let must_pause = match response {
                Ok(reply) => return Ok(self.receive(reply, &leader, tries)),
                Err(error) => {
                    self.on_failed_attempt(request, &leader, began..deadline, error, tries)?
                }
            };
            failed_at = must_pause.then(|| Arc::clone(leader.link.addr()));
            if let Some(pending) = pending {
                if matches!(request, LeaderRequest::Propose { .. }) {
                    leader.link.replace_streams(began);
                }
                overdue.push((leader, began, deadline), pending);
            }
        }
    }

    /// Finds the leader and makes an attempt, or continues the first attempt.
    async fn next_attempt<'a>(
        &self,
        first: Option<UnfinishedAttempt>,
        request: LeaderRequest<'a>,
        tries: &mut RetryState,
    ) -> Result<EndedAttempt<'a>, ClientError> {
        let known =
            if request.needs_leader_itself() { Directory::leader } else { Directory::route };
        let (leader, began, sent) = match first {
            Some(UnfinishedAttempt { leader, response }) => (leader, tries.started, Some(response)),
            None => (self.find(known, tries).await?, Instant::now(), None),
        };
        tries.attempts += 1;
        if tries.attempts > 1 {
            self.shared.tally.retry();
        }
        tries.is_write_in_flight = request.is_write();

        let deadline = tries.attempt_deadline_from(began);
        // A relay rejects a request before its deadline, so that a write can be reported as failed
        // rather than unknown. After a timeout, the relay is given the operation's deadline
        // instead, unless the request is a write that can still fail definitively.
        let may_use_all_time =
            tries.timeouts > 0 && (tries.may_have_happened || !request.is_write());
        let relay_deadline = if may_use_all_time { tries.deadline } else { deadline };
        let target = Target { leader: leader.node, relay_deadline };
        let mut pending: PendingResponse<'a> = match sent {
            Some(response) => response,
            None => request.send_boxed(Arc::clone(&leader.link), Some(target)),
        };

        let waited = {
            let waiting = pin!(self.await_response(pending.as_mut(), &leader, began, deadline));
            self.shared.directory.refresh_members_during(&leader, waiting).await
        };
        let overdue = matches!(waited, Err(FaultKind::TimedOut)).then_some(pending);
        let response = waited.unwrap_or_else(|kind| Err(Fault::new(kind, "").into()));
        Ok(EndedAttempt { leader, began, deadline, response, overdue })
    }

    /// Records a failed attempt. `time` runs from the attempt's start to its deadline. Returns
    /// whether to back off before retrying, or the operation's final error.
    fn on_failed_attempt(
        &self,
        request: LeaderRequest<'_>,
        leader: &Leader,
        time: Range<Instant>,
        error: AttemptError,
        tries: &mut RetryState,
    ) -> Result<bool, RequestError> {
        let kind = error.fault.kind;
        self.shared.tally.fault(kind);
        if request.is_write() && kind.may_have_happened() {
            tries.may_have_happened = true;
        }
        // A relay gives up shortly before the attempt's deadline.
        let is_relayed = leader.is_behind_relay();
        let was_slow = is_relayed && (time.end - time.start) / 2 < time.start.elapsed();
        if kind == FaultKind::TimedOut || was_slow {
            tries.timeouts += 1;
        }
        // A relayed attempt cut short by the deadline reveals nothing new about the leader.
        if is_relayed && !tries.may_have_happened {
            tries.note_reason(leader.link.addr(), error.fault.clone());
        } else {
            tries.reasons.add(leader.link.addr(), error.fault.clone());
        }
        if !kind.is_answer() {
            leader.link.avoid();
        }

        if kind == FaultKind::SessionUnknown && !tries.may_have_happened {
            return Err(RequestError::SessionGone);
        }
        if let Some(error) = tries.final_error(kind) {
            return Err(RequestError::Final(error));
        }

        // After the first broken connection or stream, search for the leader immediately. With no
        // time left, the search would only blame nodes that had no chance to respond.
        let is_lost = !kind.is_answer() || kind == FaultKind::NotTakenUp;
        let is_first_loss = tries.attempts == 1 && is_lost && !tries.left().is_zero();
        let must_pause = self.on_leader_error(leader, error, tries) && !is_first_loss;
        // Another attempt would time out, turning a rejected write into an unknown one.
        if must_pause
            && is_relayed
            && kind == FaultKind::NotLeader
            && tries.left() < SILENCE_BEFORE_SEARCH
        {
            return Err(RequestError::Final(tries.end(FailedKind::NoLeader)));
        }
        Ok(must_pause)
    }

    /// Reports an attempt to the observer, if there is one.
    pub(super) fn notify(
        &self,
        link: &Link,
        request: LeaderRequest<'_>,
        began: Instant,
        response: &Result<Reply, AttemptError>,
    ) {
        let Some(observer) = &self.shared.options.observer else { return };
        let (fault, term, leader) = match response {
            Ok(reply) => (None, reply.receipt.term, reply.receipt.leader),
            Err(error) => {
                let leader = error.hint.as_ref().map_or(0, |hint| hint.node);
                (Some(&*error.fault), error.term, leader)
            }
        };
        observer.notify(&Attempt {
            addr: link.addr(),
            write: request.is_write(),
            took: began.elapsed(),
            fault,
            term,
            leader,
        });
    }

    /// Updates the cached leader after a failed attempt. Returns whether to back off before
    /// retrying.
    pub(crate) fn on_leader_error(
        &self,
        leader: &Leader,
        error: AttemptError,
        tries: &mut RetryState,
    ) -> bool {
        let directory = &self.shared.directory;
        if error.refusal != pb::Refusal::None {
            directory.note_members_as_of(error.members_as_of);
        }
        match error.fault.kind {
            FaultKind::Superseded => false,
            FaultKind::Overloaded
            | FaultKind::DiskFull
            | FaultKind::Transferring
            | FaultKind::SessionUnknown => true,
            // The next search prefers another relay.
            _ if leader.is_behind_relay() => {
                leader.link.avoid();
                directory.suspect(leader);
                true
            }
            FaultKind::NotLeader => {
                directory.suspect(leader);
                // Follow a hint immediately. If that node also rejects the request, neither knows
                // the leader, so back off.
                if let Some(hint) = error.hint
                    && !tries.has_followed_hint
                    && **leader.link.addr() != *hint.addr
                {
                    tries.has_followed_hint = true;
                    let link = directory.link(&hint.addr);
                    tries.notify(&Step::Follow { node: hint.node, addr: &hint.addr });
                    directory.adopt(Leader::at(link, hint.node, error.term));
                    return false;
                }
                tries.has_followed_hint = false;
                true
            }
            _ => {
                directory.suspect(leader);
                true
            }
        }
    }

    /// Completes the receipt of a successful attempt, and records what the reply shows about the
    /// leader and the members.
    pub(super) fn receive(
        &self,
        mut reply: Reply,
        leader: &Leader,
        tries: &mut RetryState,
    ) -> Reply {
        reply.receipt.attempts = tries.attempts;
        if reply.receipt.duplicate {
            self.shared.tally.duplicate();
        }
        // etcd responses have an empty receipt.
        if reply.etcd.is_none() {
            self.shared.directory.note_members_as_of(reply.receipt.members_as_of);
        }
        if !leader.is_behind_relay() {
            leader.link.note_leader(leader.term.max(reply.receipt.term));
        }
        // The term is authoritative if the leader itself responded.
        if leader.term < reply.receipt.term && reply.receipt.node == reply.receipt.leader {
            let link = Arc::clone(&leader.link);
            self.shared.directory.adopt(Leader::at(link, reply.receipt.node, reply.receipt.term));
        } else if leader.is_behind_relay() {
            self.probe_leader(leader, reply.receipt.term);
        }
        reply
    }

    /// Makes a single attempt. Returns early if the leader is silent and a new one is found.
    pub(crate) async fn attempt(
        &self,
        request: LeaderRequest<'_>,
        leader: &Leader,
        began: Instant,
        deadline: Instant,
    ) -> Result<Reply, AttemptError> {
        let target = Target { leader: leader.node, relay_deadline: deadline };
        let pending = pin!(request.send(&leader.link, Some(target)));
        self.await_response(pending, leader, began, deadline)
            .await
            .unwrap_or_else(|kind| Err(Fault::new(kind, "").into()))
    }

    /// Returns the response, or why the client has stopped waiting for it.
    async fn await_response(
        &self,
        mut pending: Pin<&mut (impl Future<Output = Result<Reply, AttemptError>> + ?Sized)>,
        leader: &Leader,
        began: Instant,
        deadline: Instant,
    ) -> Result<Result<Reply, AttemptError>, FaultKind> {
        let directory = &self.shared.directory;
        let first_search = began + SILENCE_BEFORE_SEARCH;
        if let Ok(response) = timeout_at(first_search.min(deadline), &mut pending).await {
            return Ok(response);
        }

        let mut watch = directory.watch();
        let watching = async {
            while Instant::now() < deadline {
                let next_search = Instant::now() + SEARCH_INTERVAL;
                Box::pin(directory.search_other_leader()).await;
                let supersedes = watch.wait_for(|known| known.supersedes(leader));
                // `wait_for` returns a read guard. Drop it, because the next search may write.
                if timeout_at(deadline.min(next_search), supersedes).await.is_ok() {
                    return FaultKind::Superseded;
                }
            }
            FaultKind::TimedOut
        };
        tokio::select! {
            biased;
            response = &mut pending => Ok(response),
            () = sleep_until(deadline) => Err(FaultKind::TimedOut),
            kind = watching => Err(kind),
        }
    }
}
