//! A thread pool for work that would delay heartbeats.

use std::sync::{Arc, mpsc};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::{Instant, timeout_at};

use crate::NodeError;

type Job = Box<dyn FnOnce() + Send>;

/// Runs one job at a time on each thread. The threads exit when the worker is dropped.
#[derive(Debug)]
pub(crate) struct Worker {
    /// Holds at most one job per thread, because each job owns a `running` permit.
    jobs: mpsc::Sender<Job>,
    running: Arc<Semaphore>,
}

/// A permit to run the next job. An expensive read waits for its permit before cloning the store,
/// because a clone keeps deleted values in memory.
#[derive(Debug)]
pub(crate) struct JobPermit(OwnedSemaphorePermit);

impl Worker {
    pub(crate) fn start(name: &str, threads: usize) -> std::io::Result<Self> {
        let (jobs, queue) = mpsc::channel::<Job>();
        for queue in std::iter::repeat_n(Arc::new(Mutex::new(queue)), threads) {
            let next = move || queue.lock().recv().ok();
            std::thread::Builder::new().name(name.to_owned()).spawn(move || {
                while let Some(job) = next() {
                    job();
                }
            })?;
        }
        Ok(Self { jobs, running: Arc::new(Semaphore::new(threads)) })
    }

    /// Waits until all earlier jobs have started and a thread is free.
    pub(crate) async fn permit(&self, deadline: Instant) -> Result<JobPermit, NodeError> {
        timeout_at(deadline, self.next_permit()).await.or(Err(NodeError::TimedOut))
    }

    /// Like [`Worker::permit`] without a deadline.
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
