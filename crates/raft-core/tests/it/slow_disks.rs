//! Elections with slow disks or links. A candidate must persist its own vote, and then the other
//! nodes must persist theirs. Even if every fsync takes longer than an election timeout, a leader
//! must be elected within a few fsyncs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raft_core::{
    Apply, ClusterId, Config, Incarnation, Input, Instant, Membership, Message, Node, NodeId,
    Persist, Proposal, Restored, RoleName, Token,
};

use crate::cluster::write;

/// The interval between client writes, in microseconds.
const WRITE_INTERVAL: u64 = 20_000;

/// A process whose disk runs one fsync at a time, covering all queued writes (group commit).
#[derive(Default)]
struct Machine {
    node: Option<Node>,
    durable: Restored,
    waiting: Vec<Persist>,
    /// When the current fsync completes, and the writes that it covers.
    syncing: Option<(Instant, Vec<Persist>)>,
    starts: u64,
    /// When a stopped process restarts.
    restart_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Victim {
    Leader,
    Follower,
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// Kills the process and restarts it after this downtime.
    Kill(Victim, Duration),
    /// Partitions the process from all others for this long.
    Isolate(Victim, Duration),
}

struct World {
    now: Instant,
    seed: u64,
    sync: Duration,
    /// The one-way message delay.
    delay: Duration,
    /// The additional delay of the messages from and to each distant node.
    distances: BTreeMap<NodeId, Duration>,
    machines: BTreeMap<NodeId, Machine>,
    wires: BTreeMap<(Instant, u64), Message>,
    sent: u64,
    /// When each node's partition heals.
    cuts: BTreeMap<NodeId, Instant>,
    last_write: Instant,
    longest_gap: Duration,
}

impl World {
    fn new(seed: u64, nodes: u64, sync: Duration) -> Self {
        Self::empty(seed, nodes).with_a_leader(sync)
    }

    /// Nodes that are about to start for the first time, and need a unanimous election.
    fn bootstrapping(seed: u64, nodes: u64) -> Self {
        let mut world = Self::empty(seed, nodes);
        for machine in world.machines.values_mut() {
            machine.durable.hard_state.in_doubt = true;
        }
        world
    }

    fn empty(seed: u64, nodes: u64) -> Self {
        let bootstrap = Membership::of_voters((1..=nodes).map(NodeId));
        let machine = || Machine {
            durable: Restored { bootstrap: bootstrap.clone(), ..Restored::default() },
            restart_at: Some(Instant(0)),
            ..Machine::default()
        };
        Self {
            now: Instant(0),
            seed,
            sync: Duration::from_millis(1),
            delay: Duration::from_micros(300),
            distances: BTreeMap::new(),
            machines: (1..=nodes).map(|id| (NodeId(id), machine())).collect(),
            wires: BTreeMap::new(),
            sent: 0,
            cuts: BTreeMap::new(),
            last_write: Instant(0),
            longest_gap: Duration::ZERO,
        }
    }

    /// Elects the first leader while the disks are fast.
    fn with_a_leader(mut self, sync: Duration) -> Self {
        self.run_until(Instant(2_000_000));
        assert!(self.find(Victim::Leader).is_some(), "the healthy cluster has no leader");
        self.sync = sync;
        self.longest_gap = Duration::ZERO;
        self
    }

    fn find(&self, victim: Victim) -> Option<NodeId> {
        let has_role = |machine: &Machine| {
            machine.node.as_ref().is_some_and(|node| match victim {
                Victim::Leader => node.role() == RoleName::Leader,
                Victim::Follower => node.role() != RoleName::Leader,
            })
        };
        let found =
            self.machines.iter().filter(|(_, machine)| has_role(machine)).map(|(id, _)| *id);
        found.max_by_key(|id| self.machines[id].node.as_ref().map(Node::term))
    }

