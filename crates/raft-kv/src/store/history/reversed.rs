//! Access to the history from the newest change backwards.

use super::{BLOCK_BYTES, Block, History};
use crate::store::version::Change;

/// Collects changes, newest first, as compactly as the history stores them.
#[derive(Debug, Default)]
pub(in crate::store) struct ReversedChanges {
    closed: Vec<Block>,
    open: Block,
}

impl ReversedChanges {
    /// Adds the next older change.
    pub(in crate::store) fn push(&mut self, change: &Change<'_>) {
        self.open.push(change, None);
        if self.open.end >= BLOCK_BYTES {
            self.open.data.shrink_to_fit();
            self.closed.push(std::mem::take(&mut self.open));
        }
    }

    /// Appends the changes to a history, and frees them along the way.
    pub(in crate::store) fn move_to(self, history: &mut History) {
        for block in self.closed.into_iter().chain([self.open]).rev() {
            block.changes_backwards().for_each(|change| history.push(&change));
        }
    }
}

impl History {
    /// The retained changes from the newest back to this revision.
    pub(in crate::store) fn changes_backwards(&self, to: i64) -> impl Iterator<Item = Change<'_>> {
        let closed = self.closed.iter().rev().map(|block| &**block);
        let changes = [&self.open].into_iter().chain(closed).flat_map(Block::changes_backwards);
        changes.take_while(move |change| to <= change.revision)
    }
}

impl Block {
    fn changes_backwards(&self) -> impl Iterator<Item = Change<'_>> {
        let mut changes = Vec::with_capacity(self.count);
        changes.extend(self.changes());
        changes.into_iter().rev()
    }
}
