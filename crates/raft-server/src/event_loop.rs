//! The single-threaded event loop that runs the [`Driver`].
//!
//! All of a node's events are serialised here. In each iteration, called a *turn*, the loop waits
//! for one event, then drains a bounded batch of those already queued. The driver processes the
//! batch, and the loop executes the resulting effects: messages, a WAL write, responses and
//! snapshot jobs. It never blocks on the disk, a peer or a client.
//!
//! The loop only moves data and reports what happens. Any rule that delays, drops or rejects an
//! input belongs in the driver, where the simulator runs it.
//!
//! # Invariants
//!
//! * Only the driver mutates the replica. Services, peers and disk threads reach it through bounded
//!   channels.
//! * Messages that do not depend on local durability, such as a leader's AppendEntries, are sent
//!   before the write starts, so that leader and followers write in parallel. All other messages
//!   are sent only after the WAL writer has fsynced their data.
//! * The loop publishes the membership, the auth state and the applied index before sending
//!   responses, because another thread reads them to fill in each response.
//! * Once the replica has halted, the loop serves nothing, and the process exits.

mod bootstrap;
mod environment;
mod events;
mod halt;
mod health;
mod history_loss;
mod inspections;
mod requests;
#[cfg(test)]
mod tests;
mod token_map;
mod trace;

use std::path::PathBuf;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use raft_core::{Body, ElectionCause, Event, Index, Instant, Message, NodeId, Persist, RoleName};
pub(crate) use raft_replica::driver::STALL_THRESHOLD;
use raft_replica::driver::{Driver, Effects, Limits};
use raft_replica::{Replica, SnapshotJob, StateMachine, Turn};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Sleep;
use tokio_util::sync::{CancellationToken, WaitForCancellationFuture};

use self::bootstrap::Electorate;
pub(crate) use self::events::Counters;
use self::events::Reporter;
pub(crate) use self::health::{HealthQuery, NodeHealth};
pub(crate) use self::history_loss::HistoryLoss;
use self::inspections::StoreGauges;
pub(crate) use self::requests::Requests;
use self::requests::send_reply;
use self::trace::TraceRecorder;
use crate::handle::{LoopChannels, LoopQuery, NodeView, QueuedRequest, RequestError};
use crate::identity::{ClusterIdentity, active_versions};
use crate::latency::{StdInstant, WriteLatency};
use crate::memory::budget::MemoryBudget;
use crate::process::clock::Clock;
use crate::storage::Completion;
use crate::storage::origin::OriginKeeper;
use crate::storage::queue::Queue;
use crate::storage::writer::JobTimes;
use crate::storage::{snapshots, writer};
use crate::transport::Peers;
use crate::transport::address_book::SharedAddressBook;
use crate::transport::inbound::PeerInput;

/// Connects the driver to the node's channels and timers.
pub(crate) struct EventLoop<S: StateMachine> {
    me: NodeId,
    driver: Driver<S>,
    inbox: Inbox<S>,
    outputs: Outputs<S>,
    clock: Clock,
    /// A timer that fires at the next deadline or earlier. See [`EventLoop::arm_timer`].
    timer: Pin<Box<Sleep>>,
    /// When the timer fires, or `None` if it has fired. A fired timer stays ready, so a loop that
    /// waited for it again would never sleep.
    timer_at: Option<Instant>,
    view: NodeView,
    reporter: Reporter,
    electorate: Electorate,
    data_dir: PathBuf,
    counters: Arc<Counters>,
    store_gauges: StoreGauges,
    /// Set until the first loss, if the history should last until it is compacted.
    history_loss: Option<HistoryLoss>,
    /// Jobs to submit to the WAL writer after this turn.
    pending_wal_jobs: Vec<(Persist, JobTimes)>,
    /// Whether this turn queued messages, which should be sent before the write starts.
    has_queued_messages: bool,
    /// Status requests to serve after this turn.
    pending_queries: Vec<LoopQuery>,
    trace: Option<TraceRecorder>,
    /// The last log index at startup.
    last_index_at_startup: Index,
    audit_log: crate::security::audit::AuditLog,
    /// When the first entries from a leader arrived in this turn, if there were any.
    entries_arrived_at: Option<StdInstant>,
    /// The commit index before this turn.
    committed: Index,
    /// Cancelled once the leadership transfer has finished. The node then stops serving clients.
    stop_serving: CancellationToken,
}

