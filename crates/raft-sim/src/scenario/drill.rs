//! The drills: scripted situations with exact expectations. Each run ends with one.

use std::time::Duration;

use raft_replica::DiskBudget;

use super::Scenario;
use crate::rng::Rng;
use crate::word::{Word, named};

/// The disks of [`Drill::SmallDisks`]. A snapshot still has room for the history that all nodes
/// share.
pub(crate) const SMALL_DISK: DiskBudget = DiskBudget(8 << 20);

/// A situation that a fresh, otherwise healthy cluster must handle.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Drill {
    LeaderExit,
    LeaderPause,
    Isolation,
    Shutdown,
    Announcements,
    FullMemory,
    LargeWrites,
    WalStall,
    SnapshotStall,
    BulkWrite,
    BulkBacklog,
    BulkCatchUp,
    SharedPauses,
    StaleTransfer,
    CorruptSnapshot,
    LostWrites,
    Pacing,
    MemoryPressure,
    OneRoundTrip,
    StalledSubscriber,
    Bootstrap,
    StaleCopy,
    QuorumInDoubt,
    Readmission,
    RollingReplacement,
    RestoredVoters,
    RestoredFirstMember,
    Idle,
    DivergedMember,
    RevertedFirstMember,
    CandidateInDoubt,
    FailingFollowers,
    FreedQuota,
    SickFollower,
    SmallDisks,
    SmallWal,
    CrowdedMinority,
    SmallReplacement,
    LostReserve,
    PriorityFailover,
    Handback,
    CrashLoop,
    NearestSuccessor,
    AbsentLearner,
    PartialReach,
    LaggingReplica,
    CutOffVoter,
    StartingAndRemoved,
}

impl Drill {
    const ALL: &[Self] = &[
        Self::LeaderExit,
        Self::LeaderPause,
        Self::Isolation,
        Self::Shutdown,
        Self::Announcements,
        Self::FullMemory,
        Self::LargeWrites,
        Self::WalStall,
        Self::SnapshotStall,
        Self::BulkWrite,
        Self::BulkBacklog,
        Self::BulkCatchUp,
        Self::SharedPauses,
        Self::StaleTransfer,
        Self::CorruptSnapshot,
        Self::LostWrites,
        Self::Pacing,
        Self::MemoryPressure,
        Self::OneRoundTrip,
        Self::StalledSubscriber,
        Self::Bootstrap,
        Self::StaleCopy,
        Self::QuorumInDoubt,
        Self::Readmission,
        Self::RollingReplacement,
        Self::RestoredVoters,
        Self::RestoredFirstMember,
        Self::Idle,
        Self::DivergedMember,
        Self::RevertedFirstMember,
        Self::CandidateInDoubt,
        Self::FailingFollowers,
        Self::FreedQuota,
        Self::SickFollower,
        Self::SmallDisks,
        Self::SmallWal,
        Self::CrowdedMinority,
        Self::SmallReplacement,
        Self::LostReserve,
        Self::PriorityFailover,
        Self::Handback,
        Self::CrashLoop,
        Self::NearestSuccessor,
        Self::AbsentLearner,
        Self::PartialReach,
        Self::LaggingReplica,
        Self::CutOffVoter,
        Self::StartingAndRemoved,
    ];

    /// The drill for a seed. Consecutive seeds cycle through all drills.
    pub(super) fn for_seed(seed: u64) -> Option<Self> {
        Self::ALL.get(usize::try_from(seed % Self::ALL.len() as u64).ok()?).copied()
    }

    /// The drill's cluster. It has the server's default timeouts, and limits that the drill
    /// reaches.
    pub(crate) fn scenario(self, seed: u64) -> Scenario {
        let mut rng = Rng::stream(seed, "drill scenario");
        let nodes = rng.pick(&[3, 5]);
        let mut scenario = Scenario { seed, nodes, hints_permille: 1_000, ..Scenario::plain() };
        self.choose_members(&mut scenario, &mut rng);
        self.choose_limits(&mut scenario, &mut rng);
        scenario.update_derived();
        scenario
    }

    fn choose_members(self, scenario: &mut Scenario, rng: &mut Rng) {
        match self {
            Self::BulkCatchUp
            | Self::LeaderExit
            | Self::OneRoundTrip
            | Self::StalledSubscriber
            | Self::FailingFollowers
            | Self::FreedQuota
            | Self::CrowdedMinority
            | Self::SmallReplacement
            | Self::StaleCopy
            | Self::QuorumInDoubt
            | Self::DivergedMember => scenario.nodes = 3,
            Self::RevertedFirstMember | Self::RestoredFirstMember => {
                scenario.nodes = 1;
                scenario.spares = 2;
            }
            Self::CandidateInDoubt => scenario.nodes = 5,
            Self::PriorityFailover => scenario.rank_members(scenario.nodes, rng),
            Self::Handback | Self::CrashLoop => scenario.rank_members(1, rng),
            Self::PartialReach => {
                scenario.nodes = 6;
                scenario.learners = 1;
                scenario.rank_members(1, rng);
            }
            Self::LaggingReplica => {
                scenario.nodes = 2;
                scenario.learners = 1;
            }
            Self::AbsentLearner => {
                scenario.nodes = 4;
                scenario.learners = 1;
            }
            Self::RestoredVoters => {
                scenario.nodes = rng.pick(&[2, 4]);
                scenario.learners = 1;
            }
            _ => (),
        }
    }

    fn choose_limits(self, scenario: &mut Scenario, rng: &mut Rng) {
        match self {
            Self::Idle => scenario.template.check_interval = Duration::from_secs(2),
            Self::Isolation => scenario.driver_limits.parked_bytes = 4 << 10,
            Self::Announcements => scenario.workload.watchers = 1,
            Self::LargeWrites => scenario.buffer_bytes = 16 << 10,
            Self::WalStall => scenario.driver_limits.wal_backlog = 8,
            Self::SnapshotStall => scenario.template.snapshot_entries = 10,
            Self::BulkCatchUp | Self::RestoredVoters => {
                scenario.template.snapshot_entries = rng.pick(&[10, 10_000]);
                scenario.template.core.trailing_entries = 0;
            }
            Self::CorruptSnapshot => {
                scenario.template.snapshot_entries = 10;
                scenario.template.core.trailing_entries = 0;
                scenario.template.core.snapshot_chunk_bytes = 100;
            }
            Self::LostWrites => {
                scenario.nodes = 3;
                // Without trailing entries, the leader evicts those that the follower will lose.
                scenario.template.core.trailing_entries = rng.pick(&[0, 0, 100]);
                scenario.learners = rng.pick(&[0, 2]);
            }
            Self::SmallDisks | Self::SmallWal | Self::LostReserve => {
                scenario.nodes = rng.pick(&[1, 3]);
                scenario.template.segment_bytes = SMALL_DISK.segment_bytes_max();
                scenario.template.snapshot_bytes = SMALL_DISK.0;
            }
            Self::Pacing => {
                scenario.template.snapshot_entries = 10;
                // Either limit allows the log to grow by about 64 KiB before the first progress.
                if rng.chance(500) {
                    scenario.quota = 64 << 10;
                } else {
                    scenario.driver_limits.unpaced_bytes = 64 << 10;
                }
            }
            _ => (),
        }
    }
}

impl Word for Option<Drill> {
    fn show(&self) -> String {
        self.map_or("-".to_owned(), |drill| format!("{drill:?}"))
    }

    fn read(word: &str) -> Result<Self, String> {
        if word == "-" { Ok(None) } else { named(Drill::ALL, word).map(Some) }
    }
}
