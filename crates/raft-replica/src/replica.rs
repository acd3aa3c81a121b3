//! The replica: a sans-I/O Raft node with its state machine.
//!
//! A replica does not use threads or files. An event loop calls it and does the I/O.
//! In each iteration, called a *turn*, the event loop passes in new messages and requests, takes a
//! [`Turn`], and handles its fields from top to bottom. Messages that do not depend on unsynced
//! data are sent immediately. The [`Persist`] goes to the [`crate::Wal`], which returns the
//! messages that were waiting for it. Only this module and the core decide what must be durable
//! before a message is sent, and the simulator runs the same code.

mod apply;
mod audit;
mod backups;
mod catch_up;
mod checks;
mod command_sink;
mod forwarded;
mod leader;
mod memory;
mod pending_reads;
mod permissions;
mod pipeline;
mod quota;
mod repairs;
mod results;
mod retries;
mod slow_calls;
mod snapshot_markers;
mod snapshots;
mod space;
mod turn_limits;
mod writes;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raft_core::pack::BytesArena;
use raft_core::record::Recorded;
use raft_core::{
    Apply, CommitAnnouncer, Effects, Event, Extension, Index, Input, Instant, LogId,
    MembershipChange, Message, Node, NodeId, Persist, Refusal, SnapshotMeta, Term, Token,
};

use self::audit::Audit;
pub use self::audit::AuditedCommand;
use self::backups::Backups;
use self::catch_up::CatchUp;
use self::checks::CheckSchedule;
pub use self::checks::Halt;
pub use self::command_sink::{AppliedCommand, CommandSink};
use self::forwarded::ForwardedWrites;
use self::leader::UnappliedLog;
use self::memory::Memory;
pub use self::memory::{HISTORY_DIVISOR, MemoryUse, PressureLevel};
use self::pending_reads::{PendingReads, ReadKind};
use self::pipeline::Pipeline;
use self::quota::Quota;
pub use self::repairs::RepairEvent;
use self::repairs::Repairs;
use self::slow_calls::CallTimer;
pub use self::slow_calls::SlowCall;
use self::snapshot_markers::SnapshotMarkers;
use self::snapshots::{FailedSnapshots, NextSnapshot};
use self::space::Space;
use self::turn_limits::TurnLimits;
use crate::check::Checks;
use crate::format_version::FORMAT_WITH_MACHINE_VERSIONS;
use crate::jobs::{Done, Job, SnapshotDone, SnapshotJob};
use crate::log_time::LogTime;
use crate::random::Random;
use crate::recording::RecordSink;
use crate::request::{Answer, Consistency, Outcome, Refused};
use crate::state::State;
use crate::state_machine::StateMachine;
use crate::status::Status;

/// Settings for snapshots, sessions and checks.
#[derive(Clone, Debug)]
pub(crate) struct Policy {
    /// The replica takes a snapshot after this many entries, or a little earlier: see
    /// [`crate::snapshot_schedule`]...
    pub(crate) snapshot_entries: u64,
    /// ...or after about this many bytes of entries, but usually not before the log is larger than
    /// the last snapshot: see [`Replica::log_bytes_between_snapshots`].
    pub(crate) snapshot_bytes: u64,
    /// The TTL of an idle session, in milliseconds of log time.
    pub(crate) session_ttl_ms: u64,
    /// The maximum interval between divergence checks.
    pub(crate) check_interval: Duration,
}

/// The token for the replica's internal requests. It is never assigned to a client.
pub(crate) const INTERNAL_TOKEN: Token = Token(u64::MAX);

/// The work that the event loop must do after a turn, in field order.
#[derive(Debug)]
pub struct Turn<S: StateMachine> {
    /// Messages to send immediately.
    pub send: Vec<Message>,
    /// Extensions to send immediately.
    pub extensions: Vec<Extension>,
    /// A job for the WAL writer. Its messages are sent once it is durable.
    pub persist: Option<Persist>,
    /// Responses to requests.
    pub answers: Vec<Answer>,
    /// Snapshot jobs. They must run in order, and may run concurrently with WAL writes.
    pub snapshots: Vec<SnapshotJob<S>>,
    /// Events for logs and metrics.
    pub events: Vec<Event>,
    /// The repairs of corrupt files that have started or completed.
    pub repair_events: Vec<RepairEvent>,
}

