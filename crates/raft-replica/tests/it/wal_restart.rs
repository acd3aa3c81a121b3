//! A restart reads only the segments that it needs, once, and recovers the same log as a full read.

use std::assert_matches;
use std::sync::Arc;

use raft_core::{Compact, Index, Membership, NodeId, Persist};
use raft_replica::{Disk, Identity, Inspection, Recovered, StorageError, Wal, WalOptions, inspect};

use crate::mem_disk::{Crash, Fault, MemDisk};
use crate::support::{
    Rng, apply, entry, id, open, options, random_job, root, segment, snapshot, term,
};

/// A WAL, and a model of its contents.
struct Fixture {
    disk: MemDisk,
    wal: Wal,
    log: Recovered,
    seq: u64,
}

impl Fixture {
    fn new(segment_bytes: u64) -> Self {
        let disk = MemDisk::new();
        let WalOptions { cluster, node, incarnation, .. } = options();
        let cluster_name = "test".to_owned();
        let bootstrap = Membership::of_voters([node]);
        let identity = Identity { cluster_name, cluster, node, incarnation, bootstrap };
        identity.create(&disk, root(), segment_bytes).unwrap();
        let options = identity.wal_options(segment_bytes);
        let (wal, log, _) = Wal::open(Arc::new(disk.clone()), root(), &options).unwrap();
        Self { disk, wal, log, seq: 0 }
    }

    /// Five segments, which start with the entries 1, 5, 10, 15 and 20.
    fn with_five_segments() -> Self {
        let mut fixture = Self::new(options().segment_bytes);
        fixture.fill(22, 1000);
        assert_eq!(fixture.wal.stats().rolls, 4);
        fixture
    }

    fn run(&mut self, job: Persist) {
        self.seq += 1;
        apply(&mut self.log, &job);
        self.wal.run(vec![Persist { seq: self.seq, ..job }]).unwrap();
    }

    fn fill(&mut self, count: u64, len: usize) {
        for index in 1..=count {
            let entries = vec![entry(index, 1, len)].into();
            self.run(Persist { hard_state: Some(term(1)), entries, ..Persist::default() });
        }
    }
}

fn compaction(last: u64, first_kept: u64) -> Persist {
    let compact = Compact { snapshot: snapshot(id(last, 1)), first_kept: Index(first_kept) };
    Persist { compact: Some(compact), ..Persist::default() }
}

fn inspect_disk(disk: &MemDisk) -> Inspection {
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    inspect(&disk, root()).unwrap()
}

/// Opens the WAL, and recycles or removes retired segments. Returns `None` if the disk fails.
fn restart(disk: &MemDisk) -> Option<Recovered> {
    let (mut wal, found, _) = open(disk).ok()?;
    while let Some(job) = wal.prepare() {
        wal.prepared(job.run().ok()?);
    }
    Some(found)
}

fn bytes_read_by_open(fixture: &Fixture) -> u64 {
    let before = fixture.disk.bytes_read();
    assert!(open(&fixture.disk).unwrap().1 == fixture.log);
    fixture.disk.bytes_read() - before
}

/// The fsync of a compaction fails, so the next process sees a record that is not durable. It skips
/// segments because of that record, and the power fails at any call.
#[test]
fn skipped_segments_outlive_a_compaction_that_is_not_durable() {
    for kind in [Crash::Nothing, Crash::Everything, Crash::Something] {
        for call in 1.. {
            let Fixture { disk, mut wal, log, seq } = Fixture::with_five_segments();
            let job = Persist { seq: seq + 1, ..compaction(21, 17) };
            let mut compacted = log.clone();
            apply(&mut compacted, &job);
            disk.fail(Fault::OnceAt(2));
            wal.run(vec![job]).unwrap_err();

            disk.fail(Fault::DeadFrom(call));
            let is_done = restart(&disk).is_some();
            disk.crash(kind, &mut Rng::new(call));
            let found = open(&disk).unwrap().1;
            assert!(found == compacted || (found == log && !is_done), "{kind:?} at call {call}");
            if is_done {
                assert!(disk.open(&segment(1)).is_err(), "a skipped segment is recycled");
                break;
            }
        }
    }
}

