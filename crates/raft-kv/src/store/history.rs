//! The MVCC history: recent changes, for watches and for reads at past revisions.
//!
//! Only the newest [`WINDOW_BYTES`], the *shared window*, are replicated state: every node has
//! them, so a command may depend on them. Older changes are a cache, which each node bounds
//! independently.
//!
//! Changes are written sequentially into byte blocks. A value is stored once: the map, the change
//! that wrote it and the change that replaced it all reference it. Small values are copied instead,
//! so that an overwrite can reuse the old value's buffer in the map.
//!
//! ```text
//! change   revision i64 · key length u32 · key · old version · new version
//! version  `ABSENT`, or length u32 · create revision, mod revision, version, lease i64 · value
//! ```
//!
//! If a length has the `SHARED` bit set, the key or value is the next item in a separate list. If
//! it has the `CREATED` bit set, the four numbers are omitted.

mod erasure;
mod retention;
mod reversed;
mod sections;

use std::cmp::Ordering::{Greater, Less};
use std::sync::Arc;

use bytes::{Buf as _, Bytes};
use imbl::Vector;

use self::erasure::Erasure;
pub(super) use self::retention::LargeDeletion;
use self::retention::Retention;
pub(super) use self::reversed::ReversedChanges;
pub(crate) use self::sections::SECTION_CHANGES;
use self::sections::Sections;
use super::version::{Change, Entry, KeyInfo, Value, Version};
use crate::key::Key;
use crate::request::NO_LEASE;

/// The amount of history that every node retains. State machine behaviour depends on this value.
pub const WINDOW_BYTES: u64 = 1 << 20;

/// The default memory limit for the history.
const LIMIT_DEFAULT: u64 = 64 << 20;

/// A block is closed once its changes reach this size.
const BLOCK_BYTES: u64 = 32 << 10;

/// The longest value that a put copies into a block. Sharing it would cost an allocation for its
/// reference count, and another when it is overwritten.
const INLINE_BYTES_MAX: usize = 256;

/// The longest value that a deletion copies. A reference and its count would be no smaller.
const DELETED_INLINE_BYTES_MAX: usize = 64;

/// Set in the length of a referenced key or value.
const SHARED: u32 = 1 << 31;

/// Set in the length of a version that omits its metadata, because its change created the key
/// without a lease.
const CREATED: u32 = 1 << 30;

/// The sentinel length that marks an absent version.
const ABSENT: u32 = u32::MAX;

/// Changes in revision order. A clone copies only the open block.
#[derive(Clone, Debug)]
pub(crate) struct History {
    closed: Vector<Arc<Block>>,
    open: Block,
    sections: Sections,
    /// The position of the oldest retained change.
    start: u64,
    /// All changes from this revision onwards are retained.
    complete_from: i64,
    /// The sum of [`Block::erased_bytes`].
    erased_bytes: u64,
    erasure: Erasure,
    retention: Retention,
    pub(super) limits: HistoryLimits,
}

/// How much history a node retains. The shared window and the last revision are always kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryLimits {
    /// The size above which the oldest changes are dropped.
    pub bytes: u64,
    /// The first revision that watchers have yet to read. Changes from there onwards are retained
    /// despite `bytes` and compactions, up to `retained_bytes`.
    pub unread_from: i64,
    /// The size limit for retaining unread changes and large deletions. It includes headroom for
    /// the changes that deleting every key would add, so a deletion never forces them out.
    pub retained_bytes: u64,
}

impl HistoryLimits {
    /// The limits of a node without watchers.
    pub fn of(bytes: u64) -> Self {
        Self { bytes, unread_from: i64::MAX, retained_bytes: 0 }
    }
}

/// Consecutive changes. The position of a change is the size of all changes before it.
#[derive(Clone, Debug, Default)]
struct Block {
    start: u64,
    end: u64,
    /// The size of the old values erased from the block's first revision. Positions include it.
    erased_bytes: u64,
    last_revision: i64,
    /// The number of changes before this block.
    first_index: usize,
    count: usize,
    data: Vec<u8>,
    shared_keys: Vec<Arc<[u8]>>,
    shared_values: Vec<Bytes>,
}

