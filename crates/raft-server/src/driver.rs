//! The driver owns the replica.
//!
//! All events of a node arrive here and get a single order. The driver waits for the first event and also takes the
//! further events that have arrived, up to a limit. Then the replica processes them in one turn, and the driver carries
//! out the resulting `Turn`: messages, a write, answers and snapshot jobs. It never waits for the disk, a peer or a
//! client.
//!
//! # Invariants
//!
//! * Only the driver changes the replica. Services, peers and the threads of the disk reach it through bounded
//!   channels.
//! * Messages that promise nothing about this node's disk, such as a leader's appends, leave before the write begins,
//!   so the followers write at the same time as the leader. All other messages leave only after the log's writer has
//!   synced their data.
//! * The driver publishes members, users and the applied index before the answers of a turn, because another thread
//!   completes each answer with these data.
//! * A leader with a slow disk transfers leadership. The node waits for its disk without a time limit.
//! * A state that differs from the leader's state ends the process.

mod announce;
mod delayed;
mod events;
mod health;
mod held_appends;
mod inspections;
mod requests;
mod shutdown;
mod submission;
#[cfg(test)]
mod tests;
mod trace;
mod watchdog;

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use raft_core::{Body, ElectionCause, Event, Index, Instant, Message, NodeId, Persist, RoleName};
use raft_replica::{Owner, Reachability, Replica, Request, SnapshotJob, StateMachine, Turn};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Sleep;
use tokio_util::sync::CancellationToken;

use self::delayed::DelayedWrites;
pub(crate) use self::events::Counters;
use self::events::Reporter;
use self::health::LeaderCommit;
pub(crate) use self::health::{HealthQuery, NodeHealth};
use self::held_appends::HeldAppends;
use self::inspections::StoreGauges;
use self::requests::{Requests, send_reply};
use self::shutdown::Stopping;
use self::trace::TraceRecorder;
pub(crate) use self::watchdog::STALLED_AFTER;
use self::watchdog::Watchdog;
use crate::handle::{DriverChannels, Inquiry, NodeView, RequestError};
use crate::identity::{ClusterIdentity, used};
use crate::latency::{StdInstant, WriteLatency};
use crate::memory::budget::MemoryBudget;
use crate::process::clock::{Clock, wall_ms};
use crate::process::fatal;
use crate::process::fatal::Cause;
use crate::storage::Completion;
use crate::storage::queue::Queue;
use crate::storage::writer;
use crate::storage::writer::{JobTimes, Space};
use crate::transport::Peers;
use crate::transport::address_book::SharedAddressBook;

/// Owns the replica and processes all events of the node.
pub(crate) struct Driver<S: StateMachine> {
    me: NodeId,
    replica: Replica<S>,
    inbox: Inbox<S>,
    outputs: Outputs<S>,
    clock: Clock,
    /// A timer that fires at the next deadline or earlier. See [`Driver::arm`].
    timer: Pin<Box<Sleep>>,
    /// When the timer fires, or `None` if it has fired. A fired timer stays ready, so a driver that
    /// waited for it again would never sleep.
    timer_at: Option<Instant>,
    view: NodeView,
    reporter: Reporter,
    counters: Arc<Counters>,
    store_gauges: StoreGauges,
    requests: Requests,
    /// The proposals of this turn. They are appended to the log together.
    proposals: Vec<(Owner, Request)>,
    /// Writes that wait until this leader can append them.
    delayed: DelayedWrites,
    /// Entries from the leader that wait until the log may grow.
    held_appends: HeldAppends,
    /// The jobs for the log's writer after this turn.
    unwritten: Vec<(Persist, JobTimes)>,
    /// Whether this turn has queued messages, which should leave before the write begins.
    has_queued_messages: bool,
    /// Requests for the node's status, which are answered after this turn.
    inquirers: Vec<Inquiry>,
    trace: Option<TraceRecorder>,
    /// See [`Inquiry::TimeOffset`].
    time_offset_ms: u64,
    watchdog: Watchdog,
    snapshot_watchdog: Watchdog,
    /// The end of the log at the start of the process.
    last_at_start: Index,
    /// Information from leaders about the end of the log.
    leader_commit: LeaderCommit,
    /// The last request for a pre-vote, and when it arrived. See [`Driver::on_gone`].
    pre_vote: Option<(Instant, Message)>,
    /// When the first entries from a leader arrived in this turn, if there were any.
    entries_arrived_at: Option<StdInstant>,
    /// When this leader announces its commit index to all followers that lack it.
    announce_at: Option<Instant>,
    /// The commit index before this turn.
    committed: Index,
    /// Cancelled when the transfer of leadership is over. From then on, the node no longer serves
    /// clients.
    leave: CancellationToken,
    /// The progress of a stopping node. `None` if the node is not stopping.
    stopping: Option<Stopping>,
    /// Whether the leader is transferring its leadership. Requests then wait for the next leader.
    handing_over: bool,
}

