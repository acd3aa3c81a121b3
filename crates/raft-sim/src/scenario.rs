//! The settings derived from a seed: cluster size, limits, timing and fault classes.
//!
//! This is swarm testing: each seed picks different settings and omits some fault classes, because
//! a fault that is always present can mask other bugs.

pub(crate) mod conditions;
pub(crate) mod drill;
pub(crate) mod priorities;
mod settings;
mod workload;

use std::collections::BTreeSet;
use std::time::Duration;

use raft_core::{ClusterId, Config, Incarnation, Membership, NodeId};
use raft_replica::driver::Limits;
use raft_replica::{FORMAT_VERSION_MAX, KvStore, Options, StateMachine as _};

use crate::rng::Rng;
use conditions::Conditions;
use drill::Drill;
use priorities::Priorities;
pub(crate) use workload::Workload;

/// The time within which all members must converge once faults and client operations have stopped.
pub(crate) const CONVERGENCE_TIMEOUT_US: u64 = 30_000_000;

/// The maximum number of machines in a cluster.
const MACHINES_MAX: u64 = 7;

/// A fault class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// A node loses power between two events.
    Power,
    /// A node loses power during a disk operation.
    Fuse,
    /// An fsync fails, and the operating system drops the unwritten data.
    SyncError,
    /// A process is killed. The page cache survives.
    Kill,
    /// All nodes crash simultaneously.
    AllDown,
    /// A node is paused for a while.
    Pause,
    /// The network is partitioned in two.
    Partition,
    /// The leader is isolated, or a single link is cut in one direction.
    Cut,
    /// Messages are lost or duplicated.
    Loss,
    /// Messages are reordered.
    Reorder,
    /// A disk is slow for a while.
    SlowDisk,
    /// Clocks drift.
    Drift,
    /// A disk stalls for a while.
    Stall,
    /// A node is falsely notified that a peer is down.
    FalseHint,
    /// A member's disk is permanently lost, and replaced with a new one.
    DiskLost,
    /// A write fails.
    WriteError,
    /// A read fails.
    ReadError,
    /// A disk is full for a while.
    Full,
    /// A file is corrupted, truncated or deleted.
    Rot,
    /// All messages to and from a node are held back.
    Clog,
    /// Several nodes are clogged one by one, and unclogged in a different order.
    Swizzle,
    /// A second process runs on a copy of a node's disk.
    Copy,
    /// The quorum is permanently lost, and the operator bootstraps a new cluster from a survivor.
    MajorityLost,
    /// A node restarts from a backup of its disk, or from an up-to-date copy.
    Revert,
}

impl Fault {
    const ALL: &[Self] = &[
        Self::Power,
        Self::Fuse,
        Self::SyncError,
        Self::Kill,
        Self::AllDown,
        Self::Pause,
        Self::Partition,
        Self::Cut,
        Self::Loss,
        Self::Reorder,
        Self::SlowDisk,
        Self::Drift,
        Self::Stall,
        Self::FalseHint,
        Self::DiskLost,
        Self::WriteError,
        Self::ReadError,
        Self::Full,
        Self::Rot,
        Self::Clog,
        Self::Swizzle,
        Self::Copy,
        Self::MajorityLost,
        Self::Revert,
    ];

    /// Whether the fault is present during the whole run.
    pub fn is_constant(self) -> bool {
        matches!(self, Self::Loss | Self::Reorder | Self::Drift)
    }

    /// Whether the fault affects the entire cluster or a disk's identity. Such faults are generated
    /// separately.
    pub fn is_singular(self) -> bool {
        matches!(self, Self::Copy | Self::MajorityLost | Self::Revert)
    }
}

/// The operator's behaviour.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Habits {
    /// Whether the operator adds, removes, promotes and demotes members.
    pub changes: bool,
    /// Whether the operator asks leaders to transfer leadership.
    pub transfers: bool,
    /// The mean time between two commands.
    pub gap_us: u64,
}

/// A defect injected into the environment, which an invariant must catch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sabotage {
    /// Disks acknowledge fsyncs without persisting anything.
    LyingDisks,
    /// The network turns rejected votes into granted votes.
    ForgedVotes,
    /// The network alters entries in flight.
    ForgedEntries,
}