impl Default for History {
    fn default() -> Self {
        Self::from_revision(0)
    }
}

impl History {
    /// Creates an empty history that starts at this revision.
    pub(super) fn from_revision(complete_from: i64) -> Self {
        Self {
            closed: Vector::new(),
            open: Block::default(),
            sections: Sections::default(),
            start: 0,
            complete_from,
            erased_bytes: 0,
            erasure: Erasure::completed(-1),
            retention: Retention::default(),
            limits: HistoryLimits::of(LIMIT_DEFAULT),
        }
    }

    /// Whether a put refers to this value instead of copying it.
    pub(super) fn is_shared(value: &[u8]) -> bool {
        value.len() > INLINE_BYTES_MAX
    }

    pub(super) fn complete_from(&self) -> i64 {
        self.complete_from
    }

    /// The size of all changes, without erased values.
    pub(super) fn bytes(&self) -> u64 {
        self.open.end - self.start - self.erased_bytes
    }

    /// The size of all changes and values that were dropped or erased.
    pub(super) fn dropped_bytes(&self) -> u64 {
        self.start + self.erased_bytes
    }

    pub(super) fn push(&mut self, change: &Change<'_>) {
        self.push_sharing(change, None);
    }

    pub(super) fn push_deletion(&mut self, revision: i64, key: &Key, old: &Entry) {
        let change = Change { revision, key: key.as_slice(), old: Some(old.version()), new: None };
        let shared_key = if let Key::Long(key) = key { Some(key) } else { None };
        self.push_sharing(&change, shared_key);
    }

    #[expect(clippy::drain_collect, reason = "the open block keeps its buffers")]
    fn push_sharing(&mut self, change: &Change<'_>, key: Option<&Arc<[u8]>>) {
        let open = &mut self.open;
        open.push(change, key);
        if open.end - open.start >= BLOCK_BYTES {
            // Close a copy of the block rather than moving it. The copy has no spare capacity, and
            // the open block's buffer stays in the CPU cache.
            self.closed.push_back(Arc::new(Block {
                data: open.data.clone(),
                shared_keys: open.shared_keys.drain(..).collect(),
                shared_values: open.shared_values.drain(..).collect(),
                ..*open
            }));
            open.data.clear();
            open.start = open.end;
            open.erased_bytes = 0;
            open.first_index += open.count;
            open.count = 0;
            self.sections.add_last(&self.closed);
        }
    }

    /// Frees what is compacted or over the limit, but not much more than `bytes` per call, to avoid
    /// stalls. Changes at revision `newest` are kept. Deleting all keys would add `deletable`
    /// bytes.
    pub(super) fn trim(&mut self, compacted: i64, newest: i64, deletable: u64, bytes: u64) {
        let stop = self.start + bytes + 2 * BLOCK_BYTES;
        self.release_lost_deletions(compacted);
        self.drop_blocks(compacted, newest, deletable, stop);
        if !self.is_erased(compacted) && !self.is_unread(compacted, deletable) {
            self.erase(compacted, stop.saturating_sub(self.start));
        }
    }

    /// Whether this revision is retained for a watcher that has yet to read it.
    fn is_unread(&self, revision: i64, deletable: u64) -> bool {
        self.limits.unread_from <= revision && self.can_retain(deletable)
    }

    fn can_retain(&self, deletable: u64) -> bool {
        self.bytes() + deletable <= self.limits.retained_bytes
    }

    /// Drops the oldest blocks until the history fits in `bytes`, but keeps the shared window.
    pub(super) fn truncate(&mut self, bytes: u64) {
        let limits = std::mem::replace(&mut self.limits, HistoryLimits::of(bytes));
        self.drop_blocks(-1, i64::MAX, 0, u64::MAX);
        self.limits = limits;
    }