/// One member of the cluster.
#[derive(Debug)]
pub struct Replica<S: StateMachine> {
    node: Recorded<RecordSink>,
    state: State<S>,
    policy: Policy,
    /// The format version at which this node bootstrapped the cluster; 1 if it joined.
    bootstrap_format_version: u32,
    /// The state machine version with which this node is bootstrapping a cluster; 1 if the cluster
    /// already has data.
    bootstrap_machine_version: u32,
    checks: Checks,
    check_schedule: CheckSchedule,
    halt: Option<Halt>,
    /// See [`Replica::recall_commit`].
    former_commit: Option<LogId>,
    random: Random,
    log_time: LogTime,
    /// The leader's summary of its unapplied entries.
    unapplied: UnappliedLog,
    announcer: CommitAnnouncer,
    reads: PendingReads,
    forwarded: ForwardedWrites,
    /// The snapshot that is being loaded. Meanwhile, committed entries wait in `backlog`.
    loading: Option<SnapshotMeta>,
    /// Committed entries that the state machine has not applied, and snapshots to install, in
    /// order.
    backlog: VecDeque<Apply>,
    memory: Memory<S>,
    quota: Quota,
    catch_up: CatchUp,
    next_snapshot: NextSnapshot<S>,
    /// The last applied index at which the snapshot interval had not passed.
    within_snapshot_interval: Index,
    pipeline: Pipeline,
    backups: Backups,
    markers: SnapshotMarkers,
    space: Space,
    failed_snapshots: FailedSnapshots,
    repairs: Repairs,
    audit: Audit,
    command_sink: Option<Arc<dyn CommandSink>>,
    /// The number of deduplicated writes.
    duplicates: u64,
    /// The arena for this replica's proposals.
    arena: BytesArena,
    turn: Turn<S>,
    turn_limits: TurnLimits,
    call_timer: CallTimer,
}

impl<S: StateMachine> Replica<S> {
    /// Builds a replica from a node and the state in its snapshot.
    pub(crate) fn new(
        node: Recorded<RecordSink>,
        state: State<S>,
        policy: Policy,
        bootstrap_format_version: u32,
        random: Random,
    ) -> Self {
        let mut log_time = LogTime::default();
        log_time.follow(node.now(), state.sessions.clock_ms());
        let markers = SnapshotMarkers::new(node.snapshot().cloned());
        let is_bootstrapping =
            bootstrap_format_version >= FORMAT_WITH_MACHINE_VERSIONS && !leader::has_data(&node);
        let bootstrap_machine_version = if is_bootstrapping { state.machine.version() } else { 1 };
        Self {
            checks: checks::initial_checks(&node),
            check_schedule: CheckSchedule::default(),
            halt: None,
            former_commit: None,
            node,
            state,
            policy,
            bootstrap_format_version,
            bootstrap_machine_version,
            random,
            log_time,
            unapplied: UnappliedLog::default(),
            announcer: CommitAnnouncer::default(),
            reads: PendingReads::default(),
            forwarded: ForwardedWrites::new(),
            loading: None,
            backlog: VecDeque::new(),
            memory: Memory::default(),
            quota: Quota::unlimited(),
            catch_up: CatchUp::default(),
            next_snapshot: NextSnapshot::NotDue,
            within_snapshot_interval: Index(0),
            pipeline: Pipeline::default(),
            backups: Backups::default(),
            markers,
            space: Space::default(),
            failed_snapshots: FailedSnapshots::default(),
            repairs: Repairs::default(),
            audit: Audit::default(),
            command_sink: None,
            duplicates: 0,
            arena: BytesArena::default(),
            turn: Turn::default(),
            turn_limits: TurnLimits::default(),
            call_timer: CallTimer::default(),
        }
    }

