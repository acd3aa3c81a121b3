//! Tracks pending client requests.

use std::collections::{BTreeMap, VecDeque};
use std::mem;
use std::time::Duration;

use raft_core::{Instant, Token};
use raft_etcd::Inspection;
use raft_replica::{Answer, Outcome, Refused};
use tokio::sync::oneshot;

use super::TurnTimes;
use super::delayed::large_bytes;
use crate::handle::{
    ClientRequest, Operation, ReplyChannel, ReplyMessage, RequestError, SharedInspection,
};
use crate::latency::{StdInstant, WriteLatency};

/// Pending client requests. A request is parked until a leader is known, and then waits for the
/// replica's response. A disconnected client's request holds its slot only until then.
#[derive(Debug, Default)]
pub(super) struct Requests {
    /// The last token assigned to a request.
    last_token: u64,
    /// The last token that was passed to the replica.
    last_proposed: u64,
    /// Requests submitted to the replica, keyed by their last token.
    pending: BTreeMap<Token, PendingRequest>,
    /// Requests waiting for a leader, in arrival order and thus in deadline order.
    parked: VecDeque<ParkedRequest>,
    /// The memory used by `parked`.
    parked_bytes: usize,
    /// The size of all large writes in `pending`.
    large_bytes: usize,
    /// The write used to sample commit latency. It has overlapped no other large write.
    measured_write: Option<Token>,
    /// The latest sample.
    commit_time: Option<Duration>,
}

#[derive(Debug)]
struct PendingRequest {
    reply_channel: ReplyChannel,
    /// The error to return if the process exits before the replica responds.
    rejection_at_exit: RequestError,
    /// For a write: when its current stage started.
    since: Option<StdInstant>,
    /// The number of its writes that were applied.
    applied: u64,
    /// The size of a large write, or 0.
    large_bytes: usize,
    inspection: Option<SharedInspection>,
}

#[derive(Debug)]
struct ParkedRequest {
    deadline: Instant,
    request: ClientRequest,
}

/// The memory limit for parked requests. Beyond it, requests are rejected as overloaded.
const PARKED_BYTES_MAX: usize = 64 << 20;

/// How long a request waits for a leader. This is shorter than the timeout of raft-sdk's first
/// attempt, so the client sees the rejection and tries other nodes. The client and the services
/// retry until the request's deadline.
const PARK_TIMEOUT: Duration = Duration::from_millis(500);

impl Requests {
    /// Assigns the token that correlates a request with the replica's response. A batch uses
    /// consecutive tokens, starting with the returned one.
    pub(super) fn admit(&mut self, request: ClientRequest) -> (Token, Operation) {
        let ClientRequest { operation, reply_channel, since, .. } = request;
        let rejection_at_exit = match &operation {
            Operation::Propose(..)
            | Operation::ChangeMembership(_)
            | Operation::Transfer { .. }
            | Operation::Upgrade => RequestError::Replica(Refused::OutcomeUnknown),
            Operation::Query { .. }
            | Operation::Inspect { .. }
            | Operation::LearnCommit { .. }
            | Operation::BackUp(_) => RequestError::Stopping,
        };
        let inspection = match &operation {
            Operation::Inspect { inspection, .. } => Some(inspection.clone()),
            _ => None,
        };

        let token = Token(self.last_token + 1);
        self.last_token += reply_channel.pending_count() as u64;
        let is_write = matches!(operation, Operation::Propose(..));
        let since = is_write.then_some(since);
        let large_bytes = large_bytes(&operation);
        // A large write cancels the current sample. A write starts a new one only if no other large
        // write is in flight.
        let is_large = large_bytes != 0;
        if is_write && (is_large || self.measured_write.is_none()) {
            let has_pending_large_write = self.large_bytes != 0;
            self.measured_write =
                if has_pending_large_write { None } else { Some(Token(self.last_token)) };
        }
        self.large_bytes += large_bytes;
        let pending = PendingRequest {
            reply_channel,
            rejection_at_exit,
            since,
            applied: 0,
            large_bytes,
            inspection,
        };
        self.pending.insert(Token(self.last_token), pending);
        (token, operation)
    }

