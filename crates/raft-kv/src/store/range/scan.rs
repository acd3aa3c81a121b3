//! Incremental encoding of a range response from a copy-on-write snapshot.
//!
//! gRPC sends a message's length first, so a scan makes two passes: it measures the response when
//! it is created, and then encodes it part by part. Between parts, it only references the keys that
//! it has yet to visit.

use std::collections::VecDeque;

use bytes::Bytes;
use prost::Message as _;

use super::{ReadBudget, passes_filters};
use crate::KeyRange;
use crate::key::Key;
use crate::messages::range_request::{SortOrder, SortTarget};
use crate::messages::{RangeRequest, RangeResponse};
use crate::request::StoreError;
use crate::store::Store;
use crate::store::range_view::{key_value_len, put_key_value};
use crate::store::version::{Entry, Value, Version};
use crate::tree::Cursor;

/// A part references values of at least this length instead of copying them.
const SHARED_BYTES_MIN: usize = 64 << 10;

/// The maximum number of keys visited for one part, including those that a filter skips.
const PART_STEPS_MAX: usize = 10_000;

/// A [`RangeResponse`] without its header. Later writes and compactions do not affect it.
#[derive(Debug)]
pub struct RangeScan {
    request: RangeRequest,
    revision: i64,
    /// The unvisited keys, as they were when the scan was created.
    cursor: Cursor<Key, Entry>,
    /// Past versions that override the cursor's, where `None` hides a key. For a sorted response,
    /// this holds all keys and the cursor is empty.
    overlay: VecDeque<(Key, Option<Entry>)>,
    overlay_bytes: usize,
    /// The encoded length of the remaining `kvs`.
    remaining_bytes: usize,
    /// The fields `more` and `count`, until the last part is encoded.
    summary: Option<RangeResponse>,
}

/// Encoded fields, with gaps for large values.
struct Part {
    buffer: Vec<u8>,
    /// The large values and their offsets in the buffer.
    shared: Vec<(usize, Bytes)>,
    shared_bytes: usize,
}

impl Store {
    /// Like [`Store::range`], for a response of any size. The budget's bytes only limit the keys
    /// that must be sorted, or that have changed since the requested revision.
    pub fn scan(
        &self,
        request: &RangeRequest,
        budget: ReadBudget,
    ) -> Result<RangeScan, StoreError> {
        self.check_readable(request.revision)?;
        let mut scan = RangeScan {
            // The keys would pin the request's buffer.
            request: RangeRequest { key: Bytes::new(), range_end: Bytes::new(), ..*request },
            revision: self.revision,
            cursor: self.pairs.cursor(0..0),
            overlay: VecDeque::new(),
            overlay_bytes: 0,
            remaining_bytes: 0,
            summary: None,
        };
        let is_in_key_order =
            request.sort_target() == SortTarget::Key && request.sort_order() != SortOrder::Descend;
        let may_have_many_keys = !request.range_end.is_empty() && !request.count_only;
        if is_in_key_order && may_have_many_keys {
            scan.measure(self, request, budget)?;
        } else {
            scan.collect(self, request, budget)?;
        }
        scan.overlay.shrink_to_fit();
        Ok(scan)
    }
}

impl RangeScan {
    /// The store's revision when the scan was created.
    pub fn revision(&self) -> i64 {
        self.revision
    }

    /// The memory that the scan does not share with the store.
    pub fn owned_bytes(&self) -> usize {
        self.overlay_bytes
    }

    /// The total length of the remaining parts.
    pub fn encoded_len(&self) -> usize {
        self.remaining_bytes + self.summary.as_ref().map_or(0, RangeResponse::encoded_len)
    }

    /// Whether the last part has been encoded.
    pub fn is_done(&self) -> bool {
        self.summary.is_none()
    }

    /// Encodes whole keys until they reach `bytes`, and returns the part as consecutive chunks. It
    /// may be empty if many keys are skipped. The part with the last key also has `more` and
    /// `count`.
    pub fn next_part(&mut self, bytes: usize) -> Vec<Bytes> {
        let buffer = Vec::with_capacity(self.encoded_len().min(bytes + SHARED_BYTES_MIN));
        let mut part = Part { buffer, shared: Vec::new(), shared_bytes: 0 };
        for _ in 0..PART_STEPS_MAX {
            if part.len() >= bytes.min(self.remaining_bytes) {
                break;
            }
            self.visit_next(&mut part);
        }
        self.remaining_bytes -= part.len();
        if let Some(summary) = self.summary.take_if(|_| self.remaining_bytes == 0) {
            summary.encode_raw(&mut part.buffer);
        }
        part.into_chunks()
    }

