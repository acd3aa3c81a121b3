//! Routes the driver's responses to the waiting clients, and records write latencies.

use std::mem;

use raft_core::Token;
use raft_etcd::Inspection;
use raft_replica::driver::{ClientRequest, Operation, Rejection};
use raft_replica::{Answer, Outcome};
use tokio::sync::{OwnedSemaphorePermit, oneshot};

use super::TurnTimes;
use super::token_map::TokenMap;
use crate::handle::{QueuedRequest, ReplyChannel, ReplyMessage, RequestError, SharedInspection};
use crate::latency::{StdInstant, WriteLatency};
use crate::process::clock::Clock;

/// The requests that the driver has yet to complete.
#[derive(Debug, Default)]
pub(crate) struct Requests {
    /// The last token assigned to a request.
    last_token: u64,
    /// The requests and batches, keyed by their last token.
    pending: TokenMap<PendingRequest>,
}

#[derive(Debug)]
struct PendingRequest {
    reply_channel: ReplyChannel,
    /// The error to return if the process exits before the replica responds.
    error_if_lost: RequestError,
    /// For a write: when its current stage started.
    since: Option<StdInstant>,
    /// The number of its writes that were applied.
    applied: u64,
    /// Held until the request reaches the replica.
    queue_slots: Option<OwnedSemaphorePermit>,
    inspection: Option<SharedInspection>,
    is_internal: bool,
}

const COMPLETES_ONCE: &str = "a request completes only once";

impl Requests {
    /// Replaces a request's reply channel with a token.
    pub(super) fn register(&mut self, request: QueuedRequest, clock: Clock) -> ClientRequest {
        let QueuedRequest {
            operation,
            reply_channel,
            since,
            stream,
            queue_slots,
            inspection,
            is_internal,
        } = request;
        let token = Token(self.last_token + 1);
        self.last_token += reply_channel.pending_count() as u64;
        let pending = PendingRequest {
            reply_channel,
            error_if_lost: RequestError::if_lost(&operation),
            since: matches!(operation, Operation::Propose(..)).then_some(since),
            applied: 0,
            queue_slots,
            inspection,
            is_internal,
        };
        self.pending.push(Token(self.last_token), pending);
        ClientRequest { token, operation, arrived_at: clock.at(since), stream }
    }

    /// Returns the request or batch that contains `token`, and its last token.
    fn find(&mut self, token: Token) -> (Token, &mut PendingRequest) {
        self.pending.get_mut(token).expect(COMPLETES_ONCE)
    }

    /// Whether a request's client has disconnected, cancelled the call, or reached its deadline.
    pub(super) fn is_cancelled(&self, token: Token) -> bool {
        self.pending.get(token).expect(COMPLETES_ONCE).reply_channel.is_closed()
    }

    /// Whether any of these responses is for a client, rather than for the node itself.
    pub(super) fn has_client(&self, responses: &[Answer]) -> bool {
        let request = |token| self.pending.get(token).expect(COMPLETES_ONCE);
        responses.iter().any(|response| !request(response.token).is_internal)
    }

    /// Takes a pending request's inspection, if its caller is still waiting.
    pub(super) fn take_inspection(&self, token: Token) -> Option<Inspection> {
        let pending = self.pending.get(token).expect(COMPLETES_ONCE);
        pending.inspection.as_ref().filter(|_| !pending.reply_channel.is_closed())?.take()
    }

    /// Records that these requests have reached the replica.
    pub(super) fn record_submitted(
        &mut self,
        tokens: &[Token],
        at: StdInstant,
        stages: &WriteLatency,
    ) {
        if tokens.is_empty() {
            return;
        }
        stages.queue.record_counted(tokens.iter().filter_map(|&token| {
            let (_, pending) = self.find(token);
            drop(pending.queue_slots.take());
            let waited = at.saturating_duration_since(mem::replace(pending.since.as_mut()?, at));
            Some((waited, pending.reply_channel.pending_count() as u64))
        }));
    }

    /// Forwards the driver's rejection of a request or a whole batch.
    pub(super) fn reject(&mut self, token: Token, rejection: Rejection) {
        let pending = self.pending.remove(token).expect(COMPLETES_ONCE);
        pending.reply_channel.send_reply(Err(rejection.into()));
    }

    /// Forwards the replica's response to the client.
    pub(super) fn respond(&mut self, response: Answer, turn: TurnTimes, stages: &WriteLatency) {
        let Answer { token, outcome } = response;
        let (last, pending) = self.find(token);
        let is_applied = matches!(outcome, Outcome::Applied { .. } | Outcome::SessionOpened { .. });
        pending.applied += u64::from(is_applied);
        let result = match outcome {
            Outcome::Refused(rejection) => Err(RequestError::Replica(rejection)),
            outcome => Ok(outcome),
        };
        let mut reply =
            Some(ReplyMessage { result, applied: is_applied.then_some(turn.finished_at) });

        // A batch stays pending until all its requests have completed.
        if let ReplyChannel::Batch(batch) = &mut pending.reply_channel
            && let Some(reply) = reply.take()
        {
            batch.send(last.0 - token.0, reply);
            if batch.pending_count() != 0 {
                return;
            }
        }

        let pending = self.pending.remove(token).expect(COMPLETES_ONCE);
        if pending.applied != 0
            && let Some(since) = pending.since
        {
            let commit_time = turn.started_at.saturating_duration_since(since);
            stages.commit.record_counted([(commit_time, pending.applied)]);
        }
        if let Some(reply) = reply {
            assert_eq!(token, last, "{COMPLETES_ONCE}");
            pending.reply_channel.send(reply);
        }
    }

    /// The total number of requests.
    pub(super) fn len(&self) -> usize {
        self.pending.values().map(|pending| pending.reply_channel.pending_count()).sum()
    }

    /// Completes all pending requests, because the process will exit before their outcome is known.
    pub(super) fn fail_all(&mut self) {
        for pending in mem::take(&mut self.pending).into_values() {
            pending.reply_channel.send_reply(Err(pending.error_if_lost));
        }
    }
}

/// Sends a response, ignoring a dropped receiver.
pub(super) fn send_reply<T>(sender: oneshot::Sender<T>, value: T) {
    drop(sender.send(value));
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use raft_replica::{Consistency, Owner, Refused, RequestKind};

    use super::*;

    /// On exit, a pending write has an unknown outcome, whereas a pending read had no effect.
    #[test]
    fn shutdown_completes_pending_requests() {
        let mut requests = Requests::default();
        let mut register = |operation| {
            let (sender, receiver) = oneshot::channel();
            let request = QueuedRequest::new(operation, ReplyChannel::Task(sender));
            (requests.register(request, Clock::start()).token, receiver)
        };
        let open_session = || Operation::write(RequestKind::OpenSession, Owner::ANONYMOUS);
        let (_, mut write) = register(open_session());
        let (token, mut parked) = register(open_session());
        let (_, mut read) = register(Operation::query(Bytes::new(), Consistency::Linearizable));
        requests.reject(token, Rejection::Stopping);
        requests.fail_all();
        let unknown = RequestError::Replica(Refused::OutcomeUnknown);
        assert_eq!(write.try_recv().unwrap().result, Err(unknown));
        assert_eq!(read.try_recv().unwrap().result, Err(RequestError::Stopping));
        assert_eq!(parked.try_recv().unwrap().result, Err(RequestError::Stopping));
        assert_eq!(requests.len(), 0);
    }
}
