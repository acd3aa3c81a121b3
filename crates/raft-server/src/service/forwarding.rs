//! Serves the requests of `raft.v1.Kv` on every node, and the writes of clients that cannot reach the
//! leader.
//!
//! A follower forwards a write to the leader and serves a read itself. The node repeats a request
//! until its outcome is known or its time is over. All attempts of a write carry the same session
//! and sequence number, so the write is applied once, however many attempts reach a leader.
//!
//! Each request first reserves memory, and is refused at once if there is none. If a busy leader
//! delays or refuses the request, the request keeps its memory and waits.

mod error;

use std::error::Error as _;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared, WeakShared};
use parking_lot::Mutex;
use raft_api::pb;
use raft_api::reason::{ProposeAnswer, Reason};
use raft_core::{Index, NodeId, Term};
use raft_replica::{Consistency, Outcome, Owner, Refused, RequestKind};
use raft_rpc::client::Broken;
use raft_rpc::{LimitedSemaphore, Loss, Reservation, ResponseBudget};
use raft_sdk::internal::Ticket;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;
use tonic::Status;

pub(super) use self::error::ForwardError;
use super::leader_channel::{LeaderChannel, LeaderConnection};
use super::own_sessions::OwnSessions;
use super::owners::{ForwardedRequest, NODES};
use super::{ServiceContext, command, mismatch};
use crate::handle::{NodeView, Rejection, SMALL_MAX, Write};

/// How long the node still tries requests when it is stopping.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_millis(300);

/// How long a write waits for a leader with enough disk space, unless two election timeouts are longer.
const FULL_DISK_TIMEOUT: Duration = Duration::from_secs(2);

/// The pauses between two attempts. They end early when the leader changes.
const PAUSE_MIN: Duration = Duration::from_millis(5);
const PAUSE_MAX: Duration = Duration::from_millis(100);

/// The memory that a request needs in addition to its own bytes.
const OVERHEAD: usize = 1 << 10;

/// A time limit that is in effect unlimited. The wait for a new session uses it, because that wait
/// is dropped when its last waiting request ends.
const UNLIMITED: Duration = Duration::from_hours(24);

/// A wait for a session that has a free sequence number.
type Opening = BoxFuture<'static, Result<(), ForwardError>>;

/// Serves requests on this node or on the leader.
#[derive(Debug)]
pub(crate) struct Forwarder {
    pub(super) context: ServiceContext,
    pub(super) leader: LeaderChannel,
    sessions: OwnSessions,
    /// Simultaneous writes need only one new session. They share the wait, so the deadline of one write
    /// does not cancel it for the others.
    opening: Mutex<Option<WeakShared<Opening>>>,
    /// The memory for the requests in progress.
    room: LimitedSemaphore,
    pub(super) message_bytes_max: usize,
    stop: CancellationToken,
    /// When this node began to stop.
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
    /// The term of the leader that has answered a forwarded write.
    pub(super) leader_term: Option<Term>,
    pub(super) result: Bytes,
    /// Whether an earlier attempt had done the write.
    pub(super) duplicate: bool,
    /// The id of the new session, if the request opened a session. Otherwise 0.
    session: u64,
}

impl Forwarder {
    /// Creates a forwarder. It still works for a short time after `stop`. No message may be larger
    /// than `message_bytes_max`.
    pub(crate) fn new(
        context: ServiceContext,
        message_bytes_max: usize,
        stop: CancellationToken,
    ) -> Self {
        let room = LimitedSemaphore::new(context.handle.bytes_max());
        Self {
            context,
            leader: LeaderChannel::default(),
            sessions: OwnSessions::default(),
            opening: Mutex::default(),
            room,
            message_bytes_max,
            stop,
            stopping_since: OnceLock::new(),
        }
    }

