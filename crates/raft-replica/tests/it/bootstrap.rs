//! Nodes with empty logs only elect a first leader if no other running initial member has data.

use std::time::Duration;

use raft_core::{NodeId, RoleName, Term};
use raft_replica::Reachability;

use crate::replicas::{Cluster, Process};

impl Cluster {
    /// Reports n3's reachability to all running nodes.
    fn report_n3(&mut self, reachability: Reachability) {
        let reachability_of =
            |id| if id == NodeId(3) { reachability } else { Reachability::Connected };
        self.processes
            .values_mut()
            .for_each(|process| process.replica.note_reachability(reachability_of));
    }

    fn pass_with_n3(&mut self, reachability: Reachability, tenths: u32) {
        for _ in 0..tenths {
            self.report_n3(reachability);
            self.pass(Duration::from_millis(100));
        }
    }

    fn has_leader(&self) -> bool {
        self.processes.values().any(|process| process.replica.node().role() == RoleName::Leader)
    }

    /// Whether n1 and n2 have neither become candidates nor voted.
    fn has_not_voted(&self) -> bool {
        [1, 2].iter().all(|&id| self.replica(id).node().vote().is_none())
    }
}

/// Returns n1 and n2 with new disks, and n3's process, which has the data but is isolated.
fn after_the_loss() -> (Cluster, Process) {
    let mut cluster = Cluster::new(0, &[]);
    cluster.elect(1);
    cluster.write_all(1, 1);
    let survivor = cluster.processes.remove(&NodeId(3)).unwrap();
    cluster.start_empty(1, &[1, 2, 3]);
    cluster.start_empty(2, &[1, 2, 3]);
    (cluster, survivor)
}

#[test]
fn a_late_response_permanently_prevents_split_brain() {
    for (reachability, tenths) in [(Reachability::Unknown, 45), (Reachability::Connected, 200)] {
        let (mut cluster, survivor) = after_the_loss();
        cluster.pass_with_n3(reachability, tenths);
        assert_eq!(cluster.replica(1).awaited_founders(), [NodeId(3)]);
        cluster.processes.insert(NodeId(3), survivor);
        cluster.pass(Duration::from_millis(200));
        cluster.stop(3);
        cluster.pass_with_n3(Reachability::Refused, 100);
        assert!(cluster.has_not_voted(), "{reachability:?}");
    }
}

#[test]
fn a_paused_node_does_not_take_its_own_pause_for_silence() {
    let (mut cluster, _survivor) = after_the_loss();
    cluster.settle();
    cluster.now = cluster.now.after(Duration::from_mins(1));
    cluster.pass(Duration::from_secs(2));
    assert!(cluster.has_not_voted());
}

/// n3 is a separate cluster, as after a restore. The others' cluster file lists all three.
#[test]
fn nodes_that_never_were_members_cause_no_split_brain() {
    let mut cluster = Cluster::new(0, &[]);
    cluster.start_empty(3, &[3]);
    cluster.pass(Duration::from_secs(1));
    cluster.stop(3);
    cluster.start_empty(1, &[1, 2, 3]);
    cluster.start_empty(2, &[1, 2, 3]);
    cluster.start(3);
    cluster.pass(Duration::from_secs(20));
    assert!(cluster.has_not_voted());
    assert_eq!(cluster.replica(3).node().role(), RoleName::Leader);
}

#[test]
fn a_first_start_waits_only_for_a_silent_member() {
    for (reachability, waits, tenths) in
        [(Reachability::Refused, 0, 7), (Reachability::Unknown, 49, 11)]
    {
        let mut cluster = Cluster::new(0, &[]);
        cluster.stop(3);
        cluster.pass_with_n3(reachability, waits);
        assert!(cluster.has_not_voted(), "{reachability:?}");
        cluster.pass_with_n3(reachability, tenths);
        assert!(cluster.has_leader(), "{reachability:?}");
    }
}

/// n3 is in the cluster file, but is waiting to be added. Its response does not count as a vote.
#[test]
fn a_node_that_waits_to_join_delays_no_first_start() {
    let mut cluster = Cluster::new(0, &[]);
    cluster.start_empty(3, &[]);
    cluster.pass_with_n3(Reachability::Connected, 7);
    assert!(cluster.has_leader());

    let mut cluster = Cluster::new(0, &[]);
    cluster.start_empty(3, &[]);
    cluster.stop(2);
    cluster.pass(Duration::from_secs(10));
    assert_eq!(cluster.replica(1).node().unmet_founders(), [NodeId(2), NodeId(3)]);
    assert_eq!(cluster.replica(1).node().term(), Term(0));
}

/// n3 starts for the first time when only one of the others is left.
#[test]
fn an_empty_node_votes_for_a_node_with_the_data() {
    let mut cluster = Cluster::new(0, &[]);
    cluster.stop(3);
    cluster.elect(1);
    cluster.write_all(1, 1);
    cluster.stop(1);
    cluster.start(3);
    cluster.pass(Duration::from_secs(2));
    assert_eq!(cluster.replica(3).node().leader(), Some(NodeId(2)));
}