impl Sabotage {
    const ALL: &[Self] = &[Self::LyingDisks, Self::ForgedVotes, Self::ForgedEntries];
}

/// The settings derived from a seed.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The seed.
    pub seed: u64,
    /// How long the simulator injects faults, in simulated microseconds.
    pub faults_us: u64,
    /// The enabled fault classes.
    pub faults: BTreeSet<Fault>,
    /// The mean time between faults.
    pub fault_gap_us: u64,
    /// The number of initial members.
    pub nodes: u64,
    /// The number of learners among them. These are the last nodes.
    pub learners: u64,
    /// The number of machines that may join.
    pub spares: u64,
    /// The operator's behaviour.
    pub habits: Habits,
    /// The fraction of peers that are notified when a process exits, in thousandths.
    pub hints_permille: u64,
    /// The client numbers.
    pub clients: BTreeSet<u64>,
    /// The maximum number of operations that each client starts during the fault phase.
    pub client_ops: u64,
    /// The number of keys.
    pub keys: u64,
    /// The number of additional bytes in each value.
    pub padding: usize,
    /// The maximum state size during the fault phase, or `u64::MAX` for no quota. A quota also
    /// implies a small memory budget.
    pub quota: u64,
    /// The machine with a slow disk throughout the fault phase, or 0 for none.
    pub slow_machine: u64,
    /// Whether the run ends with a majority of the initial members starting on empty disks
    /// alongside a survivor.
    pub(crate) wipes_initial_members: bool,
    /// The WAN and disk latency under which the cluster must stay available at the end.
    pub(crate) conditions: Conditions,
    /// The drill with which the run ends.
    pub(crate) drill: Option<Drill>,
    /// The bandwidth of each link during the fault phase in bytes per second, or 0 for no limit.
    pub(crate) bandwidth: u64,
    /// The maximum client think time between operations.
    pub think_us: u64,
    /// The minimum and maximum message latency.
    pub delay_us: (u64, u64),
    /// The message loss rate, in thousandths.
    pub loss_permille: u64,
    /// The minimum and maximum write latency, including fsync.
    pub write_us: (u64, u64),
    /// The minimum and maximum delay before a replica is notified of a completed write.
    pub notice_us: (u64, u64),
    /// The defect injected by a test.
    pub sabotage: Option<Sabotage>,
    /// The cluster's initial format version.
    pub format_version: u32,
    /// Whether clients have identities, and an intruder tries to hijack their sessions.
    pub has_names: bool,
    /// The applications that use transactions, watches and leases.
    pub(crate) workload: Workload,
    /// The limits of the driver's queues.
    pub(crate) driver_limits: Limits,
    /// The memory for in-flight large writes, and for held appends.
    pub(crate) buffer_bytes: usize,
    /// Whether the processes come under memory pressure during the fault phase.
    pub(crate) has_memory_peaks: bool,
    /// The nodes that ask their leader for delegations, as if they had watchers.
    pub(crate) subscribers: BTreeSet<u64>,
    /// The machines' leader priorities.
    pub(crate) priorities: Priorities,
    template: Options,
}

