//! Runs a [`Drill`] after all other checks, on a fresh cluster.
//!
//! Under random faults, clients retry, which hides a request that was delayed or rejected without
//! need. A drill creates one known situation, so it can require the first attempt to succeed in
//! time. The seed still determines the cluster size and all timing, and all invariants still apply.

mod backpressure;
mod bulk_data;
mod disk_space;
mod distance;
mod divergence;
mod leadership;
mod lost_state;
mod memory;
mod pauses;
mod priorities;
mod restores;
mod serving;
mod storage_faults;

use std::mem;
use std::time::Duration;

use raft_core::{Index, Node, NodeId, Token};
use raft_kv::{Command, Query};
use raft_replica::driver::{Operation, Write};
use raft_replica::{Consistency, Outcome, Owner, Refused, RequestKind};

use super::{Requester, World};
use crate::host::{End, Host};
use crate::invariants::Violation;
use crate::plan::{Plan, Recovery};
use crate::rng::Rng;
use crate::scenario::Scenario;
use crate::scenario::drill::Drill;
use crate::sometimes::Mark;
use crate::trace::Trace;

const MS: u64 = 1_000;
const SECOND: u64 = 1_000_000;

/// The time for a commit and its response, if neither waits for a timer.
const COMMIT_US: u64 = 5 * MS;

/// A drill's cluster.
struct Cluster<'a> {
    world: &'a mut World,
    /// The property that the drill checks.
    property: &'static str,
    rng: Rng,
    /// The leader at the start of the drill, or the one that it last waited for.
    leader: NodeId,
    /// The followers at the start of the drill, in ID order.
    followers: Vec<NodeId>,
}

type Checked<T = ()> = Result<T, Violation>;

