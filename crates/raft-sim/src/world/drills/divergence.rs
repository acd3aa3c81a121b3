//! Drills for the state comparison, and for machines that return to VM snapshots.
//!
//! Such reverts break Raft's guarantees before any node can notice. These drills therefore disable
//! the invariants, and check that the damage is contained.

use bytes::Bytes;
use raft_core::{Member, NodeId, Token};
use raft_kv::{Answer, Command};
use raft_replica::driver::Write;
use raft_replica::{Consistency, Outcome, RequestKind};

use super::{COMMIT_US, Checked, Cluster, MS, SECOND, get, put};
use crate::client::Ask;
use crate::contact;
use crate::host::{Host, Revert};
use crate::sometimes::Mark;

const LOST_VALUE: &str = "lost";
const CURRENT_VALUE: &str = "current";

/// An idle cluster keeps comparing its states, but appends nothing.
pub(super) fn idle(cluster: &mut Cluster<'_>) -> Checked {
    let leader = cluster.leader;
    let last = cluster.node(leader).last();
    let reports =
        |cluster: &Cluster<'_>| cluster.world.env.witness.sometimes.count(Mark::StateReported);
    cluster.without_election(|cluster| {
        for _ in 0..3 {
            let before = reports(cluster);
            cluster.sleep(5 * SECOND / 2)?;
            cluster.ensure(before < reports(cluster), "no states were compared")?;
        }
        cluster.ensure(cluster.node(leader).last() == last, "the log has grown")
    })
}

/// Two machines return to snapshots from before an election, and the third to one from after it.
/// The two repeat that term with another write, so the logs seem to match. The third halts before
/// it serves a read, whether it returns as a follower or as the leader.
pub(super) fn diverged_member(cluster: &mut Cluster<'_>) -> Checked {
    cluster.world.env.witness.disable_checks();
    let diverged = cluster.leader;
    let [first, second] = cluster.shuffled_followers();
    let returns_as_leader = cluster.rng.chance(500);
    for id in [first, second] {
        cluster.world.on_host(id, Host::back_up);
    }
    cluster.kill(diverged);
    let lost_term = cluster.elect_and_put(LOST_VALUE)?;
    if returns_as_leader {
        // Its log will be the longest.
        cluster.commit(2)?;
    }
    cluster.start(diverged)?;
    cluster.sleep(SECOND)?;
    cluster.world.on_host(diverged, Host::back_up);

    for id in [diverged, first, second] {
        cluster.world.on_host(id, |host, env| host.revert(env, Revert::InPlace));
    }
    // A heartbeat from the lost term must not reach the new processes.
    cluster.sleep(COMMIT_US)?;
    cluster.start(first)?;
    cluster.start(second)?;
    if cluster.elect_and_put(CURRENT_VALUE)? != lost_term {
        return Ok(()); // After a split vote, the logs conflict, and Raft repairs them.
    }
    cluster.sleep(SECOND)?;

    let mut reads = Vec::new();
    if returns_as_leader {
        cluster.kill(first);
        cluster.kill(second);
        cluster.start(first)?;
        cluster.start(diverged)?;
        // One against one: neither may serve, and neither may halt.
        reads = cluster.keep_reading(diverged, 3 * SECOND)?;
        cluster
            .ensure(cluster.world.leader() == Some(diverged), "the longest log does not lead")?;
        cluster.start(second)?;
    } else {
        cluster.start(diverged)?;
    }
    reads.extend(cluster.keep_reading(diverged, 3 * SECOND)?);
    for token in reads {
        let outcome = cluster.world.probe_responses.remove(&token).map(|(_, outcome)| outcome);
        let is_served = matches!(outcome, Some(Outcome::Read { .. }));
        cluster.ensure(!is_served, &format!("{diverged} served a read"))?;
    }
    cluster.expect_sole_halt(diverged)
}

/// A cluster grows from one member to three. The first returns to a snapshot from when it was
/// alone, and elects itself. It halts once it hears from the real leader, in its term or a later
/// one.
pub(super) fn reverted_first_member(cluster: &mut Cluster<'_>) -> Checked {
    let first = cluster.leader;
    cluster.world.on_host(first, Host::back_up);
    cluster.add_spares()?;

    cluster.world.env.witness.disable_checks();
    cluster.world.on_host(first, |host, env| host.revert(env, Revert::InPlace));
    cluster.elect_and_put(CURRENT_VALUE)?;
    if cluster.rng.chance(500) {
        cluster.administer(Ask::Transfer(None))?;
    }
    // Until it has elected itself, the node would simply follow the leader.
    cluster.world.env.network.clog(first, cluster.now_us() + SECOND);
    cluster.start(first)?;
    cluster.sleep(3 * SECOND)?;
    cluster.expect_sole_halt(first)
}

impl Cluster<'_> {
    /// Waits for a leader, writes the key that [`get`] reads, and returns the term.
    fn elect_and_put(&mut self, value: &'static str) -> Checked<raft_core::Term> {
        self.await_leader(5 * SECOND)?;
        let command = Command::Put { key: "1".into(), value: value.into() }.encode();
        let kind = RequestKind::Command { session: None, command };
        let token = self.send(self.leader, Write { kind, ..put(0) });
        self.expect_success(token, SECOND)?;
        Ok(self.node(self.leader).term())
    }

    /// Makes all other machines voters of a single-node cluster.
    pub(super) fn add_spares(&mut self) -> Checked {
        let first = self.leader;
        let mut target = self.node(first).membership().clone();
        for id in self.world.env.scenario.ids().into_iter().filter(|&id| id != first) {
            self.host(id).switch(true);
            self.start(id)?;
            target.voters.insert(id);
            target.records.insert(id, Member { contact: contact::of(id), ..Member::default() });
        }
        self.administer(Ask::Change(target, None, false))?;
        self.sleep(SECOND)
    }

    fn administer(&mut self, ask: Ask) -> Checked {
        let token = self.world.probe(self.leader, ask, 0);
        let outcome = self.outcome(token, 3 * SECOND)?;
        self.ensure(outcome == Outcome::Done, &format!("the operator got {outcome:?}"))
    }

    /// Sends linearizable reads to a node for this long, or until it exits.
    fn keep_reading(&mut self, id: NodeId, duration_us: u64) -> Checked<Vec<Token>> {
        let until_us = self.now_us() + duration_us;
        let mut tokens = Vec::new();
        while self.now_us() < until_us && self.host(id).replica().is_some() {
            tokens.push(self.send(id, get(Consistency::Linearizable)));
            self.sleep(20 * MS)?;
        }
        Ok(tokens)
    }

    /// Checks that this node has halted, and that the others serve the current value.
    fn expect_sole_halt(&mut self, halted: NodeId) -> Checked {
        self.ensure(self.world.hosts[&halted].replica().is_none(), &format!("{halted} runs on"))?;
        self.await_leader(3 * SECOND)?;
        for id in self.world.env.scenario.ids().into_iter().filter(|&id| id != halted) {
            self.ensure(self.world.hosts[&id].replica().is_some(), &format!("{id} has halted"))?;
            let token = self.send(id, get(Consistency::Linearizable));
            let outcome = self.outcome(token, SECOND + COMMIT_US)?;
            let current = Answer::Value(Some(Bytes::from(CURRENT_VALUE))).encode();
            let is_current = matches!(&outcome, Outcome::Read { result, .. } if *result == current);
            self.ensure(is_current, &format!("a read on {id} got {outcome:?}"))?;
        }
        Ok(())
    }
}
