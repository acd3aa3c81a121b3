//! Lets a reader skip the parts of the history that have none of its keys.
//!
//! Consecutive blocks form a section. The first reader of a section sorts references to its keys, and each later reader
//! needs one binary search. So writes pay nothing, and all watchers that resume together share one pass.
//!
//! A reference has four bytes, which fit into the overhead that each change counts for.

use std::sync::{Arc, OnceLock};

use bytes::Buf as _;
use imbl::Vector;

use super::{Block, History};
use crate::KeyRange;

/// A section has at least this many changes. Larger sections leave more of the newest changes outside any section.
pub(crate) const SECTION_CHANGES: usize = 2048;

/// The search for a range in a section takes about as long as reading this many changes.
const SEARCH_WORK: usize = 4;

/// The sections of all closed blocks, except for some of the oldest and of the newest blocks.
#[derive(Clone, Debug, Default)]
pub(super) struct Sections {
    all: Vector<Arc<Section>>,
    /// The number of closed blocks after the last section, and of their changes.
    rest: (usize, usize),
    /// The position after the last section.
    end: u64,
}

#[derive(Debug)]
struct Section {
    blocks: Box<[Arc<Block>]>,
    last_revision: i64,
    /// Each key once, in ascending order.
    keys: OnceLock<Box<[KeyRef]>>,
}

/// The number of a block in its section, and the offset of a change in the block's bytes. With [`SHARED_KEY`], the
/// second number is the index of a shared key instead.
#[derive(Clone, Copy, Debug)]
struct KeyRef(u16, u16);

/// No change begins at such an offset, because a block is closed before.
const SHARED_KEY: u16 = 1 << 15;
const _: () = assert!(super::BLOCK_BYTES <= SHARED_KEY as u64);

impl Sections {
    /// Leaves the blocks before this position outside any section.
    pub(super) fn from_position(end: u64) -> Self {
        Self { end, ..Self::default() }
    }

    /// Notes that the last of these blocks is new.
    pub(super) fn add_last(&mut self, closed: &Vector<Arc<Block>>) {
        let last = closed.back().expect("the history has just closed a block");
        self.rest = (self.rest.0 + 1, self.rest.1 + last.count);
        if self.rest.1 >= SECTION_CHANGES {
            let blocks = closed.len() - std::mem::take(&mut self.rest).0..closed.len();
            let blocks = blocks.map(|at| Arc::clone(&closed[at])).collect();
            let (last_revision, keys) = (last.last_revision, OnceLock::new());
            self.all.push_back(Arc::new(Section { blocks, last_revision, keys }));
            self.end = last.end;
        }
    }

    /// Notes that the history drops its first block. A section must not keep the block in memory.
    pub(super) fn remove_first(&mut self, first: &Block) {
        if self.end <= first.start {
            self.rest = (self.rest.0 - 1, self.rest.1 - first.count);
        } else if self.all.front().is_some_and(|it| it.blocks[0].start == first.start) {
            self.all.pop_front();
        }
    }
}

impl History {
    /// Returns a revision before which no change from the revision `from` on concerns these ranges. It skips a section
    /// only if `pay` accepts the work for it, in changes.
    pub(crate) fn skip(
        &self,
        mut from: i64,
        ranges: &[KeyRange<'_>],
        mut pay: impl FnMut(usize) -> bool,
    ) -> i64 {
        let sections = &self.sections.all;
        let start = self.blocks(|block| block.last_revision < from).next().map_or(0, |it| it.start);
        let found = sections.binary_search_by(|it| it.blocks[0].start.cmp(&start));
        let Some(first) = found.map_or_else(|next| next.checked_sub(1), Some) else { return from };
        for section in (first..sections.len()).map(|at| &sections[at]) {
            let sorting = if section.keys.get().is_none() { SECTION_CHANGES } else { 0 };
            if section.last_revision < from
                || !pay(sorting + SEARCH_WORK * ranges.len())
                || ranges.iter().any(|range| section.has_key_in(range))
            {
                break;
            }
            // The last revision may continue in the next block.
            from = section.last_revision;
        }
        from
    }
}

impl Section {
    fn has_key_in(&self, range: &KeyRange<'_>) -> bool {
        let keys = self.keys.get_or_init(|| self.sorted_keys());
        let first = keys.partition_point(|&it| self.key(it) < range.key);
        keys.get(first).is_some_and(|&it| range.contains(self.key(it)))
    }

    fn sorted_keys(&self) -> Box<[KeyRef]> {
        let mut keys = Vec::with_capacity(self.blocks.iter().map(|block| block.count).sum());
        for (number, block) in (0..).zip(&self.blocks) {
            let mut reader = block.changes();
            loop {
                let offset = block.data.len() - reader.data.len();
                let shared = block.shared_keys.len() - reader.keys.len();
                let Some(change) = reader.next() else { break };
                let is_shared = shared + reader.keys.len() < block.shared_keys.len();
                let at = if is_shared { usize::from(SHARED_KEY) + shared } else { offset };
                keys.push((
                    change.key,
                    KeyRef(number, u16::try_from(at).expect("blocks are small")),
                ));
            }
        }
        keys.sort_unstable_by_key(|&(key, _)| key);
        keys.dedup_by_key(|&mut (key, _)| key);
        keys.iter().map(|&(_, reference)| reference).collect()
    }

    fn key(&self, KeyRef(block, at): KeyRef) -> &[u8] {
        let block = &self.blocks[usize::from(block)];
        if let Some(shared) = at.checked_sub(SHARED_KEY) {
            return &block.shared_keys[usize::from(shared)];
        }
        let mut data = &block.data[usize::from(at) + size_of::<i64>()..];
        let len = data.get_u32_le();
        &data[..len as usize]
    }
}
