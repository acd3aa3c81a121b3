//! A simulated machine, with its disk and process.
//!
//! The process has the server's driver, which runs in *turns* (event loop iterations), a WAL
//! writer, and a worker for snapshot files and segments. Each takes simulated time, and a crash can
//! interrupt any of them.

mod backups;
mod controls;
mod corruption;
mod disk_copies;
mod log_length;
mod memory;
mod note;
mod process;
mod requests;
mod store;
mod turn;
mod work;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use raft_core::{
    ClusterId, Incarnation, Index, Instant, LogId, Membership, Node, NodeId, RoleName, Term,
};
use raft_replica::{Disk, DiskShare, Opened, Replica, open_at_format_version};

use crate::agenda::{Arrival, Env, Event, Life, Party, Sender};
use crate::disk::SimDisk;
use crate::invariants::{View, Violation};
use crate::machine::SimStore;
use crate::rng::Rng;
use crate::scenario::{Fault, Sabotage, Scenario};
use crate::sometimes::Mark;
use backups::Backup;
pub use backups::Revert;
pub(crate) use memory::Heap;
use process::Process;

/// The directory for a node's data.
const ROOT: &str = "/";

/// A machine.
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent")]
pub struct Host {
    /// The node on this machine.
    pub id: NodeId,
    /// The machine's address. Peers expect each member at the machine with the same ID.
    pub at: NodeId,
    /// The group whose invariants apply to this machine's process.
    pub party: Party,
    /// The cluster to which the disk belongs.
    cluster: ClusterId,
    disk: SimDisk,
    /// `None` while the node is down.
    process: Option<Process>,
    life: Life,
    /// The time until which the machine is paused.
    paused_until: u64,
    /// The time of the next scheduled turn.
    wake_at: Option<u64>,
    clock: Clock,
    /// Randomness for this machine's faults.
    rng: Rng,
    /// Randomness for this machine's latencies.
    latency_rng: Rng,
    /// The disk's slowdown factor.
    slowdown: u64,
    /// The minimum slowdown factor during the fault phase.
    slowdown_min: u64,
    /// The time until which the disk is stalled.
    stalled_until: u64,
    /// A quota that a drill has set, which also applies outside the fault phase.
    quota_max: u64,
    disk_share: DiskShare,
    /// The last known leader.
    last_leader: Option<NodeId>,
    /// The last log index before the latest truncation. Cleared once the log grows past it.
    end_before_truncation: Option<Index>,
    /// The term that the node led when it was paused for longer than an election takes.
    paused_as_leader_in: Option<Term>,
    /// The membership that the node assumes while its disk is empty.
    bootstrap: Membership,
    /// Whether the disk was ever replaced.
    was_disk_replaced: bool,
    /// Whether the disk has ever corrupted or lost data.
    has_bad_disk: bool,
    /// Whether the WAL has gone idle or was closed since its last write. Otherwise, recovery cannot
    /// tell corruption in that write from a torn write.
    is_wal_settled: bool,
    /// Whether the last start failed on a corrupt file.
    refuses_to_start: bool,
    /// The incarnation of the last process on this disk.
    disk_incarnation: Option<Incarnation>,
    /// Whether the next start detects that the directory is a copy.
    is_copy: bool,
    /// The committed entry that the next process recalls.
    committed: LogId,
    /// The backups of the current disk, oldest first.
    backups: Vec<Backup>,
    /// The nodes in the cluster file, unless the operator keeps it up to date.
    listed_nodes: Option<BTreeSet<NodeId>>,
    /// Whether the machine is powered on.
    is_on: bool,
}

/// A clock with an offset and drift.
struct Clock {
    start_us: u64,
    /// The rate, in millionths of real time.
    speed: u64,
    /// The wall clock skew.
    wall_ms: u64,
}

/// How a process terminates.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// The machine loses power. Unsynced data may be lost.
    Power,
    /// The process exits or is killed. All written data survives.
    Kill,
}

