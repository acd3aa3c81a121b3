//! Lets a reader skip the parts of the history that have none of its keys.
//!
//! Consecutive blocks form a section. The first reader of a section sorts references to its keys, and each later reader
//! needs one binary search. So writes pay nothing, and all watchers that resume together share one pass.
//!
//! A reference has four bytes, which fit into the overhead that each change counts for.

use std::cmp::Ordering::{Greater, Less};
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
    /// Each key once for each block that has it, in the order of the keys and then of the blocks.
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
            if section.last_revision < from || !pay(sorting + SEARCH_WORK * ranges.len()) {
                break;
            }
            let needed = ranges.iter().filter_map(|range| section.first_block(range, from)).min();
            // The last revision of a block may continue in the next block.
            let skipped = &section.blocks[..needed.unwrap_or(section.blocks.len())];
            from = skipped.last().map_or(from, |block| from.max(block.last_revision));
            if needed.is_some() {
                break;
            }
        }
        from
    }
}

impl Section {
    /// The first block that may have a change of the range from this revision on. It is exact for a single key.
    fn first_block(&self, range: &KeyRange<'_>, from: i64) -> Option<usize> {
        let keys = self.keys.get_or_init(|| self.sorted_keys());
        let is_too_old = |it: KeyRef| self.blocks[usize::from(it.0)].last_revision < from;
        let is_before = |&it: &KeyRef| {
            self.key(it)
                .cmp(range.key)
                .then_with(|| if is_too_old(it) { Less } else { Greater })
                .is_lt()
        };
        let first = keys
            .get(keys.partition_point(is_before))
            .filter(|&&it| range.contains(self.key(it)))?;
        Some(if range.is_single() { first.0.into() } else { 0 })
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
        keys.sort_unstable_by_key(|&(key, KeyRef(block, _))| (key, block));
        keys.dedup_by_key(|&mut (key, KeyRef(block, _))| (key, block));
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