/// Truncations, compactions and installed snapshots cross segment boundaries. A second restart
/// shows that the first has retired no needed segment.
#[test]
fn a_restart_after_any_batch_recovers_the_whole_log() {
    for seed in 0..20 {
        let mut rng = Rng::new(seed);
        let mut fixture = Fixture::new(options().segment_bytes);
        for step in 0..60 {
            fixture.run(random_job(&fixture.log, 0, &mut rng));
            let disk = fixture.disk.copy();
            assert!(inspect_disk(&disk).log.entries == fixture.log.entries);
            for _ in 0..2 {
                assert!(restart(&disk).unwrap() == fixture.log, "seed {seed}, step {step}");
                disk.crash(Crash::Something, &mut rng);
            }
        }
    }
}

/// A single entry after the snapshot makes a segment needed. An inspection reports the corruption
/// either way.
#[test]
fn a_corrupt_frame_prevents_startup_unless_its_segment_is_retired() {
    for (first_kept, first_needed) in [(4, 1), (5, 2), (14, 3), (15, 4), (19, 4), (23, 5)] {
        let mut fixture = Fixture::with_five_segments();
        fixture.run(compaction(first_kept - 1, first_kept));
        for number in 1..=5 {
            let disk = fixture.disk.copy();
            let mut bytes = disk.bytes(&segment(number));
            bytes[3000] ^= 1;
            disk.set_bytes(&segment(number), bytes);

            let shown = inspect_disk(&disk);
            let opened = open(&disk).map(|(_, found, _)| found);
            assert_eq!(shown.log.broken, first_needed <= number, "{number} from {first_kept}");
            let reported = if shown.log.broken {
                assert_eq!(opened.unwrap_err().to_string(), shown.problems[0].to_string());
                &shown.problems
            } else {
                assert_eq!(opened.unwrap(), fixture.log);
                assert_eq!(shown.log.entries, fixture.log.entries);
                assert_eq!(shown.log.segments[0].number, first_needed);
                &shown.flaws
            };
            let [StorageError::Damaged(found)] = reported.as_slice() else { panic!("{shown:?}") };
            assert_eq!(found.path, segment(number));
        }
    }
}

/// The WAL would overwrite or remove a retired segment, so the file must be its own.
#[test]
fn a_retired_segment_of_another_node_is_rejected() {
    let mut fixture = Fixture::with_five_segments();
    fixture.run(compaction(22, 23));
    let theirs = MemDisk::new();
    Wal::create(&theirs, root(), &WalOptions { node: NodeId(2), ..options() }).unwrap();
    fixture.disk.set_bytes(&segment(1), theirs.bytes(&segment(1)));
    assert_matches!(open(&fixture.disk).err(), Some(StorageError::Foreign { .. }));
}

#[test]
fn only_needed_segments_are_read_and_only_once() {
    const SEGMENT: u64 = 2 << 20;
    const SLACK: u64 = SEGMENT / 2;
    let mut fixture = Fixture::new(SEGMENT);
    // Ten entries fit in a segment, so the fourth is mostly zeros.
    fixture.fill(31, 200_000);
    assert!(bytes_read_by_open(&fixture) < 4 * SEGMENT + SLACK);
    for (first_kept, needed) in [(30, 2), (31, 1)] {
        fixture.run(compaction(31, first_kept));
        assert!(bytes_read_by_open(&fixture) < needed * SEGMENT + SLACK, "from {first_kept}");
    }

    // In a recycled file, a stale entry's term and index can look like a frame's length and number.
    let mut bytes = fixture.disk.bytes(&segment(4));
    for at in [256 << 10, bytes.len() - 512] {
        bytes[at] = 1;
        bytes[at + 8] = 40;
    }
    fixture.disk.set_bytes(&segment(4), bytes);
    assert!(bytes_read_by_open(&fixture) < SEGMENT + SLACK);
}
