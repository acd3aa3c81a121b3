use std::path::Path;
use std::sync::atomic::AtomicBool;

use raft_core::{ClusterId, Entry, HardState, Incarnation, Index, LogId, NodeId, Payload, Term};
use raft_replica::disk::{FaultInjector, VolatileDisk};
use raft_replica::driver::WAL_JOBS_MAX;
use raft_replica::{Disk, KvStore, RealDisk, WalOptions};

use super::*;

/// A disk that is full until the flag is set.
struct Full(Arc<AtomicBool>);

impl FaultInjector for Full {
    fn has_room(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }
}

/// A job that writes 600 KiB.
fn job(seq: u64) -> Job {
    let id = LogId::new(Term(1), Index(seq));
    let entry = Entry { id, payload: Payload::Data(vec![7; 600 << 10].into()) };
    let hard_state = (seq == 1).then(|| HardState { term: Term(1), ..HardState::default() });
    let persist = Persist { seq, hard_state, entries: vec![entry].into(), ..Persist::default() };
    Job::Persist(persist, JobTimes { requested_at: StdInstant::now(), entries_arrived_at: None })
}

const OPTIONS: WalOptions = WalOptions {
    cluster: ClusterId(1),
    node: NodeId(1),
    incarnation: Incarnation(1),
    segment_bytes: 64 << 10,
};

/// A writer whose disk has just become full.
fn writer_on_full_disk(
    dir: &Path,
    has_room: &Arc<AtomicBool>,
) -> (Writer<KvStore>, mpsc::Receiver<Completion<KvStore>>, Arc<dyn Disk>) {
    let injector = Arc::new(Full(Arc::clone(has_room)));
    let disk: Arc<dyn Disk> = Arc::new(VolatileDisk::new(Arc::new(RealDisk), dir, injector));
    has_room.store(true, Ordering::Relaxed);
    Wal::create(&*disk, dir, &OPTIONS).expect("the disk has space");
    let (wal, ..) = Wal::open(Arc::clone(&disk), dir, &OPTIONS).expect("the disk has space");
    has_room.store(false, Ordering::Relaxed);

    let (completions, completed) = mpsc::channel(64);
    let writer = Writer::new(
        wal,
        Arc::new(Queue::new(WAL_JOBS_MAX)),
        completions,
        Arc::new(Queue::new(1)),
        Arc::default(),
        Arc::default(),
        Arc::new(OriginKeeper::new(None)),
    );
    (writer, completed, disk)
}

#[test]
fn a_busy_writer_looks_for_free_space() {
    let dir = tempfile::tempdir().unwrap();
    let (mut writer, _completed, _) = writer_on_full_disk(dir.path(), &Arc::default());
    let Job::Persist(persist, _) = job(1) else { unreachable!() };
    assert!(writer.wal.make_room(&[persist]).unwrap_err().is_full());

    // The writer always finds a job, until it exits.
    writer.retried_at -= RETRY_INTERVAL;
    assert!(writer.jobs.push(Job::Scrub(oneshot::channel().0)).is_ok());
    writer.jobs.close();
    let preparations = Arc::clone(&writer.preparations);
    writer.run(DiskBudget::default);
    assert_eq!(preparations.take_all_timeout(Duration::ZERO).unwrap().len(), 1);
}

/// Jobs that arrive while the WAL is waiting for space do not overtake those already queued.
#[test]
fn jobs_keep_their_order_on_a_full_disk() {
    let dir = tempfile::tempdir().unwrap();
    let has_room = Arc::default();
    let (writer, mut completed, disk) = writer_on_full_disk(dir.path(), &has_room);
    let jobs = Arc::clone(&writer.jobs);
    for seq in 1..=5 {
        assert!(jobs.push(job(seq)).is_ok());
    }
    let thread = std::thread::spawn(|| writer.run(DiskBudget::default));
    assert!(matches!(completed.blocking_recv(), Some(Completion::Space(Space::Out))));
    assert!(jobs.push(job(6)).is_ok());
    has_room.store(true, Ordering::Relaxed);
    let mut durable = Vec::new();
    while durable.last() != Some(&6) {
        match completed.blocking_recv() {
            Some(Completion::Persisted { seq, .. }) => durable.push(seq),
            Some(_) => (),
            None => panic!("the writer exited after {durable:?}"),
        }
    }
    jobs.close();
    thread.join().unwrap();
    assert!(durable.is_sorted() && durable.len() > 1, "{durable:?}");
    drop(completed);
    let (_, found, _) = Wal::open(disk, dir.path(), &OPTIONS).unwrap();
    assert_eq!(found.entries.len(), 6);
}
