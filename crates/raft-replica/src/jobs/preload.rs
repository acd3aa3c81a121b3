//! Loads the state from a snapshot while it is still arriving.
//!
//! Each chunk has passed its own checksum by then. The replica gets the state only when it asks for
//! the complete and durable snapshot, and only if the bytes that were loaded match its checksum.
//! After any failure, it loads the file as usual.

use std::io::{self, BufReader, Read};
use std::thread::{self, JoinHandle};

use raft_core::SnapshotMeta;

use super::{Done, Job, SnapshotDone, SnapshotJob};
use crate::backup::OpenedSnapshot;
use crate::panic_guard;
use crate::snapshot::SnapshotStore;
use crate::state::State;
use crate::state_machine::{MachineLimits, StateMachine};

const BUFFER_BYTES: usize = 256 << 10;

/// Owns the thread that loads an arriving snapshot.
#[derive(Debug)]
pub struct Preloader<S> {
    running: Option<(SnapshotMeta, JoinHandle<Option<State<S>>>)>,
}

/// Reads the payload of a growing file, and computes its checksum.
struct ArrivingPayload {
    snapshot: OpenedSnapshot,
    offset: u64,
    checksum: u32,
}

impl<S> Default for Preloader<S> {
    fn default() -> Self {
        Self { running: None }
    }
}

impl<S: StateMachine> Preloader<S> {
    /// Must see each job before the store runs it. If this returns the job's result, the store must
    /// not run the job.
    pub fn intercept(
        &mut self,
        store: &mut SnapshotStore,
        job: &SnapshotJob<S>,
    ) -> Option<SnapshotDone<S>> {
        match &job.0 {
            Job::Preload(meta, limits) => {
                self.finish(store);
                self.start(store.follow_arriving(meta)?, *limits);
                None
            }
            Job::CancelPreload => {
                self.finish(store);
                None
            }
            Job::Load(wanted, _) => {
                let (meta, state) = self.finish(store).filter(|(meta, _)| meta == wanted)?;
                Some(SnapshotDone(Done::Loaded(meta, Box::new(state))))
            }
            _ => None,
        }
    }

    fn start(&mut self, snapshot: OpenedSnapshot, limits: MachineLimits) {
        let meta = snapshot.meta.clone();
        let thread = thread::Builder::new().name("loading".to_owned());
        self.running =
            thread.spawn(move || load(snapshot, limits)).ok().map(|thread| (meta, thread));
    }

    /// Waits until the thread has read all that has arrived. Returns the state if it is complete.
    fn finish(&mut self, store: &mut SnapshotStore) -> Option<(SnapshotMeta, State<S>)> {
        let (meta, thread) = self.running.take()?;
        store.stop_following();
        Some((meta, thread.join().ok()??))
    }
}

fn load<S: StateMachine>(snapshot: OpenedSnapshot, limits: MachineLimits) -> Option<State<S>> {
    let meta = snapshot.meta.clone();
    let payload = ArrivingPayload { snapshot, offset: 0, checksum: 0 };
    let mut payload = BufReader::with_capacity(BUFFER_BYTES, payload);
    // The sender's disk may have corrupted the bytes.
    let restored = panic_guard::catch("restore", || Ok(State::restore(&mut payload, limits)));
    let state = restored.ok()?.ok()?;
    io::copy(&mut payload, &mut io::sink()).ok()?;
    let ArrivingPayload { offset, checksum, .. } = payload.into_inner();
    ((offset, checksum, state.applied) == (meta.size, meta.checksum, meta.last)).then_some(state)
}

impl Read for ArrivingPayload {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.snapshot.wait_for(self.offset, buffer.len())?;
        let position = self.snapshot.head.len() as u64 + self.offset;
        let count = self.snapshot.file.read_at(position, &mut buffer[..len])?;
        self.checksum = crc32c::crc32c_append(self.checksum, &buffer[..count]);
        self.offset += count as u64;
        Ok(count)
    }
}

#[cfg(test)]
#[cfg(feature = "kv")]
mod tests {
    use std::sync::Arc;

    use bytes::Bytes;
    use raft_core::{ClusterId, Index, LogId, Membership, NodeId, Term};
    use raft_kv::{KeyInfo, MACHINE_VERSION_MAX, Store};
    use tempfile::TempDir;

