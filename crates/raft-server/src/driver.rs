//! The driver: a single-threaded event loop that owns the replica.
//!
//! All of a node's events are serialised here. In each iteration of the loop, called a *turn*, the
//! driver waits for one event, then drains a bounded batch of those already queued. The replica
//! processes the batch, and the driver executes the resulting effects: messages, a WAL write,
//! responses and snapshot jobs. It never blocks on the disk, a peer or a client.
//!
//! # Invariants
//!
//! * Only the driver mutates the replica. Services, peers and disk threads reach it through bounded
//!   channels.
//! * Messages that do not depend on local durability, such as a leader's AppendEntries, are sent
//!   before the write starts, so that leader and followers write in parallel. All other messages
//!   are sent only after the WAL writer has fsynced their data.
//! * The driver publishes the membership, the auth state and the applied index before sending
//!   responses, because another thread reads them to fill in each response.
//! * A leader with a slow disk transfers leadership. Disk I/O never times out.
//! * The process exits if its state diverges from the leader's.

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
pub(crate) use self::watchdog::STALL_THRESHOLD;
use self::watchdog::Watchdog;
use crate::handle::{DriverChannels, DriverQuery, NodeView, RequestError};
use crate::identity::{ClusterIdentity, active_versions};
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

/// Owns the replica and runs the node's event loop.
pub(crate) struct Driver<S: StateMachine> {
    me: NodeId,
    replica: Replica<S>,
    inbox: Inbox<S>,
    outputs: Outputs<S>,
    clock: Clock,
    /// A timer that fires at the next deadline or earlier. See [`Driver::arm_timer`].
    timer: Pin<Box<Sleep>>,
    /// When the timer fires, or `None` if it has fired. A fired timer stays ready, so a driver that
    /// waited for it again would never sleep.
    timer_at: Option<Instant>,
    view: NodeView,
    reporter: Reporter,
    counters: Arc<Counters>,
    store_gauges: StoreGauges,
    requests: Requests,
    /// This turn's proposals, appended to the log as one batch.
    proposals: Vec<(Owner, Request)>,
    /// Writes queued by backpressure.
    delayed: DelayedWrites,
    /// AppendEntries held back until the log has capacity.
    held_appends: HeldAppends,
    /// Jobs to submit to the WAL writer after this turn.
    pending_wal_jobs: Vec<(Persist, JobTimes)>,
    /// Whether this turn queued messages, which should be sent before the write starts.
    has_queued_messages: bool,
    /// Status requests to serve after this turn.
    pending_queries: Vec<DriverQuery>,
    trace: Option<TraceRecorder>,
    /// See [`DriverQuery::TimeOffset`].
    time_offset_ms: u64,
    watchdog: Watchdog,
    snapshot_watchdog: Watchdog,
    /// The last log index at startup.
    last_index_at_startup: Index,
    /// The commit index reported by leaders, which health checks use to detect lag.
    leader_commit: LeaderCommit,
    /// The latest PreVote request and its arrival time. See [`Driver::on_peer_exit`].
    pre_vote: Option<(Instant, Message)>,
    /// When the first entries from a leader arrived in this turn, if there were any.
    entries_arrived_at: Option<StdInstant>,
    /// When to announce the commit index to all followers that have not seen it.
    announce_at: Option<Instant>,
    /// The commit index before this turn.
    committed: Index,
    /// Cancelled once the leadership transfer has finished. The node then stops serving clients.
    stop_serving: CancellationToken,
    /// Graceful shutdown progress, or `None` if the node is not shutting down.
    stopping: Option<Stopping>,
    /// Whether a leadership transfer is in progress. Requests then wait for the next leader.
    is_transferring: bool,
}

