//! Paginated range reads at a single revision.
//!
//! The first page is a unary call, which is all that a small read needs, and fixes the revision.
//! The rest comes from a [`RangeStream`]. If that breaks, the read resumes in the same way after
//! its last key.

use std::time::Duration;

use bytes::Bytes;
use raft_kv::messages::{self, RangeRequest, RangeResponse};
use raft_kv::request::{StoreError as Refusal, check_range};

use super::background::Background;
use super::etcd::{EtcdReply, EtcdRequest};
use super::range_stream::RangeStream;
use super::{KeyValue, Keys, StoreError, header_revision};
use crate::{Client, FailedKind};

/// The number of keys in the first page. Later pages have up to `PAGE_KEYS_MAX`.
const FIRST_PAGE_KEYS: u64 = 1000;
const PAGE_KEYS_MAX: u64 = 100_000;

/// The target size of later unary pages, in bytes. The node counts all remaining keys for each
/// page, so small pages would be slow.
const PAGE_BYTES: usize = 4 << 20;

/// The per-key overhead in a page, in bytes.
const KEY_OVERHEAD: usize = 64;

/// A read for [`Kv::read`](crate::Kv::read). By default, it is linearizable and returns all its
/// keys with their values.
#[derive(Clone, Debug, PartialEq)]
#[must_use]
pub struct Read {
    range: RangeRequest,
    limit: u64,
}

impl Read {
    /// A read of these keys.
    pub fn new(keys: Keys) -> Self {
        Self { range: keys.into_range(), limit: u64::MAX }
    }

    /// Reads the keys as they were at this revision. 0 is the current revision.
    pub fn at(mut self, revision: i64) -> Self {
        self.range.revision = revision;
        self
    }

    /// Returns at most this many keys. With 0, the read only counts the keys.
    pub fn limit(self, limit: u64) -> Self {
        Self { limit, ..self }
    }

    /// Leaves the values empty.
    pub fn keys_only(mut self) -> Self {
        self.range.keys_only = true;
        self
    }

    /// Reads from any node, so the result may be stale.
    pub fn stale(mut self) -> Self {
        self.range.serializable = true;
        self
    }
}

impl From<Keys> for Read {
    fn from(keys: Keys) -> Self {
        Self::new(keys)
    }
}

/// Keys at one revision.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Listing {
    /// The revision of the keys. A watch from the next revision receives all their later changes.
    pub revision: i64,
    /// The keys in ascending order.
    pub pairs: Vec<KeyValue>,
    /// The total number of matching keys, regardless of the limit and pagination.
    pub count: u64,
}

/// The pages of a read, all at one revision. See [`Kv::read_pages`](crate::Kv::read_pages).
///
/// The node holds a snapshot for the read, so a compaction does not affect it. If the node fails or
/// drops the snapshot, as it does after a minute without progress, the read resumes from the
/// history. Only then can it fail with [`StoreError::Compacted`].
#[derive(Debug)]
pub struct Pages {
    cursor: Cursor,
    /// `None` while a page is being read.
    stream: OpenStream,
    reading: Background<(Result<Option<Listing>, StoreError>, Cursor, OpenStream)>,
}

/// The stream with the rest of a read, if there is one.
type OpenStream = Option<Box<RangeStream>>;

/// The position in a paginated read.
#[derive(Clone, Debug)]
struct Cursor {
    client: Client,
    /// The rest of the read. `None` after the last page.
    rest: Option<Read>,
    page_keys: u64,
    /// The total number of matching keys, as reported by the first page.
    count: Option<u64>,
    /// False once a stream could not be opened. Pages need less of a node's time and memory.
    can_stream: bool,
}

impl Pages {
    pub(super) fn new(client: &Client, read: Read) -> Self {
        Self { cursor: Cursor::new(client, read), stream: None, reading: Background::new() }
    }

    pub(crate) fn stale(mut self) -> Self {
        self.cursor.rest = self.cursor.rest.map(Read::stale);
        self
    }

    /// Sets the deadline of the next page.
    pub(crate) fn with_deadline_after(mut self, limit: Option<Duration>) -> Self {
        self.cursor.client = self.cursor.client.with_deadline_after(limit);
        self
    }

    /// Reads the next page, or returns `None` after the last. There is always a first page, even if
    /// it is empty.
    ///
    /// # Cancel safety
    ///
    /// This method is cancel safe. The read continues in the background, and the next call returns
    /// its page.
    pub async fn next(&mut self) -> Result<Option<Listing>, StoreError> {
        let start = || {
            let mut cursor = self.cursor.clone();
            let mut stream = self.stream.take();
            async move { (cursor.next(&mut stream).await, cursor, stream) }
        };
        let (page, cursor, stream) = self.reading.run(start).await;
        self.cursor = cursor;
        self.stream = stream;
        page
    }
}