/// The receiving ends of the driver's channels.
pub(crate) struct Inbox<S: StateMachine> {
    pub(crate) ends: DriverChannels,
    /// Batches of messages from peers. If the channel is full, the node stops reading the peer's
    /// stream, and the flow-control window fills.
    pub(crate) peers: mpsc::Receiver<Vec<Message>>,
    /// Results from the disk's threads. If the channel is full, the thread waits.
    pub(crate) completions: mpsc::Receiver<Completion<S>>,
    /// Peers whose processes have exited. If the channel is full, the report is dropped.
    pub(crate) gone: mpsc::Receiver<NodeId>,
    /// Health checks. They have a channel of their own, so that other requests do not delay them.
    /// If it is full, the next health check waits.
    pub(crate) health_queries: mpsc::Receiver<HealthQuery>,
}

/// The sending ends of the driver's queues, and the data that it publishes.
pub(crate) struct Outputs<S: StateMachine> {
    pub(crate) peers: Peers,
    pub(crate) jobs: Arc<Queue<writer::Job>>,
    pub(crate) snapshots: Arc<Queue<SnapshotJob<S>>>,
    pub(crate) snapshot_steps: Arc<crate::storage::snapshots::Steps>,
    pub(crate) budget: Arc<MemoryBudget>,
    pub(crate) address_book: Arc<SharedAddressBook>,
    pub(crate) identity: Arc<ClusterIdentity>,
    pub(crate) stages: Arc<WriteLatency>,
}

/// When the replica began and ended the work of a turn.
#[derive(Clone, Copy, Debug)]
struct TurnTimes {
    began: StdInstant,
    ended: StdInstant,
}

/// The maximum number of events of one kind in a turn, so that many events of one kind do not delay
/// other events.
const ARRIVALS_MAX: usize = 1024;

/// When the log's writer has this number of unfinished jobs, the driver delays writes and refuses the requests
/// of operators. Reads continue. Messages from peers have higher limits: see [`Watchdog::admits`].
const BACKLOG_MAX: usize = 1024;

/// The interval at which the driver checks whether the log has room for delayed writes and appends.
const ROOM_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// How long a follower may reconsider a request for a pre-vote. The followers notice the exit of
/// their leader's process within this time of each other.
const PRE_VOTE_FRESH: Duration = Duration::from_millis(50);

/// Turns that take longer cause a warning. A normal turn takes microseconds, or milliseconds under
/// high load.
const TURN_LONG: Duration = Duration::from_millis(100);

/// Turns that take longer are logged for debugging, because clients notice them.
const TURN_NOTABLE: Duration = Duration::from_millis(10);

