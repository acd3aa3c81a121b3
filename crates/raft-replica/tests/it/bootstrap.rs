//! Opening a directory puts an empty initial member and a copy in doubt.

use std::time::Duration;

use raft_core::{NodeId, RoleName};

use crate::replicas::Cluster;

impl Cluster {
    /// Whether any node becomes leader within a few election timeouts.
    fn elects_leader(&mut self) -> bool {
        self.pass(Duration::from_secs(3));
        self.processes.values().any(|process| process.replica.node().role() == RoleName::Leader)
    }
}

#[test]
fn a_new_cluster_waits_for_all_nodes_unless_they_are_excused() {
    let mut cluster = Cluster::new(&[]);
    cluster.stop(3);
    assert!(!cluster.elects_leader());
    cluster.processes.get_mut(&NodeId(1)).unwrap().replica.excuse([NodeId(3)].into());
    assert!(cluster.elects_leader());

    cluster.start(3);
    assert!(cluster.replica(3).node().is_in_doubt());
    cluster.pass(Duration::from_millis(200));
    assert!(!cluster.replica(3).node().is_in_doubt());
}

#[test]
fn an_empty_majority_elects_nobody() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.write_all(1, 1);
    cluster.stop(3);
    cluster.start_empty(1, &[1, 2, 3]);
    cluster.start_empty(2, &[1, 2, 3]);
    assert!(!cluster.elects_leader());
    cluster.start(3);
    assert!(!cluster.elects_leader());
}

/// n3 is a separate cluster, as after a restore. The others' cluster file lists all three.
#[test]
fn nodes_that_never_were_members_cause_no_split_brain() {
    let mut cluster = Cluster::new(&[]);
    cluster.start_empty(3, &[3]);
    cluster.pass(Duration::from_secs(1));
    cluster.stop(3);
    cluster.start_empty(1, &[1, 2, 3]);
    cluster.start_empty(2, &[1, 2, 3]);
    cluster.start(3);
    cluster.pass(Duration::from_secs(20));
    assert!([1, 2].iter().all(|&id| cluster.replica(id).node().vote().is_none()));
    assert_eq!(cluster.replica(3).node().role(), RoleName::Leader);
}

/// Only the first process on a copy knows that it is one.
#[test]
fn the_doubt_of_a_copy_is_durable_before_the_first_turn() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.stop(1);
    cluster.copies.insert(NodeId(2));
    cluster.start(2);
    cluster.copies.clear();
    cluster.start(2);
    assert!(!cluster.elects_leader());
    cluster.start(1);
    assert!(cluster.elects_leader());
    cluster.start(2);
    assert!(!cluster.replica(2).node().is_in_doubt());
}

/// It joins under a new membership entry, so it cannot have made any promise.
#[test]
fn a_node_that_waits_to_join_is_not_in_doubt() {
    let mut cluster = Cluster::new(&[]);
    cluster.start_empty(3, &[]);
    assert!(!cluster.replica(3).node().is_in_doubt());
}