impl Scenario {
    /// Generates the settings for `seed`.
    pub fn draw(seed: u64) -> Self {
        let mut rng = Rng::stream(seed, "scenario");
        let rng = &mut rng;
        let plain = Self::plain();
        let nodes = rng.pick(&[3, 3, 3, 3, 3, 5, 5, 5, 4, 4, 6, 7, 2, 1]);
        let changes = rng.chance(700);
        let mut scenario = Self {
            seed,
            faults_us: rng.between(4, 12) * 1_000_000,
            // Each fault class is enabled only in some seeds, and some seeds have hardly any
            // faults.
            faults: draw_faults(seed, rng),
            wipes_initial_members: Rng::stream(seed, "has empty founders").chance(300),
            fault_gap_us: rng.pick(&[150_000, 400_000, 900_000, 4_000_000]),
            nodes,
            learners: if rng.chance(300) { rng.between(0, nodes / 2) } else { 0 },
            spares: if changes { rng.between(0, MACHINES_MAX - nodes) } else { 0 },
            habits: Habits {
                changes,
                transfers: rng.chance(500),
                gap_us: rng.pick(&[60_000, 250_000, 1_000_000]),
            },
            hints_permille: rng.pick(&[0, 500, 1_000]),
            // With many clients, an isolated leader has many failing requests.
            clients: (1..=rng.pick(&[1, 2, 2, 3, 3, 4, 4, 12, 12, 12])).collect(),
            client_ops: u64::MAX,
            keys: rng.between(1, 4),
            padding: rng.pick(&[0, 0, 600, 3_000]),
            think_us: rng.pick(&[2_000, 20_000, 100_000]),
            delay_us: (rng.between(50, 200), rng.pick(&[300, 2_000, 8_000])),
            loss_permille: rng.pick(&[10, 50, 200]),
            write_us: rng.pick(&[(50, 400), (500, 5_000), (5_000, 30_000)]),
            notice_us: (1, rng.pick(&[100, 3_000, 50_000])),
            drill: Drill::for_seed(seed),
            bandwidth: Rng::stream(seed, "bandwidth").pick(&[0, 0, 0, 0, 20_000, 500_000]),
            ..plain
        };
        scenario.draw_limits(rng);
        scenario.draw_driver_limits();
        scenario.draw_quota();
        scenario.draw_slow_machine();
        scenario.draw_format_version();
        scenario.draw_conditions();
        scenario.draw_priorities();
        if !scenario.can_serve_many_clients() {
            scenario.clients.retain(|&number| number <= 4);
        }
        // Applications add history to the snapshots, so skip them if the snapshots already need
        // larger chunks to arrive in time.
        if !scenario.enlarge_chunks() {
            scenario.draw_workload();
        }
        scenario.update_derived();
        scenario
    }

    /// Enlarges the snapshot chunks until a transfer takes at most half the convergence timeout, so
    /// that a second leader can start over.
    ///
    /// A leader sends one chunk at a time. Returns whether the chunks were too small.
    fn enlarge_chunks(&mut self) -> bool {
        // A client's sessions cache about three responses that contain a value.
        let size = (self.keys + 3 * self.clients.len() as u64) * self.padding as u64;
        // The average time per chunk: two messages, two disk operations with their notifications,
        // and retransmissions.
        let retransmissions_us = self.loss_permille * 200;
        let (_, delay_max_us) = self.delay_us;
        let (write_min_us, write_max_us) = self.write_us;
        let (_, notice_max_us) = self.notice_us;
        let round_us =
            delay_max_us + write_min_us + write_max_us + notice_max_us + retransmissions_us;

        let needed =
            usize::try_from(size * round_us / (CONVERGENCE_TIMEOUT_US / 2)).unwrap_or(usize::MAX);
        let chunk = &mut self.template.core.snapshot_chunk_bytes;
        let is_too_small = *chunk < needed;
        if is_too_small {
            *chunk = needed;
        }
        is_too_small
    }

    /// Picks a quota that the data will hit. Most seeds have none.
    fn draw_quota(&mut self) {
        let mut rng = Rng::stream(self.seed, "quota");
        if rng.chance(120) {
            let padding = u64::try_from(self.padding).unwrap_or(u64::MAX);
            let overhead = KvStore::default().item_overhead();
            self.quota = self.keys * (overhead + 8 + rng.between(0, padding));
        }
    }

    /// Picks a machine with a slow disk, and clients that keep it busy. Most seeds have none.
    fn draw_slow_machine(&mut self) {
        let mut rng = Rng::stream(self.seed, "slow machine");
        let (_, write_max_us) = self.write_us;
        if self.nodes >= 3 && write_max_us <= 5_000 && rng.chance(150) {
            self.slow_machine = rng.between(1, self.nodes);
            self.think_us = self.think_us.min(20_000);
        }
    }

    /// A machine's constant disk slowdown factor during the fault phase. A slow disk's fsyncs take
    /// up to a third of an election timeout.
    pub(crate) fn disk_slowdown(&self, id: NodeId) -> u64 {
        let (_, write_max_us) = self.write_us;
        let factor = self.election_us() / 3 / write_max_us.max(1);
        if id.0 == self.slow_machine { factor.max(1) } else { 1 }
    }

