//! Manages the open requests of clients.

use std::collections::{BTreeMap, VecDeque};
use std::mem;

use raft_core::{Instant, Token};
use raft_etcd::Inspection;
use raft_replica::{Answer, Outcome, Refused};
use tokio::sync::oneshot;

use super::delayed::large_bytes;
use crate::handle::{
    ClientRequest, Operation, Rejection, ReplyChannel, ReplyMessage, SharedInspection,
};
use crate::latency::{StdInstant, WriteLatency};

/// The open requests of clients. A request is parked until a leader is known, and then waits for
/// the answer of the replica. The request of a disconnected client keeps its place only until then.
#[derive(Debug, Default)]
pub(super) struct Requests {
    last: u64,
    /// The last token that was passed to the replica.
    seen: u64,
    /// Requests that wait for the replica, by their last tokens.
    open: BTreeMap<Token, OpenRequest>,
    /// Requests that wait for a leader, in the order of their arrival and therefore of `until`.
    parked: VecDeque<Parked>,
    /// Bytes of the commands in `parked`.
    parked_bytes: usize,
    /// The size of all large writes in `open`.
    large_bytes: usize,
}

#[derive(Debug)]
struct OpenRequest {
    reply_channel: ReplyChannel,
    /// The answer if the process exits before the replica answers.
    cut_short: Rejection,
    /// For a write: when its current stage began.
    since: Option<StdInstant>,
    /// The number of its writes that were applied.
    applied: u64,
    /// The size of a large write, or 0.
    large_bytes: usize,
    inspection: Option<SharedInspection>,
}

#[derive(Debug)]
struct Parked {
    until: Instant,
    request: ClientRequest,
}

/// The maximum number and size of parked requests. Further requests are refused as overloaded.
const PARKED_MAX: usize = 1024;
const PARKED_BYTES_MAX: usize = 64 << 20;

/// How long a request waits for a leader: about as long as an election takes.
const PARKED_FOR: std::time::Duration = std::time::Duration::from_millis(500);

impl Requests {
    /// Gives a request a token, which the replica uses in its answer. The writes of a batch get this
    /// token and the following ones.
    pub(super) fn admit(&mut self, request: ClientRequest) -> (Token, Operation) {
        let ClientRequest { operation, reply_channel, since, .. } = request;
        let cut_short = match &operation {
            Operation::Propose(..)
            | Operation::ChangeMembership(_)
            | Operation::Transfer { .. }
            | Operation::Upgrade => Rejection::Replica(Refused::OutcomeUnknown),
            Operation::Query { .. } | Operation::Inspect { .. } | Operation::BackUp(_) => {
                Rejection::Stopping
            }
        };
        let inspection = match &operation {
            Operation::Inspect { inspection, .. } => Some(inspection.clone()),
            _ => None,
        };
        let token = Token(self.last + 1);
        self.last += reply_channel.unanswered() as u64;
        let since = matches!(operation, Operation::Propose(..)).then_some(since);
        let large_bytes = large_bytes(&operation);
        self.large_bytes += large_bytes;
        let open =
            OpenRequest { reply_channel, cut_short, since, applied: 0, large_bytes, inspection };
        self.open.insert(Token(self.last), open);
        (token, operation)
    }

    /// Returns the inspection of an open request, if its caller still waits.
    pub(super) fn take_inspection(&self, token: Token) -> Option<Inspection> {
        let open = self.open.get(&token).filter(|open| !open.reply_channel.is_gone())?;
        open.inspection.as_ref()?.take()
    }

    /// Records that all writes since the last call are now appended to the log.
    pub(super) fn proposed(&mut self, now: StdInstant, stages: &WriteLatency) {
        let first = Token(self.seen + 1);
        let writes = self.open.range_mut(first..).filter_map(|(_, open)| {
            let waited = now.saturating_duration_since(mem::replace(open.since.as_mut()?, now));
            Some((waited, open.reply_channel.unanswered() as u64))
        });
        stages.queue.record_counted(writes);
        self.seen = self.last;
    }

    /// Passes the replica's answer to the client. `took` is the time at which the replica's turn
    /// began and ended.
    pub(super) fn answer(
        &mut self,
        answer: Answer,
        took: (StdInstant, StdInstant),
        stages: &WriteLatency,
    ) {
        let Answer { token, outcome } = answer;
        let (&last, open) = self.open.range_mut(token..).next().expect("a request ends once");
        let is_applied = matches!(outcome, Outcome::Applied { .. } | Outcome::SessionOpened { .. });
        open.applied += u64::from(is_applied);
        let ended = match outcome {
            Outcome::Refused(refused) => Err(Rejection::Replica(refused)),
            outcome => Ok(outcome),
        };
        let mut reply = Some(ReplyMessage { ended, applied: is_applied.then_some(took.1) });
        if let ReplyChannel::Batch(batch) = &mut open.reply_channel
            && let Some(reply) = reply.take()
        {
            batch.send(last.0 - token.0, reply);
            if batch.unanswered() != 0 {
                return;
            }
        }
        let open = self.open.remove(&last).expect("the request is open");
        self.large_bytes -= open.large_bytes;
        if let Some(since) = open.since.filter(|_| open.applied != 0) {
            stages.commit.record_counted([(took.0.saturating_duration_since(since), open.applied)]);
        }
        if let Some(reply) = reply {
            assert_eq!(token, last, "a request ends once");
            open.reply_channel.send(reply);
        }
    }