    /// Appends a command to the log, under the client's session or otherwise under a session of
    /// this node.
    pub(super) async fn write(
        self: &Arc<Self>,
        command: Bytes,
        session: Option<pb::Session>,
        client: Owner,
        deadline: Instant,
    ) -> Result<ServedRequest, ForwardError> {
        let bytes = command.len();
        let max = self.context.handle.command_bytes_max();
        if max < bytes {
            return Err(self.refused(Rejection::TooLarge { bytes, max }));
        }
        let _room = self.take_room(bytes)?;
        if let Some(session) = session {
            return Box::pin(self.execute(&Task::Write { command, session, client }, deadline))
                .await;
        }
        loop {
            // The boxes keep the future of a usual write small.
            let ticket = match self.sessions.ticket(bytes) {
                Some(ticket) => ticket,
                None => Box::pin(self.ticket(bytes, deadline)).await?,
            };
            let session = ticket.header();
            let task = Task::Write { command: command.clone(), session, client: NODES };
            match self.execute(&task, deadline).await {
                // The session has expired, or the cluster closed it to make space for new sessions.
                // The write had no effect.
                Err(ForwardError { header, in_doubt: false, .. })
                    if header.refusal() == pb::Refusal::SessionUnknown
                        && !self.is_over(deadline) =>
                {
                    self.sessions.remove(session.id);
                }
                ended => return ended,
            }
        }
    }

    /// Reads the state of this node. For a linearizable read, the node first catches up. If the
    /// client has too many unread responses, the read waits until there is memory for its response,
    /// and is executed again.
    pub(super) async fn read(
        &self,
        query: Bytes,
        consistency: Consistency,
        deadline: Instant,
        room: Option<ResponseBudget>,
    ) -> Result<(ServedRequest, Option<Reservation>), ForwardError> {
        let _permit = self.take_room(query.len())?;
        let task = Task::Read { query, consistency };
        let mut reservation: Option<Reservation> = None;
        loop {
            let served = self.execute(&task, deadline).await?;
            let Some(room) = &room else { return Ok((served, None)) };
            let bytes = served.result.len();
            reservation = reservation
                .filter(|reservation| reservation.fits(bytes))
                .or_else(|| room.try_take(bytes));
            if reservation.is_some() {
                return Ok((served, reservation));
            }
            drop(served);
            reservation = tokio::select! {
                reservation = room.take(bytes) => Some(reservation),
                () = self.time_is_over(deadline) => return Err(self.unread()),
            };
        }
    }

    /// Opens a session. Returns the index of its log entry and its id.
    pub(super) async fn open_session(
        &self,
        client: Owner,
        deadline: Instant,
    ) -> Result<(Index, u64), ForwardError> {
        let opened = self.execute(&Task::OpenSession { client }, deadline).await;
        // An unused session does no harm, so the outcome does not matter.
        let opened = opened.map_err(|failure| self.without_doubt(failure))?;
        Ok((opened.index, opened.session))
    }

    /// The error for a request that the store rejects as invalid.
    pub(super) fn invalid(&self, why: &str) -> ForwardError {
        self.refused(Rejection::Replica(Refused::Invalid(why.to_owned())))
    }

    /// The error if the unread responses of a client leave no memory for another response.
    pub(super) fn unread(&self) -> ForwardError {
        let message = "the client has not read its earlier responses".to_owned();
        self.failure(pb::Refusal::Overloaded, message)
    }

    /// Reserves the memory for a request. Large requests that wait leave some memory to small requests.
    fn take_room(&self, bytes: usize) -> Result<OwnedSemaphorePermit, ForwardError> {
        let room = self.room.current();
        let left = room.available_permits().saturating_sub(bytes);
        let fits = bytes <= SMALL_MAX || self.context.handle.bytes_of_small_max() <= left;
        if fits
            && let Ok(cost) = u32::try_from(bytes.saturating_add(OVERHEAD))
            && let Ok(permit) = Arc::clone(room).try_acquire_many_owned(cost)
        {
            return Ok(permit);
        }
        Err(self.refused(Rejection::Replica(Refused::Overloaded)))
    }

