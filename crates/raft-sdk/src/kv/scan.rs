//! A stream over the pages of a read.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fmt, vec};

use futures_util::Stream;
use futures_util::future::BoxFuture;

use crate::{Client, KeyValue, Keys, Listing, Pages, StoreError};

/// The keys of a prefix in ascending order, all at one revision. Only a page of a few MiB is in memory.
///
/// ```no_run
/// # async fn example(kv: raft_sdk::Kv) -> Result<(), raft_sdk::StoreError> {
/// let mut jobs = kv.scan("jobs/");
/// while let Some(job) = jobs.next().await? {
///     println!("{:?} = {:?}", job.key, job.value);
/// }
/// # Ok(())
/// # }
/// ```
///
/// The scan is also a `Stream`, which ends after its first error. A scan that is slower than the node's history is long
/// ends with [`StoreError::Compacted`].
#[must_use = "a scan does nothing unless it is read"]
pub struct Scan {
    limit: Option<Duration>,
    page: vec::IntoIter<KeyValue>,
    /// `None` while a page is read, and after the end.
    pages: Option<Pages>,
    reading: Option<PageRead>,
}

type PageRead = BoxFuture<'static, (Result<Option<Listing>, StoreError>, Pages)>;

impl Scan {
    pub(super) fn new(client: &Client, keys: Keys) -> Self {
        let pages = Some(client.read_pages(keys));
        Self { limit: None, page: vec::IntoIter::default(), pages, reading: None }
    }

    /// Sets the time limit for each page.
    pub fn within(self, limit: Duration) -> Self {
        Self { limit: Some(limit), ..self }
    }

    /// Reads the state of any node, which may be out of date.
    pub fn stale(self) -> Self {
        Self { pages: self.pages.map(Pages::stale), ..self }
    }

    /// Returns the next key, or `None` after the last key. No key is lost if the caller drops the future.
    pub async fn next(&mut self) -> Result<Option<KeyValue>, StoreError> {
        poll_fn(|context| Pin::new(&mut *self).poll_next(context)).await.transpose()
    }
}

impl Stream for Scan {
    type Item = Result<KeyValue, StoreError>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            if let Some(pair) = self.page.next() {
                return Poll::Ready(Some(Ok(pair)));
            }
            if let Some(pages) = self.pages.take() {
                let mut pages = pages.ending_after(self.limit);
                self.reading = Some(Box::pin(async move { (pages.next().await, pages) }));
            }
            let Some(reading) = &mut self.reading else { return Poll::Ready(None) };
            let (page, pages) = ready!(reading.as_mut().poll(context));
            self.reading = None;
            match page {
                Ok(Some(page)) => (self.page, self.pages) = (page.pairs.into_iter(), Some(pages)),
                ended => return Poll::Ready(ended.err().map(Err)),
            }
        }
    }
}

impl fmt::Debug for Scan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scan").field("limit", &self.limit).finish_non_exhaustive()
    }
}
