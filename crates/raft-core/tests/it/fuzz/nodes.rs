//! The fuzzer's initial states: nodes in every role, each in the middle of an operation.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

use bytes::Bytes;
use raft_core::{
    Config, Effects, Index, Input, Instant, Membership, MembershipChange, Message, Node, NodeId,
    Proposal, Restored, RoleName, SnapshotMeta, Token,
};

use super::{CLUSTER, incarnation, last_index};

/// Three voters and a learner. They behave correctly until the random inputs begin.
struct Cluster {
    nodes: BTreeMap<u64, Node>,
    now: Instant,
    /// The nodes whose messages are lost, in both directions.
    isolated: BTreeSet<u64>,
}

impl Cluster {
    fn new() -> Self {
        let mut bootstrap = Membership::of_voters([1, 2, 3].map(NodeId));
        bootstrap.learners.insert(NodeId(4));
        let node = |id: u64| {
            let config = Config {
                trailing_entries: 2,
                append_entries_max: 4,
                inflight_messages_max: 3,
                apply_bytes_max: 300,
                snapshot_chunk_bytes: 16,
                ..Config::new(CLUSTER, NodeId(id), incarnation(id))
            };
            let bootstrap = if id == 5 { Membership::default() } else { bootstrap.clone() };
            let restored = Restored { bootstrap, ..Restored::default() };
            (id, Node::restore(config, restored, Instant(0)).expect("an empty disk is valid"))
        };
        let nodes = (1..=5).map(node).collect();
        Self { nodes, now: Instant(0), isolated: BTreeSet::from([4, 5]) }
    }

    fn step(&mut self, id: u64, input: Input) {
        self.nodes.get_mut(&id).expect("the node exists").step(self.now, input);
    }

    fn copy_of(&self, id: u64) -> (Node, Instant) {
        (self.nodes[&id].clone(), self.now)
    }

    fn wait_for(&mut self, id: u64) {
        self.now = self.now.max(self.nodes[&id].next_deadline());
        self.step(id, Input::Tick);
    }

    /// Executes a node's effects immediately and returns its messages.
    fn execute(&mut self, id: u64) -> Vec<Message> {
        let node = self.nodes.get_mut(&id).expect("the node exists");
        let Effects { send: mut messages, persist, apply, .. } = node.take_effects();
        if let Some(persist) = persist {
            node.step(self.now, Input::Persisted { seq: persist.seq });
            messages.extend(persist.then_send);
        }
        if let Some(index) = apply.iter().map(last_index).next_back() {
            node.step(self.now, Input::Applied { index });
        }
        messages
    }

    /// Runs all nodes and delivers their messages until no message is left.
    fn settle(&mut self) {
        loop {
            let mut messages: Vec<Message> = (1..=5).flat_map(|id| self.execute(id)).collect();
            messages.retain(|message| {
                !self.isolated.contains(&message.to.0) && !self.isolated.contains(&message.from.0)
            });
            if messages.is_empty() {
                return;
            }
            for message in messages {
                self.step(message.to.0, Input::Message(message));
            }
        }
    }

    fn propose(&mut self, commands: usize) {
        let proposal = |_| Proposal { token: Token(1), data: Bytes::from_static(b"command") };
        self.step(1, Input::Propose((0..commands).map(proposal).collect()));
    }
}

/// Nodes in all roles, each in the middle of an operation.
pub(super) fn nodes() -> &'static Vec<(Node, Instant)> {
    static NODES: OnceLock<Vec<(Node, Instant)>> = OnceLock::new();
    NODES.get_or_init(|| {
        let mut nodes = Vec::new();
        let mut cluster = Cluster::new();
        elect_a_leader(&mut cluster, &mut nodes);
        start_operations(&mut cluster, &mut nodes);
        campaign(&mut cluster, &mut nodes);
        let roles: Vec<RoleName> = nodes.iter().map(|(node, _)| node.role()).collect();
        for role in
            [RoleName::Follower, RoleName::PreCandidate, RoleName::Candidate, RoleName::Leader]
        {
            assert!(roles.contains(&role), "no node is {role:?}: {roles:?}");
        }
        nodes
    })
}

/// An election, a few entries and a snapshot.
fn elect_a_leader(cluster: &mut Cluster, nodes: &mut Vec<(Node, Instant)>) {
    nodes.push(cluster.copy_of(2)); // A follower without a leader.
    nodes.push(cluster.copy_of(5)); // A new node without a configuration.
    cluster.wait_for(1);
    cluster.settle();
    cluster.propose(9);
    cluster.settle();
    let leader = &cluster.nodes[&1];
    assert_eq!(leader.leader(), Some(NodeId(1)), "n1 is elected");
    let meta = SnapshotMeta {
        last: leader.id_at(Index(7)).expect("the entry is in memory"),
        membership: leader.membership().clone().into(),
        size: 40,
        checksum: 1,
    };
    for id in 1..=3 {
        cluster.step(id, Input::SnapshotBuilt(meta.clone()));
    }
    cluster.settle();
    nodes.push(cluster.copy_of(2)); // A follower with a leader and a snapshot.
    cluster.isolated.remove(&4);
    cluster.wait_for(1);
    cluster.settle();
    let data = Bytes::from(vec![0; 16]);
    cluster.step(1, Input::SnapshotRead { to: NodeId(4), meta, offset: 0, data, checksum: 0 });
    cluster.settle();
    nodes.push(cluster.copy_of(4)); // A learner that is receiving a snapshot.
}

/// A leader with many operations in flight.
fn start_operations(cluster: &mut Cluster, nodes: &mut Vec<(Node, Instant)>) {
    cluster.isolated.insert(2);
    cluster.propose(3);
    cluster.step(1, Input::Read(Token(2)));
    nodes.push(cluster.copy_of(1)); // A leader with appends, a read and a snapshot in flight.
    let mut target = cluster.nodes[&1].membership().clone();
    target.voters.extend([4, 5].map(NodeId));
    target.learners.clear();
    let change =
        MembershipChange { token: Token(3), target, from: None, force: true, replaced: None };
    cluster.step(1, Input::ChangeMembership(change));
    cluster.settle();
    nodes.push(cluster.copy_of(1)); // A leader in a joint configuration.
    nodes.push(cluster.copy_of(3)); // A follower in a joint configuration.
    cluster.step(1, Input::Transfer { token: Token(4), to: Some(NodeId(3)) });
    nodes.push(cluster.copy_of(1)); // A leader that is transferring its leadership.
}

/// The leader is gone, and n3 campaigns.
fn campaign(cluster: &mut Cluster, nodes: &mut Vec<(Node, Instant)>) {
    cluster.isolated.insert(1);
    cluster.wait_for(3);
    nodes.push(cluster.copy_of(3)); // A pre-candidate.
    cluster.isolated = BTreeSet::from([1, 5]);
    let requests = cluster.execute(3);
    for id in [2, 4] {
        cluster.wait_for(2);
        for message in requests.iter().filter(|request| request.to.0 == id) {
            cluster.step(id, Input::Message(message.clone()));
        }
        for message in cluster.execute(id).into_iter().filter(|reply| reply.to == NodeId(3)) {
            cluster.step(3, Input::Message(message));
        }
    }
    nodes.push(cluster.copy_of(3)); // A candidate.
}