    /// Handles a message from a peer.
    pub fn receive(&mut self, now: Instant, message: Message) {
        self.node.step(now, Input::Message(message));
    }

    /// Handles an extension from a peer.
    pub fn receive_extension(&mut self, extension: Extension) {
        self.on_check_extension(&extension);
        self.node.step(self.node.now(), Input::Extension(extension));
    }

    /// Lets the first election proceed without these voters; see [`Input::Excuse`].
    pub fn excuse(&mut self, voters: BTreeSet<NodeId>) {
        self.node.step(self.node.now(), Input::Excuse(voters));
    }

    /// Makes a unanimous election wait for these nodes too; see [`Input::Consult`].
    pub fn consult(&mut self, nodes: BTreeSet<NodeId>) {
        self.node.step(self.node.now(), Input::Consult(nodes));
    }

    /// Keeps these learners from being promoted; see [`Input::Disqualify`].
    pub(crate) fn disqualify(&mut self, learners: BTreeSet<NodeId>) {
        self.node.step(self.node.now(), Input::Disqualify(learners));
    }

    /// Delegates the commit of the durable entries to a follower; see [`Input::Delegate`].
    pub(crate) fn delegate(&mut self, to: NodeId) {
        self.node.step(self.node.now(), Input::Delegate(to));
    }

    /// Advances the node's clock, so that it can handle timeouts.
    pub fn tick(&mut self, now: Instant) {
        self.node.step(now, Input::Tick);
    }

    /// Starts a client query.
    pub fn query(&mut self, now: Instant, token: Token, query: Bytes, consistency: Consistency) {
        self.read(now, token, ReadKind::Query(query), consistency);
    }

    /// Like [`Replica::query`], for an event loop that reads [`Replica::machine`] directly. The
    /// response has an empty result, and signals that the event loop must perform its read now.
    pub fn await_machine(&mut self, now: Instant, token: Token, consistency: Consistency) {
        self.read(now, token, ReadKind::Machine, consistency);
    }

    /// An empty linearizable read. The response carries the applied index.
    pub(crate) fn catch_up(&mut self, now: Instant, token: Token) {
        self.read(now, token, ReadKind::Applied, Consistency::Linearizable);
    }

    /// Passes on the commit index reported by a node in `term`. The response carries the applied
    /// index after the next turn, which is lower if the replica is missing those entries.
    pub fn learn_commit(&mut self, now: Instant, token: Token, index: Index, term: Term) {
        self.node.step(now, Input::LearnCommit { index, term });
        self.read(now, token, ReadKind::Applied, Consistency::Stale);
    }

    fn read(&mut self, now: Instant, token: Token, kind: ReadKind, consistency: Consistency) {
        match consistency {
            Consistency::Stale => self.reads.add_stale(token, kind),
            Consistency::Linearizable => {
                self.reads.add_linearizable(token, kind);
                self.node.step(now, Input::Read(token));
            }
        }
    }

    /// Starts a membership change requested by an operator.
    pub fn change_membership(&mut self, now: Instant, change: MembershipChange) {
        if self.rejects_for_disk_full() {
            self.respond(change.token, Outcome::Refused(Refused::DiskFull));
            return;
        }
        self.prepare_to_lead(now);
        self.node.step(now, Input::ChangeMembership(change));
    }

    /// Starts a membership change that nobody is waiting for, unless the disk is full.
    pub(crate) fn change_membership_internally(&mut self, now: Instant, change: MembershipChange) {
        if !self.rejects_for_disk_full() {
            self.change_membership(now, MembershipChange { token: INTERNAL_TOKEN, ..change });
        }
    }

    /// Requests a leadership transfer to `to`, or by default to the most up-to-date voter.
    pub fn transfer(&mut self, now: Instant, token: Token, to: Option<NodeId>) {
        self.node.step(now, Input::Transfer { token, to });
    }