    fn visit_next(&mut self, part: &mut Part) {
        let current = self.cursor.current();
        let is_next = |(key, _): &(Key, _)| current.is_none_or(|(current, _)| key <= current);
        if self.overlay.front().is_some_and(is_next) {
            let (key, entry) = self.overlay.pop_front().expect("the overlay has a first key");
            if let Some(entry) = entry {
                part.offer(&self.request, &key, &entry);
            }
            if current.is_some_and(|(current, _)| *current == key) {
                self.cursor.advance();
            }
        } else {
            let (key, entry) = current.expect("the scan has all keys that it measured");
            part.offer(&self.request, key, entry);
            self.cursor.advance();
        }
    }

    /// Prepares a response in key order, which the cursor can follow.
    fn measure(
        &mut self,
        store: &Store,
        request: &RangeRequest,
        mut budget: ReadBudget,
    ) -> Result<(), StoreError> {
        let range = KeyRange::new(&request.key, &request.range_end);
        let past = store.past_versions(range, request.revision, &mut budget)?;
        let mut keys_left = if request.limit > 0 { request.limit } else { i64::MAX };
        let mut last_key = None;
        let visited_all = store.visit(range, &past, &mut budget, |(key, version), _| {
            if !passes_filters(request, version.info) {
                return Ok(true);
            }
            if keys_left == 0 {
                return Ok(false);
            }
            keys_left -= 1;
            last_key = Some(key);
            self.remaining_bytes += key_value_len(&(key, version), request.keys_only);
            Ok(true)
        })?;
        let count = store.count_before(range, &past);
        self.summary = Some(RangeResponse { more: !visited_all, count, ..Default::default() });

        let Some(last_key) = last_key else { return Ok(()) };
        let end = store.pairs.rank(last_key) + usize::from(store.entry(last_key).is_some());
        self.cursor = store.pairs.cursor(store.pairs.rank(range.key)..end);
        let mut changed = past.versions.into_iter().take_while(|(key, _)| *key <= last_key);
        changed.try_for_each(|(key, version)| self.add_to_overlay(key, version, budget))
    }

    /// Prepares a response in any order, by collecting its keys.
    fn collect(
        &mut self,
        store: &Store,
        request: &RangeRequest,
        budget: ReadBudget,
    ) -> Result<(), StoreError> {
        // `keys_only` keeps the values out of the budget. The view still references them.
        let view =
            store.view_range(&RangeRequest { keys_only: true, ..request.clone() }, budget)?;
        self.summary =
            Some(RangeResponse { more: view.more, count: view.count, ..Default::default() });
        self.overlay.reserve_exact(view.found.len());
        for (key, version) in view.found {
            self.remaining_bytes += key_value_len(&(key, version), request.keys_only);
            self.add_to_overlay(key, Some(version), budget)?;
        }
        Ok(())
    }

    fn add_to_overlay(
        &mut self,
        key: &[u8],
        version: Option<Version<'_>>,
        budget: ReadBudget,
    ) -> Result<(), StoreError> {
        self.overlay_bytes += size_of::<(Key, Option<Entry>)>() + key.len();
        let entry = version.map(|Version { info, value }| {
            let value = match value {
                _ if self.request.keys_only => Bytes::new(),
                Value::Shared(value) => value.clone(),
                Value::Copied(value) => {
                    self.overlay_bytes += value.len();
                    Bytes::copy_from_slice(value)
                }
            };
            Entry { value, info }
        });
        if self.overlay_bytes as u64 > budget.bytes {
            return Err(StoreError::ReadsTooMuch);
        }
        self.overlay.push_back((Key::from_slice(key), entry));
        Ok(())
    }
}

impl Part {
    fn len(&self) -> usize {
        self.buffer.len() + self.shared_bytes
    }

    /// Encodes a key if it passes the request's filters.
    fn offer(&mut self, request: &RangeRequest, key: &Key, entry: &Entry) {
        if !passes_filters(request, entry.info) {
            return;
        }
        let found = (key.as_slice(), entry.version());
        put_key_value(&found, request.keys_only, &mut self.buffer, |buffer, value| {
            if value.len() < SHARED_BYTES_MIN {
                buffer.extend_from_slice(value);
            } else {
                self.shared.push((buffer.len(), entry.value.clone()));
                self.shared_bytes += value.len();
            }
        });
    }

    fn into_chunks(self) -> Vec<Bytes> {
        // Free the spare capacity, because flow control only limits the length of unsent chunks.
        let buffer = Bytes::from(self.buffer.into_boxed_slice());
        let mut chunks = Vec::new();
        let mut start = 0;
        for (offset, value) in self.shared {
            chunks.extend([buffer.slice(start..offset), value]);
            start = offset;
        }
        if start < buffer.len() {
            chunks.push(buffer.slice(start..));
        }
        chunks
    }
}
