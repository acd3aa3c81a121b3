//! The identity and the lock of a data directory.

use std::assert_matches;
use std::sync::Arc;

use raft_core::{ClusterId, Incarnation, Membership, NodeId, Persist};
use raft_replica::{Disk, Identity, LockError, RealDisk, StorageError, Wal, set_initial_members};

use crate::mem_disk::{Crash, Fault, MemDisk};
use crate::support::{Rng, root, segment, term};

fn identity() -> Identity {
    Identity {
        cluster_name: "démo".to_owned(),
        cluster: ClusterId(1),
        node: NodeId(2),
        incarnation: Incarnation(3),
        bootstrap: Membership::of_voters([NodeId(1), NodeId(2), NodeId(3)]),
    }
}

#[test]
fn an_identity_is_read_back() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("deep/er");
    assert_eq!(Identity::load(&RealDisk, &path).unwrap(), None);
    identity().create(&RealDisk, &path, 8 << 10).unwrap();
    assert_eq!(Identity::load(&RealDisk, &path).unwrap(), Some(identity()));
}

#[test]
fn a_directory_with_other_files_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let _lock = RealDisk.lock(dir.path()).unwrap();
    assert_eq!(Identity::load(&RealDisk, dir.path()).unwrap(), None, "a lock file is not data");
    let wal = dir.path().join("wal");
    std::fs::create_dir_all(wal.join("lost+found")).unwrap();
    assert_eq!(Identity::load(&RealDisk, dir.path()).unwrap(), None, "a disk is mounted there");
    std::fs::write(wal.join("0000000000000002.log"), "").unwrap();
    let error = Identity::load(&RealDisk, dir.path()).unwrap_err();
    let text = format!(
        "{} is not a data directory: it has no IDENTITY, but contains `wal`",
        dir.path().display()
    );
    assert_eq!(error.to_string(), text);
    assert_matches!(error, StorageError::NotOurs { .. });
    std::fs::remove_file(wal.join("0000000000000002.log")).unwrap();
    identity().create(&RealDisk, dir.path(), 8 << 10).unwrap();
    assert_eq!(Identity::load(&RealDisk, dir.path()).unwrap(), Some(identity()));
    assert!(wal.join("lost+found").is_dir());
}

/// If a used directory's identity is deleted or renamed, the node does not start. Otherwise it
/// would replace the WAL.
#[test]
fn a_log_without_its_identity_is_not_a_leftover() {
    let refused = |disk: &MemDisk| match Identity::load(disk, root()).unwrap_err() {
        error @ StorageError::NotOurs { .. } => {
            assert!(error.hint().unwrap().starts_with("restore IDENTITY"));
            let StorageError::NotOurs { found, .. } = error else { unreachable!() };
            found
        }
        error => panic!("{error}"),
    };
    let fresh = || {
        let disk = MemDisk::new();
        identity().create(&disk, root(), 8 << 10).unwrap();
        disk.rename(&root().join("IDENTITY"), &root().join("IDENTITY.tmp")).unwrap();
        disk
    };
    let leftover = fresh();
    leftover.create_dir(&root().join("snapshots")).unwrap();
    leftover.set_bytes(&root().join("wal/spare-0.tmp"), vec![1; 100]);
    assert_eq!(Identity::load(&leftover, root()).unwrap(), None, "nothing was persisted");
    identity().create(&leftover, root(), 8 << 10).unwrap();

    let written = fresh();
    let options = identity().wal_options(8 << 10);
    let (mut wal, ..) = Wal::open(Arc::new(written.clone()), root(), &options).unwrap();
    let promise = Persist { seq: 1, hard_state: Some(term(1)), ..Persist::default() };
    wal.run(vec![promise]).unwrap();
    assert_eq!(refused(&written), "wal/0000000000000001.log");

    let several = fresh();
    several.set_bytes(&segment(2), several.bytes(&segment(1)));
    assert_eq!(refused(&several), "wal/0000000000000002.log");
    several.remove(&segment(1)).unwrap();
    assert_eq!(refused(&several), "wal/0000000000000002.log");

    let large = fresh();
    large.set_bytes(&segment(1), vec![0; 5 << 20]);
    assert_eq!(refused(&large), "wal/0000000000000001.log");

    let snapshot = fresh();
    snapshot.create_dir(&root().join("snapshots")).unwrap();
    snapshot.set_bytes(&root().join("snapshots/incoming.part"), vec![1]);
    assert_eq!(refused(&snapshot), "snapshots/incoming.part");
}