/// The receiving ends of the driver's channels.
pub(crate) struct Inbox<S: StateMachine> {
    pub(crate) channels: DriverChannels,
    /// Batches of messages from peers. If the channel is full, the node stops reading the peer's
    /// stream, and the flow-control window fills.
    pub(crate) peers: mpsc::Receiver<Vec<Message>>,
    /// Results from the disk threads. If the channel is full, the thread blocks.
    pub(crate) completions: mpsc::Receiver<Completion<S>>,
    /// Peers whose processes have exited. If the channel is full, the report is dropped.
    pub(crate) peer_exits: mpsc::Receiver<NodeId>,
    /// Health checks. They use a dedicated channel so that other requests cannot delay them. If it
    /// is full, the next check waits.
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

/// When the replica started and finished processing a turn.
#[derive(Clone, Copy, Debug)]
struct TurnTimes {
    started_at: StdInstant,
    finished_at: StdInstant,
}

/// The maximum number of events per type in a turn, so that no type starves the others.
const EVENTS_PER_TURN_MAX: usize = 1024;

/// With this many pending WAL jobs, the driver delays writes and rejects admin requests. Reads
/// continue. Peer messages have higher limits: see [`Watchdog::admits`].
const BACKLOG_MAX: usize = 1024;

/// How often to check whether the log has capacity for delayed writes and appends.
const CAPACITY_POLL_INTERVAL: Duration = Duration::from_millis(5);

/// How long a follower may reconsider a PreVote request. Followers detect the leader's exit within
/// this time of each other.
const PRE_VOTE_REPLAY_WINDOW: Duration = Duration::from_millis(50);

/// A turn that takes at least this long is logged as a warning. A normal turn takes microseconds,
/// or milliseconds under heavy load.
const SLOW_TURN_WARN_THRESHOLD: Duration = Duration::from_millis(100);

/// A turn that takes at least this long is logged at debug level, because clients notice the delay.
const SLOW_TURN_DEBUG_THRESHOLD: Duration = Duration::from_millis(10);

impl<S: StateMachine> Driver<S> {
    /// Creates a driver.
    pub(crate) fn new(
        replica: Replica<S>,
        inbox: Inbox<S>,
        outputs: Outputs<S>,
        clock: Clock,
        counters: Arc<Counters>,
        rejoin_commands: String,
        stop_serving: CancellationToken,
    ) -> Self {
        let me = replica.node().id();
        let view = *inbox.channels.view.borrow();
        outputs.address_book.update_members(replica.node().membership());
        Self {
            last_index_at_startup: replica.node().last().index,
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
            pending_wal_jobs: Vec::new(),
            has_queued_messages: false,
            pending_queries: Vec::new(),
            time_offset_ms: 0,
            watchdog: Watchdog::default(),
            snapshot_watchdog: Watchdog::default(),
            leader_commit: LeaderCommit::default(),
            pre_vote: None,
            entries_arrived_at: None,
            announce_at: None,
            committed: Index(0),
            stop_serving,
            stopping: None,
            is_transferring: false,
        }
    }

    /// Runs until shortly after `stop` is cancelled. By then, every request has completed.
    pub(crate) async fn run(mut self, stop: CancellationToken) {
        while !self.is_done() {
            self.next_event(&stop).await;
            let started_at = self.clock.now();
            self.drain_events();
            self.turn();
            if self.can_route_requests() && self.unpark() {
                self.turn();
            }
            // This turn's responses may have freed capacity for delayed writes.
            while !self.delayed.is_empty() && self.submit_delayed() {
                self.write().await;
                self.turn();
            }
            if self.advance_shutdown() {
                self.turn();
            }
            self.log_slow_turn(started_at);
            self.write().await;
        }

        self.reject_queued();
        self.requests.fail_all();
        self.inbox.channels.requests.close();
        while let Some(request) = self.inbox.channels.requests.recv().await {
            request.reply_channel.send_reply(Err(RequestError::Stopping));
        }
    }

    /// Logs a slow turn. Turns never block, so a slow one means that the node is CPU-bound, which
    /// also delays its heartbeats.
    fn log_slow_turn(&self, started_at: Instant) {
        let elapsed = self.clock.now().since(started_at);
        if elapsed >= SLOW_TURN_WARN_THRESHOLD {
            tracing::warn!(node = %self.me, ms = elapsed.as_millis(), "the main thread was busy, so heartbeats may be late");
        } else if elapsed >= SLOW_TURN_DEBUG_THRESHOLD {
            tracing::debug!(node = %self.me, ms = elapsed.as_millis(), "the main thread was busy");
        }
    }

