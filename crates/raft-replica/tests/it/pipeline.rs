//! Reading a snapshot while it is being written.

use std::path::Path;

use raft_core::{Instant, Token};
use raft_replica::{
    Backup, BackupFile, Disk as _, JobQueue, Outcome, Refused, Replica, SnapshotDone, SnapshotJob,
    StorageError, inspect_backup,
};

use crate::machine::{Lines, SingleNode};
use crate::mem_disk::{Fault, MemDisk};
use crate::support::root;

const LINES: u64 = 5;
const LINE_BYTES: usize = 400_000;

/// An event loop that handles early results at once.
struct EventLoop<'a> {
    replica: &'a mut Replica<Lines>,
    now: Instant,
    jobs: Vec<SnapshotJob<Lines>>,
    /// Called when the backup has been opened.
    on_open: &'a mut dyn FnMut(),
}

impl JobQueue<Lines> for EventLoop<'_> {
    fn report(&mut self, done: SnapshotDone<Lines>) {
        self.replica.snapshot_done(self.now, done);
        let turn = self.replica.take();
        self.jobs.extend(turn.snapshots);
        if turn.answers.iter().any(|answer| answer.outcome == Outcome::Done) {
            (self.on_open)();
        }
    }

    fn take(
        &mut self,
        matches: &dyn Fn(&SnapshotJob<Lines>) -> bool,
    ) -> Option<SnapshotJob<Lines>> {
        self.jobs.iter().position(matches).map(|position| self.jobs.remove(position))
    }
}

/// A node with a state of several chunks, which no snapshot covers.
fn filled() -> (MemDisk, SingleNode) {
    let disk = MemDisk::new();
    let mut node = SingleNode::open(&disk, root()).unwrap().lead();
    for _ in 0..LINES {
        node.write(&"x".repeat(LINE_BYTES));
    }
    node.back_up();
    node.write("the last line");
    (disk, node)
}

/// Requests a backup, and runs the job that builds its snapshot.
fn back_up(
    node: &mut SingleNode,
    on_open: &mut dyn FnMut(),
) -> (Result<SnapshotDone<Lines>, StorageError>, BackupFile) {
    let backup = Backup::default();
    let now = node.now();
    node.replica.back_up(now, Token(999), &backup);
    let [build] = <[_; 1]>::try_from(node.replica.take().snapshots).unwrap();
    let mut event_loop = EventLoop { replica: &mut node.replica, now, jobs: Vec::new(), on_open };
    let done = node.snapshots.run_ahead_of(&mut event_loop, build, &mut None);
    (done, backup.into_file().expect("it was opened during the job").unwrap())
}

fn read(backup: &mut BackupFile) -> Result<Vec<u8>, StorageError> {
    let mut all = Vec::new();
    while let chunk = backup.read(100_000)?
        && !chunk.is_empty()
    {
        all.extend_from_slice(&chunk);
    }
    Ok(all)
}

#[test]
fn a_backup_starts_before_its_snapshot_is_written() {
    let (disk, mut node) = filled();
    let mut names = Vec::new();
    let (done, mut backup) =
        back_up(&mut node, &mut || names = disk.list(&root().join("snapshots")).unwrap());
    assert!(names.last().unwrap().contains(".snap.tmp"), "{names:?}");
    assert_eq!(done.unwrap().built().unwrap().last.index, backup.last());

    let file = Path::new("/test.backup");
    disk.set_bytes(file, read(&mut backup).unwrap());
    assert_eq!(inspect_backup::<Lines>(&disk, file).unwrap().items, LINES + 1);
}

/// Whichever write, sync or rename fails, the reader gets an error instead of waiting forever.
#[test]
fn a_backup_of_a_failed_snapshot_never_completes() {
    for call in 0.. {
        let (disk, mut node) = filled();
        let (done, mut backup) = back_up(&mut node, &mut || disk.fail(Fault::DeadFrom(call)));
        disk.restart();
        if done.is_ok() {
            assert!(5 < call && read(&mut backup).is_ok(), "{call}");
            return;
        }
        let error = read(&mut backup).unwrap_err().to_string();
        assert!(error.contains("the snapshot was not completed"), "{call}: {error}");
    }
}

/// The client can still turn to another node.
#[test]
fn a_full_disk_rejects_the_backup_before_its_first_byte() {
    let (disk, mut node) = filled();
    disk.leave_space(Some(LINE_BYTES));
    let backup = Backup::default();
    let now = node.now();
    node.replica.back_up(now, Token(999), &backup);
    let [build] = <[_; 1]>::try_from(node.replica.take().snapshots).unwrap();
    let mut early = Vec::new();
    let done = node.snapshots.run_ahead_of(&mut early, build, &mut None).unwrap();
    assert!(early.is_empty(), "{early:?}");
    node.replica.snapshot_done(now, done);
    assert_eq!(node.replica.take().answers[0].outcome, Outcome::Refused(Refused::DiskFull));
}
