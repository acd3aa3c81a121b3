//! Format versions and log time.

use std::assert_matches;
use std::time::Duration;

use raft_core::{Membership, NodeId, Token};
use raft_replica::{FORMAT_VERSION_MAX, Options, Outcome, Owner, Refused, Request, RequestKind};

use crate::machine::{SUPPORTED_VERSION, SingleNode, once, options};
use crate::mem_disk::MemDisk;
use crate::replicas::Cluster;
use crate::support::root;

const HOUR_MS: u64 = 3_600_000;

fn bootstrapped() -> (MemDisk, SingleNode) {
    let disk = MemDisk::new();
    let node = SingleNode::open(&disk, root()).unwrap().lead();
    (disk, node)
}

/// A new cluster has its format version and ID before the first client request, and keeps both.
#[test]
fn a_new_cluster_starts_at_the_highest_format_version() {
    let (disk, node) = bootstrapped();
    let id = node.replica.cluster_id();
    assert!(id != 0 && node.replica.format_version() == FORMAT_VERSION_MAX);
    drop(node);
    let mut node = SingleNode::open(&disk, root()).unwrap();
    assert_eq!(
        node.replica.format_version(),
        FORMAT_VERSION_MAX,
        "even before anything is applied"
    );
    node = node.lead();
    assert_eq!(node.upgrade(FORMAT_VERSION_MAX), Outcome::Done);
    assert_eq!(
        (node.replica.cluster_id(), node.replica.format_version()),
        (id, FORMAT_VERSION_MAX)
    );
    let refused = node.upgrade(FORMAT_VERSION_MAX + 1);
    assert_matches!(refused, Outcome::Refused(Refused::Invalid(_)));
}

/// A new state machine version only applies to commands after the upgrade, even on replay after a
/// restart. The old binary can no longer read the state.
#[test]
fn new_machine_version_applies_from_the_upgrade_on() {
    let (disk, mut node) = bootstrapped();
    let mut expected = Vec::new();
    let mut write = |node: &mut SingleNode, mark: &str| {
        for _ in 0..7 {
            let line = format!("line {}", expected.len());
            node.write(&line);
            expected.push(format!("{mark}{line}"));
        }
        assert!(node.replica.machine().0.iter().eq(&expected), "{:?}", node.replica.machine());
    };
    write(&mut node, "");
    assert_eq!(node.replica.machine_version(), 1);
    drop(node);
    SUPPORTED_VERSION.set(2);
    let mut node = SingleNode::open(&disk, root()).unwrap().lead();
    write(&mut node, "");
    assert_matches!(node.upgrade(FORMAT_VERSION_MAX), Outcome::Applied { .. });
    assert_eq!(
        (node.upgrade(FORMAT_VERSION_MAX), node.replica.machine_version()),
        (Outcome::Done, 2)
    );
    for _ in 0..3 {
        write(&mut node, "new ");
        drop(node);
        node = SingleNode::open(&disk, root()).unwrap().lead();
        write(&mut node, "new ");
    }
    drop(node);
    SUPPORTED_VERSION.set(1);
    let error = SingleNode::open(&disk, root()).map(drop).unwrap_err().to_string();
    let expected = "the cluster uses version 2 of the state machine, but this binary supports versions up to \
         1";
    assert!(error.ends_with(expected), "{error}");
}

/// A new cluster starts at its binary's latest state machine version.
#[test]
fn a_new_cluster_starts_with_the_newest_machine_version() {
    SUPPORTED_VERSION.set(3);
    let (_disk, mut node) = bootstrapped();
    node.write("line");
    assert_eq!(
        (node.replica.machine_version(), &node.replica.machine().0[0][..]),
        (3, &b"new line"[..])
    );
}

/// Two older binaries have bootstrapped the cluster, and no client has written yet. The third
/// initial member starts late with a newer binary. It must not mistake its state machine version
/// for the cluster's, or it would reject older peers, and upgrade without checking their versions.
#[test]
fn a_late_initial_member_takes_the_machine_version_of_the_cluster() {
    let mut cluster = Cluster::new(&[]);
    cluster.stop(3);
    cluster.processes.get_mut(&NodeId(1)).unwrap().replica.excuse([NodeId(3)].into());
    cluster.leader();
    cluster.pass(Duration::from_secs(1));
    SUPPORTED_VERSION.set(2);
    cluster.start(3);
    assert_eq!(cluster.replica(3).machine_version(), 2);
    cluster.leader();
    cluster.pass(Duration::from_secs(1));
    assert_eq!(
        (cluster.replica(3).machine_version(), cluster.replica(3).awaits_version()),
        (1, false)
    );
}

/// A follower's state may be too stale to validate a command.
#[test]
fn a_follower_leaves_the_check_of_a_command_to_the_leader() {
    let mut cluster = Cluster::new(&[]);
    cluster.leader();
    cluster.pass(Duration::from_secs(1));
    let leader = cluster.replica(1).node().leader().unwrap();
    let now = cluster.now;
    let token = Token(1 << 40);
    for (id, process) in &mut cluster.processes {
        let kind = RequestKind::Command { session: None, command: "invalid".into() };
        process.replica.propose(now, 1, vec![(Owner::ANONYMOUS, Request { token, kind })]);
        let expected = if *id == leader {
            Refused::Invalid("not a command".to_owned())
        } else {
            Refused::NotLeader { leader: Some(leader) }
        };
        assert_eq!(process.replica.take().answers[0].outcome, Outcome::Refused(expected));
    }
}

/// A joining node starts at format version 1 and learns the actual version from the log, because
/// the cluster may use an older one.
#[test]
fn a_node_that_joins_needs_no_format_version() {
    let disk = MemDisk::new();
    let joining = Options { bootstrap: Membership::default(), ..options() };
    let node = SingleNode::open_with(&disk, root(), joining).unwrap();
    assert_eq!((node.replica.format_version(), node.replica.cluster_id()), (1, 0));
}

/// The leader's wall clock jumps hours forward, or backward. This neither expires a session early
/// nor keeps it alive indefinitely.
#[test]
fn a_wrong_wall_clock_expires_no_session() {
    let (disk, mut node) = bootstrapped();
    let session = node.open_session();
    node.request(once(session, 1, "one"));
    let jumps = [2 * HOUR_MS, 5, 1_000_000 * HOUR_MS, 0];
    for (sequence, wall_ms) in (2..).zip(jumps) {
        let written = node.request_at(wall_ms, once(session, sequence, "more"));
        assert_matches!(written, Outcome::Applied { duplicate: false, .. });
    }
    drop(node);
    let mut node = SingleNode::open(&disk, root()).unwrap().lead();
    let repeated = node.request_at(9 * HOUR_MS, once(session, 1, "one"));
    assert_matches!(repeated, Outcome::Applied { duplicate: true, .. });
    // The session's TTL is one minute of log time, which follows the monotonic clock.
    node.wait(Duration::from_secs(50));
    node.request_at(0, once(session, 7, "in time"));
    node.wait(Duration::from_secs(50));
    let other = node.request_at(0, RequestKind::OpenSession);
    assert_matches!(other, Outcome::SessionOpened { .. });
    let repeated = node.request(once(session, 7, "in time"));
    assert_matches!(repeated, Outcome::Applied { duplicate: true, .. });
    node.wait(Duration::from_secs(70));
    let late = node.request_at(0, once(session, 8, "too late"));
    assert_eq!(late, Outcome::Refused(Refused::SessionUnknown));
}
