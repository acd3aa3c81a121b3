//! A cluster that is bootstrapped with a learner does not depend on it.

use raft_core::{Input, NodeId, Proposal, RoleName, Token};

use crate::cluster::Cluster;

const LEARNER: NodeId = NodeId(4);

/// Starts a node as a server does: with an empty disk, it is in doubt.
fn start_empty(cluster: &mut Cluster, id: NodeId) {
    cluster.disks.entry(id).or_default().durable.hard_state.in_doubt = true;
    cluster.start(id);
}

#[test]
fn absent_learner_delays_neither_the_bootstrap_nor_a_commit() {
    let mut cluster = Cluster::default();
    cluster.settings.learners = 1;
    for id in (1..=3).map(NodeId) {
        start_empty(&mut cluster, id);
    }
    // The longest election timeout.
    cluster.live(601_000);
    let leader = cluster.nodes.values().find(|node| node.role() == RoleName::Leader);
    let leader = leader.expect("the first campaign succeeds").id();

    let token = Token(1);
    cluster.ask(token);
    cluster.step(leader, Input::Propose(vec![Proposal { token, data: "x".into() }]));
    let write = cluster.nodes[&leader].last().index;
    cluster.deliver(|message| message.from == leader);
    cluster.deliver(|message| message.to == leader);
    assert_eq!(cluster.last_applied(leader), write, "one round trip commits the write");

    start_empty(&mut cluster, LEARNER);
    cluster.live(200_000);
    assert!(write <= cluster.last_applied(LEARNER));
    assert!(!cluster.nodes[&LEARNER].is_in_doubt());
}