impl<S: StateMachine> Driver<S> {
    /// Creates a driver.
    pub(crate) fn new(
        replica: Replica<S>,
        inbox: Inbox<S>,
        outputs: Outputs<S>,
        clock: Clock,
        counters: Arc<Counters>,
        rejoin_commands: String,
        leave: CancellationToken,
    ) -> Self {
        let me = replica.node().id();
        let view = *inbox.ends.view.borrow();
        outputs.address_book.learn(replica.node().membership());
        Self {
            last_at_start: replica.node().last().index,
            trace: TraceRecorder::after_restart(replica.node(), clock.now()),
            me,
            replica,
            inbox,
            outputs,
            clock,
            timer: Box::pin(tokio::time::sleep(Duration::ZERO)),
            timer_at: None,
            view,
            reporter: Reporter::new(me, Arc::clone(&counters), rejoin_commands),
            counters,
            store_gauges: StoreGauges::default(),
            requests: Requests::default(),
            proposals: Vec::new(),
            delayed: DelayedWrites::default(),
            held_appends: HeldAppends::default(),
            unwritten: Vec::new(),
            has_queued_messages: false,
            inquirers: Vec::new(),
            time_offset_ms: 0,
            watchdog: Watchdog::default(),
            snapshot_watchdog: Watchdog::default(),
            leader_commit: LeaderCommit::default(),
            pre_vote: None,
            entries_arrived_at: None,
            announce_at: None,
            committed: Index(0),
            leave,
            stopping: None,
            handing_over: false,
        }
    }

    /// Runs until a short time after `stop` is cancelled. By then, every request has an answer.
    pub(crate) async fn run(mut self, stop: CancellationToken) {
        while !self.is_done() {
            self.next_event(&stop).await;
            let before = self.clock.now();
            self.gather();
            self.turn();
            if self.can_route_requests() && self.unpark() {
                self.turn();
            }
            // The answers of this turn may have made room for delayed writes.
            while !self.delayed.is_empty() && self.submit_delayed() {
                self.write().await;
                self.turn();
            }
            if self.leave_if_handed_over() {
                self.turn();
            }
            self.log_long_turn(before);
            self.write().await;
        }

        self.stop_waiting();
        self.requests.stop_all();
        self.inbox.ends.requests.close();
        while let Some(request) = self.inbox.ends.requests.recv().await {
            request.reply_channel.send_reply(Err(RequestError::Stopping));
        }
    }

    /// Logs a long turn. A turn never waits, so a long turn means that the node has more work than
    /// its processor can do, which also delays its heartbeats.
    fn log_long_turn(&self, before: Instant) {
        let length = self.clock.now().since(before);
        if length >= TURN_LONG {
            tracing::warn!(node = %self.me, ms = length.as_millis(), "the main thread was busy, so heartbeats may be late");
        } else if length >= TURN_NOTABLE {
            tracing::debug!(node = %self.me, ms = length.as_millis(), "the main thread was busy");
        }
    }

    /// Whether the replica can answer requests that need a leader. The node must know a leader, or
    /// have been removed, and must not be transferring its leadership. A removed node receives no
    /// messages from a leader, even if it has forgotten after a restart that its removal was
    /// committed, so its requests must not wait.
    fn can_route_requests(&self) -> bool {
        let node = self.replica.node();
        let left = node.is_removed() || !node.membership().contains(self.me);
        let settled = self.view.leader.is_some() || left;
        settled && !self.handing_over
    }

    /// Waits for the first event or deadline.
    async fn next_event(&mut self, stop: &CancellationToken) {
        self.arm();
        self.look_for_room();
        let ends = &mut self.inbox.ends;
        tokio::select! {
            biased;
            () = stop.cancelled(), if self.stopping.is_none() => self.on_stop(),
            Some(done) = self.inbox.completions.recv() => self.on_completion(done),
            Some(batch) = self.inbox.peers.recv() => self.on_messages(batch),
            Some(peer) = self.inbox.gone.recv() => self.on_gone(peer),
            Some(query) = self.inbox.health_queries.recv() => self.on_health_query(query),
            Some(inquiry) = ends.inquiries.recv() => self.inquirers.push(inquiry),
            Some(request) = ends.requests.recv() => self.on_request(request),
            () = &mut self.timer => self.timer_at = None,
        }
    }

