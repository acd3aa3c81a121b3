//! Starts the disk threads and stops them with the node.

use std::sync::Arc;
use std::thread;

use raft_config::NodeConfig;
use raft_replica::disk::DirLock;
use raft_replica::driver::WAL_JOBS_MAX;
use raft_replica::{SnapshotJob, SnapshotStore, StateMachine, Wal};
use tokio::sync::{mpsc, oneshot};
use tokio_util::task::TaskTracker;

use super::ServerBuilder;
use crate::error::ServerError;
use crate::latency::WriteLatency;
use crate::memory::budget::MemoryBudget;
use crate::storage::origin::OriginKeeper;
use crate::storage::queue::Queue;
use crate::storage::writer::{self, Writer};
use crate::storage::{Completion, scrub, snapshots};

/// The capacity of the completion channel. If it is full, the disk thread blocks.
const COMPLETIONS_MAX: usize = 1024;

/// The channels to the disk threads.
pub(super) struct DiskThreads<S: StateMachine> {
    pub(super) queues: Queues<S>,
    pub(super) completions: mpsc::Receiver<Completion<S>>,
    pub(super) stats: Arc<writer::Stats>,
    pub(super) origin: Arc<OriginKeeper>,
    pub(super) snapshot_worker: Arc<snapshots::Worker>,
    /// Yields the data directory lock once the WAL writer has exited. A writer on a stalled disk
    /// can outlive its node, and no other node may open the directory until then.
    pub(super) returned_lock: oneshot::Receiver<Box<dyn DirLock>>,
}

/// The threads' job queues. When this is dropped, the threads drain their jobs and exit.
pub(super) struct Queues<S: StateMachine> {
    pub(super) log: Arc<Queue<writer::Job>>,
    pub(super) snapshots: Arc<Queue<SnapshotJob<S>>>,
    scrub: Arc<Queue<()>>,
}

impl<S: StateMachine> Drop for Queues<S> {
    fn drop(&mut self) {
        self.log.close();
        self.snapshots.close();
        self.scrub.close();
    }
}

impl<S: StateMachine> DiskThreads<S> {
    /// Starts the threads. Each stays registered with the builder's tracker until it exits.
    pub(super) fn start(
        wal: Wal,
        lock: Box<dyn DirLock>,
        store: SnapshotStore,
        write_latency: &Arc<WriteLatency>,
        budget: Arc<MemoryBudget>,
        options: &ServerBuilder,
        node: &NodeConfig,
    ) -> Result<Self, ServerError> {
        let tracker = &options.threads;
        let queues = Queues {
            log: Arc::new(Queue::new(WAL_JOBS_MAX)),
            snapshots: Arc::new(Queue::new(snapshots::JOBS_MAX)),
            scrub: Arc::new(Queue::new(0)),
        };
        let preparations = Arc::new(Queue::new(1));
        let stats = Arc::new(writer::Stats::default());
        let (completions_sender, completions) = mpsc::channel(COMPLETIONS_MAX);
        let (lock_sender, returned_lock) = oneshot::channel();

        // The fault-injecting disk has its own view of the directory.
        let has_origin = options.debug_faults.is_none();
        let origin = Arc::new(OriginKeeper::new(has_origin.then(|| node.data_dir.clone())));
        let writer = Writer::new(
            wal,
            Arc::clone(&queues.log),
            completions_sender.clone(),
            Arc::clone(&preparations),
            Arc::clone(&stats),
            Arc::clone(write_latency),
            Arc::clone(&origin),
        );
        let to_renew = Arc::clone(&origin);
        let to_close = Arc::clone(&origin);
        let to_prepare = Arc::clone(&preparations);
        spawn("log", tracker, move || {
            writer.run(|| budget.disk().wal);
            to_close.close();
            preparations.close();
            drop(lock_sender.send(lock));
        })?;
        spawn("origin", tracker, move || to_renew.run())?;

        let log_jobs = Arc::clone(&queues.log);
        spawn("segments", tracker, move || writer::prepare_segments(&to_prepare, &log_jobs))?;

        let interval = options.config.storage.scrub_interval;
        let stop = Arc::clone(&queues.scrub);
        let log_jobs = Arc::clone(&queues.log);
        spawn("scrub", tracker, move || scrub::run(interval, &stop, &log_jobs))?;

        let jobs = Arc::clone(&queues.snapshots);
        let snapshot_worker = Arc::new(snapshots::Worker::default());
        let worker = Arc::clone(&snapshot_worker);
        spawn("snapshots", tracker, move || {
            snapshots::run(store, &jobs, &completions_sender, &worker);
        })?;
        Ok(Self { queues, completions, stats, origin, snapshot_worker, returned_lock })
    }
}

/// Starts a thread that runs until its queue is closed or the process exits.
fn spawn(
    name: &str,
    tracker: &TaskTracker,
    work: impl FnOnce() + Send + 'static,
) -> Result<(), ServerError> {
    let token = tracker.token();
    let thread = thread::Builder::new().name(name.to_owned()).spawn(move || {
        work();
        drop(token);
    });
    thread.map(drop).map_err(ServerError::Thread)
}
