//! Follower reads and hedged reads.

use std::sync::Arc;

use tokio::time::{Instant, sleep_until, timeout_at};

use super::first_attempt::UnfinishedAttempt;
use super::{Client, HEDGE_DELAY, ReadFrom};
use crate::attempt::{AttemptError, LeaderRequest, Reply};
use crate::late::OverdueAttempts;
use crate::link::Link;
use crate::retry::{RequestError, RetryState};
use crate::single_flight::SingleFlight;
use crate::{FailedKind, Fault, FaultKind};

impl Client {
    /// The members that may serve a read, in the order to try them, starting at a random one.
    /// Proxies follow, and recently unresponsive members come last.
    pub(super) fn readers(&self, from: ReadFrom) -> Vec<Arc<Link>> {
        let mut links = self.shared.directory.members();
        if let Some(leader) = self.shared.directory.leader() {
            let is_leader = |link: &Arc<Link>| link.addr() == leader.link.addr();
            if from == ReadFrom::Followers && links.len() > 1 {
                links.retain(|link| !is_leader(link));
            } else if !links.iter().any(is_leader) {
                links.push(leader.link); // Its address is not in the configuration.
            }
        }
        let proxies = self.shared.directory.proxies();
        links.retain(|link| proxies.iter().all(|(other, _)| other.addr() != link.addr()));
        if !links.is_empty() {
            let first = crate::random::below(links.len());
            links.rotate_left(first);
        }
        // If the cluster is only reachable through a load balancer, the members' advertised
        // addresses fail every time, perhaps slowly, so try them last.
        let has_indirect_route = !proxies.is_empty() || self.shared.directory.uses_relay();
        links.extend(proxies.into_iter().map(|(link, _)| link));
        links.sort_by_key(|link| (has_indirect_route && link.is_unreachable(), link.is_avoided()));
        links
    }

    /// Reads from the leader, and hedges to the other members if it is slow to respond.
    pub(crate) async fn read_from_leader(
        &self,
        first: Option<UnfinishedAttempt>,
        request: LeaderRequest<'_>,
        retry: &mut RetryState,
    ) -> Result<Reply, RequestError> {
        let mut hedge_retry = RetryState::new(&self.shared.options, retry.remaining());
        let hedge_at = retry.started_at + HEDGE_DELAY;
        let hedged_read = async {
            sleep_until(hedge_at).await;
            if request.flight().is_some_and(SingleFlight::was_ever_sent) {
                return std::future::pending().await;
            }
            let request = request.into_hedge();
            match self.send_to_any_member(request, ReadFrom::Followers, &mut hedge_retry).await {
                Ok(reply) => reply,
                // Keep waiting for the leader, whose error is more useful.
                Err(_) => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            reply = self.resume_on_leader(first, request, retry) => reply,
            reply = hedged_read => Ok(reply),
        }
    }

    /// Tries each member in sequence, starting at a random one.
    pub(crate) async fn send_to_any_member(
        &self,
        request: LeaderRequest<'_>,
        from: ReadFrom,
        retry: &mut RetryState,
    ) -> Result<Reply, RequestError> {
        self.find_cluster(retry).await?;
        let mut overdue = OverdueAttempts::new();
        loop {
            let links = self.readers(from);
            let count = links.len();
            for (position, link) in links.into_iter().enumerate() {
                retry.attempts += 1;
                if retry.attempts > 1 {
                    self.shared.tally.retry();
                }

                let started_at = Instant::now();
                let default_deadline = retry.attempt_deadline();
                // Leave time to ask the other members before the deadline.
                let deadline = if position + 1 < count {
                    default_deadline.min(started_at + retry.remaining() / 2)
                } else {
                    default_deadline
                };
                let mut pending = request.send_boxed(Arc::clone(&link), None);
                let (link, started_at, mut response) = tokio::select! {
                    biased;
                    ((link, started_at), reply) = overdue.success() => (link, started_at, Some(Ok(reply))),
                    response = timeout_at(deadline, &mut pending) => (link, started_at, response.ok()),
                };
                let must_complete = request.flight().is_some_and(SingleFlight::end_attempt);
                if must_complete && response.is_none() {
                    link.avoid();
                    response = timeout_at(retry.deadline, &mut pending).await.ok();
                }
                let response = response.unwrap_or_else(|| {
                    overdue.push((Arc::clone(&link), started_at), pending);
                    Err(Fault::new(FaultKind::TimedOut, "").into())
                });

                self.notify(&link, request, started_at, response.as_ref());
                match response {
                    Ok(mut reply) => {
                        reply.receipt.attempts = retry.attempts;
                        return Ok(reply);
                    }
                    // Near the deadline, an attempt has almost no time. The earlier error is more
                    // informative.
                    Err(error)
                        if deadline < default_deadline
                            && error.fault.kind == FaultKind::TimedOut
                            && retry.reasons.contains_addr(link.addr()) =>
                    {
                        link.avoid();
                        self.shared.tally.fault(FaultKind::TimedOut);
                    }
                    Err(error) => self.on_member_error(&link, error, retry)?,
                }
                // A query sent after the deadline would block another node for nothing.
                if must_complete && retry.remaining().is_zero() {
                    retry.timeouts += 1;
                    break;
                }
            }
            if retry.reasons.are_final() {
                return Err(RequestError::Final(retry.fail(FailedKind::Rejected)));
            }
            self.shared.directory.redial_proxies(retry.started_at);
            retry.back_off(FailedKind::Unserved).await.map_err(RequestError::Final)?;
        }
    }

    /// Binds the client to a cluster before it reads from an arbitrary node, since the endpoints
    /// may belong to different clusters. This does not require a leader.
    async fn find_cluster(&self, retry: &mut RetryState) -> Result<(), RequestError> {
        let directory = &self.shared.directory;
        if directory.is_bound() || directory.links().len() < 2 {
            return Ok(());
        }
        if let Err(reasons) = directory.search(retry.attempt_timeout, retry.remaining() / 2).await
            && reasons.conflict().is_some()
        {
            retry.reasons.renew(reasons);
            return Err(RequestError::Final(retry.fail(FailedKind::NoLeader)));
        }
        Ok(())
    }

    /// Handles a failed attempt on a member. Returns an error if it is not retryable.
    pub(super) fn on_member_error(
        &self,
        link: &Link,
        error: AttemptError,
        retry: &mut RetryState,
    ) -> Result<(), RequestError> {
        let fault = error.fault;
        let is_other_service = fault.kind == FaultKind::OtherService;
        if is_other_service || !fault.kind.is_answer() {
            link.avoid();
        }
        if !is_other_service {
            return retry.record_fault(&self.shared.tally, link, fault);
        }
        // Another service at this address does not stop the client from asking the other members.
        self.shared.tally.fault(fault.kind);
        retry.reasons.add(link.addr(), fault);
        Ok(())
    }
}