    /// Takes the other events that have already arrived.
    fn gather(&mut self) {
        self.submit_delayed();
        self.receive_held();
        for _ in 0..ARRIVALS_MAX {
            let Ok(done) = self.inbox.completions.try_recv() else { break };
            self.on_completion(done);
        }
        for _ in 0..ARRIVALS_MAX {
            let Ok(batch) = self.inbox.peers.try_recv() else { break };
            self.on_messages(batch);
        }
        while let Ok(query) = self.inbox.health_queries.try_recv() {
            self.on_health_query(query);
        }
        for _ in 0..ARRIVALS_MAX {
            let Ok(inquiry) = self.inbox.ends.inquiries.try_recv() else { break };
            self.inquirers.push(inquiry);
        }
        let mut room = ARRIVALS_MAX;
        while room != 0
            && let Ok(request) = self.inbox.ends.requests.try_recv()
        {
            room = room.saturating_sub(request.reply_channel.unanswered());
            self.on_request(request);
        }
    }

    /// Lets the replica process the events, and executes the results in their order.
    fn turn(&mut self) {
        let now = self.clock.now();
        self.requests.expire(now);
        self.watch_disk(now);
        self.outputs.budget.begin_turn(&mut self.replica);

        // Give the replica the proposals and the time.
        if !self.proposals.is_empty() {
            let proposals = std::mem::take(&mut self.proposals);
            self.requests.proposed(StdInstant::now(), &self.outputs.stages);
            if self.time_offset_ms > 0 {
                self.replica.skip_time(now, wall_ms().saturating_add(self.time_offset_ms));
            }
            self.replica.propose_for(now, wall_ms(), proposals);
        }
        self.note_reachability();
        if self.replica.next_deadline() <= now {
            self.replica.tick(now);
        }

        // Let the replica work, and note its new state.
        let began = StdInstant::now();
        let Turn { send, persist, answers, snapshots, events } = self.replica.take();
        let times = self.record_apply_time(began);
        self.outputs.budget.publish(&self.replica.memory_use(), self.replica.room());
        self.outputs.budget.check_quota(self.replica.applied() == self.replica.node().last().index);
        self.outputs.identity.learn(self.replica.cluster_id(), used(&self.replica));
        if let Some(divergence) = self.replica.divergence() {
            fatal::end(Cause::Diverged, format_args!("{divergence}; {}", divergence.hint(self.me)));
        }
        self.trace.take_if(|trace| trace.ends_at < now);
        if let Some(trace) = &mut self.trace {
            trace.note_turn(self.replica.node(), &events);
            trace.note_sent(&send);
        }

        // Send the messages, and queue the write.
        self.has_queued_messages |= !send.is_empty();
        self.outputs.peers.send(send);
        self.announce_commit(now);
        if let Some(persist) = persist {
            self.watchdog.started(now, persist.seq);
            let job_times =
                JobTimes { requested_at: times.ended, entries_arrived_at: self.entries_arrived_at };
            self.unwritten.push((persist, job_times));
        }
        self.entries_arrived_at = None;

        // Publish before answering: another thread can read an answer at once, and completes it
        // with the published data.
        self.publish(events);
        self.publish_applied();
        self.log_user_changes();
        for answer in answers {
            self.inspect(&answer);
            self.requests.answer(answer, times, &self.outputs.stages);
        }
        self.keep_unread_history();

        for job in snapshots {
            self.counters.count_received(job.received_bytes());
            assert!(
                self.outputs.snapshots.push(job).is_ok(),
                "one snapshot is built and one piece per peer is on its way at a time"
            );
        }
        self.answer_inquiries(now);
    }

    fn answer_inquiries(&mut self, now: Instant) {
        if !self.inquirers.is_empty() {
            self.outputs.identity.note_unmet(self.replica.node().unmet_founders());
        }
        for inquiry in self.inquirers.drain(..) {
            match inquiry {
                Inquiry::Status(reply) => {
                    send_reply(reply, (self.replica.status(now), self.replica.digest()));
                }
                Inquiry::Trace { all, reply } => {
                    let trace = self.trace.get_or_insert_default();
                    trace.records_all = all;
                    send_reply(reply, trace.read(self.replica.node(), now));
                }
                Inquiry::TimeOffset(ms, reply) => {
                    self.time_offset_ms = ms;
                    send_reply(reply, ());
                }
                Inquiry::Machine(_) if self.replica.is_loading() => (),
                Inquiry::Machine(read) => read(self.replica.applied(), self.replica.machine()),
            }
        }
    }

