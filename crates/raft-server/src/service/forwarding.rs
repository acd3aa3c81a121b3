//! Leader forwarding with exactly-once retries.
//!
//! This serves `raft.v1.Kv` on every node, as well as writes from clients that cannot reach the
//! leader.
//!
//! A follower forwards writes to the leader, and serves reads itself. A request is retried until
//! its outcome is known or its deadline expires. All attempts of a write carry the same session and
//! sequence number, so it is applied once, however many of them reach a leader. No attempt starts
//! after [`WriteDeadline::send`].

mod attempt;
mod error;
mod remote;
mod sessions;
#[cfg(test)]
pub(super) mod testing;
#[cfg(test)]
mod tests;

use std::pin::pin;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::WeakShared;
use parking_lot::Mutex;
use raft_api::pb::{self, Reason};
use raft_core::{Index, NodeId, Term};
use raft_etcd::WriteDeadline;
use raft_replica::{Consistency, Outcome, Owner, Refused, RequestKind};
use raft_rpc::{Reservation, ResponseBudget};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use self::attempt::Attempt;
pub(super) use self::error::ForwardError;
use self::sessions::OpenSessionFuture;
use super::leader_channel::LeaderChannel;
use super::owners::INTERNAL_OWNER;
use super::session_pool::SessionPool;
use super::{ServiceContext, command, unexpected_outcome};
use crate::handle::{NodeView, RequestError, Write};

/// The grace period for requests during shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(300);

/// How long a write waits for a leader with enough disk space. It always waits for at least two
/// election timeouts.
const FULL_DISK_TIMEOUT: Duration = Duration::from_secs(2);

/// The bounds of the exponential backoff between attempts. A leader change cuts the wait short.
const BACKOFF_MIN: Duration = Duration::from_millis(5);
const BACKOFF_MAX: Duration = Duration::from_millis(100);

/// Serves requests on this node or on the leader.
#[derive(Debug)]
pub(crate) struct Forwarder {
    pub(super) context: ServiceContext,
    pub(super) leader: LeaderChannel,
    sessions: SessionPool,
    /// Concurrent writes need only one new session. They share this future, so one write's deadline
    /// does not cancel it for the others.
    pending_session: Mutex<Option<WeakShared<OpenSessionFuture>>>,
    pub(super) message_bytes_max: usize,
    stop: CancellationToken,
    /// When shutdown started.
    stopping_since: OnceLock<Instant>,
}

/// A request to serve.
#[derive(Clone, Debug)]
enum Task {
    Write { command: Bytes, session: pb::Session, client: Owner },
    OpenSession { client: Owner },
    Read { query: Bytes, consistency: Consistency },
}

/// A request that was served.
#[derive(Debug, Default)]
pub(super) struct ServedRequest {
    pub(super) index: Index,
    /// The term of the leader that acknowledged a forwarded write. `None` if this node has applied
    /// the write.
    pub(super) leader_term: Option<Term>,
    pub(super) result: Bytes,
    /// Whether an earlier attempt had already applied the write.
    pub(super) duplicate: bool,
    /// The ID of the session that the request opened, or 0.
    session: u64,
}

impl Forwarder {
    /// Creates a forwarder, which keeps working for a short grace period after `stop`. Messages are
    /// limited to `message_bytes_max`.
    pub(crate) fn new(
        context: ServiceContext,
        message_bytes_max: usize,
        stop: CancellationToken,
    ) -> Self {
        Self {
            context,
            leader: LeaderChannel::default(),
            sessions: SessionPool::default(),
            pending_session: Mutex::default(),
            message_bytes_max,
            stop,
            stopping_since: OnceLock::new(),
        }
    }

    /// Appends a command to the log under the client's session, or else under one of this node's.
    pub(super) async fn write(
        self: &Arc<Self>,
        command: Bytes,
        session: Option<pb::Session>,
        client: Owner,
        deadline: WriteDeadline,
    ) -> Result<ServedRequest, ForwardError> {
        let bytes = command.len();
        self.context.handle.check_size(bytes).map_err(|error| self.rejection(error))?;
        if let Some(session) = session {
            return Box::pin(self.execute(&Task::Write { command, session, client }, deadline))
                .await;
        }
        loop {
            // Boxing the rare paths keeps the future small.
            let ticket = match self.sessions.ticket(bytes) {
                Some(ticket) => ticket,
                None => Box::pin(self.ticket(bytes, deadline.send)).await?,
            };
            let session = ticket.header();
            let task = Task::Write { command: command.clone(), session, client: INTERNAL_OWNER };
            match self.execute(&task, deadline).await {
                // The session has expired or was evicted. The write had no effect.
                Err(ForwardError { header, maybe_applied: false, .. })
                    if header.refusal() == pb::Refusal::SessionUnknown
                        && !self.is_expired(deadline.send) =>
                {
                    self.sessions.remove(session.id);
                }
                result => return result,
            }
        }
    }

