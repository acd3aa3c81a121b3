//! The driver: a sans-I/O state machine that decides when requests and messages reach the replica.
//!
//! The server and the simulator both run it, from event loops that only move data. Each time an
//! event loop wakes up, it does the following:
//!
//! 1. It calls [`Driver::wake`], and passes in a batch of inputs.
//! 2. It runs a *turn*: it calls [`Driver::step`] and [`Driver::take`], and executes the
//!    [`Effects`].
//! 3. It runs another turn for as long as [`Driver::resume`] returns true.
//! 4. It sleeps until the next input or [`Driver::next_deadline`].
//!
//! # Invariants
//!
//! * Every request completes exactly once, unless the process exits first. A request that the
//!   driver rejects has had no effect.
//! * Only the driver mutates the replica.
//! * Every queue is bounded, including the WAL writer's.
//! * A leader with a stalled disk transfers leadership. Disk I/O never times out.
//! * The timeouts of peers and disks exclude this process's own pauses. Those of clients do not.

mod announce;
mod clock;
mod contradictions;
mod delayed;
mod disk_sizes;
mod eviction;
mod fragmentation;
mod gauge;
mod health;
mod held_appends;
mod in_flight;
mod memory;
mod pacing;
mod parked;
mod peers;
mod pressure;
mod readmission;
mod request;
mod serving;
mod shutdown;
mod submission;
mod subscriptions;
mod watchdog;

use std::collections::BTreeSet;
use std::mem;
use std::time::Duration;

use bytes::Bytes;
use raft_core::{ExtensionBody, Instant, Membership, Message, NodeId, Token};

use self::clock::Pauses;
use self::delayed::DelayedWrites;
use self::disk_sizes::DiskSizes;
use self::eviction::EvictionRound;
pub use self::gauge::{Gauge, MemoryAction};
use self::health::Health;
pub use self::health::RECOVERY_TIME;
use self::held_appends::HeldAppends;
pub use self::held_appends::INFLIGHT_BYTES_MAX;
use self::in_flight::InFlight;
use self::memory::Capacity;
pub use self::memory::{MemoryLimits, MemoryReport};
use self::pacing::Pacer;
pub use self::parked::PARK_TIMEOUT;
use self::parked::ParkedRequests;
use self::pressure::Pressure;
use self::readmission::Readmission;
pub use self::request::{
    ClientRequest, DELAY_MAX_DEFAULT, Operation, REQUEST_OVERHEAD_BYTES, Rejection,
    SMALL_REQUEST_BYTES_MAX, Write, Writes,
};
use self::serving::Others;
pub use self::serving::{ClientPolicy, MemberStatus, Serving, ServingState, Survey};
use self::shutdown::Shutdown;
use self::subscriptions::Subscriptions;
use self::watchdog::Watchdog;
pub use self::watchdog::{DiskEvent, DiskKind, STALL_THRESHOLD, Space, WAL_JOBS_MAX};
use crate::{
    Owner, RepairReport, Replica, Request, SlowCall, SnapshotDone, StateMachine, Status, Turn,
};

