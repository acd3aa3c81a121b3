//! The in-memory Raft log.
//!
//! The log is a list of commands, numbered from 1. Each entry also carries the term of the leader
//! that created it. Index and term identify an entry across the cluster, because a term has one
//! leader, which uses each index once.
//!
//! ```text
//! index   … 5 │ 6  7  8  9
//! term    … 1 │ 1  2  2  4
//!   snapshot  │ in memory        base is entry 5
//! ```
//!
//! A snapshot covers at least the entries up to `base`, so the core does not need access to
//! storage. Entries stay in the batches in which they arrived, so that disk writes and messages can
//! share them.
//!
//! For a prefix of [evicted](crate::eviction) entries, only the terms and sizes are in memory.
//!
//! # Invariants
//!
//! * Indexes are contiguous from `base`, and terms never decrease.
//! * Entries are added only at the tail. A conflict truncates a suffix, and a snapshot compacts a
//!   prefix.
//! * The index and term of `base` are retained for the consistency check of the first append after
//!   the snapshot.

use alloc::collections::VecDeque;

use crate::config::Config;
use crate::entries::Entries;
use crate::types::{Entry, Index, LogId, Term};

/// The maximum number of entries from disk that share an allocation.
pub(crate) const RESTORED_BATCH_MAX: usize = 1024;

/// The log after `base`.
///
/// Invariants: indexes are contiguous from `base.index + 1`; terms never decrease; `marks` has a
/// mark for each entry; `batches` has the entries after `evicted`; and no batch is empty.
#[derive(Clone, Debug)]
pub(crate) struct Log {
    base: LogId,
    /// The last entry, or `base`. Cached because it is the most frequently accessed.
    last: LogId,
    /// The cumulative size of all entries up to and including `base`.
    base_bytes: u64,
    marks: VecDeque<Mark>,
    /// The last entry whose payload is not in memory. At least `base`.
    evicted: Index,
    /// The entries, in the batches in which they were appended.
    batches: VecDeque<Batch>,
}

/// Entries that were appended together.
#[derive(Clone, Debug)]
struct Batch {
    /// The index of the first entry. Stored here to avoid a CPU cache miss on old entries.
    first: Index,
    entries: Entries,
}

/// An entry's frequently accessed metadata.
#[derive(Clone, Copy, Debug)]
struct Mark {
    term: Term,
    /// The cumulative size of all entries up to and including this one. With this prefix sum, the
    /// size of any range is a subtraction, and no counter can leak (etcd-raft #54, cockroach
    /// #31618).
    end_bytes: u64,
}

impl Log {
    /// An empty log after `base`.
    pub(crate) fn new(base: LogId) -> Self {
        Self {
            base,
            last: base,
            base_bytes: 0,
            marks: VecDeque::new(),
            evicted: base.index,
            batches: VecDeque::new(),
        }
    }

    /// The entry just before the first entry in memory.
    pub(crate) fn base(&self) -> LogId {
        self.base
    }

    /// The last entry that is evicted or compacted.
    pub(crate) fn evicted(&self) -> Index {
        self.evicted
    }

    /// The last entry, or `base` if the log is empty.
    pub(crate) fn last(&self) -> LogId {
        self.last
    }

    /// The term of the entry at `index`, if it is in memory or is `base`.
    pub(crate) fn term_at(&self, index: Index) -> Option<Term> {
        if index == self.base.index {
            return Some(self.base.term);
        }
        self.mark(index).map(|mark| mark.term)
    }

    /// The ID of the entry at `index`, if it is in memory or is `base`.
    pub(crate) fn id_at(&self, index: Index) -> Option<LogId> {
        self.term_at(index).map(|term| LogId { term, index })
    }

    /// Whether exactly this entry is in memory or is `base`.
    pub(crate) fn contains(&self, id: LogId) -> bool {
        self.term_at(id.index) == Some(id.term)
    }

    /// The entry at `index`, if it is in memory.
    pub(crate) fn get(&self, index: Index) -> Option<&Entry> {
        let batch = self.batches.get(self.batch_position(index)?)?;
        batch.entries.get(batch.offset_of(index))
    }