impl Host {
    /// A machine with an empty disk. Its process is not started.
    pub fn new(scenario: &Scenario, id: NodeId) -> Self {
        let mut rng = Rng::stream(scenario.seed, &format!("host {id}"));
        let drift = if scenario.has(Fault::Drift) { 200_000 } else { 0 };
        let bootstrap = scenario.bootstrap();
        let is_initial_member = bootstrap.contains(id);
        Self {
            id,
            at: id,
            party: Party::Cluster,
            cluster: scenario.cluster(),
            disk: empty_disk(scenario),
            process: None,
            life: 0,
            paused_until: 0,
            wake_at: None,
            clock: Clock {
                start_us: rng.between(0, 1 << 40),
                speed: rng.between(1_000_000 - drift, 1_000_000 + drift),
                wall_ms: rng.between(0, 3_000),
            },
            rng,
            latency_rng: Rng::stream(scenario.seed, &format!("timing {id}")),
            slowdown: scenario.disk_slowdown(id),
            slowdown_min: scenario.disk_slowdown(id),
            stalled_until: 0,
            quota_max: u64::MAX,
            disk_share: DiskShare::UNLIMITED,
            last_leader: None,
            end_before_truncation: None,
            paused_as_leader_in: None,
            bootstrap: if is_initial_member { bootstrap.clone() } else { Membership::default() },
            was_disk_replaced: false,
            has_bad_disk: false,
            is_wal_settled: false,
            refuses_to_start: false,
            disk_incarnation: None,
            is_copy: false,
            committed: LogId::ZERO,
            backups: Vec::new(),
            listed_nodes: None,
            is_on: is_initial_member,
        }
    }

    /// The incarnation, if the process is running.
    pub fn incarnation(&self) -> Option<Incarnation> {
        self.replica().map(|replica| replica.node().incarnation())
    }

    /// The incarnation of the last process on this disk.
    pub(crate) fn disk_incarnation(&self) -> Option<Incarnation> {
        self.disk_incarnation
    }

    /// Whether the node starts as an initial member while its disk is empty.
    pub(crate) fn is_initial_member(&self) -> bool {
        !self.bootstrap.is_empty()
    }

    /// Whether the machine is powered on.
    pub fn is_on(&self) -> bool {
        self.is_on
    }

    /// Powers the machine on or off.
    pub fn switch(&mut self, on: bool) {
        self.is_on = on;
    }

    /// Replaces the disk with an empty one. The node then starts as a non-member.
    pub fn wipe(&mut self, env: &mut Env) {
        if self.process.is_some() {
            self.end(env, End::Power);
        }
        env.witness.trace.note(env.now_us, format_args!("{} gets an empty disk", self.id));
        env.witness.on_wipe(self.id);
        self.disk = empty_disk(&env.scenario);
        self.party = Party::Cluster;
        self.cluster = env.scenario.cluster();
        self.bootstrap = Membership::default();
        self.was_disk_replaced = true;
        self.disk_incarnation = None;
        self.is_copy = false;
        self.backups.clear();
        self.refuses_to_start = false;
    }

    /// Replaces the disk with an empty one. The node then starts as an initial member again.
    pub fn wipe_initial_member(&mut self, env: &mut Env) {
        self.wipe(env);
        self.bootstrap = env.scenario.bootstrap().clone();
    }

    /// Whether the machine is paused.
    pub fn is_paused(&self, env: &Env) -> bool {
        env.now_us < self.paused_until
    }

    /// The replica, if the process is running.
    pub fn replica(&self) -> Option<&Replica<SimStore>> {
        self.process.as_ref().map(Process::replica)
    }

    /// The process, as other machines see it.
    pub fn sender(&self) -> Sender {
        Sender { at: self.at, life: self.life }
    }

    /// The current process generation.
    pub fn life(&self) -> Life {
        self.life
    }

