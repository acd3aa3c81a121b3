//! The fault-free WAL: it returns the entries that were written, with the expected number of writes
//! and files.

use std::path::Path;
use std::sync::Arc;

use raft_core::{Body, ClusterId, Compact, Incarnation, Index, Message, NodeId, Persist, Term};
use raft_replica::{Disk, RealDisk, Recovered, Wal, WalOptions};

use crate::mem_disk::{Crash, Fault, MemDisk};
use crate::support::{Rng, apply, create, entry, id, open, options, segment, snapshot, term};

fn jobs() -> Vec<Persist> {
    let entries = |range: std::ops::RangeInclusive<u64>, term| {
        range.map(|index| entry(index, term, 100)).collect::<Vec<_>>()
    };
    vec![
        Persist {
            seq: 1,
            hard_state: Some(term(1)),
            entries: entries(1..=6, 1).into(),
            ..Persist::default()
        },
        Persist { seq: 2, ..Persist::default() },
        Persist {
            seq: 3,
            compact: Some(Compact { snapshot: snapshot(id(4, 1)), first_kept: Index(3) }),
            truncate_from: Some(Index(6)),
            hard_state: Some(term(2)),
            entries: entries(6..=9, 2).into(),
            ..Persist::default()
        },
        Persist { seq: 5, entries: entries(8..=8, 2).into(), ..Persist::default() },
        Persist { seq: 6, install: Some(snapshot(id(7, 2))), ..Persist::default() },
    ]
}

fn log_after(jobs: &[Persist]) -> Recovered {
    let mut log = Recovered::default();
    for job in jobs {
        apply(&mut log, job);
    }
    log
}

/// Uses the real disk, and reopens the WAL after every job.
#[test]
fn log_is_read_back_after_each_job() {
    let dir = tempfile::tempdir().unwrap();
    let disk = Arc::new(RealDisk);
    Wal::create(&*disk, dir.path(), &options()).unwrap();
    for count in 0..=jobs().len() {
        let (mut wal, found, report) =
            Wal::open(Arc::clone(&disk) as Arc<dyn Disk>, dir.path(), &options()).unwrap();
        assert_eq!(found, log_after(&jobs()[..count]));
        assert_eq!((report.segments, report.cut), (1, None));
        let seq = jobs().get(count).map_or(0, |job| job.seq);
        let durable = wal.run(jobs().into_iter().skip(count).take(1).collect()).unwrap();
        assert_eq!(durable.seq, seq);
    }
    let last = log_after(&jobs());
    assert_eq!((last.base, last.entries.len(), last.hard_state.term), (id(7, 2), 1, Term(2)));
}

/// A batch of many jobs needs a single write and a single sync. Jobs without data need neither, but
/// their messages are returned, too.
#[test]
fn a_batch_costs_one_write_and_one_sync() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    let before = disk.writes_and_syncs();
    let mut batch = jobs();
    let message = |round| Message {
        cluster: ClusterId(7),
        from: NodeId(1),
        to: NodeId(2),
        incarnation: Incarnation(1),
        term: Term(1),
        doubt: None,
        body: Body::Stranger { known: Incarnation(round) },
    };
    batch[1].then_send = vec![message(1)];
    batch[3].then_send = vec![message(2), message(3)];
    let durable = wal.run(batch).unwrap();
    assert_eq!(durable.seq, 6);
    assert_eq!(durable.then_send, [message(1), message(2), message(3)]);
    let (writes, syncs) = disk.writes_and_syncs();
    assert_eq!((writes - before.0, syncs - before.1), (1, 1));
    assert_eq!((wal.stats().entries, wal.stats().syncs), (11, 1));

    let idle = Persist { seq: 7, then_send: vec![message(4)], ..Persist::default() };
    let durable = wal.run(vec![idle]).unwrap();
    assert_eq!((durable.seq, durable.then_send), (7, vec![message(4)]));
    assert_eq!(disk.writes_and_syncs(), (writes, syncs));
    assert_eq!(open(&disk).unwrap().1, log_after(&jobs()));
}