    /// Takes a pending request's inspection, if its caller is still waiting.
    pub(super) fn take_inspection(&self, token: Token) -> Option<Inspection> {
        let pending =
            self.pending.get(&token).filter(|pending| !pending.reply_channel.is_closed())?;
        pending.inspection.as_ref()?.take()
    }

    /// Records that all writes since the last call are now appended to the log.
    pub(super) fn record_proposed(&mut self, now: StdInstant, stages: &WriteLatency) {
        let first = Token(self.last_proposed + 1);
        let writes = self.pending.range_mut(first..).filter_map(|(_, pending)| {
            let waited = now.saturating_duration_since(mem::replace(pending.since.as_mut()?, now));
            Some((waited, pending.reply_channel.pending_count() as u64))
        });
        stages.queue.record_counted(writes);
        self.last_proposed = self.last_token;
    }

    /// Forwards the replica's response to the client.
    pub(super) fn respond(&mut self, response: Answer, turn: TurnTimes, stages: &WriteLatency) {
        let Answer { token, outcome } = response;
        let (&last, pending) =
            self.pending.range_mut(token..).next().expect("a request completes only once");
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

        let pending = self.pending.remove(&last).expect("the request is pending");
        self.large_bytes -= pending.large_bytes;
        let is_measured = self.measured_write.take_if(|measured| *measured == last).is_some();
        if pending.applied != 0
            && let Some(since) = pending.since
        {
            let commit_time = turn.started_at.saturating_duration_since(since);
            stages.commit.record_counted([(commit_time, pending.applied)]);
            if is_measured {
                self.commit_time = Some(commit_time);
            }
        }
        if let Some(reply) = reply {
            assert_eq!(token, last, "a request completes only once");
            pending.reply_channel.send(reply);
        }
    }

    /// Parks a request until a leader is known, or rejects it if the queue is full.
    pub(super) fn park(&mut self, now: Instant, request: ClientRequest) {
        let bytes = request.memory();
        if self.parked_bytes + bytes > PARKED_BYTES_MAX {
            request.reply_channel.send_reply(Err(RequestError::Replica(Refused::Overloaded)));
            return;
        }
        self.parked_bytes += bytes;
        self.parked.push_back(ParkedRequest { deadline: now.after(PARK_TIMEOUT), request });
    }

    /// Removes and returns the oldest parked request.
    pub(super) fn unpark(&mut self) -> Option<ClientRequest> {
        let ParkedRequest { deadline: _, request } = self.parked.pop_front()?;
        self.parked_bytes -= request.memory();
        Some(request)
    }

    /// The total size of in-flight large writes.
    pub(super) fn large_bytes(&self) -> usize {
        self.large_bytes
    }

    /// Takes the latest commit latency sample, if there is a new one.
    pub(super) fn take_commit_time(&mut self) -> Option<Duration> {
        self.commit_time.take()
    }

    /// Rejects parked requests that have timed out.
    pub(super) fn expire(&mut self, now: Instant) {
        while self.parked.front().is_some_and(|parked| parked.deadline <= now) {
            if let Some(request) = self.unpark() {
                let rejection = Refused::NotLeader { leader: None };
                request.reply_channel.send_reply(Err(RequestError::Replica(rejection)));
            }
        }
    }

