//! Startup fsyncs run concurrently, so their latencies do not add up on a slow disk.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use raft_replica::disk::{FaultInjector, SyncFate, VolatileDisk};

use crate::machine::Only;
use crate::mem_disk::MemDisk;
use crate::support::root;

/// What startup must sync: the WAL's tail, and the data, WAL and snapshot directories.
const SYNCS: u64 = 4;

/// A disk on which each sync blocks until [`SYNCS`] syncs are in flight.
#[derive(Default)]
struct SyncBarrier {
    is_slow: AtomicBool,
    under_way: Mutex<u64>,
    more: Condvar,
    gave_up: AtomicBool,
}

impl FaultInjector for SyncBarrier {
    fn sync(&self) -> SyncFate {
        if self.is_slow.load(Ordering::Relaxed) {
            let mut under_way = self.under_way.lock().unwrap();
            *under_way += 1;
            self.more.notify_all();
            let timeout = Duration::from_secs(20);
            let few = |under_way: &mut u64| *under_way < SYNCS;
            let waited = self.more.wait_timeout_while(under_way, timeout, few).unwrap().1;
            self.gave_up.fetch_or(waited.timed_out(), Ordering::Relaxed);
        }
        SyncFate::Done
    }
}

#[test]
fn all_syncs_of_a_start_are_under_way_at_the_same_time() {
    let barrier = Arc::new(SyncBarrier::default());
    let injector: Arc<dyn FaultInjector> = Arc::<SyncBarrier>::clone(&barrier);
    let disk = VolatileDisk::new(Arc::new(MemDisk::new()), root(), injector);
    let mut node = Only::open(&disk, root()).unwrap().lead();
    node.write("line");
    drop(node);
    barrier.is_slow.store(true, Ordering::Relaxed);
    let node = Only::open(&disk, root()).unwrap();
    assert!(!barrier.gave_up.load(Ordering::Relaxed), "the syncs ran sequentially");
    assert_eq!(*barrier.under_way.lock().unwrap(), SYNCS);
    barrier.is_slow.store(false, Ordering::Relaxed);
    assert_eq!(node.lead().replica.machine().0, ["line"]);
}
