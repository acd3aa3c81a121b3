//! The retry loop: finds the leader and retries a request until a leader responds.
//!
//! While an attempt is pending, the client searches for a leader with a higher term, and abandons
//! the attempt if it finds one. An attempt that merely times out stays in flight alongside later
//! ones. A late success still completes the operation, and a late rejection shows that the attempt
//! had no effect.
//! The exception is a [single-flight](crate::single_flight) query, which is never abandoned.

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
use crate::single_flight::SingleFlight;
use crate::trace::Step;
use crate::{Attempt, ClientError, FailedKind, Fault, FaultKind};

/// How long the leader may be silent before the client searches for a new one.
pub(super) const LEADER_SEARCH_DELAY: Duration = Duration::from_millis(250);

/// The interval between searches while the leader stays silent. One search is not enough: the other
/// nodes need an election timeout to notice that the leader's host is gone.
const SEARCH_INTERVAL: Duration = Duration::from_millis(20);

/// An attempt that has completed, or that the client has stopped waiting for.
struct AttemptOutcome<'a> {
    leader: Leader,
    started_at: Instant,
    deadline: Instant,
    response: Result<Reply, AttemptError>,
    /// The response that may still arrive.
    overdue: Option<PendingResponse<'a>>,
}

/// The timed-out attempts, with their leaders, start times and deadlines.
type Overdue<'a> = OverdueAttempts<'a, (Leader, Instant, Instant)>;

impl Client {
    /// Returns the cached leader, or searches for one.
    pub(crate) async fn leader(&self, retry: &mut RetryState) -> Result<Leader, ClientError> {
        self.find(Directory::leader, retry).await
    }

    /// Like [`Client::leader`], but may return a relay: a follower that forwards requests to a
    /// leader that this client cannot reach.
    pub(crate) async fn route(&self, retry: &mut RetryState) -> Result<Leader, ClientError> {
        self.find(Directory::route, retry).await
    }

    /// Searches until `cached_leader` returns a leader or the operation fails.
    async fn find(
        &self,
        cached_leader: fn(&Directory) -> Option<Leader>,
        retry: &mut RetryState,
    ) -> Result<Leader, ClientError> {
        let directory = &self.shared.directory;
        loop {
            if let Some(leader) = cached_leader(directory) {
                return Ok(leader);
            }

            // The search ends shortly before the deadline, so that the error can contain its
            // results.
            let search = directory.search(retry.attempt_timeout, retry.remaining().mul_f64(0.9));
            match timeout_at(retry.deadline, Box::pin(search)).await {
                Ok(Ok(())) => continue,
                Ok(Err(reasons)) if reasons.are_final() => {
                    retry.reasons.renew(reasons);
                    return Err(retry.fail(FailedKind::Rejected));
                }
                Ok(Err(reasons)) if reasons.conflict().is_some() => {
                    retry.reasons.renew(reasons);
                    return Err(retry.fail(FailedKind::NoLeader));
                }
                Ok(Err(reasons)) => retry.reasons.renew(reasons),
                Err(_elapsed) => {
                    retry.reasons.renew(directory.last_reasons());
                    return Err(retry.fail(FailedKind::NoLeader));
                }
            }
            if let Some(leader) = cached_leader(directory) {
                return Ok(leader);
            }

            directory.redial_proxies(retry.started_at);
            let mut watch = directory.watch();
            let had_leader = retry.attempts > 0;
            let delay = if had_leader {
                retry.backoff.next_election_delay()
            } else {
                retry.backoff.next_delay()
            };
            retry.notify(&Step::Pause(delay));
            // The first task to find the leader wakes the others. Either way, the loop checks
            // again.
            if timeout(retry.remaining().min(delay), watch.changed()).await.is_err()
                && retry.remaining().is_zero()
            {
                return Err(retry.fail(FailedKind::NoLeader));
            }
        }
    }