    /// Drops blocks that are compacted or over the limit, and start before the position `stop`.
    fn drop_blocks(&mut self, compacted: i64, newest: i64, deletable: u64, stop: u64) {
        let limits = self.limits;
        // The revision before `complete_from` may span further blocks.
        while (limits.bytes < self.bytes() || self.complete_from <= compacted) && self.start < stop
        {
            let Some(first) = self.closed.front() else { return };
            let is_surplus = limits.bytes < self.bytes()
                && WINDOW_BYTES <= self.open.end - first.end
                && first.last_revision < newest
                && !(self.is_needed_for_undo(first.last_revision) && self.can_retain(deletable));
            let is_compacted = first.last_revision < compacted;
            let may_drop = is_surplus || is_compacted;
            if self.is_unread(first.last_revision, deletable) || !may_drop {
                return;
            }
            self.start = first.end;
            self.erased_bytes -= first.erased_bytes;
            self.complete_from = first.last_revision + 1;
            self.sections.remove_first(first);
            self.closed.pop_front();
        }
    }

    /// The retained changes from this revision onwards.
    pub(super) fn changes(&self, from: i64) -> impl Iterator<Item = Change<'_>> {
        let changes = self.blocks(move |block| block.last_revision < from).flat_map(Block::changes);
        changes.skip_while(move |change| change.revision < from)
    }

    /// Like [`History::changes`], but skips the first `skipped` changes. The seek time is
    /// independent of `skipped`.
    pub(crate) fn changes_after(
        &self,
        from: i64,
        skipped: usize,
    ) -> impl Iterator<Item = Change<'_>> {
        let first = self.blocks(|block| block.last_revision < from).next().unwrap_or(&self.open);
        let earlier = first.changes().take_while(|change| change.revision < from);
        let index = first.first_index + earlier.count() + skipped;
        let mut blocks =
            self.blocks(move |block| block.first_index + block.count <= index).peekable();
        let first_index = blocks.peek().map_or(index, |block| block.first_index);
        blocks.flat_map(Block::changes).skip(index - first_index)
    }

    /// The first revision of the longest complete suffix that fits in `bytes`. The result is
    /// independent of block boundaries.
    pub(super) fn start_of_newest(&self, bytes: u64) -> i64 {
        let first = self.open.end.saturating_sub(bytes);
        if first <= self.start {
            return self.complete_from;
        }
        let block = self.blocks(|block| block.end < first).next().unwrap_or(&self.open);
        let mut end = block.start + block.erased_bytes;
        let boundary = block.changes().find(|change| {
            end += change.size();
            first <= end
        });
        boundary.expect("the block contains the position").revision + 1
    }

    /// The size of the changes from this revision onwards, including erased values.
    pub(super) fn size_from(&self, revision: i64) -> u64 {
        let block =
            self.blocks(|block| block.last_revision < revision).next().unwrap_or(&self.open);
        let earlier = block.changes().take_while(|change| change.revision < revision);
        let position = match earlier.map(|change| change.size()).sum::<u64>() {
            0 => block.start,
            size => block.start + block.erased_bytes + size,
        };
        self.open.end - position
    }

    /// A copy without the blocks before this revision.
    pub(super) fn since(&self, revision: i64) -> Self {
        let first = self.partition_point(|block| block.last_revision < revision);
        let closed: Vector<_> =
            (first..self.closed.len()).map(|index| Arc::clone(&self.closed[index])).collect();
        let start = self.closed.get(first).map_or(self.open.start, |block| block.start);
        let open = self.open.clone();
        let sections = Sections::from_position(self.open.start);
        let erased_bytes =
            closed.iter().map(|block| block.erased_bytes).sum::<u64>() + open.erased_bytes;
        let retention = self.retention.clone();
        let complete_from = revision;
        Self { closed, open, sections, start, complete_from, erased_bytes, retention, ..*self }
    }

    /// Iterates over the blocks, skipping the leading ones for which `is_too_old` holds. The open
    /// block always comes last.
    fn blocks(&self, is_too_old: impl Fn(&Block) -> bool) -> impl Iterator<Item = &Block> {
        let closed = self.partition_point(is_too_old)..self.closed.len();
        closed.map(|index| &*self.closed[index]).chain([&self.open])
    }

    fn partition_point(&self, is_too_old: impl Fn(&Block) -> bool) -> usize {
        // Most readers want only the newest changes.
        if self.closed.back().is_none_or(|block| is_too_old(block)) {
            return self.closed.len();
        }
        let order = |block: &Block| if is_too_old(block) { Less } else { Greater };
        let found = self.closed.binary_search_by(|block| order(block));
        found.unwrap_or_else(|index| index)
    }
}

