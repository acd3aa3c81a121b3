//! Whole data directories. After any corruption in any file, the node either rejects the directory
//! or recovers the same data.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use raft_core::{Entry, HardState, SnapshotMeta};
use raft_replica::{Disk, Inspection, OpenError, RequestKind, StorageError, inspect};

use crate::machine::{SingleNode, options};
use crate::mem_disk::MemDisk;
use crate::support::{root, segment};

/// Creates a directory with two snapshots, a session, and a log of several segments, one of them
/// recycled.
fn used() -> MemDisk {
    let disk = MemDisk::new();
    let mut node = SingleNode::open(&disk, root()).unwrap().lead();
    node.request(RequestKind::OpenSession);
    for number in 0..40 {
        node.write(&format!("line {number} {}", "x".repeat(20)));
    }
    disk
}

fn files(disk: &MemDisk) -> Vec<PathBuf> {
    let mut files = vec![root().join("IDENTITY")];
    for dir in ["wal", "snapshots"] {
        let dir = root().join(dir);
        files.extend(disk.list(&dir).unwrap().into_iter().map(|name| dir.join(name)));
    }
    files
}

/// The data that determines the behaviour of a node.
#[derive(Debug, PartialEq)]
struct Contents {
    hard_state: HardState,
    snapshot: Option<SnapshotMeta>,
    entries: Vec<Entry>,
}

fn contents(inspection: &Inspection) -> Contents {
    let log = &inspection.log;
    Contents {
        hard_state: log.hard_state.clone(),
        snapshot: log.snapshot.clone(),
        entries: log.entries.clone(),
    }
}

fn inspect_disk(disk: &MemDisk) -> Inspection {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    inspect(&disk, root()).unwrap()
}

/// The file and offset that an error reports.
fn named(error: &OpenError) -> (&Path, Option<u64>) {
    match error {
        OpenError::Storage(StorageError::Damaged(corruption)) => {
            (&corruption.path, corruption.offset)
        }
        OpenError::Storage(StorageError::Version { path, offset, .. }) => (path, Some(*offset)),
        OpenError::Storage(StorageError::Foreign { path, .. }) => (path, Some(0)),
        error => panic!("{error}"),
    }
}

#[test]
fn inspection_agrees_with_the_opened_directory() {
    let disk = used();
    let before = inspect_disk(&disk);
    assert!(before.problems.is_empty() && before.flaws.is_empty(), "{before:?}");
    let identity = before.identity.as_ref().unwrap();
    assert_eq!((identity.node, identity.incarnation), (options().id, options().fresh_incarnation));
    assert!(before.log.segments.len() > 1, "{before:?}");
    assert_eq!(before.log.segments.last().unwrap().entries.unwrap().1, before.log.last());
    let [older, newest] = before.snapshots.as_slice() else { panic!("{before:?}") };
    assert_eq!((newest.named, older.named), (Some(true), Some(false)));
    assert_eq!(before.membership(), Some(&options().bootstrap));
    let node = SingleNode::open(&disk, root()).unwrap();
    assert_eq!(node.report.last, before.log.last().index);
    assert_eq!(node.replica.node().term(), before.log.hard_state.term);
    let status = node.replica.status(raft_core::Instant::default());
    assert_eq!(status.snapshot, newest.meta.last.index);
    assert_eq!(Some(status.state_hash), newest.state_hash);
    assert_eq!(contents(&inspect_disk(&disk)), contents(&before), "opening changes nothing");
}

/// Flips a bit in every byte of every file. If the node rejects the directory, the error reports
/// the file and an offset before the corruption. Otherwise the byte is unused, with one exception:
/// corruption in the last batch looks like a torn write. Recovery then discards and reports that
/// batch, and keeps everything else.
#[test]
#[ignore = "long: scripts/check runs it"]
fn a_flipped_bit_anywhere_is_rejected_or_does_no_harm() {
    let disk = used();
    let before = contents(&inspect_disk(&disk));
    let last = inspect_disk(&disk).log.segments.last().unwrap().path.clone();
    let mut refused = 0;
    let mut harmless = 0;
    let mut cut = 0;
    for path in files(&disk) {
        let whole = disk.bytes(&path);
        for at in 0..whole.len() {
            // Most of the bytes are zeros. The test flips only some of them.
            if whole[at] == 0 && at % 61 != 0 && whole[at.saturating_sub(2)..at] == [0, 0] {
                continue;
            }
            let disk = disk.copy();
            let mut flipped = whole.clone();
            flipped[at] ^= 1 << (at % 8);
            disk.set_bytes(&path, flipped);
            let context = format!("bit {} of byte {at} of {}", at % 8, path.display());
            let shown = inspect_disk(&disk);
            match SingleNode::open(&disk, root()) {
                Err(error) => {
                    let (file, offset) = named(&error);
                    assert_eq!(file, path, "{context}: {error}");
                    assert!(offset.is_some_and(|o| usize::try_from(o).unwrap() <= at), "{error}");
                    assert!(error.hint().is_some(), "{context}: {error}");
                    let same = shown
                        .problems
                        .iter()
                        .any(|problem| problem.to_string() == error.to_string());
                    assert!(same, "{context}: {error}, but inspection found {:?}", shown.problems);
                    refused += 1;
                }
                Ok(node) if node.report.log.cut.as_ref().is_some_and(|cut| cut.torn) => {
                    assert_eq!((&path, shown.log.cut), (&last, node.report.log.cut), "{context}");
                    let Contents { hard_state, snapshot, entries } = contents(&inspect_disk(&disk));
                    assert_eq!(hard_state, before.hard_state, "{context}");
                    assert_eq!(snapshot, before.snapshot, "{context}");
                    let (kept, gone) = before.entries.split_at(entries.len());
                    assert!(kept == entries && gone.len() == 1, "{context}: lost {}", gone.len());
                    cut += 1;
                }
                Ok(_) => {
                    assert!(shown.problems.is_empty(), "{context}: {:?}", shown.problems);
                    assert!(contents(&inspect_disk(&disk)) == before, "{context}");
                    harmless += 1;
                }
            }
        }
    }
    assert!(refused > 2_000 && harmless > 1_000 && cut > 50, "{refused} {harmless} {cut}");
}