    /// The number of entries after which a node takes a snapshot.
    pub(crate) fn snapshot_entries(&self) -> u64 {
        self.template.snapshot_entries
    }

    /// Picks the format version of the binary that bootstraps the cluster. Half of the clusters
    /// start at the latest version.
    fn draw_format_version(&mut self) {
        let mut rng = Rng::stream(self.seed, "level");
        if rng.chance(500) {
            self.format_version = rng.pick(&(1..FORMAT_VERSION_MAX).collect::<Vec<_>>());
        }
        self.has_names = rng.chance(500);
    }

    /// Picks limits small enough that the cluster often hits them.
    fn draw_limits(&mut self, rng: &mut Rng) {
        let election = rng.between(100, 300);
        let core = &mut self.template.core;
        core.heartbeat = Duration::from_millis(election / rng.between(3, 8));
        core.election_timeout = Duration::from_millis(election);
        core.election_jitter = Duration::from_millis(rng.between(election / 2, election * 2));
        core.append_bytes_max = rng.pick(&[64, 1 << 10, 1 << 20]);
        core.append_entries_max = rng.pick(&[1, 4, 64, 4096]);
        core.inflight_messages_max = rng.pick(&[1, 2, 8]);
        core.inflight_bytes_max = rng.pick(&[256, 8 << 20]);
        core.uncommitted_bytes_max = rng.pick(&[2 << 10, 64 << 20, 64 << 20]);
        core.snapshot_chunk_bytes = rng.pick(&[60, 60, 300, 2_000, 1 << 20]);
        core.trailing_entries = rng.pick(&[0, 0, 3, 20, 100]);
        core.fast_failover = rng.chance(700);
        core.failover_stagger = Duration::from_millis(rng.between(1, 30));
        core.transfer_lag_bytes_max = rng.pick(&[0, 2 << 10, 8 << 20]);
        core.apply_bytes_max = rng.pick(&[64, 1 << 20, 1 << 20]);
        core.apply_lag_bytes_max = rng.pick(&[4 << 10, 32 << 20]);
        self.template.segment_bytes = rng.pick(&[8 << 10, 16 << 10, 64 << 10]);
        self.template.snapshot_entries = rng.pick(&[3, 3, 20, 60, 200]);
        self.template.snapshot_bytes = rng.pick(&[500, 1 << 20]);
        self.template.session_ttl_ms = rng.pick(&[300, 2_000, 60_000]);
        self.template.check_interval = Duration::from_millis(rng.pick(&[300, 2_000, 30_000]));
    }

    /// Picks driver limits that some seeds reach.
    fn draw_driver_limits(&mut self) {
        let mut rng = Rng::stream(self.seed, "driver limits");
        let limits = &mut self.driver_limits;
        limits.wal_backlog = rng.pick(&[4, 16, limits.wal_backlog, limits.wal_backlog]);
        limits.parked_bytes = rng.pick(&[1 << 10, limits.parked_bytes, limits.parked_bytes]);
        self.buffer_bytes = rng.pick(&[256, self.buffer_bytes]);
        limits.unpaced_bytes = rng.pick(&[1 << 10, limits.unpaced_bytes]);
        self.has_memory_peaks = rng.chance(200);
        let permille = rng.pick(&[0, 500, 1_000]);
        self.subscribers = (1..=MACHINES_MAX).filter(|_| rng.chance(permille)).collect();
    }

    /// Whether a message can hold more than a few entries. If not, many clients send more requests
    /// than the cluster can process before they time out, and the overload never clears.
    fn can_serve_many_clients(&self) -> bool {
        let core = &self.template.core;
        core.append_entries_max >= 8 && (8 << 10) <= core.append_bytes_max
    }