    /// Waits for a sequence number from one of this node's sessions, for a write of this size.
    async fn ticket(
        self: &Arc<Self>,
        bytes: usize,
        deadline: Instant,
    ) -> Result<Ticket, ForwardError> {
        loop {
            if let Some(ticket) = self.sessions.ticket(bytes) {
                return Ok(ticket);
            }
            tokio::select! {
                biased;
                () = self.time_is_over(deadline) => return Err(self.unsent()),
                opened = self.opening() => opened?,
            }
        }
    }

    /// Joins the wait for a session with a free sequence number, or begins it.
    fn opening(self: &Arc<Self>) -> Shared<Opening> {
        let mut current = self.opening.lock();
        if let Some(running) = current.as_ref().and_then(WeakShared::upgrade)
            && running.peek().is_none()
        {
            return running;
        }
        let opening = Arc::clone(self).provide_session().boxed().shared();
        *current = opening.downgrade();
        opening
    }

    /// Opens a session, or waits for the oldest writes if the node may open no more.
    async fn provide_session(self: Arc<Self>) -> Result<(), ForwardError> {
        while self.sessions.ticket(0).is_none() {
            if self.sessions.has_room() {
                let (_index, session) =
                    self.open_session(NODES, Instant::now() + UNLIMITED).await?;
                self.sessions.add(session);
            } else {
                sleep(PAUSE_MAX).await;
            }
        }
        Ok(())
    }

    /// Repeats the request until the outcome is known or the time is over.
    async fn execute(&self, task: &Task, deadline: Instant) -> Result<ServedRequest, ForwardError> {
        let began = Instant::now();
        // The leader must append or refuse a write early enough for its answer to arrive. Otherwise
        // the client would get an unknown outcome instead of a refusal.
        let round_trip = self.context.election_timeout() / 3;
        let append_deadline =
            deadline - round_trip.min(deadline.saturating_duration_since(began) / 10);

        let mut in_doubt = false;
        let mut pause = PAUSE_MIN;
        loop {
            let view = self.context.handle.view();
            let is_sent = AtomicBool::new(false);
            let tried = tokio::select! {
                biased;
                tried = self.attempt(task, append_deadline, &is_sent) => tried,
                () = self.time_is_over(deadline) => Err(self.out_of_time(&is_sent)),
            };
            let failure = match tried {
                Ok(served) => return Ok(served),
                Err(failure) => failure,
            };

            in_doubt |= failure.in_doubt;
            let should_retry = match failure.header.refusal() {
                pb::Refusal::NotLeader
                | pb::Refusal::Transferring
                | pb::Refusal::Stopping
                | pb::Refusal::OutcomeUnknown => true,
                // This refusal says nothing about an earlier attempt.
                pb::Refusal::Overloaded => in_doubt || Instant::now() + pause < append_deadline,
                pb::Refusal::DiskFull if failure.reason == Reason::OverQuota => in_doubt,
                // The leader is transferring its leadership to another node.
                pb::Refusal::DiskFull => in_doubt || self.waits_for_space(began, deadline),
                _ => false,
            };
            if should_retry {
                Box::pin(self.pause(pause, view, deadline)).await;
            }
            if !should_retry || self.is_over(deadline) {
                return Err(ForwardError { in_doubt, ..failure });
            }
            pause = PAUSE_MAX.min(pause * 2);
        }
    }

    /// Waits for this time, unless the view changes or the time of the request is over.
    async fn pause(&self, length: Duration, before: NodeView, deadline: Instant) {
        let mut view = self.context.handle.watch();
        tokio::select! {
            Ok(_) = view.wait_for(|now| *now != before) => (),
            () = sleep(length) => (),
            () = self.time_is_over(deadline) => (),
        }
    }

    fn waits_for_space(&self, began: Instant, deadline: Instant) -> bool {
        began.elapsed() < FULL_DISK_TIMEOUT.max(2 * self.context.election_timeout())
            && Instant::now() + 2 * PAUSE_MAX < deadline
            && !self.context.node.address_book.other_members().is_empty()
    }

