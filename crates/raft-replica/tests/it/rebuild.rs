//! A node rebuilds a corrupt or missing snapshot at startup, from an older one and its WAL.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raft_core::{
    Compact, Entry, HardState, Instant, LogId, MemberId, NodeId, Payload, Persist, SnapshotMeta,
};
use raft_replica::{
    Disk, Inspection, OpenError, RequestKind, SnapshotStore, StorageError, inspect,
    read_final_state,
};

use crate::machine::{CLUSTER, Lines, SingleNode, options};
use crate::mem_disk::{Crash, Fault, MemDisk};
use crate::support::{Rng, id, open, root, segment, term};

/// The latest content of every segment that a WAL has had.
#[derive(Default)]
struct AllSegments(BTreeMap<PathBuf, Vec<u8>>);

impl AllSegments {
    fn record(&mut self, disk: &MemDisk) {
        for name in disk.list(&root().join("wal")).unwrap() {
            let path = root().join("wal").join(name);
            if path.extension().unwrap() == "log" {
                let bytes = disk.bytes(&path);
                self.0.insert(path, bytes);
            }
        }
    }

    /// Puts the retired segments back, as if they had not been recycled yet.
    fn restore(mut self, disk: &MemDisk) {
        self.record(disk);
        for (path, bytes) in self.0 {
            disk.set_bytes(&path, bytes);
        }
    }
}

/// Runs a node until it has written this many lines. It takes a snapshot every 12 entries, and
/// keeps 3 more. The directory has all segments.
fn used(lines: u32) -> MemDisk {
    let disk = MemDisk::new();
    let mut segments = AllSegments::default();
    let mut node = SingleNode::open(&disk, root()).unwrap().lead();
    node.request(RequestKind::OpenSession);
    for number in 0..lines {
        node.write(&format!("line {number}"));
        segments.record(&disk);
    }
    segments.restore(&disk);
    disk
}

fn shared(disk: &MemDisk) -> Arc<dyn Disk> {
    Arc::new(disk.clone())
}

fn inspect_disk(disk: &MemDisk) -> Inspection {
    inspect(&shared(disk), root()).unwrap()
}

/// The paths of the previous and the newest snapshot.
fn snapshots(disk: &MemDisk) -> [PathBuf; 2] {
    let paths: Vec<_> = inspect_disk(disk).snapshots.into_iter().map(|found| found.path).collect();
    paths.try_into().unwrap()
}

/// Flips a bit in the last byte of a file, and returns the new content.
fn corrupt(disk: &MemDisk, path: &Path) -> Vec<u8> {
    let mut bytes = disk.bytes(path);
    *bytes.last_mut().unwrap() ^= 1;
    disk.set_bytes(path, bytes.clone());
    bytes
}

/// Everything that a restart must preserve.
#[derive(Debug, PartialEq)]
struct Restarted {
    lines: Lines,
    state_hash: u64,
    snapshot: Option<LogId>,
    hard_state: HardState,
    entries: Vec<Entry>,
}

/// Describes a node that has just started. Its snapshot must be intact.
fn restarted(node: &SingleNode, disk: &MemDisk) -> Restarted {
    let shown = inspect_disk(disk);
    assert!(shown.problems.is_empty() && shown.rebuilds_from.is_none(), "{shown:?}");
    assert_eq!(node.replica.node().snapshot(), shown.log.snapshot.as_ref());
    assert_eq!(node.report.last, shown.log.last().index);
    Restarted {
        lines: node.replica.machine().clone(),
        state_hash: node.replica.status(Instant::default()).state_hash,
        snapshot: shown.log.snapshot.map(|meta| meta.last),
        hard_state: shown.log.hard_state,
        entries: shown.log.entries,
    }
}

fn restart_copy(disk: &MemDisk) -> Restarted {
    let disk = disk.copy();
    restarted(&SingleNode::open(&disk, root()).unwrap(), &disk)
}

fn assert_rejected(disk: &MemDisk, snapshot: &Path) {
    let names = disk.list(&root().join("snapshots")).unwrap();
    let shown = inspect_disk(disk);
    assert_eq!((shown.problems.len(), shown.rebuilds_from), (1, None), "{shown:?}");
    match SingleNode::open(disk, root()).map(drop) {
        Err(OpenError::Storage(StorageError::Damaged(damage))) => assert_eq!(damage.path, snapshot),
        other => panic!("{other:?}"),
    }
    read_final_state::<Lines>(&shared(disk), root()).unwrap_err();
    assert_eq!(disk.list(&root().join("snapshots")).unwrap(), names);
}

/// Replaces the newest snapshot with a corrupt one of another size, so that the rebuilt file will
/// differ from it. Returns the corrupt content.
fn corrupt_with_other_size(disk: &MemDisk) -> Vec<u8> {
    let (mut wal, log, _) = open(disk).unwrap();
    let mut segments = AllSegments::default();
    segments.record(disk);
    let old = log.snapshot.unwrap();
    let [_, path] = snapshots(disk);
    let mut store = SnapshotStore::open(shared(disk), root(), CLUSTER).unwrap();
    let snapshot = store.write(old.last, &old.membership, |sink| sink.write_all(b"other")).unwrap();
    let compact = Compact { snapshot, first_kept: log.base.index.next() };
    wal.run(vec![Persist { seq: 1, compact: Some(compact), ..Persist::default() }]).unwrap();
    segments.restore(disk);
    corrupt(disk, &path)
}