    /// When the oldest parked request times out.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        self.parked.front().map(|parked| parked.deadline)
    }

    /// The total number of requests.
    pub(super) fn len(&self) -> usize {
        let parked = self.parked.iter().map(|parked| &parked.request.reply_channel);
        let pending = self.pending.values().map(|pending| &pending.reply_channel);
        pending.chain(parked).map(ReplyChannel::pending_count).sum()
    }

    /// Whether no request is waiting for the replica.
    pub(super) fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    /// Rejects all parked requests. They had no effect.
    pub(super) fn reject_parked(&mut self) {
        while let Some(request) = self.unpark() {
            request.reply_channel.send_reply(Err(RequestError::Stopping));
        }
    }

    /// Completes all pending requests, because the process will exit before their outcome is known.
    pub(super) fn fail_all(&mut self) {
        self.reject_parked();
        self.large_bytes = 0;
        for PendingRequest { reply_channel, rejection_at_exit, .. } in
            mem::take(&mut self.pending).into_values()
        {
            reply_channel.send_reply(Err(rejection_at_exit));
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
    use raft_core::LogId;
    use raft_replica::{Consistency, Owner, RequestKind};

    use super::*;

    fn request(operation: Operation) -> (ClientRequest, oneshot::Receiver<ReplyMessage>) {
        let (sender, receiver) = oneshot::channel();
        (ClientRequest::new(operation, ReplyChannel::Task(sender)), receiver)
    }

    fn query() -> Operation {
        Operation::query(Bytes::new(), Consistency::Linearizable)
    }

    /// A parked request is rejected at its deadline, and no earlier.
    #[test]
    fn parked_requests_expire() {
        let mut requests = Requests::default();
        let (parked, mut receiver) = request(query());
        requests.park(Instant(0), parked);
        let deadline = requests.next_deadline().unwrap();
        requests.expire(Instant(deadline.0 - 1));
        assert!(receiver.try_recv().is_err());
        requests.expire(deadline);
        let rejection = RequestError::Replica(Refused::NotLeader { leader: None });
        assert_eq!(receiver.try_recv().unwrap().result, Err(rejection));
        assert_eq!(requests.next_deadline(), None);
    }

    /// Parked requests are bounded by memory only.
    #[test]
    fn parking_is_bounded() {
        let mut requests = Requests::default();
        let mut is_parked = |operation| {
            let (parked, mut receiver) = request(operation);
            requests.park(Instant(0), parked);
            let rejection = receiver.try_recv().ok().map(|reply| reply.result);
            assert!(
                rejection
                    .iter()
                    .all(|result| *result == Err(RequestError::Replica(Refused::Overloaded)))
            );
            rejection.is_none()
        };
        assert!((0..5000).all(|_| is_parked(query())));
        let half = Bytes::from(vec![0; PARKED_BYTES_MAX / 2]);
        assert!(is_parked(write(half.clone())));
        assert!(!is_parked(write(half)));
    }

    fn write(command: Bytes) -> Operation {
        Operation::write(RequestKind::Command { session: None, command }, Owner::ANONYMOUS)
    }

    /// Admits writes of these sizes and completes them in order. Returns which ones were sampled.
    fn measured(sizes: &[usize]) -> Vec<bool> {
        let mut requests = Requests::default();
        let admit = |&size: &usize| requests.admit(request(write(vec![0; size].into())).0).0;
        let tokens: Vec<Token> = sizes.iter().map(admit).collect();
        let response = |token| {
            let outcome =
                Outcome::Applied { id: LogId::ZERO, result: Bytes::new(), duplicate: false };
            let now = StdInstant::now();
            let turn = TurnTimes { started_at: now, finished_at: now };
            requests.respond(Answer { token, outcome }, turn, &WriteLatency::default());
            requests.take_commit_time().is_some()
        };
        tokens.into_iter().map(response).collect()
    }

    #[test]
    fn commit_time_includes_no_other_large_write() {
        const LARGE: usize = 10_000;
        assert_eq!(measured(&[1, 1]), [true, false]);
        assert_eq!(measured(&[1, LARGE, 1]), [false, true, false]);
        assert_eq!(measured(&[LARGE, LARGE, 1]), [false; 3]);
    }

    /// On exit, a pending write has an unknown outcome, whereas a pending read had no effect.
    #[test]
    fn shutdown_completes_pending_requests() {
        let mut requests = Requests::default();
        let (write, mut write_receiver) =
            request(Operation::write(RequestKind::OpenSession, Owner::ANONYMOUS));
        let (read, mut read_receiver) = request(query());
        let (parked, mut parked_receiver) =
            request(Operation::write(RequestKind::OpenSession, Owner::ANONYMOUS));
        requests.admit(write);
        requests.admit(read);
        requests.park(Instant(0), parked);
        requests.fail_all();
        let unknown = RequestError::Replica(Refused::OutcomeUnknown);
        assert_eq!(write_receiver.try_recv().unwrap().result, Err(unknown));
        assert_eq!(read_receiver.try_recv().unwrap().result, Err(RequestError::Stopping));
        assert_eq!(parked_receiver.try_recv().unwrap().result, Err(RequestError::Stopping));
        assert!(requests.is_empty());
    }
}
