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

/// Jobs that arrive while the WAL is waiting for space do not overtake those already queued.
#[test]
fn jobs_keep_their_order_on_a_full_disk() {
    let dir = tempfile::tempdir().unwrap();
    let has_room = Arc::new(AtomicBool::new(true));
    let injector = Arc::new(Full(Arc::clone(&has_room)));
    let disk: Arc<dyn Disk> = Arc::new(VolatileDisk::new(Arc::new(RealDisk), dir.path(), injector));
    let options = WalOptions {
        cluster: ClusterId(1),
        node: NodeId(1),
        incarnation: Incarnation(1),
        segment_bytes: 64 << 10,
    };
    Wal::create(&*disk, dir.path(), &options).unwrap();
    let (wal, ..) = Wal::open(Arc::clone(&disk), dir.path(), &options).unwrap();
    has_room.store(false, Ordering::Relaxed);

    let jobs = Arc::new(Queue::new(WAL_JOBS_MAX));
    let (completions, mut completed) = mpsc::channel(64);
    let preparations = Arc::new(Queue::new(1));
    let writer: Writer<KvStore> = Writer::new(
        wal,
        Arc::clone(&jobs),
        completions,
        preparations,
        Arc::default(),
        Arc::default(),
    );
    for seq in 1..=5 {
        assert!(jobs.push(job(seq)).is_ok());
    }
    let thread = std::thread::spawn(|| writer.run());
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
    let (_, found, _) = Wal::open(disk, dir.path(), &options).unwrap();
    assert_eq!(found.entries.len(), 6);
}