#[test]
fn a_corrupt_snapshot_is_rebuilt_and_kept() {
    let disk = used(40);
    let expected = restart_copy(&disk);
    let older = inspect_disk(&disk).snapshots[0].meta.last;
    let [_, newest] = snapshots(&disk);
    let mut kept = Vec::new();
    for suffix in ["set-aside-1", "set-aside-2"] {
        let bytes = corrupt_with_other_size(&disk);
        let node = SingleNode::open(&disk, root()).unwrap();
        assert_eq!(restarted(&node, &disk), expected);
        let report = node.report.rebuilt_snapshot.unwrap();
        let path = newest.with_added_extension(suffix);
        assert_eq!((report.from, report.set_aside.as_ref()), (older, Some(&path)));
        assert!(report.cause.starts_with(newest.to_str().unwrap()), "{}", report.cause);
        kept.push((path, bytes));
    }

    let mut node = SingleNode::open(&disk, root()).unwrap().lead();
    assert_eq!(node.report.rebuilt_snapshot, None);
    (0..40).for_each(|_| node.write("more"));
    assert_eq!(inspect_disk(&disk).set_aside.len(), 2);
    assert!(kept.iter().all(|(path, bytes)| disk.bytes(path) == *bytes));
}

/// The node's first write follows the record that the rebuild has added to the WAL.
#[test]
fn a_node_continues_after_a_rebuild() {
    let disk = used(40);
    corrupt_with_other_size(&disk);
    SingleNode::open(&disk, root()).unwrap().lead().write("more");
    assert_eq!(SingleNode::open(&disk, root()).unwrap().lead().replica.machine().0.len(), 41);
}

#[test]
fn a_complete_wal_replaces_all_snapshots() {
    let disk = used(40);
    let expected = restart_copy(&disk);
    let cluster_id = inspect_disk(&disk).cluster_id(&shared(&disk), root());
    let final_state = read_final_state::<Lines>(&shared(&disk), root()).unwrap();
    let [older, newest] = snapshots(&disk);
    corrupt(&disk, &older);
    disk.remove(&newest).unwrap();

    let writes = disk.writes_and_syncs();
    let mut shown = inspect_disk(&disk);
    shown.check_state::<Lines>(&shared(&disk), root());
    assert_eq!((shown.problems.len(), shown.flaws.len()), (0, 2), "{shown:?}");
    assert_eq!(shown.rebuilds_from, Some(LogId::ZERO));
    assert!(cluster_id.is_some() && shown.cluster_id(&shared(&disk), root()) == cluster_id);
    assert_eq!(read_final_state::<Lines>(&shared(&disk), root()).unwrap(), final_state);
    assert_eq!(disk.writes_and_syncs(), writes, "the offline commands only read");

    let node = SingleNode::open(&disk, root()).unwrap();
    assert_eq!(restarted(&node, &disk), expected);
    let report = node.report.rebuilt_snapshot.unwrap();
    assert_eq!((report.from, report.set_aside), (LogId::ZERO, None));
}

/// Corrupts each frame of the first segment, which is retired. A rebuild from the empty state needs
/// it, but one from the previous snapshot does not.
#[test]
fn a_gap_in_the_needed_entries_is_never_skipped() {
    let intact = used(40);
    let expected = restart_copy(&intact);
    let [older, newest] = snapshots(&intact);
    let end = usize::try_from(inspect_disk(&intact).log.segments[0].used).unwrap();
    corrupt(&intact, &newest);
    for at in (0..end).step_by(512) {
        let disk = intact.copy();
        let mut bytes = disk.bytes(&segment(1));
        bytes[at + 25] ^= 1;
        disk.set_bytes(&segment(1), bytes);
        assert_eq!(restart_copy(&disk).state_hash, expected.state_hash, "byte {at}");
        disk.remove(&older).unwrap();
        assert_rejected(&disk, &newest);
    }
}

/// A follower's WAL whose snapshot is missing. Each job fills a segment.
fn follower(jobs: Vec<Persist>, lost: LogId) -> MemDisk {
    let disk = MemDisk::new();
    drop(SingleNode::open(&disk, root()).unwrap());
    let (mut wal, ..) = open(&disk).unwrap();
    let compact = Compact { snapshot: meta(lost), first_kept: lost.index.next() };
    let compact = Persist { compact: Some(compact), ..Persist::default() };
    let mut segments = AllSegments::default();
    for (seq, job) in (1..).zip(jobs.into_iter().chain([compact])) {
        // The known incarnations only serve as padding.
        let member = |node| MemberId { node: NodeId(node), since: lost };
        let peers = (1..=150).map(|node| (member(node), options().fresh_incarnation)).collect();
        let hard_state = Some(HardState { peers, ..term(9) });
        wal.run(vec![Persist { seq, hard_state, ..job }]).unwrap();
        segments.record(&disk);
    }
    segments.restore(&disk);
    disk
}

