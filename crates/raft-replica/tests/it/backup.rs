//! Backing up a running node, and restoring the backup into a new cluster.

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use raft_core::{ClusterId, Incarnation, NodeId};
use raft_replica::{
    BackupError, BackupFile, Disk, ForcedNewCluster, NewCluster, OpenError, Options, Outcome,
    Refused, RevisionBump, StorageError, inspect_backup, restore_backup,
};

use crate::machine::{Lines, SingleNode, once, options};
use crate::mem_disk::MemDisk;
use crate::support::root;

pub(crate) fn new_cluster() -> NewCluster {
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

fn new_options() -> Options {
    let NewCluster { cluster, name: cluster_name, .. } = new_cluster();
    Options { cluster, cluster_name, ..options() }
}

fn file() -> &'static Path {
    Path::new("/test.backup")
}

fn into() -> &'static Path {
    Path::new("/new")
}

fn started() -> (MemDisk, SingleNode) {
    let disk = MemDisk::new();
    let node = SingleNode::open(&disk, root()).unwrap().lead();
    (disk, node)
}

fn back_up(node: &mut SingleNode) -> BackupFile {
    let (outcome, backup) = node.back_up();
    assert_eq!(outcome, Outcome::Done);
    backup.into_file().unwrap().unwrap()
}

fn read(backup: &mut BackupFile, len: usize) -> Vec<u8> {
    let mut all = Vec::new();
    loop {
        let part = backup.read(len).unwrap();
        if part.is_empty() {
            assert_eq!(
                (all.len() as u64, crc32c::crc32c(&all)),
                (backup.bytes(), backup.checksum())
            );
            return all;
        }
        all.extend_from_slice(&part);
    }
}

fn restore(disk: &MemDisk) -> Result<ForcedNewCluster, BackupError> {
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let node = (NodeId(1), new_cluster());
    restore_backup::<Lines>((disk, file()), (&shared, into()), node)
}

fn snapshots(disk: &MemDisk) -> Vec<String> {
    disk.list(&root().join("snapshots")).unwrap()
}

/// The backup contains the sessions and exactly the writes before the request, and a new cluster
/// continues from it.
#[test]
fn a_backup_becomes_a_cluster() {
    let (disk, mut node) = started();
    let client = node.open_session();
    for number in 0..5 {
        node.write(&format!("line {number}"));
    }
    let once = once(client, 1, "once");
    node.request(once.clone());
    let lines = node.replica.machine().clone();
    let mut backup = back_up(&mut node);
    assert_eq!(backup.last(), node.replica.applied());
    for number in 0..40 {
        node.write(&format!("later line {number}"));
    }
    disk.set_bytes(file(), read(&mut backup, 7));
    let found = inspect_backup::<Lines>(&disk, file()).unwrap();
    assert_eq!((found.meta.last.index, found.items, found.sessions), (backup.last(), 6, 1));
    assert_eq!(found.cluster_id, node.replica.cluster_id());
    drop(node);

    let done = restore(&disk).unwrap();
    assert_eq!((done.last.index, done.items, done.node), (backup.last(), 6, NodeId(1)));
    match SingleNode::open_with(&disk, into(), options()).map(drop) {
        Err(OpenError::WrongCluster { found, .. }) => assert_eq!(found, "next"),
        other => panic!("{other:?}"),
    }
    let mut node = SingleNode::open_with(&disk, into(), new_options()).unwrap().lead();
    assert_eq!(node.replica.machine(), &lines);
    assert!(![0, found.cluster_id].contains(&node.replica.cluster_id()));
    node.request(once);
    assert_eq!(node.replica.machine(), &lines, "the retry is deduplicated");
    assert_eq!(restore(&disk).unwrap_err().to_string(), "/new already exists");
}