/// The last frame is torn. Recovery keeps all entries before it, and the node continues.
#[test]
fn a_last_write_torn_at_any_byte_is_discarded() {
    let disk = used();
    let shown = inspect_disk(&disk);
    let segment = shown.log.segments.last().unwrap().clone();
    let before = contents(&shown);
    let whole = disk.bytes(&segment.path);
    let end = usize::try_from(segment.used).unwrap();
    // A single-entry frame takes one sector, and starts with its length.
    let start = end - 512;
    assert!((60..488).contains(&(usize::from(whole[start]) | usize::from(whole[start + 1]) << 8)));
    for at in start..end {
        let disk = disk.copy();
        let mut torn = whole.clone();
        torn[at..end].fill(0);
        let is_whole = torn == whole;
        disk.set_bytes(&segment.path, torn);
        let mut node = SingleNode::open(&disk, root()).unwrap().lead();
        node.write("and on");
        drop(node);
        let entries = contents(&inspect_disk(&disk)).entries;
        let kept = before.entries.len() - usize::from(!is_whole);
        assert!(entries[..kept] == before.entries[..kept], "torn at {at}");
    }
}

/// Removes each file in turn. The node notices this unless it does not need the file to start.
#[test]
fn a_missing_file_is_detected() {
    let disk = used();
    let shown = inspect_disk(&disk);
    let before = contents(&shown);
    let optional = |path: &Path| {
        shown
            .snapshots
            .iter()
            .any(|snapshot| snapshot.path == path && snapshot.named == Some(false))
            || shown.log.spares.iter().any(|spare| spare == path)
    };
    for path in files(&disk) {
        let disk = disk.copy();
        disk.remove(&path).unwrap();
        match SingleNode::open(&disk, root()) {
            Ok(_) if optional(&path) => assert_eq!(contents(&inspect_disk(&disk)), before),
            // This exception is documented: the WAL looks as if the process had exited before
            // starting the segment.
            Ok(node) if Some(&path) == shown.log.segments.last().map(|last| &last.path) => {
                assert!(node.report.last < shown.log.last().index);
            }
            Ok(_) => panic!("the loss of {} went undetected", path.display()),
            Err(error) => {
                assert!(!inspect_disk(&disk).problems.is_empty());
                assert!(error.hint().is_some(), "{error}");
            }
        }
    }
}

/// A directory with a different format version is not reported as corrupt.
#[test]
fn another_version_is_not_reported_as_corruption() {
    let disk = used();
    let shown = inspect_disk(&disk);
    let snapshot = shown.snapshots.last().unwrap().path.clone();
    for path in [root().join("IDENTITY"), shown.log.segments[0].path.clone(), snapshot] {
        let disk = disk.copy();
        let mut bytes = disk.bytes(&path);
        let reads = bytes[8];
        bytes[8] = 9;
        // Another version may store its checksum elsewhere, so make sure that it does not match.
        bytes[30] ^= 0xFF;
        disk.set_bytes(&path, bytes);
        let error = SingleNode::open(&disk, root()).map(drop).unwrap_err();
        let text = format!(
            "{} at byte 0: unsupported format version 9: this binary reads version {reads}",
            path.display()
        );
        assert_eq!(error.to_string(), text);
        assert!(error.hint().unwrap().contains("the version that wrote"));
    }
}