/// The receiving ends of the event loop's channels.
pub(crate) struct Inbox<S: StateMachine> {
    pub(crate) channels: LoopChannels,
    /// Batches of messages from peers. If the channel is full, the node stops reading the peer's
    /// stream, and the flow-control window fills.
    pub(crate) peers: mpsc::Receiver<PeerInput>,
    /// Results from the disk threads. If the channel is full, the thread blocks.
    pub(crate) completions: mpsc::Receiver<Completion<S>>,
    /// Peers whose processes have exited. If the channel is full, the report is dropped.
    pub(crate) peer_exits: mpsc::Receiver<NodeId>,
    /// Health checks. They use a dedicated channel so that other requests cannot delay them. If it
    /// is full, the next check waits.
    pub(crate) health_queries: mpsc::Receiver<HealthQuery>,
}

/// The sending ends of the event loop's queues, and the data that it publishes.
pub(crate) struct Outputs<S: StateMachine> {
    pub(crate) requests: Requests,
    pub(crate) peers: Peers,
    pub(crate) jobs: Arc<Queue<writer::Job>>,
    pub(crate) snapshots: Arc<Queue<SnapshotJob<S>>>,
    pub(crate) snapshot_worker: Arc<snapshots::Worker>,
    pub(crate) budget: Arc<MemoryBudget>,
    pub(crate) address_book: Arc<SharedAddressBook>,
    pub(crate) identity: Arc<ClusterIdentity>,
    pub(crate) stages: Arc<WriteLatency>,
    pub(crate) origin: Arc<OriginKeeper>,
}

/// The event that woke the loop.
enum Wakeup<S: StateMachine> {
    Stop,
    Drained,
    Completion(Completion<S>),
    Peer(PeerInput),
    PeerExit(NodeId),
    Health(HealthQuery),
    Query(LoopQuery),
    Request(QueuedRequest),
    Timer,
}

/// When the replica started and finished processing a turn.
#[derive(Clone, Copy, Debug)]
struct TurnTimes {
    started_at: StdInstant,
    finished_at: StdInstant,
}

/// The maximum number of events per type in a turn, so that no type starves the others.
const EVENTS_PER_TURN_MAX: usize = 1024;

/// A turn that takes at least this long is logged as a warning. A normal turn takes microseconds,
/// or milliseconds under heavy load.
const SLOW_TURN_WARN_THRESHOLD: Duration = Duration::from_millis(100);

/// A turn that takes at least this long is logged at debug level, because clients notice the delay.
const SLOW_TURN_DEBUG_THRESHOLD: Duration = Duration::from_millis(10);

impl<S: StateMachine> EventLoop<S> {
    /// Creates the event loop of a newly opened replica.
    pub(crate) fn new(
        replica: Replica<S>,
        inbox: Inbox<S>,
        outputs: Outputs<S>,
        clock: Clock,
        counters: Arc<Counters>,
        data_dir: PathBuf,
        stop_serving: CancellationToken,
    ) -> Self {
        let me = replica.node().id();
        let view = *inbox.channels.view.borrow();
        outputs.address_book.update_members(replica.node().membership());
        outputs.budget.publish(&replica.memory_use());
        let mut driver = Driver::new(replica, Limits::default());
        driver.set_memory_limits(outputs.budget.limits());
        Self {
            last_index_at_startup: driver.replica().node().last().index,
            audit_log: crate::security::audit::AuditLog::default(),
            trace: TraceRecorder::after_restart(driver.replica().node(), clock.now()),
            me,
            driver,
            inbox,
            outputs,
            clock,
            timer: Box::pin(tokio::time::sleep(Duration::ZERO)),
            timer_at: None,
            view,
            reporter: Reporter::new(me, Arc::clone(&counters)),
            electorate: Electorate::default(),
            data_dir,
            counters,
            store_gauges: StoreGauges::default(),
            history_loss: None,
            pending_wal_jobs: Vec::new(),
            has_queued_messages: false,
            pending_queries: Vec::new(),
            entries_arrived_at: None,
            committed: Index(0),
            stop_serving,
        }
    }