    /// Returns when the replica began and ended its work. Records the time if an entry was
    /// committed.
    fn record_apply_time(&mut self, began: StdInstant) -> TurnTimes {
        let ended = StdInstant::now();
        let committed = self.replica.node().commit_index();
        if self.committed != committed {
            self.committed = committed;
            self.outputs.stages.apply.record_between(began, ended);
        }
        TurnTimes { began, ended }
    }

    /// Passes data that must become durable to the log's writer, whose thread syncs it. During a
    /// slow sync, the driver continues and a leader sends its heartbeats. Messages are sent before
    /// the local write begins, so that the followers write at the same time: a commit must wait for
    /// a follower anyway.
    async fn write(&mut self) {
        let sends_first =
            std::mem::take(&mut self.has_queued_messages) && !self.unwritten.is_empty();
        if self.replica.has_more_results() {
            // Let the connections send the results of this turn and read their sockets before the
            // next turn. A separate task yields, because the driver's expired timer would wake the
            // driver's own task before the runtime has checked the sockets.
            JoinSet::from_iter([tokio::task::yield_now()]).join_all().await;
        } else if sends_first || !self.inbox.ends.requests.is_empty() {
            // Let every task with pending work run. Without this yield, other threads that send
            // requests without a pause could keep the driver running.
            tokio::task::yield_now().await;
        }
        for (persist, job_times) in self.unwritten.drain(..) {
            assert!(
                self.outputs.jobs.push(writer::Job::Persist(persist, job_times)).is_ok(),
                "the driver accepts no requests and messages long before the writer's queue is full"
            );
        }
    }

    /// Handles the events of a turn, and publishes the view if it has changed.
    fn publish(&mut self, events: Vec<Event>) {
        let before = self.view;
        if !events.is_empty() {
            self.on_events(events);
        }
        self.view = self.view.with_membership(self.replica.node());
        if self.view != before {
            self.inbox.ends.view.send_replace(self.view);
            self.inbox.ends.signals.publish_view(self.view);
        }
    }

    fn on_events(&mut self, events: Vec<Event>) {
        for event in &events {
            self.leader_commit.note(event, self.replica.node().leader());
            match event {
                Event::Transferring { .. } => self.handing_over = true,
                Event::TransferFailed { .. } | Event::Became { .. } => self.handing_over = false,
                Event::MembershipChanged { membership } => {
                    self.outputs.address_book.learn(membership);
                }
                _ => (),
            }
        }
        let is_timeout = |event: &Event| {
            matches!(event, Event::Campaigning { cause: ElectionCause::Timeout, .. })
        };
        let has_timeout = events.iter().any(is_timeout);
        let view = self.reporter.report(self.view, events, self.replica.node().last());
        self.reporter.report_awaited(&self.replica.awaited_founders(), view.role);
        if has_timeout {
            self.report_absent_voters();
        }
        if self.view.role == RoleName::PreCandidate && view.role != RoleName::PreCandidate {
            self.outputs.peers.withdraw_pre_votes();
        }
        if view.leader != self.view.leader {
            self.leader_commit.on_new_leader();
        }
        self.view = view;
    }

    fn report_absent_voters(&mut self) {
        let voters = &self.replica.node().membership().voters;
        let is_absent = |id: &NodeId| {
            *id != self.me && self.outputs.peers.reachability(*id) != Reachability::Connected
        };
        let absent = voters.iter().copied().filter(is_absent).collect();
        self.reporter.report_absent(voters.len(), absent);
    }