/// The node only accepts the snapshot that the WAL refers to, not even another from the same log.
#[test]
fn a_snapshot_that_is_not_the_logs_is_rejected() {
    let disk = used();
    let shown = inspect_disk(&disk);
    let [older, newest] = shown.snapshots.as_slice() else { panic!("{shown:?}") };
    disk.set_bytes(&newest.path, disk.bytes(&older.path));
    let error = SingleNode::open(&disk, root()).map(drop).unwrap_err().to_string();
    let what = format!("it is the snapshot at {} under the wrong name", older.meta.last);
    let safe = format!("; the log is intact up to {}", shown.log.last());
    let text = format!("{} is corrupt at byte 0: {what}{safe}", newest.path.display());
    assert_eq!(error, text);
}

/// A WAL without its first segments does not connect to the snapshot, even if the rest is intact.
#[test]
fn a_log_that_starts_behind_its_snapshot_is_rejected() {
    let disk = used();
    let shown = inspect_disk(&disk);
    let count = shown.log.segments.len();
    for gone in 1..count {
        let disk = disk.copy();
        for segment in &shown.log.segments[..gone] {
            disk.remove(&segment.path).unwrap();
        }
        match SingleNode::open(&disk, root()).map(drop) {
            Err(OpenError::Storage(StorageError::Damaged(corruption))) => {
                assert!(corruption.what.contains("the oldest ones are missing"), "{corruption}");
            }
            other => panic!("{other:?} without {gone} of {count} segments"),
        }
    }
    assert!(
        disk.list(&root().join("wal")).unwrap().iter().all(|name| *name != "0000000000000001.log")
    );
    assert!(disk.bytes(&segment(shown.log.segments[0].number)).starts_with(b"RAFTWAL\n"));
}

/// The next start removes the files of an interrupted snapshot. An inspection only reports them.
#[test]
fn leftovers_are_shown_and_then_removed() {
    let disk = used();
    let leftovers =
        ["snapshots/00000009-0000000000000099.snap.tmp", "wal/spare-77.tmp", "IDENTITY.tmp"];
    for name in leftovers {
        disk.set_bytes(&root().join(name), vec![7; 100]);
    }
    let shown = inspect_disk(&disk);
    let mut found = shown.leftovers.clone();
    found.extend(shown.log.spares.iter().cloned());
    for name in leftovers {
        assert!(found.contains(&root().join(name)), "{found:?}");
    }
    assert_eq!(shown.problems.len() + shown.flaws.len(), 0);
    SingleNode::open(&disk, root()).unwrap();
    let left = files(&disk);
    assert!(
        !left.contains(&root().join(leftovers[0])) && !left.contains(&root().join(leftovers[1]))
    );
}

/// Corruption in an unneeded snapshot is reported, but the node starts.
#[test]
fn corruption_in_an_unused_snapshot_allows_a_start() {
    let disk = used();
    let older = inspect_disk(&disk).snapshots[0].path.clone();
    let mut bytes = disk.bytes(&older);
    let at = bytes.len() - 1;
    bytes[at] ^= 1;
    disk.set_bytes(&older, bytes);
    let shown = inspect_disk(&disk);
    assert!(shown.problems.is_empty());
    let [StorageError::Damaged(flaw)] = shown.flaws.as_slice() else { panic!("{shown:?}") };
    assert_eq!((&flaw.path, flaw.what.as_str()), (&older, "checksum mismatch in the payload"));
    SingleNode::open(&disk, root()).unwrap();
}

/// If there is no space for a snapshot, the node continues without it. It retries after a backoff,
/// or when its driver reports free space. It does not wait for new entries, because a WAL that
/// fills the disk cannot accept any until a snapshot has freed space.
#[test]
fn a_snapshot_without_space_is_taken_later() {
    let by_time = |node: &mut SingleNode| node.wait(Duration::from_secs(2));
    let by_news = |node: &mut SingleNode| {
        node.replica.set_short_of_space(true);
        node.replica.set_short_of_space(false);
        node.settle();
    };
    for later in [&by_time as &dyn Fn(&mut SingleNode), &by_news] {
        let disk = MemDisk::new();
        let options = raft_replica::Options { segment_bytes: 64 << 10, ..options() };
        let mut node = SingleNode::open_with(&disk, root(), options).unwrap().lead();
        disk.leave_space(Some(200));
        for number in 0..60 {
            node.write(&format!("line {number} {}", "x".repeat(20)));
        }
        let shown = inspect_disk(&disk);
        assert_eq!((shown.snapshots.len(), shown.leftovers.len()), (0, 0), "{shown:?}");
        disk.leave_space(None);
        for number in 0..5 {
            node.write(&format!("more {number}"));
        }
        assert_eq!(inspect_disk(&disk).snapshots.len(), 0, "not immediately");
        later(&mut node);
        let shown = inspect_disk(&disk);
        let newest = shown.snapshots.last();
        assert!(newest.is_some_and(|snapshot| snapshot.named == Some(true)), "{shown:?}");
        drop(node);
        assert_eq!(SingleNode::open(&disk, root()).unwrap().lead().replica.machine().0.len(), 65);
    }
}
