//! The settings that follow from a seed: the size of the cluster, its limits and timing, and the
//! classes of faults. Every seed draws its own settings and leaves out some classes of faults,
//! because a fault that is always present can hide other bugs.

pub(crate) mod conditions;
mod settings;
mod workload;

use std::collections::BTreeSet;
use std::time::Duration;

use raft_core::{ClusterId, Config, Incarnation, Membership, NodeId};
use raft_replica::{KvStore, LEVEL_MAX, Options, StateMachine as _};

use crate::rng::Rng;
use conditions::Conditions;
pub(crate) use workload::Workload;

/// The time within which all members must agree after all faults and all client operations have ended.
pub(crate) const CONVERGENCE_US: u64 = 30_000_000;

/// The maximum number of machines of a cluster.
const MACHINES_MAX: u64 = 7;

/// A class of faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The power of a node fails between two events.
    Power,
    /// The power of a node fails in the middle of a disk operation.
    Fuse,
    /// A sync fails, and the operating system forgets the unwritten data.
    SyncError,
    /// A process is killed. The operating system keeps the file contents in its memory.
    Kill,
    /// All nodes end at the same instant.
    AllDown,
    /// A node is paused for a while.
    Pause,
    /// A partition divides the network into two parts.
    Partition,
    /// The leader is cut off, or a single link in one direction.
    Cut,
    /// Messages are lost or arrive twice.
    Loss,
    /// Messages overtake each other.
    Reorder,
    /// A disk is slow for a while.
    SlowDisk,
    /// Clocks run at different speeds.
    Drift,
    /// A disk completes no operation for a while.
    Stall,
    /// A node is told that a process is gone, although it is not.
    FalseHint,
    /// A member's disk is lost for good; a new one takes its place.
    DiskLost,
    /// A write fails.
    WriteError,
    /// A read fails.
    ReadError,
    /// A disk is full for a while.
    Full,
    /// A bit flips on the disk of a stopped node.
    Rot,
    /// All messages from and to a node wait.
    Clog,
    /// Several nodes are clogged in turn, and released in a different order.
    Swizzle,
    /// A second process runs on a copy of a node's disk.
    Copy,
    /// A majority is lost for good, and the operator founds a new cluster from a survivor.
    MajorityLost,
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
    ];

    /// Whether the fault is present during the whole run.
    pub fn is_constant(self) -> bool {
        matches!(self, Self::Loss | Self::Reorder | Self::Drift)
    }

    /// Whether the fault concerns the cluster as a whole or the identity of a disk. The plan draws
    /// such faults separately.
    pub fn is_singular(self) -> bool {
        matches!(self, Self::Copy | Self::MajorityLost)
    }
}

/// The operator's habits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Habits {
    /// Whether the operator adds, removes, promotes and demotes members.
    pub changes: bool,
    /// Whether the operator asks leaders to transfer leadership.
    pub transfers: bool,
    /// The mean time between two commands.
    pub gap_us: u64,
}

/// A deliberate error of the simulated world that an invariant must notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sabotage {
    /// Disks report syncs as done and keep nothing.
    LyingDisks,
    /// The network turns refused votes into granted votes.
    ForgedVotes,
    /// The network changes entries on their way.
    ForgedEntries,
}

impl Sabotage {
    const ALL: &[Self] = &[Self::LyingDisks, Self::ForgedVotes, Self::ForgedEntries];
}

/// The settings that follow from a seed.
#[derive(Clone, Debug)]
pub struct Scenario {
    /// The seed.
    pub seed: u64,
    /// How long the simulator injects faults, in simulated microseconds.
    pub faults_us: u64,
    /// The classes of faults.
    pub faults: BTreeSet<Fault>,
    /// The mean time between faults.
    pub fault_gap_us: u64,
    /// The number of nodes in the first membership.
    pub nodes: u64,
    /// The number of learners among them. These are the last nodes.
    pub learners: u64,
    /// The number of machines that may join.
    pub spares: u64,
    /// The operator's habits.
    pub habits: Habits,
    /// When a process ends, the share of other processes that are told so, in thousandths.
    pub hints_permille: u64,
    /// The numbers of the clients.
    pub clients: BTreeSet<u64>,
    /// The maximum number of operations that each client begins before the faults end.
    pub client_ops: u64,
    /// The number of keys.
    pub keys: u64,
    /// The number of additional bytes in each value.
    pub padding: usize,
    /// The maximum size of the state until the faults end. With such a quota, the memory budget is
    /// also small. `u64::MAX` means that there is no quota.
    pub quota: u64,
    /// The machine whose disk is slower than the others until the faults end, or 0 for none.
    pub slow_machine: u64,
    /// Whether at the end a majority of the initial members start with empty disks beside a survivor.
    pub(crate) has_empty_founders: bool,
    /// The distance and the slow disks under which the cluster must serve at the end.
    pub(crate) conditions: Conditions,
    /// The maximum time that a client waits between two operations.
    pub think_us: u64,
    /// The shortest and the longest delay of a message.
    pub delay_us: (u64, u64),
    /// The share of lost messages, in thousandths.
    pub loss_permille: u64,
    /// The shortest and the longest duration of a write with its sync.
    pub write_us: (u64, u64),
    /// The shortest and the longest time until a replica hears that a write is done.
    pub notice_us: (u64, u64),
    /// The deliberate error of a test.
    pub sabotage: Option<Sabotage>,
    /// The level at which the cluster begins.
    pub level: u32,
    /// Whether clients have names, and an intruder tries to write in their sessions.
    pub has_names: bool,
    /// The applications that use transactions, watches and leases.
    pub(crate) workload: Workload,
    template: Options,
}