    /// Reads the local state, catching up first for a linearizable read. If the client has too many
    /// unread responses, the read waits for response budget, and is then executed again.
    pub(super) async fn read(
        &self,
        query: Bytes,
        consistency: Consistency,
        deadline: Instant,
        budget: Option<ResponseBudget>,
    ) -> Result<(ServedRequest, Option<Reservation>), ForwardError> {
        let task = Task::Read { query, consistency };
        let mut reservation: Option<Reservation> = None;
        loop {
            let served = self.execute(&task, deadline.into()).await?;
            let Some(budget) = &budget else { return Ok((served, None)) };
            let bytes = served.result.len();
            reservation = reservation
                .filter(|reservation| reservation.fits(bytes))
                .or_else(|| budget.try_take(bytes));
            if reservation.is_some() {
                return Ok((served, reservation));
            }
            drop(served);
            reservation = tokio::select! {
                reservation = budget.take(bytes) => Some(reservation),
                () = self.expired(deadline) => return Err(self.slow_consumer_error()),
            };
        }
    }

    /// Opens a session, and returns its log index and ID.
    pub(super) async fn open_session(
        &self,
        client: Owner,
        deadline: Instant,
    ) -> Result<(Index, u64), ForwardError> {
        let opened = self.execute(&Task::OpenSession { client }, deadline.into()).await;
        // An unused session does no harm, so the outcome does not matter.
        let opened = opened.map_err(|failure| self.to_definite_failure(failure))?;
        Ok((opened.index, opened.session))
    }

    /// The error for a request that the store rejects as invalid.
    pub(super) fn invalid_request_error(&self, message: &str) -> ForwardError {
        self.rejection(RequestError::Replica(Refused::Invalid(message.to_owned())))
    }

    /// The error for a client whose unread responses have exhausted its budget.
    pub(super) fn slow_consumer_error(&self) -> ForwardError {
        let message = "the client has not read its earlier responses".to_owned();
        self.failure(pb::Refusal::Overloaded, message)
    }

    /// Retries the request until the outcome is known or the deadline expires.
    async fn execute(
        &self,
        task: &Task,
        deadline: WriteDeadline,
    ) -> Result<ServedRequest, ForwardError> {
        let started_at = Instant::now();
        // The leader must append or reject a write early enough for its response to arrive.
        // Otherwise the client would see an unknown outcome instead of a definite failure.
        let round_trip = self.context.election_timeout() / 3;
        let timeout = deadline.response.saturating_duration_since(started_at);
        let append_deadline = deadline.response - round_trip.min(timeout / 10);

        let mut maybe_applied = false;
        let mut backoff = BACKOFF_MIN;
        loop {
            let view = self.context.handle.view();
            let attempt = Attempt::new(deadline.send, append_deadline);
            let failure = {
                // `select!` would copy these futures if they were not pinned.
                let result = pin!(self.attempt(task, &attempt));
                let timed_out = pin!(self.timed_out(&attempt, deadline));
                tokio::select! {
                    biased;
                    result = result => match result {
                        Ok(served) => return Ok(served),
                        Err(failure) => failure,
                    },
                    failure = timed_out => failure,
                }
            };

            maybe_applied |= failure.maybe_applied;
            let should_retry = match failure.header.refusal() {
                pb::Refusal::NotLeader
                | pb::Refusal::Transferring
                | pb::Refusal::Stopping
                | pb::Refusal::OutcomeUnknown => true,
                // This attempt had no effect, but an earlier one may have. In that case, keep
                // retrying to learn the outcome.
                pb::Refusal::Overloaded => {
                    maybe_applied || Instant::now() + backoff < append_deadline
                }
                pb::Refusal::DiskFull if failure.reason == Reason::OverQuota => maybe_applied,
                // A leader with a full disk transfers leadership, so a retry may succeed.
                pb::Refusal::DiskFull => {
                    maybe_applied || self.should_wait_for_space(started_at, deadline.send)
                }
                _ => false,
            };
            if should_retry {
                Box::pin(self.backoff(backoff, view, deadline.send)).await;
            }
            if !should_retry || self.is_expired(deadline.send) {
                return Err(ForwardError { maybe_applied, ..failure });
            }
            backoff = BACKOFF_MAX.min(backoff * 2);
        }
    }

    /// Sleeps for `duration`, or until the view changes or the deadline expires.
    async fn backoff(&self, duration: Duration, before: NodeView, deadline: Instant) {
        let mut view = self.context.handle.watch();
        tokio::select! {
            Ok(_) = view.wait_for(|current| *current != before) => (),
            () = sleep(duration) => (),
            () = self.expired(deadline) => (),
        }
    }

    fn should_wait_for_space(&self, started_at: Instant, deadline: Instant) -> bool {
        started_at.elapsed() < FULL_DISK_TIMEOUT.max(2 * self.context.election_timeout())
            && Instant::now() + 2 * BACKOFF_MAX < deadline
            && !self.context.node.address_book.other_members().is_empty()
    }