    /// The entries starting at `from`, within both limits. Returns at least one entry if any
    /// exists.
    pub(crate) fn slice(&self, from: Index, bytes_max: usize, entries_max: usize) -> Entries {
        let Some(start) = self.resident_position(from) else { return Entries::default() };
        let bytes_max = u64::try_from(bytes_max).unwrap_or(u64::MAX);
        let bound = self.end_bytes(from.prev()).saturating_add(bytes_max);
        let limit = start.saturating_add(entries_max).min(self.marks.len());
        // The cumulative size never decreases, so the entries that fit are a prefix.
        let mut low = start.saturating_add(1);
        let mut high = limit;
        while low < high {
            let middle = low.midpoint(high).saturating_add(1).min(high);
            let fits = middle.checked_sub(1).and_then(|last| self.marks.get(last));
            if fits.is_some_and(|mark| mark.end_bytes <= bound) {
                low = middle;
            } else {
                high = middle.saturating_sub(1);
            }
        }
        let count = u64::try_from(low.saturating_sub(start)).unwrap_or(0);
        let last = Index(from.0.saturating_add(count)).prev();
        let first = self.first_batch_between(from.prev(), last);
        match first.last() {
            Some(entry) if entry.id.index < last => {
                let rest = self.batches_between(entry.id.index, last);
                Entries::concat(&mut core::iter::once(first.clone()).chain(rest).collect())
            }
            _ => first, // Fast path: usually these entries were appended together, and are shared.
        }
    }

    /// The entries in memory with an index in `(after, upto]`.
    pub(crate) fn between(&self, after: Index, upto: Index) -> impl Iterator<Item = &Entry> {
        let first = after.max(self.evicted).next();
        let start = self.batch_position(first).unwrap_or(self.batches.len());
        let is_in_range = move |entry: &&Entry| first <= entry.id.index;
        self.batches
            .range(start..)
            .flat_map(|batch| batch.entries.iter())
            .skip_while(move |entry| !is_in_range(entry))
            .take_while(move |entry| entry.id.index <= upto)
    }

    /// The entries in memory with an index in `(after, upto]`, in the batches in which they were
    /// appended.
    pub(crate) fn batches_between(
        &self,
        mut after: Index,
        upto: Index,
    ) -> impl Iterator<Item = Entries> {
        core::iter::from_fn(move || {
            let batch = self.first_batch_between(after, upto);
            after = batch.last()?.id.index;
            Some(batch)
        })
    }

    /// The first batch of the entries in memory with an index in `(after, upto]`.
    pub(crate) fn first_batch_between(&self, after: Index, upto: Index) -> Entries {
        let first = after.max(self.evicted).next();
        let position = if first <= upto { self.batch_position(first) } else { None };
        let Some(batch) = position.and_then(|position| self.batches.get(position)) else {
            return Entries::default();
        };
        let part = batch.offset_of(first)..batch.offset_of(upto.next());
        // Fast path: the whole batch.
        if part.start == 0 && batch.entries.count() <= part.end {
            batch.entries.clone()
        } else {
            batch.entries.part(part)
        }
    }

    /// The total size of the in-memory entries in `(after, upto]`.
    pub(crate) fn bytes_between(&self, after: Index, upto: Index) -> u64 {
        self.end_bytes(upto).saturating_sub(self.end_bytes(after))
    }

    /// The first entry to retain for slightly lagging peers when compacting up to `upto`.
    pub(crate) fn first_retained_index(&self, upto: Index, config: &Config) -> Index {
        let first = Index(upto.0.saturating_sub(config.trailing_entries)).next();
        self.first_within(first, upto, config.trailing_bytes_max)
    }

    /// The lowest index, not below `from`, from which the entries up to `upto` fit in `bytes_max`.
    pub(crate) fn first_within(&self, from: Index, upto: Index, bytes_max: u64) -> Index {
        let mut low = from.0;
        let mut high = upto.0.saturating_add(1);
        while low < high {
            let middle = low.midpoint(high);
            if self.bytes_between(Index(middle).prev(), upto) <= bytes_max {
                high = middle;
            } else {
                low = middle.saturating_add(1);
            }
        }
        Index(low)
    }

