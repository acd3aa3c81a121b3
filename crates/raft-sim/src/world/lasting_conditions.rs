//! Checks liveness under sustained WAN latency or slow disks. Under these conditions, a request may
//! be delayed only by the round trips and fsyncs that it needs.
//!
//! All nodes restart under the conditions, and must elect a leader. The cluster must then serve
//! each request on the first attempt. Finally, it must fail over, and send a snapshot to the former
//! leader. This comes after all other checks.

use std::collections::BTreeSet;

use bytes::Bytes;
use raft_core::{NodeId, Token};
use raft_kv::{Command, Query};
use raft_replica::{Outcome, Replica, RequestKind};

use super::{Requester, World};
use crate::agenda::{Arrival, Event};
use crate::client::Ask;
use crate::host::{End, Host};
use crate::invariants::{Violation, has_quorum};
use crate::machine::SimStore;
use crate::scenario::conditions::SNAPSHOT_ENTRIES;
use crate::scenario::priorities::SETTLE_US;

/// The number of writes that independent clients send within a round trip.
const WRITES: u64 = 3 * SNAPSHOT_ENTRIES;

/// The number of writes per read on each node.
const WRITES_PER_READ: u64 = 15;

const VALUE_BYTES: u64 = 100;

/// The number of chunks per snapshot, with fast and with slow disks.
const CHUNKS: u64 = 100;
const SLOW_CHUNKS: u64 = 2;

/// The time within which a node must respond.
#[derive(Clone, Copy, Debug, Default)]
struct Bound {
    round_trips: u64,
    syncs: u64,
    heartbeats: u64,
    election_timeouts: u64,
}

const IMMEDIATE: Bound = Bound { round_trips: 0, syncs: 0, heartbeats: 0, election_timeouts: 0 };

/// A write waits for the fsync in flight, and then for its own.
const WRITE: Bound = Bound { round_trips: 1, syncs: 2, ..IMMEDIATE };

const READ_AT_LEADER: Bound = Bound { round_trips: 1, ..IMMEDIATE };

/// A follower sends ReadIndex to the leader, which starts a heartbeat round. The follower must then
/// learn that its copy of the last write is committed.
const READ_AT_FOLLOWER: Bound = Bound { round_trips: 2, syncs: 2, heartbeats: 1, ..IMMEDIATE };

/// If the leader and a follower form a quorum, a read on either needs one round trip. It may wait
/// until the followers have persisted the delegated entries.
const READ_IN_PAIR: Bound = Bound { round_trips: 1, syncs: 2, ..IMMEDIATE };

/// Elections are randomised, and several may end without a winner.
const ELECTION: Bound = Bound { round_trips: 40, syncs: 60, election_timeouts: 60, ..IMMEDIATE };

/// The leader determines what the follower is missing, doubles the number of chunks each round trip
/// (slow start), and finds the follower's last entry. Each chunk adds its disk operations.
const CATCH_UP: Bound = Bound { round_trips: 20, syncs: 12, heartbeats: 4, ..IMMEDIATE };

/// A request that must succeed in time.
struct Probe {
    token: Token,
    at: NodeId,
    kind: &'static str,
    sent_us: u64,
    bound: Bound,
}

impl World {
    /// Runs the cluster under the conditions of the scenario, if it has any.
    pub(crate) fn serve_under_conditions(&mut self) -> Result<(), Violation> {
        if !self.env.scenario.conditions.is_enabled() {
            return Ok(());
        }
        // A delayed operator request would change the membership during the checks.
        self.run_until(self.env.now_us + self.duration_us(ELECTION), |world| {
            !world.has_pending_change()
        })?;
        let chunk_bytes = self.apply_conditions()?;
        let mut members = self.env.witness.ledger.membership().members();
        let leader = self.check_lasting_leader(&members)?;
        self.check_first_attempts(leader, &members)?;

        if !self.has_quorum_without(&BTreeSet::from([leader])) {
            return Ok(());
        }
        self.on_host(leader, |host, env| host.end(env, End::Kill));
        members.remove(&leader);
        let successor = self.check_lasting_leader(&members)?;
        self.check_first_attempts(successor, &members)?;

        self.try_on_host(leader, Host::start)?;
        let snapshot =
            self.hosts[&successor].replica().and_then(|replica| replica.node().snapshot());
        let chunks = snapshot.map_or(0, |meta| meta.size.div_ceil(chunk_bytes));
        let bound = Bound { syncs: CATCH_UP.syncs + 2 * chunks, ..CATCH_UP };
        self.check_read(leader, self.env.now_us, bound)
    }

