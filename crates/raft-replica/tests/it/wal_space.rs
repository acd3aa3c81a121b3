//! The WAL on a disk without space for another segment.

use std::sync::Arc;

use raft_core::{Entry, Persist};
use raft_replica::{DiskBudget, Wal, WalOptions};

use crate::mem_disk::MemDisk;
use crate::support::{create, entry, open, options, root, segment, term};

fn job(seq: u64, entries: Vec<Entry>) -> Vec<Persist> {
    let hard_state = (seq == 1).then(|| term(1));
    vec![Persist { seq, hard_state, entries: entries.into(), ..Persist::default() }]
}

/// Runs all of the WAL's pending background jobs.
fn prepare(wal: &mut Wal) {
    while let Some(job) = wal.prepare() {
        wal.prepared(job.run().unwrap());
    }
}

/// The WAL reports low space before it runs out. It does not start a batch that does not fit, and
/// writes it once space is available.
#[test]
fn a_full_disk_is_waited_for() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    disk.leave_space(Some(3000));
    let mut seq = 0;
    let mut short_since = 0;
    let error = loop {
        prepare(&mut wal);
        seq += 1;
        let jobs = job(seq, vec![entry(seq, 1, 400)]);
        if let Err(error) = wal.make_room(&jobs) {
            break error;
        }
        wal.run(jobs).unwrap();
        short_since = if wal.is_short_of_space() { short_since + 1 } else { 0 };
        assert!(seq < 40, "the disk is full");
    };
    assert!(error.is_full(), "{error}");
    assert!((3..8).contains(&short_since), "short for {short_since} batches");
    let jobs = job(seq, vec![entry(seq, 1, 400)]);
    for _ in 0..3 {
        assert!(wal.make_room(&jobs).unwrap_err().is_full());
        wal.try_again();
        assert!(wal.needs_retry() && wal.is_short_of_space(), "still full before the retry");
        let retry = wal.prepare().expect("there may be space by now");
        assert!(wal.needs_retry() && wal.is_short_of_space(), "still full during the retry");
        wal.prepared(retry.run().unwrap());
        prepare(&mut wal);
        assert!(wal.needs_retry() && wal.is_short_of_space());
    }
    assert_eq!(open(&disk.copy()).unwrap().1.entries.len() as u64, seq - 1, "nothing was written");

    disk.leave_space(None);
    wal.make_room(&jobs).unwrap();
    assert!(!wal.needs_retry(), "there was space for a segment");
    wal.run(jobs).unwrap();
    prepare(&mut wal);
    assert!(!wal.needs_retry() && !wal.is_short_of_space());
    for seq in seq + 1..100 {
        let jobs = job(seq, vec![entry(seq, 1, 400)]);
        wal.make_room(&jobs).unwrap();
        wal.run(jobs).unwrap();
        prepare(&mut wal);
    }
    assert_eq!(open(&disk).unwrap().1.entries.len(), 99);
}

/// Once `make_room` has succeeded, the WAL has space for the batch, whatever its size. No spare
/// segment is leaked.
#[test]
fn make_room_reserves_space_for_any_batch() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    let mut index = 0;
    let mut rng = crate::support::Rng::new(7);
    for seq in 1..400 {
        let mut entries = Vec::new();
        for _ in 0..rng.below(4) {
            index += 1;
            let len = if rng.below(20) == 0 { 20_000 } else { rng.below(2_000) };
            entries.push(entry(index, 1, usize::try_from(len).unwrap()));
        }
        let jobs = job(seq, entries);
        if rng.below(3) == 0 {
            prepare(&mut wal);
        }
        wal.make_room(&jobs).unwrap();
        disk.leave_space(Some(0));
        wal.run(jobs).unwrap();
        disk.leave_space(None);
    }
    prepare(&mut wal);
    drop(wal);
    let names = raft_replica::Disk::list(&disk, &root().join("wal")).unwrap();
    assert_eq!(names.iter().filter(|name| name.starts_with("spare")).count(), 1, "{names:?}");
    assert_eq!(open(&disk).unwrap().1.entries.len() as u64, index);
}

/// Other files have left little space since the WAL was opened.
#[test]
fn new_segments_fit_the_available_space() {
    let disk = MemDisk::new();
    let options = WalOptions { segment_bytes: 8 << 20, ..options() };
    Wal::create(&disk, root(), &options).unwrap();
    let (mut wal, ..) = Wal::open(Arc::new(disk.clone()), root(), &options).unwrap();
    wal.limit_segments(DiskBudget(32 << 20));
    for index in 1..=9 {
        wal.run(job(index, vec![entry(index, 1, 1 << 19)])).unwrap();
        prepare(&mut wal);
    }
    assert_eq!(disk.bytes(&segment(2)).len(), 2 << 20);
}