impl Scenario {
    /// Draws the settings for `seed`.
    pub fn draw(seed: u64) -> Self {
        let mut rng = Rng::stream(seed, "scenario");
        let rng = &mut rng;
        let plain = Self::plain();
        let nodes = rng.pick(&[3, 3, 3, 3, 3, 5, 5, 5, 4, 4, 6, 7, 2, 1]);
        let changes = rng.chance(700);
        let mut scenario = Self {
            seed,
            faults_us: rng.between(4, 12) * 1_000_000,
            // Each class of faults is present only in some seeds, and some seeds have hardly any
            // faults.
            faults: draw_faults(seed, rng),
            has_empty_founders: Rng::stream(seed, "has empty founders").chance(300),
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
            // With many clients, a leader that is cut off has many requests that fail.
            clients: (1..=rng.pick(&[1, 2, 2, 3, 3, 4, 4, 12, 12, 12])).collect(),
            client_ops: u64::MAX,
            keys: rng.between(1, 4),
            padding: rng.pick(&[0, 0, 600, 3_000]),
            think_us: rng.pick(&[2_000, 20_000, 100_000]),
            delay_us: (rng.between(50, 200), rng.pick(&[300, 2_000, 8_000])),
            loss_permille: rng.pick(&[10, 50, 200]),
            write_us: rng.pick(&[(50, 400), (500, 5_000), (5_000, 30_000)]),
            notice_us: (1, rng.pick(&[100, 3_000, 50_000])),
            ..plain
        };
        scenario.draw_limits(rng);
        scenario.draw_quota();
        scenario.draw_slow_machine();
        scenario.draw_level();
        scenario.draw_conditions();
        if !scenario.can_serve_many_clients() {
            scenario.clients.retain(|&number| number <= 4);
        }
        // Applications add a history to the snapshots. So a seed whose snapshots already need
        // larger chunks to arrive in time gets no applications.
        if !scenario.enlarge_chunks() {
            scenario.draw_workload();
        }
        scenario.settle();
        scenario
    }

    /// Enlarges the chunks of snapshots until a transfer takes at most half of the time that the members
    /// have to agree, so that a second leader can begin again. A leader sends one chunk at a time.
    /// Returns whether the chunks were too small.
    fn enlarge_chunks(&mut self) -> bool {
        // The sessions of a client keep about three answers with a value.
        let size = (self.keys + 3 * self.clients.len() as u64) * self.padding as u64;
        // The average time for a chunk: two messages, two disk operations with their notices, and
        // repetitions after losses.
        let repetitions_us = self.loss_permille * 200;
        let (_, delay_max_us) = self.delay_us;
        let (write_min_us, write_max_us) = self.write_us;
        let (_, notice_max_us) = self.notice_us;
        let round_us = delay_max_us + write_min_us + write_max_us + notice_max_us + repetitions_us;

        let needed = usize::try_from(size * round_us / (CONVERGENCE_US / 2)).unwrap_or(usize::MAX);
        let chunk = &mut self.template.core.snapshot_chunk_bytes;
        let is_too_small = *chunk < needed;
        if is_too_small {
            *chunk = needed;
        }
        is_too_small
    }

    /// Draws a quota that the data reaches. Most seeds have none.
    fn draw_quota(&mut self) {
        let mut rng = Rng::stream(self.seed, "quota");
        if rng.chance(120) {
            let padding = u64::try_from(self.padding).unwrap_or(u64::MAX);
            let overhead = KvStore::default().item_overhead();
            self.quota = self.keys * (overhead + 8 + rng.between(0, padding));
        }
    }