    /// The baseline: three nodes, one client, no faults, and limits that are never reached. A plan
    /// only needs to list the settings that differ from it.
    pub fn plain() -> Self {
        let mut plain = Self {
            seed: 0,
            faults_us: 5_000_000,
            faults: BTreeSet::new(),
            fault_gap_us: 1_000_000,
            nodes: 3,
            learners: 0,
            spares: 0,
            habits: Habits { changes: false, transfers: false, gap_us: 250_000 },
            hints_permille: 0,
            clients: BTreeSet::from([1]),
            client_ops: u64::MAX,
            keys: 1,
            padding: 0,
            quota: u64::MAX,
            slow_machine: 0,
            wipes_initial_members: false,
            conditions: Conditions::default(),
            drill: None,
            bandwidth: 0,
            think_us: 20_000,
            delay_us: (100, 300),
            loss_permille: 0,
            write_us: (50, 400),
            notice_us: (1, 100),
            sabotage: None,
            format_version: FORMAT_VERSION_MAX,
            has_names: false,
            workload: Workload::default(),
            driver_limits: Limits::default(),
            buffer_bytes: usize::MAX,
            has_memory_peaks: false,
            subscribers: BTreeSet::new(),
            priorities: Priorities::default(),
            template: options(),
        };
        plain.update_derived();
        plain
    }

    /// Updates the values that are derived from the settings.
    fn update_derived(&mut self) {
        let seed = self.seed;
        self.template.cluster = ClusterId(Rng::stream(seed, "cluster").draw());
        self.template.core.cluster = self.template.cluster;
        let first_learner = self.nodes - self.learners + 1;
        self.template.bootstrap = Membership {
            learners: (first_learner..=self.nodes).map(NodeId).collect(),
            ..Membership::of_voters((1..first_learner).map(NodeId))
        };
    }

    /// Whether this fault class is enabled.
    pub fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    /// Whether the state size is limited.
    pub(crate) fn has_quota(&self) -> bool {
        self.quota != u64::MAX
    }

    /// The cluster ID, which stands in for the hash of the cluster name.
    pub fn cluster(&self) -> ClusterId {
        self.template.cluster
    }

    /// Switches to a different cluster with these members.
    pub fn found_anew(&mut self, cluster: ClusterId, members: Membership) {
        self.template.cluster = cluster;
        self.template.core.cluster = cluster;
        self.template.bootstrap = members;
    }

    /// The IDs of all machines.
    pub fn ids(&self) -> Vec<NodeId> {
        (1..=self.nodes + self.spares).map(NodeId).collect()
    }

    /// The cluster's initial membership.
    pub fn bootstrap(&self) -> &Membership {
        &self.template.bootstrap
    }

    /// The minimum election timeout, in microseconds.
    pub fn election_us(&self) -> u64 {
        u64::try_from(self.template.core.election_timeout.as_micros()).unwrap_or(u64::MAX)
    }

    /// The options for starting a node. `fresh` is the seed of all values that must differ between
    /// starts.
    pub fn options(&self, id: NodeId, fresh: u64) -> Options {
        let mut options = self.template.clone();
        options.id = id;
        options.fresh_incarnation = Incarnation(fresh);
        options.core.seed = fresh;
        options.core.priority = self.priorities.of(id);
        options
    }
}

/// Picks the fault classes. Each class is absent from some seeds, and some seeds omit most classes.
fn draw_faults(seed: u64, rng: &mut Rng) -> BTreeSet<Fault> {
    let permille = rng.pick(&[150, 500, 500, 700]);
    let (singular, usual): (Vec<Fault>, Vec<Fault>) =
        Fault::ALL.iter().copied().partition(|fault| fault.is_singular());
    let mut faults: BTreeSet<Fault> = usual.into_iter().filter(|_| rng.chance(permille)).collect();
    let mut singular_rng = Rng::stream(seed, "singular faults");
    faults.extend(singular.into_iter().filter(|_| singular_rng.chance(300)));
    faults
}

fn options() -> Options {
    let cluster = ClusterId(0);
    let id = NodeId(0);
    Options {
        cluster,
        cluster_name: "simulated".to_owned(),
        id,
        bootstrap: Membership::default(),
        fresh_incarnation: Incarnation(0),
        core: Config::new(cluster, id, Incarnation(0)),
        segment_bytes: 64 << 10,
        snapshot_entries: 10_000,
        snapshot_bytes: 1 << 20,
        session_ttl_ms: 60_000,
        check_interval: Duration::from_secs(30),
        is_copy: false,
        memory_budget: u64::MAX,
        record: None,
    }
}