    /// Whether the replica can handle requests that need a leader: a leader is known or the node
    /// was removed, and no leadership transfer is in progress. A removed node never hears from a
    /// leader, even if a restart made it forget that its removal was committed, so its requests
    /// must not wait.
    fn can_route_requests(&self) -> bool {
        let node = self.replica.node();
        let is_removed = node.is_removed() || !node.membership().contains(self.me);
        let can_route = self.view.leader.is_some() || is_removed;
        can_route && !self.is_transferring
    }

    /// Waits for the first event or deadline.
    async fn next_event(&mut self, stop: &CancellationToken) {
        self.arm_timer();
        self.refresh_append_capacity();
        let channels = &mut self.inbox.channels;
        tokio::select! {
            biased;
            () = stop.cancelled(), if self.stopping.is_none() => self.on_stop(),
            Some(done) = self.inbox.completions.recv() => self.on_completion(done),
            Some(batch) = self.inbox.peers.recv() => self.on_messages(batch),
            Some(peer) = self.inbox.peer_exits.recv() => self.on_peer_exit(peer),
            Some(query) = self.inbox.health_queries.recv() => self.on_health_query(query),
            Some(query) = channels.queries.recv() => self.pending_queries.push(query),
            Some(request) = channels.requests.recv() => self.on_request(request),
            () = &mut self.timer => self.timer_at = None,
        }
    }

    /// Drains the events that are already queued.
    fn drain_events(&mut self) {
        self.submit_delayed();
        self.receive_held();
        for _ in 0..EVENTS_PER_TURN_MAX {
            let Ok(done) = self.inbox.completions.try_recv() else { break };
            self.on_completion(done);
        }
        for _ in 0..EVENTS_PER_TURN_MAX {
            let Ok(batch) = self.inbox.peers.try_recv() else { break };
            self.on_messages(batch);
        }
        while let Ok(query) = self.inbox.health_queries.try_recv() {
            self.on_health_query(query);
        }
        for _ in 0..EVENTS_PER_TURN_MAX {
            let Ok(query) = self.inbox.channels.queries.try_recv() else { break };
            self.pending_queries.push(query);
        }
        let mut remaining = EVENTS_PER_TURN_MAX;
        while remaining != 0
            && let Ok(request) = self.inbox.channels.requests.try_recv()
        {
            remaining = remaining.saturating_sub(request.reply_channel.pending_count());
            self.on_request(request);
        }
    }

    /// Steps the replica and executes the resulting effects in order.
    fn turn(&mut self) {
        let now = self.clock.now();
        self.requests.expire(now);
        self.watch_disk(now);
        self.outputs.budget.begin_turn(&mut self.replica);

        // Submit the proposals and tick.
        if !self.proposals.is_empty() {
            let proposals = std::mem::take(&mut self.proposals);
            self.requests.record_proposed(StdInstant::now(), &self.outputs.stages);
            if self.time_offset_ms > 0 {
                self.replica.skip_time(now, wall_ms().saturating_add(self.time_offset_ms));
            }
            self.replica.propose_for(now, wall_ms(), proposals);
        }
        self.update_reachability();
        if self.replica.next_deadline() <= now {
            self.replica.tick(now);
        }

        // Step the replica, and record its new state.
        let started_at = StdInstant::now();
        let Turn { send, persist, answers, snapshots, events } = self.replica.take();
        let times = self.record_apply_time(started_at);
        self.outputs.budget.publish(&self.replica.memory_use(), self.replica.room());
        self.outputs.budget.check_quota(self.replica.applied() == self.replica.node().last().index);
        self.outputs.identity.update(self.replica.cluster_id(), active_versions(&self.replica));
        if let Some(divergence) = self.replica.divergence() {
            fatal::exit(
                Cause::Diverged,
                format_args!("{divergence}; {}", divergence.hint(self.me)),
            );
        }
        self.trace.take_if(|trace| trace.ends_at < now);
        if let Some(trace) = &mut self.trace {
            trace.record_turn(self.replica.node(), &events);
            trace.record_sent(&send);
        }

        // Send the messages, and queue the write.
        self.has_queued_messages |= !send.is_empty();
        self.outputs.peers.send(send);
        self.announce_commit(now);
        if let Some(persist) = persist {
            self.watchdog.record_started(now, persist.seq);
            let job_times = JobTimes {
                requested_at: times.finished_at,
                entries_arrived_at: self.entries_arrived_at,
            };
            self.pending_wal_jobs.push((persist, job_times));
        }
        self.entries_arrived_at = None;

        // Publish before responding: another thread may pick up a response immediately and complete
        // it from the published data.
        self.publish(events);
        self.publish_applied();
        self.log_user_changes();
        for response in answers {
            self.inspect(&response);
            self.requests.respond(response, times, &self.outputs.stages);
        }
        self.retain_watched_history();

        for job in snapshots {
            self.counters.count_received(job.received_bytes());
            assert!(
                self.outputs.snapshots.push(job).is_ok(),
                "at most one snapshot build and one chunk per peer are in flight"
            );
        }
        self.serve_queries(now);
    }

