//! A lazily built key index, with which a reader skips history that does not affect its keys.
//!
//! Consecutive blocks form a section. The first reader of a section sorts references to its keys,
//! and each later reader needs one binary search. Writes therefore never sort, and watchers that
//! resume together share one pass.
//!
//! A reference takes four bytes, which the per-change overhead covers.

use std::cmp::Ordering::{Equal, Greater, Less};
use std::sync::{Arc, OnceLock};

use bytes::Buf as _;
use imbl::Vector;

use super::{Block, History};
use crate::KeyRange;

/// A section has at least this many changes. Larger sections leave more of the newest changes
/// outside any section.
pub(crate) const SECTION_CHANGES: usize = 2048;

/// Looking up a range in a section costs about as much as reading this many changes.
const SEARCH_WORK: usize = 4;

/// Sections covering all closed blocks, except some of the oldest and newest.
#[derive(Clone, Debug, Default)]
pub(super) struct Sections {
    all: Vector<Arc<Section>>,
    /// The number of closed blocks after the last section.
    pending_blocks: usize,
    /// The number of changes in these blocks.
    pending_changes: usize,
    /// The position after the last section.
    end: u64,
}

#[derive(Debug)]
struct Section {
    blocks: Box<[Arc<Block>]>,
    last_revision: i64,
    /// One entry per key and block, sorted by key and then by block.
    keys: OnceLock<Box<[KeyRef]>>,
}

/// The location of a key in a section.
#[derive(Clone, Copy, Debug)]
struct KeyRef {
    /// The block's index in its section.
    block: u16,
    /// The offset of a change in the block's bytes, or [`SHARED_KEY`] plus the index of a shared
    /// key.
    at: u16,
}

/// Marks the index of a shared key. A block is closed before an offset can reach this number.
const SHARED_KEY: u16 = 1 << 15;
const _: () = assert!(super::BLOCK_BYTES <= SHARED_KEY as u64);

impl Sections {
    /// Leaves the blocks before this position outside any section.
    pub(super) fn from_position(end: u64) -> Self {
        Self { end, ..Self::default() }
    }

    /// Registers the last block in `closed` as new.
    pub(super) fn add_last(&mut self, closed: &Vector<Arc<Block>>) {
        let last = closed.back().expect("the history has just closed a block");
        self.pending_blocks += 1;
        self.pending_changes += last.count;
        if self.pending_changes >= SECTION_CHANGES {
            let first = closed.len() - self.pending_blocks;
            self.all.push_back(Arc::new(Section {
                blocks: (first..closed.len()).map(|at| Arc::clone(&closed[at])).collect(),
                last_revision: last.last_revision,
                keys: OnceLock::new(),
            }));
            self.pending_blocks = 0;
            self.pending_changes = 0;
            self.end = last.end;
        }
    }

    /// Called when the history drops its first block, which no section may keep alive.
    pub(super) fn remove_first(&mut self, first: &Block) {
        if self.end <= first.start {
            self.pending_blocks -= 1;
            self.pending_changes -= first.count;
        } else if self.all.front().is_some_and(|section| section.start() == first.start) {
            self.all.pop_front();
        }
    }

    /// Called when the history replaces one of its oldest blocks, which no section may keep alive.
    pub(super) fn replace(&mut self, old: &Block, new: &Block) {
        if self.end <= old.start {
            self.pending_changes -= old.count - new.count;
        }
        while self.all.front().is_some_and(|section| section.start() <= old.start) {
            self.all.pop_front();
        }
    }
}

impl History {
    /// Returns the revision at which a reader of these ranges can resume: no change from `from` up
    /// to that revision, exclusive, affects them. Before each section is searched, `try_spend` is
    /// called with the cost in changes, and can return `false` to stop.
    pub(crate) fn skip(
        &self,
        mut from: i64,
        ranges: &[KeyRange<'_>],
        mut try_spend: impl FnMut(usize) -> bool,
    ) -> i64 {
        let sections = &self.sections.all;
        let start =
            self.blocks(|block| block.last_revision < from).next().map_or(0, |block| block.start);
        let first = match sections.binary_search_by(|section| section.start().cmp(&start)) {
            Ok(at) => at,
            Err(0) => return from,
            Err(next) => next - 1,
        };
        for section in (first..sections.len()).map(|at| &sections[at]) {
            let sorting = if section.keys.get().is_none() { SECTION_CHANGES } else { 0 };
            if section.last_revision < from || !try_spend(sorting + SEARCH_WORK * ranges.len()) {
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
    /// The position of the first change.
    fn start(&self) -> u64 {
        self.blocks[0].start
    }

    /// The first block that may contain a change to the range at or after `from`. Exact for a
    /// single key.
    fn first_block(&self, range: &KeyRange<'_>, from: i64) -> Option<usize> {
        let keys = self.keys.get_or_init(|| self.sorted_keys());
        let is_too_old =
            |key_ref: KeyRef| self.blocks[usize::from(key_ref.block)].last_revision < from;
        let is_before = |&key_ref: &KeyRef| match self.key(key_ref).cmp(range.key) {
            Less => true,
            Equal => is_too_old(key_ref),
            Greater => false,
        };
        let first = keys
            .get(keys.partition_point(is_before))
            .filter(|&&key_ref| range.contains(self.key(key_ref)))?;
        Some(if range.is_single() { first.block.into() } else { 0 })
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
                let at = u16::try_from(at).expect("blocks are small");
                keys.push((change.key, KeyRef { block: number, at }));
            }
        }
        keys.sort_unstable_by_key(|&(key, reference)| (key, reference.block));
        keys.dedup_by_key(|&mut (key, reference)| (key, reference.block));
        keys.iter().map(|&(_, reference)| reference).collect()
    }

    fn key(&self, KeyRef { block, at }: KeyRef) -> &[u8] {
        let block = &self.blocks[usize::from(block)];
        if let Some(shared) = at.checked_sub(SHARED_KEY) {
            return &block.shared_keys[usize::from(shared)];
        }
        let mut data = &block.data[usize::from(at) + size_of::<i64>()..];
        let len = data.get_u32_le();
        &data[..len as usize]
    }
}