    fn on_completion(&mut self, done: Completion<S>) {
        let now = self.clock.now();
        match done {
            Completion::Persisted { seq, then_send } => {
                if let Some(trace) = &mut self.trace {
                    trace.note_sent(&then_send);
                }
                self.outputs.peers.send(then_send);
                self.on_persisted(now, seq);
            }
            Completion::Space(space) => self.on_space(now, space),
            Completion::Freed(_loader) => self.outputs.budget.gauge.release_before_loading(),
            Completion::Snapshot(done) => {
                if done.built().is_some() {
                    self.counters.snapshots_built.fetch_add(1, Ordering::Relaxed);
                }
                self.replica.snapshot_done(now, *done);
            }
        }
    }

    /// Adjusts the node to the free space for the log. Without enough space, a leader transfers its
    /// leadership. Followers continue until the disk is full, and do not acknowledge entries that
    /// they cannot store.
    fn on_space(&mut self, now: Instant, space: Space) {
        self.watchdog.pause(now, space == Space::Out);
        self.replica.set_short_of_space(space != Space::Enough);
        if space == Space::Enough {
            tracing::info!(node = %self.me, "accepting writes again");
        } else {
            tracing::warn!(node = %self.me, "rejecting writes: the disk is full");
        }
    }

    /// Tells a replica with an empty log about the connections, on which its first election depends.
    fn note_reachability(&mut self) {
        self.replica.note_reachability(|peer| self.outputs.peers.reachability(peer));
    }

    fn on_messages(&mut self, batch: Vec<Message>) {
        self.note_reachability();
        let now = self.clock.now();
        for message in batch {
            if !self.watchdog.admits(&message.body) {
                continue;
            }
            self.leader_commit.on_message(&message);
            self.outputs.peers.note_reply(&message);
            if let Some(trace) = &mut self.trace {
                trace.note_received(&message);
            }
            if matches!(message.body, Body::PreVote(_)) {
                self.pre_vote = Some((now, message.clone()));
            }
            if matches!(&message.body, Body::Append(append) if !append.entries.is_empty()) {
                self.entries_arrived_at.get_or_insert_with(StdInstant::now);
                self.on_entries(now, message);
                continue;
            }
            self.receive(now, message);
        }
    }

    fn receive(&mut self, now: Instant, message: Message) {
        match &mut self.trace {
            Some(trace) if matches!(message.body, Body::PreVote(_) | Body::Vote(_)) => {
                self.replica.receive(now, message.clone());
                trace.note_decision(self.replica.node(), &message);
            }
            _ => self.replica.receive(now, message),
        }
    }

    /// Tells the replica that a peer's process has exited.
    fn on_gone(&mut self, peer: NodeId) {
        // The peer's earlier messages are processed first. Otherwise they would later count as a
        // sign that the peer is alive.
        while let Ok(batch) = self.inbox.peers.try_recv() {
            self.on_messages(batch);
        }
        let now = self.clock.now();
        let was_leader = self.replica.node().leader() == Some(peer);
        self.replica.peer_down(now, peer);
        // Another follower may have noticed the exit a moment earlier, and this node has refused its
        // pre-vote. Now it can agree. A repeated message is safe, because networks repeat messages too.
        if was_leader
            && let Some((at, request)) = self.pre_vote.take()
            && now.since(at) < PRE_VOTE_FRESH
        {
            self.receive(now, request);
        }
    }

    /// Sets the timer, even without a deadline. A timer that has not fired is only moved to an
    /// earlier time. Most messages move the deadline to a later time, and then one unnecessary
    /// wake-up costs less than changing the timer for every message.
    fn arm(&mut self) {
        let stop_at = self.stopping.map(Stopping::next_deadline);
        let poll_at = (!self.delayed.is_empty() || !self.held_appends.is_empty())
            .then(|| self.clock.now().after(ROOM_POLL_INTERVAL));
        let others = [
            self.requests.next_deadline(),
            self.watchdog.next_deadline(),
            stop_at,
            poll_at,
            self.announce_at,
        ];
        let deadline =
            others.into_iter().flatten().fold(self.replica.next_deadline(), Instant::min);
        if self.timer_at.is_none_or(|at| deadline < at) {
            self.timer_at = Some(deadline);
            self.timer.as_mut().reset(self.clock.timer(deadline));
        }
    }
}