/// The directory of a node that is waiting to join a cluster.
fn joining() -> (MemDisk, Identity) {
    let disk = MemDisk::new();
    let waiting = Identity { bootstrap: Membership::default(), ..identity() };
    waiting.create(&disk, root(), 8 << 10).unwrap();
    (disk, waiting)
}

fn set_members(disk: &MemDisk) -> Option<bool> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    set_initial_members(&disk, root(), identity().bootstrap, 8 << 10).ok()
}

#[test]
fn node_that_has_heard_of_a_cluster_gets_no_initial_members() {
    let (disk, waiting) = joining();
    let (mut wal, ..) =
        Wal::open(Arc::new(disk.clone()), root(), &waiting.wal_options(8 << 10)).unwrap();
    wal.run(vec![Persist { seq: 1, hard_state: Some(term(1)), ..Persist::default() }]).unwrap();
    drop(wal);
    assert_eq!(set_members(&disk), Some(false));
    assert_eq!(Identity::load(&disk, root()).unwrap(), Some(waiting));
}

#[test]
fn initial_members_survive_a_crash_entirely_or_not_at_all() {
    for call in 1.. {
        let (disk, waiting) = joining();
        disk.fail(Fault::DeadFrom(call));
        let is_done = set_members(&disk) == Some(true);
        disk.crash(Crash::Something, &mut Rng::new(call));
        let is_waiting = Identity::load(&disk, root()).unwrap() == Some(waiting);
        assert!(!(is_done && is_waiting), "call {call}");
        assert_eq!(set_members(&disk), Some(is_waiting), "call {call}");
        assert_eq!(Identity::load(&disk, root()).unwrap(), Some(identity()), "call {call}");
        if is_done {
            break;
        }
    }
}

#[test]
fn a_flipped_bit_is_detected() {
    let disk = MemDisk::new();
    identity().create(&disk, root(), 8 << 10).unwrap();
    let path = root().join("IDENTITY");
    let whole = disk.bytes(&path);
    for at in 0..whole.len() {
        let mut flipped = whole.clone();
        flipped[at] ^= 1 << (at % 8);
        disk.set_bytes(&path, flipped);
        assert_matches!(Identity::load(&disk, root()), Err(StorageError::Damaged(_)));
        disk.set_bytes(&path, whole[..at].to_vec());
        assert_matches!(Identity::load(&disk, root()), Err(StorageError::Damaged(_)));
    }
}

#[test]
fn a_second_lock_is_rejected_and_reports_the_holder() {
    let dir = tempfile::tempdir().unwrap();
    let held = RealDisk.lock(dir.path()).unwrap();
    match RealDisk.lock(dir.path()).map(drop) {
        Err(LockError::Held { pid, .. }) => assert_eq!(pid, Some(std::process::id())),
        other => panic!("{other:?}"),
    }
    drop(held);
    RealDisk.lock(dir.path()).map(drop).unwrap();
}

/// Deleting the lock file does not release the lock.
#[test]
fn a_deleted_lock_file_lets_nobody_in() {
    let dir = tempfile::tempdir().unwrap();
    let held = RealDisk.lock(dir.path()).unwrap();
    std::fs::remove_file(dir.path().join("LOCK")).unwrap();
    for _ in 0..2 {
        match RealDisk.lock(dir.path()).map(drop) {
            Err(LockError::Held { pid, .. }) => assert_eq!(pid, None),
            other => panic!("{other:?}"),
        }
    }
    drop(held);
    RealDisk.lock(dir.path()).map(drop).unwrap();
}