    /// Runs until shortly after `stop` is cancelled. By then, every request has completed.
    /// `drained` is cancelled once no client connection needs the driver any more.
    pub(crate) async fn run(mut self, stop: CancellationToken, drained: CancellationToken) {
        // New futures would register and unregister their wakers in every turn.
        let mut stop = pin!(stop.cancelled());
        let mut drained = pin!(drained.cancelled());
        self.listen_for_callers().await;
        let mut now = self.clock.now();
        while !self.driver.is_stopped(now) {
            self.arm_timer(now);
            let wakeup = self.next_wakeup(stop.as_mut(), drained.as_mut()).await;
            let started_at = self.clock.now();
            self.driver.wake(started_at, &self.outputs);
            self.on_wakeup(started_at, wakeup);
            self.drain_events(started_at);
            loop {
                self.turn();
                if let Some(&halt) = self.driver.replica().halt() {
                    self.exit(halt).await;
                }
                now = self.clock.now();
                if !self.driver.resume(now, &self.outputs) {
                    break;
                }
                self.write().await;
            }
            if !self.driver.is_serving() {
                self.stop_serving.cancel();
            }
            self.log_slow_turn(now.since(started_at));
            self.write().await;
        }

        if self.driver.replica().is_repairing() {
            tracing::error!(node = %self.me, "stopping with a corrupt file: the next start may fail");
        }
        self.outputs.requests.fail_all();
        self.inbox.channels.requests.close();
        while let Some(request) = self.inbox.channels.requests.recv().await {
            request.reply_channel.send_reply(Err(RequestError::Stopping));
        }
    }

    /// Logs a slow turn. Turns never block, so a slow one means that the node is CPU-bound, which
    /// also delays its heartbeats.
    fn log_slow_turn(&mut self, elapsed: Duration) {
        if let Some(call) = self.driver.take_slow_call() {
            tracing::warn!(node = %self.me, "slow state machine: {call}; this can cause elections");
        } else if elapsed >= SLOW_TURN_WARN_THRESHOLD {
            tracing::warn!(node = %self.me, ms = elapsed.as_millis(), "the main thread was busy, so heartbeats may be late");
        } else if elapsed >= SLOW_TURN_DEBUG_THRESHOLD {
            tracing::debug!(node = %self.me, ms = elapsed.as_millis(), "the main thread was busy");
        }
    }

    /// Waits for the first event or deadline.
    async fn next_wakeup(
        &mut self,
        stop: Pin<&mut WaitForCancellationFuture<'_>>,
        drained: Pin<&mut WaitForCancellationFuture<'_>>,
    ) -> Wakeup<S> {
        let inbox = &mut self.inbox;
        tokio::select! {
            biased;
            () = stop, if !self.driver.is_stopping() => Wakeup::Stop,
            () = drained, if self.driver.awaits_clients() => Wakeup::Drained,
            Some(done) = inbox.completions.recv() => Wakeup::Completion(done),
            Some(input) = inbox.peers.recv() => Wakeup::Peer(input),
            Some(peer) = inbox.peer_exits.recv() => Wakeup::PeerExit(peer),
            Some(query) = inbox.health_queries.recv() => Wakeup::Health(query),
            Some(query) = inbox.channels.queries.recv() => Wakeup::Query(query),
            Some(request) = inbox.channels.requests.recv() => Wakeup::Request(request),
            () = &mut self.timer => Wakeup::Timer,
        }
    }

    fn on_wakeup(&mut self, now: Instant, wakeup: Wakeup<S>) {
        match wakeup {
            Wakeup::Drained => self.driver.clients_drained(),
            Wakeup::Stop => self.driver.stop(now),
            Wakeup::Completion(done) => self.on_completion(now, done),
            Wakeup::Peer(input) => self.on_peer_input(now, input),
            Wakeup::PeerExit(peer) => {
                while let Ok(input) = self.inbox.peers.try_recv() {
                    self.on_peer_input(now, input);
                }
                self.driver.peer_exited(now, peer);
            }
            Wakeup::Health(query) => self.on_health_query(now, query),
            Wakeup::Query(query) => self.pending_queries.push(query),
            Wakeup::Request(request) => self.on_request(now, request),
            Wakeup::Timer => self.timer_at = None,
        }
    }

    /// Drains the events that are already queued.
    fn drain_events(&mut self, now: Instant) {
        for _ in 0..EVENTS_PER_TURN_MAX {
            let Ok(done) = self.inbox.completions.try_recv() else { break };
            self.on_completion(now, done);
        }
        for _ in 0..EVENTS_PER_TURN_MAX {
            let Ok(input) = self.inbox.peers.try_recv() else { break };
            self.on_peer_input(now, input);
        }
        while let Ok(query) = self.inbox.health_queries.try_recv() {
            self.on_health_query(now, query);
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
            self.on_request(now, request);
        }
    }