    fn inject(&mut self, fault: Fault) {
        match fault {
            Fault::Kill(victim, downtime) => {
                let Some(id) = self.find(victim) else { return };
                let machine = self.machines.get_mut(&id).expect("the machine exists");
                machine.node = None;
                machine.waiting.clear();
                machine.syncing = None;
                machine.restart_at = Some(self.now.after(downtime));
                // A peer reads all messages that arrived before it notices the broken connection,
                // so none may arrive afterwards.
                self.wires.retain(|_, message| message.from != id && message.to != id);
                for other in self.machines.keys().copied().collect::<Vec<_>>() {
                    self.step(other, Input::PeerDown { peer: id });
                }
            }
            Fault::Isolate(victim, duration) => {
                let Some(id) = self.find(victim) else { return };
                self.cuts.insert(id, self.now.after(duration));
            }
        }
    }

    fn start(&mut self, id: NodeId) {
        let machine = self.machines.get_mut(&id).expect("a member");
        machine.restart_at = None;
        machine.starts += 1;
        let seed = self.seed * 10_000 + id.0 * 100 + machine.starts;
        let config = Config { seed, ..Config::new(ClusterId(7), id, Incarnation(1)) };
        let node = Node::restore(config, machine.durable.clone(), self.now);
        machine.node = Some(node.expect("the durable state is valid"));
    }

    fn step(&mut self, id: NodeId, input: Input) {
        let now = self.now;
        let machine = self.machines.get_mut(&id).expect("a member");
        let Some(node) = &mut machine.node else { return };
        node.step(now, input);
        let mut sent = Vec::new();
        // The state machine reports applied entries immediately, which may produce more effects.
        loop {
            let effects = node.take_effects();
            sent.extend(effects.send);
            machine.waiting.extend(effects.persist);
            let mut applied = None;
            for apply in effects.apply {
                let Apply::Entries(committed) = apply else { continue };
                if committed.iter().any(|(_, token)| token.is_some()) {
                    let gap = Duration::from_micros(now.0 - self.last_write.0);
                    self.longest_gap = self.longest_gap.max(gap);
                    self.last_write = now;
                }
                applied = committed.entries.last().map(|entry| entry.id.index);
            }
            let Some(index) = applied else { break };
            node.step(now, Input::Applied { index });
        }
        machine.sync(now, self.sync);
        for message in sent {
            self.send(message);
        }
    }

    fn send(&mut self, message: Message) {
        self.sent += 1;
        let distance = |id| self.distances.get(&id).copied().unwrap_or_default();
        let arrival = self.now.after(self.delay + distance(message.from) + distance(message.to));
        self.wires.insert((arrival, self.sent), message);
    }

    fn is_cut(&self, message: &Message) -> bool {
        let is_cut = |id| self.cuts.get(&id).is_some_and(|until| self.now < *until);
        is_cut(message.from) || is_cut(message.to)
    }

    fn run_until(&mut self, end: Instant) {
        while self.now < end {
            let next_write = Instant((self.now.0 / WRITE_INTERVAL + 1) * WRITE_INTERVAL);
            let arrival = self.wires.first_key_value().map(|((at, _), _)| *at);
            let times = self.machines.values().flat_map(|machine| {
                let deadline = machine.node.as_ref().map(Node::next_deadline);
                [deadline, machine.syncing.as_ref().map(|(at, _)| *at), machine.restart_at]
            });
            let next = times.flatten().chain(arrival).min().unwrap_or(end);
            let next = next.max(self.now).min(next_write).min(end);
            self.now = next;
            while let Some(first) = self.wires.first_entry()
                && first.key().0 <= next
            {
                let message = first.remove();
                if !self.is_cut(&message) {
                    self.step(message.to, Input::Message(message));
                }
            }
            for id in self.machines.keys().copied().collect::<BTreeSet<_>>() {
                self.live(id);
            }
        }
    }