/// Owns a replica, and applies admission control and backpressure to its inputs.
#[derive(Debug)]
pub struct Driver<S: StateMachine> {
    replica: Replica<S>,
    limits: Limits,
    memory_limits: MemoryLimits,
    pacer: Pacer,
    pressure: Pressure,
    pauses: Pauses,
    /// The leader as of the last turn.
    leader: Option<NodeId>,
    /// Whether a leadership transfer was in progress after the last turn.
    is_transferring: bool,
    parked: ParkedRequests,
    delayed: DelayedWrites,
    in_flight: InFlight,
    /// This turn's proposals, appended to the log as one batch.
    proposals: Vec<(Owner, Request)>,
    held_appends: HeldAppends,
    /// The latest PreVote request and its arrival time. See [`Driver::peer_exited`].
    pre_vote: Option<(Instant, Message)>,
    /// The leader's latest heartbeat, and when it was last delivered.
    heartbeat: Option<(Instant, Message)>,
    /// When to announce the commit index to all followers that have not seen it.
    announce_at: Option<Instant>,
    subscriptions: Subscriptions,
    disk_sizes: DiskSizes,
    readmission: Readmission,
    /// See [`Driver::contradicted_members`].
    contradicted: BTreeSet<NodeId>,
    /// When to look for cancelled [`Operation::AwaitWrite`] requests next.
    cancellation_check_at: Instant,
    eviction: EvictionRound,
    wal_watchdog: Watchdog,
    snapshot_watchdog: Watchdog,
    health: Health,
    serving: Serving,
    /// Whether the node has been in [`ServingState::Serving`] since it started.
    has_served: bool,
    others: Others,
    shutdown: Option<Shutdown>,
    /// See [`Driver::set_time_offset`].
    time_offset_ms: u64,
    submitted: Vec<Token>,
    rejected: Vec<(Token, Rejection)>,
    disk_events: Vec<DiskEvent>,
}

/// The facts that a driver needs from the rest of its process.
pub trait Environment<S: StateMachine> {
    /// Milliseconds since the Unix epoch.
    fn wall_ms(&self) -> u64;

    /// The memory usage of the process, in bytes. See [`Gauge::used`].
    fn process_memory(&self) -> u64;

    /// Whether the sender of a queued request has stopped waiting.
    fn is_cancelled(&self, token: Token) -> bool;

    /// Whether a peer has clients that are waiting for commits.
    fn has_watchers(&self, peer: NodeId) -> bool;

    /// Whether this node has such clients.
    fn has_local_watchers(&self) -> bool;

    /// The numbers of the snapshot worker's last finished step, and of its step in progress.
    fn snapshot_progress(&self) -> (u64, Option<u64>);

    /// The size of the snapshot so far, while the worker is writing one.
    fn snapshot_bytes_written(&self) -> Option<u64>;

    /// Why this leader must not upgrade the cluster yet, such as a peer with an older binary.
    fn upgrade_blocker(&self, _leader: &Replica<S>) -> Option<String> {
        None
    }

    /// Fills in the contact details that a requested membership omits.
    fn complete_contacts(&self, _target: &mut Membership, _current: &Membership) {}

    /// Whether a learner with this contact is to be promoted once it has caught up.
    fn wants_vote(&self, contact: &Bytes) -> bool;

    /// Whether such a learner is meant to vote, although an operator may have to promote it.
    fn is_future_voter(&self, contact: &Bytes) -> bool {
        self.wants_vote(contact)
    }

    /// The same contact, with or without the mark of [`Environment::wants_vote`].
    fn with_wants_vote(&self, contact: &Bytes, wants: bool) -> Bytes;
}

/// The limits that the simulator lowers in order to reach them. The server uses the defaults.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// With this many pending WAL jobs, the driver delays writes and rejects admin requests. Reads
    /// continue, and peer messages have higher limits.
    pub wal_backlog: usize,
    /// The memory for parked requests. Beyond it, requests are rejected as overloaded.
    pub parked_bytes: usize,
    /// How many bytes the log may grow during a snapshot before it is paced against it.
    pub unpaced_bytes: u64,
    /// The total size of the results of one turn.
    pub result_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            wal_backlog: 1024,
            parked_bytes: 64 << 20,
            unpaced_bytes: 64 << 20,
            result_bytes: 8 << 20,
        }
    }
}

/// The output of a turn. The first token of a batch stands for all of its requests.
#[derive(Debug)]
pub struct Effects<S: StateMachine> {
    /// The requests that have reached the replica. This turn or a later one has their responses.
    pub submitted: Vec<Token>,
    /// The requests that will never reach the replica.
    pub rejected: Vec<(Token, Rejection)>,
    /// The replica's output, including commit announcements and subscriptions.
    pub turn: Turn<S>,
    /// The disks that have stalled or recovered.
    pub disk_events: Vec<DiskEvent>,
    /// The member with a replaced disk that this leader has readmitted.
    pub readmitted: Option<NodeId>,
    /// The input for the [`Gauge`], the snapshot worker and the metrics.
    pub memory: MemoryReport,
}