    /// Draws a machine with a slow disk, and clients that keep it busy. Most seeds have none.
    fn draw_slow_machine(&mut self) {
        let mut rng = Rng::stream(self.seed, "slow machine");
        let (_, write_max_us) = self.write_us;
        if self.nodes >= 3 && write_max_us <= 5_000 && rng.chance(150) {
            self.slow_machine = rng.between(1, self.nodes);
            self.think_us = self.think_us.min(20_000);
        }
    }

    /// The factor by which the disk of a machine is always slower than usual, until the faults end. Its
    /// syncs take up to a third of an election timeout.
    pub(crate) fn slowness_of(&self, id: NodeId) -> u64 {
        let (_, write_max_us) = self.write_us;
        let times = self.election_us() / 3 / write_max_us.max(1);
        if id.0 == self.slow_machine { times.max(1) } else { 1 }
    }

    /// The number of entries after which a node takes a snapshot.
    pub(crate) fn snapshot_entries(&self) -> u64 {
        self.template.snapshot_entries
    }

    /// Draws the level of the program that founds the cluster. Half of the clusters begin at the
    /// highest level.
    fn draw_level(&mut self) {
        let mut rng = Rng::stream(self.seed, "level");
        if rng.chance(500) {
            self.level = rng.pick(&(1..LEVEL_MAX).collect::<Vec<_>>());
        }
        self.has_names = rng.chance(500);
    }

    /// Draws limits so small that the cluster often reaches them.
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
        self.template.check_entries = rng.pick(&[0, 1, 5, 20, 60]);
    }

    /// Whether a message can hold more than a few entries. If it cannot, many clients send more
    /// requests than the cluster can process before they time out, and this never ends.
    fn can_serve_many_clients(&self) -> bool {
        let core = &self.template.core;
        core.append_entries_max >= 8 && (8 << 10) <= core.append_bytes_max
    }

    /// A quiet world: three nodes, a client, no faults, and limits that are never reached. A plan
    /// need only name the settings that differ from it.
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
            has_empty_founders: false,
            conditions: Conditions::default(),
            think_us: 20_000,
            delay_us: (100, 300),
            loss_permille: 0,
            write_us: (50, 400),
            notice_us: (1, 100),
            sabotage: None,
            level: LEVEL_MAX,
            has_names: false,
            workload: Workload::default(),
            template: options(),
        };
        plain.settle();
        plain
    }

    /// Updates the values that are derived from the settings.
    fn settle(&mut self) {
        let seed = self.seed;
        self.template.cluster = ClusterId(Rng::stream(seed, "cluster").draw());
        self.template.core.cluster = self.template.cluster;
        let first_learner = self.nodes - self.learners + 1;
        self.template.bootstrap = Membership {
            learners: (first_learner..=self.nodes).map(NodeId).collect(),
            ..Membership::of_voters((1..first_learner).map(NodeId))
        };
    }

    /// Whether the seed has this class of faults.
    pub fn has(&self, fault: Fault) -> bool {
        self.faults.contains(&fault)
    }

    /// Whether the size of the state has a limit.
    pub(crate) fn has_quota(&self) -> bool {
        self.quota != u64::MAX
    }

    /// The number that stands for the hash of the cluster's name.
    pub fn cluster(&self) -> ClusterId {
        self.template.cluster
    }

    /// Switches to a different cluster with these members.
    pub fn found_anew(&mut self, cluster: ClusterId, members: Membership) {
        self.template.cluster = cluster;
        self.template.core.cluster = cluster;
        self.template.bootstrap = members;
    }

    /// The ids of all machines.
    pub fn ids(&self) -> Vec<NodeId> {
        (1..=self.nodes + self.spares).map(NodeId).collect()
    }

    /// The first membership of the cluster.
    pub fn bootstrap(&self) -> &Membership {
        &self.template.bootstrap
    }

    /// The shortest time without a leader after which a follower campaigns, in microseconds.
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
        options
    }
}

/// Draws the classes of faults. Each class is absent in some seeds, and some seeds lack most
/// classes.
fn draw_faults(seed: u64, rng: &mut Rng) -> BTreeSet<Fault> {
    let permille = rng.pick(&[150, 500, 500, 700]);
    let (singular, usual): (Vec<Fault>, Vec<Fault>) =
        Fault::ALL.iter().copied().partition(|fault| fault.is_singular());
    let mut faults: BTreeSet<Fault> = usual.into_iter().filter(|_| rng.chance(permille)).collect();
    let mut apart = Rng::stream(seed, "singular faults");
    faults.extend(singular.into_iter().filter(|_| apart.chance(300)));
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
        check_entries: 0,
        distrust: BTreeSet::new(),
        record: None,
    }
}
