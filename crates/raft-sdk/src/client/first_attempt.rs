//! The first attempt at a small write or a linearizable read, when the client has a connection to the leader.
//!
//! Nearly all requests end here. The general way keeps kilobytes of state for each request, and a thousand
//! concurrent requests would spend most of their time in misses of the processor's cache.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::{BoxFuture, ready};
use raft_api::pb;
use raft_rpc::StreamedCall;

use super::leader::SILENCE_BEFORE_SEARCH;
use super::{Applied, Client, Consistency};
use crate::attempt::{
    AttemptError, LeaderRequest, Reply, propose_request, streamed_read, streamed_reply,
};
use crate::discover::Leader;
use crate::link::Link;
use crate::retry::RetryState;
use crate::session::{Session, Ticket};

/// A first attempt that has failed or is slow. The general way continues it.
pub(crate) struct UnfinishedAttempt {
    pub(super) leader: Leader,
    pub(super) answer: BoxFuture<'static, Result<Reply, AttemptError>>,
}

/// What the general way takes over. `None` if nothing was sent.
pub(super) type Handover = Option<Box<(Ticket, UnfinishedAttempt)>>;

impl Client {
    /// Sends a write if that needs no preparation, and returns its result if it succeeds soon.
    pub(super) async fn propose_fast(
        &self,
        command: &Bytes,
        tries: &mut RetryState,
    ) -> Result<Applied, Handover> {
        let (directory, began) = (&self.shared.directory, tries.started);
        let leader =
            directory.leader().filter(|_| !directory.must_refresh_members(began)).ok_or(None)?;
        let connection = leader.link.ready_for(command.len(), leader.node).ok_or(None)?;
        let ticket = self.current_session().as_ref().and_then(Session::try_ticket).ok_or(None)?;
        tries.may_have_happened |= ticket.may_be_a_repeat();
        tries.is_write_in_flight = true;
        let message = propose_request(command, &ticket);
        let limit = tries.attempt_deadline_from(began).min(began + SILENCE_BEFORE_SEARCH);
        let answer: BoxFuture<'static, _> =
            match connection.streams.writes.call_until(message, limit).await {
                Ok(answer) => {
                    let answer = streamed_reply(&leader.link, &connection, answer);
                    if answer.is_ok() {
                        let request = LeaderRequest::Propose { command, ticket: &ticket };
                        self.notify(&leader.link, request, began, &answer);
                    }
                    match answer {
                        Ok(reply) => {
                            tries.attempts = 1;
                            let Reply { result, receipt, .. } = self.receive(reply, &leader, tries);
                            return Ok(Applied { result, receipt });
                        }
                        failed => Box::pin(ready(failed)),
                    }
                }
                Err(call) => {
                    let link = leader.link.clone();
                    Box::pin(async move { streamed_reply(&link, &connection, call.await) })
                }
            };
        Err(Some(Box::new((ticket, UnfinishedAttempt { leader, answer }))))
    }

    /// Sends a linearizable read in the stream of the connection, and returns its result if it succeeds soon. A read that
    /// fails there is repeated in a call of its own, which can wait for memory and can renew a token.
    pub(super) async fn query_fast(
        &self,
        query: &Bytes,
        tries: &mut RetryState,
    ) -> Result<Reply, Option<Box<UnfinishedAttempt>>> {
        let consistency = Consistency::Linearizable;
        let request = LeaderRequest::Query { query, consistency };
        let began = tries.started;
        let directory = &self.shared.directory;
        let leader =
            directory.leader().filter(|_| !directory.must_refresh_members(began)).ok_or(None)?;
        let connection = leader.link.ready_for(request.bytes(&leader.link), leader.node);
        let connection = connection.filter(|it| it.identity.has_query_stream).ok_or(None)?;

        let message = pb::QueryRequest { data: query.clone(), ..pb::QueryRequest::default() };
        let limit = tries.attempt_deadline_from(began).min(began + SILENCE_BEFORE_SEARCH);
        let answer = match connection.streams.reads.call_until(message, limit).await {
            Ok(answer) => answer,
            Err(call) => {
                let answer = Box::pin(finish_read(leader.link.clone(), query.clone(), call));
                return Err(Some(Box::new(UnfinishedAttempt { leader, answer })));
            }
        };
        let answer = Ok(streamed_read(&leader.link, answer).ok_or(None)?);
        self.notify(&leader.link, request, began, &answer);
        tries.attempts = 1;
        answer.map(|reply| self.receive(reply, &leader, tries)).or(Err(None))
    }
}

/// Waits for a slow read in the stream, and repeats it in a call of its own if it fails there.
async fn finish_read(
    link: Arc<Link>,
    query: Bytes,
    call: StreamedCall<pb::QueryRequest>,
) -> Result<Reply, AttemptError> {
    if let Some(reply) = streamed_read(&link, call.await) {
        return Ok(reply);
    }
    let request = LeaderRequest::Query { query: &query, consistency: Consistency::Linearizable };
    request.send(&link, None).await
}
