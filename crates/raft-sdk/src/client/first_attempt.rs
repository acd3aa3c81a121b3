//! The first attempt at a small write, when the client has a session and a connection to the leader.
//!
//! Nearly all writes end here. The general way keeps kilobytes of state for each write, and a thousand
//! concurrent writes would spend most of their time in misses of the processor's cache.

use bytes::Bytes;
use futures_util::future::{BoxFuture, ready};
use tokio::time::timeout_at;

use super::leader::SILENCE;
use super::{Applied, Client};
use crate::attempt::{AttemptError, LeaderRequest, Reply, propose_request, streamed_reply};
use crate::discover::Leader;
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
    pub(super) async fn propose_at_once(
        &self,
        command: &Bytes,
        tries: &mut RetryState,
    ) -> Result<Applied, Handover> {
        let (directory, began) = (&self.0.directory, tries.started);
        let leader = directory.leader().filter(|_| !directory.must_relearn(began)).ok_or(None)?;
        let connection = leader.link.ready_for(command.len(), leader.node).ok_or(None)?;
        let ticket = self.current_session().as_ref().and_then(Session::try_ticket).ok_or(None)?;
        tries.doubt |= ticket.may_be_a_repeat();
        tries.under_way = true;
        let mut call = connection.writes.call(propose_request(command, &ticket));
        let limit = tries.attempt_begun_ends(began).min(began + SILENCE);
        let answer: BoxFuture<'static, _> = match timeout_at(limit, &mut call).await {
            Ok(answer) => {
                let answer = streamed_reply(&leader.link, &connection, answer);
                if answer.is_ok() {
                    let ask = LeaderRequest::Propose { command, ticket: &ticket };
                    self.notify(&leader.link, ask, began, &answer);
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
            Err(_elapsed) => {
                let link = leader.link.clone();
                Box::pin(async move { streamed_reply(&link, &connection, call.await) })
            }
        };
        Err(Some(Box::new((ticket, UnfinishedAttempt { leader, answer }))))
    }
}
