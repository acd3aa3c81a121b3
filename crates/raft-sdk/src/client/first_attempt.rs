//! The fast path: the first attempt at a small write or a linearizable read, when the client has a
//! connection to the leader.
//!
//! Nearly all requests complete here without entering the retry loop. That loop keeps kilobytes of
//! state per request, so a thousand concurrent requests would spend most of their time on cache
//! misses.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{BoxFuture, ready};
use raft_api::pb;
use raft_rpc::StreamedCall;
use tokio::time::Instant;

use super::leader::LEADER_SEARCH_DELAY;
use super::{Applied, Client, Consistency};
use crate::FaultKind;
use crate::attempt::{
    AttemptError, LeaderRequest, Reply, propose_request, streamed_read, streamed_reply,
};
use crate::discover::Leader;
use crate::link::{Connection, Link};
use crate::retry::RetryState;
use crate::session::Ticket;
use crate::single_flight::{self, SingleFlight};

/// A failed or slow first attempt, to be continued by the retry loop.
pub(crate) struct UnfinishedAttempt {
    pub(super) leader: Leader,
    pub(super) response: BoxFuture<'static, Result<Reply, AttemptError>>,
}

/// The write that the retry loop takes over. `None` if the fast path has sent nothing.
pub(super) type Handover = Option<Box<(Ticket, UnfinishedAttempt)>>;

impl Client {
    /// Sends a write if the leader, a connection and a ticket are available without waiting.
    /// Returns the result if it succeeds promptly, and hands the write over otherwise.
    pub(super) async fn propose_fast(
        &self,
        command: &Bytes,
        retry: &mut RetryState,
    ) -> Result<Applied, Handover> {
        let started_at = retry.started_at;
        let leader = self.fast_path_leader(started_at).ok_or(None)?;
        let connection =
            leader.link.fast_path_connection(command.len(), leader.node).ok_or(None)?;
        let ticket = self.shared.session.try_ticket().ok_or(None)?;
        retry.unresolved_attempts += usize::from(ticket.may_be_retry());
        retry.is_write_in_flight = true;

        let message = propose_request(command, &ticket);
        let deadline =
            retry.attempt_deadline_from(started_at).min(started_at + LEADER_SEARCH_DELAY);
        let response: BoxFuture<'static, _> =
            match connection.streams.writes.call_until(message, deadline).await {
                Ok(response) => {
                    let response = streamed_reply(&leader.link, &connection, response);
                    if response.is_ok() {
                        let request = LeaderRequest::Propose { command, ticket: &ticket };
                        self.notify(&leader.link, request, started_at, response.as_ref());
                    }
                    match response {
                        Ok(reply) => {
                            retry.attempts = 1;
                            let Reply { result, receipt, .. } =
                                self.on_reply(reply, &leader, retry);
                            return Ok(Applied { result, receipt });
                        }
                        failed => Box::pin(ready(failed)),
                    }
                }
                // The response is slow, and the call is still in flight.
                Err(call) => {
                    let link = leader.link.clone();
                    Box::pin(async move { streamed_reply(&link, &connection, call.await) })
                }
            };
        Err(Some(Box::new((ticket, UnfinishedAttempt { leader, response }))))
    }

    /// Sends a linearizable read on the shared stream and returns the result if it succeeds
    /// promptly. A failed read is retried as a unary call, which can wait for memory on the node
    /// and renew a token. The error carries the attempt if the retry loop must complete it.
    pub(super) async fn query_fast(
        &self,
        query: &Bytes,
        flight: &SingleFlight,
        retry: &mut RetryState,
    ) -> Result<Reply, Option<Box<UnfinishedAttempt>>> {
        let consistency = Consistency::Linearizable;
        let request = LeaderRequest::Query { query, consistency, flight: Some(flight) };
        let started_at = retry.started_at;
        let leader = self.fast_path_leader(started_at).ok_or(None)?;
        let connection = leader.link.fast_path_connection(request.bytes(&leader.link), leader.node);
        let connection = connection.ok_or(None)?;

        let message = pb::QueryRequest { data: query.clone(), ..pb::QueryRequest::default() };
        let deadline =
            retry.attempt_deadline_from(started_at).min(started_at + LEADER_SEARCH_DELAY);
        let response = match connection.streams.reads.call_until(message, deadline).await {
            Ok(response) => response,
            Err(call) if single_flight::is_required(&connection) => {
                flight.record_sent();
                let response =
                    Box::pin(finish_single_flight(leader.link.clone(), connection, call));
                return Err(Some(Box::new(UnfinishedAttempt { leader, response })));
            }
            Err(call) => {
                let response = Box::pin(finish_read(leader.link.clone(), query.clone(), call));
                return Err(Some(Box::new(UnfinishedAttempt { leader, response })));
            }
        };
        let response = match streamed_read(&leader.link, response) {
            Ok(reply) => Ok(reply),
            Err(error)
                if error.fault.kind == FaultKind::Invalid
                    && single_flight::is_required(&connection) =>
            {
                let response = Box::pin(ready(Err(error)));
                return Err(Some(Box::new(UnfinishedAttempt { leader, response })));
            }
            Err(_) => return Err(None),
        };
        self.notify(&leader.link, request, started_at, response.as_ref());
        retry.attempts = 1;
        response.map(|reply| self.on_reply(reply, &leader, retry)).or(Err(None))
    }

    /// The cached leader. `None` if a membership refresh is due, which only the retry loop
    /// performs.
    fn fast_path_leader(&self, now: Instant) -> Option<Leader> {
        let directory = &self.shared.directory;
        let leader = directory.leader()?;
        if directory.must_refresh_members(now) { None } else { Some(leader) }
    }
}

/// Waits for a slow streamed query that may be blocking its node.
async fn finish_single_flight(
    link: Arc<Link>,
    connection: Connection,
    call: StreamedCall<pb::QueryRequest>,
) -> Result<Reply, AttemptError> {
    let _linger = connection.channel.linger();
    streamed_read(&link, call.await)
}

/// Waits for a slow streamed read and retries it as a unary call if it fails.
async fn finish_read(
    link: Arc<Link>,
    query: Bytes,
    call: StreamedCall<pb::QueryRequest>,
) -> Result<Reply, AttemptError> {
    if let Ok(reply) = streamed_read(&link, call.await) {
        return Ok(reply);
    }
    let request = LeaderRequest::Query {
        query: &query,
        consistency: Consistency::Linearizable,
        flight: None,
    };
    request.send_boxed(link, None).await
}