    /// The first index at which the entries after `after` total at least `bytes_max` bytes, capped
    /// at `upto`.
    pub(crate) fn last_within(&self, after: Index, upto: Index, bytes_max: usize) -> Index {
        let bytes_max = u64::try_from(bytes_max).unwrap_or(u64::MAX);
        let mut low = after.next().0;
        let mut high = upto.0;
        while low < high {
            let middle = low.midpoint(high);
            if bytes_max <= self.bytes_between(after, Index(middle)) {
                high = middle;
            } else {
                low = middle.saturating_add(1);
            }
        }
        Index(low)
    }

    /// The last entry at or before `index` whose term is at most `term`, like etcd's
    /// `findConflictByTerm`. The result may be `base`. Returns `None` if all entries in memory have
    /// a later term.
    pub(crate) fn find_conflict_by_term(&self, term: Term, index: Index) -> Option<LogId> {
        let end = index.min(self.last.index);
        let candidates = self.position(end).map_or(0, |position| position.saturating_add(1));
        // Terms never decrease, so the entries with such a term are a prefix.
        let mut low = 0;
        let mut high = candidates;
        while low < high {
            let middle = low.midpoint(high);
            match self.marks.get(middle) {
                Some(mark) if mark.term <= term => low = middle.saturating_add(1),
                _ => high = middle,
            }
        }
        let prefix_len = u64::try_from(low).unwrap_or(u64::MAX);
        let last = Index(self.base.index.0.saturating_add(prefix_len));
        match low.checked_sub(1).and_then(|position| self.marks.get(position)) {
            Some(mark) => Some(LogId { term: mark.term, index: last }),
            None if self.base.term <= term && self.base.index <= index => Some(self.base),
            None => None,
        }
    }

    /// Appends entries.
    ///
    /// # Panics
    ///
    /// If the entries are not contiguous with the log, or if their terms decrease.
    pub(crate) fn append(&mut self, entries: Entries) {
        let mut last = self.last;
        let mut end_bytes = self.marks.back().map_or(self.base_bytes, |mark| mark.end_bytes);
        let first = last.index.next();
        for entry in &entries {
            let id = entry.id;
            assert_eq!(id.index, last.index.next(), "gap after {last}: {id}");
            assert!(last.term <= id.term, "term decreases after {last}: {id}");
            let size = u64::try_from(entry.size()).unwrap_or(u64::MAX);
            end_bytes = end_bytes.saturating_add(size);
            self.marks.push_back(Mark { term: id.term, end_bytes });
            last = id;
        }
        self.last = last;
        if first <= last.index {
            self.batches.push_back(Batch { first, entries });
        }
    }

    /// Removes all entries from `index` on.
    ///
    /// # Panics
    ///
    /// If a snapshot covers the entry at `index`.
    pub(crate) fn truncate_from(&mut self, index: Index) {
        assert!(self.base.index < index, "cannot truncate from {index} at base {}", self.base);
        if let Some(position) = self.position(index) {
            self.last = self.id_at(index.prev()).expect("the entry is in memory or is the base");
            self.marks.truncate(position);
            while self.batches.pop_back_if(|batch| index <= batch.first).is_some() {}
            if let Some(batch) = self.batches.back_mut() {
                batch.entries = batch.entries.part(0..batch.offset_of(index));
            }
        }
    }

    /// Removes all entries before `first_kept`, which becomes the first entry in memory.
    pub(crate) fn compact(&mut self, first_kept: Index) {
        let last_removed = Index(first_kept.0.saturating_sub(1).min(self.last.index.0));
        let Some(position) = self.position(last_removed) else { return };
        let base = self.id_at(last_removed).expect("the entry is in memory");
        self.evict(last_removed);
        self.base_bytes = self.end_bytes(last_removed);
        self.marks.drain(..=position);
        self.base = base;
    }