    /// Starts the process, unless it is already running or the machine is powered off.
    pub fn start(&mut self, env: &mut Env) -> Result<(), Violation> {
        if self.process.is_some() || !self.is_on {
            return Ok(());
        }
        self.life += 1;
        self.refuses_to_start = false;
        if !self.is_wal_settled {
            self.disk.restore_last_write();
        }
        if env.faulty && env.scenario.has(Fault::Fuse) && self.rng.chance(250) {
            self.disk.light_fuse(self.rng.between(0, 25));
        }

        let mut options = env.scenario.options(self.id, self.rng.draw());
        options.bootstrap.clone_from(&self.bootstrap);
        options.is_copy = self.is_copy;
        options.cluster = self.cluster;
        options.core.cluster = self.cluster;
        let disk: Arc<dyn Disk> = Arc::new(self.disk.clone());
        let now = self.clock.local(env.now_us);
        let dir = Path::new(ROOT).join(format!("{}", self.id));
        let empty = SimStore::empty(env.scenario.workload);

        let opened = match open_at_format_version(
            &disk,
            &dir,
            options,
            env.scenario.format_version,
            empty,
            now,
        ) {
            Ok(mut opened) => {
                opened.replica.free_state_before_loading(empty);
                opened.replica.recall_commit(self.committed);
                self.limit_history(&env.scenario, &mut opened.replica);
                opened
            }
            Err(error) if self.disk.has_failed() || self.disk.ran_full() => {
                let full = !self.disk.has_failed();
                let mark = if full { Mark::FullAtStart } else { Mark::CrashedInOpen };
                env.witness.sometimes.hit(mark);
                env.witness
                    .trace
                    .note(env.now_us, format_args!("{} cannot start: {error}", self.id));
                self.crash_and_restart(env);
                return Ok(());
            }
            Err(error) if self.disk.was_corrupted() => {
                env.witness.sometimes.hit(Mark::RotRefused);
                self.refuses_to_start = true;
                env.witness
                    .trace
                    .note(env.now_us, format_args!("{} cannot start: {error}", self.id));
                return Ok(());
            }
            Err(error) => {
                let description = format!("{} cannot start: {error}", self.id);
                return Err(Violation::named("nodes start from intact disks")(description));
            }
        };
        self.on_started(env, opened)
    }

    fn on_started(&mut self, env: &mut Env, opened: Opened<SimStore>) -> Result<(), Violation> {
        let Opened { replica, report, .. } = &opened;
        env.witness.trace.note(
            env.now_us,
            format_args!(
                "{} started: term {} log {}..{} snapshot {}{}",
                self.id,
                replica.node().term(),
                replica.node().first_index(),
                replica.node().last(),
                report.snapshot,
                if report.log.cut.is_some() { ", tail cut" } else { "" }
            ),
        );
        if report.log.cut.is_some() {
            env.witness.sometimes.hit(Mark::TailCut);
        }
        if replica.node().membership().is_joint() {
            env.witness.sometimes.hit(Mark::OpenedJoint);
        }
        if report.snapshot.0 > 0 && report.snapshot < report.last {
            env.witness.sometimes.hit(Mark::OpenedOnSnapshot);
        }
        let view = View { id: self.id, life: self.life, replica };
        env.witness.on_start(&view, report)?;
        env.witness.on_turn(&view)?;
        self.disk_incarnation = Some(report.incarnation);
        self.is_copy = false;
        self.disk.forget_deleted_active_segment();
        self.is_wal_settled = false;
        self.process = Some(Process::new(opened, &env.scenario, self.life));
        self.wake_at = None;
        self.last_leader = None;
        self.end_before_truncation = None;
        self.schedule_preallocation(env);
        self.schedule_idle_work(env);
        self.schedule_wake(env, env.now_us);
        Ok(())
    }

