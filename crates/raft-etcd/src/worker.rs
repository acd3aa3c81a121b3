//! A thread pool with admission control, for work that would delay heartbeats.

use std::sync::{Arc, mpsc};

use parking_lot::Mutex;
use raft_rpc::{Limit, LimitedSemaphore};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit, oneshot};
use tokio::time::{Instant, timeout_at};

use crate::NodeError;
use crate::kv::CALL_BYTES;

type Job = Box<dyn FnOnce() + Send>;

/// Runs one job at a time on each thread. The threads exit when the worker is dropped.
#[derive(Debug)]
pub(crate) struct Worker {
    /// Holds at most one job per thread, because each job owns a `running` permit.
    jobs: mpsc::Sender<Job>,
    running: Arc<Semaphore>,
    waiting: LimitedSemaphore,
}

/// A permit to run the next job. An expensive read waits for its permit before cloning the store,
/// because a clone keeps deleted values in memory.
#[derive(Debug)]
pub(crate) struct JobPermit(OwnedSemaphorePermit);

impl Worker {
    /// `waiting_bytes_max` bounds the total size of queued calls. Additional calls are rejected as
    /// overloaded.
    pub(crate) fn start(
        name: &str,
        threads: usize,
        waiting_bytes_max: &Limit,
    ) -> std::io::Result<Self> {
        let (jobs, queue) = mpsc::channel::<Job>();
        for queue in std::iter::repeat_n(Arc::new(Mutex::new(queue)), threads) {
            let next = move || queue.lock().recv().ok();
            std::thread::Builder::new().name(name.to_owned()).spawn(move || {
                while let Some(job) = next() {
                    job();
                }
            })?;
        }
        let running = Arc::new(Semaphore::new(threads));
        let waiting = LimitedSemaphore::new(waiting_bytes_max.map(|bytes| bytes.max(CALL_BYTES)));
        Ok(Self { jobs, running, waiting })
    }

    /// Reserves memory for a queued call that holds `bytes`.
    pub(crate) fn admit(&self, bytes: usize) -> Result<SemaphorePermit<'_>, NodeError> {
        let bytes = u32::try_from(CALL_BYTES + bytes).or(Err(NodeError::Overloaded))?;
        self.waiting.current().try_acquire_many(bytes).or(Err(NodeError::Overloaded))
    }

    /// Waits until all earlier jobs have started and a thread is free.
    pub(crate) async fn permit(&self, deadline: Instant) -> Result<JobPermit, NodeError> {
        let _memory = self.admit(0)?;
        timeout_at(deadline, self.next_permit()).await.or(Err(NodeError::TimedOut))
    }

    /// Like [`Worker::permit`] without a deadline, for a caller that is [admitted](Worker::admit).
    pub(crate) async fn next_permit(&self) -> JobPermit {
        let permit = Arc::clone(&self.running).acquire_owned().await;
        JobPermit(permit.expect("the semaphore is never closed"))
    }

    /// Runs a job on a worker thread, which also drops the job's data.
    pub(crate) async fn run<R: Send + 'static>(
        &self,
        permit: JobPermit,
        work: impl FnOnce() -> R + Send + 'static,
    ) -> Result<R, NodeError> {
        let (sender, result) = oneshot::channel();
        let job = move || {
            drop(sender.send(work()));
            drop(permit.0);
        };
        self.jobs.send(Box::new(job)).or(Err(NodeError::Stopped))?;
        result.await.or(Err(NodeError::Stopped))
    }
}
