//! A stream over the pages of a read.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fmt, vec};

use futures_util::Stream;
use futures_util::future::BoxFuture;

use crate::{Client, KeyValue, Keys, Listing, Pages, StoreError};

/// The keys under a prefix in ascending order, all at one revision. Only a few MiB are
/// buffered.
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
/// The scan is also a `Stream`, which ends after its first error. It handles node failures and
/// compactions like [`Pages`].
#[must_use = "a scan does nothing unless it is read"]
pub struct Scan {
    timeout: Option<Duration>,
    page: vec::IntoIter<KeyValue>,
    /// `None` while a page is being read, and after the last page.
    pages: Option<Pages>,
    reading: Option<PageRead>,
    /// The first page's revision, or the error from reading it. `None` until then.
    revision: Option<Result<i64, StoreError>>,
}

type PageRead = BoxFuture<'static, (Result<Option<Listing>, StoreError>, Pages)>;

impl Scan {
    pub(super) fn new(client: &Client, keys: Keys) -> Self {
        let pages = Some(Pages::new(client, keys.into()));
        Self { timeout: None, page: vec::IntoIter::default(), pages, reading: None, revision: None }
    }

    /// Sets the timeout for each page.
    pub fn within(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// Reads from any node, so the result may be stale.
    pub fn stale(self) -> Self {
        Self { pages: self.pages.map(Pages::stale), ..self }
    }

    /// Returns the next key, or `None` after the last.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. No keys are lost, and a read continues in the background.
    pub async fn next(&mut self) -> Result<Option<KeyValue>, StoreError> {
        poll_fn(|context| Pin::new(&mut *self).poll_next(context)).await.transpose()
    }

    /// The revision of the scanned keys. A watch from the next revision receives all their later
    /// changes. The call reads the first page, unless [`Scan::next`] has done so.
    ///
    /// ```no_run
    /// # async fn example(kv: raft_sdk::Kv) -> Result<(), raft_sdk::StoreError> {
    /// let mut jobs = kv.scan("jobs/");
    /// let next = jobs.revision().await? + 1;
    /// let changes = kv.watch_from(raft_sdk::Keys::prefix("jobs/"), next).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. The read continues in the background.
    pub async fn revision(&mut self) -> Result<i64, StoreError> {
        loop {
            match &self.revision {
                Some(revision) => return revision.clone(),
                None => poll_fn(|context| self.poll_page(context)).await?,
            };
        }
    }

    /// Reads the next page. Returns whether there was one.
    #[inline]
    fn poll_page(&mut self, context: &mut Context<'_>) -> Poll<Result<bool, StoreError>> {
        if let Some(pages) = self.pages.take() {
            let mut pages = pages.with_deadline_after(self.timeout);
            self.reading = Some(Box::pin(async move { (pages.next().await, pages) }));
        }
        let Some(reading) = &mut self.reading else { return Poll::Ready(Ok(false)) };
        let (page, pages) = ready!(reading.as_mut().poll(context));
        self.reading = None;
        let Some(page) = page.transpose() else { return Poll::Ready(Ok(false)) };
        self.revision.get_or_insert_with(|| {
            page.as_ref().map(|listing| listing.revision).map_err(Clone::clone)
        });
        self.page = page?.pairs.into_iter();
        self.pages = Some(pages);
        Poll::Ready(Ok(true))
    }
}

impl Stream for Scan {
    type Item = Result<KeyValue, StoreError>;

    #[inline]
    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            if let Some(pair) = self.page.next() {
                return Poll::Ready(Some(Ok(pair)));
            }
            if !ready!(self.poll_page(context))? {
                return Poll::Ready(None);
            }
        }
    }
}

impl fmt::Debug for Scan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scan").field("limit", &self.timeout).finish_non_exhaustive()
    }
}