impl Cursor {
    fn new(client: &Client, read: Read) -> Self {
        Self {
            client: client.clone(),
            rest: Some(read),
            page_keys: FIRST_PAGE_KEYS,
            count: None,
            can_stream: true,
        }
    }

    async fn next(&mut self, stream: &mut OpenStream) -> Result<Option<Listing>, StoreError> {
        // If the node hangs, the other half of the time is left for another node.
        if let Some(mut open) = stream.take()
            && let Some(part) = open.next(self.client.call_timeout() / 2).await
        {
            *stream = part.more.then_some(open);
            return Ok(self.advance(part));
        }

        let Some(read) = self.rest.clone() else { return Ok(None) };
        let mut retry = self.client.new_retry_state();
        loop {
            let response = self.request_page(read.clone()).await?;
            let page = self.advance(response);
            match Box::pin(self.open_stream()).await {
                Ok(open) => *stream = open,
                // The caller has seen no page yet, so the read can start over at a newer revision.
                Err(StoreError::Compacted { .. }) if read.range.revision <= 0 => {
                    self.rest = Some(read.clone());
                    self.count = None;
                    retry.back_off(FailedKind::Unserved).await?;
                    continue;
                }
                // The stream went to a node that is slightly behind.
                Err(StoreError::FutureRevision) => (),
                // If the cause persists, the next page reports it.
                Err(_) => self.can_stream = false,
            }
            return Ok(page);
        }
    }

    async fn request_page(&mut self, read: Read) -> Result<RangeResponse, StoreError> {
        let Read { mut range, limit } = read;
        check_range(&range).map_err(StoreError::from_refusal)?;
        loop {
            let keys = self.page_keys.min(limit);
            range.limit = keys.cast_signed();
            range.count_only = keys == 0;
            match self.client.call(&EtcdRequest::Range(range.clone())).await? {
                EtcdReply::Range(response) => return Ok(response),
                EtcdReply::Rejected(Refusal::ReadsTooMuch) if keys > 1 => {
                    self.page_keys = keys.div_ceil(16);
                }
                // This node is behind the node that served the first page.
                EtcdReply::Rejected(Refusal::FutureRevision) if range.serializable => {
                    range.serializable = false;
                }
                other => return Err(other.into_error()),
            }
        }
    }

    async fn open_stream(&self) -> Result<OpenStream, StoreError> {
        let Some(Read { range, limit }) = self.rest.clone().filter(|_| self.can_stream) else {
            return Ok(None);
        };
        // On the wire, 0 means no limit.
        let range = RangeRequest { limit: limit.try_into().unwrap_or(0), ..range };
        match self.client.call(&EtcdRequest::RangeStream(range)).await? {
            EtcdReply::RangeStream(stream) => Ok(Some(stream)),
            other => Err(other.into_error()),
        }
    }

    /// Moves past the keys of a response, and returns them as a page.
    fn advance(&mut self, response: RangeResponse) -> Option<Listing> {
        let Read { range, limit } = self.rest.as_mut()?;
        let RangeResponse { header, kvs, more, count } = response;
        let reads_current_revision = range.revision <= 0;
        if reads_current_revision {
            // Later pages read at the revision of this page.
            range.revision = header_revision(header);
        }
        let revision = range.revision;
        *limit = limit.saturating_sub(kvs.len() as u64);
        if let Some(last) = kvs.last() {
            // The next page starts at the smallest possible key after `last`.
            range.key = Bytes::from([&last.key[..], &[0]].concat());
            self.page_keys = keys_per_page(&kvs);
        }
        if !more || *limit == 0 {
            self.rest = None;
        }
        let count = *self.count.get_or_insert(count.unsigned_abs());
        Some(Listing { revision, pairs: kvs.into_iter().map(KeyValue::from_wire).collect(), count })
    }
}

/// How many keys like these fit in a page. `sample` is not empty.
fn keys_per_page(sample: &[messages::KeyValue]) -> u64 {
    let sizes = sample.iter().map(|kv| KEY_OVERHEAD + kv.key.len() + kv.value.len());
    let keys = PAGE_BYTES / (sizes.sum::<usize>() / sample.len());
    (keys as u64).clamp(1, PAGE_KEYS_MAX)
}

impl Client {
    /// Reads any number of keys with their revisions, from a consistent snapshot.
    pub(crate) async fn list(&self, read: Read) -> Result<Listing, StoreError> {
        let mut cursor = Cursor::new(self, read);
        let mut stream = None;
        let mut all = cursor.next(&mut stream).await?.unwrap_or_default();
        while let Some(page) = cursor.next(&mut stream).await? {
            all.pairs.extend(page.pairs);
        }
        Ok(all)
    }
}