    fn serve_queries(&mut self, now: Instant) {
        if !self.pending_queries.is_empty() {
            self.outputs.identity.set_uncontacted_members(self.replica.node().unmet_founders());
        }
        for query in self.pending_queries.drain(..) {
            match query {
                DriverQuery::Status(reply) => {
                    send_reply(reply, (self.replica.status(now), self.replica.digest()));
                }
                DriverQuery::Trace { all, reply } => {
                    let trace = self.trace.get_or_insert_default();
                    trace.records_all = all;
                    send_reply(reply, trace.read(self.replica.node(), now));
                }
                DriverQuery::TimeOffset(ms, reply) => {
                    self.time_offset_ms = ms;
                    send_reply(reply, ());
                }
                DriverQuery::Machine(_) if self.replica.is_loading() => (),
                DriverQuery::Machine(read) => read(self.replica.applied(), self.replica.machine()),
            }
        }
    }

    /// Returns the turn's start and end times. Records the apply latency if an entry was committed.
    fn record_apply_time(&mut self, started_at: StdInstant) -> TurnTimes {
        let finished_at = StdInstant::now();
        let committed = self.replica.node().commit_index();
        if self.committed != committed {
            self.committed = committed;
            self.outputs.stages.apply.record_between(started_at, finished_at);
        }
        TurnTimes { started_at, finished_at }
    }