    /// Reverses an eviction, as far back as `entries` match the log. By Log Matching, an entry with
    /// the same index and term has the same payload.
    pub(crate) fn restore_evicted(&mut self, entries: &[Entry]) {
        let evicted = entries.partition_point(|entry| entry.id.index <= self.evicted);
        let entries = entries.get(..evicted).unwrap_or_default();
        let indexes = (self.base.index.next().0..=self.evicted.0).rev().map(Index);
        let is_in_log = |(entry, index): &(&Entry, Index)| self.id_at(*index) == Some(entry.id);
        let count = entries.iter().rev().zip(indexes).take_while(is_in_log).count();
        let matching = entries.get(entries.len().saturating_sub(count)..).unwrap_or_default();
        if let Some(first) = matching.first().map(|entry| entry.id.index) {
            self.batches.push_front(Batch { first, entries: matching.iter().cloned().collect() });
            self.evicted = first.prev();
        }
    }

    /// Frees the entries up to `last`, except for their terms and sizes.
    pub(crate) fn evict(&mut self, last: Index) {
        if last <= self.evicted {
            return;
        }
        self.evicted = last;
        let first_kept = last.next();
        // Use only the batch lengths, because reading old entries would miss the CPU cache.
        let is_evicted = |batch: &mut Batch| batch.entries.count() <= batch.offset_of(first_kept);
        while self.batches.pop_front_if(is_evicted).is_some() {}
        if let Some(batch) = self.batches.front_mut().filter(|batch| batch.first < first_kept) {
            // Copy the rest, because a slice would keep the whole batch alive.
            let kept = batch.entries.iter().skip(batch.offset_of(first_kept));
            batch.entries = kept.cloned().collect();
            batch.first = first_kept;
        }
    }

    /// Removes all entries. The log then starts after `base`.
    pub(crate) fn reset(&mut self, base: LogId) {
        self.marks.clear();
        self.batches.clear();
        self.evicted = base.index;
        self.base = base;
        self.last = base;
    }

    fn position(&self, index: Index) -> Option<usize> {
        self.offset(index).filter(|&position| position < self.marks.len())
    }

    fn resident_position(&self, index: Index) -> Option<usize> {
        self.position(index).filter(|_| self.evicted < index)
    }

    fn mark(&self, index: Index) -> Option<&Mark> {
        self.marks.get(self.offset(index)?)
    }

    /// The distance of `index` from the first entry in memory, or `None` if it is before that
    /// entry.
    fn offset(&self, index: Index) -> Option<usize> {
        let offset = index.0.checked_sub(self.base.index.0)?.checked_sub(1)?;
        usize::try_from(offset).ok()
    }

    /// The position of the batch with the entry at `index`, if the entry is in memory.
    fn batch_position(&self, index: Index) -> Option<usize> {
        let before = self.resident_position(index)?;
        // Every batch has at least one entry, so the entry's distance from each end of the log
        // bounds its batch's distance from that end. These bounds usually identify the batch
        // without a search, because the entry is near the tail.
        let behind = self.marks.len().saturating_sub(before);
        let mut low = self.batches.len().saturating_sub(behind);
        let mut high = self.batches.len().min(before.saturating_add(1));
        while low.saturating_add(1) < high {
            let middle = low.midpoint(high);
            if self.batches.get(middle).is_some_and(|batch| batch.first <= index) {
                low = middle;
            } else {
                high = middle;
            }
        }
        Some(low)
    }

    /// The cumulative log size up to `index`, including compacted entries.
    pub(crate) fn end_bytes(&self, index: Index) -> u64 {
        match self.mark(index) {
            Some(mark) => mark.end_bytes,
            None if index <= self.base.index => self.base_bytes,
            None => self.marks.back().map_or(self.base_bytes, |mark| mark.end_bytes),
        }
    }
}

impl Batch {
    /// The offset of `index` within this batch. It may exceed the batch length.
    fn offset_of(&self, index: Index) -> usize {
        usize::try_from(index.0.saturating_sub(self.first.0)).unwrap_or(usize::MAX)
    }
}

#[cfg(test)]
mod tests;
