//! Startup fsyncs run concurrently, so their latencies do not add up on a slow disk.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::time::Duration;

use raft_replica::disk::{FaultInjector, SyncFate, VolatileDisk};

use crate::machine::SingleNode;
use crate::mem_disk::MemDisk;
use crate::support::root;

/// What startup must sync: the WAL's tail, and the data, WAL and snapshot directories.
const SYNCS: u64 = 4;

/// A disk on which each sync blocks until [`SYNCS`] syncs are in flight.
#[derive(Default)]
struct SyncBarrier {
    is_slow: AtomicBool,
    in_flight: Mutex<u64>,
    more: Condvar,
    gave_up: AtomicBool,
}

impl FaultInjector for SyncBarrier {
    fn sync(&self) -> SyncFate {
        if self.is_slow.load(Ordering::Relaxed) {
            let mut in_flight = self.in_flight.lock().unwrap();
            *in_flight += 1;
            self.more.notify_all();
            let timeout = Duration::from_secs(20);
            let few = |in_flight: &mut u64| *in_flight < SYNCS;
            let waited = self.more.wait_timeout_while(in_flight, timeout, few).unwrap().1;
            self.gave_up.fetch_or(waited.timed_out(), Ordering::Relaxed);
        }
        SyncFate::Done
    }
}

#[test]
fn startup_syncs_run_concurrently() {
    let barrier = Arc::new(SyncBarrier::default());
    let injector: Arc<dyn FaultInjector> = Arc::<SyncBarrier>::clone(&barrier);
    let disk = VolatileDisk::new(Arc::new(MemDisk::new()), root(), injector);
    let mut node = SingleNode::open(&disk, root()).unwrap().lead();
    node.write("line");
    drop(node);
    barrier.is_slow.store(true, Ordering::Relaxed);
    let node = SingleNode::open(&disk, root()).unwrap();
    assert!(!barrier.gave_up.load(Ordering::Relaxed), "the syncs ran sequentially");
    assert_eq!(*barrier.in_flight.lock().unwrap(), SYNCS);
    barrier.is_slow.store(false, Ordering::Relaxed);
    assert_eq!(node.lead().replica.machine().0, ["line"]);
}