    use super::*;
    use crate::{KvStore, RealDisk};

    const CHUNK_BYTES: usize = 100_000;
    const KEYS: u8 = 100;

    /// A node that receives a snapshot with a megabyte of values.
    struct Receiver {
        store: SnapshotStore,
        preloader: Preloader<KvStore>,
        meta: SnapshotMeta,
        payload: Vec<u8>,
        _dir: TempDir,
    }

    impl Receiver {
        /// Stages the first chunk, and starts loading.
        fn start() -> Self {
            let mut store = Store::new();
            store.use_version(MACHINE_VERSION_MAX);
            let info = KeyInfo { create_revision: 1, mod_revision: 1, version: 1, lease: 0 };
            for key in 0..KEYS {
                store.import_key(&[key], &[key; 10_000], info).unwrap();
            }
            let last = LogId::new(Term(1), Index(9));
            let state = State { applied: last, ..State::new(KvStore::with_store(store)) };
            let mut payload = Vec::new();
            state.image().write_to(&mut payload).unwrap();
            let meta = SnapshotMeta {
                last,
                membership: Membership::of_voters([NodeId(1)]).into(),
                size: payload.len() as u64,
                checksum: crc32c::crc32c(&payload),
            };
            let dir = tempfile::tempdir().unwrap();
            let store = SnapshotStore::open(Arc::new(RealDisk), dir.path(), ClusterId(1)).unwrap();
            let preloader = Preloader::default();
            let mut receiver = Self { store, preloader, meta, payload, _dir: dir };
            assert!(receiver.stage(0..1));
            let preload = Job::Preload(receiver.meta.clone(), MachineLimits::for_loading(u64::MAX));
            assert!(receiver.intercept(preload).is_none());
            receiver
        }

        /// Returns whether all of these chunks were accepted.
        fn stage(&mut self, chunks: std::ops::Range<usize>) -> bool {
            let all = self.payload.chunks(CHUNK_BYTES).enumerate();
            all.filter(|(number, _)| chunks.contains(number)).all(|(number, data)| {
                let offset = (number * CHUNK_BYTES) as u64;
                self.store.stage(&self.meta, offset, data, crc32c::crc32c(data)).is_ok()
            })
        }

        fn intercept(&mut self, job: Job<KvStore>) -> Option<Done<KvStore>> {
            self.preloader.intercept(&mut self.store, &SnapshotJob(job)).map(|done| done.0)
        }

        /// The last value of the preloaded state.
        fn load(&mut self) -> Option<Bytes> {
            let job = Job::Load(self.meta.clone(), MachineLimits::for_loading(u64::MAX));
            let Done::Loaded(_, state) = self.intercept(job)? else { panic!("not a state") };
            Some(Bytes::copy_from_slice(state.machine.store().get(&[KEYS - 1]).unwrap()))
        }
    }

    #[test]
    fn the_state_is_ready_with_the_last_chunk() {
        let mut receiver = Receiver::start();
        assert!(receiver.stage(1..usize::MAX));
        assert_eq!(receiver.load().unwrap(), [KEYS - 1; 10_000][..]);
        assert_eq!(receiver.load(), None, "a reload reads the file");
    }

    /// The second attempt completes the same snapshot, but the thread has read the first.
    #[test]
    fn a_state_from_corrupt_chunks_is_never_used() {
        let mut receiver = Receiver::start();
        let in_last_value = receiver.payload.len() - 5_000;
        receiver.payload[in_last_value] ^= 1;
        assert!(!receiver.stage(1..usize::MAX));
        receiver.payload[in_last_value] ^= 1;
        assert!(receiver.stage(0..usize::MAX));
        assert_eq!(receiver.load(), None);
    }

    #[test]
    fn cancelling_does_not_wait_for_a_stalled_transfer() {
        let mut receiver = Receiver::start();
        assert!(receiver.stage(1..5));
        assert!(receiver.intercept(Job::CancelPreload).is_none());
        assert!(receiver.stage(5..usize::MAX), "the transfer continues");
        assert_eq!(receiver.load(), None);
    }
}