/// How often to check whether the log has capacity for delayed writes and appends.
const CAPACITY_POLL_INTERVAL: Duration = Duration::from_millis(5);

impl<S: StateMachine> Driver<S> {
    /// Creates the driver of a newly opened replica.
    pub fn new(replica: Replica<S>, limits: Limits) -> Self {
        Self {
            leader: replica.node().leader(),
            replica,
            limits,
            memory_limits: MemoryLimits::UNLIMITED,
            pacer: Pacer::new(limits.unpaced_bytes),
            pressure: Pressure::default(),
            pauses: Pauses::default(),
            is_transferring: false,
            parked: ParkedRequests::new(limits.parked_bytes),
            delayed: DelayedWrites::default(),
            in_flight: InFlight::default(),
            proposals: Vec::new(),
            held_appends: HeldAppends::default(),
            pre_vote: None,
            heartbeat: None,
            announce_at: None,
            subscriptions: Subscriptions::default(),
            disk_sizes: DiskSizes::default(),
            readmission: Readmission::default(),
            contradicted: BTreeSet::new(),
            cancellation_check_at: Instant::default(),
            eviction: EvictionRound::default(),
            wal_watchdog: Watchdog::default(),
            snapshot_watchdog: Watchdog::default(),
            health: Health::default(),
            serving: Serving::at_start(MemberStatus::Waiting),
            has_served: false,
            others: Others::default(),
            shutdown: None,
            time_offset_ms: 0,
            submitted: Vec::new(),
            rejected: Vec::new(),
            disk_events: Vec::new(),
        }
    }

    /// The replica.
    pub fn replica(&self) -> &Replica<S> {
        &self.replica
    }

    /// See [`Replica::keep_history_from`].
    pub fn keep_history_from(&mut self, revision: i64) {
        self.replica.keep_history_from(revision);
    }

    /// See [`Replica::excuse`].
    pub fn excuse(&mut self, voters: BTreeSet<NodeId>) {
        self.replica.excuse(voters);
    }

    /// See [`Replica::consult`].
    pub fn consult(&mut self, nodes: BTreeSet<NodeId>) {
        self.replica.consult(nodes);
    }

    /// See [`Replica::take_slow_call`].
    pub fn take_slow_call(&mut self) -> Option<SlowCall> {
        self.replica.take_slow_call()
    }

    /// The replica's status.
    pub fn status(&self, now: Instant) -> Status {
        self.replica.status(self.replica_time(now))
    }

    /// Keeps log time this many milliseconds ahead of the wall clock. Only used by tests.
    pub fn set_time_offset(&mut self, ms: u64) {
        self.time_offset_ms = ms;
    }

    /// Starts a batch of inputs. Queued writes and appends come first, if the log has capacity.
    pub fn wake(&mut self, now: Instant, env: &impl Environment<S>) {
        let capacity = self.capacity(env);
        self.submit_delayed(now, capacity, env);
        let now = self.advance_clock(now);
        self.receive_held(now, capacity);
    }

    /// Handles the result of a snapshot job.
    pub fn snapshot_done(&mut self, now: Instant, done: SnapshotDone<S>) {
        let now = self.advance_clock(now);
        self.replica.snapshot_done(now, done);
    }

    /// Handles a report of [`crate::Wal::repair`].
    pub fn on_repair_report(&mut self, now: Instant, report: RepairReport) {
        let now = self.advance_clock(now);
        self.replica.on_repair_report(now, report);
    }