/// Appends entries of 1000 bytes, each in its own batch.
fn fill(wal: &mut Wal, from: u64, to: u64) {
    for index in from..=to {
        let hard_state = (index == 1).then(|| term(1));
        let entries = vec![entry(index, 1, 1000)];
        wal.run(vec![Persist {
            seq: index,
            hard_state,
            entries: entries.into(),
            ..Persist::default()
        }])
        .unwrap();
    }
}

fn compact(wal: &mut Wal, seq: u64, last: u64) {
    let compact = Compact { snapshot: snapshot(id(last, 1)), first_kept: Index(last + 1) };
    wal.run(vec![Persist { seq, compact: Some(compact), ..Persist::default() }]).unwrap();
}

fn names(disk: &MemDisk) -> Vec<String> {
    disk.list(Path::new("/data/wal")).unwrap()
}

/// A full segment is followed by a new segment. Usually another thread has prepared it. If not, the
/// writer creates it.
#[test]
fn a_full_segment_is_followed_by_another() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 20);
    assert_eq!((wal.stats().rolls, wal.stats().rolls_inline), (4, 4));
    assert!(wal.prepare().is_none(), "a segment may still be retired in time");
    fill(&mut wal, 21, 22);
    let job = wal.prepare().unwrap();
    assert!(wal.prepare().is_none(), "a job is in flight");
    wal.prepared(job.run().unwrap());
    assert!(wal.prepare().is_none(), "there is nothing to do");
    fill(&mut wal, 23, 25);
    assert_eq!((wal.stats().rolls, wal.stats().rolls_inline), (5, 4));
    let (_, found, report) = open(&disk).unwrap();
    assert_eq!((found.entries.len(), report.segments), (25, 6));
}

/// An oversized batch gets a dedicated segment, and the WAL continues in the next one.
#[test]
fn a_batch_larger_than_a_segment_is_written_whole() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 2);
    let job = wal.prepare().unwrap();
    wal.prepared(job.run().unwrap());
    let entries: Vec<_> = (3..=30).map(|index| entry(index, 1, 1000)).collect();
    wal.run(vec![Persist { seq: 3, entries: entries.into(), ..Persist::default() }]).unwrap();
    assert!(disk.bytes(&segment(2)).len() > 28_000);
    fill(&mut wal, 31, 33);
    let (_, found, report) = open(&disk).unwrap();
    assert_eq!((found.entries.len(), report.segments), (33, 3));
}

/// Large frames get segments of full length that are not filled with zeros. If there is no space
/// for such a segment, a short segment is enough.
#[test]
fn large_frames_get_long_segments() {
    const LONG: u64 = 8 << 20;
    for (space, len) in [(None, LONG), (Some(6 << 20), 4 << 20)] {
        let disk = MemDisk::new();
        let options = WalOptions { segment_bytes: LONG, ..options() };
        Wal::create(&disk, Path::new("/data"), &options).unwrap();
        let open = || Wal::open(Arc::new(disk.clone()), Path::new("/data"), &options).unwrap();
        let (mut wal, ..) = open();
        disk.leave_space(space);
        for index in 1..=5 {
            let hard_state = (index == 1).then(|| term(1));
            let entries = vec![entry(index, 1, 1 << 20)].into();
            let job = Persist { seq: index, hard_state, entries, ..Persist::default() };
            wal.make_room(std::slice::from_ref(&job)).unwrap();
            wal.run(vec![job]).unwrap();
        }
        assert_eq!(wal.stats().rolls_inline, 1);
        assert_eq!(disk.bytes(&segment(2)).len() as u64, len);
        assert_eq!(open().1.entries.len(), 5);
    }
}

