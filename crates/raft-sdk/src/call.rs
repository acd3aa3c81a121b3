//! Lazy futures whose timeout and consistency can be set before they are awaited.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_util::future::BoxFuture;

use crate::options::capped;
use crate::{Client, Consistency, StoreError};

/// An operation that starts when awaited.
///
/// # Cancel safety
///
/// Dropping a call stops its retries, and leaves the client usable. A dropped read has no effect.
/// A dropped write may still be applied, at most once, and a dropped grant may leave a lease that
/// expires after its TTL.
///
/// Prefer [`Call::within`] to an external timeout: its error indicates whether the write may have
/// been applied. In a `select!` loop, create the call once and poll `&mut call`.
#[must_use = "a call does nothing unless it is awaited"]
pub struct Call<'a, T, E = StoreError> {
    timeout: Option<Duration>,
    consistency: Consistency,
    start: Option<Start<'a, T, E>>,
    running: Option<BoxFuture<'a, Result<T, E>>>,
}

type Start<'a, T, E> =
    Box<dyn FnOnce(Option<Duration>, Consistency) -> BoxFuture<'a, Result<T, E>> + Send + 'a>;

impl<'a, T, E> Call<'a, T, E> {
    /// All requests that `run` makes with its client share one deadline.
    pub(crate) fn new<F>(client: &Client, run: impl FnOnce(Client) -> F + Send + 'a) -> Self
    where
        F: Future<Output = Result<T, E>> + Send + 'a,
    {
        ReadCall::new(client, |client, _| run(client)).0
    }

    /// `run` receives the timeout set by the caller.
    pub(crate) fn with_timeout_fn<F>(
        run: impl FnOnce(Option<Duration>, Consistency) -> F + Send + 'a,
    ) -> Self
    where
        F: Future<Output = Result<T, E>> + Send + 'a,
    {
        let start: Start<'a, T, E> =
            Box::new(|timeout, consistency| Box::pin(run(timeout, consistency)));
        Self {
            timeout: None,
            consistency: Consistency::default(),
            start: Some(start),
            running: None,
        }
    }

    /// Sets the timeout for the whole call, including retries. The default is
    /// [`Options::operation_timeout`](crate::Options::operation_timeout).
    pub fn within(self, timeout: Duration) -> Self {
        Self { timeout: Some(capped(timeout)), ..self }
    }
}

impl<T, E> Future for Call<'_, T, E> {
    type Output = Result<T, E>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let Self { timeout, consistency, start, running } = self.get_mut();
        let start_call =
            || start.take().expect("the call starts only once")(*timeout, *consistency);
        running.get_or_insert_with(start_call).as_mut().poll(context)
    }
}

impl<T, E> fmt::Debug for Call<'_, T, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Call").field("limit", &self.timeout).finish_non_exhaustive()
    }
}

/// A read that starts when awaited. It is linearizable by default: it sees every previously
/// acknowledged write.
///
/// # Cancel safety
///
/// A read is cancel safe: dropping it has no effect, and a new call starts over.
#[derive(Debug)]
#[must_use = "a call does nothing unless it is awaited"]
pub struct ReadCall<'a, T, E = StoreError>(Call<'a, T, E>);

impl<'a, T, E> ReadCall<'a, T, E> {
    pub(crate) fn new<F>(
        client: &Client,
        run: impl FnOnce(Client, Consistency) -> F + Send + 'a,
    ) -> Self
    where
        F: Future<Output = Result<T, E>> + Send + 'a,
    {
        let client = client.clone();
        Self(Call::with_timeout_fn(move |timeout, consistency| {
            run(client.with_deadline_after(timeout), consistency)
        }))
    }

    /// See [`Call::within`].
    pub fn within(self, timeout: Duration) -> Self {
        Self(self.0.within(timeout))
    }

    /// Reads from any node, so the result may be stale. Works even without a leader.
    pub fn stale(self) -> Self {
        Self(Call { consistency: Consistency::Stale, ..self.0 })
    }
}

impl<T, E> Future for ReadCall<'_, T, E> {
    type Output = Result<T, E>;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.get_mut().0).poll(context)
    }
}
