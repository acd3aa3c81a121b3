//! Creates a new cluster from the data of a single node.

use std::assert_matches;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use raft_core::{ClusterId, Incarnation, Index, Instant, Membership, NodeId};
use raft_replica::{
    Disk, FORMAT_VERSION_MAX, ForceNewClusterError, ForcedNewCluster, NewCluster, OpenError,
    Options, Outcome, Refused, RevisionBump, force_new_cluster, inspect,
};

use crate::machine::{Lines, SingleNode, once, options};
use crate::mem_disk::{Crash, Fault, MemDisk};
use crate::support::{Rng, root};

fn new_cluster() -> NewCluster {
    NewCluster {
        cluster: ClusterId(8),
        name: "next".to_owned(),
        contact: Bytes::from_static(b"here"),
        incarnation: Incarnation(0xBEEF),
        segment_bytes: 8 << 10,
        memory_budget: u64::MAX,
        revision_bump: RevisionBump::By(1_000_000_000),
    }
}

fn into() -> &'static Path {
    Path::new("/new")
}

fn run(disk: &MemDisk) -> Result<ForcedNewCluster, ForceNewClusterError> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    force_new_cluster((&disk, root()), (&disk, into()), new_cluster(), Lines::default)
}

/// Options to start a node of the new cluster.
fn new_options() -> Options {
    let NewCluster { cluster, name: cluster_name, .. } = new_cluster();
    Options { cluster, cluster_name, ..options() }
}

/// The data directory and the node of a cluster with a single member. The node has entries but no
/// snapshot yet.
fn survivor() -> (MemDisk, SingleNode) {
    let disk = MemDisk::new();
    let node = SingleNode::open(&disk, root()).unwrap().lead();
    (disk, node)
}

/// The new cluster takes over the state, the sessions and the log position. The old directory does
/// not change.
#[test]
fn a_survivor_becomes_a_cluster() {
    let (disk, mut node) = survivor();
    let client = node.open_session();
    for number in 0..30 {
        node.write(&format!("line {number}"));
    }
    let once = once(client, 1, "once");
    node.request(once.clone());
    let status = node.replica.status(Instant::default());
    let lines = node.replica.machine().clone();
    drop(node);
    let before = disk.copy();

    let done = run(&disk).unwrap();
    assert_eq!((done.last.index, done.state_hash), (status.last, status.state_hash));
    assert_eq!((done.items, done.sessions, done.node), (31, 1, NodeId(1)));
    for name in ["IDENTITY", "wal/0000000000000001.log", "wal/0000000000000002.log"] {
        if let Ok(file) = before.open(&root().join(name)) {
            drop(file);
            assert_eq!(disk.bytes(&root().join(name)), before.bytes(&root().join(name)));
        }
    }
    match SingleNode::open_with(&disk, into(), options()).map(drop) {
        Err(OpenError::WrongCluster { found, .. }) => assert_eq!(found, "next"),
        other => panic!("{other:?}"),
    }
    let mut node = SingleNode::open_with(&disk, into(), new_options()).unwrap().lead();
    assert_eq!(node.replica.machine(), &lines);
    let membership = node.replica.node().membership();
    assert_eq!(membership.voters, Membership::of_voters([NodeId(1)]).voters);
    assert_eq!(membership.contact(NodeId(1)), b"here"[..]);
    assert_eq!(node.report.incarnation, Incarnation(0xBEEF));
    node.request(once);
    assert_eq!(node.replica.machine(), &lines, "the retry is deduplicated");
    node.write("more");
    drop(node);
    let node = SingleNode::open_with(&disk, into(), new_options()).unwrap().lead();
    assert_eq!(node.replica.machine().0.last().unwrap(), &b"more"[..]);
}

