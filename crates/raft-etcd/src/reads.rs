//! The thread for reads that would delay heartbeats.

use std::sync::{Arc, mpsc};

use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::{Instant, timeout_at};

use crate::NodeError;

/// The maximum number of reads that wait for the thread. Further reads are refused as overloaded.
const WAITING_MAX: usize = 1024;

type Job = Box<dyn FnOnce() + Send>;

/// Runs one long read at a time. The thread ends when this value is dropped.
#[derive(Debug)]
pub(crate) struct LongReads {
    /// Has at most one job, because each job contains the only permit of `running`.
    jobs: mpsc::Sender<Job>,
    running: Arc<Semaphore>,
    waiting: Semaphore,
}

/// The right to run the next read. A read clones the store only with this right, because a clone
/// keeps deleted values in memory.
#[derive(Debug)]
pub(crate) struct ReadPermit(OwnedSemaphorePermit);

impl LongReads {
    pub(crate) fn start() -> std::io::Result<Self> {
        let (jobs, queue) = mpsc::channel::<Job>();
        let thread = std::thread::Builder::new().name("reads".to_owned());
        thread.spawn(move || queue.into_iter().for_each(|job| job()))?;
        let running = Arc::new(Semaphore::new(1));
        Ok(Self { jobs, running, waiting: Semaphore::new(WAITING_MAX) })
    }

    /// Waits until all earlier reads have ended.
    pub(crate) async fn permit(&self, until: Instant) -> Result<ReadPermit, NodeError> {
        let _place = self.waiting.try_acquire().or(Err(NodeError::Overloaded))?;
        let permit = timeout_at(until, Arc::clone(&self.running).acquire_owned()).await;
        let permit = permit.or(Err(NodeError::TimedOut))?;
        Ok(ReadPermit(permit.expect("the semaphore is never closed")))
    }

    /// Runs a read on the thread, which also drops the data of the read.
    pub(crate) async fn run<R: Send + 'static>(
        &self,
        permit: ReadPermit,
        read: impl FnOnce() -> R + Send + 'static,
    ) -> Result<R, NodeError> {
        let (sender, result) = oneshot::channel();
        let job = move || {
            drop(sender.send(read()));
            drop(permit.0);
        };
        self.jobs.send(Box::new(job)).or(Err(NodeError::Stopped))?;
        result.await.or(Err(NodeError::Stopped))
    }
}