    /// Retries the request until the leader responds or the deadline passes.
    pub(crate) fn send_to_leader(
        &self,
        request: LeaderRequest<'_>,
        retry: &mut RetryState,
    ) -> impl Future<Output = Result<Reply, RequestError>> {
        self.resume_on_leader(None, request, retry)
    }

    /// Like [`Client::send_to_leader`], but the first attempt may already be in flight.
    pub(super) async fn resume_on_leader(
        &self,
        mut first: Option<UnfinishedAttempt>,
        request: LeaderRequest<'_>,
        retry: &mut RetryState,
    ) -> Result<Reply, RequestError> {
        let mut overdue = OverdueAttempts::new();
        // The address of the last failed attempt, if the client must back off before retrying.
        let mut failed_addr: Option<Arc<str>> = None;
        loop {
            let next = async {
                if let Some(addr) = &failed_addr {
                    retry.back_off_after(addr).await?;
                }
                self.next_attempt(first.take(), request, retry).await
            };
            let attempt = tokio::select! {
                biased;
                ((leader, started_at, deadline), reply) = overdue.success() => {
                    AttemptOutcome { leader, started_at, deadline, response: Ok(reply), overdue: None }
                }
                attempt = next => attempt.map_err(RequestError::Final)?,
            };

            let AttemptOutcome { leader, started_at, deadline, response, overdue: pending } =
                attempt;
            retry.is_write_in_flight = false;
            self.notify(&leader.link, request, started_at, response.as_ref());
            let error = match response {
                Ok(reply) => return Ok(self.on_reply(reply, &leader, retry)),
                Err(error) => error,
            };
            self.record_failure(request, &leader, started_at..deadline, &error.fault, retry);
            if let Some(pending) = pending {
                if matches!(request, LeaderRequest::Propose { .. }) {
                    leader.link.replace_streams(started_at);
                }
                overdue.push((leader.clone(), started_at, deadline), pending);
            }

            let late_rejection = record_late_rejections(&mut overdue, request, retry);
            if !error.fault.kind.is_retryable() {
                let rejection = (leader, error.fault);
                return Box::pin(self.conclude(rejection, overdue, request, retry)).await;
            }
            // If the response to an attempt was lost, only a retry can reveal the outcome.
            if let Some(rejection) = late_rejection
                && retry.unresolved_attempts == overdue.in_flight()
            {
                return Box::pin(self.conclude(rejection, overdue, request, retry)).await;
            }
            let must_back_off = self.prepare_retry(&leader, error, retry)?;
            failed_addr = must_back_off.then(|| Arc::clone(leader.link.addr()));
        }
    }

    /// Ends an operation after a rejection that is not retryable. A write first waits for its other
    /// attempts, because it has failed only if none of them takes effect.
    async fn conclude(
        &self,
        (rejected_by, fault): (Leader, Fault),
        mut overdue: Overdue<'_>,
        request: LeaderRequest<'_>,
        retry: &mut RetryState,
    ) -> Result<Reply, RequestError> {
        if request.is_write()
            && let Ok(Some(((leader, started_at, _), reply))) =
                timeout_at(retry.deadline, overdue.settle()).await
        {
            self.notify(&leader.link, request, started_at, Ok(&reply));
            return Ok(self.on_reply(reply, &leader, retry));
        }
        record_late_rejections(&mut overdue, request, retry);
        let kind = fault.kind;
        retry.reasons.add(rejected_by.link.addr(), fault);
        if kind == FaultKind::SessionUnknown && !retry.maybe_applied() {
            return Err(RequestError::SessionExpired);
        }
        Err(RequestError::Final(retry.fail_with_rejection(kind)))
    }

