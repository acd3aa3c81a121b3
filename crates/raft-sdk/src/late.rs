//! Request hedging: accepts responses that arrive after the next attempt has started.
//!
//! A WAN link or a slow disk delays every attempt equally. If each attempt cancelled the previous
//! one, none would ever succeed.

use std::future::{pending, poll_fn};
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
pub(crate) struct OverdueAttempts<'a, T> {
    in_flight: Vec<(T, PendingResponse<'a>)>,
    /// The attempts that have since failed without any effect.
    rejected: Vec<(T, Fault)>,
}

impl<'a, T> OverdueAttempts<'a, T> {
    pub(crate) fn new() -> Self {
        Self { in_flight: Vec::new(), rejected: Vec::new() }
    }

    pub(crate) fn push(&mut self, target: T, response: PendingResponse<'a>) {
        if self.in_flight.len() < OVERDUE_MAX {
            self.in_flight.push((target, response));
        }
    }

    pub(crate) fn in_flight(&self) -> usize {
        self.in_flight.len()
    }

    /// Returns the attempts that have failed without any effect since the last call.
    pub(crate) fn take_rejected(&mut self) -> Vec<(T, Fault)> {
        std::mem::take(&mut self.rejected)
    }

    /// Waits for an attempt that succeeds.
    pub(crate) async fn success(&mut self) -> (T, Reply) {
        match self.settle().await {
            Some(success) => success,
            None => pending().await,
        }
    }

    /// Waits until an attempt succeeds, or all have failed.
    pub(crate) async fn settle(&mut self) -> Option<(T, Reply)> {
        poll_fn(|context| {
            let mut position = 0;
            while let Some((_, response)) = self.in_flight.get_mut(position) {
                let Poll::Ready(response) = response.as_mut().poll(context) else {
                    position += 1;
                    continue;
                };
                let (target, _) = self.in_flight.remove(position);
                match response {
                    Ok(reply) => return Poll::Ready(Some((target, reply))),
                    Err(error) if error.fault.kind.may_have_happened() => (),
                    Err(error) => self.rejected.push((target, error.fault)),
                }
            }
            if self.in_flight.is_empty() { Poll::Ready(None) } else { Poll::Pending }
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
