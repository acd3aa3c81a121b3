//! A running replica replaces its corrupt files, and recovery does without those it does not need.

use std::assert_matches;
use std::path::Path;
use std::time::Duration;

use raft_core::{Compact, Index, NodeId, Persist, Token};
use raft_replica::{
    Backup, Disk as _, DiskError, Outcome, PressureLevel, RepairEvent, Replica, StorageError,
};

use crate::mem_disk::MemDisk;
use crate::replicas::{Cluster, Counter, Process};
use crate::support::{create, entry, id, open, root, segment, snapshot, term};

const LEADER: NodeId = NodeId(1);

/// A quiet cluster whose leader has a snapshot of its whole state.
fn quiet_cluster() -> Cluster {
    let mut cluster = Cluster::new(&[]);
    cluster.elect(LEADER.0);
    cluster.write_all(LEADER.0, 5);
    back_up(&mut cluster);
    cluster
}

fn leader(cluster: &mut Cluster) -> &mut Replica<Counter> {
    &mut process(cluster).replica
}

fn process(cluster: &mut Cluster) -> &mut Process {
    cluster.processes.get_mut(&LEADER).unwrap()
}

/// Lets the leader scrub and repair. Returns the reported outcome of replacing `IDENTITY`.
fn scrub(cluster: &mut Cluster) -> Option<Result<(), DiskError>> {
    let now = cluster.now;
    let identity = process(cluster).scrub(now);
    cluster.settle();
    identity
}

/// Takes a backup and verifies it. Returns the time that the leader needed.
fn back_up(cluster: &mut Cluster) -> Duration {
    let backup = Backup::default();
    let started_at = cluster.now;
    leader(cluster).back_up(started_at, Token(999), &backup);
    cluster.settle();
    while cluster.answers.remove(&Token(999)) != Some(Outcome::Done) {
        assert!(cluster.now.since(started_at) < Duration::from_mins(1), "there is no backup");
        cluster.pass(Duration::from_millis(10));
    }
    let mut file = backup.into_file().unwrap().unwrap();
    while !file.read(1000).unwrap().is_empty() {}
    cluster.now.since(started_at)
}

fn corrupt_snapshot(cluster: &Cluster) {
    let disk = &cluster.disks[&LEADER];
    let dir = root().join("snapshots");
    let path = dir.join(disk.list(&dir).unwrap().pop().unwrap());
    let last_byte = disk.bytes(&path).len() - 1;
    flip(disk, &path, last_byte);
}

fn flip(disk: &MemDisk, path: &Path, at: usize) {
    let mut bytes = disk.bytes(path);
    bytes[at] ^= 1;
    disk.set_bytes(path, bytes);
}

#[test]
fn a_backup_replaces_a_corrupt_snapshot() {
    let mut cluster = quiet_cluster();
    corrupt_snapshot(&cluster);
    assert_eq!(back_up(&mut cluster), Duration::ZERO);
    let events = &process(&mut cluster).repair_events;
    assert_matches!(events[..], [RepairEvent::Started(_), RepairEvent::Completed], "{events:?}");
    cluster.stop(LEADER.0);
    cluster.start(LEADER.0);
}

/// The previous snapshot usually stays, and its file is recycled.
#[test]
fn a_corrupt_snapshot_is_removed_once_a_newer_one_exists() {
    let mut cluster = quiet_cluster();
    corrupt_snapshot(&cluster);
    process(&mut cluster).holds_jobs = true;
    let backup = Backup::default();
    let now = cluster.now;
    leader(&mut cluster).back_up(now, Token(999), &backup);
    cluster.settle();
    cluster.write_all(LEADER.0, 1);
    drop(backup);
    process(&mut cluster).holds_jobs = false;
    cluster.settle();
    assert_eq!(process(&mut cluster).repair_events.len(), 2);
    assert_eq!(cluster.disks[&LEADER].list(&root().join("snapshots")).unwrap().len(), 1);
}

/// A snapshot usually leaves trailing entries in the log, which would keep their segment.
#[test]
fn an_idle_node_replaces_a_corrupt_segment() {
    let mut cluster = quiet_cluster();
    flip(&cluster.disks[&LEADER], &segment(1), 20);
    // The WAL needs a spare, then rolls over, and then retires the segment.
    for _ in 0..2 {
        scrub(&mut cluster);
        assert!(leader(&mut cluster).is_repairing());
    }
    scrub(&mut cluster);
    let events = &process(&mut cluster).repair_events;
    assert_matches!(events[..], [RepairEvent::Started(_), RepairEvent::Completed], "{events:?}");
    cluster.stop(LEADER.0);
    cluster.start(LEADER.0);
}

