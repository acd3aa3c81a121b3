//! Erases the compacted values that dropping whole blocks would leave behind.
//!
//! A watch can start at the compacted revision, so the history keeps that revision's changes. No
//! read needs their old versions, or the earlier changes in their first block. The blocks are
//! rewritten without them, a few at a time.
//!
//! Erased values still count towards positions. Otherwise, the compacted revision would stay in the
//! shared window for longer on a node that has erased them than on one that has not.

use std::sync::Arc;

use super::{Block, BlockReader, History};
use crate::store::version::Change;

/// The progress of erasing what a compaction has removed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Erasure {
    /// The revision of the compaction.
    revision: i64,
    /// The position up to which the blocks are rewritten, or `None` once all of them are.
    position: Option<u64>,
}

impl Erasure {
    pub(super) fn completed(revision: i64) -> Self {
        Self { revision, position: None }
    }

    /// A copy of the block without what the compaction has removed. It ends at the same position.
    fn rewrite(&self, block: &Block) -> Block {
        let mut copy = Block { last_revision: block.last_revision, ..Block::default() };
        let mut dropped_bytes = 0;
        let mut reader = block.changes();
        while let Some((change, key)) = reader.next_with_shared_key() {
            if change.revision < self.revision {
                dropped_bytes += change.size();
            } else {
                copy.push(&change.after_compaction(self.revision), key);
            }
        }
        if dropped_bytes > 0 {
            // Values that an earlier compaction has erased belong to the dropped changes.
            dropped_bytes += block.erased_bytes;
        }

        copy.data.shrink_to_fit();
        let start = block.start + dropped_bytes;
        let erased_bytes = block.end - start - copy.end;
        let first_index = block.first_index + block.count - copy.count;
        Block { start, end: block.end, erased_bytes, first_index, ..copy }
    }
}

impl History {
    /// The last revision whose changes may have lost their old versions.
    pub(in crate::store) fn erased_revision(&self) -> i64 {
        self.erasure.revision
    }

    /// The size of a retained revision's old values, whether they are erased or not.
    pub(in crate::store) fn old_bytes(&self, revision: i64) -> u64 {
        let changes = self.changes(revision).take_while(|change| change.revision == revision);
        let rest: u64 = changes.map(|change| change.after_compaction(revision).size()).sum();
        self.size_from(revision) - self.size_from(revision + 1) - rest
    }

    /// Starts an empty history with a revision whose old values are already erased. Its changes
    /// must follow.
    pub(in crate::store) fn start_with_erased(&mut self, revision: i64, bytes: u64) {
        self.open.end = bytes;
        self.open.erased_bytes = bytes;
        self.erased_bytes = bytes;
        self.erasure = Erasure::completed(revision);
    }

    /// Whether nothing is left to erase for this compaction.
    pub(super) fn is_erased(&self, compacted: i64) -> bool {
        self.erasure.revision == compacted && self.erasure.position.is_none()
    }

    /// Rewrites about `bytes` of the compacted revision, once all earlier blocks are dropped.
    pub(super) fn erase(&mut self, compacted: i64, bytes: u64) {
        if self.closed.front().is_some_and(|first| first.last_revision < compacted) {
            return;
        }
        if self.erasure.revision != compacted {
            self.erasure = Erasure { revision: compacted, position: Some(0) };
            self.complete_from = self.complete_from.max(compacted);
        }

        let mut rewritten = 0;
        while let Some(position) = self.erasure.position
            && rewritten < bytes
        {
            let index = self.partition_point(|block| block.end <= position);
            let old = self.closed.get(index).map_or(&self.open, |block| block);
            let new = self.erasure.rewrite(old);
            rewritten += old.end - old.start;
            self.erased_bytes = self.erased_bytes + new.erased_bytes - old.erased_bytes;
            if index == 0 {
                self.start = new.start;
            }

            let is_open = index == self.closed.len();
            let is_last = is_open || compacted < new.last_revision;
            self.erasure.position = (!is_last).then_some(new.end);
            if is_open {
                self.open = new;
            } else {
                self.sections.replace(old, &new);
                self.closed.set(index, Arc::new(new));
            }
        }
    }
}

impl<'a> BlockReader<'a> {
    /// The next change, and its key if the block shares it.
    fn next_with_shared_key(&mut self) -> Option<(Change<'a>, Option<&'a Arc<[u8]>>)> {
        let keys = self.keys.as_slice();
        let change = self.next()?;
        Some((change, keys.first().filter(|_| self.keys.len() < keys.len())))
    }
}