    /// Restarts all nodes under the conditions, even those of a former cluster, because every node
    /// is checked against the new settings. Returns the snapshot chunk size.
    fn apply_conditions(&mut self) -> Result<u64, Violation> {
        let conditions = self.env.scenario.conditions;
        self.env.witness.trace.note(self.env.now_us, format_args!("{conditions:?} begin"));
        let replicas = self.hosts.values().filter_map(Host::replica);
        let size = replicas.map(expected_snapshot_bytes).max().unwrap_or_default();
        let size = size + WRITES * VALUE_BYTES;
        let chunk_bytes = size / if conditions.slowness_us == 0 { CHUNKS } else { SLOW_CHUNKS };
        self.env.scenario.apply_conditions(usize::try_from(chunk_bytes).unwrap_or(usize::MAX));
        self.env.network.set_latency(conditions.distance_us);
        let is_running = |host: &&Host| host.replica().is_some();
        let running: Vec<NodeId> =
            self.hosts.values().filter(is_running).map(|host| host.at).collect();
        for id in running {
            self.on_host(id, |host, env| host.end(env, End::Kill));
            self.try_on_host(id, Host::start)?;
        }
        Ok(chunk_bytes)
    }

    /// Checks that these members elect a leader, and that each then serves a read. Returns the
    /// leader.
    pub(super) fn check_election(
        &mut self,
        members: &BTreeSet<NodeId>,
    ) -> Result<NodeId, Violation> {
        let since_us = self.env.now_us;
        loop {
            let leadership = self.leadership();
            for &id in members {
                self.check_read(id, since_us, ELECTION)?;
            }
            // A new leader transfers its leadership once if it does not know yet that all disks are
            // slow.
            self.run_until(self.env.now_us + self.duration_us(WRITE), |_| false)?;
            if let Some((leader, _)) = leadership
                && leadership == self.leadership()
            {
                return Ok(leader);
            }
            if since_us + self.duration_us(ELECTION) < self.env.now_us {
                return Err(self.timeout_violation("the leader keeps changing", ELECTION));
            }
        }
    }

    /// Like [`World::check_election`], but also lets the first leader make way for a higher
    /// priority. The restart has cleared all penalties.
    fn check_lasting_leader(&mut self, members: &BTreeSet<NodeId>) -> Result<NodeId, Violation> {
        let mut leader = self.check_election(members)?;
        let deadline_us = self.env.now_us + SETTLE_US + self.duration_us(ELECTION);
        while !self.has_preferred_leader() {
            self.check_preferred_leader(deadline_us)?;
            leader = self.check_election(members)?;
        }
        Ok(leader)
    }

    /// The leader and its term, unless it is transferring its leadership.
    fn leadership(&self) -> Option<(NodeId, raft_core::Term)> {
        let node = self.hosts.get(&self.leader()?)?.replica()?.node();
        node.successor().is_none().then(|| (node.id(), node.term()))
    }

    /// Checks that a node serves a read in time. Rejected reads are retried.
    fn check_read(&mut self, at: NodeId, since_us: u64, bound: Bound) -> Result<(), Violation> {
        let deadline_us = since_us + self.duration_us(bound);
        while self.env.now_us < deadline_us {
            let token = self.probe(at, read(), 0);
            self.run_until(deadline_us, |world| world.probe_responses.contains_key(&token))?;
            if let Some((_, Outcome::Read { .. })) = self.probe_responses.remove(&token) {
                return Ok(());
            }
            self.run_until(self.env.now_us + self.env.scenario.heartbeat_us(), |_| false)?;
        }
        Err(self.timeout_violation(&format!("{at} did not serve a read"), bound))
    }