    /// Reports that a peer's process has exited; see [`Input::PeerDown`].
    pub(crate) fn peer_down(&mut self, now: Instant, peer: NodeId) {
        self.node.step(now, Input::PeerDown { peer });
    }

    /// Reports that all WAL writes up to sequence number `seq` are durable.
    pub fn persisted(&mut self, now: Instant, seq: u64) {
        let previous = self.markers.durable().map(|meta| meta.last);
        if let Some(newest) = self.markers.record_persisted(seq).cloned() {
            // Keep the previous snapshot for a transfer that may be about to start, and to recycle
            // its file for the next snapshot.
            let mut retained = self.retained(newest);
            retained.needed.extend(previous.filter(|&last| !self.repairs.was_corrupt(last)));
            self.turn.snapshots.push(SnapshotJob(Job::Prune(retained)));
        }
        self.node.step(now, Input::Persisted { seq });
    }

    /// Handles the result of a snapshot job.
    pub fn snapshot_done(&mut self, now: Instant, done: SnapshotDone<S>) {
        match done.0 {
            Done::Input(input)
            | Done::Restart(input)
            | Done::Full { error: _, response: Some(input) } => {
                self.node.step(now, input);
            }
            Done::Planned(meta) => self.on_snapshot_planned(now, meta),
            Done::Built(meta) => {
                self.end_plan(now, Some(&meta));
                self.reset_state_peak();
                self.unfreeze();
                self.failed_snapshots = FailedSnapshots::default();
                self.node.step(now, Input::LimitKeptBytes(self.bytes_for_peers_max()));
                self.node.step(now, Input::SnapshotBuilt(meta));
                self.on_snapshot_replaced(now);
                self.restart_stale_transfers(now);
            }
            Done::Loaded(meta, state) => {
                assert_eq!(
                    self.loading.take(),
                    Some(meta),
                    "loaded a snapshot that was not requested"
                );
                self.replace_state(*state);
                self.apply_backlog();
                self.report_applied();
            }
            Done::Opened(token) => self.respond(token, Outcome::Done),
            Done::Verified(meta) => self.on_snapshot_verified(meta),
            Done::Corrupt { meta, error, backup } => {
                self.on_corrupt_snapshot(now, meta, error);
                if let Some((token, request)) = backup {
                    self.await_snapshot(token, request);
                }
            }
            Done::LogRead(entries) => self.restore_evicted(&entries),
            Done::Nothing => (),
            Done::Full { error: _, response: None } => {
                self.end_plan(now, None);
                self.unfreeze();
                self.reject_backups();
                self.failed_snapshots.add(now);
                self.make_space_for_snapshot();
                self.transfer_if_peer_needs_snapshot(now);
                self.read_evicted_entries_for_peer();
            }
        }
    }