/// Corrupts the leader's `IDENTITY`, and lets the first replacement fail.
fn fail_to_replace_identity(cluster: &mut Cluster) {
    let disk = cluster.disks[&LEADER].clone();
    flip(&disk, &root().join("IDENTITY"), 20);
    disk.leave_space(Some(0));
    assert!(scrub(cluster).unwrap().unwrap_err().is_full());
}

#[test]
fn a_failed_identity_repair_is_retried_on_the_timer() {
    let mut cluster = quiet_cluster();
    fail_to_replace_identity(&mut cluster);
    process(&mut cluster).wal.try_again();
    assert!(scrub(&mut cluster).is_none(), "only the first failure is reported");

    cluster.disks[&LEADER].leave_space(None);
    assert!(scrub(&mut cluster).is_none(), "a busy writer does not retry after each batch");
    assert!(process(&mut cluster).wal.needs_retry() && leader(&mut cluster).is_repairing());

    process(&mut cluster).wal.try_again();
    scrub(&mut cluster).unwrap().unwrap();
    let events = &process(&mut cluster).repair_events;
    assert_matches!(events[..], [RepairEvent::Started(_), RepairEvent::Completed], "{events:?}");
    cluster.stop(LEADER.0);
    cluster.start(LEADER.0);
}

#[test]
fn a_corrupt_identity_does_not_delay_the_repair_of_a_segment() {
    let mut cluster = quiet_cluster();
    let disk = cluster.disks[&LEADER].clone();
    flip(&disk, &segment(1), 20);
    scrub(&mut cluster);
    // The WAL has a spare by now, so it rolls over although the disk is full.
    fail_to_replace_identity(&mut cluster);
    scrub(&mut cluster);
    assert!(disk.open(&segment(1)).is_err(), "the segment still exists");
    assert!(leader(&mut cluster).is_repairing());
}

#[test]
fn repeated_repairs_back_off() {
    let mut cluster = quiet_cluster();
    let repair = |cluster: &mut Cluster| {
        corrupt_snapshot(cluster);
        back_up(cluster).as_secs_f64().round()
    };
    let seconds: Vec<f64> = (0..4).map(|_| repair(&mut cluster)).collect();
    assert_eq!(seconds, [0.0, 1.0, 2.0, 4.0]);
}

/// A reload frees the state before it reads the snapshot.
#[test]
fn a_reload_does_not_trust_an_old_snapshot() {
    let mut cluster = quiet_cluster();
    corrupt_snapshot(&cluster);
    leader(&mut cluster).set_pressure(PressureLevel::Reload);
    cluster.settle();
    assert_eq!(process(&mut cluster).repair_events.len(), 2);
    leader(&mut cluster).set_pressure(PressureLevel::None);
    cluster.write_all(LEADER.0, 1);
}

/// A WAL with seven entries in each of its first four segments, and a snapshot at entry 21. The
/// first segment is retired, and the next two have only entries for lagging followers.
fn compacted_log() -> MemDisk {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    for index in 1..=30 {
        let entries = vec![entry(index, 1, 600)].into();
        let hard_state = Some(term(1));
        wal.run(vec![Persist { seq: index, hard_state, entries, ..Persist::default() }]).unwrap();
    }
    let compact = Some(Compact { snapshot: snapshot(id(21, 1)), first_kept: Index(10) });
    wal.run(vec![Persist { seq: 31, compact, ..Persist::default() }]).unwrap();
    disk
}

#[test]
fn recovery_skips_corrupt_segments_that_the_snapshot_covers() {
    let faults: [fn(&MemDisk, &Path); 3] = [
        |disk, path| flip(disk, path, 20),
        |disk, path| disk.set_bytes(path, disk.bytes(path)[..1000].to_vec()),
        |disk, path| disk.remove(path).unwrap(),
    ];
    for fault in faults {
        for (number, base) in [(1, 9), (2, 14), (3, 21)] {
            let disk = compacted_log();
            fault(&disk, &segment(number));
            let (mut wal, found, _) = open(&disk).unwrap();
            assert_eq!((found.base, found.entries.len() as u64), (id(base, 1), 30 - base));

            // The segment and its predecessors are removed, so that older versions find no gap.
            let compact =
                Some(Compact { snapshot: snapshot(id(21, 1)), first_kept: Index(base + 1) });
            wal.run(vec![Persist { seq: 1, compact, ..Persist::default() }]).unwrap();
            assert!(!wal.is_repairing());
            wal.prepare().map(|job| job.run().unwrap());
            let names = disk.list(&root().join("wal")).unwrap();
            assert_eq!(root().join("wal").join(&names[0]), segment(number + 1));
            assert_eq!(open(&disk).unwrap().1, found);
        }

        let disk = compacted_log();
        fault(&disk, &segment(4));
        assert_matches!(open(&disk).err(), Some(StorageError::Damaged(_)));
    }
}
