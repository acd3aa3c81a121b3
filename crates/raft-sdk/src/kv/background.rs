//! The work of long-lived handles, which outlasts cancellations and outages.

use std::panic::resume_unwind;
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::StoreError;

/// The delay before a handle repeats a failed operation. Each operation has its own backoff, whose
/// maximum may exceed a lease's TTL.
pub(super) const RETRY_DELAY: Duration = Duration::from_millis(100);

/// A task that belongs to a handle rather than to the caller's future. Dropping it aborts the task.
///
/// Storing the future in the handle would not be enough. While nobody polls it, it could hold a
/// lock that all of the client's requests need, such as the one for connecting to a node.
#[derive(Debug)]
pub(super) struct Background<T>(JoinSet<T>);

impl<T: Send + 'static> Background<T> {
    pub(super) fn new() -> Self {
        Self(JoinSet::new())
    }

    /// Spawns `start()` and waits for its output. After a cancellation, the next call waits for the
    /// same task.
    pub(super) async fn run<F>(&mut self, mut start: impl FnMut() -> F) -> T
    where
        F: Future<Output = T> + Send + 'static,
    {
        loop {
            if self.0.is_empty() {
                self.0.spawn(start());
            }
            match self.0.join_next().await {
                Some(Ok(output)) => return output,
                Some(Err(error)) if error.is_panic() => resume_unwind(error.into_panic()),
                // An earlier caller's runtime has shut down.
                Some(Err(_)) | None => (),
            }
        }
    }
}

/// Repeats an operation until it succeeds or fails permanently.
pub(super) async fn retry_during_outage<T, F>(operation: impl Fn() -> F) -> Result<T, StoreError>
where
    F: Future<Output = Result<T, StoreError>>,
{
    loop {
        match operation().await {
            Err(error) if error.is_transient() => {
                tracing::debug!(%error, "waiting for the cluster");
                sleep(RETRY_DELAY).await;
            }
            result => return result,
        }
    }
}