/// In a long segment, frames are zero-padded to the end of a page. This does not overwrite any
/// frame, and every durable entry survives a crash.
#[test]
fn frames_in_long_segments_survive_a_crash() {
    let options = WalOptions { segment_bytes: (4 << 20) + 512, ..options() };
    for (call, kind) in (1..=12).zip([Crash::Something, Crash::Nothing].into_iter().cycle()) {
        let disk = MemDisk::new();
        Wal::create(&disk, Path::new("/data"), &options).unwrap();
        let open = || Wal::open(Arc::new(disk.clone()), Path::new("/data"), &options).unwrap();
        let (mut wal, ..) = open();
        let mut jobs = Vec::new();
        // The second entry starts the long segment. The last frames reach the end of that file.
        let sizes = [(4 << 20) - 9000, (4 << 20) - 9000, 10, 3000, 10, 10, 2500, 10, 10];
        for (index, size) in (1..).zip(sizes) {
            if index == 3 {
                disk.fail(Fault::DeadFrom(call));
            }
            let hard_state = Some(term(1));
            let entries = vec![entry(index, 1, size)].into();
            jobs.push(Persist { seq: index, hard_state, entries, ..Persist::default() });
            if wal.run(jobs[jobs.len() - 1..].to_vec()).is_err() {
                break;
            }
            if index == 1 {
                let prepared = wal.prepare().unwrap().run().unwrap();
                wal.prepared(prepared);
            }
        }
        disk.crash(kind, &mut Rng::new(call));
        assert_eq!(disk.bytes(&segment(2)).len() as u64, options.segment_bytes);
        let found = open().1;
        let durable = &jobs[..jobs.len() - 1];
        assert!(found == log_after(durable) || found == log_after(&jobs), "crash at call {call}");
    }
}

/// If there is no space for a spare, the WAL continues in its active segment. It retries the spare
/// after it has created a segment inline. If there is no space for that either, the WAL fails.
#[test]
fn a_full_disk_ends_the_log_only_when_it_needs_space() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 3);
    disk.leave_space(Some(5000));
    let prepared = wal.prepare().unwrap().run().unwrap();
    let error = prepared.full().unwrap();
    assert!(error.is_full() && error.path.ends_with("spare-1.tmp"), "{error}");
    wal.prepared(prepared);
    assert_eq!(names(&disk), ["0000000000000001.log"], "nothing is left of it");
    assert!(wal.prepare().is_none(), "it is not retried immediately");
    fill(&mut wal, 4, 4);
    assert!(wal.prepare().is_none());

    disk.leave_space(None);
    fill(&mut wal, 5, 7);
    assert_eq!(wal.stats().rolls_inline, 1);
    let prepared = wal.prepare().unwrap().run().unwrap();
    assert!(prepared.full().is_none());
    wal.prepared(prepared);

    disk.leave_space(Some(5000));
    fill(&mut wal, 8, 12);
    let prepared = wal.prepare().unwrap().run().unwrap();
    wal.prepared(prepared);
    let mut seq = 12;
    let error = loop {
        seq += 1;
        let entries = vec![entry(seq, 1, 1000)];
        let job = Persist { seq, entries: entries.into(), ..Persist::default() };
        if let Err(error) = wal.run(vec![job]) {
            break error;
        }
        assert!(seq < 30, "the disk is full");
    };
    assert!(error.is_full(), "{error}");
    disk.leave_space(None);
    assert!(
        wal.run(vec![Persist { seq: 99, hard_state: Some(term(2)), ..Persist::default() }])
            .is_err()
    );
    assert_eq!(open(&disk).unwrap().1.entries.len() as u64, seq - 1);
}

/// Even on a full disk, the WAL recycles a segment covered by a snapshot, or removes it to free
/// space.
#[test]
fn a_full_disk_continues_with_covered_segments() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 8);
    disk.leave_space(Some(0));
    let prepared = wal.prepare().unwrap().run().unwrap();
    assert!(prepared.full().is_some());
    wal.prepared(prepared);
    assert!(wal.prepare().is_none());
    compact(&mut wal, 9, 7);
    let prepared = wal.prepare().unwrap().run().unwrap();
    assert!(prepared.full().is_none());
    wal.prepared(prepared);
    for index in 9..=12 {
        let entries = vec![entry(index, 1, 1000)];
        wal.run(vec![Persist { seq: index + 1, entries: entries.into(), ..Persist::default() }])
            .unwrap();
    }
    assert_eq!(wal.stats().rolls_inline, 1);
    assert_eq!(open(&disk).unwrap().1.entries.len(), 5);
}

