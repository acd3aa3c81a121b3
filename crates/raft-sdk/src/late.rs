//! Request hedging: accepts responses that arrive after the next attempt has started.
//!
//! A WAN link or a slow disk delays every attempt equally. If each attempt cancelled the previous
//! one, none would ever succeed.

use std::future::poll_fn;
use std::task::Poll;

use futures_util::future::BoxFuture;
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::Fault;
use crate::attempt::{AttemptError, Reply};

/// The response to an in-flight attempt.
pub(crate) type PendingResponse<'a> = BoxFuture<'a, Result<Reply, AttemptError>>;

/// The maximum number of timed-out attempts that an operation keeps in flight. Beyond this, new
/// ones are cancelled, because the oldest are likely to complete first.
const OVERDUE_MAX: usize = 8;

/// An operation's timed-out attempts, each tagged with its target `T`.
pub(crate) struct OverdueAttempts<'a, T>(Vec<(T, PendingResponse<'a>)>);

impl<'a, T> OverdueAttempts<'a, T> {
    pub(crate) fn new() -> Self {
        Self(Vec::new())
    }

    pub(crate) fn push(&mut self, target: T, response: PendingResponse<'a>) {
        if self.0.len() < OVERDUE_MAX {
            self.0.push((target, response));
        }
    }

    /// Waits for an attempt that succeeds. A late failure changes nothing: the operation has
    /// already counted the attempt as one with an unknown outcome.
    pub(crate) async fn success(&mut self) -> (T, Reply) {
        poll_fn(|context| {
            let mut position = 0;
            while let Some((_, response)) = self.0.get_mut(position) {
                match response.as_mut().poll(context) {
                    Poll::Ready(Ok(reply)) => {
                        let (target, _) = self.0.remove(position);
                        return Poll::Ready((target, reply));
                    }
                    Poll::Ready(Err(_)) => drop(self.0.remove(position)),
                    Poll::Pending => position += 1,
                }
            }
            Poll::Pending
        })
        .await
    }
}

/// A recurring request to one node. If a caller stops waiting, the next caller can reuse the
/// response.
#[derive(Debug)]
pub(crate) struct RecurringRequest<T>(Mutex<JoinSet<TimedResponse<T>>>);

#[derive(Debug)]
struct TimedResponse<T> {
    /// The response can be reused for one round-trip time after it arrives. Responses from nearby
    /// nodes therefore expire almost immediately.
    valid_until: Instant,
    result: Result<T, Fault>,
}

impl<T: Send + 'static> RecurringRequest<T> {
    pub(crate) fn new() -> Self {
        Self(Mutex::new(JoinSet::new()))
    }

    /// Returns the result of `request`, or the response to an earlier caller if that arrives first.
    pub(crate) async fn send<F>(&self, request: impl Fn() -> F) -> Result<T, Fault>
    where
        F: Future<Output = Result<T, Fault>> + Send + 'static,
    {
        let Ok(mut task) = self.0.try_lock() else { return request().await };
        if let Some(Ok(TimedResponse { valid_until, result: Ok(response) })) = task.try_join_next()
            && Instant::now() < valid_until
        {
            return Ok(response);
        }

        if task.is_empty() {
            // Spawn a task, so that the request survives if this caller stops waiting.
            task.spawn(timed(request()));
            return match task.join_next().await {
                Some(Ok(response)) => response.result,
                Some(Err(_)) | None => request().await,
            };
        }

        // The request of an earlier caller is still in flight.
        let result = tokio::select! {
            biased;
            Some(Ok(TimedResponse { result: Ok(response), .. })) = task.join_next() => Ok(response),
            result = request() => result,
        };
        *task = JoinSet::new();
        result
    }
}

async fn timed<T>(request: impl Future<Output = Result<T, Fault>>) -> TimedResponse<T> {
    let started_at = Instant::now();
    let result = request.await;
    TimedResponse { valid_until: Instant::now() + started_at.elapsed(), result }
}
