//! Manages the open requests of clients.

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

/// The open requests of clients. A request is parked until a leader is known, and then waits for
/// the answer of the replica. The request of a disconnected client keeps its place only until then.
#[derive(Debug, Default)]
pub(super) struct Requests {
    /// The last token that was given to a request.
    last_token: u64,
    /// The last token that was passed to the replica.
    last_proposed: u64,
    /// Requests that wait for the replica, by their last tokens.
    open: BTreeMap<Token, OpenRequest>,
    /// Requests that wait for a leader, in the order of their arrival and so of their deadlines.
    parked: VecDeque<ParkedRequest>,
    /// The memory of the requests in `parked`.
    parked_bytes: usize,
    /// The size of all large writes in `open`.
    large_bytes: usize,
    /// The write that measures the time of a commit. No other large write has been open with it.
    measured_write: Option<Token>,
    /// The result of the last measurement.
    commit_time: Option<Duration>,
}

#[derive(Debug)]
struct OpenRequest {
    reply_channel: ReplyChannel,
    /// The answer if the process exits before the replica answers.
    rejection_at_exit: RequestError,
    /// For a write: when its current stage began.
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

/// The maximum memory of parked requests. Further requests are refused as overloaded.
const PARKED_BYTES_MAX: usize = 64 << 20;

/// How long a request waits for a leader. This is shorter than the first attempt of raft-sdk's
/// client, so the client gets the refusal and asks other nodes. The client and the services repeat
/// the request until its deadline.
const PARKED_FOR: Duration = Duration::from_millis(500);

impl Requests {
    /// Gives a request a token, which the replica uses in its answer. The requests of a batch get this
    /// token and the following ones.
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
        self.last_token += reply_channel.unanswered() as u64;
        let is_write = matches!(operation, Operation::Propose(..));
        let since = is_write.then_some(since);
        let large_bytes = large_bytes(&operation);
        // A large write ends a running measurement. A write begins a new measurement only if no
        // other large write is open.
        let is_large = large_bytes != 0;
        if is_write && (is_large || self.measured_write.is_none()) {
            let has_open_large_write = self.large_bytes != 0;
            self.measured_write =
                if has_open_large_write { None } else { Some(Token(self.last_token)) };
        }
        self.large_bytes += large_bytes;
        let open = OpenRequest {
            reply_channel,
            rejection_at_exit,
            since,
            applied: 0,
            large_bytes,
            inspection,
        };
        self.open.insert(Token(self.last_token), open);
        (token, operation)
    }

    /// Returns the inspection of an open request, if its caller still waits.
    pub(super) fn take_inspection(&self, token: Token) -> Option<Inspection> {
        let open = self.open.get(&token).filter(|open| !open.reply_channel.is_gone())?;
        open.inspection.as_ref()?.take()
    }

    /// Records that all writes since the last call are now appended to the log.
    pub(super) fn proposed(&mut self, now: StdInstant, stages: &WriteLatency) {
        let first = Token(self.last_proposed + 1);
        let writes = self.open.range_mut(first..).filter_map(|(_, open)| {
            let waited = now.saturating_duration_since(mem::replace(open.since.as_mut()?, now));
            Some((waited, open.reply_channel.unanswered() as u64))
        });
        stages.queue.record_counted(writes);
        self.last_proposed = self.last_token;
    }

    /// Passes the replica's answer to the client.
    pub(super) fn answer(&mut self, answer: Answer, turn: TurnTimes, stages: &WriteLatency) {
        let Answer { token, outcome } = answer;
        let (&last, open) = self.open.range_mut(token..).next().expect("a request ends once");
        let is_applied = matches!(outcome, Outcome::Applied { .. } | Outcome::SessionOpened { .. });
        open.applied += u64::from(is_applied);
        let result = match outcome {
            Outcome::Refused(refused) => Err(RequestError::Replica(refused)),
            outcome => Ok(outcome),
        };
        let mut reply = Some(ReplyMessage { result, applied: is_applied.then_some(turn.ended) });

        // A batch stays open until all its requests have their answers.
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
        let is_measured = self.measured_write.take_if(|it| *it == last).is_some();
        if open.applied != 0
            && let Some(since) = open.since
        {
            let commit_time = turn.began.saturating_duration_since(since);
            stages.commit.record_counted([(commit_time, open.applied)]);
            if is_measured {
                self.commit_time = Some(commit_time);
            }
        }
        if let Some(reply) = reply {
            assert_eq!(token, last, "a request ends once");
            open.reply_channel.send(reply);
        }
    }

    /// Lets a request wait for a leader, or refuses it if too many requests wait.
    pub(super) fn park(&mut self, now: Instant, request: ClientRequest) {
        let bytes = request.memory();
        if self.parked_bytes + bytes > PARKED_BYTES_MAX {
            request.reply_channel.send_reply(Err(RequestError::Replica(Refused::Overloaded)));
            return;
        }
        self.parked_bytes += bytes;
        self.parked.push_back(ParkedRequest { deadline: now.after(PARKED_FOR), request });
    }