fn meta(last: LogId) -> SnapshotMeta {
    SnapshotMeta { last, membership: options().bootstrap.into(), size: 0, checksum: 0 }
}

fn append(ids: &[(u64, u64)]) -> Persist {
    let entry = |&(index, term)| Entry { id: id(index, term), payload: Payload::Noop };
    Persist { entries: ids.iter().map(entry).collect::<Vec<_>>().into(), ..Persist::default() }
}

fn snapshot_path(last: LogId) -> PathBuf {
    root().join(format!("snapshots/{:08}-{:016}.snap", last.term.0, last.index.0))
}

/// The state hash covers the term of each entry.
#[test]
fn replaced_entries_are_not_applied() {
    let lost = id(4, 2);
    let direct = follower(vec![append(&[(1, 1), (2, 2), (3, 2), (4, 2)])], lost);
    let stale = append(&[(1, 1), (2, 1), (3, 1), (4, 1), (5, 1)]);
    let disk = follower(vec![stale, append(&[(2, 2), (3, 2)]), append(&[(4, 2)])], lost);
    assert_eq!(restart_copy(&disk).state_hash, restart_copy(&direct).state_hash);

    // Without the second segment, the stale entries appear to continue in the third.
    assert_eq!(inspect_disk(&disk).log.segments[1].entries, Some((id(2, 2), id(3, 2))));
    disk.set_bytes(&segment(2), Vec::new());
    assert_rejected(&disk, &snapshot_path(lost));
}

/// A snapshot from the leader replaces entries without overwriting them.
#[test]
fn entries_that_a_snapshot_replaced_are_not_applied() {
    let install = Persist { install: Some(meta(id(3, 2))), ..Persist::default() };
    let jobs = vec![append(&[(1, 1), (2, 1), (3, 1)]), install, append(&[(4, 2)])];
    let disk = follower(jobs, id(4, 2));
    assert_eq!(inspect_disk(&disk).log.segments[0].entries, Some((id(1, 1), id(3, 1))));
    assert_rejected(&disk, &snapshot_path(id(4, 2)));
}

/// The process dies, or the power fails, at each call of a start that rebuilds. With some of these
/// log lengths, the WAL must roll over for its new record, and so recycles a retired segment.
#[test]
fn a_rebuild_survives_a_crash_at_any_call() {
    let mut covered = BTreeSet::new();
    for lines in 22..80 {
        let damaged = used(lines);
        let expected = restart_copy(&damaged);
        let bytes = corrupt_with_other_size(&damaged);
        let [older, newest] = snapshots(&damaged);
        damaged.remove(&older).unwrap();
        let active = |disk: &MemDisk| inspect_disk(disk).log.segments.last().unwrap().number;
        let rebuilt = damaged.copy();
        drop(SingleNode::open(&rebuilt, root()).unwrap());
        let rolls = active(&rebuilt) != active(&damaged);
        if covered.insert(rolls) {
            crash_at_every_call(&damaged, |disk, context| {
                let node = SingleNode::open(disk, root()).expect(context);
                assert_eq!(restarted(&node, disk), expected, "{context}");
                assert_eq!(
                    disk.bytes(&newest.with_added_extension("set-aside-1")),
                    bytes,
                    "{context}"
                );
            });
        }
    }
    assert_eq!(covered.len(), 2, "no rebuild rolled over");
}

fn crash_at_every_call(damaged: &MemDisk, check: impl Fn(&MemDisk, &str)) {
    let partial = [Some(Crash::Something); 6];
    let kinds = [None, Some(Crash::Nothing), Some(Crash::Everything)].into_iter().chain(partial);
    for (seed, kind) in (0..).zip(kinds) {
        for call in 1.. {
            let disk = damaged.copy();
            disk.fail(Fault::DeadFrom(call));
            let is_done = SingleNode::open(&disk, root()).is_ok();
            match kind {
                Some(kind) => disk.crash(kind, &mut Rng::new(1000 * seed + call)),
                None => disk.restart(),
            }
            check(&disk, &format!("{kind:?} at call {call}, seed {seed}"));
            if is_done {
                break;
            }
        }
    }
}

#[test]
fn a_rebuild_without_space_loses_nothing() {
    let disk = used(40);
    let expected = restart_copy(&disk);
    let [_, newest] = snapshots(&disk);
    let bytes = corrupt(&disk, &newest);
    disk.leave_space(Some(10));
    match SingleNode::open(&disk, root()).map(drop) {
        Err(OpenError::Storage(StorageError::Disk(error))) => assert!(error.is_full(), "{error}"),
        other => panic!("{other:?}"),
    }
    disk.leave_space(None);
    assert_eq!(restart_copy(&disk), expected);
    assert_eq!(disk.bytes(&newest.with_added_extension("set-aside-1")), bytes);
}