    fn on_request(&mut self, now: Instant, request: QueuedRequest) {
        if !request.reply_channel.is_closed() {
            let request = self.outputs.requests.register(request, self.clock);
            self.driver.request(now, request, &self.outputs);
        }
    }

    /// Steps the driver and executes the resulting effects in order.
    fn turn(&mut self) {
        self.driver.set_memory_limits(self.outputs.budget.limits());
        self.update_electorate();
        let proposed_at = StdInstant::now();
        let now = self.clock.now();
        self.driver.step(now, &self.outputs);

        // Take the effects, and record the replica's new state.
        let started_at = StdInstant::now();
        let Effects { submitted, rejected, turn, disk_events, readmitted, memory } =
            self.driver.take(now, &self.outputs);
        let Turn { send, extensions, persist, answers, snapshots, events, repair_events } = turn;
        let times = self.record_apply_time(started_at);
        self.outputs.requests.record_submitted(&submitted, proposed_at, &self.outputs.stages);
        self.reporter.log_disk_events(&disk_events);
        self.reporter.log_repairs(&repair_events);
        let replica = self.driver.replica();
        self.reporter.log_recovery(readmitted, replica.is_disputed());
        self.outputs.budget.record_turn(&memory);
        self.outputs.snapshot_worker.set_urgent(memory.is_snapshot_urgent);
        let is_writing = replica.node().durable_index() < replica.node().last().index;
        let has_responded = self.outputs.requests.has_client(&answers);
        self.outputs.snapshot_worker.pace.record_turn(times.finished_at, has_responded, is_writing);
        self.outputs.budget.check_quota(replica.applied() == replica.node().last().index);
        self.outputs.identity.update(replica.cluster_id(), active_versions(replica));
        if replica.halt().is_some() {
            return;
        }
        self.outputs.origin.set_committed(replica.durable_commit());
        self.trace.take_if(|trace| trace.ends_at < self.driver.replica_time(now));
        if let Some(trace) = &mut self.trace {
            trace.record_turn(replica.node(), &events);
            trace.record_sent(&send);
        }

        // Send the messages, and queue the write.
        self.has_queued_messages |= !send.is_empty() || !extensions.is_empty();
        self.outputs.peers.send(send);
        self.outputs.peers.send_extensions(extensions);
        if let Some(persist) = persist {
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
        self.write_audit_log();
        for (token, rejection) in rejected {
            self.outputs.requests.reject(token, rejection);
        }
        for response in answers {
            self.inspect(&response);
            self.outputs.requests.respond(response, times, &self.outputs.stages);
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
            self.outputs
                .identity
                .set_uncontacted_members(self.driver.replica().node().unmet_founders());
        }
        for query in self.pending_queries.drain(..) {
            match query {
                LoopQuery::Status(reply) => {
                    send_reply(reply, (self.driver.status(now), self.driver.replica().digest()));
                }
                LoopQuery::Trace { all, reply } => {
                    let trace = self.trace.get_or_insert_default();
                    trace.records_all = all;
                    let now = self.driver.replica_time(now);
                    send_reply(reply, trace.read(self.driver.replica().node(), now));
                }
                LoopQuery::TimeOffset(ms, reply) => {
                    self.driver.set_time_offset(ms);
                    send_reply(reply, ());
                }
                LoopQuery::Excuse(nodes, reply) => {
                    self.electorate.excused_by_operator = nodes;
                    send_reply(reply, ());
                }
                LoopQuery::Survey(survey) => self.driver.record_survey(now, &survey),
                LoopQuery::CopyState(reply) => {
                    let replica = self.driver.has_caught_up().then(|| self.driver.replica());
                    send_reply(reply, replica.and_then(Replica::copy_state));
                }
                LoopQuery::Machine(_) if self.driver.replica().is_loading() => (),
                LoopQuery::Machine(read) => {
                    read(self.driver.replica().applied(), self.driver.replica().machine());
                }
            }
        }
    }

    /// Returns the turn's start and end times. Records the apply latency if an entry was committed.
    fn record_apply_time(&mut self, started_at: StdInstant) -> TurnTimes {
        let finished_at = StdInstant::now();
        let committed = self.driver.replica().node().commit_index();
        if self.committed != committed {
            self.committed = committed;
            self.outputs.stages.apply.record_between(started_at, finished_at);
        }
        TurnTimes { started_at, finished_at }
    }

    /// Hands data to the WAL writer thread to persist. The loop keeps running during a slow
    /// fsync, so heartbeats continue. Messages are sent before the local write starts, so that
    /// followers write in parallel: a commit has to wait for a follower anyway.
    async fn write(&mut self) {
        let sends_first =
            std::mem::take(&mut self.has_queued_messages) && !self.pending_wal_jobs.is_empty();
        if self.driver.replica().has_more_results() {
            // Let the connections send the results of this turn and read their sockets before the
            // next turn. A separate task yields, because the loop's expired timer would wake the
            // loop's own task before the runtime has checked the sockets.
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
        self.view = self.view.with_membership(self.driver.replica().node());
        self.view.serving = self.driver.serving();
        if self.view != before {
            self.log_client_policy(before.serving);
            self.inbox.channels.view.send_replace(self.view);
            self.inbox.channels.signals.publish_view(self.view);
        }
    }

    fn on_events(&mut self, events: Vec<Event>) {
        for event in &events {
            if let Event::MembershipChanged { membership } = event {
                self.outputs.address_book.update_members(membership);
            }
        }
        let is_timeout = |event: &Event| {
            matches!(event, Event::Campaigning { cause: ElectionCause::Timeout, .. })
        };
        let has_timeout = events.iter().any(is_timeout);
        let view = self.reporter.report(self.view, events, self.driver.replica().node().last());
        if has_timeout {
            self.log_unreachable_nodes();
        }
        if self.view.role == RoleName::PreCandidate && view.role != RoleName::PreCandidate {
            self.outputs.peers.withdraw_pre_votes();
        }
        self.view = view;
    }

    fn on_completion(&mut self, now: Instant, done: Completion<S>) {
        match done {
            Completion::Persisted { seq, then_send } => {
                if let Some(trace) = &mut self.trace {
                    trace.record_sent(&then_send);
                }
                self.outputs.peers.send(then_send);
                self.driver.persisted(now, seq);
            }
            Completion::Space(space) => {
                self.reporter.log_space(space);
                self.driver.set_space(now, space);
            }
            Completion::Repair(report) => self.driver.on_repair_report(now, *report),
            Completion::Freed(_loader) => self.outputs.budget.gauge.record_freed_state(),
            Completion::Snapshot(done) => {
                if done.built().is_some() {
                    self.counters.snapshots_built.fetch_add(1, Ordering::Relaxed);
                }
                self.driver.snapshot_done(now, *done);
            }
        }
    }

    fn on_peer_input(&mut self, now: Instant, input: PeerInput) {
        match input {
            PeerInput::Messages(batch, extensions) => {
                self.on_messages(now, batch);
                for extension in extensions {
                    self.driver.receive_extension(now, extension);
                }
            }
            PeerInput::Partial(from) => self.driver.receive_partial(now, from),
        }
    }

    fn on_messages(&mut self, now: Instant, batch: Vec<Message>) {
        self.update_electorate();
        for message in batch {
            self.outputs.peers.record_reply(&message);
            if matches!(&message.body, Body::Append(append) if !append.entries.is_empty()) {
                self.entries_arrived_at.get_or_insert_with(StdInstant::now);
            }
            if let Some(trace) = &mut self.trace {
                trace.record_received(&message);
                if matches!(message.body, Body::PreVote(_) | Body::Vote(_)) {
                    self.driver.receive(now, message.clone());
                    trace.record_decision(self.driver.replica().node(), &message);
                    continue;
                }
            }
            self.driver.receive(now, message);
        }
    }

    /// Arms the timer for the earliest deadline. A pending timer is only ever moved earlier. Most
    /// messages push the deadline back, and one spurious wake-up is cheaper than resetting the
    /// timer for each.
    fn arm_timer(&mut self, now: Instant) {
        let deadline = self.driver.next_deadline(now);
        if self.timer_at.is_none_or(|at| deadline < at) {
            self.timer_at = Some(deadline);
            self.timer.as_mut().reset(self.clock.timer(deadline));
        }
    }
}