    /// Hands data to the WAL writer thread to persist. The driver keeps running during a slow
    /// fsync, so heartbeats continue. Messages are sent before the local write starts, so that
    /// followers write in parallel: a commit has to wait for a follower anyway.
    async fn write(&mut self) {
        let sends_first =
            std::mem::take(&mut self.has_queued_messages) && !self.pending_wal_jobs.is_empty();
        if self.replica.has_more_results() {
            // Let the connections send the results of this turn and read their sockets before the
            // next turn. A separate task yields, because the driver's expired timer would wake the
            // driver's own task before the runtime has checked the sockets.
            JoinSet::from_iter([tokio::task::yield_now()]).join_all().await;
        } else if sends_first || !self.inbox.channels.requests.is_empty() {
            // Let every ready task run. Without this yield, a steady stream of requests from other
            // threads could starve them.
            tokio::task::yield_now().await;
        }
        for (persist, job_times) in self.pending_wal_jobs.drain(..) {
            assert!(
                self.outputs.jobs.push(writer::Job::Persist(persist, job_times)).is_ok(),
                "the driver stops admitting work long before the writer's queue is full"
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
            self.inbox.channels.view.send_replace(self.view);
            self.inbox.channels.signals.publish_view(self.view);
        }
    }

    fn on_events(&mut self, events: Vec<Event>) {
        for event in &events {
            self.leader_commit.on_event(event, self.replica.node().leader());
            match event {
                Event::Transferring { .. } => self.is_transferring = true,
                Event::TransferFailed { .. } | Event::Became { .. } => self.is_transferring = false,
                Event::MembershipChanged { membership } => {
                    self.outputs.address_book.update_members(membership);
                }
                _ => (),
            }
        }
        let is_timeout = |event: &Event| {
            matches!(event, Event::Campaigning { cause: ElectionCause::Timeout, .. })
        };
        let has_timeout = events.iter().any(is_timeout);
        let view = self.reporter.report(self.view, events, self.replica.node().last());
        self.reporter.log_pending_initial_members(&self.replica.awaited_founders(), view.role);
        if has_timeout {
            self.log_unreachable_voters();
        }
        if self.view.role == RoleName::PreCandidate && view.role != RoleName::PreCandidate {
            self.outputs.peers.withdraw_pre_votes();
        }
        if view.leader != self.view.leader {
            self.leader_commit.on_new_leader();
        }
        self.view = view;
    }

    fn log_unreachable_voters(&mut self) {
        let voters = &self.replica.node().membership().voters;
        let is_unreachable = |id: &NodeId| {
            *id != self.me && self.outputs.peers.reachability(*id) != Reachability::Connected
        };
        let unreachable = voters.iter().copied().filter(is_unreachable).collect();
        self.reporter.log_unreachable(voters.len(), unreachable);
    }

    fn on_completion(&mut self, done: Completion<S>) {
        let now = self.clock.now();
        match done {
            Completion::Persisted { seq, then_send } => {
                if let Some(trace) = &mut self.trace {
                    trace.record_sent(&then_send);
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

    /// Reacts to a change in free WAL space. A leader that is low on space transfers leadership.
    /// Followers continue until the disk is full, and do not acknowledge entries that they cannot
    /// store.
    fn on_space(&mut self, now: Instant, space: Space) {
        self.watchdog.pause(now, space == Space::Out);
        self.replica.set_short_of_space(space != Space::Enough);
        if space == Space::Enough {
            tracing::info!(node = %self.me, "accepting writes again");
        } else {
            tracing::warn!(node = %self.me, "rejecting writes: the disk is full");
        }
    }

    /// Reports peer reachability to a replica with an empty log, whose first election depends on
    /// it.
    fn update_reachability(&mut self) {
        self.replica.note_reachability(|peer| self.outputs.peers.reachability(peer));
    }

    fn on_messages(&mut self, batch: Vec<Message>) {
        self.update_reachability();
        let now = self.clock.now();
        for message in batch {
            if !self.watchdog.admits(&message.body) {
                continue;
            }
            self.leader_commit.on_message(&message);
            self.outputs.peers.record_reply(&message);
            if let Some(trace) = &mut self.trace {
                trace.record_received(&message);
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
                trace.record_decision(self.replica.node(), &message);
            }
            _ => self.replica.receive(now, message),
        }
    }

    /// Tells the replica that a peer's process has exited.
    fn on_peer_exit(&mut self, peer: NodeId) {
        // Process the peer's queued messages first, or they would later be taken as a sign that it
        // is alive.
        while let Ok(batch) = self.inbox.peers.try_recv() {
            self.on_messages(batch);
        }
        let now = self.clock.now();
        let was_leader = self.replica.node().leader() == Some(peer);
        self.replica.peer_down(now, peer);
        // Another follower may have detected the exit slightly earlier, and had its PreVote
        // rejected by this node. It can now be granted. Redelivery is safe, because the network can
        // duplicate messages too.
        if was_leader
            && let Some((at, request)) = self.pre_vote.take()
            && now.since(at) < PRE_VOTE_REPLAY_WINDOW
        {
            self.receive(now, request);
        }
    }

    /// Arms the timer for the earliest deadline. A pending timer is only ever moved earlier. Most
    /// messages push the deadline back, and one spurious wake-up is cheaper than resetting the
    /// timer for each.
    fn arm_timer(&mut self) {
        let stop_at = self.stopping.map(Stopping::next_deadline);
        let poll_at = (!self.delayed.is_empty() || !self.held_appends.is_empty())
            .then(|| self.clock.now().after(CAPACITY_POLL_INTERVAL));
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