/// A restart neither frees nor needs space. However, a new spare may not be durable, and a copy of
/// a live WAL can have a spare with later frames.
#[test]
fn restart_reuses_only_a_spare_that_was_an_earlier_segment() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 18);
    compact(&mut wal, 19, 15);
    let job = wal.prepare().unwrap();
    wal.prepared(job.run().unwrap());
    let restarted = disk.copy();
    let spare = segment(1).with_file_name("spare-4.tmp");
    let mut reopened = open(&restarted).unwrap().0;
    assert_eq!(names(&restarted), names(&disk));
    restarted.leave_space(Some(0));
    let job = reopened.prepare().unwrap();
    reopened.prepared(job.run().unwrap());
    fill(&mut reopened, 19, 23);
    assert_eq!((reopened.stats().rolls, reopened.stats().rolls_inline), (1, 0));
    assert_eq!(open(&restarted).unwrap().1.entries.len(), 8);

    let later = restarted.bytes(&segment(5));
    for content in [vec![0; later.len()], later] {
        let copied = disk.copy();
        copied.set_bytes(&spare, content);
        open(&copied).unwrap();
        assert_eq!(names(&copied), names(&disk)[..3]);
    }
}

/// The WAL recycles the oldest retired segment, and ignores the old entries in it. It keeps two
/// more retired segments for later.
#[test]
fn covered_segments_are_recycled_and_their_old_frames_ignored() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 18);
    assert_eq!(names(&disk).len(), 4);
    compact(&mut wal, 19, 15);
    let job = wal.prepare().unwrap();
    wal.prepared(job.run().unwrap());
    let kept = ["0000000000000002.log", "0000000000000003.log"];
    assert_eq!(names(&disk), [kept[0], kept[1], "0000000000000004.log", "spare-4.tmp"]);
    let (_, found, _) = open(&disk.copy()).unwrap();
    assert_eq!((found.base, found.entries.len()), (id(15, 1), 3));

    // The recycled file becomes segment 5. Old frames follow its first new frames.
    wal.run(vec![]).unwrap();
    for index in 19..=21 {
        let entries = vec![entry(index, 1, 1000)];
        wal.run(vec![Persist { seq: index + 1, entries: entries.into(), ..Persist::default() }])
            .unwrap();
    }
    assert_eq!(wal.stats().rolls_inline, 3);
    let tail = disk.bytes(&segment(5)).split_off(5120);
    assert!(tail.iter().any(|&byte| byte != 0), "the test needs leftover frames");
    let (mut wal, found, report) = open(&disk).unwrap();
    assert_eq!((found.base, found.entries.len()), (id(15, 1), 6));
    let cut = report.cut.expect("the leftover frames are zeroed");
    assert_eq!((cut.path, cut.torn), (segment(5), false));
    wal.run(vec![Persist { seq: 1, entries: vec![entry(22, 1, 1)].into(), ..Persist::default() }])
        .unwrap();
    assert_eq!(open(&disk).unwrap().1.entries.len(), 7);
    assert_eq!(open(&disk).unwrap().2.cut, None);
}

/// An operator keeps a segment with `ln`.
#[test]
fn a_segment_with_a_hard_link_is_not_recycled() {
    let dir = tempfile::tempdir().unwrap();
    Wal::create(&RealDisk, dir.path(), &options()).unwrap();
    let (mut wal, _, _) = Wal::open(Arc::new(RealDisk), dir.path(), &options()).unwrap();
    fill(&mut wal, 1, 18);
    let first = dir.path().join("wal/0000000000000001.log");
    let link = dir.path().join("kept");
    std::fs::hard_link(&first, &link).unwrap();
    let before = std::fs::read(&link).unwrap();
    compact(&mut wal, 19, 15);
    let job = wal.prepare().unwrap();
    wal.prepared(job.run().unwrap());
    for index in 19..=30 {
        let entries = vec![entry(index, 1, 1000)].into();
        wal.run(vec![Persist { seq: index + 1, entries, ..Persist::default() }]).unwrap();
    }
    assert!(!first.exists());
    assert!(std::fs::read(&link).unwrap() == before);
}