type Script = fn(&mut Cluster<'_>) -> Checked;

/// A drill's property and its script.
fn script(drill: Drill) -> (&'static str, Script) {
    match drill {
        Drill::LeaderExit => ("requests wait for the next leader", leadership::leader_exit),
        Drill::LeaderPause => ("a paused leader is replaced in time", pauses::leader_pause),
        Drill::Isolation => ("an isolated node turns clients away", leadership::isolation),
        Drill::Shutdown => ("a graceful shutdown loses no request", leadership::shutdown),
        Drill::Announcements => ("followers learn of commits", leadership::announcements),
        Drill::OneRoundTrip => ("every member needs one round trip", distance::one_round_trip),
        Drill::StalledSubscriber => ("reads avoid a stalled disk", distance::stalled_subscriber),
        Drill::FailingFollowers => ("delegation blocks no read", distance::failing_followers),
        Drill::FreedQuota => ("a rejection is linearizable", distance::freed_quota),
        Drill::SickFollower => ("a sick node blocks no client", disk_space::sick_follower),
        Drill::SmallDisks => ("a full store can shrink", disk_space::small_disks),
        Drill::SmallWal => ("the log fits on its disk", disk_space::small_wal),
        Drill::CrowdedMinority => ("a sick node blocks no client", disk_space::crowded_minority),
        Drill::SmallReplacement => ("a repair keeps the quota", disk_space::small_replacement),
        Drill::LostReserve => ("a full store can shrink", disk_space::lost_reserve),
        Drill::FullMemory => ("writes wait for memory", memory::full_memory),
        Drill::Pacing => ("writes keep pace with a snapshot", memory::pacing),
        Drill::MemoryPressure => ("memory pressure ends", memory::pressure),
        Drill::LargeWrites => ("large writes take turns", backpressure::large_writes),
        Drill::WalStall => ("a stalled WAL causes backpressure", backpressure::wal_stall),
        Drill::SnapshotStall => ("a leader can take snapshots", backpressure::snapshot_stall),
        Drill::BulkWrite => ("narrow links carry bulk data", bulk_data::large_write),
        Drill::BulkBacklog => ("narrow links carry bulk data", bulk_data::backlog),
        Drill::BulkCatchUp => ("narrow links carry bulk data", bulk_data::catch_up),
        Drill::SharedPauses => ("nodes continue after a pause", pauses::shared_pauses),
        Drill::StaleTransfer => ("nodes continue after a pause", pauses::stale_transfer),
        Drill::CorruptSnapshot => ("a leader replaces its snapshot", storage_faults::snapshot),
        Drill::LostWrites => ("a leader resends lost entries", storage_faults::lost_writes),
        Drill::Bootstrap => ("a new cluster waits for all nodes", lost_state::bootstrap),
        Drill::StaleCopy => ("a stale copy forms no majority", lost_state::stale_copy),
        Drill::QuorumInDoubt => ("a node in doubt confirms nothing", lost_state::quorum_in_doubt),
        Drill::CandidateInDoubt => ("a copy needs every vote", lost_state::candidate_in_doubt),
        Drill::Readmission => ("only a dead process is replaced", lost_state::readmission),
        Drill::RollingReplacement => ("ready nodes keep the quorum", lost_state::replacements),
        Drill::RestoredVoters => ("restored voters yield to a learner", restores::voters),
        Drill::RestoredFirstMember => ("a copy doubts its membership", restores::first_member),
        Drill::PriorityFailover => ("priorities delay no failover", priorities::failover),
        Drill::Handback => ("a handover fails no request", priorities::handback),
        Drill::CrashLoop => ("a crash loop attracts no leadership", priorities::crash_loop),
        Drill::NearestSuccessor => ("the nearest voter succeeds", priorities::nearest_successor),
        Drill::PartialReach => ("a handover cuts off no member", priorities::partial_reach),
        Drill::LaggingReplica => ("the serving state is true", serving::lagging_replica),
        Drill::CutOffVoter => ("the serving state is true", serving::cut_off_voter),
        Drill::StartingAndRemoved => ("the serving state is true", serving::starting_and_removed),
        Drill::AbsentLearner => ("a new cluster waits for its learner", distance::absent_learner),
        Drill::Idle => ("an idle cluster stays idle", divergence::idle),
        Drill::DivergedMember => ("a diverged member halts", divergence::diverged_member),
        Drill::RevertedFirstMember => {
            ("a contradicted node halts", divergence::reverted_first_member)
        }
    }
}

impl World {
    /// Replaces the cluster, and runs the scenario's drill, if it has one.
    pub(crate) fn run_drill(&mut self) -> Checked {
        let Some(drill) = self.env.scenario.drill else { return Ok(()) };
        let seed = self.env.scenario.seed;
        let trace = &mut self.env.witness.trace;
        trace.note(self.env.now_us, format_args!("drill {drill:?} starts a new cluster"));
        self.start_over(drill.scenario(seed));

        let (property, script) = script(drill);
        let mut followers = Vec::from_iter(self.env.scenario.bootstrap().members());
        for &id in &followers {
            self.try_on_host(id, Host::start)?;
        }
        let leader = self.check_election(&followers.iter().copied().collect())?;
        followers.retain(|&id| id != leader);
        let mut rng = Rng::stream(seed, "drill");
        let idle_us = rng.between(200 * MS, 300 * MS);
        let mut cluster = Cluster { world: self, property, rng, leader, followers };
        cluster.commit(1)?;
        cluster.sleep(idle_us)?;
        script(&mut cluster)
    }

    /// Replaces the world with one that has empty disks, and no faults or clients.
    fn start_over(&mut self, scenario: Scenario) {
        let trace = mem::replace(&mut self.env.witness.trace, Trace::new(None));
        let sometimes = mem::take(&mut self.env.witness.sometimes);
        let plan = Plan { scenario, acts: Vec::new(), recovery: Recovery::All };
        *self = Self::starting_at(self.env.now_us, plan, trace);
        self.env.witness.sometimes = sometimes;
        self.env.faulty = false;
        self.open = false;
    }
}

impl Cluster<'_> {
    fn now_us(&self) -> u64 {
        self.world.env.now_us
    }

    fn host(&mut self, id: NodeId) -> &mut Host {
        self.world.hosts.get_mut(&id).expect("drills use only their own nodes")
    }

    fn node(&self, id: NodeId) -> &Node {
        self.world.hosts[&id].replica().expect("the drill has not stopped this node").node()
    }

    /// The followers in a cluster of three, in random order.
    fn shuffled_followers(&mut self) -> [NodeId; 2] {
        let first = self.rng.below(2);
        [self.followers[first], self.followers[1 - first]]
    }

    fn start(&mut self, id: NodeId) -> Checked {
        self.world.try_on_host(id, Host::start)
    }

    fn kill(&mut self, id: NodeId) {
        self.world.on_host(id, |host, env| host.end(env, End::Kill));
    }

    fn sleep(&mut self, duration_us: u64) -> Checked {
        self.world.run_until(self.now_us() + duration_us, |_| false).map(drop)
    }

    fn violation(&self, description: &str) -> Violation {
        Violation::named(self.property)(format!("{description}; {}", self.world.describe_nodes()))
    }

    fn ensure(&self, holds: bool, otherwise: &str) -> Checked {
        if holds { Ok(()) } else { Err(self.violation(otherwise)) }
    }

    /// Runs `script`, during which no node may campaign or step down. An election is reported in
    /// preference to the failed requests that it causes.
    fn without_election(&mut self, script: impl FnOnce(&mut Self) -> Checked) -> Checked {
        let count = |cluster: &Self| {
            [Mark::CampaignTimeout, Mark::CampaignLost, Mark::CampaignTransfer, Mark::QuorumLost]
                .map(|mark| cluster.world.env.witness.sometimes.count(mark))
        };
        let before = count(self);
        let result = script(self);
        if count(self) == before { result } else { Err(self.world.needless_election()) }
    }

    /// Waits for any leader and its first commit. Later writes go to this leader.
    fn await_leader(&mut self, within_us: u64) -> Checked {
        self.world.run_until(self.now_us() + within_us, |world| world.leader().is_some())?;
        self.leader = self.world.leader().ok_or_else(|| self.violation("there is no leader"))?;
        self.sleep(100 * MS)
    }

    /// Waits for a leader other than the first.
    fn expect_successor(&mut self, within_us: u64) -> Checked<NodeId> {
        let former = self.leader;
        let successor = |world: &World| world.leader().filter(|&id| id != former);
        self.world.run_until(self.now_us() + within_us, |world| successor(world).is_some())?;
        successor(self.world).ok_or_else(|| self.violation(&format!("{former} has no successor")))
    }

    fn send(&mut self, to: NodeId, operation: impl Into<Operation>) -> Token {
        self.send_on(None, to, operation.into())
    }

    fn send_on(&mut self, stream: Option<u64>, to: NodeId, operation: Operation) -> Token {
        let token = self.world.next_token();
        self.world.tokens.insert(token, Requester::Probe);
        self.world.on_host(to, |host, env| host.request(env, token, operation, stream));
        token
    }

    /// Sends writes to the leader, far enough apart that each has its own turn.
    fn send_spaced(&mut self, count: usize, write: impl Fn() -> Write) -> Checked<Vec<Token>> {
        let mut tokens = Vec::new();
        for _ in 0..count {
            tokens.push(self.send(self.leader, write()));
            self.sleep(MS / 5)?;
        }
        Ok(tokens)
    }

    /// Waits for a response.
    fn outcome(&mut self, token: Token, within_us: u64) -> Checked<Outcome> {
        let deadline_us = self.now_us() + within_us;
        self.world.run_until(deadline_us, |world| world.probe_responses.contains_key(&token))?;
        match self.world.probe_responses.remove(&token) {
            Some((_, outcome)) => Ok(outcome),
            None => Err(self.violation(&format!("{token:?} got no response in {within_us} µs"))),
        }
    }

    /// Waits for a read or write to succeed, and returns its index.
    fn expect_success(&mut self, token: Token, within_us: u64) -> Checked<Index> {
        match self.outcome(token, within_us)? {
            Outcome::Applied { id, .. } => Ok(id.index),
            Outcome::Read { applied, .. } => Ok(applied),
            outcome => Err(self.violation(&format!("{token:?} failed with {outcome:?}"))),
        }
    }

    fn expect_rejection(&mut self, token: Token, within_us: u64, expected: Refused) -> Checked {
        let outcome = self.outcome(token, within_us)?;
        let description = format!("{token:?} got {outcome:?} instead of {expected:?}");
        self.ensure(outcome == Outcome::Refused(expected), &description)
    }

    /// Writes a value of this size, and returns its index.
    fn commit(&mut self, bytes: usize) -> Checked<Index> {
        let token = self.send(self.leader, put(bytes));
        self.expect_success(token, COMMIT_US)
    }

    fn stall_disks(&mut self, duration_us: u64) {
        let until_us = self.now_us() + duration_us;
        self.world.hosts.values_mut().for_each(|host| host.stall(until_us));
    }
}

/// A write whose sender waits longer than any drill takes. Each size has its own key.
fn put(bytes: usize) -> Write {
    let put = Command::Put { key: bytes.to_string().into(), value: vec![b'v'; bytes].into() };
    let kind = RequestKind::Command { session: None, command: put.encode() };
    Write { client: Owner::ANONYMOUS, kind, delay_max: Duration::from_hours(1) }
}

fn get(consistency: Consistency) -> Operation {
    Operation::query(Query::Get { key: "1".into() }.encode(), consistency)
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
