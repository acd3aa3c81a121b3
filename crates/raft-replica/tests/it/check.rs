//! Divergence detection. A diverged replica reports this and halts, while the others continue.
//! Nothing else may halt a replica.

use std::time::Duration;

use bytes::Bytes;
use raft_core::{Index, Instant, NodeId, Token};
use raft_replica::Turn;

use crate::replicas::Cluster;

/// The replica with a different state stops. The other two replicas continue without interruption.
#[test]
fn a_follower_that_diverges_stops_and_the_others_continue() {
    let mut cluster = Cluster::new(8, &[2]);
    cluster.elect(1);
    cluster.write_all(1, 20);
    assert!(cluster.diverged().is_empty(), "it has counted correctly so far");
    assert!(Index(16) <= cluster.replica(2).checked());
    cluster.write(1, "break").unwrap();
    cluster.write_all(1, 20);
    assert_eq!(cluster.diverged(), [2]);
    let found = *cluster.replica(2).divergence().unwrap();
    assert_eq!((found.by, found.index.0 % 8), (NodeId(1), 0));
    assert_ne!(found.own, found.theirs);
    assert!(Index(40) <= cluster.replica(3).checked());
    let message = format!("{found}; {}", found.hint(NodeId(2)));
    assert!(
        message.contains("has diverged: after entry") && message.contains("--remove 2"),
        "{message}"
    );
}

/// A halted replica does not write, send or serve anything, not even stale reads.
#[test]
fn diverged_replica_is_silent() {
    let mut cluster = Cluster::new(4, &[3]);
    cluster.elect(1);
    cluster.write(1, "break").unwrap();
    cluster.write_all(1, 8);
    assert_eq!(cluster.diverged(), [3]);
    let now = cluster.now;
    let stopped = &mut cluster.processes.get_mut(&NodeId(3)).unwrap().replica;
    let applied = stopped.status(now).applied;
    stopped.query(now, Token(900), Bytes::new(), raft_replica::Consistency::Stale);
    stopped.tick(now.after(Duration::from_secs(9)));
    let Turn { send, persist, answers, snapshots, events } = stopped.take();
    assert!(send.is_empty() && persist.is_none() && answers.is_empty());
    assert!(snapshots.is_empty() && events.is_empty());
    assert_eq!(stopped.next_deadline(), Instant(u64::MAX));
    cluster.write_all(1, 8);
    assert_eq!(cluster.replica(3).status(now).applied, applied);
}

/// A diverged leader cannot detect this while it is leader. It halts when it applies the next
/// leader's check.
#[test]
fn a_leader_that_diverges_is_left_alone() {
    let mut cluster = Cluster::new(8, &[2]);
    cluster.elect(2);
    cluster.write(2, "break").unwrap();
    cluster.elect(1);
    cluster.write_all(1, 20);
    assert_eq!(cluster.diverged(), [2]);
}

/// If a diverged leader stays in office, the followers halt, so that no node serves wrong data.
/// Once configured to distrust that leader, they continue without it, and it halts instead.
#[test]
fn followers_continue_without_a_distrusted_leader() {
    let mut cluster = Cluster::new(8, &[2]);
    cluster.elect(2);
    cluster.write(2, "break").unwrap();
    for _ in 0..10 {
        cluster.write(2, "count");
    }
    assert_eq!(cluster.diverged(), [1, 3]);
    for id in [1, 2, 3] {
        cluster.stop(id);
    }
    // The logs of nodes 1 and 3 contain the bad check. By default, the new leader applies it and
    // halts again.
    cluster.start(1);
    cluster.start(3);
    cluster.pass(Duration::from_secs(2));
    assert!(!cluster.diverged().is_empty());
    cluster.distrust.insert(NodeId(2));
    cluster.start(1);
    cluster.start(3);
    let leader = cluster.leader();
    cluster.write_all(leader, 10);
    cluster.start(2);
    cluster.elect(leader);
    cluster.write_all(leader, 10);
    assert_eq!(cluster.diverged(), [2]);
}

/// Leaders change, and nodes restart from their logs and from local and received snapshots. The
/// checks keep running without false alarms.
#[test]
fn restarts_and_elections_cause_no_divergence() {
    for check_entries in [1, 2, 5, 8] {
        let mut cluster = Cluster::new(check_entries, &[]);
        cluster.snapshot_entries = 7;
        for round in 0..12 {
            let leader = round % 3 + 1;
            let away = (round + 1) % 3 + 1;
            cluster.stop(away);
            cluster.elect(leader);
            cluster.write_all(leader, 5 + round);
            cluster.start(away);
            cluster.elect(leader);
            cluster.write_all(leader, 9);
            assert!(cluster.diverged().is_empty(), "every {check_entries}, round {round}");
            for id in 1..=3 {
                let status = cluster.replica(id).status(cluster.now);
                assert!(
                    status.applied.0 <= status.checked.0 + check_entries + 2,
                    "node {id}, every {check_entries}: {status:?}"
                );
            }
        }
    }
}

/// An idle cluster writes nothing, even if it compares its states after every entry.
#[test]
fn an_idle_cluster_stays_idle() {
    let mut cluster = Cluster::new(1, &[]);
    let leader = cluster.leader();
    cluster.write_all(leader, 3);
    let last = cluster.replica(leader).node().last();
    cluster.pass(Duration::from_secs(2));
    assert_eq!(cluster.replica(leader).node().last(), last);
}