/// With regular snapshots, the WAL recycles the same few files and never zero-fills a new one.
#[test]
fn a_log_that_keeps_up_recycles_its_files() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 3);
    let job = wal.prepare().unwrap();
    wal.prepared(job.run().unwrap());
    let mut seq = 3;
    let mut files = 0;
    for round in 1..20 {
        while wal.stats().rolls < round {
            seq += 1;
            let entries = vec![entry(seq + 1 - round, 1, 1000)];
            wal.run(vec![Persist { seq, entries: entries.into(), ..Persist::default() }]).unwrap();
        }
        assert!(wal.prepare().is_none(), "it waits for the previous segment");
        seq += 1;
        compact(&mut wal, seq, seq - round);
        let job = wal.prepare().unwrap();
        wal.prepared(job.run().unwrap());
        assert!(round == 1 || names(&disk).len() == files, "{:?}", names(&disk));
        files = names(&disk).len();
    }
    assert_eq!((files, wal.stats().rolls_inline), (2, 0));
}

/// If each snapshot covers several segments, the WAL recycles all of them.
#[test]
fn a_log_with_rare_snapshots_recycles_its_files() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    let mut runs = 0;
    let mut seq = 0;
    let mut last = 0;
    for round in 1..6 {
        (runs, _) = disk.writes_and_syncs();
        while wal.stats().rolls < 5 * round {
            seq += 1;
            last += 1;
            let hard_state = (last == 1).then(|| term(1));
            let entries = vec![entry(last, 1, 1000)].into();
            wal.run(vec![Persist { seq, hard_state, entries, ..Persist::default() }]).unwrap();
            runs += 1;
            if let Some(job) = wal.prepare() {
                wal.prepared(job.run().unwrap());
            }
        }
        seq += 1;
        compact(&mut wal, seq, last);
        runs += 1;
    }
    // Each of the five rolls also writes a trailer.
    assert_eq!(disk.writes_and_syncs().0, runs + 5, "no file is zero-filled");
}

/// If `prepare` is never called, the WAL removes covered segments when it starts a new one.
#[test]
fn covered_segments_go_even_if_nobody_prepares() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    let mut seq = 0;
    for round in 0..10 {
        for index in round * 20 + 1..=round * 20 + 20 {
            seq += 1;
            let hard_state = (index == 1).then(|| term(1));
            let entries = vec![entry(index, 1, 1000)];
            wal.run(vec![Persist {
                seq,
                hard_state,
                entries: entries.into(),
                ..Persist::default()
            }])
            .unwrap();
        }
        seq += 1;
        compact(&mut wal, seq, round * 20 + 18);
    }
    // The WAL has filled 42 segments. The next roll will remove those covered by the last snapshot.
    assert!(names(&disk).len() <= 8, "{:?}", names(&disk));
    assert_eq!(open(&disk).unwrap().1.entries.len(), 2);
}

/// Overwritten entries do not prevent the removal of their segment.
#[test]
fn overwritten_entries_do_not_count() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 22);
    let entries = vec![entry(3, 2, 10), entry(4, 2, 10)];
    wal.run(vec![Persist {
        seq: 23,
        hard_state: Some(term(2)),
        entries: entries.into(),
        ..Persist::default()
    }])
    .unwrap();
    let compact = Compact { snapshot: snapshot(id(3, 2)), first_kept: Index(3) };
    wal.run(vec![Persist { seq: 24, compact: Some(compact), ..Persist::default() }]).unwrap();
    let job = wal.prepare().unwrap();
    wal.prepared(job.run().unwrap());
    assert_eq!(open(&disk).unwrap().2.segments, 4, "the last, and three kept for recycling");
    let (_, found, _) = open(&disk).unwrap();
    assert_eq!((found.base, found.entries), (id(2, 1), vec![entry(3, 2, 10), entry(4, 2, 10)]));
}

/// The WAL rejects non-contiguous entries, and writes nothing.
#[test]
#[should_panic(expected = "does not continue")]
fn a_gap_is_rejected() {
    let disk = MemDisk::new();
    let mut wal = create(&disk);
    fill(&mut wal, 1, 2);
    let entries = vec![entry(4, 1, 1)];
    wal.run(vec![Persist { seq: 3, entries: entries.into(), ..Persist::default() }]).unwrap();
}
