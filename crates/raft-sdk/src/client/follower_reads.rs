//! Follower reads and hedged reads.

use std::sync::Arc;

use tokio::time::{Instant, sleep_until};

use super::first_attempt::UnfinishedAttempt;
use super::{Client, HEDGE_DELAY, ReadFrom};
use crate::attempt::{AttemptError, LeaderRequest, Reply};
use crate::late::OverdueAttempts;
use crate::link::Link;
use crate::retry::{RequestError, RetryState};
use crate::{FailedKind, Fault, FaultKind};

impl Client {
    /// The members that may serve a read, in the order to try them, starting at a random one.
    /// Proxies follow, and recently unresponsive members come last.
    pub(super) fn readers(&self, from: ReadFrom) -> Vec<Arc<Link>> {
        let mut links = self.shared.directory.members();
        if let Some(leader) = self.shared.directory.leader() {
            let leads = |link: &Arc<Link>| link.addr() == leader.link.addr();
            if from == ReadFrom::Followers && links.len() > 1 {
                links.retain(|link| !leads(link));
            } else if !links.iter().any(leads) {
                links.push(leader.link); // Its address is not in the configuration.
            }
        }
        let proxies = self.shared.directory.proxies();
        links.retain(|link| proxies.iter().all(|(other, _)| other.addr() != link.addr()));
        if !links.is_empty() {
            let first = crate::random::below(links.len());
            links.rotate_left(first);
        }
        // Behind a load balancer, the members' addresses fail every time, perhaps slowly.
        let has_other_way = !proxies.is_empty() || self.shared.directory.uses_relay();
        links.extend(proxies.into_iter().map(|(link, _)| link));
        links.sort_by_key(|link| (has_other_way && link.is_out_of_reach(), link.is_avoided()));
        links
    }

    /// Reads from the leader, and hedges to the other members if it is slow to respond.
    pub(crate) async fn read_from_leader(
        &self,
        first: Option<UnfinishedAttempt>,
        request: LeaderRequest<'_>,
        tries: &mut RetryState,
    ) -> Result<Reply, RequestError> {
        let mut others = RetryState::new(&self.shared.options, tries.left());
        let hedge_at = tries.started + HEDGE_DELAY;
        let asking_others = async {
            sleep_until(hedge_at).await;
            match self.ask_any_member(request, ReadFrom::Followers, &mut others).await {
                Ok(reply) => reply,
                // The attempts at the leader have the more useful error.
                Err(_) => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            reply = self.ask_leader_after(first, request, tries) => reply,
            reply = asking_others => Ok(reply),
        }
    }

    /// Tries each member in sequence, starting at a random one.
    pub(crate) async fn ask_any_member(
        &self,
        request: LeaderRequest<'_>,
        from: ReadFrom,
        tries: &mut RetryState,
    ) -> Result<Reply, RequestError> {
        self.find_cluster(tries).await?;
        let mut overdue = OverdueAttempts::new();
        loop {
            let links = self.readers(from);
            let count = links.len();
            for (position, link) in links.into_iter().enumerate() {
                tries.attempts += 1;
                if tries.attempts > 1 {
                    self.shared.tally.retry();
                }

                let began = Instant::now();
                let usual_deadline = tries.attempt_deadline();
                // Leave time to ask the other members before the deadline.
                let deadline = if position + 1 < count {
                    usual_deadline.min(began + tries.left() / 2)
                } else {
                    usual_deadline
                };
                let mut pending = request.send_boxed(Arc::clone(&link), None);
                let (link, began, response) = tokio::select! {
                    biased;
                    ((link, began), reply) = overdue.success() => (link, began, Ok(reply)),
                    response = &mut pending => (link, began, response),
                    () = sleep_until(deadline) => {
                        overdue.push((Arc::clone(&link), began), pending);
                        (link, began, Err(Fault::new(FaultKind::TimedOut, "").into()))
                    }
                };

                self.notify(&link, request, began, &response);
                match response {
                    Ok(mut reply) => {
                        reply.receipt.attempts = tries.attempts;
                        return Ok(reply);
                    }
                    // Near the deadline, an attempt has almost no time. The earlier error is more
                    // informative.
                    Err(error)
                        if deadline < usual_deadline
                            && error.fault.kind == FaultKind::TimedOut
                            && tries.reasons.knows(link.addr()) =>
                    {
                        link.avoid();
                        self.shared.tally.fault(FaultKind::TimedOut);
                    }
                    Err(error) => self.on_member_error(&link, error, tries)?,
                }
            }
            if tries.reasons.are_final() {
                return Err(RequestError::Final(tries.end(FailedKind::Rejected)));
            }
            self.shared.directory.redial_proxies(tries.started);
            tries.pause(FailedKind::Unserved).await.map_err(RequestError::Final)?;
        }
    }

    /// Determines the cluster before the client reads from any node. The cluster may have no
    /// leader.
    async fn find_cluster(&self, tries: &mut RetryState) -> Result<(), RequestError> {
        let directory = &self.shared.directory;
        if directory.knows_cluster() || directory.links().len() < 2 {
            return Ok(());
        }
        if let Err(reasons) = directory.search(tries.attempt_timeout, tries.left() / 2).await
            && reasons.conflict().is_some()
        {
            tries.reasons.renew(reasons);
            return Err(RequestError::Final(tries.end(FailedKind::NoLeader)));
        }
        Ok(())
    }

    /// Handles a failed attempt on a member. Returns an error if it is not retryable.
    pub(super) fn on_member_error(
        &self,
        link: &Link,
        error: AttemptError,
        tries: &mut RetryState,
    ) -> Result<(), RequestError> {
        let fault = error.fault;
        let is_other_service = fault.kind == FaultKind::OtherService;
        if is_other_service || !fault.kind.is_answer() {
            link.avoid();
        }
        if !is_other_service {
            return tries.note(&self.shared.tally, link, fault);
        }
        // Another service at this address does not stop the client from asking the other members.
        self.shared.tally.fault(fault.kind);
        tries.reasons.add(link.addr(), fault);
        Ok(())
    }
}