    /// Handles timeouts, and appends the writes that were submitted since the last turn.
    pub fn step(&mut self, now: Instant, env: &impl Environment<S>) {
        self.update_pressure(now, env);
        self.expire_parked(now);
        self.cancel_forwarded_writes(now, env);
        let now = self.advance_clock(now);
        self.watch_disks(now, env.snapshot_progress());
        if !self.proposals.is_empty() {
            let wall_ms = env.wall_ms();
            if self.time_offset_ms > 0 {
                self.replica.skip_time(now, wall_ms.saturating_add(self.time_offset_ms));
            }
            self.replica.propose(now, wall_ms, mem::take(&mut self.proposals));
        }
        if self.replica.next_deadline() <= now {
            self.replica.tick(now);
        }
        self.send_first_heartbeat(now);
        self.readmit(now, env);
        self.measure_lag(now);
    }

    /// Applies the committed entries, and takes the effects since the last turn.
    pub fn take(&mut self, now: Instant, env: &impl Environment<S>) -> Effects<S> {
        self.evict_if_due(now);
        self.delegate_commits(now);
        let mut turn = self.replica.take();
        if self.is_stopping() {
            // The next leader must not make way for a node that is about to exit.
            turn.extensions.retain(|it| !matches!(it.body, ExtensionBody::Priority(_)));
        }
        turn.extensions.extend(self.renew_subscription(now, env));
        turn.extensions.extend(self.exchange_disk_sizes(now));
        self.announce_commit(now, &mut turn.send, env);
        if let Some(persist) = &turn.persist {
            self.wal_watchdog.record_started(self.replica_time(now), persist.seq);
        }
        self.update_health(self.replica_time(now), &mut turn);
        self.update_serving(self.replica_time(now), env);
        for response in &turn.answers {
            if let Some(commit_time) = self.in_flight.complete(now, response) {
                self.delayed.record_commit_time(commit_time);
            }
        }
        self.leader = self.replica.node().leader();
        self.is_transferring = self.replica.node().successor().is_some();
        Effects {
            submitted: mem::take(&mut self.submitted),
            rejected: mem::take(&mut self.rejected),
            turn,
            disk_events: mem::take(&mut self.disk_events),
            readmitted: self.readmission.take_readmitted(self.replica.node()),
            memory: self.report_memory(),
        }
    }

    /// Continues the work that the last turn has unblocked, by electing a leader or freeing
    /// capacity. Returns whether another turn is needed.
    pub fn resume(&mut self, now: Instant, env: &impl Environment<S>) -> bool {
        if !self.delayed.is_empty() || !self.parked.is_empty() {
            let capacity = self.capacity(env);
            self.submit_delayed(now, capacity, env);
            self.submit_parked(now, env);
        }
        let has_requested_transfer = self.advance_shutdown(now);
        has_requested_transfer || !self.submitted.is_empty() || !self.rejected.is_empty()
    }

    /// When the driver must wake up if no input arrives. Any later time counts as a pause.
    pub fn next_deadline(&mut self, now: Instant) -> Instant {
        self.advance_clock(now);
        let timers = [
            self.wal_watchdog.next_deadline(),
            self.snapshot_watchdog.next_deadline(),
            self.health.next_deadline(self.replica.node().config()),
            self.others.next_deadline(),
        ];
        let replica_deadline =
            timers.into_iter().flatten().fold(self.replica.next_deadline(), Instant::min);
        let awaits_capacity = !self.delayed.is_empty() || !self.held_appends.is_empty();
        let deadlines = [
            self.parked.next_deadline(),
            self.next_pause_check(now),
            self.shutdown_deadline(),
            awaits_capacity.then(|| now.after(CAPACITY_POLL_INTERVAL)),
            self.announce_at,
        ];
        let deadline =
            deadlines.into_iter().flatten().fold(self.real_time(replica_deadline), Instant::min);
        self.pauses.sleep_until(deadline);
        deadline
    }

    /// Whether this node was the leader after the last turn.
    fn is_leader(&self) -> bool {
        self.leader == Some(self.replica.node().id())
    }

    /// An upper bound on the memory for an entry of this size, in the log and the state combined.
    fn entry_memory_max(&self, bytes: usize) -> u64 {
        2 * bytes as u64 + self.replica.entry_overhead_max()
    }
}
