//! Setting a damaged data directory aside loses no file, even after a crash, and touches no
//! directory that may belong to someone else.

use std::assert_matches;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use raft_core::{ClusterId, Incarnation, NodeId};
use raft_replica::set_aside::{
    DamagedDir, DirOwner, GENERATIONS_MAX, Obstacle, QUARANTINE_FILE, generations, is_damage,
};
use raft_replica::{Disk, Identity, Options, StorageError, inspect};

use crate::machine::{SingleNode, options};
use crate::mem_disk::{Crash, Fault, MemDisk};
use crate::support::{Rng, root};

const NEW: Incarnation = Incarnation(77);

fn owner() -> DirOwner {
    let Options { cluster_name, cluster, id, .. } = options();
    DirOwner { cluster_name, cluster, node: id }
}

/// A directory with snapshots and several segments.
fn used() -> MemDisk {
    let disk = MemDisk::new();
    let mut node = SingleNode::open(&disk, root()).unwrap().lead();
    for number in 0..40 {
        node.write(&format!("line {number} {}", "x".repeat(20)));
    }
    disk.copy()
}

fn without_identity() -> MemDisk {
    let disk = used();
    disk.remove(&root().join("IDENTITY")).unwrap();
    disk.copy()
}

fn quarantined() -> MemDisk {
    let disk = used();
    disk.set_bytes(&root().join(QUARANTINE_FILE), b"diverged".to_vec());
    disk.copy()
}

/// The content of all files, except for temporary ones.
fn files(disk: &MemDisk) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for dir in [root().to_owned(), root().join("wal"), root().join("snapshots")] {
        let paths = disk.list(&dir).unwrap().into_iter().map(|name| dir.join(name));
        for path in paths.filter(|path| disk.list(path).is_err()) {
            if path.extension().is_none_or(|extension| extension != "tmp") {
                files.insert(path.clone(), disk.bytes(&path));
            }
        }
    }
    files
}

fn first_file(disk: &MemDisk, dir: &str) -> PathBuf {
    let dir = root().join(dir);
    dir.join(&disk.list(&dir).unwrap()[0])
}

fn set_aside_as(disk: &MemDisk, owner: DirOwner) -> Result<u32, Obstacle> {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    Ok(DamagedDir::lock(&disk, root(), owner)?.set_aside(NEW, 8 << 10)?)
}

fn set_aside(disk: &MemDisk) -> Result<u32, Obstacle> {
    set_aside_as(disk, owner())
}

fn is_finished(disk: &MemDisk) -> bool {
    let identity = Identity::load(disk, root()).ok().flatten();
    identity.is_some_and(|identity| identity.incarnation == NEW)
}

/// Asserts that the node starts empty and without initial members, and keeps the `old` files.
fn assert_set_aside(disk: &MemDisk, old: &BTreeMap<PathBuf, Vec<u8>>) {
    let node = SingleNode::open(disk, root()).unwrap();
    assert_eq!((node.report.incarnation, node.report.last.0), (NEW, 0));
    assert!(node.replica.node().membership().is_empty());
    let mut kept = files(disk);
    for (path, bytes) in old {
        let path = PathBuf::from(format!("{}.set-aside-1", path.display()));
        assert!(kept.remove(&path).as_ref() == Some(bytes), "{}", path.display());
    }
    let expected = ["IDENTITY", "wal/0000000000000001.log"].map(|name| root().join(name));
    assert_eq!(kept.into_keys().collect::<Vec<_>>(), expected);
}

/// Asserts that nothing changes, and returns the reason.
fn obstacle(disk: &MemDisk, owner: DirOwner) -> Obstacle {
    let before = files(disk);
    let obstacle = set_aside_as(disk, owner).unwrap_err();
    assert!(files(disk) == before, "{obstacle}");
    obstacle
}

/// After an interruption, the directory is unchanged, finished or damaged, but never new or
/// partial.
fn assert_resumable(disk: &MemDisk, old: &BTreeMap<PathBuf, Vec<u8>>) {
    let copy = disk.copy();
    match SingleNode::open(&copy, root()) {
        Ok(_) if is_finished(&copy) => (),
        Ok(_) => {
            let current = files(disk);
            assert!(old.iter().all(|(path, bytes)| current.get(path) == Some(bytes)));
        }
        Err(error) => assert!(is_damage(&error), "{error}"),
    }
}