    /// Removes and returns the oldest parked request.
    pub(super) fn unpark(&mut self) -> Option<ClientRequest> {
        let ParkedRequest { deadline: _, request } = self.parked.pop_front()?;
        self.parked_bytes -= request.memory();
        Some(request)
    }

    /// The size of all large writes that wait for the replica.
    pub(super) fn large_bytes(&self) -> usize {
        self.large_bytes
    }

    /// Takes the time of the last write during which no other large write was open, if it is new.
    pub(super) fn take_commit_time(&mut self) -> Option<Duration> {
        self.commit_time.take()
    }

    /// Refuses parked requests that have waited too long.
    pub(super) fn expire(&mut self, now: Instant) {
        while self.parked.front().is_some_and(|parked| parked.deadline <= now) {
            if let Some(request) = self.unpark() {
                let refused = Refused::NotLeader { leader: None };
                request.reply_channel.send_reply(Err(RequestError::Replica(refused)));
            }
        }
    }

    /// When the oldest parked request must be refused.
    pub(super) fn next_deadline(&self) -> Option<Instant> {
        self.parked.front().map(|parked| parked.deadline)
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
            request.reply_channel.send_reply(Err(RequestError::Stopping));
        }
    }

    /// Answers all open requests, because the process exits before it learns their outcome.
    pub(super) fn stop_all(&mut self) {
        self.stop_parked();
        self.large_bytes = 0;
        for OpenRequest { reply_channel, rejection_at_exit, .. } in
            mem::take(&mut self.open).into_values()
        {
            reply_channel.send_reply(Err(rejection_at_exit));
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
    use raft_core::LogId;
    use raft_replica::{Consistency, Owner, RequestKind};

    use super::*;

    fn request(operation: Operation) -> (ClientRequest, oneshot::Receiver<ReplyMessage>) {
        let (answer, ended) = oneshot::channel();
        (ClientRequest::new(operation, ReplyChannel::Task(answer)), ended)
    }

    fn query() -> Operation {
        Operation::query(Bytes::new(), Consistency::Linearizable)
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
        let refused = RequestError::Replica(Refused::NotLeader { leader: None });
        assert_eq!(ended.try_recv().unwrap().result, Err(refused));
        assert_eq!(requests.next_deadline(), None);
    }

    /// Only their memory limits the parked requests.
    #[test]
    fn parking_is_bounded() {
        let mut requests = Requests::default();
        let mut is_parked = |operation| {
            let (parked, mut ended) = request(operation);
            requests.park(Instant(0), parked);
            let refusal = ended.try_recv().ok().map(|reply| reply.result);
            assert!(
                refusal.iter().all(|it| *it == Err(RequestError::Replica(Refused::Overloaded)))
            );
            refusal.is_none()
        };
        assert!((0..5000).all(|_| is_parked(query())));
        let half = Bytes::from(vec![0; PARKED_BYTES_MAX / 2]);
        assert!(is_parked(write(half.clone())));
        assert!(!is_parked(write(half)));
    }

    fn write(command: Bytes) -> Operation {
        Operation::write(RequestKind::Command { session: None, command }, Owner::ANONYMOUS)
    }

    /// Opens writes of these sizes, and answers them in their order. Returns which of them were measured.
    fn measured(sizes: &[usize]) -> Vec<bool> {
        let mut requests = Requests::default();
        let admit = |&size: &usize| requests.admit(request(write(vec![0; size].into())).0).0;
        let tokens: Vec<Token> = sizes.iter().map(admit).collect();
        let answer = |token| {
            let outcome =
                Outcome::Applied { id: LogId::ZERO, result: Bytes::new(), duplicate: false };
            let now = StdInstant::now();
            let turn = TurnTimes { began: now, ended: now };
            requests.answer(Answer { token, outcome }, turn, &WriteLatency::default());
            requests.take_commit_time().is_some()
        };
        tokens.into_iter().map(answer).collect()
    }

    #[test]
    fn commit_time_includes_no_other_large_write() {
        const LARGE: usize = 10_000;
        assert_eq!(measured(&[1, 1]), [true, false]);
        assert_eq!(measured(&[1, LARGE, 1]), [false, true, false]);
        assert_eq!(measured(&[LARGE, LARGE, 1]), [false; 3]);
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
        let unknown = RequestError::Replica(Refused::OutcomeUnknown);
        assert_eq!(write_ended.try_recv().unwrap().result, Err(unknown));
        assert_eq!(read_ended.try_recv().unwrap().result, Err(RequestError::Stopping));
        assert_eq!(parked_ended.try_recv().unwrap().result, Err(RequestError::Stopping));
        assert!(requests.is_empty());
    }
}