    /// Takes the work that has accumulated since the last call. Returns an empty turn after the
    /// replica has halted.
    pub fn take(&mut self) -> Turn<S> {
        // The replica's own inputs come first, so that this turn contains their effects.
        self.prepare_to_lead(self.node.now());
        self.schedule_check();
        self.transfer_if_disk_unhealthy();
        self.compact_corrupt_entries();
        let Effects {
            send,
            extensions,
            persist,
            apply,
            mut reads,
            done,
            refused,
            mut snapshots,
            events,
        } = self.node.take_effects();

        // Pass on the messages and the write.
        self.announcer.note_sent(&send);
        self.turn.send = send;
        self.turn.extensions.extend(extensions);
        if let Some(persist) = &persist {
            self.markers.record_write(persist);
        }
        self.turn.persist = persist;
        self.report_unhealthy_disk();

        // Apply the committed entries.
        self.halt_on_contradiction(&events);
        self.backlog.extend(apply);
        if !self.backlog.is_empty() {
            self.apply_backlog();
            self.report_applied();
        }
        self.expire_verification();
        self.limit_history();
        // A reload (which defragments memory) drops the state machine, but the event loop may read
        // the state machine directly when it receives a read response. The reload must therefore
        // start before this turn serves any read. Reads then wait for it to complete.
        self.reload_if_due();

        // Respond to reads, and to requests that the core has completed or rejected.
        reads.retain(|read| read.token != INTERNAL_TOKEN);
        self.reads.record_read_indexes(reads);
        self.serve_ready_reads();
        self.reject_stranded_reads();
        for token in done.into_iter().filter(|token| *token != INTERNAL_TOKEN) {
            self.respond(token, Outcome::Done);
        }
        // No client is waiting for internal requests. The replica retries them later.
        for (token, refusal) in refused.into_iter().filter(|(token, _)| *token != INTERNAL_TOKEN) {
            self.reads.remove(token);
            self.respond(token, Outcome::Refused(refusal.into()));
        }

        snapshots.retain(|command| !self.repairs.blocks(command));
        self.queue_commands(snapshots);
        self.turn.events = events;
        self.open_backups();
        self.throttle_log_for_transfer();
        self.build_snapshot_if_due();
        self.complete_repairs();

        self.turn_limits.end_turn();
        self.audit.end_turn();
        // After a halt, any message or write may be based on incorrect state.
        if self.halt.is_some() {
            self.turn = Turn::default();
        }
        std::mem::take(&mut self.turn)
    }

    /// The deadline for the event loop's next turn.
    pub fn next_deadline(&self) -> Instant {
        if self.halt.is_some() {
            return Instant(u64::MAX);
        }
        if self.has_more_results() {
            return Instant::default(); // Immediately.
        }
        self.node.next_deadline().min(self.verification_deadline())
    }

    /// The applied index. 0 if the replica started without a snapshot and has applied nothing
    /// since.
    pub fn applied(&self) -> Index {
        self.state.applied.index
    }

    /// The current status.
    pub fn status(&self, now: Instant) -> Status {
        Status {
            applied: self.state.applied.index,
            state_hash: self.state.hash,
            checked: self.checked(),
            is_disputed: self.is_disputed(),
            items: self.state.machine.len(),
            sessions: self.state.sessions.len(),
            duplicates: self.duplicates,
            ..Status::from_node(&self.node, now)
        }
    }

    /// The state machine's digest at [`Replica::applied`]. `None` if it has none, or while a
    /// snapshot is being loaded.
    pub fn digest(&self) -> Option<u64> {
        if self.is_loading() { None } else { self.state.machine.digest() }
    }

    /// The consensus node, read-only.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// The state machine, read-only.
    pub fn machine(&self) -> &S {
        &self.state.machine
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.node.leader() == Some(self.node.id())
    }

    /// Rejects reads that may never be served. While no leader is known, a partitioned node or a
    /// removed member may never learn that their index is committed, or verify its state. A dispute
    /// may never be decided either.
    fn reject_stranded_reads(&mut self) {
        if self.node.leader().is_some() && !self.is_disputed() {
            return;
        }
        let servable = if self.is_trusted() { self.node.commit_index() } else { Index(0) };
        for token in self.reads.remove_uncommitted(servable) {
            self.respond(token, Outcome::Refused(Refused::NotLeader { leader: None }));
        }
    }
}

impl<S: StateMachine> Default for Turn<S> {
    fn default() -> Self {
        Self {
            send: Vec::new(),
            extensions: Vec::new(),
            persist: None,
            answers: Vec::new(),
            snapshots: Vec::new(),
            events: Vec::new(),
            repair_events: Vec::new(),
        }
    }
}

impl From<Refusal> for Refused {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::NotLeader { leader } => Self::NotLeader { leader },
            Refusal::Overloaded => Self::Overloaded,
            Refusal::Unknown => Self::OutcomeUnknown,
            Refusal::Transferring { to } => Self::Transferring { to },
            Refusal::Membership(refusal) => Self::Membership(refusal),
            Refusal::Transfer(refusal) => Self::Transfer(refusal),
        }
    }
}
