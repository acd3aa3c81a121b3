//! Reference-counted log slices. The log, disk writes, peer messages and the state machine all
//! share the same entries without copying.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::ops::{Deref, Range};

use crate::types::{Entry, Index};

/// Consecutive log entries that dereference to a slice. Cloning and slicing are cheap, because
/// entries appended together share one allocation.
#[derive(Clone, Default)]
pub struct Entries {
    shared: Option<Arc<[Entry]>>,
    range: Range<usize>,
}

impl Entries {
    /// Returns the subslice `range`, clamped to the available entries.
    #[must_use]
    pub fn part(&self, range: Range<usize>) -> Self {
        let end = range.end.min(self.len());
        let start = range.start.min(end);
        if start == end {
            return Self::default();
        }
        let first = self.range.start;
        let range = first.saturating_add(start)..first.saturating_add(end);
        Self { shared: self.shared.clone(), range }
    }

    /// The number of entries, without dereferencing them.
    pub(crate) fn count(&self) -> usize {
        self.range.end.saturating_sub(self.range.start)
    }

    /// The entries with an index up to `last`.
    #[must_use]
    pub(crate) fn upto(&self, last: Index) -> Self {
        self.part(0..self.partition_point(|entry| entry.id.index <= last))
    }

    /// The entries with an index after `last`.
    #[must_use]
    pub(crate) fn after(&self, last: Index) -> Self {
        self.part(self.partition_point(|entry| entry.id.index <= last)..self.len())
    }

    /// Drains and concatenates `batches`. The entries are copied, unless there is only one batch.
    pub(crate) fn concat(batches: &mut Vec<Self>) -> Self {
        if batches.len() < 2 {
            return batches.pop().unwrap_or_default();
        }
        let mut all = Vec::with_capacity(batches.iter().map(|batch| batch.len()).sum());
        for batch in batches.drain(..) {
            all.extend_from_slice(&batch);
        }
        all.into()
    }
}

impl Deref for Entries {
    type Target = [Entry];

    #[inline]
    fn deref(&self) -> &[Entry] {
        let all = self.shared.as_deref().unwrap_or_default();
        all.get(self.range.clone()).unwrap_or_default()
    }
}

impl From<Vec<Entry>> for Entries {
    fn from(entries: Vec<Entry>) -> Self {
        entries.into_iter().collect()
    }
}

impl FromIterator<Entry> for Entries {
    fn from_iter<T: IntoIterator<Item = Entry>>(entries: T) -> Self {
        let shared: Arc<[Entry]> = entries.into_iter().collect();
        let range = 0..shared.len();
        Self { shared: Some(shared).filter(|shared| !shared.is_empty()), range }
    }
}

impl<'a> IntoIterator for &'a Entries {
    type Item = &'a Entry;
    type IntoIter = core::slice::Iter<'a, Entry>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl PartialEq for Entries {
    fn eq(&self, other: &Self) -> bool {
        **self == **other
    }
}

impl Eq for Entries {}

impl fmt::Debug for Entries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        (**self).fmt(f)
    }
}
