//! Benchmarks the WAL with and without fsync, and the write path of a single replica.
//!
//! ```text
//! cargo bench -p raft-replica
//! ```

mod disk;
mod single_node;

use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use divan::Bencher;
use divan::counter::ItemsCount;
use raft_core::{
    ClusterId, Compact, Entry, HardState, Incarnation, Index, LogId, Membership, NodeId, Payload,
    Persist, SnapshotMeta, Term,
};
use raft_kv::{Command, Store};
use raft_replica::{Disk, RealDisk, Wal, WalOptions};

use disk::Unsynced;
use single_node::SingleNode;

/// Size of a value in bytes.
const VALUE_BYTES: usize = 256;

const KEYS: u64 = 1000;

const BATCHES: [u64; 3] = [1, 16, 256];

fn main() {
    divan::main();
}

/// Creates a temporary directory under the build directory, because the system's may be a tmpfs.
pub(crate) fn directory() -> tempfile::TempDir {
    tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).expect("cargo created this directory")
}

/// A put command. Consecutive numbers use different keys.
pub(crate) fn put(number: u64) -> Bytes {
    let key = Bytes::from(format!("key {:012}", number % KEYS));
    Command::Put { key, value: Bytes::from(vec![7; VALUE_BYTES]) }.encode()
}

/// Generates the persists of a growing log.
struct Writes {
    seq: u64,
    next: u64,
    data: Bytes,
}

impl Writes {
    /// Returns a persist with `count` new entries. Every 256th persist also removes all earlier
    /// entries.
    fn persist(&mut self, count: u64) -> Persist {
        let first = self.next;
        let id = |index| LogId::new(Term(1), Index(index));
        let entry = |index| Entry { id: id(index), payload: Payload::Data(self.data.clone()) };
        let entries = (first..first + count).map(entry).collect();
        self.next += count;
        self.seq += 1;
        let compact = (self.seq.is_multiple_of(256) && first > count).then(|| {
            let membership = Membership::of_voters([NodeId(1)]).into();
            let snapshot = SnapshotMeta { last: id(first - 1), membership, size: 1, checksum: 1 };
            Compact { snapshot, first_kept: Index(first) }
        });
        let term = (self.seq == 1).then(|| HardState { term: Term(1), ..HardState::default() });
        Persist { seq: self.seq, compact, hard_state: term, entries, ..Persist::default() }
    }
}

#[divan::bench(args = BATCHES, min_time = 2)]
fn wal_append_and_sync(bencher: Bencher<'_, '_>, count: u64) {
    bench_wal(bencher, RealDisk, count);
}

#[divan::bench(args = BATCHES, min_time = 2)]
fn wal_append(bencher: Bencher<'_, '_>, count: u64) {
    bench_wal(bencher, Unsynced, count);
}

fn bench_wal(bencher: Bencher<'_, '_>, disk: impl Disk + 'static, count: u64) {
    let dir = directory();
    let mut wal = empty_log(Arc::new(disk), dir.path());
    let mut writes = Writes { seq: 0, next: 1, data: put(0) };
    bencher
        .counter(ItemsCount::new(count))
        .with_inputs(|| writes.persist(count))
        .bench_local_values(|persist| append(&mut wal, persist));
}

fn empty_log(disk: Arc<dyn Disk>, dir: &Path) -> Wal {
    let options = WalOptions {
        cluster: ClusterId(7),
        node: NodeId(1),
        incarnation: Incarnation(5),
        segment_bytes: 16 << 20,
    };
    Wal::create(&*disk, dir, &options).expect("the directory is new");
    Wal::open(disk, dir, &options).expect("the WAL was just created").0
}

/// Makes a persist durable, and prepares the next segment, which the server does on another thread.
fn append(wal: &mut Wal, persist: Persist) {
    wal.run(vec![persist]).expect("the disk works");
    if let Some(job) = wal.prepare() {
        wal.prepared(job.run().expect("the disk works"));
    }
}

#[divan::bench(min_time = 2)]
fn store_apply(bencher: Bencher<'_, '_>) {
    let mut store = Store::default();
    let commands: Vec<Bytes> = (0..KEYS).map(put).collect();
    bencher.counter(ItemsCount::new(KEYS)).bench_local(|| {
        for command in &commands {
            store.apply_bytes(command);
        }
    });
}

/// Writes in a session, without fsync.
#[divan::bench(args = BATCHES, min_time = 2)]
fn replica_write(bencher: Bencher<'_, '_>, count: u64) {
    let mut node = SingleNode::new();
    bencher.counter(ItemsCount::new(count)).bench_local(|| node.write(count));
}
