//! Paginated range reads at a single revision.

use std::time::Duration;

use bytes::Bytes;
use raft_kv::messages::{RangeRequest, RangeResponse};
use raft_kv::request::{StoreError as Refusal, check_range};

use super::background::Background;
use super::etcd::{EtcdReply, EtcdRequest};
use super::{KeyValue, Keys, StoreError, header_revision};
use crate::Client;

/// The number of keys in the first page. Later pages have up to `PAGE_KEYS_MAX`.
const FIRST_PAGE_KEYS: u64 = 1000;
const PAGE_KEYS_MAX: u64 = 100_000;

/// The target size of later pages, in bytes. The node counts all remaining keys for each page, so
/// small pages would be slow.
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

/// The pages of a read. See [`Kv::read_pages`](crate::Kv::read_pages).
#[derive(Debug)]
pub struct Pages {
    cursor: Cursor,
    reading: Background<(Result<Option<Listing>, StoreError>, Cursor)>,
}

/// The position in a paginated read.
#[derive(Clone, Debug)]
struct Cursor {
    client: Client,
    /// The rest of the read. `None` after the last page.
    rest: Option<Read>,
    page_keys: u64,
    /// The total number of matching keys, as reported by the first page.
    count: Option<u64>,
}

impl Pages {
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
            async move { (cursor.next().await, cursor) }
        };
        let (page, cursor) = self.reading.run(start).await;
        self.cursor = cursor;
        page
    }
}

impl Cursor {
    fn new(client: &Client, read: Read) -> Self {
        Self { client: client.clone(), rest: Some(read), page_keys: FIRST_PAGE_KEYS, count: None }
    }

    async fn next(&mut self) -> Result<Option<Listing>, StoreError> {
        let Some(Read { range, limit }) = &mut self.rest else { return Ok(None) };
        check_range(range).map_err(StoreError::from_refusal)?;
        let response = loop {
            let keys = self.page_keys.min(*limit);
            range.limit = keys.cast_signed();
            range.count_only = keys == 0;
            match self.client.call(&EtcdRequest::Range(range.clone())).await? {
                EtcdReply::Range(response) => break response,
                EtcdReply::Rejected(Refusal::ReadsTooMuch) if keys > 1 => {
                    self.page_keys = keys.div_ceil(16);
                }
                // This node is behind the node that served the first page.
                EtcdReply::Rejected(Refusal::FutureRevision) if range.serializable => {
                    range.serializable = false;
                }
                other => return Err(other.into_error()),
            }
        };

        let RangeResponse { header, kvs, more, count } = response;
        let reads_current_revision = range.revision <= 0;
        if reads_current_revision {
            // Later pages read at the revision of this page.
            range.revision = header_revision(header);
        }
        let revision = range.revision;
        *limit = limit.saturating_sub(kvs.len() as u64);
        match kvs.last() {
            Some(last) if more && *limit > 0 => {
                // The next page starts at the smallest possible key after `last`.
                range.key = Bytes::from([&last.key[..], &[0]].concat());
                let sizes = kvs.iter().map(|kv| KEY_OVERHEAD + kv.key.len() + kv.value.len());
                let keys_per_page = PAGE_BYTES / (sizes.sum::<usize>() / kvs.len());
                self.page_keys = (keys_per_page as u64).clamp(1, PAGE_KEYS_MAX);
            }
            _ => self.rest = None,
        }
        let count = *self.count.get_or_insert(count.unsigned_abs());
        Ok(Some(Listing {
            revision,
            pairs: kvs.into_iter().map(KeyValue::from_wire).collect(),
            count,
        }))
    }
}

// Applications use these calls through `Kv`.
#[doc(hidden)]
impl Client {
    /// Reads any number of keys with their revisions, from a consistent snapshot.
    pub async fn read(&self, read: impl Into<Read>) -> Result<Listing, StoreError> {
        let mut pages = Cursor::new(self, read.into());
        let mut all = pages.next().await?.unwrap_or_default();
        while let Some(page) = pages.next().await? {
            all.pairs.extend(page.pairs);
        }
        Ok(all)
    }

    /// Like [`Client::read`], but returns pages of a few MiB. The timeout applies to each page. If
    /// the revision is compacted meanwhile, the next page fails.
    pub fn read_pages(&self, read: impl Into<Read>) -> Pages {
        Pages { cursor: Cursor::new(self, read.into()), reading: Background::new() }
    }

    /// Counts keys.
    pub async fn count(&self, keys: Keys) -> Result<u64, StoreError> {
        Ok(self.read(Read::new(keys).limit(0)).await?.count)
    }
}