    /// Sends writes to the leader and reads to all members, and checks that each succeeds in time
    /// and without an election.
    fn check_first_attempts(
        &mut self,
        leader: NodeId,
        members: &BTreeSet<NodeId>,
    ) -> Result<(), Violation> {
        let leadership = self.leadership();
        let interval_us = self.env.scenario.conditions.round_trip_us() / WRITES;
        let mut probes = Vec::new();
        for number in 0..WRITES {
            let delay_us = number * interval_us;
            let sent_us = self.env.now_us + delay_us;
            let token = self.probe(leader, write(number), delay_us);
            probes.push(Probe { token, at: leader, kind: "write", sent_us, bound: WRITE });
            if !number.is_multiple_of(WRITES_PER_READ) {
                continue;
            }
            for &at in members {
                let token = self.probe(at, read(), delay_us);
                let bound = self.read_bound(leader, at);
                probes.push(Probe { token, at, kind: "read", sent_us, bound });
            }
        }

        for Probe { token, at, kind, sent_us, bound } in probes {
            let deadline_us = sent_us + self.duration_us(bound);
            self.run_until(deadline_us, |world| world.probe_responses.contains_key(&token))?;
            match self.probe_responses.remove(&token).filter(|(at_us, _)| *at_us <= deadline_us) {
                Some((_, Outcome::Applied { .. } | Outcome::Read { .. })) => (),
                Some((_, outcome)) => {
                    let description = format!("{at} responded to a {kind} with {outcome:?}");
                    return Err(self.timeout_violation(&description, bound));
                }
                None => {
                    return Err(
                        self.timeout_violation(&format!("{at} did not respond to a {kind}"), bound)
                    );
                }
            }
        }
        // Gives the leader time to write its last snapshot.
        self.run_until(self.env.now_us + 2 * self.duration_us(WRITE), |_| false)?;
        if self.leadership() == leadership { Ok(()) } else { Err(self.needless_election()) }
    }

    fn read_bound(&self, leader: NodeId, at: NodeId) -> Bound {
        let membership = self.env.witness.ledger.membership();
        let is_pair = |peer| has_quorum(membership, |id| id == leader || id == peer);
        let may_delegate = self.env.scenario.subscribers.iter().any(|&id| is_pair(NodeId(id)));
        match (at == leader, may_delegate) {
            (true, false) => READ_AT_LEADER,
            (true, true) => READ_IN_PAIR,
            (false, _) if is_pair(at) => READ_IN_PAIR,
            (false, _) => READ_AT_FOLLOWER,
        }
    }

    pub(super) fn needless_election(&self) -> Violation {
        let description = format!("a node campaigned or stepped down; {}", self.describe_nodes());
        Violation::named("harmless conditions cause no election")(description)
    }

    /// Sends a request that reaches a node after `delay_us`.
    pub(super) fn probe(&mut self, at: NodeId, ask: Ask, delay_us: u64) -> Token {
        let token = self.next_token();
        self.tokens.insert(token, Requester::Probe);
        self.env.after(delay_us, Event::Arrive(at, Arrival::Ask(token, ask)));
        token
    }

    /// The time that a bound allows, including a tenth of a heartbeat interval for request
    /// batching.
    fn duration_us(&self, bound: Bound) -> u64 {
        let scenario = &self.env.scenario;
        bound.round_trips * scenario.conditions.round_trip_us()
            + bound.syncs * scenario.conditions.sync_us()
            + bound.heartbeats * scenario.heartbeat_us()
            + bound.election_timeouts * scenario.election_us()
            + scenario.heartbeat_us() / 10
    }

    fn timeout_violation(&self, description: &str, bound: Bound) -> Violation {
        let conditions = self.env.scenario.conditions;
        let description = format!(
            "{description} within {bound:?}, under {conditions:?}; {}",
            self.describe_nodes()
        );
        Violation::named("nodes serve despite distance and slow disks")(description)
    }
}

/// The approximate size of a replica's next snapshot. Its last snapshot may be much older than its
/// state.
fn expected_snapshot_bytes(replica: &Replica<SimStore>) -> u64 {
    let memory = replica.memory_use();
    let last = replica.node().snapshot().map_or(0, |meta| meta.size);
    last.max(memory.data + memory.history)
}

fn read() -> Ask {
    Ask::Read(Query::Get { key: Bytes::from_static(b"probe-0") }.encode())
}

fn write(number: u64) -> Ask {
    let key = Bytes::from(format!("probe-{number}"));
    let value = (0..VALUE_BYTES).map(|_| b'v').collect();
    Ask::Write(RequestKind::Command {
        session: None,
        command: Command::Put { key, value }.encode(),
    })
}
