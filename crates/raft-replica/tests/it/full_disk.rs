//! A leader with a full disk transfers leadership to a node with space, and a full disk never
//! prevents clients from finding the leader.

use std::time::Duration;

use raft_core::{Member, MembershipChange, NodeId, Token, TransferRefusal};
use raft_replica::{Outcome, Refused};

use crate::replicas::Cluster;

/// Sets whether a node's disk is full.
fn fill(cluster: &mut Cluster, id: u64, is_full: bool) {
    let process = cluster.processes.get_mut(&NodeId(id)).unwrap();
    process.replica.set_short_of_space(is_full);
}

/// Afterwards, the old leader redirects clients instead of reporting its full disk.
#[test]
fn a_leader_without_space_transfers_leadership_immediately() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.write_all(1, 3);
    fill(&mut cluster, 1, true);
    cluster.settle();
    let leader = cluster.replica(1).node().leader().unwrap();
    assert_ne!(leader, NodeId(1));
    let refusal = Refused::NotLeader { leader: Some(leader) };
    assert_eq!(cluster.write(1, "count"), Some(Outcome::Refused(refusal)));
    cluster.write_all(leader.0, 3);
}

/// While all disks are full, the leader does not change. The first node to regain space becomes
/// leader.
#[test]
fn a_leader_without_space_waits_for_a_node_that_has_some() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.write_all(1, 3);
    for id in [2, 3] {
        fill(&mut cluster, id, true);
    }
    cluster.pass(Duration::from_millis(200));
    fill(&mut cluster, 1, true);
    cluster.pass(Duration::from_secs(3));
    let node = cluster.replica(1).node();
    let term = node.term();
    assert_eq!(node.leader(), Some(NodeId(1)));
    assert_eq!(cluster.write(1, "count"), Some(Outcome::Refused(Refused::DiskFull)));
    // An operator cannot transfer leadership to a node with a full disk either.
    let now = cluster.now;
    let leader = cluster.processes.get_mut(&NodeId(1)).unwrap();
    leader.replica.transfer(now, Token(900), Some(NodeId(2)));
    cluster.settle();
    let refusal = Refused::Transfer(TransferRefusal::Slow);
    assert_eq!(cluster.answers.remove(&Token(900)), Some(Outcome::Refused(refusal)));

    fill(&mut cluster, 3, false);
    cluster.pass(Duration::from_millis(400));
    assert_eq!(cluster.replica(2).node().leader(), Some(NodeId(3)));
    assert_eq!(cluster.replica(3).node().term(), term.next(), "there was one election");
    cluster.write_all(3, 3);
}

/// A new leader does not yet know whether the other disks have space. If it transferred leadership
/// before hearing back, the next leader would do the same, and every term consumes space reserved
/// for votes.
#[test]
fn a_new_leader_without_space_keeps_leading_while_all_disks_are_full() {
    let mut cluster = Cluster::new(&[]);
    for leader in [1, 2, 3, 1] {
        cluster.elect(leader);
        let term = cluster.replica(leader).node().term();
        for id in [1, 2, 3] {
            fill(&mut cluster, id, true);
        }
        cluster.pass(Duration::from_secs(1));
        assert_eq!(cluster.leader(), leader);
        assert_eq!(cluster.replica(leader).node().term(), term, "there was no election");
        for id in [1, 2, 3] {
            fill(&mut cluster, id, false);
        }
        cluster.pass(Duration::from_millis(200));
    }
}

/// The term's first heartbeat discovers which voters have disk space.
#[test]
fn a_new_leader_without_space_transfers_leadership_after_its_first_heartbeat() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.write_all(1, 3);
    cluster.elect(2);
    let term = cluster.replica(2).node().term();
    fill(&mut cluster, 2, true);
    fill(&mut cluster, 3, true);
    cluster.pass(Duration::from_millis(60));
    assert_eq!(cluster.leader(), 1);
    assert_eq!(cluster.replica(1).node().term(), term.next(), "node 3 did not lead");
    cluster.write_all(1, 3);
}

/// Adds n4 after all nodes have evicted their logs. The nodes in `full` have space for the WAL, but
/// not for a snapshot. Returns the cluster and the number of elections.
fn join_after_eviction(full: &[u64]) -> (Cluster, u64) {
    let mut cluster = Cluster::new(&[]);
    cluster.segment_bytes = 1 << 20;
    for id in 1..=3 {
        cluster.start_empty(id, &[1, 2, 3]);
    }
    cluster.elect(1);
    cluster.write_all(1, 3);
    for process in cluster.processes.values_mut() {
        process.replica.evict(process.replica.applied());
    }
    for id in full {
        cluster.disks[&NodeId(*id)].leave_space(Some(0));
    }

    cluster.start_empty(4, &[]);
    let leader = &mut cluster.processes.get_mut(&NodeId(1)).unwrap().replica;
    let term = leader.node().term();
    let mut target = leader.node().membership().clone();
    target.learners.insert(NodeId(4));
    target.records.insert(NodeId(4), Member::default());
    let change =
        MembershipChange { token: Token(900), target, from: None, force: false, replaced: None };
    leader.change_membership(cluster.now, change);
    cluster.pass(Duration::from_secs(20));
    let elections = cluster.replica(1).node().term().0 - term.0;
    (cluster, elections)
}

#[test]
fn leader_without_space_for_a_new_members_snapshot_transfers_leadership() {
    let (cluster, elections) = join_after_eviction(&[1]);
    assert_eq!(cluster.replica(4).machine().count, 3);
    assert_eq!(elections, 1);
}

/// Leadership settles, and the last leader reads the evicted entries from its WAL.
#[test]
fn member_joins_although_no_node_has_space_for_a_snapshot() {
    let (cluster, elections) = join_after_eviction(&[1, 2, 3]);
    assert!(elections <= 3, "{elections}");
    assert_eq!(cluster.replica(4).machine().count, 3);
}