    /// Terminates the process, if it is running.
    pub fn end(&mut self, env: &mut Env, mode: End) {
        let ended = self.process.take();
        let is_receiving = |process: &Process| process.snapshots.arriving().is_some();
        let interrupted = ended.as_ref().is_some_and(is_receiving);
        env.witness.sometimes.add(Mark::SnapshotBrokenOff, u64::from(interrupted));
        let has_pending_hard_state =
            |process: &Process| process.writes.iter().any(|write| write.hard_state.is_some());
        if mode == End::Power && ended.as_ref().is_some_and(has_pending_hard_state) {
            env.witness.sometimes.hit(Mark::PromiseLost);
        }
        drop(ended);

        self.disk.calm();
        self.paused_until = 0;
        self.stalled_until = 0;
        self.paused_as_leader_in = None;
        env.witness.pending.ended(self.id);
        env.witness.trace.note(env.now_us, format_args!("{} stops: {mode:?}", self.id));
        match mode {
            End::Kill => {
                self.notify_peers(env);
                env.witness.sometimes.hit(Mark::Killed);
            }
            End::Power => {
                let loss = self.disk.lose_power(&mut self.rng);
                let sometimes = &mut env.witness.sometimes;
                sometimes.hit(Mark::PowerLost);
                sometimes.add(Mark::WriteTorn, loss.torn);
                sometimes.add(Mark::UnsyncedLost, u64::from(loss.lost != 0));
            }
        }
    }

    /// Notifies the peers that the process has exited.
    ///
    /// The operating system closes its connections and refuses new ones, so peers notice quickly
    /// unless they are partitioned. A machine without power sends nothing.
    fn notify_peers(&mut self, env: &mut Env) {
        if self.party == Party::Copies {
            return; // The original process still responds at the member's address.
        }
        for id in env.scenario.ids() {
            let is_notified = self.rng.chance(env.scenario.hints_permille);
            if id != self.id && is_notified && !env.network.is_cut(self.id, id) {
                let delay = self.rng.between(100, 15_000);
                env.after(delay, Event::Arrive(id, Arrival::PeerDown(self.id)));
            }
        }
    }

    /// Terminates the process after a disk failure, and schedules a restart.
    fn crash_and_restart(&mut self, env: &mut Env) {
        // If the power did not fail, the process exits by itself.
        let mode = if self.disk.is_burnt() {
            self.rng.pick(&[End::Power, End::Power, End::Kill])
        } else {
            let marks = &mut env.witness.sometimes;
            marks.hit(Mark::DiskFailed);
            marks.add(Mark::SyncFailed, u64::from(self.disk.sync_has_failed()));
            End::Kill
        };
        self.end(env, mode);
        let downtime = self.rng.between(1_000, 1_000_000);
        env.after(downtime, Event::Start(self.at));
    }

    /// The disk, so that a caller can inject faults.
    pub fn disk(&self) -> &SimDisk {
        &self.disk
    }

    /// Pauses the machine. Returns whether the node is the leader and the pause is long enough for
    /// an election.
    pub fn pause(&mut self, env: &Env, duration_us: u64) -> bool {
        self.paused_until = env.now_us + duration_us;
        let node = self.replica().map(Replica::node);
        let led_term = node.filter(|node| node.role() == RoleName::Leader).map(Node::term);
        self.paused_as_leader_in =
            if env.scenario.election_us() < duration_us { led_term } else { None };
        self.paused_as_leader_in.is_some()
    }

    /// Makes the disk slower than usual by this factor.
    pub fn slow_down(&mut self, factor: u64) {
        self.slowdown = factor.max(self.slowdown_min);
    }

    /// Stalls all disk operations until this time.
    pub fn stall(&mut self, until_us: u64) {
        self.stalled_until = until_us;
    }

    /// Clears all faults on this machine.
    pub fn heal(&mut self) {
        self.disk.calm();
        self.disk.limit(None);
        self.paused_until = 0;
        self.stalled_until = 0;
        self.slowdown = 1;
        self.slowdown_min = 1;
    }
}

impl Clock {
    fn local(&self, now_us: u64) -> Instant {
        Instant(self.start_us + now_us * self.speed / 1_000_000)
    }

    /// The earliest time at which the clock reads `instant`.
    fn global(&self, instant: Instant) -> u64 {
        let elapsed = instant.0.saturating_sub(self.start_us);
        (elapsed * 1_000_000).div_ceil(self.speed)
    }
}

fn empty_disk(scenario: &Scenario) -> SimDisk {
    let disk = SimDisk::new(Path::new(ROOT));
    if scenario.sabotage == Some(Sabotage::LyingDisks) {
        disk.lie();
    }
    disk
}
