//! Divergence detection. The replica that differs from the majority halts, while the others
//! continue. Nothing else may halt a replica.

use std::assert_matches;
use std::time::Duration;

use bytes::Bytes;
use raft_core::{Body, ExtensionBody, Instant, NodeId, Token};
use raft_replica::{Halt, Outcome, Turn};

use crate::replicas::Cluster;

/// Long enough for a check after a write.
const BUSY_CHECK: Duration = Duration::from_millis(1100);

#[test]
fn the_majority_decides_who_has_diverged() {
    for leader in [1, 2] {
        let mut cluster = Cluster::new(&[2]);
        cluster.elect(leader);
        cluster.write_all(leader, 3);
        cluster.pass(BUSY_CHECK);
        assert_eq!(cluster.replica(2).checked(), cluster.replica(2).applied());
        cluster.write(leader, "break").unwrap();
        cluster.pass(BUSY_CHECK);
        assert_eq!(cluster.diverged(), [2], "n{leader} leads");
        let halt = cluster.replica(2).halt().unwrap();
        assert!(matches!(halt, Halt::Diverged(divergence) if divergence.is_outvoted), "{halt:?}");

        cluster.stop(2);
        cluster.pass(Duration::from_secs(1));
        let leader = cluster.leader();
        cluster.write_all(leader, 3);
        assert!(cluster.replica(leader).is_trusted());
    }
}

/// A halted replica does not write, send or serve anything, not even stale reads.
#[test]
fn diverged_replica_is_silent() {
    let mut cluster = Cluster::new(&[3]);
    cluster.elect(1);
    cluster.write(1, "break").unwrap();
    cluster.pass(BUSY_CHECK);
    assert_eq!(cluster.diverged(), [3]);
    let now = cluster.now;
    let stopped = &mut cluster.processes.get_mut(&NodeId(3)).unwrap().replica;
    let applied = stopped.status(now).applied;
    stopped.query(now, Token(900), Bytes::new(), raft_replica::Consistency::Stale);
    stopped.tick(now.after(Duration::from_secs(9)));
    let Turn { send, extensions, persist, answers, snapshots, events, repair_events } =
        stopped.take();
    assert!(send.is_empty() && persist.is_none() && answers.is_empty());
    assert!(snapshots.is_empty() && events.is_empty());
    assert!(extensions.is_empty() && repair_events.is_empty());
    assert_eq!(stopped.next_deadline(), Instant(u64::MAX));
    cluster.write_all(1, 8);
    assert_eq!(cluster.replica(3).status(now).applied, applied);
}

/// With the third voter down, neither side can know that it is right.
#[test]
fn an_undecided_mismatch_blocks_reads_until_the_third_voter_returns() {
    let mut cluster = Cluster::new(&[2]);
    cluster.elect(1);
    cluster.stop(3);
    cluster.write(1, "break").unwrap();
    cluster.pass(BUSY_CHECK);
    for id in [1, 2] {
        let token = cluster.read(id);
        cluster.settle();
        assert_matches!(cluster.answers[&token], Outcome::Refused(_), "n{id}");
    }
    assert!(cluster.diverged().is_empty());

    cluster.start(3);
    cluster.pass(BUSY_CHECK);
    assert_eq!(cluster.diverged(), [2]);
    let token = cluster.read(1);
    cluster.settle();
    assert_matches!(cluster.answers[&token], Outcome::Read { .. });
}

/// The node replays its log wrongly. The cluster is idle, so no check would be due for a long time.
#[test]
fn a_restarted_replica_is_checked_before_it_serves() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.write(1, "break").unwrap();
    cluster.pass(BUSY_CHECK);
    cluster.broken.insert(NodeId(2));
    cluster.start(2);
    for _ in 0..20 {
        cluster.read(2);
        cluster.pass(Duration::from_millis(10));
    }
    assert_eq!(cluster.diverged(), [2]);
    assert!(!cluster.answers.values().any(|outcome| matches!(outcome, Outcome::Read { .. })));
}

/// Leaders change, and nodes restart from their logs and from local and received snapshots. The
/// checks keep running without false alarms.
#[test]
fn restarts_and_elections_cause_no_divergence() {
    let mut cluster = Cluster::new(&[]);
    cluster.snapshot_entries = 7;
    cluster.leader();
    for round in 0..12 {
        let leader = round % 3 + 1;
        let away = (round + 1) % 3 + 1;
        cluster.stop(away);
        cluster.pass(Duration::from_secs(1));
        cluster.elect(leader);
        cluster.write_all(leader, 5 + round);
        cluster.start(away);
        cluster.write_all(leader, 9);
        cluster.pass(BUSY_CHECK);
        for id in 1..=3 {
            let status = cluster.replica(id).status(cluster.now);
            assert_eq!(status.checked, status.applied, "round {round}: {status:?}");
        }
    }
}

/// A leader that announces a shorter log may have been restored. The core halts on its read index.
#[test]
fn a_check_below_the_commit_index_makes_a_follower_ask_for_a_read_index() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.write_all(1, 3);
    cluster.pass(BUSY_CHECK);
    let last = cluster.replica(1).node().last().index;
    for (index, asks) in [(last, false), (last.prev(), true)] {
        let check = cluster.replica(1).node().extension(NodeId(2), ExtensionBody::Check(index));
        let follower = &mut cluster.processes.get_mut(&NodeId(2)).unwrap().replica;
        follower.receive_extension(check);
        let sent = follower.take().send;
        assert_eq!(sent.iter().any(|message| matches!(message.body, Body::ReadIndex(_))), asks);
    }
}

/// Two nodes return to earlier disks, and elect a leader whose log conflicts with the third's.
#[test]
fn a_restarted_replica_halts_before_it_truncates_a_committed_entry() {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(1);
    cluster.pass(BUSY_CHECK);
    let backups = [1, 2].map(|id| cluster.disks[&NodeId(id)].copy());
    cluster.write_all(1, 3);
    cluster.pass(BUSY_CHECK);
    let committed = cluster.replica(3).durable_commit();
    assert_eq!(committed, cluster.replica(1).node().last());

    cluster.stop(3);
    for (id, backup) in (1..).zip(backups) {
        cluster.stop(id);
        cluster.disks.insert(NodeId(id), backup);
        cluster.start(id);
    }
    cluster.leader();
    cluster.start(3);
    cluster.processes.get_mut(&NodeId(3)).unwrap().replica.recall_commit(committed);
    cluster.pass(BUSY_CHECK);
    assert_matches!(cluster.replica(3).halt(), Some(Halt::Contradicted { .. }));
    cluster.stop(3);
    cluster.start(3);
    assert_eq!(cluster.replica(3).node().last(), committed);
}

/// The checks of an idle cluster append nothing.
#[test]
fn an_idle_cluster_stays_idle() {
    let mut cluster = Cluster::new(&[]);
    let leader = cluster.leader();
    cluster.write_all(leader, 3);
    let last = cluster.replica(leader).node().last();
    cluster.pass(Duration::from_mins(1));
    assert_eq!(cluster.replica(leader).node().last(), last);
    assert_eq!(cluster.replica(leader).checked(), last.index);
}