    /// Tries the request once. A write or a linearizable read first waits until a leader is known.
    /// `is_sent` becomes true when the leader gets a write, because the write may take effect from
    /// then on. The leader may delay the write until `append_deadline`.
    async fn attempt(
        &self,
        task: &Task,
        append_deadline: Instant,
        is_sent: &AtomicBool,
    ) -> Result<ServedRequest, ForwardError> {
        let (kind, client) = match task {
            Task::Read { query, consistency } => {
                if *consistency == Consistency::Linearizable {
                    self.leader().await?;
                }
                let read = self.context.handle.query(query.clone(), *consistency).await;
                return self.served(read);
            }
            Task::OpenSession { client } => (RequestKind::OpenSession, client),
            Task::Write { command: data, session, client } => {
                let kind = command(data.clone(), Some(*session));
                (kind.map_err(|rejection| self.refused(rejection))?, client)
            }
        };
        match self.leader().await? {
            Some(leader) if leader != self.context.node.id => {
                Box::pin(self.forward(leader, task, client, append_deadline, is_sent)).await
            }
            Some(_) | None => {
                is_sent.store(true, Ordering::Relaxed);
                let delay_max = append_deadline.saturating_duration_since(Instant::now());
                let write = Write { client: client.clone(), kind, delay_max };
                self.served(self.context.handle.propose(write).await)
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
        let known = Box::pin(view.wait_for(|view| view.leader.is_some() || view.removed)).await;
        let leader = known.map(|view| view.leader);
        leader.map_err(|_ended| self.refused(Rejection::Stopping))
    }

    fn served(&self, ended: crate::handle::RequestResult) -> Result<ServedRequest, ForwardError> {
        match ended {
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
                let status = mismatch(&other);
                Err(self.failure(pb::Refusal::OutcomeUnknown, status.message().to_owned()))
            }
            Err(rejection) => Err(self.refused(rejection)),
        }
    }

    /// Sends a write to the leader and returns its answer. If another node becomes the leader in
    /// the meantime, the write must be sent to that node.
    async fn forward(
        &self,
        leader: NodeId,
        task: &Task,
        client: &Owner,
        append_deadline: Instant,
        is_sent: &AtomicBool,
    ) -> Result<ServedRequest, ForwardError> {
        let mut view = self.context.handle.watch();
        // An error means that this node is exiting. The leader can still answer.
        let mut leader_changed = pin!(
            async {
                view.wait_for(|view| view.leader.is_some_and(|now| now != leader)).await.is_ok()
            }
            .fuse()
        );
        let replaced = |refusal| {
            self.failure(refusal, format!("{leader} was replaced as the leader before it answered"))
        };

        let open = tokio::select! {
            biased;
            open = self.leader.get(&self.context, leader, self.message_bytes_max) => open,
            true = &mut leader_changed => return Err(replaced(pb::Refusal::NotLeader)),
        };
        let open = open.map_err(|why| self.failure(pb::Refusal::NotLeader, why))?;

        is_sent.store(true, Ordering::Relaxed);
        let delay_max = append_deadline.saturating_duration_since(Instant::now());
        let answer = tokio::select! {
            biased;
            answer = self.ask(&open, task, client, delay_max) => answer,
            true = leader_changed => return Err(replaced(pb::Refusal::OutcomeUnknown)),
        };

        match answer {
            Ok((header, _, served)) if header.success => Ok(served),
            Ok((header, reason, _)) => {
                let in_doubt = header.refusal() == pb::Refusal::OutcomeUnknown;
                Err(ForwardError { header, reason, in_doubt })
            }
            Err(status) => {
                let broken = status.source().and_then(|source| source.downcast_ref::<Broken>());
                if broken.is_some() {
                    self.leader.discard(&open);
                }
                let refusal = match broken {
                    Some(Broken::NotSent(_)) => pb::Refusal::NotLeader,
                    Some(_) | None => pb::Refusal::OutcomeUnknown,
                };
                Err(self.failure(refusal, format!("{leader}: {}", status.message())))
            }
        }
    }

    /// Sends a write to the leader.
    async fn ask(
        &self,
        open: &LeaderConnection,
        task: &Task,
        client: &Owner,
        delay_max: Duration,
    ) -> Result<(pb::Header, Reason, ServedRequest), Status> {
        let max = self.message_bytes_max;
        let Task::Write { command, session, .. } = task else {
            let request = ForwardedRequest::new(client, Bytes::new(), None, delay_max);
            let opened: pb::OpenSessionResponse =
                open.channel.unary(open.paths.open_session.clone(), &request, max).await?;
            let header = opened.header.unwrap_or_default();
            let index = Index(header.index);
            let served =
                ServedRequest { index, session: opened.session_id, ..ServedRequest::default() };
            return Ok((header, Reason::Other, served));
        };

        let request = ForwardedRequest::new(client, command.clone(), Some(*session), delay_max);
        let answer = match open.stream_for(command.len()) {
            Some(writes) => match writes.call(request).await {
                Ok(answer) => prost::Message::decode(answer)
                    .map_err(|error: prost::DecodeError| Status::internal(error.to_string()))?,
                Err(Loss::Broken(status)) => return Err(status),
                Err(Loss::NotSent) => {
                    let message = "the leader has ended the stream of writes".to_owned();
                    let refused = self.failure(pb::Refusal::NotLeader, message);
                    ProposeAnswer::refused(refused.header, refused.reason)
                }
            },
            None => Box::pin(open.channel.unary(open.paths.propose.clone(), &request, max)).await?,
        };
        let reason = answer.reason();
        let duplicate = answer.response.duplicate;
        let (header, result) = answer.into_header_and_result();
        let leader_term = Some(Term(header.term));
        let served = ServedRequest {
            index: Index(header.index),
            leader_term,
            result,
            duplicate,
            session: 0,
        };
        Ok((header, reason, served))
    }

    fn refused(&self, rejection: Rejection) -> ForwardError {
        let in_doubt = rejection == Rejection::Replica(Refused::OutcomeUnknown);
        let (header, reason) = self.context.refused_with_reason(rejection);
        ForwardError { header, reason, in_doubt }
    }

    fn failure(&self, refusal: pb::Refusal, message: String) -> ForwardError {
        let header = self.context.header(Index(0));
        let header = pb::Header { success: false, refusal: refusal.into(), message, ..header };
        ForwardError {
            header,
            reason: Reason::Other,
            in_doubt: refusal == pb::Refusal::OutcomeUnknown,
        }
    }

    /// The error for an attempt that took too long. If a leader has received the write, the write
    /// may take effect even if that leader has lost its leadership.
    fn out_of_time(&self, is_sent: &AtomicBool) -> ForwardError {
        if is_sent.load(Ordering::Relaxed) {
            let message = "the leader did not answer in time".to_owned();
            return self.failure(pb::Refusal::OutcomeUnknown, message);
        }
        self.unsent()
    }

    /// The error for a request whose time was over before a leader received it.
    fn unsent(&self) -> ForwardError {
        let leader = self.context.handle.view().leader;
        if leader.is_none() {
            return self.refused(Rejection::Replica(Refused::NotLeader { leader }));
        }
        self.failure(pb::Refusal::NotLeader, "the leader did not answer in time".to_owned())
    }

    /// Converts the error for a session that may have been opened. No client knows the id of such a
    /// session, so the outcome does not matter.
    fn without_doubt(&self, failure: ForwardError) -> ForwardError {
        if !failure.in_doubt {
            return failure;
        }
        let message = format!("no session could be opened: {}", failure.header.message);
        self.failure(pb::Refusal::NotLeader, message)
    }

    fn is_over(&self, deadline: Instant) -> bool {
        let now = Instant::now();
        deadline <= now
            || self.stopping_since.get().is_some_and(|since| *since + SHUTDOWN_TIMEOUT <= now)
    }

    async fn time_is_over(&self, deadline: Instant) {
        let ended = async {
            self.stop.cancelled().await;
            let since = *self.stopping_since.get_or_init(Instant::now);
            Box::pin(sleep_until(since + SHUTDOWN_TIMEOUT)).await;
        };
        tokio::select! {
            biased;
            () = sleep_until(deadline) => (),
            () = ended => (),
        }
    }
}