    /// Runs whatever is due on a machine.
    fn live(&mut self, id: NodeId) {
        let now = self.now;
        let machine = self.machines.get_mut(&id).expect("a member");
        if machine.restart_at.is_some_and(|at| at <= now) {
            self.start(id);
        }
        let machine = self.machines.get_mut(&id).expect("a member");
        if let Some((_, jobs)) = machine.syncing.take_if(|(at, _)| *at <= now) {
            let seq = jobs.last().map_or(0, |job| job.seq);
            for job in &jobs {
                write(&mut machine.durable, job);
            }
            for message in jobs.into_iter().flat_map(|job| job.then_send) {
                self.send(message);
            }
            self.step(id, Input::Persisted { seq });
        }
        let Some(node) = &self.machines[&id].node else { return };
        if now.0.is_multiple_of(WRITE_INTERVAL) && node.role() == RoleName::Leader {
            self.sent += 1;
            let proposal = Proposal { token: Token(self.sent), data: "x".into() };
            self.step(id, Input::Propose(vec![proposal]));
        } else if node.next_deadline() <= now {
            self.step(id, Input::Tick);
        }
    }
}

impl Machine {
    fn sync(&mut self, now: Instant, takes: Duration) {
        if self.syncing.is_none() && !self.waiting.is_empty() {
            self.syncing = Some((now.after(takes), std::mem::take(&mut self.waiting)));
        }
    }
}

/// The longest write outage when these faults are injected at these times (in milliseconds).
fn longest_gap(seed: u64, nodes: u64, sync: Duration, faults: &[(u64, Fault)]) -> Duration {
    let mut world = World::new(seed, nodes, sync);
    let start = world.now.0;
    for &(at, fault) in faults {
        world.run_until(Instant(start + at * 1000));
        world.inject(fault);
    }
    world.run_until(Instant(start + 12_000_000));
    world.longest_gap.max(Duration::from_micros(world.now.0 - world.last_write.0))
}

const fn ms(duration: u64) -> Duration {
    Duration::from_millis(duration)
}

/// A name, a fault schedule, and the maximum outage in fsyncs.
type Scenario = (&'static str, &'static [(u64, Fault)], u32);

/// Fault times are in milliseconds. The last number bounds the write outage: that many fsyncs on
/// top of the outage with instantaneous fsyncs.
const SCENARIOS: [Scenario; 4] = [
    ("the disks slow down", &[], 2),
    ("the leader is killed", &[(1000, Fault::Kill(Victim::Leader, ms(900)))], 4),
    ("the leader is partitioned", &[(1000, Fault::Isolate(Victim::Leader, ms(6000)))], 7),
    (
        "a voter restarts right after its vote",
        &[
            (1000, Fault::Kill(Victim::Leader, ms(900))),
            (1850, Fault::Isolate(Victim::Leader, ms(6000))),
            (1900, Fault::Kill(Victim::Follower, ms(50))),
        ],
        8,
    ),
];

/// The longest write outage with fast disks, over all seeds.
const BASELINE_OUTAGE: Duration = ms(1200);

/// `SLOW_DISKS=2000` tries that many seeds, and prints the outage durations.
#[test]
fn writes_resume_within_a_few_fsyncs() {
    let seeds = std::env::var("SLOW_DISKS").ok().map(|count| count.parse().expect("a number"));
    let mut late = Vec::new();
    for nodes in [3, 5] {
        for (scenario, faults, syncs) in SCENARIOS {
            for sync in [1, 400].map(ms) {
                let count = seeds.unwrap_or(3);
                let mut gaps: Vec<Duration> =
                    (0..count).map(|seed| longest_gap(seed, nodes, sync, faults)).collect();
                gaps.sort_unstable();
                let at = |part: usize| gaps[(gaps.len() - 1) * part / 100];
                let line = format!(
                    "{nodes} nodes, {sync:?} per fsync, {scenario}: median {:?}, p99 {:?}, max {:?}",
                    at(50),
                    at(99),
                    at(100)
                );
                println!("{line}");
                if BASELINE_OUTAGE + sync * syncs < at(100) {
                    late.push(line);
                }
            }
        }
    }
    assert!(late.is_empty(), "{late:#?}");
}

/// An election's fsyncs take longer than the deadline of a first election.
#[test]
fn a_leader_is_elected_if_every_sync_takes_ten_seconds() {
    const SYNCS_MAX: u32 = 20;
    let sync = Duration::from_secs(10);
    for (nodes, seed) in [3, 5].into_iter().flat_map(|nodes| (0..5).map(move |seed| (nodes, seed)))
    {
        let mut world = World::new(seed, nodes, sync);
        world.run_until(world.now.after(sync + ms(100)));
        world.inject(Fault::Kill(Victim::Leader, Duration::from_hours(1)));
        let syncs = (1..=SYNCS_MAX).find(|_| {
            world.run_until(world.now.after(sync));
            world.find(Victim::Leader).is_some()
        });
        println!("{nodes} nodes, seed {seed}: a leader after {syncs:?} syncs");
        assert!(syncs.is_some(), "{nodes} nodes elected no leader with seed {seed}");
    }
}

/// If the message delay is close to the election jitter, random timeouts alone rarely separate two
/// candidates. Only a bare quorum survives, so every collision is a split vote.
#[test]
fn split_vote_does_not_recur_on_slow_links() {
    let term = |world: &World| {
        let leader = world.find(Victim::Leader)?;
        Some(world.machines[&leader].node.as_ref()?.term().0)
    };
    for (nodes, delay) in
        [3, 5].into_iter().flat_map(|nodes| [50, 80, 120].map(|delay| (nodes, delay)))
    {
        let elections = (0..20).map(|seed| {
            let mut world = World::new(seed, nodes, ms(5));
            let before = term(&world).unwrap();
            world.run_until(world.now.after(ms(10)));
            world.delay = ms(delay);
            if nodes == 5 {
                world.inject(Fault::Kill(Victim::Follower, Duration::from_hours(1)));
            }
            world.inject(Fault::Kill(Victim::Leader, Duration::from_hours(1)));
            let after = (0..3000).find_map(|_| {
                world.run_until(world.now.after(ms(100)));
                term(&world)
            });
            after.expect("no leader was elected") - before
        });
        let elections: Vec<u64> = elections.collect();
        assert_eq!(elections.iter().max(), Some(&2), "{nodes} nodes, {delay} ms: {elections:?}");
    }
}

/// The number of elections until a new cluster has committed a write.
fn elections_to_bootstrap(seed: u64, nodes: u64, delay: Duration, sync: Duration) -> u64 {
    let mut world = World { sync, delay, ..World::bootstrapping(seed, nodes) };
    while world.last_write == Instant(0) {
        assert!(world.now < Instant(60_000_000), "{nodes} nodes, {delay:?}, seed {seed}: no write");
        world.run_until(world.now.after(ms(100)));
    }
    let nodes = world.machines.values().filter_map(|machine| machine.node.as_ref());
    nodes.map(|node| node.term().0).max().unwrap()
}

/// A new cluster needs every vote, so any two candidates split it. On a starved machine, a message
/// takes about as long as the election jitter.
#[test]
fn slow_bootstrap_needs_few_elections() {
    for nodes in [2, 3, 5, 7] {
        for (delay, sync, elections_max) in [(50, 1, 1), (140, 1, 1), (100, 100, 2)] {
            let elections = |seed| elections_to_bootstrap(seed, nodes, ms(delay), ms(sync));
            let elections: Vec<u64> = (0..20).map(elections).collect();
            let are_few = elections.iter().all(|count| *count <= elections_max);
            assert!(are_few, "{nodes} nodes, {delay} ms, {sync} ms per fsync: {elections:?}");
        }
    }
}

/// The first leader must not step down before its first heartbeats can have been answered.
#[test]
fn bootstrap_converges_if_a_round_trip_exceeds_the_election_timeout() {
    for nodes in [2, 3, 5] {
        for seed in 0..10 {
            let elections = elections_to_bootstrap(seed, nodes, ms(250), ms(50));
            assert!(elections <= 4, "{nodes} nodes, seed {seed}: {elections} elections");
        }
    }
}

/// All priorities and logs are equal, so only the distance decides.
#[test]
fn graceful_handover_prefers_the_nearest_voter() {
    for position in 0..4 {
        let mut world = World::new(0, 5, ms(1));
        let leader = world.find(Victim::Leader).unwrap();
        let followers: Vec<NodeId> = (1..=5).map(NodeId).filter(|id| *id != leader).collect();
        let nearest = followers[position];
        world.distances = followers.iter().map(|id| (*id, ms(4))).collect();
        world.distances.remove(&nearest);
        // The last write has reached every follower, and the next one is not due yet.
        world.run_until(world.now.after(ms(2015)));

        world.step(leader, Input::Transfer { token: Token(0), to: None });
        world.run_until(world.now.after(ms(100)));
        assert_eq!(world.find(Victim::Leader), Some(nearest));
    }
}