#[test]
fn invalid_forced_recovery_is_rejected() {
    let (disk, mut node) = survivor();
    node.write("line");
    drop(node);
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let same = NewCluster { cluster: options().cluster, ..new_cluster() };
    let error =
        force_new_cluster((&shared, root()), (&shared, into()), same, Lines::default).unwrap_err();
    assert_eq!(error.to_string(), "/data already belongs to cluster `test`");
    run(&disk).unwrap();
    assert_eq!(run(&disk).unwrap_err().to_string(), "/new already exists");

    let untouched = MemDisk::new();
    drop(SingleNode::open(&untouched, root()).unwrap());
    let error = run(&untouched).unwrap_err();
    assert_eq!(error.to_string(), "/data contains no log entries, so there is nothing to recover");

    let (corrupt, mut node) = survivor();
    node.write("line");
    node.write("line");
    drop(node);
    let path = root().join("wal/0000000000000001.log");
    let mut bytes = corrupt.bytes(&path);
    bytes[1024] ^= 1;
    corrupt.set_bytes(&path, bytes);
    let error = run(&corrupt).unwrap_err().to_string();
    assert!(error.contains("0000000000000001.log is corrupt at byte 1024"), "{error}");
    assert!(corrupt.open(&into().join("IDENTITY")).is_err());
}

/// The process is killed, or the power fails, at any call. The new directory is then complete or
/// rejected, or its node is not a member of any cluster. The old directory is unchanged.
#[test]
fn an_interruption_leaves_no_half_cluster() {
    let (disk, mut node) = survivor();
    for number in 0..20 {
        node.write(&format!("line {number}"));
    }
    drop(node);
    let mut whole = 0;
    let mut without_cluster = 0;
    for kind in [Crash::Nothing, Crash::Everything, Crash::Something] {
        for call in 1..10_000 {
            let disk = disk.copy();
            let before = inspect_disk(&disk, root());
            disk.fail(Fault::DeadFrom(call));
            let done = run(&disk).is_ok();
            disk.crash(kind, &mut Rng::new(call));
            assert_eq!(inspect_disk(&disk, root()), before, "call {call}");
            match SingleNode::open_with(
                &disk,
                into(),
                Options { bootstrap: Membership::default(), ..new_options() },
            ) {
                Ok(node) if node.report.snapshot != Index(0) => {
                    assert_eq!(node.lead().replica.machine().0.len(), 20, "call {call}");
                    whole += 1;
                }
                Ok(node) => {
                    assert!(!done && node.replica.node().membership().is_empty(), "call {call}");
                    without_cluster += 1;
                }
                Err(error) => assert!(!done, "call {call}: {error}"),
            }
            if done {
                break;
            }
        }
    }
    assert!(whole >= 3 && without_cluster >= 3, "{whole} {without_cluster}");
}

fn inspect_disk(disk: &MemDisk, dir: &Path) -> (u64, usize) {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    let found = inspect(&disk, dir).unwrap();
    assert!(found.problems.is_empty(), "{:?}", found.problems);
    (found.log.last().index.0, found.snapshots.len())
}

/// The survivor's log is missing the entry that opened an old client's session, and that client is
/// unaware that the old cluster is gone. The new cluster opens another client's session at the same
/// index. It must not respond to the old client's write with the other client's result.
#[test]
fn a_lost_session_is_not_taken_for_a_new_one() {
    let (disk, mut node) = survivor();
    node.write("before");
    drop(node);
    let lost = disk.copy();
    let mut others = SingleNode::open(&lost, root()).unwrap().lead();
    let old = others.open_session();
    run(&disk).unwrap();
    let mut next = SingleNode::open_with(&disk, into(), new_options()).unwrap().lead();
    let new = next.open_session();
    let written = next.request(once(new, 1, "of the new client"));
    assert_matches!(written, Outcome::Applied { duplicate: false, .. });
    let refused = next.request(once(old, 1, "of the old client"));
    assert_eq!(refused, Outcome::Refused(Refused::SessionUnknown));
    let lines = &next.replica.machine().0;
    assert!(lines.iter().eq(["before", "of the new client"]), "{lines:?}");
}

/// The new cluster has a different ID, not just a different name.
#[test]
fn a_recovered_cluster_has_a_new_id() {
    let (disk, mut node) = survivor();
    node.write("line");
    let old = node.replica.cluster_id();
    drop(node);
    run(&disk).unwrap();
    let node = SingleNode::open_with(&disk, into(), new_options()).unwrap();
    assert_eq!(node.replica.format_version(), FORMAT_VERSION_MAX);
    let new = node.replica.cluster_id();
    assert!(old != 0 && new != 0 && old != new, "{old} {new}");
}