#[test]
fn a_crash_at_any_point_loses_no_file() {
    for damaged in [quarantined(), without_identity()] {
        let old = files(&damaged);
        for call in 1.. {
            let mut is_done = false;
            for seed in 0..6 {
                let disk = damaged.copy();
                let mut rng = Rng::new(call * 6 + seed);
                disk.fail(Fault::DeadFrom(call));
                is_done = set_aside(&disk).is_ok();
                match seed {
                    0 => disk.crash(Crash::Nothing, &mut rng),
                    1 | 2 => disk.crash(Crash::Something, &mut rng),
                    _ => disk.restart(),
                }
                assert!(!is_done || is_finished(&disk), "call {call}");
                assert_resumable(&disk, &old);

                // The next attempt may find unsynced names, and loses power too.
                if !is_finished(&disk) {
                    disk.fail(Fault::DeadFrom(1 + rng.below(80)));
                    drop(set_aside(&disk));
                    disk.crash(Crash::Something, &mut rng);
                    assert_resumable(&disk, &old);
                }
                if !is_finished(&disk) {
                    assert_eq!(set_aside(&disk).unwrap(), 1, "call {call}");
                }
                assert_set_aside(&disk, &old);
            }
            if is_done {
                break;
            }
        }
    }
}

#[test]
fn a_full_disk_only_delays_the_new_wal() {
    let disk = quarantined();
    let old = files(&disk);
    disk.leave_space(Some(0));
    let error = set_aside(&disk).unwrap_err();
    assert_matches!(error, Obstacle::Storage(StorageError::Disk(error)) if error.is_full());
    disk.leave_space(None);
    set_aside(&disk).unwrap();
    assert_set_aside(&disk, &old);
}

#[test]
fn the_files_of_another_node_or_cluster_stay() {
    for disk in [quarantined(), without_identity()] {
        let other_node = DirOwner { node: NodeId(2), ..owner() };
        let other_cluster = DirOwner { cluster: ClusterId(99), ..owner() };
        for other in [other_node, other_cluster] {
            assert_matches!(obstacle(&disk, other), Obstacle::OtherOwner(_));
        }
    }

    let other = MemDisk::new();
    SingleNode::open_with(&other, root(), Options { id: NodeId(2), ..options() }).unwrap();
    let disk = used();
    let stray = root().join("wal/0000000000009999.log");
    disk.set_bytes(&stray, other.bytes(&first_file(&other, "wal")));
    assert_matches!(obstacle(&disk, owner()), Obstacle::OtherOwner(path) if path == stray);
}

#[test]
fn a_directory_with_an_unknown_file_stays() {
    for name in ["notes", "wal/notes", "snapshots/notes"] {
        let disk = quarantined();
        let unknown = root().join(name);
        disk.set_bytes(&unknown, vec![1]);
        assert_matches!(obstacle(&disk, owner()), Obstacle::UnknownFile(path) if path == unknown);
    }
}

#[test]
fn a_directory_that_names_no_owner_stays() {
    let disk = used();
    for path in files(&disk).keys() {
        disk.set_bytes(path, vec![0; 1024]);
    }
    assert_matches!(obstacle(&disk, owner()), Obstacle::NoOwner);
}

#[test]
fn a_directory_with_a_newer_format_stays() {
    let intact = quarantined();
    let identity = root().join("IDENTITY");
    for path in [identity, first_file(&intact, "wal"), first_file(&intact, "snapshots")] {
        let disk = intact.copy();
        let mut bytes = disk.bytes(&path);
        // A newer version, with a layout that this one does not know.
        bytes[8] = 99;
        bytes[16] ^= 1;
        disk.set_bytes(&path, bytes);
        let found = obstacle(&disk, owner());
        assert_matches!(found, Obstacle::Storage(StorageError::Version { .. }));
    }
}

#[test]
fn an_io_error_is_not_damage() {
    let disk = used();
    for call in 1.. {
        let disk = disk.copy();
        disk.fail(Fault::DeadFrom(call));
        let Err(error) = SingleNode::open(&disk, root()) else { break };
        assert!(!is_damage(&error), "{error}");
    }
}

#[test]
fn generations_are_limited_until_an_operator_removes_one() {
    let disk = used();
    for generation in 1..=GENERATIONS_MAX {
        assert_eq!(usize::try_from(set_aside(&disk).unwrap()), Ok(generation));
        assert_eq!(generations(&disk, root()).unwrap().len(), generation);
    }
    assert_matches!(obstacle(&disk, owner()), Obstacle::Repeated);

    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let inspection = inspect(&shared, root()).unwrap();
    assert!(inspection.problems.is_empty() && inspection.flaws.is_empty(), "{inspection:?}");

    for path in files(&disk).keys().filter(|path| path.to_string_lossy().ends_with("aside-1")) {
        disk.remove(path).unwrap();
    }
    assert_eq!(set_aside(&disk).unwrap(), 4);
}