/// The file stays pinned while it is being read, even across many newer snapshots. A second backup
/// with no write in between reuses the snapshot.
#[test]
fn the_file_stays_until_it_is_copied() {
    let (disk, mut node) = started();
    node.write("line");
    let mut backup = back_up(&mut node);
    let before = snapshots(&disk);
    let second = back_up(&mut node);
    assert_eq!((second.last(), snapshots(&disk)), (backup.last(), before.clone()));
    drop(second);
    let first = backup.read(10).unwrap();
    for number in 0..100 {
        node.write(&format!("later line {number}"));
    }
    let kept = snapshots(&disk);
    assert!(kept.len() == 3 && kept.contains(&before[0]), "{kept:?}");
    let mut all = first.to_vec();
    while let part = backup.read(1000).unwrap()
        && !part.is_empty()
    {
        all.extend_from_slice(&part);
    }
    disk.set_bytes(file(), all);
    assert_eq!(inspect_backup::<Lines>(&disk, file()).unwrap().items, 1);
    drop(backup);
    for number in 0..20 {
        node.write(&format!("last line {number}"));
    }
    assert!(!snapshots(&disk).contains(&before[0]), "it is no longer needed");
}

/// The disk has no space for the snapshot. The client learns the reason, and the node continues.
#[test]
fn a_full_disk_rejects_the_backup() {
    let (disk, mut node) = started();
    node.write("line");
    disk.leave_space(Some(10));
    let (outcome, backup) = node.back_up();
    assert_eq!(outcome, Outcome::Refused(Refused::DiskFull));
    assert!(backup.is_up_to_date() && backup.into_file().is_none());
    disk.leave_space(None);
    node.write("another line");
}

/// Any corruption is detected before anything is created.
#[test]
fn a_corrupt_backup_is_rejected() {
    let (disk, mut node) = started();
    node.write("line");
    let whole = read(&mut back_up(&mut node), 1 << 20);
    drop(node);
    let refused = |bytes: Vec<u8>| {
        disk.set_bytes(file(), bytes);
        let error = restore(&disk).unwrap_err();
        assert!(disk.list(into()).is_err(), "nothing was created");
        error
    };
    for position in 0..whole.len() {
        let mut corrupt = whole.clone();
        corrupt[position] ^= 1;
        match refused(corrupt) {
            BackupError::NotABackup { .. } => assert!(position < 8),
            BackupError::Storage(StorageError::Damaged(_)) => assert!(position >= 8),
            other => panic!("{position}: {other}"),
        }
        match refused(whole[..position].to_vec()) {
            BackupError::NotABackup { .. } => assert!(position < 8),
            BackupError::Storage(StorageError::Damaged(_)) => assert!(position >= 8),
            other => panic!("{position}: {other}"),
        }
    }
    let longer = refused([&whole[..], b"more"].concat()).to_string();
    assert!(longer.contains("the file length does not match the header"), "{longer}");
    assert_eq!(refused(b"a letter".to_vec()).to_string(), "/test.backup is not a backup");

    disk.set_bytes(file(), whole);
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    let same = NewCluster { cluster: options().cluster, name: "test".to_owned(), ..new_cluster() };
    let from = (&disk as &dyn Disk, file());
    let error = restore_backup::<Lines>(from, (&shared, into()), (NodeId(1), same)).unwrap_err();
    let expected =
        "/test.backup is a backup of cluster `test`, so the new cluster needs a different name";
    assert_eq!(error.to_string(), expected);
    restore(&disk).unwrap();
}

/// Later snapshots overwrite the files of large old ones, but not the file of a running backup.
#[test]
fn a_large_backup_is_not_overwritten() {
    let (disk, mut node) = started();
    let line = "x".repeat(17 << 20);
    node.write(&line);
    let mut backup = back_up(&mut node);
    for number in 0..3 {
        node.write(&format!("later line {number}"));
        back_up(&mut node);
    }
    assert_eq!(snapshots(&disk).len(), 3, "the two newest, and the backup's");
    disk.set_bytes(file(), read(&mut backup, 1 << 20));
    assert_eq!(inspect_backup::<Lines>(&disk, file()).unwrap().items, 1);
}
