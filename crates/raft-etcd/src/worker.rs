//! Threads for work that would delay heartbeats.

use std::sync::{Arc, mpsc};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::{Instant, timeout_at};

use crate::NodeError;

type Job = Box<dyn FnOnce() + Send>;

/// Runs one job at a time on each of its threads. They end when this value is dropped.
#[derive(Debug)]
pub(crate) struct Worker {
    /// Has at most one job for each thread, because each job contains a permit of `running`.
    jobs: mpsc::Sender<Job>,
    running: Arc<Semaphore>,
    waiting: Semaphore,
}

/// The right to run the next job. A long read clones the store only with this right, because a clone
/// keeps deleted values in memory.
#[derive(Debug)]
pub(crate) struct JobPermit(OwnedSemaphorePermit);

impl Worker {
    /// At most `waiting_max` jobs wait, and further jobs are refused as overloaded. `prepare` runs on each new thread.
    pub(crate) fn start(
        name: &str,
        threads: usize,
        waiting_max: usize,
        prepare: fn(),
    ) -> std::io::Result<Self> {
        let (jobs, queue) = mpsc::channel::<Job>();
        for queue in std::iter::repeat_n(Arc::new(Mutex::new(queue)), threads) {
            let next = move || queue.lock().recv().ok();
            std::thread::Builder::new().name(name.to_owned()).spawn(move || {
                prepare();
                while let Some(job) = next() {
                    job();
                }
            })?;
        }
        let running = Arc::new(Semaphore::new(threads));
        Ok(Self { jobs, running, waiting: Semaphore::new(waiting_max) })
    }

    /// Waits until all earlier jobs have begun, and a thread is free.
    pub(crate) async fn permit(&self, until: Instant) -> Result<JobPermit, NodeError> {
        let _place = self.waiting.try_acquire().or(Err(NodeError::Overloaded))?;
        let permit = timeout_at(until, Arc::clone(&self.running).acquire_owned()).await;
        let permit = permit.or(Err(NodeError::TimedOut))?;
        Ok(JobPermit(permit.expect("the semaphore is never closed")))
    }

    /// Runs a job on a thread, which also drops the data of the job.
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