impl Block {
    /// Appends a change. `key` is its key, if the block should share it.
    fn push(&mut self, change: &Change<'_>, key: Option<&Arc<[u8]>>) {
        let inline_max =
            if change.new.is_some() { INLINE_BYTES_MAX } else { DELETED_INLINE_BYTES_MAX };
        self.data.extend_from_slice(&change.revision.to_le_bytes());
        self.put_len(change.key, if key.is_some() { SHARED } else { 0 });
        match key {
            Some(key) => self.shared_keys.push(Arc::clone(key)),
            None => self.data.extend_from_slice(change.key),
        }
        self.put_version(change.old, change.revision, inline_max);
        self.put_version(change.new, change.revision, inline_max);
        self.last_revision = change.revision;
        self.end += change.size();
        self.count += 1;
    }

    fn put_len(&mut self, bytes: &[u8], flags: u32) {
        let len = u32::try_from(bytes.len()).ok().filter(|len| *len < CREATED);
        let len = len.expect("keys and values are far below 1 GiB");
        self.data.extend_from_slice(&(len | flags).to_le_bytes());
    }

    fn put_version(&mut self, version: Option<Version<'_>>, revision: i64, inline_max: usize) {
        let Some(version) = version else {
            self.data.extend_from_slice(&ABSENT.to_le_bytes());
            return;
        };
        let value = version.value();
        let info = version.info;
        let is_shared = inline_max < value.len();
        let flags = if is_shared { SHARED } else { 0 };
        if info == KeyInfo::after_put(None, revision, NO_LEASE) {
            self.put_len(value, flags | CREATED);
        } else {
            self.put_len(value, flags);
            let numbers = [info.create_revision, info.mod_revision, info.version, info.lease];
            self.data.extend_from_slice(numbers.map(i64::to_le_bytes).as_flattened());
        }
        if is_shared {
            self.shared_values.push(version.to_bytes());
        } else {
            self.data.extend_from_slice(value);
        }
    }

    fn changes(&self) -> BlockReader<'_> {
        BlockReader {
            data: &self.data,
            keys: self.shared_keys.iter(),
            values: self.shared_values.iter(),
        }
    }
}

/// Reads the changes of a block.
struct BlockReader<'a> {
    data: &'a [u8],
    keys: std::slice::Iter<'a, Arc<[u8]>>,
    values: std::slice::Iter<'a, Bytes>,
}

impl<'a> BlockReader<'a> {
    fn bytes(&mut self, len: u32) -> &'a [u8] {
        self.data.split_off(..len as usize).expect("a block contains whole changes")
    }

    fn key(&mut self) -> &'a [u8] {
        match self.data.get_u32_le() {
            len @ ..SHARED => self.bytes(len),
            _ => self.keys.next().expect("a block has all its shared keys"),
        }
    }

    fn version(&mut self, revision: i64) -> Option<Version<'a>> {
        let len = self.data.get_u32_le();
        if len == ABSENT {
            return None;
        }
        let info = if len & CREATED == 0 {
            KeyInfo {
                create_revision: self.data.get_i64_le(),
                mod_revision: self.data.get_i64_le(),
                version: self.data.get_i64_le(),
                lease: self.data.get_i64_le(),
            }
        } else {
            KeyInfo::after_put(None, revision, NO_LEASE)
        };
        let value = if len < SHARED {
            Value::Copied(self.bytes(len & !CREATED))
        } else {
            Value::Shared(self.values.next().expect("a block has all its shared values"))
        };
        Some(Version { info, value })
    }
}

impl<'a> Iterator for BlockReader<'a> {
    type Item = Change<'a>;

    fn next(&mut self) -> Option<Change<'a>> {
        let revision = self.data.try_get_i64_le().ok()?;
        Some(Change {
            revision,
            key: self.key(),
            old: self.version(revision),
            new: self.version(revision),
        })
    }
}