    /// Lets a request wait for a leader, or refuses it if too many requests wait.
    pub(super) fn park(&mut self, now: Instant, request: ClientRequest) {
        let bytes = request.operation.bytes();
        if self.parked.len() >= PARKED_MAX || self.parked_bytes + bytes > PARKED_BYTES_MAX {
            request.reply_channel.send_reply(Err(Rejection::Replica(Refused::Overloaded)));
            return;
        }
        self.parked_bytes += bytes;
        self.parked.push_back(Parked { until: now.after(PARKED_FOR), request });
    }

    /// Removes and returns the oldest parked request.
    pub(super) fn unpark(&mut self) -> Option<ClientRequest> {
        let Parked { until: _, request } = self.parked.pop_front()?;
        self.parked_bytes -= request.operation.bytes();
        Some(request)
    }

    /// The size of all large writes that wait for the replica.
    pub(super) fn large_bytes(&self) -> usize {
        self.large_bytes
    }

    /// Refuses parked requests that have waited too long.
    pub(super) fn expire(&mut self, now: Instant) {
        while self.parked.front().is_some_and(|parked| parked.until <= now) {
            if let Some(request) = self.unpark() {
                let refused = Refused::NotLeader { leader: None };
                request.reply_channel.send_reply(Err(Rejection::Replica(refused)));
            }
        }
    }

    /// When the oldest parked request must be refused.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        self.parked.front().map(|parked| parked.until)
    }

    /// The number of all requests.
    pub(super) fn len(&self) -> usize {
        let parked = self.parked.iter().map(|parked| &parked.request.reply_channel);
        let open = self.open.values().map(|open| &open.reply_channel);
        open.chain(parked).map(ReplyChannel::unanswered).sum()
    }

    /// Whether no request waits for the replica.
    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty()
    }

    /// Refuses all parked requests. They had no effect.
    pub(super) fn stop_parked(&mut self) {
        while let Some(request) = self.unpark() {
            request.reply_channel.send_reply(Err(Rejection::Stopping));
        }
    }

    /// Answers all open requests, because the process exits before it learns their outcome.
    pub(super) fn stop_all(&mut self) {
        self.stop_parked();
        self.large_bytes = 0;
        for OpenRequest { reply_channel, cut_short, .. } in mem::take(&mut self.open).into_values()
        {
            reply_channel.send_reply(Err(cut_short));
        }
    }
}

/// Sends an answer. An error is ignored, because it means that the receiver no longer waits.
pub(super) fn send_reply<T>(answer: oneshot::Sender<T>, value: T) {
    drop(answer.send(value));
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use raft_replica::{Consistency, Owner, RequestKind};

    use super::*;

    fn request(operation: Operation) -> (ClientRequest, oneshot::Receiver<ReplyMessage>) {
        let (answer, ended) = oneshot::channel();
        (ClientRequest::new(operation, ReplyChannel::Waits(answer)), ended)
    }

    fn query() -> Operation {
        Operation::Query { query: Bytes::new(), consistency: Consistency::Linearizable }
    }

    /// A parked request is refused after its waiting time, and not earlier.
    #[test]
    fn parked_requests_expire() {
        let mut requests = Requests::default();
        let (parked, mut ended) = request(query());
        requests.park(Instant(0), parked);
        let deadline = requests.next_deadline().unwrap();
        requests.expire(Instant(deadline.0 - 1));
        assert!(ended.try_recv().is_err());
        requests.expire(deadline);
        let refused = Rejection::Replica(Refused::NotLeader { leader: None });
        assert_eq!(ended.try_recv().unwrap().ended, Err(refused));
        assert_eq!(requests.next_deadline(), None);
    }

    /// The number of parked requests is limited.
    #[test]
    fn parking_is_bounded() {
        let mut requests = Requests::default();
        let mut waiting = Vec::new();
        for _ in 0..PARKED_MAX {
            let (parked, ended) = request(query());
            requests.park(Instant(0), parked);
            waiting.push(ended);
        }
        let (parked, mut ended) = request(query());
        requests.park(Instant(0), parked);
        assert_eq!(ended.try_recv().unwrap().ended, Err(Rejection::Replica(Refused::Overloaded)));
    }

    /// When the process exits, the outcome of an open write is unknown, but an open read had no
    /// effect.
    #[test]
    fn shutdown_answers_open_requests_with_their_outcome() {
        let mut requests = Requests::default();
        let (write, mut write_ended) =
            request(Operation::write(RequestKind::OpenSession, Owner::ANONYMOUS));
        let (read, mut read_ended) = request(query());
        let (parked, mut parked_ended) =
            request(Operation::write(RequestKind::OpenSession, Owner::ANONYMOUS));
        requests.admit(write);
        requests.admit(read);
        requests.park(Instant(0), parked);
        requests.stop_all();
        let unknown = Rejection::Replica(Refused::OutcomeUnknown);
        assert_eq!(write_ended.try_recv().unwrap().ended, Err(unknown));
        assert_eq!(read_ended.try_recv().unwrap().ended, Err(Rejection::Stopping));
        assert_eq!(parked_ended.try_recv().unwrap().ended, Err(Rejection::Stopping));
        assert!(requests.is_empty());
    }
}