    /// Finds the leader and makes an attempt, or continues the first attempt.
    async fn next_attempt<'a>(
        &self,
        first: Option<UnfinishedAttempt>,
        request: LeaderRequest<'a>,
        retry: &mut RetryState,
    ) -> Result<AttemptOutcome<'a>, ClientError> {
        let cached_leader =
            if request.requires_direct_leader() { Directory::leader } else { Directory::route };
        let (leader, started_at, sent) = match first {
            Some(UnfinishedAttempt { leader, response }) => {
                (leader, retry.started_at, Some(response))
            }
            None => (self.find(cached_leader, retry).await?, Instant::now(), None),
        };
        retry.attempts += 1;
        if retry.attempts > 1 {
            self.shared.tally.retry();
        }
        retry.is_write_in_flight = request.is_write();

        let deadline = retry.attempt_deadline_from(started_at);
        // A relay that cannot forward a request rejects it just before `relay_deadline`. Using the
        // attempt's deadline makes that rejection arrive in time, so a write is reported as failed
        // rather than unknown. After a timeout, the relay may use the rest of the operation's time
        // instead, unless the request is a write that is still known not to have been applied.
        let use_full_deadline =
            retry.timeouts > 0 && (retry.maybe_applied() || !request.is_write());
        let relay_deadline = if use_full_deadline { retry.deadline } else { deadline };
        let target = Target { leader: leader.node, relay_deadline };
        let mut pending: PendingResponse<'a> = match sent {
            Some(response) => response,
            None => request.send_boxed(Arc::clone(&leader.link), Some(target)),
        };

        let mut result = {
            let waiting =
                pin!(self.await_response(pending.as_mut(), &leader, started_at, deadline));
            self.shared.directory.refresh_members_during(&leader, waiting).await
        };
        let must_complete = request.flight().is_some_and(SingleFlight::end_attempt);
        if must_complete && result.is_err() {
            leader.link.avoid();
            result = timeout_at(retry.deadline, &mut pending).await.or(Err(FaultKind::TimedOut));
        }
        let overdue = matches!(result, Err(FaultKind::TimedOut)).then_some(pending);
        let response = result.unwrap_or_else(|kind| Err(Fault::new(kind, "").into()));
        Ok(AttemptOutcome { leader, started_at, deadline, response, overdue })
    }

    /// Records a failed attempt. `time` runs from the attempt's start to its deadline.
    fn record_failure(
        &self,
        request: LeaderRequest<'_>,
        leader: &Leader,
        time: Range<Instant>,
        fault: &Fault,
        retry: &mut RetryState,
    ) {
        let kind = fault.kind;
        self.shared.tally.fault(kind);
        if request.is_write() && kind.may_have_happened() {
            retry.unresolved_attempts += 1;
        }
        // A relay gives up shortly before the attempt's deadline, so treat a slow rejection as a
        // timeout.
        let is_relayed = leader.is_behind_relay();
        let was_slow = is_relayed && (time.end - time.start) / 2 < time.start.elapsed();
        if kind == FaultKind::TimedOut || was_slow {
            retry.timeouts += 1;
        }
        // A relayed attempt cut short by the deadline reveals nothing new about the leader.
        if is_relayed && !retry.maybe_applied() {
            retry.record_reason(leader.link.addr(), fault.clone());
        } else {
            retry.reasons.add(leader.link.addr(), fault.clone());
        }
        if !kind.is_answer() {
            leader.link.avoid();
        }
    }

    /// Updates the cached leader after a retryable fault. Returns whether to back off before
    /// retrying, or the operation's final error.
    fn prepare_retry(
        &self,
        leader: &Leader,
        error: AttemptError,
        retry: &mut RetryState,
    ) -> Result<bool, RequestError> {
        let kind = error.fault.kind;
        // After the first broken connection or stream, search for the leader immediately. With no
        // time left, the search would only blame nodes that had no chance to respond.
        let is_lost = !kind.is_answer() || kind == FaultKind::NotTakenUp;
        let is_first_loss = retry.attempts == 1 && is_lost && !retry.remaining().is_zero();
        let must_back_off = self.on_leader_error(leader, error, retry) && !is_first_loss;
        // Give up now, while the write is known to have failed. Another attempt would time out and
        // leave its outcome unknown.
        if must_back_off
            && leader.is_behind_relay()
            && kind == FaultKind::NotLeader
            && retry.remaining() < LEADER_SEARCH_DELAY
        {
            return Err(RequestError::Final(retry.fail(FailedKind::NoLeader)));
        }
        Ok(must_back_off)
    }

    /// Reports an attempt to the observer, if there is one.
    pub(super) fn notify(
        &self,
        link: &Link,
        request: LeaderRequest<'_>,
        started_at: Instant,
        response: Result<&Reply, &AttemptError>,
    ) {
        let Some(observer) = &self.shared.options.observer else { return };
        let (fault, term, leader) = match response {
            Ok(reply) => (None, reply.receipt.term, reply.receipt.leader),
            Err(error) => {
                let leader = error.hint.as_ref().map_or(0, |hint| hint.node);
                (Some(&error.fault), error.term, leader)
            }
        };
        observer.notify(&Attempt {
            addr: link.addr(),
            write: request.is_write(),
            took: started_at.elapsed(),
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
        retry: &mut RetryState,
    ) -> bool {
        let directory = &self.shared.directory;
        if error.refusal != pb::Refusal::None {
            directory.record_config_index(error.members_as_of);
        }
        match error.fault.kind {
            _ if error.was_misrouted => false,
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
                    && !retry.has_followed_hint
                    && **leader.link.addr() != *hint.addr
                {
                    retry.has_followed_hint = true;
                    let link = directory.link(&hint.addr);
                    retry.notify(&Step::Follow { node: hint.node, addr: &hint.addr });
                    directory.adopt(Leader::new(link, hint.node, error.term));
                    return false;
                }
                retry.has_followed_hint = false;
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
    pub(super) fn on_reply(
        &self,
        mut reply: Reply,
        leader: &Leader,
        retry: &mut RetryState,
    ) -> Reply {
        reply.receipt.attempts = retry.attempts;
        if reply.receipt.duplicate {
            self.shared.tally.duplicate();
        }
        // etcd responses have an empty receipt.
        if reply.etcd.is_none() {
            self.shared.directory.record_config_index(reply.receipt.members_as_of);
        }
        if !leader.is_behind_relay() {
            leader.link.record_leader(leader.term.max(reply.receipt.term));
        }
        // The term is authoritative if the leader itself responded.
        if leader.term < reply.receipt.term && reply.receipt.node == reply.receipt.leader {
            let link = Arc::clone(&leader.link);
            self.shared.directory.adopt(Leader::new(link, reply.receipt.node, reply.receipt.term));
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
        started_at: Instant,
        deadline: Instant,
    ) -> Result<Reply, AttemptError> {
        let target = Target { leader: leader.node, relay_deadline: deadline };
        let pending = pin!(request.send(&leader.link, Some(target)));
        self.await_response(pending, leader, started_at, deadline)
            .await
            .unwrap_or_else(|kind| Err(Fault::new(kind, "").into()))
    }

    /// Returns the response, or why the client has stopped waiting for it.
    async fn await_response(
        &self,
        mut pending: Pin<&mut (impl Future<Output = Result<Reply, AttemptError>> + ?Sized)>,
        leader: &Leader,
        started_at: Instant,
        deadline: Instant,
    ) -> Result<Result<Reply, AttemptError>, FaultKind> {
        let directory = &self.shared.directory;
        let first_search = started_at + LEADER_SEARCH_DELAY;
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

/// Records that the timed-out attempts that have since been rejected had no effect. Returns a
/// rejection that is not retryable, if there is one.
fn record_late_rejections(
    overdue: &mut Overdue<'_>,
    request: LeaderRequest<'_>,
    retry: &mut RetryState,
) -> Option<(Leader, Fault)> {
    let rejected = overdue.take_rejected();
    if request.is_write() {
        retry.unresolved_attempts -= rejected.len();
    }
    let mut rejections = rejected.into_iter().map(|((leader, ..), fault)| (leader, fault));
    rejections.find(|(_, fault)| !fault.kind.is_retryable())
}