    /// Makes one attempt. Writes and linearizable reads first wait until a leader is known.
    async fn attempt(&self, task: &Task, attempt: &Attempt) -> Result<ServedRequest, ForwardError> {
        let (kind, client) = match task {
            Task::Read { query, consistency } => {
                if *consistency == Consistency::Linearizable {
                    self.leader().await?;
                }
                let read = Box::pin(self.context.handle.query(query.clone(), *consistency)).await;
                return self.convert_result(read);
            }
            Task::OpenSession { client } => (RequestKind::OpenSession, client),
            Task::Write { command: data, session, client } => {
                let kind = command(data.clone(), Some(*session));
                (kind.map_err(|error| self.rejection(error))?, client)
            }
        };
        match self.leader().await? {
            Some(leader) if leader != self.context.node.id => {
                Box::pin(self.forward(leader, task, client, attempt)).await
            }
            Some(_) | None => {
                let delay_max = attempt.start_sending().ok_or_else(|| self.not_sent_error())?;
                let write = Write { client: client.clone(), kind, delay_max };
                self.convert_result(self.context.handle.propose(write).await)
            }
        }
    }

    /// Waits until a leader is known. Returns `None` if this node was removed, because it will not
    /// learn of any leader.
    async fn leader(&self) -> Result<Option<NodeId>, ForwardError> {
        if let leader @ Some(_) = self.context.handle.view().leader {
            return Ok(leader);
        }
        let mut view = self.context.handle.watch();
        let known =
            Box::pin(view.wait_for(|view| view.leader.is_some() || view.is_removed())).await;
        let leader = known.map(|view| view.leader);
        leader.map_err(|_ended| self.rejection(RequestError::Stopping))
    }

    fn convert_result(
        &self,
        result: crate::handle::RequestResult,
    ) -> Result<ServedRequest, ForwardError> {
        match result {
            Ok(Outcome::Applied { id, result, duplicate }) => {
                Ok(ServedRequest { index: id.index, result, duplicate, ..ServedRequest::default() })
            }
            Ok(Outcome::SessionOpened { id, session }) => {
                Ok(ServedRequest { index: id.index, session, ..ServedRequest::default() })
            }
            Ok(Outcome::Read { applied, result }) => {
                Ok(ServedRequest { index: applied, result, ..ServedRequest::default() })
            }
            Ok(other) => {
                let status = unexpected_outcome(&other);
                Err(self.failure(pb::Refusal::OutcomeUnknown, status.message().to_owned()))
            }
            Err(error) => Err(self.rejection(error)),
        }
    }

    pub(super) fn rejection(&self, error: RequestError) -> ForwardError {
        let maybe_applied = error == RequestError::Replica(Refused::OutcomeUnknown);
        let (header, reason) = self.context.error_header_with_reason(error);
        ForwardError { header, reason, maybe_applied }
    }

    fn failure(&self, refusal: pb::Refusal, message: String) -> ForwardError {
        let header = self.context.header(Index(0));
        let header = pb::Header { success: false, refusal: refusal.into(), message, ..header };
        ForwardError {
            header,
            reason: Reason::Other,
            maybe_applied: refusal == pb::Refusal::OutcomeUnknown,
        }
    }

    /// Waits until an attempt times out. A write that reached a leader may take effect even if that
    /// node has since lost leadership.
    async fn timed_out(&self, attempt: &Attempt, deadline: WriteDeadline) -> ForwardError {
        self.expired(deadline.send).await;
        if !attempt.is_sent() {
            return self.not_sent_error();
        }
        self.expired(deadline.response).await;
        self.failure(pb::Refusal::OutcomeUnknown, "the leader did not respond in time".to_owned())
    }

    /// The error for a request that timed out before reaching a leader.
    fn not_sent_error(&self) -> ForwardError {
        let leader = self.context.handle.view().leader;
        if leader.is_none() {
            return self.rejection(RequestError::Replica(Refused::NotLeader { leader }));
        }
        self.failure(pb::Refusal::NotLeader, "the leader did not respond in time".to_owned())
    }

    /// Turns an unknown outcome of opening a session into a definite failure. This is safe because
    /// no client knows the session's ID.
    fn to_definite_failure(&self, failure: ForwardError) -> ForwardError {
        if !failure.maybe_applied {
            return failure;
        }
        let message = format!("could not open a session: {}", failure.header.message);
        self.failure(pb::Refusal::NotLeader, message)
    }

    fn is_expired(&self, deadline: Instant) -> bool {
        let now = Instant::now();
        deadline <= now
            || self.stopping_since.get().is_some_and(|since| *since + SHUTDOWN_TIMEOUT <= now)
    }

    async fn expired(&self, deadline: Instant) {
        let grace_period = async {
            self.stop.cancelled().await;
            let since = *self.stopping_since.get_or_init(Instant::now);
            Box::pin(sleep_until(since + SHUTDOWN_TIMEOUT)).await;
        };
        tokio::select! {
            biased;
            () = sleep_until(deadline) => (),
            () = grace_period => (),
        }
    }
}
